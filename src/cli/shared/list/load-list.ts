/** Loads the rows of a list. With a small limit, the master selects them, so that the cluster is not transferred. */
import { MesoError } from '../../../base/error.js';
import type { RowByTable, TableName } from '../../../views/fields/rows.js';
import type { ClusterModel, SortedView } from '../../../views/model/cluster-model.js';
import { createClusterModel } from '../../../views/model/stream-model.js';
import type * as api from '../../../wire/gen/mesoctl-api.js';
import { MAX_LIST_LIMIT } from '../../../wire/validation/extension-limits.js';
import type { EntityType } from '../sessions/entity-types.js';
import { loadModel } from '../sessions/load-model.js';
import { type ClusterSession, withinTimeout } from '../sessions/session.js';
import type { ListOptions } from './list-options.js';
import { listSortOrder, openListView } from './rows.js';

/** The tables that grow with the cluster. */
const LIST_KINDS: Partial<Record<TableName, api.Kind>> = { agents: 'AGENTS', offers: 'OFFERS', tasks: 'TASKS' };
/** With these statuses, the master does not know a field, ran out of time, or does not know LIST. */
const FALLBACK_STATUSES: ReadonlySet<unknown> = new Set([400, 409, 501]);

interface LoadedList<Row> {
  readonly model: ClusterModel;
  readonly view: SortedView<Row>;
  /** Set if the model has only the rows that the master selected. */
  readonly selection?: api.Response_List;
}

export async function loadList<N extends TableName>(
  noun: EntityType<N>,
  { filter, order }: ListOptions<RowByTable[N]>,
  limit: number,
  session: ClusterSession,
): Promise<LoadedList<RowByTable[N]>> {
  const what = `the list of ${noun.many}`;
  const kind = LIST_KINDS[noun.table];
  const { column: sort, descending } = listSortOrder(noun.table, order);
  const isSelectable = kind !== undefined && limit <= MAX_LIST_LIMIT;
  const response = isSelectable
    ? await requestList(session, { kind, limit, filter, sort, descending }, what)
    : undefined;
  if (response?.info === undefined || response.list === undefined) {
    const model = await loadModel(session, noun.kinds, what);
    return { model, view: openListView(model, noun, { filter, order }) };
  }
  const { info, list: selection } = response;
  const { time, objects: snapshot } = selection;
  const model = createClusterModel();
  const nowMs = session.nowMs();
  model.apply({ type: 'SUBSCRIBED', time, subscribed: { info, heartbeat_interval_seconds: 0 } }, nowMs);
  model.apply({ type: 'SNAPSHOT', time, snapshot }, nowMs);
  return { model, view: openListView(model, noun, { filter: '', order }), selection };
}

async function requestList(
  { client, timeoutMs }: ClusterSession,
  list: api.Call_List,
  what: string,
): Promise<api.Response | undefined> {
  try {
    return await withinTimeout(timeoutMs, what, (signal) => client.callExtension({ type: 'LIST', list }, { signal }));
  } catch (error) {
    if (error instanceof MesoError && FALLBACK_STATUSES.has(error.details.status)) return undefined;
    throw error;
  }
}
