/**
 * One long-lived event stream: every record is one HTTP chunk, because widespread clients take chunk and record to be the same
 * (docs/protocol.md#event-streams). Never compresses, never waits for the reader: what the reader does not take is queued and counted, and
 * past the limits the stream is cut, because a subscriber that does not read must not fill this process
 * (docs/architecture.md#back-pressure).
 *
 * Chunks are framed here, and those of one turn go to the socket as one: Node would hand over four pieces for each record. There are
 * thousands of idle streams, so one keeps as little as it can.
 *
 * Invariants: `queuedBytes` is what was written and has not been handed to the kernel; the observer hears `onClosed`
 * exactly once, and nothing after it; a client that closes its half counts as gone, since a dead process looks like that.
 */
import type { ServerResponse } from 'node:http';

export interface StreamLimits {
  /** `onBacklog(true)` above this; `onBacklog(false)` below half of it. Bytes. */
  readonly backlogBytes: number;
  /** The stream is cut above this. Bytes. A snapshot (`writeSnapshot`) does not count until it is flushed. */
  readonly maxQueuedBytes: number;
  /** The stream is cut when something is queued and nothing has been taken for this long. Ms. */
  readonly stallMs: number;
  /** After `end` or `interrupt`, how long the reader has to take the rest. Ms. */
  readonly endDeadlineMs: number;
}

const MIB = 1024 * 1024;

/** Schedulers and executors: losing the stream costs their work. */
export const SCHEDULER_STREAM_LIMITS: StreamLimits = {
  backlogBytes: 4 * MIB,
  maxQueuedBytes: 64 * MIB,
  stallMs: 75_000,
  endDeadlineMs: 10_000,
};

/** Operators: a fresh snapshot replaces what is lost. */
export const OPERATOR_STREAM_LIMITS: StreamLimits = { ...SCHEDULER_STREAM_LIMITS, maxQueuedBytes: 16 * MIB };

export type StreamCloseReason =
  | 'ended' // by `end`, everything was written
  | 'client-closed'
  | 'queue-full'
  | 'stalled'
  | 'destroyed'; // by `destroy` or `interrupt`

export interface StreamObserver {
  /** The queue went above the backlog limit (true) or back below half of it (false). */
  onBacklog?(high: boolean): void;
  /** May be called from inside `write`. */
  onClosed(reason: StreamCloseReason): void;
}

/** Records of this size and more are not copied. Bytes. */
const LARGE_RECORD = 64 * 1024;
/** A length in hexadecimal, and two ends of line. Bytes. */
const MAX_FRAME = 16;

/** Records that leave together. */
interface Lot {
  readonly records: Buffer[];
  bytes: number;
  /** Of these, those of snapshots. */
  snapshotBytes: number;
}

/** Made by `Exchange.openStream`; the response headers are on their way before the constructor returns. */
export class StreamWriter {
  static readonly #sendLot = (writer: StreamWriter) => writer.#send();
  readonly #response: ServerResponse;
  readonly #limits: StreamLimits;
  readonly #observer: StreamObserver;
  /** What was written in this turn. */
  #lot: Lot | undefined;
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
    // When the client closes its half, Node closes the other one.
    const onGone = () => this.#close(response.writableFinished ? 'ended' : 'client-closed');
    response.on('close', onGone).on('error', onGone);
    // The socket's own timer: it knows partial progress of a large write, and costs nothing per record.
    response.setTimeout(options.limits.stallMs, () => this.#onIdle());
    const { socket } = response;
    socket?.setNoDelay(true);
    socket?.setKeepAlive(true, 30_000);
    if (socket === null || socket.destroyed || socket.readableEnded) queueMicrotask(() => this.#close('client-closed'));
  }

  /** Bytes written that the kernel has not taken yet. */
  get queuedBytes(): number {
    return this.#queuedBytes;
  }

  get isClosed(): boolean {
    return this.#closed;
  }

  /** One complete record (length line and payload in one Buffer). Returns false when the stream is closed or ending. */
  write(record: Buffer): boolean {
    if (this.#closed || this.#ending) return false;
    this.#queue(record, 0);
    if (this.#queuedBytes - this.#snapshotBytes > this.#limits.maxQueuedBytes) {
      this.#close('queue-full');
      return false;
    }
    this.#tellBacklog();
    return !this.#closed;
  }

  /**
   * As `write`, for a record whose size is the cluster's, not the reader's fault: it does not count towards the cut. It does
   * count as backlog, so that whoever sends more of them waits.
   */
  writeSnapshot(record: Buffer): boolean {
    if (this.#closed || this.#ending) return false;
    this.#queue(record, record.length);
    this.#tellBacklog();
    return !this.#closed;
  }

  /** Ends the response after what is queued; the reader has `endDeadlineMs` to take it. */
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

  /** Cuts the connection now; what is queued is lost. */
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
    if (this.#lot === undefined) {
      this.#lot = { records: [], bytes: 0, snapshotBytes: 0 };
      process.nextTick(StreamWriter.#sendLot, this);
    }
    this.#lot.records.push(record);
    this.#lot.bytes += record.length;
    this.#lot.snapshotBytes += snapshotBytes;
    this.#queuedBytes += record.length;
    this.#snapshotBytes += snapshotBytes;
  }

  #send(): void {
    const lot = this.#lot;
    this.#lot = undefined;
    if (lot === undefined || this.#closed) return;
    const { chunkedEncoding, req, socket } = this.#response;
    if (socket?.writable !== true) {
      this.#close('client-closed');
      return;
    }
    const onTaken = () => this.#onTaken(lot);
    if (req.method === 'HEAD') {
      process.nextTick(onTaken);
      return;
    }
    const pieces = chunkedEncoding ? toChunks(lot.records) : lot.records;
    socket.cork();
    for (const [at, piece] of pieces.entries()) socket.write(piece, at === pieces.length - 1 ? onTaken : undefined);
    socket.uncork();
  }

  #tellBacklog(): void {
    if (this.#backlogged || this.#queuedBytes <= this.#limits.backlogBytes) return;
    this.#backlogged = true;
    this.#observer.onBacklog?.(true);
  }

  #onTaken({ bytes, snapshotBytes }: Lot): void {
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
    this.#lot = undefined;
    clearTimeout(this.#endTimer);
    if (reason !== 'ended') this.#response.destroy();
    this.#observer.onClosed(reason);
  }
}

/** Each record as a chunk (RFC 9112, 7.1); small ones share a buffer. */
function toChunks(records: readonly Buffer[]): readonly Buffer[] {
  const copied = records.reduce((sum, { length }) => sum + (length < LARGE_RECORD ? length : 0), 0);
  const text = Buffer.allocUnsafe(copied + records.length * MAX_FRAME);
  const pieces: Buffer[] = [];
  let from = 0;
  let to = 0;
  for (const record of records) {
    // One of length 0 would end the stream.
    if (record.length === 0) continue;
    to += text.write(`${record.length.toString(16)}\r\n`, to, 'latin1');
    if (record.length < LARGE_RECORD) {
      text.set(record, to);
      to += record.length;
    } else {
      pieces.push(text.subarray(from, to), record);
      from = to;
    }
    to += text.write('\r\n', to, 'latin1');
  }
  pieces.push(text.subarray(from, to));
  return pieces;
}
