/**
 * A fast-path connection. It parses simple requests (src/http/fast-path/simple-head.ts) itself and sends all responses of an event-loop
 * tick in one write. At the first other request, it hands the connection to `node:http` permanently.
 *
 * Invariants: responses are sent in request order. The handover happens after all responses are written and includes
 * every unconsumed byte.
 */

import type { Socket } from 'node:net';
import type { Rejection } from '../../base/rejection.js';
import { scheduleFlush } from '../../base/system/flush-scheduler.js';
import { deferReadIfBusy, takeUndeliveredInput } from '../../base/system/read-throttle.js';
import { type BodyMemoryBudget, bodyTooLargeRejection } from '../body.js';
import type { HttpLimits } from '../http-limits.js';
import type { HttpResponseHeaders, HttpTransport, RequestHead } from '../transport.js';
import { FastPathReader } from './reader.js';
import type { ResponseSerializer } from './response-serializer.js';
import type { FastPathRule, SimpleRequestHead } from './simple-head.js';

export interface FastPathOptions {
  readonly rule: FastPathRule;
  readonly limits: HttpLimits;
  /** Memory budget, charged from a request's first byte until its response is written. */
  readonly budget: BodyMemoryBudget;
  readonly serializer: ResponseSerializer;
  onRequest(transport: HttpTransport): void;
  onTooSlow(socket: Socket): void;
  /** Returns whether an idle connection may stay open past its timeout. */
  tryExempt(socket: Socket): boolean;
  /** Hands the socket to `node:http`. */
  serve(socket: Socket): void;
  /** Called when the connection has closed or been handed over. */
  onEnd(connection: FastPathConnection): void;
}

const MAX_HEAD_BYTES = 4096;
/** Reading pauses at this many pending requests. */
const MAX_PENDING = 1024;

class FastPathRequest implements HttpTransport {
  readonly request: RequestHead;
  /** The serialized response as a Latin-1 string, once it is ready. */
  response: string | undefined;

  constructor(
    private readonly connection: FastPathConnection,
    { headers, url }: SimpleRequestHead,
    private readonly body: Buffer,
    /** Length of head and body in bytes. */
    readonly size: number,
  ) {
    this.request = { headers, method: 'POST', socket: connection.socket, url };
  }

  get isClosed(): boolean {
    return !this.request.socket.writable;
  }

  readBody(maxBytes: number): Buffer | Rejection {
    return this.body.length > maxBytes ? bodyTooLargeRejection(maxBytes) : this.body;
  }

  send(status: number, headers: HttpResponseHeaders, body: Buffer | undefined): void {
    this.response = this.connection.serializer.of(status, headers, body);
    this.connection.writeSoon();
  }
}

export class FastPathConnection {
  readonly socket: Socket;
  readonly #options: FastPathOptions;
  readonly #reader: FastPathReader;
  /** Requests whose response has not been written, oldest first. */
  readonly #pending: FastPathRequest[] = [];
  #pendingBytes = 0;
  #budgetBytes = 0;
  #willWrite = false;
  /** Whether received input waits in the paused socket because the process is busy. */
  #isReadDeferred = false;
  /** Start of the current wait: for the next request, the rest of a request, or the client to read. */
  #sinceMs = performance.now();

