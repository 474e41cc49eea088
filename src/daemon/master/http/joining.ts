/**
 * The routes through which nodes get certificates: `GET /ca`, `POST /join` and `POST /renew` under the extension API.
 * The certificate issuer authenticates them by join token or client certificate, and user credentials are ignored. See
 * docs/extension-api.md#nodes.
 */
import { messageOf } from '../../../base/error.js';
import { isRejection, type Rejection, reject } from '../../../base/rejection.js';
import { OPEN } from '../../../http/access.js';
import type { Exchange } from '../../../http/exchange.js';
import type { Router } from '../../../http/router.js';
import { certificateOf } from '../../../net/peer.js';
import { JoinAnswer, JoinRequest } from '../../../wire/gen/mesoctl-security.js';
import { decodeJson, encodeJson } from '../../../wire/json.js';
import type { Registrar } from '../authority/registrar.js';
import { isLossOfOffice } from '../registry/registry.js';
import { leadsOrAnswers } from './leader-only.js';
import type { MasterSite } from './site.js';

export type JoiningSite = Pick<MasterSite, 'leader' | 'nodes'>;

const MAX_BODY_BYTES = 64 * 1024;
const NOT_SECURED = reject('conflict', 'This cluster is not secured: nodes need no certificate');
const IN_CLEAR = reject('forbidden', 'Certificates are given over TLS only');

export function addJoiningRoutes(router: Router, site: JoiningSite): void {
  router.add('/api/mesoctl/v1/ca', {
    methods: ['GET'],
    access: OPEN,
    handle: (exchange) => showAuthorities(site, exchange),
  });
  for (const way of ['join', 'renew'] as const)
    router.add(`/api/mesoctl/v1/${way}`, {
      methods: ['POST'],
      access: OPEN,
      handle: (exchange) => answerNode(site, exchange, way),
    });
}

/** Serves the CA certificates. Clients must verify them against a pin from a trusted source. */
function showAuthorities({ nodes }: JoiningSite, exchange: Exchange): void {
  if (nodes === undefined) exchange.reject(NOT_SECURED);
  else {
    const { authorities } = nodes.keys.ring.identity;
    const shown = exchange.query.has('former') ? [...authorities, ...nodes.keeper.former] : authorities;
    exchange.send({ status: 200, contentType: 'application/x-pem-file', body: shown.join('') });
  }
}

async function answerNode(site: JoiningSite, exchange: Exchange, way: 'join' | 'renew'): Promise<void> {
  const registrar = site.nodes?.registrar;
  if (registrar === undefined) {
    exchange.reject(NOT_SECURED);
    return;
  }
  // Under `--security optional` the port also accepts plaintext, and the response to a master contains the CA's private
  // key.
  if (!exchange.isEncrypted) {
    exchange.reject(IN_CLEAR);
    return;
  }
  if (!leadsOrAnswers(site, exchange)) return;
  const answer = await judge(registrar, exchange, way);
  if (!isRejection(answer)) exchange.sendJson(encodeJson(JoinAnswer, answer));
  // Leadership may have ended meanwhile.
  else if (answer.code !== 'unavailable' || leadsOrAnswers(site, exchange)) exchange.reject(answer);
}

async function judge(registrar: Registrar, exchange: Exchange, way: 'join' | 'renew'): Promise<JoinAnswer | Rejection> {
  const body = await exchange.readBody(MAX_BODY_BYTES);
  const request = isRejection(body) ? body : decodeJson(JoinRequest, body.toString('utf8'));
  if (isRejection(request)) return request;
  try {
    return await registrar[way]({
      request,
      address: exchange.remoteIp,
      shown: certificateOf(exchange.request.socket),
    });
  } catch (error) {
    if (isLossOfOffice(error)) return reject('unavailable', messageOf(error));
    throw error;
  }
}
