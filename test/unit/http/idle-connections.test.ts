// Idle connections of subscribers stay open on every transport, and all others are closed. Each address in 127/8 is a separate peer.
import { connect, type Socket } from 'node:net';
import { connect as connectTls } from 'node:tls';
import { afterAll, describe, expect, test } from 'vitest';
import { PUBLIC_ACCESS } from '../../../src/http/auth/access.js';
import type { HttpLimits } from '../../../src/http/http-limits.js';
import type { HttpServer, UpgradeRoute } from '../../../src/http/server.js';
import { SCHEDULER_STREAM_LIMITS } from '../../../src/http/stream-writer.js';
import { newAuthority, ringOf } from '../../harness/identities.js';
import { startServer, type TestRoute, until } from './fixture.js';

type Transport = 'plain' | 'TLS' | 'plain on a TLS port' | 'tunnel';

const OTHER_IP = '127.0.0.2';
const LIMITS = { headersTimeoutMs: 400, keepAliveTimeoutMs: 50, connectionCheckIntervalMs: 20 };

const request = (path: string, headers = '') =>
  `POST ${path} HTTP/1.1\r\nHost: localhost\r\n${headers}Content-Length: 0\r\n\r\n`;
const CALL = request('/call');
const FAST_PATH_CALL = request('/call', 'Stream: 1\r\n');

const streamRoute = (keepsIdleConnections: boolean): TestRoute => ({
  methods: ['POST'],
  handle(exchange) {
    const observer = { onClosed: () => undefined };
    exchange.openStream({ contentType: 'text/plain', limits: SCHEDULER_STREAM_LIMITS, observer, keepsIdleConnections });
  },
});

const ROUTES: Record<string, TestRoute> = {
  '/subscribe': streamRoute(true),
  '/tail': streamRoute(false),
  '/call': {
    methods: ['POST'],
    access: { realm: 'scheduler', permission: 'nothing' },
    handle: (exchange) => exchange.send({ status: 202 }),
  },
};

class Connection {
  #text = '';

