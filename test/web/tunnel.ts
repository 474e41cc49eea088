/**
 * A TCP forwarder that simulates `ssh -L` or a load balancer. Each connection goes to the first port that accepts it.
 */
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';

const HERE = '127.0.0.1';

export interface Tunnel {
  readonly port: number;
  close(): void;
}

/** `ports` belong to loopback servers that the test started. */
export async function openTunnel(ports: readonly number[]): Promise<Tunnel> {
  const clients = new Set<Socket>();
  const server = createServer((client) => {
    clients.add(client);
    client.once('close', () => clients.delete(client));
    client.on('error', () => client.destroy());
    join(client, ports);
  });
  await once(server.listen(0, HERE), 'listening');
  return {
    port: (server.address() as AddressInfo).port,
    close() {
      server.close();
      for (const client of clients) client.destroy();
    },
  };
}

function join(client: Socket, [port, ...others]: readonly number[]): void {
  if (port === undefined) {
    client.destroy();
    return;
  }
  const there = connect(port, HERE);
  const next = () => join(client, others);
  there.once('error', next);
  there.once('connect', () => {
    there.off('error', next);
    there.on('error', () => there.destroy());
    there.once('close', () => client.destroy());
    client.once('close', () => there.destroy());
    client.pipe(there).pipe(client);
  });
}
