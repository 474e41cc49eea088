/**
 * The routes through which nodes get certificates: `GET /ca`, `POST /join` and `POST /renew` under the extension API.
 * The certificate issuer authenticates them by join token or client certificate, and user credentials are ignored. See
 * docs/reference/extension-api.md#nodes.
 */
import { getErrorMessage } from '../../../../base/error.js';
import { isRejection, type Rejection, reject } from '../../../../base/rejection.js';
import { PUBLIC_ACCESS } from '../../../../http/auth/access.js';
import type { Exchange } from '../../../../http/exchange.js';
import type { Router } from '../../../../http/router.js';
import { getUnverifiedPeerCertificate } from '../../../../net/peer.js';
import { JoinAnswer, JoinRequest } from '../../../../wire/gen/mesoctl-security.js';
import { decodeJson, encodeJson } from '../../../../wire/json/json.js';
import type { CertificateIssuer } from '../../ca/certificate-issuer.js';
import { isLeadershipLost } from '../../registry/registry.js';
import type { MasterHandlerContext } from '../handler-context.js';
import { requireLeader } from '../leader-only.js';

export type JoinRoutesContext = Pick<MasterHandlerContext, 'leader' | 'nodes'>;

const MAX_BODY_BYTES = 64 * 1024;
const NOT_SECURED = reject('conflict', 'This cluster is not secured and does not issue node certificates');
const TLS_REQUIRED = reject('forbidden', 'Certificate requests require TLS');

export function addJoiningRoutes(router: Router, context: JoinRoutesContext): void {
  router.add('/api/mesoctl/v1/ca', {
    methods: ['GET'],
    access: PUBLIC_ACCESS,
    handle: (exchange) => serveCaCertificates(context, exchange),
  });
  for (const action of ['join', 'renew'] as const)
    router.add(`/api/mesoctl/v1/${action}`, {
      methods: ['POST'],
      access: PUBLIC_ACCESS,
      handle: (exchange) => handleCertificateRequest(context, exchange, action),
    });
}

/** Serves the CA certificates. Clients must verify them against a pin from a trusted source. */
function serveCaCertificates({ nodes }: JoinRoutesContext, exchange: Exchange): void {
  if (nodes === undefined) exchange.reject(NOT_SECURED);
  else {
    const { authorities } = nodes.keys.ring.identity;
    const served = exchange.query.has('former') ? [...authorities, ...nodes.caManager.former] : authorities;
    exchange.send({ status: 200, contentType: 'application/x-pem-file', body: served.join('') });
  }
}

async function handleCertificateRequest(
  context: JoinRoutesContext,
  exchange: Exchange,
  action: 'join' | 'renew',
): Promise<void> {
  const issuer = context.nodes?.issuer;
  if (issuer === undefined) {
    exchange.reject(NOT_SECURED);
    return;
  }
  // Under `--security optional` the port also accepts plaintext, and the response to a master contains the CA's private
  // key.
  if (!exchange.isEncrypted) {
    exchange.reject(TLS_REQUIRED);
    return;
  }
  if (!requireLeader(context, exchange)) return;
  const answer = await issueCertificate(issuer, exchange, action);
  if (!isRejection(answer)) exchange.sendJson(encodeJson(JoinAnswer, answer));
  // This master may have lost leadership in the meantime.
  else if (answer.code !== 'unavailable' || requireLeader(context, exchange)) exchange.reject(answer);
}

async function issueCertificate(
  issuer: CertificateIssuer,
  exchange: Exchange,
  action: 'join' | 'renew',
): Promise<JoinAnswer | Rejection> {
  const body = await exchange.readBody(MAX_BODY_BYTES);
  const request = isRejection(body) ? body : decodeJson(JoinRequest, body.toString('utf8'));
  if (isRejection(request)) return request;
  try {
    return await issuer[action]({
      request,
      address: exchange.remoteIp,
      shown: getUnverifiedPeerCertificate(exchange.request.socket),
    });
  } catch (error) {
    if (isLeadershipLost(error)) return reject('unavailable', getErrorMessage(error));
    throw error;
  }
}
