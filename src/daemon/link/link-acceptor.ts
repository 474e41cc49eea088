/**
 * The master's side of all agent links: takes the Upgrade, answers Hello with Welcome or Refused, checks the envelope of
 * every frame (sequence, term) and hands the rest on. It decides nothing about agents; the core does.
 *
 * Holds tens of thousands of idle connections: one object per connection, no timer of its own each (one sweep looks at
 * all of them), nothing buffered but registrations (registration-line.ts). Invariants: a frame is delivered in its channel's order and at most once; after
 * `onClosed` of a connection nothing of it is delivered; frames of another term than the Welcome's are dropped.
 */
import type { IncomingMessage } from 'node:http';
import type { Socket } from 'node:net';
import type { Clock } from '../../base/clock.js';
import { isRejection } from '../../base/rejection.js';
import type { Logger } from '../../base/system/logger.js';
import type { UpgradeHandler, UpgradeRefusal } from '../../http/server.js';
import { plainIp } from '../../net/ip.js';
import type { MasterList } from '../../net/learned-masters.js';
import { isEncrypted, peerOf } from '../../net/peer.js';
import type { Caller } from '../../security/caller.js';
import { decodeProtobuf } from '../../wire/codec.js';
import * as link from '../../wire/gen/mesoctl-link.js';
import type * as mesos from '../../wire/gen/mesos.js';
import { Channels } from './channels.js';
import { Herald, plainSpreadMs } from './herald.js';
import { decodeRecord, LinkConnection, type LinkConnectionObserver } from './link-connection.js';
import {
  DEFAULT_LINK_LIMITS,
  isForLinkPath,
  LINK_PATH,
  LINK_UPGRADE_PROTOCOL,
  LINK_VERSION,
  type LinkCloseReason,
  type LinkLimits,
  MASTERS_CAPABILITY,
  type MasterFrameBody,
  switchingTo,
} from './link-protocol.js';
import { MasterListPublisher } from './master-list-publisher.js';
import { type Passage, PassedLine } from './passed-line.js';
import { RefusedAgents } from './refused-agents.js';
import { RegistrationLine } from './registration-line.js';

/** Who this master is at the moment of a Hello. */
export type LinkLeadership =
  | {
      readonly leading: true;
      readonly term: number;
      readonly clusterId: string;
      /** The cluster was restored from that one. Only agents that show a certificate come along. */
      isSuccessorOf?(clusterId: string): boolean;
      /** Of an open cluster: it was restored from a snapshot of that one. Agents decide whether they follow. */
      succeeds?(clusterId: string): boolean;
      readonly masterInfo: mesos.MasterInfo;
      readonly reregisterJitterMs: number;
      /** Of agents whose link is encrypted; undefined: 0. */
      readonly reconnectJitterMs?: number | undefined;
    }
  | {
      readonly leading: false;
      readonly message: string;
      readonly leader?: mesos.Address | undefined;
      /** It will lead in a moment: Hellos wait for `answerHellos`. */
      readonly isElected?: boolean | undefined;
      /** Empty: this master is in no cluster. undefined: it does not know yet. */
      readonly clusterId?: string | undefined;
    };

export interface LinkAcceptorObserver {
  onFrame(received: {
    readonly connectionId: number;
    readonly channel: number;
    readonly remoteIp: string;
    /** Whose certificate was shown. */
    readonly nodeId: string | undefined;
    readonly caller: Caller;
    readonly frame: link.AgentFrame;
  }): void;
  /** Only for connections that were welcomed. */
  onClosed(connectionId: number, reason: LinkCloseReason): void;
}

export interface LinkAcceptorOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly limits?: Partial<LinkLimits> | undefined;
  /** Sent in Welcome; a link on which nothing arrives for this long plus a quarter is cut. Ms. */
  readonly totalPingTimeoutMs: number;
  leadership(): LinkLeadership;
  nextConnectionId(): number;
  /** What a node that has come or is here must hear of its certificate; undefined: nothing. */
  keysNoticeFor?(nodeId: string): link.KeysNotice | undefined;
  /** Reads the addresses of all masters. Undefined: agents are not sent any. */
  readonly readMasters?: (() => Promise<MasterList>) | undefined;
  /** The observer is behind with its work: registrations are handed on more slowly. */
  isBusy?(): boolean;
  readonly observer: LinkAcceptorObserver;
}

/** Smaller ones cost little more to decode than to glance at. Bytes. */
const MIN_UNREAD_BYTES = 1024;

/** Who is at the other end of a link, as the master with its socket has found. */
export interface LinkPeer {
  readonly remoteIp: string;
  readonly isEncrypted: boolean;
  /** Whose certificate was shown. */
  readonly nodeId: string | undefined;
  readonly caller: Caller;
  /** That master is a standby. */
  readonly isCarried: boolean;
}

