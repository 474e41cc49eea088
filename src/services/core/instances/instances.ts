/**
 * Instance transitions that the scheduler initiates: queue, place, stop, requeue and remove. Transitions caused by the
 * agent are in `status/status-updates.ts`.
 *
 * Invariants: an instance is stored before its ACCEPT is sent, and stored as "stopping" before its KILL. Readiness is
 * stored too. The record is deleted when the last task has terminated.
 */

import { shallowMerge } from '../../../base/merged.js';
import { describeLaunchStall, launchTimeoutMessage } from '../../api/messages/launch-timeout.js';
import { findCheckDelegatedToAgent } from '../../placement/task/check-targets.js';
import { formatInstanceId } from '../../records/instance-id.js';
import {
  type Instance,
  type InstancePhase,
  type InstancePlacement,
  liveTaskIds,
  taskIdOf,
} from '../../records/instances.js';
import type { Reservation } from '../../records/reservations.js';
import type { AppSpec } from '../../spec/app-spec.js';
import { effectiveKillGraceSeconds } from '../../spec/app-traits.js';
import { publishesBackends, withLastAddresses } from '../decisions/backends.js';
import { drainSecondsOf } from '../decisions/draining.js';
import { findAcknowledgingIngresses } from '../decisions/lost-ingresses.js';
import { marathonConditionOf } from '../events/condition.js';
import { recordLeaderEvent } from '../events/leader-events.js';
import { publishEvent, publishInstanceChange, publishStatusUpdate } from '../events/publish.js';
import { recordInstanceEvent } from '../events/record-events.js';
import { launchedSecretVersions } from '../model/pinned-versions.js';
import type { AppEntry } from '../state/app-entry.js';
import { instanceStatusOf } from '../state/instance-index.js';
import type { ServicesContext } from '../step/context.js';
import { takeInheritedStreak, withKillForFailure } from './failure-streaks.js';
import { endProbes } from './probes.js';
import { unusedTaskNumber } from './task-numbers.js';

const LAUNCH_PHASES: ReadonlySet<InstancePhase> = new Set(['placed', 'starting', 'running']);
const NO_RESULTS: Instance['health'] = [];

function affectsReconciler(before: Instance, after: Instance): boolean {
  if (before.configId !== after.configId || before.finished !== after.finished) return true;
  const status = instanceStatusOf(after);
  if (instanceStatusOf(before) !== status) return true;
  // The status 'leaving' covers ready, unready and unconfirmed instances.
  return status === 'leaving' && (before.isReady !== after.isReady || before.task !== after.task);
}

/** Replaces an instance record, publishes the resulting events, and marks the app for reconciliation if needed. */
export function put(context: ServicesContext, appEntry: AppEntry, given: Instance): Instance {
  const isBackend = appEntry.app.spec.hasMembers
    ? given.place !== undefined
    : given.isReady && publishesBackends(appEntry.app.spec);
  const instance = isBackend ? withLastAddresses(context.state, appEntry.appOf(given.configId)?.spec, given) : given;
  if (instance !== given) context.outbox.put({ kind: 'instance', instance });
  const before = appEntry.instances.get(instance.id);
  context.state.launching += launchingCount(instance) - launchingCount(before);
  appEntry.replace(instance);
  context.state.backendChanges.instanceChanged(before, instance);
  if (isRoutineLaunch(context, appEntry, before, instance)) context.reconcileInBatch(instance.appId);
  else if (before === undefined || affectsReconciler(before, instance) || (appEntry.slots?.dirty.size ?? 0) > 0)
    context.changed.add(instance.appId);
  // The reconciler starts and stops leader checks, and stops the leader last.
  const isLeaderChanged = before?.isLeader !== instance.isLeader;
  if (isLeaderChanged) context.outbox.put({ kind: 'instance', instance });
  if (
    appEntry.app.spec.leader &&
    (isLeaderChanged || before?.phase !== instance.phase || before.task !== instance.task)
  )
    context.changed.add(instance.appId);
  if (before === undefined || marathonConditionOf(before) !== marathonConditionOf(instance))
    publishInstanceChange(context, instance);
  // Store readiness. Otherwise load balancers would have no backends after a takeover until all were checked again.
  if (before !== undefined && before.isReady !== instance.isReady) {
    context.outbox.put({ kind: 'instance', instance });
    const { appId, id: instanceId, isReady } = instance;
    if (isReady) appEntry.unreadySince.delete(instanceId);
    else appEntry.unreadySince.set(instanceId, context.now.unixMs);
    publishEvent(context, 'instance_ready_changed_event', { appId, instanceId, isReady }, true);
  }
  return instance;
}

