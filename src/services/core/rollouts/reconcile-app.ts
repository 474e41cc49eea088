/**
 * Compares one app's desired and actual instances and decides what to launch and kill. Pure and stateless; once its
 * decision has been applied, another call returns nothing.
 *
 * Invariants: during a rollout, ready instances are killed only while `minimumHealthCapacity` of the desired count
 * stays ready. An instance with no status since a takeover is killed only if the desired count is zero.
 */

import type { App, Rollout } from '../../api/records/apps.js';
import type { Instance } from '../../api/records/instances.js';
import type { Reservation } from '../../api/records/reservations.js';
import type { AppSpec } from '../../spec/app-spec.js';
import { hasPersistentVolumes } from '../../spec/app-traits.js';
import type { KillReason, ReconcileDecision } from '../model.js';
import { countLive, type InstanceIndex, type InstanceStatus, type InstancesByStatus } from '../state/instance-index.js';
import { countRestarting, stopBeforeStart } from './stop-before-start.js';
import { chooseVictims, createAgeComparator, firstInstancesBy } from './victims.js';

export interface ReconcileInput {
  readonly app: App;
  readonly rollout?: Rollout | undefined;
  readonly instanceIndex: InstanceIndex;
  /** Ids of instances that must not be replaced yet. */
  readonly heldIds?: ReadonlySet<string> | undefined;
  /** The reservations by instance id. Set for an app with persistent volumes. */
  readonly reservations?: { get(instanceId: string): Reservation | undefined } | undefined;
}

/** Returns at most `limit` launches and `limit` kills. The next call returns the remainder. */
export function reconcileApp(input: ReconcileInput, limit = Number.POSITIVE_INFINITY): ReconcileDecision {
  const { app, instanceIndex } = input;
  if (app.isDeleting) return endAll(instanceIndex, 'deleted', limit);
  const { launch, end } = stopBeforeStart(app, instanceIndex, decide(input, limit));
  let left = limit;
  const within = launch.map(({ version, count }) => {
    const now = Math.min(left, count);
    left -= now;
    return { version, count: now };
  });
  return { launch: within, end: end.slice(0, limit) };
}

function decide(input: ReconcileInput, limit: number): ReconcileDecision {
  const { app, rollout, instanceIndex } = input;
  const abandoned = abandonedVersions(app, rollout, instanceIndex);
  const tally = tallyOf(app, instanceIndex, abandoned);
  const withdrawn = abandoned.flatMap((version) => unprovenOf(instanceIndex.of(version)));
  const ended = [...withdrawn.map((it) => ({ instance: it, why: 'rollout' as const })), ...endLeaving(app.spec, tally)];
  if (rollout !== undefined && isRolloutHeld(rollout)) {
    const surplus = endSurplus(app.spec, rollout, tally, limit);
    const unneeded = endUnneeded(app.spec, rollout, instanceIndex, tally, limit);
    const isFull = tally.latestLive + tally.oldLive >= maxRunningInstances(app.spec);
    const keepsCanaries = rollout.isPromoted === false && rollout.state !== 'blocked';
    const mayDisplace = isFull && unneeded.length === 0 && !keepsCanaries;
    for (const instance of mayDisplace ? displacedByRestore(app.spec, rollout, tally) : [])
      ended.push({ instance, why: 'rollout' });
    return { launch: refill(app.spec, rollout, tally), end: [...ended, ...surplus, ...unneeded] };
  }
  if (app.spec.instances === 0) return endAll(instanceIndex, 'surplus', limit);
  // Exclude old instances that are unreachable and already replaced.
  const oldTasks = tally.oldLive + count(tally.old, 'stopping') + count(tally.old, 'leaving');
  const isOnlyScaling = oldTasks === 0 && restoreOld(app.spec, rollout, tally, 1).length === 0;
  const { launch, end } = isOnlyScaling
    ? scale(app, tally, limit)
    : (scaleDownResidents(input, tally, limit) ?? replace(input, tally, limit));
  return { launch, end: [...ended, ...end] };
}

