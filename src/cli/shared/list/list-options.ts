/** Parses and validates the flags of list commands before any request is sent. */
import { MesoError } from '../../../base/error.js';
import { splitList } from '../../../base/text/split-list.js';
import { type Column, findField } from '../../../views/fields/field.js';
import { getTableColumns, getTableFields } from '../../../views/fields/index.js';
import type { RowByTable, TableName } from '../../../views/fields/rows.js';
import type { SortOrder } from '../../../views/model/cluster-model.js';
import { type OutputFormat, resolveOutputFormat } from '../output/output-format.js';

export interface ListFlags {
  readonly output?: OutputFormat | undefined;
  readonly json: boolean;
  readonly columns?: string | undefined;
  readonly sort?: string | undefined;
  readonly filter?: string | undefined;
  readonly limit?: number | undefined;
  readonly 'no-header': boolean;
}

export interface ListOptions<R> {
  readonly format: OutputFormat;
  readonly columns: readonly Column<R>[];
  /** True with `--columns` or `-o wide`: no column is dropped or truncated. */
  readonly isUntruncated: boolean;
  readonly hasHeader: boolean;
  /** Sort order. Undefined sorts problems first, then newest first. */
  readonly order: SortOrder | undefined;
  readonly filter: string;
  /** Maximum number of rows. 0 means unlimited, and undefined selects the default. */
  readonly limit: number | undefined;
}

/** Parses the flags of a list command. Throws BAD_INPUT naming the invalid flag and its accepted values. */
export function parseListOptions<N extends TableName>(flags: ListFlags, table: N): ListOptions<RowByTable[N]> {
  const columns = getTableColumns(table);
  const format = resolveOutputFormat(flags);
  return {
    format,
    columns: chooseColumns(flags.columns, format, columns),
    isUntruncated: flags.columns !== undefined || format === 'wide',
    hasHeader: !flags['no-header'],
    order: orderOf(flags.sort, table),
    filter: flags.filter ?? '',
    limit: flags.limit,
  };
}

/** Returns the named columns, or the defaults for the output format. Throws BAD_INPUT for an unknown name. */
export function chooseColumns<R>(
  names: string | undefined,
  format: OutputFormat,
  columns: readonly Column<R>[],
): readonly Column<R>[] {
  if (names === undefined) return columns.filter(({ isWide }) => format === 'wide' || isWide !== true);
  if (format !== 'table' && format !== 'wide')
    throw new MesoError('BAD_INPUT', `--columns applies only to tables, not to -o ${format}`, {
      suggestions: ['-o wide --columns NAME,...'],
    });
  return splitList(names).map((name) => {
    const wanted = name.toLowerCase();
    const found = columns.find(({ key, heading }) => key === wanted || heading.toLowerCase() === wanted);
    return found ?? refuse('--columns', name, columns);
  });
}

/** Parses `--sort`, which accepts any comparable field, whether displayed or not. */
function orderOf(sort: string | undefined, table: TableName): SortOrder | undefined {
  if (sort === undefined) return undefined;
  const descending = sort.startsWith('-');
  const name = descending ? sort.slice(1) : sort;
  const columns = getTableFields<TableName>(table);
  return { column: (findField(columns, name) ?? refuse('--sort', name, columns)).key, descending };
}

function refuse(flag: string, name: string, columns: readonly { readonly key: string }[]): never {
  const known = columns.map(({ key }) => key);
  throw new MesoError('BAD_INPUT', `${flag}: unknown column "${name}". Available columns: ${known.join(', ')}`, {
    details: { flag, columns: known },
  });
}
