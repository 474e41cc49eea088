/**
 * Distinguishes the built-in scheduler from Marathon in the column FRAMEWORK. Scripts read that column, so it changes
 * only in a cluster that has both.
 */
import type { Column } from '../../../views/fields/field.js';
import { isBuiltInFrameworkId } from '../../../wire/app-reservations.js';
import { labelFramework } from '../../../wire/framework-names.js';
import type { Framework } from '../../../wire/gen/mesoctl-api.js';
import { SERVICES_FRAMEWORK_NAME } from '../../../wire/validation/store-call.js';

export function isMarathon({ framework_id, name, state }: Framework): boolean {
  return name === SERVICES_FRAMEWORK_NAME && state !== 'COMPLETED' && !isBuiltInFrameworkId(framework_id.value);
}

export function withFrameworkLabels<Row>(columns: readonly Column<Row>[], idOf: (row: Row) => string): Column<Row>[] {
  return columns.map((column) =>
    column.key === 'framework'
      ? { ...column, text: (row, context) => labelFramework(idOf(row), column.text(row, context)) }
      : column,
  );
}
