/**
 * Protects data after a snapshot restore. A record from the snapshot may describe a copy whose data has moved since, so
 * it is unverified until a task is seen on it.
 *
 * Invariant: no task starts on an unverified reservation while agents are still returning, or while an agent has other
 * volumes of the app that may be newer.
 */

import { latestWriteOf, sortByLastWrite } from '../../records/copies.js';
import { appIdFromInstanceId } from '../../records/instance-id.js';
import {
  dataVersionOf,
  outlivesApp,
  type Reservation,
  type RestoreHold,
  type SeenCopy,
  sharedVolumeIn,
} from '../../records/reservations.js';
import { persistentVolumesOf } from '../../spec/app-traits.js';
import { isDeepEqual } from '../../spec/configuration.js';
import { projectNameOf } from '../../spec/project-spec.js';
import type { OrphanedReservation } from '../model/view.js';
import { requestNewOffers } from '../reservations/reservation-users.js';
import {
  deleteReservationRecord,
  raiseGeneration,
  releaseReservation,
  updateDetails,
} from '../reservations/transitions.js';
import { isProjectService } from '../state/projects.js';
import { listVolumesOf } from '../state/reservation-inventory.js';
import {
  hasCurrentData,
  hasOutdatedData,
  hasUnfinishedImport,
  holdsData,
  isReservationRetained,
  presenceOf,
  reservationUseOf,
} from '../state/reservation-states.js';
import type { ServicesContext } from '../step/context.js';
import { putFrameworkRecord } from './framework-record.js';
import { withAbsentSightings } from './record/sightings.js';

/**
 * How long to wait for agents to register after a snapshot restore. A fixed wait is needed, because the master does not
 * know the agents that joined after the snapshot.
 */
export const AGENT_RETURN_MS = 60_000;

/**
 * Marks a restored reservation as verified. Called for any live task of the instance, even one missing from the
 * snapshot, because a live task proves that the volumes are in use.
 */
export function verifyReservation(context: ServicesContext, instanceId: string): void {
  const { state, volumes } = context;
  const reservation = state.reservations.get(instanceId);
  if (
    reservation === undefined ||
    !state.restoreRecord.isUnverified(reservation) ||
    !isReservationRetained(reservation)
  )
    return;
  for (const { volume } of state.apps.get(reservation.appId)?.spec.sharedVolumes ?? []) {
    const copy = state.reservations.currentCopyOf(volume);
    const { agentId } = reservation.place;
    // The task does not show which copy it has mounted if its agent has two.
    const local = state.inventory.onAgent(agentId).filter((one) => appIdFromInstanceId(one.instanceId) === copy?.appId);
    if (copy?.place.agentId === agentId && local.length <= 1) verifyReservation(context, copy.instanceId);
  }
  // A task on a copy without current data means that the data moved here after the snapshot. A spare loses its record,
  // and becomes an orphan like any later copy. One on which an instance waits stays unverified, so that it competes too.
  if (hasCurrentData(reservation))
    updateDetails(context, withForgottenWrites(context, reservation), state.restoreRecord.toVerifiedFields());
  else if (reservationUseOf(reservation) !== 'active') deleteReservationRecord(context, reservation);
  volumes.invalidateDemand();
}

/** Whether agents may still be registering after a snapshot restore. */
export function areAgentsReturning({ connectedForMs, state }: ServicesContext): boolean {
  return (
    !state.hasAgentList ||
    connectedForMs < AGENT_RETURN_MS ||
    [...state.agents.values()].some(({ isRecovered }) => isRecovered)
  );
}

