/** Updates counters and framework state timestamps from changes, whether or not there are subscribers. */
import { TERMINAL_TASK_METRIC_NAMES } from '../metrics/framework-counts.js';
import { countTaskReason, countTerminalTask } from '../metrics/task-metrics.js';
import type { Context } from '../step/context.js';
import type { StateChange } from './change.js';

export function updateCountersForChange(context: Context, change: StateChange): void {
  const { now, state, taskEvidence } = context;
  updateTaskAndOfferCounters(context, change);
  switch (change.type) {
    case 'task-added':
    case 'task-moved':
    case 'task-evicted':
      taskEvidence.update(change.task, now.monotonicMs);
      return;
    case 'task-updated':
      taskEvidence.update(change.task, now.monotonicMs);
      // Record every changed status instead of testing `becameTerminal`: a task can be marked terminal before its
      // terminal status, which carries the failure cause, arrives.
      if (change.isChanged) taskEvidence.onStatus(change.task, change.status, now.unixMs);
      if (change.becameTerminal)
        state.frameworks.get(change.task.frameworkId)?.count(TERMINAL_TASK_METRIC_NAMES.get(change.task.state));
      return;
    case 'framework-added':
    case 'framework-updated':
    case 'framework-changed':
    case 'framework-removed':
      change.framework.updateStateTimestamp(now.unixMs);
      return;
    default:
  }
}

/** Updates the task and offer counters from which rates are computed. */
export function updateTaskAndOfferCounters(
  { counters, eventCounters }: Pick<Context, 'counters' | 'eventCounters'>,
  change: StateChange,
): void {
  switch (change.type) {
    case 'launch-validated':
      if (change.refusal === undefined) eventCounters.tasksLaunched++;
      else countTerminalTask(counters, change.refusal);
      return;
    case 'task-updated':
      if (change.becameTerminal) countTerminalTask(counters, { ...change.status, state: change.task.state });
      else if (change.isChanged && change.task.state === 'TASK_UNREACHABLE') countTaskReason(counters, change.status);
      return;
    case 'offer-made':
      eventCounters.offersSent++;
      return;
    case 'offer-ended':
      if (change.result.outcome === 'ACCEPTED') eventCounters.offersAccepted++;
      else if (change.result.outcome === 'DECLINED') eventCounters.offersDeclined++;
      else if (change.result.outcome !== 'RETURNED') eventCounters.offersRescinded++;
      return;
    default:
  }
}
