/** Queries an agent for its standalone containers, which belong to no framework and are unknown to the master. */
import { createAgentClient } from '../../client/agent-endpoint.js';
import { DEFAULT_AGENT_PORT } from '../../net/address.js';
import type { AgentMatch, StandaloneContainer } from '../../views/fields/entities/agent-detail.js';
import type * as agent from '../../wire/gen/agent.js';
import type { ClusterSession } from '../cluster/session.js';

const TIMEOUT_MS = 1_000;
const BYTES_PER_MB = 1024 * 1024;

/** Returns an empty list if the agent does not respond quickly. */
export async function fetchStandaloneContainers(
  { agent: { agent_id, ip, port = DEFAULT_AGENT_PORT, state } }: AgentMatch,
  cluster: ClusterSession['client'],
  signal: AbortSignal,
): Promise<readonly StandaloneContainer[]> {
  if (ip === undefined || state === 'UNREACHABLE' || state === 'RECOVERED') return [];
  const client = createAgentClient(cluster, { agentId: agent_id.value, host: ip, port }, { timeoutMs: TIMEOUT_MS });
  try {
    const deadline = AbortSignal.any([signal, AbortSignal.timeout(TIMEOUT_MS)]);
    const containers = await client.getContainers(deadline, { show_standalone: true });
    return containers.filter(({ framework_id }) => framework_id === undefined).map(describe);
  } catch {
    return [];
  } finally {
    client.close();
  }
}

function describe(container: agent.Response_GetContainers_Container): StandaloneContainer {
  const { container_id, container_status, resource_statistics: used } = container;
  const memBytes = used?.mem_total_bytes ?? used?.mem_rss_bytes;
  return {
    id: container_id.value,
    pid: container_status?.executor_pid,
    memMb: memBytes === undefined ? undefined : Number(memBytes) / BYTES_PER_MB,
  };
}
