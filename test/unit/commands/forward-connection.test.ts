/** The connections of `task forward` to an agent that has no frames. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { expect, onTestFinished, test } from 'vitest';
import { createPortConnector } from '../../../src/cli/workloads/task/forward-ports.js';
import type { TaskContainer } from '../../../src/cli/workloads/task/task-container.js';
import { FORWARD_PROTOCOL } from '../../../src/wire/tunnel-protocol.js';

test('sends plain bytes to an agent of 0.4.0, and asks for frames once for each container', async () => {
  const queries: string[] = [];
  const agent = createServer().on('upgrade', async ({ url = '' }, socket) => {
    const query = new URLSearchParams(url.split('?')[1]);
    queries.push(String(query));
    if (!query.has('port')) return void socket.end('HTTP/1.1 400 Bad Request\r\nContent-Length: 0\r\n\r\n');
    socket.write(`HTTP/1.1 101 Switching Protocols\r\nUpgrade: ${FORWARD_PROTOCOL}\r\nConnection: Upgrade\r\n\r\n`);
    const [request] = await once(socket, 'data');
    socket.end(`got ${request}`);
  });
  await once(agent.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void agent.close());
  const address = { host: '127.0.0.1', port: (agent.address() as AddressInfo).port };
  const connect = createPortConnector(new AbortController().signal);
  for (const value of ['a', 'a', 'b']) {
    const task = { address, containerId: { value }, hostname: 'a1', taskId: 'web' } as TaskContainer;
    expect(await text((await connect(task, '80')).end('hello'))).toBe('got hello');
  }
  expect(queries.map((query) => query.replace('container_id=', ''))).toEqual([
    'a&framed_port=80',
    'a&port=80',
    'a&port=80',
    'b&framed_port=80',
    'b&port=80',
  ]);
});
