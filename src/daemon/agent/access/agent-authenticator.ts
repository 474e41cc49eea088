/**
 * Who sends a request to an agent. Executors are known by their token, and on a secured agent also by the container that they call from: those that
 * were written for Mesos speak plain HTTP to the address that they are given, and know nothing of tokens. Other clients need TLS there,
 * unless the agent runs with --ssl-support-downgrade or --security optional.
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
  /** By what the request shows. */
  readonly requests: Pick<RequestAuthenticator, 'authenticate'>;
  /** Whether plain HTTP from clients other than executors is accepted. undefined: the agent has no TLS. */
  readonly plain: SecurePort['plain'] | undefined;
  /** The container alone does not count. */
  readonly demandsTokens: boolean;
  readonly callers: Pick<ExecutorCallers, 'accept' | 'find'>;
  /** Until then nobody knows the containers. */
  hasRecovered(): boolean;
}

/** Containers are those of one's own executor. */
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

/** Of tokens that this agent gave to executors. Comes after those who know other ones: whatever is a JWT, with a signature or without, is meant as one. */
export function executorTokenReader(key: Uint8Array): TokenReader {
  return async (token, nowMs) => {
    if (!/^eyJ[\w-]*\.[\w-]+\.[\w-]*$/.test(token)) return undefined;
    const claims = await readExecutorToken(token, { key, nowMs });
    return 'frameworkId' in claims ? { proof: 'executor', claims } : claims;
  };
}
