/** The names that a list's --columns, --sort and --filter take, for help, manual and completion. Pure. */
import { columnsOf, fieldsOf } from '../../views/fields/index.js';
import type { TableName } from '../../views/fields/rows.js';

/** Part of a command's `helpExtras`. */
export interface ListColumns {
  /** Names of the columns that can be displayed. */
  readonly columns: readonly string[];
  /** Names of the fields for sorting and filtering, whether displayed or not. */
  readonly fields: readonly string[];
}

export function listColumnsOf(table: TableName): ListColumns {
  return {
    columns: columnsOf(table).map(({ key }) => key),
    fields: fieldsOf(table)
      .filter(({ kind, isHidden }) => isHidden !== true && kind !== 'problem')
      .map(({ key }) => key),
  };
}
