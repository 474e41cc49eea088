/** The request with which an agent asks the leading master whether the accounts behind tickets are still valid. Pure. */
import { ACCESS_LEVELS, type Caller } from '../caller.js';

export const TICKET_REVIEW_PATH = '/api/mesoctl/v1/review';
export const MAX_REVIEWED_TICKETS = 256;

/** Returns the claims to review. Omits the ticket's expiry, because a session may outlive the ticket that opened it. */
function claimsOf({ credential, level, principal, roles, runAs, viewRoles }: Caller): Caller {
  return { proof: 'ticket', credential, level, principal, roles, runAs, viewRoles };
}

export function encodeTicketReview(callers: readonly Caller[]): string {
  return JSON.stringify({ tickets: callers.map(claimsOf) });
}

/** Decodes a ticket review request. Returns undefined if it is invalid. */
export function decodeTicketReview(text: string): readonly Caller[] | undefined {
  try {
    const callers = (JSON.parse(text) as { readonly tickets: readonly Caller[] }).tickets.map(claimsOf);
    return callers.length <= MAX_REVIEWED_TICKETS && callers.every(isValid) ? callers : undefined;
  } catch {
    return undefined;
  }
}

function isValid({ credential = '', level, principal }: Caller): boolean {
  return (
    typeof principal === 'string' && typeof credential === 'string' && ACCESS_LEVELS.some((name) => name === level)
  );
}
