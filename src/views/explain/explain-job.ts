/** Explains the outcome of a job's last run, or what the run is waiting for. */

import { formatAgeSince, formatCountWithNoun } from '../../base/text/format.js';
import { sh } from '../../base/text/shell-word.js';
import { dueTimeText } from '../../services/api/messages/due-time.js';
import { describeWaitReason } from '../../services/api/messages/queue-messages.js';
import type { QueuedRun } from '../../services/api/records/queues.js';
import { jobIdFromRunId } from '../../services/api/records/run-id.js';
import type { JobReport, RunReport } from '../../services/api/reports.js';
import type { WhyExplanation } from '../fields/health/problems.js';
import {
  isSuspended,
  memberCountsText,
  memberNoun,
  RUN_OUTCOME_PHRASES,
  runMessageText,
} from '../fields/services/job.js';
import { hasLog, remedyForRun } from '../fields/services/run-remedy.js';
import { explainUnavailableSecret, firstUnavailableSecret } from '../fields/services/secret-explanations.js';
import type { ExplainClient } from './explain-app.js';
import { requestPlacementExplanation } from './explain-unplaced.js';
import { suggestGuaranteeStep } from './guarantee-step.js';
import { explainImpairedTasks } from './impaired-tasks.js';
import { buildPlacementQuery } from './placement-query.js';

const MAX_SUGGESTED_PARENTS = 3;

export async function explainJob(
  report: JobReport,
  client: ExplainClient,
  nowMs: number,
  signal: AbortSignal,
): Promise<WhyExplanation> {
  return (await explainActiveRun(report, client, nowMs, signal)) ?? explainJobState(report, nowMs);
}

/**
 * Explains a waiting run by querying the master, or a running one by querying its agent. Returns undefined if there is
 * nothing to report.
 */
async function explainActiveRun(
  { awaitedSecret, runs: [run], spec }: JobReport,
  client: ExplainClient,
  nowMs: number,
  signal: AbortSignal,
): Promise<WhyExplanation | undefined> {
  if (awaitedSecret !== undefined) return undefined;
  const unreachable = run?.state === 'running' ? await explainUnreachableTasks(run, client, signal) : undefined;
  if (unreachable !== undefined) return unreachable;
  if (run?.queued !== undefined && !isExplainedByMaster(run.queued)) return undefined;
  if (run?.state === 'running' && run.members === undefined)
    return explainImpairedTasks(client, { ...spec.run, name: spec.id, taskIds: [run.taskId] }, signal);
  if (run?.state !== 'waiting' || (run.notBefore ?? 0) > nowMs) return undefined;
  const query = buildPlacementQuery(spec.run, spec.run.role);
  const explanation = await requestPlacementExplanation(client, query, undefined, signal);
  if (run.queued?.reason.type === 'too-large') return { ...explanation, ...explainQueuedRun(run, run.queued) };
  return { ...explanation, summary: `${spec.id} is waiting for an agent. ${explanation.summary}` };
}

/** A run's report does not count its unreachable members, so this queries the master. An older one rejects the call. */
async function explainUnreachableTasks(
  { id, jobId }: RunReport,
  client: ExplainClient,
  signal: AbortSignal,
): Promise<WhyExplanation | undefined> {
  const filter = `state=unreachable task=${id}`;
  const response = await client
    .callExtension({ type: 'LIST', list: { kind: 'TASKS', limit: 1, filter } }, { signal })
    .catch(() => undefined);
  const count = response?.list?.total ?? 0;
  if (count === 0) return undefined;
  return {
    summary: `${jobId} is running, and has ${formatCountWithNoun(count, 'task')} whose agent is unreachable. Such a task counts as failed after 10 minutes.`,
    first_step: 'Check the agent. If it will not return, mark it with "mesoctl agent gone".',
    commands: [sh`mesoctl task list --filter ${filter}`, sh`mesoctl job show ${jobId}`],
  };
}

/** Whether the master can add the obstacle on each agent. It explains one task, so it cannot explain a gang. */
function isExplainedByMaster({ needs, reason: { type } }: QueuedRun): boolean {
  return !needs.isGang && (type === 'offers' || type === 'no-claims' || type === 'too-large');
}

function explainQueuedRun(run: RunReport, queued: QueuedRun): WhyExplanation {
  const { jobId, position, reason, role } = queued;
  const sentences = [
    `${jobId} ${describeWaitReason(queued).replace(/\.+$/, '')}.`,
    reason.type === 'behind' && `It has position ${position} in the queue of role ${role}.`,
    run.members?.waiting !== run.members?.total && `So far, ${memberCountsText(run)}.`,
    run.preemptions && `It was preempted ${formatCountWithNoun(run.preemptions, 'time')}.`,
  ];
  const [first_step, ...commands] = nextStepFor(queued);
  return { summary: sentences.filter(Boolean).join(' '), first_step, commands };
}

