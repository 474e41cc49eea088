/** Counts terminal tasks in total and by source and reason, under the Mesos metric names (docs/reference/protocol.md#metrics). */
import type * as mesos from '../../../../wire/gen/mesos.js';
import type { Counters } from './counters.js';

type TerminalStatus = Pick<mesos.TaskStatus, 'state' | 'source' | 'reason'>;

/** Converts a task state to its metric name: "TASK_GONE_BY_OPERATOR" -> "gone_by_operator". */
export function taskStateMetricName(state: mesos.TaskState): string {
  return state.slice('TASK_'.length).toLowerCase();
}

/** Converts an enum name to its Mesos metric name: `REASON_AGENT_REMOVED` -> `reason_slave_removed`. */
function metricName(wireName: string): string {
  return wireName.toLowerCase().replace('agent', 'slave');
}

export function countTerminalTask(counters: Counters, status: TerminalStatus): void {
  counters.add(`tasks_${taskStateMetricName(status.state)}`);
  countTaskReason(counters, status);
}

/** Increments the counter for the state, source and reason of a terminal or unreachable task. */
export function countTaskReason(counters: Counters, { state, source, reason }: TerminalStatus): void {
  if (source === undefined || reason === undefined) return;
  counters.add(`task_${taskStateMetricName(state)}/${metricName(source)}/${metricName(reason)}`);
}
