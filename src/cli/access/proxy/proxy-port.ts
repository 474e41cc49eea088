/** The proxy's listener, which forwards each connection through its own tunnel. */
import type { Socket } from 'node:net';
import { getErrorMessage } from '../../../base/error.js';
import type { Endpoint } from '../../../net/address.js';
import { type LocalListener, startLocalListener } from './local-listener.js';
import { openTunnelToLeader, type TunnelClientAndAccess } from './open-tunnel.js';

/** Time that a client has to read the rest of a response after its tunnel has closed, in ms. */
const FLUSH_DEADLINE_MS = 10_000;

/** Starts listening. Aborting `finished` cancels tunnels that are still opening. */
export function startProxyListener(
  at: Endpoint,
  cluster: TunnelClientAndAccess,
  finished: AbortSignal,
  onError: (detail: string) => void,
): Promise<LocalListener> {
  const advice = '--listen 127.0.0.1:0 for any free port';
  return startLocalListener(at, (socket) => serve(socket, cluster, finished), { advice, onError });
}

async function serve(socket: Socket, cluster: TunnelClientAndAccess, finished: AbortSignal): Promise<void> {
  try {
    const tunnel = await openTunnelToLeader(cluster, finished);
    tunnel.on('error', () => tunnel.destroy()).on('close', () => closeAfterFlush(socket));
    socket.on('close', () => tunnel.destroy());
    if (socket.destroyed) tunnel.destroy();
    else socket.pipe(tunnel).pipe(socket);
  } catch (error) {
    refuse(socket, getErrorMessage(error));
  }
}

/**
 * Closes the socket after flushing the master's remaining bytes. Otherwise a slow client would see a complete event
 * stream as truncated.
 */
function closeAfterFlush(socket: Socket): void {
  if (socket.destroyed) return;
  const timer = setTimeout(() => socket.destroy(), FLUSH_DEADLINE_MS);
  socket.once('close', () => clearTimeout(timer));
  // Unread input would turn the close into a TCP reset.
  socket.resume().destroySoon();
}

function refuse(socket: Socket, why: string): void {
  const body = Buffer.from(`${why}\n`);
  const head = [
    'HTTP/1.1 503 Service Unavailable',
    'Connection: close',
    'Content-Type: text/plain; charset=utf-8',
    `Content-Length: ${body.length}`,
  ];
  // Unread input would cause a TCP reset that discards the response.
  socket.resume();
  socket.end(Buffer.concat([Buffer.from(`${head.join('\r\n')}\r\n\r\n`), body]));
}
