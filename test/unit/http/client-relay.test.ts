/** The master's relay, and the client's choice between it and a direct connection. */
import { once } from 'node:events';
import { Agent, createServer, type IncomingMessage, type RequestListener, type ServerResponse } from 'node:http';
import { type AddressInfo, connect, createServer as createTcpServer, type Server, Socket } from 'node:net';
import { text } from 'node:stream/consumers';
import { describe, expect, it, onTestFinished } from 'vitest';
import { reject } from '../../../src/base/rejection.js';
import { deferred } from '../../../src/base/system/deferred.js';
import { createLogger } from '../../../src/base/system/logger.js';
import { type Access, accessForRole, withRelay } from '../../../src/client/access.js';
import { CallPipeline } from '../../../src/client/call-pipeline.js';
import { SessionInput } from '../../../src/client/container-session.js';
import { type HttpRequest, sendRequest } from '../../../src/client/http-request.js';
import { LeaderRoute } from '../../../src/client/leader-route.js';
import type { MasterHandlerContext } from '../../../src/daemon/master/http/handler-context.js';
import {
  ClientRelay,
  type ClientRelayOptions,
  withClientPort,
} from '../../../src/daemon/master/http/relay/client-relay.js';
import { findRelayHop, type RelayHop } from '../../../src/daemon/master/http/relay/relay-targets.js';
import { PUBLIC_ACCESS } from '../../../src/http/auth/access.js';
import { AuthenticationFailure } from '../../../src/http/auth/authenticator.js';
import { createHostGuard } from '../../../src/http/auth/host-guard.js';
import { Router } from '../../../src/http/router.js';
import { HttpServer } from '../../../src/http/server.js';
import { type Address, formatAddress } from '../../../src/net/address.js';
import { ALLOW_ALL_APPROVER } from '../../../src/security/rules/approver.js';
import { until } from '../../harness/process.mjs';

const TIMEOUTS = { connectTimeoutMs: 30_000, responseTimeoutMs: 30_000 };

async function listen(server: Server): Promise<Address> {
  const sockets = new Set<Socket>();
  await once(server.on('connection', (socket) => sockets.add(socket)).listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => {
    for (const socket of sockets) socket.destroy();
    server.close();
  });
  return { host: '127.0.0.1', port: (server.address() as AddressInfo).port };
}

/** Returns an address at which nothing listens: no server can get the port of an open outgoing connection. */
async function closedAddress(): Promise<Address> {
  const socket = connect(await listen(createTcpServer())).on('error', () => undefined);
  await once(socket, 'connect');
  return { host: '127.0.0.1', port: socket.localPort ?? 0 };
}

interface Setup extends Partial<ClientRelayOptions> {
  readonly kind?: RelayHop['kind'];
  readonly hasRelay?: boolean;
}

/** Starts a master that relays every address to one target. The client's `Authorization` is the caller's name. */
async function start(handle: RequestListener, { hasRelay = true, kind = 'agent', ...options }: Setup = {}) {
  const seen: IncomingMessage[] = [];
  const target = await listen(
    createServer((request, response) => {
      if (request.url === '/health') return void response.end();
      seen.push(request);
      handle(request, response);
    }),
  );
  const relay = new ClientRelay({
    approver: ALLOW_ALL_APPROVER,
    agentsAuthenticate: true,
    authenticator: {
      authenticate: ({ request: { headers } }) =>
        headers.authorization === undefined
          ? new AuthenticationFailure(reject('unauthenticated', 'log in'), {})
          : { proof: 'token', principal: headers.authorization, roles: [headers.authorization.slice(0, 1)] },
    },
    findHop: async (_address, scope) =>
      scope === 'masters' && kind !== 'master' ? reject('not-found', 'no master') : { kind, address: target },
    trustFor: () => undefined,
    ...options,
  });
  const router = new Router([]);
  router.add('/info', withClientPort({ methods: ['GET'], access: PUBLIC_ACCESS, handle: (to) => to.sendJson('{}') }));
  if (hasRelay) router.add('/relay', relay.route);
  const server = new HttpServer({
    router,
    hostGuard: createHostGuard([]),
    logger: createLogger({ name: 'test', level: 'silent' }),
  });
  const master = { host: '127.0.0.1', port: (await server.listen({ ip: '127.0.0.1', port: 0 })).port };
  onTestFinished(() => server.close(0));
  const hidden = await closedAddress();
  const logIn = async (name: string | undefined, at = master): Promise<Access> => {
    const access = withRelay({ authorization: () => name });
    const request = { what: 'info', path: '/info', headers: {}, isRepeatable: true, responseTimeoutMs: 30_000 };
    (await new LeaderRoute({ masters: [at], access }).send(request)).body.resume();
    return access;
  };
  const send = (access: Access, request: Partial<HttpRequest> = {}) =>
    sendRequest({
      address: hidden,
      path: '/a%2Fb?c=d',
      headers: {},
      access: accessForRole('master', access),
      ...TIMEOUTS,
      ...request,
    });
  return { hidden, logIn, master, seen, send, target };
}

