/**
 * The TLS identity of this process. All listeners and dialers share one key ring, so a renewed certificate or a new CA
 * takes effect everywhere without a restart. Existing connections stay open.
 */
import type { NodeIdentity } from '../security/identity.js';

export class KeyRing {
  readonly #listeners = new Set<(identity: NodeIdentity) => void>();
  #identity: NodeIdentity;

  constructor(identity: NodeIdentity) {
    this.#identity = identity;
  }

  get identity(): NodeIdentity {
    return this.#identity;
  }

  replace(identity: NodeIdentity): void {
    this.#identity = identity;
    for (const listener of [...this.#listeners]) listener(identity);
  }

  /** Subscribes to identity changes and returns an unsubscribe function. */
  onChange(listener: (identity: NodeIdentity) => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }
}
