/**
 * Handles LAUNCH, treating each task independently. A valid task is recorded, deducted from the offers and sent to the
 * agent. An invalid one gets TASK_ERROR and consumes nothing. See src/wire/proto/DESIGN.md#task-validation.
 */

import { isRejection } from '../../../../base/rejection.js';
import type { ResourceEntry } from '../../../../offers/resources/resource-kind.js';
import { Resources } from '../../../../offers/resources/resources.js';
import { enforcedTimeLimitMs } from '../../../../wire/claims.js';
import type * as mesos from '../../../../wire/gen/mesos.js';
import { secretConsumerOf } from '../../../../wire/secret-references.js';
import { validateClusterImages, withPinnedClusterImage } from '../cluster-images.js';
import { listDriverVolumeUses } from '../driver-volumes.js';
import { sendToAgent } from '../events/agent.js';
import { sendStatusUpdate } from '../events/framework.js';
import { publishChange } from '../events/publish.js';
import { validateRunsOnly } from '../frameworks/runs-only.js';
import { countOperation } from '../metrics/framework-counts.js';
import { ExecutorRecord } from '../model/agent-allocation.js';
import type { FrameworkRecord } from '../model/framework.js';
import { isBorrower } from '../model/preemption-index.js';
import { createTaskFromInfo, TaskRecord } from '../model/task.js';
import type { Context } from '../step/context.js';
import { validateScopeLabel } from '../tasks/scope-members.js';
import { buildMasterTaskStatus, type MasterTaskStatusFields } from '../tasks/status.js';
import { addExecutor, addTaskWithoutAccounting } from '../tasks/tasks.js';
import { authorizeLaunch } from '../validation/authorization.js';
import type { NormalizedTask } from '../validation/normalization.js';
import { validateLaunch } from '../validation/task.js';
import type { AcceptCallContext } from './accept-scope.js';
import { validateAgentSupport, withDefaultHostUser } from './docker-semantics.js';
import { validateCsiPlugins } from './launch-csi.js';
import { validateRateLimitLabels } from './launch-rate-limits.js';
import { resolveLaunchSecrets } from './launch-secrets.js';
import {
  authorizeTeamPolicy,
  teamOfLaunch,
  validateTeamPorts,
  withTeamDefaults,
  withTeamMemoryLimit,
} from './launch-teams.js';
import { withRequestedUser } from './requested-user.js';

export function launchTasks(scope: AcceptCallContext, operation: mesos.Offer_Operation): void {
  const tasks = operation.launch?.task_infos ?? [];
  if (operation.id !== undefined) {
    for (const task of tasks) refuseTask(scope, task, 'REASON_TASK_INVALID', 'LAUNCH does not support operation ids');
    return;
  }
  const prepared = tasks.map((task) => {
    const completed = withDefaultHostUser(scope, withTeamDefaults(scope, withPinnedClusterImage(scope, task)));
    return scope.normalizer.prepare(withRequestedUser(scope, completed));
  });
  const invalid = prepared.find(isRejection);
  if (invalid !== undefined) {
    for (const task of tasks) refuseTask(scope, task, 'REASON_TASK_INVALID', invalid.message);
    return;
  }
  for (const task of prepared) if (!isRejection(task)) launchWithLoan(scope, withTeamMemoryLimit(scope, task));
}

/** Launches a task. A borrower uses lent resources first, which leaves the rest to the call's ordinary tasks. */
function launchWithLoan(scope: AcceptCallContext, task: NormalizedTask): void {
  const { agent, lent, remaining, used } = scope;
  const { info, resources } = task;
  const borrows =
    !lent.isEmpty &&
    isBorrower({ executorId: info.executor?.executor_id, labels: info.labels?.labels, resources }, agent);
  const launches = used.length;
  if (borrows) {
    scope.lent = lent.shrinkEach((entry) => {
      const [needed] = resources.filter(({ kind }) => kind.key === entry.kind.key).entries;
      return { ...entry, milli: Math.max(0, entry.milli - (needed?.milli ?? 0)) };
    });
    scope.remaining = remaining.add(lent.subtract(scope.lent));
  }
  launchTask(scope, task);
  if (borrows && used.length === launches) Object.assign(scope, { lent, remaining });
}

function launchTask(scope: AcceptCallContext, prepared: NormalizedTask): void {
  const { context, framework, agent } = scope;
  const task = prepared.info;
  const forbidden = authorizeTask(scope, task);
  if (forbidden !== undefined) {
    refuseTask(scope, task, 'REASON_TASK_UNAUTHORIZED', forbidden);
    return;
  }
  const error =
    validateLaunch(scope, prepared) ??
    validateAgentSupport(scope, task) ??
    validateCsiPlugins(scope, [secretConsumerOf(task, task.executor)]) ??
    validateScopeLabel(agent, task) ??
    validateRateLimitLabels(agent, task, task.executor) ??
    validateTeamPorts(scope, [prepared], task.executor);
  if (error !== undefined) {
    refuseTask(scope, task, 'REASON_TASK_INVALID', error);
    return;
  }
  if (refuseForImages(scope, [task], 'REASON_TASK_INVALID')) return;
  const { executor } = task;
  const secrets = resolveLaunchSecrets(scope, [task], executor);
  if (isRejection(secrets)) {
    refuseTask(scope, task, 'REASON_TASK_INVALID', secrets.message);
    return;
  }
  const launch_executor = executor !== undefined && recordExecutorIfNew(scope, executor);
  recordLaunchedTask(scope, prepared);
  countOperation(framework, 'LAUNCH');
  const run_tasks = {
    framework_info: framework.info,
    tasks: [task],
    executor,
    group: false,
    launch_executor,
    secrets,
    team: teamOfLaunch(scope),
  };
  sendToAgent(context, agent, { run_tasks });
}

