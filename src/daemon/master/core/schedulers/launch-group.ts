/** LAUNCH_GROUP: all tasks of the group, under one executor, or none. See docs/protocol.md#task-groups. */
import { isRejection } from '../../../../base/rejection.js';
import type * as mesos from '../../../../wire/gen/mesos.js';
import { countOperation } from '../metrics/framework-counts.js';
import { tellAgent } from '../tell/agent.js';
import { groupComplaint } from '../validation/group.js';
import { type PreparedTask, preparedExecutor } from '../validation/preparation.js';
import { rightsComplaint } from '../validation/rights.js';
import type { AcceptScope } from './accept-scope.js';
import { validateAgentSupport } from './docker-semantics.js';
import { admitExecutor, admitTask, refuseTask } from './launch.js';

export function launchGroup(scope: AcceptScope, operation: mesos.Offer_Operation): void {
  const { context, framework, agent, role } = scope;
  const group = operation.launch_group;
  if (group === undefined) return;
  const given = group.task_group.tasks ?? [];
  const refuseAll = (message: string, reason: Parameters<typeof refuseTask>[2] = 'REASON_TASK_GROUP_INVALID') => {
    for (const task of given) refuseTask(scope, task, reason, message);
  };
  if (operation.id !== undefined) {
    refuseAll('operation ids are not for LAUNCH_GROUP');
    return;
  }
  const executor = preparedExecutor(group.executor, framework.id, role);
  if (isRejection(executor)) {
    refuseAll(executor.message);
    return;
  }
  const tasks: PreparedTask[] = [];
  for (const task of given) {
    const prepared = scope.preparation.prepare({ ...task, executor: task.executor ?? group.executor });
    if (isRejection(prepared)) {
      refuseAll(prepared.message);
      return;
    }
    tasks.push(prepared);
  }
  const { info } = framework;
  const forbidden = tasks
    .map((task) => rightsComplaint(context.approver, scope.caller, { info, task: task.info, role }))
    .find((complaint) => complaint !== undefined);
  if (forbidden !== undefined) {
    refuseAll(forbidden, 'REASON_TASK_GROUP_UNAUTHORIZED');
    return;
  }
  const complaint =
    groupComplaint(scope, tasks, executor) ?? tasks.map((task) => validateAgentSupport(scope, task.info)).find(Boolean);
  if (complaint !== undefined) {
    refuseAll(complaint);
    return;
  }
  const launch_executor = admitExecutor(scope, executor);
  for (const task of tasks) admitTask(scope, task);
  countOperation(framework, 'LAUNCH_GROUP');
  const infos = tasks.map(({ info }) => info);
  const run_tasks = { framework_info: framework.info, tasks: infos, executor, group: true, launch_executor };
  tellAgent(context, agent, { run_tasks });
}
