/**
 * Keeps one idle connection to a standby master to learn of new leaders. A frozen or partitioned leader does not close
 * its connections, and the ping timeout takes over a minute. The watch moves to another master when the connection
 * breaks, and is off if there is only one master. The agent's next link reuses this connection if the watched master
 * relays links or becomes the leader.
 *
 * Invariants: there is at most one connection or attempt at a time. No callback runs after `stop`.
 */
import type { Clock } from '../../base/clock.js';
import type { Random } from '../../base/random.js';
import type { TlsTrustConfig } from '../../net/trust.js';
import type * as link from '../../wire/gen/mesoctl-link.js';
import { LinkConnection } from './link-connection.js';
import { dialLink, RELAY_OPT_IN_HEADERS, type UpgradedSocket } from './link-dial.js';
import { type LinkLimits, SUPPORTED_LINK_VERSION_RANGE } from './link-protocol.js';

export interface LeaderWatchOptions {
  /** The configured masters. The watch tries one of them first. */
  readonly configured: readonly string[];
  /** Returns the configured and the learned masters. */
  masters(): readonly string[];
  /** Returns the master that the agent's link is connected to, which the watch avoids. */
  leader(): Pick<OpenMasterConnection, 'address' | 'socket'> | undefined;
  readonly clock: Clock;
  readonly random: Random;
  readonly limits: LinkLimits;
  readonly trust: TlsTrustConfig | undefined;
  /** Returns the reconnect jitter window. Jitter is needed because all agents may have watched the same master. */
  spreadMs(): number;
  /** Returns an additional delay before the next attempt, while other agents may still be connecting to a new leader. */
  delayMs(): number;
  onLeader(notice: link.LeaderNotice): void;
}

/** An open connection to a master. */
export interface OpenMasterConnection extends Omit<UpgradedSocket, 'head'> {
  readonly address: string;
  readonly connection: LinkConnection;
}

/**
 * Total timeout for the TCP, TLS and HTTP upgrade round trips, allowing 1.2 s each. After that, another master is
 * tried.
 */
const CONNECT_TIMEOUT_MS = 4_000;
/** Minimum delay and jitter between attempts, so that agents do not all hit a restarting master together. */
const RETRY_MIN_MS = 500;
const RETRY_SPREAD_MS = 2_000;

export class LeaderWatch {
  readonly #options: LeaderWatchOptions;
  #watched: OpenMasterConnection | undefined;
  #abandonDial: (() => void) | undefined;
  #timer: NodeJS.Timeout | undefined;
  #isOn = false;
  #isFirstAttempt = true;
  /** True only during `onLeader`, if the watched master has announced itself. Later it may be the master that failed. */
  #isWatchingNewLeader = false;

  constructor(options: LeaderWatchOptions) {
    this.#options = options;
  }

  /** True while connected to a master that will announce the next leader. */
  get isListening(): boolean {
    return this.#watched !== undefined;
  }

  /** True if `handOver` would return a connection. */
  get canHandOver(): boolean {
    return this.#watched !== undefined && (this.#watched.isRelayConnection || this.#isWatchingNewLeader);
  }

  /** Starts the watch unless it is already running. */
  start(): void {
    if (this.#isOn || this.#options.masters().length < 2) return;
    this.#isOn = true;
    this.#isFirstAttempt = true;
    this.#retryLater();
  }

  /** Stops the watch and returns its connection if a link can reuse it. Otherwise returns undefined. */
  handOver(): OpenMasterConnection | undefined {
    const watched = this.#watched;
    if (!this.canHandOver) return undefined;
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
    if (isSamePeer || watched.address === leader.address)
      watched.connection.close('closed', 'the watched master became the leader');
  }

  stop(): void {
    this.#isOn = false;
    clearTimeout(this.#timer);
    this.#abandonDial?.();
    this.#watched?.connection.close('closed', 'leader watch stopped');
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
      { timeoutMs: CONNECT_TIMEOUT_MS, trust, headers: RELAY_OPT_IN_HEADERS },
      (outcome) => {
        this.#abandonDial = undefined;
        if (outcome.kind === 'connected') this.#listen(address, outcome);
        else this.#retryLater();
      },
    );
  }

  #listen(address: string, { head, isRelayConnection, socket }: UpgradedSocket): void {
    const { limits, clock } = this.#options;
    const connection = new LinkConnection({
      socket,
      head,
      limits,
      clock,
      observer: {
        onRecord: ({ leader }) => {
          if (leader === undefined) return;
          this.#isWatchingNewLeader = leader.accepts_link === true;
          this.#options.onLeader(leader);
          this.#isWatchingNewLeader = false;
        },
        onClosed: () => {
          this.#watched = undefined;
          this.#retryLater();
        },
      },
    });
    this.#watched = { address, connection, isRelayConnection, socket };
    connection.send({
      hello: {
        min_version: SUPPORTED_LINK_VERSION_RANGE.min,
        max_version: SUPPORTED_LINK_VERSION_RANGE.max,
        watch: true,
      },
    });
    this.avoidLeader();
  }

  #retryLater(): void {
    if (!this.#isOn) return;
    const spreadMs = Math.max(RETRY_SPREAD_MS, this.#options.spreadMs());
    const waitMs = RETRY_MIN_MS + this.#options.delayMs() + this.#options.random.next() * spreadMs;
    this.#timer = setTimeout(() => this.#connect(), waitMs);
  }
}
