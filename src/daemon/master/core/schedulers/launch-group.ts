/**
 * Handles LAUNCH_GROUP, which launches a task group atomically under one executor. See docs/reference/protocol.md#task-groups.
 */

import { isRejection } from '../../../../base/rejection.js';
import type * as mesos from '../../../../wire/gen/mesos.js';
import { withPinnedClusterImage } from '../cluster-images.js';
import { sendToAgent } from '../events/agent.js';
import { countOperation } from '../metrics/framework-counts.js';
import { validateScopeLabel } from '../tasks/scope-members.js';
import { validateGroupLaunch } from '../validation/group.js';
import { type NormalizedTask, normalizeExecutor } from '../validation/normalization.js';
import type { AcceptCallContext } from './accept-scope.js';
import { validateAgentSupport } from './docker-semantics.js';
import { authorizeTask, recordExecutorIfNew, recordLaunchedTask, refuseForImages, refuseTask } from './launch.js';
import { validateCsiPlugins } from './launch-csi.js';
import { validateRateLimitLabels } from './launch-rate-limits.js';
import { resolveLaunchSecrets } from './launch-secrets.js';
import { teamOfLaunch, validateTeamPorts, withTeamDefaults, withTeamMemoryLimit } from './launch-teams.js';
import { withRequestedUser } from './requested-user.js';

export function launchGroup(scope: AcceptCallContext, operation: mesos.Offer_Operation): void {
  const { context, framework, agent, role } = scope;
  const group = operation.launch_group;
  if (group === undefined) return;
  const given = group.task_group.tasks ?? [];
  const refuseAll = (message: string, reason: mesos.TaskStatus_Reason = 'REASON_TASK_GROUP_INVALID') => {
    for (const task of given) refuseTask(scope, task, reason, message);
  };
  if (operation.id !== undefined) {
    refuseAll('LAUNCH_GROUP does not support operation ids');
    return;
  }
  const requested = withRequestedUser(scope, withTeamDefaults(scope, group.executor));
  const executor = normalizeExecutor(requested, framework.id, role);
  if (isRejection(executor)) {
    refuseAll(executor.message);
    return;
  }
  const tasks: NormalizedTask[] = [];
  for (const task of given) {
    const prepared = scope.normalizer.prepare(
      withRequestedUser(scope, {
        ...withTeamDefaults(scope, withPinnedClusterImage(scope, task), true),
        executor: task.executor ?? requested,
      }),
    );
    if (isRejection(prepared)) {
      refuseAll(prepared.message);
      return;
    }
    tasks.push(withTeamMemoryLimit(scope, prepared));
  }
  const forbidden = tasks.map(({ info }) => authorizeTask(scope, info)).find(Boolean);
  if (forbidden !== undefined) {
    refuseAll(forbidden, 'REASON_TASK_GROUP_UNAUTHORIZED');
    return;
  }
  const error =
    validateGroupLaunch(scope, tasks, executor) ??
    validateTeamPorts(scope, tasks, executor) ??
    validateCsiPlugins(scope, [executor, ...tasks.map(({ info }) => info)]) ??
    tasks.map(({ info }) => validateRateLimitLabels(agent, info, executor)).find(Boolean) ??
    tasks.map((task) => validateAgentSupport(scope, task.info) ?? validateScopeLabel(agent, task.info)).find(Boolean);
  if (error !== undefined) {
    refuseAll(error);
    return;
  }
  const infos = tasks.map(({ info }) => info);
  if (refuseForImages(scope, infos, 'REASON_TASK_GROUP_INVALID')) return;
  const secrets = resolveLaunchSecrets(scope, infos, executor);
  if (isRejection(secrets)) {
    refuseAll(secrets.message);
    return;
  }
  const launch_executor = recordExecutorIfNew(scope, executor);
  for (const task of tasks) recordLaunchedTask(scope, task);
  countOperation(framework, 'LAUNCH_GROUP');
  const run_tasks = {
    framework_info: framework.info,
    tasks: infos,
    executor,
    group: true,
    launch_executor,
    secrets,
    team: teamOfLaunch(scope),
  };
  sendToAgent(context, agent, { run_tasks });
}
