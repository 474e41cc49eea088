/**
 * One connection whose requests are plain (plain-head.ts): reads them itself, and writes all answers of a turn at once. At the first other request it
 * gives the connection to `node:http`, for good.
 *
 * Invariants: answers leave in the order of their requests; `node:http` gets the connection when all are written, with every byte that came after them.
 */
import type { Socket } from 'node:net';
import type { Rejection } from '../../base/rejection.js';
import { type BodyBudget, tooLarge } from '../body.js';
import type { AnswerHeaders, Carrier, RequestHead } from '../carrier.js';
import type { HttpLimits } from '../http-limits.js';
import type { AnswerTexts } from './answer-texts.js';
import { LaneReader } from './lane-reader.js';
import type { LaneRule, PlainHead } from './plain-head.js';

export interface LaneOptions {
  readonly rule: LaneRule;
  readonly limits: HttpLimits;
  /** For requests from their first byte until their answer is written. */
  readonly budget: BodyBudget;
  readonly texts: AnswerTexts;
  onRequest(carrier: Carrier): void;
  onTooSlow(socket: Socket): void;
  /** Returns whether an idle connection may stay open past its timeout. */
  tryExempt(socket: Socket): boolean;
  /** Has `node:http` go on with it. */
  serve(socket: Socket): void;
  /** Closed, or given away. */
  onEnd(lane: Lane): void;
}

const MAX_HEAD_BYTES = 4096;
/** With as many requests unanswered no more are read. */
const MAX_UNANSWERED = 1024;

class LaneRequest implements Carrier {
  readonly request: RequestHead;
  /** In Latin-1. */
  answer: string | undefined;

  constructor(
    private readonly lane: Lane,
    { headers, url }: PlainHead,
    private readonly body: Buffer,
    /** Of head and body, bytes. */
    readonly size: number,
  ) {
    this.request = { headers, method: 'POST', socket: lane.socket, url };
  }

  get isClosed(): boolean {
    return !this.request.socket.writable;
  }

  readBody(maxBytes: number): Buffer | Rejection {
    return this.body.length > maxBytes ? tooLarge(maxBytes) : this.body;
  }

  send(status: number, headers: AnswerHeaders, body: Buffer | undefined): void {
    this.answer = this.lane.texts.of(status, headers, body);
    this.lane.writeSoon();
  }
}

export class Lane {
  readonly socket: Socket;
  readonly #options: LaneOptions;
  readonly #reader: LaneReader;
  /** Oldest first. */
  readonly #unanswered: LaneRequest[] = [];
  #unansweredBytes = 0;
  #budgetBytes = 0;
  #willWrite = false;
  /** Since when it waits for what it waits for: the next request, the rest of one, or that its answers are read. */
  #sinceMs = performance.now();

  constructor(socket: Socket, options: LaneOptions) {
    const { limits, rule } = options;
    this.socket = socket;
    this.#options = options;
    const maxHeadBytes = Math.min(MAX_HEAD_BYTES, limits.maxHeaderBytes);
    this.#reader = new LaneReader({ rule, maxHeadBytes, maxBodyBytes: limits.maxBodyBytes });
    for (const [event, listener] of this.#listeners) socket.on(event, listener);
  }

  get texts(): AnswerTexts {
    return this.#options.texts;
  }

  writeSoon(): void {
    if (this.#willWrite) return;
    this.#willWrite = true;
    process.nextTick(() => this.#write());
  }

  closeIfIdle(isExempt: (socket: Socket) => boolean): void {
    if (this.#unanswered.length > 0 || this.#reader.held !== 'nothing' || isExempt(this.socket)) return;
    // Paused: the last answers may take long to leave, and what came meanwhile could not be answered.
    this.socket.pause().destroySoon();
  }

  /** The deadlines that `node:http` and body.ts have for other connections. */
  closeIfOverdue(nowMs: number): void {
    const { limits, onTooSlow, tryExempt } = this.#options;
    const { socket } = this;
    const { held } = this.#reader;
    const waitedMs = nowMs - this.#sinceMs;
    if (socket.writableLength > 0 || !socket.writable) {
      if (waitedMs > limits.responseStallMs) socket.destroy();
    } else if (this.#unanswered.length > 0) this.#sinceMs = nowMs;
    else if (held === 'nothing') {
      if (waitedMs > limits.keepAliveTimeoutMs && !tryExempt(socket)) socket.destroy();
    } else if (waitedMs > (held === 'part-of-body' ? limits.bodyTimeoutMs : limits.headersTimeoutMs)) {
      socket.off('data', this.#onData);
      onTooSlow(socket);
    }
  }

  readonly #onData = (chunk: Buffer): void => {
    const reader = this.#reader;
    const { held } = reader;
    const count = this.#unanswered.length;
    reader.push(chunk, this.#onRequest);
    if (reader.held !== held || this.#unanswered.length > count) this.#sinceMs = performance.now();
    this.#goOn();
  };

  readonly #onRequest = (head: PlainHead, body: Buffer, size: number): void => {
    const request = new LaneRequest(this, head, body, size);
    this.#unanswered.push(request);
    this.#unansweredBytes += size;
    this.#options.onRequest(request);
  };

  readonly #listeners: readonly (readonly [string, (chunk: Buffer) => void])[] = [
    ['data', this.#onData],
    ['drain', () => this.#onProgress()],
    // A client that closes its half is gone.
    ['end', () => this.socket.destroySoon()],
    ['error', () => this.socket.destroy()],
    ['close', () => this.#end()],
  ];

  #write(): void {
    this.#willWrite = false;
    const waiting = this.#unanswered.findIndex(({ answer }) => answer === undefined);
    const ready = this.#unanswered.splice(0, waiting < 0 ? this.#unanswered.length : waiting);
    for (const { size } of ready) this.#unansweredBytes -= size;
    if (ready.length === 0 || !this.socket.writable) return;
    this.socket.write(ready.map(({ answer }) => answer).join(''), 'latin1');
    this.#onProgress();
  }

  #onProgress(): void {
    this.#sinceMs = performance.now();
    this.#goOn();
  }

  #goOn(): void {
    const { socket } = this;
    const { length } = this.#unanswered;
    if (!socket.writable) return;
    // Answers may make room in the budget: it leaves only if there is none without any request before.
    const canRead = this.#count(this.#unansweredBytes + this.#reader.neededBytes) && this.#reader.held !== 'other';
    if (socket.writableNeedDrain || length >= (canRead ? MAX_UNANSWERED : 1)) socket.pause();
    else if (canRead) socket.resume();
    else this.#leave();
  }

  #leave(): void {
    const { socket } = this;
    for (const [event, listener] of this.#listeners) socket.off(event, listener);
    // In one piece: Node's parser takes the socket over, and may stop between two.
    const unread = socket.pause().read() as Buffer | null;
    socket.unshift(Buffer.concat([this.#reader.takeHeld(), ...(unread === null ? [] : [unread])]));
    this.#end();
    this.#options.serve(socket);
    socket.resume();
  }

  #end(): void {
    this.#count(0);
    this.#options.onEnd(this);
  }

  /** Returns whether the budget has as much; if not, what was counted stays so. */
  #count(bytes: number): boolean {
    const { budget } = this.#options;
    const more = bytes - this.#budgetBytes;
    if (more <= 0) budget.give(-more);
    else if (!budget.maybeTake(more)) return false;
    this.#budgetBytes = bytes;
    return true;
  }
}
