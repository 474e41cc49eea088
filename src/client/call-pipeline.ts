/**
 * Sends calls to one master over one connection with HTTP pipelining (RFC 9112, section 9.3.2). Calls are sent in order
 * without waiting for responses; otherwise a framework with thousands of offers would pay a round trip for each. All
 * calls of one event-loop tick are sent in one write.
 *
 * Invariants:
 * - Every call settles, with a response or a `ConnectionFailure`.
 * - A call that the server may have processed is never resent. Unsent calls go out on the next connection.
 * - A call's response timeout starts once it has been sent and the previous response has arrived.
 */
import type { Socket } from 'node:net';
import { clampTimerDelay } from '../base/timer-delay.js';
import { type Address, formatAddress } from '../net/address.js';
import { dial, isIdleTooLong } from '../net/dial.js';
import type { NodeAccess } from './access.js';
import { ConnectionFailure, describeSocketError } from './http-request.js';
import { type RelayGateway, toRelayedHead } from './master-relay.js';
import { HttpResponseReader, type ParsedResponse } from './response-reader.js';

export interface CallPipelineOptions {
  readonly access?: NodeAccess | undefined;
  readonly address: Address;
  /** The leader's advertised address. If `address` redirects there, it is a load balancer that has picked a follower. */
  readonly advertised?: Address | undefined;
  readonly connectTimeoutMs: number;
  readonly responseTimeoutMs: number;
  /** Called when the pipeline has closed and no call is pending. */
  readonly onClosed: () => void;
  /** Called when the master has not responded to a call within `responseTimeoutMs`. */
  readonly onSilent?: (() => void) | undefined;
}

export interface PipelinedCall {
  readonly path: string;
  /** Pass the same object for consecutive calls so that the headers are serialized only once. */
  readonly headers: Readonly<Record<string, string>>;
  readonly body: Uint8Array | string;
}

export interface PipelinedResponse {
  readonly status: number;
  readonly address: Address;
  readonly text: string;
}

interface Pending {
  readonly call: PipelinedCall;
  readonly body: Uint8Array;
  readonly resolve: (response: PipelinedResponse) => void;
  readonly reject: (error: unknown) => void;
}

/** A serialized request head, up to the value of Content-Length. */
interface Head extends Pick<PipelinedCall, 'headers' | 'path'> {
  readonly authorization: string | undefined;
  readonly bytes: Buffer;
}

/** Maximum number of calls in flight. Further calls would only queue in the master. */
const MAX_IN_FLIGHT = 1_000;
/** Soft size limit of one write. Calls that are not yet written are known not to have reached the server. */
const WRITE_BYTES = 256 * 1024;

export class CallPipeline {
  readonly #options: CallPipelineOptions;
  #socket: Socket | undefined;
  #isConnected = false;
  /** When the connection last became idle, in Unix milliseconds. Undefined while it is in use. */
  #idleSinceMs: number | undefined;
  /** True if the server accepted the connection but a response timed out. */
  #isSilent = false;
  #waiting: Pending[] = [];
  #sent: Pending[] = [];
  #head: Head | undefined;
  #isFlushDue = false;
  #target: Address;
  /** The master that relays the calls. Undefined means a direct connection. */
  #gateway: RelayGateway | undefined;
  #timer: NodeJS.Timeout | undefined;
  #armedMs = 0;
  #isClosing = false;

  constructor(options: CallPipelineOptions) {
    this.#options = options;
    this.#target = options.address;
    this.#gateway = options.access?.relay?.gatewayInUse(options.address);
  }

  /** When the current wait for a connection or response began, by `performance.now()`. Undefined while idle. */
  get waitingSinceMs(): number | undefined {
    return this.#timer === undefined ? undefined : this.#armedMs;
  }

