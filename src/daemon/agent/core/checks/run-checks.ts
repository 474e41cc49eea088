/**
 * Schedules the checks and health checks of running tasks and reports their results. Runs of one check never overlap,
 * and they stop when the task is being killed. See docs/reference/protocol.md#checks-of-tasks.
 */

import type * as mesos from '../../../../wire/gen/mesos.js';
import { withSecretValues } from '../../../../wire/secret-references.js';
import { MAX_PENDING_CHECK_UPDATES, MIN_CHECK_INTERVAL_MS } from '../limits.js';
import { createTaskCheckState, type TaskCheckState } from '../model/task-checks.js';
import type { TaskRun } from '../model/task-run.js';
import type { CheckKind, TaskCheckResult } from '../protocol.js';
import { buildTaskContainerContext } from '../step/task-location.js';
import { buildCheckStatusInfo, isSameCheckStatus } from '../tasks/check-status.js';
import type { TaskContext } from '../tasks/context.js';
import { reportAmendedStatus } from '../tasks/report.js';
import { type HealthThresholds, resolveCheckTiming, resolveHealthThresholds } from './timing.js';

/** Whether a health check result is ignored, is reported or kills the task. */
interface HealthDecision {
  readonly checks: TaskCheckState;
  /** The health to report to the scheduler. Undefined if no update is needed. */
  readonly healthy?: boolean | undefined;
  readonly kill: boolean;
}

const KINDS: readonly CheckKind[] = ['check', 'health'];

/** Starts the checks of a task that began running or was recovered after an agent restart. */
export function startChecks(context: TaskContext, task: TaskRun): void {
  if (KINDS.every((kind) => resolveCheckTiming(checksOf(task), kind) === undefined)) return;
  const { now, options, out } = context;
  const isRecovered = task.checks !== undefined;
  task.checks ??= createTaskCheckState(now.unixMs);
  out.saveTask(task, 'process');
  const elapsedMs = Math.max(0, now.unixMs - task.checks.sinceMs);
  task.checkedSinceMs = now.monotonicMs - elapsedMs;
  for (const kind of KINDS) {
    const timing = resolveCheckTiming(checksOf(task), kind);
    if (timing === undefined) continue;
    // Add jitter so that recovered tasks are not all checked at once.
    const spreadMs = isRecovered ? options.random.next() * timing.intervalMs : 0;
    arm(context, task, kind, Math.max(timing.delayMs - elapsedMs, spreadMs));
  }
}

export function stopChecks({ timers }: TaskContext, task: TaskRun): void {
  for (const kind of KINDS) timers.cancel(task.checkTimers[kind]);
}

export function onCheckDue(context: TaskContext, task: TaskRun, kind: CheckKind): void {
  const { out, state } = context;
  const timing = resolveCheckTiming(checksOf(task), kind);
  const framework = state.frameworks.get(task.frameworkId);
  if (timing === undefined || framework === undefined || !isChecked(task)) return;
  const location = buildTaskContainerContext(context, framework, task);
  out.emit({
    type: 'now',
    kind: 'check',
    check: {
      ...location,
      task: { ...location.task, ...withSecretValues(checksOf(task), task.container.secrets) },
      kind,
      timeoutMs: timing.timeoutMs,
    },
  });
}

/** Applies a check result and returns whether the task must be killed. Late results are ignored. */
export function applyCheckResult(
  context: TaskContext,
  task: TaskRun,
  kind: CheckKind,
  result: TaskCheckResult,
): boolean {
  const timing = resolveCheckTiming(checksOf(task), kind);
  if (timing === undefined || !isChecked(task)) return false;
  const isFailingHealth = kind === 'health' && (result.kind === 'unavailable' || !isHealthy(result));
  arm(context, task, kind, (isFailingHealth ? startIntervalMs(context, task) : undefined) ?? timing.intervalMs);
  if (result.kind === 'unavailable') {
    context.out.log('info', 'failed to run task check', { taskId: task.taskId, kind, reason: result.message });
    return false;
  }
  if (kind === 'health') return evaluateHealth(context, task, result);
  reportCheckStatus(context, task, result);
  return false;
}

/** Returns the task's checks, including the HEALTHCHECK of its image. */
function checksOf({ image, info }: TaskRun): Pick<mesos.TaskInfo, 'check' | 'health_check'> {
  return { check: info.check, health_check: info.health_check ?? image?.health_check };
}

/** Returns the shorter interval of an image's HEALTHCHECK while the task starts, and otherwise undefined. */
function startIntervalMs({ now }: TaskContext, { checkedSinceMs, checks, image }: TaskRun): number | undefined {
  if (image?.health_check === undefined || checks?.hasBeenHealthy === true) return undefined;
  const isStarting = now.monotonicMs - checkedSinceMs <= resolveHealthThresholds(image.health_check).graceMs;
  return isStarting ? Math.max(MIN_CHECK_INTERVAL_MS, 1000 * (image.start_interval_seconds ?? 0)) : undefined;
}

