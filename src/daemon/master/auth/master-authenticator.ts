/**
 * The master's single entry point for authentication. HTTP requests and web UI sign-ins both use it, so they share one
 * rate limit on failed attempts.
 */
import type { Clock } from '../../../base/clock.js';
import { getErrorMessage, MesoError } from '../../../base/error.js';
import { isRejection, type Rejection, reject } from '../../../base/rejection.js';
import type { Logger } from '../../../base/system/logger.js';
import {
  AuthenticationFailure,
  type AuthenticationOutcome,
  type Authenticator,
} from '../../../http/auth/authenticator.js';
import { LOGIN_RETRY_AFTER_SECONDS, LoginRateLimiter } from '../../../http/auth/login-rate-limiter.js';
import type { Address } from '../../../net/address.js';
import type { KeyRing } from '../../../net/key-ring.js';
import { ANONYMOUS_CALLER, type Caller, SERVICES_PRINCIPAL } from '../../../security/caller.js';
import type { CramResponse } from '../../../security/tokens/cram-md5.js';
import { readCredentials, type StaticCredentialVerifier } from '../../auth/requests/credentials.js';
import {
  RequestAuthenticator,
  type TokenVerifier,
  verifyTokenWithAny,
} from '../../auth/requests/request-authenticator.js';
import type { AuthenticationConfig } from '../../config/authentication-flags.js';
import type { Accounts } from '../accounts/accounts.js';
import { AccountFreshness } from './account-freshness.js';
import { BrowserSessions } from './browser-sessions.js';
import { InsecureClientTracker } from './insecure-clients.js';
import { closeSessionAtLeader, openSessionAtLeader } from './leader-session.js';
import { chooseDriverAuthenticationMode, chooseRealmModes, type DriverAuthenticationMode } from './realm-modes.js';

export interface MasterAuthenticatorOptions {
  readonly config: AuthenticationConfig;
  readonly security: 'off' | 'optional' | 'required';
  readonly clock: Clock;
  readonly logger: Logger;
}

export interface SecuredClusterAuthDeps {
  readonly accounts: Accounts;
  readonly keys: KeyRing;
  /** Returns the leader's address, or undefined if this master leads or there is no leader. */
  leaderElsewhere(): Address | undefined;
}

