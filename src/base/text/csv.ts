/**
 * Parses CSV separated by commas, semicolons or tabs, with optional quoting. Lines starting with `#` are comments,
 * except for spreadsheet error values such as `#N/A`. Pure.
 */

export interface CsvRow {
  /** 1-based line number on which the row starts. */
  readonly line: number;
  /** Cell values, unquoted and trimmed. */
  readonly cells: readonly string[];
}

export interface CsvTable {
  /** The non-empty rows, starting with the header. */
  readonly rows: readonly CsvRow[];
  readonly separator: string;
}

/** Matches spreadsheet error values, including localized ones: #N/A, #NV, #DIV/0!, #NAME?. */
const ERROR_CELL = /^#(?:N\/?\p{Lu}|\p{Lu}[\p{Lu}\d/]*[!?])$/u;

export function isSpreadsheetErrorCell(cell: string): boolean {
  return ERROR_CELL.test(cell);
}

/**
 * Parses CSV with "\n" line endings. The separator is detected from the header, or set by a first line such as `sep=;`.
 */
export function parseCsv(text: string): CsvTable {
  const [firstLine = '', named] = /^sep=(.)(?:\n|$)/.exec(text) ?? [];
  const rows: CsvRow[] = [];
  let separator = named;
  let cell = cellPattern(separator ?? ',');
  let line = named === undefined ? 1 : 2;
  for (let at = firstLine.length; at < text.length;) {
    const end = endOfLine(text, at);
    const start = text.slice(at, end).trim();
    if (start === '' || isComment(start)) {
      at = end + 1;
      line++;
      continue;
    }
    if (separator === undefined) {
      separator = /[,;\t]/.exec(start.replaceAll(/"[^"]*"/g, ''))?.[0] ?? ',';
      cell = cellPattern(separator);
    }
    const { cells, next } = readRow(text, at, cell);
    if (cells.some((value) => value !== '')) rows.push({ line, cells });
    for (; at < next; at = endOfLine(text, at) + 1) line++;
  }
  return { rows, separator: separator ?? ',' };
}

function endOfLine(text: string, at: number): number {
  const end = text.indexOf('\n', at);
  return end < 0 ? text.length : end;
}

function isComment(line: string): boolean {
  return line.startsWith('#') && !isSpreadsheetErrorCell(/^[^,;\t]*/.exec(line)?.[0].trim() ?? '');
}

/** Returns a pattern for one cell, either quoted (possibly multi-line) or plain, followed by its terminator. */
function cellPattern(separator: string): RegExp {
  const ends = separator === '\t' ? '\\t' : `\\u{${separator.codePointAt(0)?.toString(16)}}`;
  return new RegExp(`(?: *"([^"]*(?:""[^"]*)*)" *|([^${ends}\\n]*))(${ends}|\\n|$)`, 'uy');
}

function readRow(
  text: string,
  start: number,
  cell: RegExp,
): { readonly cells: readonly string[]; readonly next: number } {
  const cells: string[] = [];
  cell.lastIndex = start;
  for (;;) {
    const [, quoted, plain = '', end = ''] = cell.exec(text) ?? [];
    cells.push((quoted?.replaceAll('""', '"') ?? plain).trim());
    if (end === '' || end === '\n') return { cells, next: end === '' ? text.length : cell.lastIndex };
  }
}
