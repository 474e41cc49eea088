/**
 * Writes a long-lived event stream. Each record is one HTTP chunk, because popular clients assume that
 * (docs/reference/protocol.md#event-streams). It never compresses or blocks. Unread data is queued, and the stream is closed
 * above a limit so that a stalled subscriber cannot exhaust memory (src/DESIGN.md#back-pressure).
 *
 * Chunks are framed here and written once per event-loop tick, because Node would make four writes per record.
 * Per-stream state is minimal, since there are thousands of idle streams.
 *
 * Invariants: `queuedBytes` is the data not yet passed to the kernel. `onClosed` is called exactly once and last. A
 * half-close is treated as a disconnect, because a dead process looks the same.
 */

import type { ServerResponse } from 'node:http';
import { BYTES_PER_MB } from '../base/byte-units.js';
import { scheduleFlush } from '../base/system/flush-scheduler.js';

export interface StreamLimits {
  /** High-water mark of the queue. `onBacklog(true)` fires above it, and `onBacklog(false)` below half of it. */
  readonly backlogBytes: number;
  /** The stream is closed above this queue size. Records from `writeSnapshot` are excluded. */
  readonly maxQueuedBytes: number;
  /** The stream is closed if queued data makes no progress for this long. */
  readonly stallMs: number;
  /** How long the client has to read the remaining data after `end` or `interrupt`. */
  readonly endDeadlineMs: number;
}

/** Generous limits for schedulers and executors, for which losing the stream is costly. */
export const SCHEDULER_STREAM_LIMITS: StreamLimits = {
  backlogBytes: 4 * BYTES_PER_MB,
  maxQueuedBytes: 64 * BYTES_PER_MB,
  stallMs: 75_000,
  endDeadlineMs: 10_000,
};

/** Lower limits for operator streams, which recover from a fresh snapshot. */
export const OPERATOR_STREAM_LIMITS: StreamLimits = { ...SCHEDULER_STREAM_LIMITS, maxQueuedBytes: 16 * BYTES_PER_MB };

export type StreamCloseReason =
  | 'ended' // by `end`, everything was written
  | 'client-closed'
  | 'queue-full'
  | 'stalled'
  | 'destroyed'; // by `destroy` or `interrupt`

export interface StreamObserver {
  /** Called when the queue exceeds the backlog limit (true) or drops below half of it (false). */
  onBacklog?(high: boolean): void;
  /** Called when the stream closes, possibly from within `write`. */
  onClosed(reason: StreamCloseReason): void;
}

/** Size in bytes at or above which a record is sent without copying. */
const LARGE_RECORD = 64 * 1024;
/** Maximum framing overhead per chunk in bytes: the hexadecimal length and two CRLFs. */
const MAX_FRAME = 16;

/** The records of one socket write. */
interface Batch {
  readonly records: Buffer[];
  bytes: number;
  /** The part of `bytes` that belongs to snapshots. */
  snapshotBytes: number;
}

/** Created by `Exchange.openStream`. The constructor flushes the response headers. */
export class StreamWriter {
  readonly #response: ServerResponse;
  readonly #limits: StreamLimits;
  readonly #observer: StreamObserver;
  /** Records written in the current event-loop tick. */
  #batch: Batch | undefined;
  #queuedBytes = 0;
  #snapshotBytes = 0;
  #backlogged = false;
  #closed = false;
  #ending = false;
  #endTimer: NodeJS.Timeout | undefined;

