/** Lists the names that --columns, --sort and --filter accept, for help, man pages and completion. Pure. */
import { getTableColumns, getTableFields } from '../../../views/fields/index.js';
import type { TableName } from '../../../views/fields/rows.js';

/** Column and field names for a list command's `helpExtras`. */
export interface ListColumnsHelp {
  /** Names of the columns that can be displayed. */
  readonly columns: readonly string[];
  /** Names of the fields for sorting and filtering, whether displayed or not. */
  readonly fields: readonly string[];
}

export function buildListColumnsHelp(table: TableName): ListColumnsHelp {
  return {
    columns: getTableColumns(table).map(({ key }) => key),
    fields: getTableFields(table)
      .filter(({ kind, isHidden }) => isHidden !== true && kind !== 'problem')
      .map(({ key }) => key),
  };
}
