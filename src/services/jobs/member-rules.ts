/** Decides which members of an array or gang may start, and derives the run's state from theirs. Pure; times are Unix ms. */
import { assertPresent } from '../../base/assert.js';
import { isFailedLaunch } from '../../wire/task-state.js';
import type { Run } from '../records/jobs.js';
import { formatMemberId, taskNumberOf } from '../records/run-id.js';
import { formatArrayIndexes } from '../spec/array-indexes.js';
import type { MemberSet } from './member-set.js';
import type { MemberTable } from './member-table.js';
import {
  endTask,
  finishRun,
  hasNeverRun,
  isGang,
  mayRestart,
  placeRun,
  startTimesOf,
  withHighestUsage,
} from './run.js';
import { backoffLeftMs } from './run-clock.js';
import type { RunCounts } from './run-queue.js';
import { countFreshMembers, stoppedIndexesOf } from './stopped-indexes.js';

/** The maximum number of an array's indexes that have a task or wait for a retry. */
const MAX_LIVE_INDEXES = 1_000;
/** Half of the scheduler's concurrent launches, so that an array with a slow download does not stop all others. */
const MAX_STARTING_INDEXES = 500;

/** The indexes that the retry of an array runs, and the size of the original array. */
export interface ArrayRest {
  readonly array: string;
  readonly arrayCount: number;
}

/** Returns the indexes of a finished run that did not succeed, or why it cannot be retried. Undefined if it is no array. */
export function findArrayRest(run: Run, set: MemberSet | undefined): ArrayRest | string | undefined {
  const { members, spec } = run;
  if (spec.run.array === undefined || members === undefined) return undefined;
  const arrayCount = run.arrayCount ?? members.total;
  if (members.succeeded === 0) return { array: spec.run.array, arrayCount };
  if (members.succeeded === members.total) return 'all its indexes have succeeded';
  if (set === undefined) return 'the outcomes of its indexes have expired';
  return { array: formatArrayIndexes(set.unsuccessfulIndexes(), set.indexes.maxActive), arrayCount };
}

/** Returns a waiting member. An index has its own attempts and timeout, and a rank shares those of its gang. */
export function newMember(run: Run, index: number): Run {
  const { attempt, dueAt, failedOn, isAttached, jobId, preemptions, spec, spentMs, startedAt } = run;
  const id = formatMemberId(run.id, index);
  const taskId = `${id}.${taskNumberOf(run.taskId)}`;
  const member: Run = { id, jobId, index, dueAt, spec, state: 'waiting', attempt, taskId };
  return isGang(run) ? { ...member, failedOn, isAttached, preemptions, spentMs, startedAt } : member;
}

/** Returns how many members of an active run may start now, or why none may. */
export function countStartableMembers(run: Run, table: MemberTable, now: number): Omit<RunCounts, 'live'> {
  const set = table.of(run);
  const isPaused = table.limit.isPaused(run);
  const { active, total, waiting } = set.counts;
  if (waiting === 0 || mustStopMembers(run, set) || (isGang(run) && run.state !== 'waiting')) return { ready: 0 };
  if (isGang(run)) return isPaused ? { ready: 0, blocker: { type: 'task-limit' } } : { ready: total };
  const limit = Math.min(set.indexes.maxActive ?? MAX_LIVE_INDEXES, MAX_LIVE_INDEXES);
  if (active >= limit) return { ready: 0, blocker: { type: 'array-limit', limit } };
  const delays = Array.from(set.delayed.values(), (member) => backoffLeftMs(member, now)).filter((ms) => ms > 0);
  const fresh = isPaused ? 0 : Math.min(countFreshMembers(run, set), MAX_LIVE_INDEXES - set.live.size);
  const count = Math.min(set.waiting.size - delays.length + fresh, limit - active);
  if (count > 0) return { ready: Math.min(count, Math.max(0, MAX_STARTING_INDEXES - set.starting.size)) };
  const until = now + Math.min(...delays);
  return { ready: 0, blocker: delays.length === 0 ? { type: 'task-limit' } : { type: 'backoff', until } };
}

/** Returns up to `limit` of the startable members, lowest index first. */
export function listStartableMembers(run: Run, table: MemberTable, now: number, limit: number): Run[] {
  const set = table.find(run.id);
  if (set === undefined) return [];
  const count = Math.min(countStartableMembers(run, table, now).ready, limit);
  const retries = [...set.waiting.values()].filter((member) => backoffLeftMs(member, now) === 0);
  const members = retries.sort((a, b) => (a.index ?? 0) - (b.index ?? 0)).slice(0, count);
  const stopped = stoppedIndexesOf(run, set);
  for (let position = set.created; members.length < count; position++)
    if (!stopped.has(set.indexes.at(position))) members.push(newMember(run, set.indexes.at(position)));
  return members;
}

