/**
 * The agents' side of the link: finds the leader among the configured and the learned masters, follows its redirects, reconnects with
 * back-off and jitter for ever, moves to a new leader that another master tells of, and delivers frames in order. One connection at a time; many channels on it if wanted.
 * A master that holds the connection (relay/DESIGN.md) has one link after the other on it, whoever leads.
 * It knows nothing of registration: after `onUp` the agent speaks first, after `onLost` everything it sent may be lost.
 *
 * Invariants: `onUp` and `onLost` alternate; `onFrame` comes only between them; nothing is called after `close` resolved.
 */
import type { Socket } from 'node:net';
import type { Clock } from '../../base/clock.js';
import { type Random, shuffle } from '../../base/random.js';
import type { Logger } from '../../base/system/logger.js';
import { timerDelay } from '../../base/timer-delay.js';
import { hostAndPort } from '../../net/address.js';
import type { MasterList } from '../../net/learned-masters.js';
import { isEncrypted } from '../../net/peer.js';
import type { Trust } from '../../net/trust.js';
import type * as link from '../../wire/gen/mesoctl-link.js';
import type * as mesos from '../../wire/gen/mesos.js';
import { Channels } from './channels.js';
import { FailedAttempts } from './failed-attempts.js';
import { LeaderWatch, type Reached } from './leader-watch.js';
import { LinkConnection, type LinkConnectionObserver } from './link-connection.js';
import { ASKS_TO_BE_HELD, type Dialed, dialLink } from './link-dial.js';
import {
  type AgentFrameBody,
  DEFAULT_LINK_LIMITS,
  LINK_VERSION,
  type LinkCloseReason,
  type LinkLimits,
  MASTERS_CAPABILITY,
} from './link-protocol.js';
import { Succession } from './succession.js';

export interface LinkClientObserver {
  /** Connected to the leader of `welcome.term`. Wait uniform [0, reregister_jitter_ms], then send the first frame. */
  onUp(welcome: link.Welcome): void;
  /** Sequence and term are checked. */
  onFrame(channel: number, frame: link.MasterFrame): void;
  /** The link that `onUp` announced is gone; a new one is on its way. May come from inside `send` or `close`. */
  onLost(reason: LinkCloseReason, detail: string): void;
  /** A master refused for another reason than not leading. The client tries again, slowly. */
  onRefused(refused: link.Refused): void;
  /** The cluster has a new authority. */
  onKeys?(notice: link.KeysNotice): void;
}

/** Remembers the masters that leaders report. */
export interface MasterDiscovery {
  /** HOST:PORT of each. It may include configured masters. */
  readonly learned: readonly string[];
  update(list: MasterList): void;
}

export interface LinkClientOptions {
  /** HOST:PORT or [IPV6]:PORT, at least one. */
  readonly masters: readonly string[];
  /** Undefined: the client dials only `masters` and the leaders that these name. */
  readonly discovery?: MasterDiscovery | undefined;
  /** Asked anew for each attempt, so that cluster id and highest term are current. */
  hello(): Omit<link.Hello, 'min_version' | 'max_version'>;
  readonly observer: LinkClientObserver;
  readonly clock: Clock;
  /** For jitter. */
  readonly random: Random;
  readonly logger: Logger;
  /** undefined: masters speak plainly. */
  readonly trust?: Trust | undefined;
  readonly limits?: Partial<LinkLimits> | undefined;
  /** First and largest upper bound of the wait after a round of all masters failed; default 100 and 10,000. Ms. */
  readonly backoffMs?: { readonly min: number; readonly max: number } | undefined;
  /** How long at most it waits to be told of the next leader before it asks around, and for its holder to find that one; default 1,000, ten elections. Ms. */
  readonly noticeTimeoutMs?: number | undefined;
}

/** Redirects followed in a row without waiting. */
const MAX_REDIRECTS = 3;
/** A link that lived this long was a good one: back-off starts anew. */
const GOOD_LINK_MS = 5_000;
/** Of the time after which a silent agent is unreachable: its link may be the only one that was lost, and its last pong is not new. */
const LONGEST_SPREAD = 0.6;
/** For the master to read what was sent last. */
const CLOSE_GRACE_MS = 1_000;

const NOBODY_YET: LinkConnectionObserver = { onRecord: () => undefined, onClosed: () => undefined };

