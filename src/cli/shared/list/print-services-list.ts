/** Shared output of `app list`, `job list`, `route list` and `volume list`: a table, names or records, and a suggested next step. */

import { workloadName } from '../../../base/text/format.js';
import { sh } from '../../../base/text/shell-word.js';
import { type Column, plainCellFormatContext } from '../../../views/fields/field.js';
import type { Severity } from '../../../views/fields/rows.js';
import { formatJsonOrYaml, type OutputFormat, resolveOutputFormat } from '../output/output-format.js';
import { type ServicesSession, type ServicesSessionFlags, withServicesSession } from '../sessions/services-session.js';
import { chooseColumns, type ListFlags } from './list-options.js';
import { ListTable } from './list-table.js';

export type ServicesListFlags = ServicesSessionFlags &
  Pick<ListFlags, 'json' | 'columns' | 'no-header'> & { readonly output?: Exclude<OutputFormat, 'wide'> | undefined };

export interface ServicesListSpec<Row> {
  readonly columns: readonly Column<Row>[];
  /** By key, the columns that appear without `--columns` only if a row passes the test. */
  readonly optionalColumns?: Readonly<Record<string, (row: Row) => boolean>>;
  /** Fetches the rows, with problems first. */
  readonly fetchRows: (session: ServicesSession) => Promise<readonly Row[]>;
  readonly nameOf: (row: Row) => string;
  readonly recordOf: (row: Row) => object;
  /** The message and hint for an empty list. */
  readonly empty: { readonly text: string; readonly hint: string };
  /** The command that explains a problem. The row's name is appended. */
  readonly explain?: string;
}

/** Fetches and prints a list. Throws BAD_INPUT for invalid flags before sending any request. */
export function printList<Row extends { readonly severity: Severity }>(
  spec: ServicesListSpec<Row>,
  flags: ServicesListFlags,
): Promise<void> {
  const print = createListPrinter(spec, flags);
  return withServicesSession(flags, async (session) => print(await spec.fetchRows(session), session));
}

/** Returns a function that prints rows. Throws BAD_INPUT for invalid flags. */
export function createListPrinter<Row extends { readonly severity: Severity }>(
  { columns: known, empty, explain, nameOf, optionalColumns, recordOf }: Omit<ServicesListSpec<Row>, 'fetchRows'>,
  flags: ServicesListFlags,
): (rows: readonly Row[], session: Pick<ServicesSession, 'console' | 'nowMs'>) => Promise<void> {
  const format = resolveOutputFormat(flags);
  const chosen = chooseColumns(flags.columns, format, known);
  const optional = flags.columns === undefined ? optionalColumns : undefined;
  return async (rows, { console, nowMs }) => {
    const [first] = rows;
    if (first === undefined) console.printMessage(empty.text);
    if (format === 'json' || format === 'yaml')
      return console.print(await formatJsonOrYaml(format, rows.map(recordOf)));
    if (first === undefined) return console.hint(empty.hint);
    if (format === 'name') return console.print(rows.map((row) => `${nameOf(row)}\n`).join(''));
    const context = { ...plainCellFormatContext(nowMs() / 1000), isTerminal: console.isTerminal };
    const available = flags.columns === undefined ? console.columns : undefined;
    const columns = chosen.filter(({ key }) => optional?.[key] === undefined || rows.some(optional[key]));
    const table = new ListTable(rows, context, { columns, available, color: console.color });
    const lines = [...(flags['no-header'] ? [] : [table.header()]), ...rows.map((row) => table.line(row, context))];
    await console.print(`${lines.join('\n')}\n`);
    const name = known.some(({ key }) => key === 'job' || key === 'run') ? workloadName(nameOf(first)) : nameOf(first);
    if (first.severity === 'bad' && explain !== undefined) console.hint(`\nNext: ${explain} ${sh`${name}`}`);
  };
}
