/** The advice in the verdict of a run. Pure. */

import { sh } from '../../base/text/shell-word.js';
import { describeFeatureRemedy } from '../../wire/agent-features.js';
import { forcedKillText, suggestFailureRemedy } from '../api/messages/failure-remedy.js';
import { adviseOnQuota, RESOURCES } from '../api/messages/queue-messages.js';
import { hasLog, isRunFinished, type Run, usesJobCommand } from '../records/jobs.js';
import type { QueuedRun } from '../records/queues.js';
import { jobIdFromRunId, runIdFromTaskId, scheduledRunId } from '../records/run-id.js';
import type { Advice } from '../records/verdict.js';

const MAX_SUGGESTED_PARENTS = 3;
const MAY_BORROW = 'A run with --preemptible may borrow them.';
const CLAIM_REMEDY =
  'until that has started, add agents, or ask its owner to hold it with "mesoctl job suspend JOB/RUN".';
const FOREIGN_TASKS_REMEDY =
  'It waits for tasks of another framework that have no time limit. If those are services, add agents, or request less.';
const NOT_LENT = 'They are not lent to runs with volumes, or while another framework in their role wants offers.';

/** Returns how commands select a run: by its job's name, unless that would select a newer run of another command. */
export function referenceTo(run: Run, runs: readonly Run[]): string {
  return runs.slice(0, runs.indexOf(run)).every(usesJobCommand) ? run.jobId : run.id;
}

/** Returns what to do about a run. Returns undefined for a run that has succeeded. */
export function adviseOnRun(run: Run, queued: QueuedRun | undefined, reference = run.jobId): Advice | undefined {
  const { jobId, members, state } = run;
  if (isRunFinished(run)) return state === 'succeeded' ? undefined : adviseOnOutcome(run, reference);
  // During a retry backoff, advise on the last attempt's failure instead of on the queue.
  if (queued !== undefined && queued.reason.type !== 'backoff')
    return adviseOnHold(run) ?? withGuarantee(adviseOnQueue(queued, run.spec.run.preemptible === true), queued);
  const show = sh`mesoctl job show ${jobId}`;
  if (state === 'waiting') return { text: suggestSetting(run) ?? 'Wait.', commands: [show] };
  return { text: 'Wait.', commands: [members === undefined ? sh`mesoctl job logs -f ${jobId}` : show] };
}

/**
 * Returns the advice for a failed run while another run of its job, such as its retry, is active. The job's name then
 * selects the active run, so the commands identify the failed one by its ID.
 */
export function adviseOnEarlierFailure(run: Run): { text: string; commands: string[] } {
  return {
    text: `Another run is active, so wait for its outcome. ${suggestSetting(run) ?? ''}`.trim(),
    commands: [
      sh`mesoctl why job ${run.jobId}`,
      sh`mesoctl job ${hasLog(run) && !run.isAgentLost ? 'logs' : 'show'} ${run.id}`,
    ],
  };
}

/** Returns undefined unless an administrator holds the run of another account, which cannot resume it. */
function adviseOnHold({ account, hold, id }: Run): Advice | undefined {
  if (hold?.isAdmin !== true || hold.account === undefined || hold.account === account) return undefined;
  const resume = sh`mesoctl job resume ${id}`;
  return { text: `Only an administrator may resume it. Ask ${hold.account} to run "${resume}".`, commands: [] };
}

function withGuarantee(advice: Advice, { lacksGuarantee, needs, role }: QueuedRun): Advice {
  if (lacksGuarantee !== true) return advice;
  const tasks = needs.isGang ? needs.count : 1;
  const amounts = RESOURCES.flatMap((name) =>
    needs[name] > 0 ? `${name}=${Number((needs[name] * tasks).toFixed(3))}` : [],
  );
  return {
    text: `${advice.text} Preemptible runs of other roles hold resources, and yield them only to a guarantee. Ask an administrator for one that covers the role's work.`,
    commands: [...(advice.commands ?? []), sh`mesoctl quota set ${role} --guarantee ${amounts.join()}`],
  };
}

