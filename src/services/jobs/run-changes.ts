/** Decides the changes of an active run: its time limit, its `%N`, its hold, and its return to the queue. Pure. */

import { formatDuration } from '../../base/text/duration.js';
import { formatElapsedMs } from '../../base/text/format.js';
import type { JobSchedulerContext } from '../core/protocol/job-hooks.js';
import type { JobChange, JobChangeResult, JobsView } from '../core/protocol/job-protocol.js';
import { isRunFinished, isStopping, type Run, type RunMaximum } from '../records/jobs.js';
import { isGang, unitsOf } from './run.js';
import { releaseRun, usedMsOf } from './run-clock.js';
import type { RunTracker } from './run-tracker.js';

export type RunChange = Extract<JobChange, { readonly type: 'change-run' }>;
type SetLimit = Extract<RunChange, { readonly action: 'set' }>;

interface RunChangeContext {
  readonly table: JobsView;
  readonly tracker: RunTracker;
  readonly host: JobSchedulerContext;
}

const VERBS = {
  set: 'change the time limit of',
  throttle: 'limit the indexes of',
  pause: 'suspend',
  resume: 'resume',
  requeue: 'requeue',
} as const;

/** Whether the caller may exceed maximums. An open cluster treats every client as an administrator, so it needs a name. */
export function mayExceedMaximums({ account, isAdmin }: JobChange): boolean {
  return isAdmin === true && account !== undefined;
}

/** Returns the run with or without an exemption from one maximum of the run limits. */
export function withExemption(run: Run, maximum: RunMaximum, isExempt: boolean): Run {
  const exemptions = [...(run.exemptions ?? []).filter((one) => one !== maximum), ...(isExempt ? [maximum] : [])];
  return { ...run, exemptions: exemptions.length === 0 ? undefined : exemptions };
}

/** Returns the units whose agents must store the time limit before the scheduler does. A lower limit needs no agent. */
export function listUnitsToExtend(run: Run, timeoutSeconds: number, jobs: JobsView): readonly Run[] {
  if (!isRaise(run, timeoutSeconds)) return [];
  return unitsOf(run, jobs).filter(({ ending, place }) => place !== undefined && ending === undefined);
}

/** Returns the run if it allows the change, or else the refusal. Changes nothing. */
export function checkRunChange(change: RunChange, context: RunChangeContext): JobChangeResult {
  const run = context.table.findRun(change.runId);
  if (run?.jobId !== change.jobId) return { type: 'unknown', what: `Run '${change.runId}' of job '${change.jobId}'` };
  const obstacle = findObstacle(run, change, context);
  return obstacle === undefined ? { type: 'run', run } : refuse(change, obstacle);
}

export function changeRun(change: RunChange, context: RunChangeContext): JobChangeResult {
  const checked = checkRunChange(change, context);
  if (checked.type !== 'run') return checked;
  const { run } = checked;
  const { account, isAdmin } = change;
  const { host, tracker } = context;
  const now = host.now.unixMs;
  if (change.action === 'set') return setTimeLimit(run, change, context);
  if (change.action === 'throttle') tracker.redefine(withMaxActive(run, change.maxActive), host);
  else if (change.action === 'requeue') tracker.requeue(run, host, account);
  else if (change.action === 'resume') tracker.put(releaseRun(run, now), host);
  else if (run.hold?.isAdmin !== true)
    tracker.put({ ...run, hold: { since: run.hold?.since ?? now, account, isAdmin } }, host);
  return { type: 'done' };
}

function findObstacle(run: Run, change: RunChange, context: RunChangeContext): string | undefined {
  if (isRunFinished(run)) return 'it has finished';
  const isGangEnding = isGang(run) && !run.ending && unitsOf(run, context.table).some(isStopping);
  if (isStopping(run) || (isGangEnding && change.action === 'set')) return 'it is being stopped';
  if (change.action === 'set') return findLimitObstacle(run, change, context);
  if (change.action === 'throttle' && run.spec.run.array === undefined) return 'it is not an array';
  if (change.action === 'resume' && run.hold?.isAdmin === true && change.isAdmin !== true)
    return 'an administrator has suspended it. Ask an administrator to resume it';
  if (change.action !== 'requeue') return undefined;
  if (run.spec.run.interactive !== undefined) return 'it is interactive. Stop it instead';
  // Each requeue starts a fresh limit, so the owner could otherwise use the extension forever.
  if (run.exemptions?.includes('max_timeout') === true && change.isAdmin !== true)
    return 'an administrator has extended it beyond the maximum. Lower its time limit first, or ask an administrator';
  return hasTasks(run) ? undefined : 'it has no task, and is already in the queue';
}

function findLimitObstacle(run: Run, change: SetLimit, { host, table }: RunChangeContext): string | undefined {
  const { timeoutSeconds } = change;
  const usedMs = Math.max(...unitsOf(run, table).map((unit) => usedMsOf(unit, host.now.unixMs)));
  if (usedMs >= timeoutSeconds * 1000)
    return `it has already run for ${formatElapsedMs(usedMs)}, and ${formatDuration(timeoutSeconds * 1000)} counts from its start. Set a longer limit, or stop it`;
  if (!isRaise(run, timeoutSeconds)) return undefined;
  // The run may have been backfilled because of its limit.
  if (hasTasks(run) && change.isAdmin !== true) return 'it has started, so only an administrator can extend it';
  return mayExceedMaximums(change) ? undefined : findExceededTimeout(run, timeoutSeconds, host);
}

function setTimeLimit(run: Run, change: SetLimit, { host, table, tracker }: RunChangeContext): JobChangeResult {
  const { extendedTaskIds, timeoutSeconds } = change;
  const extended = new Set(extendedTaskIds);
  if (listUnitsToExtend(run, timeoutSeconds, table).some(({ taskId }) => !extended.has(taskId)))
    return refuse(change, 'it has started further tasks meanwhile. Try again, or suspend it first');
  const mayExceed = mayExceedMaximums(change) || run.exemptions?.includes('max_timeout') === true;
  const isExempt = mayExceed && findExceededTimeout(run, timeoutSeconds, host) !== undefined;
  const spec = { ...run.spec, run: { ...run.spec.run, timeoutSeconds } };
  tracker.redefine(withExemption({ ...run, spec }, 'max_timeout', isExempt), host);
  return { type: 'done' };
}

function withMaxActive(run: Run, maxActive: number): Run {
  const array = run.spec.run.array?.replace(/(%\d+)?$/, `%${maxActive}`);
  return { ...run, spec: { ...run.spec, run: { ...run.spec.run, array } } };
}

function findExceededTimeout(run: Run, timeoutSeconds: number, { runLimits }: JobSchedulerContext) {
  return runLimits.findExceeded({ role: run.spec.run.role, timeoutSeconds }, runLimits.accountOf(run));
}

function isRaise({ spec }: Run, timeoutSeconds: number): boolean {
  return timeoutSeconds > (spec.run.timeoutSeconds ?? Number.POSITIVE_INFINITY);
}

function hasTasks({ members, place }: Run): boolean {
  return members === undefined ? place !== undefined : members.active > 0;
}

function refuse({ action, runId }: RunChange, cause: string): JobChangeResult {
  return { type: 'refused', status: 409, message: `cannot ${VERBS[action]} ${runId}: ${cause}` };
}
