/** Asks the agent of a starting task which image or file it is downloading. */
import { accessForRole } from '../../../client/access.js';
import {
  AGENT_QUERY_TIMEOUT_MS,
  type AgentEndpointWithAccess,
  withAgentAccess,
} from '../../../client/agent-endpoint.js';
import { readBody, sendRequest } from '../../../client/http-request.js';
import type { TaskDownloadProgress } from '../../../daemon/agent/http/fetches.js';
import { DEFAULT_AGENT_PORT } from '../../../net/address.js';
import type { TaskFindMatch } from '../../../views/fields/entities/task-detail.js';
import { formatDownloadProgress } from '../../../wire/download-progress.js';
import type { ClusterSession } from '../sessions/session.js';

const MAX_BYTES = 16 << 20;

export async function findTaskDownloadProgress(
  { agent, task }: TaskFindMatch,
  cluster: ClusterSession['client'],
  signal: AbortSignal,
): Promise<string | undefined> {
  const isStarting = task.state === 'TASK_STARTING' || task.state === 'TASK_STAGING';
  if (!isStarting || agent?.ip === undefined) return undefined;
  const { agent_id, ip: host, port = DEFAULT_AGENT_PORT } = agent;
  const endpoint = withAgentAccess(cluster, { agentId: agent_id.value, host, port });
  return requestDownloadProgress(endpoint, task.framework_id.value, task.task_id.value, signal);
}

/** Describes the task's current download. Returns undefined if there is none or the agent does not respond quickly. */
export async function requestDownloadProgress(
  agent: AgentEndpointWithAccess,
  frameworkId: string,
  taskId: string,
  signal: AbortSignal,
): Promise<string | undefined> {
  try {
    const response = await sendRequest({
      access: accessForRole('agent', agent.access),
      address: agent,
      path: '/fetches',
      headers: { Accept: 'application/json' },
      connectTimeoutMs: AGENT_QUERY_TIMEOUT_MS,
      responseTimeoutMs: AGENT_QUERY_TIMEOUT_MS,
      signal,
    });
    const body = await readBody(response, { maxBytes: MAX_BYTES, timeoutMs: AGENT_QUERY_TIMEOUT_MS });
    if (response.status !== 200) return undefined;
    const fetches = JSON.parse(body.toString('utf8')) as readonly TaskDownloadProgress[];
    const fetch = fetches.find(({ framework_id, task_id }) => framework_id === frameworkId && task_id === taskId);
    return fetch === undefined ? undefined : formatDownloadProgress(fetch);
  } catch {
    return undefined;
  }
}