/**
 * Scales down an app with persistent volumes before its update continues. The choice decides which data stays in use, so
 * it goes by the age of the volumes, and not by how far the update has come. Returns undefined if there is no surplus.
 */
function scaleDownResidents(
  { app: { spec }, reservations }: ReconcileInput,
  { latest, latestLive, old, oldLive }: Tally,
  limit: number,
): ReconcileDecision | undefined {
  const all = [latest, ...old];
  const surplus = latestLive + oldLive - count(all, 'unconfirmed') - spec.instances;
  if (reservations === undefined || surplus <= 0) return undefined;
  const createdAt = ({ id, phaseSince }: Instance) => reservations.get(id)?.createdAt ?? phaseSince;
  const victims = chooseVictims(spec, all, Math.min(limit, surplus), createdAt);
  return { launch: [], end: victims.map((instance) => ({ instance, why: 'surplus' })) };
}

/** Whether the rollout is in its canary phase, in which a few new instances run in addition to all old ones. */
export function isCanaryPhase({ state, isPromoted }: Rollout): boolean {
  return state === 'awaiting' || (state === 'rolling' && isPromoted === false);
}

/**
 * Returns the minimum number of ready instances during a rollout. With persistent volumes, one instance may always
 * stop, because its replacement needs its volumes.
 */
export function minReadyInstances(spec: AppSpec): number {
  const minReady = Math.ceil(roundFloatError(spec.instances * spec.upgradeStrategy.minimumHealthCapacity));
  return hasPersistentVolumes(spec) ? Math.min(minReady, Math.max(0, spec.instances - 1)) : minReady;
}

/**
 * Returns the maximum number of instances during a rollout. It exceeds `maximumOverCapacity` by one if the rollout
 * could not progress otherwise.
 */
export function maxRunningInstances(spec: AppSpec): number {
  const limit = Math.floor(roundFloatError(spec.instances * (1 + spec.upgradeStrategy.maximumOverCapacity)));
  return Math.max(limit, minReadyInstances(spec) + 1);
}

/** Rounds away floating-point error, so that 10 x 1.1 is exactly 11. */
const roundFloatError = (value: number): number => Math.round(value * 1e9) / 1e9;

/** Instance counts of one app. `latest` has the current configuration, `old` any other. */
interface Tally {
  readonly latest: InstancesByStatus;
  readonly latestLive: number;
  readonly old: readonly InstancesByStatus[];
  readonly oldLive: number;
  readonly ready: number;
  readonly stopping: number;
  readonly leaving: readonly Instance[];
}

/**
 * Returns the configurations that interrupted updates left behind. Their unproven instances are ended, because they may never become ready and
 * would count towards the minimum in place of the healthy ones that `restoreOld` launches.
 */
function abandonedVersions(
  { spec }: App,
  rollout: Rollout | undefined,
  instanceIndex: InstanceIndex,
): readonly string[] {
  if (!canRestoreOld(spec, rollout) || rollout.isPromoted === false) return [];
  return [...instanceIndex.versions()].filter((version) => version !== rollout.from && version !== rollout.to);
}

function unreadyOf({ waiting, starting, unready }: InstancesByStatus): readonly Instance[] {
  return [...waiting.values(), ...starting.values(), ...unready.values()];
}

/**
 * Returns the unready instances that are waiting or have never been ready. One that has been ready may just be awaiting
 * its next check.
 */
function unprovenOf(byStatus: InstancesByStatus): readonly Instance[] {
  return unreadyOf(byStatus).filter(({ hasBeenReady, phase }) => phase === 'waiting' || hasBeenReady !== true);
}

/** Returns `byStatus` as it will be after the unproven instances are stopped. */
function withoutUnproven(byStatus: InstancesByStatus): InstancesByStatus {
  const [starting, unready, stopping] = [
    new Map(byStatus.starting),
    new Map(byStatus.unready),
    new Map(byStatus.stopping),
  ];
  for (const instance of unprovenOf(byStatus))
    if (starting.delete(instance.id) || unready.delete(instance.id))
      stopping.set(instance.id, { ...instance, isRetired: true });
  return { ...byStatus, waiting: new Map(), starting, unready, stopping };
}

