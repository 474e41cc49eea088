/** Prints one snapshot for `NOUN list` in the requested output format. */
import { toJsonRecord } from '../../../views/fields/json.js';
import type { RowByTable, TableName } from '../../../views/fields/rows.js';
import { formatJsonOrYaml } from '../output/output-format.js';
import type { EntityType } from '../sessions/entity-types.js';
import type { ClusterSession } from '../sessions/session.js';
import type { ListOptions } from './list-options.js';
import { ListTable } from './list-table.js';
import { loadList } from './load-list.js';
import {
  emptyListMessage,
  formatOmittedRowsFooter,
  listRowContext,
  recoveringAgentsWarning,
  selectColumnsToPrint,
} from './rows.js';

/** Default row limit on a terminal. */
export const DEFAULT_TERMINAL_ROW_LIMIT = 200;
/** Number of lines per write. */
const LINES_AT_ONCE = 1_000;

export async function printList<N extends TableName>(
  noun: EntityType<N>,
  options: ListOptions<RowByTable[N]>,
  session: ClusterSession,
): Promise<void> {
  const { console, nowMs } = session;
  const limit = limitOf(options, console.columns !== undefined);
  const { model, view, selection } = await loadList(noun, options, limit, session);
  const rows = view.window(0, limit);
  if (rows.length === 0) console.printMessage(emptyListMessage(noun, options.filter));
  const awaited = recoveringAgentsWarning(noun, model.totals, selection?.awaited_agents);
  if (awaited !== undefined) console.printMessage(awaited);
  if (options.format === 'json' || options.format === 'yaml') {
    await console.print(
      await formatJsonOrYaml(
        options.format,
        rows.map((row) => toJsonRecord(noun.json, row)),
      ),
    );
    return;
  }
  if (rows.length === 0) return;
  const allRows = () => view.window(0, Number.POSITIVE_INFINITY);
  const columns = selectColumnsToPrint(noun, allRows, options, model, selection?.agent_versions);
  await printLines(linesOf(noun, rows, { ...options, columns }, session, model.masterTime(nowMs())), session);
  const footer = formatOmittedRowsFooter(rows.length, selection?.total ?? view.size, view.order);
  if (footer !== undefined) console.hint(footer);
}

function limitOf<R>({ format, limit }: ListOptions<R>, isTerminal: boolean): number {
  const isTable = format === 'table' || format === 'wide';
  const wanted = limit ?? (isTerminal && isTable ? DEFAULT_TERMINAL_ROW_LIMIT : 0);
  return wanted === 0 ? Number.POSITIVE_INFINITY : wanted;
}

function* linesOf<N extends TableName>(
  noun: EntityType<N>,
  rows: readonly RowByTable[N][],
  options: ListOptions<RowByTable[N]>,
  { console }: ClusterSession,
  now: number,
): Generator<string> {
  if (options.format === 'name') {
    for (const row of rows) yield noun.idOf(row);
    return;
  }
  const context = listRowContext(noun, rows, options, now);
  const available = options.isUntruncated ? undefined : console.columns;
  const table = new ListTable(rows, context, { columns: options.columns, available, color: console.color });
  if (options.hasHeader) yield table.header();
  for (const row of rows) yield table.line(row, context);
}

async function printLines(lines: Iterable<string>, { console }: ClusterSession): Promise<void> {
  let batch: string[] = [];
  for (const line of lines) {
    batch.push(line);
    if (batch.length < LINES_AT_ONCE) continue;
    await console.print(`${batch.join('\n')}\n`);
    batch = [];
  }
  if (batch.length > 0) await console.print(`${batch.join('\n')}\n`);
}
