/**
 * Tracks clients that still connect without TLS or credentials under `--security optional`, so that the operator knows
 * when it is safe to require both. Wraps the authenticator.
 *
 * Invariants: a client that switches to TLS and credentials is removed, unless one of its insecure connections is still
 * open. Memory use is limited.
 */
import type { Socket } from 'node:net';
import type { Clock } from '../../../base/clock.js';
import type { Realm } from '../../../http/auth/access.js';
import {
  AuthenticationFailure,
  type AuthenticationOutcome,
  type Authenticator,
  type RequestCredentials,
} from '../../../http/auth/authenticator.js';
import { isEncrypted } from '../../../net/peer.js';
import type { OpenClient } from '../../../wire/gen/mesoctl-security.js';

/** How long a client stays listed after its last insecure request. */
const RETENTION_MS = 24 * 3_600_000;
const MAX_CLIENTS = 10_000;
const MAX_LISTED = 100;
const MAX_WHAT = 200;
/** Maximum number of connections tracked per client. The oldest are dropped from tracking. */
const MAX_CONNECTIONS = 16;

type Connection = Pick<Socket, 'destroyed'>;

/** A request or connection that the master accepted. */
export interface AcceptedRequest {
  readonly remoteIp: string;
  readonly what: string;
  readonly connection: Connection;
  readonly encrypted: boolean;
  readonly authenticated: boolean;
}

interface TrackedClient {
  readonly client: OpenClient;
  /** Expiry time of the entry, in Unix ms. It is retained beyond that while one of its connections is open. */
  readonly untilMs: number;
  readonly connections: readonly Connection[];
}

export class InsecureClientTracker implements Authenticator {
  readonly #inner: Authenticator;
  readonly #clock: Clock;
  /** Insecure clients by address and request, least recently seen first. */
  readonly #clients = new Map<string, TrackedClient>();

  constructor(inner: Authenticator, clock: Clock) {
    this.#inner = inner;
    this.#clock = clock;
  }

  onConnection(socket: Socket): void {
    this.#inner.onConnection?.(socket);
  }

  authenticate(
    credentials: RequestCredentials,
    realm: Exclude<Realm, 'open'>,
  ): AuthenticationOutcome | Promise<AuthenticationOutcome> {
    const outcome = this.#inner.authenticate(credentials, realm);
    return outcome instanceof Promise
      ? outcome.then((late) => this.#note(credentials, realm, late))
      : this.#note(credentials, realm, outcome);
  }

  /** Returns the 100 most recent clients, newest first, and the total count. */
  list(): { readonly clients: readonly OpenClient[]; readonly total: number } {
    const { unixMs } = this.#clock.now();
    for (const [key, tracked] of this.#clients)
      if (tracked.untilMs <= unixMs && !hasOpenConnection(tracked)) this.#clients.delete(key);
    const clients = [...this.#clients.values()].slice(-MAX_LISTED).reverse();
    return { clients: clients.map(({ client }) => client), total: this.#clients.size };
  }

  #note(
    { remoteIp, request }: RequestCredentials,
    realm: Realm,
    outcome: AuthenticationOutcome,
  ): AuthenticationOutcome {
    // A client that is already rejected is not affected by requiring security.
    if (outcome instanceof AuthenticationFailure) return outcome;
    const { method = '', socket, url = '' } = request;
    const what = realm === 'agents' ? 'link of an agent' : `${method} ${url.replace(/\?.*/s, '')}`.slice(0, MAX_WHAT);
    const authenticated = outcome.proof !== 'none';
    this.note({ remoteIp, what, connection: socket, encrypted: isEncrypted(socket), authenticated });
    return outcome;
  }

  note({ authenticated, connection, encrypted, remoteIp, what }: AcceptedRequest): void {
    const key = `${remoteIp} ${what}`;
    const former = this.#clients.get(key);
    const { unixMs } = this.#clock.now();
    if (encrypted && authenticated) {
      if (former !== undefined) this.#clients.set(key, { ...former, untilMs: unixMs });
      return;
    }
    const others = former?.connections.filter((one) => one !== connection && !one.destroyed) ?? [];
    const requests = Number(former?.client.requests ?? 0) + 1;
    this.#clients.delete(key);
    this.#clients.set(key, {
      client: { address: remoteIp, what, seen_at: unixMs / 1000, encrypted, authenticated, requests },
      untilMs: unixMs + RETENTION_MS,
      connections: [...others.slice(1 - MAX_CONNECTIONS), connection],
    });
    if (this.#clients.size > MAX_CLIENTS) this.#clients.delete(this.#clients.keys().next().value as string);
  }
}

function hasOpenConnection({ connections }: TrackedClient): boolean {
  return connections.some(({ destroyed }) => !destroyed);
}
