/** Tells agents which tickets belong to an account or token that was deleted, was changed or has expired. See docs/reference/extension-api.md#nodes. */
import { isRejection, reject } from '../../../../base/rejection.js';
import { PUBLIC_ACCESS } from '../../../../http/auth/access.js';
import type { Exchange } from '../../../../http/exchange.js';
import type { Router } from '../../../../http/router.js';
import { getVerifiedPeerNode } from '../../../../net/peer.js';
import { decodeTicketReview, TICKET_REVIEW_PATH } from '../../../../security/tickets/ticket-review.js';
import { isCallerStillValid } from '../../accounts/caller-validity.js';
import type { MasterHandlerContext } from '../handler-context.js';
import { requireLeader } from '../leader-only.js';

const MAX_BODY_BYTES = 1024 * 1024;

export function addTicketRevocationCheckRoute(router: Router, context: MasterHandlerContext): void {
  router.add(TICKET_REVIEW_PATH, {
    methods: ['POST'],
    access: PUBLIC_ACCESS,
    handle: (exchange) => review(context, exchange),
  });
}

async function review(context: MasterHandlerContext, exchange: Exchange): Promise<void> {
  if (getVerifiedPeerNode(exchange.request.socket) === undefined)
    return exchange.reject(reject('unauthenticated', 'Cannot review tickets: a node certificate is required'));
  const body = await exchange.readBody(MAX_BODY_BYTES);
  if (isRejection(body)) return exchange.reject(body);
  const tickets = decodeTicketReview(body.toString('utf8'));
  if (tickets === undefined)
    return exchange.reject(reject('invalid', 'Cannot review tickets: the body is not a list of ticket claims'));
  // A follower may not know a new token yet, and would report it as deleted.
  if (!requireLeader(context, exchange)) return;
  const nowMs = context.clock.now().unixMs;
  const revoked = tickets.flatMap((caller, index) =>
    isCallerStillValid(context.registry.records, caller, nowMs) ? [] : index,
  );
  exchange.sendJson(JSON.stringify({ revoked }));
}