/** Returns the run after a change of one of its members. Most changes leave it as it is. */
export function applyMemberChange(before: Run, member: Run, at: number): Run {
  const run = withHighestUsage(before, member.usage);
  const { index, state } = member;
  if (state === 'starting' && run.state === 'waiting')
    return { ...placeRun(run, undefined), exitStatus: undefined, message: undefined };
  if (state === 'running' && run.state === 'starting') return { ...run, state, ...startTimesOf(run, at) };
  const hasFailed = state === 'failed' || state === 'timed-out';
  return hasFailed && isGang(run) && run.failedIndex === undefined ? { ...run, failedIndex: index } : run;
}

export function mustStopMembers(run: Run, set: MemberSet): boolean {
  const maxFailures = isGang(run) ? 1 : (run.spec.run.maxFailures ?? Number.POSITIVE_INFINITY);
  return run.ending !== undefined || set.counts.failed >= maxFailures;
}

/** Returns the finished run, or a gang that waits for its next attempt. Undefined while a member is live or may still start. */
export function concludeRun(run: Run, set: MemberSet, at: number): Run | undefined {
  if (set.live.size > 0 || (set.counts.waiting > 0 && !mustStopMembers(run, set))) return undefined;
  return isGang(run) ? concludeGang(run, set, at) : concludeArray(run, set, at);
}

function concludeArray(run: Run, set: MemberSet, at: number): Run {
  const { failed, succeeded, total } = set.counts;
  if (succeeded === total) return finishRun({ ...run, exitStatus: 0 }, 'succeeded', at);
  const lowest = set.findLowestFailed();
  if (lowest === undefined) return finishRun(run, 'stopped', at);
  const { cause, exitStatus, index, isAgentLost, state } = lowest;
  const { stoppedBy } = run.ending === 'stopped' ? run : lowest;
  const isCutShort = run.ending === undefined && mustStopMembers(run, set) && failed + succeeded < total;
  const summary = `${failed} of ${total} indexes failed${isCutShort ? ', so the others were stopped' : ''}`;
  const message = `${summary}; index ${index}: ${lowest.message ?? state}`;
  return finishRun(
    { ...run, failedIndex: index, exitStatus, cause, message, isAgentLost, stoppedBy },
    run.ending === 'stopped' ? run.ending : state,
    at,
  );
}

function mayHaveStarted(member: Run): boolean {
  const { taskEnd: end } = member;
  return (
    !end || !(hasNeverRun(member, end) || isFailedLaunch(end) || end.reason === 'REASON_TASK_KILLED_DURING_LAUNCH')
  );
}

/** Whether the member's task did not reach its agent, or the agent was lost before it confirmed the task. */
function isUndelivered(member: Run): boolean {
  const { isAgentLost, isSeen, taskEnd } = member;
  return isAgentLost === true ? isSeen !== true : taskEnd !== undefined && hasNeverRun(member, taskEnd);
}

/**
 * Ends the launch of a gang as if the run had had one task: that of the member that caused the end. Invariant: an
 * incomplete launch is repeated only if the job may restart or no member can have started. It then uses up neither an
 * attempt nor any of the timeout.
 */
function concludeGang(run: Run, set: MemberSet, at: number): Run {
  const members = [...set.ended.values()];
  const mayRepeat = mayRestart(run) || !members.some(mayHaveStarted);
  const undelivered = mayRepeat ? members.find(isUndelivered) : undefined;
  // Prefer an undelivered member, a timeout, a preemption or a drain as the gang's outcome. Other members may fail as a
  // consequence, and be reported first.
  const decisive =
    undelivered ??
    members.find(({ state }) => state === 'timed-out') ??
    members.find(({ taskEnd }) => taskEnd?.reason === 'REASON_CONTAINER_PREEMPTED') ??
    members.find(({ cause, isAgentLost }) => cause === 'drain' || isAgentLost) ??
    set.ended.get(run.failedIndex ?? -1) ??
    members.find(({ state }) => state !== 'succeeded') ??
    assertPresent(set.ended.get(0), 'a gang must have rank 0');
  const { cause, exitStatus, index, killedAfterGraceSeconds, place, state, stoppedBy, taskId } = decisive;
  const taskEnd = assertPresent(decisive.taskEnd, 'an ended gang member must have the end of its task');
  const message = state === 'succeeded' ? decisive.message : `rank ${index}: ${decisive.message ?? taskEnd.state}`;
  const isSeen = !mayRepeat || decisive.isSeen;
  const isExcused = mayRepeat ? undelivered !== undefined || taskEnd.isExcused : undefined;
  const ending = run.ending ?? (state === 'timed-out' && undelivered === undefined ? state : undefined);
  const failedIndex = run.failedIndex === undefined ? undefined : index;
  const counted = isExcused && ending === undefined ? withoutAttemptStart(run) : run;
  const asSingle = { ...counted, place, taskId, isSeen, ending, failedIndex, message };
  return endTask(asSingle, { ...taskEnd, isExcused }, at, { exitStatus, cause, killedAfterGraceSeconds, stoppedBy });
}

function withoutAttemptStart(run: Run): Run {
  return { ...run, [run.spentMs === undefined ? 'startedAt' : 'resumedAt']: undefined };
}
