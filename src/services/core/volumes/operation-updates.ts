/**
 * Handles status updates for RESERVE, CREATE and UNRESERVE. An update is acknowledged only after its effects are
 * stored. A CREATE that has no stored outcome and is unknown to its agent therefore never arrived.
 */

import type * as mesos from '../../../wire/gen/mesos.js';
import { parseOperationId, type ReservationOperationKind } from '../../placement/reserved-resources.js';
import { taskIdOf } from '../../records/instances.js';
import { type Reservation, sharedVolumeIn } from '../../records/reservations.js';
import { recordVolumeEvent } from '../events/record-events.js';
import { requestNewOffers } from '../reservations/reservation-users.js';
import { deleteReservationRecord, markCreated, markFailed, markLost } from '../reservations/transitions.js';
import type { AppEntry } from '../state/app-entry.js';
import { isMovable } from '../state/network-groups.js';
import { hasUnfinishedImport, isReservationLost, needsUnreserve, presenceOf } from '../state/reservation-states.js';
import type { ServicesContext } from '../step/context.js';
import { ACCEPT_TIMEOUT_MS, IMPORT_RESERVATION_TIMEOUT_MS } from './volume-requests.js';

/** How long an app avoids an agent that failed to create one of its volumes. */
const AVOID_AGENT_MS = 60_000;

export function isOperationFailure(state: mesos.OperationState): boolean {
  return state === 'OPERATION_FAILED' || state === 'OPERATION_ERROR' || state === 'OPERATION_DROPPED';
}

export function handleOperationStatus(context: ServicesContext, status: mesos.OperationStatus): void {
  const name = parseOperationId(status.operation_id?.value ?? '');
  const reservation = name && context.state.reservations.byUuid(name.uuid);
  if (name !== undefined && reservation !== undefined)
    handleReservationOperation(context, reservation, name.step, status);
  else context.volumes.resizer.operationUpdated(context, status);
  if (status.uuid !== undefined) context.outbox.push({ type: 'afterPersist', kind: 'acknowledge-operation', status });
}

function handleReservationOperation(
  context: ServicesContext,
  reservation: Reservation,
  step: ReservationOperationKind,
  status: mesos.OperationStatus,
): void {
  const { state, agent_id } = status;
  if (state === 'OPERATION_GONE_BY_OPERATOR') {
    if (agent_id?.value === reservation.place.agentId) handleGone(context, reservation);
  } else if (step === 'unreserve') handleFreeing(context, reservation, status);
  else if (presenceOf(reservation) !== 'creating') return;
  else if (isOperationFailure(state)) handleFailure(context, reservation, status);
  else if (state === 'OPERATION_UNKNOWN') handleUnknown(context, reservation);
  else if (state === 'OPERATION_FINISHED' && step === 'create') markCreated(context, reservation);
}

/** Handles an agent that an operator has marked gone. Its disk may still return under another agent id. */
function handleGone(context: ServicesContext, reservation: Reservation): void {
  const presence = presenceOf(reservation);
  if (presence === 'created' && isMovable(context.state, reservation)) return;
  if (needsUnreserve(reservation)) deleteReservationRecord(context, reservation);
  // A network volume is created only after its reservation, so nothing is lost.
  else if (presence === 'creating' && reservation.networkVolumes) markFailed(context, reservation, undefined);
  else if (!isReservationLost(reservation)) handleLoss(context, reservation);
}

function handleLoss(context: ServicesContext, reservation: Reservation): void {
  const { instanceId: instance, place } = reservation;
  context.outbox.log('warn', 'persistent volumes are lost: their agent was removed from the cluster', {
    instance,
    host: place.host,
  });
  recordVolumeEvent(context, reservation, 'unreachable', 'its persistent volumes are lost with their agent');
  markLost(context, reservation);
}

function handleFreeing(
  context: ServicesContext,
  reservation: Reservation,
  { message, state }: mesos.OperationStatus,
): void {
  if (presenceOf(reservation) !== 'released') return;
  if (state === 'OPERATION_FINISHED' && reservation.mayBeSplit !== true) deleteReservationRecord(context, reservation);
  else if (isOperationFailure(state))
    context.outbox.log('warn', 'failed to unreserve resources', { instance: reservation.instanceId, reason: message });
}

