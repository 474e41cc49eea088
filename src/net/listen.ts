/** Opens all of mesoctl's listening sockets. Callers turn errors into user-facing messages. */
import { createSocket, type Socket as UdpSocket } from 'node:dgram';
import { chmodSync, closeSync, openSync, rmSync } from 'node:fs';
import {
  createServer as createNodeHttpServer,
  type Server as HttpServer,
  type RequestListener,
  type ServerOptions,
} from 'node:http';
import { type AddressInfo, createServer, isIPv6, type Server, type Socket } from 'node:net';
import { getErrorMessage } from '../base/error.js';
import type { Endpoint } from './address.js';
import { type FirstByteTimeoutPolicy, TlsAcceptor, type TlsListenerConfig } from './secure-port.js';
import { HTTPS_REQUIRED_MESSAGE } from './trust.js';

/** Helpers for writing raw HTTP responses. */
/** The base class for the `IncomingMessage` option of `createHttpServer`. */
export { IncomingMessage, STATUS_CODES, validateHeaderValue } from 'node:http';

/**
 * Creates a TCP server. With `secure`, `onSocket` receives decrypted sockets, and plaintext clients are disconnected
 * unless allowed.
 */
export function createSocketServer(onSocket: (socket: Socket) => void, secure?: TlsListenerConfig): Server {
  if (secure === undefined) return createServer({ noDelay: true }, onSocket);
  const acceptor = new TlsAcceptor({ secure, onSocket, refusePlain: (socket) => socket.destroy() });
  return createServer({ noDelay: true }, (socket) => acceptor.receive(socket)).once('close', () => acceptor.close());
}

/**
 * Creates an HTTP server. With `secure` it terminates TLS, and its `connection` event emits the raw sockets. `sort`
 * sees each decrypted connection first and passes those meant for this server to `serve`. `silence` applies to a TLS
 * port until the client's first byte.
 */
export function createHttpServer(
  options: ServerOptions,
  onRequest: RequestListener,
  secure?: TlsListenerConfig,
  sort?: (socket: Socket, serve: (socket: Socket) => void) => void,
  silence?: FirstByteTimeoutPolicy,
): HttpServer {
  const server = createNodeHttpServer({ noDelay: true, ...options }, onRequest);
  const [readRequests] = server.listeners('connection') as ((socket: Socket) => void)[];
  const serve = (socket: Socket) => {
    readRequests?.call(server, socket);
    keepParsingDecryptedInput(socket);
  };
  httpHandlers.set(server, serve);
  if (secure === undefined && sort === undefined) return server;
  // The HTTP server still does the listening, so that its timeouts and limits apply. Only its connection handler is
  // replaced.
  server.removeAllListeners('connection');
  const onSocket = sort === undefined ? serve : (socket: Socket) => sort(socket, serve);
  if (secure === undefined) return server.on('connection', onSocket);
  const acceptor = new TlsAcceptor({ secure, onSocket, refusePlain: rejectPlaintextHttp, silence });
  return server.on('connection', (socket) => acceptor.receive(socket)).once('close', () => acceptor.close());
}

/**
 * If a request arrives while a large response is being written, Node pauses both the socket and its HTTP parser. TLS
 * still delivers the records that it has already read, and a paused parser fails on them with HPE_PAUSED. Pausing the
 * socket is enough for back pressure. `parser` is undocumented, so it may be missing.
 */
function keepParsingDecryptedInput({ encrypted, parser }: Socket & { encrypted?: true; parser?: { pause(): void } }) {
  if (encrypted && parser) parser.pause = () => undefined;
}

/** Each server's original connection handler, which parses HTTP and bypasses TLS and protocol detection. */
const httpHandlers = new WeakMap<HttpServer, (socket: Socket) => void>();

/** Serves plaintext HTTP on an externally accepted socket, using a server from `createHttpServer`. */
export function serveHttpOnSocket(server: HttpServer, socket: Socket): void {
  httpHandlers.get(server)?.(socket);
}

/**
 * Time allowed for draining the request. Closing with unread input would reset the connection and lose the response.
 */
const DRAIN_MS = 2_000;

export function rejectPlaintextHttp(socket: Socket): void {
  const head = [
    'HTTP/1.1 400 Bad Request',
    'Connection: close',
    'Content-Type: text/plain; charset=utf-8',
    `Content-Length: ${HTTPS_REQUIRED_MESSAGE.length}`,
  ];
  socket.on('error', () => socket.destroy());
  socket.end(`${head.join('\r\n')}\r\n\r\n${HTTPS_REQUIRED_MESSAGE}`);
  socket.resume();
  const timer = setTimeout(() => socket.destroy(), DRAIN_MS);
  socket.once('close', () => clearTimeout(timer));
}

/**
 * Listens on a Unix socket with mode 0600, even if its path exceeds the socket address limit (see `dialUnixSocketIn`). Removes a
 * stale socket file first. Rejects with Node's error.
 */
export async function listenOnUnixSocket(server: Server, directory: string, name: string): Promise<void> {
  const held = openSync(directory, 'r');
  const path = `/proc/self/fd/${held}/${name}`;
  try {
    rmSync(path, { force: true });
    await new Promise<void>((resolve, reject) => {
      server.once('error', reject).listen({ path }, () => {
        server.off('error', reject);
        resolve();
      });
    });
    chmodSync(path, 0o600);
  } finally {
    closeSync(held);
  }
}

/**
 * Binds the server and resolves to the bound address, or rejects with Node's error. `onSocketError` reports later accept
 * errors, such as descriptor exhaustion; the server keeps running.
 */
export function listen(
  server: Server,
  { ip, port, backlog }: Endpoint & { readonly backlog: number },
  onSocketError: (detail: string) => void,
): Promise<Endpoint> {
  return new Promise((resolve, reject) => {
    server.once('error', reject);
    server.listen({ host: ip, port, backlog }, () => {
      server.removeListener('error', reject);
      server.on('error', (error) => onSocketError(getErrorMessage(error)));
      const bound = server.address() as AddressInfo;
      resolve({ ip: bound.address, port: bound.port });
    });
  });
}

/** Binds a UDP socket, with the same error handling as `listen`. */
export function listenForDatagrams(
  { ip, port }: Endpoint,
  onSocketError: (detail: string) => void,
): Promise<UdpSocket> {
  const socket = createSocket(isIPv6(ip) ? 'udp6' : 'udp4');
  return new Promise((resolve, reject) => {
    const onError = (error: Error) => socket.close(() => reject(error));
    socket.once('error', onError).bind({ address: ip, port }, () => {
      resolve(socket.off('error', onError).on('error', (error) => onSocketError(getErrorMessage(error))));
    });
  });
}