const answer: RequestListener = (_request, response) => response.end('target');
const hold: RequestListener = (_request, response) => response.flushHeaders();

describe('the choice of a route', () => {
  it('connects directly if it can, and otherwise through the master', async () => {
    const { hidden, logIn, seen, send, target } = await start(answer);
    const access = await logIn('ann');
    expect((await send(access, { address: target })).headers['mesoctl-relay']).toBeUndefined();
    const relayed = await send(access, { body: 'change' });
    expect([relayed.address, await text(relayed.body)]).toEqual([hidden, 'target']);
    expect(seen.map(({ method, url }) => `${method} ${url}`)).toEqual(['GET /a%2Fb?c=d', 'POST /a%2Fb?c=d']);
  });

  it('uses the master if there is no route to the target, so that the connection fails at once', async () => {
    const { hidden, logIn, send } = await start(answer);
    const agent = new Agent();
    agent.createConnection = ({ port }) => {
      if (port !== hidden.port) return connect(Number(port), '127.0.0.1');
      // Node calls connect(2) in the next tick, before the request gets its socket.
      const socket = Object.assign(new Socket(), { connecting: true });
      process.nextTick(() => socket.destroy(Object.assign(new Error('connect'), { code: 'ENETUNREACH' })));
      return socket;
    };
    expect(await text((await send(await logIn('ann'), { agent, body: 'change' })).body)).toBe('target');
    await expect(send({}, { agent, body: 'change' })).rejects.toMatchObject({ maybeSeen: false });
  });

  it("finds the route for a task's input, which can be the first request to its agent", async () => {
    const received = deferred<string>();
    const { hidden, logIn } = await start((request) => void text(request).then(received.resolve));
    const input = new SessionInput({ ...hidden, access: await logIn('ann') }, { value: 'c' }, received.resolve);
    void input.write(Buffer.from('first'));
    void input.write(Buffer.from('second'));
    input.close();
    expect(await received.promise).toMatch(/first.*second/s);
  });

  it('does not wait for the timeout of a direct connection that hangs', async () => {
    const { logIn, send } = await start(answer);
    const access = await logIn('ann');
    // A TLS handshake with a silent server hangs like a connection whose packets are dropped.
    const silent = { address: await listen(createTcpServer()), access: { ...access, trust: {} } };
    expect((await send(access, { ...silent, connectTimeoutMs: 3_600_000 })).status).toBe(200);
  });

  it("does not take a local server for the cluster's at the near end of a tunnel", async () => {
    const { logIn, master, send } = await start(answer);
    const tunnel = createTcpServer((socket) => {
      const far = connect(master).on('error', () => undefined);
      socket
        .on('error', () => undefined)
        .pipe(far)
        .pipe(socket);
    });
    const address = await listen(createServer((_request, response) => response.end('local')));
    expect(await text((await send(await logIn('ann', await listen(tunnel)), { address })).body)).toBe('target');
    expect(await text((await send(await logIn('ann'), { address })).body)).toBe('local');
  });

  it('says that the master is too old to relay', async () => {
    const { logIn, send } = await start(answer, { hasRelay: false });
    await expect(send(await logIn('ann'))).rejects.toMatchObject({
      reason: 'refused; masters before 0.4.0 cannot relay to it',
      maybeSeen: false,
    });
  });

  it('reports whether the target may have received a request', async () => {
    const lost = await start(({ socket }) => socket.destroy());
    await expect(lost.send(await lost.logIn('ann'), { body: 'x' })).rejects.toMatchObject({ maybeSeen: true });
    const down = await start(answer, { findHop: async () => ({ kind: 'agent', address: await closedAddress() }) });
    const access = await down.logIn('ann');
    access.relay?.record(down.hidden, 'relayed');
    await expect(down.send(access, { body: 'x' })).rejects.toMatchObject({ maybeSeen: false });
  });

  it('keeps the order of pipelined calls when a load balancer gives them to a follower', async () => {
    const bodies: string[] = [];
    const record: RequestListener = (request, response) =>
      void text(request).then((body) => response.writeHead(202).end(void bodies.push(body)));
    const { hidden, logIn } = await start(record, { kind: 'master' });
    const Location = `//${formatAddress(hidden)}/calls`;
    const address = await listen(createServer((_request, response) => response.writeHead(307, { Location }).end()));
    const access = accessForRole('master', await logIn('ann'));
    const pipeline = new CallPipeline({ access, address, advertised: hidden, ...TIMEOUTS, onClosed: () => undefined });
    const calls = Array.from({ length: 50 }, (_, index) => `call ${index}`);
    const responses = await Promise.all(calls.map((body) => pipeline.send({ path: '/calls', headers: {}, body })));
    pipeline.end();
    expect(responses.map(({ status }) => status)).toEqual(calls.map(() => 202));
    expect(bodies).toEqual(calls);
  });
});

