/** Row selection and messages that all output formats of a list share. */
import { MesoError } from '../../../base/error.js';
import { formatCount, shortIdFormatter } from '../../../base/text/format.js';
import { type CellFormatContext, type Column, plainCellFormatContext } from '../../../views/fields/field.js';
import { getTableColumns, getTableFields } from '../../../views/fields/index.js';
import type { AgentRow, OfferRow, RowByTable, TableName, TaskRow } from '../../../views/fields/rows.js';
import type { ClusterModel, ClusterTotals, SortedView, SortOrder } from '../../../views/model/cluster-model.js';
import { findIncompleteFilterTerm } from '../../../views/model/filter.js';
import type { EntityType } from '../sessions/entity-types.js';
import { isMarathon, withFrameworkLabels } from './framework-column.js';
import type { ListOptions } from './list-options.js';

/** Priority of the version column, close to that of the hostname. */
const RELEASE_PRIORITY = 3;

/**
 * Opens a sorted, filtered view. Throws BAD_INPUT for an invalid or incomplete filter: `framework=$NAME` with an empty
 * NAME must not match everything.
 */
export function openListView<N extends TableName>(
  model: ClusterModel,
  { table }: EntityType<N>,
  { order, filter }: Pick<ListOptions<RowByTable[N]>, 'order' | 'filter'>,
): SortedView<RowByTable[N]> {
  const view = model.tables[table].open({ filter, order: listSortOrder(table, order) });
  const unfinished = findIncompleteFilterTerm(filter, getTableFields(table));
  const problem = unfinished === undefined ? view.filterError : `incomplete term "${unfinished}": a value is missing`;
  if (problem === '') return view;
  throw new MesoError('BAD_INPUT', `--filter: ${problem}`, { details: { filter } });
}

/** Returns the order that `--sort` selects. */
export function listSortOrder(table: TableName, order: SortOrder | undefined): SortOrder {
  const { column = 'problem', descending = false } = order ?? {};
  return { column: table === 'tasks' && column === 'problem' ? 'worst' : column, descending };
}

/**
 * Returns the row formatting context. IDs are shortened, less so if several masters issued them, and complete with `-o
 * wide`.
 */
export function listRowContext<N extends TableName>(
  { idOf }: EntityType<N>,
  rows: readonly RowByTable[N][],
  options: ListOptions<RowByTable[N]>,
  now: number,
): CellFormatContext {
  if (options.format === 'wide') return plainCellFormatContext(now, (id) => id);
  return plainCellFormatContext(now, shortIdFormatter(idsOf(rows, idOf)));
}

function* idsOf<R>(rows: readonly R[], idOf: (row: R) => string): Generator<string> {
  for (const row of rows) yield idOf(row);
}

/**
 * Returns the columns to print. Unless `isUntruncated` is set, an agent list gains a GPU column if a row has GPUs, and
 * a version column while any agent's version differs from the leader's. Beside Marathon, the built-in scheduler is relabelled.
 */
export function selectColumnsToPrint<N extends TableName>(
  { table }: EntityType<N>,
  rows: () => readonly RowByTable[N][],
  { columns, isUntruncated }: ListOptions<RowByTable[N]>,
  { cluster, tables }: ClusterModel,
  /** The versions of all matching agents, if `rows` has only the first ones. */
  agentVersions?: readonly string[],
): readonly Column<RowByTable[N]>[] {
  if (table === 'tasks' || table === 'offers') {
    const frameworks = tables.frameworks.open();
    const hasMarathon = frameworks.window(0, frameworks.size).some(({ framework }) => isMarathon(framework));
    frameworks.close();
    return hasMarathon ? withFrameworkLabels(columns, (row) => frameworkIdOf(row as TaskRow | OfferRow)) : columns;
  }
  const version = getTableColumns(table).find(({ key }) => key === 'version');
  if (table !== 'agents' || isUntruncated || version === undefined) return columns;
  const agents = rows() as readonly AgentRow[];
  const hasGpus = agents.some(({ agent }) => (agent.total?.gpus ?? 0) > 0);
  const gpu = getTableColumns(table)
    .filter(({ key }) => hasGpus && key === 'gpu')
    .map(({ isWide: _hidden, ...column }) => ({ ...column, priority: RELEASE_PRIORITY }));
  const versions = agentVersions ?? agents.flatMap(({ agent }) => agent.mesoctl_version ?? []);
  const isMixed = versions.some((one) => one !== cluster.info?.version);
  if (!isMixed) return [...columns, ...gpu];
  // Build versions differ at the end, so never truncate this column. Narrow terminals drop resource columns first.
  const { maxWidth: _cut, isWide: _wide, ...whole } = version;
  return [...columns, { ...whole, priority: RELEASE_PRIORITY }, ...gpu];
}

function frameworkIdOf(row: TaskRow | OfferRow): string {
  return ('task' in row ? row.task : row.offer).framework_id.value;
}

/** Returns the message for an empty list, with the filter if there is one. */
export function emptyListMessage<N extends TableName>({ one, many }: EntityType<N>, filter: string): string {
  return filter === '' ? `No ${many}.` : `No ${one} matches "${filter}".`;
}

/**
 * Warns that the list is incomplete until all agents have reregistered after a failover. Returns undefined if they
 * have, or if the list itself shows their state.
 */
export function recoveringAgentsWarning<N extends TableName>(
  { kinds, table }: EntityType<N>,
  { agents }: ClusterTotals,
  awaited = agents.get('RECOVERED') ?? 0,
): string | undefined {
  if (awaited === 0 || table === 'agents' || !kinds.includes('AGENTS')) return undefined;
  const who = awaited === 1 ? '1 agent has' : `${formatCount(awaited)} agents have`;
  return `${who} not re-registered with the new leader yet, so the list may be incomplete.`;
}

/** Returns a footer about omitted rows, or undefined if all rows are shown. */
export function formatOmittedRowsFooter(shown: number, total: number, order: SortOrder): string | undefined {
  if (shown >= total) return undefined;
  return `${formatCount(shown)} of ${formatCount(total)}, ${formatSortOrder(order)}; --limit 0 for all`;
}

/** Describes a sort order, such as `problems first` or `by mem, descending`. */
export function formatSortOrder({ column, descending }: SortOrder): string {
  return column === 'problem' || column === 'worst'
    ? 'problems first'
    : `by ${column}${descending ? ', descending' : ''}`;
}
