/** Indexes unready, failed, refused and lost tasks, so that problem detection never scans all tasks. */

import { isBuiltInFrameworkId } from '../../../../wire/app-reservations.js';
import { findUnavailableRegistry } from '../../../../wire/failure-cause.js';
import type * as mesos from '../../../../wire/gen/mesos.js';
import { isStarting, isTaskFailure } from '../../../../wire/task-state.js';
import { trimOldest } from './bounded-history.js';
import { truncate } from './call-log.js';
import type { TaskEvidenceView, TaskFailureGroup, TaskView } from './view.js';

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
  readonly longestPause: number;
}

export class TaskEvidence implements TaskEvidenceView {
  readonly unready = new Set<TaskView>();
  readonly failures = new Map<string, TaskFailureGroup & { readonly counts: Map<number, number> }>();
  readonly registries = new Map<string, string>();
  readonly losses = new Map<string, Pick<TaskFailureGroup, 'agentId' | 'at'>>();
  readonly #streaks = new Map<string, Streak>();

  update(task: TaskView): void {
    const { location, state } = task;
    const isUnready = isStarting(state) || (state === 'TASK_RUNNING' && task.healthy === false);
    if (isUnready && location === 'live') this.unready.add(task);
    else this.unready.delete(task);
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
    this.#add({ agentId, frameworkId, isAgentLost, message, name, role, taskId, user }, registry ?? reason, unixMs);
  }

  /** Records a launch or an operation that the master refused as invalid or unauthorized. */
  onRefusal(refusal: Omit<Failure, 'isAgentLost' | 'user'>, unixMs: number): void {
    this.#add({ ...refusal, isAgentLost: false, user: undefined }, `refused-${refusal.refused}`, unixMs);
  }

  #add(failure: Failure, cause: string | undefined, unixMs: number): void {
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
    const loop = this.#extendStreak(streakKeyOf(failure), at);
    this.failures.delete(key);
    trimOldest(this.failures.set(key, { ...failure, at, counts, kind, loop, message, name, taskId }), MAX_ENTRIES);
  }

  #extendStreak(key: string, at: number): TaskFailureGroup['loop'] {
    const last = this.#streaks.get(key);
    const { count, longestPause } =
      last === undefined || at - last.at > MAX_BACKOFF_SECONDS
        ? { count: 1, longestPause: 0 }
        : { count: last.count + 1, longestPause: Math.max(last.longestPause, at - last.at) };
    this.#streaks.delete(key);
    trimOldest(this.#streaks.set(key, { at, count, longestPause }), MAX_ENTRIES);
    if (count < CRITICAL_FAILURES) return undefined;
    // A scheduler may double its backoff, and the next task needs some time to fail.
    return { count, until: at + Math.min(Math.max(3 * longestPause, FAILURE_WINDOW_SECONDS), MAX_BACKOFF_SECONDS) };
  }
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
