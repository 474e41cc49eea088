/**
 * The read endpoints that predate the v1 API. They return JSON for GET, and for POST from old clients. Trailing path
 * segments are ignored, as in Mesos. See docs/protocol.md#older-endpoints.
 */
import type { BodyPart } from '../../../http/body-parts.js';
import type { JsonObject } from '../../http/legacy-json.js';
import { describeReservationsInFull, describeResourcesInFull } from '../../http/legacy-resources.js';
import type { AgentView } from '../core/model/view.js';
import type { Writing } from '../documents/document-desk.js';
import type { Draft } from '../documents/draft.js';
import { JsonForm, JsonPages, JsonThings, skeletonOf } from '../documents/json-parts.js';
import { leadsOrAnswers } from './leader-only.js';
import { writeRoles } from './legacy-roles.js';
import { describeSlave, describeState, FRAMEWORKS, RECOVERED_SLAVES } from './legacy-state.js';
import { writeSummary } from './legacy-summary.js';
import { writeTasks } from './legacy-tasks.js';
import type { MasterHandler, MasterSite } from './site.js';

const SLAVES_IN_FULL = new JsonForm((agent: AgentView) => [describeSlaveInFull(agent)]);

const TASK_FILTERS = ['framework_id', 'task_id', 'limit', 'offset', 'order'];

type Write = (site: MasterSite, query: URLSearchParams, draft: Draft) => readonly BodyPart[] | Writing;

/**
 * Creates a read handler. `filters` lists the query parameters that affect the response. Requests that agree on those
 * share one render, regardless of cache-busting parameters.
 */
function endpoint(name: string, filters: readonly string[], write: Write): MasterHandler {
  return async (site, exchange) => {
    const { query } = exchange;
    const wanted = JSON.stringify(filters.map((filter) => query.get(filter)));
    const pieces = await site.documents.ask(`${name} ${wanted}`, (draft) => write(site, query, draft));
    // Leadership may have been lost during rendering.
    if (leadsOrAnswers(site, exchange)) exchange.sendJson(pieces);
  };
}

function described(describe: (site: MasterSite, query: URLSearchParams) => JsonObject): Write {
  return (site, query, draft) => draft.fill(skeletonOf(describe(site, query)));
}

export const handleState = endpoint('/state', [], described(describeState));
export const handleSlaves = endpoint('/slaves', ['slave_id'], described(describeSlaves));
export const handleFrameworks = endpoint('/frameworks', ['framework_id'], described(describeFrameworks));
export const handleStateSummary = endpoint('/state-summary', [], (site, _query, draft) => writeSummary(site, draft));
export const handleTasks = endpoint('/tasks', TASK_FILTERS, (site, query, draft) =>
  writeTasks(site.view(), query, draft),
);
export const handleRoles = endpoint('/roles', [], (site, _query, draft) =>
  writeRoles(site.view(), site.config.roles, draft),
);

function describeSlaves(site: MasterSite, query: URLSearchParams): JsonObject {
  const wanted = query.get('slave_id');
  const { agents, recoveredAgents } = site.view();
  return {
    slaves:
      wanted === null ? new JsonPages(agents.pages, SLAVES_IN_FULL) : only(agents.get(wanted)).map(describeSlaveInFull),
    recovered_slaves: new JsonThings(
      wanted === null ? [...recoveredAgents.values()] : only(recoveredAgents.get(wanted)),
      RECOVERED_SLAVES,
    ),
  };
}

function only<Item>(item: Item | undefined): readonly Item[] {
  return item === undefined ? [] : [item];
}

function describeSlaveInFull(agent: AgentView): JsonObject {
  return {
    ...describeSlave(agent),
    reserved_resources_full: describeReservationsInFull(agent.total),
    unreserved_resources_full: describeResourcesInFull(agent.total.unreserved()),
    used_resources_full: describeResourcesInFull(agent.allocated()),
    offered_resources_full: describeResourcesInFull(agent.offered()),
  };
}

function describeFrameworks(site: MasterSite, query: URLSearchParams): JsonObject {
  const wanted = query.get('framework_id');
  const view = site.view();
  const matches = ({ id }: { readonly id: string }) => wanted === null || id === wanted;
  return {
    frameworks: new JsonThings([...view.frameworks.values()].filter(matches), FRAMEWORKS),
    completed_frameworks: new JsonThings([...view.completedFrameworks.values()].filter(matches), FRAMEWORKS),
    unregistered_frameworks: [],
  };
}