describe('the relay', () => {
  it('gives an agent the ticket, and none of the credentials for masters', async () => {
    const { logIn, seen, send } = await start(answer);
    const access = await logIn('ann');
    const headers = { Cookie: 'session', 'Mesoctl-Key': 'key' };
    await send(access, { headers, access: accessForRole('agent', { ...access, authorization: () => 'ticket' }) });
    await send(access, { headers });
    expect(seen.map((request) => request.headers.authorization)).toEqual(['ticket', undefined]);
    expect(JSON.stringify(seen.map((request) => request.headers))).not.toMatch(/ann|session|key/);
  });

  it.each([
    ['master', undefined, true, 'GET /', 200],
    ['scheduler', undefined, true, 'GET /', 401],
    ['agent', undefined, true, 'GET /', 401],
    ['agent', 'ann', true, 'GET /', 200],
    ['agent', 'ann', false, 'GET /', 403],
    ['agent', 'admin', false, 'GET /', 200],
    ['scheduler', 'ann', false, 'GET /', 200],
    ['master', 'ann', true, 'POST /master/mesos.scheduler.Call', 403],
    ['master', 'ann', true, 'GET ', 400],
  ] as const)('to a %s for %s, with secured agents %s, answers %s with %i', async (...row) => {
    const [kind, name, agentsAuthenticate, line, status] = row;
    const approver = { ...ALLOW_ALL_APPROVER, approves: () => name === 'admin' };
    const { master } = await start(answer, { agentsAuthenticate, approver, kind });
    const [method, path] = line.split(' ');
    const headers = { 'Mesoctl-Relay-To': `node:1${path}`, ...(name && { Authorization: name }) };
    expect((await fetch(`http://${formatAddress(master)}/relay`, { method, headers })).status).toBe(status);
  });

  it("limits each team's connections to a share, and frees those of clients that disconnect", async () => {
    const { hidden, logIn, seen, send } = await start(hold, { maxConnections: 4 });
    const open = async (name: string) => {
      const access = await logIn(name);
      access.relay?.record(hidden, 'relayed');
      return send(access);
    };
    const responses = [];
    for (const name of ['ann', 'ann', 'amy', 'abe', 'bob', 'bob']) responses.push(await open(name));
    expect(responses.map(({ status }) => status)).toEqual([200, 200, 200, 429, 200, 429]);
    responses[0]?.body.destroy();
    await until('the target sees the disconnection', () => seen[0]?.socket.destroyed);
    expect((await open('abe')).status).toBe(200);
  });

  /** Far more than the kernel's buffers of four sockets. */
  const TOTAL_BYTES = 256 * 2 ** 20;
  const CHUNK = Buffer.alloc(2 ** 20);

  /** Returns a source of TOTAL_BYTES, and a function that counts the event loop's turns until it has stalled. */
  function createSource() {
    let bytes = 0;
    async function* chunks() {
      for (; bytes < TOTAL_BYTES; bytes += CHUNK.length) yield CHUNK;
    }
    // Both ends and the relay run in this process, so data that can move does so within a few turns.
    const bytesAtStall = async () => {
      for (let turns = 0, last = 0; turns < 1_000; turns = bytes === last ? turns + 1 : 0) {
        last = bytes;
        await new Promise(setImmediate);
      }
      return bytes;
    };
    return { bytesAtStall, chunks: chunks() };
  }

  it('stops reading a response that the client does not read', async () => {
    const { bytesAtStall, chunks } = createSource();
    const stream = async (response: ServerResponse) => {
      for await (const chunk of chunks) await new Promise((resolve) => response.write(chunk, resolve));
    };
    const { logIn, send } = await start((_request, response) => void stream(response));
    const { body } = await send(await logIn('ann'));
    const stalled = await bytesAtStall();
    expect(stalled).toBeLessThan(TOTAL_BYTES / 2);
    await new Promise<void>((resolve) => body.on('data', () => body.socket.bytesRead > stalled + 2 ** 22 && resolve()));
    body.destroy();
  });

  it('stops reading an upload that the target does not read', async () => {
    const { bytesAtStall, chunks } = createSource();
    const { logIn, seen, send } = await start(() => undefined);
    send(await logIn('ann'), { method: 'PUT', upload: { chunks, idleTimeoutMs: 60_000 } }).catch(() => undefined);
    await until('the upload has begun', () => (seen[0]?.readableLength ?? 0) > 0);
    expect(await bytesAtStall()).toBeLessThan(TOTAL_BYTES / 2);
  });
});

