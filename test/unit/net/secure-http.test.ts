import { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import type { IncomingMessage, Server } from 'node:http';
import { connect, type Socket } from 'node:net';
import { text as readText } from 'node:stream/consumers';
import { type ConnectionOptions, connect as connectTls, type TLSSocket } from 'node:tls';
import { afterEach, expect, it } from 'vitest';
import type { Endpoint } from '../../../src/net/address.js';
import { createConnectionPool, startHttpRequest } from '../../../src/net/dial.js';
import { createHttpServer, listen } from '../../../src/net/listen.js';
import { getVerifiedPeerNode } from '../../../src/net/peer.js';
import type { TlsListenerConfig } from '../../../src/net/secure-port.js';
import type { TlsTrustConfig } from '../../../src/net/trust.js';
import { computeCaPin } from '../../../src/security/certificates/certificate.js';
import { identityOf, newAuthority, ringOf } from '../../harness/identities.js';

const authority = newAuthority();
const stranger = newAuthority();
const servers: Server[] = [];
const sockets = new Set<Socket>();

afterEach(async () => {
  for (const server of servers.splice(0)) {
    const closed = once(server, 'close');
    server.close();
    for (const socket of sockets) socket.destroy();
    await closed;
  }
});

/** Starts a server that responds with the verified client identity and records the requested paths. */
async function serve(
  secure?: TlsListenerConfig,
): Promise<{ readonly at: Endpoint; readonly server: Server; readonly paths: string[] }> {
  const paths: string[] = [];
  const server = createHttpServer(
    {},
    (request, response) => {
      paths.push(request.url ?? '');
      const peer = getVerifiedPeerNode(request.socket);
      response.end(peer === undefined ? 'nobody' : `${peer.role} ${peer.id}`);
    },
    secure,
  );
  servers.push(server.on('connection', (socket) => sockets.add(socket)));
  return { at: await listen(server, { ip: '127.0.0.1', port: 0, backlog: 16 }, () => undefined), server, paths };
}

async function ask(
  { ip, port }: Endpoint,
  trust?: TlsTrustConfig,
  agent?: ReturnType<typeof createConnectionPool>,
): Promise<string> {
  const request = startHttpRequest({ host: ip, port }, { path: '/asked', trust, agent });
  request.end();
  const [response] = (await once(request, 'response')) as [IncomingMessage];
  let text = '';
  for await (const chunk of response) text += chunk;
  return `${response.statusCode} ${text}`;
}

/** Connects like a third-party TLS client, by default without verifying the certificate. */
async function connectSecurely({ ip, port }: Endpoint, options: ConnectionOptions = {}): Promise<TLSSocket> {
  const socket = connectTls({ host: ip, port, rejectUnauthorized: false, ...options });
  await once(socket, 'secureConnect');
  return socket;
}

it('identifies nodes by certificate, and treats foreign or expired ones as anonymous', async () => {
  const { at } = await serve({ keys: ringOf(authority, 'master'), plain: 'refused' });
  const id = '00000000-0000-4000-8000-000000000001';
  expect(await ask(at, { keys: ringOf(authority, 'agent', { id }), role: 'master' })).toBe(`200 agent ${id}`);
  expect(await ask(at, { authorities: [authority.certificate], role: 'master' })).toBe('200 nobody');
  const foreign = identityOf(stranger, 'agent', { authorities: [authority.certificate] });
  expect(await ask(at, { keys: { identity: foreign } as never, role: 'master' })).toBe('200 nobody');
  const expired = ringOf(authority, 'agent', { days: -0.01 });
  expect(await ask(at, { keys: expired, role: 'master' })).toBe('200 nobody');
});

it('sends no request to a server with the wrong CA, the wrong role or an expired certificate', async () => {
  const cases: readonly (readonly [TlsListenerConfig, RegExp])[] = [
    [{ keys: ringOf(stranger, 'master'), plain: 'refused' }, /not issued by this cluster/],
    [{ keys: ringOf(authority, 'agent'), plain: 'refused' }, /for the master role, but got that of agent/],
    [{ keys: ringOf(authority, 'master', { days: -0.01 }), plain: 'refused' }, /is not valid after .* \(current time:/],
  ];
  for (const [secure, reason] of cases)
    for (const maxVersion of ['TLSv1.2', 'TLSv1.3'] as const) {
      const { at, paths } = await serve({ ...secure, rules: { maxVersion } });
      const trust: TlsTrustConfig = { authorities: [authority.certificate], role: 'master' };
      for (let attempt = 0; attempt < 5; attempt++) await expect(ask(at, trust)).rejects.toThrow(reason);
      expect(paths).toEqual([]);
    }
});

it('trusts a CA by its pinned digest', async () => {
  const { at, paths } = await serve({ keys: ringOf(authority, 'master'), plain: 'refused' });
  expect(await ask(at, { role: 'master', pin: computeCaPin(authority.certificate) })).toBe('200 nobody');
  await expect(ask(at, { role: 'master', pin: computeCaPin(stranger.certificate) })).rejects.toThrow(
    /does not match the join token/,
  );
  expect(paths).toHaveLength(1);
});

it('reuses pooled connections to a verified server', async () => {
  const { at, server } = await serve({ keys: ringOf(authority, 'master'), plain: 'refused' });
  const id = '00000000-0000-4000-8000-000000000002';
  const agent = createConnectionPool(1, { keys: ringOf(authority, 'agent', { id }), role: 'master' });
  let accepted = 0;
  server.on('connection', () => {
    accepted += 1;
  });
  for (let i = 0; i < 3; i++) expect(await ask(at, undefined, agent)).toBe(`200 agent ${id}`);
  expect(accepted).toBe(1);
  agent.destroy();
});

it('responds to plain HTTP on a TLS-only port with an explanatory 400', async () => {
  const { at, paths } = await serve({ keys: ringOf(authority, 'master'), plain: 'refused' });
  expect(await ask(at)).toBe('400 This port speaks HTTPS');
  expect(paths).toEqual([]);
});

it('serves plain HTTP and TLS on one port if plaintext is allowed', async () => {
  const { at } = await serve({ keys: ringOf(authority, 'master'), plain: 'taken' });
  expect(await ask(at)).toBe('200 nobody');
  expect(await ask(at, { keys: ringOf(authority, 'agent'), role: 'master' })).toMatch(/^200 agent /);
});

it('falls back to plain HTTP only if plainToo is set', async () => {
  const { at } = await serve();
  const trust: TlsTrustConfig = { keys: ringOf(authority, 'agent'), role: 'master' };
  await expect(ask(at, trust)).rejects.toThrow();
  expect(await ask(at, { ...trust, plainToo: true })).toBe('200 nobody');
});

it('serves a renewed certificate without closing existing connections', async () => {
  const keys = ringOf(authority, 'master');
  const { at, server } = await serve({ keys, plain: 'refused' });
  const before = await connectSecurely(at);
  const identity = identityOf(authority, 'master');
  keys.replace(identity);
  before.write('GET /still-here HTTP/1.1\r\nHost: x\r\n\r\n');
  expect(String(await once(before, 'data'))).toContain('200 OK');
  const after = await connectSecurely(at);
  const serial = (socket: TLSSocket) => socket.getPeerX509Certificate()?.serialNumber;
  expect(serial(after)).toBe(new X509Certificate(identity.certificate).serialNumber);
  expect(serial(after)).not.toBe(serial(before));
  expect(server.listening).toBe(true);
});

it("presents the operator's certificate to tools and the cluster certificate to nodes", async () => {
  const shown = identityOf(stranger, 'master');
  const { at } = await serve({ keys: ringOf(authority, 'master'), shown, plain: 'refused' });
  expect(await ask(at, { authorities: [stranger.certificate] })).toBe('200 nobody');
  await expect(ask(at, { authorities: [authority.certificate] })).rejects.toThrow();
  expect(await ask(at, { keys: ringOf(authority, 'agent'), role: 'master' })).toMatch(/^200 agent /);
});

it('lets a standard TLS client verify the node role by server name', async () => {
  const shown = identityOf(stranger, 'master');
  const { at } = await serve({ keys: ringOf(authority, 'agent'), shown, plain: 'refused' });
  const strict = { ca: authority.certificate, rejectUnauthorized: true };
  const socket = await connectSecurely(at, { ...strict, servername: 'agent.mesoctl.internal' });
  expect(socket.authorized).toBe(true);
  await expect(connectSecurely(at, { ...strict, servername: 'master.mesoctl.internal' })).rejects.toThrow(/altnames/);
});

it('does not authenticate a client by session resumption', async () => {
  const { at } = await serve({ keys: ringOf(authority, 'master'), plain: 'refused' });
  const { certificate: cert, key } = identityOf(authority, 'agent');
  for (const maxVersion of ['TLSv1.2', 'TLSv1.3'] as const) {
    const first = await connectSecurely(at, { cert, key, maxVersion });
    first.write('GET / HTTP/1.1\r\nHost: x\r\n\r\n');
    expect(String(await once(first, 'data'))).toContain('agent');
    const again = await connectSecurely(at, { maxVersion, session: first.getSession() });
    again.write('GET / HTTP/1.1\r\nHost: x\r\n\r\n');
    expect(String(await once(again, 'data'))).toContain('nobody');
  }
});

it('leaks no connections when clients disconnect before, during or after the handshake', async () => {
  const { at, server } = await serve({ keys: ringOf(authority, 'master'), plain: 'refused' });
  const count = () => new Promise<number>((resolve) => server.getConnections((_error, open) => resolve(open)));
  for (let i = 0; i < 30; i++) {
    const socket = connect(at.port, at.ip);
    await once(socket, 'connect');
    if (i % 3 === 0) socket.destroy();
    else {
      const secure = connectTls({ socket, rejectUnauthorized: false });
      secure.on('error', () => undefined);
      if (i % 3 === 1) socket.write('x', () => socket.destroy());
      else secure.once('secureConnect', () => secure.destroy());
    }
  }
  await expect.poll(count, { timeout: 5_000 }).toBe(0);
});

it('reads a request of several TLS records while the previous response is still being written', async () => {
  const { at, server } = await serve({ keys: ringOf(authority, 'master'), plain: 'refused' });
  const socket = (await connectSecurely(at)).on('error', () => undefined);
  const body = 'x'.repeat(480);
  // The POST becomes two records, which are small enough for one read.
  socket.setMaxSendFragment(512);
  socket.write('GET / HTTP/1.1\r\nHost: a\r\n\r\n');
  const [, response] = await once(server.removeAllListeners('request'), 'request');
  // The response exceeds the kernel's buffers, and the client reads it only after the next request has arrived.
  response.end(Buffer.alloc(32 << 20));
  socket.write(`POST / HTTP/1.1\r\nHost: a\r\nContent-Length: ${body.length}\r\n\r\n${body}`);
  const failure = once(server, 'clientError');
  const [request] = await once(server, 'request');
  socket.resume();
  expect(await Promise.race([readText(request), failure])).toBe(body);
});