function nextStepFor({ jobId, reason, role }: QueuedRun): readonly [step: string, ...commands: string[]] {
  const queue = sh`mesoctl job queue --role ${role}`;
  switch (reason.type) {
    case 'parent':
      return ['Wait until that run has finished.', sh`mesoctl why job ${jobIdFromRunId(reason.runIds[0] ?? '')}`];
    case 'array-limit':
      return ['Wait. The number after % in --array sets this limit, up to 1,000.', sh`mesoctl job show ${jobId}`];
    case 'task-limit':
      return ['Wait until other arrays or gangs have finished, or stop some.', queue];
    case 'behind':
      return ['Wait, or raise its priority.', queue, sh`mesoctl job priority ${jobId} PRIORITY`];
    case 'limit':
      return [
        `${reason.isPermanent ? 'Request less' : 'Wait for other work of the role to finish'}, or ask for a higher limit.`,
        sh`mesoctl role show ${role}`,
      ];
    case 'too-large':
      return [
        'Add agents, or stop the run and submit one that requests less.',
        'mesoctl agent list',
        sh`mesoctl job stop ${jobId}`,
      ];
    case 'no-claims':
      return ['Upgrade the masters, and start them without --no-claims.', 'mesoctl upgrade check'];
    case 'claim':
      if (reason.cause === 'QUOTA_HEADROOM') return suggestGuaranteeStep(reason.state === 'holding');
      return [reason.state === 'no-agents' ? 'Wait, add agents, or request less.' : 'Wait.', queue];
    default:
      return ['Wait.', queue];
  }
}

function describeNextRun(report: JobReport): string {
  const { nextDueAt, spec, succeededParents = [] } = report;
  if (nextDueAt !== undefined) return `Next at ${dueTimeText(nextDueAt, spec.schedules)}.`;
  if (isSuspended(report)) return `It is suspended until ${sh`mesoctl job resume ${spec.id}`}.`;
  const awaited = (spec.dependencies ?? []).filter((parent) => !succeededParents.includes(parent));
  return awaited.length === 0 ? 'No run is scheduled.' : `It runs after the next success of ${awaited.join(' and ')}.`;
}

/** Explains a job from its secrets and the state of its last run, without querying the cluster. */
export function explainJobState(report: JobReport, nowMs: number): WhyExplanation {
  const { awaitedSecret, secrets, spec } = report;
  if (awaitedSecret !== undefined) return explainUnavailableSecret(`${spec.id} is waiting for a secret`, awaitedSecret);
  const explanation = explainLastRun(report, nowMs);
  const secret = secrets && firstUnavailableSecret(secrets, spec.run.role);
  return secret === undefined
    ? explanation
    : explainUnavailableSecret(`${explanation.summary} New runs cannot start`, secret);
}

function explainLastRun(report: JobReport, nowMs: number): WhyExplanation {
  const { id } = report.spec;
  const [run] = report.runs;
  // During a backoff, the failure of the last attempt says more than the queue.
  if (run?.queued !== undefined && run.queued.reason.type !== 'backoff') return explainQueuedRun(run, run.queued);
  const next = describeNextRun(report);
  const run0 = [sh`mesoctl job run ${id}`];
  if (run === undefined)
    return { summary: `${id} has not run yet. ${next}`, first_step: 'Run it now, or wait.', commands: run0 };
  const age = formatAgeSince((run.endedAt ?? run.startedAt ?? run.dueAt) / 1000, nowMs / 1000);
  const message = runMessageText(run);
  const because = message === '' ? '' : `: ${message.replace(/\.+$/, '')}`;
  const retry = run.queued === undefined ? '' : ` It ${describeWaitReason(run.queued)}.`;
  const counts = run.members === undefined ? '' : ` So far, ${memberCountsText(run)}.`;
  if (run.endedAt === undefined && run.state !== 'missed' && run.state !== 'skipped')
    return {
      summary: `${id} has been ${run.state} for ${age}${because}.${retry}${counts}`,
      first_step: (run.state === 'waiting' ? remedyForRun(run) : undefined) ?? 'Wait.',
      commands: [run.state === 'waiting' || run.members ? sh`mesoctl job show ${id}` : sh`mesoctl job logs -f ${id}`],
    };
  const summary = `The last run of ${id} ${RUN_OUTCOME_PHRASES[run.state] ?? run.state} ${age} ago${because}. ${next}`;
  if (run.state === 'succeeded') return { summary, first_step: 'No action needed.', commands: [] };
  if (run.isAgentLost === true)
    return {
      summary,
      first_step: 'The agent of that task was lost, and its logs with it. Retry the run if it is still needed.',
      commands: [sh`mesoctl job retry ${id}`],
    };
  if (run.failedIndex !== undefined)
    return {
      summary,
      first_step: remedyForRun(run) ?? `Check the logs of ${memberNoun(run)} ${run.failedIndex} for the cause.`,
      commands: [
        sh`mesoctl job logs ${id} --${memberNoun(run)} ${String(run.failedIndex)}`,
        sh`mesoctl job retry ${id}`,
      ],
    };
  // `job run` would start the job without its conditions.
  if (run.state === 'skipped' && run.blockedBy !== undefined)
    return {
      summary,
      first_step: 'If it is still needed, retry the runs that it waited for, and then this one.',
      commands: [
        ...run.blockedBy.slice(0, MAX_SUGGESTED_PARENTS).map(({ jobId }) => sh`mesoctl why job ${jobId}`),
        sh`mesoctl job retry ${id}`,
      ],
    };
  const isUnplaced = run.place === undefined;
  return {
    summary,
    first_step:
      remedyForRun(run) ?? (isUnplaced ? 'Run it now if it is still needed.' : 'Check its logs for the cause.'),
    commands: hasLog(run) ? [sh`mesoctl job logs ${id}`] : run0,
  };
}
