/** Formats the tasks of `task launch`, which use a role's resources without being runs. */

import { formatAge } from '../../../base/text/format.js';
import { formatTaskSize } from '../../../services/api/messages/queue-messages.js';
import { type Column, plainCellFormatContext, textColumn } from '../../../views/fields/field.js';
import type { LaunchedTask } from '../../../wire/gen/mesoctl-claims.js';
import { ListTable } from '../../shared/list/list-table.js';
import type { ServicesSession } from '../../shared/sessions/services-session.js';

export type LaunchedTaskRow = LaunchedTask & { readonly severity: 'normal' };

const MAX_FOOTER_ROWS = 20;

export const LAUNCHED_TASK_COLUMNS: readonly Column<LaunchedTaskRow>[] = [
  textColumn('task', 1, ({ task_id }) => task_id.value, { isFlexible: true }),
  textColumn('role', 4, ({ role }) => role),
  textColumn('by', 1, ({ account = '' }) => account),
  textColumn('gpus', 1, (task) => String(sizeOf(task).gpus || ''), { align: 'right' }),
  textColumn('host', 3, ({ hostname = '' }) => hostname),
  textColumn('needs', 5, (task) => formatTaskSize(sizeOf(task))),
  textColumn('age', 2, ({ launched_at: at }, { now }) => (at === undefined ? '' : formatAge(now - at))),
];

export function toLaunchedTaskRow(task: LaunchedTask): LaunchedTaskRow {
  return { ...task, severity: 'normal' };
}

export function launchedTaskToJson(task: LaunchedTask): object {
  const { account = null, framework_id, hostname = null, launched_at, role, task_id } = task;
  const since = launched_at === undefined ? null : new Date(launched_at * 1000).toISOString();
  return { task: task_id.value, framework_id: framework_id.value, role, account, needs: sizeOf(task), hostname, since };
}

/** Prints a footer on a terminal, so that scripts read the same table as before. */
export function printLaunchedTasks(tasks: readonly LaunchedTask[], { console, nowMs }: ServicesSession): void {
  if (tasks.length === 0) return;
  const rows = tasks.slice(0, MAX_FOOTER_ROWS).map(toLaunchedTaskRow);
  const context = plainCellFormatContext(nowMs() / 1000);
  const table = new ListTable(rows, context, {
    columns: LAUNCHED_TASK_COLUMNS,
    available: console.columns,
    color: false,
  });
  const more =
    tasks.length > rows.length ? [`and ${tasks.length - rows.length} more: mesoctl job queue --launched`] : [];
  const lines = [table.header(), ...rows.map((row) => table.line(row, context)), ...more];
  console.hint(['', 'Started with task launch, outside the queue:', ...lines].join('\n'));
}

function sizeOf({ resources = {} }: LaunchedTask) {
  const amountOf = (name: string) => resources[name]?.value ?? 0;
  return { cpus: amountOf('cpus'), mem: amountOf('mem'), disk: amountOf('disk'), gpus: amountOf('gpus') };
}
