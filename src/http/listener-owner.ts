/**
 * Identifies the process that listens on a TCP port, for port-in-use errors. Reads only /proc. Returns undefined
 * instead of throwing if /proc is missing or the process belongs to another user.
 */
import { readlinkSync } from 'node:fs';
import { entriesOfSync, readOrEmptySync } from '../base/system/optional-files.js';

export interface ListeningProcess {
  readonly pid: number;
  /** The command name and pid, for error messages. */
  readonly text: string;
}

const TCP_LISTEN = '0A';

/** Returns the inodes of the sockets that listen on `port`, on any address. */
export function findListeningSockets(port: number): ReadonlySet<string> {
  return new Set(['/proc/net/tcp', '/proc/net/tcp6'].flatMap((table) => listeningInodes(table, port)));
}

export function findListeningProcess(port: number): ListeningProcess | undefined {
  const inodes = findListeningSockets(port);
  if (inodes.size === 0) return undefined;
  for (const entry of entriesOfSync('/proc')) {
    if (!/^\d+$/.test(entry) || !holdsSocket(entry, inodes)) continue;
    const command = readOrEmptySync(`/proc/${entry}/comm`).trim();
    return { pid: Number(entry), text: `${command === '' ? 'a process' : command} (pid ${entry})` };
  }
  return undefined;
}

/**
 * Returns the inodes of the sockets listening on `port`. The columns of /proc/net/tcp are slot, local address:port in
 * hexadecimal, peer and state; the tenth is the inode.
 */
function listeningInodes(table: string, port: number): string[] {
  const suffix = `:${port.toString(16).toUpperCase().padStart(4, '0')}`;
  return readOrEmptySync(table)
    .split('\n')
    .map((line) => line.trim().split(/\s+/))
    .filter((columns) => columns[3] === TCP_LISTEN && columns[1]?.endsWith(suffix))
    .flatMap((columns) => columns[9] ?? []);
}

function holdsSocket(pid: string, inodes: ReadonlySet<string>): boolean {
  return entriesOfSync(`/proc/${pid}/fd`).some((fd) => {
    try {
      const inode = /^socket:\[(\d+)\]$/.exec(readlinkSync(`/proc/${pid}/fd/${fd}`))?.[1];
      return inode !== undefined && inodes.has(inode);
    } catch {
      return false;
    }
  });
}