export function linkPeerOf(socket: Socket, caller: Caller): LinkPeer {
  const node = peerOf(socket);
  return {
    remoteIp: plainIp(socket.remoteAddress),
    isEncrypted: isEncrypted(socket),
    nodeId: node?.role === 'agent' ? node.id : undefined,
    caller,
    isCarried: false,
  };
}

interface AcceptedLink extends LinkPeer {
  readonly id: number;
  readonly connection: LinkConnection | PassedLine;
  readonly acceptedAtMs: number;
  /** undefined before Welcome. */
  channels: Channels | undefined;
  term: number;
  /** It only wants to hear of leaders. */
  isWatching: boolean;
  /** Not answered yet: this master is about to lead. */
  hello: link.Hello | undefined;
}

export class LinkAcceptor {
  readonly #options: LinkAcceptorOptions;
  readonly #limits: LinkLimits;
  readonly #links = new Map<number, AcceptedLink>();
  #sweep: NodeJS.Timeout | undefined;
  #notice: link.LeaderNotice | undefined;
  #isClosed = false;
  readonly #refused: RefusedAgents;
  readonly #masters: MasterListPublisher | undefined;
  readonly #herald = new Herald();
  readonly #line = new RegistrationLine(() => this.#options.isBusy?.() === true);

  constructor(options: LinkAcceptorOptions) {
    this.#options = options;
    this.#limits = { ...DEFAULT_LINK_LIMITS, ...options.limits };
    this.#refused = new RefusedAgents(options.clock, options.logger);
    this.#masters = options.readMasters && new MasterListPublisher(options.readMasters);
  }

  /** Connections, those in the handshake included. */
  get connectionCount(): number {
    return this.#links.size;
  }

  /** For `HttpServerOptions.upgrades`, under LINK_UPGRADE_PROTOCOL. */
  readonly upgrade: UpgradeHandler = (request, socket, head, caller) => this.#accept(request, socket, head, caller);

  /** A link whose socket is somebody else's; its first record is to be Hello. Returns the way for what the agent says. */
  open(peer: LinkPeer, toAgent: Passage): Passage {
    return this.#add(peer, (observer) => new PassedLine(toAgent, this.#options.clock, observer));
  }

  /** What a Hello would be answered by now. */
  get leadership(): LinkLeadership {
    return this.#options.leadership();
  }

  /** Of the last leader that was announced. */
  get notice(): link.LeaderNotice | undefined {
    return this.#notice;
  }

  /** Adds the envelope and queues. Returns false when the channel or the connection is gone: the frame goes nowhere. */
  send(connectionId: number, channel: number, body: MasterFrameBody): boolean {
    const accepted = this.#links.get(connectionId);
    const sequence = accepted?.channels?.nextSent(channel);
    if (accepted === undefined || sequence === undefined) return false;
    return accepted.connection.send({ master: { channel, sequence, term: accepted.term, ...body } });
  }