function adviseOnQueue({ jobId, reason, role, runId }: QueuedRun, isPreemptible: boolean): Advice {
  const step = (text: string, ...commands: string[]) => ({ text, commands });
  const queue = sh`mesoctl job queue --role ${role}`;
  const claims = 'mesoctl offer claims';
  switch (reason.type) {
    case 'held':
      return step('Resume it.', sh`mesoctl job resume ${runId}`);
    case 'parent':
      return step('Wait until that run has finished.', sh`mesoctl why job ${jobIdFromRunId(reason.runIds[0] ?? '')}`);
    case 'array-limit':
      return step('Wait. The number after % in --array sets this limit, up to 1,000.', sh`mesoctl job show ${jobId}`);
    case 'task-limit':
      return step('Wait until other arrays or gangs have finished, or stop some.', queue);
    case 'account-limit':
      return step(
        'Wait for other runs of the account, request less, or ask for a higher limit.',
        queue,
        'mesoctl quota list',
      );
    case 'behind':
      return step('Wait, or raise its priority.', queue, sh`mesoctl job priority ${jobId} PRIORITY`);
    case 'limit':
      return adviseOnQuota(reason.isPermanent ? 'exceeds-limit' : 'limit-used');
    case 'too-large':
      if (reason.missingFeature !== undefined)
        return step(describeFeatureRemedy(reason.missingFeature), 'mesoctl agent list', sh`mesoctl job stop ${jobId}`);
      if (reason.suitable === 0)
        return step(
          "Compare its --where conditions or constraints with the agents' attributes.",
          'mesoctl agent list --columns host,state,gpu,attributes',
          sh`mesoctl job stop ${jobId}`,
        );
      return step(
        'Add agents, or stop the run and submit one that requests less.',
        'mesoctl agent list',
        sh`mesoctl job stop ${jobId}`,
      );
    case 'offers':
      return reason.isOutage
        ? step('Wait until the agents are active again, or add agents.', 'mesoctl agent list')
        : step('Wait.', queue);
    case 'no-claims':
      return step('Upgrade the masters, and start them without --no-claims.', 'mesoctl upgrade check');
    case 'claim':
      if (reason.cause === 'QUOTA_HEADROOM') {
        const advice = adviseOnQuota(reason.state === 'holding' ? 'headroom-used' : 'exceeds-headroom');
        return { ...advice, text: `${advice.text} ${isPreemptible ? NOT_LENT : MAY_BORROW}` };
      }
      if (reason.cause === 'AGENTS_CLAIMED')
        return step(`Idle resources are held for other work, such as a gang. Wait ${CLAIM_REMEDY}`, claims, queue);
      if (reason.state === 'over-share')
        return step(
          `Wait. If idle resources are held for other work, such as a gang, wait ${CLAIM_REMEDY}`,
          queue,
          claims,
        );
      if (
        reason.awaited.some(
          ({ expectedAt, taskIds }) =>
            expectedAt === undefined && taskIds.some((id) => runIdFromTaskId(id) === undefined),
        )
      )
        return step(FOREIGN_TASKS_REMEDY, queue);
      return step(
        reason.state === 'no-agents' || reason.cause === 'LONG_RUNNING'
          ? 'Wait, add agents, or request less.'
          : 'Wait.',
        queue,
      );
    default:
      return step('Wait.', queue);
  }
}

function adviseOnOutcome(run: Run, reference: string): Advice {
  const { blockedBy, failedIndex, isAgentLost, jobId, spec, state } = run;
  const retry = sh`mesoctl job retry ${reference}`;
  if (isAgentLost === true)
    return {
      text: 'The agent of that task was lost, and its logs with it. Retry the run if it is still needed.',
      commands: [retry],
    };
  if (run.cause === 'drain') return { text: suggestSetting(run) ?? '', commands: [retry] };
  const { stoppedBy } = run;
  if (stoppedBy !== undefined || (state === 'stopped' && failedIndex === undefined && hasLog(run))) {
    const isOwn = stoppedBy === undefined || stoppedBy === run.account;
    const text = isOwn ? 'Retry it if it is still needed.' : `Ask ${stoppedBy} for the reason before you retry it.`;
    return { text: [text, suggestSetting(run)].filter(Boolean).join(' '), commands: [retry] };
  }
  if (failedIndex !== undefined) {
    const noun = spec.run.nodes === undefined ? 'index' : 'rank';
    return {
      text: suggestSetting(run) ?? `Check the logs of ${noun} ${failedIndex} for the cause.`,
      commands: [sh`mesoctl job logs ${reference} --${noun} ${String(failedIndex)}`, retry],
    };
  }
  // Suggest a retry instead of `job run`, which would start the job without the run's dependency conditions.
  if (state === 'skipped' && blockedBy !== undefined)
    return {
      text: 'If it is still needed, retry the runs that it waited for, and then this one.',
      commands: [...blockedBy.slice(0, MAX_SUGGESTED_PARENTS).map((one) => sh`mesoctl why job ${one.jobId}`), retry],
    };
  return hasLog(run)
    ? { text: suggestSetting(run) ?? 'Check its logs for the cause.', commands: [sh`mesoctl job logs ${reference}`] }
    : { text: suggestSetting(run) ?? 'Run it now if it is still needed.', commands: [sh`mesoctl job run ${jobId}`] };
}

/**
 * Returns advice for a run that failed or could not start, usually a setting to change. Undefined if there is no
 * specific remedy.
 */
function suggestSetting(run: Run): string | undefined {
  const { cause, dueAt, id, isUnschedulable, jobId, killedAfterGraceSeconds: grace, place, spec, state } = run;
  if (isUnschedulable === true) return 'A longer wait would not help: change what the job requests, or the cluster.';
  if (state === 'missed')
    return id === scheduledRunId(jobId, dueAt)
      ? 'To let a scheduled run start later, raise --catch-up ("catch_up" in a file). After an outage, only the latest due run starts.'
      : `To let runs wait longer than ${spec.run.maxLaunchDelaySeconds}s, raise --max-wait ("wait" in a file).`;
  const sentences = [
    state === 'timed-out'
      ? `Its time limit is ${spec.run.timeoutSeconds}s: raise --kill-after ("timeout" in a file).`
      : cause && suggestFailureRemedy(cause, { ...spec.run, host: place?.host }),
    grace && `It was ${forcedKillText(grace)}: raise --grace.`,
  ];
  return sentences.filter(Boolean).join(' ') || undefined;
}
