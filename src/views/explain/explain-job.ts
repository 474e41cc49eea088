/**
 * Explains a job's state by combining the scheduler's verdict, the allocator's placement data for a waiting run, and
 * diagnostics from agents.
 */

import { formatAgeSince, formatCountWithNoun, formatElapsedMs } from '../../base/text/format.js';
import { sh } from '../../base/text/shell-word.js';
import { dueTimeText } from '../../services/api/messages/due-time.js';
import { describePlan, shortRunName } from '../../services/api/messages/queue-messages.js';
import type { JobReport, RunReport } from '../../services/api/reports.js';
import { findDecidingRun, usesJobCommand } from '../../services/records/jobs.js';
import { BACKUP_AFTER_LOSS_STATUS } from '../../wire/backup-task.js';
import type { Response_List } from '../../wire/gen/mesoctl-api.js';
import type { WhyExplanation } from '../fields/health/problems.js';
import { hasLiveTask, isRunActive, isSuspended, memberCountsText, runMessageText } from '../fields/services/job.js';
import { explainUnavailableSecret } from '../fields/services/secret-explanations.js';
import { explainPlacement } from './explain-placement.js';
import { type ExplainClient, explainVerdict, toEvidence, withEvidence } from './explanation.js';
import { explainImpairedTasks } from './impaired-tasks.js';
import { explainListedProblems, fetchProblems, selectProblems } from './listed-problems.js';

/** The maximum number of tasks that an array or gang has at a time. */
const MAX_LIVE_TASKS = 1_000;
const OVERDUE_CODES = ['not-started', 'not-stopped'];

export async function explainJob(
  report: JobReport,
  client: ExplainClient,
  nowMs: number,
  signal: AbortSignal,
): Promise<WhyExplanation> {
  const run = report.awaitedSecret === undefined ? findExplainedRun(report) : undefined;
  // Only the run of a backup succeeds with this status.
  const loss =
    run?.state === 'succeeded' &&
    run.exitStatus === BACKUP_AFTER_LOSS_STATUS &&
    toEvidence('The saved volume has lost data, so an earlier backup is retained.', {
      text: 'Restore that backup or accept the loss, as the log describes.',
      commands: [sh`mesoctl job logs ${run.jobId}`],
    });
  const [ofList, ofCluster] = await Promise.all([
    run && hasLiveTask(run) && explainOverdueTasks(run, client, signal),
    run && queryCluster(run, client, nowMs, signal),
  ]);
  return withEvidence(explainJobState(report, nowMs), loss, ofList, ofCluster);
}

/** Returns the listed problems of the job's tasks that do not start or stop, which only the leader detects. */
async function explainOverdueTasks(
  { jobId }: RunReport,
  client: ExplainClient,
  signal: AbortSignal,
): Promise<WhyExplanation | undefined> {
  const problems = await fetchProblems(client, signal);
  const listed = selectProblems(
    problems,
    ({ code = '', subject }) => subject.kind === 'job' && subject.id === jobId && OVERDUE_CODES.includes(code),
  );
  return explainListedProblems(listed, true);
}

/** Returns the run that the report's verdict is about. A client can narrow a report to one run and its verdict. */
export function findExplainedRun({ runs, verdict }: JobReport): RunReport | undefined {
  return verdict.subject.kind === 'run' ? runs[0] : findDecidingRun(runs);
}

