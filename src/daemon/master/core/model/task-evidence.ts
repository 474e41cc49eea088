/** Indexes unready, killed, failed, refused and lost tasks, so that problem detection never scans all tasks. */

import { isBuiltInFrameworkId } from '../../../../wire/app-reservations.js';
import { findUnavailableRegistry } from '../../../../wire/failure-cause.js';
import type * as mesos from '../../../../wire/gen/mesos.js';
import { isStarting, isTaskFailure, isTerminal } from '../../../../wire/task-state.js';
import { trimOldest } from './bounded-history.js';
import { truncate } from './call-log.js';
import type { AgentView, TaskEvidenceView, TaskFailureGroup, TaskView } from './view.js';

export const FAILURE_WINDOW_SECONDS = 300;
/** The number of similar failures at which a symptom becomes critical. Fewer are routine for batch work. */
export const CRITICAL_FAILURES = 3;
/** The longest pause within a crash loop. Aurora and Marathon back off for up to five minutes by default. */
const MAX_BACKOFF_SECONDS = 900;
const MAX_ENTRIES = 5_000;
const MAX_TEXT_LENGTH = 300;

type Failure = Omit<TaskFailureGroup, 'at' | 'counts' | 'kind' | 'loop'>;

/** Consecutive early failures of the tasks of one name. Times are in seconds. */
interface Streak {
  readonly count: number;
  readonly at: number;
  /** When the last counted task failed, in Unix milliseconds. Only a task that was launched since then follows it. */
  readonly failedAtMs: number;
  readonly longestPause: number;
}

export class TaskEvidence implements TaskEvidenceView {
  readonly unready = new Set<TaskView>();
  /** The starting tasks, with the monotonic times at which each was added and last reported. */
  readonly launches = new Map<TaskView, { readonly addedMs: number; reportedMs: number }>();
  readonly kills = new Map<TaskView, { atUnixMs: number; grace: mesos.DurationInfo | undefined }>();
  readonly failures = new Map<string, TaskFailureGroup & { readonly counts: Map<number, number> }>();
  readonly registries = new Map<string, string>();
  readonly losses = new Map<string, Pick<TaskFailureGroup, 'agentId' | 'at'>>();
  readonly #streaks = new Map<string, Streak>();

  update(task: TaskView, monotonicMs: number): void {
    const { location, state } = task;
    const isUnready = isStarting(state) || (state === 'TASK_RUNNING' && task.healthy === false);
    if (isUnready && location === 'live') this.unready.add(task);
    else this.unready.delete(task);
    if (isStarting(state) && location === 'live')
      this.launches.set(task, { addedMs: this.launches.get(task)?.addedMs ?? monotonicMs, reportedMs: monotonicMs });
    else this.launches.delete(task);
    if (location !== 'live' || isTerminal(state)) this.kills.delete(task);
  }

  /** Records a kill of a live task. Repeating it does not restart the grace period. */
  onKill(task: TaskView, grace: mesos.DurationInfo | undefined, atUnixMs: number): void {
    const earlier = this.kills.get(task);
    if (earlier === undefined || (grace !== undefined && grace.nanoseconds !== earlier.grace?.nanoseconds))
      this.kills.set(task, { atUnixMs, grace });
  }

  onStatus(task: TaskView, status: mesos.TaskStatus, unixMs: number): void {
    const app = status.state === 'TASK_UNREACHABLE' ? appIdOfTask(task.id) : undefined;
    if (app !== undefined) {
      const appKey = `${task.frameworkId}${app}`;
      this.losses.delete(appKey);
      this.losses.set(appKey, { agentId: task.agentId, at: unixMs / 1000 });
      trimOldest(this.losses, MAX_ENTRIES);
    }
    if (status.state === 'TASK_FINISHED' && this.#streaks.size > 0) this.#streaks.delete(streakKeyOf(task));
    if (!isTaskFailure(status)) return;
    const { agentId, frameworkId, id: taskId, launchedAtUnixMs = 0, name, user } = task;
    const registry = findUnavailableRegistry(status);
    if (registry !== undefined) trimOldest(this.registries.set(`${frameworkId}/${taskId}`, registry), MAX_ENTRIES);
    if (unixMs - launchedAtUnixMs > FAILURE_WINDOW_SECONDS * 1000) this.#streaks.delete(streakKeyOf(task));
    const { message, reason } = status;
    const role = task.resources.allocationRole;
    const isAgentLost = reason === 'REASON_AGENT_REMOVED';
    this.#add(
      { agentId, frameworkId, isAgentLost, message, name, role, taskId, user },
      registry ?? reason,
      unixMs,
      launchedAtUnixMs,
    );
  }

