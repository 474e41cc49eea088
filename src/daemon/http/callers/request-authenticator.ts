/**
 * Authenticates a request by access token, ticket, --credentials secret, browser session (cookie plus key) or one-time
 * token. See docs/security.md.
 *
 * Invariants: a realm without authentication ignores all credentials, as in Mesos. A cookie alone never authenticates,
 * because browsers send it to every port of a host. No response or log line contains a secret.
 */
import type { IncomingHttpHeaders, IncomingMessage } from 'node:http';
import type { Clock } from '../../../base/clock.js';
import { isRejection, type Rejection, reject } from '../../../base/rejection.js';
import type { Realm } from '../../../http/access.js';
import { type Asking, type Authenticator, type Proven, Unproven } from '../../../http/authenticator.js';
import { type Guesses, WAIT_SECONDS } from '../../../http/guesses.js';
import { peerOf } from '../../../net/peer.js';
import { type Caller, NOBODY, type Proof } from '../../../security/caller.js';
import { parseAuthorization, type Shown } from './authorization.js';
import type { Credentials } from './credentials.js';
import { lentAt } from './tunnel-callers.js';

export type AskedRealm = Exclude<Realm, 'open'>;

/**
 * How a realm treats credentials:
 * - `demanded`: a request without valid credentials gets 401.
 * - `counted`: valid credentials identify the caller; any other request is anonymous.
 * - `ignored`: every request is anonymous.
 */
export type RealmMode = 'demanded' | 'counted' | 'ignored';

/** Verifies one kind of token. Returns undefined if the token is of another kind. */
export type TokenReader = (
  token: string,
  nowMs: number,
) => Caller | Rejection | undefined | Promise<Caller | Rejection | undefined>;

export interface RequestAuthenticatorOptions {
  readonly daemon: 'master' | 'agent';
  readonly clock: Clock;
  modeOf(realm: AskedRealm): RealmMode;
  readonly credentials?: Credentials | undefined;
  readonly guesses: Guesses;
  /** Token verifiers, tried in order. */
  readonly tokens?: readonly TokenReader[] | undefined;
  /** Authenticates web UI requests. */
  readonly browsers?: BrowserReader | undefined;
}

export interface BrowserReader {
  /** Verifies the request's session. Returns undefined if it has none. */
  session(request: Pick<IncomingMessage, 'headers'>, nowMs: number): Caller | Rejection | undefined;
  /** Redeems a one-time token from the URL, for requests that cannot carry headers. */
  pass(text: string, nowMs: number): Caller | undefined;
}

const NAMES: Readonly<Record<AskedRealm, string>> = {
  readonly: 'readonly',
  readwrite: 'readwrite',
  extension: 'readwrite',
  scheduler: 'scheduler',
  executor: 'executor',
  'resource-provider': 'resource-provider',
  agents: 'agents',
};

/** Authentication methods accepted for agents. Accounts are only for users and frameworks. */
const OF_AGENTS: ReadonlySet<Proof> = new Set<Proof>(['certificate', 'credentials']);

/** The message matches that of Mesos. */
export const UNAUTHORIZED = reject('unauthenticated', '401 Unauthorized.');
const TOO_MANY = reject('too-many', `Too many wrong secrets: wait ${WAIT_SECONDS} s`);

export class RequestAuthenticator implements Authenticator {
  readonly #options: RequestAuthenticatorOptions;

  constructor(options: RequestAuthenticatorOptions) {
    this.#options = options;
  }

  authenticate(asking: Asking, realm: AskedRealm): Proven | Promise<Proven> {
    return this.#decide(asking.request.headers, realm, () => this.#find(asking, realm));
  }

