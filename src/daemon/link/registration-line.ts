/**
 * Queues agent registrations that arrive faster than the master can process them, as after an election. One batch is
 * admitted per event-loop tick, so scheduler calls, status updates and pongs do not wait behind thousands of
 * registrations.
 *
 * Invariants: the queue is FIFO. A channel has at most one entry, which a newer registration replaces in place. No
 * other frame of a channel overtakes its registration.
 */

export interface Registration {
  readonly connectionId: number;
  readonly channel: number;
  /** Size of the record, used as an estimate of its processing cost. */
  readonly bytes: number;
  admit(): void;
}

/** Limits of one batch, about 5 ms of work. A single registration may exceed them. */
export const LOT = { count: 32, bytes: 64 * 1024 };
/** A busy master still admits one batch per interval, so that agents can reregister under any load. */
export const BUSY_INTERVAL_MS = 10;
/** Maximum number of overdue batches admitted together when a tick took longer than `BUSY_INTERVAL_MS`. */
export const MOST_LOTS = 3;
/**
 * Queue limits, above which the oldest entries are admitted immediately. The count limit covers the memory overhead of
 * small entries.
 */
export const MAX_WAITING_BYTES = 512 * 1024 * 1024;
export const MAX_WAITING_COUNT = 200_000;

interface Place {
  registration: Registration;
}

export class RegistrationLine {
  readonly #isBusy: () => boolean;
  readonly #places = new Set<Place>();
  /** The iterator is reused, because a new one would scan all deleted entries of the Set. */
  #front = this.#places.values();
  readonly #byConnection = new Map<number, Map<number, Place>>();
  #waitingBytes = 0;
  /** Remaining budget of the current batch. */
  #room = { ...LOT };
  /** Timer that refills the budget while the master is busy. */
  #pause: NodeJS.Timeout | undefined;
  #nextTurn: NodeJS.Immediate | undefined;

  /** `isBusy` reports whether the master has a backlog. It is called once per tick. */
  constructor(isBusy: () => boolean) {
    this.#isBusy = isBusy;
  }

  get length(): number {
    return this.#places.size;
  }

  /** Enqueues a registration. It is admitted immediately if the queue is empty and this tick has budget left. */
  join(registration: Registration): void {
    const { bytes, channel, connectionId } = registration;
    const ofConnection = this.#byConnection.get(connectionId) ?? new Map<number, Place>();
    const held = ofConnection.get(channel);
    const place = held ?? { registration };
    this.#waitingBytes += bytes - (held?.registration.bytes ?? 0);
    place.registration = registration;
    this.#byConnection.set(connectionId, ofConnection.set(channel, place));
    this.#places.add(place);
    this.#admitLot();
  }

  /** Admits the channel's queued registration now, if any, so that a later frame cannot overtake it. */
  hurry(connectionId: number, channel: number): void {
    const place = this.#byConnection.get(connectionId)?.get(channel);
    if (place !== undefined) this.#admit(place);
  }

  /** Discards the queued registrations of one channel, or of the whole connection. */
  drop(connectionId: number, channel?: number): void {
    const places = this.#byConnection.get(connectionId);
    const dropped = channel === undefined ? places?.values() : [places?.get(channel)];
    for (const place of dropped ?? []) if (place !== undefined) this.#leave(place);
  }

  #admitLot(): void {
    this.#nextTurn ??= setImmediate(() => this.#onTurn());
    while (this.#places.size > 0 && (this.#hasRoom || this.#isOverfull)) {
      const { value: place } = this.#front.next();
      if (place === undefined) this.#front = this.#places.values();
      else this.#admit(place);
    }
  }

  get #hasRoom(): boolean {
    return this.#room.count > 0 && this.#room.bytes > 0;
  }

  get #isOverfull(): boolean {
    return this.#waitingBytes > MAX_WAITING_BYTES || this.#places.size > MAX_WAITING_COUNT;
  }

  #onTurn(): void {
    this.#nextTurn = undefined;
    const hasWaiting = this.#places.size > 0;
    if (hasWaiting && this.#isBusy()) this.#pause ??= this.#makeRoomLater();
    else this.#makeRoom(1);
    if (hasWaiting) this.#admitLot();
  }

  #makeRoomLater(): NodeJS.Timeout {
    const sinceMs = performance.now();
    return setTimeout(() => {
      const due = Math.floor((performance.now() - sinceMs) / BUSY_INTERVAL_MS);
      this.#makeRoom(Math.min(Math.max(due, 1), MOST_LOTS));
    }, BUSY_INTERVAL_MS);
  }

  #makeRoom(lots: number): void {
    clearTimeout(this.#pause);
    this.#pause = undefined;
    this.#room = { count: lots * LOT.count, bytes: lots * LOT.bytes };
  }

  #admit(place: Place): void {
    this.#leave(place);
    this.#room.count -= 1;
    this.#room.bytes -= place.registration.bytes;
    place.registration.admit();
  }

  #leave(place: Place): void {
    const { bytes, channel, connectionId } = place.registration;
    const ofConnection = this.#byConnection.get(connectionId);
    this.#places.delete(place);
    this.#waitingBytes -= bytes;
    ofConnection?.delete(channel);
    if (ofConnection?.size === 0) this.#byConnection.delete(connectionId);
  }
}
