/** Resolves a task in the model to its agent's address and its sandbox path. */
import { MesoError } from '../../base/error.js';
import { shortId } from '../../base/text/format.js';
import type { AgentEndpoint } from '../../client/agent-endpoint.js';
import { formatAddress } from '../../net/address.js';
import { taskSandboxPath } from '../fields/entities/task-detail.js';
import type { TaskRow } from '../fields/rows.js';
import type { ClusterModel } from '../model/cluster-model.js';

export interface TaskSandboxLocation {
  readonly agent: AgentEndpoint;
  readonly path: string;
  readonly executorId: string;
  /** The agent's name and address for messages, such as `node-09 (10.0.0.9:5051)`. */
  readonly agentText: string;
}

/** Returns the agent's address as last reported by the master, or undefined if it is unknown. */
export function findAgentEndpoint(model: ClusterModel, agentId: string): AgentEndpoint | undefined {
  const agent = model.tables.agents.get(agentId)?.agent;
  const host = agent?.ip ?? agent?.hostname;
  return host === undefined || agent?.port === undefined ? undefined : { agentId, host, port: agent.port };
}

/** Locates a task's sandbox. Throws NOT_FOUND if the task never had an agent or the agent's address is unknown. */
export function findSandbox(model: ClusterModel, row: Pick<TaskRow, 'task'>): TaskSandboxLocation {
  const { agent_id, task_id, executor_id } = row.task;
  const path = taskSandboxPath(row);
  if (agent_id === undefined || path === undefined)
    throw new MesoError('NOT_FOUND', 'the task was never assigned to an agent');
  const agent = model.tables.agents.get(agent_id.value)?.agent;
  const address = findAgentEndpoint(model, agent_id.value);
  if (agent === undefined || address === undefined)
    throw new MesoError('NOT_FOUND', `the address of agent ${agent?.hostname ?? shortId(agent_id.value)} is unknown`);
  const executorId = executor_id?.value ?? task_id.value;
  return {
    agent: address,
    path,
    executorId,
    agentText: `${agent.hostname ?? shortId(agent_id.value)} (${formatAddress(address)})`,
  };
}
