/** `why app` shows what an app that leaves its visitors waiting is doing. The test sends the ingress's reports. */
import { writeFileSync } from 'node:fs';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { MultihostCluster } from './cluster.js';

/** It responds only to `ping`, and keeps all connections open. */
const DATABASE = `import socket
server, clients = socket.create_server(('', 5432)), []
while True:
    clients.append(server.accept()[0])
    if clients[-1].recv(4) == b'ping': clients[-1].send(b'pong')`;
/** The app has two connections that wait for the database, an idle one, and one from a client that it has answered. */
const WEB = `import socket, time
server = socket.create_server(('', 8000))
visitor, served = socket.create_connection(('127.0.0.1', 8000)), server.accept()[0]
served.send(b'page')
pool = [socket.create_connection(('db', 5432)) for _ in range(3)]
for connection, query in zip(pool, [b'lock', b'ping', b'ping']): connection.send(query)
pool[1].recv(4)
time.sleep(0.1)
pool[1].send(b'lock')
print('the pool is exhausted', flush=True)
while True:
    sum(range(300000))
    time.sleep(0.05)`;
const ROUTE = 'http://shop.test';
const cluster = new MultihostCluster({ masters: 1 });

beforeAll(() => cluster.start(), 300_000);
afterAll(() => cluster.stop());

test('names the server for which it waits, its CPU use and its last lines', { timeout: 400_000 }, async () => {
  const python = (code: string) => ({ args: ['/usr/bin/python3', '-c', code], cpus: 0.01, network: 'bridge' });
  const services = {
    db: { ...python(DATABASE), ports: { sql: 5432 }, health: { tcp: true, interval: '1s' } },
    web: { ...python(WEB), ports: { http: 8000 }, routes: [ROUTE], needs: { db: 'ready' } },
  };
  writeFileSync(cluster.path('shop.json'), JSON.stringify({ kind: 'project', name: 'shop', services }));
  await cluster.output('ann', 'project', 'deploy', '-f', cluster.path('shop.json'), '--timeout', '2m');
  const counts = { requests: 9, failures: 0, abandoned: 9, latency: [0, 0, 0, 0, 0, 9, 0] };
  const body = { ingress: 'edge', samples: [{ app: '/shop/web', route: ROUTE, ...counts }] };
  await cluster.until('the problem is listed', async () => {
    await cluster.request('ann', cluster.urlOf('m1', 'services', '/mesoctl/v1/routes/reports'), { body });
    const { text } = await cluster.request('ann', cluster.urlOf('m1', 'services', '/mesoctl/v1/problems'));
    return text.includes('requests-failing');
  });
  const expectWhy = (...args: string[]) =>
    expect.poll(async () => JSON.parse(await cluster.output('ann', 'why', ...args, '--json')), { timeout: 60_000 });
  const log = expect.arrayContaining(['the pool is exhausted']);
  const summary = expect.stringMatching(/is busy, .* waiting for a response from db:5432 on 2 connections\./);
  await expectWhy('app', 'shop/web').toMatchObject({ summary, log });
  await expectWhy('project', 'shop').toMatchObject({ log });
});
