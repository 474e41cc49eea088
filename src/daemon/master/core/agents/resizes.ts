/**
 * What agents say of the sizes of their tasks. A task that is being resized counts with what covers both sizes, here and at its agent, so whichever of
 * the two dies, nothing is offered that the task may still use. The agent's word ends that: its answer, or its next registration.
 */
import { reject } from '../../../../base/rejection.js';
import type * as api from '../../../../wire/gen/mesoctl-api.js';
import type * as link from '../../../../wire/gen/mesoctl-link.js';
import type { AgentRecord, PendingResize } from '../model/agent.js';
import { operationKey } from '../model/operation.js';
import type { TaskRecord } from '../model/task.js';
import { amountsOf, taskPicture } from '../read/extension.js';
import type { Context } from '../step/context.js';
import { resizeTask } from '../tasks/tasks.js';
import { reportedResources } from './report.js';

/** An order is under way to it that may change what it has. */
export function isBeingResized({ resizes }: AgentRecord, task: TaskRecord): boolean {
  return [...resizes.values()].some((pending) => pending.task === task && pending.trial === undefined);
}

function settleSize(
  context: Context,
  agent: AgentRecord,
  { framework_id, resources = [], task_id }: link.TaskResized,
): void {
  const framework = context.state.frameworks.get(framework_id.value);
  const task = framework?.tasks.get(task_id.value);
  const told = reportedResources(resources);
  if (framework === undefined || task?.agentId !== agent.id || task.isTerminal || told?.isEmpty !== false) return;
  // It did not know of the next order yet, whose answer will say it.
  if (isBeingResized(agent, task)) return;
  resizeTask(context, framework, task, told);
}

export function handleTaskResized(context: Context, agent: AgentRecord, resized: link.TaskResized): void {
  const key = operationKey(resized.uuid);
  const pending = agent.resizes.get(key);
  agent.resizes.delete(key);
  settleSize(context, agent, resized);
  if (pending === undefined) return;
  const { requestId, task } = pending;
  if (resized.failure === undefined) context.outbox.respondExtension(requestId, resizeAnswer(pending, pending.trial));
  else context.outbox.refuse(requestId, 409, reject('conflict', `task '${task.id}': ${resized.failure}`));
}

export function resizeAnswer(
  { before, task }: Pick<PendingResize, 'before' | 'task'>,
  after = task.resources,
): api.Response {
  const resize_task = { task: taskPicture(task), before: amountsOf(before), after: amountsOf(after) };
  return { type: 'RESIZE_TASK', resize_task };
}

/** Their link is gone, and with it the answer; what came of them the agent says when it registers. */
export function endLostResizes({ outbox }: Context, agent: AgentRecord): void {
  for (const [key, { link: asked, requestId, task }] of agent.resizes) {
    if (asked === agent.link) continue;
    agent.resizes.delete(key);
    const reason = `agent '${agent.id}' was lost before it answered: what task '${task.id}' has shows when it is back`;
    outbox.refuse(requestId, 504, reject('unknown-outcome', reason));
  }
}
