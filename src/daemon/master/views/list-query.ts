/**
 * Evaluates LIST of the extension API with the fields, filters and orders that clients use, so that both select the
 * same rows. Source: mesoctl/api.proto, `List`.
 */
import { isRejection, type Rejection, reject } from '../../../base/rejection.js';
import { AGENT_FIELDS } from '../../../views/fields/entities/agent.js';
import { OFFER_FIELDS } from '../../../views/fields/entities/offer.js';
import { TASK_FIELDS } from '../../../views/fields/entities/task.js';
import { buildRowSearchText, type Field, findField } from '../../../views/fields/field.js';
import { findIncompleteFilterTerm, parseFilter } from '../../../views/model/filter.js';
import { RowOrder } from '../../../views/model/row-order.js';
import { quotedExcerpt } from '../../../wire/decode-error.js';
import type * as api from '../../../wire/gen/mesoctl-api.js';
import type { MasterView } from '../core/model/view.js';
import { toApiAgent, toApiFramework } from '../core/read/extension.js';
import { FirstItems } from './first-items.js';
import { agentRows, offerRows, taskRows } from './list-rows.js';

interface ListQuery {
  readonly call: api.Call_List;
  /** In Unix seconds. */
  readonly now: number;
  /** Returns false when the query must yield. */
  hasTime(): boolean;
}

/** The state may change at each `yield`. */
type Scan<Result> = Generator<void, Result | Rejection>;

export function* evaluateList(view: MasterView, query: ListQuery): Scan<api.Response_List> {
  const { call, now } = query;
  const common = { time: now, awaited_agents: view.recoveredAgents.size };
  if (call.kind === 'TASKS') {
    const found = yield* select(query, TASK_FIELDS, taskRows(view, now), ({ task }) => task.converted);
    if (isRejection(found)) return found;
    return { ...common, total: found.total, objects: { ...ownersOf(view, found.first), tasks: found.first } };
  }
  if (call.kind === 'OFFERS') {
    const found = yield* select(query, OFFER_FIELDS, offerRows(view, now), ({ offer }) => offer);
    if (isRejection(found)) return found;
    return { ...common, total: found.total, objects: { ...ownersOf(view, found.first), offers: found.first } };
  }
  const versions = new Set<string>();
  const onMatch = ({ agent }: { agent: api.Agent }) => {
    if (agent.mesoctl_version !== undefined) versions.add(agent.mesoctl_version);
  };
  const found = yield* select(query, AGENT_FIELDS, agentRows(view), ({ agent }) => agent, onMatch);
  if (isRejection(found)) return found;
  return { ...common, total: found.total, objects: { agents: found.first }, agent_versions: [...versions] };
}

/** Counts the matching rows and returns the messages of the first ones, each as it was when it matched. */
function* select<Row extends { readonly key: string }, Message>(
  { call, now, hasTime }: ListQuery,
  allFields: readonly Field<NoInfer<Row>>[],
  batches: Iterable<readonly Row[]>,
  messageOf: (row: Row) => Message,
  onMatch?: (row: Row) => void,
): Scan<{ readonly total: number; readonly first: Message[] }> {
  const { descending = false, filter: filterText = '', limit, sort = 'problem' } = call;
  // An alternate value that is not exact is a display name, which only a model of all agents can choose.
  const fields = allFields.filter(({ alternateValue, isAlternateExact }) => isAlternateExact || !alternateValue);
  const sortField = findField(fields, sort);
  if (sortField === undefined) return reject('invalid', `Invalid 'list.sort': unknown field ${quotedExcerpt(sort)}`);
  // The parser would take `key:value` of an omitted field for a search word.
  const omitted = allFields.find(
    (field) => !fields.includes(field) && filterText.toLowerCase().includes(`${field.key}:`),
  );
  if (omitted !== undefined) return reject('invalid', `Invalid 'list.filter': unknown field "${omitted.key}"`);
  const filter = parseFilter(filterText, fields);
  const error = findIncompleteFilterTerm(filterText, fields) === undefined ? filter.error : 'a term has no value';
  if (error !== '') return reject('invalid', `Invalid 'list.filter': ${error}`);

  const order = new RowOrder(sortField, descending);
  const first = new FirstItems<{ sort: number | string; key: string; row: Row; message?: Message }>(
    limit,
    order.compare,
  );
  const captureMessages = () => first.sorted().map((entry) => (entry.message ??= messageOf(entry.row)));
  let total = 0;
  for (const rows of batches) {
    for (const row of rows) {
      let text: string | undefined;
      if (!filter.isEmpty && !filter.matches(row, () => (text ??= buildRowSearchText(fields, row)), now)) continue;
      total++;
      onMatch?.(row);
      first.add({ sort: order.sortValueOf(row), key: row.key, row });
    }
    if (hasTime()) continue;
    captureMessages();
    yield;
  }
  return { total, first: captureMessages() };
}

/** Returns the agents and frameworks whose names the rows show. */
function ownersOf(view: MasterView, items: readonly (api.Task | api.Offer)[]): api.Event_Snapshot {
  const agentIds = new Set(items.flatMap(({ agent_id }) => agent_id?.value ?? []));
  const frameworkIds = new Set(items.map(({ framework_id }) => framework_id.value));
  return {
    agents: [...agentIds].flatMap((id) => toApiAgent(view, id) ?? []),
    frameworks: [...frameworkIds]
      .flatMap((id) => view.frameworks.get(id) ?? view.completedFrameworks.get(id) ?? [])
      .map((framework) => toApiFramework(view, framework)),
  };
}
