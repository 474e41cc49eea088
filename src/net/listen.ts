/** Every port that this program listens on is opened here. What an error means to the user is the caller's to say. */
import { createSocket, type Socket as UdpSocket } from 'node:dgram';
import { chmodSync, closeSync, openSync, rmSync } from 'node:fs';
import {
  createServer as createNodeHttpServer,
  type Server as HttpServer,
  type RequestListener,
  type ServerOptions,
} from 'node:http';
import { type AddressInfo, createServer, isIPv6, type Server, type Socket } from 'node:net';
import { messageOf } from '../base/error.js';
import type { Endpoint } from './address.js';
import { SecureDoor, type SecurePort, type SilencePolicy } from './secure-port.js';
import { PLAIN_REFUSAL } from './trust.js';

/** For answers that are written by hand. */
/** The base class for the `IncomingMessage` option of `createHttpServer`. */
export { IncomingMessage, STATUS_CODES, validateHeaderValue } from 'node:http';

/** `secure`: what comes is decrypted; clients that do not speak TLS are cut where that is refused. */
export function createSocketServer(onSocket: (socket: Socket) => void, secure?: SecurePort): Server {
  if (secure === undefined) return createServer({ noDelay: true }, onSocket);
  const door = new SecureDoor({ secure, onSocket, refusePlain: (socket) => socket.destroy() });
  return createServer({ noDelay: true }, (socket) => door.receive(socket)).once('close', () => door.close());
}

/**
 * `secure`: the server gets decrypted requests, and its `connection` event the sockets below them. `sort` sees each connection first, decrypted, and
 * hands those to `serve` that are the server's. `silence` applies to a TLS port before it knows whether a client speaks TLS.
 */
export function createHttpServer(
  options: ServerOptions,
  onRequest: RequestListener,
  secure?: SecurePort,
  sort?: (socket: Socket, serve: (socket: Socket) => void) => void,
  silence?: SilencePolicy,
): HttpServer {
  const server = createNodeHttpServer({ noDelay: true, ...options }, onRequest);
  const [readRequests] = server.listeners('connection') as ((socket: Socket) => void)[];
  const serve = (socket: Socket) => readRequests?.call(server, socket);
  ways.set(server, serve);
  if (secure === undefined && sort === undefined) return server;
  // The server listens itself, so that its deadlines and bounds hold. Only its way to a request is another.
  server.removeAllListeners('connection');
  const onSocket = sort === undefined ? serve : (socket: Socket) => sort(socket, serve);
  if (secure === undefined) return server.on('connection', onSocket);
  const door = new SecureDoor({ secure, onSocket, refusePlain, silence });
  return server.on('connection', (socket) => door.receive(socket)).once('close', () => door.close());
}

/** From a socket to its requests, past whatever else a server does with a connection. */
const ways = new WeakMap<HttpServer, (socket: Socket) => void>();

/** Has a connection that began otherwise answered by a server of `createHttpServer`, in clear. */
export function serveSocket(server: HttpServer, socket: Socket): void {
  ways.get(server)?.(socket);
}

/** For the rest of a request: closing with unread input would destroy the answer on its way. */
const DRAIN_MS = 2_000;

export function refusePlain(socket: Socket): void {
  const head = [
    'HTTP/1.1 400 Bad Request',
    'Connection: close',
    'Content-Type: text/plain; charset=utf-8',
    `Content-Length: ${PLAIN_REFUSAL.length}`,
  ];
  socket.on('error', () => socket.destroy());
  socket.end(`${head.join('\r\n')}\r\n\r\n${PLAIN_REFUSAL}`);
  socket.resume();
  const timer = setTimeout(() => socket.destroy(), DRAIN_MS);
  socket.once('close', () => clearTimeout(timer));
}

/**
 * A socket in a directory of this machine, for its owner alone, however long the path is (`dialIn`). What a process that is gone has left there goes. Rejects
 * with Node's own error.
 */
export async function listenIn(server: Server, directory: string, name: string): Promise<void> {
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
 * Binds, and resolves with the address in use; rejects with Node's own error. `onTrouble`: accepting failed later on, for example for want
 * of file descriptors; the server goes on.
 */
export function listen(
  server: Server,
  { ip, port, backlog }: Endpoint & { readonly backlog: number },
  onTrouble: (detail: string) => void,
): Promise<Endpoint> {
  return new Promise((resolve, reject) => {
    server.once('error', reject);
    server.listen({ host: ip, port, backlog }, () => {
      server.removeListener('error', reject);
      server.on('error', (error) => onTrouble(messageOf(error)));
      const bound = server.address() as AddressInfo;
      resolve({ ip: bound.address, port: bound.port });
    });
  });
}

/** The same for UDP. */
export function listenForDatagrams({ ip, port }: Endpoint, onTrouble: (detail: string) => void): Promise<UdpSocket> {
  const socket = createSocket(isIPv6(ip) ? 'udp6' : 'udp4');
  return new Promise((resolve, reject) => {
    const onError = (error: Error) => socket.close(() => reject(error));
    socket.once('error', onError).bind({ address: ip, port }, () => {
      resolve(socket.off('error', onError).on('error', (error) => onTrouble(messageOf(error))));
    });
  });
}
