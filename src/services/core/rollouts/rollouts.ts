/**
 * State machine of a rollout, from "blocked" to one of four terminal states. This module decides when it advances;
 * `phaseOf` decides what each state means for instances.
 *
 * A rollback is never rolled back: if it fails, the rollout has failed.
 */

import { isUnlimitedGrace, UNLIMITED_START_PERIOD } from '../../../wire/health-grace.js';
import { formatFailedCheckCause } from '../../api/messages/failed-check.js';
import { LOOP_FAILURES } from '../../diagnosis/failure-streak.js';
import { findLastHealthyVersion } from '../../records/app-versions.js';
import type { App, ChangeFailure, Rollout, RolloutState } from '../../records/apps.js';
import { type Instance, taskIdOf } from '../../records/instances.js';
import type { AppSpec } from '../../spec/app-spec.js';
import { effectiveRolloutPolicy } from '../../spec/app-traits.js';
import { toRollbackSpec } from '../../spec/completion/rollback-spec.js';
import { isDeepEqual } from '../../spec/configuration.js';
import { formatRoute } from '../../spec/network/routes.js';
import { setCurrentAppVersion, storeApp } from '../apps/history.js';
import { canaryCountOf, isCanaryPhase } from '../decisions/phases.js';
import { isRestoredExceptForAgents } from '../decisions/restart-blockers.js';
import { publishRolloutChange } from '../events/publish.js';
import { recordRolloutChange } from '../events/record-events.js';
import { removeInstance } from '../instances/instances.js';
import { inheritSecretState } from '../model/pinned-versions.js';
import { findReleaseOf, isBeingReleased } from '../model/releases.js';
import type { AppEntry } from '../state/app-entry.js';
import type { InstancesByStatus } from '../state/instance-index.js';
import { countLive } from '../state/instance-index.js';
import type { ServicesContext } from '../step/context.js';
import { findClassChange } from '../validation/resident-changes.js';
import { awaitCanaryRequests, checkRequests, requestFailureOf } from './check-requests.js';
import { findCrashLoopRollback } from './crash-loops.js';
import { advanceStabilityPeriod } from './stability.js';

/** The cause of a rollout that the scheduler has failed or an operator has aborted. */
type RolloutFailure = ChangeFailure & { readonly reason: string };

const TERMINAL_STATES: ReadonlySet<RolloutState> = new Set<RolloutState>(['done', 'failed', 'returned', 'cancelled']);
/** Default deadline for a new instance to pass a check that never kills tasks. Matches the Kubernetes default. */
const CHECK_DEADLINE_SECONDS = 600;
/** Default deadline for an `instances: all` update that cannot continue. It is short, because an agent may have no instance meanwhile. */
const BLOCKED_DEADLINE_SECONDS = 30;

export function hasRolloutEnded({ state }: Rollout): boolean {
  return TERMINAL_STATES.has(state);
}

/**
 * Whether the rollout stopped before completion and needs operator action. A blocked rollout has a `reason` if its
 * deployment failed.
 */
export function isRolloutHalted({ state, reason }: Rollout): boolean {
  return state === 'failed' || state === 'cancelled' || (state === 'blocked' && reason !== undefined);
}

/**
 * Updates the rollout and stores it with its app. A successful rollout is deleted; any other outcome stays visible
 * until the next change.
 */
export function setRollout(context: ServicesContext, appEntry: AppEntry, rollout: Rollout): void {
  recordRolloutChange(context, appEntry, appEntry.rollout, rollout);
  appEntry.rollout = rollout.state === 'done' ? undefined : rollout;
  // Clear the failure streak, so that failures during a successful rollout cannot trigger a rollback later.
  if (rollout.state === 'done') appEntry.lastStreak = undefined;
  appEntry.progress.reset();
  appEntry.revision++;
  context.changed.add(rollout.appId);
  storeApp(context, appEntry);
  if (hasRolloutEnded(rollout)) context.endedRollouts.push(rollout);
  publishRolloutChange(context, rollout);
}

