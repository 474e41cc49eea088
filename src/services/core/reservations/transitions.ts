/**
 * Lifecycle of a reservation: it is created with its instance's first task, survives task restarts, and is released
 * only at a user's request.
 *
 * Invariants: it is stored before its RESERVE is sent, and stored as "released" before its DESTROY. A reservation with
 * volumes is released only by `wipe`, by deleting its app or project, or by deleting it as an orphan.
 */

import { assertPresent } from '../../../base/assert.js';
import type * as mesos from '../../../wire/gen/mesos.js';
import type { DataVersion } from '../../../wire/volume-transfer.js';
import type { SchedulerAgent } from '../../placement/scheduler-agent.js';
import { formatInstanceId } from '../../records/instance-id.js';
import type { Instance, InstancePlacement } from '../../records/instances.js';
import { dataVersionOf, outlivesApp, type Reservation } from '../../records/reservations.js';
import { hostUsersOf } from '../../spec/app-traits.js';
import { isDeepEqual } from '../../spec/configuration.js';
import { stopInstance } from '../instances/instances.js';
import { hasCurrentData, holdsData, needsUnreserve } from '../state/reservation-states.js';
import type { ServicesContext } from '../step/context.js';
import { needsReservation } from './reservation-users.js';

/** How long a released reservation waits for an agent that has left the cluster. If the agent returns later, it is an orphan. */
const RELEASED_MS = 7 * 24 * 3_600_000;

export function loadReservation(context: ServicesContext, reservation: Reservation): void {
  const { state, volumes } = context;
  state.reservations.set(reservation);
  state.countRole(reservation.role, 1);
  volumes.invalidateDemand();
  // The app was removed in a multi-write step that was only partly stored.
  if (!state.apps.has(reservation.appId) && !outlivesApp(reservation)) releaseReservation(context, reservation);
}

export function putReservation(context: ServicesContext, reservation: Reservation): void {
  const { state, outbox, volumes } = context;
  const before = state.reservations.get(reservation.instanceId);
  if (before === undefined) state.countRole(reservation.role, 1);
  state.haveBackupInputsChanged ||= !isDeepEqual(before && backupInputsOf(before), backupInputsOf(reservation));
  state.reservations.set(reservation);
  outbox.put({ kind: 'reservation', reservation });
  if (reservation.state !== 'created') volumes.resizer.forget(context, reservation.instanceId);
  if (needsUnreserve(reservation) || reservation.releasedVolumes !== undefined || outlivesApp(reservation))
    volumes.invalidateDemand();
  touch(context, reservation);
}

/** Returns the fields of a reservation that backup jobs depend on. A task relaunch changes none of them. */
function backupInputsOf(reservation: Reservation): readonly unknown[] {
  const { appId, isKept, isSpare, lineage, place, role, state, unrestoredVolumes } = reservation;
  const content = [lineage, dataVersionOf(reservation).id, hasCurrentData(reservation), unrestoredVolumes];
  return [appId, role, state, isKept, isSpare, content, place.agentId, place.volumes];
}

export function deleteReservationRecord(context: ServicesContext, reservation: Reservation): void {
  const { state, outbox, volumes } = context;
  state.reservations.delete(reservation);
  state.haveBackupInputsChanged = true;
  state.countRole(reservation.role, -1);
  outbox.remove({ kind: 'reservation', id: reservation.instanceId });
  const { appId: name, hostUsers = [''], role } = reservation;
  const spec = state.apps.get(name)?.spec;
  if (reservation.state !== 'failed')
    context.recordDeletion({ kind: 'volume', name, role, users: spec?.role === role ? hostUsersOf(spec) : hostUsers });
  volumes.invalidateDemand();
  touch(context, reservation);
}

function touch({ state, changed }: ServicesContext, { appId }: Reservation): void {
  const appEntry = state.appEntry(appId);
  if (appEntry === undefined) return;
  appEntry.revision++;
  changed.add(appId);
}

/** Builds the record of a new reservation on the agent, to be created without launching a task. */
export function newReservation(
  { now, options, state }: ServicesContext,
  appId: string,
  role: string,
  { host, id: agentId, region, zone }: SchedulerAgent,
): Reservation {
  return {
    instanceId: formatInstanceId(appId, options.uuid()),
    appId,
    role,
    state: 'creating',
    restoreCount: state.restoreCount,
    createdAt: now.unixMs,
    incarnation: 0,
    place: { agentId, host, region, zone, values: {}, ports: [], launchedAt: now.unixMs },
  };
}

