/** Asks the agent of a starting task which image or file it is downloading. */
import { accessTo } from '../../client/access.js';
import { type ReachedAgent, reachAgent } from '../../client/agent-place.js';
import { readBody, sendRequest } from '../../client/http-request.js';
import type { DescribedFetch } from '../../daemon/agent/http/fetches.js';
import { DEFAULT_AGENT_PORT } from '../../net/address.js';
import type { TaskMatch } from '../../views/facts/task-detail.js';
import { fetchText } from '../../wire/download-progress.js';
import type { Session } from '../cluster/session.js';

const PATIENCE_MS = 1_000;
const MAX_BYTES = 16 << 20;

export async function findFetching(
  { agent, task }: TaskMatch,
  cluster: Session['client'],
  signal: AbortSignal,
): Promise<string | undefined> {
  const isStarting = task.state === 'TASK_STARTING' || task.state === 'TASK_STAGING';
  if (!isStarting || agent?.ip === undefined) return undefined;
  const { agent_id, ip: host, port = DEFAULT_AGENT_PORT } = agent;
  const place = reachAgent(cluster, { agentId: agent_id.value, host, port });
  return askForFetch(place, task.framework_id.value, task.task_id.value, signal);
}

/** Describes the task's current download. Returns undefined if there is none or the agent does not respond quickly. */
export async function askForFetch(
  agent: ReachedAgent,
  frameworkId: string,
  taskId: string,
  signal: AbortSignal,
): Promise<string | undefined> {
  try {
    const response = await sendRequest({
      access: accessTo('agent', agent.access),
      address: agent,
      path: '/fetches',
      headers: { Accept: 'application/json' },
      connectTimeoutMs: PATIENCE_MS,
      responseTimeoutMs: PATIENCE_MS,
      signal,
    });
    const body = await readBody(response, { maxBytes: MAX_BYTES, timeoutMs: PATIENCE_MS });
    if (response.status !== 200) return undefined;
    const fetches = JSON.parse(body.toString('utf8')) as readonly DescribedFetch[];
    const fetch = fetches.find(({ framework_id, task_id }) => framework_id === frameworkId && task_id === taskId);
    return fetch === undefined ? undefined : fetchText(fetch);
  } catch {
    return undefined;
  }
}
