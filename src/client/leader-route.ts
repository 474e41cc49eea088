/**
 * Finds the leader among the configured masters and sends requests to it. Follows 307 redirects (Location
 * `//host:port/path`), retries on 503 (no leader yet) and skips unreachable masters. See
 * src/wire/proto/DESIGN.md#redirects.
 *
 * Invariants:
 * - A request that a master may have received is retried only if `isRepeatable`.
 * - Every attempt has a timeout. Unreachable masters fail within a short fixed time, so a wrong address is noticed
 *   quickly.
 * - A master that could not be connected in time gets more time on the next attempt.
 * - One reset connection does not make an address unreachable, because a load balancer may pick another master next.
 */

import { nextBackoffMs } from '../base/backoff.js';
import { MesoError } from '../base/error.js';
import { isRejection } from '../base/rejection.js';
import { systemClock } from '../base/system/clock.js';
import { pause } from '../base/system/pause.js';
import { sh } from '../base/text/shell-word.js';
import { type Address, formatAddress, parseRedirectLocation } from '../net/address.js';
import { UntrustedServer } from '../net/trust.js';
import { CLIENT_PORT_HEADER } from '../wire/relay-protocol.js';
import { type Access, accessForRole, type NodeAccess } from './access.js';
import {
  ConnectionFailure,
  ConnectTimeout,
  type HttpRequest,
  type HttpResponse,
  sendRequest,
  TlsHandshakeTimeout,
} from './http-request.js';
import { connectionFailureToError } from './response-error.js';

export interface LeaderRouteOptions {
  readonly masters: readonly Address[];
  /** Total connect timeout for one round, divided among the masters. Defaults to 1500. */
  readonly unreachableTimeoutMs?: number | undefined;
  /** How long to wait for reachable masters to elect a leader. Defaults to 10 s. */
  readonly leaderTimeoutMs?: number | undefined;
  /** Credentials for a cluster that requires authentication. They are also sent to redirect targets. */
  readonly access?: Access | undefined;
}

export type RoutedRequest = Omit<HttpRequest, 'access' | 'address' | 'connectTimeoutMs'> & {
  /** Name of the call, for error messages. */
  readonly what: string;
  readonly isRepeatable: boolean;
  /** Returns a 503 to the caller instead of retrying, for endpoints where it can mean more than "no leader". */
  readonly takesUnavailable?: boolean | undefined;
};

const DEFAULT_UNREACHABLE_TIMEOUT_MS = 1_500;
const DEFAULT_LEADER_TIMEOUT_MS = 10_000;
const LEADER_POLL_MS = 250;
/** Minimum connect timeout for a master after an attempt has timed out. It covers 600 ms of delay each way. */
const SLOW_CONNECT_MS = 1_500;
const MAX_HANDSHAKE_MS = 8_000;
/** How long to keep retrying with longer connect timeouts while no master has responded. */
const MAX_SLOW_ROUNDS_MS = 4_000;
/** Further rounds after a reset. A round-robin load balancer thereby gets past two failed masters. */
const MAX_RESET_RETRIES = 2;
/** A master that leaves a request unanswered for this long is tried last by other requests. */
const OVERDUE_MS = 400;
/** Limit on consecutive redirects. Each names the leader, so a longer chain means that the masters disagree. */
const MAX_HOPS = 3;

/** Why one master did not accept the request. */
interface FailedAttempt {
  readonly address: Address;
  readonly reason: string;
  readonly isAlive: boolean;
  /** True if the master may only be slow, and its next attempt has a longer timeout. */
  readonly getsMoreTime?: boolean | undefined;
  /** True if the server accepted the connection and closed it without a response. */
  readonly wasReset?: boolean | undefined;
  /** Set if the server's certificate failed verification. */
  readonly untrustedServer?: UntrustedServer | undefined;
}

export class LeaderRoute {
  readonly #masters: readonly Address[];
  readonly #connectTimeoutMs: number;
  readonly #leaderTimeoutMs: number;
  readonly #access: NodeAccess | undefined;
  /**
   * Increased connect timeouts, by master address, for slow links and for masters busy with TLS handshakes after an
   * election, where timing out and reconnecting adds load. Once a leader responds, the other masters' entries are
   * dropped.
   */
  readonly #longerConnectMs = new Map<string, number>();
  readonly #inFlight = new Set<{ readonly name: string; readonly sentMs: number }>();
  #leader: Address | undefined;
  #suspected: Address | undefined;

