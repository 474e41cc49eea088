/** `app import` against servers and documents that behave like the real Marathon and Metronome. */
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, it, onTestFinished } from 'vitest';
import { extractDefinitions } from '../../../src/cli/tools/import/extract-definitions.js';
import { readMarathonSource } from '../../../src/cli/tools/import/marathon-source.js';

const APP = { id: '/web', cmd: './serve' };
const GROUPS = { id: '/', apps: [APP] };
const POD = { id: '/pod', containers: [{ name: 'main' }] };
const POD_STATUS = { id: '/pod', spec: { ...POD, version: 'v' }, status: 'STABLE', instances: [{ id: 'i' }] };

async function importFrom(respond: (url: string) => readonly [status: number, body: object]) {
  const server = createServer(({ url = '' }, response) => {
    const [status, body] = respond(url);
    response.writeHead(status, { Connection: 'close' }).end(JSON.stringify(body));
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  onTestFinished(() => void server.close());
  const { port } = server.address() as AddressInfo;
  return readMarathonSource(`http://127.0.0.1:${port}`, { signal: new AbortController().signal });
}

it('reads a Marathon, which answers 500 for the unknown path of jobs', async () => {
  const source = await importFrom((url) =>
    url === '/v2/groups' ? [200, GROUPS] : [500, { message: 'URI not found' }],
  );
  expect(source).toMatchObject({ documents: [GROUPS], warnings: [] });
});

it('reads the apps and warns if the path of jobs answers 500 for another reason', async () => {
  const source = await importFrom((url) => (url === '/v2/groups' ? [200, GROUPS] : [500, {}]));
  expect(source).toMatchObject({ documents: [GROUPS], warnings: [expect.stringMatching(/v1\/jobs.* 500/)] });
});

it.each(['/v2/groups', '/v1/jobs'])('fails if the server has only %s, and that answers 500', async (path) => {
  await expect(importFrom((url) => [url.startsWith(path) ? 500 : 404, {}])).rejects.toThrow('returned HTTP 500');
});

it('reads a Metronome, which refuses unknown values of embed', async () => {
  const { documents } = await importFrom((url) => {
    if (url === '/v1/jobs?embed=schedules') return [200, []];
    return [url.startsWith('/v1/jobs') ? 400 : 404, {}];
  });
  expect(documents).toEqual([[]]);
});

it.each([
  ["Marathon's groups", { pods: [POD_STATUS] }],
  ['our groups', { pods: [{ ...POD, ...POD_STATUS }] }],
  ['the groups of an earlier release', { pods: [POD] }],
  ['/v2/pods/::status', [POD_STATUS]],
])('finds the definition of a pod in %s', (_, document) => {
  const found = extractDefinitions(document, 'file');
  expect(found).toMatchObject([{ kind: 'pod', json: POD }]);
  expect(found).toEqual(extractDefinitions(POD, 'file'));
});

it('finds the apps in a response of /v2/apps/*', () => {
  expect(extractDefinitions({ '*': [APP] }, 'file')).toMatchObject([{ kind: 'app', json: APP }]);
});

it.each(['/v1/scheduler/jobs', '/scheduler/jobs'])('reads a Chronos that serves %s', async (path) => {
  expect((await importFrom((url) => (url === path ? [200, []] : [404, {}]))).documents).toEqual([[]]);
});
