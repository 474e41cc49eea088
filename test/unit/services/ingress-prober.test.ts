/** The scheduler's probes of an ingress, against real TCP and TLS servers, with a manual clock. */
import { once } from 'node:events';
import { type AddressInfo, createServer, type Server } from 'node:net';
import { createSecureContext, createServer as createTlsServer, type SecureContext } from 'node:tls';
import { expect, onTestFinished, test } from 'vitest';
import type { ServicesView } from '../../../src/services/core/model/view.js';
import type { KnownIngress } from '../../../src/services/records/routes.js';
import { identityOf, newAuthority } from '../../harness/identities.js';
import { ProbedIngresses } from '../../harness/probed-ingresses.js';

const [PUBLIC_CA, PRIVATE_CA] = [newAuthority(), newAuthority()];
const HOST = 'shop.test';

function contextOf(authority = PUBLIC_CA, name = HOST, days = 1): SecureContext {
  const { certificate, key } = identityOf(authority, 'agent', { names: [name], days });
  return createSecureContext({ cert: certificate, key });
}

async function listen(server: Server, port = 0): Promise<number> {
  await once(server.listen(port, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  return (server.address() as AddressInfo).port;
}

async function start(served: SecureContext | undefined, given: Partial<KnownIngress> = {}, hosts = [HOST]) {
  const proxy = { served, serverNames: [] as string[], bytes: 0 };
  const count = (chunk: Buffer) => {
    proxy.bytes += chunk.length;
  };
  const http = createServer((socket) => socket.on('data', count));
  const https = createTlsServer({
    SNICallback(name, respond) {
      proxy.serverNames.push(name);
      respond(null, proxy.served);
    },
  }).on('secureConnection', (socket) => socket.on('data', count).on('error', () => undefined));
  const ports = { httpPort: await listen(http), httpsPort: await listen(https) };
  const specs = hosts.map((host, i) => ({
    ...{ id: `/a${i}`, role: 'a', networks: [], routes: [{ url: `https://${host}` }] },
    portDefinitions: [{ port: 0, protocol: 'tcp' }],
  }));
  const view = { apps: new Map(specs.map((spec) => [spec.id, { spec }])) } as unknown as ServicesView;
  const edge = { id: '1', name: 'edge', address: '127.0.0.1', listen: [], ...ports, ...given };
  return { http, proxy, scheduler: new ProbedIngresses(view, edge, PUBLIC_CA.certificate), ...ports };
}

test('records a port that has closed for 30 s, also across a takeover, and sends no data', async () => {
  const { http, httpPort, proxy, scheduler } = await start(contextOf());
  await scheduler.probeAfter(0);
  await once(http.close(), 'close');
  scheduler.takeOver();
  expect(await scheduler.probeAfter(5, 29)).toMatchObject({ closedPorts: [] });
  const closed = { closedPorts: [{ port: httpPort, isRefused: true }] };
  expect(await scheduler.probeAfter(1)).toMatchObject(closed);
  scheduler.takeOver();
  expect(await scheduler.probeAfter(5)).toMatchObject(closed);
  await listen(http, httpPort);
  expect(await scheduler.probeAfter(5)).toMatchObject({ closedPorts: [] });
  expect(proxy.bytes).toBe(0);
});

test('a port that was never reached, or that the operator has had forgotten, is not closed', async () => {
  const { http, httpsPort, scheduler } = await start(contextOf());
  await scheduler.probeAfter(0);
  expect(scheduler.known.forget(() => true)).toBe(0);
  await once(http.close(), 'close');
  expect((await scheduler.probeAfter(5, 30))?.closedPorts).toHaveLength(1);
  expect(scheduler.known.forget(() => true)).toBe(1);
  expect(await scheduler.probeAfter(5, 60)).toMatchObject({ reachedPorts: [httpsPort], closedPorts: [] });
});

test('a port gets a new grace period when its ingress returns', async () => {
  const { http, scheduler } = await start(contextOf());
  await scheduler.probeAfter(0);
  await once(http.close(), 'close');
  await scheduler.probeAfter(5, 30);
  await scheduler.restartIngress();
  expect(await scheduler.probeAfter(5)).toMatchObject({ closedPorts: [] });
  expect((await scheduler.probeAfter(30))?.closedPorts).toHaveLength(1);
});

const OTHER_HOST = contextOf(PUBLIC_CA, 'default.test');

test.each([
  ['a renewal', contextOf(), contextOf(), []],
  ['a renewal from a private CA', contextOf(PRIVATE_CA), contextOf(PRIVATE_CA), []],
  ['a certificate that is still missing', OTHER_HOST, OTHER_HOST, []],
  ['a handshake that has never worked', undefined, undefined, []],
  ['a lost certificate', contextOf(), OTHER_HOST, ['host']],
  ['a lost certificate from a private CA', contextOf(PRIVATE_CA), OTHER_HOST, ['host']],
  ['a certificate that is no longer trusted', contextOf(), contextOf(PRIVATE_CA), ['trust']],
  ['a handshake that no longer works', contextOf(), undefined, ['handshake']],
])('judges %s after a restart of the ingress, and after a takeover', async (_, before, after, expected) => {
  const { proxy, scheduler } = await start(before);
  const checksAfter = async (...seconds: number[]) =>
    (await scheduler.probeAfter(...seconds))?.certificateFailures.map(({ check }) => check);
  await scheduler.probeAfter(0);
  proxy.served = after;
  await scheduler.restartIngress();
  expect(await checksAfter(15, 14)).toEqual([]);
  expect(await checksAfter(1)).toEqual(expected);
  scheduler.takeOver();
  expect(await checksAfter(5)).toEqual(expected);
  proxy.served = before;
  expect(await checksAfter(5)).toEqual([]);
});

test('reports the dates of an expired certificate, instead of a second problem', async () => {
  const { proxy, scheduler } = await start(contextOf());
  await scheduler.probeAfter(0);
  proxy.served = contextOf(PUBLIC_CA, HOST, -1);
  expect(await scheduler.probeAfter(15, 15)).toMatchObject({ certificateFailures: [] });
  expect(scheduler.certificates).toMatchObject([{ app: '/a0', route: `https://${HOST}` }]);
  expect(scheduler.certificates[0]?.expiresAt).toBeLessThan(Date.now());
});

test('makes 50 handshakes in a round, however many hosts there are', async () => {
  const hosts = Array.from({ length: 10_000 }, (_, i) => `${i}.test`);
  let connections = 0;
  const httpsPort = await listen(
    createServer((socket) => {
      connections++;
      socket.destroy();
    }),
  );
  const { scheduler } = await start(undefined, { httpsPort }, hosts);
  await scheduler.probeAfter(0, 15);
  // Each round also checks the port.
  await expect.poll(() => connections, { timeout: 20_000 }).toBe(2 * (1 + 50));
});

test('asks for a host that a wildcard covers, and skips the hosts that a handshake cannot name', async () => {
  const { proxy, scheduler } = await start(contextOf(), {}, ['*', '192.0.2.1', '*.shop.test']);
  await scheduler.probeAfter(0);
  expect(proxy.serverNames).toEqual(['mesoctl-probe.shop.test']);
});

test.each([
  ['whose address is only in a header', { address: undefined }],
  ['of another role', { roles: ['b'] }],
])('names no host to an ingress %s', async (_, given) => {
  const { proxy, scheduler } = await start(contextOf(), given);
  await scheduler.probeAfter(0);
  expect(proxy.serverNames).toEqual([]);
});