  /** Authenticates a request that another process received, by its Authorization header alone. */
  authenticateHeader(authorization: string | undefined, remoteIp: string, realm: AskedRealm): Proven | Promise<Proven> {
    const nowMs = this.#options.clock.now().unixMs;
    return this.#decide({}, realm, () =>
      authorization ? this.#readHeader(authorization, remoteIp, nowMs) : undefined,
    );
  }

  #decide(
    headers: IncomingHttpHeaders,
    realm: AskedRealm,
    find: () => ReturnType<TokenReader>,
  ): Proven | Promise<Proven> {
    const mode = this.#options.modeOf(realm);
    if (mode === 'ignored') return NOBODY;
    const found = find();
    const settle = (result: Caller | Rejection | undefined): Proven => {
      const wrong = isRejection(result) ? result : undefined;
      const caller = isRejection(result) ? undefined : result;
      if (caller !== undefined && (realm !== 'agents' || OF_AGENTS.has(caller.proof))) return caller;
      // A rate-limited client is rejected instead of continuing anonymously.
      if (mode === 'counted' && wrong !== TOO_MANY && wrong?.code !== 'unavailable') return NOBODY;
      return this.#refuse(headers, realm, wrong);
    };
    return found instanceof Promise ? found.then(settle) : settle(found);
  }

  #find(asking: Asking, realm: AskedRealm): Caller | Rejection | undefined | Promise<Caller | Rejection | undefined> {
    if (realm === 'agents' && peerOf(asking.request.socket)?.role === 'agent') return { proof: 'certificate' };
    const { browsers, clock } = this.#options;
    const nowMs = clock.now().unixMs;
    const lent = lentAt(asking.request.socket);
    // The ticket is not checked again, because the tunnel may outlive it.
    if (lent?.caller.proof === 'ticket') return lent.caller;
    const authorization = lent?.authorization ?? asking.request.headers.authorization;
    if (authorization !== undefined) return this.#readHeader(authorization, asking.remoteIp, nowMs);
    const pass = asking.query.get('pass');
    if (pass !== null) return browsers?.pass(pass, nowMs);
    return browsers?.session(asking.request, nowMs);
  }

  #readHeader(authorization: string, remoteIp: string, nowMs: number): ReturnType<TokenReader> {
    const shown = parseAuthorization(authorization);
    if (shown === undefined) return undefined;
    return shown.scheme === 'bearer' ? this.#readToken(shown.token, nowMs) : this.#checkPair(shown, remoteIp, nowMs);
  }

  #readToken(token: string, nowMs: number): ReturnType<TokenReader> {
    return readInTurn(this.#options.tokens ?? [], token, nowMs);
  }

  /**
   * Verifies Basic credentials. The secret may be an access token of the named user, which is how frameworks log in.
   */
  #checkPair(
    shown: Extract<Shown, { scheme: 'basic' }>,
    remoteIp: string,
    nowMs: number,
  ): Caller | Rejection | undefined | Promise<Caller | Rejection | undefined> {
    const { principal, secret } = shown;
    const byToken = this.#readToken(secret, nowMs);
    const settle = (found: Caller | Rejection | undefined): Caller | Rejection | undefined => {
      if (found === undefined) return this.#checkSecret(shown, remoteIp, nowMs);
      return isRejection(found) || found.principal === principal ? found : undefined;
    };
    return byToken instanceof Promise ? byToken.then(settle) : settle(byToken);
  }

  #checkSecret(
    { principal, secret }: Extract<Shown, { scheme: 'basic' }>,
    remoteIp: string,
    nowMs: number,
  ): Caller | Rejection | undefined {
    const { credentials, guesses } = this.#options;
    // Clients that were given no secret send an empty pair.
    if (credentials === undefined || (principal === '' && secret === '')) return undefined;
    if (!guesses.admits(principal, remoteIp, nowMs)) return TOO_MANY;
    if (!credentials.has(principal, secret)) return undefined;
    guesses.forgive(principal, remoteIp);
    return { proof: 'credentials', principal };
  }

  #refuse(headers: IncomingHttpHeaders, realm: AskedRealm, wrong: Rejection | undefined): Unproven {
    if (wrong === TOO_MANY) return new Unproven(TOO_MANY, { 'Retry-After': String(WAIT_SECONDS) });
    if (wrong?.code === 'unavailable') return new Unproven(wrong, {});
    const name = `mesos-${this.#options.daemon}-${NAMES[realm]}`;
    const bearer =
      wrong === undefined
        ? `Bearer realm="${name}"`
        : `Bearer realm="${name}", error="invalid_token", error_description="${quotable(wrong.message)}"`;
    const basic = `Basic realm="${name}"`;
    // A Basic challenge would open the browser's own login dialog over the web UI's form.
    const isScript =
      /^(cors|same-origin|websocket)$/.test(String(headers['sec-fetch-mode'])) ||
      // Browsers omit Sec-Fetch-Mode over plain HTTP.
      headers['mesoctl-key'] !== undefined ||
      headers.upgrade === 'websocket';
    const takesBoth = wrong !== undefined || realm === 'executor';
    const challenges = isScript ? [bearer] : takesBoth ? [basic, bearer] : [basic];
    return new Unproven(UNAUTHORIZED, { 'WWW-Authenticate': challenges.join(', ') });
  }
}

/** Returns the result of the first verifier that recognizes the token's kind. */
export function readInTurn(
  readers: readonly TokenReader[],
  token: string,
  nowMs: number,
  from = 0,
): ReturnType<TokenReader> {
  const found = readers[from]?.(token, nowMs);
  const goOn = () => (from < readers.length ? readInTurn(readers, token, nowMs, from + 1) : undefined);
  return found instanceof Promise ? found.then((result) => result ?? goOn()) : (found ?? goOn());
}

function quotable(text: string): string {
  return text.replaceAll('"', "'").replaceAll(/[^\x20-\x7e]|\\/g, '?');
}
