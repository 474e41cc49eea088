/** Updates counters and framework state timestamps from changes, whether or not there are subscribers. */
import { TERMINAL_COUNTS } from '../metrics/framework-counts.js';
import { countTaskEnding, countTaskReason } from '../metrics/task-metrics.js';
import type { Context } from '../step/context.js';
import type { Change } from './change.js';

export function countChange(context: Context, change: Change): void {
  const { now, state } = context;
  countHappening(context, change);
  switch (change.type) {
    case 'task-updated':
      if (change.hasEnded) state.frameworks.get(change.task.frameworkId)?.count(TERMINAL_COUNTS.get(change.task.state));
      return;
    case 'framework-added':
    case 'framework-updated':
    case 'framework-changed':
    case 'framework-removed':
      change.framework.settleState(now.unixMs);
      return;
    default:
  }
}

/** Updates the task and offer counters from which rates are computed. */
export function countHappening(
  { counters, happenings }: Pick<Context, 'counters' | 'happenings'>,
  change: Change,
): void {
  switch (change.type) {
    case 'launch-judged':
      if (change.refusal === undefined) happenings.tasksLaunched++;
      else countTaskEnding(counters, change.refusal);
      return;
    case 'task-updated':
      if (change.hasEnded) countTaskEnding(counters, { ...change.status, state: change.task.state });
      else if (change.isNews && change.task.state === 'TASK_UNREACHABLE') countTaskReason(counters, change.status);
      return;
    case 'offer-made':
      happenings.offersSent++;
      return;
    case 'offer-ended':
      if (change.ending.outcome === 'ACCEPTED') happenings.offersAccepted++;
      else if (change.ending.outcome === 'DECLINED') happenings.offersDeclined++;
      else if (change.ending.outcome !== 'RETURNED') happenings.offersRescinded++;
      return;
    default:
  }
}
