/**
 * Sends one HTTP request with node:http. Unlike fetch, it has a connect timeout, reports whether a failed request may
 * have reached the server, and lets a response stay open indefinitely. If the client cannot connect to the server, a
 * master relays the request.
 *
 * Invariants: every request settles with a response, a failure or an abort. Unread bodies are destroyed.
 */
import type { Agent, ClientRequest, IncomingHttpHeaders, IncomingMessage } from 'node:http';
import type { Socket } from 'node:net';
import { getErrorMessage, MesoError } from '../base/error.js';
import { setIoTimeout } from '../base/system/io-timeout.js';
import { clampTimerDelay } from '../base/timer-delay.js';
import { type Address, formatAddress } from '../net/address.js';
import { startHttpRequest, whenConnected } from '../net/dial.js';
import { isPlaintextServerError } from '../net/trust.js';
import { RELAY_OUTCOME_HEADER, type RelayOutcome } from '../wire/relay-protocol.js';
import { agentAuthorizationOf, authorizationHeader, type NodeAccess } from './access.js';
import { isAmbiguous, type MasterRelay, type RelayGateway, toRelayedHead } from './master-relay.js';

export interface HttpRequest {
  readonly address: Address;
  readonly path: string;
  readonly headers: Readonly<Record<string, string>>;
  /** HTTP method. Defaults to POST if there is a body, otherwise GET. */
  readonly method?: 'PUT' | 'DELETE' | undefined;
  readonly body?: Uint8Array | string | undefined;
  /**
   * A streamed body, instead of `body`. It is read only after 100 Continue, so a rejected request can be repeated. The
   * request fails if no chunk is sent for `idleTimeoutMs`.
   */
  readonly upload?: { readonly chunks: AsyncIterable<Uint8Array>; readonly idleTimeoutMs: number } | undefined;
  /** Maximum time for the TCP connection, and again for the TLS handshake. */
  readonly connectTimeoutMs: number;
  /** Maximum time from the end of the request to the response headers. */
  readonly responseTimeoutMs: number;
  readonly signal?: AbortSignal | undefined;
  /**
   * Whether the request changes state. If so, and `signal` aborts with TIMEOUT after the server may have received it,
   * the request fails with a ConnectionFailure, because its outcome is unknown.
   */
  readonly isChange?: boolean | undefined;
  /** Connection pool. If undefined, the request gets its own connection. */
  readonly agent?: Agent | undefined;
  readonly access?: NodeAccess | undefined;
}

export interface HttpResponse {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  /** Response body. The caller must consume or destroy it. After status 101, the caller owns its `socket`. */
  readonly body: IncomingMessage;
  readonly address: Address;
}

/** A request got no response. Internal to the SDK, which converts it to a `MesoError`. */
export class ConnectionFailure extends Error {
  override readonly name = 'ConnectionFailure';

  constructor(
    readonly address: Address,
    /** Human-readable cause, such as "refused". */
    readonly reason: string,
    /** Whether the server may have received the request. If false, retrying is safe. */
    readonly maybeSeen: boolean,
    cause?: unknown,
  ) {
    super(`${formatAddress(address)}: ${reason}`, { cause });
  }
}

/** The connection was not established within the timeout. */
export class ConnectTimeout extends ConnectionFailure {}

/** The server accepted the connection but did not finish the TLS handshake in time, because it is busy or hung. */
export class TlsHandshakeTimeout extends ConnectTimeout {}

/** The master does not relay for this client, although the target may be running. */
class RelayRefusal extends ConnectionFailure {}

/** No daemon of the cluster advertises the address. */
class UnknownRelayTarget extends RelayRefusal {}

const REASON_OF_ERRNO: Readonly<Record<string, string>> = {
  ECONNREFUSED: 'refused',
  ECONNRESET: 'connection reset',
  EPIPE: 'connection closed',
  EHOSTUNREACH: 'host unreachable',
  ENETUNREACH: 'network unreachable',
  ENOTFOUND: 'no such host',
  EAI_AGAIN: 'temporary DNS resolution failure',
  ETIMEDOUT: 'timeout',
  // Node's HTTP parser reports this code if a response does not begin with "HTTP/".
  HPE_INVALID_CONSTANT: "not an HTTP server; it may be a master's Raft port",
};

