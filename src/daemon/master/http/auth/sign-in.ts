/**
 * Browser sign-in routes under `/api/mesoctl/v1`: `POST /login`, `/logout`, `/pass` and `/code`. See
 * docs/reference/authentication.md#browsers.
 *
 * Every master verifies credentials itself. Account sessions are opened by the leader and replicated to all masters.
 */

import type { Clock } from '../../../../base/clock.js';
import { isRejection, type Rejection, reject } from '../../../../base/rejection.js';
import { PUBLIC_ACCESS, type RouteAccess, UNFILTERED_UI_ACCESS } from '../../../../http/auth/access.js';
import { LOGIN_RETRY_AFTER_SECONDS, type LoginRateLimiter } from '../../../../http/auth/login-rate-limiter.js';
import type { Exchange } from '../../../../http/exchange.js';
import { FORWARDED_PREFIX_HEADER } from '../../../../http/forwarded-prefix.js';
import type { Router } from '../../../../http/router.js';
import type { Caller } from '../../../../security/caller.js';
import { tryParseJson } from '../../../../wire/json/json.js';
import { decodeUtf8Body } from '../../../../wire/message-body.js';
import type { OneTimeTokens } from '../../../auth/requests/one-time-tokens.js';
import { UNAUTHORIZED_REJECTION } from '../../../auth/requests/request-authenticator.js';
import type { BrowserSessionSecrets } from '../../accounts/accounts.js';
import { type BrowserSessions, formatSessionSetCookie, parseSessionCookie } from '../../auth/browser-sessions.js';

const PATH = '/api/mesoctl/v1';
const MAX_BODY_BYTES = 16 * 1024;

/** The part of `MasterAuthenticator` that the sign-in routes use. */
export interface SignInRouteDeps {
  readonly clock: Clock;
  /** Whether authentication is disabled. */
  readonly isOpen: boolean;
  readonly browsers: BrowserSessions;
  readonly loginRateLimiter: LoginRateLimiter;
  checkPassword(user: string, password: string): Promise<Caller | Rejection>;
  /** Verifies an access token or a ticket. */
  readToken(text: string, nowMs: number): Promise<Caller | Rejection>;
  closeSession(secret: string): Promise<void>;
  openSession(caller: Caller): Promise<BrowserSessionSecrets | Rejection>;
}

/** The credentials in a login request. */
type LoginCredentials =
  | { readonly user: string; readonly password: string }
  | { readonly token: string }
  /** A one-time code from `mesoctl ui`. */
  | { readonly code: string };

/** Adds the sign-in routes. `pages` is the access that the web UI requires. */
export function addSignInRoutes(
  router: Router,
  signIn: SignInRouteDeps,
  pages: RouteAccess = UNFILTERED_UI_ACCESS,
): void {
  const { browsers, clock } = signIn;
  const post = (name: string, access: RouteAccess, handle: (exchange: Exchange) => void | Promise<void>) =>
    router.add(`${PATH}/${name}`, {
      methods: ['POST'],
      access,
      handle: (exchange) => (signIn.isOpen ? exchange.reject(AUTHENTICATION_DISABLED) : handle(exchange)),
    });
  const issueToken = (name: string, passes: OneTimeTokens) => (exchange: Exchange) => {
    if (exchange.caller.proof === 'none') return exchange.reject(UNAUTHORIZED_REJECTION);
    const { text, expiresAtMs } = passes.create(exchange.caller, clock.now().unixMs);
    sendSecret(exchange, { [name]: text, expires_at: expiresAtMs / 1000 });
  };
  post('login', PUBLIC_ACCESS, (exchange) => login(signIn, exchange));
  post('logout', PUBLIC_ACCESS, (exchange) => logout(signIn, exchange));
  post('pass', pages, issueToken('pass', browsers.passes));
  post('code', { realm: 'extension', permission: 'own' }, issueToken('code', browsers.codes));
}

const AUTHENTICATION_DISABLED = reject('conflict', 'This cluster is not secured, so no login is needed');

