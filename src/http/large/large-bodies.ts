/**
 * Decodes large bodies sequentially in a worker thread. A megabyte of JSON would block the event loop as long as a few
 * hundred calls, and delay elections. The worker starts on demand and stops when idle.
 */
import type { Worker } from 'node:worker_threads';
import { getErrorMessage } from '../../base/error.js';
import { type Rejection, reject } from '../../base/rejection.js';
import type { Logger } from '../../base/system/logger.js';
import { openWorker } from '../../base/system/worker.js';
import type { MessageFormat } from '../../wire/media-type.js';
import type { MessageType } from '../../wire/schema.js';
import type { DecodeReply, DecodeRequest } from './messages.js';
import { TreeAssembler } from './tree-chunks.js';

/** Maximum total size of queued bodies, which the server's body budget no longer covers. */
const MAX_WAITING_BYTES = 128 * 1024 * 1024;
const DEADLINE_MS = 30_000;
const IDLE_MS = 30_000;

interface Waiting {
  readonly resolve: (reply: DecodeReply) => void;
  readonly fail: (error: Error) => void;
  readonly timer: NodeJS.Timeout;
}

export class LargeBodyDecoder {
  #worker: Worker | undefined;
  #waiting: Waiting | undefined;
  #last: Promise<unknown> = Promise.resolve();
  #waitingBytes = 0;
  #idle: NodeJS.Timeout | undefined;
  #isClosed = false;

  constructor(private readonly logger: Logger) {}

  /**
   * Resolves with the message or a `Rejection`, which is `unavailable` if the queue is full or the worker fails. Never
   * rejects.
   */
  decode<T extends object>(format: MessageFormat, type: MessageType<T>, bytes: Uint8Array): Promise<T | Rejection> {
    if (this.#waitingBytes + bytes.length > MAX_WAITING_BYTES)
      return Promise.resolve(reject('unavailable', 'Too many concurrent large calls: try again later'));
    this.#waitingBytes += bytes.length;
    clearTimeout(this.#idle);
    const message = this.#last.then(() => this.#decode({ kind: 'decode', format, type: type.fullName, bytes }));
    this.#last = message.then(() => {
      this.#waitingBytes -= bytes.length;
      if (this.#waitingBytes === 0)
        this.#idle = setTimeout(() => this.#stopWorker(new Error('decode worker is idle')), IDLE_MS).unref();
    });
    return message as Promise<T | Rejection>;
  }

  /** Stops the worker. Queued bodies fail with `unavailable`. */
  close(): void {
    this.#isClosed = true;
    this.#stopWorker(new Error('the server is shutting down'));
  }

  async #decode(request: DecodeRequest): Promise<object> {
    if (this.#isClosed) return reject('unavailable', 'The server is shutting down');
    const assembly = new TreeAssembler();
    try {
      let reply = await this.#callWorker(request);
      while (reply.kind === 'chunk') {
        assembly.add(reply.chunk);
        reply = await this.#callWorker({ kind: 'next' });
      }
      return reply.kind === 'complete' ? assembly.whole : reject('malformed', reply.message);
    } catch (error) {
      this.logger.error({ reason: getErrorMessage(error) }, 'failed to decode a large call');
      return reject('unavailable', `Failed to decode the call: ${getErrorMessage(error)}`);
    }
  }

  #callWorker(request: DecodeRequest): Promise<DecodeReply> {
    this.#worker ??= this.#open();
    const worker = this.#worker;
    return new Promise((resolve, fail) => {
      const late = new Error(`the decode worker did not respond within ${DEADLINE_MS / 1000} s`);
      const timer = setTimeout(() => this.#stopWorker(late), DEADLINE_MS);
      this.#waiting = { resolve, fail, timer };
      worker.postMessage(request);
    });
  }

  #open(): Worker {
    const worker = openWorker(import.meta.url, 'decode-worker', { name: 'large bodies' });
    worker.on('message', (reply: DecodeReply) => this.#takeWaiting()?.resolve(reply));
    worker.on('error', (error: Error) => worker === this.#worker && this.#stopWorker(error));
    worker.on('exit', () => worker === this.#worker && this.#stopWorker(new Error('the decode worker exited')));
    worker.unref();
    return worker;
  }

  /** Terminates the worker and fails the current request. The next body starts a new worker. */
  #stopWorker(error: Error): void {
    clearTimeout(this.#idle);
    void this.#worker?.terminate();
    this.#worker = undefined;
    this.#takeWaiting()?.fail(error);
  }

  #takeWaiting(): Waiting | undefined {
    const waiting = this.#waiting;
    this.#waiting = undefined;
    clearTimeout(waiting?.timer);
    return waiting;
  }
}
