/**
 * Reads a running cluster's active agents, attributes, weights and quotas for use in a scenario. Current tasks are
 * ignored, because the simulation runs only the scenario's workload.
 */
import { isUnknownCall, MesoError } from '../../../base/error.js';
import { formatAttributes } from '../../../offers/resources/attributes.js';
import { Resources } from '../../../offers/resources/resources.js';
import type * as master from '../../../wire/gen/master.js';
import type * as mesos from '../../../wire/gen/mesos.js';
import { type ClusterSession, withinTimeout } from '../../shared/sessions/session.js';

/** A cluster's agents and roles in the format of a scenario file. */
export interface LiveCluster {
  readonly agents: readonly object[];
  readonly roles: Readonly<Record<string, object>>;
}

export async function readLiveCluster({
  client,
  timeoutMs,
}: Pick<ClusterSession, 'client' | 'timeoutMs'>): Promise<LiveCluster> {
  const request = (call: master.Call) =>
    withinTimeout(timeoutMs, 'the state of the cluster', (signal) => client.call(call, { signal }));
  const { get_agents } = await request({ type: 'GET_AGENTS' });
  const { get_weights } = await request({ type: 'GET_WEIGHTS' });
  const { get_quota } = await request({ type: 'GET_QUOTA' }).catch(orNoQuota);
  const agents = (get_agents?.agents ?? []).filter(({ active }) => active).map(agentOf);
  if (agents.length === 0)
    throw new MesoError('REFUSED', 'the cluster has no active agent', { suggestions: ['mesoctl agent list'] });
  const roles: Record<string, Record<string, unknown>> = {};
  for (const { role = '*', weight } of get_weights?.weight_infos ?? []) roles[role] = { weight };
  for (const { role, guarantees, limits } of get_quota?.status.configs ?? [])
    roles[role] = { ...roles[role], guarantees: amountsOf(guarantees), limits: amountsOf(limits) };
  return { agents, roles };
}

/**
 * Replaces the document's agents with the cluster's, and adds the cluster's roles that the document does not define.
 */
export function mergeLiveCluster(document: unknown, live: LiveCluster): unknown {
  const own = (typeof document === 'object' && document !== null ? document : {}) as { readonly roles?: object };
  return { ...own, agents: live.agents, roles: { ...live.roles, ...own.roles } };
}

/** Converts an agent into a scenario entry. It is named by ID, because hostnames need not be unique. */
function agentOf({ agent_info, total_resources }: master.Response_GetAgents_Agent): object {
  const { id, hostname, attributes = [] } = agent_info;
  return {
    name: id?.value ?? hostname,
    resources: Resources.of(total_resources ?? agent_info.resources ?? []),
    ...(attributes.length === 0 ? {} : { attributes: formatAttributes(attributes) }),
  };
}

function amountsOf(amounts: Readonly<Record<string, mesos.Value_Scalar>> = {}): Readonly<Record<string, number>> {
  return Object.fromEntries(Object.entries(amounts).map(([name, { value }]) => [name, value]));
}

/** Treats status 501, from a master without quota support, as no quotas. */
function orNoQuota(error: unknown): master.Response {
  if (isUnknownCall(error)) return {};
  throw error;
}
