/**
 * Authenticates requests to an agent. Executors are identified by their token, and on a secured agent also by the
 * container that they connect from, because executors written for Mesos use plain HTTP and send no token. Other clients
 * of a secured agent need TLS, unless it runs with --ssl-support-downgrade or --security optional.
 */
import type { Socket } from 'node:net';
import { reject } from '../../../base/rejection.js';
import type { Asking, Authenticator, Proven } from '../../../http/authenticator.js';
import { Unproven } from '../../../http/authenticator.js';
import { isEncrypted } from '../../../net/peer.js';
import type { SecurePort } from '../../../net/secure-port.js';
import { PLAIN_REFUSAL } from '../../../net/trust.js';
import { readExecutorToken } from '../../../security/executor-tokens/executor-tokens.js';
import type { AskedRealm, RequestAuthenticator, TokenReader } from '../../http/callers/request-authenticator.js';
import type { ExecutorCallers } from './executor-callers.js';

export interface AgentAuthenticatorOptions {
  /** Authenticates the credentials that a request presents. */
  readonly requests: Pick<RequestAuthenticator, 'authenticate'>;
  /** Whether plain HTTP from clients other than executors is accepted. undefined: the agent has no TLS. */
  readonly plain: SecurePort['plain'] | undefined;
  /** If true, executors need a token; connecting from their container is not enough. */
  readonly demandsTokens: boolean;
  readonly callers: Pick<ExecutorCallers, 'accept' | 'find'>;
  /** Whether recovery has finished. Containers are unknown before that. */
  hasRecovered(): boolean;
}

/** The realms that executors may call. They need `readwrite` to manage their own nested containers. */
const OF_EXECUTORS: ReadonlySet<AskedRealm> = new Set<AskedRealm>(['executor', 'readwrite']);

const SPEAKS_TLS = new Unproven(reject('invalid', PLAIN_REFUSAL), {});
const RECOVERS = new Unproven(reject('unavailable', 'Agent has not finished recovery'), {});

export class AgentAuthenticator implements Authenticator {
  readonly #options: AgentAuthenticatorOptions;

  constructor(options: AgentAuthenticatorOptions) {
    this.#options = options;
  }

  onConnection(socket: Socket): void {
    if (this.#options.plain !== undefined) this.#options.callers.accept(socket);
  }

  authenticate(asking: Asking, realm: AskedRealm): Proven | Promise<Proven> {
    const { plain, requests } = this.#options;
    if (plain === undefined || isEncrypted(asking.request.socket)) return requests.authenticate(asking, realm);
    if (plain === 'refused') return OF_EXECUTORS.has(realm) ? this.#acceptExecutor(asking, realm) : SPEAKS_TLS;
    return OF_EXECUTORS.has(realm) ? this.#acceptAnyClient(asking, realm) : requests.authenticate(asking, realm);
  }

  async #acceptExecutor(asking: Asking, realm: AskedRealm): Promise<Proven> {
    const { demandsTokens, requests } = this.#options;
    const isShown = asking.request.headers.authorization !== undefined;
    const proven = isShown || demandsTokens ? await requests.authenticate(asking, realm) : SPEAKS_TLS;
    if (!(proven instanceof Unproven) && proven.proof === 'executor') return proven;
    // The credentials of other clients are valid over TLS only.
    return this.#identifyByContainer(asking, proven instanceof Unproven ? proven : SPEAKS_TLS);
  }

  /** Accepting plain HTTP from other clients takes nothing away from executors. */
  async #acceptAnyClient(asking: Asking, realm: AskedRealm): Promise<Proven> {
    const proven = await this.#options.requests.authenticate(asking, realm);
    // The executor API refuses every principal, so a caller with one may still be accepted for its container.
    const isRefused = proven instanceof Unproven || (realm === 'executor' && proven.principal !== undefined);
    return isRefused ? this.#identifyByContainer(asking, proven) : proven;
  }

  /** Resolves to `fallback` if the connection is not from an executor's container, or if executors need tokens. */
  async #identifyByContainer({ request }: Asking, fallback: Proven): Promise<Proven> {
    const { callers, demandsTokens, hasRecovered } = this.#options;
    if (demandsTokens) return fallback;
    if (!hasRecovered()) return RECOVERS;
    const claims = await callers.find(request.socket);
    return claims === undefined ? fallback : { proof: 'executor', claims };
  }
}

/**
 * Returns a reader for this agent's executor tokens. It must be the last reader, because it claims every JWT, signed or
 * not.
 */
export function executorTokenReader(key: Uint8Array): TokenReader {
  return async (token, nowMs) => {
    if (!/^eyJ[\w-]*\.[\w-]+\.[\w-]*$/.test(token)) return undefined;
    const claims = await readExecutorToken(token, { key, nowMs });
    return 'frameworkId' in claims ? { proof: 'executor', claims } : claims;
  };
}
