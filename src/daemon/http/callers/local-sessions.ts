/**
 * In-memory browser sessions for callers without a registry account, such as --credentials principals and local root.
 * They are valid only at this daemon and are lost when it exits.
 */
import type { Caller } from '../../../security/caller.js';
import { createSecret, digestKeyOf, isSecretOf } from '../../../security/tokens/tokens.js';

const LIFE_MS = 12 * 3_600_000;
/** Above this number of sessions, the oldest is evicted. */
const MOST = 1_000;

interface Kept {
  readonly caller: Caller;
  readonly keyDigest: Uint8Array;
  readonly expiresAtMs: number;
}

export class LocalSessions {
  /** Sessions keyed by the digest of their secret, oldest first. */
  readonly #kept = new Map<string, Kept>();

  open(caller: Caller, nowMs: number): { readonly secret: string; readonly key: string; readonly expiresAtMs: number } {
    const [oldest] = this.#kept.keys();
    if (this.#kept.size >= MOST && oldest !== undefined) this.#kept.delete(oldest);
    const [secret, key] = [createSecret(), createSecret()];
    const expiresAtMs = nowMs + LIFE_MS;
    this.#kept.set(digestKeyOf(secret.secret), {
      caller: { ...caller, expiresAtMs },
      keyDigest: key.digest,
      expiresAtMs,
    });
    return { secret: secret.secret, key: key.secret, expiresAtMs };
  }

  find(secret: string, key: string, nowMs: number): Caller | undefined {
    const kept = this.#kept.get(digestKeyOf(secret));
    return kept !== undefined && kept.expiresAtMs > nowMs && isSecretOf(key, kept.keyDigest) ? kept.caller : undefined;
  }

  close(secret: string): void {
    this.#kept.delete(digestKeyOf(secret));
  }
}