/** Resets the app's failure state, so that earlier failures neither delay its tasks nor count against its rollout. */
export function forgetFailures(appEntry: AppEntry): void {
  appEntry.launchBackoff.reset();
  appEntry.lastStreak = undefined;
  appEntry.killedForFailure = [];
}

/**
 * Starts a blocked rollout when its deployment step begins. Permanently failed instances are replaced, because the
 * rollout could otherwise never finish.
 */
export function beginRollout(context: ServicesContext, appEntry: AppEntry, rollout: Rollout): void {
  for (const instance of failedInstancesOf(appEntry)) removeInstance(context, appEntry, instance, 'Failed');
  forgetFailures(appEntry);
  appEntry.quotaLimit = undefined;
  const state = rollout.pausedFrom === undefined ? 'rolling' : 'paused';
  setRollout(context, appEntry, { ...rollout, state, progressAt: context.now.unixMs });
}

/** Updates the rollout's state from its instances. Called after each reconciliation of the app. */
export function advanceRollout(context: ServicesContext, appEntry: AppEntry): void {
  checkRequests(context, appEntry);
  advanceStabilityPeriod(context, appEntry, isAllReady(appEntry));
  if (rollBackCrashLoop(context, appEntry)) return;
  const { rollout } = appEntry;
  if (rollout === undefined) rollBackIfUnstable(context, appEntry);
  if (rollout === undefined || hasRolloutEnded(rollout)) return;
  if (failForRequests(context, appEntry, rollout)) return;
  if (rollout.state !== 'rolling' && rollout.state !== 'returning') return;
  const latest = appEntry.instanceIndex.of(rollout.to);
  const ready = latest.ready.size;
  if (appEntry.progress.noteReady(ready)) appEntry.rollout = { ...rollout, progressAt: context.now.unixMs };
  if (isCanaryPhase(rollout)) {
    if (ready >= canaryCountOf(appEntry.app.spec)) {
      endCanaryPhase(context, appEntry, rollout);
      return;
    }
  } else if (isComplete(appEntry, rollout) || isRollbackComplete(context, appEntry, rollout)) {
    setRollout(context, appEntry, { ...rollout, state: rollout.state === 'returning' ? 'returned' : 'done' });
    return;
  }
  watchDeadline(context, appEntry);
}

/**
 * Whether all desired instances of the current configuration are ready. Old instances may still be stopping. Canaries
 * qualify only once promoted.
 */
function isAllReady({ app, instanceIndex, rollout, slots }: AppEntry): boolean {
  if (slots !== undefined) return slots.isUpToDate && slots.byState.ready.size > 0;
  const { instances } = app.spec;
  if (instances === 0 || instanceIndex.of(app.lastConfigChangeAt).ready.size < instances) return false;
  return rollout?.isPromoted !== false || (hasRolloutEnded(rollout) && [...instanceIndex.configIds()].length === 1);
}

function endCanaryPhase(context: ServicesContext, appEntry: AppEntry, rollout: Rollout): void {
  const progressAt = context.now.unixMs;
  if (appEntry.app.spec.rollout?.autoPromote !== true) setRollout(context, appEntry, { ...rollout, state: 'awaiting' });
  else if (!awaitCanaryRequests(context, appEntry))
    setRollout(context, appEntry, { ...rollout, isPromoted: true, progressAt });
}

/** Whether exactly the desired number of instances is ready and no others remain. */
function isComplete({ app, instanceIndex, slots }: AppEntry, { to }: Rollout): boolean {
  if (slots !== undefined) return slots.isUpToDate;
  for (const configId of instanceIndex.configIds()) {
    const byStatus = instanceIndex.of(configId);
    if (byStatus.stopping.size > 0) return false;
    if (configId !== to && countLive(byStatus) + byStatus.leaving.size > 0) return false;
  }
  const latest = instanceIndex.of(to);
  return latest.ready.size === app.spec.instances && countLive(latest) === app.spec.instances;
}

/** Whether the rollout is a rollback, of the app or of its release, that lacks only instances on unavailable agents. */
function isRollbackComplete({ state }: ServicesContext, { app }: AppEntry, rollout: Rollout): boolean {
  const isRollback = rollout.state === 'returning' || findReleaseOf(state, app)?.state === 'rolling-back';
  return isRollback && isRestoredExceptForAgents(state, app);
}

