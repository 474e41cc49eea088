/**
 * HTTP requests that are waiting for the core. The core responds to each exactly once, so entries never leak. A
 * client's disconnection is noticed only at that point.
 */
import { assertPresent } from '../../../base/assert.js';
import { reject } from '../../../base/rejection.js';
import type { Exchange } from '../../../http/exchange.js';
import type { MessageFormat } from '../../../wire/media-type.js';
import type { RequestId } from '../core/protocol.js';

export interface PendingExchange {
  readonly exchange: Exchange;
  /** The encoding of the response body or stream. */
  readonly format: MessageFormat;
  /** Whether the request is a plain call or becomes a stream when accepted. */
  readonly purpose:
    | { readonly kind: 'call' | 'operator-stream' | 'watch-stream' }
    | { readonly kind: 'scheduler-stream'; readonly headers: Readonly<Record<string, string>> };
  /**
   * True for a mutating operator call, which may be committed even if this master never responds. Never set for
   * scheduler calls, because the Mesos scheduler library treats 504 as fatal. Those get their response in the step that
   * executes them, except for SUBSCRIBE and UPDATE_FRAMEWORK, which are safe to retry.
   */
  readonly isChange?: boolean | undefined;
}

const OUTCOME_UNKNOWN = reject(
  'unknown-outcome',
  'This master stopped leading before it could confirm the change, so the change may or may not take effect. Check the current state before you repeat it',
);

export class PendingExchanges {
  #pending = new Map<RequestId, PendingExchange>();
  #lastId = 0;

  get size(): number {
    return this.#pending.size;
  }

  /** Allocates a request id. Driver calls, which have no HTTP exchange, also use it. */
  nextId(): RequestId {
    this.#lastId += 1;
    return this.#lastId;
  }

  /** Registers an exchange and returns its id. */
  add(pending: PendingExchange): RequestId {
    const requestId = this.nextId();
    this.#pending.set(requestId, pending);
    return requestId;
  }

  /** Removes and returns a pending request. */
  take(requestId: RequestId): PendingExchange {
    const pending = assertPresent(this.#pending.get(requestId), 'the core must respond to each request only once');
    this.#pending.delete(requestId);
    // Replace the Map: a promoted Map's discarded tables retain their entries until a full GC, which would promote most
    // requests.
    if (this.#pending.size === 0) this.#pending = new Map();
    return pending;
  }

  /**
   * Rejects all pending requests when the term ends. Changes get 504, because their outcome is unknown. Other requests
   * get a retryable 503 with the message `why`.
   */
  rejectAll(why: string): void {
    const all = [...this.#pending.values()];
    this.#pending.clear();
    for (const { exchange, isChange } of all)
      exchange.reject(isChange === true ? OUTCOME_UNKNOWN : reject('unavailable', why));
  }
}
