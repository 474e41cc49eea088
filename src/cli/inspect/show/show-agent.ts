/** Implements `agent show`: prints an agent's state and its resources by category and by role. */

import { BYTES_PER_MB } from '../../../base/byte-units.js';
import { replaceControlChars } from '../../../base/text/sanitize.js';
import { sh } from '../../../base/text/shell-word.js';
import { AGENT_QUERY_TIMEOUT_MS, createAgentClient } from '../../../client/agent-endpoint.js';
import { DEFAULT_AGENT_PORT } from '../../../net/address.js';
import { fetchExtraUsage } from '../../../views/control/task-usage.js';
import { describeListedProblem, fetchProblems } from '../../../views/explain/listed-problems.js';
import { agentDetails } from '../../../views/fields/details/agent.js';
import {
  type AgentFindMatch,
  agentDetailRecord,
  agentRow,
  type StandaloneContainer,
} from '../../../views/fields/entities/agent-detail.js';
import type * as agent from '../../../wire/gen/agent.js';
import { formatDetails } from '../../shared/output/format-details.js';
import { AGENT_REFERENCE_KIND } from '../../shared/sessions/resolve-reference.js';
import type { ClusterSession } from '../../shared/sessions/session.js';
import { type ShowFlags, type ShowOutput, showEntity } from './show-one.js';

export function showAgent(reference: string, flags: ShowFlags): Promise<void> {
  return showEntity(AGENT_REFERENCE_KIND, reference, flags, async (match, { now, session, signal }) => {
    const agent = match as AgentFindMatch;
    const [details, problems] = await Promise.all([
      queryAgent(agent, session.client, signal),
      fetchProblems(session.client, signal),
    ]);
    const shown = describeAgent({ ...agent, ...details }, now);
    const own = problems.filter(({ subject }) => subject.kind === 'agent' && subject.id === shown.id);
    const lines = own.map((problem) => `\nProblem: ${replaceControlChars(describeListedProblem(problem))}\n`);
    return { ...shown, text: () => `${shown.text()}${lines.join('')}` };
  });
}

export function describeAgent(match: AgentFindMatch, now: number): ShowOutput {
  const id = match.agent.agent_id.value;
  return {
    id,
    record: () => agentDetailRecord(match),
    text: () => formatDetails(agentDetails(agentRow(match.agent), match), now),
    next: [sh`mesoctl task list --filter host=${match.agent.hostname ?? id}`, 'mesoctl agent list'],
  };
}

/** Fetches what the master does not know. A list is empty if the agent is slow or too old to report it. */
async function queryAgent(
  { agent: { agent_id, ip, port = DEFAULT_AGENT_PORT, state } }: AgentFindMatch,
  cluster: ClusterSession['client'],
  signal: AbortSignal,
): Promise<Pick<AgentFindMatch, 'containers' | 'networks'>> {
  if (ip === undefined || state === 'UNREACHABLE' || state === 'RECOVERED') return {};
  const endpoint = { agentId: agent_id.value, host: ip, port };
  const client = createAgentClient(cluster, endpoint, { timeoutMs: AGENT_QUERY_TIMEOUT_MS });
  const deadline = AbortSignal.any([signal, AbortSignal.timeout(AGENT_QUERY_TIMEOUT_MS)]);
  const [containers, response] = await Promise.all([
    client.getContainers(deadline, { show_standalone: true }).catch(() => []),
    client.callExtension({ type: 'LIST_NETWORKS' }, deadline).catch(() => undefined),
  ]);
  const standalone = await Promise.all(
    containers
      .filter(({ framework_id }) => framework_id === undefined)
      .map(async (one) => ({
        ...toStandaloneContainer(one),
        workingSetMb: (await fetchExtraUsage(client, one.container_id, deadline)).workingSetMb,
      })),
  );
  client.close();
  return { containers: standalone, networks: response?.networks };
}

function toStandaloneContainer(container: agent.Response_GetContainers_Container): StandaloneContainer {
  const { container_id, container_status, resource_statistics: used } = container;
  const memBytes = used?.mem_total_bytes ?? used?.mem_rss_bytes;
  return {
    id: container_id.value,
    pid: container_status?.executor_pid,
    memMb: memBytes === undefined ? undefined : Number(memBytes) / BYTES_PER_MB,
  };
}
