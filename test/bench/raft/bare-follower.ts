/** Follower for bare-group.ts: replies with one byte per synced record. Arguments: the file and the record length. */
import { type AddressInfo, createServer } from 'node:net';
import { BareDisk } from './bare-disk.js';

const disk = new BareDisk(process.argv[2] ?? '');
const recordBytes = Number(process.argv[3]);

const server = createServer({ noDelay: true }, (socket) => {
  let unanswered = 0;
  socket.on('error', () => socket.destroy());
  socket.on('data', (chunk) => {
    disk.write(chunk);
    unanswered += chunk.length;
    if (unanswered < recordBytes) return;
    disk.sync();
    socket.write(Buffer.alloc(Math.floor(unanswered / recordBytes)));
    unanswered %= recordBytes;
  });
});
server.listen(0, '127.0.0.1', () => process.send?.((server.address() as AddressInfo).port));
process.on('disconnect', () => process.exit(0));