/** Returns a short human-readable cause for a socket error. */
export function describeSocketError(error: Error): string {
  if (isPlaintextServerError(error)) return 'the server does not use TLS';
  const { code } = error as NodeJS.ErrnoException;
  return (code === undefined ? undefined : REASON_OF_ERRNO[code]) ?? getErrorMessage(error);
}

/**
 * Resolves when the response headers arrive. Rejects with a `ConnectionFailure` or the signal's reason. Retries once
 * after a 401 if `access` can renew the rejected ticket.
 */
export async function sendRequest(options: HttpRequest): Promise<HttpResponse> {
  const { access, signal } = options;
  if (access?.refresh !== undefined) await orAborted(access.refresh, signal);
  const presented = access?.authorization?.();
  const response = await sendByAnyRoute(options);
  const renew = access?.renew;
  if (response.status !== 401 || renew === undefined) return response;
  const isRenewed = await orAborted(() => renew(presented), signal).catch((error: unknown) => {
    response.body.destroy();
    throw error;
  });
  if (!isRenewed) return response;
  response.body.resume();
  return sendByAnyRoute(options);
}

/** Starts `work`, and waits for it until `signal` aborts. It is not cancelled, because other requests may share it. */
async function orAborted<T>(work: () => Promise<T>, signal: AbortSignal | undefined): Promise<T> {
  if (signal === undefined) return work();
  signal.throwIfAborted();
  return new Promise((resolve, reject) => {
    const onAbort = () => reject(signal.reason);
    signal.addEventListener('abort', onAbort, { once: true });
    work()
      .then(resolve, reject)
      .finally(() => signal.removeEventListener('abort', onAbort));
  });
}

async function sendByAnyRoute(options: HttpRequest): Promise<HttpResponse> {
  const { access, address } = options;
  const relay = access?.relay;
  if (relay === undefined) return send(options);
  const gateway = relay.gatewayFor(address);
  if (gateway === undefined) return send(options, { onConnected: () => relay.record(address, 'direct') });
  const direct = relay.gatewayInUse(address) === undefined ? await tryDirect(options, relay, gateway) : undefined;
  if (direct !== undefined) return direct;
  return sendThrough(gateway, options).catch((error: unknown) => {
    if (error instanceof ConnectionFailure) relay.forgetRelayed(address);
    throw error;
  });
}

/**
 * Races a direct connection against a probe of the relay. Returns the direct response, or undefined if the probe has won
 * and the request is still unsent.
 */
async function tryDirect(
  options: HttpRequest,
  relay: MasterRelay,
  gateway: RelayGateway,
): Promise<HttpResponse | undefined> {
  const { access, address, agent, connectTimeoutMs, signal } = options;
  const decided = new AbortController();
  const decide = () => decided.abort();
  let call: ClientRequest | undefined;
  let probe: Promise<Error | undefined> | undefined;
  /** Resolves with the error if the probe fails. */
  const startProbe = () => {
    const timeouts = { connectTimeoutMs, responseTimeoutMs: connectTimeoutMs };
    const request = { access, address, agent, path: '/health', headers: {}, signal: decided.signal, ...timeouts };
    probe ??= sendThrough(gateway, request, []).then(
      ({ body }) => {
        body.resume();
        if (decided.signal.aborted) return undefined;
        relay.record(address, 'relayed');
        call?.destroy();
        return undefined;
      },
      (error: Error) => error,
    );
    return probe;
  };
  signal?.throwIfAborted();
  const cancelTimer = setIoTimeout(relay.headStartMs, () => void startProbe());
  signal?.addEventListener('abort', decide, { once: true });
  try {
    if (isAmbiguous(address, gateway)) {
      const failure = await startProbe();
      signal?.throwIfAborted();
      if (failure === undefined) return undefined;
      if (!(failure instanceof RelayRefusal)) throw failure;
    }
    return await send(options, {
      onStarted: (started) => {
        call = started;
      },
      onConnected: () => {
        relay.record(address, 'direct');
        decide();
      },
    });
  } catch (error) {
    if (!(error instanceof ConnectionFailure) || decided.signal.aborted) throw error;
    const failure = await startProbe();
    signal?.throwIfAborted();
    if (failure === undefined) return undefined;
    if (!(failure instanceof RelayRefusal) || failure instanceof UnknownRelayTarget) throw error;
    const Failure = error.constructor as typeof ConnectionFailure;
    throw new Failure(address, `${error.reason}; ${failure.reason}`, false, error.cause);
  } finally {
    cancelTimer();
    signal?.removeEventListener('abort', decide);
    decide();
  }
}

