/**
 * Hears of new leaders from a master that does not lead: a leader that was stopped or cut off cannot say goodbye, and waiting
 * for its silence to become too long takes over a minute. One idle connection; which master it is with changes when it breaks.
 * Where there is only one master there is nothing to hear. A master that holds it takes the agent's next link on it, without a handshake.
 *
 * Invariants: at most one connection or attempt at a time; nothing is called after `stop`.
 */
import type { Clock } from '../../base/clock.js';
import type { Random } from '../../base/random.js';
import type { Trust } from '../../net/trust.js';
import type * as link from '../../wire/gen/mesoctl-link.js';
import { LinkConnection } from './link-connection.js';
import { ASKS_TO_BE_HELD, type Dialed, dialLink } from './link-dial.js';
import { LINK_VERSION, type LinkLimits } from './link-protocol.js';

export interface LeaderWatchOptions {
  /** The watch tries one of these first. */
  readonly configured: readonly string[];
  /** The configured and the learned masters. */
  masters(): readonly string[];
  /** Where the link to the leader goes; this watch goes elsewhere. */
  leader(): Pick<Reached, 'address' | 'socket'> | undefined;
  readonly clock: Clock;
  readonly random: Random;
  readonly limits: LinkLimits;
  readonly trust: Trust | undefined;
  /** As for the link: the master that was watched may have been everybody's. */
  spreadMs(): number;
  onLeader(notice: link.LeaderNotice): void;
}

/** An open connection to a master. */
export interface Reached extends Omit<Dialed, 'head'> {
  readonly address: string;
  readonly connection: LinkConnection;
}

/** Of one attempt: another master is tried rather than waited for. Ms. */
const CONNECT_TIMEOUT_MS = 2_000;
/** Between two attempts; masters that restart must not be met by everybody at once. Ms. */
const RETRY_MIN_MS = 500;
const RETRY_SPREAD_MS = 2_000;

export class LeaderWatch {
  readonly #options: LeaderWatchOptions;
  #watched: Reached | undefined;
  #abandonDial: (() => void) | undefined;
  #timer: NodeJS.Timeout | undefined;
  #isOn = false;
  #isFirstAttempt = true;

  constructor(options: LeaderWatchOptions) {
    this.#options = options;
  }

  /** A master is there that will tell of the next leader. */
  get isListening(): boolean {
    return this.#watched !== undefined;
  }

  /** `handOver` has something to give. */
  get isHeld(): boolean {
    return this.#watched?.isHeld === true;
  }

  /** Unless it is on. */
  start(): void {
    if (this.#isOn || this.#options.masters().length < 2) return;
    this.#isOn = true;
    this.#isFirstAttempt = true;
    this.#retryLater();
  }

  /** Its connection, if a link may begin on that; the watch is stopped then. */
  handOver(): Reached | undefined {
    const watched = this.#watched;
    if (watched?.isHeld !== true) return undefined;
    this.#watched = undefined;
    this.stop();
    return watched;
  }

  /** Moves to another master if the watched one is the leader, which cannot report its own failure. */
  avoidLeader(): void {
    const watched = this.#watched;
    const leader = this.#options.leader();
    if (watched === undefined || leader === undefined) return;
    // One master can be known both by its configured host name and by its advertised address.
    const { remoteAddress, remotePort } = leader.socket;
    const isSamePeer = watched.socket.remoteAddress === remoteAddress && watched.socket.remotePort === remotePort;
    if (isSamePeer || watched.address === leader.address) watched.connection.close('closed', 'that master leads now');
  }

  stop(): void {
    this.#isOn = false;
    clearTimeout(this.#timer);
    this.#abandonDial?.();
    this.#watched?.connection.close('closed', 'nobody needs to be watched');
  }

  #connect(): void {
    const { configured, masters, random, leader, trust } = this.#options;
    const isOther = (address: string) => address !== leader()?.address;
    const others = (this.#isFirstAttempt && configured.some(isOther) ? configured : masters()).filter(isOther);
    this.#isFirstAttempt = false;
    const address = others[Math.floor(random.next() * others.length)];
    if (address === undefined) {
      // The cluster has shrunk to one master.
      this.#isOn = false;
      return;
    }
    this.#abandonDial = dialLink(
      address,
      { timeoutMs: CONNECT_TIMEOUT_MS, trust, headers: ASKS_TO_BE_HELD },
      (outcome) => {
        this.#abandonDial = undefined;
        if (outcome.kind === 'connected') this.#listen(address, outcome);
        else this.#retryLater();
      },
    );
  }

  #listen(address: string, { head, isHeld, socket }: Dialed): void {
    const { limits, clock } = this.#options;
    const connection = new LinkConnection({
      socket,
      head,
      limits,
      clock,
      observer: {
        onRecord: ({ leader }) => {
          if (leader !== undefined) this.#options.onLeader(leader);
        },
        onClosed: () => {
          this.#watched = undefined;
          this.#retryLater();
        },
      },
    });
    this.#watched = { address, connection, isHeld, socket };
    connection.send({ hello: { min_version: LINK_VERSION.min, max_version: LINK_VERSION.max, watch: true } });
    this.avoidLeader();
  }

  #retryLater(): void {
    if (!this.#isOn) return;
    const spreadMs = Math.max(RETRY_SPREAD_MS, this.#options.spreadMs());
    const waitMs = RETRY_MIN_MS + this.#options.random.next() * spreadMs;
    this.#timer = setTimeout(() => this.#connect(), waitMs);
  }
}
