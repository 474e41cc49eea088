/**
 * Manages resident instances, those of apps with persistent volumes. A newly queued instance takes the id of an unused
 * reservation, and with it the data.
 *
 * Invariant: new volumes are created only if the app has fewer reservations than desired instances. The replacement of
 * a stopping instance waits for that instance's reservation.
 */
import { valuesAt } from '../placement/field-value.js';
import { residentChangeFaults } from '../spec/resident-rules.js';
import type { AppBook } from './app-book.js';
import type { Books } from './books.js';
import type { Context } from './context.js';
import { addWaiting, forget, stop } from './instances.js';
import type { Instance, Place, Reservation } from './model.js';
import type { AppChange } from './protocol.js';
import type { Decision } from './reconcile-app.js';
import { isKept } from './reservation-book.js';
import { putReservation } from './reservations.js';

/**
 * Returns an error if the change is incompatible with existing reservations. Request validation skips apps that are
 * being deleted, although their volumes still exist.
 */
export function reservationClash({ apps }: Books, { id, spec }: AppChange): string | undefined {
  const before = apps.get(id);
  const [fault] = before === undefined || spec === null ? [] : residentChangeFaults(spec, before.spec);
  if (fault === undefined) return undefined;
  return before?.isDeleting === true
    ? `${id} is still being deleted, and what it has reserved does not fit: wait until it is gone`
    : `${id}: ${fault.at.join('.')}: ${fault.why}`;
}

/** Brings an app's instances in line with its reservations. Runs before the reconciler. */
export function tidyResidents(context: Context, book: AppBook): void {
  const { books } = context;
  // The previous scheduler may have stored only part of a multi-write step.
  for (const reservation of books.reservations.of(book.app.spec.id)) {
    const instance = book.instances.get(reservation.instanceId);
    if (instance !== undefined && !isKept(reservation)) stop(context, book, instance, 0);
    if (instance?.phase === 'unreachable') context.volumes.wantOffers();
  }
  // Prefer existing volumes to new ones.
  const vacant = keptOf(books, book).filter(({ instanceId }) => !book.instances.has(instanceId));
  const waiting = homelessOf(books, book).filter(({ phase }) => phase === 'waiting');
  for (const instance of waiting.slice(0, vacant.length)) forget(context, book, instance, 'Killed');
}

/**
 * Queues resident instances, reusing vacant reservations, and returns how many. Call it after the reconciler's kills.
 */
export function addResidents(context: Context, book: AppBook, launch: Decision['launch']): number {
  const { books } = context;
  setAsideSurplus(context, book);
  const kept = keptOf(books, book);
  const isVacant = ({ instanceId }: Reservation): boolean => !book.instances.has(instanceId);
  const needed = kept.filter(({ isSpare }) => isSpare !== true);
  // Reuse the most recently used spares first, so that a resumed app gets its latest data.
  const spares = kept.filter(({ isSpare }) => isSpare).sort((a, b) => (b.usedUntil ?? 0) - (a.usedUntil ?? 0));
  const room = Math.max(0, book.app.spec.instances - needed.length - homelessOf(books, book).length);
  const homes = [...needed.filter(isVacant), ...spares.slice(0, room).filter(isVacant)];
  const versions = launch.flatMap(({ version, count }) => Array.from({ length: count }, () => version));
  const added = versions.slice(0, homes.length + Math.max(0, room - spares.length));
  for (const [i, version] of added.entries()) {
    const home = homes[i];
    if (home?.isSpare === true) putReservation(context, { ...home, isSpare: undefined });
    addWaiting(context, book, version, home);
  }
  return added.length;
}

/** Marks surplus reservations as spare, so that a task that fails during a scale-down restarts with its own data. */
function setAsideSurplus(context: Context, book: AppBook): void {
  const needed = keptOf(context.books, book).filter(({ isSpare }) => isSpare !== true);
  const surplus = needed.length - book.app.spec.instances;
  if (surplus <= 0) return;
  const idle = needed.filter(({ instanceId }) => (book.instances.get(instanceId)?.phase ?? 'stopping') === 'stopping');
  const usedUntil = context.now.unixMs;
  for (const reservation of idle.slice(-surplus)) putReservation(context, { ...reservation, isSpare: true, usedUntil });
}

/** Returns the app's retained reservations, oldest first. */
function keptOf({ reservations }: Books, { app }: AppBook): readonly Reservation[] {
  return reservations
    .of(app.spec.id)
    .filter(isKept)
    .sort((a, b) => a.createdAt - b.createdAt || (a.instanceId < b.instanceId ? -1 : 1));
}

/**
 * Returns the instances without a reservation: new ones, and those whose reservation the previous scheduler did not get
 * to store.
 */
function homelessOf({ reservations }: Books, { instances }: AppBook): readonly Instance[] {
  return [...instances.values()].filter(({ id, phase }) => phase !== 'stopping' && reservations.get(id) === undefined);
}

/**
 * Returns the placements of the app's reservations. Constraints count them whether or not a task runs there, because
 * volumes cannot move.
 */
export function homesOf(books: Books, book: AppBook): readonly Place[] {
  const fields = book.app.spec.constraints.map(([field]) => field);
  return keptOf(books, book).map(({ place }) => {
    const agent = books.agents.get(place.agentId);
    return agent === undefined ? place : { ...place, values: { ...place.values, ...valuesAt(agent, fields) } };
  });
}