function tallyOf({ lastConfigChangeAt }: App, instanceIndex: InstanceIndex, abandoned: readonly string[]): Tally {
  const latest = instanceIndex.of(lastConfigChangeAt);
  const old = [...instanceIndex.versions()]
    .filter((version) => version !== lastConfigChangeAt)
    .map((version) =>
      abandoned.includes(version) ? withoutUnproven(instanceIndex.of(version)) : instanceIndex.of(version),
    );
  const all = [latest, ...old];
  return {
    latest,
    latestLive: countLive(latest),
    old,
    oldLive: old.reduce((sum, byStatus) => sum + countLive(byStatus), 0),
    ready: count(all, 'ready'),
    stopping: count(all, 'stopping'),
    leaving: all.flatMap(({ leaving }) => [...leaving.values()]),
  };
}

function count(all: readonly InstancesByStatus[], status: InstanceStatus): number {
  return all.reduce((sum, byStatus) => sum + byStatus[status].size, 0);
}

function endAll(instanceIndex: InstanceIndex, why: KillReason, limit: number): ReconcileDecision {
  const end: ReconcileDecision['end'][number][] = [];
  for (const version of instanceIndex.versions()) {
    const { stopping: _, ...others } = instanceIndex.of(version);
    for (const instances of Object.values(others))
      for (const instance of instances.values()) {
        if (end.length >= limit) return { launch: [], end };
        end.push({ instance, why });
      }
  }
  return { launch: [], end };
}

function withoutIds(
  instances: ReadonlyMap<string, Instance>,
  ids: ReadonlySet<string> | undefined,
): ReadonlyMap<string, Instance> {
  return ids === undefined || ids.size === 0 ? instances : new Map([...instances].filter(([id]) => !ids.has(id)));
}

function launches(version: string, wanted: number): ReconcileDecision['launch'] {
  return wanted > 0 ? [{ version, count: wanted }] : [];
}

/** Scales to the desired count when all instances have the current configuration. */
function scale({ spec, lastConfigChangeAt }: App, { latest, latestLive }: Tally, limit: number): ReconcileDecision {
  const surplus = chooseVictims(spec, [latest], Math.min(limit, latestLive - latest.unconfirmed.size - spec.instances));
  return {
    launch: launches(lastConfigChangeAt, spec.instances - latestLive),
    end: surplus.map((instance) => ({ instance, why: 'surplus' })),
  };
}

/**
 * Performs a rolling update: launches new instances within the capacity limit, and kills old ones as new ones become
 * ready.
 */