/** Handles OPERATION_UNKNOWN. It does not prove failure while the ACCEPT may be in flight or the agent is absent. */
function handleUnknown(context: ServicesContext, reservation: Reservation): void {
  const { state } = context;
  const instance = state.instance(reservation.instanceId);
  if (hasUnfinishedImport(reservation) || sharedVolumeIn(reservation) || reservation.networkVolumes)
    expireTasklessReservation(context, reservation);
  else if (instance?.task?.state === 'TASK_RUNNING') markCreated(context, reservation);
  else if (instance?.place !== undefined) return;
  else if (!state.agents.has(reservation.place.agentId)) handleLoss(context, reservation);
  else markFailed(context, reservation, reservation.reason);
}

/**
 * Fails a reservation that was created without a task, once its ACCEPT cannot be in flight any more. A shared volume
 * that the agent reports is marked as created instead.
 */
function expireTasklessReservation(context: ServicesContext, reservation: Reservation): void {
  const { unixMs } = context.now;
  const isImporting = hasUnfinishedImport(reservation);
  if (unixMs < reservation.createdAt + (isImporting ? IMPORT_RESERVATION_TIMEOUT_MS : ACCEPT_TIMEOUT_MS)) return;
  // If the agent has the volume, mark it as created. The record may come from a snapshot taken just before the agent's
  // confirmation.
  const entry = context.state.inventory.of(reservation);
  const { networkVolumes, place, size } = reservation;
  const localCount = (place.volumes?.length ?? 0) - (networkVolumes?.length ?? 0);
  if ((size ?? networkVolumes) !== undefined && entry !== undefined && entry.contents.volumes.size >= localCount) {
    markCreated(context, reservation);
    return;
  }
  const fallback =
    place.volumes === undefined ? 'the agent has offered no resources' : 'the request did not reach the agent';
  // Set a reason only for imports. For a project's volume it would delay retries on this agent, although the request
  // may just have been lost in a takeover.
  markFailed(context, reservation, isImporting ? (reservation.reason ?? fallback) : undefined);
}

function handleFailure(context: ServicesContext, reservation: Reservation, status: mesos.OperationStatus): void {
  const { state, outbox } = context;
  const { appId, instanceId, place } = reservation;
  const reason = status.message ?? status.state;
  outbox.log('warn', 'failed to create persistent volumes', { instance: instanceId, host: place.host, reason });
  const appEntry = hasUnfinishedImport(reservation) ? undefined : state.appEntry(appId);
  if (appEntry !== undefined) recordVolumeFailure(context, appEntry, reservation, reason);
  if (appEntry !== undefined && status.state === 'OPERATION_FAILED') avoidAgent(context, appEntry, place.agentId);
  markFailed(context, reservation, reason);
}

/** Records a failed volume creation like a task failure, including the launch backoff. */
function recordVolumeFailure(
  context: ServicesContext,
  appEntry: AppEntry,
  reservation: Reservation,
  message: string,
): void {
  const { appId, incarnation, instanceId: id, place } = reservation;
  const { agentId, host, launchedAt } = place;
  const configId = appEntry.instances.get(id)?.configId ?? appEntry.app.lastConfigChangeAt;
  const taskId = taskIdOf({ id, incarnation });
  appEntry.lastFailure = {
    appId,
    taskId,
    agentId,
    host,
    state: 'TASK_ERROR',
    message,
    version: configId,
    at: context.now.unixMs,
  };
  recordVolumeEvent(context, reservation, 'exited', `cannot create its persistent volumes: ${message}`);
  context.after(appEntry.launchBackoff.failed(configId, appEntry.app.spec, launchedAt, context.now), () =>
    context.changed.add(appId),
  );
}

function avoidAgent(context: ServicesContext, appEntry: AppEntry, agentId: string): void {
  appEntry.avoidedAgents.add(agentId);
  context.after(AVOID_AGENT_MS, () => {
    appEntry.avoidedAgents.delete(agentId);
    requestNewOffers(context, appEntry.app.spec.id);
  });
}
