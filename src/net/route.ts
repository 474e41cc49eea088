/** By which address of this machine a master sees it. */
import { createSocket } from 'node:dgram';
import { lookup } from 'node:dns/promises';
import { MesoError, messageOf } from '../base/error.js';
import type { Address } from './address.js';

/** Asks the kernel's routes: nothing is sent, and nobody need be there. Rejects with NO_MASTER when there is no way, or no such host. */
export function addressTowards(master: Address): Promise<string> {
  return askRoutes(master).catch((error: unknown) => {
    throw new MesoError('NO_MASTER', `there is no way to ${master.host}: ${messageOf(error)}`, { cause: error });
  });
}

async function askRoutes({ host, port }: Address): Promise<string> {
  const { address, family } = await lookup(host);
  const socket = createSocket(family === 6 ? 'udp6' : 'udp4');
  try {
    await new Promise<void>((resolve, reject) => {
      socket.once('error', reject);
      // With a callback Node gives the error to that, and emits none.
      socket.connect(port, address, (error?: Error) => (error === undefined ? resolve() : reject(error)));
    });
    return socket.address().address;
  } finally {
    socket.close();
  }
}
