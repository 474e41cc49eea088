/** Describes each type of cluster object for commands: its labels, its ID and the stream data that its rows need. */
import { AGENT_JSON } from '../../views/fields/entities/agent.js';
import { FRAMEWORK_JSON } from '../../views/fields/entities/framework.js';
import { OFFER_JSON } from '../../views/fields/entities/offer.js';
import { ROLE_JSON } from '../../views/fields/entities/role.js';
import { TASK_JSON } from '../../views/fields/entities/task.js';
import type { JsonField } from '../../views/fields/json.js';
import type { RowOf, TableName } from '../../views/fields/rows.js';
import type { Kind } from '../../wire/gen/mesoctl-api.js';

export interface EntityType<N extends TableName> {
  readonly table: N;
  readonly one: string;
  readonly many: string;
  /** Object kinds that the stream must include to build complete rows. */
  readonly kinds: readonly Kind[];
  /** Returns the full ID, which `-o name` prints and every command accepts. */
  idOf(row: RowOf[N]): string;
  readonly json: readonly JsonField<RowOf[N]>[];
}

export const TASKS: EntityType<'tasks'> = {
  table: 'tasks',
  one: 'task',
  many: 'tasks',
  kinds: ['TASKS', 'FRAMEWORKS', 'AGENTS'],
  idOf: ({ task }) => task.task_id.value,
  json: TASK_JSON,
};

export const AGENTS: EntityType<'agents'> = {
  table: 'agents',
  one: 'agent',
  many: 'agents',
  kinds: ['AGENTS'],
  idOf: ({ agent }) => agent.agent_id.value,
  json: AGENT_JSON,
};

export const FRAMEWORKS: EntityType<'frameworks'> = {
  table: 'frameworks',
  one: 'framework',
  many: 'frameworks',
  kinds: ['FRAMEWORKS', 'OFFERS'],
  idOf: ({ framework }) => framework.framework_id.value,
  json: FRAMEWORK_JSON,
};

export const OFFERS: EntityType<'offers'> = {
  table: 'offers',
  one: 'offer',
  many: 'offers',
  kinds: ['OFFERS', 'FRAMEWORKS', 'AGENTS'],
  idOf: ({ offer }) => offer.offer_id.value,
  json: OFFER_JSON,
};

export const ROLES: EntityType<'roles'> = {
  table: 'roles',
  one: 'role',
  many: 'roles',
  kinds: ['ROLES'],
  idOf: ({ role }) => role.name,
  json: ROLE_JSON,
};