  /** Records a launch or an operation that the master refused as invalid or unauthorized. */
  onRefusal(refusal: Omit<Failure, 'isAgentLost' | 'user'>, unixMs: number): void {
    this.#add({ ...refusal, isAgentLost: false, user: undefined }, `refused-${refusal.refused}`, unixMs);
  }

  #add(failure: Failure, cause: string | undefined, unixMs: number, launchedAtMs = unixMs): void {
    const { frameworkId, role, user } = failure;
    // The built-in scheduler reports its own symptoms.
    if (isBuiltInFrameworkId(frameworkId)) return;
    const name = truncate(failure.name, MAX_TEXT_LENGTH);
    const taskId = truncate(failure.taskId, MAX_TEXT_LENGTH);
    const message = failure.message && truncate(failure.message, MAX_TEXT_LENGTH);
    const kind = [frameworkId, role, user, cause].join('/');
    const key = `${kind}/${name}`;
    const counts = this.failures.get(key)?.counts ?? new Map<number, number>();
    const at = Math.floor(unixMs / 1000);
    trimOldest(counts.set(at, (counts.get(at) ?? 0) + 1), FAILURE_WINDOW_SECONDS);
    const loop = this.#extendStreak(streakKeyOf(failure), unixMs, launchedAtMs);
    this.failures.delete(key);
    trimOldest(this.failures.set(key, { ...failure, at, counts, kind, loop, message, name, taskId }), MAX_ENTRIES);
  }

  #extendStreak(key: string, unixMs: number, launchedAtMs: number): TaskFailureGroup['loop'] {
    const at = Math.floor(unixMs / 1000);
    const known = this.#streaks.get(key);
    const last = known !== undefined && at - known.at <= MAX_BACKOFF_SECONDS ? known : undefined;
    const isParallel = last !== undefined && launchedAtMs < last.failedAtMs;
    const count = (last?.count ?? 0) + (isParallel ? 0 : 1);
    const failedAtMs = isParallel ? last.failedAtMs : unixMs;
    const longestPause = last === undefined ? 0 : Math.max(last.longestPause, at - last.at);
    this.#streaks.delete(key);
    trimOldest(this.#streaks.set(key, { at, count, failedAtMs, longestPause }), MAX_ENTRIES);
    if (count < CRITICAL_FAILURES) return undefined;
    // A scheduler may double its backoff, and the next task needs some time to fail.
    return { count, until: at + Math.min(Math.max(3 * longestPause, FAILURE_WINDOW_SECONDS), MAX_BACKOFF_SECONDS) };
  }
}

/** Whether the agent's release is known to report the progress of slow launches. Agents of 0.1.0 report no version. */
export function reportsSlowLaunches({ mesoctlVersion }: AgentView): boolean {
  return mesoctlVersion !== undefined && !mesoctlVersion.startsWith('0.2.');
}

/** Whether an executor of the framework starts and stops the task, instead of the agent. */
export function hasCustomExecutor({ allocations }: AgentView, { executorId, frameworkId }: TaskView): boolean {
  const executor = executorId && allocations.get(frameworkId)?.executors.get(executorId.value);
  return executor !== undefined && executor.info.type !== 'DEFAULT';
}

function streakKeyOf({ frameworkId, name }: Pick<TaskView, 'frameworkId' | 'name'>): string {
  return `${frameworkId}/${truncate(name, MAX_TEXT_LENGTH)}`;
}

/** Whether the failures still count at `now`, in Unix seconds. */
export function isRecentFailure({ at, loop }: TaskFailureGroup, now: number): boolean {
  return now < (loop?.until ?? at + FAILURE_WINDOW_SECONDS);
}

/** Returns the id of the app, if the task's id has the form of an app's instance. */
export function appIdOfTask(taskId: string): string | undefined {
  const name = /^(.+)\.instance-/.exec(taskId)?.[1];
  return name && `/${name.replaceAll('_', '/')}`;
}

/** Returns the id of the job, if the task's id has the form of a run's or a member's. */
export function jobIdOfTask(taskId: string): string | undefined {
  return /^(.+)\.\d{8}T\d{6}Z(?:-[a-z0-9]+)?(?:_\d+)?\.\d+$/.exec(taskId)?.[1];
}
