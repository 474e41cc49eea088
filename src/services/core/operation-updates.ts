/**
 * Handles status updates for RESERVE, CREATE and UNRESERVE. An update is acknowledged only after its effects are
 * stored. A CREATE that has no stored outcome and is unknown to its agent therefore never arrived.
 */
import type * as mesos from '../../wire/gen/mesos.js';
import { type OperationStep, parseOperationId } from '../placement/reserved-resources.js';
import type { AppBook } from './app-book.js';
import type { Context } from './context.js';
import { type Reservation, taskIdOf } from './model.js';
import { isUnwanted } from './reservation-book.js';
import { dropReservation, giveUp, lookForOffers, putReservation } from './reservations.js';

/** How long a failed reservation is tracked, so that leftovers of its RESERVE can be unreserved. */
const FAILED_MS = 600_000;
/** How long an app avoids an agent that failed to create one of its volumes. */
const SHUNNED_MS = 60_000;

const FAILURES: ReadonlySet<mesos.OperationState> = new Set<mesos.OperationState>([
  'OPERATION_FAILED',
  'OPERATION_ERROR',
  'OPERATION_DROPPED',
]);

export function handleOperation(context: Context, status: mesos.OperationStatus): void {
  const name = parseOperationId(status.operation_id?.value ?? '');
  const reservation = name && context.books.reservations.byUuid(name.uuid);
  if (name !== undefined && reservation !== undefined) handleOurs(context, reservation, name.step, status);
  if (status.uuid !== undefined) context.outbox.push({ type: 'afterPersist', kind: 'acknowledge-operation', status });
}

function handleOurs(
  context: Context,
  reservation: Reservation,
  step: OperationStep,
  status: mesos.OperationStatus,
): void {
  const { state, agent_id } = status;
  if (state === 'OPERATION_GONE_BY_OPERATOR') {
    if (agent_id?.value === reservation.place.agentId) handleGone(context, reservation);
  } else if (step === 'unreserve') handleFreeing(context, reservation, status);
  else if (reservation.state !== 'creating') return;
  else if (FAILURES.has(state)) handleFailure(context, reservation, status);
  else if (state === 'OPERATION_UNKNOWN') handleUnknown(context, reservation);
  else if (state === 'OPERATION_FINISHED' && step === 'create')
    putReservation(context, { ...reservation, state: 'created' });
}

/** Handles an agent that an operator has marked gone. Its disk may still return under another agent id. */
function handleGone(context: Context, reservation: Reservation): void {
  if (isUnwanted(reservation)) dropReservation(context, reservation);
  else if (reservation.state !== 'lost') lose(context, reservation);
}

function lose(context: Context, reservation: Reservation): void {
  const { instanceId: instance, place } = reservation;
  context.outbox.log('warn', 'the agent of persistent volumes is gone', { instance, host: place.host });
  giveUp(context, { ...reservation, state: 'lost' });
}

function handleFreeing(context: Context, reservation: Reservation, { message, state }: mesos.OperationStatus): void {
  if (reservation.state !== 'released') return;
  if (state === 'OPERATION_FINISHED') dropReservation(context, reservation);
  else if (FAILURES.has(state))
    context.outbox.log('warn', 'a reservation was not freed', { instance: reservation.instanceId, reason: message });
}

/** Handles OPERATION_UNKNOWN. It does not prove failure while the ACCEPT may be in flight or the agent is absent. */
function handleUnknown(context: Context, reservation: Reservation): void {
  const { books, now } = context;
  const instance = books.instance(reservation.instanceId);
  if (instance?.task?.state === 'TASK_RUNNING') putReservation(context, { ...reservation, state: 'created' });
  else if (instance?.place !== undefined) return;
  else if (!books.agents.has(reservation.place.agentId)) lose(context, reservation);
  else giveUp(context, { ...reservation, state: 'failed', until: now.unixMs + FAILED_MS });
}

function handleFailure(context: Context, reservation: Reservation, status: mesos.OperationStatus): void {
  const { books, now, outbox } = context;
  const { appId, instanceId, place } = reservation;
  const reason = status.message ?? status.state;
  outbox.log('warn', 'persistent volumes were not made', { instance: instanceId, host: place.host, reason });
  const book = books.book(appId);
  if (book !== undefined) holdBack(context, book, reservation, reason);
  if (book !== undefined && status.state === 'OPERATION_FAILED') shun(context, book, place.agentId);
  giveUp(context, { ...reservation, state: 'failed', reason, until: now.unixMs + FAILED_MS });
}

/** Records a failed volume creation like a task failure, including the launch backoff. */
function holdBack(context: Context, book: AppBook, reservation: Reservation, message: string): void {
  const { appId, incarnation, instanceId: id, place } = reservation;
  const { agentId, host, launchedAt } = place;
  const version = book.instances.get(id)?.version ?? book.app.lastConfigChangeAt;
  const taskId = taskIdOf({ id, incarnation });
  book.lastFailure = { appId, taskId, agentId, host, state: 'TASK_ERROR', message, version, at: context.now.unixMs };
  context.after(book.delays.failed(version, book.app.spec, launchedAt, context.now), () => context.changed.add(appId));
}

function shun(context: Context, book: AppBook, agentId: string): void {
  book.shunned.add(agentId);
  context.after(SHUNNED_MS, () => {
    book.shunned.delete(agentId);
    lookForOffers(context, book.app.spec.id);
  });
}
