/**
 * Chooses the columns that fit a given width and sizes them. The least important columns are dropped first, then
 * user-supplied names are truncated, and the flexible column is truncated last. Gaps are never stretched. Pure.
 */
import type { Column } from './field.js';

export const COLUMN_GAP = 2;
/** Width reserved for the flexible column before any optional (`isWide`) column is shown. */
const PREFERRED_FLEXIBLE_WIDTH = 28;

export interface FittedColumn<R> {
  readonly column: Column<R>;
  readonly width: number;
}

export interface FitOptions {
  /** Width of the widest cell in each column, by column key. It need not include the heading. */
  readonly natural: ReadonlyMap<string, number>;
  /** Line width in terminal cells. Infinity disables truncation, for output to a pipe. */
  readonly available: number;
  /** Whether to include the columns marked `isWide`. */
  readonly withWide: boolean;
}

/** Returns the columns that fit, with their widths, in display order. Keeps at least one column. */
export function fitColumns<R>(columns: readonly Column<R>[], options: FitOptions): readonly FittedColumn<R>[] {
  const natural = (column: Column<R>): number => naturalWidth(column, options);
  const minimum = (column: Column<R>): number =>
    canShrink(column) ? Math.min(natural(column), Math.max(column.width, column.heading.length)) : natural(column);
  const preferred = (column: Column<R>): number =>
    column.isFlexible === true ? Math.min(natural(column), PREFERRED_FLEXIBLE_WIDTH) : natural(column);
  const kept = columns.filter((column) => options.withWide || column.isWide !== true);
  while (kept.length > 1) {
    const last = leastImportant(kept);
    if (total(kept, last.isWide === true ? preferred : minimum) <= options.available) break;
    kept.splice(kept.indexOf(last), 1);
  }
  return grow(kept, { from: minimum, to: natural, available: options.available });
}

/** Gives each column its `from` width, then grows columns up to `to`: the flexible one first, the rest by priority. */
function grow<R>(
  columns: readonly Column<R>[],
  options: {
    readonly from: (column: Column<R>) => number;
    readonly to: (column: Column<R>) => number;
    readonly available: number;
  },
): readonly FittedColumn<R>[] {
  const widths = new Map(
    columns.map((column) => [column, Math.max(1, Math.min(options.from(column), options.available))]),
  );
  let spare = options.available - total(columns, (column) => widths.get(column) ?? 0);
  const byPriority = [...columns].sort((a, b) => rankOf(a) - rankOf(b));
  for (const column of byPriority) {
    const width = widths.get(column) ?? 0;
    const more = Math.max(0, Math.min(spare, options.to(column) - width));
    widths.set(column, width + more);
    spare -= more;
  }
  return columns.map((column) => ({ column, width: widths.get(column) ?? 1 }));
}

function rankOf<R>(column: Column<R>): number {
  return column.isFlexible === true ? 0 : column.priority;
}

/** Whether a column may shrink to fit others. User-supplied names may; row identifiers, states and numbers may not. */
function canShrink<R>(column: Column<R>): boolean {
  return column.isFlexible === true || (column.maxWidth !== undefined && column.priority > 1);
}

function total<R>(columns: readonly Column<R>[], widthOf: (column: Column<R>) => number): number {
  return columns.reduce((sum, column) => sum + widthOf(column) + COLUMN_GAP, -COLUMN_GAP);
}

function naturalWidth<R>(column: Column<R>, options: FitOptions): number {
  const text = options.natural.get(column.key) ?? 0;
  const cut = options.available === Number.POSITIVE_INFINITY ? text : Math.min(text, column.maxWidth ?? text);
  return Math.max(column.width, column.heading.length, cut);
}

function leastImportant<R>(columns: readonly Column<R>[]): Column<R> {
  return columns.reduce((worst, column) => (column.priority >= worst.priority ? column : worst));
}
