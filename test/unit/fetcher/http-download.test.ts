/** Interrupted downloads, and URL credentials across redirects. More download tests are in test/containers/fetcher.test.ts. */
import { createServer, type RequestListener, type Server, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { afterEach, describe, expect, test } from 'vitest';
import { download } from '../../../src/runtime/fetcher/http-download.js';

const servers: Server[] = [];
afterEach(() => {
  for (const server of servers.splice(0)) server.close();
});

async function serve(answer: RequestListener): Promise<string> {
  const server = createServer(answer);
  servers.push(server);
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

async function read(url: string): Promise<string> {
  const options = { signal: new AbortController().signal, onSize: () => undefined };
  let text = '';
  for await (const data of download(url, options)) text += data.toString();
  return text;
}

test('a redirect forwards credentials only to the same server', async () => {
  const heard: (string | undefined)[] = [];
  const other = await serve(({ headers }, response) => {
    heard.push(headers.authorization);
    response.end('file');
  });
  const own = await serve(({ headers, url }, response) => {
    heard.push(headers.authorization);
    response.writeHead(302, { location: url === '/a' ? `http://${own}/b` : `http://${other}/c` }).end();
  });
  const text = await read(`http://me:secret@${own}/a`);
  const known = `Basic ${Buffer.from('me:secret').toString('base64')}`;
  expect([text, ...heard]).toEqual(['file', known, known, undefined]);
});

test.each([
  [503, 'file'],
  [404, 'the server returned 404 Not Found'],
])('a first response with status %i is retried only if that status is transient', async (status, outcome) => {
  const statuses = [status];
  const own = await serve((_, response) => response.writeHead(statuses.shift() ?? 200).end('file'));
  expect(await read(`http://${own}/file`).catch((error: Error) => error.message)).toBe(outcome);
});

describe('an interrupted download', () => {
  /** Downloads from a server that disconnects after sending `begin`, and handles retries with `next`, in order. */
  async function breakOff(
    begin: string,
    headers: Readonly<Record<string, string>>,
    next: readonly ((response: ServerResponse, range: string | undefined) => void)[],
  ): Promise<string> {
    let asked = 0;
    const own = await serve((request, response) => {
      const answer = next[asked - 1];
      asked += 1;
      if (answer !== undefined) answer(response, request.headers.range);
      else response.writeHead(200, headers).write(begin, () => setTimeout(() => response.destroy(), 50));
    });
    return read(`http://${own}/file`);
  }

  test('resumes with a range request after 503 and 502 responses', async () => {
    const text = await breakOff('0123', { etag: '"1"' }, [
      (response) => response.writeHead(503).end('later'),
      (response) => response.writeHead(502).end('later'),
      (response, range) => response.writeHead(206, { 'content-range': 'bytes 4-9/10' }).end(`${range} 45`),
    ]);
    expect(text).toBe('0123bytes=4- 45');
  });

  test('restarts if there is no ETag, and fails if the content has changed', async () => {
    const again = (text: string) => (response: ServerResponse, range: string | undefined) =>
      response.writeHead(range === undefined ? 200 : 400).end(text);
    expect(await breakOff('0123', {}, [again('0123456')])).toBe('0123456');
    expect(await breakOff('0123', {}, [again('0123')])).toBe('0123');
    for (const other of ['012x456', '01'])
      await expect(breakOff('0123', {}, [again(other)])).rejects.toThrow('the file changed during the download');
  });

  test('accepts a 416 response only if all bytes were received', async () => {
    const none = (response: ServerResponse) => response.writeHead(416, { 'content-range': 'bytes */4' }).end();
    expect(await breakOff('0123', { etag: '"1"' }, [none])).toBe('0123');
    await expect(breakOff('012', { etag: '"1"' }, [none])).rejects.toThrow('the server returned 416');
  });
});
