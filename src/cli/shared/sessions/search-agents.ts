/**
 * Searches the agents for the sandbox of a terminated task, as a last resort when neither the master nor the scheduler
 * has a record of it. The agent also knows the outcome, unless it has since restarted or run many tasks.
 */

import { removeListenerLimit } from '../../../base/system/shared-signal.js';
import { AGENT_QUERY_TIMEOUT_MS, createAgentClient } from '../../../client/agent-endpoint.js';
import type { OperatorClient } from '../../../client/operator-client.js';
import { taskSandboxPath } from '../../../views/fields/entities/task-detail.js';
import type { Agent, Task } from '../../../wire/gen/mesoctl-api.js';

type Client = Pick<OperatorClient, 'accessToAgent' | 'find'>;

/** Maximum number of matches that FIND returns. */
const MAX_AGENTS = 100;
export const UNAVAILABLE_STATES: ReadonlySet<Agent['state']> = new Set([
  'DISCONNECTED',
  'UNREACHABLE',
  'RECOVERED',
] as const);
const NO_OUTCOME = 'The task has terminated, and only its sandbox is left. Its outcome is no longer recorded.';

/** Returns `task` with its agent and outcome, or undefined if its sandbox is not visible to the caller on any agent. */
export async function searchAgentsForTask(client: Client, task: Task, signal: AbortSignal): Promise<Task | undefined> {
  const request = { kind: 'AGENTS', reference: '', complete: true, limit: MAX_AGENTS } as const;
  const { matches = [] } = await client.find(request, { signal });
  const finished = new AbortController();
  const either = removeListenerLimit(AbortSignal.any([signal, finished.signal]));
  const agents = matches.flatMap(({ agent }) =>
    agent === undefined || UNAVAILABLE_STATES.has(agent.state) ? [] : [agent],
  );
  try {
    return await Promise.any(agents.map((agent) => searchAgent(client, agent, task, either)));
  } catch {
    return undefined;
  } finally {
    finished.abort();
  }
}

/** Looks up the task on one agent. Rejects if that agent does not have the sandbox. */
async function searchAgent(client: Client, agent: Agent, task: Task, signal: AbortSignal): Promise<Task | undefined> {
  const { agent_id, ip: host, port } = agent;
  const path = taskSandboxPath({ task: { ...task, agent_id } });
  if (host === undefined || port === undefined || path === undefined) throw new Error('the agent has no address');
  const connection = createAgentClient(
    client,
    { agentId: agent_id.value, host, port },
    { timeoutMs: AGENT_QUERY_TIMEOUT_MS },
  );
  try {
    await connection.listFiles(path, signal);
    const { get_tasks: known = {} } = await connection.call({ type: 'GET_TASKS' }, signal);
    const isIt = ({ framework_id, task_id }: Pick<Task, 'framework_id' | 'task_id'>): boolean =>
      task_id.value === task.task_id.value && framework_id.value === task.framework_id.value;
    // The task is still running, so the master will learn of it shortly.
    if (known.launched_tasks?.some(isIt) === true) return undefined;
    const ended = [...(known.completed_tasks ?? []), ...(known.terminated_tasks ?? [])].findLast(isIt);
    if (ended === undefined) return { ...task, agent_id, message: NO_OUTCOME };
    const { message, reason, timestamp: since } = ended.statuses?.at(-1) ?? {};
    return { ...task, agent_id, state: ended.state, message, reason, since };
  } finally {
    connection.close();
  }
}
