/** Verifies tickets that the masters issued for this agent. */
import { reject } from '../../../base/rejection.js';
import type { KeyRing } from '../../../net/key-ring.js';
import { isTicket, verifyTicket } from '../../../security/tickets/tickets.js';
import type { TokenVerifier } from '../../auth/requests/request-authenticator.js';

const NOT_REGISTERED = reject('unauthenticated', 'Cannot verify the ticket: this agent has not registered yet');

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
