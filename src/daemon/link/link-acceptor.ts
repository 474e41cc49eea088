/**
 * The master's side of all agent links. It accepts the Upgrade, responds to Hello with Welcome or Refused, validates
 * each frame's sequence number and term, and passes frames to the core, which makes all decisions about agents.
 *
 * To scale to tens of thousands of idle connections, it keeps one object per connection, uses one sweep timer for all,
 * and buffers only registrations (registration-queue.ts).
 *
 * Invariants: frames are delivered at most once and in channel order. Nothing is delivered after a connection's
 * `onClosed`. Frames whose term differs from that of Welcome are not delivered.
 */
import type { IncomingMessage } from 'node:http';
import type { Socket } from 'node:net';
import type { Clock } from '../../base/clock.js';
import { isRejection } from '../../base/rejection.js';
import type { Logger } from '../../base/system/logger.js';
import type { UpgradeHandler, UpgradeRejection } from '../../http/server.js';
import { unmapIpv4 } from '../../net/ip.js';
import type { MasterList } from '../../net/learned-masters.js';
import { getVerifiedPeerNode, isEncrypted } from '../../net/peer.js';
import type { Caller } from '../../security/caller.js';
import { decodeProtobuf } from '../../wire/codec.js';
import * as link from '../../wire/gen/mesoctl-link.js';
import type * as mesos from '../../wire/gen/mesos.js';
import { ChannelSequenceTracker } from './channels.js';
import { LeaderChangeNotifier, noticeWindowMs, plaintextReconnectJitterMs } from './leader-change-notifier.js';
import { decodeRecordOrCloseLink, LinkConnection, type LinkConnectionObserver } from './link-connection.js';
import {
  DEFAULT_LINK_LIMITS,
  isForLinkPath,
  LINK_PATH,
  LINK_UPGRADE_PROTOCOL,
  type LinkCloseReason,
  type LinkLimits,
  MASTERS_NOTICE_CAPABILITY,
  type MasterFrameBody,
  SUPPORTED_LINK_VERSION_RANGE,
  switchingProtocolsResponse,
} from './link-protocol.js';
import { MasterListPublisher } from './master-list-publisher.js';
import { RegistrationQueue } from './registration-queue.js';
import { RejectedAgentLog } from './rejected-agent-log.js';
import { type LinkRecordSink, RelayedLink } from './relayed-link.js';

/** This master's leadership state, which determines the response to a Hello. */
export type LinkLeadership =
  | {
      readonly leading: true;
      readonly term: number;
      readonly clusterId: string;
      /**
       * Whether this secured cluster was restored from cluster `clusterId`. Only agents with a certificate may move
       * over.
       */
      isSuccessorOf?(clusterId: string): boolean;
      /**
       * Whether this unsecured cluster was restored from cluster `clusterId`. Each agent decides whether to move over.
       */
      succeeds?(clusterId: string): boolean;
      readonly masterInfo: mesos.MasterInfo;
      readonly reregisterJitterMs: number;
      /** Reconnect jitter window for TLS agents. Defaults to 0. */
      readonly reconnectJitterMs?: number | undefined;
      /** Number of registered and recovered agents. Defaults to 0. */
      readonly agentCount?: number | undefined;
    }
  | {
      readonly leading: false;
      readonly message: string;
      readonly leader?: mesos.Address | undefined;
      /** True if this master is elected but not ready yet. Hellos are deferred until `processPendingHellos`. */
      readonly isElected?: boolean | undefined;
      /** Empty if this master belongs to no cluster, and undefined if that is not known yet. */
      readonly clusterId?: string | undefined;
    };

export interface LinkAcceptorObserver {
  onFrame(received: {
    readonly connectionId: number;
    readonly channel: number;
    readonly remoteIp: string;
    /** Node id from the agent's certificate, if it presented one. */
    readonly nodeId: string | undefined;
    readonly caller: Caller;
    readonly frame: link.AgentFrame;
    /** Whether the frame confirms that the agent has received every frame of its channel. */
    readonly isCaughtUp: boolean;
  }): void;
  /** Called only for connections that completed the handshake. */
  onClosed(connectionId: number, reason: LinkCloseReason): void;
}

export interface LinkAcceptorOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly limits?: Partial<LinkLimits> | undefined;
  /** Sent in Welcome. A link is closed if nothing arrives for 1.25 times this long. */
  readonly totalPingTimeoutMs: number;
  leadership(): LinkLeadership;
  nextConnectionId(): number;
  /** Returns the certificate renewal notice to send to a connected node, if any. */
  keysNoticeFor?(nodeId: string): link.KeysNotice | undefined;
  /** Reads the addresses of all masters. If undefined, agents receive no master list. */
  readonly readMasters?: (() => Promise<MasterList>) | undefined;
  /** Returns true while the observer has a backlog, which throttles registrations. */
  isBusy?(): boolean;
  readonly observer: LinkAcceptorObserver;
}

