/** Describes each type of cluster object for commands: its labels, its ID and the stream data that its rows need. */
import { AGENT_JSON_FIELDS } from '../../../views/fields/entities/agent.js';
import { FRAMEWORK_JSON_FIELDS } from '../../../views/fields/entities/framework.js';
import { OFFER_JSON_FIELDS } from '../../../views/fields/entities/offer.js';
import { ROLE_JSON_FIELDS } from '../../../views/fields/entities/role.js';
import { TASK_JSON_FIELDS } from '../../../views/fields/entities/task.js';
import type { JsonField } from '../../../views/fields/json.js';
import type { RowByTable, TableName } from '../../../views/fields/rows.js';
import type { Kind } from '../../../wire/gen/mesoctl-api.js';

export interface EntityType<N extends TableName> {
  readonly table: N;
  readonly one: string;
  readonly many: string;
  /** Object kinds that the stream must include to build complete rows. */
  readonly kinds: readonly Kind[];
  /** Returns the full ID, which `-o name` prints and every command accepts. */
  idOf(row: RowByTable[N]): string;
  readonly json: readonly JsonField<RowByTable[N]>[];
}

export const TASK_ENTITY_TYPE: EntityType<'tasks'> = {
  table: 'tasks',
  one: 'task',
  many: 'tasks',
  kinds: ['TASKS', 'FRAMEWORKS', 'AGENTS'],
  idOf: ({ task }) => task.task_id.value,
  json: TASK_JSON_FIELDS,
};

export const AGENT_ENTITY_TYPE: EntityType<'agents'> = {
  table: 'agents',
  one: 'agent',
  many: 'agents',
  kinds: ['AGENTS'],
  idOf: ({ agent }) => agent.agent_id.value,
  json: AGENT_JSON_FIELDS,
};

export const FRAMEWORK_ENTITY_TYPE: EntityType<'frameworks'> = {
  table: 'frameworks',
  one: 'framework',
  many: 'frameworks',
  kinds: ['FRAMEWORKS', 'OFFERS'],
  idOf: ({ framework }) => framework.framework_id.value,
  json: FRAMEWORK_JSON_FIELDS,
};

export const OFFER_ENTITY_TYPE: EntityType<'offers'> = {
  table: 'offers',
  one: 'offer',
  many: 'offers',
  kinds: ['OFFERS', 'FRAMEWORKS', 'AGENTS'],
  idOf: ({ offer }) => offer.offer_id.value,
  json: OFFER_JSON_FIELDS,
};

export const ROLE_ENTITY_TYPE: EntityType<'roles'> = {
  table: 'roles',
  one: 'role',
  many: 'roles',
  kinds: ['ROLES'],
  idOf: ({ role }) => role.name,
  json: ROLE_JSON_FIELDS,
};
