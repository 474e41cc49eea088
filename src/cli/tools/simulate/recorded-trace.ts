/**
 * Parses a workload trace with one job or task per row: CSV with a header (including spreadsheet exports) or a JSON
 * array of objects. The columns are `at`, `tasks`, `length` and `resources`; a trace of task lengths needs only
 * `length`. Times are durations, and bare numbers are seconds.
 */
import { z } from 'zod';
import { MesoError } from '../../../base/error.js';
import { isRejection } from '../../../base/rejection.js';
import { type CsvRow, isSpreadsheetErrorCell, parseCsv } from '../../../base/text/csv.js';
import { findNearest } from '../../../base/text/nearest.js';
import { tryParseJson } from '../../../wire/json/json.js';
import { durationSchema, taskResourcesSchema } from './scenario-schema.js';

/** One row of a trace. Times are in milliseconds. */
export type TraceRow = z.infer<typeof rowSchema>;

const rowSchema = z.strictObject({
  at: durationSchema.optional(),
  tasks: z.coerce.number().int('expected an integer').min(1, 'must be at least 1').optional(),
  length: durationSchema.optional(),
  resources: taskResourcesSchema.optional(),
});
const COLUMNS = Object.keys(rowSchema.shape);
const MAX_ROWS = 10_000_000;

/** Parses a trace whose rows must all have the `required` columns. Throws BAD_INPUT with the file and line. */
export function parseTrace(
  text: string,
  file: string,
  required: readonly (keyof TraceRow & string)[],
): readonly TraceRow[] {
  const raw = /^\s*[[{]/.test(text) ? rawOfJson(text, file) : rawOfCsv(text, file);
  if (raw.length === 0) throw new MesoError('BAD_INPUT', `${file}: the trace is empty`);
  if (raw.length > MAX_ROWS) throw new MesoError('BAD_INPUT', `${file}: more than ${MAX_ROWS} rows`);
  return raw.map(({ location, values }) => {
    const row = rowSchema.safeParse(values);
    if (!row.success) {
      const [issue] = row.error.issues;
      const path = issue?.path.join('.') ?? '';
      const unknown = issue?.code === 'unrecognized_keys' ? `unknown field "${issue.keys[0]}"` : issue?.message;
      throw new MesoError('BAD_INPUT', `${file} ${location}: ${path === '' ? '' : `${path}: `}${unknown}`);
    }
    const missing = required.find((column) => row.data[column] === undefined);
    if (missing !== undefined) throw new MesoError('BAD_INPUT', `${file} ${location}: ${missing} is missing`);
    return row.data;
  });
}

interface RawRow {
  readonly location: string;
  readonly values: unknown;
}

function rawOfJson(text: string, file: string): readonly RawRow[] {
  const parsed = tryParseJson(text);
  if (isRejection(parsed)) throw new MesoError('BAD_INPUT', `${file}: ${parsed.message}`);
  if (!Array.isArray(parsed)) throw new MesoError('BAD_INPUT', `${file}: expected an array of objects`);
  return parsed.map((values, i) => ({
    location: `row ${i + 1}`,
    values: typeof values === 'number' || typeof values === 'string' ? { length: values } : values,
  }));
}

function rawOfCsv(text: string, file: string): readonly RawRow[] {
  const { rows, separator } = parseCsv(text);
  const [head, ...rest] = rows;
  if (head === undefined) return [];
  const columns = head.cells.slice(0, widthOf(head)).map((column) => column.toLowerCase());
  const unknown = columns.find((column) => !COLUMNS.includes(column));
  if (unknown !== undefined) {
    const nearest = findNearest(unknown, COLUMNS);
    const guess = nearest === undefined ? `Known: ${COLUMNS.join(', ')}` : `Did you mean "${nearest}"?`;
    throw new MesoError('BAD_INPUT', `${file} line ${head.line}: unknown column "${unknown}". ${guess}`);
  }
  return rest.map((row) => {
    const location = `line ${row.line}`;
    const width = Math.max(widthOf(row), Math.min(row.cells.length, columns.length));
    if (width !== columns.length)
      throw new MesoError('BAD_INPUT', `${file} ${location}: expected ${columns.length} values, found ${width}`);
    const broken = row.cells.find(isSpreadsheetErrorCell);
    if (broken !== undefined)
      throw new MesoError('BAD_INPUT', `${file} ${location}: "${broken}" is a spreadsheet error, not a value`);
    const pairs = columns.map((column, i) => [column, plainNumber(row.cells[i] ?? '', separator)] as const);
    return { location, values: Object.fromEntries(pairs.filter(([, cell]) => cell !== '')) };
  });
}

/** Counts a row's cells, ignoring the trailing empty ones that spreadsheets add. */
function widthOf({ cells }: CsvRow): number {
  return cells.findLastIndex((cell) => cell !== '') + 1;
}

/** Normalizes spreadsheet numbers: decimal commas in semicolon-separated files, and exponents such as 1.25E+03. */
function plainNumber(cell: string, separator: string): string {
  const number = separator === ';' ? cell.replace(/^(\d+),(\d+)(?=\D*$)/, '$1.$2') : cell;
  return /^\d+(\.\d+)?e[+-]?\d{1,2}$/i.test(number) ? String(Number(number)) : number;
}
