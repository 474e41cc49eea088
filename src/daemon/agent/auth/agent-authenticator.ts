/**
 * Authenticates requests to an agent. Executors are identified by their token, and on a secured agent also by the
 * container that they connect from, because executors written for Mesos use plain HTTP and send no token. Other clients
 * of a secured agent need TLS, unless it runs with --ssl-support-downgrade or --security optional.
 */
import type { Socket } from 'node:net';
import { reject } from '../../../base/rejection.js';
import type { AuthenticationOutcome, Authenticator, RequestCredentials } from '../../../http/auth/authenticator.js';
import { AuthenticationFailure } from '../../../http/auth/authenticator.js';
import { isEncrypted } from '../../../net/peer.js';
import type { TlsListenerConfig } from '../../../net/secure-port.js';
import { HTTPS_REQUIRED_MESSAGE } from '../../../net/trust.js';
import { verifyExecutorToken } from '../../../security/executor-tokens/executor-tokens.js';
import type {
  AuthenticatedRealm,
  RequestAuthenticator,
  TokenVerifier,
} from '../../auth/requests/request-authenticator.js';
import type { ExecutorSocketIdentifier } from './executor-callers.js';

export interface AgentAuthenticatorOptions {
  /** Authenticates the credentials that a request presents. */
  readonly requests: Pick<RequestAuthenticator, 'authenticate'>;
  /** Policy for plain HTTP from clients other than executors. Undefined if the agent has no TLS. */
  readonly plain: TlsListenerConfig['plain'] | undefined;
  /** If true, executors need a token; connecting from their container is not enough. */
  readonly requiresTokens: boolean;
  readonly callers: Pick<ExecutorSocketIdentifier, 'accept' | 'find'>;
  /** Whether recovery has finished. Containers are unknown before that. */
  hasRecovered(): boolean;
}

/** The realms that executors may call. They need `readwrite` to manage their own nested containers. */
const EXECUTOR_REALMS: ReadonlySet<AuthenticatedRealm> = new Set<AuthenticatedRealm>(['executor', 'readwrite']);

const TLS_REQUIRED = new AuthenticationFailure(reject('invalid', HTTPS_REQUIRED_MESSAGE), {});
const STILL_RECOVERING = new AuthenticationFailure(reject('unavailable', 'Agent has not finished recovery'), {});

export class AgentAuthenticator implements Authenticator {
  readonly #options: AgentAuthenticatorOptions;

  constructor(options: AgentAuthenticatorOptions) {
    this.#options = options;
  }

  onConnection(socket: Socket): void {
    if (this.#options.plain !== undefined) this.#options.callers.accept(socket);
  }

  authenticate(
    credentials: RequestCredentials,
    realm: AuthenticatedRealm,
  ): AuthenticationOutcome | Promise<AuthenticationOutcome> {
    const { plain, requests } = this.#options;
    if (plain === undefined || isEncrypted(credentials.request.socket))
      return requests.authenticate(credentials, realm);
    // Lets executors read /state over plain HTTP, which Toil's executor does at startup. This is safe because
    // authorization hides all frameworks and flags from an executor.
    if (realm === 'readonly' && credentials.request.url === '/state' && this.#options.hasRecovered())
      return plain === 'refused'
        ? this.#identifyByContainer(credentials, TLS_REQUIRED)
        : this.#acceptAnyClient(credentials, realm);
    if (plain === 'refused')
      return EXECUTOR_REALMS.has(realm) ? this.#acceptExecutor(credentials, realm) : TLS_REQUIRED;
    return EXECUTOR_REALMS.has(realm)
      ? this.#acceptAnyClient(credentials, realm)
      : requests.authenticate(credentials, realm);
  }

  async #acceptExecutor(credentials: RequestCredentials, realm: AuthenticatedRealm): Promise<AuthenticationOutcome> {
    const { requiresTokens, requests } = this.#options;
    const hasCredentials = credentials.request.headers.authorization !== undefined;
    const outcome = hasCredentials || requiresTokens ? await requests.authenticate(credentials, realm) : TLS_REQUIRED;
    if (!(outcome instanceof AuthenticationFailure) && outcome.proof === 'executor') return outcome;
    // The credentials of other clients are valid over TLS only.
    return this.#identifyByContainer(credentials, outcome instanceof AuthenticationFailure ? outcome : TLS_REQUIRED);
  }

  /**
   * Authenticates a request when any client may use plain HTTP. Executors can still be identified by their container.
   */
  async #acceptAnyClient(credentials: RequestCredentials, realm: AuthenticatedRealm): Promise<AuthenticationOutcome> {
    const outcome = await this.#options.requests.authenticate(credentials, realm);
    // The executor API rejects all principals, so try to identify such a caller by its container instead.
    const isRefused =
      outcome instanceof AuthenticationFailure || (realm === 'executor' && outcome.principal !== undefined);
    return isRefused ? this.#identifyByContainer(credentials, outcome) : outcome;
  }

  /**
   * Identifies an executor by the container it connects from. Resolves to `fallback` if there is no match or if tokens
   * are required.
   */
  async #identifyByContainer(
    { request }: RequestCredentials,
    fallback: AuthenticationOutcome,
  ): Promise<AuthenticationOutcome> {
    const { callers, requiresTokens, hasRecovered } = this.#options;
    if (requiresTokens) return fallback;
    if (!hasRecovered()) return STILL_RECOVERING;
    const claims = await callers.find(request.socket);
    return claims === undefined ? fallback : { proof: 'executor', claims };
  }
}

/**
 * Returns a reader for this agent's executor tokens. It must be the last reader, because it claims every JWT, signed or
 * not.
 */
export function createExecutorTokenVerifier(key: Uint8Array): TokenVerifier {
  return async (token, nowMs) => {
    if (!/^eyJ[\w-]*\.[\w-]+\.[\w-]*$/.test(token)) return undefined;
    const claims = await verifyExecutorToken(token, { key, nowMs });
    return 'frameworkId' in claims ? { proof: 'executor', claims } : claims;
  };
}