function isChecked({ container }: TaskRun): boolean {
  return container.phase === 'running' && container.kill === undefined;
}

/** Reports the check status if it changed. A check that never produced a result causes no update. */
function reportCheckStatus(context: TaskContext, task: TaskRun, result: TaskCheckResult): void {
  const { check } = task.info;
  if (check === undefined) return;
  const status = buildCheckStatusInfo(check, result);
  if (isSameCheckStatus(task.statuses.at(-1)?.check_status, status)) return;
  sendCheckUpdate(context, task, { reason: 'REASON_TASK_CHECK_STATUS_UPDATED', check_status: status });
}

function evaluateHealth(context: TaskContext, task: TaskRun, result: TaskCheckResult): boolean {
  const { checks } = task;
  const info = checksOf(task);
  if (checks === undefined || info.health_check === undefined) return false;
  const thresholds = resolveHealthThresholds(info.health_check);
  const { kill, ...decision } = isHealthy(result)
    ? evaluatePassedHealthCheck(checks, task.statuses.at(-1)?.healthy)
    : evaluateFailedHealthCheck(checks, thresholds, context.now.monotonicMs - task.checkedSinceMs);
  task.checks = decision.checks;
  const isSpared = thresholds.awaitsFirstSuccess && !checks.hasBeenHealthy;
  if (decision.healthy !== undefined)
    sendCheckUpdate(context, task, {
      reason: 'REASON_TASK_HEALTH_CHECK_STATUS_UPDATED',
      healthy: decision.healthy,
      message: decision.healthy
        ? undefined
        : failureText(
            decision.checks.failures,
            isSpared ? UNREACHABLE_THRESHOLD : thresholds.consecutiveFailures,
            result,
          ),
    });
  return kill;
}

/** Schedulers express "never kill" as the largest signed or unsigned 32-bit threshold. */
const UNREACHABLE_THRESHOLD = 2 ** 31 - 1;

/** Formats a failure message, such as `Health check failed (2 of 3): received HTTP status 503`. */
function failureText(failures: number, maxFailures: number, result: TaskCheckResult): string {
  const count =
    maxFailures >= UNREACHABLE_THRESHOLD ? `${failures} in a row` : `${failures} of ${Math.max(1, maxFailures)}`;
  return `Health check failed (${count}): ${describeCheckResult(result)}`;
}

/**
 * Sends a check update unless too many are unacknowledged, so that a disconnected scheduler cannot fill the disk. The
 * latest result is reported once the backlog shrinks.
 */
function sendCheckUpdate(context: TaskContext, task: TaskRun, update: Partial<mesos.TaskStatus>): void {
  const pending = context.streams.countOf(task.frameworkId, task.taskId);
  if (pending < MAX_PENDING_CHECK_UPDATES) reportAmendedStatus(context, task, update);
  else context.out.saveTask(task, 'process');
}

function arm({ now, timers }: TaskContext, task: TaskRun, kind: CheckKind, waitMs: number): void {
  timers.cancel(task.checkTimers[kind]);
  task.checkTimers[kind] = timers.arm(now.monotonicMs + Math.max(0, waitMs), { kind: 'check', task, check: kind });
}

function isHealthy(result: TaskCheckResult): boolean {
  switch (result.kind) {
    case 'exited':
      return result.exitCode === 0;
    case 'answered':
      return result.statusCode >= 200 && result.statusCode < 400;
    case 'connected':
      return result.succeeded;
    default:
      return false;
  }
}

/** Formats a check result, for example `received HTTP status 503`. */
function describeCheckResult(result: TaskCheckResult): string {
  switch (result.kind) {
    case 'exited':
      return `command exited with status ${result.exitCode}`;
    case 'answered':
      return `received HTTP status ${result.statusCode}`;
    case 'connected':
      return result.succeeded ? 'TCP connection succeeded' : `TCP connection failed: ${result.why ?? 'refused'}`;
    default:
      return result.message;
  }
}

/** Handles a passed check. `lastReported` is the health in the task's latest status. */
function evaluatePassedHealthCheck(checks: TaskCheckState, lastReported: boolean | undefined): HealthDecision {
  const healthy = lastReported === true ? undefined : true;
  return { checks: { ...checks, failures: 0, hasBeenHealthy: true }, healthy, kill: false };
}

/**
 * Handles a failed check. Every failure outside the grace period is reported. `elapsedMs` is the time since the task
 * started running.
 */
function evaluateFailedHealthCheck(
  checks: TaskCheckState,
  thresholds: HealthThresholds,
  elapsedMs: number,
): HealthDecision {
  const isStarting = !checks.hasBeenHealthy && thresholds.graceMs > 0 && elapsedMs <= thresholds.graceMs;
  if (isStarting) return { checks, kill: false };
  const failures = checks.failures + 1;
  const kill = failures >= thresholds.consecutiveFailures && (checks.hasBeenHealthy || !thresholds.awaitsFirstSuccess);
  return { checks: { ...checks, failures, killed: kill }, healthy: false, kill };
}
