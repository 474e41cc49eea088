/**
 * The agent's side of the link. It finds the leader among the configured and learned masters, follows redirects and
 * leader notices, reconnects indefinitely with backoff and jitter, and delivers frames in order. It has one connection
 * at a time, with any number of channels. A relaying master (relay/DESIGN.md) keeps the connection across leader
 * changes and runs successive links on it.
 *
 * Registration is the caller's job. After `onUp` the agent sends first, and after `onLost` any frame it sent may have
 * been lost.
 *
 * Invariants: `onUp` and `onLost` alternate, and `onFrame` runs only between them. No callback runs after `close` has
 * resolved.
 */
import type { Socket } from 'node:net';
import { backoffMs } from '../../base/backoff.js';
import type { Clock } from '../../base/clock.js';
import { type Random, shuffle } from '../../base/random.js';
import type { Logger } from '../../base/system/logger.js';
import { clampTimerDelay } from '../../base/timer-delay.js';
import { hostAndPort } from '../../net/address.js';
import type { MasterList } from '../../net/learned-masters.js';
import { isEncrypted } from '../../net/peer.js';
import type { TlsTrustConfig } from '../../net/trust.js';
import type * as link from '../../wire/gen/mesoctl-link.js';
import type * as mesos from '../../wire/gen/mesos.js';
import { ChannelSequenceTracker } from './channels.js';
import { FailedConnectAttemptLog } from './failed-attempts.js';
import { LeaderWatch, type OpenMasterConnection } from './leader-watch.js';
import { LinkConnection, type LinkConnectionObserver } from './link-connection.js';
import { dialLink, RELAY_OPT_IN_HEADERS, type UpgradedSocket } from './link-dial.js';
import {
  type AgentFrameBody,
  DEFAULT_LINK_LIMITS,
  type LinkCloseReason,
  type LinkLimits,
  MASTERS_NOTICE_CAPABILITY,
  SUPPORTED_LINK_VERSION_RANGE,
} from './link-protocol.js';
import { RestoredClusterCheck } from './restored-cluster-check.js';

export interface LinkClientObserver {
  /**
   * Called once connected to the leader. Wait a random time up to `reregister_jitter_ms`, then send the first frame.
   */
  onUp(welcome: link.Welcome): void;
  /** Delivers a frame whose sequence number and term have been validated. */
  onFrame(channel: number, frame: link.MasterFrame): void;
  /** Called when the link is lost, before reconnecting. May run synchronously inside `send` or `close`. */
  onLost(reason: LinkCloseReason, detail: string): void;
  /** Called when a master rejects the agent for any reason except NOT_LEADER. The client retries with backoff. */
  onRefused(refused: link.Refused): void;
  /** Called when the cluster has a new CA. */
  onKeys?(notice: link.KeysNotice): void;
}

/** Stores the master addresses that leaders report. */
export interface LearnedMasterStore {
  /** Learned addresses, as HOST:PORT. May include configured masters. */
  readonly learned: readonly string[];
  update(list: MasterList): void;
}

export interface LinkClientOptions {
  /** Master addresses, as HOST:PORT or [IPV6]:PORT. Never empty. */
  readonly masters: readonly string[];
  /** Store of learned masters. If undefined, only `masters` and the leaders they report are dialed. */
  readonly discovery?: LearnedMasterStore | undefined;
  /** Returns the Hello fields. Called for each attempt, so that the cluster id and highest term are current. */
  hello(): Omit<link.Hello, 'min_version' | 'max_version'>;
  readonly observer: LinkClientObserver;
  readonly clock: Clock;
  /** Source of jitter. */
  readonly random: Random;
  readonly logger: Logger;
  /** How masters are verified over TLS. Undefined means plaintext. */
  readonly trust?: TlsTrustConfig | undefined;
  readonly limits?: Partial<LinkLimits> | undefined;
  /** Initial and maximum backoff after all masters have failed. Defaults to 100 and 10,000. */
  readonly backoffMs?: { readonly min: number; readonly max: number } | undefined;
  /**
   * How long to wait for a leader notice before trying other masters, and for a relay to reach the announced leader.
   * Defaults to 1,000, enough for ten elections.
   */
  readonly noticeTimeoutMs?: number | undefined;
}

/** Maximum number of consecutive redirects to follow without backoff. */
const MAX_REDIRECTS = 3;
/** A link that lasted this long resets the backoff. */
const STABLE_LINK_MS = 5_000;
/**
 * Cap on reconnect jitter, as a fraction of the ping timeout. The leader may still be alive and counting from an old
 * pong.
 */
