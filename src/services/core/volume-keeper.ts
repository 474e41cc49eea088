/**
 * Reconciles offered reservations with their records: frees unwanted ones, and queries the master about those in an
 * uncertain state.
 *
 * Invariant: a volume is destroyed only if its record says "released", or if it belongs to this framework and has no
 * record ten minutes after a takeover. A failed or lost volume that reappears is retained.
 */
import type { TimerHandle } from '../../base/timers.js';
import type * as mesos from '../../wire/gen/mesos.js';
import { DEFAULT_ROLE } from '../../wire/validation/roles.js';
import { isVolume, operationIdOf, type Reserved, reservedIn, unreserve } from '../placement/reserved-resources.js';
import type { Context } from './context.js';
import { waitAgain } from './instances.js';
import type { Reservation } from './model.js';
import type { ServicesEvent } from './protocol.js';
import { isKept, isUnwanted } from './reservation-book.js';
import { dropReservation, putReservation } from './reservations.js';

const ORPHANS_AFTER_MS = 600_000;
/** How long idle roles are revived to search offers for orphaned and lost reservations. */
const SEARCH_MS = 60_000;
/** Minimum interval between attempts to free a reservation, which is offered again immediately if freeing fails. */
const RETRY_MS = 60_000;
const ASK_SOON_MS = 5_000;
const ASK_AGAIN_MS = 60_000;
const OPERATIONS_OF_A_CALL = 1_000;
const MILLI = 1000;

export class VolumeKeeper {
  #takeover: TimerHandle | undefined;
  #mayFreeOrphans = false;
  #search: TimerHandle | undefined;
  /** Keys of the reservations that had a free attempt within `RETRY_MS`. */
  readonly #tried = new Set<string>();
  #isWishOld = false;
  #asking: { readonly timer: TimerHandle; readonly atMs: number } | undefined;

