/** Tests the SDK over TLS: which certificates it trusts and which peers receive its credentials. */
import type { Server } from 'node:http';
import { type AddressInfo, connect, createServer } from 'node:net';
import { pipeline } from 'node:stream';
import { afterEach, expect, it } from 'vitest';
import { bearer } from '../../../src/client/access.js';
import { AgentClient } from '../../../src/client/agent-client.js';
import { OperatorClient } from '../../../src/client/operator-client.js';
import { SchedulerClient } from '../../../src/client/scheduler-client.js';
import { createHttpServer } from '../../../src/net/listen.js';
import type { CertificateAuthority } from '../../../src/security/certificates/certificate.js';
import type { NodeRole } from '../../../src/security/identity.js';
import { type IdentityOptions, newAuthority, ringOf } from '../../harness/identities.js';
import { subscribedRecord } from './fake-master.js';

const open: { close(): unknown }[] = [];
afterEach(() => {
  for (const one of open.splice(0)) one.close();
});

interface Node {
  readonly address: string;
  readonly shown: (string | undefined)[];
}

async function startNode(
  authority: CertificateAuthority,
  role: NodeRole,
  options: IdentityOptions = {},
): Promise<Node> {
  const shown: (string | undefined)[] = [];
  const server: Server = createHttpServer(
    {},
    (request, response) => {
      shown.push(request.headers.authorization);
      request.resume();
      const isScheduler = request.url === '/api/v1/scheduler' && request.headers['mesos-stream-id'] === undefined;
      response.writeHead(request.headers['mesos-stream-id'] === undefined ? 200 : 202, {
        'Content-Type': 'application/json',
        'Mesos-Stream-Id': 'stream-1',
      });
      if (isScheduler) response.write(subscribedRecord());
      else response.end();
    },
    { keys: ringOf(authority, role, options), plain: 'refused' },
  );
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  open.push({
    close: () => {
      server.closeAllConnections();
      server.close();
    },
  });
  return { address: `127.0.0.1:${(server.address() as AddressInfo).port}`, shown };
}

function accessTo(authority: CertificateAuthority) {
  return { authorities: [authority.certificate], authorization: () => bearer('mct_a.1') };
}

it("operator, agent and scheduler clients connect over TLS to nodes of the cluster's CA", async () => {
  const authority = newAuthority();
  const master = await startNode(authority, 'master');
  const operator = new OperatorClient({ masters: master.address, format: 'json', access: accessTo(authority) });
  open.push(operator);
  await operator.getAgents();
  await operator.getAgents();
  expect(master.shown).toEqual(['Bearer mct_a.1', 'Bearer mct_a.1']);

  const agent = await startNode(authority, 'agent');
  const client = new AgentClient({ agent: agent.address, format: 'json', access: accessTo(authority) });
  open.push(client);
  await client.getState();
  expect(agent.shown).toHaveLength(1);

  const framework = { name: 'f', user: 'u' };
  const scheduler = new SchedulerClient({
    masters: master.address,
    format: 'json',
    framework,
    access: accessTo(authority),
  });
  open.push(scheduler);
  for await (const _event of scheduler.events()) {
    await scheduler.revive();
    break;
  }
  expect(master.shown).toHaveLength(4);
});

it('sends no request to a master of another CA or to an agent that poses as a master', async () => {
  const [ours, theirs] = [newAuthority(), newAuthority()];
  for (const node of [await startNode(theirs, 'master'), await startNode(ours, 'agent')]) {
    const client = new OperatorClient({ masters: node.address, access: accessTo(ours) });
    open.push(client);
    await expect(client.getAgents()).rejects.toMatchObject({
      code: 'TLS_UNKNOWN_CA',
      suggestions: [`mesoctl login ${node.address}`],
    });
    // The non-idempotent call was never sent, so its error is not OUTCOME_UNKNOWN.
    await expect(client.teardown({ value: 'f' })).rejects.toMatchObject({ code: 'TLS_UNKNOWN_CA' });
    expect(node.shown).toEqual([]);
  }
});

