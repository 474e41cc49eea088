/** Lists custom executors, which hold resources even while they have no tasks. Read-only. */
import { isTerminal } from '../../../../wire/task-state.js';
import type { AgentAllocationView, ExecutorView } from '../model/view.js';

export interface CustomExecutorLoad {
  readonly executor: ExecutorView;
  /** Number of the executor's tasks that are not terminal. */
  readonly tasks: number;
}

export function listCustomExecutors({ executors, tasks }: AgentAllocationView): readonly CustomExecutorLoad[] {
  const custom = [...executors.values()].filter(({ info }) => info.command !== undefined);
  if (custom.length === 0) return [];
  const counts = new Map<string | undefined, number>();
  for (const { executorId, state } of tasks.values())
    if (!isTerminal(state)) counts.set(executorId?.value, (counts.get(executorId?.value) ?? 0) + 1);
  return custom.map((executor) => ({ executor, tasks: counts.get(executor.id) ?? 0 }));
}
