/** Addresses of machines that are known by their names. */
import { lookup } from 'node:dns/promises';
import { pause } from '../../client/back-off.js';

const LOOKUP_MS = 3_000;

/** Keeps what a name was last, for when the resolver of this machine fails. */
export class Hosts {
  readonly #known = new Map<string, readonly string[]>();
  /** A look-up cannot be called off, and holds one of few threads. */
  readonly #asking = new Map<string, Promise<void>>();

  /** Never rejects. */
  async ipsOf(host: string): Promise<readonly string[]> {
    const asking = this.#asking.get(host) ?? this.#ask(host).finally(() => this.#asking.delete(host));
    this.#asking.set(host, asking);
    const done = new AbortController();
    await Promise.race([asking, pause(LOOKUP_MS, done.signal)]);
    done.abort();
    return this.#known.get(host) ?? [];
  }

  async #ask(host: string): Promise<void> {
    const found = await lookup(host, { all: true }).catch(() => []);
    const ips = found.map(({ address }) => address);
    if (ips.length > 0) this.#known.set(host, ips);
  }
}
