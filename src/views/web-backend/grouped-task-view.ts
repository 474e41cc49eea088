/**
 * Groups tasks with the same problem into one row: same framework, app or job, ID pattern, state and cause. A group of live tasks
 * sums their resources. Finished tasks hold none. Pure.
 */

import { getOrInsert } from '../../base/get-or-insert.js';
import { formatCountWithNoun, workloadName } from '../../base/text/format.js';
import { isTerminal } from '../../wire/task-state.js';
import type { Amounts } from '../fields/amounts.js';
import type { TaskRow } from '../fields/rows.js';
import type { SortedView } from '../model/cluster-model.js';

export interface GroupedTaskLine {
  readonly row: TaskRow;
  /** Number of tasks that `row` summarizes. Undefined for a single task. */
  readonly count?: number;
}

interface Group {
  readonly members: readonly TaskRow[];
  /** The summary line. Undefined if the group has only one task. */
  readonly line: GroupedTaskLine | undefined;
}

type Tasks = Pick<SortedView<TaskRow>, 'size' | 'version' | 'window'>;

/** A run of consecutive lines. */
interface Segment {
  readonly length: number;
  slice(start: number, end: number): readonly GroupedTaskLine[];
}

/** Maximum number of live, and of finished, problem tasks that are grouped. The rest are listed individually. */
const MAX_GROUPED_TASKS = 5_000;

/** A grouped view over tasks in their default order. Unchanged groups keep their object identity. */
export class GroupedTaskView {
  readonly #tasks: Tasks;
  #version = -1;
  #groups: ReadonlyMap<string, Group> = new Map();
  #segments: readonly Segment[] = [];

  /** `open` holds the keys of the expanded groups, whose tasks are listed below the summary row. */
  constructor(
    tasks: Tasks,
    private readonly open: ReadonlySet<string> = new Set(),
  ) {
    this.#tasks = tasks;
  }

  get size(): number {
    this.#refresh();
    return this.#segments.reduce((sum, { length }) => sum + length, 0);
  }

  window(from: number, count: number): readonly GroupedTaskLine[] {
    this.#refresh();
    let offset = from;
    return this.#segments.flatMap((segment) => {
      const [start, end] = [Math.max(0, offset), Math.min(segment.length, offset + count)];
      offset -= segment.length;
      return start < end ? segment.slice(start, end) : [];
    });
  }

  membersOf(key: string): readonly TaskRow[] {
    this.#refresh();
    return this.#groups.get(key)?.members ?? [];
  }

  #refresh(): void {
    const { version } = this.#tasks;
    if (version === this.#version) return;
    this.#version = version;
    const groups = new Map<string, Group>();
    const live = countLiveTasks(this.#tasks);
    this.#segments = [...this.#groupRange(0, live, groups), ...this.#groupRange(live, this.#tasks.size, groups)];
    this.#groups = groups;
  }

  /** Returns the grouped problems with which a range of tasks begins, and its other tasks. Adds to `groups`. */
  #groupRange(from: number, to: number, groups: Map<string, Group>): readonly Segment[] {
    const byKey = new Map<string, TaskRow[]>();
    let rest = from;
    for (const row of this.#tasks.window(from, Math.min(to - from, MAX_GROUPED_TASKS))) {
      if (row.severity === 'normal') break;
      getOrInsert(byKey, keyOf(row), () => []).push(row);
      rest++;
    }
    const lines = [...byKey].flatMap(([key, members]) => {
      const group = this.#groupOf(key, members);
      groups.set(key, group);
      if (group.line === undefined) return members.map((row) => ({ row }));
      return this.open.has(key) ? [group.line, ...members.map((row) => ({ row }))] : [group.line];
    });
    const slice = (start: number, end: number) => this.#tasks.window(rest + start, end - start).map((row) => ({ row }));
    return [lines, { length: to - rest, slice }];
  }

  #groupOf(key: string, members: readonly TaskRow[]): Group {
    const before = this.#groups.get(key);
    if (before?.members.length === members.length && before.members.every((row, i) => row === members[i]))
      return before;
    const line = members.length === 1 ? undefined : { row: sumOf(key, members), count: members.length };
    return { members, line };
  }
}

/** Finds the first finished task by binary search, because reading all rows would sort the whole table. */
function countLiveTasks(tasks: Tasks): number {
  let [low, high] = [0, tasks.size];
  while (low < high) {
    const middle = (low + high) >> 1;
    if (tasks.window(middle, 1).some(({ task }) => isTerminal(task.state))) high = middle;
    else low = middle + 1;
  }
  return low;
}

/** Cache of group keys, because thousands of rows may be regrouped four times per second. */
const keys = new WeakMap<TaskRow, string>();

function keyOf(row: TaskRow): string {
  const known = keys.get(row);
  if (known !== undefined) return known;
  const { note, owner, task } = row;
  const key = JSON.stringify([
    task.framework_id.value,
    taskIdPattern(task.task_id.value),
    task.state,
    note,
    ...(owner ? [owner.key] : []),
  ]);
  keys.set(row, key);
  return key;
}

/** Matches a task ID segment that varies between instances: a number or a random hex string. */
const VARIABLE = /\d|^[a-f]{4,}$/i;

/** Returns a task ID's pattern: `web.*` for `web.11d0`, `job*` for `job42`, or `*` if it has no constant prefix. */
export function taskIdPattern(taskId: string): string {
  for (const { 0: part, index } of taskId.matchAll(/[^._:/-]+/g)) {
    if (!VARIABLE.test(part)) continue;
    return `${index === 0 ? (/^[a-z]+(?=\d+$)/i.exec(part)?.[0] ?? '') : taskId.slice(0, index)}*`;
  }
  return taskId;
}

/** Summarizes a group as a synthetic task row, so that it can be serialized like any other task. */
function sumOf(key: string, members: readonly TaskRow[]): TaskRow {
  const [newest] = members as readonly [TaskRow];
  const common = <Value>(of: (row: TaskRow) => Value): Value | undefined =>
    members.every((row) => of(row) === of(newest)) ? of(newest) : undefined;
  const sum = (name: keyof Amounts) => members.reduce((total, { task }) => total + (task.resources?.[name] ?? 0), 0);
  const kind = newest.owner ? `of ${workloadName(newest.owner.key)}` : taskIdPattern(newest.task.task_id.value);
  const agents = new Set(members.map(({ task }) => task.agent_id?.value)).size;
  return {
    ...newest,
    key,
    hostname: agents === 1 ? newest.hostname : formatCountWithNoun(agents, 'agent'),
    agentName: agents === 1 ? newest.agentName : undefined,
    task: {
      ...newest.task,
      task_id: { value: `${formatCountWithNoun(members.length, 'task')}${kind === '*' ? '' : ` ${kind}`}` },
      resources: isTerminal(newest.task.state)
        ? undefined
        : { cpus: sum('cpus'), mem_mb: sum('mem_mb'), disk_mb: sum('disk_mb'), gpus: sum('gpus') },
      agent_id: agents === 1 ? newest.task.agent_id : undefined,
      role: common(({ task }) => task.role),
      message: common(({ task }) => task.message),
    },
  };
}
