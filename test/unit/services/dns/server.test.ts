import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { decode } from 'dns-packet';
import { expect, onTestFinished, test } from 'vitest';
import { answerQuery } from '../../../../src/services/dns/answer.js';
import { DnsServer, type DnsServerOptions } from '../../../../src/services/dns/server.js';
import { until } from '../../../harness/process.mjs';
import { silentLogger } from '../../http/fixture.js';
import { askByTcp, askByUdp, framed, queryOf, said, zoneOf } from './fixture.js';

const zone = zoneOf([{}]);
const LEADER = queryOf('leader.mesos');
/** No test waits so long: what closes a connection is not the time. */
const NEVER_MS = 3_600_000;

function serverOf(more: Partial<DnsServerOptions> = {}): DnsServer {
  const server = new DnsServer({
    ip: '127.0.0.1',
    port: 0,
    logger: silentLogger,
    answer: (packet, transport) => answerQuery(zone, packet, transport),
    limits: { deadlineMs: NEVER_MS },
    ...more,
  });
  onTestFinished(() => server.close());
  return server;
}

function connection(port: number): Socket {
  const socket = connect(port, '127.0.0.1').on('error', () => undefined);
  onTestFinished(() => void socket.destroy());
  return socket.resume();
}

async function askOn(socket: Socket): Promise<void> {
  socket.write(framed(LEADER));
  await once(socket, 'data');
}

test('UDP is answered, also after what is no query, or cannot be answered', async () => {
  const port = await serverOf({
    answer(packet, transport) {
      if (packet.includes('bug')) throw new Error('a bug');
      return answerQuery(zone, packet, transport);
    },
  }).open();
  expect(said(await askByUdp(port, Buffer.from('no'), queryOf('bug.mesos'), LEADER))).toEqual(['10.0.0.2']);
});

test.each(['127.0.0.1', '127.0.0.2'])('on a wildcard address, a UDP query to %s is answered from there', async (ip) => {
  const port = await serverOf({ ip: '0.0.0.0' }).open();
  const client = createSocket('udp4');
  onTestFinished(() => void client.close());
  client.send(LEADER, port, ip);
  const [, from] = await once(client, 'message');
  expect(from).toMatchObject({ address: ip, port });
});

test('queries that come at once on a connection are all answered, in their order', async () => {
  const replies = await askByTcp(await serverOf().open(), LEADER, queryOf('no.mesos'), queryOf('master0.mesos'));
  expect(replies.map(said)).toEqual([['10.0.0.2'], 'NXDOMAIN', ['10.0.0.1']]);
});

test('a query may come in pieces', async () => {
  const socket = connection(await serverOf().open());
  const next = framed(queryOf('master0.mesos'));
  socket.write(Buffer.concat([framed(LEADER), next.subarray(0, 1)]));
  await once(socket, 'data');
  socket.write(next.subarray(1));
  const [reply] = await once(socket, 'data');
  expect(decode(reply.subarray(2)).answers).toMatchObject([{ data: '10.0.0.1' }]);
});

test.each([
  ['is no query', framed(Buffer.from('no'))],
  ['is too long for one', Buffer.from('GET / HTTP/1.1\r\n')],
])('what %s ends a connection', async (_, bytes) => {
  const socket = connection(await serverOf().open());
  socket.write(bytes);
  await until('it is closed', () => socket.closed);
});

test('a query has a deadline, however its bytes trickle', async () => {
  const socket = connection(await serverOf({ limits: { deadlineMs: 200 } }).open());
  socket.write(Buffer.from([0x10, 0]));
  await until('it is closed', () => socket.closed || !socket.write('x'), { deadlineMs: 20_000 });
});

test('one connection too many ends the one that has asked nothing for longest', async () => {
  const port = await serverOf({ limits: { connections: 2, deadlineMs: NEVER_MS } }).open();
  const [first, second] = [connection(port), connection(port)];
  for (const socket of [first, second, first]) await askOn(socket);
  await askOn(connection(port));
  await until('it is closed', () => second.closed);
  await askOn(first);
});

test('a port that is taken is an error, and nothing of it is kept', async () => {
  const other = serverOf();
  const port = await other.open();
  const server = serverOf({ port });
  const inUse = { code: 'PORT_IN_USE', message: `127.0.0.1:${port}, where DNS is to answer, is in use` };
  await expect(server.open()).rejects.toMatchObject(inUse);
  await other.close();

  const udp = createSocket('udp4').bind(port, '127.0.0.1');
  await once(udp, 'listening');
  await expect(server.open()).rejects.toMatchObject(inUse);
  await once(udp.close(), 'close');
  expect(await server.open()).toBe(port);
  expect((await askByTcp(port, LEADER)).map(said)).toEqual([['10.0.0.2']]);
});
