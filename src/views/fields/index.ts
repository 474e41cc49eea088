/** Looks up the fields, displayed columns and JSON fields of each table of the model. */
import { AGENT_FIELDS, AGENT_JSON } from './entities/agent.js';
import { FRAMEWORK_FIELDS, FRAMEWORK_JSON } from './entities/framework.js';
import { OFFER_FIELDS, OFFER_JSON } from './entities/offer.js';
import { ROLE_FIELDS, ROLE_JSON } from './entities/role.js';
import { TASK_FIELDS, TASK_JSON } from './entities/task.js';
import { type Column, type Field, isColumn } from './field.js';
import type { JsonField } from './json.js';
import type { RowOf, TableName } from './rows.js';

const FIELDS: { readonly [Name in TableName]: readonly Field<RowOf[Name]>[] } = {
  agents: AGENT_FIELDS,
  frameworks: FRAMEWORK_FIELDS,
  tasks: TASK_FIELDS,
  offers: OFFER_FIELDS,
  roles: ROLE_FIELDS,
};

const RECORDS: { readonly [Name in TableName]: readonly JsonField<RowOf[Name]>[] } = {
  agents: AGENT_JSON,
  frameworks: FRAMEWORK_JSON,
  tasks: TASK_JSON,
  offers: OFFER_JSON,
  roles: ROLE_JSON,
};

/** Returns the fields of a table's JSON output. */
export function recordFieldsOf<Name extends TableName>(table: Name): readonly JsonField<RowOf[Name]>[] {
  return RECORDS[table];
}

/** Returns the fields by which `table` can be sorted and filtered. The first one is the default sort order. */
export function fieldsOf<Name extends TableName>(table: Name): readonly Field<RowOf[Name]>[] {
  return FIELDS[table];
}

/** Returns a table's columns in display order. */
export function columnsOf<Name extends TableName>(table: Name): readonly Column<RowOf[Name]>[] {
  return fieldsOf(table).filter((field): field is Field<RowOf[Name]> & Column<RowOf[Name]> => isColumn(field));
}
