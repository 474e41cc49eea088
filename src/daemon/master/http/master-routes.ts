/** The route at which the leader polls a master's limits, and the check that a caller is a master. */
import { reject } from '../../../base/rejection.js';
import { PUBLIC_ACCESS } from '../../../http/auth/access.js';
import type { Exchange } from '../../../http/exchange.js';
import type { Router } from '../../../http/router.js';
import { getVerifiedPeerNode } from '../../../net/peer.js';
import { READINGS_PATH } from '../problems/master-readings.js';
import type { MasterHandlerContext } from './handler-context.js';

export function addReadingsRoute(router: Router, context: MasterHandlerContext): void {
  const handle = async (exchange: Exchange) => {
    if (requireMasterCaller(context, exchange, 'read the limits of a master'))
      exchange.sendJson(JSON.stringify(await context.readings.report()));
  };
  router.add(READINGS_PATH, { methods: ['GET'], access: PUBLIC_ACCESS, handle });
}

/** Rejects the request and returns false unless its sender may act as a master. */
export function requireMasterCaller({ nodes }: MasterHandlerContext, exchange: Exchange, operation: string): boolean {
  // Require a master's certificate only in a fully secured cluster. During the transition, some masters have none yet.
  const needsCertificate = nodes !== undefined && nodes.openClients === undefined;
  if (!needsCertificate || getVerifiedPeerNode(exchange.request.socket)?.role === 'master') return true;
  exchange.reject(reject('unauthenticated', `Cannot ${operation}: a master's certificate is required`));
  return false;
}
