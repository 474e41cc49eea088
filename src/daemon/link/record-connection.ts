/**
 * The socket of an agent link or trunk. It frames opaque records, batches the sends of one event-loop tick into one
 * write, limits the send queue and tracks the last receive time.
 *
 * Invariants: records are sent in order and never skipped; a queue overflow closes the link. `onClosed` is called
 * exactly once and is the last callback.
 */

import type { Socket } from 'node:net';
import type { Clock } from '../../base/clock.js';
import { isRejection } from '../../base/rejection.js';
import { scheduleFlush } from '../../base/system/flush-scheduler.js';
import { deferReadIfBusy, takeUndeliveredInput } from '../../base/system/read-throttle.js';
import { encodeRecord, RecordDecoder } from '../../wire/recordio.js';
import type { LinkCloseReason, LinkLimits } from './link-protocol.js';

export interface RecordObserver {
  /** Called for each received record. `payload` may be a view into a larger buffer. */
  onPayload(payload: Buffer): void;
  onClosed(reason: LinkCloseReason, detail: string): void;
  /** Called when a batch has been written to the socket. */
  readonly onWritten?: () => void;
}

export interface RecordConnectionOptions {
  readonly socket: Socket;
  /** Bytes that came with the Upgrade, if any. */
  readonly head: Buffer;
  readonly limits: LinkLimits;
  readonly clock: Clock;
  readonly observer: RecordObserver;
  /** Set for a connection that aggregates many sockets. Flushing then waits until all ready sockets have been read. */
  readonly isBulk?: boolean | undefined;
  /** Whether input waits while the process is busy (read-throttle.ts). The caller must then not use `pause`. */
  readonly isThrottled?: boolean | undefined;
}

/** How long a closing link waits for the peer to read the queued records. */
const FLUSH_DEADLINE_MS = 5_000;

export class RecordConnection {
  readonly #socket: Socket;
  readonly #limits: LinkLimits;
  readonly #clock: Clock;
  readonly #observer: RecordObserver;
  readonly #isBulk: boolean;
  #decoder: RecordDecoder;
  #pending: Buffer[] = [];
  #pendingBytes = 0;
  #lastReceivedMs: number;
  #closed = false;

  constructor(options: RecordConnectionOptions) {
    const { isThrottled = false } = options;
    this.#socket = options.socket;
    this.#limits = options.limits;
    this.#clock = options.clock;
    this.#observer = options.observer;
    this.#isBulk = options.isBulk === true;
    this.#decoder = new RecordDecoder({ maxRecordBytes: options.limits.maxHelloBytes });
    this.#lastReceivedMs = options.clock.now().monotonicMs;
    this.#socket.setTimeout(0);
    this.#socket.setNoDelay(true);
    this.#socket.setKeepAlive(true, 60_000);
    this.#socket.on('data', (chunk: Buffer) => {
      if (isThrottled && deferReadIfBusy(this.#socket, chunk, this.#decoder.missingBytes, () => this.resume())) return;
      this.#onData(chunk);
    });
    this.#socket.on('end', () => this.#finish('peer-closed', 'connection closed by peer'));
    this.#socket.on('error', (error: Error) => {
      if (isThrottled) this.#onData(takeUndeliveredInput(this.#socket));
      this.#finish('peer-closed', error.message);
    });
    this.#socket.on('close', () => this.#finish('peer-closed', 'the connection was lost'));
    if (options.head.length > 0) setImmediate(() => this.#onData(options.head));
  }

  get isClosed(): boolean {
    return this.#closed;
  }

  /** Monotonic time at which data was last received. */
  get lastReceivedMs(): number {
    return this.#lastReceivedMs;
  }

  /** Size of the send queue. */
  get queuedBytes(): number {
    return this.#pendingBytes + this.#socket.writableLength;
  }

  /**
   * Raises the record size limit to `maxRecordBytes` after the handshake. Call it from `onPayload`. A peer that has
   * already started another record is disconnected.
   */
  admitLargeRecords(): void {
    if (this.#decoder.pendingBytes > 0) {
      this.#finish('protocol', 'received a partial record before the handshake completed');
      return;
    }
    this.#decoder = new RecordDecoder({ maxRecordBytes: this.#limits.maxRecordBytes });
  }

  /** Frames and queues one record. Returns false if the link is closed. */
  pass(payload: Uint8Array): boolean {
    return this.write(encodeRecord(payload));
  }

  /** Like `pass`, for a record that already has its RecordIO length prefix. */
  write(bytes: Buffer): boolean {
    if (this.#closed) return false;
    if (this.queuedBytes + bytes.length > this.#limits.maxQueuedBytes) {
      this.#finish('queue-full', `send queue exceeded ${this.#limits.maxQueuedBytes} bytes`);
      return false;
    }
    if (this.#pending.length === 0) (this.#isBulk ? setImmediate : scheduleFlush)(() => this.#flush());
    this.#pending.push(bytes);
    this.#pendingBytes += bytes.length;
    return true;
  }

  /** Stops reading until `resume`, to apply backpressure. */
  pause(): void {
    this.#socket.pause();
  }

  resume(): void {
    this.#socket.resume();
  }

  /** Closes the link immediately and discards queued records. */
  destroy(reason: LinkCloseReason, detail: string): void {
    this.#finish(reason, detail);
  }

  /** Closes the link after flushing queued records. `onClosed` runs synchronously. */
  close(reason: LinkCloseReason, detail: string): void {
    this.#flush();
    this.#finish(reason, detail, true);
  }

  /**
   * Resolves when the socket has closed, which after `close` means that the peer has read everything. Exiting earlier
   * with unread input resets the connection, and the peer may lose the last records.
   */
  whenClosed(): Promise<void> {
    return new Promise((resolve) => {
      if (this.#socket.closed) resolve();
      else this.#socket.once('close', () => resolve());
    });
  }

  #flush(): void {
    if (this.#pending.length === 0) return;
    const batch = this.#pending.length === 1 ? this.#pending[0] : Buffer.concat(this.#pending, this.#pendingBytes);
    this.#pending = [];
    this.#pendingBytes = 0;
    if (!this.#closed && batch !== undefined) this.#socket.write(batch, this.#observer.onWritten);
  }

  #onData(chunk: Buffer): void {
    if (this.#closed) return;
    this.#lastReceivedMs = this.#clock.now().monotonicMs;
    const decoder = this.#decoder;
    const records = decoder.push(chunk);
    if (isRejection(records)) {
      this.#finish('protocol', records.message);
      return;
    }
    for (const bytes of records) {
      if (this.#closed) return;
      this.#observer.onPayload(bytes);
    }
  }

  #finish(reason: LinkCloseReason, detail: string, flushFirst = false): void {
    if (this.#closed) return;
    this.#closed = true;
    this.#pending = [];
    this.#pendingBytes = 0;
    if (flushFirst && this.#socket.writable) {
      // Resume reading, or unread input would block the 'end' event.
      this.#socket.resume();
      this.#socket.end();
      const timer = setTimeout(() => this.#socket.destroy(), FLUSH_DEADLINE_MS);
      this.#socket.once('close', () => clearTimeout(timer));
    } else this.#socket.destroy();
    this.#observer.onClosed(reason, detail);
  }
}
