/** Implements `master show`: prints the leader, its election time and the cluster totals that `top` also shows. */
import { MesoError, type MesoErrorCode } from '../../../base/error.js';
import { formatCount } from '../../../base/text/format.js';
import { formatAddress } from '../../../net/address.js';
import { type DetailField, type DetailSection, detailFields } from '../../../views/fields/details/details.js';
import { leaderFields } from '../../../views/fields/details/master.js';
import { resourceSection } from '../../../views/fields/details/resources.js';
import { toJsonAmounts, toJsonTimestamp } from '../../../views/fields/json.js';
import type { ClusterModel } from '../../../views/model/cluster-model.js';
import { stateCounts } from '../../../views/plain/state-counts.js';
import type * as api from '../../../wire/gen/mesoctl-api.js';
import type { MastersSession } from '../../cluster/master/masters-session.js';
import { formatDetails } from '../../shared/output/format-details.js';
import { type OutputFormat, resolveOutputFormat } from '../../shared/output/output-format.js';
import { loadModel } from '../../shared/sessions/load-model.js';
import { type ClusterSession, type SessionFlags, withinTimeout, withSession } from '../../shared/sessions/session.js';
import { printShowOutput, type ShowOutput } from './show-one.js';

export interface ShowMasterFlags extends SessionFlags {
  readonly output?: Exclude<OutputFormat, 'wide'> | undefined;
  readonly json: boolean;
}

export interface MasterDetails {
  readonly model: ClusterModel;
  /** Number of open operator event streams, excluding this command's. Undefined if the master does not report it. */
  readonly subscribers: number | undefined;
  /** The address at which the master responded. */
  readonly address: string;
  /** The leader's entry in the member list. Undefined if the master does not report it. */
  readonly member: api.Response_Member | undefined;
}

/** Subscriber gauges of the Mesos API and the extension API. Older masters have only the first. */
const SUBSCRIBER_METRICS: ReadonlySet<string> = new Set([
  'master/operator_event_stream_subscribers',
  'master/extension_event_stream_subscribers',
]);

const UNAVAILABLE_CODES: ReadonlySet<MesoErrorCode> = new Set<MesoErrorCode>(['NOT_FOUND', 'NOT_ALLOWED', 'PROTOCOL']);

export function showMaster(flags: ShowMasterFlags): Promise<void> {
  const format = resolveOutputFormat(flags);
  return withSession(flags, async (session) => {
    const model = await loadModel(session, [], 'the state of the cluster', { max_healthy: 0 });
    const subscribers = await countSubscribers(session);
    const { master } = session.client;
    const address = master === undefined ? '' : formatAddress(master);
    const member = await findMember(session);
    const shown = describeMaster({ model, subscribers, address, member }, model.masterTime(session.nowMs()));
    await printShowOutput(shown, format, session);
  });
}

function countSubscribers({ client, timeoutMs }: ClusterSession): Promise<number | undefined> {
  return ifAvailable(async () => {
    const { get_metrics } = await withinTimeout(timeoutMs, 'the metrics of the master', (signal) =>
      client.call({ type: 'GET_METRICS', get_metrics: {} }, { signal }),
    );
    const counts = (get_metrics?.metrics ?? []).filter(({ name }) => SUBSCRIBER_METRICS.has(name));
    return counts.length === 0 ? undefined : counts.reduce((sum, { value }) => sum + (value ?? 0), 0);
  });
}

function findMember({ client, timeoutMs }: MastersSession): Promise<api.Response_Member | undefined> {
  return ifAvailable(async () => {
    const { members } = await withinTimeout(timeoutMs, 'the list of masters', (signal) => client.members({ signal }));
    return members.members?.find(({ leader }) => leader);
  });
}

/** Returns undefined if the master denies or does not support the request, so that the other fields are still shown. */
async function ifAvailable<T>(request: () => Promise<T>): Promise<T | undefined> {
  try {
    return await request();
  } catch (error) {
    if (error instanceof MesoError && UNAVAILABLE_CODES.has(error.code)) return undefined;
    throw error;
  }
}

