/** Verifies tickets that the masters issued for this agent. */
import { reject } from '../../../base/rejection.js';
import type { KeyRing } from '../../../net/key-ring.js';
import { isTicket, verifyTicket } from '../../../security/tickets/tickets.js';
import type { TokenVerifier } from '../../auth/requests/request-authenticator.js';

/**
 * The rejection for a ticket received before registration. It is `unavailable` because the ticket may be valid, so the
 * client should retry instead of logging in again.
 */
const NOT_REGISTERED = reject('unavailable', 'Cannot verify the ticket: this agent is still starting. Retry later');

/** `findAgentId` returns undefined until a master has admitted the agent. */
export function createAgentTicketVerifier(keys: KeyRing, findAgentId: () => string | undefined): TokenVerifier {
  return (token, nowMs) => {
    if (!isTicket(token)) return undefined;
    const audience = findAgentId();
    return audience === undefined
      ? NOT_REGISTERED
      : verifyTicket(token, { audience, nowMs, authorities: keys.identity.authorities });
  };
}
