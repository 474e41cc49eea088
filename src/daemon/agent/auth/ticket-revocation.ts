/**
 * Revokes tickets whose account or token is no longer valid. Tickets are verified only by signature and their sessions
 * may last for days, so the agent revalidates those in use with the leader. Invariant: only a response from the leader
 * revokes a ticket, so sessions survive failovers, partitions and masters of earlier releases.
 */
import type { Socket } from 'node:net';
import { reject } from '../../../base/rejection.js';
import {
  AuthenticationFailure,
  type AuthenticationOutcome,
  type Authenticator,
  type RequestCredentials,
} from '../../../http/auth/authenticator.js';
import { type Caller, isServicesCaller } from '../../../security/caller.js';
import { MAX_REVIEWED_TICKETS } from '../../../security/tickets/ticket-review.js';

const REVIEW_MS = 3_000;
const REVOKED = new AuthenticationFailure(
  reject('unauthenticated', 'The ticket was revoked: its account or token was deleted, was changed or has expired'),
  { 'WWW-Authenticate': 'Bearer realm="mesoctl-agent"' },
);

/** Resolves to the indexes of the revoked callers. Never rejects. */
export type RevokedCallerFinder = (callers: readonly Caller[]) => Promise<readonly number[]>;

interface UsedTicket {
  readonly caller: Caller;
  /** The connections that used the ticket. A closed one stays until the next review, so that short requests are reviewed too. */
  readonly sockets: Set<Socket>;
  isRevoked: boolean;
}

export class RevocationCheckingAuthenticator implements Authenticator {
  readonly #inner: Authenticator;
  readonly #findRevoked: RevokedCallerFinder;
  /** Tickets in use. Each is retained until it has expired and its last connection has closed. */
  readonly #tickets = new Map<string, UsedTicket>();
  #timer: NodeJS.Timeout | undefined;

  constructor(inner: Authenticator, findRevoked: RevokedCallerFinder) {
    this.#inner = inner;
    this.#findRevoked = findRevoked;
  }

  onConnection(socket: Socket): void {
    this.#inner.onConnection?.(socket);
  }

  authenticate(
    ...[credentials, realm]: Parameters<Authenticator['authenticate']>
  ): AuthenticationOutcome | Promise<AuthenticationOutcome> {
    const outcome = this.#inner.authenticate(credentials, realm);
    return outcome instanceof Promise
      ? outcome.then((it) => this.#track(it, credentials))
      : this.#track(outcome, credentials);
  }

  #track(caller: AuthenticationOutcome, { request }: RequestCredentials): AuthenticationOutcome {
    if (caller instanceof AuthenticationFailure || caller.proof !== 'ticket') return caller;
    // These callers have no account that could be revoked.
    if (caller.level === undefined || caller.isRoot === true || isServicesCaller(caller)) return caller;
    const key = JSON.stringify(caller);
    const ticket = this.#tickets.get(key) ?? { caller, sockets: new Set(), isRevoked: false };
    if (ticket.isRevoked) return REVOKED;
    ticket.sockets.add(request.socket);
    this.#tickets.set(key, ticket);
    this.#timer ??= this.#schedule();
    return caller;
  }

  #schedule(): NodeJS.Timeout {
    return setTimeout(() => void this.#review(), REVIEW_MS).unref();
  }

  async #review(): Promise<void> {
    const inUse = [...this.#tickets.values()].filter(({ sockets }) => sockets.size > 0);
    for (const [key, { caller, sockets }] of this.#tickets) {
      if (sockets.size === 0 && (caller.expiresAtMs ?? 0) <= Date.now()) this.#tickets.delete(key);
      for (const socket of sockets) if (socket.destroyed) sockets.delete(socket);
    }
    while (inUse.length > 0) {
      const batch = inUse.splice(0, MAX_REVIEWED_TICKETS);
      for (const index of await this.#findRevoked(batch.map(({ caller }) => caller))) revoke(batch[index]);
    }
    this.#timer = this.#tickets.size === 0 ? undefined : this.#schedule();
  }
}

/** Marks a ticket revoked and closes its connections, which makes the agent kill their session processes. */
function revoke(ticket: UsedTicket | undefined): void {
  if (ticket === undefined) return;
  ticket.isRevoked = true;
  for (const socket of ticket.sockets) socket.destroy();
  ticket.sockets.clear();
}