/* ---------------------------------------------------------------- what goes wrong */

/** Applies `on_failure` to a rollout whose version has failed its request check. Returns whether it did. */
function failForRequests(context: ServicesContext, appEntry: AppEntry, rollout: Rollout): boolean {
  const { app } = appEntry;
  const failure = requestFailureOf(context.state, app);
  if (failure === undefined || (rollout.state !== 'rolling' && rollout.state !== 'awaiting')) return false;
  if (effectiveRolloutPolicy(app.spec).onFailure === 'none' || isBeingReleased(context.state, app)) return false;
  fail(context, appEntry, rollout, failure);
  return true;
}

/** Applies `on_failure: rollback` to a version that keeps crashing or fails requests after its rollout, but within its stability period. */
function rollBackIfUnstable(context: ServicesContext, appEntry: AppEntry): void {
  const { app, currentStreak, older } = appEntry;
  if (app.isUnproven !== true || app.isDeleting) return;
  const final = findFinalFailure(appEntry) ?? requestFailureOf(context.state, app);
  if (final === undefined && (currentStreak?.count ?? 0) < LOOP_FAILURES) return;
  if (effectiveRolloutPolicy(app.spec).onFailure !== 'rollback' || findReleaseOf(context.state, app)) return;
  const failure = final ?? taskFailureOf(appEntry, `${currentStreak?.count} tasks failed within the stability period`);
  rollBackUnproven(context, appEntry, findLastHealthyVersion([app, ...older]), failure);
}

/** Performs the default rollback after a crash loop, or records what prevents it. Returns whether it began. */
function rollBackCrashLoop(context: ServicesContext, appEntry: AppEntry): boolean {
  const due = findCrashLoopRollback(context, appEntry);
  if (appEntry.rollbackBlocker !== due?.blocker) appEntry.revision++;
  appEntry.rollbackBlocker = due?.blocker;
  return due !== undefined && due.blocker === undefined && rollBackUnproven(context, appEntry, due.target, due.failure);
}

/** Rolls back to `target` during or after the rollout of the current version. Returns whether the rollback began. */
function rollBackUnproven(
  context: ServicesContext,
  appEntry: AppEntry,
  target: App | undefined,
  failure: RolloutFailure,
): boolean {
  const { lastConfigChangeAt: to, spec } = appEntry.app;
  // If the app's deployment has finished, the rollback gets a placeholder deployment id, and does not lock the app.
  const rollout: Rollout = appEntry.rollout ?? {
    appId: spec.id,
    deploymentId: context.state.lockOf(spec.id) ?? context.options.uuid(),
    to,
    instancesBefore: spec.instances,
    state: 'rolling',
    progressAt: context.now.unixMs,
  };
  if (!beginRollback(context, appEntry, { ...rollout, from: target?.lastConfigChangeAt }, failure)) return false;
  context.outbox.log('warn', 'rolling back a version that is not stable', { app: spec.id, reason: failure.reason });
  return true;
}

/** Returns the instances of the current configuration that have failed and will not restart (`restart: never`). */
function failedInstancesOf({ app, instanceIndex }: AppEntry): readonly Instance[] {
  if (app.spec.restart !== 'never') return [];
  return [...instanceIndex.of(app.lastConfigChangeAt).unready.values()].filter(({ finished }) => finished);
}

/** Returns the failure of an instance that will not restart, if any. A single such failure fails the rollout. */
function findFinalFailure(appEntry: AppEntry): RolloutFailure | undefined {
  const failures = failedInstancesOf(appEntry)[0]?.failures;
  const reason = 'a task failed, and the restart policy is "never"';
  return failures && { code: failures.code, reason, message: failures.message, taskId: failures.taskId };
}

function taskFailureOf({ currentStreak }: AppEntry, reason: string): RolloutFailure {
  const { code = 'crash-loop', message, taskId } = currentStreak ?? {};
  return { code, reason, message, taskId };
}

