/**
 * Authenticates browser sessions. Browsers send a cookie to every port of a host, including the web servers of tasks.
 * The cookie is therefore valid only with the session key, which the page stores and sends in a header.
 */

import type { IncomingMessage } from 'node:http';
import type { Rejection } from '../../../base/rejection.js';
import { FORWARDED_PREFIX_HEADER, parseForwardedPrefix } from '../../../http/forwarded-prefix.js';
import type { Caller } from '../../../security/caller.js';
import { InMemorySessionStore } from '../../auth/requests/local-sessions.js';
import { OneTimeTokens } from '../../auth/requests/one-time-tokens.js';
import type { BrowserAuthenticator } from '../../auth/requests/request-authenticator.js';
import type { Accounts } from '../accounts/accounts.js';

export const LOGIN_PATH = '/api/mesoctl/v1/login';

/**
 * Browsers accept a `__Host-` cookie only over TLS, for the exact host and all paths. Plain HTTP needs a different
 * name.
 */
const SAFE_COOKIE = '__Host-mesoctl';
const PLAIN_COOKIE = 'mesoctl';
const KEY_HEADER = 'mesoctl-key';
const PASS_LIFE_MS = 30_000;
const CODE_LIFE_MS = 60_000;

export class BrowserSessions implements BrowserAuthenticator {
  readonly #accounts: () => Accounts | undefined;
  /** In-memory sessions of callers without a registry account (`--credentials` principals, local root). */
  readonly local = new InMemorySessionStore();
  /** One-time tokens, each of which authorizes one download or WebSocket. */
  readonly passes = new OneTimeTokens(PASS_LIFE_MS);
  /** One-time sign-in codes requested by `mesoctl ui`. */
  readonly codes = new OneTimeTokens(CODE_LIFE_MS);

  /** `accounts` returns undefined if the cluster has no accounts or they are not available yet. */
  constructor(accounts: () => Accounts | undefined) {
    this.#accounts = accounts;
  }

  session({ headers }: Pick<IncomingMessage, 'headers'>, nowMs: number): Caller | Rejection | undefined {
    const secret = parseSessionCookie(headers.cookie, headers[FORWARDED_PREFIX_HEADER]);
    const key = headers[KEY_HEADER];
    if (secret === undefined || typeof key !== 'string') return undefined;
    return this.local.find(secret, key, nowMs) ?? this.#accounts()?.checkSession(secret, key, nowMs);
  }

  pass(text: string, nowMs: number): Caller | undefined {
    return this.passes.take(text, nowMs);
  }
}

/** Extracts the session secret from a `Cookie` header. */
export function parseSessionCookie(cookies = '', prefixHeader?: string | readonly string[]): string | undefined {
  const pairs = cookies.split(';').map((cookie) => cookie.trim().split('=', 2));
  const [, secret] = [SAFE_COOKIE, PLAIN_COOKIE].flatMap(
    (name) => pairs.find(([key]) => key === cookieName(name, prefixHeader)) ?? [],
  );
  return secret;
}

/** Builds the `Set-Cookie` value for a session. An undefined secret deletes the cookie. */
export function formatSessionSetCookie(
  secret: string | undefined,
  isEncrypted: boolean,
  prefixHeader?: string,
): string {
  const [name, safety] = isEncrypted ? [SAFE_COOKIE, ' Secure;'] : [PLAIN_COOKIE, ''];
  return `${cookieName(name, prefixHeader)}=${secret ?? ''}; Path=/;${safety} HttpOnly; SameSite=Strict${secret === undefined ? '; Max-Age=0' : ''}`;
}

/** Each path prefix has its own cookie, so that clusters behind one proxy do not replace each other's sessions. */
function cookieName(name: string, prefixHeader: string | readonly string[] | undefined): string {
  return name + encodeURIComponent(parseForwardedPrefix(prefixHeader) ?? '');
}