function replace(
  { app: { spec, lastConfigChangeAt }, heldIds, rollout }: ReconcileInput,
  tally: Tally,
  limit: number,
): ReconcileDecision {
  const { latest, latestLive, ready, stopping } = tally;
  const minReady = minReadyInstances(spec);
  const old = (status: InstanceStatus, wanted: number): readonly Instance[] => {
    const groups = tally.old.map((byStatus) => withoutIds(byStatus[status], heldIds));
    return firstInstancesBy(groups, Math.min(limit, wanted), createAgeComparator('OLDEST_FIRST'));
  };

  // An old instance that exited unexpectedly restarts only if it is still needed.
  const waiting = count(tally.old, 'waiting');
  const oldRunning = tally.oldLive - waiting;
  const unneeded = Math.max(0, waiting - Math.max(0, minReady - latest.ready.size - oldRunning));
  // If unready old instances use all the capacity, stop one. Otherwise the update that fixes them could never start.
  const isIdle = latestLive === latest.ready.size && latestLive < spec.instances && latest.stopping.size === 0;
  const restarting = isIdle ? tally.old.reduce((sum, byStatus) => sum + countRestarting(byStatus), 0) : 0;
  const isStuck = isIdle && latestLive + tally.oldLive - unneeded + restarting >= maxRunningInstances(spec);
  const dropped = old('waiting', isStuck ? unneeded + 1 : unneeded);

  // Each ready new instance replaces an old one. Old instances that are not ready are killed first.
  const excess = oldRunning - count(tally.old, 'unconfirmed') - Math.max(0, spec.instances - latest.ready.size);
  const mustStopOne = isStuck && stopping === 0 && waiting === unneeded;
  const expendable = ready >= minReady ? limit : Math.max(excess, mustStopOne ? 1 : 0);
  const unreadyVictims: Instance[] = [];
  for (const status of ['unreachable', 'starting', 'unready'] as const)
    unreadyVictims.push(...old(status, expendable - unreadyVictims.length));
  const readyVictims = old('ready', ready - minReady);

  const surplus = chooseVictims(spec, [latest], Math.min(limit, latestLive - latest.unconfirmed.size - spec.instances));
  const idleSurplus = surplus.filter(({ isReady }) => !isReady);
  const running = latestLive - idleSurplus.length + tally.oldLive - dropped.length + stopping;
  const headroom = maxRunningInstances(spec) - running;
  // Unless a stopping task will free capacity, the next new instance has priority over restoring old ones.
  const restored = restoreOld(spec, rollout, tally, isIdle && stopping === restarting ? headroom - 1 : headroom);
  const left = headroom - (restored[0]?.count ?? 0);
  const displaced = headroom + stopping <= 0 && surplus.length === 0 ? displacedByRestore(spec, rollout, tally) : [];
  return {
    launch: [...restored, ...launches(lastConfigChangeAt, Math.min(spec.instances - latestLive, left))],
    end: [
      ...idleSurplus.map((instance) => ({ instance, why: 'surplus' as const })),
      ...[...dropped, ...displaced, ...unreadyVictims, ...readyVictims].map((instance) => ({
        instance,
        why: 'rollout' as const,
      })),
    ],
  };
}

/**
 * Returns the launches that replace lost or killed old instances while they are needed. They use the old configuration,
 * because the new one may never become ready.
 */
function restoreOld(
  spec: AppSpec,
  rollout: Rollout | undefined,
  tally: Tally,
  headroom: number,
): ReconcileDecision['launch'] {
  if (!canRestoreOld(spec, rollout)) return [];
  const missing = Math.min(minReadyInstances(spec), rollout.instancesBefore) - tally.latest.ready.size - tally.oldLive;
  return launches(rollout.from, Math.min(missing, headroom));
}

/**
 * Selects an unready new instance that gives its capacity to `restoreOld`. New instances can fill the capacity while an
 * update is cancelled. One unready new instance always stays, so that the update can still succeed.
 */
function displacedByRestore(spec: AppSpec, rollout: Rollout | undefined, tally: Tally): readonly Instance[] {
  const { starting, unready, waiting } = tally.latest;
  if (waiting.size + starting.size + unready.size < 2 || restoreOld(spec, rollout, tally, 1).length === 0) return [];
  if (waiting.size > 0) return firstInstancesBy([waiting], 1, createAgeComparator('YOUNGEST_FIRST'));
  const unproven = unprovenOf(tally.latest);
  return unproven.length < 2 ? [] : unproven.toSorted(createAgeComparator('YOUNGEST_FIRST')).slice(0, 1);
}

function canRestoreOld(spec: AppSpec, rollout: Rollout | undefined): rollout is Rollout & { readonly from: string } {
  if (rollout === undefined || !['blocked', 'rolling', 'paused'].includes(rollout.state)) return false;
  return rollout.from !== undefined && rollout.from !== rollout.to && !hasPersistentVolumes(spec);
}

/**
 * Selects instances to kill on agents entering maintenance. A ready one is killed only once the desired count is ready
 * without it.
 */
function endLeaving(spec: AppSpec, { leaving, ready }: Tally): ReconcileDecision['end'] {
  if (leaving.length === 0) return [];
  const serving = leaving.filter(({ isReady }) => isReady).sort(createAgeComparator('OLDEST_FIRST'));
  const idle = leaving.filter(({ isReady, phase, task }) => !isReady && !(phase === 'running' && task === undefined));
  const spare = Math.max(0, ready + serving.length - spec.instances);
  return [...idle, ...serving.slice(0, spare)].map((instance) => ({ instance, why: 'maintenance' }));
}