  constructor(readonly socket: Socket) {
    socket.on('error', () => undefined).on('data', (bytes) => (this.#text += bytes));
  }

  get isOpen(): boolean {
    return !this.socket.closed && !this.socket.readableEnded && !this.#text.startsWith('HTTP/1.1 408');
  }

  /** Resolves to the status of the response, or to undefined if the connection is closed. */
  async send(text: string): Promise<string | undefined> {
    this.#text = '';
    this.socket.write(text);
    await until('a response', () => this.#text.includes('\r\n\r\n') || !this.isOpen);
    return /^HTTP\/1.1 (\d+)/.exec(this.#text)?.[1];
  }

  closed(): Promise<void> {
    return until('the connection closes', () => !this.isOpen);
  }
}

const servers: HttpServer[] = [];
afterAll(() => Promise.all(servers.map((server) => server.close(0))));

const keys = ringOf(newAuthority(), 'master');

async function start(transport: Transport, limits: Partial<HttpLimits> = {}) {
  const tunnel: UpgradeRoute = {
    access: PUBLIC_ACCESS,
    take(_request, socket) {
      socket.write('HTTP/1.1 101 Switching Protocols\r\n\r\n');
      server.serve(socket);
      return undefined;
    },
  };
  const { port, server } = await startServer(
    ROUTES,
    { ...LIMITS, ...limits },
    {
      fastPath: { paths: ['/call'], header: 'stream' },
      secure: transport === 'plain' ? undefined : { keys, plain: 'taken' },
      upgrades: new Map([['tunnel', tunnel]]),
    },
  );
  servers.push(server);

  async function open(localAddress = '127.0.0.1'): Promise<Connection> {
    const socket = connect({ port, host: '127.0.0.1', localAddress });
    const isEncrypted = transport === 'TLS' || transport === 'tunnel';
    const connection = new Connection(isEncrypted ? connectTls({ socket, rejectUnauthorized: false }) : socket);
    const event = isEncrypted ? 'secureConnect' : 'connect';
    await new Promise((resolve) => connection.socket.once(event, resolve).once('close', resolve));
    if (transport === 'tunnel') await connection.send(request('/', 'Connection: Upgrade\r\nUpgrade: tunnel\r\n'));
    return connection;
  }

  async function openAndSend(text: string, localAddress?: string): Promise<Connection> {
    const connection = await open(localAddress);
    await connection.send(text);
    return connection;
  }

  /** Opens two connections as libmesos does, and subscribes on one of them. Returns the other, which is unused. */
  async function subscribe(attempts = 10): Promise<{ calls: Connection; stream: Connection }> {
    const [calls, stream] = [await open(), await open()];
    if ((await stream.send(request('/subscribe'))) === '200' && calls.isOpen) return { calls, stream };
    // On a busy machine the short timeout can expire before the subscription exists.
    stream.socket.destroy();
    expect(attempts).toBeGreaterThan(1);
    return subscribe(attempts - 1);
  }

  return { open, openAndSend, subscribe };
}

describe('idle connections', () => {
  test.concurrent.for<Transport>(['plain', 'TLS', 'plain on a TLS port', 'tunnel'])(
    'stay open only while their address holds a subscription: %s',
    async (transport, { expect }) => {
      const { open, openAndSend, subscribe } = await start(transport);
      const { calls, stream } = await subscribe();
      const own = [calls, await openAndSend(CALL), await openAndSend(FAST_PATH_CALL)];
      const neverUsed = await open();
      // These become idle later, so the timeouts of the others have expired by the time these are closed.
      await openAndSend(request('/tail'), OTHER_IP);
      const others = [
        await open(OTHER_IP),
        await openAndSend(CALL, OTHER_IP),
        await openAndSend(FAST_PATH_CALL, OTHER_IP),
      ];
      await Promise.all(others.map((connection) => connection.closed()));

      expect([...own, neverUsed].map(({ isOpen }) => isOpen)).toEqual([true, true, true, true]);
      expect(await Promise.all(own.map((connection) => connection.send(FAST_PATH_CALL)))).toEqual([
        '202',
        '202',
        '202',
      ]);
      stream.socket.destroy();
      await Promise.all([...own, neverUsed].map((connection) => connection.closed()));
    },
  );

  test('are limited for each address, and call connections are the last to be closed', async () => {
    const { open, openAndSend, subscribe } = await start('plain');
    const flood = () => Promise.all(Array.from({ length: 20 }, () => open()));
    const first = await subscribe();
    const extras = await flood();
    const lateCalls = await openAndSend(FAST_PATH_CALL);
    extras.push(...(await flood()));
    const second = await subscribe();
    extras.push(...(await flood()));
    const wanted = [first.calls, second.calls, lateCalls];

    await until('the limit is reached', () => [...wanted, ...extras].filter(({ isOpen }) => isOpen).length <= 16);
    expect(wanted.map(({ isOpen }) => isOpen)).toEqual([true, true, true]);
  });

  test('stay open for hundreds of executors with one address', async () => {
    const { open, subscribe } = await start('plain');
    const executors = [];
    for (let batch = 0; batch < 4; batch++)
      executors.push(...(await Promise.all(Array.from({ length: 50 }, () => subscribe()))));
    await (await open(OTHER_IP)).closed();
    expect(executors.filter(({ calls }) => calls.isOpen)).toHaveLength(200);
  });

  test('of a subscriber are not evicted at the connection limit', async () => {
    const limits = { maxConnections: 6, keepAliveTimeoutMs: 600_000, headersTimeoutMs: 600_000 };
    const { open, openAndSend, subscribe } = await start('plain', limits);
    const { calls } = await subscribe();
    await calls.send(CALL);
    const own = [calls, await openAndSend(FAST_PATH_CALL)];
    const others = [await openAndSend(CALL, OTHER_IP), await openAndSend(FAST_PATH_CALL, OTHER_IP)];
    await open(OTHER_IP);
    const oneTooMany = await open(OTHER_IP);
    await Promise.all([oneTooMany, ...others].map((connection) => connection.closed()));
    expect(await Promise.all(own.map((connection) => connection.send(FAST_PATH_CALL)))).toEqual(['202', '202']);
  });

  test('of a subscriber still time out when a request stops halfway', async () => {
    const { open, subscribe } = await start('plain');
    const { calls } = await subscribe();
    await (await open(OTHER_IP)).closed();
    expect([calls.isOpen, await calls.send('POST /ca')]).toEqual([true, '408']);
  });
});

test.each(['plain', 'plain on a TLS port'] as const)(
  'a request that arrives while the server stalls for longer than its timeout is served: %s',
  async (transport) => {
    const { open } = await start(transport, { connectionCheckIntervalMs: 600_000 });
    // The server accepts the connection in the iteration of the event loop in which the client connects.
    const status = (await open()).send(CALL);
    setImmediate(() => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, LIMITS.headersTimeoutMs + 50));
    expect(await status).toBe('202');
  },
);
