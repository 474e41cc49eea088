/**
 * Password hashing with scrypt. Each hash stores its salt and cost parameters, so costs can be raised later. One hash
 * takes 32 MiB and tens of milliseconds, so concurrency and queue length are limited.
 */
import { randomBytes, scrypt, timingSafeEqual } from 'node:crypto';
import { type Rejection, reject } from '../../base/rejection.js';

export interface KeptPassword {
  readonly salt: Uint8Array;
  readonly hash: Uint8Array;
  /** The scrypt parameter N. The next two fields are r and p. */
  readonly cost: number;
  readonly block_size: number;
  readonly parallelism: number;
}

const COSTS = { cost: 2 ** 15, block_size: 8, parallelism: 1 } as const;
const SALT_BYTES = 16;
const HASH_BYTES = 32;
/** Memory limit for scrypt: twice what `COSTS` needs. */
const MAX_MEMORY_BYTES = 64 * 1024 * 1024;
const AT_ONCE = 2;
const WAITING = 16;
/** Dummy hash, so that checking an unknown user takes as long as checking a known one. */
const NOBODYS: KeptPassword = { ...COSTS, salt: new Uint8Array(SALT_BYTES), hash: new Uint8Array(HASH_BYTES) };

export class Passwords {
  readonly #waiting: (() => void)[] = [];
  #running = 0;

  /** Hashes a password for storage. Returns `unavailable` if the queue is full. */
  async keep(password: string): Promise<KeptPassword | Rejection> {
    const salt = randomBytes(SALT_BYTES);
    const hash = await this.#inTurn(() => work(password, { ...COSTS, salt }));
    return hash instanceof Uint8Array ? { ...COSTS, salt, hash } : hash;
  }

  /**
   * Verifies a password against `kept`, which is undefined for an unknown user. Returns `unavailable` if the queue is
   * full.
   */
  async isRight(password: string, kept: KeptPassword | undefined): Promise<boolean | Rejection> {
    const compared = kept ?? NOBODYS;
    const hash = await this.#inTurn(() => work(password, compared));
    if (!(hash instanceof Uint8Array)) return hash;
    return kept !== undefined && hash.length === kept.hash.length && timingSafeEqual(hash, kept.hash);
  }

  async #inTurn<T>(run: () => Promise<T>): Promise<T | Rejection> {
    if (this.#running >= AT_ONCE) {
      if (this.#waiting.length >= WAITING)
        return reject('unavailable', 'Too many are logging in: try again in a moment');
      // A finishing hash passes its slot directly to the first waiter.
      await new Promise<void>((resolve) => this.#waiting.push(resolve));
    } else this.#running += 1;
    try {
      return await run();
    } finally {
      const next = this.#waiting.shift();
      if (next === undefined) this.#running -= 1;
      else next();
    }
  }
}

/** Runs scrypt on the NFC form, so that equivalent Unicode input gives the same hash. */
function work(password: string, kept: Omit<KeptPassword, 'hash'>): Promise<Uint8Array> {
  const { cost: N, block_size: r, parallelism: p, salt } = kept;
  return new Promise((resolve, fail) => {
    const options = { N, r, p, maxmem: MAX_MEMORY_BYTES };
    scrypt(password.normalize('NFC'), salt, HASH_BYTES, options, (error, hash) =>
      error === null ? resolve(hash) : fail(error),
    );
  });
}