export function authorizeTask(scope: AcceptCallContext, task: mesos.TaskInfo): string | undefined {
  const { caller, context, framework, role } = scope;
  return (
    validateRunsOnly(context, caller, role) ??
    authorizeTeamPolicy(scope, task) ??
    authorizeLaunch(context.approver, caller, { info: framework.info, task, role }) ??
    authorizeDriverVolumes(scope, task)
  );
}

function authorizeDriverVolumes(
  { caller, context, role }: AcceptCallContext,
  task: mesos.TaskInfo,
): string | undefined {
  if (caller.roles === undefined) return undefined;
  const uses = listDriverVolumeUses(role, task.container, task.executor?.container);
  return context.driverVolumes?.whyNotUse(uses, caller.roles);
}

/** Deducts the task's resources from the offers and records the task. `flushLaunchAccounting` accounts for its usage later. */
export function recordLaunchedTask(scope: AcceptCallContext, { info, resources }: NormalizedTask): void {
  const { context, framework, agent } = scope;
  const record = new TaskRecord(createTaskFromInfo(info, framework.wireId), resources, context.now.unixMs);
  consume(scope, resources);
  publishChange(context, { type: 'launch-validated', framework });
  addTaskWithoutAccounting(context, framework, agent, record, 'launched');
  scope.used.push(resources);
  const limitMs = enforcedTimeLimitMs(info);
  if (limitMs !== undefined) context.state.preemption.deadlines.set(record, context.now.unixMs + limitMs);
}

/**
 * Deducts the executor's resources and records it, unless it is already running. Returns whether the agent must start
 * it.
 */
export function recordExecutorIfNew(scope: AcceptCallContext, info: mesos.ExecutorInfo): boolean {
  const { context, framework, agent } = scope;
  const running = agent.allocations.get(framework.id)?.executors.get(info.executor_id.value);
  // A new task group keeps the default executor of preempted groups alive.
  if (running !== undefined && info.command === undefined) context.state.preemption.terminating.delete(running);
  if (running !== undefined) return false;
  const record = new ExecutorRecord(framework.id, agent.id, info, Resources.of(info.resources ?? []));
  consume(scope, record.resources);
  addExecutor(context, framework, agent, record);
  return true;
}

/**
 * Deducts resources from the offers. A shared volume is offered once, so further uses are allocated on top of the
 * offer.
 */
function consume(scope: AcceptCallContext, resources: Resources): void {
  if (resources.isEmpty) return;
  const { context, framework, agent, remaining } = scope;
  const extra = resources.hasShared ? sharedBeyond(remaining, resources) : Resources.empty;
  const paid = extra.isEmpty ? resources : resources.subtract(extra);
  scope.remaining = remaining.subtract(paid);
  if (!paid.isEmpty) scope.paid.push(paid);
  if (!extra.isEmpty) context.allocator.addAllocated(framework.id, agent.id, extra);
}

function sharedBeyond(remaining: Resources, resources: Resources): Resources {
  return resources.shared().filter((entry) => !holds(remaining, entry));
}

function holds(remaining: Resources, { kind, count, allocationRole }: ResourceEntry): boolean {
  return remaining.entries.some(
    (held) => held.kind.key === kind.key && held.allocationRole === allocationRole && held.count >= count,
  );
}

/** Rejects a launch through the framework's own fault, unlike one whose offer has just been rescinded. */
export function refuseTask(
  { agent, context, framework, role }: AcceptCallContext,
  task: mesos.TaskInfo,
  reason: mesos.TaskStatus_Reason,
  message: string,
  cause?: MasterTaskStatusFields['cause'],
): void {
  refuseLaunch(context, framework, task, { state: 'TASK_ERROR', reason, message, cause });
  const ids = { agentId: agent.id, frameworkId: framework.id, taskId: task.task_id.value };
  context.taskEvidence.onRefusal({ ...ids, message, name: task.name, refused: 'launch', role }, context.now.unixMs);
}

/**
 * Rejects all `tasks` if any of them cannot use its image from the masters' store. Returns true if they were rejected.
 */
export function refuseForImages(
  scope: AcceptCallContext,
  tasks: readonly mesos.TaskInfo[],
  reason: mesos.TaskStatus_Reason,
): boolean {
  const message = tasks.map((task) => validateClusterImages(scope, task)).find(Boolean);
  if (message === undefined) return false;
  for (const task of tasks) refuseTask(scope, task, reason, message, 'image');
  return true;
}

/** Rejects a launch with a status update, without creating a task record. */
export function refuseLaunch(
  context: Context,
  framework: FrameworkRecord,
  { task_id, agent_id, executor }: mesos.TaskInfo,
  why: Pick<MasterTaskStatusFields, 'state' | 'reason' | 'message' | 'cause'>,
): void {
  const ids = { taskId: task_id.value, agentId: agent_id.value, executorId: executor?.executor_id };
  const status = buildMasterTaskStatus(context, { ...ids, ...why });
  framework.refusedLaunches++;
  publishChange(context, { type: 'launch-validated', framework, refusal: status });
  framework.calls.refuse('TASK', task_id.value, why.message ?? '');
  sendStatusUpdate(context, framework, status);
}
