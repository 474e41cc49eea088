/** Asks the leading master which tickets are revoked. The agent identifies itself with its certificate. */
import { isRejection } from '../../../base/rejection.js';
import { readBody, sendRequest } from '../../../client/http-request.js';
import { type Address, parseAddress, parseRedirectLocation } from '../../../net/address.js';
import type { TlsTrustConfig } from '../../../net/trust.js';
import { encodeTicketReview, TICKET_REVIEW_PATH } from '../../../security/tickets/ticket-review.js';
import type { RevokedCallerFinder } from './ticket-revocation.js';

const TIMEOUT_MS = 3_000;
const MAX_RESPONSE_BYTES = 16 * 1024;

/**
 * Creates a finder that queries the masters in order. `masters` returns their HOST:PORT addresses. If none responds,
 * nothing is revoked.
 */
export function createRevokedCallerFinder(
  masters: () => readonly string[],
  trust: TlsTrustConfig,
): RevokedCallerFinder {
  return async (callers) => {
    const body = encodeTicketReview(callers);
    for (const master of masters()) {
      const address = parseAddress(master);
      const revoked = isRejection(address) ? undefined : await queryMaster(address, body, trust).catch(() => undefined);
      if (revoked !== undefined) return revoked;
    }
    return [];
  };
}

/** Queries a master for revoked tickets, following at most one redirect. Returns undefined if it gives no result. */
async function queryMaster(
  address: Address,
  body: string,
  trust: TlsTrustConfig,
  isRedirected = false,
): Promise<number[] | undefined> {
  const response = await sendRequest({
    address,
    path: TICKET_REVIEW_PATH,
    headers: { 'Content-Type': 'application/json' },
    body,
    connectTimeoutMs: TIMEOUT_MS,
    responseTimeoutMs: TIMEOUT_MS,
    access: { trust },
  });
  const text = (await readBody(response, { maxBytes: MAX_RESPONSE_BYTES, timeoutMs: TIMEOUT_MS })).toString('utf8');
  if (response.status === 200) return [...(JSON.parse(text) as { readonly revoked: number[] }).revoked];
  const leader = parseRedirectLocation(response.headers.location ?? '');
  return response.status !== 307 || isRedirected || isRejection(leader)
    ? undefined
    : queryMaster(leader, body, trust, true);
}
