/**
 * One HTTP request over node:http, with what the Mesos APIs need and fetch does not give: a deadline for connecting, the
 * knowledge whether a failed request can have been seen by the server, and a response that stays open for ever.
 *
 * Invariants: every request ends, by an answer, by a failure or by its signal; a body that nobody reads is destroyed.
 */
import type { Agent, IncomingHttpHeaders, IncomingMessage } from 'node:http';
import type { Socket } from 'node:net';
import { MesoError, messageOf } from '../base/error.js';
import { timerDelay } from '../base/timer-delay.js';
import { type Address, formatAddress } from '../net/address.js';
import { dialHttp } from '../net/dial.js';
import { speaksNoTls } from '../net/trust.js';
import { type AccessTo, authorizationHeader } from './access.js';

export interface HttpRequest {
  readonly address: Address;
  readonly path: string;
  readonly headers: Readonly<Record<string, string>>;
  /** Default: POST where there is a body, else GET. */
  readonly method?: 'PUT' | 'DELETE' | undefined;
  readonly body?: Uint8Array | string | undefined;
  readonly connectTimeoutMs: number;
  /** From the end of the request to the head of the answer. */
  readonly responseTimeoutMs: number;
  readonly signal?: AbortSignal | undefined;
  /** If `signal` aborts with TIMEOUT after the server may have seen a change, the result is a ConnectionFailure: the outcome is unknown. */
  readonly isChange?: boolean | undefined;
  /** Connections to reuse; undefined: a connection of its own. */
  readonly agent?: Agent | undefined;
  readonly access?: AccessTo | undefined;
}

export interface HttpResponse {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  /** Must be read to its end or destroyed. */
  readonly body: IncomingMessage;
  readonly address: Address;
}

/** No answer came. Internal to the SDK, which turns it into a MesoError. */
export class ConnectionFailure extends Error {
  override readonly name = 'ConnectionFailure';

  constructor(
    readonly address: Address,
    /** For people: "refused", "no answer within 3000 ms". */
    readonly reason: string,
    /** False: the server cannot have seen the request, so repeating it is safe. */
    readonly maybeSeen: boolean,
    cause?: unknown,
  ) {
    super(`${formatAddress(address)}: ${reason}`, { cause });
  }
}

/** Somebody took the connection, and did not finish the handshake of TLS in time: a server that is busy, or hangs. */
export class LateHandshake extends ConnectionFailure {}

const REASON_OF_ERRNO: Readonly<Record<string, string>> = {
  ECONNREFUSED: 'refused',
  ECONNRESET: 'connection reset',
  EPIPE: 'connection closed',
  EHOSTUNREACH: 'host unreachable',
  ENETUNREACH: 'network unreachable',
  ENOTFOUND: 'no such host',
  EAI_AGAIN: 'the name cannot be resolved now',
  ETIMEDOUT: 'timeout',
};

/** For people. */
export function reasonOf(error: Error): string {
  if (speaksNoTls(error)) return 'it speaks no TLS';
  const { code } = error as NodeJS.ErrnoException;
  return (code === undefined ? undefined : REASON_OF_ERRNO[code]) ?? messageOf(error);
}

/**
 * Resolves with the head of the answer; rejects with a ConnectionFailure, or with the signal's reason. After a 401 the request is sent once more if
 * the access can replace the refused ticket.
 */
export async function sendRequest(options: HttpRequest): Promise<HttpResponse> {
  const { access, signal } = options;
  if (access?.refresh !== undefined) await orAborted(access.refresh(), signal);
  const presented = access?.authorization?.();
  const response = await send(options);
  if (response.status !== 401 || access?.renew === undefined) return response;
  const isRenewed = await orAborted(access.renew(presented), signal).catch((error: unknown) => {
    response.body.destroy();
    throw error;
  });
  if (!isRenewed) return response;
  response.body.resume();
  return send(options);
}

/** What others wait for as well goes on. */
function orAborted<T>(work: Promise<T>, signal: AbortSignal | undefined): Promise<T> {
  if (signal === undefined) return work;
  signal.throwIfAborted();
  return new Promise((resolve, reject) => {
    const onAbort = () => reject(signal.reason);
    signal.addEventListener('abort', onAbort, { once: true });
    work.then(resolve, reject).finally(() => signal.removeEventListener('abort', onAbort));
  });
}