const MAX_JITTER_FRACTION = 0.6;
/** The time that all agents need to reconnect after an election, in multiples of `notice_window_ms`. */
const RECONNECTION_NOTICE_WINDOWS = 2;
/** How long `close` waits for the master to read the last frames. */
const CLOSE_GRACE_MS = 1_000;

const NOOP_OBSERVER: LinkConnectionObserver = { onRecord: () => undefined, onClosed: () => undefined };

interface LiveLink {
  readonly connection: LinkConnection;
  readonly isRelayConnection: boolean;
  channels: ChannelSequenceTracker;
  readonly address: string;
  readonly socket: Socket;
  /** True if the peer has a master certificate from a CA that the agent trusts. */
  readonly isVerified: boolean;
  /** The restored cluster that the agent agreed to move to, as sent in Hello. */
  successorId: string | undefined;
  welcome: link.Welcome | undefined;
  upSinceMs: number;
  /** Inactivity timeout that the relaying master announced. */
  relayTimeoutMs: number | undefined;
  /** True once any link on this connection completed its handshake, which raises the record size limit. */
  wasWelcomed: boolean;
}

export class LinkClient {
  readonly #options: LinkClientOptions;
  readonly #limits: LinkLimits;
  readonly #noticeTimeoutMs: number;
  /** The configured masters, shuffled so that agents spread evenly over the relays. */
  readonly #configured: readonly string[];
  /** The configured masters, then the learned ones, which may be unreachable from behind NAT. */
  #masters: readonly string[];
  #live: LiveLink | undefined;
  #timer: NodeJS.Timeout | undefined;
  /** Deadline for the relay to reach a leader that another master has announced. */
  #leaveTimer: NodeJS.Timeout | undefined;
  #abandonDial: (() => void) | undefined;
  /** Address of the latest connection attempt. */
  #dialed: string | undefined;
  #started = false;
  #closed = false;
  /** Index of the next master to try. */
  #next = 0;
  /** Number of consecutive failed connection rounds. */
  #failures = 0;
  /**
   * The leader behind the last relaying standby. It may be missing from `#masters`, and is tried after they have all
   * failed.
   */
  #lastResort: { readonly address: string; readonly after: number } | undefined;
  #redirects = 0;
  #redirect: string | undefined;
  /** Reconnect jitter window from the last Welcome. */
  #spreadMs = 0;
  #notBeforeMs = 0;
  /** Highest term received in a leader notice. */
  #noticedTerm = 0;
  readonly #watch: LeaderWatch;
  readonly #attempts: FailedConnectAttemptLog;
  readonly #restoredCluster: RestoredClusterCheck;
  /**
   * The restored cluster to move to. Valid only for the next attempt, because the check of the other masters goes
   * stale.
   */
  #successorId: string | undefined;

