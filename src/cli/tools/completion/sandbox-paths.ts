/** Completes paths in a task's sandbox. Access errors propagate to the caller. */
import { createAgentClient } from '../../../client/agent-endpoint.js';
import type { OperatorClient } from '../../../client/operator-client.js';
import { taskSandboxPath } from '../../../views/fields/entities/task-detail.js';
import { readDirectory } from '../../workloads/sandbox/sandbox-entry.js';

/** Lists the directory of the `typed` path. Subdirectories end with a slash, so that completion can continue. */
export async function completeSandboxPaths(
  client: Pick<OperatorClient, 'accessToAgent' | 'find'>,
  task: string,
  typed: string,
  signal: AbortSignal,
): Promise<readonly string[]> {
  const { matches = [], total } = await client.find({ kind: 'TASKS', reference: task, limit: 1 }, { signal });
  const [match] = matches;
  const path = match === undefined ? undefined : taskSandboxPath(match);
  const { agent_id: id, ip, port } = match?.agent ?? {};
  if (total !== 1 || path === undefined || id === undefined || ip === undefined || port === undefined) return [];
  const agent = createAgentClient(client, { agentId: id.value, host: ip, port });
  try {
    const directory = typed.split('/').slice(0, -1).join('/');
    const entries = (await readDirectory({ agent, path }, directory, signal)) ?? [];
    return entries.map((entry) => (entry.kind === 'directory' ? `${entry.path}/` : entry.path));
  } finally {
    agent.close();
  }
}
