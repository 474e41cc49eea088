/** Checks whether a local port is in use by binding it briefly. */
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';

const ALL_ADDRESSES = '0.0.0.0';

/** Whether the port is in use on any local IPv4 address. */
export async function isPortInUse(protocol: 'tcp' | 'udp', port: number): Promise<boolean> {
  return (await findBindError(protocol, port)) === 'EADDRINUSE';
}

/** Returns the error code of binding the port, such as EACCES, or undefined if it can be bound. */
export function findBindError(
  protocol: 'tcp' | 'udp',
  port: number,
  address = ALL_ADDRESSES,
): Promise<string | undefined> {
  return new Promise((resolve) => {
    const onError = ({ code }: NodeJS.ErrnoException) => resolve(code);
    if (protocol === 'udp') {
      const socket = createSocket('udp4').once('error', onError);
      socket.bind({ port, address }, () => socket.close(() => resolve(undefined)));
    } else {
      const server = createServer().once('error', onError);
      server.listen({ port, host: address }, () => server.close(() => resolve(undefined)));
    }
  });
}

/** Returns a TCP port that is free now. Another program may take it before the caller does. */
export async function findFreePort(host: string): Promise<number> {
  const server = createServer((socket) => socket.destroy());
  await once(server.listen(0, host), 'listening');
  const { port } = server.address() as AddressInfo;
  await once(server.close(), 'close');
  return port;
}