describe('the targets of a master', () => {
  const contextOf = (kind: string) =>
    ({
      config: { ip: '10.0.0.5', advertiseIp: '203.0.113.5' },
      masterInfo: { port: 5050 },
      leader: () => ({ kind, leader: { hostname: 'm2', port: 5050 } }),
      registry: { members: async () => ({ members: [{ address: 'm3:5060', apiAddress: 'm3:5050' }] }) },
      store: { holderOf: async () => ({ value: '203.0.113.5:8080' }) },
      view: () => ({ agents: new Map([['id', { info: { hostname: 'a1' }, ip: '10.0.0.9', port: 5051 }]]) }),
    }) as unknown as MasterHandlerContext;

  it.each([
    ['following', 'masters', 'm2', 5050, 'master m2:5050'],
    ['following', 'masters', 'm3', 5050, 'master m3:5050'],
    ['following', 'masters', '203.0.113.5', 8080, 'not-found'],
    ['following', 'cluster', '203.0.113.5', 8080, 'scheduler 10.0.0.5:8080'],
    ['following', 'cluster', '10.0.0.9', 5051, 'leader m2:5050'],
    ['following', 'local', '10.0.0.9', 5051, 'unavailable'],
    ['no-leader', 'cluster', '10.0.0.9', 5051, 'unavailable'],
    ['leading', 'local', '10.0.0.9', 5051, 'agent 10.0.0.9:5051'],
    ['leading', 'cluster', 'a1', 5051, 'agent 10.0.0.9:5051'],
    ['leading', 'masters', '10.0.0.9', 5051, 'not-found'],
    ['leading', 'cluster', '10.0.0.9', 5052, 'not-found'],
    ['leading', 'cluster', '10.0.0.8', 5051, 'not-found'],
    ['leading', 'cluster', 'm3', 5060, 'not-found'],
  ] as const)('%s, in scope %s, resolves %s:%i to %s', async (state, scope, host, port, expected) => {
    const hop = await findRelayHop(contextOf(state), { host, port }, scope);
    expect('address' in hop ? `${hop.kind} ${formatAddress(hop.address)}` : hop.code).toBe(expected);
  });
});
