/**
 * Coordinates rollouts with resizing. A resident instance stops before its replacement starts, so it keeps its old
 * configuration until its reservation is known to hold the new one.
 */

import { contentsUsedBy, fitsReservation, shortfallOf } from '../../placement/reservation-sizing.js';
import { agentSuitsProfile, resourceProfileOf } from '../../placement/resource-profile.js';
import type { Instance } from '../../records/instances.js';
import type { Reservation } from '../../records/reservations.js';
import { persistentVolumesOf } from '../../spec/app-traits.js';
import { volumeClassOf } from '../../spec/network-volumes.js';
import { put } from '../instances/instances.js';
import type { AppEntry } from '../state/app-entry.js';
import { isMovable } from '../state/network-groups.js';
import { sizingOf } from '../state/resize-plan.js';
import type { ServicesContext } from '../step/context.js';
import { isFallbackUnsafe } from './safe-fallback.js';

/**
 * Whether the instance runs an old configuration, and its reservation is not yet known to be large enough for the
 * current one.
 */
export function awaitsResize(context: ServicesContext, appEntry: AppEntry, instance: Instance): boolean {
  const reservation = context.state.reservations.get(instance.id);
  if (reservation === undefined || instance.configId === appEntry.app.lastConfigChangeAt) return false;
  const isHalted =
    instance.phase === 'waiting' ? hasFailingNewVolume(reservation) : awaitsStorage(context, appEntry, reservation);
  return isHalted || !mayReplace(context, appEntry, instance, reservation);
}

function hasFailingNewVolume({ networkVolumes = [] }: Reservation): boolean {
  return networkVolumes.some(({ epoch, failure }) => epoch === undefined && failure !== undefined);
}

/** Whether the current definition needs a move, or a network volume that is new or larger. `core/storage` then goes first. */
function awaitsStorage({ state }: ServicesContext, { app: { spec } }: AppEntry, reservation: Reservation): boolean {
  const isPending = persistentVolumesOf(spec).some(({ containerPath, persistent }) => {
    if (volumeClassOf(spec, containerPath) === undefined) return false;
    const { failure, provider, step } = reservation.networkVolumes?.find(({ name }) => name === containerPath) ?? {};
    return step !== 'held' || ((provider?.size ?? 0) < persistent.size && failure?.operation !== 'expand');
  });
  const agent = state.agents.get(reservation.place.agentId);
  const isExcluded = agent !== undefined && !agentSuitsProfile(resourceProfileOf(spec), agent, agent, state.region);
  return isPending || (isExcluded && isMovable(state, reservation));
}

function mayReplace(
  context: ServicesContext,
  appEntry: AppEntry,
  instance: Instance,
  reservation: Reservation,
): boolean {
  const { state, volumes } = context;
  const own = appEntry.appOf(instance.configId)?.spec;
  if (own === undefined) return true;
  const { spec } = appEntry.app;
  const used = sizingOf(appEntry, reservation, contentsUsedBy(own, reservation.place.ports));
  if (shortfallOf(spec, used) === undefined) return true;
  const entry = state.inventory.of(reservation);
  if (entry === undefined) return false;
  const sizing = sizingOf(appEntry, reservation, entry.contents);
  if (instance.phase === 'waiting' && !fitsReservation(own, sizing)) return true;
  if (state.resizes.get(instance.id)?.obstacle !== undefined) return false;
  return volumes.resizer.isSettled(context, reservation) && shortfallOf(spec, sizing) === undefined;
}

/**
 * Changes the configuration of waiting instances that cannot start on their reservation. An instance that was killed
 * while its resize is blocked returns to the previous configuration. An instance of a superseded configuration takes the
 * current one, so that no volume grows for a change that was withdrawn.
 */
export function reassignWaitingInstances(context: ServicesContext, appEntry: AppEntry): void {
  for (const configId of [...appEntry.instanceIndex.configIds()])
    for (const instance of [...appEntry.instanceIndex.of(configId).waiting.values()]) {
      const next = startableConfigIdOf(context, appEntry, instance);
      if (next === configId) continue;
      appEntry.waits++;
      put(context, appEntry, { ...instance, configId: next });
    }
}

function startableConfigIdOf(context: ServicesContext, appEntry: AppEntry, { id, configId }: Instance): string {
  const { state } = context;
  const { app, rollout } = appEntry;
  const reservation = state.reservations.get(id);
  const entry = reservation && state.inventory.of(reservation);
  if (reservation === undefined || entry === undefined) return configId;
  const sizing = sizingOf(appEntry, reservation, entry.contents);
  const fits = (candidate: string): boolean => {
    const spec = appEntry.appOf(candidate)?.spec;
    const isMounted = Object.keys(spec?.volumeClasses ?? {}).every((name) => entry.contents.volumes.has(name));
    return spec !== undefined && isMounted && fitsReservation(spec, sizing);
  };
  if (fits(configId)) return configId;
  const isHalted = rollout?.state === 'blocked' || rollout?.state === 'paused';
  const from = isFallbackUnsafe(context, appEntry) ? undefined : rollout?.from;
  if (configId !== app.lastConfigChangeAt) return isHalted ? (from ?? configId) : app.lastConfigChangeAt;
  const { failure, missing, obstacle } = state.resizes.get(id) ?? {};
  const isBlocked =
    obstacle !== undefined ||
    hasFailingNewVolume(reservation) ||
    ((missing ?? failure) !== undefined && shortfallOf(app.spec, sizing) !== undefined);
  const hadInstances = from !== undefined && Boolean(rollout?.instancesBefore);
  return isBlocked && hadInstances && fits(from) ? from : configId;
}
