/**
 * KILL_TASK of the extension API: lets an operator kill any framework's task, like the scheduler's KILL. If there is
 * nothing to kill, the call is rejected with the reason. A dry run stops after validation. Source: mesoctl/api.proto,
 * `KillTask`.
 */
import { isRejection } from '../../../../base/rejection.js';
import type * as api from '../../../../wire/gen/mesoctl-api.js';
import type { TaskRecord } from '../model/task.js';
import type { MasterEvent } from '../protocol.js';
import { toApiTask } from '../read/extension.js';
import { killLiveTask } from '../schedulers/task-calls.js';
import type { Context } from '../step/context.js';
import { findLiveTask, httpStatusForRejection } from './live-task.js';

type CallEvent = Extract<MasterEvent, { kind: 'extension-call' }>;

export function killTask(context: Context, event: CallEvent, call: api.Call_KillTask): void {
  const { requestId } = event;
  const task = findLiveTask(context, event.caller, call, 'killed');
  if (isRejection(task)) {
    context.outbox.refuse(requestId, httpStatusForRejection(task), task);
    return;
  }
  const isDisconnected = context.state.agents.get(task.agentId)?.connected !== true;
  if (call.dry_run !== true) kill(context, event, task, call);
  const kill_task: api.Response_KillTask = {
    task: toApiTask(task),
    waits_for_agent: isDisconnected ? true : undefined,
  };
  context.outbox.respondExtension(requestId, { type: 'KILL_TASK', kill_task });
}

function kill(context: Context, { caller }: CallEvent, task: TaskRecord, { kill_policy }: api.Call_KillTask): void {
  const fields = { frameworkId: task.frameworkId, taskId: task.id, agentId: task.agentId, principal: caller.principal };
  context.outbox.log('info', 'killing task at operator request', fields);
  const stopped_by = caller.principal ?? 'an operator';
  killLiveTask(context, task, kill_policy, { text: `was stopped by ${stopped_by}`, stopped_by });
}
