/** Starts bare-relay-process.ts and connects to it. */
import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { setTimeout as pause } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { medianOf, timed } from './compare.js';
import type { Figures } from './figures.js';
import { startServer } from './port-process.js';

const FRAME_BYTES = 256;

/** The connections to the server, which numbers them in the same order. */
export class RelayClients {
  readonly sockets: Socket[] = [];

  constructor(private readonly port: number) {}

  async open(): Promise<Socket> {
    const socket = connect({ host: '127.0.0.1', port: this.port, noDelay: true });
    this.sockets.push(socket);
    await once(socket, 'connect');
    return socket;
  }

  send(from: number, ...targets: readonly number[]): void {
    const frames = Buffer.allocUnsafe(targets.length * FRAME_BYTES);
    for (const [at, target] of targets.entries()) frames.writeUInt16LE(target, at * FRAME_BYTES);
    this.sockets[from]?.write(frames);
  }

  async roundTrip(socket: Socket): Promise<void> {
    const number = this.sockets.lastIndexOf(socket);
    this.send(number, number);
    await once(socket, 'data', { signal: AbortSignal.timeout(10_000) });
  }
}

export async function withBareRelay(
  measure: (clients: RelayClients, server: ChildProcess) => Promise<Figures>,
): Promise<Figures> {
  const path = fileURLToPath(new URL('bare-relay-process.ts', import.meta.url));
  const [server, port] = await startServer(path, [FRAME_BYTES], process.execArgv);
  const clients = new RelayClients(port);
  try {
    return await measure(clients, server);
  } finally {
    for (const socket of clients.sockets) socket.destroy();
    server.kill();
  }
}

/** Measures the floors of a driver's first offer and of its round trips. */
export async function measureBareRoundTrips(clients: RelayClients, rounds: number): Promise<Figures> {
  const connectMs = await medianOf(21, async () => {
    await pause(50);
    return timed(async () => clients.roundTrip(await clients.open()));
  });
  const socket = await clients.open();
  const roundTripsMs = await timed(async () => {
    for (let round = 0; round < rounds; round++) await clients.roundTrip(socket);
  });
  return { 'Connect to first response, ms': connectMs, 'Round trips per second': (rounds / roundTripsMs) * 1000 };
}
