/**
 * Where registrations wait when they come faster than a master takes them, as all do after an election. A few go in with each turn of the event loop,
 * so whatever else comes (calls of schedulers, updates, pongs) passes thousands of them.
 *
 * Invariants: first come, first in; a channel has one place, which its newer registration takes over; nothing else of a channel passes its registration.
 */

export interface Registration {
  readonly connectionId: number;
  readonly channel: number;
  /** Of its record: what it costs to take it in grows with them. */
  readonly bytes: number;
  admit(): void;
}

/** Of one turn at most, some 5 ms of work; a single registration may be larger. */
export const LOT = { count: 32, bytes: 64 * 1024 };
/** A master that has other work to catch up with takes a lot this often: agents come back under any load. Ms. */
export const BUSY_INTERVAL_MS = 10;
/** Its turns may be longer than that: it then takes as many lots at once as were due, up to these. */
export const MOST_LOTS = 3;
/** Beyond either the first go in at once. The place of a small one takes many times its bytes. */
export const MAX_WAITING_BYTES = 512 * 1024 * 1024;
export const MAX_WAITING_COUNT = 200_000;

interface Place {
  registration: Registration;
}

export class RegistrationLine {
  readonly #isBusy: () => boolean;
  readonly #places = new Set<Place>();
  /** Kept: a new iterator would walk over all places that were given up. */
  #front = this.#places.values();
  readonly #byConnection = new Map<number, Map<number, Place>>();
  #waitingBytes = 0;
  /** What is left of the present lot. */
  #room = { ...LOT };
  /** Runs while the master is busy and gives no room. */
  #pause: NodeJS.Timeout | undefined;
  #nextTurn: NodeJS.Immediate | undefined;

  /** `isBusy`: what was let in before, or other work, still waits. Asked once in a turn. */
  constructor(isBusy: () => boolean) {
    this.#isBusy = isBusy;
  }

  get length(): number {
    return this.#places.size;
  }

  /** Goes in at once if nobody waits and this turn has room. */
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

  /** Another frame of the channel has come: its registration, if one waits, goes in before it. */
  hurry(connectionId: number, channel: number): void {
    const place = this.#byConnection.get(connectionId)?.get(channel);
    if (place !== undefined) this.#admit(place);
  }

  /** Those of a channel, or of all channels of the connection, are as lost as what was still on its way. */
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
