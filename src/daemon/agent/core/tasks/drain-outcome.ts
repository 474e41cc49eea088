/** Adjusts the state and reason of killed tasks during a drain. See docs/protocol.md#draining. */
import type * as mesos from '../../../../wire/gen/mesos.js';
import { hasCapability } from '../model/framework.js';
import type { TaskOutcome } from './task-outcome.js';

/** Outcomes other than kills are returned unchanged. */
export function outcomeWhileDraining(
  outcome: TaskOutcome,
  config: mesos.DrainConfig,
  framework: mesos.FrameworkInfo | undefined,
): TaskOutcome {
  if (outcome.state !== 'TASK_KILLED' && outcome.state !== 'TASK_KILLING') return outcome;
  const because: TaskOutcome = { ...outcome, reason: 'REASON_AGENT_DRAINING' };
  const isGone =
    outcome.state === 'TASK_KILLED' &&
    config.mark_gone === true &&
    framework !== undefined &&
    hasCapability(framework, 'PARTITION_AWARE');
  return isGone ? { ...because, state: 'TASK_GONE_BY_OPERATOR' } : because;
}