/**
 * Builds the failure for a missed rollout deadline. Reports the crash loop if there is one, otherwise
 * `deadline-exceeded` with an unready task or the last failed task.
 */
function deadlineFailureOf(appEntry: AppEntry, { unready }: InstancesByStatus, reason: string): RolloutFailure {
  const failure = taskFailureOf(appEntry, reason);
  if ((appEntry.currentStreak?.count ?? 0) >= LOOP_FAILURES) return failure;
  const [instance] = unready.values();
  const task = instance && { taskId: taskIdOf(instance), message: formatFailedCheckCause(instance) ?? failure.message };
  return { ...failure, ...task, code: 'deadline-exceeded' };
}

function watchDeadline(context: ServicesContext, appEntry: AppEntry): void {
  const { rollout, app } = appEntry;
  const { deadlineSeconds, onFailure } = effectiveRolloutPolicy(app.spec);
  if (rollout === undefined || onFailure === 'none' || isBeingReleased(context.state, app)) return;
  if (context.state.secrets.findUnavailable(app.spec) !== undefined) {
    appEntry.progress.update(context.now.monotonicMs, false);
    return;
  }
  const final = findFinalFailure(appEntry);
  if (final !== undefined) {
    fail(context, appEntry, rollout, final);
    return;
  }
  const { failures, unhealthy, hasRun } = appEntry.launchBackoff.attemptsOf(rollout.to);
  if (!hasRun && failures >= LOOP_FAILURES) {
    fail(context, appEntry, rollout, taskFailureOf(appEntry, `${failures} tasks were started and none ever ran`));
    return;
  }
  const latest = appEntry.instanceIndex.of(rollout.to);
  const count = failures + unhealthy;
  if (deadlineSeconds === undefined && count >= LOOP_FAILURES && latest.ready.size === 0) {
    fail(context, appEntry, rollout, taskFailureOf(appEntry, `${count} tasks failed and none is ready`));
    return;
  }
  const blocker = appEntry.slots?.blocker;
  const seconds = deadlineSeconds ?? (blocker === undefined ? checkDeadlineOf(app.spec) : BLOCKED_DEADLINE_SECONDS);
  if (seconds === undefined) return;
  const isWaiting =
    deadlineSeconds === undefined ? latest.unready.size > 0 : isWaitingForNewInstances(appEntry, rollout);
  const isRunning = context.state.framework.isConnected && (isWaiting || blocker !== undefined);
  const leftMs = Math.floor(seconds * 1000 - appEntry.progress.update(context.now.monotonicMs, isRunning));
  if (leftMs <= 0) {
    const reason = blocker ?? `nothing new was ready within ${seconds}s${readinessText(latest)}`;
    fail(context, appEntry, rollout, deadlineFailureOf(appEntry, latest, reason));
  } else if (isRunning) context.reconcileLater(appEntry, leftMs);
}

/**
 * Returns the rollout deadline, in seconds, for an app with a check that never kills new tasks, or undefined for other
 * apps. Such a check produces no task failures, so only a timeout can fail the rollout.
 */
function checkDeadlineOf({ container, healthChecks, readinessChecks, rollout }: AppSpec): number | undefined {
  const graces = healthChecks.map(({ gracePeriodSeconds }) => gracePeriodSeconds);
  const kills = healthChecks.every(({ maxConsecutiveFailures }) => maxConsecutiveFailures > 0);
  const isUnlimited =
    graces.some(isUnlimitedGrace) ||
    container?.docker?.parameters.some((one) => isDeepEqual(one, UNLIMITED_START_PERIOD));
  if (readinessChecks.length === 0 && kills && !isUnlimited) return undefined;
  const graceSeconds = Math.max(0, ...graces.filter((seconds) => !isUnlimitedGrace(seconds)));
  return CHECK_DEADLINE_SECONDS + graceSeconds + (rollout?.minHealthySeconds ?? 0);
}

/**
 * Formats the readiness check failure for the rollout's `reason`, which outlives the instances that a rollback removes.
 */