interface LiveLink {
  readonly connection: LinkConnection;
  readonly isHeld: boolean;
  channels: Channels;
  readonly address: string;
  readonly socket: Socket;
  /** Its certificate says that it is a master of the agent's authority. */
  readonly isVouchedFor: boolean;
  /** Said in Hello: the cluster that the agent goes over to if this master leads it. */
  successorId: string | undefined;
  welcome: link.Welcome | undefined;
  upSinceMs: number;
  /** How long its holder may say nothing, as it has promised. Ms. */
  heldSilenceMs: number | undefined;
  /** It has had a link: records may be large. */
  wasWelcomed: boolean;
}

export class LinkClient {
  readonly #options: LinkClientOptions;
  readonly #limits: LinkLimits;
  readonly #noticeTimeoutMs: number;
  /** In an order of this agent's own, so that agents spread over those that hold them. */
  readonly #configured: readonly string[];
  /** The configured masters, then the learned ones, which may be unreachable from behind NAT. */
  #masters: readonly string[];
  #live: LiveLink | undefined;
  #timer: NodeJS.Timeout | undefined;
  /** Until the holder has to have found the leader that another master has told of. */
  #leaveTimer: NodeJS.Timeout | undefined;
  #abandonDial: (() => void) | undefined;
  /** Of the last attempt. */
  #dialed: string | undefined;
  #started = false;
  #closed = false;
  /** Next of `masters` to try. */
  #next = 0;
  /** Rounds that failed in a row. */
  #failures = 0;
  /** The leader behind the last standby: it may be none of `masters`, and is asked when they have failed. */
  #lastResort: { readonly address: string; readonly after: number } | undefined;
  #redirects = 0;
  #redirect: string | undefined;
  /** Over how long all agents dial again that a leader loses, as it said. */
  #spreadMs = 0;
  #notBeforeMs = 0;
  /** The newest leader that was heard of. */
  #noticedTerm = 0;
  readonly #watch: LeaderWatch;
  readonly #attempts: FailedAttempts;
  readonly #succession: Succession;
  /** Of the next attempt alone: what was heard of the other masters is new only now. */
  #successorId: string | undefined;

