/**
 * Adds an agent and everything that it runs to the master's state. Executors and live tasks are counted as allocated
 * before the allocator sees the agent. Unknown frameworks are adopted from the agent's report. Tasks and executors of
 * removed frameworks are not added; they are shut down. See src/wire/proto/DESIGN.md#agent-re-registration.
 */

import { getOrInsert } from '../../../../base/get-or-insert.js';
import { Resources } from '../../../../offers/resources/resources.js';
import type * as link from '../../../../wire/gen/mesoctl-link.js';
import { publishChange } from '../events/publish.js';
import { addRecoveredFramework } from '../frameworks/lifecycle.js';
import { type AgentDetails, AgentRecord } from '../model/agent.js';
import type { ExecutorRecord } from '../model/agent-allocation.js';
import type { FrameworkRecord } from '../model/framework.js';
import type { TaskRecord } from '../model/task.js';
import { resumeOffersIfRecovered } from '../offers/recovery-pause.js';
import { addReportedOperations, totalAfterPendingOperations } from '../operations/lifecycle.js';
import type { Context } from '../step/context.js';
import { addExecutor, addTaskResourceUsage, addTaskWithoutAccounting, removeFromUnreachable } from '../tasks/tasks.js';
import { updateAddressIndex } from './channels.js';
import { startAgentPings } from './liveness.js';
import { parseReportedExecutor, parseReportedTask } from './report.js';

type Report = Pick<link.Reregister, 'tasks' | 'executor_infos' | 'frameworks' | 'operations'>;

export interface AdmittedAgent {
  readonly agent: AgentRecord;
  readonly tasks: readonly TaskRecord[];
  /** Kill messages for reported tasks whose ids are now live on another agent. */
  readonly superseded: readonly link.KillTask[];
}

/** Adds the agent in the disconnected state. `report` is empty for a new agent. */
export function addAgentRecord(
  context: Context,
  agentId: string,
  details: AgentDetails,
  report: Report,
): AdmittedAgent {
  const { state } = context;
  const agent = new AgentRecord(agentId, details, context.now.unixMs, context.agentScheme);
  agent.deactivation = state.deactivatedAgents.get(agentId);
  state.agents.set(agentId, agent);
  if (state.recoveredAgents.delete(agentId)) state.lastReregistrationMs = context.now.monotonicMs;
  state.unreachableAgents.delete(agentId);
  state.lostAgents.delete(agentId);
  updateAddressIndex(context, agent, details.address);
  adoptFrameworks(context, report);
  addReportedOperations(context, agent, report.operations ?? []);
  agent.setTotal(totalAfterPendingOperations(agent, details.total));
  const executors = executorsOf(context, agentId, report);
  const { tasks, superseded } = tasksOf(context, report);
  const { info, capabilitySet: capabilities, total } = agent;
  const usedByTasks = sumByFramework(tasks.filter(([, task]) => !task.isTerminal));
  const used = new Map(Array.from(usedByTasks, ([{ id }, resources]) => [id, resources]));
  for (const [{ id }, resources] of sumByFramework(executors)) used.set(id, used.get(id)?.add(resources) ?? resources);
  context.allocator.addAgent({ id: agentId, info, capabilities, total, used });
  // The agent must not be offered before it is connected.
  context.allocator.deactivateAgent(agentId);
  for (const [framework, executor] of executors) addExecutor(context, framework, agent, executor);
  for (const [framework, task] of tasks) {
    removeFromUnreachable(context, framework, task.id);
    addTaskWithoutAccounting(context, framework, agent, task, 'reported');
  }
  for (const [framework, resources] of usedByTasks) addTaskResourceUsage(context, framework, agent, resources);
  resumeOffersIfRecovered(context);
  startAgentPings(context, agent);
  publishChange(context, { type: 'agent-added', agent });
  return { agent, tasks: tasks.map(([, task]) => task), superseded };
}

/** Adds reported frameworks that the master does not know, so that a missing registration never kills tasks. */
export function adoptFrameworks(context: Context, report: Report): void {
  const { frameworks, tombstones } = context.state;
  for (const info of report.frameworks ?? []) {
    const id = info.id?.value;
    if (id === undefined || frameworks.has(id) || tombstones.has(id)) continue;
    addRecoveredFramework(context, { info, suppressedRoles: new Set(), offerConstraints: undefined }, id);
  }
}

function executorsOf(context: Context, agentId: string, report: Report): [FrameworkRecord, ExecutorRecord][] {
  const found: [FrameworkRecord, ExecutorRecord][] = [];
  for (const info of report.executor_infos ?? []) {
    const framework = findLiveFramework(context, info.framework_id?.value);
    const executor = framework === undefined ? undefined : parseReportedExecutor(info, framework.id, agentId);
    if (framework !== undefined && executor !== undefined) found.push([framework, executor]);
    else
      context.outbox.log('warn', 'ignoring reported executor: unknown framework or invalid resources', {
        agentId,
        executorId: info.executor_id.value,
      });
  }
  return found;
}

function tasksOf(context: Context, report: Report) {
  const tasks: [FrameworkRecord, TaskRecord][] = [];
  const superseded: link.KillTask[] = [];
  for (const message of report.tasks ?? []) {
    const { framework_id, task_id } = message;
    const framework = findLiveFramework(context, framework_id.value);
    const task = framework === undefined ? undefined : parseReportedTask(message, framework);
    const fields = { frameworkId: framework_id.value, taskId: task_id.value };
    if (framework === undefined || task === undefined)
      context.outbox.log('warn', 'ignoring reported task: unknown framework or invalid resources', fields);
    else if (framework.tasks.has(task.id)) {
      superseded.push({ framework_id, task_id });
      context.outbox.log('error', 'reported task is live on another agent', fields);
    } else tasks.push([framework, task]);
  }
  return { tasks, superseded };
}

/** Returns the framework, or undefined if it is unknown or being removed. */
export function findLiveFramework(context: Context, frameworkId: string | undefined): FrameworkRecord | undefined {
  const framework = context.state.frameworks.get(frameworkId ?? '');
  return framework?.removing === true ? undefined : framework;
}

function sumByFramework(
  users: readonly [FrameworkRecord, ExecutorRecord | TaskRecord][],
): ReadonlyMap<FrameworkRecord, Resources> {
  const parts = new Map<FrameworkRecord, Resources[]>();
  for (const [framework, { resources }] of users) getOrInsert(parts, framework, () => []).push(resources);
  return new Map(Array.from(parts, ([framework, list]) => [framework, Resources.sum(list)]));
}
