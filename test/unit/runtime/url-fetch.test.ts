/** The requests that are sent to identity providers, against a local server. */
import { once } from 'node:events';
import { createServer, type RequestListener } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, it, onTestFinished, vi } from 'vitest';
import { fetchUrl } from '../../../src/net/outbound.js';

const MIB = 2 ** 20;

async function serve(listener: RequestListener): Promise<string> {
  vi.stubEnv('no_proxy', '*');
  const server = createServer(listener).listen(0, '127.0.0.1');
  onTestFinished(() => {
    vi.unstubAllEnvs();
    server.close().closeAllConnections();
  });
  await once(server, 'listening');
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

it('accepts a response of 1 MiB, and refuses a larger one', async () => {
  const url = await serve((request, response) => response.end(Buffer.alloc(request.url === '/larger' ? MIB + 1 : MIB)));
  expect((await (await fetchUrl(url)).arrayBuffer()).byteLength).toBe(MIB);
  await expect(fetchUrl(`${url}/larger`).then(({ status }) => status)).rejects.toThrow(`is larger than ${MIB} bytes`);
});

it('returns a response whose status forbids a body', async () => {
  const url = await serve((_, response) => response.writeHead(204).end());
  expect((await fetchUrl(url)).status).toBe(204);
});

it('returns a redirect without following it', async () => {
  const url = await serve((request, response) =>
    response.writeHead(request.url === '/moved' ? 200 : 302, { location: '/moved' }).end(),
  );
  expect((await fetchUrl(url)).status).toBe(302);
});

it.each(["the caller's signal", 'its default timeout'])('is aborted by %s', async (source) => {
  const controller = new AbortController();
  const url = await serve((_, response) => {
    controller.abort();
    response.end();
  });
  const isDefault = source === 'its default timeout';
  const timeout = vi.spyOn(AbortSignal, 'timeout');
  onTestFinished(() => timeout.mockRestore());
  if (isDefault) timeout.mockReturnValue(controller.signal);
  await expect(fetchUrl(url, isDefault ? {} : { signal: controller.signal })).rejects.toThrow('aborted');
});