/** Minimum record size for deferred decoding. Smaller records cost little more to decode fully than to peek at. */
const MIN_DEFERRED_BYTES = 1024;

/** The identity of a link's agent, as determined by the master that terminates its connection. */
export interface LinkPeerIdentity {
  readonly remoteIp: string;
  readonly isEncrypted: boolean;
  /** Node id from the agent's certificate, if it presented one. */
  readonly nodeId: string | undefined;
  readonly caller: Caller;
  /** True if a standby relays the link. */
  readonly isRelayed: boolean;
}

export function identifyLinkPeer(socket: Socket, caller: Caller): LinkPeerIdentity {
  const node = getVerifiedPeerNode(socket);
  return {
    remoteIp: unmapIpv4(socket.remoteAddress),
    isEncrypted: isEncrypted(socket),
    nodeId: node?.role === 'agent' ? node.id : undefined,
    caller,
    isRelayed: false,
  };
}

interface AcceptedLink extends LinkPeerIdentity {
  readonly id: number;
  readonly connection: LinkConnection | RelayedLink;
  handshakeStartedMs: number;
  /** Per-channel sequence numbers. Undefined until Welcome is sent. */
  channels: ChannelSequenceTracker | undefined;
  term: number;
  /** True for a watch connection, which only receives leader notices. */
  isWatching: boolean;
  /** A Hello that is deferred until this master is ready to lead. */
  hello: link.Hello | undefined;
}

export class LinkAcceptor {
  readonly #options: LinkAcceptorOptions;
  readonly #limits: LinkLimits;
  readonly #links = new Map<number, AcceptedLink>();
  #sweep: NodeJS.Timeout | undefined;
  #notice: link.LeaderNotice | undefined;
  #isClosed = false;
  readonly #refused: RejectedAgentLog;
  readonly #masters: MasterListPublisher | undefined;
  readonly #notifier = new LeaderChangeNotifier();
  readonly #registrations = new RegistrationQueue(() => this.#options.isBusy?.() === true);

  constructor(options: LinkAcceptorOptions) {
    this.#options = options;
    this.#limits = { ...DEFAULT_LINK_LIMITS, ...options.limits };
    this.#refused = new RejectedAgentLog(options.clock, options.logger);
    this.#masters = options.readMasters && new MasterListPublisher(options.readMasters);
  }

  /** Number of connections, including those still in the handshake. */
  get connectionCount(): number {
    return this.#links.size;
  }

  get hasQueuedRegistrations(): boolean {
    return this.#registrations.length > 0;
  }

  /** How long the oldest queued registration may have waited, in ms. */
  get registrationDelayMs(): number {
    return this.#registrations.delayMs;
  }

  /** The handler to register in `HttpServerOptions.upgrades` under LINK_UPGRADE_PROTOCOL. */
  readonly upgrade: UpgradeHandler = (request, socket, head, caller) => this.#accept(request, socket, head, caller);

  /**
   * Adds a link whose socket a relay owns. Returns the sink for the agent's records, of which the first must be Hello.
   */
  open(peer: LinkPeerIdentity, toAgent: LinkRecordSink): LinkRecordSink {
    return this.#add(peer, (observer) => new RelayedLink(toAgent, this.#options.clock, observer));
  }

  /** The current leadership state. */
  get leadership(): LinkLeadership {
    return this.#options.leadership();
  }

  /** The most recently announced leader. */
  get notice(): link.LeaderNotice | undefined {
    return this.#notice;
  }

  /**
   * Queues a frame with its sequence number and term. Drops it and returns false if the channel or connection is
   * closed.
   */
  send(connectionId: number, channel: number, body: MasterFrameBody): boolean {
    const accepted = this.#links.get(connectionId);
    const sequence = accepted?.channels?.nextSent(channel);
    if (accepted === undefined || sequence === undefined) return false;
    return accepted.connection.send({ master: { channel, sequence, term: accepted.term, ...body } });
  }

