/** Time-based transitions of a run: start time, backoff, start deadline and timeout. Pure; times are Unix ms. */
import type { Run } from '../records/jobs.js';
import { effectiveKillGraceSeconds } from '../spec/app-traits.js';
import type { RunSpec } from '../spec/job-spec.js';
import { attemptStartOf, finishRun, MAX_RUN_BACKOFF_MS } from './run.js';

/** The kill grace period that agents apply if a task specifies none. */
const DEFAULT_GRACE_SECONDS = 3;
/** Time for a task to start and for the agents' default grace period, which a run's `timeout` does not include. */
const RUNTIME_MARGIN_SECONDS = 60;

/** The longest sleep before a start time. Timers are monotonic, so they would miss a step of the clock. */
const START_RECHECK_MS = 60_000;

/** How long timeouts and start deadlines are postponed after a forward step of the clock, which may be corrected. */
export const RUN_DEADLINE_SETTLE_MS = 10 * 60_000;

/**
 * Returns the run with any expired deadline applied, or with a start time in the future reset to `now`. Deadlines are
 * suspended while `postponedMs` is positive. `describeMiss` explains a missed start deadline.
 */
export function applyRunDeadlines(
  run: Run,
  now: number,
  postponedMs: number,
  describeMiss: () => Pick<Run, 'isUnschedulable' | 'message'>,
): Run {
  if (isAheadOfClock(run, now)) return { ...run, [run.spentMs === undefined ? 'startedAt' : 'resumedAt']: now };
  if (postponedMs > 0) return run;
  const isTooLong = limitOf(run) <= now;
  if (run.state !== 'waiting') return isTooLong && run.ending === undefined ? { ...run, ending: 'timed-out' } : run;
  if (startDeadlineOf(run) > now) return run;
  const isFirst = run.attempt === 1 && run.startedAt === undefined && run.preemptions === undefined;
  return finishRun({ ...run, ...describeMiss() }, isFirst ? 'missed' : 'failed', now);
}

/** Returns when the run's next deadline or backoff expires, or undefined if it has none. */
export function nextRunDeadline(run: Run, now: number, postponedMs: number): number | undefined {
  const { ending, state } = run;
  // Once an array or gang has started, its members have the deadlines.
  if (run.members !== undefined && state !== 'waiting') return undefined;
  if (isAheadOfClock(run, now)) return now;
  const earliest = now + postponedMs;
  if (state !== 'waiting') return ending === undefined ? finite(Math.max(earliest, limitOf(run))) : undefined;
  const startAt = awaitedStartOf(run, now);
  if (startAt !== undefined) return Math.min(startAt, now + START_RECHECK_MS);
  const deadline = Math.max(earliest, startDeadlineOf(run));
  const pauseMs = backoffLeftMs(run, now);
  return finite(pauseMs > 0 ? Math.min(deadline, now + pauseMs) : deadline);
}

/** Returns the start time of a run that still waits for it. */
export function awaitedStartOf({ spec, state }: Run, now: number): number | undefined {
  const { startAt = now } = spec.run;
  return state === 'waiting' && startAt > now ? startAt : undefined;
}

function startDeadlineOf({ hold, spec: { run }, startBy }: Run): number {
  if (hold !== undefined || startBy === undefined) return Number.POSITIVE_INFINITY;
  return run.startAt === undefined ? startBy : Math.max(startBy, run.startAt + run.maxLaunchDelaySeconds * 1000);
}

/** Lifts the run's hold, and postpones its start deadline by the time for which it was held. */
export function releaseRun({ hold, ...run }: Run, now: number): Run {
  if (hold === undefined || run.startBy === undefined) return run;
  // A deadline that was set during the hold gets its whole duration, and no more.
  const latest = Math.max(run.startBy, now + run.spec.run.maxLaunchDelaySeconds * 1000);
  return { ...run, startBy: Math.min(latest, run.startBy + Math.max(0, now - hold.since)) };
}

/** Returns how much of its time limit a single run or a member has used. */
export function usedMsOf(unit: Run, now: number): number {
  return (unit.spentMs ?? 0) + (unit.state === 'running' ? now - (attemptStartOf(unit) ?? now) : 0);
}

/**
 * Returns the remaining backoff. More than the one-minute maximum means that the clock went backwards, and is treated
 * as 0.
 */
export function backoffLeftMs({ notBefore = 0 }: Run, now: number): number {
  const leftMs = notBefore - now;
  return leftMs > MAX_RUN_BACKOFF_MS ? 0 : Math.max(0, leftMs);
}

/**
 * Whether the clock has gone back to before the run started. Its timeout then restarts, rather than being extended by
 * the step.
 */
function isAheadOfClock(run: Run, now: number): boolean {
  return run.state === 'running' && run.spec.run.timeoutSeconds !== undefined && (attemptStartOf(run) ?? 0) > now;
}

/**
 * Returns when the run's time limit, which all attempts share, expires. Returns Infinity if there is no limit, or if
 * the task is not launched yet or is still downloading its image or files.
 */
export function limitOf(run: Run): number {
  const { isDownloading, place, spec, spentMs = 0 } = run;
  const { timeoutSeconds } = spec.run;
  const startedAt = attemptStartOf(run) ?? (isDownloading === true ? undefined : place?.launchedAt);
  return timeoutSeconds === undefined || startedAt === undefined
    ? Number.POSITIVE_INFINITY
    : startedAt + timeoutSeconds * 1000 - spentMs;
}

/**
 * Returns the maximum lifetime of a task: its time limit plus its kill grace period. Undefined if it has no time limit.
 */
export function limitMsOf({ spec: { run } }: Run): number | undefined {
  return run.timeoutSeconds === undefined
    ? undefined
    : (run.timeoutSeconds + (effectiveKillGraceSeconds(run) ?? DEFAULT_GRACE_SECONDS)) * 1000;
}

/** Returns the time limit that the master and the agent get for a task. It ends after the scheduler's own. */
export function agentLimitSecondsOf(run: RunSpec, timeoutSeconds: number): number {
  return Math.ceil(timeoutSeconds + (effectiveKillGraceSeconds(run) ?? 0) + RUNTIME_MARGIN_SECONDS);
}

function finite(time: number): number | undefined {
  return Number.isFinite(time) ? time : undefined;
}
