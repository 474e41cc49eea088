/** A TCP listener of a command that relays local connections to the cluster. */
import type { Socket } from 'node:net';
import { MesoError } from '../../../base/error.js';
import { type Endpoint, hostAndPort } from '../../../net/address.js';
import { createSocketServer, listen } from '../../../net/listen.js';

const BACKLOG = 511;

export interface LocalListener {
  readonly bound: Endpoint;
  /** Closes the listener and all its connections. */
  close(): void;
}

/**
 * Listens at `at`, and passes each socket to `serve` in paused mode. Throws PORT_IN_USE or BAD_INPUT, with `advice` on
 * choosing another port.
 */
export async function startLocalListener(
  at: Endpoint,
  serve: (socket: Socket) => Promise<void>,
  { advice, onError }: { readonly advice: string; readonly onError: (detail: string) => void },
): Promise<LocalListener> {
  const sockets = new Set<Socket>();
  const server = createSocketServer((socket) => {
    sockets.add(socket.once('close', () => sockets.delete(socket)));
    void serve(socket.on('error', () => socket.destroy()).pause());
  });
  const bound = await listen(server, { ...at, backlog: BACKLOG }, onError).catch((error: NodeJS.ErrnoException) => {
    const where = hostAndPort(at.ip, at.port);
    throw error.code === 'EADDRINUSE'
      ? new MesoError('PORT_IN_USE', `${where} is in use`, { suggestions: [advice] })
      : new MesoError('BAD_INPUT', `cannot listen on ${where}: ${error.message}`, { suggestions: [advice] });
  });
  return {
    bound,
    close() {
      server.close();
      for (const socket of sockets) socket.destroy();
    },
  };
}
