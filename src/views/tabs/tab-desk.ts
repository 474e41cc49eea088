/**
 * Manages all browser clients of a master. Each client gets at most `UPDATES_PER_SECOND` updates per second, and only
 * after the previous one was flushed, so nothing queues up for a slow client. A new subscription is sent immediately.
 */

import type { ViewClock } from '../control/wish.js';
import type { ClusterModel } from '../model/cluster-model.js';
import { type MasterMessage, PROTOCOL_VERSION, UPDATES_PER_SECOND } from '../web/protocol.js';
import type { TabWorld } from './live-part.js';
import { Tab } from './tab.js';

export interface TabDeskOptions {
  /** Returns the context for a client, restricted to its user's permissions. */
  readonly worldOf: (tab: number) => TabWorld;
  /** Returns all existing models. Each is ticked, even if no client is using it. */
  readonly models: () => Iterable<ClusterModel>;
  readonly clock: ViewClock;
  readonly version: string;
  /** Sends a message to a client. Resolves once it is flushed, and never settles if the client has disconnected. */
  readonly send: (tab: number, text: string) => Promise<void>;
  readonly onRetry: (tab: number) => void;
  /** Called after an internal error has closed a client. Other clients are unaffected. */
  readonly onFault: (tab: number, error: unknown) => void;
}

/** Heartbeat interval. A client that receives no updates treats its connection as lost. */
const BEAT_MS = 1_000;
export const TURN_MS = 1_000 / UPDATES_PER_SECOND;

interface Seat {
  readonly tab: Tab;
  readonly model: ClusterModel;
  /** Whether an update is in flight. */
  sent: boolean;
  /** Whether another update became due while one was in flight. */
  isDue: boolean;
  toldAtMs: number;
}

export class TabDesk {
  readonly #options: TabDeskOptions;
  readonly #seats = new Map<number, Seat>();

  constructor(options: TabDeskOptions) {
    this.#options = options;
  }

  get size(): number {
    return this.#seats.size;
  }

  open(id: number): void {
    const { onRetry, version, worldOf } = this.#options;
    const world = worldOf(id);
    const tab = new Tab({ world, onRetry: () => onRetry(id), say: (message) => this.#say(id, message) });
    this.#seats.set(id, { tab, model: world.model, sent: false, isDue: false, toldAtMs: 0 });
    void this.#say(id, { type: 'hello', protocol: PROTOCOL_VERSION, version });
  }

  /** Handles a message from client `id`. */
  take(id: number, text: string): void {
    const seat = this.#seats.get(id);
    if (seat !== undefined) this.#guard(id, () => seat.tab.take(text) && this.#tell(id, seat));
  }

  close(id: number): void {
    this.#seats.get(id)?.tab.close();
    this.#seats.delete(id);
  }

  /** Ticks the models and sends pending updates. Call every `TURN_MS`. */
  turn(): void {
    const { clock, models } = this.#options;
    for (const model of models()) model.tick(clock.unixMs());
    for (const [id, seat] of this.#seats) this.#guard(id, () => this.#tell(id, seat));
  }

  #guard(id: number, serve: () => void): void {
    try {
      serve();
    } catch (error) {
      this.close(id);
      this.#options.onFault(id, error);
    }
  }

  #tell(id: number, seat: Seat): void {
    seat.isDue = seat.sent;
    if (seat.sent) return;
    const { model } = seat;
    const nowMs = this.#options.clock.unixMs();
    const parts = seat.tab.update();
    if (parts === undefined && nowMs - seat.toldAtMs < BEAT_MS) return;
    seat.sent = true;
    seat.toldAtMs = nowMs;
    const { connection } = model;
    const update: MasterMessage = {
      type: 'update',
      now: model.masterTime(nowMs),
      heard: connection.kind === 'live' ? model.masterTime(connection.lastEventUnixMs) : null,
      ...(parts === undefined ? {} : { parts }),
    };
    void this.#say(id, update).then(() => {
      seat.sent = false;
      if (seat.isDue && this.#seats.has(id)) this.#guard(id, () => this.#tell(id, seat));
    });
  }

  #say(id: number, message: MasterMessage): Promise<void> {
    return this.#options.send(id, JSON.stringify(message));
  }
}