/** Whether the rollout is in a state in which it replaces no further instances. */
export function isRolloutHeld(rollout: Rollout): boolean {
  return isCanaryPhase(rollout) || ['blocked', 'paused', 'failed', 'cancelled'].includes(rollout.state);
}

/** Selects the surplus instances of a failed or cancelled rollout, which nothing else would kill. */
function endSurplus(
  spec: AppSpec,
  { state }: Rollout,
  { latest, latestLive, old, oldLive }: Tally,
  limit: number,
): ReconcileDecision['end'] {
  if (state !== 'failed' && state !== 'cancelled') return [];
  const all = [latest, ...old];
  const surplus = latestLive + oldLive - count(all, 'unconfirmed') - spec.instances;
  return chooseVictims(spec, all, Math.min(limit, surplus)).map((instance) => ({ instance, why: 'surplus' }));
}

/**
 * Selects instances to kill during a canary or pause: leftovers of an interrupted update, and those above a reduced
 * instance count.
 */
function endUnneeded(
  spec: AppSpec,
  rollout: Rollout,
  instanceIndex: InstanceIndex,
  tally: Tally,
  limit: number,
): ReconcileDecision['end'] {
  if (!isCanaryPhase(rollout) && rollout.state !== 'paused') return [];
  const { from = rollout.to, to, instancesBefore } = rollout;
  const abandoned = [...instanceIndex.versions()]
    .filter((it) => it !== from && it !== to)
    .map((it) => instanceIndex.of(it));
  const idle = abandoned.flatMap(unreadyOf);
  // A canary that returns from an unreachable agent may have been replaced. Only one of the two may start again.
  const extraCanaries = tally.latestLive - tally.latest.unconfirmed.size - countCanaries(spec);
  if (from !== to)
    idle.push(...firstInstancesBy([tally.latest.waiting], extraCanaries, createAgeComparator('OLDEST_FIRST')));
  if (idle.length > 0 && rollout.isPromoted === false) return idle.map((instance) => ({ instance, why: 'rollout' }));
  const canSpareAbandoned = count(abandoned, 'ready') > 0 && instanceIndex.of(from).ready.size >= instancesBefore;
  const oldSurplus = tally.oldLive - count(tally.old, 'unconfirmed') - instancesBefore;
  const latestSurplus = tally.latestLive - tally.latest.unconfirmed.size - spec.instances;
  let spare = tally.ready - minReadyInstances(spec);
  return [
    ...chooseVictims(spec, [tally.latest], Math.min(limit, latestSurplus)),
    ...chooseVictims(spec, canSpareAbandoned ? abandoned : tally.old, Math.min(limit, oldSurplus)),
  ]
    .filter(({ isReady }) => !isReady || spare-- > 0)
    .map((instance) => ({ instance, why: 'surplus' }));
}

function countCanaries({ instances, rollout }: AppSpec): number {
  return Math.min(rollout?.canary ?? 0, instances);
}

/** Replaces lost instances while a rollout is held, each with its own configuration. */
function refill(spec: AppSpec, rollout: Rollout, tally: Tally): ReconcileDecision['launch'] {
  const { from = rollout.to, to, instancesBefore, state } = rollout;
  const live = tally.latestLive + tally.oldLive;
  if (state === 'failed' || state === 'cancelled') return launches(to, spec.instances - live);
  // New instances that never become ready count as live, so the minimum can require more old ones than are missing.
  const restored = restoreOld(spec, rollout, tally, maxRunningInstances(spec) - live - tally.stopping)[0]?.count ?? 0;
  if (state === 'blocked') return launches(from, Math.max(instancesBefore - live, restored));
  if (rollout.isPromoted !== false) {
    // Cap old instances at their previous count. `endUnneeded` stops any excess immediately, which would cause a
    // relaunch loop.
    const allowed = from === to ? spec.instances : instancesBefore - tally.oldLive;
    return launches(from, Math.min(allowed, Math.max(spec.instances - live, restored)));
  }
  const canaries = rollout.pausedFrom === 'rolling' ? 0 : countCanaries(spec);
  return [...launches(from, instancesBefore - tally.oldLive), ...launches(to, canaries - tally.latestLive)];
}
