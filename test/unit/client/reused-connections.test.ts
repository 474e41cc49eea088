/** A connection that closes before the response proves nothing, so idle ones are given up before the server closes them. */
import type { Socket } from 'node:net';
import { afterEach, expect, it, vi } from 'vitest';
import { AgentClient } from '../../../src/client/agent-client.js';
import { CallPipeline } from '../../../src/client/call-pipeline.js';
import { OperatorClient } from '../../../src/client/operator-client.js';
import { FakeMaster } from './fake-master.js';

const TEARDOWN = { type: 'TEARDOWN', teardown: { framework_id: { value: 'f' } } } as const;
const open: { close(): unknown }[] = [];
afterEach(async () => {
  vi.useRealTimers();
  for (const one of open.splice(0)) await one.close();
});

/** Starts a server that records each request's connection, and ends that of its second request with `close`. */
async function startServer(close?: (socket: Socket) => void) {
  const sockets: Socket[] = [];
  const server = await FakeMaster.start((_, response) => {
    sockets.push(response.socket as Socket);
    if (sockets.length === 2 && close !== undefined) close(response.socket as Socket);
    else response.writeHead(202, { 'Content-Length': 0 }).end();
  });
  open.push(server);
  return { address: { host: '127.0.0.1', port: server.port }, sockets };
}

type Address = Awaited<ReturnType<typeof startServer>>['address'];

function operatorOf(...masters: Address[]): OperatorClient {
  const client = new OperatorClient({ masters, format: 'json', unreachableTimeoutMs: 60_000 });
  open.unshift(client);
  return client;
}

/** Each returns a function that sends a change, and the error for a change with an unknown outcome. */
const CLIENTS: Record<string, (address: Address) => [() => Promise<unknown>, object]> = {
  OperatorClient(address) {
    const client = operatorOf(address);
    return [() => client.call(TEARDOWN), { code: 'OUTCOME_UNKNOWN' }];
  },
  AgentClient(address) {
    const client = new AgentClient({ agent: address, format: 'json' });
    open.unshift(client);
    return [() => client.call({ type: 'PRUNE_IMAGES' }), { code: 'OUTCOME_UNKNOWN' }];
  },
  CallPipeline(address) {
    const pipe = new CallPipeline({ address, connectTimeoutMs: 60_000, responseTimeoutMs: 60_000, onClosed() {} });
    open.unshift({ close: () => pipe.end() });
    return [() => pipe.send({ path: '/', headers: {}, body: '{}' }), { maybeSeen: true }];
  },
};

for (const [name, connect] of Object.entries(CLIENTS)) {
  it.each(['destroy', 'resetAndDestroy'] as const)(`${name} reports an unknown outcome after %s`, async (close) => {
    const { address, sockets } = await startServer((socket) => socket[close]());
    const [send, unknown] = connect(address);
    await send();
    await expect(send()).rejects.toMatchObject(unknown);
    expect([sockets.length, new Set(sockets).size]).toEqual([2, 1]);
  });

  it.each([
    [29_000, 1],
    [31_000, 2],
  ])(`${name} sends two changes %i ms apart on %i connections`, async (idleMs, connections) => {
    vi.useFakeTimers({ toFake: ['Date'] });
    const { address, sockets } = await startServer();
    const [send] = connect(address);
    await send();
    await new Promise(setImmediate);
    vi.setSystemTime(Date.now() + idleMs);
    await send();
    expect(new Set(sockets).size).toBe(connections);
  });
}

it.each([
  [TEARDOWN, 0],
  [{ type: 'GET_AGENTS' } as const, 1],
])('after a reset, %j is sent to another master %i times', async (call, count) => {
  const [first, second] = [await startServer((socket) => socket.resetAndDestroy()), await startServer()];
  const client = operatorOf(first.address, second.address);
  await client.getAgents();
  await client.call(call).catch(() => undefined);
  expect([first.sockets.length, second.sockets.length]).toEqual([2, count]);
});

it.each([
  [{ type: 'GET_AGENTS' } as const, 2, 'succeeded', 3],
  [{ type: 'GET_AGENTS' } as const, 3, 'NO_MASTER', 3],
  [TEARDOWN, 1, 'OUTCOME_UNKNOWN', 1],
])('%j at one address that resets %i connections: %s after %i attempts', async (call, resets, outcome, attempts) => {
  let count = 0;
  const balancer = await FakeMaster.start((_, response) => {
    if (++count <= resets) response.socket?.resetAndDestroy();
    else response.writeHead(202, { 'Content-Length': 0 }).end();
  });
  open.push(balancer);
  const client = operatorOf({ host: '127.0.0.1', port: balancer.port });
  const result = await client.call(call).then(
    () => 'succeeded',
    (error: { readonly code: string }) => error.code,
  );
  expect([result, count]).toEqual([outcome, attempts]);
});
