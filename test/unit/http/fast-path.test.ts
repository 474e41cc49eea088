// The HTTP fast path, which must be indistinguishable from `node:http` for clients.
import type { Socket } from 'node:net';
import { Duplex } from 'node:stream';
import { connect as connectTls } from 'node:tls';
import { gunzipSync } from 'node:zlib';
import { afterEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { isRejection } from '../../../src/base/rejection.js';
import { READ_TIME_PER_TICK_MS } from '../../../src/base/system/read-throttle.js';
import { BodyMemoryBudget } from '../../../src/http/body.js';
import type { Exchange } from '../../../src/http/exchange.js';
import { FastPathConnection } from '../../../src/http/fast-path/connection.js';
import { FastPathReader } from '../../../src/http/fast-path/reader.js';
import { ResponseSerializer } from '../../../src/http/fast-path/response-serializer.js';
import { DEFAULT_HTTP_LIMITS, type HttpLimits } from '../../../src/http/http-limits.js';
import type { HttpTransport } from '../../../src/http/transport.js';
import { newAuthority, ringOf } from '../../harness/identities.js';
import { rawClient, startServer, type TestRoute, type TestServer, until } from './fixture.js';

const RULE = { paths: ['/call', '/held'], header: 'stream' };
const HEAD = 'Host: localhost\r\nStream: 7\r\n';

const post = (body: string, head = HEAD, path = '/call') =>
  `POST ${path} HTTP/1.1\r\n${head}Content-Length: ${body.length}\r\n\r\n${body}`;
const LAST = 'GET /hello HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n';

const servers: TestServer[] = [];
let buffered: Exchange[] = [];

const ROUTES: Record<string, TestRoute> = {
  '/hello': { methods: ['GET'], handle: (exchange) => exchange.sendMessage(200, 'hello') },
  '/held': { methods: ['POST'], handle: (exchange) => void buffered.push(exchange) },
  '/call': {
    methods: ['POST'],
    async handle(exchange) {
      const body = await exchange.readBody(100_000);
      if (isRejection(body)) exchange.reject(body);
      else if (body.length === 0) exchange.send({ status: 202 });
      else if (String(body) === 'throw') throw new Error('as asked');
      else exchange.sendMessage(200, `${exchange.header('stream')}:${body};`);
    },
  },
};

async function start(limits: Partial<HttpLimits> = {}, { hasFastPath } = { hasFastPath: true }): Promise<TestServer> {
  const started = await startServer(ROUTES, limits, hasFastPath ? { fastPath: RULE } : {});
  servers.push(started);
  return started;
}

async function answersTo(text: string, { port }: TestServer): Promise<string> {
  const client = rawClient(port, text);
  await client.ended;
  return client.text().replaceAll(/^Date: .* GMT/gm, 'Date');
}

const countOf = (text: string, part: string) => text.split(part).length - 1;

afterEach(async () => {
  buffered = [];
  await Promise.all(servers.splice(0).map(({ server }) => server.close(0)));
});

describe('the HTTP fast path', () => {
  it.each([
    ['calls with and without a response body', post('') + post('a') + post('') + post('b'.repeat(70_000))],
    ['spaces and capitals in headers', post('a', 'HOST:localhost\r\nsTrEaM:   8  \r\nConnection: Keep-Alive\r\n')],
    ['a handler that throws', post('throw') + post('a')],
    ['a header twice', post('a') + post('b', `${HEAD}Stream: 8\r\n`)],
    ['a header that is not ASCII', post('a') + post('b', `${HEAD}X: é\r\n`)],
    ['a long head', post('a') + post('b', `${HEAD}X: ${'x'.repeat(5000)}\r\n`)],
    ['chunks', `${post('a')}POST /call HTTP/1.1\r\n${HEAD}Transfer-Encoding: chunked\r\n\r\n1\r\nb\r\n0\r\n\r\n`],
    ['Connection: close', post('a', `${HEAD}Connection: close\r\n`)],
    ['a call without the header', post('a') + post('b', 'Host: localhost\r\n') + post('c')],
    ['no Host', post('a', 'Stream: 7\r\n')],
    ['two lengths', post('a', `${HEAD}Content-Length: 5\r\n`)],
    ['a length and chunks', post('a', `${HEAD}Transfer-Encoding: chunked\r\n`)],
    ['a space before the colon', post('a', `${HEAD}X : y\r\n`)],
    ['a length with a sign', `POST /call HTTP/1.1\r\n${HEAD}Content-Length: +1\r\n\r\na`],
  ])('responds like node:http: %s', async (_, text) => {
    const expected = await answersTo(text + LAST, await start({}, { hasFastPath: false }));
    expect(expected).toMatch(/^HTTP\/1.1 \d{3} /);
    expect(await answersTo(text + LAST, await start())).toBe(expected);
  });

  it('applies the Host, Origin and body size checks', async () => {
    const foreign =
      post('a', 'Host: evil.example\r\nStream: 7\r\n') + post('a', `${HEAD}Origin: http://evil.example\r\n`);
    const text = await answersTo(foreign + post('x'.repeat(100_001)) + LAST, await start());
    expect(text.match(/(?<=HTTP\/1.1 )\d+/g)).toEqual(['403', '403', '413', '200']);
  });

  it('responds in request order, and hands over to node:http after the last response', async () => {
    const { port, server } = await start();
    const client = rawClient(port, post('', HEAD, '/held').repeat(3) + LAST);
    await until('three requests', () => buffered.length === 3);
    for (const at of [2, 1]) buffered[at]?.sendMessage(200, `answer ${at};`);
    expect(server.fastPathCount).toBe(1);
    buffered[0]?.sendMessage(200, 'answer 0;');
    await client.ended;
    expect(client.text().match(/answer \d|hello/g)).toEqual(['answer 0', 'answer 1', 'answer 2', 'hello']);
    expect(server.fastPathCount).toBe(0);
  });

  it('hands over every byte exactly once, under TLS and with reading paused', async () => {
    const secure = { keys: ringOf(newAuthority(), 'master'), plain: 'refused' } as const;
    const started = await startServer(ROUTES, {}, { fastPath: RULE, secure });
    servers.push(started);
    const bodies = Array.from({ length: 200 }, (_, at) => `${at}.`.repeat(1000));
    const socket = connectTls({ host: '127.0.0.1', port: started.port, rejectUnauthorized: false });
    const others = bodies.map((body) => post(body, 'Host: localhost\r\n'));
    socket.write(post('', HEAD, '/held') + others.join('') + LAST);
    await until('a full buffer', () => (buffered[0]?.request.socket.readableLength ?? 0) >= 16_384);
    buffered[0]?.send({ status: 202 });
    const text = (await socket.toArray()).join('');
    expect(text.match(/(?<=undefined:)[\d.]+/g)).toEqual(bodies);
  });

  it('serves every request once and in order while a busy process defers reads', async () => {
    const server = await start({ bodyTimeoutMs: 600_000 });
    const realNow = performance.now.bind(performance);
    let busyMs = 0;
    const clock = vi.spyOn(performance, 'now').mockImplementation(() => {
      busyMs += READ_TIME_PER_TICK_MS / 3;
      return realNow() + busyMs;
    });
    onTestFinished(() => clock.mockRestore());
    const bodies = Array.from({ length: 50 }, (_, at) => `${at}.`.repeat(2000));
    const requests = bodies.map((body) => post(body)).join('') + LAST;
    for (const text of await Promise.all([1, 2, 3].map(() => answersTo(requests, server))))
      expect(text.match(/(?<=\n7:)[\d.]+|hello$/g)).toEqual([...bodies, 'hello']);
  });

  it('keeps the connection after an empty line that follows a body', async () => {
    const { port, server } = await start();
    const client = rawClient(port, `${post('a')}\r\n`);
    await until('the response arrives', () => client.text().endsWith('7:a;'));
    client.socket.write(post('b'));
    await until('the next request is handled', () => client.text().endsWith('7:b;'));
    expect(server.fastPathCount).toBe(1);
  });

  it('compresses a large response if the client accepts gzip', async () => {
    const body = 'x'.repeat(5000);
    const text = await answersTo(post(body, `${HEAD}Accept-Encoding: gzip\r\n`) + LAST, await start());
    const from = text.indexOf('\r\n\r\n') + 4;
    const length = Number(/Content-Length: (\d+)/.exec(text)?.[1]);
    expect(String(gunzipSync(Buffer.from(text.slice(from, from + length), 'latin1')))).toBe(`7:${body};`);
  });

  it('pauses reading while about 1,000 requests are pending, and then serves all of them', async () => {
    const { port } = await start();
    const client = rawClient(port, post('', HEAD, '/held').repeat(20_000) + LAST);
    for (let answered = 0; answered < 20_000;) {
      await until('requests', () => buffered.length >= Math.min(1024, 20_000 - answered));
      // The requests of one socket read can exceed the limit.
      expect(buffered.length).toBeLessThan(3000);
      answered += buffered.length;
      for (const exchange of buffered.splice(0)) exchange.send({ status: 202 });
    }
    await client.ended;
    expect([countOf(client.text(), '202 Accepted'), client.text().endsWith('hello')]).toEqual([20_000, true]);
  });

  it('hands a body that exceeds its budget to node:http', async () => {
    const { port, server } = await start({ maxBodyBytesInFlight: 80_000 });
    const text = post('b'.repeat(50_000));
    const client = rawClient(port, text.slice(0, 20_000));
    await until('node:http takes over the connection', () => server.bodyBytesInFlight > 0);
    client.socket.write(text.slice(20_000) + LAST);
    await client.ended;
    expect(client.text()).toContain(`7:${'b'.repeat(50_000)};`);
  });

  it('responds with 400 immediately to input that is not HTTP', async () => {
    const server = await start({ headersTimeoutMs: 110_000 });
    for (const junk of ['hello\r\n', 'POST /call HTTP/1.1\r\nHost\n', '\x16\x03\x01'])
      expect(await answersTo(post('a') + junk, server)).toMatch(/7:a;HTTP\/1.1 400 /);
  });

  it.each([
    ['the rest of a head', { headersTimeoutMs: 2000 }, post('a').slice(0, 30), /;HTTP\/1.1 408 /],
    ['the rest of a body', { bodyTimeoutMs: 50 }, post('abc').slice(0, -1), /;HTTP\/1.1 408 /],
    ['the next request', { keepAliveTimeoutMs: 50 }, '', /7:a;$/],
  ])('times out waiting for %s', async (_, limits, rest, expected) => {
    const server = await start({ connectionCheckIntervalMs: 10, ...limits });
    expect(await answersTo(post('a') + rest, server)).toMatch(expected);
  });

  it('disconnects a client that does not read responses', async () => {
    const { port, server } = await start({ connectionCheckIntervalMs: 10, responseStallMs: 50 });
    const { socket } = rawClient(port, post('', HEAD, '/held'));
    socket.pause();
    await until('the request', () => buffered.length === 1);
    buffered[0]?.sendMessage(200, 'x'.repeat(30_000_000));
    await until('the server closes the connection', () => server.connectionCount === 0);
    socket.destroy();
  });

  it('treats a half-closed connection as closed', async () => {
    const { port, server } = await start();
    const { socket } = rawClient(port, post('', HEAD, '/held'));
    await until('the request', () => buffered.length === 1);
    expect(buffered[0]?.isClosed).toBe(false);
    socket.end();
    await until('the connection closes', () => server.fastPathCount === 0);
    expect(buffered[0]?.isClosed).toBe(true);
  });

  it('does not delay server shutdown when idle', async () => {
    const { port, server } = await start();
    const client = rawClient(port, post('a'));
    await until('the response arrives', () => client.text().endsWith('7:a;'));
    await server.close(3_600_000);
    expect(server.fastPathCount).toBe(0);
  });
});

describe('fast path buffering', () => {
  const turn = () => new Promise((resolve) => setImmediate(resolve));

  /** Creates a fast path connection on a fake socket. `isRead` sets whether the client reads its responses. */
  function openFastPath(budget: BodyMemoryBudget, { isRead } = { isRead: true }) {
    const stream = new Duplex({ read: () => undefined, write: (_chunk, _encoding, done) => isRead && done() });
    const socket = Object.assign(stream, { destroySoon: () => stream.end() }) as unknown as Socket;
    const seen = { requests: [] as HttpTransport[], isGivenAway: false };
    const connection = new FastPathConnection(socket, {
      rule: RULE,
      limits: DEFAULT_HTTP_LIMITS,
      budget,
      serializer: new ResponseSerializer(1000),
      onRequest: (request) => seen.requests.push(request),
      onTooSlow: () => undefined,
      tryExempt: () => false,
      serve: () => Object.assign(seen, { isGivenAway: true }),
      onEnd: () => undefined,
    });
    const send = async (text: string) => {
      socket.push(text);
      await turn();
    };
    const answerAll = async () => {
      for (const request of seen.requests.splice(0)) request.send(202, {}, undefined);
      await turn();
    };
    return { answerAll, connection, seen, send, socket };
  }

  const CALL = post('x'.repeat(1000));

  it('charges pending requests to the budget, and pauses when it is exhausted', async () => {
    const budget = new BodyMemoryBudget(CALL.length * 2);
    const { answerAll, seen, send } = openFastPath(budget);
    for (let sent = 0; sent < 5; sent += 1) await send(CALL);
    // The third request arrived with the last read before the pause.
    expect([seen.requests.length, budget.heldBytes]).toEqual([3, CALL.length * 2]);
    await answerAll();
    expect(seen.requests).toHaveLength(2);
    await answerAll();
    expect([seen.isGivenAway, budget.heldBytes]).toEqual([false, 0]);
  });

  it('reserves budget for the whole body as soon as the headers arrive', async () => {
    const budget = new BodyMemoryBudget(CALL.length * 1.5);
    const [first, second] = [openFastPath(budget), openFastPath(budget)];
    await first.send(CALL.slice(0, 100));
    await second.send(CALL.slice(0, 100));
    expect([first.seen.isGivenAway, second.seen.isGivenAway]).toEqual([false, true]);
    first.socket.destroy();
    await turn();
    expect(budget.heldBytes).toBe(0);
  });

  it('accepts no new requests while closing with unsent responses', async () => {
    const { answerAll, connection, seen, send } = openFastPath(new BodyMemoryBudget(1_000_000), { isRead: false });
    await send(CALL);
    await answerAll();
    connection.closeIfIdle(() => false);
    await send(CALL);
    expect(seen.requests).toHaveLength(0);
  });
});

describe('FastPathReader', () => {
  const newReader = () => new FastPathReader({ rule: RULE, maxHeadBytes: 4096, maxBodyBytes: 1_000_000 });

  it('copies input chunks instead of retaining them', () => {
    const reader = newReader();
    const bodies: string[] = [];
    const piece = Buffer.alloc(1);
    for (const byte of Buffer.from(post('one by one')))
      reader.push(piece.fill(byte), (_, body) => bodies.push(String(body)));
    expect(bodies).toEqual(['one by one']);
  });

  it("does not retain a large request's buffer for the first byte of the next", () => {
    const reader = newReader();
    reader.push(Buffer.from(`${post('x'.repeat(500_000))}P`), () => undefined);
    expect(reader.takeBuffered().buffer.byteLength).toBeLessThan(100_000);
  });

  it('parses the same requests at every chunk size', () => {
    const bytes = Buffer.from(`${post('one')}\r\n${post('')}${post(post('inner'))}${LAST}`);
    for (let size = 1; size <= bytes.length; size += 1) {
      const reader = newReader();
      const bodies: string[] = [];
      for (let at = 0; at < bytes.length; at += size)
        reader.push(bytes.subarray(at, at + size), (_, body) => bodies.push(String(body)));
      expect([bodies, reader.buffered, String(reader.takeBuffered())]).toEqual([
        ['one', '', post('inner')],
        'other',
        LAST,
      ]);
    }
  });
});
