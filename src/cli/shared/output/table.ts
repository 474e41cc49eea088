/** Formats the tables of non-interactive commands: two spaces between columns, no borders, one record per line. Pure. */
import { displayWidth, padEndTo, padStartTo, replaceControlChars } from '../../../views/text/width.js';

export interface RightAlignedHeading {
  readonly head: string;
  /** Right alignment, for numeric columns. */
  readonly align: 'right';
}

/** Returns the header and the rows as padded lines. Empty cells are `-`, so that awk sees every field. */
export function formatTable(
  heads: readonly (string | RightAlignedHeading)[],
  rows: readonly (readonly string[])[],
): readonly string[] {
  const titles = heads.map((head) => (typeof head === 'string' ? head : head.head));
  const cells = [titles, ...rows.map((row) => row.map((cell) => (cell === '' ? '-' : replaceControlChars(cell))))];
  const widths = heads.map((_, column) =>
    cells.reduce((widest, row) => Math.max(widest, displayWidth(row[column] ?? '')), 0),
  );
  return cells.map((row) =>
    row
      .map((cell, column) => {
        const width = widths[column] ?? 0;
        return typeof heads[column] === 'string' ? padEndTo(cell, width) : padStartTo(cell, width);
      })
      .join('  ')
      .trimEnd(),
  );
}
