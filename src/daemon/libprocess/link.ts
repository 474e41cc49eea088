/**
 * An outbound connection to a driver's libprocess process. Messages are pipelined, and the socket's state is the only
 * liveness signal.
 *
 * Invariants: messages are written in `send` order. Callbacks never run synchronously within a method call, nor after
 * `onExited` or `close`.
 */

import type { Socket } from 'node:net';
import { getErrorMessage } from '../../base/error.js';
import { scheduleFlush } from '../../base/system/flush-scheduler.js';
import type { Address } from '../../net/address.js';
import { encodeLibprocessRequest } from './framing.js';
import type { LibprocessLimits } from './limits.js';
import { parseUpid, type Upid } from './upid.js';

export interface LibprocessLinkOptions {
  /** UPIDs of the sender and the receiver. */
  readonly from: string;
  readonly to: string;
  readonly isEncrypted: boolean;
  /** Called when the link has failed: the peer is unreachable, was replaced by another process, or stopped reading. */
  readonly onExited: (reason: string) => void;
  /** Called once, when the first connection is established. */
  readonly onReached?: (() => void) | undefined;
  /** Called after a reconnection during which messages may have been lost. */
  readonly onGap?: (() => void) | undefined;
  /** Called when a large send backlog has drained. */
  readonly onDrained?: (() => void) | undefined;
}

export interface LibprocessLink {
  /** Sends a message. `name` is its fully qualified protobuf type name. */
  send(name: string, body: Uint8Array): void;
  readonly queuedBytes: number;
  /** Closes the link, allowing a short time to flush queued messages. */
  close(): void;
}

export interface SocketLinkDeps {
  readonly limits: LibprocessLimits;
  readonly dial: (address: Address, isEncrypted: boolean) => Socket;
  /** Called when the link has released its socket. */
  readonly onReleased: (link: SocketLink) => void;
}

/** Drivers before Mesos 0.27 have no handler for this message, and some respond with 404. */
const OPTIONAL_MESSAGE_NAME = 'mesos.internal.ExitedExecutorMessage';
const NOT_FOUND = /^HTTP\/1\.[01] 404/;
const STATUS_BYTES = 'HTTP/1.1 404'.length;

/** State of the link's current TCP connection. */
interface Connection {
  readonly socket: Socket;
  /** When the connection was established. Undefined while connecting. */
  sinceMs?: number;
  firstName?: string;
  responsePrefix: string;
  reason?: string;
}

export class SocketLink implements LibprocessLink {
  readonly #options: LibprocessLinkOptions;
  readonly #deps: SocketLinkDeps;
  readonly #to: Upid | undefined;
  #connection: Connection | undefined;
  #timer: NodeJS.Timeout | undefined;
  #connections = 0;
  #hasGap = false;
  #isClosed = false;

  /** If `rejection` is given, the link does not connect and fails with that reason. */
  constructor(options: LibprocessLinkOptions, deps: SocketLinkDeps, rejection?: string) {
    this.#options = options;
    this.#deps = deps;
    this.#to = parseUpid(options.to);
    if (this.#to !== undefined && rejection === undefined) this.#dial(this.#to);
    else queueMicrotask(() => this.#exit(rejection ?? 'invalid UPID'));
  }

  get queuedBytes(): number {
    return this.#connection?.socket.writableLength ?? 0;
  }

  send(name: string, body: Uint8Array): void {
    const connection = this.#connection;
    if (this.#isClosed || connection === undefined || this.#to === undefined) return;
    const { socket } = connection;
    connection.firstName ??= name;
    if (!socket.writable) return;
    if (socket.writableLength > this.#deps.limits.maxQueuedBytes) {
      this.#fail(connection, 'send queue overflow: the peer reads too slowly');
      return;
    }
    // Batch the messages of one step into a single write.
    if (socket.writableCorked === 0) {
      socket.cork();
      scheduleFlush(() => socket.uncork());
    }
    socket.write(encodeLibprocessRequest(this.#options.from, this.#to, name, body));
  }

  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    const socket = this.#connection?.socket;
    if (socket === undefined) {
      this.#deps.onReleased(this);
      return;
    }
    socket.end();
    this.#startTimer(this.#deps.limits.lingerMs, () => socket.destroy());
  }

  /** Closes the link immediately, without flushing or calling `onExited`. */
  destroy(): void {
    this.close();
    this.#connection?.socket.destroy();
  }

  #dial(to: Upid): void {
    const { dial, limits } = this.#deps;
    const socket = dial(to, this.#options.isEncrypted);
    const connection: Connection = { socket, responsePrefix: '' };
    this.#connection = connection;
    this.#startTimer(limits.dialTimeoutMs, () => this.#fail(connection, 'connection timed out'));
    socket.once(this.#options.isEncrypted ? 'secureConnect' : 'connect', () => this.#onConnected(connection));
    socket.on('data', (bytes: Buffer) => this.#onResponse(connection, bytes));
    socket.on('drain', () => this.#isClosed || this.#options.onDrained?.());
    socket.on('end', () => socket.destroy());
    socket.on('timeout', () => {
      if (socket.writableLength > 0) this.#fail(connection, 'the peer stopped reading');
    });
    socket.on('error', (error) => {
      if (connection.sinceMs === undefined) connection.reason ??= getErrorMessage(error);
    });
    socket.once('close', () => this.#onClosed(connection, to));
  }

  #onConnected(connection: Connection): void {
    if (this.#isClosed || connection.socket.destroyed) return;
    const { keepAliveMs, stallMs } = this.#deps.limits;
    clearTimeout(this.#timer);
    connection.sinceMs = performance.now();
    connection.socket.setKeepAlive(true, keepAliveMs).setTimeout(stallMs);
    this.#connections += 1;
    if (this.#connections === 1) this.#options.onReached?.();
    else if (this.#hasGap) {
      this.#hasGap = false;
      this.#options.onGap?.();
    }
  }

  /** Only the first response matters: a 404 means that another process now owns the port. */
  #onResponse(connection: Connection, bytes: Buffer): void {
    if (connection.responsePrefix.length >= STATUS_BYTES) return;
    connection.responsePrefix += bytes.toString('latin1', 0, STATUS_BYTES);
    if (NOT_FOUND.test(connection.responsePrefix) && connection.firstName !== OPTIONAL_MESSAGE_NAME)
      this.#fail(connection, 'the peer returned HTTP 404: another process now uses its port');
  }

  #fail(connection: Connection, reason: string): void {
    connection.reason ??= reason;
    connection.socket.destroy();
  }

  /** Reconnects after a plain close, because a driver's HTTP library may close idle connections. */
  #onClosed({ firstName, sinceMs, reason }: Connection, to: Upid): void {
    clearTimeout(this.#timer);
    this.#connection = undefined;
    if (this.#isClosed) this.#deps.onReleased(this);
    else if (reason !== undefined || sinceMs === undefined) this.#exit(reason ?? 'connection closed by peer');
    else if (this.#connections > 1 && performance.now() - sinceMs < this.#deps.limits.minConnectionLifetimeMs)
      this.#exit('the peer closed the connection immediately after a reconnect');
    else {
      this.#hasGap ||= firstName !== undefined;
      this.#dial(to);
    }
  }

  #exit(reason: string): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#deps.onReleased(this);
    this.#options.onExited(reason);
  }

  #startTimer(ms: number, onTime: () => void): void {
    clearTimeout(this.#timer);
    this.#timer = setTimeout(onTime, ms);
  }
}