/**
 * Whether this change is ordinary launch progress, whose reconciliation can be batched. That requires an app with no
 * old or draining instances, and with enough queued instances for the next placement pass.
 */
function isRoutineLaunch(
  context: ServicesContext,
  { backlog, instanceIndex }: AppEntry,
  before: Instance | undefined,
  { configId, phase }: Instance,
): boolean {
  if (backlog.length === 0 || before?.hasBeenReady === true || !LAUNCH_PHASES.has(phase)) return false;
  const { leaving, waiting } = instanceIndex.of(configId);
  return (
    instanceIndex.configCount === 1 &&
    leaving.size === 0 &&
    waiting.size >= context.offerManager.instancesPerPass(context)
  );
}

/** Stores the addresses of the ready instances when an app gets its first route, which restarts none of them. */
export function storeBackendAddresses(context: ServicesContext, appEntry: AppEntry, before: AppSpec): void {
  if (publishesBackends(before) || !publishesBackends(appEntry.app.spec)) return;
  for (const instance of [...appEntry.instances.values()]) if (instance.isReady) put(context, appEntry, instance);
}

/** Returns 1 if the instance is launching (between ACCEPT and TASK_RUNNING), otherwise 0. */
function launchingCount(instance: Instance | undefined): number {
  return instance?.phase === 'placed' || instance?.phase === 'starting' ? 1 : 0;
}

/** Queues a new instance. With `reservation`, it reuses that reservation's instance id and volumes. */
export function queueInstance(
  context: ServicesContext,
  appEntry: AppEntry,
  configId: string,
  reservation?: Reservation,
  pinnedAgentId?: string,
): void {
  const { id: appId } = appEntry.app.spec;
  const isReplacement = appEntry.losses > 0 || undefined;
  if (appEntry.losses > 0) appEntry.losses--;
  appEntry.waits++;
  put(context, appEntry, {
    id: reservation?.instanceId ?? formatInstanceId(appId, context.options.uuid()),
    appId,
    incarnation:
      reservation === undefined
        ? 1
        : unusedTaskNumber(reservation.incarnation + 1, context.state.restoreRecord.restoredAt),
    configId,
    phase: 'waiting',
    phaseSince: context.now.unixMs,
    isReplacement,
    pinnedAgentId,
    failures: takeInheritedStreak(appEntry, configId),
    health: [],
    isReady: false,
  });
}

/** Marks an instance as placed on an agent, stores it, and starts its launch timeout. */
export function markInstancePlaced(
  context: ServicesContext,
  appEntry: AppEntry,
  waiting: Instance,
  place: InstancePlacement,
): void {
  const { id, appId, failures, incarnation, configId } = waiting;
  appEntry.quotaLimit = undefined;
  const phaseSince = context.now.unixMs;
  const app = appEntry.appOf(configId);
  const secretVersions = app && launchedSecretVersions(context.state.secrets, app);
  const hasDelegatedCheck = app !== undefined && findCheckDelegatedToAgent(app.spec, place) !== undefined;
  const placed = put(context, appEntry, {
    id,
    appId,
    incarnation,
    configId,
    phase: 'placed',
    phaseSince,
    place:
      !hasDelegatedCheck && !secretVersions
        ? place
        : shallowMerge(place, {
            ...(hasDelegatedCheck && { hasDelegatedCheck }),
            ...(secretVersions && { secretVersions }),
          }),
    failures,
    health: NO_RESULTS,
    isReady: false,
    // Initialize these fields here, because adding them in a later copy would be much slower and use more memory.
    task: undefined,
    readiness: undefined,
    hasBeenReady: undefined,
  });
  context.outbox.put({ kind: 'instance', instance: placed });
  startLaunchTimeout(context, appEntry, placed);
}

/** Starts or restarts the launch timeout. It also restarts with each connection to the master, because no update can arrive without one. */
export function startLaunchTimeout(
  context: ServicesContext,
  appEntry: AppEntry,
  { id }: Instance,
  waitMs = context.launchTimeoutMs,
): void {
  context.setInstanceTimer(id, waitMs, () => {
    const instance = appEntry.instances.get(id);
    if (instance === undefined) return;
    const leftMs = context.launchTimeoutMs - context.connectedForMs;
    if (leftMs >= 1) startLaunchTimeout(context, appEntry, instance, leftMs);
    else abandonLaunch(context, appEntry, instance);
  });
}