/** Queries the master about a waiting run, and the agent about a running one. */
async function queryCluster(
  run: RunReport,
  client: ExplainClient,
  nowMs: number,
  signal: AbortSignal,
): Promise<WhyExplanation | undefined> {
  const { jobId, members, notBefore = 0, queued, spec, state, taskId } = run;
  if (state === 'starting') return explainUnreachableTasks(run, client, signal);
  if (state === 'running')
    return (
      (await explainUnreachableTasks(run, client, signal)) ??
      (members ? undefined : explainImpairedTasks(client, { ...spec.run, name: jobId, taskIds: [taskId] }, signal))
    );
  // Do not query the master: it would report resources as available that the scheduler is keeping for GPU tasks.
  if (queued?.plan?.sparesGpus === true) return undefined;
  const reason = queued?.reason.type ?? 'offers';
  if (queued?.reason.type === 'claim' && ['no-agents', 'over-share'].includes(queued.reason.state))
    return explainOtherClaims(spec.run.role, client, signal);
  // Query the master only for a run that is ready to be placed. Gangs are skipped, because the query covers a single
  // task.
  if (state !== 'waiting' || notBefore > nowMs || spec.run.nodes !== undefined || run.blockedBy) return undefined;
  if (!['offers', 'no-claims', 'too-large', 'limit'].includes(reason)) return undefined;
  const { commands, first_step, ...figures } = await explainPlacement(client, spec.run, signal);
  if (reason === 'too-large') return { ...figures, summary: '' };
  return first_step === undefined || reason === 'limit' ? figures : { ...figures, commands, first_step };
}

/** Explains why a run's claim holds no agents, by listing the claims of other roles that do hold some. */
async function explainOtherClaims(
  role: string,
  client: ExplainClient,
  signal: AbortSignal,
): Promise<WhyExplanation | undefined> {
  const response = await client.callExtension({ type: 'LIST_CLAIMS' }, { signal }).catch(() => undefined);
  const names = (response?.claims ?? [])
    .filter(({ claim, state }) => state === 'HOLDING' && claim.role !== role)
    .map(({ claim }) => `${shortRunName(claim.name ?? 'work')} in role ${claim.role}`);
  const more = names.length > 3 ? ` and ${names.length - 3} more` : '';
  return names.length === 0 ? undefined : { summary: `Agents are claimed for ${names.slice(0, 3).join(', ')}${more}.` };
}

/**
 * Describes a run's tasks on unreachable or disconnected agents. The run's report omits them, so this queries the
 * master. A master of 0.1.0 rejects the call.
 */
async function explainUnreachableTasks(
  { id, jobId, members }: RunReport,
  client: ExplainClient,
  signal: AbortSignal,
): Promise<WhyExplanation | undefined> {
  const listTasks = (filter: string, limit: number) =>
    client.callExtension({ type: 'LIST', list: { kind: 'TASKS', limit, filter } }, { signal }).catch(() => undefined);
  const filter = `state=unreachable task=${id}`;
  const count = (await listTasks(filter, 1))?.list?.total;
  if (count === undefined) return undefined;
  if (count === 0) {
    const live = await listTasks(`state=staging,starting,running,killing task=${id}`, MAX_LIVE_TASKS);
    return live?.list && explainDisconnectedAgent(live.list, members?.active ?? 1);
  }
  return {
    summary: `It has ${formatCountWithNoun(count, 'task')} whose agent is unreachable. Such a task counts as failed after 10 minutes.`,
    first_step: 'Check the agent. If it will not return, mark it with "mesoctl agent gone".',
    commands: [sh`mesoctl task list --filter ${filter}`, sh`mesoctl job show ${jobId}`],
  };
}

/** Covers the time until the master marks a lost agent unreachable, during which its tasks keep their last state. */
function explainDisconnectedAgent(
  { awaited_agents = 0, objects, total }: Response_List,
  expectedTasks: number,
): WhyExplanation | undefined {
  const agent = objects.agents?.find(({ state }) => state === 'DISCONNECTED');
  // A new leader does not know the tasks of an agent that has not reregistered.
  if (agent === undefined && (awaited_agents === 0 || total >= expectedTasks)) return undefined;
  return {
    summary: `That is only the last known state, because its agent${agent?.hostname ? ` ${agent.hostname}` : ''} is disconnected.`,
    first_step: 'Check the agent, and restart it if it is not running.',
    commands: ["mesoctl agent list --filter '!state=ACTIVE'"],
  };
}

