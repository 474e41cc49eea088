/**
 * Gets a ticket from the local master's admin socket. This authenticates `sudo mesoctl` on a master, with or without
 * accounts.
 */
import { basename, dirname } from 'node:path';
import { getErrorMessage, MesoError } from '../../base/error.js';
import { isRejection } from '../../base/rejection.js';
import { type Address, formatAddress, parseAddress } from '../../net/address.js';
import { dialUnixSocketIn } from '../../net/dial.js';
import { isLoopback } from '../../net/ip.js';
import { bearer } from '../access.js';
import { AutoRenewingAccess } from '../renewed-access.js';
import type { AdminSocket } from './admin-socket.js';
import type { ChosenCluster, ResolvedCluster } from './choose-cluster.js';
import { sendHttpOverSocket } from './socket-request.js';

/** Response of the admin socket. See docs/reference/authentication.md#the-admin-socket */
interface AdminTicket {
  readonly ticket: string;
  readonly expiresAt: number;
  readonly authorities: readonly string[];
  readonly master: Address;
  /** Other addresses of the master. */
  readonly names: readonly string[];
}

const TIMEOUT_MS = 3_000;
const PERMISSION_ERRORS: readonly unknown[] = ['EACCES', 'EPERM'];

/**
 * Authenticates through the admin socket if `cluster` refers to the local master, and otherwise returns it without
 * credentials. `cluster` was selected by address or by default.
 */
export async function accessViaAdminSocket(cluster: ChosenCluster, socket: AdminSocket): Promise<ResolvedCluster> {
  let first: AdminTicket | undefined = await requestTicket(socket).catch((error: unknown) => {
    if (socket.isNamed) throw error;
    return undefined;
  });
  if (first === undefined || !targetsLocalMaster(cluster, first)) return { ...cluster, access: undefined };
  const access = new AutoRenewingAccess(first.authorities, async () => {
    const { expiresAt, ticket } = first ?? (await requestTicket(socket));
    first = undefined;
    return { authorization: bearer(ticket), expiresAt };
  });
  return { ...cluster, masters: [first.master], access };
}

/**
 * Whether the selection refers to the local master. A loopback address with its port matches, whichever address it
 * listens on.
 */
function targetsLocalMaster({ masters, source }: ChosenCluster, { master, names }: AdminTicket): boolean {
  if (source === 'default') return true;
  return masters.some(
    (named) =>
      [formatAddress(master), ...names].includes(formatAddress(named)) ||
      ((isLoopback(named.host) || named.host === 'localhost') && named.port === master.port),
  );
}

/** Requests a ticket. Throws NOT_ALLOWED if access to the socket is denied, and NO_MASTER for other failures. */
async function requestTicket({ path }: AdminSocket): Promise<AdminTicket> {
  try {
    const { status, text } = await sendHttpOverSocket(dialUnixSocketIn(dirname(path), basename(path)), {
      method: 'POST',
      path: '/ticket',
      host: 'master',
      address: { host: path, port: 0 },
      timeoutMs: TIMEOUT_MS,
    });
    if (status !== 200) throw new Error(text.trim());
    return parseTicket(text);
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    const isForbidden = PERMISSION_ERRORS.includes(code);
    const why = isForbidden
      ? 'permission denied: only the owner of the admin socket may use it'
      : getErrorMessage(error);
    throw new MesoError(isForbidden ? 'NOT_ALLOWED' : 'NO_MASTER', `${path}: ${why}`, {
      cause: error,
      suggestions: isForbidden ? ['run the command with sudo', 'mesoctl login HOST:PORT'] : ['mesoctl master start'],
    });
  }
}

function parseTicket(text: string): AdminTicket {
  const { ca, expires_at: expiresAt, master, names, ticket } = JSON.parse(text) as Readonly<Record<string, unknown>>;
  const address = typeof master === 'string' ? parseAddress(master) : undefined;
  const isWhole = typeof ticket === 'string' && typeof expiresAt === 'number' && Array.isArray(ca);
  if (!isWhole || address === undefined || isRejection(address))
    throw new Error('the admin socket returned an invalid ticket');
  return {
    ticket,
    expiresAt,
    authorities: ca.map(String),
    master: address,
    names: Array.isArray(names) ? names.map(String) : [],
  };
}