function send(options: HttpRequest): Promise<HttpResponse> {
  const { access, address, body, signal } = options;
  return new Promise((resolve, reject) => {
    signal?.throwIfAborted();
    const call = dialHttp(address, {
      path: options.path,
      method: options.method ?? (body === undefined ? 'GET' : 'POST'),
      agent: options.agent,
      trust: access?.trust,
      headers: {
        ...options.headers,
        ...authorizationHeader(access),
        Host: formatAddress(address),
        ...(body === undefined ? {} : { 'Content-Length': Buffer.byteLength(body) }),
      },
    });
    const watch = new RequestWatch(options, (failure) => call.destroy(failure));
    const onAbort = () => call.destroy();
    signal?.addEventListener('abort', onAbort, { once: true });
    const settle = () => {
      watch.close();
      signal?.removeEventListener('abort', onAbort);
    };
    call.on('socket', (socket) => watch.onSocket(socket));
    call.once('finish', () => watch.onSent());
    call.once('response', (message) => {
      settle();
      resolve({ status: message.statusCode ?? 0, headers: message.headers, body: message, address });
    });
    call.on('error', (error) => {
      settle();
      reject(signal?.aborted === true ? watch.abortedBy(signal.reason) : watch.failureOf(error, call.reusedSocket));
    });
    call.end(body);
  });
}

/** The deadlines of one request and what is known about how far it came. */
class RequestWatch {
  readonly #options: HttpRequest;
  readonly #onExpired: (failure: ConnectionFailure) => void;
  #isConnected = false;
  #isShakingHands = false;
  #timer: NodeJS.Timeout | undefined;

  constructor(options: HttpRequest, onExpired: (failure: ConnectionFailure) => void) {
    this.#options = options;
    this.#onExpired = onExpired;
    // Covers the wait for a free connection and the look-up of the name as well.
    this.#arm(options.connectTimeoutMs + options.responseTimeoutMs, false);
  }

  onSocket(socket: Socket): void {
    if (!socket.connecting) {
      this.#isConnected = true;
      return;
    }
    this.#arm(this.#options.connectTimeoutMs, false);
    const isSecure = this.#options.access?.trust !== undefined;
    socket.once('connect', () => {
      this.#isShakingHands = isSecure;
    });
    // Before it is known who is there, nothing is sent.
    socket.once(isSecure ? 'secureConnect' : 'connect', () => {
      this.#isShakingHands = false;
      // Of a server that is not believed nothing was asked.
      if (socket.destroyed) return;
      this.#isConnected = true;
      this.#arm(this.#options.responseTimeoutMs, true);
    });
  }

  onSent(): void {
    if (this.#isConnected) this.#arm(this.#options.responseTimeoutMs, true);
  }

  close(): void {
    clearTimeout(this.#timer);
  }

  abortedBy(reason: unknown): unknown {
    const { address, isChange } = this.#options;
    const isLate = reason instanceof MesoError && reason.code === 'TIMEOUT';
    if (!isLate || isChange !== true || !this.#isConnected) return reason;
    return new ConnectionFailure(address, reason.message, true, reason);
  }

  failureOf(error: Error, wasReused: boolean): ConnectionFailure {
    if (error instanceof ConnectionFailure) return error;
    const { code } = error as NodeJS.ErrnoException;
    // A server may close an idle connection at the moment it is used again: then it has read nothing of the request.
    const wasIdle = wasReused && code === 'ECONNRESET';
    return new ConnectionFailure(this.#options.address, reasonOf(error), this.#isConnected && !wasIdle, error);
  }

  #arm(ms: number, maybeSeen: boolean): void {
    clearTimeout(this.#timer);
    this.#timer = setTimeout(() => {
      const Failure = this.#isShakingHands ? LateHandshake : ConnectionFailure;
      this.#onExpired(new Failure(this.#options.address, `no answer within ${ms} ms`, maybeSeen));
    }, timerDelay(ms));
  }
}

/** Reads a whole body; rejects with a ConnectionFailure when it is cut off, too large, or too slow. */
export async function readBody(
  { body, address }: HttpResponse,
  options: { readonly maxBytes: number; readonly timeoutMs: number },
): Promise<Buffer> {
  const fail = (reason: string) => body.destroy(new ConnectionFailure(address, reason, true));
  const timer = setTimeout(
    () => fail(`the answer did not end within ${options.timeoutMs} ms`),
    timerDelay(options.timeoutMs),
  );
  const chunks: Buffer[] = [];
  let size = 0;
  try {
    for await (const chunk of body as AsyncIterable<Buffer>) {
      size += chunk.length;
      if (size > options.maxBytes) fail(`the answer is larger than ${options.maxBytes} bytes`);
      else chunks.push(chunk);
    }
    return Buffer.concat(chunks);
  } catch (error) {
    throw error instanceof ConnectionFailure
      ? error
      : new ConnectionFailure(address, 'the answer was cut off', true, error);
  } finally {
    clearTimeout(timer);
  }
}
