/**
 * The interface of the peer transport (src/raft/DESIGN.md#transport): batched, pipelined messages over persistent
 * connections, with a protocol version, cluster id and credential. A slow or dead peer never blocks the sender or other
 * peers.
 *
 * Each member dials all configured addresses, sends on outbound connections and receives on inbound ones. Both sides
 * announce their status in a Hello first, and again whenever it changes. Messages arrive in order per connection or not
 * at all. Those that overflow a peer's queue are dropped, and Raft retries them.
 */
import type { KeyRing } from '../../net/key-ring.js';
import type { BootstrapMessage, PeerAnnouncement } from '../core/bootstrap/protocol.js';
import type { MemberId } from '../core/configuration.js';
import type { Message } from '../core/protocol.js';

export interface TransportObserver {
  /** Called with a peer's status, for each new inbound or outbound connection and on each change. */
  onAnnouncement(announcement: PeerAnnouncement): void;
  /**
   * Called with a Raft message. Its entries are views of one compact buffer, which may be retained but must not be
   * transferred.
   */
  onMessage(message: Message): void;
  onBootstrapMessage(from: PeerAnnouncement, message: BootstrapMessage): void;
  /** Called when the last connection to a member, inbound or outbound, closes. */
  onDisconnected(id: MemberId): void;
  /** Called when a member of another cluster is refused during the handshake. */
  onOtherCluster(announcement: PeerAnnouncement): void;
  /** Reports a failed or refused connection for logging, at most once every 30 s per address and code. */
  onConnectionError(failure: PeerTransportFailure): void;
}

export interface PeerTransportFailure {
  readonly address: string;
  readonly code:
    | 'unreachable'
    | 'wrong-cluster' // the peer is a member of a different cluster
    | 'version' // no common protocol version
    | 'credential'
    | 'protocol' // a protocol violation, described in `detail`
    | 'self' // the address leads back to this member
    | 'twin' // another process has this member's id, so a work directory was copied
    | 'queue-full';
  readonly detail: string;
}

export interface TransportOptions {
  readonly ip: string;
  /** The listen port. 0 selects a free one. */
  readonly port: number;
  readonly credential: Uint8Array | undefined;
  /** Enables mutual TLS with master certificates. If undefined, connections are plaintext. */
  readonly secure?: { readonly keys: KeyRing; readonly plainToo: boolean } | undefined;
  readonly observer: TransportObserver;
  readonly limits?: Partial<TransportLimits> | undefined;
}

export interface TransportLimits {
  readonly connectTimeoutMs: number;
  readonly helloTimeoutMs: number;
  readonly reconnectMinMs: number;
  readonly reconnectMaxMs: number;
  /** A lower maximum for loopback addresses, where a failed attempt causes no network traffic. */
  readonly loopbackReconnectMaxMs: number;
  /** A connection that is idle for this long is closed. Keep-alives are sent after a third of it. */
  readonly idleTimeoutMs: number;
  /** Maximum record size before the handshake, so that unauthenticated clients cannot exhaust memory. */
  readonly maxHelloBytes: number;
  readonly maxFrameBytes: number;
  /** Send queue limit per peer. Further messages are dropped. */
  readonly maxQueuedBytes: number;
  /** Maximum inbound connections without a completed handshake. `maxAccepted` limits all inbound connections. */
  readonly maxUnidentified: number;
  readonly maxAccepted: number;
}

export interface PeerStatus {
  readonly address: string;
  /** The member connected at this address, if any. */
  readonly id: MemberId | undefined;
  /** Whether there is a connection and it is unencrypted. */
  readonly isPlaintext: boolean;
  readonly queuedBytes: number;
  /** Messages dropped because of a full queue since the address was added. */
  readonly droppedMessages: number;
}

export interface Transport {
  /** Starts listening for peers. Rejects with PORT_IN_USE or ADDRESS_NOT_ALLOWED, each with a suggested fix. */
  listen(): Promise<{ readonly ip: string; readonly port: number }>;
  /** Sets this member's status and sends it to all connected peers. Must be called before `listen`. */
  announce(announcement: PeerAnnouncement): void;
  /**
   * Sets the HOST:PORT addresses to stay connected to. Other outbound connections are flushed and closed. Call
   * `announce` first.
   */
  setAddresses(addresses: readonly string[]): void;
  /** Queues a message; those sent in the same tick share a write. Drops it if the recipient is not connected. */
  send(message: Message): void;
  sendBootstrap(to: MemberId, message: BootstrapMessage): void;
  /** Returns the ids of the members that currently have a usable connection. */
  connected(): ReadonlySet<MemberId>;
  /** Returns the connection status of each dialled address, for operators and metrics. */
  status(): readonly PeerStatus[];
  /**
   * Flushes and closes all connections and stops listening. No further callbacks run. Resolves when all sockets are
   * closed.
   */
  close(): Promise<void>;
}
