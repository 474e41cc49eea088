/** Whether nobody can listen at an address here, because this machine has not got it. */
import { createServer } from 'node:net';
import { isLoopback, isWildcard } from './ip.js';

/** The kernel is asked, not the list of interfaces: that lacks those without a carrier, and what `ip_nonlocal_bind` allows. */
export function isForeign(ip: string): Promise<boolean> {
  if (isLoopback(ip) || isWildcard(ip)) return Promise.resolve(false);
  return new Promise((resolve) => {
    const server = createServer((socket) => socket.destroy());
    server.once('error', (error: NodeJS.ErrnoException) => resolve(error.code === 'EADDRNOTAVAIL'));
    server.listen({ host: ip, port: 0 }, () => server.close(() => resolve(false)));
  });
}
