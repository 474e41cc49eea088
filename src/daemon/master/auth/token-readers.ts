/**
 * Verifies `Bearer` credentials in a secured cluster: access tokens, and tickets that a master issued for the masters.
 */
import { isRejection, type Rejection } from '../../../base/rejection.js';
import type { KeyRing } from '../../../net/key-ring.js';
import type { Caller } from '../../../security/caller.js';
import { TicketCache } from '../../../security/tickets/ticket-cache.js';
import { MASTERS_AUDIENCE } from '../../../security/tickets/tickets.js';
import type { TokenVerifier } from '../../auth/requests/request-authenticator.js';
import type { Accounts } from '../accounts/accounts.js';

export interface TokenVerifierOptions {
  readonly accounts: Pick<Accounts, 'checkToken' | 'recognize'>;
  readonly keys: Pick<KeyRing, 'identity'>;
}

export function createTokenVerifiers({ accounts, keys }: TokenVerifierOptions): readonly TokenVerifier[] {
  const tickets = new TicketCache(MASTERS_AUDIENCE);
  return [
    (text, nowMs) => (text.startsWith('mct_') ? accounts.checkToken(text, nowMs) : undefined),
    (text, nowMs) => {
      const found = tickets.verify(text, keys.identity, nowMs);
      if (found instanceof Promise)
        return found.then((caller) => (isRejection(caller) ? caller : withCurrentAccount(accounts, caller, nowMs)));
      return found && withCurrentAccount(accounts, found, nowMs);
    },
  ];
}

/**
 * Applies the account's current permissions to a ticket issued for a token or session. Returns a rejection if that
 * credential was revoked.
 */
function withCurrentAccount(
  accounts: TokenVerifierOptions['accounts'],
  caller: Caller,
  nowMs: number,
): Caller | Rejection {
  if (caller.credential === undefined) return caller;
  const current = accounts.recognize(caller.credential, nowMs);
  return isRejection(current)
    ? current
    : { ...caller, level: current.level, roles: current.roles, runAs: current.runAs, viewRoles: current.viewRoles };
}
