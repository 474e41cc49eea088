/**
 * Authenticates a request by access token, ticket, --credentials secret, browser session (cookie plus key) or one-time
 * token. See docs/explanations/security-model.md.
 *
 * Invariants: a realm without authentication ignores all credentials, as in Mesos. A cookie alone never authenticates,
 * because browsers send it to every port of a host. No response or log line contains a secret.
 */
import type { IncomingHttpHeaders, IncomingMessage } from 'node:http';
import type { Clock } from '../../../base/clock.js';
import { isRejection, type Rejection, reject } from '../../../base/rejection.js';
import type { Realm } from '../../../http/auth/access.js';
import {
  AuthenticationFailure,
  type AuthenticationOutcome,
  type Authenticator,
  type RequestCredentials,
} from '../../../http/auth/authenticator.js';
import { LOGIN_RETRY_AFTER_SECONDS, type LoginRateLimiter } from '../../../http/auth/login-rate-limiter.js';
import { getVerifiedPeerNode } from '../../../net/peer.js';
import { ANONYMOUS_CALLER, type AuthenticationMethod, type Caller } from '../../../security/caller.js';
import { type ParsedAuthorization, parseAuthorization } from './authorization-header.js';
import type { StaticCredentialVerifier } from './credentials.js';
import { getTunnelCredentials } from './tunnel-callers.js';

export type AuthenticatedRealm = Exclude<Realm, 'open'>;

/**
 * How a realm treats credentials:
 * - `required`: a request without valid credentials gets 401.
 * - `optional`: valid credentials identify the caller; any other request is anonymous.
 * - `ignored`: every request is anonymous.
 */
export type RealmMode = 'required' | 'optional' | 'ignored';

/** Verifies one kind of token. Returns undefined if the token is of another kind. */
export type TokenVerifier = (
  token: string,
  nowMs: number,
) => Caller | Rejection | undefined | Promise<Caller | Rejection | undefined>;

export interface RequestAuthenticatorOptions {
  readonly daemon: 'master' | 'agent';
  readonly clock: Clock;
  modeOf(realm: AuthenticatedRealm): RealmMode;
  readonly credentials?: StaticCredentialVerifier | undefined;
  readonly loginRateLimiter: LoginRateLimiter;
  /** Token verifiers, tried in order. */
  readonly tokens?: readonly TokenVerifier[] | undefined;
  /** Authenticates web UI requests. */
  readonly browsers?: BrowserAuthenticator | undefined;
}

export interface BrowserAuthenticator {
  /** Verifies the request's session. Returns undefined if it has none. */
  session(request: Pick<IncomingMessage, 'headers'>, nowMs: number): Caller | Rejection | undefined;
  /** Redeems a one-time token from the URL, for requests that cannot carry headers. */
  pass(text: string, nowMs: number): Caller | undefined;
}

const NAMES: Readonly<Record<AuthenticatedRealm, string>> = {
  readonly: 'readonly',
  readwrite: 'readwrite',
  extension: 'readwrite',
  scheduler: 'scheduler',
  executor: 'executor',
  'resource-provider': 'resource-provider',
  agents: 'agents',
};

/** Authentication methods accepted for agents. Accounts are only for users and frameworks. */
const AGENT_AUTH_METHODS: ReadonlySet<AuthenticationMethod> = new Set<AuthenticationMethod>([
  'certificate',
  'credentials',
]);

/** The message matches that of Mesos. */
export const UNAUTHORIZED_REJECTION = reject('unauthenticated', '401 Unauthorized.');
const TOO_MANY = reject('too-many', `Too many failed authentication attempts: retry in ${LOGIN_RETRY_AFTER_SECONDS} s`);

export class RequestAuthenticator implements Authenticator {
  readonly #options: RequestAuthenticatorOptions;

  constructor(options: RequestAuthenticatorOptions) {
    this.#options = options;
  }

  authenticate(
    incoming: RequestCredentials,
    realm: AuthenticatedRealm,
  ): AuthenticationOutcome | Promise<AuthenticationOutcome> {
    return this.#decide(incoming.request.headers, realm, () => this.#find(incoming, realm));
  }

