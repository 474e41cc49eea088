/** One HTTP request to Docker on a dedicated connection, which may be upgraded to a container stream. */
import type { IncomingMessage, OutgoingHttpHeaders } from 'node:http';
import type { Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { MesoError } from '../../../base/error.js';
import { readStreamUpTo } from '../../../base/system/read-bytes.js';
import { formatElapsedMs } from '../../../base/text/format.js';
import { dialEndpoint, requestOverSocket } from '../../../net/dial.js';
import { formatSocketEndpoint, type SocketEndpoint } from '../../../net/socket-endpoint.js';
import { describeSystemError } from '../../util/system-error.js';

export interface DockerRequestOptions {
  readonly method: 'GET' | 'POST' | 'DELETE';
  readonly path: string;
  readonly query?: Readonly<Record<string, string>> | undefined;
  readonly body?: object | undefined;
  readonly headers?: OutgoingHttpHeaders | undefined;
  /** Closes the connection when aborted. Pending calls reject with the abort reason. */
  readonly signal?: AbortSignal | undefined;
}

export class DockerRequest {
  readonly #socket: Socket;
  readonly #endpoint: SocketEndpoint;
  /** Why this side closed the connection. The resulting read error does not say. */
  #abortReason: unknown;
  #response: IncomingMessage | undefined;

  private constructor(endpoint: SocketEndpoint, signal: AbortSignal | undefined) {
    this.#endpoint = endpoint;
    this.#socket = dialEndpoint(endpoint);
    // Errors reach the caller through the request or response.
    this.#socket.on('error', () => undefined);
    const abort = () => this.#abortWith(signal?.reason);
    signal?.addEventListener('abort', abort, { once: true });
    this.#socket.once('close', () => signal?.removeEventListener('abort', abort));
  }

  /**
   * Sends the request and resolves when the response headers arrive. `idleTimeoutMs` is the idle timeout for headers and
   * body.
   */
  static async begin(
    endpoint: SocketEndpoint,
    options: DockerRequestOptions,
    idleTimeoutMs: number,
  ): Promise<DockerRequest> {
    options.signal?.throwIfAborted();
    const call = new DockerRequest(endpoint, options.signal);
    call.#setIdleTimeout(idleTimeoutMs);
    try {
      call.#response = await call.#send(options);
      return call;
    } catch (error) {
      throw call.#failure(error);
    }
  }

  get status(): number {
    return this.#response?.statusCode ?? 0;
  }

  /** Disables the idle timeout, for long-lived streams. */
  disableIdleTimeout(): void {
    this.#socket.setTimeout(0);
  }

  /** Streams the response body, and closes the connection when the reader stops. */
  async *read(): AsyncGenerator<Buffer> {
    try {
      for await (const chunk of this.#response as AsyncIterable<Buffer>) yield chunk;
    } catch (error) {
      throw this.#failure(error);
    } finally {
      this.#socket.destroy();
    }
  }

  async readWhole(maxBytes: number): Promise<string> {
    const body = await readStreamUpTo(this.read(), maxBytes);
    if (body === undefined) throw new MesoError('PROTOCOL', `the Docker daemon's response exceeds ${maxBytes} bytes`);
    return body.toString();
  }

  /** Transfers the socket to the caller. Valid only after status 101. */
  hijack(): Duplex {
    this.disableIdleTimeout();
    return this.#socket;
  }

  close(): void {
    this.#socket.destroy();
  }

  #setIdleTimeout(idleTimeoutMs: number): void {
    const reason = `no response for ${formatElapsedMs(idleTimeoutMs)}`;
    this.#socket.setTimeout(idleTimeoutMs, () => this.#abortWith(new MesoError('ENGINE_AWAY', this.#describe(reason))));
  }

  #abortWith(reason: unknown): void {
    this.#abortReason ??= reason;
    this.#socket.destroy();
  }

  #send({ body, headers, method, path, query }: DockerRequestOptions): Promise<IncomingMessage> {
    const text = body === undefined ? '' : JSON.stringify(body);
    const parameters = new URLSearchParams(query).toString();
    return new Promise((resolve, reject) => {
      const request = requestOverSocket(this.#socket, {
        method,
        path: parameters === '' ? path : `${path}?${parameters}`,
        headers: {
          host: 'docker',
          ...(text === '' ? {} : { 'content-type': 'application/json' }),
          'content-length': Buffer.byteLength(text),
          ...headers,
        },
      });
      request.once('response', resolve);
      request.once('upgrade', (response, socket, head) => {
        socket.unshift(head);
        resolve(response);
      });
      request.on('error', reject);
      request.end(text);
    });
  }

  #failure(error: unknown): unknown {
    return (
      this.#abortReason ?? new MesoError('ENGINE_AWAY', this.#describe(describeSystemError(error)), { cause: error })
    );
  }

  #describe(reason: string): string {
    return `cannot reach the Docker daemon at ${formatSocketEndpoint(this.#endpoint)}: ${reason}`;
  }
}