/** Sends the request through a master. That master's own responses become failures, unless they have one of `statuses`. */
async function sendThrough(
  gateway: RelayGateway,
  options: HttpRequest,
  statuses: readonly number[] = [401, 429],
): Promise<HttpResponse> {
  const { access, address, signal } = options;
  const through = `the relay at ${formatAddress(gateway.address)}`;
  if (gateway.access.refresh !== undefined) await orAborted(gateway.access.refresh, signal);
  const response = await send({ ...options, ...toRelayedHead(options, gateway, agentAuthorizationOf(access)) }).catch(
    (error: unknown) => {
      if (!(error instanceof ConnectionFailure)) throw error;
      const Failure = error.constructor as typeof ConnectionFailure;
      throw new Failure(address, `${through}: ${error.reason}`, error.maybeSeen, error.cause);
    },
  );
  const { headers, status } = response;
  const outcome = headers[RELAY_OUTCOME_HEADER] as RelayOutcome | undefined;
  if (outcome === 'forwarded' || status === 101 || statuses.includes(status)) return { ...response, address };
  const text = await readBody(response, { maxBytes: 4096, timeoutMs: options.connectTimeoutMs }).catch(() => '');
  const reason = `${through}: ${outcome === undefined ? `HTTP status ${status}` : text.toString()}`;
  if (outcome === undefined && status === 404)
    throw new RelayRefusal(address, 'masters before 0.4.0 cannot relay to it', false);
  if (status === 404) throw new UnknownRelayTarget(address, reason, false);
  if (status === 401 || status === 403 || status === 429) throw new RelayRefusal(address, reason, false);
  // A response without an outcome is from a proxy in front of the master, which may have passed the request on.
  throw new ConnectionFailure(address, reason, outcome === undefined);
}

interface SendObserver {
  readonly onStarted?: (call: ClientRequest) => void;
  /** Called when the server is connected and verified, from which point it may receive the request. */
  readonly onConnected?: () => void;
}

function send(options: HttpRequest, { onConnected, onStarted }: SendObserver = {}): Promise<HttpResponse> {
  const { access, address, body, signal, upload } = options;
  return new Promise((resolve, reject) => {
    signal?.throwIfAborted();
    const call = startHttpRequest(address, {
      path: options.path,
      method: options.method ?? (body === undefined ? 'GET' : 'POST'),
      agent: options.agent,
      trust: access?.trust,
      headers: {
        ...options.headers,
        ...authorizationHeader(access),
        Host: formatAddress(address),
        ...(body === undefined ? {} : { 'Content-Length': Buffer.byteLength(body) }),
        ...(upload === undefined ? {} : { Expect: '100-continue' }),
      },
    });
    onStarted?.(call);
    const watch = new RequestTimeouts(options, (failure) => call.destroy(failure), onConnected);
    const onAbort = () => call.destroy();
    signal?.addEventListener('abort', onAbort, { once: true });
    const cleanUp = () => {
      watch.close();
      signal?.removeEventListener('abort', onAbort);
    };
    call.on('socket', (socket) => watch.onSocket(socket));
    call.once('finish', () => watch.onSent());
    const onResponse = (message: IncomingMessage) => {
      cleanUp();
      resolve({ status: message.statusCode ?? 0, headers: message.headers, body: message, address });
    };
    call.once('response', onResponse).once('upgrade', (message, socket, head) => {
      if (head.length > 0) socket.unshift(head);
      onResponse(message);
    });
    call.on('error', (error) => {
      cleanUp();
      reject(signal?.aborted === true ? watch.abortedBy(signal.reason) : watch.failureOf(error));
    });
    if (upload === undefined) call.end(body);
    else sendUpload(call, upload.chunks, watch);
  });
}