function abandonLaunch(context: ServicesContext, appEntry: AppEntry, instance: Instance): void {
  const { appId, place, task, configId } = instance;
  const taskId = taskIdOf(instance);
  context.outbox.log('warn', 'task launch timed out', { task_id: taskId });
  appEntry.launchBackoff.killedAsUnready(configId);
  appEntry.lastFailure = {
    appId,
    taskId,
    agentId: place?.agentId,
    host: place?.host ?? '',
    state: 'TASK_KILLED',
    message: launchTimeoutMessage(
      describeLaunchStall(context.launchTimeoutMs, task?.state === 'TASK_STARTING' ? task.message : undefined),
    ),
    version: configId,
    at: context.now.unixMs,
  };
  const { message } = appEntry.lastFailure;
  recordInstanceEvent(context, instance, 'killed', message);
  const failed = withKillForFailure(context, appEntry, instance, { code: 'launch-failed', taskId, message });
  stopInstance(context, appEntry, failed, 'immediate');
}

/**
 * What an instance waits for before its KILL.
 *
 * - `immediate`: nothing, because it is broken or must not run.
 * - `forced`: the drain time of an app with routes. This is for kills and deadlines.
 * - `graceful`: the acknowledgements of the connected ingresses, and then the drain time.
 * - `replacement`: the same, but an ingress that is lost before it acknowledges holds the instance.
 */
type StopMode = 'immediate' | 'forced' | 'graceful' | 'replacement';

/**
 * Stops an instance: marks it as not ready immediately, and kills it after the wait of `mode`. A waiting or unreachable
 * instance is removed without a KILL.
 */
export function stopInstance(context: ServicesContext, appEntry: AppEntry, instance: Instance, mode: StopMode): void {
  const isGraceful = mode === 'graceful' || mode === 'replacement';
  if (instance.phase === 'stopping') {
    if (!isGraceful && instance.awaitedIngresses !== undefined) endIngressWait(context, appEntry, instance);
    return;
  }
  if (instance.phase === 'waiting' || instance.phase === 'unreachable' || instance.phase === 'replaced') {
    removeInstance(context, appEntry, instance, 'Killed');
    return;
  }
  endProbes(context, instance);
  const mayBeRouted = instance.isReady || instance.hasBeenReady === true;
  const waits = isGraceful && mayBeRouted && findAcknowledgingIngresses(context.state, appEntry).length > 0;
  const awaitedIngresses = mode === 'replacement' && instance.isReady ? 'all' : 'connected';
  const phaseSince = context.now.unixMs;
  // Clear the health results, because many load balancers consider nothing else.
  const out = { isReady: false, health: [], isHealthy: undefined, ...(waits && ({ awaitedIngresses } as const)) };
  const stopping = put(context, appEntry, { ...instance, ...out, phase: 'stopping', phaseSince });
  context.outbox.put({ kind: 'instance', instance: stopping });
  // marathon-lb and Traefik reload after a status update, and the agent sends none until the task has terminated.
  for (const value of liveTaskIds(stopping))
    publishStatusUpdate(context, stopping, { task_id: { value }, state: 'TASK_KILLING' });
  const drains = isGraceful || (mode === 'forced' && appEntry.app.spec.routes !== undefined);
  if (waits) beginIngressWait(context, stopping);
  else if (drains && instance.phase === 'running') drainAndKill(context, appEntry, stopping);
  else killInstanceNow(context, appEntry, stopping);
}

/** Begins the wait of a stopping instance again after a takeover, because load balancers may not have learned of the stop. */
export function resumeStop(context: ServicesContext, appEntry: AppEntry, stopping: Instance): void {
  if (stopping.awaitedIngresses !== undefined) beginIngressWait(context, stopping);
  else context.setInstanceTimer(stopping.id, drainMsOf(appEntry), () => killInstanceNow(context, appEntry, stopping));
}

/** The reconciler ends the wait (`rollouts/ingress-blockers.ts`). */
function beginIngressWait({ changed, state }: ServicesContext, { appId, id }: Instance): void {
  state.ingressWaits.add(appId, id);
  changed.add(appId);
}

/** Begins the drain time, in which the proxies load the table and the open requests finish. */
export function endIngressWait(context: ServicesContext, appEntry: AppEntry, instance: Instance): void {
  const draining = put(context, appEntry, { ...instance, awaitedIngresses: undefined, phaseSince: context.now.unixMs });
  context.outbox.put({ kind: 'instance', instance: draining });
  context.changed.add(instance.appId);
  drainAndKill(context, appEntry, draining);
}

