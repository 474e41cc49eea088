/** Passes each scope to the agents that have a task in it. An agent keeps its copy of a scope that this leader does not know yet. */
import type { Scope } from '../../../../wire/gen/mesoctl-scopes.js';
import type * as mesos from '../../../../wire/gen/mesos.js';
import { isOnAgentBridge, scopeIdsOf, scopeKey, scopeLabelOf, TASK_SCOPE_LABEL } from '../../../../wire/scopes.js';
import { sendToAgent } from '../events/agent.js';
import type { AgentRecord } from '../model/agent.js';
import type { FrameworkRecord } from '../model/framework.js';
import type { TaskRecord } from '../model/task.js';
import type { Context } from '../step/context.js';

/** Returns an error if the task names a scope that it could not join. */
export function validateScopeLabel(agent: AgentRecord, task: mesos.TaskInfo): string | undefined {
  if (scopeLabelOf(task) === undefined) return undefined;
  if (!isOnAgentBridge((task.executor ?? task).container))
    return `the label ${TASK_SCOPE_LABEL} needs a container of type MESOS on the network bridge`;
  if (agent.supportsScopes) return undefined;
  return `agent ${agent.info.hostname} does not support scopes: use an upgraded agent that runs as root`;
}

/** Call it before the task is sent to the agent, so that its scopes arrive first. */
export function joinScopes(context: Context, framework: FrameworkRecord, agent: AgentRecord, task: TaskRecord): void {
  const { container, executorId } = task;
  const executor = executorId && agent.allocations.get(framework.id)?.executors.get(executorId.value);
  if (!isOnAgentBridge(container) && !isOnAgentBridge(executor?.info.container)) return;
  const table = framework.networkScopes;
  for (const id of scopeIdsOf(task.message))
    if (table.join(id, agent.id, task.id)) sendScope(context, framework, agent, table.find(id));
}

export function leaveScopes(context: Context, framework: FrameworkRecord, agent: AgentRecord, task: TaskRecord): void {
  const table = framework.networkScopes;
  if (table.members.size === 0) return;
  const mayStillRun = !task.isTerminal || task.state === 'TASK_LOST';
  for (const id of scopeIdsOf(task.message))
    if (table.leave(id, agent.id, task.id) && !mayStillRun) sendScope(context, framework, agent, { id });
}

/** Sends a reconnected agent the scopes of its tasks, because it may have missed changes. */
export function resendScopes(context: Context, agent: AgentRecord): void {
  for (const { frameworkId, tasks } of agent.allocations.values()) {
    const framework = context.state.frameworks.get(frameworkId);
    if (framework === undefined || framework.networkScopes.members.size === 0) continue;
    const table = framework.networkScopes;
    for (const key of new Set([...tasks.values()].flatMap(({ message }) => scopeIdsOf(message).map(scopeKey)))) {
      const members = table.members.get(key);
      if (members?.tasksByAgent.has(agent.id)) sendScope(context, framework, agent, table.find(members.id));
    }
  }
}

export function sendScopeToMembers(context: Context, framework: FrameworkRecord, scope: Scope): void {
  for (const agentId of framework.networkScopes.members.get(scopeKey(scope.id))?.tasksByAgent.keys() ?? [])
    sendScope(context, framework, context.state.agents.get(agentId), scope);
}

function sendScope(context: Context, { wireId }: FrameworkRecord, agent?: AgentRecord, scope?: Scope): void {
  if (agent?.supportsScopes === true && scope !== undefined)
    sendToAgent(context, agent, { update_scope: { framework_id: wireId, scope } });
}
