/**
 * Compares the reader of the HTTP fast path with a `node:http` server, which gets the same bytes through an in-memory
 * stream. Both must see the same requests, and the reader must hand over exactly the bytes that follow them. The first
 * byte of an input is the chunk size.
 */
import assert from 'node:assert/strict';
import { createServer, type IncomingMessage } from 'node:http';
import { Duplex } from 'node:stream';
import { FastPathReader } from '../../../src/http/fast-path/reader.js';
import { type FuzzTarget, splitIntoChunks } from '../fuzz-target.js';

interface Request {
  readonly url: string | undefined;
  readonly headers: object;
  readonly body: Buffer;
}

const OPTIONS = { rule: { paths: ['/call', '/held'], header: 'stream' }, maxHeadBytes: 512, maxBodyBytes: 1000 };
/** The server reaches this request only if the earlier ones are complete and leave the connection open. */
const LAST = 'GET /last HTTP/1.1\r\nHost: localhost\r\n\r\n';

/** Returns the requests that `node:http` reads from `bytes`. Throws if it would not read another one. */
function parseReference(bytes: Buffer): Request[] {
  const socket = new Duplex({ read: () => undefined, write: (_chunk, _encoding, done) => done() });
  const messages: IncomingMessage[] = [];
  const errors: Error[] = [];
  const server = createServer((message) => messages.push(message));
  server.on('clientError', (error) => errors.push(error)).emit('connection', socket);
  // The server parses a chunk synchronously.
  socket.emit('data', Buffer.concat([bytes, Buffer.from(LAST)]));
  const requests = messages.map((message) => ({
    url: message.url,
    headers: { ...message.headers },
    body: readBody(message),
  }));
  socket.destroy();
  assert.ifError(errors[0]);
  assert.equal(requests.pop()?.url, '/last');
  return requests;
}

function readBody(message: IncomingMessage): Buffer {
  return message.read(message.readableLength) ?? Buffer.alloc(0);
}

function check(input: Buffer): void {
  const stream = input.subarray(1);
  const reader = new FastPathReader(OPTIONS);
  const requests: Request[] = [];
  for (const chunk of splitIntoChunks(stream, input[0] ?? 0))
    reader.push(chunk, ({ url, headers }, body) => requests.push({ url, headers, body }));
  const { buffered, missingBytes } = reader;
  const rest = reader.takeBuffered();
  const consumed = stream.subarray(0, stream.length - rest.length);
  assert.deepEqual(rest, stream.subarray(consumed.length));
  assert(buffered !== 'part-of-head' || !rest.includes('\r\n\r\n'), 'the reader waits for a head that is complete');
  assert.equal(missingBytes > 0, buffered === 'part-of-body');
  if (consumed.length > 0) assert.deepEqual(requests, parseReference(consumed));
}

const post = (body: string, headers = '', path = '/call') =>
  `POST ${path} HTTP/1.1\r\nHost: localhost\r\nStream: 7\r\n${headers}Content-Length: ${body.length}\r\n\r\n${body}`;

export const target: FuzzTarget = {
  sources: ['http/fast-path/'],
  // The headers to which Node or its parser gives a meaning.
  dictionary: [
    ...['Connection: close', 'Proxy-Connection: close', 'Keep-Alive: timeout=1', 'Upgrade: websocket', 'Host: a'],
    ...['Transfer-Encoding: chunked', 'Content-Length: 1', 'Expect: 100-continue', 'Cookie: a', 'Set-Cookie: a', ''],
  ].map((line) => `${line}\r\n`),
  seeds: () =>
    [
      post(''),
      `${post('a', 'Content-Type: application/json\r\n')}\r\n${post('bc', '', '/held')}`,
      post('a', 'cOnNeCtIoN:   Keep-Alive  \r\n') + LAST,
    ].flatMap((text) => [0, 9].map((chunkSize) => Buffer.concat([Buffer.of(chunkSize), Buffer.from(text)]))),
  check,
};
