/**
 * Limits concurrent TLS handshakes, which use far more memory than idle connections. Further clients queue. The oldest
 * handshake is evicted after a grace period, so that a client that never completes its handshakes cannot lock others
 * out.
 */
import type { Socket } from 'node:net';

const MOST = 1_000;
/** Time that a handshake gets before it may be evicted. It is enough for any legitimate client. */
const TIME_ENOUGH_MS = 2_000;

export class Handshakes {
  readonly #begin: (socket: Socket) => void;
  /** Active handshakes and their start times, keyed by `nameOf`, oldest first. */
  readonly #underWay = new Map<string, { readonly socket: Socket; readonly sinceMs: number }>();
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
    if (this.#underWay.delete(nameOf(socket))) this.#next();
  }

  #next(): void {
    for (const socket of this.#waiting) {
      if (this.#underWay.size >= MOST && !this.#cutOldest()) return;
      this.#waiting.delete(socket);
      socket.setTimeout(0);
      this.#underWay.set(nameOf(socket), { socket, sinceMs: performance.now() });
      this.#begin(socket);
    }
  }

  #cutOldest(): boolean {
    const [oldest] = this.#underWay;
    if (oldest === undefined || performance.now() - oldest[1].sinceMs < TIME_ENOUGH_MS) return false;
    this.#underWay.delete(oldest[0]);
    oldest[1].socket.destroy();
    return true;
  }
}

/** Returns a connection key that is the same for a raw socket and its TLS wrapper, even after closing. */
function nameOf({ remoteAddress, remotePort }: Socket): string {
  return `${remoteAddress} ${remotePort}`;
}
