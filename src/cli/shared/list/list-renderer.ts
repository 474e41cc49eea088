/** Renders frames of a live list for a terminal: a status line, the header and as many rows as fit. */
import { formatAge, formatCount, formatTimeOfDay } from '../../../base/text/format.js';
import type { RowByTable, TableName } from '../../../views/fields/rows.js';
import type { ClusterModel, SortedView } from '../../../views/model/cluster-model.js';
import { replaceControlChars, truncateEnd } from '../../../views/text/width.js';
import { colorText } from '../output/severity-color.js';
import type { EntityType } from '../sessions/entity-types.js';
import type { ListOptions } from './list-options.js';
import { ListTable } from './list-table.js';
import {
  emptyListMessage,
  formatSortOrder,
  listRowContext,
  openListView,
  recoveringAgentsWarning,
  selectColumnsToPrint,
} from './rows.js';

export interface ListFrameSize {
  readonly columns: number;
  readonly rows: number;
}

export class LiveListRenderer<N extends TableName> {
  readonly #noun: EntityType<N>;
  readonly #options: ListOptions<RowByTable[N]>;
  readonly #color: boolean;
  #model: ClusterModel | undefined;
  #view: SortedView<RowByTable[N]> | undefined;

  constructor(noun: EntityType<N>, options: ListOptions<RowByTable[N]>, color: boolean) {
    this.#noun = noun;
    this.#options = options;
    this.#color = color;
  }

  /** Starts displaying `model`. Call it when the initial snapshot is complete. */
  show(model: ClusterModel): void {
    if (this.#model !== undefined) return;
    this.#model = model;
    this.#view = openListView(model, this.#noun, this.#options);
  }

  /** Returns at most `rows` lines of at most `columns` cells, not counting colour codes. */
  frame(size: ListFrameSize, nowMs: number): readonly string[] {
    const model = this.#model;
    const view = this.#view;
    if (model === undefined || view === undefined) return [truncateEnd('connecting ...   q quits', size.columns)];
    const now = model.masterTime(nowMs);
    const awaited = recoveringAgentsWarning(this.#noun, model.totals);
    const caveat = awaited === undefined ? [] : [truncateEnd(awaited, size.columns)];
    const headLines = (this.#options.hasHeader ? 2 : 1) + caveat.length;
    const limit = this.#options.limit ?? 0;
    const space = Math.max(0, size.rows - headLines);
    const rows = view.window(0, limit === 0 ? space : Math.min(limit, space));
    const context = listRowContext(this.#noun, rows, this.#options, now);
    const table = new ListTable(rows, context, {
      columns: selectColumnsToPrint(this.#noun, () => rows, this.#options, model),
      available: size.columns,
      color: this.#color,
    });
    const status = this.#statusLine(model, view, rows.length, { size, nowMs, now });
    if (rows.length === 0)
      return [status, emptyListMessage(this.#noun, this.#options.filter), ...caveat].slice(0, size.rows);
    const head = this.#options.hasHeader ? [table.header()] : [];
    return [status, ...caveat, ...head, ...rows.map((row) => table.line(row, context))].slice(0, size.rows);
  }

  #statusLine(
    model: ClusterModel,
    view: SortedView<RowByTable[N]>,
    shown: number,
    { size, nowMs, now }: { readonly size: ListFrameSize; readonly nowMs: number; readonly now: number },
  ): string {
    const { connection, cluster } = model;
    const count = shown < view.size ? `${formatCount(shown)} of ${formatCount(view.size)}` : formatCount(view.size);
    const what = `${cluster.name}: ${count} ${view.size === 1 ? this.#noun.one : this.#noun.many}, ${formatSortOrder(view.order)}`;
    if (connection.kind !== 'stale')
      return truncateEnd(replaceControlChars(`${what}   live ${formatTimeOfDay(now)}   q quits`), size.columns);
    const age = formatAge((nowMs - connection.sinceUnixMs) / 1000);
    const retry = formatAge((connection.retryAtUnixMs - nowMs) / 1000);
    const stale = `? stale ${age}, retrying in ${retry} (${connection.reason})   ${what}`;
    return colorText(truncateEnd(replaceControlChars(stale), size.columns), 'unknown', this.#color);
  }
}