  constructor(response: ServerResponse, options: { limits: StreamLimits; observer: StreamObserver }) {
    this.#response = response;
    this.#limits = options.limits;
    this.#observer = options.observer;
    response.flushHeaders();
    // When the client half-closes the connection, Node closes it fully.
    const onGone = () => this.#close(response.writableFinished ? 'ended' : 'client-closed');
    response.on('close', onGone).on('error', onGone);
    // Use the socket's own timer, which detects partial progress of a large write and has no per-record cost.
    response.setTimeout(options.limits.stallMs, () => this.#onIdle());
    const { socket } = response;
    socket?.setNoDelay(true);
    socket?.setKeepAlive(true, 30_000);
    if (socket === null || socket.destroyed || socket.readableEnded) queueMicrotask(() => this.#close('client-closed'));
  }

  /** Number of written bytes not yet accepted by the kernel. */
  get queuedBytes(): number {
    return this.#queuedBytes;
  }

  get isClosed(): boolean {
    return this.#closed;
  }

  /**
   * Queues one complete record (length line and payload in one Buffer). Returns false if the stream is closed or
   * ending.
   */
  write(record: Buffer): boolean {
    if (this.#closed || this.#ending) return false;
    this.#queue(record, 0);
    if (this.#queuedBytes - this.#snapshotBytes > this.#limits.maxQueuedBytes) {
      this.#close('queue-full');
      return false;
    }
    this.#reportBacklog();
    return !this.#closed;
  }

  /**
   * Like `write`, for a record whose size scales with the cluster. It is exempt from `maxQueuedBytes`, but still
   * triggers `onBacklog` so that the producer waits.
   */
  writeSnapshot(record: Buffer): boolean {
    if (this.#closed || this.#ending) return false;
    this.#queue(record, record.length);
    this.#reportBacklog();
    return !this.#closed;
  }

  /** Finishes the response after the queued data, which the client must read within `endDeadlineMs`. */
  end(): void {
    if (this.#beginEnding()) this.#response.end();
  }

  /**
   * Sends what is queued and then closes the connection without the last chunk, which is what a client sees when the server's process exits.
   * The close is a FIN and must not become a TCP reset: Singularity reconnects after the former and aborts after the latter.
   */
  interrupt(): void {
    if (!this.#beginEnding()) return;
    this.#response.socket?.end(() => this.#close('destroyed'));
  }

  /** Closes the connection immediately and discards queued data. */
  destroy(): void {
    this.#close('destroyed');
  }

  /** Flushes the queue and starts the reader's deadline. Returns false if the stream is already ending or closed. */
  #beginEnding(): boolean {
    if (this.#closed || this.#ending) return false;
    this.#send();
    if (this.#closed) return false;
    this.#ending = true;
    this.#endTimer = setTimeout(() => this.#close('stalled'), this.#limits.endDeadlineMs);
    return true;
  }

  #queue(record: Buffer, snapshotBytes: number): void {
    if (this.#batch === undefined) {
      this.#batch = { records: [], bytes: 0, snapshotBytes: 0 };
      scheduleFlush(() => this.#send());
    }
    this.#batch.records.push(record);
    this.#batch.bytes += record.length;
    this.#batch.snapshotBytes += snapshotBytes;
    this.#queuedBytes += record.length;
    this.#snapshotBytes += snapshotBytes;
  }

  #send(): void {
    const batch = this.#batch;
    this.#batch = undefined;
    if (batch === undefined || this.#closed) return;
    const { chunkedEncoding, req, socket } = this.#response;
    if (socket?.writable !== true) {
      this.#close('client-closed');
      return;
    }
    const onTaken = () => this.#onTaken(batch);
    if (req.method === 'HEAD') {
      process.nextTick(onTaken);
      return;
    }
    const buffers = chunkedEncoding ? toChunks(batch.records) : batch.records;
    socket.cork();
    for (const [at, buffer] of buffers.entries()) socket.write(buffer, at === buffers.length - 1 ? onTaken : undefined);
    socket.uncork();
  }

  #reportBacklog(): void {
    if (this.#backlogged || this.#queuedBytes <= this.#limits.backlogBytes) return;
    this.#backlogged = true;
    this.#observer.onBacklog?.(true);
  }

  #onTaken({ bytes, snapshotBytes }: Batch): void {
    this.#queuedBytes -= bytes;
    this.#snapshotBytes -= snapshotBytes;
    if (this.#closed || !this.#backlogged || this.#queuedBytes >= this.#limits.backlogBytes / 2) return;
    this.#backlogged = false;
    this.#observer.onBacklog?.(false);
  }

  #onIdle(): void {
    if (this.#queuedBytes > 0) this.#close('stalled');
  }

  #close(reason: StreamCloseReason): void {
    if (this.#closed) return;
    this.#closed = true;
    this.#batch = undefined;
    clearTimeout(this.#endTimer);
    if (reason !== 'ended') this.#response.destroy();
    this.#observer.onClosed(reason);
  }
}

/** Frames each record as an HTTP chunk (RFC 9112, 7.1). Small records share a buffer. */
function toChunks(records: readonly Buffer[]): readonly Buffer[] {
  const copied = records.reduce((sum, { length }) => sum + (length < LARGE_RECORD ? length : 0), 0);
  const text = Buffer.allocUnsafe(copied + records.length * MAX_FRAME);
  const buffers: Buffer[] = [];
  let from = 0;
  let to = 0;
  for (const record of records) {
    // An empty chunk would terminate the stream.
    if (record.length === 0) continue;
    to += text.write(`${record.length.toString(16)}\r\n`, to, 'latin1');
    if (record.length < LARGE_RECORD) {
      text.set(record, to);
      to += record.length;
    } else {
      buffers.push(text.subarray(from, to), record);
      from = to;
    }
    to += text.write('\r\n', to, 'latin1');
  }
  buffers.push(text.subarray(from, to));
  return buffers;
}
