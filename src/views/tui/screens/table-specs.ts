/** Per-table settings of the five list screens: summary line, empty message, key hints and row names. */

import { formatCount, formatPercent, shortId } from '../../../base/text/format.js';
import { taskStateLabel } from '../../fields/entities/task.js';
import type { FrameworkRow, RoleRow, RowByTable, TableName } from '../../fields/rows.js';
import type { ClusterHistory, ClusterModel, ClusterTotals, SortedView } from '../../model/cluster-model.js';
import { type Count, stateCount } from '../components/counts.js';
import type { KeyHint } from '../effects.js';
import { FILTER_HINT, SORT_HINT } from '../tables/list-view.js';

/** Inputs of a summary line: the list's own view, and (`frameworksByOffers`) frameworks sorted by outstanding offers. */
export interface SummaryLineInputs<R> {
  readonly rows: SortedView<R>;
  readonly frameworksByOffers: SortedView<FrameworkRow> | undefined;
}

export interface TableSpec<Name extends TableName> {
  readonly title: string;
  /** Message for an empty table, with a suggested next step. */
  readonly empty: string;
  readonly hints: readonly KeyHint[];
  /** Keys that appear only in the help panel, or have a longer description there. */
  readonly moreHelp?: readonly KeyHint[];
  /** Returns the part of the summary line that follows the title and the row count. */
  readonly summary: (model: ClusterModel, views: SummaryLineInputs<RowByTable[Name]>) => readonly Count[];
  /** Returns a row's name for messages and confirmation prompts. */
  readonly nameOf: (row: RowByTable[Name]) => string;
}

const OPEN: KeyHint = { key: 'Enter', label: 'open' };
const WHY: KeyHint = { key: 'w', label: 'why' };
const TASKS: KeyHint = { key: 't', label: 'tasks' };
export const AGENT_ACTIONS_HINT: KeyHint = { key: 'a', label: 'actions' };
export const AGENT_ACTIONS_HELP: KeyHint = { key: 'a', label: 'drain or reactivate the agent (with confirmation)' };

const AGENT_SPEC: TableSpec<'agents'> = {
  title: 'Agents',
  empty: 'No agent has registered. On each machine: mesoctl agent start --master HOST:5050',
  hints: [FILTER_HINT, SORT_HINT, OPEN, TASKS, { key: 'o', label: 'offers' }, AGENT_ACTIONS_HINT],
  moreHelp: [AGENT_ACTIONS_HELP],
  summary: (model) => agentStateCounts(model.totals),
  nameOf: ({ agent, displayName }) => displayName ?? agent.hostname ?? shortId(agent.agent_id.value),
};

const FRAMEWORK_SPEC: TableSpec<'frameworks'> = {
  title: 'Frameworks',
  empty: 'No framework is registered. Start one: mesoctl task launch -- sleep 60',
  hints: [FILTER_HINT, SORT_HINT, OPEN, { key: 'w', label: 'why no offers' }, { key: 'o', label: 'offers' }, TASKS],
  moreHelp: [{ key: 'x', label: 'tear down (with confirmation)' }],
  summary: (model) => frameworkStates(model.totals),
  nameOf: ({ framework }) => framework.name ?? shortId(framework.framework_id.value),
};

const OFFER_SPEC: TableSpec<'offers'> = {
  title: 'Offers',
  empty: 'No offers since top started.',
  hints: [FILTER_HINT, SORT_HINT, { key: 'f', label: 'by framework' }, { key: 'a', label: 'by agent' }, OPEN],
  summary: (model, { frameworksByOffers }) => [...heldBy(frameworksByOffers), ...acceptedPart(model.history)],
  nameOf: ({ offer }) => shortId(offer.offer_id.value),
};

const TASK_SPEC: TableSpec<'tasks'> = {
  title: 'Tasks',
  empty: 'No tasks are running. Start one: mesoctl task launch -- sleep 60',
  hints: [
    FILTER_HINT,
    SORT_HINT,
    OPEN,
    { key: 'l', label: 'log' },
    WHY,
    { key: 'x', label: 'kill' },
    { key: 'e', label: 'shell' },
  ],
  moreHelp: [{ key: 'Space', label: 'mark the task; x kills all marked tasks' }],
  summary: (model) => [
    ...taskStateCounts(model.totals, ['TASK_RUNNING', 'TASK_STAGING', 'TASK_STARTING']),
    ...ended(model),
  ],
  nameOf: ({ task }) => task.task_id.value,
};

const ROLE_SPEC: TableSpec<'roles'> = {
  title: 'Roles',
  empty: 'No role is in use.',
  hints: [OPEN, WHY, TASKS, FILTER_HINT, SORT_HINT],
  summary: (_, { rows }) => quotaUse(rows),
  nameOf: ({ role }) => role.name,
};

