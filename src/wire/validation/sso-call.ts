/** Validates SET_SSO and the requests of the single sign-on route. */
import { type Rejection, reject } from '../../base/rejection.js';
import { quotedExcerpt } from '../decode-error.js';
import type { SetSso } from '../gen/mesoctl-sso.js';
import type { SsoRequest } from '../sso-protocol.js';
import { missingFieldError } from './call-shape.js';

const MAX_CHARS = 32 * 1024;
const HTTPS_URL = /^https:\/\/[^\s/?#@]+(\/[^\s?#]*)?$/;
const STEP_FIELDS: Readonly<Record<SsoRequest['step'], readonly string[]>> = {
  start: ['redirect'],
  finish: ['redirect', 'query', 'state', 'nonce', 'verifier'],
  device: [],
  poll: ['device_code'],
  ci: ['team', 'id_token'],
};

export function validateSetSso(call: SetSso): Rejection | undefined {
  const { admin = [], client_id, issuer, operate = [], redirects = [], scopes = [], view = [] } = call.provider;
  if (JSON.stringify(call).length > MAX_CHARS)
    return reject('invalid', `Expecting 'set_sso' to have at most ${MAX_CHARS} characters`);
  if (client_id === '') return missingFieldError('set_sso.provider.client_id');
  const isUrl = (text: string) => HTTPS_URL.test(text) && URL.canParse(text);
  // Reject discovery document URLs, because openid-client skips its issuer check when given one.
  const isIssuer = (text: string) => isUrl(text) && !text.includes('/.well-known/');
  // Require a normalized URL: the token request sends the normalized form, and the provider compares it as text.
  const isRedirect = (text: string) => isUrl(text) && new URL(text).href === text && /\/ui\/?$/.test(text);
  return (
    check([issuer], isIssuer, 'an issuer: use an https URL without a query or /.well-known/') ??
    check(redirects, isRedirect, 'a URL of the web UI: use https://HOST:PORT/ui, in lower case and without port 443') ??
    check(scopes, (scope) => /^[!-~]+$/.test(scope), 'a scope: name each scope separately') ??
    check([...admin, ...operate, ...view], (name) => /^(group:|sso\/).+$/.test(name), 'group:NAME or sso/NAME')
  );
}

function check(values: readonly string[], isValid: (value: string) => boolean, what: string): Rejection | undefined {
  const invalid = values.find((value) => !isValid(value));
  return invalid === undefined ? undefined : reject('invalid', `${quotedExcerpt(invalid)} is not ${what}`);
}

export function parseSsoRequest(json: unknown): SsoRequest | Rejection {
  const request = (json ?? {}) as Readonly<Record<string, unknown>>;
  const [, fields] = Object.entries(STEP_FIELDS).find(([step]) => step === request.step) ?? [];
  if (fields === undefined)
    return reject('invalid', `Expecting 'step' to be one of ${Object.keys(STEP_FIELDS).join(', ')}`);
  const missing = fields.find((name) => typeof request[name] !== 'string' || request[name] === '');
  return missing === undefined ? (request as SsoRequest) : missingFieldError(missing);
}
