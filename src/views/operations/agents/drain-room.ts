/** Estimates which tasks of a drained agent fit on no other agent. It ignores constraints and reservations. Pure. */
import type * as api from '../../../wire/gen/mesoctl-api.js';

const NAMES = ['cpus', 'mem_mb', 'disk_mb', 'gpus'] as const;

/** Amounts in thousandths, in the order of `NAMES`. */
type Size = readonly number[];

/** Returns the mean size of the executors on the agent for each task that has one. `tasks` are all of its tasks. */
export function executorShareOf({ usage }: api.Agent, tasks: readonly api.Task[]): Size {
  const rest = tasks.reduce((left, { resources }) => add(left, sizeOf(resources), -1), sizeOf(usage?.allocated));
  const count = Math.max(1, tasks.filter(hasExecutor).length);
  return rest.map((milli) => Math.max(0, Math.floor(milli / count)));
}

/** Places the tasks on the agents, largest first, and returns those that are left. Offered resources count as room. */
export function findTasksWithoutRoom(
  tasks: readonly api.Task[],
  executorShare: Size,
  agents: readonly api.Agent[],
): readonly api.Task[] {
  const rooms = agents.map(({ total, usage }) =>
    [usage?.allocated, usage?.others].reduce((left, taken) => add(left, sizeOf(taken), -1), sizeOf(total)),
  );
  const unfit: api.Task[] = [];
  for (const task of tasks.toSorted((a, b) => (b.resources?.cpus ?? 0) - (a.resources?.cpus ?? 0))) {
    const size = add(sizeOf(task.resources), executorShare, hasExecutor(task) ? 1 : 0);
    const index = rooms.findIndex((room) => size.every((milli, at) => milli === 0 || milli <= (room[at] ?? 0)));
    if (index < 0) unfit.push(task);
    else rooms[index] = add(rooms[index] ?? [], size, -1);
  }
  return unfit;
}

function hasExecutor({ executor_id, task_id }: api.Task): boolean {
  return executor_id !== undefined && executor_id.value !== task_id.value;
}

function sizeOf(amounts: api.Amounts | undefined): Size {
  return NAMES.map((name) => Math.round(1000 * (amounts?.[name] ?? 0)));
}

function add(a: Size, b: Size, factor: number): Size {
  return a.map((milli, at) => milli + factor * (b[at] ?? 0));
}
