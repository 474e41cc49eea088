/**
 * The connections that a master opens for relayed clients. Each client connection has at most one, so requests keep
 * their order, and a client that disconnects ends its streams at the target.
 */
import type { Agent } from 'node:http';
import type { Socket } from 'node:net';
import { type Rejection, reject } from '../../../../base/rejection.js';
import { createConnectionPool } from '../../../../net/dial.js';
import type { TlsTrustConfig } from '../../../../net/trust.js';
import type { RelayHop } from './relay-targets.js';

export const MAX_RELAYED_CONNECTIONS = 1_000;
/** The fraction that one owner may use of what the other owners leave. */
const SHARE = 3 / 4;
const IDLE_MS = 30_000;

export interface Upstream {
  /** The target and the owner, for which alone the connection may be reused. */
  readonly key: string;
  readonly hop: RelayHop;
  readonly trust: TlsTrustConfig | undefined;
  readonly pool: Agent;
  /** Closes the connection soon, unless it is reused. */
  markIdle(): void;
  close(): void;
}

export class RelayUpstreams {
  readonly #limit: number;
  readonly #byClient = new Map<Socket, { readonly upstream: Upstream; readonly markBusy: () => void }>();
  readonly #countByOwner = new Map<string, number>();

  constructor(limit: number) {
    this.#limit = limit;
  }

  /** Returns the client's connection if it has `key`. Closes any other. */
  reuse(client: Socket, key: string): Upstream | undefined {
    const known = this.#byClient.get(client);
    known?.markBusy();
    if (known?.upstream.key === key) return known.upstream;
    known?.upstream.close();
    return undefined;
  }

  open(client: Socket, owner: string, settings: Pick<Upstream, 'hop' | 'key' | 'trust'>): Upstream | Rejection {
    const count = this.#countByOwner.get(owner) ?? 0;
    if (count >= SHARE * (this.#limit - (this.#byClient.size - count)))
      return reject(
        'too-many',
        `the caller's allowance of ${count} relayed connections is in use: close some and retry`,
      );
    const pool = createConnectionPool(1, settings.trust);
    let timer: NodeJS.Timeout | undefined;
    const close = () => {
      if (this.#byClient.get(client)?.upstream !== upstream) return;
      this.#byClient.delete(client);
      this.#addToCount(owner, -1);
      clearTimeout(timer);
      client.off('close', close);
      pool.destroy();
    };
    const markIdle = () => {
      timer = setTimeout(close, IDLE_MS).unref();
    };
    const upstream: Upstream = { ...settings, pool, markIdle, close };
    this.#byClient.set(client.once('close', close), { upstream, markBusy: () => clearTimeout(timer) });
    this.#addToCount(owner, 1);
    return upstream;
  }

  #addToCount(owner: string, change: number): void {
    const count = (this.#countByOwner.get(owner) ?? 0) + change;
    if (count === 0) this.#countByOwner.delete(owner);
    else this.#countByOwner.set(owner, count);
  }
}
