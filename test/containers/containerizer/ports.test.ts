/** Connections from the agent to ports of a container that has its own network namespace. */
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { buffer, text } from 'node:stream/consumers';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { probeHttp } from '../../../src/daemon/agent/shell/checks/http-probe.js';
import type { TaskPortDialer } from '../../../src/daemon/agent/shell/checks/task-network.js';
import { probeTcp } from '../../../src/daemon/agent/shell/checks/tcp-probe.js';
import { NetworkNamespaces } from '../../../src/runtime/network/namespaces.js';
import {
  hasOwnNetwork,
  MAX_FORWARDED_CONNECTIONS,
  PortConnection,
} from '../../../src/runtime/network/port-connection.js';
import { type BareContainer, startBare } from './bare-container.js';
import { openDescriptors, until } from './fixture.js';

const id = randomUUID();
const [HTTP, ECHO, HTTP_SIX, HASTY, CLOSED, SINK] = [8000, 8001, 8002, 8003, 8004, 8005];
const SERVER = `
  const http = require('node:http'), net = require('node:net');
  const answer = (request, response) => request.url === '/quit' ? process.exit() : response.end('hello');
  const up = () => console.log('up');
  http.createServer(answer).listen(${HTTP}, '127.0.0.1', up);
  http.createServer(answer).listen(${HTTP_SIX}, '::1', up);
  net.createServer({ allowHalfOpen: true }, (socket) => socket.pipe(socket)).listen(${ECHO}, '127.0.0.1', up);
  const sink = (socket) => socket.end().resume().on('end', () => console.error(socket.bytesRead));
  net.createServer({ allowHalfOpen: true }, sink).listen(${SINK}, '127.0.0.1', up);
  net.createServer((socket) => socket.end('go away')).listen(${HASTY}, '127.0.0.1', up);`;

describe("ports in a container's network namespace", () => {
  // The path exceeds the maximum length of a Unix socket address.
  const dir = mkdtempSync(join(tmpdir(), `mesoctl-ports-${'long-'.repeat(12)}`));
  const namespaces = new NetworkNamespaces(join(dir, 'networks'));
  let container: BareContainer;

  beforeAll(async () => {
    container = await startBare(dir, [process.execPath, '-e', SERVER], { network: await namespaces.make(id) });
    await until('the servers listen', () => container.output('stdout') === 'up\n'.repeat(5));
  });
  afterAll(async () => {
    if (hasOwnNetwork(container.recordDir)) dial(HTTP).end('GET /quit HTTP/1.1\r\nHost: x\r\n\r\n');
    await container.ended;
    await namespaces.remove(id);
    await namespaces.close();
    rmSync(dir, { recursive: true });
  });

  function dial(port: number, host = '127.0.0.1'): PortConnection {
    return new PortConnection(container.recordDir, { host, port });
  }
  const network: TaskPortDialer = { connect: ({ host, port }) => dial(port, host) };
  const target = { containerId: id, host: '127.0.0.1', port: HTTP } as const;
  const page = { ...target, scheme: 'http', path: '/' } as const;

  it('are reachable by TCP and HTTP probes', async () => {
    const answered = { kind: 'answered', statusCode: 200 };
    expect(await probeTcp(network, target, 5_000)).toEqual({ kind: 'connected', succeeded: true });
    expect(await probeHttp(network, page, 5_000)).toEqual(answered);
    expect(await probeHttp(network, { ...page, host: '::1', port: HTTP_SIX }, 5_000)).toEqual(answered);
  });

  it('are probed while users have all of their connections open', async () => {
    const forwarded = { host: '127.0.0.1', port: ECHO, isForwarded: true };
    const open = Array.from(
      { length: MAX_FORWARDED_CONNECTIONS },
      () => new PortConnection(container.recordDir, forwarded),
    );
    await Promise.all(open.map((connection) => once(connection, 'connect')));
    expect(await probeTcp(network, target, 5_000)).toEqual({ kind: 'connected', succeeded: true });
    await Promise.all(open.map((connection) => text(connection.end())));
  });

  it('receive everything that is sent after the server has finished sending', async () => {
    const connection = Object.assign(dial(SINK), { allowHalfOpen: true });
    await once(connection.resume(), 'end');
    connection.end(Buffer.alloc(4e6));
    await until('the server has counted', () => container.output('stderr').endsWith('\n'));
    expect(container.output('stderr')).toBe('4000000\n');
  });

  it('report ECONNREFUSED when closed, like host ports', async () => {
    const closed = { ...target, port: CLOSED };
    const why = `connect ECONNREFUSED 127.0.0.1:${CLOSED}`;
    expect(await probeTcp(network, closed, 5_000)).toEqual({ kind: 'connected', succeeded: false, why });
    expect(await probeHttp(network, { ...page, ...closed }, 5_000)).toMatchObject({
      message: expect.stringContaining(why),
    });
    const [error] = await once(dial(CLOSED), 'error');
    expect(error).toMatchObject({ code: 'ECONNREFUSED', address: '127.0.0.1', port: CLOSED });
  });

  it('transfer a large payload intact to a slow reader', async () => {
    const sent = Buffer.alloc(3_000_000, 'all of this comes back ');
    const echo = dial(ECHO);
    echo.write(sent);
    await new Promise((resolve) => setTimeout(resolve, 100));
    const received: Buffer[] = [];
    let length = 0;
    for await (const chunk of echo as AsyncIterable<Buffer>) {
      received.push(chunk);
      length += chunk.length;
      if (length === sent.length) break;
    }
    expect(Buffer.concat(received).equals(sent)).toBe(true);
  });

  it('forward EOF in both directions', async () => {
    const echo = dial(ECHO);
    echo.end('the end');
    expect(await text(echo)).toBe('the end');
    expect((await buffer(dial(HASTY))).toString()).toBe('go away');
  });

  it('serve 100 concurrent probes despite idle connections, and leak no descriptors', async () => {
    const before = openDescriptors('self');
    const idle = Array.from({ length: 7 }, () => dial(ECHO));
    await Promise.all(idle.map((one) => once(one, 'connect')));
    const found = await Promise.all(Array.from({ length: 100 }, () => probeHttp(network, page, 30_000)));
    expect(found.filter(({ kind }) => kind === 'answered')).toHaveLength(100);
    for (const one of idle) one.destroy();
    await until('every connection is closed', () => openDescriptors('self') <= before);
  });

  it('time out at the connection limit, and recover when connections close', async () => {
    const idle = Array.from({ length: 8 }, () => dial(ECHO));
    await Promise.all(idle.map((one) => once(one, 'connect')));
    expect(await probeTcp(network, target, 50)).toEqual({ kind: 'failed', message: 'Connecting timed out after 50ms' });
    for (const one of idle) one.destroy();
    expect(await probeTcp(network, target, 5_000)).toEqual({ kind: 'connected', succeeded: true });
  });

  it('close when the container exits', async () => {
    const open = dial(ECHO);
    await once(open, 'connect');
    const over = once(open, 'close');
    expect(await probeHttp(network, { ...page, path: '/quit' }, 5_000)).toMatchObject({ kind: 'failed' });
    await container.ended;
    await over;
    expect(hasOwnNetwork(container.recordDir)).toBe(false);
    expect(await probeTcp(network, target, 5_000)).toMatchObject({ succeeded: false });
    rmSync(container.recordDir, { recursive: true });
    expect(await probeTcp(network, target, 5_000)).toMatchObject({ succeeded: false });
  });
});
