import type { IncomingMessage } from 'node:http';
import { Readable } from 'node:stream';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { readStreamedBody } from '../../../src/http/streamed-body.js';

it('reports the end of a body only after its last chunk has been handled', async () => {
  const request = new Readable({ read: () => undefined });
  request.push('last');
  request.push(null);
  const taken: string[] = [];
  const take = async (chunk: Buffer) => {
    await nextTurn();
    taken.push(chunk.toString());
  };
  expect(await readStreamedBody(request as IncomingMessage, take, new AbortController().signal)).toBe('ended');
  expect(taken).toEqual(['last']);
});
