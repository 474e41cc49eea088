/**
 * Connects to one address and retries with jittered exponential backoff. Attempts run one at a time and have a timeout.
 * It deals only with sockets, not the peer protocol, and does nothing after `stop`.
 */
import type { Socket } from 'node:net';
import { backoffMs } from '../../base/backoff.js';
import type { Random } from '../../base/random.js';
import { type Address, splitAddress } from '../../net/address.js';
import { dial } from '../../net/dial.js';
import { isLoopback } from '../../net/ip.js';
import { isPlaintextServerError, type TlsTrustConfig } from '../../net/trust.js';
import type { TransportLimits } from './transport.js';

export interface DialerOptions {
  /** Address to dial: HOST:PORT or [IPV6]:PORT. */
  readonly address: string;
  readonly limits: TransportLimits;
  readonly random: Random;
  readonly trust?: TlsTrustConfig | undefined;
  /** Receives the connected socket. No further attempt is made until the owner calls `scheduleRetry`. */
  readonly onSocket: (socket: Socket) => void;
  readonly onFailed: (detail: string) => void;
}

/** How the last connection went, which determines the retry delay. */
export type RetryClass =
  | 'was-healthy' // the connection was healthy for a while
  | 'failed'
  | 'refused' // the handshake was refused, which an operator must fix
  | 'self'; // the address leads back to this member

/** Retry delay for an address that leads to this member. It may later be reassigned to another. */
const SELF_RETRY_MS = 30_000;

export class Dialer {
  readonly #options: DialerOptions;
  #attempt: Socket | undefined;
  #timer: NodeJS.Timeout | undefined;
  /** Number of failed attempts since the last healthy connection. */
  #failures = 0;
  /** Whether `retryNow` may skip the current delay. Allowed once per attempt. */
  #canRetryNow = false;

  constructor(options: DialerOptions) {
    this.#options = options;
  }

  start(): void {
    const target = splitAddress(this.#options.address);
    if (target === undefined) this.#options.onFailed('invalid address: expected HOST:PORT');
    else this.#connect(target, this.#options.trust);
  }

  /** Schedules the next attempt after a connection closed or failed. */
  scheduleRetry(retryClass: RetryClass): void {
    if (retryClass === 'was-healthy') this.#failures = 0;
    this.#canRetryNow = retryClass === 'was-healthy' || retryClass === 'failed';
    this.#wait(this.#jittered(this.#waitMs(retryClass)));
    this.#failures += 1;
  }

  #waitMs(retryClass: RetryClass): number {
    const { loopbackReconnectMaxMs, reconnectMinMs, reconnectMaxMs } = this.#options.limits;
    if (retryClass === 'self') return SELF_RETRY_MS;
    if (retryClass === 'refused') return reconnectMaxMs;
    const isLocal = isLoopback(splitAddress(this.#options.address)?.host ?? '');
    return backoffMs(reconnectMinMs, isLocal ? loopbackReconnectMaxMs : reconnectMaxMs, this.#failures);
  }

  /** Retries immediately, because the peer has connected to this member and so is up. */
  retryNow(): void {
    if (this.#timer === undefined || !this.#canRetryNow) return;
    this.#canRetryNow = false;
    this.#wait(0);
  }

  stop(): void {
    clearTimeout(this.#timer);
    this.#timer = undefined;
    this.#attempt?.destroy();
    this.#attempt = undefined;
  }

  #jittered(ms: number): number {
    return ms * (0.5 + this.#options.random.next() / 2);
  }

  #wait(ms: number): void {
    clearTimeout(this.#timer);
    this.#timer = setTimeout(() => {
      this.#timer = undefined;
      this.start();
    }, ms);
  }

  #connect(target: Address, trust: TlsTrustConfig | undefined): void {
    const { connectTimeoutMs } = this.#options.limits;
    const socket = dial(target, trust);
    this.#attempt = socket;
    const fail = (detail: string) => {
      clearTimeout(deadline);
      socket.destroy();
      if (this.#attempt !== socket) return;
      this.#attempt = undefined;
      // Schedule the retry first, so that the callback can cancel it with `stop`.
      this.scheduleRetry('failed');
      this.#options.onFailed(detail);
    };
    const onError = (error: Error) => {
      if (trust?.plainToo !== true || !isPlaintextServerError(error)) {
        fail(textOf(error));
        return;
      }
      clearTimeout(deadline);
      socket.removeAllListeners('close');
      if (this.#attempt === socket) this.#connect(target, undefined);
    };
    const deadline = setTimeout(() => fail(`no connection within ${connectTimeoutMs} ms`), connectTimeoutMs);
    socket.once('error', onError);
    socket.once('close', () => fail('the connection was lost'));
    socket.once(trust === undefined ? 'connect' : 'secureConnect', () => {
      if (socket.destroyed) return;
      if (isSelfConnection(socket)) {
        fail('no process is listening at the address');
        return;
      }
      clearTimeout(deadline);
      socket.removeAllListeners('close');
      this.#attempt = undefined;
      this.#options.onSocket(socket);
      socket.removeListener('error', onError);
    });
  }
}

/**
 * Detects a TCP self-connection. When dialling an unused local port, the kernel may pick that same port as the source.
 * The socket then connects to itself and prevents the peer from binding.
 */
function isSelfConnection({ localAddress, localPort, remoteAddress, remotePort }: Socket): boolean {
  return localPort === remotePort && localAddress === remoteAddress;
}

/** Returns the error's message. If all addresses of a hostname fail, Node throws an AggregateError without one. */
function textOf(error: Error): string {
  const first = error instanceof AggregateError ? (error.errors[0] as unknown) : undefined;
  return first instanceof Error ? first.message : error.message;
}
