/** Detects IP addresses that cannot be bound because they are not assigned to this machine. */
import { createServer } from 'node:net';
import { isLoopback, isWildcard } from './ip.js';

/**
 * Whether binding `ip` fails because it is not local. A test bind is needed: the interface list omits interfaces
 * without a carrier and ignores `ip_nonlocal_bind`.
 */
export function isNonLocalAddress(ip: string): Promise<boolean> {
  if (isLoopback(ip) || isWildcard(ip)) return Promise.resolve(false);
  return new Promise((resolve) => {
    const server = createServer((socket) => socket.destroy());
    // EINVAL means a link-local address without a valid interface.
    server.once('error', ({ code }: NodeJS.ErrnoException) => resolve(code === 'EADDRNOTAVAIL' || code === 'EINVAL'));
    server.listen({ host: ip, port: 0 }, () => server.close(() => resolve(false)));
  });
}
