/**
 * Verifies tickets for one audience, and remembers the valid ones. A scheduler presents the same ticket with every call,
 * and checking its two signatures costs more than the call itself.
 *
 * Invariant: the result equals that of `verifyTicket`. An entry is used only with the identity that it was verified
 * against, and only between its verification and the expiry of the ticket or its signer.
 */
import { hash } from 'node:crypto';
import { isRejection, type Rejection } from '../../base/rejection.js';
import type { Caller } from '../caller.js';
import type { NodeIdentity } from '../identity.js';
import { isTicket, ticketValidUntilMs, verifyTicket } from './tickets.js';

/** Immutable. A CA rotation or a revocation replaces the object. */
type TrustedIssuers = Pick<NodeIdentity, 'authorities' | 'revoked'>;

interface VerifiedTicket {
  readonly caller: Caller;
  readonly identity: TrustedIssuers;
  readonly fromMs: number;
  readonly untilMs: number;
}

const DEFAULT_CAPACITY = 256;

export class TicketCache {
  readonly #audience: string;
  readonly #capacity: number;
  /** Keyed by SHA-256, so that the duration of a lookup reveals nothing about a cached ticket. */
  readonly #verified = new Map<string, VerifiedTicket>();

  /** The cache is emptied when it has `capacity` tickets and another is verified. */
  constructor(audience: string, capacity = DEFAULT_CAPACITY) {
    this.#audience = audience;
    this.#capacity = capacity;
  }

  /** Returns undefined if `text` is not a ticket. The result for a cached ticket is synchronous. */
  verify(text: string, identity: TrustedIssuers, nowMs: number): Caller | Promise<Caller | Rejection> | undefined {
    const key = hash('sha256', text, 'base64');
    const known = this.#verified.get(key);
    if (known?.identity === identity && known.fromMs <= nowMs && nowMs < known.untilMs) return known.caller;
    if (!isTicket(text)) return undefined;
    const { authorities, revoked } = identity;
    return verifyTicket(text, { audience: this.#audience, nowMs, authorities, revoked }).then((caller) => {
      if (isRejection(caller)) return caller;
      if (this.#verified.size >= this.#capacity) this.#verified.clear();
      this.#verified.set(key, { caller, identity, fromMs: nowMs, untilMs: ticketValidUntilMs(text, caller) });
      return caller;
    });
  }
}
