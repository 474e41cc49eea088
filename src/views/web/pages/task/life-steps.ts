/** Derives a task's state history from its status updates and the master's record of it. Pure. */
import { secondsOf } from '../../parts/fact-time.js';
import type { TaskDetail, TaskFacts } from './task-facts.js';

interface Step {
  readonly state: TaskFacts['state'];
  /** When the task entered the state, in Unix seconds. */
  readonly at: number;
  readonly healthy: boolean | null;
}

/**
 * Returns the task's states in order. Merges consecutive updates with the same state, such as check results, and adds
 * the initial TASK_STAGING, for which the master sends no update.
 */
export function stepsOf(
  { state, since, launched_at, healthy }: Pick<TaskFacts, 'state' | 'since' | 'launched_at' | 'healthy'>,
  statuses: TaskDetail['statuses'],
): readonly Step[] {
  const told = statuses.flatMap((status): readonly Step[] => {
    const at = secondsOf(status.time);
    return at === undefined ? [] : [{ state: status.state, at, healthy: status.healthy }];
  });
  const launched = secondsOf(launched_at);
  const now = secondsOf(since);
  const isStagingTold = told[0]?.state === 'TASK_STAGING' || launched === undefined;
  const steps: Step[] = isStagingTold ? [] : [{ state: 'TASK_STAGING', at: launched, healthy: null }];
  for (const step of told) {
    const last = steps.at(-1);
    if (last?.state === step.state) steps[steps.length - 1] = { ...last, healthy: step.healthy };
    else steps.push(step);
  }
  if (steps.at(-1)?.state !== state && now !== undefined) steps.push({ state, at: now, healthy });
  return steps;
}
