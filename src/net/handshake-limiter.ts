/**
 * Limits concurrent TLS handshakes, which use far more memory than idle connections. Further clients queue. The oldest
 * handshake is evicted after a grace period, so that a client that never completes its handshakes cannot lock others
 * out.
 */
import type { Socket } from 'node:net';

const MAX_CONCURRENT_HANDSHAKES = 1_000;
/** Time that a handshake gets before it may be evicted. It is enough for any legitimate client. */
const GRACE_PERIOD_MS = 2_000;

export class HandshakeLimiter {
  readonly #begin: (socket: Socket) => void;
  /** Active handshakes and their start times, keyed by `connectionKey`, oldest first. */
  readonly #active = new Map<string, { readonly socket: Socket; readonly sinceMs: number }>();
  readonly #waiting = new Set<Socket>();

  constructor(begin: (socket: Socket) => void) {
    this.#begin = begin;
  }

  add(socket: Socket): void {
    this.#waiting.add(socket);
    this.#next();
  }

  /** Removes a queued or active handshake. `socket` is the raw socket or its TLS wrapper. */
  remove(socket: Socket): void {
    this.#waiting.delete(socket);
    if (this.#active.delete(connectionKey(socket))) this.#next();
  }

  #next(): void {
    for (const socket of this.#waiting) {
      if (this.#active.size >= MAX_CONCURRENT_HANDSHAKES && !this.#evictOldest()) return;
      this.#waiting.delete(socket);
      socket.setTimeout(0);
      this.#active.set(connectionKey(socket), { socket, sinceMs: performance.now() });
      this.#begin(socket);
    }
  }

  #evictOldest(): boolean {
    const [oldest] = this.#active;
    if (oldest === undefined || performance.now() - oldest[1].sinceMs < GRACE_PERIOD_MS) return false;
    this.#active.delete(oldest[0]);
    oldest[1].socket.destroy();
    return true;
  }
}

/** Returns a connection key that is the same for a raw socket and its TLS wrapper, even after closing. */
function connectionKey({ remoteAddress, remotePort }: Socket): string {
  return `${remoteAddress} ${remotePort}`;
}
