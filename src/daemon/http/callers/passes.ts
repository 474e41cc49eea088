/**
 * One-time tokens, for browser requests that cannot carry headers (downloads, WebSockets) and for signing in from the
 * CLI. A token is random, short-lived, valid only at the issuing daemon, and authenticates as the caller who requested
 * it.
 */
import type { Caller } from '../../../security/caller.js';
import { createSecret, digestKeyOf } from '../../../security/tokens/tokens.js';

/** More than human users need. Above this limit, the oldest token is evicted. */
const MOST_PASSES = 10_000;

interface Pass {
  readonly caller: Caller;
  readonly expiresAtMs: number;
}

export class Passes {
  readonly #lifeMs: number;
  /** Tokens keyed by digest, oldest first. */
  readonly #passes = new Map<string, Pass>();

  constructor(lifeMs: number) {
    this.#lifeMs = lifeMs;
  }

  create(caller: Caller, nowMs: number): { readonly text: string; readonly expiresAtMs: number } {
    for (const [digest, { expiresAtMs }] of this.#passes) {
      if (expiresAtMs > nowMs && this.#passes.size < MOST_PASSES) break;
      this.#passes.delete(digest);
    }
    const { secret: text } = createSecret();
    const expiresAtMs = nowMs + this.#lifeMs;
    this.#passes.set(digestKeyOf(text), { caller, expiresAtMs });
    return { text, expiresAtMs };
  }

  /** Redeems a token and returns its caller. Returns undefined if it is unknown, expired or already used. */
  take(text: string, nowMs: number): Caller | undefined {
    const digest = digestKeyOf(text);
    const pass = this.#passes.get(digest);
    this.#passes.delete(digest);
    return pass !== undefined && pass.expiresAtMs > nowMs ? pass.caller : undefined;
  }
}