/** Explains a job from its report alone. Pure. */
export function explainJobState(report: JobReport, nowMs: number): WhyExplanation {
  const { awaitedSecret, failedStage, runs, secrets, spec, verdict } = report;
  const run = findExplainedRun(report);
  const [newest] = runs;
  const ofSecret = explainUnavailableSecret(
    awaitedSecret ? 'Its run' : 'New runs',
    secrets,
    spec.run.role,
    awaitedSecret,
  );
  return withEvidence(
    explainVerdict(verdict, spec.id),
    ...(run === undefined ? [] : describeRun(run, nowMs)),
    run && explainMaintenance(run, nowMs),
    newest !== run && newest && describeNewerRun(newest),
    (run === undefined || !isRunActive(run)) && describeNextRun(report),
    failedStage && {
      summary: `The earlier stage ${failedStage.message}`,
      first_step: `Retry ${failedStage.jobId}${newest?.blockedBy ? ', and then each skipped stage in order' : ''}.`,
      commands: [sh`mesoctl why job ${failedStage.jobId}`, sh`mesoctl job retry ${failedStage.jobId}`],
    },
    verdict.code === 'secret-unavailable' ? ofSecret && { ...ofSecret, summary: '' } : ofSecret,
  );
}

/** Warns that a task of the run may still be running when the maintenance of its machine begins. */
function explainMaintenance({ activity, ending, spec }: RunReport, nowMs: number): WhyExplanation | undefined {
  if (activity?.maintenance === undefined || ending !== undefined) return undefined;
  const { at, host } = activity.maintenance;
  const when = at > nowMs ? `begins in ${formatElapsedMs(at - nowMs)}` : 'is due';
  const limit = spec.run.timeoutSeconds === undefined ? 'the run has no time limit' : "the run's time limit ends later";
  const summary = `The maintenance of ${host} ${when}, and ${limit}.`;
  if (spec.run.preemptible === true) return { summary: `${summary} If it is killed, it returns to the queue.` };
  return toEvidence(summary, {
    text: 'Have the program save its work before then, or ask an administrator to move the window.',
    commands: ['mesoctl maintenance show'],
  });
}

function describeNewerRun(run: RunReport): string {
  if (usesJobCommand(run)) return run.verdict.message;
  return `A later run (${run.state}) has another command, so it does not count: see "${sh`mesoctl why job ${run.id}`}".`;
}

function describeRun(run: RunReport, nowMs: number): readonly (string | false | undefined)[] {
  const { dueAt, earlierTasks, endedAt, members, queued, startedAt, state } = run;
  const since = state === 'running' ? startedAt : (endedAt ?? earlierTasks?.[0]?.at);
  const age = formatAgeSince((since ?? dueAt) / 1000, nowMs / 1000);
  // The stored count of preemptions includes the requeues.
  const requeues = (run.requeues ?? 0) + (run.requestedRequeues ?? 0);
  const preemptions = (run.preemptions ?? 0) - requeues;
  if (!isRunActive(run)) return [`That was ${age} ago.`];
  const message = runMessageText(run).replace(/\.+$/, '');
  return [
    `${state === 'running' ? `It started ${age} ago` : `It has waited for ${age}`}${message && `: ${message}`}.`,
    queued?.reason.type === 'behind' && `It has position ${queued.position} in the queue of role ${queued.role}.`,
    queued && describePlan(queued, nowMs, state === 'waiting' ? 'It' : 'Its next task'),
    members?.waiting !== members?.total && `So far, ${memberCountsText(run)}.`,
    queued?.avoidance,
    preemptions > 0 && `It was preempted ${formatCountWithNoun(preemptions, 'time')}.`,
    requeues > 0 && `It was requeued ${formatCountWithNoun(requeues, 'time')}.`,
  ];
}

function describeNextRun(report: JobReport): string {
  const { nextDueAt, spec, succeededParents = [] } = report;
  if (nextDueAt !== undefined) return `Next at ${dueTimeText(nextDueAt, spec.schedules)}.`;
  if (isSuspended(report)) return `It is suspended until ${sh`mesoctl job resume ${spec.id}`}.`;
  const awaited = (spec.dependencies ?? []).filter((parent) => !succeededParents.includes(parent));
  return awaited.length === 0 ? 'No run is scheduled.' : `It runs after the next success of ${awaited.join(' and ')}.`;
}