/** Updates the holds, and drops the records of copies that were deleted after the snapshot. */
export function reviewRestoredReservations(context: ServicesContext): void {
  const { state } = context;
  rememberOrphans(context);
  // Release missing reservations that held no data, so that their instances, which use only shared volumes, get new
  // ones.
  for (const one of [...state.reservations.all()])
    if (!holdsData(one) && state.isMissing(one)) releaseReservation(context, one);
  const unverified = [...state.reservations.all()]
    .filter((one) => state.restoreRecord.isUnverified(one))
    .map((one) => withForgottenWrites(context, one));
  if (unverified.length === 0 && state.restoreRecord.holds.size === 0) return;
  for (const one of unverified) if (isUnwanted(one) && state.isMissing(one)) deleteReservationRecord(context, one);
  const copies = [
    ...state
      .orphans()
      .filter((one) => isWholeCopy(one) && !one.isAbsent)
      .map((one) => ({ ...one, writtenAt: latestWriteOf(one.volumes) })),
    // An unfinished import may have finished since the snapshot, and a service may have moved back to an outdated copy.
    ...unverified
      .filter((one) => hasUnfinishedImport(one) || (hasOutdatedData(one) && isOfProject(context, one)))
      .filter(isReservationRetained)
      .flatMap((one) => state.inventory.of(one) ?? [])
      .map((one) => ({
        ...one,
        appId: appIdFromInstanceId(one.instanceId),
        volumes: listVolumesOf(one),
        writtenAt: latestWriteOf(listVolumesOf(one)),
      })),
  ];
  const isEarly = areAgentsReturning(context);
  const before = state.restoreRecord.holds;
  const holds = new Map<string, RestoreHold>();
  for (const reservation of unverified.filter((one) => isReservationRetained(one) && hasCurrentData(one))) {
    const { appId, instanceId, role } = reservation;
    const present = copies.filter((copy) => copy.appId === appId && copy.role === role);
    const otherCopies = trackOtherCopies(context, reservation, present).map((copy) => ({
      ...copy,
      paths: pathsOf(present.find((one) => one.instanceId === copy.instanceId)?.volumes),
    }));
    const spec = state.apps.get(appId)?.spec;
    const paths = pathsOf(spec && persistentVolumesOf(spec));
    if (isEarly || otherCopies.length > 0) holds.set(instanceId, { otherCopies, paths });
  }
  state.restoreRecord.holds = holds;
  for (const id of new Set([...before.keys(), ...holds.keys()])) {
    const appId = state.reservations.get(id)?.appId;
    if (appId === undefined || isDeepEqual(before.get(id), holds.get(id))) continue;
    state.haveBackupInputsChanged = true;
    requestNewOffers(context, appId);
  }
}

/**
 * Stores the orphans of projects, which may hold the only data that was written after the snapshot. If they were
 * forgotten with their agent, their services would start on empty volumes.
 */
function rememberOrphans(context: ServicesContext): void {
  const { state } = context;
  if (!state.restoreRecord.hasCountedRestore || state.framework.id === undefined) return;
  // The id decides, because the project may have been deleted, or be missing from the snapshot.
  const orphans = state
    .orphans()
    .filter((one) => isWholeCopy(one) && (sharedVolumeIn(one) ?? projectNameOf(one.appId)));
  const keysOf = (all: readonly OrphanedReservation[]) =>
    all.map((one) => `${one.agentId} ${one.instanceId} ${latestWriteOf(one.volumes)}`).sort();
  if (isDeepEqual(keysOf(orphans), keysOf(state.restoreRecord.orphans))) return;
  state.restoreRecord.orphans = orphans;
  putFrameworkRecord(context);
}

function pathsOf(volumes: readonly { readonly containerPath: string }[] = []): readonly string[] | undefined {
  return volumes.length === 0 ? undefined : volumes.map(({ containerPath }) => containerPath);
}

function isWholeCopy({ isPartial, volumes }: OrphanedReservation): boolean {
  return !isPartial && volumes.length > 0;
}

/** Returns the copies that compete with the reservation, newest first. In a project, it stores them, so that they outlast their agents. */
function trackOtherCopies(context: ServicesContext, reservation: Reservation, present: readonly SeenCopy[]) {
  const { agents, reservations, restoreRecord } = context.state;
  const before = restoreRecord.copiesSeenFor(reservation);
  const all = withAbsentSightings(agents, present, before, (id) => isReleased(reservations.get(id)));
  const copies = all.map(({ agentId, host, instanceId, writtenAt }) => ({
    agentId,
    host,
    instanceId,
    ...(writtenAt && { writtenAt }),
  }));
  if (isOfProject(context, reservation) && !isDeepEqual(copies, before))
    updateDetails(context, reservation, restoreRecord.toSeenCopyFields(copies));
  return sortByLastWrite(all).map(({ host, instanceId, isAbsent, writtenAt }) => ({
    instanceId,
    host,
    writtenAt,
    ...(isAbsent && { isAbsent }),
  }));
}

/** Raises the generation once after a restore, because tasks that the snapshot does not know may have written. */
function withForgottenWrites(context: ServicesContext, reservation: Reservation): Reservation {
  const isRaised = dataVersionOf(reservation).generation >= Math.floor(context.state.restoreRecord.restoredAt ?? 0);
  if (isRaised || !holdsData(reservation) || !hasCurrentData(reservation)) return reservation;
  return { ...reservation, data: raiseGeneration(context, reservation) };
}

function isOfProject({ jobs, state }: ServicesContext, reservation: Reservation): boolean {
  return isProjectService(state, jobs, reservation.appId) || outlivesApp(reservation);
}

function isReleased(reservation: Reservation | undefined): boolean {
  return reservation !== undefined && presenceOf(reservation) === 'released';
}

function isUnwanted(reservation: Reservation): boolean {
  return isReleased(reservation) || (hasOutdatedData(reservation) && reservationUseOf(reservation) !== 'active');
}