async function login(signIn: SignInRouteDeps, exchange: Exchange): Promise<void> {
  const body = await exchange.readBody(MAX_BODY_BYTES);
  const text = isRejection(body) ? body : decodeUtf8Body(body);
  const credentials = isRejection(text) ? text : parseCredentials(tryParseJson(text));
  if (isRejection(credentials)) return exchange.reject(credentials);
  const method = 'token' in credentials ? 'token' : 'code' in credentials ? 'code' : 'password';
  exchange.setAuditLine(() => ({ event: 'login', action: method }));
  const caller = await identify(signIn, credentials, exchange.remoteIp);
  if (isRejection(caller)) {
    const isRateLimited = caller.code === 'too-many';
    return exchange.reject(caller, isRateLimited ? { 'Retry-After': String(LOGIN_RETRY_AFTER_SECONDS) } : {});
  }
  exchange.caller = caller;
  const hasAccount = caller.level !== undefined && caller.isRoot !== true;
  const session = hasAccount
    ? await signIn.openSession(caller)
    : signIn.browsers.local.open(caller, signIn.clock.now().unixMs);
  if (isRejection(session)) return exchange.reject(session);
  sendSession(exchange, session);
}

/** Responds with a new session of `exchange.caller`. */
export function sendSession(exchange: Exchange, { expiresAtMs, key, secret }: BrowserSessionSecrets): void {
  const { level, principal: user, roles } = exchange.caller;
  const payload = { key, user, level, roles, expires_at: expiresAtMs / 1000 };
  sendSecret(exchange, payload, cookieHeaders(exchange, secret));
}

function parseCredentials(value: unknown): LoginCredentials | Rejection {
  const { user, password, token, code } = (value ?? {}) as Readonly<Record<string, unknown>>;
  if (typeof user === 'string' && typeof password === 'string') return { user: user.trim(), password };
  if (typeof token === 'string') return { token: token.trim() };
  if (typeof code === 'string') return { code };
  return reject('invalid', 'Expecting {"user", "password"} or {"token"}');
}

async function identify(
  signIn: SignInRouteDeps,
  credentials: LoginCredentials,
  address: string,
): Promise<Caller | Rejection> {
  const { browsers, clock, loginRateLimiter } = signIn;
  const nowMs = clock.now().unixMs;
  if ('token' in credentials) return signIn.readToken(credentials.token, nowMs);
  if ('code' in credentials)
    return (
      browsers.codes.take(credentials.code, nowMs) ??
      reject(
        'unauthenticated',
        'This login link was already used or is more than a minute old. Run mesoctl ui to get a new one',
      )
    );
  const { password, user } = credentials;
  if (!loginRateLimiter.tryAttempt(user, address, nowMs))
    return reject('too-many', `Too many failed login attempts: retry in ${LOGIN_RETRY_AFTER_SECONDS} seconds`);
  const caller = await signIn.checkPassword(user, password);
  const isIncorrect = isRejection(caller) && caller.code === 'unauthenticated';
  // Only a wrong password counts against the rate limit, not an attempt that was skipped under load.
  if (!isIncorrect) loginRateLimiter.recordSuccess(user, address);
  if (!isIncorrect) return caller;
  const remainingAttempts = loginRateLimiter.remainingAttempts(user, address, nowMs);
  const tries = remainingAttempts === 1 ? '1 attempt left' : `${remainingAttempts} attempts left`;
  return reject(
    'unauthenticated',
    `Incorrect user name or password.${remainingAttempts > LOW_ATTEMPTS_THRESHOLD ? '' : ` ${tries} before a one-minute lockout.`}`,
  );
}

const LOW_ATTEMPTS_THRESHOLD = 4;

async function logout(signIn: SignInRouteDeps, exchange: Exchange): Promise<void> {
  const secret = parseSessionCookie(exchange.header('cookie'), exchange.header(FORWARDED_PREFIX_HEADER));
  exchange.setAuditLine(() => (secret === undefined ? undefined : { event: 'logout', action: 'session' }));
  // The cookie alone is enough to close the session.
  if (secret !== undefined) await signIn.closeSession(secret);
  exchange.send({ status: 200, headers: cookieHeaders(exchange, undefined) });
}

function cookieHeaders(exchange: Exchange, secret: string | undefined): Readonly<Record<string, string>> {
  return {
    'Set-Cookie': formatSessionSetCookie(secret, exchange.isEncrypted, exchange.header(FORWARDED_PREFIX_HEADER)),
  };
}

export function sendSecret(exchange: Exchange, payload: object, headers: Readonly<Record<string, string>> = {}): void {
  exchange.send({
    status: 200,
    contentType: 'application/json',
    body: JSON.stringify(payload),
    headers: { ...headers, 'Cache-Control': 'no-store' },
  });
}
