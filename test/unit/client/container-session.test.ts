// Tests the I/O streams of a container process against a fake agent.
import { createServer, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { afterEach, expect, it, vi } from 'vitest';
import { deferred } from '../../../src/base/system/deferred.js';
import { relaySession } from '../../../src/cli/workloads/task/relay-session.js';
import { openSessionOutput, SessionInput } from '../../../src/client/container-session.js';
import * as agent from '../../../src/wire/gen/agent.js';
import { encodeMessage } from '../../../src/wire/message-body.js';
import { encodeRecord } from '../../../src/wire/recordio.js';

const server = createServer();
const containerId = { value: 'c' };

async function startAgent(answer: (response: ServerResponse) => void) {
  server.removeAllListeners('request').on('request', (request, response) => {
    request.resume();
    answer(response);
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  return { host: '127.0.0.1', port: (server.address() as AddressInfo).port };
}

afterEach(() => {
  vi.useRealTimers();
  server.closeAllConnections();
  return new Promise((resolve) => server.close(resolve));
});

it('fails with CONNECTION_LOST when the agent misses three heartbeats', async () => {
  const io: agent.ProcessIO = { type: 'DATA', data: { type: 'STDOUT', data: Buffer.from('$ ') } };
  const address = await startAgent((response) =>
    response.writeHead(200).write(encodeRecord(encodeMessage('protobuf', agent.ProcessIO, io))),
  );
  const output = await openSessionOutput(address, {
    type: 'ATTACH_CONTAINER_OUTPUT',
    attach_container_output: { container_id: containerId },
  });
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  expect(Buffer.from((await output.next()).value?.data ?? []).toString()).toBe('$ ');
  const next = output.next();
  const lost = expect(next).rejects.toMatchObject({ code: 'CONNECTION_LOST' });
  await vi.advanceTimersByTimeAsync(100_000);
  await lost;
});

it('reports that another client is attached to the input', async () => {
  const address = await startAgent((response) => response.writeHead(409).end());
  let input: SessionInput | undefined;
  const failure = await new Promise((resolve) => {
    input = new SessionInput(address, containerId, resolve);
  });
  expect(failure).toBe('taken');
  await input?.write(Buffer.from('for nobody'));
});

it('sends heartbeats while the input is idle', async () => {
  const received = deferred<void>();
  const heartbeat = encodeMessage('protobuf', agent.ProcessIO_Control, { type: 'HEARTBEAT' });
  const address = await startAgent(({ req }) =>
    req.on('data', (chunk) => chunk.includes(heartbeat) && received.resolve()),
  );
  vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] });
  const input = new SessionInput(address, containerId);
  vi.advanceTimersByTime(30_000);
  await received.promise;
  input.close();
});

it('fails a session whose input is lost while its output stays open', async () => {
  const address = await startAgent((response) => {
    if (response.req.headers['content-length'] === undefined) response.destroy();
    else response.flushHeaders();
  });
  const session = relaySession({
    address,
    containerId,
    call: { type: 'ATTACH_CONTAINER_OUTPUT', attach_container_output: { container_id: containerId } },
    hasTerminal: false,
    input: 'closed',
    write: () => Promise.resolve(),
    leave: new AbortController().signal,
  });
  await expect(session).rejects.toMatchObject({ code: 'CONNECTION_LOST' });
});