  /** Announces a leader to current and future watch connections, so that agents can leave an unresponsive leader. */
  announceLeader(notice: link.LeaderNotice): void {
    this.#notice = notice;
    const watchers = [...this.#links.values()].filter(({ isWatching }) => isWatching);
    this.#notifier.notify(watchers, ({ connection, isWatching }) => isWatching && connection.send({ leader: notice }));
  }

  /** Processes the deferred Hellos once this master is ready to lead. */
  processPendingHellos(): void {
    for (const accepted of [...this.#links.values()]) {
      const { hello } = accepted;
      accepted.hello = undefined;
      if (hello !== undefined) this.#onHello(accepted, hello);
    }
  }

  /** Returns the node id from the connection's certificate, if any. */
  nodeOf(connectionId: number): string | undefined {
    return this.#links.get(connectionId)?.nodeId;
  }

  /** Sends each connected node its current `keysNoticeFor` result. */
  announceKeys(): void {
    for (const accepted of this.#links.values()) if (accepted.channels !== undefined) this.#sendKeysNotice(accepted);
  }

  #sendKeysNotice({ connection, nodeId }: AcceptedLink): void {
    const notice = nodeId === undefined ? undefined : this.#options.keysNoticeFor?.(nodeId);
    if (notice !== undefined) connection.send({ keys: notice });
  }

  /** Closes the links of revoked nodes. */
  closeRevoked(isKnown: (nodeId: string) => boolean): void {
    for (const { connection, nodeId } of [...this.#links.values()])
      if (nodeId !== undefined && !isKnown(nodeId)) connection.close('closed', "the agent's certificate was revoked");
  }

  /** Closes a channel. Closing the last one closes the connection, which makes the agent reconnect. */
  closeChannel(connectionId: number, channel: number): void {
    const accepted = this.#links.get(connectionId);
    if (accepted?.channels === undefined) return;
    accepted.channels.close(channel);
    this.#registrations.drop(connectionId, channel);
    if (accepted.channels.openCount === 0) accepted.connection.close('closed', 'the last channel was closed');
  }

  /** Flushes and closes all links, and rejects new ones. */
  close(): void {
    this.#isClosed = true;
    this.#notifier.stop();
    for (const { connection } of [...this.#links.values()])
      connection.close('term-over', 'the master is no longer the leader');
    clearInterval(this.#sweep);
    this.#sweep = undefined;
  }

  #accept(request: IncomingMessage, socket: Socket, head: Buffer, caller: Caller): UpgradeRejection | undefined {
    if (!isForLinkPath(request))
      return { status: 400, message: `upgrading to ${LINK_UPGRADE_PROTOCOL} requires GET ${LINK_PATH}` };
    if (this.#isClosed) return { status: 503, message: 'the master is shutting down' };
    socket.write(switchingProtocolsResponse(LINK_UPGRADE_PROTOCOL));
    const deps = { socket, head, limits: this.#limits, clock: this.#options.clock, isThrottled: true };
    this.#add(identifyLinkPeer(request.socket, caller), (observer) => new LinkConnection({ ...deps, observer }));
    return undefined;
  }

  #add<T extends AcceptedLink['connection']>(
    peer: LinkPeerIdentity,
    connect: (observer: LinkConnectionObserver) => T,
  ): T {
    const connection = connect({
      onRecord: (record, size) => this.#onRecord(accepted, record, size),
      defersDecoding: (bytes) => this.#defersDecoding(accepted, bytes),
      onClosed: (reason, detail) => this.#onClosed(accepted, reason, detail),
    });
    const accepted: AcceptedLink = {
      id: this.#options.nextConnectionId(),
      connection,
      handshakeStartedMs: this.#options.clock.now().monotonicMs,
      channels: undefined,
      term: 0,
      isWatching: false,
      hello: undefined,
      ...peer,
    };
    this.#links.set(accepted.id, accepted);
    this.#sweep ??= setInterval(() => this.#onSweep(), this.#sweepIntervalMs());
    return connection;
  }

  #onRecord(accepted: AcceptedLink, record: link.LinkRecord, size: number): void {
    if (accepted.isWatching) this.#onWatchRecord(accepted, record);
    else if (accepted.hello !== undefined)
      accepted.connection.close('protocol', 'unexpected record between Hello and Welcome');
    else if (accepted.channels === undefined) {
      if (record.hello === undefined) accepted.connection.close('protocol', 'the first record must be Hello');
      else this.#onHello(accepted, record.hello);
    } else if (record.agent === undefined) accepted.connection.close('protocol', 'only agent frames may follow Hello');
    else this.#onFrame(accepted, accepted.channels, record.agent, size);
  }

  #onWatchRecord(accepted: AcceptedLink, { hello }: link.LinkRecord): void {
    if (hello === undefined || hello.watch === true) {
      accepted.connection.close('protocol', 'only the Hello of a link may follow on a watch connection');
      return;
    }
    accepted.isWatching = false;
    accepted.handshakeStartedMs = this.#options.clock.now().monotonicMs;
    this.#onHello(accepted, hello);
  }

  #onHello(accepted: AcceptedLink, hello: link.Hello): void {
    const leadership = this.#options.leadership();
    if (hello.watch === true) {
      accepted.isWatching = true;
      if (this.#notice !== undefined) accepted.connection.send({ leader: this.#notice });
      return;
    }
    if (!leadership.leading && leadership.isElected === true) {
      // A rejected agent would try the other masters, which would redirect it back here.
      accepted.hello = hello;
      return;
    }
    const rejection = validateHello(hello, leadership, accepted.nodeId);
    if (rejection !== undefined || !leadership.leading) {
      if (rejection !== undefined) {
        accepted.connection.send({ refused: { ...rejection, cluster_id: leadership.clusterId } });
        this.#refused.note(rejection, accepted.remoteIp);
      }
      accepted.connection.close('refused', rejection?.message ?? 'this master is not the leader');
      return;
    }
    accepted.channels = new ChannelSequenceTracker();
    accepted.term = leadership.term;
    if (accepted.connection instanceof LinkConnection) accepted.connection.admitLargeRecords();
    accepted.connection.send({
      welcome: {
        version: Math.min(hello.max_version, SUPPORTED_LINK_VERSION_RANGE.max),
        cluster_id: leadership.clusterId,
        term: leadership.term,
        master_info: leadership.masterInfo,
        total_ping_timeout_seconds: this.#options.totalPingTimeoutMs / 1000,
        reregister_jitter_ms: Math.round(leadership.reregisterJitterMs),
        reconnect_jitter_ms: this.#reconnectJitterMs(accepted, leadership.reconnectJitterMs ?? 0),
        notice_window_ms: noticeWindowMs(leadership.agentCount ?? 0, this.#options.totalPingTimeoutMs) || undefined,
        is_carried: accepted.isRelayed || undefined,
      },
    });
    this.#sendKeysNotice(accepted);
    if (hello.capabilities?.includes(MASTERS_NOTICE_CAPABILITY) === true && !accepted.connection.isClosed)
      this.#masters?.subscribe(accepted.connection);
  }

  /**
   * Returns the reconnect jitter window. It is shorter for relayed agents: a standby has only some of the agents, and
   * they must reconnect within the leader's ping timeout.
   */
  #reconnectJitterMs({ isRelayed, isEncrypted }: LinkPeerIdentity, clusterJitterMs: number): number | undefined {
    if (!isEncrypted) return plaintextReconnectJitterMs(this.#links.size);
    return Math.round(isRelayed ? Math.min(clusterJitterMs, this.#options.totalPingTimeoutMs) / 3 : clusterJitterMs);
  }

  #onFrame(accepted: AcceptedLink, channels: ChannelSequenceTracker, frame: link.AgentFrame, bytes: number): void {
    if (!this.#checkEnvelope(accepted, channels, frame)) return;
    const { channel } = frame;
    if (frame.register !== undefined || frame.reregister !== undefined) {
      this.#registrations.join({
        connectionId: accepted.id,
        channel,
        bytes,
        admit: () => this.#deliver(accepted, frame),
      });
      return;
    }
    this.#registrations.admitNow(accepted.id, channel);
    this.#deliver(accepted, frame);
  }

  /**
   * Queues a large reregistration undecoded, because decoding is much of its cost. Returns true if it took over the
   * record.
   */
  #defersDecoding(accepted: AcceptedLink, bytes: Uint8Array): boolean {
    const { channels, connection, id: connectionId } = accepted;
    if (bytes.length < MIN_DEFERRED_BYTES || channels === undefined) return false;
    const envelope = decodeProtobuf(link.RecordGlance, bytes);
    if (isRejection(envelope) || envelope.agent?.reregister === undefined) return false;
    const admit = () => {
      const frame = decodeRecordOrCloseLink(connection, bytes)?.agent;
      if (frame !== undefined) this.#deliver(accepted, frame);
      else connection.close('protocol', 'only agent frames may follow Hello');
    };
    if (this.#checkEnvelope(accepted, channels, envelope.agent))
      this.#registrations.join({ connectionId, channel: envelope.agent.channel, bytes: bytes.length, admit });
    return true;
  }

  /** Validates a frame's term and sequence number. Returns whether to deliver it. */
  #checkEnvelope(
    accepted: AcceptedLink,
    channels: ChannelSequenceTracker,
    frame: Omit<link.RecordGlance_Frame, 'reregister'>,
  ): boolean {
    const term = Number(frame.term);
    if (term > accepted.term) {
      accepted.connection.close('protocol', `received a frame for term ${term} on a link for term ${accepted.term}`);
      return false;
    }
    const disposition = channels.receive(frame.channel, Number(frame.sequence));
    if (disposition === 'gap')
      accepted.connection.close('protocol', `frame ${frame.sequence} on channel ${frame.channel} is out of sequence`);
    return disposition === 'deliver' && term === accepted.term;
  }

  #deliver(accepted: AcceptedLink, frame: link.AgentFrame): void {
    const { caller, channels, connection, id: connectionId, nodeId, remoteIp } = accepted;
    if (connection.isClosed) return;
    const { channel, last_received } = frame;
    const isCaughtUp = last_received !== undefined && last_received === channels?.lastSent(channel);
    this.#options.observer.onFrame({ connectionId, channel, remoteIp, nodeId, caller, frame, isCaughtUp });
  }

  #onClosed(accepted: AcceptedLink, reason: LinkCloseReason, detail: string): void {
    this.#links.delete(accepted.id);
    this.#masters?.unsubscribe(accepted.connection);
    this.#registrations.drop(accepted.id);
    if (this.#links.size === 0) {
      clearInterval(this.#sweep);
      this.#sweep = undefined;
    }
    const level = reason === 'protocol' || reason === 'queue-full' ? 'warn' : 'debug';
    this.#options.logger[level]({ connectionId: accepted.id, reason, detail }, 'agent link closed');
    if (accepted.channels !== undefined) this.#options.observer.onClosed(accepted.id, reason);
  }

  #sweepIntervalMs(): number {
    return Math.max(20, Math.min(5_000, this.#options.totalPingTimeoutMs / 4, this.#limits.helloTimeoutMs / 4));
  }

  #onSweep(): void {
    const nowMs = this.#options.clock.now().monotonicMs;
    const idleMs = this.#options.totalPingTimeoutMs * 1.25;
    for (const { connection, channels, handshakeStartedMs, isWatching } of [...this.#links.values()]) {
      if (channels === undefined && !isWatching && nowMs - handshakeStartedMs > this.#limits.helloTimeoutMs)
        connection.close('handshake-timeout', 'timed out waiting for Hello');
      // Watch connections never send anything, so TCP keep-alive detects dead ones.
      else if (!isWatching && nowMs - connection.lastReceivedMs > idleMs)
        connection.close('idle', `no data received for ${Math.round(idleMs)} ms`);
    }
  }
}

function validateHello(
  hello: link.Hello,
  leadership: LinkLeadership,
  nodeId: string | undefined,
): link.Refused | undefined {
  if (hello.min_version > SUPPORTED_LINK_VERSION_RANGE.max || hello.max_version < SUPPORTED_LINK_VERSION_RANGE.min)
    return {
      code: 'VERSION',
      message:
        `This master supports link protocol versions ${SUPPORTED_LINK_VERSION_RANGE.min} to ${SUPPORTED_LINK_VERSION_RANGE.max}, but the agent supports ` +
        `${hello.min_version} to ${hello.max_version}: upgrade the older of the two`,
    };
  if (!leadership.leading)
    return leadership.leader === undefined
      ? { code: 'NOT_LEADER', message: leadership.message }
      : { code: 'NOT_LEADER', message: leadership.message, leader: leadership.leader };
  const known = hello.cluster_id || leadership.clusterId;
  const isCertified = nodeId !== undefined && leadership.isSuccessorOf?.(known) === true;
  const succeeds = known !== leadership.clusterId && leadership.succeeds?.(known) === true;
  const isFollowing = succeeds && hello.successor_id === leadership.clusterId;
  if (succeeds && !isFollowing)
    return {
      code: 'CLUSTER',
      message:
        `Cluster ${leadership.clusterId} was restored from a snapshot of the agent's cluster ${known}: ` +
        'the agent switches over once no master of the old cluster responds; older agents must be upgraded first',
      succeeds,
    };
  if (known !== leadership.clusterId && !isCertified && !isFollowing)
    return {
      code: 'CLUSTER',
      message:
        `This master belongs to cluster ${leadership.clusterId}, but the agent belongs to ${hello.cluster_id}: ` +
        'check its --master, or start it with a new --work-dir to register it with this cluster; keep the old directory, which holds its persistent volumes',
    };
  if (Number(hello.highest_term ?? 0) > leadership.term)
    return {
      code: 'LOWER_TERM',
      message: `The agent has seen term ${hello.highest_term}, but this master is the leader of older term ${leadership.term}`,
    };
  return undefined;
}