export const TABLE_SPECS: { readonly [Name in TableName]: TableSpec<Name> } = {
  agents: AGENT_SPEC,
  frameworks: FRAMEWORK_SPEC,
  offers: OFFER_SPEC,
  tasks: TASK_SPEC,
  roles: ROLE_SPEC,
};

/** Returns an entity's name, or its short ID if its row is unknown. */
export function entityName<Name extends TableName>(
  table: Name,
  key: string,
  row: RowByTable[Name] | undefined,
): string {
  return row === undefined ? shortId(key) : TABLE_SPECS[table].nameOf(row);
}

const AGENT_STATES = [
  'ACTIVE',
  'DRAINING',
  'DRAINED',
  'DEACTIVATED',
  'DISCONNECTED',
  'RECOVERED',
  'UNREACHABLE',
] as const;

/** Returns agent counts per state: `active 994  draining 3  ! unreachable 1`. Omits zeros, except for active. */
export function agentStateCounts(totals: ClusterTotals): readonly Count[] {
  return AGENT_STATES.flatMap((state) => {
    const count = totals.agents.get(state) ?? 0;
    if (count === 0 && state !== 'ACTIVE') return [];
    const isBad = state === 'UNREACHABLE' || state === 'DISCONNECTED';
    return stateCount(state, count, isBad);
  });
}

/** Returns task counts, starting with the states in `first`: `running 97,882  staging 377  ! unreachable 31`. */
export function taskStateCounts(totals: ClusterTotals, first: readonly string[]): readonly Count[] {
  const others = [...totals.tasks.keys()].filter((state) => state !== 'TASK_UNREACHABLE' && !first.includes(state));
  const inOrder = [...first, ...others, 'TASK_UNREACHABLE'];
  return inOrder.flatMap((state) => {
    const count = totals.tasks.get(state) ?? 0;
    if (count === 0 && state !== 'TASK_RUNNING') return [];
    return stateCount(taskStateLabel(state), count, state === 'TASK_UNREACHABLE');
  });
}

/** Returns the number of completed tasks, which are listed but excluded from the task count. */
function ended({ tables, totals }: ClusterModel): readonly Count[] {
  const count = tables.tasks.size - totals.taskCount;
  return count <= 0 ? [] : [{ text: `and ${formatCount(count)} completed` }];
}

/** Returns the frameworks with the most outstanding offers: `held: spark 140  jobs 60`. */
function heldBy(frameworksByOffers: SortedView<FrameworkRow> | undefined): readonly Count[] {
  const top = (frameworksByOffers?.window(0, MAX_NAMED_FRAMEWORKS) ?? []).filter(
    ({ usage }) => (usage.offers ?? 0) > 0,
  );
  const labels = top.map((row) => `${FRAMEWORK_SPEC.nameOf(row)} ${formatCount(row.usage.offers ?? 0)}`);
  return labels.length === 0 ? [] : [{ text: `held: ${labels.join('  ')}` }];
}

function acceptedPart({ last5Minutes: { accepted, declined } }: ClusterHistory): readonly Count[] {
  const answered = accepted + declined;
  return answered === 0 ? [] : [{ text: `accepted ${formatPercent(accepted, answered)}` }];
}

/** Returns the roles closest to their CPU limits: `quota use: web 83% of cpu limit, dev 87%`. */
function quotaUse(rows: SortedView<RoleRow>): readonly Count[] {
  const parts = rows
    .window(0, MAX_SCANNED_ROLES)
    .flatMap(({ role }) => {
      const limit = role.limit?.cpus ?? 0;
      return limit <= 0 ? [] : [{ name: role.name, part: (role.allocated?.cpus ?? 0) / limit }];
    })
    .sort((a, b) => b.part - a.part)
    .slice(0, MAX_NAMED_QUOTAS);
  if (parts.length === 0) return [];
  const labels = parts.map(
    ({ name, part }, index) => `${name} ${formatPercent(part)}${index === 0 ? ' of cpu limit' : ''}`,
  );
  return [{ text: `quota use: ${labels.join(', ')}` }];
}

const MAX_NAMED_FRAMEWORKS = 3;
const MAX_NAMED_QUOTAS = 2;
/** Maximum number of roles scanned per frame. */
const MAX_SCANNED_ROLES = 200;

function frameworkStates(totals: ClusterTotals): readonly Count[] {
  return (['ACTIVE', 'RECOVERED', 'REMOVING', 'COMPLETED', 'DISCONNECTED'] as const).flatMap((state) => {
    const count = totals.frameworks.get(state) ?? 0;
    return count === 0 ? [] : stateCount(state, count, state === 'DISCONNECTED');
  });
}
