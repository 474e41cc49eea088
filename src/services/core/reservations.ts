/**
 * Life of a reservation: made with the first task of its instance, kept while tasks come and go, released by a person.
 *
 * Invariants: it is in the store before its RESERVE leaves, and as "released" before its DESTROY; only `wipe` and the end of its app release it.
 */
import { present } from '../../base/assert.js';
import type { Context } from './context.js';
import { stop } from './instances.js';
import type { Instance, Place, Reservation } from './model.js';
import { isUnwanted } from './reservation-book.js';

/** For the agent of one that is released. What comes back later is a reservation that no record knows. */
const RELEASED_MS = 7 * 24 * 3_600_000;

export function loadReservation(context: Context, reservation: Reservation): void {
  const { books, volumes } = context;
  books.reservations.set(reservation);
  books.countRole(reservation.role, 1);
  if (isUnwanted(reservation)) volumes.wantOffers();
  // Its app went in a step that was larger than one write.
  if (!books.apps.has(reservation.appId)) release(context, reservation);
}

export function putReservation(context: Context, reservation: Reservation): void {
  const { books, outbox, volumes } = context;
  if (books.reservations.get(reservation.instanceId) === undefined) books.countRole(reservation.role, 1);
  books.reservations.set(reservation);
  outbox.put({ kind: 'reservation', reservation });
  if (isUnwanted(reservation)) volumes.wantOffers();
  touch(context, reservation);
}

export function dropReservation(context: Context, reservation: Reservation): void {
  const { books, outbox, volumes } = context;
  books.reservations.delete(reservation);
  books.countRole(reservation.role, -1);
  outbox.remove({ kind: 'reservation', id: reservation.instanceId });
  volumes.wantOffers();
  touch(context, reservation);
}

function touch({ books, changed }: Context, { appId }: Reservation): void {
  const book = books.book(appId);
  if (book === undefined) return;
  book.revision++;
  changed.add(appId);
}

/** Offers that it has declined may do now. */
export function lookForOffers({ books, changed }: Context, appId: string): void {
  const book = books.book(appId);
  if (book === undefined) return;
  book.waits++;
  changed.add(appId);
}

/** An offer took an instance with volumes. */
export function reserveFor(context: Context, { appId, id, incarnation }: Instance, place: Place): void {
  const { cpus, pod, role } = present(context.books.apps.get(appId), 'an instance has an app').spec;
  const known = context.books.reservations.get(id);
  const first = { instanceId: id, appId, role, state: 'creating', createdAt: context.now.unixMs } as const;
  putReservation(context, { ...(known ?? first), cpus: pod && cpus, incarnation, place });
  if (known === undefined) context.volumes.askSoon(context);
}

/** Its app goes on without it: its instance ends, and another one gets new volumes. */
export function giveUp(context: Context, reservation: Reservation): void {
  putReservation(context, reservation);
  const book = context.books.book(reservation.appId);
  const instance = book?.instances.get(reservation.instanceId);
  if (book !== undefined && instance !== undefined) stop(context, book, instance, 0);
}

/** Its data is deleted as soon as it is offered. */
export function release(context: Context, reservation: Reservation): void {
  const { state, until = context.now.unixMs + RELEASED_MS } = reservation;
  if (state !== 'released') giveUp(context, { ...reservation, state: 'released', until });
}
