/**
 * Keeps agent connections open across terms and routes their links to the leader: to this master's acceptor, or over a
 * trunk. Agents that do not opt in connect directly to the acceptor. See DESIGN.md.
 *
 * Invariant: a Hello waits only while a leader is expected soon. After that, the local acceptor rejects it and names
 * the leader, if known.
 */
import type { IncomingMessage } from 'node:http';
import type { Socket } from 'node:net';
import { LogRateLimiter } from '../../../base/log-rate-limiter.js';
import type { UpgradeHandler, UpgradeRejection } from '../../../http/server.js';
import type { Caller } from '../../../security/caller.js';
import { identifyLinkPeer, type LinkPeerIdentity } from '../link-acceptor.js';
import { isForLinkPath, LINK_UPGRADE_PROTOCOL, RELAY_HEADER, switchingProtocolsResponse } from '../link-protocol.js';
import { RelayConnection, type RelayConnectionOwner, type RelayConnectionState } from './relay-connection.js';
import type { RelayDeps } from './relay-deps.js';
import { heartbeatIntervalFor } from './relay-times.js';
import { TrunkAcceptor } from './trunk-acceptor.js';
import { TrunkDialer } from './trunk-dialer.js';

/** Maximum number of Hellos forwarded per event-loop tick. */
const MAX_HELLOS_PER_TICK = 500;
/** How often waiting Hellos are retried while a new leader gets ready. */
const READY_POLL_MS = 10;

export interface RelayConnectionCounts {
  /** Number of relay connections at this master, by state. */
  readonly held: Readonly<Record<'own' | 'carried' | 'waiting' | 'watching', number>>;
  /** Number of relayed links by standby address. Empty unless this master is the leader. */
  readonly byStandby: ReadonlyMap<string, number>;
}

const COUNTED_AS: Readonly<Record<RelayConnectionState, keyof RelayConnectionCounts['held']>> = {
  new: 'waiting',
  between: 'waiting',
  waiting: 'waiting',
  watching: 'watching',
  own: 'own',
  carried: 'carried',
};

export class LinkRelay {
  readonly #deps: RelayDeps;
  readonly #owner: RelayConnectionOwner;
  readonly #trunks: TrunkAcceptor;
  readonly #dialer: TrunkDialer;
  readonly #links = new Set<RelayConnection>();
  readonly #waiting = new Set<RelayConnection>();
  /** Connections that are paused until the trunk has drained. */
  readonly #paused = new Set<RelayConnection>();
  readonly #sweep: NodeJS.Timeout;
  readonly #logLimiter: LogRateLimiter;
  readonly #unsubscribeKeys: (() => void) | undefined;
  #retryTimer: NodeJS.Timeout | undefined;
  #lastLogged = '';
  #isClosed = false;