function drainAndKill(context: ServicesContext, appEntry: AppEntry, stopping: Instance): void {
  // No other member can take the leader's connections before it has stopped.
  const drainMs = stopping.isLeader === true ? 0 : drainMsOf(appEntry);
  if (drainMs > 0) context.setInstanceTimer(stopping.id, drainMs, () => killInstanceNow(context, appEntry, stopping));
  else killInstanceNow(context, appEntry, stopping);
}

export function drainMsOf({ app, older }: AppEntry): number {
  // A release may have moved the routes to another app just before the deletion.
  return app.isDeleting && (app.spec.routes ?? older[0]?.spec.routes) === undefined
    ? 0
    : drainSecondsOf(app.spec) * 1000;
}

export function killInstanceNow(context: ServicesContext, appEntry: AppEntry, instance: Instance): void {
  context.cancelInstanceTimer(instance.id);
  // Use the latest record: some containers of a pod may have exited while it drained.
  queueKills(context, appEntry, appEntry.instances.get(instance.id) ?? instance);
}

/** Queues a KILL for each live task of the instance. For pods, the agent applies each container's own grace period. */
export function queueKills(context: ServicesContext, appEntry: AppEntry, instance: Instance): void {
  const { spec } = appEntry.appOf(instance.configId) ?? appEntry.app;
  const own = spec.pod === undefined ? effectiveKillGraceSeconds(spec) : undefined;
  // Use the longer grace period, so that a deployment that raises it also applies it to the old tasks.
  const graceSeconds = own === undefined ? undefined : Math.max(own, appEntry.app.spec.taskKillGracePeriodSeconds ?? 0);
  for (const taskId of liveTaskIds(instance))
    context.kills.enqueue({ taskId, agentId: instance.place?.agentId, graceSeconds });
}

/** Removes an instance from memory and from the store. `condition` is its final Marathon condition. */
export function removeInstance(
  context: ServicesContext,
  appEntry: AppEntry,
  instance: Instance,
  condition: string,
): void {
  cleanUpTask(context, instance);
  context.state.launching -= launchingCount(appEntry.instances.get(instance.id));
  appEntry.remove(instance);
  context.state.backendChanges.appChanged(instance.appId);
  context.changed.add(instance.appId);
  if (wasStored(instance)) context.outbox.remove({ kind: 'instance', appId: instance.appId, id: instance.id });
  publishInstanceChange(context, instance, condition);
}

/**
 * Requeues an instance with the next incarnation after its task has terminated. A `finished` instance is requeued too,
 * but never launches again.
 */
export function requeueInstance(
  context: ServicesContext,
  appEntry: AppEntry,
  instance: Instance,
  notBefore: number | undefined,
): void {
  const { id, appId, incarnation, configId } = instance;
  cleanUpTask(context, instance);
  appEntry.waits++;
  const waiting = put(context, appEntry, {
    id,
    appId,
    incarnation: unusedTaskNumber(incarnation + 1, context.state.restoreRecord.restoredAt),
    configId,
    phase: 'waiting',
    phaseSince: context.now.unixMs,
    notBefore,
    isReplacement: notBefore === undefined || undefined,
    pinnedAgentId: appEntry.slots && instance.place?.agentId,
    finished: instance.finished,
    failures: instance.failures,
    health: [],
    isReady: false,
  });
  context.outbox.put({ kind: 'instance', instance: waiting });
}

/** Requeues a failed instance with a launch backoff, because an immediate retry would probably fail too. */
export function requeueWithBackoff(
  context: ServicesContext,
  appEntry: AppEntry,
  instance: Instance,
  spec: AppSpec,
): void {
  const { unixMs } = context.now;
  const waitMs = appEntry.launchBackoff.failed(
    instance.configId,
    spec,
    instance.place?.launchedAt ?? unixMs,
    context.now,
  );
  requeueInstance(context, appEntry, instance, unixMs + waitMs);
  context.after(waitMs, () => context.changed.add(instance.appId));
}

function cleanUpTask(context: ServicesContext, instance: Instance): void {
  context.cancelInstanceTimer(instance.id);
  for (const taskId of liveTaskIds(instance)) context.kills.ended(context, taskId);
  if (instance.place !== undefined)
    context.portCooldown.add(instance.place.agentId, instance.place.ports, context.now.monotonicMs);
  endProbes(context, instance);
  if (instance.isLeader) recordLeaderEvent(context, instance.appId, { cause: 'ended', members: [instance.id] });
}

function wasStored({ place, incarnation }: Instance): boolean {
  return place !== undefined || incarnation > 1;
}
