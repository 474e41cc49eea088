/** Tells the allocator what its rules need to know about tasks (src/offers/DESIGN.md#sharing-with-batch-work). */
import { Resources } from '../../../../offers/resources/resources.js';
import type { SharedTask, TaskOutcome } from '../../../../offers/sharing/types.js';
import { isBuiltInFrameworkId } from '../../../../wire/app-reservations.js';
import { isCliLaunchFramework } from '../../../../wire/launch-label.js';
import type { FrameworkRecord } from '../model/framework.js';
import type { TaskRecord } from '../model/task.js';
import type { Context } from '../step/context.js';

/** Whether --long-running-frameworks names the framework. The built-in scheduler labels its own tasks. */
export function isMarkedLongRunning({ config }: Context, { id, info }: FrameworkRecord): boolean {
  const marked = config.longRunningFrameworks;
  return marked !== undefined && (marked.includes(info.name) || marked.includes(id)) && !isBuiltInFrameworkId(id);
}

export function hasOffer({ state }: Context, frameworkId: string, role: string, agentId: string): boolean {
  const offers = state.agents.get(agentId)?.offers.values() ?? [];
  return [...offers].some((offer) => offer.frameworkId === frameworkId && offer.role === role);
}

export function reportTaskAdded(context: Context, task: TaskRecord, isReported: boolean): void {
  const { allocator, now } = context;
  allocator.sharing.onTaskAdded(describe(context, task, resourcesOfLaunch(context, task), isReported), now.monotonicMs);
}

/**
 * Returns what the task has needed in one offer. A custom executor counts only with its sole task, as it does when that
 * task ends. Otherwise no launch would have the size of a failed task, and its place would never end.
 */
function resourcesOfLaunch({ state }: Context, task: TaskRecord): Resources {
  const executor = state.findExecutorOf(task);
  if (executor === undefined) return task.resources;
  const tasks = state.listTasksOf(executor);
  const isGroup = executor.info.command === undefined;
  return isGroup || tasks.length === 1
    ? Resources.sum([executor, ...tasks].map((one) => one.resources))
    : task.resources;
}

/** Call this when the task releases its resources, while the indexes and its framework's usage still include it. */
export function reportTaskEnded(context: Context, task: TaskRecord): void {
  const { allocator, now, state } = context;
  const outcome = outcomeOf(context, task);
  const executor = outcome === 'finished' ? undefined : state.findExecutorOf(task);
  const isLast = executor !== undefined && state.listTasksOf(executor).length === 0;
  const ranMs = Math.max(0, now.unixMs - (task.launchedAtUnixMs ?? now.unixMs));
  const resources = isLast ? task.resources.add(executor.resources) : undefined;
  allocator.sharing.onTaskEnded(describe(context, task, resources), { outcome, ranMs }, now.monotonicMs);
}

function describe({ state }: Context, task: TaskRecord, resources = task.resources, isReported = false): SharedTask {
  const { agentId, frameworkId, name } = task;
  return {
    frameworkId,
    agentId,
    name,
    resources,
    isReported,
    isService: state.preemption.longRunning.get(agentId)?.has(task),
  };
}

function outcomeOf({ state }: Context, task: TaskRecord): TaskOutcome {
  const { killedByFramework, longRunning, terminating } = state.preemption;
  if (terminating.has(task)) return 'preempted';
  if (!task.isTerminal) return 'removed';
  if (longRunning.get(task.agentId)?.has(task) !== true) {
    if (task.state === 'TASK_FINISHED' || isBuiltInFrameworkId(task.frameworkId)) return 'finished';
    // `task launch` never replaces its task.
    if (isCliLaunchFramework(state.frameworks.get(task.frameworkId)?.info.labels)) return 'finished';
    if (task.lastStatus?.reason === 'REASON_MAX_COMPLETION_TIME_REACHED') return 'finished';
  }
  if (killedByFramework.has(task)) return 'killed';
  // The allocator still lists an agent that is being removed as active.
  return task.lastStatus?.reason?.startsWith('REASON_AGENT_REMOVED') === true ? 'removed' : 'failed';
}