  constructor(options: LinkClientOptions) {
    this.#options = options;
    this.#configured = shuffle([...options.masters], options.random);
    this.#masters = [...this.#configured, ...this.#learnedOnly()];
    this.#attempts = new FailedAttempts(options.clock, options.logger);
    this.#succession = new Succession(() => this.#masters);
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
      onLeader: (notice) => this.#onNotice(notice),
    });
  }

  /** True between `onUp` and `onLost`. */
  get isUp(): boolean {
    return this.#live?.welcome !== undefined;
  }

  /** Begins to connect; once. */
  start(): void {
    if (this.#started) return;
    this.#started = true;
    this.#watch.start();
    this.#connect();
  }

  /** Adds the envelope and queues. Returns false when the link is down or the channel closed: the frame goes nowhere. */
  send(channel: number, body: AgentFrameBody): boolean {
    const live = this.#live;
    if (live?.welcome === undefined) return false;
    const sequence = live.channels.nextSent(channel);
    if (sequence === undefined) return false;
    return live.connection.send({ agent: { channel, sequence, term: live.welcome.term, ...body } });
  }

  /** No more frames of this channel are delivered or sent on the current connection. */
  closeChannel(channel: number): void {
    this.#live?.channels.close(channel);
  }

  /** Drops the current connection, if any, and connects anew. `onLost` comes before this returns. */
  reconnect(detail: string): void {
    this.#live?.connection.close('closed', detail);
  }

  /** Ends for good, after what is queued; resolves when the master has read it, or has had `CLOSE_GRACE_MS` to do so. */
  async close(): Promise<void> {
    if (this.#closed) return;
    this.#closed = true;
    this.#watch.stop();
    clearTimeout(this.#timer);
    this.#abandonDial?.();
    const connection = this.#live?.connection;
    if (connection === undefined) return;
    const gone = connection.whenGone();
    connection.close('closed', 'the agent is shutting down');
    let timer: NodeJS.Timeout | undefined;
    const late = new Promise<void>((resolve) => {
      timer = setTimeout(resolve, CLOSE_GRACE_MS);
    });
    await Promise.race([gone, late]);
    clearTimeout(timer);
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

  /** Somebody leads a newer term than that of the link: there, at once. */
  #onNotice({ term, address, cluster_id: clusterId }: link.LeaderNotice): void {
    const own = this.#live?.welcome?.cluster_id ?? this.#options.hello().cluster_id;
    // Terms of two clusters say nothing about each other.
    if (clusterId !== undefined && own !== undefined && clusterId !== own) return;
    const current = Math.max(this.#noticedTerm, Number(this.#live?.welcome?.term ?? 0));
    if (this.#closed || Number(term) <= current) return;
    this.#noticedTerm = Number(term);
    this.#redirects = 0;
    this.#redirect = addressOf(address);
    const isTrying = this.#abandonDial !== undefined || (this.#live !== undefined && !this.isUp);
    // The attempt under way goes there already.
    if (isTrying && this.#dialed === this.#redirect) return;
    const why = `another master leads term ${term}`;
    clearTimeout(this.#leaveTimer);
    // A master that has ended the link and kept the connection does not hang: most often it knows of that leader, too.
    if (this.#live?.isHeld === true && !this.isUp)
      this.#leaveTimer = setTimeout(() => this.#leave(why), this.#noticeTimeoutMs);
    else this.#leave(why);
  }

  #leave(why: string): void {
    if (this.#watch.isHeld) this.#redirect = undefined;
    const wasUp = this.isUp;
    // One that hangs would take nothing of what is queued, and keep the socket open meanwhile.
    this.#live?.connection.cut('closed', why);
    if (wasUp) return;
    clearTimeout(this.#timer);
    this.#abandonDial?.();
    this.#abandonDial = undefined;
    if (!this.#takeWatch()) this.#connect();
  }

  /** Begins a link on the connection of the watch. Returns whether there was one for that. */
  #takeWatch(): boolean {
    const reached = this.#watch.handOver();
    if (reached !== undefined) this.#begin(reached);
    return reached !== undefined;
  }

  #connect(): void {
    const waitMs = this.#notBeforeMs - this.#options.clock.now().monotonicMs;
    if (waitMs > 0) {
      clearTimeout(this.#timer);
      this.#timer = setTimeout(() => this.#connect(), timerDelay(waitMs + 1));
      return;
    }
    const address = this.#redirect ?? this.#masters[this.#next % this.#masters.length] ?? '';
    this.#redirect = undefined;
    this.#dialed = address;
    const { trust } = this.#options;
    // Who knows one master only would lose the leader with it.
    const headers = this.#masters.length > 1 ? ASKS_TO_BE_HELD : undefined;
    this.#abandonDial = dialLink(address, { timeoutMs: this.#limits.helloTimeoutMs, trust, headers }, (outcome) => {
      this.#abandonDial = undefined;
      if (outcome.kind === 'connected') this.#onConnected(address, outcome);
      else if (outcome.kind === 'redirect') this.#followRedirect(outcome.address);
      else {
        if (outcome.status !== undefined) this.#succession.noteAnswer(address, undefined);
        else this.#succession.noteSilence(address);
        this.#successorId = undefined;
        this.#attempts.note(address, outcome.detail);
        this.#retry();
      }
    });
  }

  #onConnected(address: string, { head, isHeld, socket }: Dialed): void {
    const { clock } = this.#options;
    const connection = new LinkConnection({ socket, head, limits: this.#limits, clock, observer: NOBODY_YET });
    this.#begin({ address, connection, isHeld, socket });
  }

  #begin({ address, connection, isHeld, socket }: Reached): void {
    const { clock, trust } = this.#options;
    this.#succession.noteAnswer(address, undefined);
    const live: LiveLink = {
      connection,
      isHeld,
      channels: new Channels(),
      address,
      socket,
      isVouchedFor: trust?.role === 'master' && isEncrypted(socket),
      successorId: this.#successorId,
      welcome: undefined,
      upSinceMs: clock.now().monotonicMs,
      heldSilenceMs: undefined,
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
      () => connection.close('handshake-timeout', 'no Welcome came'),
      this.#limits.helloTimeoutMs,
    );
    this.#sayHello(live);
  }

  #sayHello({ connection, successorId }: LiveLink): void {
    const hello = { ...this.#options.hello(), min_version: LINK_VERSION.min, max_version: LINK_VERSION.max };
    const following = successorId === undefined ? {} : { successor_id: successorId, highest_term: undefined };
    const capabilities = this.#options.discovery && { capabilities: [MASTERS_CAPABILITY] };
    connection.send({ hello: { ...hello, ...following, ...capabilities } });
  }

  #onRecord(live: LiveLink, record: link.LinkRecord): void {
    // Of the time when it was the watch.
    if (live.isHeld && record.leader !== undefined) return;
    if (live.isHeld && record.held !== undefined) this.#onHeld(live, record.held);
    else if (live.welcome !== undefined && record.keys !== undefined) this.#options.observer.onKeys?.(record.keys);
    else if (live.welcome !== undefined && record.masters !== undefined) this.#onMasters(live, record.masters);
    else if (live.welcome !== undefined) this.#onFrame(live, live.welcome, record.master);
    else if (record.welcome !== undefined) this.#onWelcome(live, record.welcome);
    else if (record.refused !== undefined) this.#onRefused(live, record.refused);
    else live.connection.close('protocol', 'the first record must be Welcome or Refused');
  }

  #onHeld(live: LiveLink, { anew, silence_ms }: link.Held): void {
    live.heldSilenceMs = silence_ms;
    if (anew !== undefined) {
      this.#endLink(live, 'term-over', anew);
      this.#sayHello(live);
    }
    this.#watchIdle(live);
  }

  #onWelcome(live: LiveLink, welcome: link.Welcome): void {
    clearTimeout(this.#timer);
    const { cluster_id: ownId, highest_term: highestTerm } = this.#options.hello();
    const isSuccessor = ownId !== undefined && ownId !== welcome.cluster_id;
    if (isSuccessor && !live.isVouchedFor && welcome.cluster_id !== live.successorId) {
      live.connection.close('protocol', `the master leads cluster ${welcome.cluster_id}, the agent is of ${ownId}`);
      return;
    }
    if (isSuccessor) this.#noticedTerm = 0;
    else if (Number(welcome.term) < Number(highestTerm ?? 0)) {
      live.connection.close('protocol', `the master leads term ${welcome.term}, term ${highestTerm} was seen before`);
      return;
    }
    live.welcome = welcome;
    this.#spreadMs = welcome.reconnect_jitter_ms ?? 0;
    this.#attempts.forget();
    this.#succession.forget();
    live.upSinceMs = this.#options.clock.now().monotonicMs;
    this.#redirects = 0;
    this.#redirect = undefined;
    if (Number(welcome.term) >= this.#noticedTerm) clearTimeout(this.#leaveTimer);
    if (!live.wasWelcomed) live.connection.admitLargeRecords();
    live.wasWelcomed = true;
    if (welcome.is_carried === true) {
      // The standby knows who leads.
      this.#watch.stop();
      this.#setLastResort(live, welcome);
    } else {
      live.heldSilenceMs = undefined;
      this.#lastResort = undefined;
      this.#watch.start();
      this.#watch.avoidLeader();
    }
    this.#watchIdle(live);
    this.#options.observer.onUp(welcome);
  }

  /** If the standby that carries the link fails, the client dials all other masters, then the leader behind it. */
  #setLastResort(live: LiveLink, { master_info: { address } }: link.Welcome): void {
    this.#askLast(live.address);
    this.#lastResort = address && { address: addressOf(address), after: this.#next + this.#masters.length };
  }

  /** A standby that was reached by a watch or a redirect is out of turn: if it hangs, to dial it first would lose the time that is left. */
  #askLast(address: string): void {
    const { length } = this.#masters;
    const at = this.#masters.indexOf(address);
    if (at >= 0) this.#next += (at - (this.#next % length) + length) % length;
  }

  #onRefused(live: LiveLink, refused: link.Refused): void {
    const { leader } = refused;
    this.#succession.noteAnswer(live.address, refused.cluster_id);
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

  /** To a cluster that was restored from a snapshot of the agent's. */
  #mayFollow({ address }: LiveLink, { cluster_id: newId, succeeds }: link.Refused): boolean {
    const { cluster_id: oldId } = this.#options.hello();
    if (succeeds !== true || !newId || oldId === undefined) return false;
    const mayFollow = this.#succession.onOffer({ address, oldId, newId });
    // The others are asked soon, however long no master was there.
    if (!mayFollow) this.#failures = Math.min(this.#failures, 1);
    return mayFollow;
  }

  #onFrame(live: LiveLink, welcome: link.Welcome, frame: link.MasterFrame | undefined): void {
    if (frame === undefined) {
      live.connection.close('protocol', 'only master frames may follow Welcome');
      return;
    }
    const verdict = live.channels.receive(frame.channel, Number(frame.sequence));
    if (verdict === 'gap')
      live.connection.close('protocol', `frame ${frame.sequence} of channel ${frame.channel} is not the next one`);
    else if (Number(frame.term) > Number(welcome.term))
      live.connection.close('protocol', `a frame of term ${frame.term} on a link of term ${welcome.term}`);
    else if (verdict === 'deliver' && Number(frame.term) === Number(welcome.term))
      this.#options.observer.onFrame(frame.channel, frame);
  }

  // One timer that looks again when the silence could have become too long, instead of one reset by every frame.
  #watchIdle(live: LiveLink, hasLookedAgain = false): void {
    if (this.#live !== live) return;
    clearTimeout(this.#timer);
    const never = Number.POSITIVE_INFINITY;
    const idleMs = Math.min(live.heldSilenceMs ?? never, (live.welcome?.total_ping_timeout_seconds ?? never) * 1000);
    const silentMs = this.#options.clock.now().monotonicMs - live.connection.lastReceivedMs;
    if (silentMs < idleMs) this.#timer = setTimeout(() => this.#watchIdle(live), timerDelay(idleMs - silentMs + 1));
    // It may be this process that was held up: first what has arrived is read.
    else if (!hasLookedAgain) setImmediate(() => this.#watchIdle(live, true));
    else live.connection.close('idle', `nothing was received for ${Math.round(idleMs)} ms`);
  }

  #endLink(live: LiveLink, reason: LinkCloseReason, detail: string): void {
    if (live.welcome === undefined) return;
    const spreadMs = Math.min(this.#spreadMs, live.welcome.total_ping_timeout_seconds * 1000 * LONGEST_SPREAD);
    live.welcome = undefined;
    live.successorId = undefined;
    live.channels = new Channels();
    const nowMs = this.#options.clock.now().monotonicMs;
    if (nowMs - live.upSinceMs >= GOOD_LINK_MS) this.#failures = 0;
    if (spreadMs > 0) this.#notBeforeMs = nowMs + spreadMs * this.#options.random.next();
    this.#options.observer.onLost(reason, detail);
  }

  #onClosed(live: LiveLink, reason: LinkCloseReason, detail: string): void {
    clearTimeout(this.#timer);
    clearTimeout(this.#leaveTimer);
    this.#live = undefined;
    const wasUp = live.welcome !== undefined;
    if (wasUp) this.#endLink(live, reason, detail);
    else this.#attempts.note(live.address, detail);
    if (this.#closed) return;
    const redirect = this.#redirect;
    if (wasUp && redirect === undefined && this.#takeWatch()) return;
    if (redirect !== undefined) this.#followRedirect(redirect);
    else if (wasUp && reason === 'peer-closed' && this.#watch.isListening) this.#awaitNotice();
    else this.#retry();
  }

  /** The leader may have died. To ask around now would only bring all agents to masters that know of none yet. */
  #awaitNotice(): void {
    const waitMs = (this.#noticeTimeoutMs * (1 + this.#options.random.next())) / 2;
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

  /** The next master at once, until all were tried; then a wait. */
  #retry(): void {
    const { min, max } = this.#options.backoffMs ?? { min: 100, max: 10_000 };
    this.#next += 1;
    let waitMs = 0;
    if (this.#next % this.#masters.length === 0 || this.#masters.length === 1) {
      waitMs = this.#options.random.next() * Math.min(max, min * 2 ** Math.min(this.#failures, 30));
      this.#failures += 1;
    }
    if (this.#next > (this.#lastResort?.after ?? Number.POSITIVE_INFINITY)) {
      this.#redirect = this.#lastResort?.address;
      this.#lastResort = undefined;
    }
    // Not when a standby is lost, or all its agents would shake hands twice.
    if (this.#lastResort === undefined) this.#watch.start();
    this.#attempts.tell(this.#masters.length);
    this.#timer = setTimeout(() => this.#connect(), waitMs);
  }
}

function addressOf({ hostname, ip, port }: mesos.Address): string {
  return hostAndPort(ip ?? hostname ?? '', port);
}
