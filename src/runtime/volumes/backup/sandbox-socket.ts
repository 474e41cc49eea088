/** The Unix socket in a backup task's sandbox, which is the task's only connection to its agent. */
import { once } from 'node:events';
import { constants, lchown, open } from 'node:fs/promises';
import type { ClientRequest, IncomingMessage, ServerResponse } from 'node:http';
import { getErrorMessage } from '../../../base/error.js';
import { dialUnixSocket, requestOverSocket } from '../../../net/dial.js';
import { createHttpServer } from '../../../net/listen.js';
import type { Owner } from '../../sandbox/mkdir-beneath.js';

const SOCKET_NAME = 'volumes.sock';
const MAX_CONNECTIONS = 4;

/** Serves the socket, and returns a function that closes the server. A failure of `handle` becomes status 409. */
export async function serveInSandbox(
  sandboxDir: string,
  owner: Owner | undefined,
  handle: (request: IncomingMessage, response: ServerResponse) => Promise<void>,
): Promise<() => void> {
  // A request may carry an archive for hours. Its import enforces the deadlines.
  const server = createHttpServer({ requestTimeout: 0 }, (request, response) => {
    handle(request, response).catch((error: unknown) =>
      response.headersSent ? response.destroy() : response.writeHead(409).end(getErrorMessage(error)),
    );
  });
  server.maxConnections = MAX_CONNECTIONS;
  // Bind through /proc/self/fd, because a sandbox path is too long for a socket address. The directory stays open until
  // the server has closed, because closing unlinks the socket through the same path.
  const directory = await open(sandboxDir, constants.O_DIRECTORY | constants.O_NOFOLLOW);
  const path = `/proc/self/fd/${directory.fd}/${SOCKET_NAME}`;
  const close = () => server.close(() => void directory.close()).closeAllConnections();
  try {
    await once(server.listen(path), 'listening');
    // Ignore accept errors, which affect only a single connection.
    server.on('error', () => undefined);
    if (owner !== undefined) await lchown(path, owner.uid, owner.gid);
    return close;
  } catch (error) {
    close();
    throw error;
  }
}

/** Starts a request through the socket in `directory`. */
export function requestAgent(directory: string, options: Parameters<typeof requestOverSocket>[1]): ClientRequest {
  return requestOverSocket(dialUnixSocket(`${directory}/${SOCKET_NAME}`), options);
}

export function lostAgent(cause: unknown): Error {
  return new Error(`the connection to the agent was lost (${getErrorMessage(cause)}): see the agent's log`, { cause });
}