  constructor(deps: RelayDeps) {
    this.#deps = deps;
    this.#logLimiter = new LogRateLimiter(deps.clock);
    this.#trunks = new TrunkAcceptor(deps);
    this.#dialer = new TrunkDialer(deps, { onChange: () => this.#serveWaiting(), onDrain: () => this.#resumeAll() });
    this.#owner = {
      deps,
      heartbeatIntervalMs: () => heartbeatIntervalFor(this.#links.size, deps.times),
      onHello: (link) => this.#onHello(link),
      onRelayed: (link) => this.#pauseIfCongested(link),
      onClosed: (link, reason, detail) => {
        for (const set of [this.#links, this.#waiting, this.#paused]) set.delete(link);
        const level = reason === 'protocol' || reason === 'queue-full' ? 'warn' : 'debug';
        deps.logger[level]({ from: link.peer.remoteIp, reason, detail }, 'agent connection closed');
      },
    };
    // Sweep after pending input has been read, so that a stalled master does not time out healthy peers.
    this.#sweep = setInterval(() => {
      const readUntilMs = deps.clock.now().monotonicMs;
      setImmediate(() => this.#onSweep(readUntilMs));
    }, deps.times.sweepMs);
    this.#unsubscribeKeys = deps.keys?.onChange(({ revoked }) => this.#closeRevoked(revoked));
  }

  /** The handler to register in `HttpServerOptions.upgrades` under LINK_UPGRADE_PROTOCOL. */
  readonly acceptLink: UpgradeHandler = (request, socket, head, caller) => this.#accept(request, socket, head, caller);

  /** The upgrade handler for TRUNK_UPGRADE_PROTOCOL. It authenticates the peer itself. */
  readonly acceptTrunk: UpgradeHandler = (request, socket, head) =>
    this.#isClosed ? { status: 409, message: 'the master is shutting down' } : this.#trunks.take(request, socket, head);

  /** Handles a leadership change. Call it after announcing the leader to the current acceptor. */
  onLeadership(kind: 'none' | 'following' | 'recovering' | 'leading'): void {
    if (this.#isClosed) return;
    const { notice } = this.#deps.acceptor();
    if (this.#trunks.isElected) this.#dialer.expectLeader();
    this.#trunks.closeAll('the master is no longer the leader');
    this.#trunks.isElected = kind === 'recovering' || kind === 'leading';
    if (this.#trunks.isElected) this.#dialer.close('this master was elected leader');
    else if (kind === 'following' && notice !== undefined) this.#dialer.follow(notice);
    else this.#dialer.stopDialing();
    if (kind === 'leading' || kind === 'following') for (const link of this.#links) this.#sendLeaderNotice(link);
    this.#serveWaiting();
  }

  counts(): RelayConnectionCounts {
    const held = { own: 0, carried: 0, waiting: 0, watching: 0 };
    for (const { state } of this.#links) held[COUNTED_AS[state]] += 1;
    return { held, byStandby: this.#trunks.carried };
  }

  /** Closes all connections, which makes the agents move to other masters. */
  close(): void {
    const why = 'the master is shutting down';
    this.#isClosed = true;
    clearInterval(this.#sweep);
    clearTimeout(this.#retryTimer);
    this.#unsubscribeKeys?.();
    for (const { connection } of this.#links) connection.close('closed', why);
    this.#dialer.close(why);
    this.#trunks.closeAll(why);
  }

  #accept(request: IncomingMessage, socket: Socket, head: Buffer, caller: Caller): UpgradeRejection | undefined {
    const optsIn = request.headers[RELAY_HEADER] !== undefined && isForLinkPath(request) && !this.#isClosed;
    const peer = optsIn ? identifyLinkPeer(request.socket, caller) : undefined;
    if (peer === undefined || !this.#canRelayIdentity(peer))
      return this.#deps.acceptor().upgrade(request, socket, head, caller);
    socket.write(switchingProtocolsResponse(LINK_UPGRADE_PROTOCOL, { holds: true }));
    this.#links.add(new RelayConnection(this.#owner, peer, { socket, head }));
    return undefined;
  }

  /** Whether the peer's identity can be relayed. A trunk conveys certificate identities but no other credentials. */
  #canRelayIdentity({ caller, nodeId }: LinkPeerIdentity): boolean {
    return this.#deps.keys === undefined ? caller.proof === 'none' : nodeId !== undefined;
  }

  #onHello(link: RelayConnection): void {
    if (link.state === 'watching') this.#sendLeaderNotice(link);
    else if (!this.#route(link)) {
      this.#waiting.add(link);
      link.startHeartbeats();
      this.#serveSoon();
    }
  }

  #sendLeaderNotice(link: RelayConnection): void {
    const { notice } = this.#deps.acceptor();
    if (link.state === 'watching' && notice !== undefined) link.send({ leader: notice });
  }

  /** Routes a pending Hello to the trunk or the local acceptor. Returns false if it must wait for a leader. */
  #route(link: RelayConnection): boolean {
    const { peer } = link;
    const { trunk, isExpectingLeader } = this.#dialer;
    const acceptor = this.#deps.acceptor();
    if (trunk !== undefined) {
      const { authority } = link;
      const agent = { remote_ip: peer.remoteIp, is_encrypted: peer.isEncrypted, node_id: peer.nodeId, authority };
      link.begin('carried', (toAgent) => trunk.open(agent, toAgent));
    } else if (acceptor.leadership.leading || !(this.#trunks.isElected || isExpectingLeader))
      link.begin('own', (toAgent) => acceptor.open(peer, toAgent));
    else return false;
    return true;
  }

  #serveWaiting(): void {
    let served = 0;
    for (const link of this.#waiting) {
      if (served === MAX_HELLOS_PER_TICK || !this.#route(link)) break;
      this.#waiting.delete(link);
      served += 1;
    }
    if (this.#waiting.size > 0) this.#serveSoon();
  }

  #serveSoon(): void {
    this.#retryTimer ??= setTimeout(() => {
      this.#retryTimer = undefined;
      this.#serveWaiting();
    }, READY_POLL_MS);
  }

  /**
   * Pauses an agent that sends while the trunk is congested. This throttles heavy senders, while quiet agents still get
   * through.
   */
  #pauseIfCongested(link: RelayConnection): void {
    if (this.#dialer.trunk?.isCongested !== true || link.connection.isClosed) return;
    link.connection.pause();
    this.#paused.add(link);
  }

  #resumeAll(): void {
    for (const { connection } of this.#paused) connection.resume();
    this.#paused.clear();
  }

  #closeRevoked(revoked: ReadonlySet<string> | undefined): void {
    this.#trunks.closeRevoked();
    for (const { connection, peer } of this.#links)
      if (revoked?.has(peer.nodeId ?? '') === true) connection.close('closed', "the agent's certificate was revoked");
  }

  /** Input that arrived after `readUntilMs` may be unread, because this process can stall between its reads and this call. */
  #onSweep(readUntilMs: number): void {
    if (this.#isClosed) return;
    this.#trunks.sweep(readUntilMs);
    this.#dialer.sweep(readUntilMs);
    const { monotonicMs } = this.#deps.clock.now();
    for (const link of this.#links) link.sweep(monotonicMs);
    this.#logCounts();
  }

  /** Logs the link counts when they change, at most once a minute. */
  #logCounts(): void {
    const { byStandby, held } = this.counts();
    const hasLinks = held.own + held.carried > 0 || [...byStandby.values()].some((count) => count > 0);
    if (this.#lastLogged === '' && !hasLinks) return;
    const fields = { own: held.own, carried: held.carried, standbys: Object.fromEntries(byStandby) };
    const text = JSON.stringify(fields);
    if (text === this.#lastLogged || !this.#logLimiter.isDue()) return;
    this.#lastLogged = text;
    this.#deps.logger.info(fields, 'agent connection counts changed');
  }
}
