/** Extension API calls for secrets (docs/reference/extension-api.md#secrets), and their audit records. */
import { assertPresent } from '../../../../base/assert.js';
import { isRejection, type Rejection } from '../../../../base/rejection.js';
import type { Exchange } from '../../../../http/exchange.js';
import type * as api from '../../../../wire/gen/mesoctl-api.js';
import { proposalErrorToRejection } from '../../registry/registry-result.js';
import { parseListRequest, parseNamedRequest, parseSetRequest } from '../../secrets/secret-requests.js';
import type { SecretStore } from '../../secrets/secret-store.js';

type SecretExchange = Pick<Exchange, 'caller' | 'extendAuditLine'>;
type Handler = (store: SecretStore, call: api.Call, exchange: SecretExchange) => Promise<api.Response | Rejection>;

const HAS_PAYLOAD = 'a validated call must have its payload';

const HANDLERS = {
  async SET_SECRET(store, { type, set_secret }, exchange) {
    const request = parseSetRequest(assertPresent(set_secret, HAS_PAYLOAD));
    if (isRejection(request)) return request;
    exchange.extendAuditLine({ object: request.name, dry_run: request.dry_run || undefined });
    const result = await store.set(request, exchange.caller);
    if (isRejection(result)) return result;
    exchange.extendAuditLine({ version: result.secret.version, roles: result.secret.roles });
    return { type, set_secret: result };
  },

  async LIST_SECRETS(store, { type, list_secrets = {} }, { caller }) {
    const request = parseListRequest(list_secrets);
    return isRejection(request) ? request : { type, secrets: await store.list(request, caller) };
  },

  async READ_SECRET(store, { type, read_secret }, exchange) {
    const request = parseNamedRequest(assertPresent(read_secret, HAS_PAYLOAD));
    if (isRejection(request)) return request;
    exchange.extendAuditLine({ object: request.name, version: request.version });
    const result = await store.read(request, exchange.caller);
    if (isRejection(result)) return result;
    exchange.extendAuditLine({ version: result.version });
    return { type, secret_value: result };
  },

  async DELETE_SECRET(store, { type, delete_secret }, exchange) {
    const request = parseNamedRequest(assertPresent(delete_secret, HAS_PAYLOAD));
    if (isRejection(request)) return request;
    exchange.extendAuditLine({ object: request.name, dry_run: request.dry_run || undefined });
    const result = await store.delete(request, exchange.caller);
    if (isRejection(result)) return result;
    exchange.extendAuditLine({ version: result.version });
    return { type, secrets: [result] };
  },
} satisfies Partial<Record<api.Call_Type, Handler>>;

type SecretCall = api.Call & { readonly type: keyof typeof HANDLERS };

export function isSecretCall(call: api.Call): call is SecretCall {
  return Object.hasOwn(HANDLERS, call.type);
}

export function handleSecretCall(
  store: SecretStore,
  call: SecretCall,
  exchange: SecretExchange,
): Promise<api.Response | Rejection> {
  const handle: Handler = HANDLERS[call.type];
  return handle(store, call, exchange).catch(proposalErrorToRejection);
}