export function describeMaster(details: MasterDetails, now: number): ShowOutput {
  const { cluster } = details.model;
  const status = `is led by ${leaderOf(details)}, term ${cluster.term}`;
  return {
    id: cluster.info?.master_info.id ?? cluster.leader,
    record: () => recordOf(details),
    text: () =>
      formatDetails(
        { name: cluster.name, status, fields: fieldsOf(details), sections: [totalsSection(details.model)] },
        now,
      ),
    next: ['mesoctl agent list', 'mesoctl task list', 'mesoctl top'],
  };
}

function leaderOf({ model, address }: MasterDetails): string {
  return model.cluster.leader === '' ? address : model.cluster.leader;
}

function fieldsOf(details: MasterDetails): readonly DetailField[] {
  const { model, subscribers, member } = details;
  const { cluster, totals } = model;
  const { info } = cluster;
  const { cluster_id: id, version, started_at: startedAt, elected_at: electedAt } = info ?? {};
  return [
    ...leaderFields({ ...cluster, leader: leaderOf(details), id, version, startedAt, electedAt }),
    ...detailFields([
      ['Master', member?.name],
      ['Master ID', member?.id],
      ['Mesos ID', info?.master_info.id],
      ['Shown', cluster.visibility && `${cluster.visibility}, and all agents`],
      ['Agents', countsText(totals.agentCount, totals.agents)],
      ['Frameworks', countsText(totals.frameworkCount, totals.frameworks)],
      ['Tasks', countsText(totals.taskCount, totals.tasks)],
      ['Offers', formatCount(totals.offerCount)],
      ['Roles', formatCount(totals.roleCount)],
      ['Subscribers', subscribers !== undefined && formatCount(subscribers)],
    ]),
  ];
}

/** Formats a total with its counts by state, such as `98,311  running 97,882, staging 377`. */
function countsText(total: number, byState: ReadonlyMap<string, number>): string {
  const states = stateCounts(byState).map(([state, count]) => `${state} ${formatCount(count)}`);
  return states.length === 0 ? formatCount(total) : `${formatCount(total)}  ${states.join(', ')}`;
}

function totalsSection({ cluster, totals }: ClusterModel): DetailSection {
  const { allocated, offered, free, total } = totals;
  const others = cluster.visibility === '' ? undefined : totals.others;
  return resourceSection({ Allocated: allocated, Offered: offered, Others: others, Free: free, Total: total });
}

/** Returns the output that docs/schemas/master-show.json specifies. */
function recordOf(details: MasterDetails): object {
  const { cluster, totals } = details.model;
  const { info } = cluster;
  return {
    leader: leaderOf(details),
    master_id: info?.master_info.id ?? null,
    member_id: details.member?.id ?? null,
    member_name: details.member?.name ?? null,
    hostname: info?.master_info.hostname ?? null,
    cluster_name: cluster.name,
    cluster_id: info?.cluster_id ?? null,
    term: cluster.term,
    version: info?.version ?? null,
    api_version: info?.api_version ?? null,
    started_at: toJsonTimestamp(info?.started_at),
    elected_at: toJsonTimestamp(info?.elected_at),
    agents: { total: totals.agentCount, by_state: byState(totals.agents) },
    frameworks: { total: totals.frameworkCount, by_state: byState(totals.frameworks) },
    tasks: { total: totals.taskCount, by_state: byState(totals.tasks) },
    offers: totals.offerCount,
    roles: totals.roleCount,
    subscribers: details.subscribers ?? null,
    allocated: toJsonAmounts(totals.allocated),
    offered: toJsonAmounts(totals.offered),
    others: toJsonAmounts(totals.others),
    free: toJsonAmounts(totals.free),
    total: toJsonAmounts(totals.total),
  };
}

function byState(counts: ReadonlyMap<string, number>): Readonly<Record<string, number>> {
  return Object.fromEntries([...counts].filter(([, count]) => count > 0));
}
