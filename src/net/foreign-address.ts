/** Whether nobody can listen at an address here, because this machine has not got it. */
import { createServer } from 'node:net';
import { isLoopback, isWildcard } from './ip.js';

/** The kernel is asked, not the list of interfaces: that lacks those without a carrier, and what `ip_nonlocal_bind` allows. */
export function isForeign(ip: string): Promise<boolean> {
  if (isLoopback(ip) || isWildcard(ip)) return Promise.resolve(false);
  return new Promise((resolve) => {
    const server = createServer((socket) => socket.destroy());
    // EINVAL: a link-local one without an interface that is there.
    server.once('error', ({ code }: NodeJS.ErrnoException) => resolve(code === 'EADDRNOTAVAIL' || code === 'EINVAL'));
    server.listen({ host: ip, port: 0 }, () => server.close(() => resolve(false)));
  });
}
