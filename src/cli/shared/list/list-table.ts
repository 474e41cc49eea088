/**
 * Formats model rows as a table with one record per line and two spaces between columns. Empty cells are `-`, so that
 * awk sees every field. To fit a terminal, the least important columns are dropped and then the flexible one is
 * truncated. Piped output is never truncated.
 */
import type { CellFormatContext, Column } from '../../../views/fields/field.js';
import { COLUMN_GAP, type FittedColumn, fitColumns } from '../../../views/fields/fit-columns.js';
import type { Severity } from '../../../views/fields/rows.js';
import { displayWidth, padEndTo, padStartTo, truncateEnd, truncateMiddle } from '../../../views/text/width.js';
import { colorText } from '../output/severity-color.js';

export interface TableOptions<R> {
  readonly columns: readonly Column<R>[];
  /** Available width in terminal cells. Undefined disables truncation. */
  readonly available: number | undefined;
  readonly color: boolean;
}

const GAP = ' '.repeat(COLUMN_GAP);

/** A table whose column widths come from the initial rows. A wider row that arrives later shifts only its own cells. */
export class ListTable<R extends { readonly severity: Severity }> {
  readonly #columns: readonly FittedColumn<R>[];
  readonly #options: TableOptions<R>;

  constructor(rows: readonly R[], context: CellFormatContext, options: TableOptions<R>) {
    const { columns, available } = options;
    const natural = new Map(
      columns.map((column) => [
        column.key,
        rows.reduce((widest, row) => Math.max(widest, displayWidth(cellOf(column, row, context))), 0),
      ]),
    );
    this.#options = options;
    this.#columns = fitColumns(columns, {
      natural,
      available: available ?? Number.POSITIVE_INFINITY,
      withWide: true,
    });
  }

  header(): string {
    const heads = this.#columns.map(({ column, width }) => pad(column, cut(column, column.heading, width), width));
    return heads.join(GAP).trimEnd();
  }

  line(row: R, context: CellFormatContext): string {
    const { available, color } = this.#options;
    const cells = this.#columns.map(({ column, width }) => {
      const text = cellOf(column, row, context);
      const padded = pad(column, available === undefined ? text : cut(column, text, width), width);
      return colorText(padded, row.severity, color && column.isState === true && text !== '-');
    });
    return cells.join(GAP).trimEnd();
  }
}

function cellOf<R>(column: Column<R>, row: R, context: CellFormatContext): string {
  const text = column.text(row, context);
  return text === '' ? '-' : text;
}

function cut<R>(column: Column<R>, text: string, width: number): string {
  return column.isFlexible === true ? truncateMiddle(text, width) : truncateEnd(text, width);
}

function pad<R>({ align }: Column<R>, text: string, width: number): string {
  return align === 'right' ? padStartTo(text, width) : padEndTo(text, width);
}
