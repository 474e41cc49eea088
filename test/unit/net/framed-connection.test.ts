import { once } from 'node:events';
import { duplexPair } from 'node:stream';
import { text } from 'node:stream/consumers';
import { setImmediate as nextTick } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { FramedConnection } from '../../../src/net/framed-connection.js';

const FRAMES = Buffer.from('\0\0\0\x02ab\0\0\0\x01c\0\0\0\0');

function setUp() {
  const [socket, peer] = duplexPair();
  return { framed: new FramedConnection(socket), peer, socket };
}

test('a half-close is an empty frame, and the socket closes only after both directions have ended', async () => {
  const { framed, peer, socket } = setUp();
  const sent: Buffer[] = [];
  peer.on('data', (chunk) => sent.push(chunk));
  for (const chunk of ['ab', '', 'c']) framed.write(chunk);
  await once(framed.end(), 'finish');
  expect([Buffer.concat(sent), socket.writableEnded, socket.destroyed]).toEqual([FRAMES, false, false]);
  peer.write(FRAMES);
  expect(await text(framed)).toBe('abc');
  expect(socket.destroyed).toBe(true);
});

test.each([1, 2, 3, 5, FRAMES.length])('decodes frames that arrive in chunks of %i bytes', async (size) => {
  const { framed, peer } = setUp();
  for (let at = 0; at < FRAMES.length; at += size) peer.write(FRAMES.subarray(at, at + size));
  expect(await text(framed)).toBe('abc');
});

test('delivers buffered data if the socket ends after the empty frame', async () => {
  const { framed, peer, socket } = setUp();
  peer.end(FRAMES);
  await once(socket, 'end');
  expect(await text(framed)).toBe('abc');
});

test.each([
  ['ends before the empty frame', FRAMES.subarray(0, -1)],
  ['has data after the empty frame', Buffer.concat([FRAMES, FRAMES])],
])('fails if the socket %s', async (_, bytes) => {
  const { framed, peer } = setUp();
  peer.end(bytes);
  await once(framed, 'close');
  expect(framed.readableEnded).toBe(false);
});

test('stops reading the socket while its own data is unread, whatever length a frame claims', async () => {
  const { framed, peer, socket } = setUp();
  peer.write(Buffer.alloc(4, 0xff));
  for (let chunk = 0; chunk < 64; chunk++) peer.write(Buffer.alloc(65_536));
  await nextTick();
  expect(socket.isPaused()).toBe(true);
  expect(framed.readableLength).toBeLessThanOrEqual(2 * 65_536);
});