export class MasterAuthenticator {
  readonly clock: Clock;
  readonly loginRateLimiter = new LoginRateLimiter();
  readonly freshness: AccountFreshness;
  readonly browsers = new BrowserSessions(() => this.#cluster?.accounts);
  /** Authenticates HTTP requests. Undefined if authentication is disabled in all realms. */
  readonly authenticator: Authenticator | undefined;
  /** Tracks unauthenticated and plaintext clients. Defined only under `--security optional`. */
  readonly openClients: InsecureClientTracker | undefined;
  readonly driverMode: DriverAuthenticationMode;
  readonly #credentials: StaticCredentialVerifier | undefined;
  readonly #requests: RequestAuthenticator | undefined;
  #cluster: SecuredClusterAuthDeps | undefined;
  readonly #tokens: TokenVerifier[] = [];

  /** Throws BAD_INPUT if the authentication flags or the credentials file are invalid. */
  constructor({ clock, config, logger, security }: MasterAuthenticatorOptions) {
    this.clock = clock;
    this.freshness = new AccountFreshness(clock);
    const modes = chooseRealmModes(config, security);
    this.driverMode = chooseDriverAuthenticationMode(config, security);
    const file = config.credentials === undefined ? undefined : readCredentials(config.credentials, '--credentials');
    if (file?.warning !== undefined) logger.warn({ path: config.credentials }, file.warning);
    this.#credentials = file?.credentials;
    if (security !== 'off' && file?.credentials.lists(SERVICES_PRINCIPAL) === true)
      throw new MesoError(
        'BAD_INPUT',
        `--credentials: the principal ${SERVICES_PRINCIPAL} is reserved for apps and jobs`,
        {
          suggestions: [`rename it in ${config.credentials}`],
        },
      );
    if (Object.values(modes).every((mode) => mode === 'ignored')) return;
    const authenticator = new RequestAuthenticator({
      daemon: 'master',
      clock,
      modeOf: (realm) => modes[realm],
      credentials: file?.credentials,
      loginRateLimiter: this.loginRateLimiter,
      tokens: this.#tokens,
      browsers: this.browsers,
    });
    this.#requests = authenticator;
    this.openClients = security === 'optional' ? new InsecureClientTracker(authenticator, clock) : undefined;
    this.authenticator = this.freshness.guard(this.openClients ?? authenticator);
  }

  get isOpen(): boolean {
    return this.authenticator === undefined;
  }

  /** Enables account and token authentication. Called once, when the keys have been loaded. */
  attachCluster(cluster: SecuredClusterAuthDeps, tokens: readonly TokenVerifier[]): void {
    this.#cluster = cluster;
    this.#tokens.push(...tokens);
  }

  /** Authenticates a request to the services port, using the extension API's realm. */
  async authenticateElsewhere(authorization: string | undefined, remoteIp: string): Promise<AuthenticationOutcome> {
    const outcome =
      (await this.#requests?.authenticateHeader(authorization, remoteIp, 'extension')) ?? ANONYMOUS_CALLER;
    const stale = outcome instanceof AuthenticationFailure ? undefined : this.freshness.check(outcome);
    return stale === undefined ? outcome : new AuthenticationFailure(stale, {});
  }

  async checkPassword(user: string, password: string): Promise<Caller | Rejection> {
    if (this.#credentials?.has(user, password) === true) return { proof: 'credentials', principal: user };
    return this.#ifFresh((await this.#cluster?.accounts.checkPassword(user, password)) ?? WRONG);
  }

  /** Verifies a legacy driver's CRAM-MD5 response against --credentials or a driver token. */
  checkCramResponse(answer: CramResponse, remoteIp: string): Caller | Rejection {
    const { principal } = answer;
    const nowMs = this.clock.now().unixMs;
    if (!this.loginRateLimiter.tryAttempt(principal, remoteIp, nowMs))
      return reject('too-many', `Too many failed authentication attempts: retry in ${LOGIN_RETRY_AFTER_SECONDS} s`);
    const found: Caller | Rejection =
      this.#credentials?.verifiesCramResponse(answer) === true
        ? { proof: 'credentials', principal }
        : (this.#cluster?.accounts.checkCramResponse(answer, nowMs) ?? NOT_LISTED);
    if (!isRejection(found) || found.code === 'unavailable') this.loginRateLimiter.recordSuccess(principal, remoteIp);
    return found;
  }

  /** Returns the current rights of a caller that `checkCramResponse` authenticated earlier, possibly on another master. */
  recognize({
    credential = '',
    principal = '',
    proof,
  }: Pick<Caller, 'credential' | 'principal' | 'proof'>): Caller | Rejection {
    if (proof === 'credentials')
      return this.#credentials?.lists(principal) === true ? { proof, principal } : NOT_LISTED;
    return this.#cluster?.accounts.recognize(credential, this.clock.now().unixMs) ?? NOT_LISTED;
  }

  async readToken(text: string, nowMs: number): Promise<Caller | Rejection> {
    const found = await verifyTokenWithAny(this.#tokens, text, nowMs);
    return this.#ifFresh(found ?? reject('unauthenticated', 'Malformed access token: expected mct_...'));
  }

  #ifFresh(found: Caller | Rejection): Caller | Rejection {
    return isRejection(found) ? found : (this.freshness.check(found) ?? found);
  }

  /** Closes a browser session. A follower forwards the request to the leader, which alone can write the registry. */
  async closeSession(secret: string): Promise<void> {
    this.browsers.local.close(secret);
    const { accounts, keys, leaderElsewhere } = this.#cluster ?? {};
    const leader = leaderElsewhere?.();
    if (leader !== undefined && keys !== undefined) await closeSessionAtLeader(leader, secret, keys);
    else await accounts?.closeSession(secret);
  }

  /** Opens a session for a caller with an account. A follower forwards the request to the leader. */
  async openSession(caller: Caller): ReturnType<Accounts['openSession']> {
    const { accounts, keys, leaderElsewhere } = this.#cluster ?? {};
    if (accounts === undefined || keys === undefined) return WRONG;
    const leader = leaderElsewhere?.();
    if (leader !== undefined) return openSessionAtLeader(leader, caller, { keys, nowMs: this.clock.now().unixMs });
    try {
      return await accounts.openSession(caller.principal ?? '', caller.credential);
    } catch (error) {
      return reject('unavailable', getErrorMessage(error));
    }
  }
}

const WRONG = reject('unauthenticated', 'Incorrect user name or password');
const NOT_LISTED = reject('unauthenticated', 'The principal and secret match no entry in --credentials');