it('suggests checking the clocks instead of logging in when a certificate has expired', async () => {
  const authority = newAuthority();
  const master = await startNode(authority, 'master', { days: -0.01 });
  const client = new OperatorClient({ masters: master.address, access: accessTo(authority) });
  open.push(client);
  await expect(client.getAgents()).rejects.toMatchObject({
    code: 'TLS_UNKNOWN_CA',
    suggestions: ["compare the output of 'date' on the master and on this machine"],
  });
});

it('reads the trusted CAs at each connection, so that a CA rotation takes effect', async () => {
  const [old, next] = [newAuthority(), newAuthority()];
  const master = await startNode(next, 'master');
  let { authorities } = accessTo(old);
  const access = {
    get authorities() {
      return authorities;
    },
  };
  const client = new OperatorClient({ masters: master.address, format: 'json', access });
  open.push(client);
  await expect(client.getAgents()).rejects.toMatchObject({ code: 'TLS_UNKNOWN_CA' });
  authorities = accessTo(next).authorities;
  await client.getAgents();
});

it('fails with TLS_REQUIRED when a plaintext client calls an HTTPS port', async () => {
  const authority = newAuthority();
  const master = await startNode(authority, 'master');
  const plain = new OperatorClient({ masters: master.address });
  open.push(plain);
  await expect(plain.getAgents()).rejects.toMatchObject({ code: 'TLS_REQUIRED' });
});

it('reports a master without TLS and sends it no request', async () => {
  const shown: unknown[] = [];
  const server = createHttpServer({}, ({ headers }, response) => {
    shown.push(headers.authorization);
    response.end();
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  open.push(server);
  const masters = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  const client = new OperatorClient({ masters, access: accessTo(newAuthority()) });
  open.push(client);
  await expect(client.getAgents()).rejects.toThrow('the server does not use TLS');
  expect(shown).toEqual([]);
});

it('a scheduler subscribes even if the TLS handshake takes longer than unreachableTimeoutMs', async () => {
  const authority = newAuthority();
  const master = await startNode(authority, 'master');
  const busy = createServer((socket) => {
    const passOn = () =>
      pipeline(socket, connect(Number(master.address.split(':')[1]), '127.0.0.1'), socket, () => undefined);
    socket.on('error', () => undefined);
    setTimeout(passOn, 300);
  });
  await new Promise<void>((resolve) => busy.listen(0, '127.0.0.1', resolve));
  const scheduler = new SchedulerClient({
    masters: `127.0.0.1:${(busy.address() as AddressInfo).port}`,
    format: 'json',
    framework: { name: 'f', user: 'u' },
    access: accessTo(authority),
    unreachableTimeoutMs: 100,
    waitForMaster: true,
    backOff: { firstMs: 1, maxMs: 1 },
  });
  open.push(scheduler, busy);
  let attempts = 0;
  for await (const event of scheduler.events()) {
    if (event.type === 'SUBSCRIBED') return await scheduler.revive();
    attempts += 1;
    expect(attempts).toBeLessThan(10);
  }
  expect.unreachable();
});

it('a call reaches a master that needs longer to connect than its share of the timeout', async () => {
  const authority = newAuthority();
  const master = await startNode(authority, 'master');
  const far = createServer((socket) => {
    const passOn = () =>
      pipeline(socket, connect(Number(master.address.split(':')[1]), '127.0.0.1'), socket, () => undefined);
    socket.on('error', () => undefined);
    setTimeout(passOn, 600);
  });
  await new Promise<void>((resolve) => far.listen(0, '127.0.0.1', resolve));
  const address = `127.0.0.1:${(far.address() as AddressInfo).port}`;
  const client = new OperatorClient({ masters: address, unreachableTimeoutMs: 400, access: accessTo(authority) });
  open.push(client, far);
  await client.call({ type: 'GET_HEALTH' });
  expect(master.shown).toHaveLength(1);
});
