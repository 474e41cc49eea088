/** Queries an agent for the container networks that it provides, which the master does not know. */
import { createAgentClient } from '../../client/agent-endpoint.js';
import { DEFAULT_AGENT_PORT } from '../../net/address.js';
import type { AgentMatch } from '../../views/fields/entities/agent-detail.js';
import type * as extension from '../../wire/gen/mesoctl-agent.js';
import type { ClusterSession } from '../cluster/session.js';

const TIMEOUT_MS = 1_000;

/** Returns an empty list if the agent does not respond quickly or is too old to support the call. */
export async function findOfferedNetworks(
  { agent: { agent_id, ip, port = DEFAULT_AGENT_PORT, state } }: AgentMatch,
  cluster: ClusterSession['client'],
  signal: AbortSignal,
): Promise<readonly extension.Network[]> {
  if (ip === undefined || state === 'UNREACHABLE' || state === 'RECOVERED') return [];
  const client = createAgentClient(cluster, { agentId: agent_id.value, host: ip, port }, { timeoutMs: TIMEOUT_MS });
  try {
    const deadline = AbortSignal.any([signal, AbortSignal.timeout(TIMEOUT_MS)]);
    return (await client.callExtension({ type: 'LIST_NETWORKS' }, deadline)).networks ?? [];
  } catch {
    return [];
  } finally {
    client.close();
  }
}
