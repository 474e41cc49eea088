/**
 * The floor of offer-latency.ts. It forwards frames of a fixed size without parsing them, with one write for each socket
 * and event-loop tick. The first two bytes of a frame are the number of the target connection. Started by `fork`; sends
 * { port } once it listens. A message with a number makes it store that many records and report its memory.
 */
import { randomUUID } from 'node:crypto';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import { monitorEventLoopDelay } from 'node:perf_hooks';
import { setImmediate as nextTick } from 'node:timers/promises';

const frameBytes = Number(process.argv[2]);
/** About the size of an encoded task with two statuses. */
const RECORD_BYTES = 512;
const sockets: Socket[] = [];
const records = new Map<string, Buffer>();

function forward(frame: Buffer): void {
  const target = sockets[frame.readUInt16LE(0)];
  if (target?.writableCorked === 0) {
    target.cork();
    setImmediate(() => target.uncork());
  }
  target?.write(frame);
}

const server = createServer({ noDelay: true }, (socket) => {
  sockets.push(socket);
  socket.on('readable', () => {
    for (let frame = socket.read(frameBytes); frame !== null; frame = socket.read(frameBytes)) forward(frame);
  });
});
server.listen({ host: '127.0.0.1', port: 0 }, () => process.send?.({ port: (server.address() as AddressInfo).port }));

process.on('message', async (count: number) => {
  const delay = monitorEventLoopDelay({ resolution: 1 });
  delay.enable();
  while (records.size < count) {
    // The conversion flattens the string, which `randomUUID` builds from 20 parts.
    records.set(Buffer.from(randomUUID()).toString(), Buffer.allocUnsafe(RECORD_BYTES).fill(1));
    if (records.size % 100 === 0) await nextTick();
  }
  process.send?.({ mib: process.memoryUsage.rss() / 2 ** 20, pauseMs: delay.max / 1e6 });
});
process.on('disconnect', () => process.exit());