/** Streams the body with backpressure. After an early response, the request is closed without completing the body. */
function sendUpload(call: ClientRequest, chunks: AsyncIterable<Uint8Array>, watch: RequestTimeouts): void {
  let isAnswered = false;
  call.once('response', (message) => {
    isAnswered = true;
    message.once('close', () => call.destroy());
  });
  const pump = async () => {
    for await (const chunk of chunks) {
      if (isAnswered || call.destroyed) return;
      watch.onSending();
      await new Promise((resolve) => call.write(chunk, resolve));
    }
    if (!isAnswered) call.end();
  };
  call.once('continue', () => void pump().catch((error: Error) => call.destroy(error)));
}

/** Enforces the timeouts of one request and tracks whether it may have reached the server. */
class RequestTimeouts {
  readonly #options: HttpRequest;
  readonly #onExpired: (failure: ConnectionFailure) => void;
  readonly #onConnected: (() => void) | undefined;
  #isClosed = false;
  #isConnected = false;
  #isShakingHands = false;
  #cancelTimer: (() => void) | undefined;

  constructor(options: HttpRequest, onExpired: (failure: ConnectionFailure) => void, onConnected?: () => void) {
    this.#onConnected = onConnected;
    this.#options = options;
    this.#onExpired = onExpired;
    // This also covers waiting for a pooled connection and the DNS lookup.
    this.#arm(options.connectTimeoutMs + options.responseTimeoutMs, false);
  }

  onSocket(socket: Socket): void {
    const isNew = socket.connecting;
    if (isNew) {
      this.#arm(this.#options.connectTimeoutMs, false);
      socket.once('connect', () => {
        this.#isShakingHands = this.#options.access?.trust !== undefined;
        if (this.#isShakingHands) this.#arm(this.#options.connectTimeoutMs, false);
      });
    }
    whenConnected(socket, () => {
      this.#isShakingHands = false;
      this.#isConnected = true;
      this.#onConnected?.();
      if (isNew) this.onSending();
    });
  }

  onSending(): void {
    const { responseTimeoutMs, upload } = this.#options;
    this.#arm(upload?.idleTimeoutMs ?? responseTimeoutMs, true);
  }

  onSent(): void {
    if (this.#isConnected) this.#arm(this.#options.responseTimeoutMs, true);
  }

  close(): void {
    this.#isClosed = true;
    this.#cancelTimer?.();
  }

  abortedBy(reason: unknown): unknown {
    const { address, isChange } = this.#options;
    const isLate = reason instanceof MesoError && reason.code === 'TIMEOUT';
    if (!isLate || isChange !== true || !this.#isConnected) return reason;
    return new ConnectionFailure(address, reason.message, true, reason);
  }

  /** A reset proves nothing, even on a reused connection: it also follows a request that the server has applied. */
  failureOf(error: Error): ConnectionFailure {
    if (error instanceof ConnectionFailure) return error;
    return new ConnectionFailure(this.#options.address, describeSocketError(error), this.#isConnected, error);
  }

  #arm(ms: number, maybeSeen: boolean): void {
    this.#cancelTimer?.();
    if (this.#isClosed) return;
    this.#cancelTimer = setIoTimeout(ms, () => {
      const Unconnected = this.#isShakingHands ? TlsHandshakeTimeout : ConnectTimeout;
      const Failure = this.#isConnected ? ConnectionFailure : Unconnected;
      this.#onExpired(new Failure(this.#options.address, `no response within ${ms} ms`, maybeSeen));
    });
  }
}

/** Reads a whole response body. Rejects with a ConnectionFailure if it is truncated, is too large or times out. */
export async function readBody(
  { body, address }: HttpResponse,
  options: { readonly maxBytes: number; readonly timeoutMs: number },
): Promise<Buffer> {
  const fail = (reason: string) => body.destroy(new ConnectionFailure(address, reason, true));
  const timer = setTimeout(
    () => fail(`the response did not complete within ${options.timeoutMs} ms`),
    clampTimerDelay(options.timeoutMs),
  );
  const chunks: Buffer[] = [];
  let size = 0;
  try {
    for await (const chunk of body as AsyncIterable<Buffer>) {
      size += chunk.length;
      if (size > options.maxBytes) fail(`the response is larger than ${options.maxBytes} bytes`);
      else chunks.push(chunk);
    }
    return Buffer.concat(chunks);
  } catch (error) {
    throw error instanceof ConnectionFailure
      ? error
      : new ConnectionFailure(address, 'the response was truncated', true, error);
  } finally {
    clearTimeout(timer);
  }
}