  connected(context: Context): void {
    if (context.books.reservations.size > 0) this.askSoon(context);
    this.#takeover ??= context.after(ORPHANS_AFTER_MS, () => {
      this.#mayFreeOrphans = true;
      this.#beginSearch(context);
    });
  }

  #beginSearch(context: Context): void {
    context.timers.cancel(this.#search);
    this.#search = context.after(SEARCH_MS, () => {
      this.#search = undefined;
      this.wantOffers();
    });
    this.wantOffers();
  }

  /** Marks the set of roles that need offers as outdated. */
  wantOffers(): void {
    this.#isWishOld = true;
  }

  /** Updates the roles that need offers. Called once per step, before placement. */
  run(context: Context): void {
    if (!this.#isWishOld) return;
    this.#isWishOld = false;
    const { books, placing } = context;
    const sought = [...books.reservations.all()].filter((one) => isUnwanted(one) || isOutOfReach(context, one));
    const roles = new Set(sought.map(({ role }) => role));
    if (this.#search !== undefined) for (const role of books.roles) if (role !== DEFAULT_ROLE) roles.add(role);
    placing.volumesChanged([...roles]);
  }

  /* -------------------------------------------------------------- offers */

  /** Accepts the offers that contain reservations to free, and returns the others. */
  offered(context: Context, offers: readonly mesos.Offer[]): readonly mesos.Offer[] {
    return offers.filter((offer) => {
      const operations = [...reservedIn(offer)].flatMap(([id, reserved]) => this.#judge(context, offer, id, reserved));
      if (operations.length === 0) return true;
      context.outbox.push({
        type: 'afterPersist',
        kind: 'accept',
        offerIds: [offer.id.value],
        operations,
        taskIds: [],
      });
      return false;
    });
  }

  #judge(context: Context, offer: mesos.Offer, id: string, reserved: Reserved): readonly mesos.Offer_Operation[] {
    const reservation = context.books.reservations.get(id);
    const { frameworkId, resources } = reserved;
    if (reservation === undefined) {
      const isOrphan = this.#mayFreeOrphans && frameworkId === context.books.framework.id;
      if (!isOrphan || !this.#isTurnOf(context, id, resources)) return [];
      context.outbox.log('warn', 'a reservation that no app knows is freed', { instance: id, host: offer.hostname });
      return unreserve(resources);
    }
    if (reservation.state !== 'released' && resources.some(isVolume)) {
      found(context, reservation, offer);
      return [];
    }
    if (!isUnwanted(reservation) || isEnding(reservation, resources) || !this.#isTurnOf(context, id, resources))
      return [];
    // While a task that got no volumes is exiting, the disk is offered alone. The offer with the CPUs holds all the
    // rest.
    const isLast = reservation.state === 'released' && resources.some(({ name }) => name === 'cpus');
    return unreserve(resources, isLast ? operationIdOf('unreserve', id) : undefined);
  }

  #isTurnOf(context: Context, id: string, resources: readonly mesos.Resource[]): boolean {
    const key = [id, ...resources.map(({ name }) => name)].join(' ');
    if (this.#tried.has(key)) return false;
    this.#tried.add(key);
    context.after(RETRY_MS, () => this.#tried.delete(key));
    return true;
  }

  /* -------------------------------------------------------------- what is in doubt */

  /** Reacts to added and removed agents. Must run before the event is applied to `books.agents`. */
  agentsChange(context: Context, { changed, gone }: Extract<ServicesEvent, { readonly kind: 'agents' }>): void {
    const { books } = context;
    if (gone.length > 0) this.askSoon(context, 0);
    const hasNew = changed.some(({ id }) => !books.agents.has(id));
    if (hasNew && [...books.reservations.all()].some(({ state }) => state === 'lost')) this.#beginSearch(context);
  }

  /** Schedules operation reconciliation, for example after agents were removed or a CREATE was sent. */
  askSoon(context: Context, delayMs = ASK_SOON_MS): void {
    const atMs = context.now.monotonicMs + delayMs;
    if (context.books.reservations.size === 0 || (this.#asking !== undefined && this.#asking.atMs <= atMs)) return;
    context.timers.cancel(this.#asking?.timer);
    this.#asking = { atMs, timer: context.after(delayMs, () => this.#ask(context)) };
  }

  /**
   * Expires old records and reconciles uncertain CREATE operations. For an unlisted agent, the response also shows
   * whether it was marked gone.
   */
  #ask(context: Context): void {
    const { books, now, outbox } = context;
    this.#asking = undefined;
    this.wantOffers();
    const all = [...books.reservations.all()];
    for (const one of all) if (one.until !== undefined && one.until <= now.unixMs) dropReservation(context, one);
    const asked = all
      .filter(({ place, state }) => state === 'creating' || (state !== 'lost' && !books.agents.has(place.agentId)))
      .map(({ instanceId, place }) => ({ id: operationIdOf('create', instanceId), agentId: place.agentId }));
    for (let at = 0; books.framework.isConnected && at < asked.length; at += OPERATIONS_OF_A_CALL)
      outbox.push({
        type: 'now',
        kind: 'reconcile-operations',
        operations: asked.slice(at, at + OPERATIONS_OF_A_CALL),
      });
    this.askSoon(context, all.some(({ state }) => state === 'creating') ? ASK_SOON_MS : ASK_AGAIN_MS);
  }
}

/**
 * Whether only part of a pod's reservation is offered, because some tasks or the executor still run. Partial frees are
 * not tracked, so the caller waits for the whole.
 */
function isEnding({ cpus = 0 }: Reservation, resources: readonly mesos.Resource[]): boolean {
  const offered = resources.reduce((sum, { name, scalar }) => sum + (name === 'cpus' ? (scalar?.value ?? 0) : 0), 0);
  return offered > 0 && Math.round(offered * MILLI) < Math.round(cpus * MILLI);
}

/**
 * Whether the instance is unreachable. If its agent returns under another id, no status update arrives; only an offer
 * of its volumes reveals that.
 */
function isOutOfReach({ books }: Context, { instanceId }: Reservation): boolean {
  return books.instance(instanceId)?.phase === 'unreachable';
}

/**
 * Handles an offer of a reservation's volumes, which proves that no task uses them. Volumes survive a change of agent
 * id.
 */
function found(context: Context, reservation: Reservation, { agent_id, hostname: host }: mesos.Offer): void {
  const { books, outbox, volumes } = context;
  const place = { ...reservation.place, agentId: agent_id.value, host };
  const hasMoved = place.agentId !== reservation.place.agentId;
  const before = books.agents.get(reservation.place.agentId);
  // The original agent is still connected, so this is a copy of its disk.
  if (hasMoved && before !== undefined && before.isAway !== true) return;
  if (!isKept(reservation)) {
    const { reason: _, until: __, ...rest } = reservation;
    outbox.log('info', 'persistent volumes that were given up are there', { instance: rest.instanceId, host });
    putReservation(context, { ...rest, place, state: 'created', isSpare: true });
    volumes.wantOffers();
    return;
  }
  if (hasMoved) putReservation(context, { ...reservation, place });
  const [book, instance] = [books.book(reservation.appId), books.instance(reservation.instanceId)];
  if (book !== undefined && instance?.phase === 'unreachable') waitAgain(context, book, instance, undefined);
}