  /** To everybody who watches, now and later: an agent whose leader says nothing any more hears of the next one here. */
  announceLeader(notice: link.LeaderNotice): void {
    this.#notice = notice;
    const watchers = [...this.#links.values()].filter(({ isWatching }) => isWatching);
    this.#herald.tell(watchers, ({ connection }) => connection.send({ leader: notice }));
  }

  /** This master has come to lead. */
  answerHellos(): void {
    for (const accepted of [...this.#links.values()]) {
      const { hello } = accepted;
      accepted.hello = undefined;
      if (hello !== undefined) this.#onHello(accepted, hello);
    }
  }

  /** Which node is at the other end of a connection. */
  nodeOf(connectionId: number): string | undefined {
    return this.#links.get(connectionId)?.nodeId;
  }

  /** Tells nodes what `keysNoticeFor` has for them now. */
  announceKeys(): void {
    for (const accepted of this.#links.values()) if (accepted.channels !== undefined) this.#tellKeys(accepted);
  }

  #tellKeys({ connection, nodeId }: AcceptedLink): void {
    const notice = nodeId === undefined ? undefined : this.#options.keysNoticeFor?.(nodeId);
    if (notice !== undefined) connection.send({ keys: notice });
  }

  /** Ends the links of nodes that are not known any more. */
  dismiss(isKnown: (nodeId: string) => boolean): void {
    for (const { connection, nodeId } of [...this.#links.values()])
      if (nodeId !== undefined && !isKnown(nodeId)) connection.close('closed', 'this agent was revoked');
  }

  /** Forgets a channel. A connection whose last channel is closed ends: its agent comes back on a new one. */
  closeChannel(connectionId: number, channel: number): void {
    const accepted = this.#links.get(connectionId);
    if (accepted?.channels === undefined) return;
    accepted.channels.close(channel);
    this.#line.drop(connectionId, channel);
    if (accepted.channels.openCount === 0) accepted.connection.close('closed', 'the last channel was closed');
  }

  /** Ends every link after what is queued, and takes no more. */
  close(): void {
    this.#isClosed = true;
    this.#herald.stop();
    for (const { connection } of [...this.#links.values()]) connection.close('term-over', 'the master leads no more');
    clearInterval(this.#sweep);
    this.#sweep = undefined;
  }

  #accept(request: IncomingMessage, socket: Socket, head: Buffer, caller: Caller): UpgradeRefusal | undefined {
    if (!isForLinkPath(request))
      return { status: 400, message: `${LINK_UPGRADE_PROTOCOL} is spoken at GET ${LINK_PATH}` };
    if (this.#isClosed) return { status: 503, message: 'the master is shutting down' };
    socket.write(switchingTo(LINK_UPGRADE_PROTOCOL));
    const parts = { socket, head, limits: this.#limits, clock: this.#options.clock };
    this.#add(linkPeerOf(request.socket, caller), (observer) => new LinkConnection({ ...parts, observer }));
    return undefined;
  }

  #add<T extends AcceptedLink['connection']>(peer: LinkPeer, connect: (observer: LinkConnectionObserver) => T): T {
    const connection = connect({
      onRecord: (record, size) => this.#onRecord(accepted, record, size),
      keepsUnread: (bytes) => this.#keepsUnread(accepted, bytes),
      onClosed: (reason, detail) => this.#onClosed(accepted, reason, detail),
    });
    const accepted: AcceptedLink = {
      id: this.#options.nextConnectionId(),
      connection,
      acceptedAtMs: this.#options.clock.now().monotonicMs,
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
    if (accepted.isWatching) accepted.connection.close('protocol', 'who watches says nothing after Hello');
    else if (accepted.hello !== undefined) accepted.connection.close('protocol', 'Hello is not answered yet');
    else if (accepted.channels === undefined) {
      if (record.hello === undefined) accepted.connection.close('protocol', 'the first record must be Hello');
      else this.#onHello(accepted, record.hello);
    } else if (record.agent === undefined) accepted.connection.close('protocol', 'only agent frames may follow Hello');
    else this.#onFrame(accepted, accepted.channels, record.agent, size);
  }

  #onHello(accepted: AcceptedLink, hello: link.Hello): void {
    const leadership = this.#options.leadership();
    if (hello.watch === true) {
      accepted.isWatching = true;
      if (this.#notice !== undefined) accepted.connection.send({ leader: this.#notice });
      return;
    }
    if (!leadership.leading && leadership.isElected === true) {
      // Sent away, it would ask the other masters, and they would send it here again.
      accepted.hello = hello;
      return;
    }
    const refusal = refusalOf(hello, leadership, accepted.nodeId);
    if (refusal !== undefined || !leadership.leading) {
      if (refusal !== undefined) {
        accepted.connection.send({ refused: { ...refusal, cluster_id: leadership.clusterId } });
        this.#refused.note(refusal, accepted.remoteIp);
      }
      accepted.connection.close('refused', refusal?.message ?? 'not leading');
      return;
    }
    accepted.channels = new Channels();
    accepted.term = leadership.term;
    if (accepted.connection instanceof LinkConnection) accepted.connection.admitLargeRecords();
    accepted.connection.send({
      welcome: {
        version: Math.min(hello.max_version, LINK_VERSION.max),
        cluster_id: leadership.clusterId,
        term: leadership.term,
        master_info: leadership.masterInfo,
        total_ping_timeout_seconds: this.#options.totalPingTimeoutMs / 1000,
        reregister_jitter_ms: Math.round(leadership.reregisterJitterMs),
        reconnect_jitter_ms: this.#reconnectJitterMs(accepted, leadership.reconnectJitterMs ?? 0),
        is_carried: accepted.isCarried || undefined,
      },
    });
    this.#tellKeys(accepted);
    if (hello.capabilities?.includes(MASTERS_CAPABILITY) === true && !accepted.connection.isClosed)
      this.#masters?.subscribe(accepted.connection);
  }

  /** A standby has a part of the agents, and they must be back within the time that the leader gives any silent agent. */
  #reconnectJitterMs({ isCarried, isEncrypted }: LinkPeer, ofAllMs: number): number | undefined {
    if (!isEncrypted) return plainSpreadMs(this.#links.size);
    return Math.round(isCarried ? Math.min(ofAllMs, this.#options.totalPingTimeoutMs) / 3 : ofAllMs);
  }

  #onFrame(accepted: AcceptedLink, channels: Channels, frame: link.AgentFrame, bytes: number): void {
    if (!this.#passes(accepted, channels, frame)) return;
    const { channel } = frame;
    if (frame.register !== undefined || frame.reregister !== undefined) {
      this.#line.join({ connectionId: accepted.id, channel, bytes, admit: () => this.#deliver(accepted, frame) });
      return;
    }
    this.#line.hurry(accepted.id, channel);
    this.#deliver(accepted, frame);
  }

  /** To decode all that an agent runs is much of the work of taking it back: that waits in line, too. */
  #keepsUnread(accepted: AcceptedLink, bytes: Uint8Array): boolean {
    const { channels, connection, id: connectionId } = accepted;
    if (bytes.length < MIN_UNREAD_BYTES || channels === undefined) return false;
    const glance = decodeProtobuf(link.RecordGlance, bytes);
    if (isRejection(glance) || glance.agent?.reregister === undefined) return false;
    const admit = () => {
      const frame = decodeRecord(connection, bytes)?.agent;
      if (frame !== undefined) this.#deliver(accepted, frame);
      else connection.close('protocol', 'only agent frames may follow Hello');
    };
    if (this.#passes(accepted, channels, glance.agent))
      this.#line.join({ connectionId, channel: glance.agent.channel, bytes: bytes.length, admit });
    return true;
  }

  /** Checks and counts the envelope; returns whether the frame is to be delivered. */
  #passes(accepted: AcceptedLink, channels: Channels, frame: Omit<link.RecordGlance_Frame, 'reregister'>): boolean {
    const term = Number(frame.term);
    if (term > accepted.term) {
      accepted.connection.close('protocol', `a frame of term ${term} on a link of term ${accepted.term}`);
      return false;
    }
    const verdict = channels.receive(frame.channel, Number(frame.sequence));
    if (verdict === 'gap')
      accepted.connection.close('protocol', `frame ${frame.sequence} of channel ${frame.channel} is not the next one`);
    return verdict === 'deliver' && term === accepted.term;
  }

  #deliver({ caller, connection, id: connectionId, nodeId, remoteIp }: AcceptedLink, frame: link.AgentFrame): void {
    if (connection.isClosed) return;
    this.#options.observer.onFrame({ connectionId, channel: frame.channel, remoteIp, nodeId, caller, frame });
  }

  #onClosed(accepted: AcceptedLink, reason: LinkCloseReason, detail: string): void {
    this.#links.delete(accepted.id);
    this.#masters?.unsubscribe(accepted.connection);
    this.#line.drop(accepted.id);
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
    for (const { connection, channels, acceptedAtMs, isWatching } of [...this.#links.values()]) {
      if (channels === undefined && !isWatching && nowMs - acceptedAtMs > this.#limits.helloTimeoutMs)
        connection.close('handshake-timeout', 'no Hello came');
      // Who watches never says anything; keep-alive of TCP finds those that are gone.
      else if (!isWatching && nowMs - connection.lastReceivedMs > idleMs)
        connection.close('idle', `nothing was received for ${Math.round(idleMs)} ms`);
    }
  }
}

function refusalOf(
  hello: link.Hello,
  leadership: LinkLeadership,
  nodeId: string | undefined,
): link.Refused | undefined {
  if (hello.min_version > LINK_VERSION.max || hello.max_version < LINK_VERSION.min)
    return {
      code: 'VERSION',
      message:
        `This master speaks link versions ${LINK_VERSION.min} to ${LINK_VERSION.max}, the agent ` +
        `${hello.min_version} to ${hello.max_version}: upgrade the older of the two`,
    };
  if (!leadership.leading)
    return leadership.leader === undefined
      ? { code: 'NOT_LEADER', message: leadership.message }
      : { code: 'NOT_LEADER', message: leadership.message, leader: leadership.leader };
  const known = hello.cluster_id || leadership.clusterId;
  const isVouchedFor = nodeId !== undefined && leadership.isSuccessorOf?.(known) === true;
  const succeeds = known !== leadership.clusterId && leadership.succeeds?.(known) === true;
  const isFollowing = succeeds && hello.successor_id === leadership.clusterId;
  if (succeeds && !isFollowing)
    return {
      code: 'CLUSTER',
      message:
        `Cluster ${leadership.clusterId} was restored from a snapshot of the agent's, ${known}: ` +
        'the agent follows when no master of the old one answers; one of an older release needs an upgrade for it',
      succeeds,
    };
  if (known !== leadership.clusterId && !isVouchedFor && !isFollowing)
    return {
      code: 'CLUSTER',
      message:
        `This master belongs to cluster ${leadership.clusterId}, the agent to ${hello.cluster_id}: ` +
        'give the agent another --work-dir to make it a new agent of this cluster',
    };
  if (Number(hello.highest_term ?? 0) > leadership.term)
    return {
      code: 'LOWER_TERM',
      message: `The agent has seen term ${hello.highest_term}, this master leads term ${leadership.term}`,
    };
  return undefined;
}