  constructor(socket: Socket, options: FastPathOptions) {
    const { limits, rule } = options;
    this.socket = socket;
    this.#options = options;
    const maxHeadBytes = Math.min(MAX_HEAD_BYTES, limits.maxHeaderBytes);
    this.#reader = new FastPathReader({ rule, maxHeadBytes, maxBodyBytes: limits.maxBodyBytes });
    for (const [event, listener] of this.#listeners) socket.on(event, listener);
  }

  get serializer(): ResponseSerializer {
    return this.#options.serializer;
  }

  writeSoon(): void {
    if (this.#willWrite) return;
    this.#willWrite = true;
    scheduleFlush(() => this.#write());
  }

  closeIfIdle(isExempt: (socket: Socket) => boolean): void {
    if (this.#hasWork || this.#reader.buffered !== 'nothing' || isExempt(this.socket)) return;
    // Pause first, because flushing may take long and later requests could not get a response.
    this.socket.pause().destroySoon();
  }

  /** Enforces the same timeouts as `node:http` and body.ts do for other connections. */
  closeIfOverdue(nowMs: number): void {
    const { limits, onTooSlow, tryExempt } = this.#options;
    const { socket } = this;
    const { buffered } = this.#reader;
    const waitedMs = nowMs - this.#sinceMs;
    if (socket.writableLength > 0 || !socket.writable) {
      if (waitedMs > limits.responseStallMs) socket.destroy();
    } else if (this.#hasWork) this.#sinceMs = nowMs;
    else if (buffered === 'nothing') {
      if (waitedMs > limits.keepAliveTimeoutMs && !tryExempt(socket)) socket.destroy();
    } else if (waitedMs > (buffered === 'part-of-body' ? limits.bodyTimeoutMs : limits.headersTimeoutMs)) {
      socket.off('data', this.#onData);
      onTooSlow(socket);
    }
  }

  /** Whether the client is waiting for the server. */
  get #hasWork(): boolean {
    return this.#pending.length > 0 || this.#isReadDeferred;
  }

  readonly #resumeDeferredRead = (): void => {
    this.#isReadDeferred = false;
    this.#updateFlow();
  };

  readonly #onData = (chunk: Buffer): void => {
    this.#isReadDeferred = deferReadIfBusy(this.socket, chunk, this.#reader.missingBytes, this.#resumeDeferredRead);
    if (this.#isReadDeferred) return;
    const reader = this.#reader;
    const { buffered } = reader;
    const count = this.#pending.length;
    reader.push(chunk, this.#onRequest);
    if (reader.buffered !== buffered || this.#pending.length > count) this.#sinceMs = performance.now();
    this.#updateFlow();
  };

  readonly #onRequest = (head: SimpleRequestHead, body: Buffer, size: number): void => {
    const request = new FastPathRequest(this, head, body, size);
    this.#pending.push(request);
    this.#pendingBytes += size;
    this.#options.onRequest(request);
  };

  readonly #listeners: readonly (readonly [string, (chunk: Buffer) => void])[] = [
    ['data', this.#onData],
    ['drain', () => this.#onProgress()],
    // A half-close is treated as a disconnect.
    ['end', () => this.socket.destroySoon()],
    ['error', () => this.#onError()],
    ['close', () => this.#end()],
  ];

  /** A client may disconnect without waiting for its responses. The requests that arrived before are still executed. */
  #onError(): void {
    if (this.#isReadDeferred) this.#reader.push(takeUndeliveredInput(this.socket), this.#onRequest);
    this.socket.destroy();
  }

  #write(): void {
    this.#willWrite = false;
    const waiting = this.#pending.findIndex(({ response }) => response === undefined);
    const ready = this.#pending.splice(0, waiting < 0 ? this.#pending.length : waiting);
    for (const { size } of ready) this.#pendingBytes -= size;
    if (ready.length === 0 || !this.socket.writable) return;
    this.socket.write(ready.map(({ response }) => response).join(''), 'latin1');
    this.#onProgress();
  }

  #onProgress(): void {
    this.#sinceMs = performance.now();
    this.#updateFlow();
  }

  #updateFlow(): void {
    const { socket } = this;
    const { length } = this.#pending;
    if (!socket.writable || this.#isReadDeferred) return;
    // Pending responses may free budget, so fall back to `node:http` only when none are left.
    const canRead = this.#count(this.#pendingBytes + this.#reader.neededBytes) && this.#reader.buffered !== 'other';
    if (socket.writableNeedDrain || length >= (canRead ? MAX_PENDING : 1)) socket.pause();
    else if (canRead) socket.resume();
    else this.#handOver();
  }

  #handOver(): void {
    const { socket } = this;
    for (const [event, listener] of this.#listeners) socket.off(event, listener);
    // Push back a single buffer, because Node's parser takes over the socket and may stall between two.
    socket.unshift(Buffer.concat([this.#reader.takeBuffered(), takeUndeliveredInput(socket)]));
    this.#end();
    this.#options.serve(socket);
    socket.resume();
  }

  #end(): void {
    this.#count(0);
    this.#options.onEnd(this);
  }

  /** Sets this connection's share of the budget to `bytes`. Returns false and changes nothing if that does not fit. */
  #count(bytes: number): boolean {
    const { budget } = this.#options;
    const more = bytes - this.#budgetBytes;
    if (more <= 0) budget.release(-more);
    else if (!budget.tryReserve(more)) return false;
    this.#budgetBytes = bytes;
    return true;
  }
}