  constructor(options: LinkClientOptions) {
    this.#options = options;
    this.#configured = shuffle([...options.masters], options.random);
    this.#masters = [...this.#configured, ...this.#learnedOnly()];
    this.#attempts = new FailedConnectAttemptLog(options.clock, options.logger);
    this.#restoredCluster = new RestoredClusterCheck(() => this.#masters);
    this.#limits = { ...DEFAULT_LINK_LIMITS, ...options.limits };
    this.#noticeTimeoutMs = options.noticeTimeoutMs ?? 1_000;
    this.#watch = new LeaderWatch({
      configured: options.masters,
      masters: () => this.#masters,
      leader: () => this.#live,
      clock: options.clock,
      random: options.random,
      limits: this.#limits,
      trust: options.trust,
      spreadMs: () => this.#spreadMs,
      delayMs: () => this.#remainingReconnectionMs(),
      onLeader: (notice) => this.#onNotice(notice),
    });
  }

  /** True between `onUp` and `onLost`. */
  get isUp(): boolean {
    return this.#live?.welcome !== undefined;
  }

  /** Starts connecting. Later calls do nothing. */
  start(): void {
    if (this.#started) return;
    this.#started = true;
    this.#watch.start();
    this.#connect();
  }

  /**
   * Queues a frame with its sequence number and term. Drops it and returns false if the link is down or the channel
   * closed.
   */
  send(channel: number, body: AgentFrameBody): boolean {
    const live = this.#live;
    if (live?.welcome === undefined) return false;
    const sequence = live.channels.nextSent(channel);
    if (sequence === undefined) return false;
    const last_received = live.channels.lastReceived(channel) || undefined;
    return live.connection.send({ agent: { channel, sequence, term: live.welcome.term, last_received, ...body } });
  }

  /** Stops sending and delivering the channel's frames on the current connection. */
  closeChannel(channel: number): void {
    this.#live?.channels.close(channel);
  }

  /** Closes the current connection, if any, and reconnects. `onLost` runs before this returns. */
  reconnect(detail: string): void {
    this.#live?.connection.close('closed', detail);
  }

  /**
   * Flushes and closes the client permanently. Resolves when the master has read everything, or after `CLOSE_GRACE_MS`.
   */
  async close(): Promise<void> {
    if (this.#closed) return;
    this.#closed = true;
    this.#watch.stop();
    clearTimeout(this.#timer);
    this.#abandonDial?.();
    const connection = this.#live?.connection;
    if (connection === undefined) return;
    const gone = connection.whenClosed();
    connection.close('closed', 'the agent is shutting down');
    let timer: NodeJS.Timeout | undefined;
    const late = new Promise<void>((resolve) => {
      timer = setTimeout(resolve, CLOSE_GRACE_MS);
    });
    await Promise.race([gone, late]);
    clearTimeout(timer);
  }

  /** Estimates how long the other agents still need to reach this link's leader, assuming that it is new. */
  #remainingReconnectionMs(): number {
    const { upSinceMs = 0, welcome } = this.#live ?? {};
    const endMs = upSinceMs + RECONNECTION_NOTICE_WINDOWS * (welcome?.notice_window_ms ?? 0);
    return Math.max(0, endMs - this.#options.clock.now().monotonicMs);
  }

  /** Returns the learned masters that are not configured, in random order. */
  #learnedOnly(): readonly string[] {
    const { discovery, random } = this.#options;
    const others = (discovery?.learned ?? []).filter((address) => !this.#configured.includes(address));
    return shuffle(others, random);
  }

  /** Reorders the masters so that, after this link, the configured ones are dialed before the learned ones. */
  #onMasters(live: LiveLink, { addresses = [], is_partial: isPartial = false }: link.MastersNotice): void {
    this.#options.discovery?.update({ addresses, isPartial });
    const all = [...this.#configured, ...this.#learnedOnly()];
    if (all.length === this.#configured.length && this.#masters.length === all.length) return;
    if (live.welcome?.is_carried === true) {
      this.#masters = [...new Set([live.address, ...all])];
      this.#setLastResort(live, live.welcome);
    } else {
      this.#masters = all;
      // `#retry` advances to the first master.
      this.#next = all.length - 1;
      this.#watch.start();
    }
  }

  /** Switches to the announced leader if its term is newer than the link's. */
  #onNotice({ term, address, cluster_id: clusterId }: link.LeaderNotice): void {
    const own = this.#live?.welcome?.cluster_id ?? this.#options.hello().cluster_id;
    // Terms of different clusters are not comparable.
    if (clusterId !== undefined && own !== undefined && clusterId !== own) return;
    const current = Math.max(this.#noticedTerm, Number(this.#live?.welcome?.term ?? 0));
    if (this.#closed || Number(term) <= current) return;
    this.#noticedTerm = Number(term);
    this.#redirects = 0;
    this.#redirect = addressOf(address);
    const isTrying = this.#abandonDial !== undefined || (this.#live !== undefined && !this.isUp);
    // The attempt in progress already targets that leader.
    if (isTrying && this.#dialed === this.#redirect) return;
    const why = `another master is the leader in term ${term}`;
    clearTimeout(this.#leaveTimer);
    // A relay that closed the link but kept the connection is alive, and usually knows the new leader too.
    if (this.#live?.isRelayConnection === true && !this.isUp)
      this.#leaveTimer = setTimeout(() => this.#leave(why), this.#noticeTimeoutMs);
    else this.#leave(why);
  }

  #leave(why: string): void {
    if (this.#watch.canHandOver) this.#redirect = undefined;
    const wasUp = this.isUp;
    // Do not flush, because a hung master would never read the queue and the socket would stay open.
    this.#live?.connection.destroy('closed', why);
    if (wasUp) return;
    clearTimeout(this.#timer);
    this.#abandonDial?.();
    this.#abandonDial = undefined;
    if (!this.#takeWatch()) this.#connect();
  }

  /** Starts a link on the watch connection. Returns false if there is none to reuse. */
  #takeWatch(): boolean {
    const reached = this.#watch.handOver();
    if (reached !== undefined) this.#begin(reached);
    return reached !== undefined;
  }

  #connect(): void {
    const waitMs = this.#notBeforeMs - this.#options.clock.now().monotonicMs;
    if (waitMs > 0) {
      clearTimeout(this.#timer);
      this.#timer = setTimeout(() => this.#connect(), clampTimerDelay(waitMs + 1));
      return;
    }
    const address = this.#redirect ?? this.#masters[this.#next % this.#masters.length] ?? '';
    this.#redirect = undefined;
    this.#dialed = address;
    const { trust } = this.#options;
    // An agent with only one known master does not use the relay, or it would lose the leader when that standby fails.
    const headers = this.#masters.length > 1 ? RELAY_OPT_IN_HEADERS : undefined;
    this.#abandonDial = dialLink(address, { timeoutMs: this.#limits.helloTimeoutMs, trust, headers }, (outcome) => {
      this.#abandonDial = undefined;
      if (outcome.kind === 'connected') this.#onConnected(address, outcome);
      else if (outcome.kind === 'redirect') this.#followRedirect(outcome.address);
      else {
        if (outcome.status !== undefined) this.#restoredCluster.recordResponse(address, undefined);
        else this.#restoredCluster.recordUnreachable(address);
        this.#successorId = undefined;
        this.#attempts.note(address, outcome.detail);
        this.#retry();
      }
    });
  }

  #onConnected(address: string, { head, isRelayConnection, socket }: UpgradedSocket): void {
    const { clock } = this.#options;
    const connection = new LinkConnection({ socket, head, limits: this.#limits, clock, observer: NOOP_OBSERVER });
    this.#begin({ address, connection, isRelayConnection, socket });
  }

  #begin({ address, connection, isRelayConnection, socket }: OpenMasterConnection): void {
    const { clock, trust } = this.#options;
    this.#restoredCluster.recordResponse(address, undefined);
    const live: LiveLink = {
      connection,
      isRelayConnection,
      channels: new ChannelSequenceTracker(),
      address,
      socket,
      isVerified: trust?.role === 'master' && isEncrypted(socket),
      successorId: this.#successorId,
      welcome: undefined,
      upSinceMs: clock.now().monotonicMs,
      relayTimeoutMs: undefined,
      wasWelcomed: false,
    };
    connection.observer = {
      onRecord: (record) => this.#onRecord(live, record),
      onClosed: (reason, detail) => this.#onClosed(live, reason, detail),
    };
    this.#successorId = undefined;
    this.#dialed = address;
    this.#live = live;
    this.#timer = setTimeout(
      () => connection.close('handshake-timeout', 'timed out waiting for Welcome'),
      this.#limits.helloTimeoutMs,
    );
    this.#sendHello(live);
  }

  #sendHello({ connection, successorId }: LiveLink): void {
    const hello = {
      ...this.#options.hello(),
      min_version: SUPPORTED_LINK_VERSION_RANGE.min,
      max_version: SUPPORTED_LINK_VERSION_RANGE.max,
    };
    const following = successorId === undefined ? {} : { successor_id: successorId, highest_term: undefined };
    const capabilities = this.#options.discovery && { capabilities: [MASTERS_NOTICE_CAPABILITY] };
    connection.send({ hello: { ...hello, ...following, ...capabilities } });
  }

  #onRecord(live: LiveLink, record: link.LinkRecord): void {
    // Ignore leader notices left over from when this was the watch connection.
    if (record.leader !== undefined && (live.isRelayConnection || live.welcome === undefined)) return;
    if (live.isRelayConnection && record.held !== undefined) this.#onHeld(live, record.held);
    else if (live.welcome !== undefined && record.keys !== undefined) this.#options.observer.onKeys?.(record.keys);
    else if (live.welcome !== undefined && record.masters !== undefined) this.#onMasters(live, record.masters);
    else if (live.welcome !== undefined) this.#onFrame(live, live.welcome, record.master);
    else if (record.welcome !== undefined) this.#onWelcome(live, record.welcome);
    else if (record.refused !== undefined) this.#onRefused(live, record.refused);
    else live.connection.close('protocol', 'the first record must be Welcome or Refused');
  }

  #onHeld(live: LiveLink, { anew, silence_ms }: link.Held): void {
    live.relayTimeoutMs = silence_ms;
    if (anew !== undefined) {
      this.#endLink(live, 'term-over', anew);
      this.#sendHello(live);
    }
    this.#watchIdle(live);
  }

  #onWelcome(live: LiveLink, welcome: link.Welcome): void {
    clearTimeout(this.#timer);
    const { cluster_id: ownId, highest_term: highestTerm } = this.#options.hello();
    const isSuccessor = ownId !== undefined && ownId !== welcome.cluster_id;
    if (isSuccessor && !live.isVerified && welcome.cluster_id !== live.successorId) {
      live.connection.close(
        'protocol',
        `the master belongs to cluster ${welcome.cluster_id}, but the agent belongs to ${ownId}`,
      );
      return;
    }
    if (isSuccessor) this.#noticedTerm = 0;
    else if (Number(welcome.term) < Number(highestTerm ?? 0)) {
      live.connection.close(
        'protocol',
        `master has stale term ${welcome.term}; the highest known term is ${highestTerm}`,
      );
      return;
    }
    live.welcome = welcome;
    this.#spreadMs = welcome.reconnect_jitter_ms ?? 0;
    this.#attempts.reset();
    this.#restoredCluster.reset();
    live.upSinceMs = this.#options.clock.now().monotonicMs;
    this.#redirects = 0;
    this.#redirect = undefined;
    if (Number(welcome.term) >= this.#noticedTerm) clearTimeout(this.#leaveTimer);
    if (!live.wasWelcomed) live.connection.admitLargeRecords();
    live.wasWelcomed = true;
    if (welcome.is_carried === true) {
      // The relaying standby tracks the leader, so no watch is needed.
      this.#watch.stop();
      this.#setLastResort(live, welcome);
    } else {
      live.relayTimeoutMs = undefined;
      this.#lastResort = undefined;
      this.#watch.start();
      this.#watch.avoidLeader();
    }
    this.#watchIdle(live);
    this.#options.observer.onUp(welcome);
  }

  /** Sets the dial order for when the relaying standby fails: all other masters, then its leader. */
  #setLastResort(live: LiveLink, { master_info: { address } }: link.Welcome): void {
    this.#retryLast(live.address);
    this.#lastResort = address && { address: addressOf(address), after: this.#next + this.#masters.length };
  }

  /**
   * Moves `address` to the end of the retry order. If that standby hangs, retrying it first would use up the remaining
   * ping timeout.
   */
  #retryLast(address: string): void {
    const { length } = this.#masters;
    const at = this.#masters.indexOf(address);
    if (at >= 0) this.#next += (at - (this.#next % length) + length) % length;
  }

  #onRefused(live: LiveLink, refused: link.Refused): void {
    const { leader } = refused;
    this.#restoredCluster.recordResponse(live.address, refused.cluster_id);
    if (this.#mayFollow(live, refused)) {
      this.#successorId = refused.cluster_id;
      this.#redirect = live.address;
      live.connection.close('refused', refused.message);
      return;
    }
    if (refused.code === 'NOT_LEADER' && leader !== undefined) this.#redirect = addressOf(leader);
    else if (refused.code !== 'NOT_LEADER') this.#options.observer.onRefused(refused);
    live.connection.close('refused', refused.message);
  }

  /** Whether the agent may move to a cluster that was restored from a snapshot of its own cluster. */
  #mayFollow({ address }: LiveLink, { cluster_id: newId, succeeds }: link.Refused): boolean {
    const { cluster_id: oldId } = this.#options.hello();
    if (succeeds !== true || !newId || oldId === undefined) return false;
    const mayFollow = this.#restoredCluster.onOffer({ address, oldId, newId });
    // Reduce the backoff, so that the other masters are checked soon even after a long outage.
    if (!mayFollow) this.#failures = Math.min(this.#failures, 1);
    return mayFollow;
  }

  #onFrame(live: LiveLink, welcome: link.Welcome, frame: link.MasterFrame | undefined): void {
    if (frame === undefined) {
      live.connection.close('protocol', 'only master frames may follow Welcome');
      return;
    }
    const disposition = live.channels.receive(frame.channel, Number(frame.sequence));
    if (disposition === 'gap')
      live.connection.close('protocol', `frame ${frame.sequence} on channel ${frame.channel} is out of sequence`);
    else if (Number(frame.term) > Number(welcome.term))
      live.connection.close('protocol', `received a frame for term ${frame.term} on a link for term ${welcome.term}`);
    else if (disposition === 'deliver' && Number(frame.term) === Number(welcome.term))
      this.#options.observer.onFrame(frame.channel, frame);
  }

  // Enforces the inactivity timeout. The timer rechecks at the earliest possible expiry instead of being reset by every
  // frame.
  #watchIdle(live: LiveLink, isRecheck = false): void {
    if (this.#live !== live) return;
    clearTimeout(this.#timer);
    const never = Number.POSITIVE_INFINITY;
    const idleMs = Math.min(live.relayTimeoutMs ?? never, (live.welcome?.total_ping_timeout_seconds ?? never) * 1000);
    const silentMs = this.#options.clock.now().monotonicMs - live.connection.lastReceivedMs;
    if (silentMs < idleMs)
      this.#timer = setTimeout(() => this.#watchIdle(live), clampTimerDelay(idleMs - silentMs + 1));
    // This process may have been stalled, so read pending input first.
    else if (!isRecheck) setImmediate(() => this.#watchIdle(live, true));
    else live.connection.close('idle', `no data received for ${Math.round(idleMs)} ms`);
  }

  #endLink(live: LiveLink, reason: LinkCloseReason, detail: string): void {
    if (live.welcome === undefined) return;
    const spreadMs = Math.min(this.#spreadMs, live.welcome.total_ping_timeout_seconds * 1000 * MAX_JITTER_FRACTION);
    live.welcome = undefined;
    live.successorId = undefined;
    live.channels = new ChannelSequenceTracker();
    const nowMs = this.#options.clock.now().monotonicMs;
    if (nowMs - live.upSinceMs >= STABLE_LINK_MS) this.#failures = 0;
    if (spreadMs > 0) this.#notBeforeMs = nowMs + spreadMs * this.#options.random.next();
    this.#options.observer.onLost(reason, detail);
  }

  #onClosed(live: LiveLink, reason: LinkCloseReason, detail: string): void {
    clearTimeout(this.#timer);
    clearTimeout(this.#leaveTimer);
    this.#live = undefined;
    const { welcome } = live;
    const wasUp = welcome !== undefined;
    if (wasUp) this.#endLink(live, reason, detail);
    else this.#attempts.note(live.address, detail);
    if (this.#closed) return;
    const redirect = this.#redirect;
    if (wasUp && redirect === undefined && this.#takeWatch()) return;
    if (redirect !== undefined) this.#followRedirect(redirect);
    else if (wasUp && reason === 'peer-closed' && this.#watch.isListening) this.#awaitNotice(welcome);
    else this.#retry();
  }

  /** Waits briefly for a leader notice. If the leader has just died, the other masters know no successor yet. */
  #awaitNotice({ notice_window_ms: windowMs = 0 }: link.Welcome): void {
    const waitMs = windowMs + (this.#noticeTimeoutMs * (1 + this.#options.random.next())) / 2;
    this.#timer = setTimeout(() => this.#retry(), waitMs);
  }

  #followRedirect(address: string): void {
    this.#redirects += 1;
    if (this.#redirects > MAX_REDIRECTS) {
      this.#redirects = 0;
      this.#redirect = undefined;
      this.#retry();
      return;
    }
    this.#redirect = address;
    this.#timer = setTimeout(() => this.#connect(), 0);
  }

  /** Tries the next master immediately, and backs off after each full round. */
  #retry(): void {
    const { min, max } = this.#options.backoffMs ?? { min: 100, max: 10_000 };
    this.#next += 1;
    let waitMs = 0;
    if (this.#next % this.#masters.length === 0 || this.#masters.length === 1) {
      waitMs = this.#options.random.next() * backoffMs(min, max, this.#failures);
      this.#failures += 1;
    }
    if (this.#next > (this.#lastResort?.after ?? Number.POSITIVE_INFINITY)) {
      this.#redirect = this.#lastResort?.address;
      this.#lastResort = undefined;
    }
    // Do not start a watch after losing a standby, or all its agents would perform two TLS handshakes.
    if (this.#lastResort === undefined) this.#watch.start();
    this.#attempts.logIfDue(this.#masters.length);
    this.#timer = setTimeout(() => this.#connect(), waitMs);
  }
}

function addressOf({ hostname, ip, port }: mesos.Address): string {
  return hostAndPort(ip ?? hostname ?? '', port);
}
