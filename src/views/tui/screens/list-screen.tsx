/** The screens of the five model tables. Detail screens embed the same lists through `useEntityList`. */
import { useEffect } from 'react';
import { formatCount } from '../../../base/text/format.js';
import { getDisplayFields } from '../../fields/display-fields.js';
import type { RowByTable, TableName } from '../../fields/rows.js';
import { Fill, TALL_MIN_ROWS } from '../components/layout.js';
import { Screen } from '../components/screen.js';
import { type KeyResult, type ScreenContext, toast } from '../effects.js';
import { bind, type Keymap } from '../hooks/use-keys.js';
import { useRetained, useTop } from '../hooks/use-top.js';
import { agentActionMenu } from '../overlays/agent-dialog.js';
import { confirmKillTasks, confirmTeardown } from '../overlays/confirmations.js';
import { type List, ListStatus, ListView, REVERSE_SORT_HINT, useList } from '../tables/list-view.js';
import { PROBLEMS_FIRST, RowList } from '../tables/row-list.js';
import { formatListCommand, formatShowCommand } from './commands.js';
import { SharePanel } from './share-panel.js';
import { TABLE_SPECS } from './table-specs.js';
import { openShellEffects } from './task-shell.js';

const LIVE_FIRST = { ...PROBLEMS_FIRST, label: 'live first', reversed: 'finished first' };
/** The hints that are hidden while changes are disabled. */
const CHANGE_LABELS = ['kill', 'shell', 'actions'];

export function ListScreen<Name extends TableName>({ table }: { readonly table: Name }) {
  const { model, rows } = useTop();
  const { list, isLoading, screen } = useEntityList(table);
  const { title, empty, summary } = TABLE_SPECS[table];
  const frameworksByOffers = useRetained('frameworks by offers', () =>
    table === 'offers' ? model.tables.frameworks.open({ order: { column: 'offers', descending: true } }) : undefined,
  );
  const isKnown = model.cluster.info !== undefined;
  const count = table === 'tasks' ? model.totals.taskCount : model.tables[table].size;
  return (
    <Screen {...screen}>
      <Fill marginTop={rows >= TALL_MIN_ROWS ? 1 : 0}>
        {table === 'offers' && <SharePanel />}
        <ListView
          list={list}
          title={isKnown ? `${title} ${formatCount(count)}` : title}
          counts={isKnown ? summary(model, { rows: list.rows.view, frameworksByOffers }) : []}
          empty={isLoading ? 'Loading.' : empty}
        />
      </Fill>
    </Screen>
  );
}

/** Returns a list of `table` and the props for its screen. `scope` is a fixed filter, such as one agent's tasks. */
export function useEntityList<Name extends TableName>(table: Name, scope?: string) {
  const top = useTop();
  const { model } = top;
  const { hints, moreHelp = [], nameOf } = TABLE_SPECS[table];
  const order = table === 'tasks' ? LIVE_FIRST : PROBLEMS_FIRST;
  const rows = useRetained(
    table,
    () =>
      new RowList<RowByTable[Name]>({
        table: model.tables[table],
        fields: getDisplayFields(table),
        nameOf,
        scope,
        order,
      }),
  );
  // The view of a whole table stays open, because sorting 100,000 rows again is noticeable.
  useEffect(() => (scope === undefined ? undefined : () => rows.close()), [rows, scope]);
  const list = useList(rows);
  const subject = list.selected && { table, key: list.selected.key };
  return {
    list,
    isLoading: model.cluster.info === undefined || model.connection.kind === 'syncing',
    screen: {
      keys: { ...list.keys, ...rowKeys(table, list, top) },
      hints: hints.filter(({ label }) => top.changesDisabledReason() === undefined || !CHANGE_LABELS.includes(label)),
      help: [...hints.filter(({ key }) => !moreHelp.some((more) => more.key === key)), REVERSE_SORT_HINT, ...moreHelp],
      status: <ListStatus list={list} />,
      subject,
      command: subject === undefined ? formatListCommand(table) : formatShowCommand(table, subject.key),
    },
  };
}

function rowKeys<Name extends TableName>(
  table: Name,
  { rows, selected }: List<RowByTable[Name]>,
  context: ScreenContext,
): Keymap {
  if (selected === undefined)
    return bind(['enter', 'l', 't', 'o', 'f', 'a', 'space', 'x', 'e'], () => toast('No row is selected.'));
  const row: RowByTable[TableName] = selected.row;
  const open = (page: string) => (): KeyResult => ({ kind: 'open', subject: { table, key: row.key }, page });
  const sortBy = (column: string) => () => rows.setOrder({ column, descending: false });
  const enter = open('Details');
  if ('offer' in row) return { enter, f: sortBy('framework'), a: sortBy('agent') };
  if ('role' in row) return { enter, t: open('Tasks') };
  if ('agent' in row) return { enter, t: open('Tasks'), o: open('Offers'), a: () => agentActionMenu(row, context) };
  if ('framework' in row)
    return { enter, t: open('Tasks'), o: open('Offers'), x: () => confirmTeardown(row, selected.isGone, context) };
  const { marks } = rows;
  const { tasks } = context.model.tables;
  const current = () => tasks.get(row.key) ?? row;
  return {
    enter,
    l: open('Log'),
    e: () => openShellEffects(current(), context),
    space: () => {
      if (!marks.delete(row.key)) marks.add(row.key);
    },
    x: () => {
      const targets = marks.size === 0 ? [current()] : [...marks].flatMap((key) => tasks.get(key) ?? []);
      const effects = confirmKillTasks(targets, context);
      if (effects.some(({ kind }) => kind === 'confirm')) marks.clear();
      return effects;
    },
  };
}