function readinessText({ unready }: InstancesByStatus): string {
  const cause = [...unready.values()].find(({ readiness }) => readiness?.cause !== undefined)?.readiness?.cause;
  return cause === undefined ? '' : `: the readiness check fails (${cause})`;
}

/**
 * Whether the rollout waits for a new instance. False if all are ready, or if the next may only be waiting for an old
 * task to exit or for reconciliation after a takeover.
 */
function isWaitingForNewInstances({ app, instanceIndex, slots }: AppEntry, { to }: Rollout): boolean {
  const latest = instanceIndex.of(to);
  if (slots !== undefined)
    return latest.starting.size + latest.unready.size + latest.waiting.size > slots.byState.full.size;
  if (latest.ready.size >= app.spec.instances) return false;
  if (latest.starting.size + latest.unready.size > 0) return true;
  const isEnding = (configId: string): boolean =>
    [...instanceIndex.of(configId).stopping.values()].some(({ isRetired }) => configId !== to || isRetired === true);
  return latest.unconfirmed.size === 0 && ![...instanceIndex.configIds()].some(isEnding);
}

function fail(context: ServicesContext, appEntry: AppEntry, rollout: Rollout, failure: RolloutFailure): void {
  const { appId, state } = rollout;
  const { reason } = failure;
  context.outbox.log('warn', 'rollout failed to make progress', { app: appId, state, reason });
  const { onFailure } = effectiveRolloutPolicy(appEntry.app.spec);
  if (state === 'returning') setRollout(context, appEntry, { ...rollout, state: 'failed', reason, failure });
  else if (onFailure === 'pause')
    setRollout(context, appEntry, { ...rollout, state: 'paused', pausedFrom: 'rolling', reason, failure });
  else if (findReleaseOf(context.state, appEntry.app) || !beginRollback(context, appEntry, rollout, failure))
    setRollout(context, appEntry, { ...rollout, state: 'failed', reason, failure });
}

/**
 * Rolls back to the previous configuration, keeping its remaining tasks. Returns false if there is none, if it would
 * change a volume's class, or if an automatic rollback, which has no `requester`, would risk a project's data.
 */
export function beginRollback(
  context: ServicesContext,
  appEntry: AppEntry,
  rollout: Rollout,
  cause: RolloutFailure,
  requester?: { readonly principal?: string | undefined },
): boolean {
  const { from, to } = rollout;
  const { reason } = cause;
  const before = from === undefined || from === to ? undefined : appEntry.appOf(from);
  if (before === undefined || from === undefined) return false;
  if (findClassChange(context.state, before.spec, appEntry.app.spec) !== undefined) return false;
  if (requester === undefined && context.findRollbackRisk(before) !== undefined) return false;
  const version = context.newVersion();
  const spec = context.state.routeOwners.withoutConflicts(toRollbackSpec(before.spec, appEntry.app.spec));
  const lost = (before.spec.routes ?? []).filter((route) => !spec.routes?.includes(route)).map(formatRoute);
  const note = lost.length === 0 ? '' : `; omitted routes that are no longer available: ${lost.join(', ')}`;
  const by = { principal: requester?.principal, message: `back from ${appEntry.app.version}: ${reason}${note}` };
  const app: App = {
    ...appEntry.app,
    spec,
    version,
    lastConfigChangeAt: from,
    isUnproven: before.isUnproven === true,
    imageDigests: before.imageDigests,
    ...inheritSecretState(context.state.versionsOf(rollout.appId), before, reason),
    by,
  };
  const progressAt = context.now.unixMs;
  // If the rollout had already failed before it was aborted, keep the original failure.
  const failure = { ...((rollout.reason && rollout.failure) || cause), isRolledBack: true } as const;
  forgetFailures(appEntry);
  const { pausedFrom: _, isPromoted: __, ...rest } = rollout;
  context.state.servicePorts.remove(appEntry.app.spec);
  context.state.servicePorts.add(app.spec);
  setCurrentAppVersion(context, app, failure);
  setRollout(context, appEntry, { ...rest, from: to, to: from, state: 'returning', progressAt, reason, failure });
  return true;
}
