/**
 * The admin Unix socket. Any process that can connect is a cluster admin: `POST /ticket` returns a ticket for the
 * masters. File permissions are the only access control, and only the owner can access the parent directory. See
 * docs/reference/authentication.md#the-admin-socket.
 */
import { rmSync } from 'node:fs';
import type { IncomingMessage, ServerResponse } from 'node:http';
import { basename, dirname } from 'node:path';
import type { Clock } from '../../../base/clock.js';
import { getErrorMessage } from '../../../base/error.js';
import type { Logger } from '../../../base/system/logger.js';
import type { KeyRing } from '../../../net/key-ring.js';
import { createHttpServer, listenOnUnixSocket } from '../../../net/listen.js';
import { type Caller, ROOT_PRINCIPAL } from '../../../security/caller.js';
import { issueTicket, MASTERS_AUDIENCE } from '../../../security/tickets/tickets.js';
import { registerLocalMaster } from '../../auth/nodes/local-masters.js';

export interface AdminSocketOptions {
  readonly path: string;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly keys: Pick<KeyRing, 'identity'>;
  /** `HOST:PORT` of this master's API. */
  readonly master: string;
  /** Other names under which this master is known. */
  readonly names?: readonly string[] | undefined;
}

/**
 * The local root caller. It has no account and bypasses --acls, so that a mistake in the ACLs cannot lock out all
 * admins.
 */
const ADMIN: Caller = { proof: 'ticket', principal: ROOT_PRINCIPAL, level: 'admin', isRoot: true };

/**
 * Opens the socket and returns a function that closes it. The master works without the socket, so a failure to listen
 * is only logged.
 */
export async function openAdminSocket(options: AdminSocketOptions): Promise<() => Promise<void>> {
  const { logger, path } = options;
  const server = createHttpServer({ requestTimeout: 5_000 }, (request, response) => {
    handleRequest(options, request, response).catch((error: unknown) => {
      logger.error({ error: getErrorMessage(error) }, 'failed to issue an admin ticket');
      response.destroy();
    });
  });
  try {
    registerLocalMaster(dirname(dirname(path)));
  } catch (error) {
    logger.warn(
      { error: getErrorMessage(error) },
      'cannot register the work directory; an agent on this machine may not hide it from tasks',
    );
  }
  try {
    await listenOnUnixSocket(server, dirname(path), basename(path));
  } catch (error) {
    logger.error(
      { path, error: getErrorMessage(error) },
      'cannot create the admin socket; sudo mesoctl will not work on this machine',
    );
  }
  return () =>
    new Promise((resolve) => {
      server.close(() => resolve());
      server.closeAllConnections();
      rmSync(path, { force: true });
    });
}

async function handleRequest(
  { clock, keys, master, names = [] }: AdminSocketOptions,
  { method, url }: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  if (method !== 'POST' || url !== '/ticket') {
    response.writeHead(404).end('Only POST /ticket is supported\n');
    return;
  }
  const { identity } = keys;
  const { expiresAtMs, ticket } = await issueTicket(ADMIN, {
    audience: MASTERS_AUDIENCE,
    identity,
    nowMs: clock.now().unixMs,
  });
  response.writeHead(200, { 'Content-Type': 'application/json', 'Cache-Control': 'no-store' });
  response.end(JSON.stringify({ ticket, expires_at: expiresAtMs / 1000, ca: identity.authorities, master, names }));
}