/** Creates or updates the reservation of a newly placed instance with persistent volumes. */
export function recordReservation(
  context: ServicesContext,
  { appId, id, incarnation, configId }: Instance,
  place: InstancePlacement,
): void {
  const app = context.state.appEntry(appId)?.appOf(configId);
  const { cpus, pod, role } = assertPresent(app, 'a placed instance must have a definition').spec;
  const known = context.state.reservations.get(id);
  const first = { instanceId: id, appId, role, state: 'creating', createdAt: context.now.unixMs } as const;
  const { restoreCount } = context.state;
  const placed = { ...(known ?? first), cpus: pod && cpus, incarnation, place, restoreCount };
  const data = holdsData(placed) ? nextVersionOf(context, placed) : undefined;
  const former = [
    ...(known?.formerVolumes ?? []),
    ...(known?.place.volumes ?? []).map((one) => one.containerPath),
  ].filter((name) => !place.volumes?.some(({ containerPath }) => containerPath === name));
  const formerVolumes = former.length > 0 ? former : undefined;
  const isBlank = known === undefined && data !== undefined ? true : known?.isBlank;
  putReservation(context, { ...placed, data, formerVolumes, isBlank, unrestoredVolumes: undefined });
  if (known === undefined) context.volumes.scheduleReconciliation(context);
}

/** Records that a task has started on the instance's volumes. */
export function recordUse(context: ServicesContext, instanceId: string): void {
  const reservation = context.state.reservations.get(instanceId);
  if (reservation?.isBlank) putReservation(context, { ...reservation, isBlank: undefined });
}

/** Raises the generation of each shared volume that a newly placed task can write. */
export function recordSharedWrites(context: ServicesContext, { resources = [] }: mesos.TaskInfo): void {
  const { mountableVolumes, reservations } = context.state;
  for (const { disk } of resources) {
    const volume = disk?.volume?.mode === 'RW' ? mountableVolumes.get(disk.persistence?.id ?? '') : undefined;
    const copy = volume === undefined ? undefined : reservations.currentCopyOf(volume);
    if (copy !== undefined) raiseGeneration(context, copy);
  }
}

/** Stores and returns the next version. Unlike `putReservation`, it starts no review of all volumes. */
export function raiseGeneration(context: ServicesContext, before: Reservation): DataVersion {
  const reservation = { ...before, data: nextVersionOf(context, before) };
  context.state.reservations.set(reservation);
  context.outbox.put({ kind: 'reservation', reservation });
  return reservation.data;
}

function nextVersionOf({ now }: ServicesContext, reservation: Reservation): DataVersion {
  const { generation, id } = dataVersionOf(reservation);
  return { id, generation: Math.max(generation + 1, Math.floor(now.unixMs)) };
}

/** Stores a failed, lost or released reservation and stops its instance. A replacement gets new volumes, unless these are awaited. */
export function abandonReservation(context: ServicesContext, reservation: Reservation): void {
  putReservation(context, reservation);
  const appEntry = context.state.appEntry(reservation.appId);
  const instance = appEntry?.instances.get(reservation.instanceId);
  if (appEntry !== undefined && instance !== undefined && needsReservation(instance, reservation))
    stopInstance(context, appEntry, instance, 0);
}

/** Marks a reservation as released. Its volumes are destroyed once no task uses them and their agent is connected. */
export function releaseReservation(context: ServicesContext, reservation: Reservation): void {
  const { state, until = context.now.unixMs + RELEASED_MS } = reservation;
  if (state !== 'released') abandonReservation(context, { ...reservation, state: 'released', until });
}

/**
 * Detaches an unused reservation from its app. Its volumes are retained, and its other resources are freed. A
 * reservation without volumes is released.
 */
export function keepReservation(context: ServicesContext, reservation: Reservation): void {
  const usedUntil = reservation.isSpare === true ? reservation.usedUntil : context.now.unixMs;
  context.volumes.resizer.forget(context, reservation.instanceId);
  if (!holdsData(reservation)) releaseReservation(context, reservation);
  else if (!needsUnreserve(reservation)) {
    const spec = context.state.apps.get(reservation.appId)?.spec;
    const kept = { isKept: true, isSpare: true, hostUsers: spec && hostUsersOf(spec), usedUntil } as const;
    putReservation(context, { ...reservation, ...kept, releasedVolumes: undefined });
  }
}
