/**
 * Instances of apps with persistent volumes. One that begins to wait takes the id of a reservation that nobody has, and so its data.
 *
 * Invariant: new volumes are made only where the app has fewer than it wants instances. Whoever is launched for one that is still ending
 * waits for it.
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

/** Requests are judged against the app that is there, but not against one that is being deleted: its volumes still are. */
export function reservationClash({ apps }: Books, { id, spec }: AppChange): string | undefined {
  const before = apps.get(id);
  const [fault] = before === undefined || spec === null ? [] : residentChangeFaults(spec, before.spec);
  if (fault === undefined) return undefined;
  return before?.isDeleting === true
    ? `${id} is still being deleted, and what it has reserved does not fit: wait until it is gone`
    : `${id}: ${fault.at.join('.')}: ${fault.why}`;
}

/** Before the reconciler looks. */
export function tidyResidents(context: Context, book: AppBook): void {
  const { books } = context;
  // Of a step that was larger than one write a predecessor may have stored the first half only.
  for (const reservation of books.reservations.of(book.app.spec.id)) {
    const instance = book.instances.get(reservation.instanceId);
    if (instance !== undefined && !isKept(reservation)) stop(context, book, instance, 0);
    if (instance?.phase === 'unreachable') context.volumes.wantOffers();
  }
  // Data that is there comes before new volumes.
  const vacant = keptOf(books, book).filter(({ instanceId }) => !book.instances.has(instanceId));
  const waiting = homelessOf(books, book).filter(({ phase }) => phase === 'waiting');
  for (const instance of waiting.slice(0, vacant.length)) forget(context, book, instance, 'Killed');
}

/** After those that are to end were stopped. Returns how many began to wait. */
export function addResidents(context: Context, book: AppBook, launch: Decision['launch']): number {
  const { books } = context;
  setAsideSurplus(context, book);
  const kept = keptOf(books, book);
  const isVacant = ({ instanceId }: Reservation): boolean => !book.instances.has(instanceId);
  const needed = kept.filter(({ isSpare }) => isSpare !== true);
  // An app that rests and comes back has the data that it had, not what was put aside long before.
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

/** So that a task that fails while others are scaled away comes back with its own data, and not with theirs. */
function setAsideSurplus(context: Context, book: AppBook): void {
  const needed = keptOf(context.books, book).filter(({ isSpare }) => isSpare !== true);
  const surplus = needed.length - book.app.spec.instances;
  if (surplus <= 0) return;
  const idle = needed.filter(({ instanceId }) => (book.instances.get(instanceId)?.phase ?? 'stopping') === 'stopping');
  const usedUntil = context.now.unixMs;
  for (const reservation of idle.slice(-surplus)) putReservation(context, { ...reservation, isSpare: true, usedUntil });
}

/** Oldest first. */
function keptOf({ reservations }: Books, { app }: AppBook): readonly Reservation[] {
  return reservations
    .of(app.spec.id)
    .filter(isKept)
    .sort((a, b) => a.createdAt - b.createdAt || (a.instanceId < b.instanceId ? -1 : 1));
}

/** They wait for their first volumes; or will again, where a predecessor stored the task and not its reservation. */
function homelessOf({ reservations }: Books, { instances }: AppBook): readonly Instance[] {
  return [...instances.values()].filter(({ id, phase }) => phase !== 'stopping' && reservations.get(id) === undefined);
}

/** For constraints: whether a task runs there or not, and in whatever configuration, nobody will leave these places. */
export function homesOf(books: Books, book: AppBook): readonly Place[] {
  const fields = book.app.spec.constraints.map(([field]) => field);
  return keptOf(books, book).map(({ place }) => {
    const agent = books.agents.get(place.agentId);
    return agent === undefined ? place : { ...place, values: { ...place.values, ...valuesAt(agent, fields) } };
  });
}
