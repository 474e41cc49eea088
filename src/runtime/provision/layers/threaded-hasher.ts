/**
 * Computes a digest on a worker thread. This speeds up unpacking, because on CPUs without SHA instructions, hashing a
 * layer takes half as long as writing its files.
 */
import { subtle } from 'node:crypto';
import { on, once } from 'node:events';
import { readFile } from 'node:fs/promises';
import { openWorker } from '../../../base/system/worker.js';

const BLOCK_BYTES = 1 << 20;
const BLOCK_COUNT = 8;
/** Up to this size, a file is hashed in the thread pool, which is faster than starting a worker. */
const MAX_BUFFERED_BYTES = 4 << 20;

export async function hashFile(path: string, size: number): Promise<string> {
  if (size <= MAX_BUFFERED_BYTES)
    return `sha256:${Buffer.from(await subtle.digest('SHA-256', await readFile(path))).toString('hex')}`;
  const [digest] = await once(openWorker(import.meta.url, 'hash-worker', { workerData: path }), 'message');
  return digest as string;
}

export class ThreadedHasher {
  readonly #worker = openWorker(import.meta.url, 'hash-worker');
  readonly #replies = on(this.#worker, 'message');
  /** The blocks that the thread may still be reading, oldest first. */
  readonly #sent: Buffer[] = [];
  #block = createSharedBlock();
  #length = 0;

  /** Queues a copy of `bytes` for hashing, and waits if the worker's queue is full. Calls must not overlap. */
  async add(bytes: Buffer): Promise<void> {
    for (let offset = 0; offset < bytes.length;) {
      const count = bytes.copy(this.#block, this.#length, offset);
      offset += count;
      this.#length += count;
      if (this.#length === BLOCK_BYTES) await this.#sendBlock();
    }
  }

  /** Returns the digest as `sha256:...`. Call it once, after the last `add`. */
  async take(): Promise<string> {
    await this.#sendBlock();
    this.#worker.postMessage('end');
    for (;;) {
      const [digest] = (await this.#replies.next()).value as [string | undefined];
      if (digest !== undefined) return digest;
    }
  }

  async close(): Promise<void> {
    await this.#worker.terminate();
  }

  async #sendBlock(): Promise<void> {
    this.#worker.postMessage(this.#block.subarray(0, this.#length));
    this.#sent.push(this.#block);
    const oldest = this.#sent.length === BLOCK_COUNT ? this.#sent.shift() : undefined;
    if (oldest !== undefined) await this.#replies.next();
    this.#block = oldest ?? createSharedBlock();
    this.#length = 0;
  }
}

function createSharedBlock(): Buffer {
  return Buffer.from(new SharedArrayBuffer(BLOCK_BYTES));
}
