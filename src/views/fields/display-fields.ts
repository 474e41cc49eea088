/**
 * The fields of `top` and the web UI, which show machine names, apps and jobs. List commands keep the advertised
 * hostname, the framework, the full task ID and their order, because scripts read their output.
 */
import { workloadName } from '../../base/text/format.js';
import { OFFER_OUTCOME_COLUMN } from './entities/offer.js';
import { ownerOrFrameworkName, taskDisplayName } from './entities/task-owner.js';
import { cellText, column, type Field, field, isColumn, problemsFirstSortField, sanitizeCell } from './field.js';
import { getTableFields } from './index.js';
import type { FrameworkRow, RowByTable, TableName, TaskRow } from './rows.js';

const FIELDS: { readonly [Name in TableName]: readonly Field<RowByTable[Name]>[] } = {
  agents: getTableFields('agents').map(preferDisplayValue),
  frameworks: getTableFields('frameworks').map(sortCompletedLast),
  tasks: getTableFields('tasks').map(preferDisplayValue).map(toTaskDisplayField),
  offers: [...getTableFields('offers').map(preferDisplayValue), OFFER_OUTCOME_COLUMN],
  roles: getTableFields('roles'),
};

export function getDisplayFields<Name extends TableName>(table: Name): readonly Field<RowByTable[Name]>[] {
  return FIELDS[table];
}

function preferDisplayValue<R>(base: Field<R>): Field<R> {
  const { displayValue, key, kind, value } = base;
  if (displayValue === undefined || !isColumn(base)) return base;
  const { value: _, ...options } = base;
  return column(key, kind, (row) => displayValue(row) ?? value(row), {
    ...options,
    isMachine: true,
    alternateValue: (row) => value(row)?.toString(),
    text: (row, context) => sanitizeCell(displayValue(row) ?? cellText(base, row, context)),
  });
}

function sortCompletedLast(base: Field<FrameworkRow>): Field<FrameworkRow> {
  if (base.key !== 'problem') return base;
  return problemsFirstSortField(
    ({ framework }) => framework.since,
    ({ framework }) => framework.state === 'COMPLETED',
  );
}

/** Shows tasks by the names of their owners, and swaps the column `framework` with the filter field `owner`. */
function toTaskDisplayField(base: Field<TaskRow>): Field<TaskRow> {
  const { key, kind, value } = base;
  if (key === 'owner') return field('framework', kind, ({ frameworkName }) => frameworkName);
  if (!isColumn(base)) return base;
  if (key === 'task')
    return column(key, kind, value, {
      ...base,
      text: ({ owner, task }) => sanitizeCell(taskDisplayName(task.task_id.value, owner)),
    });
  // The scheduler names a task like Marathon does, by the reversed path of its app.
  if (key === 'name')
    return column(key, kind, value, {
      ...base,
      text: ({ owner, task }) => sanitizeCell(owner ? workloadName(owner.key) : task.name),
    });
  const options = { priority: base.priority, width: base.width, alternateValue: ({ owner }: TaskRow) => owner?.key };
  return key === 'framework' ? { ...base, ...column('owner', kind, ownerOrFrameworkName, options) } : base;
}