  /** Authenticates a request that another process received, by its Authorization header alone. */
  authenticateHeader(
    authorization: string | undefined,
    remoteIp: string,
    realm: AuthenticatedRealm,
  ): AuthenticationOutcome | Promise<AuthenticationOutcome> {
    const nowMs = this.#options.clock.now().unixMs;
    return this.#decide({}, realm, () =>
      authorization ? this.#readHeader(authorization, remoteIp, nowMs) : undefined,
    );
  }

  #decide(
    headers: IncomingHttpHeaders,
    realm: AuthenticatedRealm,
    find: () => ReturnType<TokenVerifier>,
  ): AuthenticationOutcome | Promise<AuthenticationOutcome> {
    const mode = this.#options.modeOf(realm);
    if (mode === 'ignored') return ANONYMOUS_CALLER;
    const found = find();
    const finish = (result: Caller | Rejection | undefined): AuthenticationOutcome => {
      const rejection = isRejection(result) ? result : undefined;
      const caller = isRejection(result) ? undefined : result;
      if (caller !== undefined && (realm !== 'agents' || AGENT_AUTH_METHODS.has(caller.proof))) return caller;
      // A rate-limited client is rejected instead of continuing anonymously.
      if (mode === 'optional' && rejection !== TOO_MANY && rejection?.code !== 'unavailable') return ANONYMOUS_CALLER;
      return this.#refuse(headers, realm, rejection);
    };
    return found instanceof Promise ? found.then(finish) : finish(found);
  }

  #find(
    incoming: RequestCredentials,
    realm: AuthenticatedRealm,
  ): Caller | Rejection | undefined | Promise<Caller | Rejection | undefined> {
    if (realm === 'agents' && getVerifiedPeerNode(incoming.request.socket)?.role === 'agent')
      return { proof: 'certificate' };
    const { browsers, clock } = this.#options;
    const nowMs = clock.now().unixMs;
    const tunnel = getTunnelCredentials(incoming.request.socket);
    // The ticket is not checked again, because the tunnel may outlive it.
    if (tunnel?.caller.proof === 'ticket') return tunnel.caller;
    const authorization = tunnel?.authorization ?? incoming.request.headers.authorization;
    if (authorization !== undefined) return this.#readHeader(authorization, incoming.remoteIp, nowMs);
    const pass = incoming.query.get('pass');
    if (pass !== null) return browsers?.pass(pass, nowMs);
    return browsers?.session(incoming.request, nowMs);
  }

  #readHeader(authorization: string, remoteIp: string, nowMs: number): ReturnType<TokenVerifier> {
    const presented = parseAuthorization(authorization);
    if (presented === undefined) return undefined;
    return presented.scheme === 'bearer'
      ? this.#readToken(presented.token, nowMs)
      : this.#checkPair(presented, remoteIp, nowMs);
  }

  #readToken(token: string, nowMs: number): ReturnType<TokenVerifier> {
    return verifyTokenWithAny(this.#options.tokens ?? [], token, nowMs);
  }

  /**
   * Verifies Basic credentials. The secret may be an access token of the named user, which is how frameworks log in.
   */
  #checkPair(
    presented: Extract<ParsedAuthorization, { scheme: 'basic' }>,
    remoteIp: string,
    nowMs: number,
  ): Caller | Rejection | undefined | Promise<Caller | Rejection | undefined> {
    const { principal, secret } = presented;
    const byToken = this.#readToken(secret, nowMs);
    const finish = (found: Caller | Rejection | undefined): Caller | Rejection | undefined => {
      if (found === undefined) return this.#checkSecret(presented, remoteIp, nowMs);
      return isRejection(found) || found.principal === principal ? found : undefined;
    };
    return byToken instanceof Promise ? byToken.then(finish) : finish(byToken);
  }

  #checkSecret(
    { principal, secret }: Extract<ParsedAuthorization, { scheme: 'basic' }>,
    remoteIp: string,
    nowMs: number,
  ): Caller | Rejection | undefined {
    const { credentials, loginRateLimiter } = this.#options;
    // Clients without a configured secret send an empty principal and secret.
    if (credentials === undefined || (principal === '' && secret === '')) return undefined;
    if (!loginRateLimiter.tryAttempt(principal, remoteIp, nowMs)) return TOO_MANY;
    if (!credentials.has(principal, secret)) return undefined;
    loginRateLimiter.recordSuccess(principal, remoteIp);
    return { proof: 'credentials', principal };
  }

  #refuse(
    headers: IncomingHttpHeaders,
    realm: AuthenticatedRealm,
    rejection: Rejection | undefined,
  ): AuthenticationFailure {
    if (rejection === TOO_MANY)
      return new AuthenticationFailure(TOO_MANY, { 'Retry-After': String(LOGIN_RETRY_AFTER_SECONDS) });
    if (rejection?.code === 'unavailable') return new AuthenticationFailure(rejection, {});
    const name = `mesos-${this.#options.daemon}-${NAMES[realm]}`;
    const bearer =
      rejection === undefined
        ? `Bearer realm="${name}"`
        : `Bearer realm="${name}", error="invalid_token", error_description="${quotable(rejection.message)}"`;
    const basic = `Basic realm="${name}"`;
    // A Basic challenge would open the browser's own login dialog over the web UI's form.
    const isScript =
      /^(cors|same-origin|websocket)$/.test(String(headers['sec-fetch-mode'])) ||
      // Browsers omit Sec-Fetch-Mode over plain HTTP.
      headers['mesoctl-key'] !== undefined ||
      headers.upgrade === 'websocket';
    const offersBothSchemes = rejection !== undefined || realm === 'executor';
    const challenges = isScript ? [bearer] : offersBothSchemes ? [basic, bearer] : [basic];
    return new AuthenticationFailure(UNAUTHORIZED_REJECTION, { 'WWW-Authenticate': challenges.join(', ') });
  }
}

/** Returns the result of the first verifier that recognizes the token's kind. */
export function verifyTokenWithAny(
  readers: readonly TokenVerifier[],
  token: string,
  nowMs: number,
  from = 0,
): ReturnType<TokenVerifier> {
  const found = readers[from]?.(token, nowMs);
  const tryNext = () => (from < readers.length ? verifyTokenWithAny(readers, token, nowMs, from + 1) : undefined);
  return found instanceof Promise ? found.then((result) => result ?? tryNext()) : (found ?? tryNext());
}

function quotable(text: string): string {
  return text.replaceAll('"', "'").replaceAll(/[^\x20-\x7e]|\\/g, '?');
}