  send(call: PipelinedCall): Promise<PipelinedResponse> {
    if (this.#isClosing)
      return Promise.reject(new ConnectionFailure(this.#options.address, 'connection closed', false));
    return new Promise((resolve, reject) => {
      const body = typeof call.body === 'string' ? Buffer.from(call.body) : call.body;
      this.#waiting.push({ call, body, resolve, reject });
      if (this.#isFlushDue) return;
      this.#isFlushDue = true;
      process.nextTick(() => {
        this.#isFlushDue = false;
        this.#flush();
      });
    });
  }

  /** Closes the connection once all pending calls have settled. */
  end(): void {
    this.#isClosing = true;
    this.#finishIfDone();
  }

  /** Closes the connection and rejects all pending calls with `reason`. */
  destroy(reason: unknown): void {
    const calls = [...this.#sent.splice(0), ...this.#waiting.splice(0)];
    for (const { reject } of calls) reject(reason);
    this.end();
  }

  #finishIfDone(): void {
    if (!this.#isClosing || this.#sent.length + this.#waiting.length > 0) return;
    this.#disarm();
    this.#socket?.destroy();
    this.#socket = undefined;
    this.#options.onClosed();
  }

  /* ------------------------------------------------------------ the connection */

  #flush(): void {
    if (this.#waiting.length === 0) return;
    if (this.#socket === undefined || isIdleTooLong(this.#idleSinceMs)) {
      this.#socket?.destroy();
      this.#connect();
      return;
    }
    const socket = this.#socket;
    while (this.#isConnected && socket.writable && !socket.writableNeedDrain) {
      const wasIdle = this.#sent.length === 0;
      const bytes = this.#takeWaiting();
      if (bytes === undefined) return;
      socket.write(bytes);
      if (!wasIdle) continue;
      this.#idleSinceMs = undefined;
      socket.ref();
      this.#arm(this.#options.responseTimeoutMs, 'response');
    }
  }

  /** Serializes the next batch of queued calls and marks them as sent. */
  #takeWaiting(): Buffer | undefined {
    const parts: Uint8Array[] = [];
    let [taken, size] = [0, 0];
    for (const pending of this.#waiting) {
      if (this.#sent.length >= MAX_IN_FLIGHT || size >= WRITE_BYTES) break;
      const { body, call } = pending;
      const head = this.#headOf(call);
      const length = endOfHead(body.length);
      parts.push(head, length, body);
      size += head.length + length.length + body.length;
      this.#sent.push(pending);
      taken += 1;
    }
    this.#waiting.splice(0, taken);
    return taken === 0 ? undefined : Buffer.concat(parts, size);
  }

  #headOf({ headers, path }: PipelinedCall): Buffer {
    const authorization = this.#options.access?.authorization?.();
    const last = this.#head;
    if (last?.headers === headers && last.path === path && last.authorization === authorization) return last.bytes;
    const direct = { address: this.#target, headers, path };
    const head = this.#gateway === undefined ? direct : toRelayedHead(direct, this.#gateway);
    const fields = {
      Host: formatAddress(head.address),
      ...head.headers,
      ...(authorization && { Authorization: authorization }),
    };
    const lines = Object.entries(fields).map(([name, value]) => `${name}: ${value}\r\n`);
    const bytes = Buffer.from(`POST ${head.path} HTTP/1.1\r\n${lines.join('')}Content-Length: `, 'latin1');
    this.#head = { headers, path, authorization, bytes };
    return bytes;
  }

  #connect(): void {
    const { access } = this.#options;
    const socket = dial(this.#gateway?.address ?? this.#target, access?.trust);
    this.#socket = socket;
    this.#isConnected = false;
    this.#idleSinceMs = undefined;
    this.#isSilent = false;
    this.#arm(this.#options.connectTimeoutMs, 'connection');
    const responses: ParsedResponse[] = [];
    const reader = new HttpResponseReader((response) => responses.push(response));
    socket.once(access?.trust === undefined ? 'connect' : 'secureConnect', () => {
      if (socket.destroyed) return;
      this.#disarm();
      this.#isConnected = true;
      this.#flush();
    });
    socket.on('data', (chunk: Buffer) => {
      const error = reader.push(chunk);
      if (error !== undefined) socket.destroy(error);
      if (responses.length > 0) this.#onResponses(responses.splice(0));
    });
    socket.on('drain', () => this.#flush());
    let cause: Error | undefined;
    socket.once('error', (error) => {
      cause = error;
    });
    socket.once('close', () => {
      if (this.#socket === socket) this.#onClosed(cause);
    });
  }

  /** Resolves the calls whose responses arrived in one socket read. */
  #onResponses(responses: readonly ParsedResponse[]): void {
    const { address } = this.#options;
    for (const { isLast, location, status, text } of responses) {
      if (location === undefined || !this.#switchToRelay(location)) {
        this.#sent.shift()?.resolve({ status, text, address });
        if (!isLast) continue;
      }
      this.#waiting.unshift(...this.#sent.splice(0));
      this.#socket?.destroy();
      return;
    }
    if (this.#sent.length > 0) this.#arm(this.#options.responseTimeoutMs, 'response');
    else this.#markIdle();
    this.#flush();
    this.#finishIfDone();
  }

  /** Returns true if the unanswered calls must be sent again through the relay. A follower has applied none of them. */
  #switchToRelay(location: string): boolean {
    const { access, advertised } = this.#options;
    const gateway = access?.relay?.gateway;
    if (this.#gateway !== undefined || gateway === undefined || advertised === undefined) return false;
    if (!location.startsWith(`//${formatAddress(advertised)}/`)) return false;
    [this.#target, this.#gateway, this.#head] = [advertised, gateway, undefined];
    return true;
  }

  /** Marks the connection as idle, so that it does not keep the process alive. */
  #markIdle(): void {
    this.#disarm();
    this.#idleSinceMs = Date.now();
    this.#socket?.unref();
  }

  /**
   * Starts a timeout. On expiry it waits one more event-loop tick, because a busy process may have unread data on the
   * socket.
   */
  #arm(ms: number, what: 'connection' | 'response'): void {
    clearTimeout(this.#timer);
    const timer = setTimeout(() => {
      setImmediate(() => {
        if (this.#timer !== timer) return;
        this.#isSilent = what === 'response';
        this.#socket?.destroy(new Error(`no ${what} within ${ms} ms`));
      });
    }, clampTimerDelay(ms));
    this.#timer = timer;
    this.#armedMs = performance.now();
  }

  #disarm(): void {
    clearTimeout(this.#timer);
    this.#timer = undefined;
  }

  /**
   * Fails the sent calls, which the server may have received. Unsent calls move to a new connection unless the server
   * is unreachable or unresponsive.
   */
  #onClosed(cause: Error | undefined): void {
    this.#disarm();
    const isResponsive = this.#isConnected && !this.#isSilent;
    this.#socket = undefined;
    this.#isConnected = false;
    const reason = cause === undefined ? 'connection closed' : describeSocketError(cause);
    const failure = (maybeSeen: boolean) => new ConnectionFailure(this.#options.address, reason, maybeSeen, cause);
    for (const { reject } of this.#sent.splice(0)) reject(failure(true));
    if (isResponsive) this.#flush();
    else for (const { reject } of this.#waiting.splice(0)) reject(failure(false));
    if (this.#isSilent) this.#options.onSilent?.();
    this.#finishIfDone();
  }
}

/**
 * Cache of the Content-Length value and head terminator, indexed by body length. Most calls have one of a few small
 * sizes.
 */
const ENDS_OF_HEADS: Buffer[] = new Array(1024);

function endOfHead(length: number): Buffer {
  const end = ENDS_OF_HEADS[length] ?? Buffer.from(`${length}\r\n\r\n`, 'latin1');
  if (length < ENDS_OF_HEADS.length) ENDS_OF_HEADS[length] = end;
  return end;
}
