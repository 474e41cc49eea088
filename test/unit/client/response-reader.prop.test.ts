import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { HttpResponseReader, type ParsedResponse } from '../../../src/client/response-reader.js';

const ACCEPTED = 'HTTP/1.1 202 Accepted\r\nContent-Length: 0\r\n\r\n';
const CHUNKED = 'HTTP/1.1 400 Bad Request\r\nTransfer-Encoding: chunked\r\n\r\n';
const withText = (text: string) => `HTTP/1.1 400 Bad Request\r\nContent-Length: ${text.length}\r\n\r\n${text}`;

/** Sample responses. Some have a body that looks like the common 202 response. */
const ANSWERS: readonly (readonly [bytes: string, status: number, text: string])[] = [
  [ACCEPTED, 202, ''],
  [ACCEPTED.replace('202', '200'), 200, ''],
  [`HTTP/1.1 100 Continue\r\n\r\n${ACCEPTED}`, 202, ''],
  [withText('no'), 400, 'no'],
  [withText(ACCEPTED + ACCEPTED), 400, ACCEPTED + ACCEPTED],
  [`${CHUNKED}0\r\n\r\n`, 400, ''],
  [`${CHUNKED}${ACCEPTED.length.toString(16)}\r\n${ACCEPTED}\r\n0\r\n\r\n`, 400, ACCEPTED],
];

it('parses the same responses however the bytes are split into chunks', async () => {
  const sizes = fc.array(fc.integer({ min: 1, max: 200 }), { minLength: 1 });
  await fc.assert(
    fc.property(fc.array(fc.constantFrom(...ANSWERS), { maxLength: 30, size: 'max' }), sizes, (sent, cuts) => {
      const read: ParsedResponse[] = [];
      const reader = new HttpResponseReader((answer) => read.push(answer));
      const bytes = Buffer.from(sent.map(([text]) => text).join(''));
      for (let at = 0, cut = 0; at < bytes.length; cut++) {
        const end = at + (cuts[cut % cuts.length] ?? 1);
        expect(reader.push(bytes.subarray(at, end))).toBeUndefined();
        at = end;
      }
      expect(read).toEqual(sent.map(([, status, text]) => ({ status, text, isLast: false })));
    }),
  );
});

it('returns an error for bytes that are not an HTTP response', () => {
  expect(new HttpResponseReader(() => undefined).push(Buffer.from(`${ACCEPTED}hello\r\n\r\n`))).toBeInstanceOf(Error);
});
