import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { type LibprocessRequest, RequestReader } from '../../../src/daemon/libprocess/request-reader.js';
import { requestBytes, type SenderForm } from '../../harness/libprocess-peer.js';

const LIMITS = { maxHeadBytes: 512, maxBodyBytes: 4096 };
const PIDS = { from: 'scheduler(1)@127.0.0.1:1', to: 'master@127.0.0.1:2' };

function readAll(pieces: readonly Buffer[], limits = LIMITS) {
  const reader = new RequestReader(limits);
  const requests: LibprocessRequest[] = [];
  for (const piece of pieces) {
    const unreadable = reader.read(piece, (request) => requests.push(request));
    if (unreadable !== undefined) return { requests, unreadable, heldBytes: reader.heldBytes };
  }
  return { requests, unreadable: undefined, heldBytes: reader.heldBytes };
}

function cutAt(bytes: Buffer, places: readonly number[]): Buffer[] {
  const sorted = [0, ...places.map((place) => place % (bytes.length + 1)).sort((a, b) => a - b)];
  return sorted.map((from, i) => bytes.subarray(from, sorted[i + 1]));
}

describe('the libprocess request reader', () => {
  const form = fc.constantFrom<SenderForm>('libmesos-0.21', 'libmesos', 'mesos-go', 'pesos');
  const messages = fc.array(fc.tuple(form, fc.uint8Array({ maxLength: 300 })), { minLength: 1, maxLength: 5 });

  it('parses every sender format regardless of how the bytes are split', async () => {
    await fc.assert(
      fc.property(messages, fc.array(fc.nat(), { maxLength: 40 }), (sent, places) => {
        const bytes = Buffer.concat(sent.map(([one, body]) => requestBytes(one, PIDS, 'mesos.internal.X', body)));
        const { requests, unreadable, heldBytes } = readAll(cutAt(bytes, places));
        expect({ unreadable, heldBytes }).toEqual({ unreadable: undefined, heldBytes: 0 });
        expect(requests.map(({ body }) => [...body])).toEqual(sent.map(([, body]) => [...body]));
      }),
    );
  });

  it('parses corrupt input identically for any split, with bounded buffering', async () => {
    const damage = fc.array(fc.tuple(fc.nat(), fc.nat(255)), { minLength: 1, maxLength: 4 });
    await fc.assert(
      fc.property(messages, damage, fc.array(fc.nat(), { maxLength: 20 }), (sent, changes, places) => {
        const bytes = Buffer.concat(sent.map(([one, body]) => requestBytes(one, PIDS, 'mesos.internal.X', body)));
        for (const [place, value] of changes) bytes[place % bytes.length] = value;
        const [whole, cut] = [readAll([bytes]), readAll(cutAt(bytes, places))];
        expect([cut.requests, cut.unreadable]).toEqual([whole.requests, whole.unreadable]);
        expect(cut.heldBytes).toBeLessThanOrEqual(LIMITS.maxBodyBytes + LIMITS.maxHeadBytes + bytes.length);
      }),
    );
  });

  it('joins chunks and skips their extensions and trailers', () => {
    const chunks = `${'2;x=y\r\nab\r\n'.repeat(200)}A\r\n0123456789\r\n0\r\nLast: word\r\n\r\n`;
    const { requests } = readAll([Buffer.from(`POST /a/b HTTP/1.1\r\nTransfer-Encoding: Chunked\r\n\r\n${chunks}`)]);
    expect(requests.map(({ body }) => Buffer.from(body).toString())).toEqual([`${'ab'.repeat(200)}0123456789`]);
  });

  it.each([
    ['Content-Length: -1\r\n\r\n', 400],
    ['Content-Length: 4097\r\n\r\n', 413],
    ['Transfer-Encoding: gzip\r\n\r\n', 400],
    ['Transfer-Encoding: chunked\r\n\r\nxyz\r\n', 400],
    ['Transfer-Encoding: chunked\r\n\r\n1\r\nab\r\n', 400],
    ['Transfer-Encoding: chunked\r\n\r\n1\r\na\r\n1000\r\n', 413],
    ['no colon\r\n', 400],
    ['A: b\r\n'.repeat(100), 431],
  ])('refuses %j', (rest, status) => {
    expect(readAll([Buffer.from(`POST /a/b HTTP/1.1\r\n${rest}`)]).unreadable?.status).toBe(status);
  });
});