  constructor(options: LeaderRouteOptions) {
    this.#masters = options.masters;
    const total = options.unreachableTimeoutMs ?? DEFAULT_UNREACHABLE_TIMEOUT_MS;
    this.#connectTimeoutMs = Math.max(100, Math.floor(total / Math.max(1, options.masters.length)));
    this.#leaderTimeoutMs = options.leaderTimeoutMs ?? DEFAULT_LEADER_TIMEOUT_MS;
    this.#access = accessForRole('master', options.access);
  }

  /** The credentials and TLS settings used for masters. */
  get access(): NodeAccess | undefined {
    return this.#access;
  }

  /** The master that accepted the last request. */
  get leader(): Address | undefined {
    return this.#leader;
  }

  /** Marks the cached leader as unresponsive, so that the next request tries the other masters first. */
  doubtLeader(): void {
    this.#suspected = this.#leader;
  }

  /**
   * Resolves with the leader's response. The status is never 307, and is 503 only with `takesUnavailable`. Rejects with
   * NO_MASTER, NO_LEADER, CONNECTION_LOST, OUTCOME_UNKNOWN or the signal's reason.
   */
  async send(request: RoutedRequest): Promise<HttpResponse> {
    const startedMs = systemClock.now().monotonicMs;
    for (let resets = 0; ;) {
      const failures: FailedAttempt[] = [];
      const response = await this.#round(request, failures);
      if (response !== undefined) return response;
      const waitedMs = systemClock.now().monotonicMs - startedMs;
      if (!failures.some(({ isAlive }) => isAlive)) {
        if (waitedMs < MAX_SLOW_ROUNDS_MS && failures.some(({ getsMoreTime }) => getsMoreTime)) continue;
        if (failures.some(({ wasReset }) => wasReset) && ++resets <= MAX_RESET_RETRIES) continue;
        throw noMaster(failures);
      }
      if (waitedMs + LEADER_POLL_MS > this.#leaderTimeoutMs) throw noLeader(failures, waitedMs);
      await pause(LEADER_POLL_MS, request.signal);
      request.signal?.throwIfAborted();
    }
  }

  #order(): readonly Address[] {
    const known = this.#leader;
    if (known === undefined) {
      const limitMs = systemClock.now().monotonicMs - OVERDUE_MS;
      const overdue = new Set([...this.#inFlight].flatMap(({ name, sentMs }) => (sentMs <= limitMs ? name : [])));
      const rank = (address: Address) => Number(overdue.has(formatAddress(address)));
      return this.#masters.toSorted((a, b) => rank(a) - rank(b));
    }
    if (known !== this.#suspected) return [known, ...this.#masters];
    const name = formatAddress(known);
    return [...this.#masters.filter((address) => formatAddress(address) !== name), known];
  }

  /** Tries the last known leader, then each master once. */
  async #round(request: RoutedRequest, failures: FailedAttempt[]): Promise<HttpResponse | undefined> {
    const attempted = new Set<string>();
    const order = this.#order();
    this.#leader = undefined;
    this.#suspected = undefined;
    for (const first of order) {
      let address: Address | undefined = first;
      for (let hop = 0; address !== undefined && hop <= MAX_HOPS; hop++) {
        const name = formatAddress(address);
        if (attempted.has(name)) break;
        attempted.add(name);
        const answer = await this.#tryMaster(address, request, failures);
        if (answer !== undefined && 'status' in answer) {
          this.#leader = address;
          const wasSlow = this.#longerConnectMs.has(name) && this.#connectTimeoutMs < SLOW_CONNECT_MS;
          this.#longerConnectMs.clear();
          if (wasSlow) this.#longerConnectMs.set(name, SLOW_CONNECT_MS);
          return answer;
        }
        address = answer;
      }
    }
    return undefined;
  }

  /**
   * Tries one master. Returns its response, a redirect target, or undefined after recording the failure in `failures`.
   */
  async #tryMaster(
    address: Address,
    request: RoutedRequest,
    failures: FailedAttempt[],
  ): Promise<HttpResponse | Address | undefined> {
    const name = formatAddress(address);
    const connectTimeoutMs = this.#longerConnectMs.get(name) ?? this.#connectTimeoutMs;
    const attempt = { name, sentMs: systemClock.now().monotonicMs };
    this.#inFlight.add(attempt);
    let response: HttpResponse;
    try {
      // Callers that handle a 503 also determine the outcome of their change themselves.
      const isChange = !request.isRepeatable && request.takesUnavailable !== true;
      response = await sendRequest({ ...request, access: this.#access, address, connectTimeoutMs, isChange });
    } catch (error) {
      if (!(error instanceof ConnectionFailure)) throw error;
      const longerMs = error instanceof TlsHandshakeTimeout ? nextBackoffMs(connectTimeoutMs, MAX_HANDSHAKE_MS) : 0;
      const nextMs = Math.max(longerMs, SLOW_CONNECT_MS);
      const getsMoreTime = error instanceof ConnectTimeout && nextMs > connectTimeoutMs;
      if (getsMoreTime) this.#longerConnectMs.set(name, nextMs);
      if (error.maybeSeen && !request.isRepeatable) throw connectionFailureToError(error, request.what, false);
      const untrustedServer = error.cause instanceof UntrustedServer ? error.cause : undefined;
      const code = (error.cause as NodeJS.ErrnoException | undefined)?.code;
      const wasReset = code === 'ECONNRESET' || code === 'EPIPE';
      failures.push({ address, reason: error.reason, isAlive: false, getsMoreTime, untrustedServer, wasReset });
      return undefined;
    } finally {
      this.#inFlight.delete(attempt);
    }
    this.#noteGateway(response);
    const isUnavailable = response.status === 503 && request.takesUnavailable !== true;
    if (response.status !== 307 && !isUnavailable) return response;
    response.body.resume();
    if (isUnavailable) {
      failures.push({ address, reason: 'has no leader', isAlive: true });
      return undefined;
    }
    const next = parseRedirectLocation(response.headers.location ?? '');
    failures.push({
      address,
      reason: isRejection(next) ? 'sent an invalid redirect' : `redirects to ${formatAddress(next)}`,
      isAlive: true,
    });
    return isRejection(next) ? undefined : next;
  }

  /** Makes a configured master that has responded directly the one that relays to the cluster's other addresses. */
  #noteGateway({ address, body, headers, status }: HttpResponse): void {
    const access = this.#access;
    const name = formatAddress(address);
    if (access?.relay === undefined || status === 503 || access.relay.gatewayInUse(address) !== undefined) return;
    if (!this.#masters.some((master) => formatAddress(master) === name)) return;
    const [seenPort, ownPort] = [headers[CLIENT_PORT_HEADER], body.socket?.localPort];
    const isUnverifiedTunnel =
      seenPort === undefined || ownPort === undefined
        ? access.relay.gateway?.isUnverifiedTunnel
        : access.trust === undefined && Number(seenPort) !== ownPort;
    access.relay.gateway = { address, access, masters: this.#masters, isUnverifiedTunnel };
  }
}

/** Sends a request to an address at which the leader has just responded. A load balancer there may pick a follower. */
export async function sendFollowingRedirect(request: HttpRequest): Promise<HttpResponse> {
  const response = await sendRequest(request);
  // Without a relay, the caller's own retry is more likely to succeed than the leader's private address.
  if (response.status !== 307 || request.access?.relay === undefined) return response;
  const address = parseRedirectLocation(response.headers.location ?? '');
  if (isRejection(address)) return response;
  response.body.resume();
  return sendRequest({ ...request, address });
}

function describe(failures: readonly FailedAttempt[]): string {
  return failures.map(({ address, reason }) => `${formatAddress(address)} (${reason})`).join(', ');
}

function noMaster(failures: readonly FailedAttempt[]): MesoError {
  for (const { address, untrustedServer } of failures)
    if (untrustedServer !== undefined) return untrusted(address, untrustedServer);
  return new MesoError('NO_MASTER', `cannot reach any master. Tried ${describe(failures)}.`, {
    details: { tried: failures.map(({ address, reason }) => ({ address: formatAddress(address), reason })) },
    suggestions: ['mesoctl master start', '--master HOST:PORT[,HOST:PORT...] (MESOCTL_MASTER)'],
  });
}

function untrusted(address: Address, { authority, fault, message }: UntrustedServer): MesoError {
  const name = formatAddress(address);
  const fingerprint = authority === undefined ? '' : ` (SHA-256 ${authority})`;
  return new MesoError('TLS_UNKNOWN_CA', `${name} is not trusted: ${message}${fingerprint}`, {
    details: { address: name, authority },
    suggestions: [
      fault === 'clock' ? "compare the output of 'date' on the master and on this machine" : sh`mesoctl login ${name}`,
    ],
  });
}

function noLeader(failures: readonly FailedAttempt[], waitedMs: number): MesoError {
  const seconds = (waitedMs / 1000).toFixed(1);
  return new MesoError('NO_LEADER', `no leader found after waiting ${seconds}s: ${describe(failures)}.`, {
    details: { tried: failures.map(({ address, reason }) => ({ address: formatAddress(address), reason })), waitedMs },
    suggestions: [
      'mesoctl master list',
      'check that a quorum (majority) of the masters is running and connected; tasks keep running without a leader',
    ],
  });
}
