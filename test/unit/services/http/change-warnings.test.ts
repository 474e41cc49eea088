import { expect, test } from 'vitest';
import { parseChangeWarnings } from '../../../../src/services/api/headers.js';
import type { Permissions } from '../../../../src/services/auth/permissions.js';
import type { TrafficStore } from '../../../../src/services/core/model/traffic-store.js';
import { appChangeWarnings } from '../../../../src/services/http/change-warnings.js';
import { FakeServices } from './fake-services.js';
import { startPort } from './fixture.js';

const IMAGE = { container: { type: 'DOCKER', docker: { image: 'nginx' } } };
const AS_ROOT = expect.stringMatching(/^\/?web: an image without a user runs as the host's root/);

async function openPort() {
  const { ask } = await startPort();
  return async (path: string, body: object) => {
    const { headers, status, text } = await ask('PUT', path, body);
    expect(status, text).toBeLessThan(300);
    return parseChangeWarnings(headers.get('warning') ?? undefined);
  };
}

test.each([
  [{}, [AS_ROOT]],
  [{ unknownKey: 'has a warning of its own' }, [AS_ROOT]],
  [{ user: 'root' }, []],
  [{ hostUser: 'nobody' }, []],
  [{ imageSemantics: 'mesos' }, []],
  [{ container: { type: 'DOCKER', docker: { image: 'nginx', parameters: [{ key: 'user', value: '7' }] } } }, []],
])('a new app with an image and %j gets the warnings %j', async (fields, warnings) => {
  const put = await openPort();
  expect(await put('/v2/apps/web', { ...IMAGE, ...fields })).toEqual(warnings);
});

test('an update warns only if it makes the image run as root', async () => {
  const put = await openPort();
  await put('/v2/apps/web', { ...IMAGE, imageSemantics: 'mesos' });
  expect(await put('/v2/apps/web', { imageSemantics: 'docker' })).toEqual([AS_ROOT]);
  expect(await put('/v2/apps/web', { mem: 64 })).toEqual([]);
});

test('an update warns if it removes a route that has traffic', async () => {
  const { ask, services } = await startPort();
  const route = 'http://shop.test';
  services.run({ id: '/web', cmd: './serve', portDefinitions: [{ port: 0, name: 'http' }], routes: [route] });
  const sample = { app: '/web', route, requests: 20, failures: 0, latency: [20, 0, 0, 0, 0, 0, 0] };
  (services.view.traffic as TrafficStore).add(sample, undefined, false, Date.now());
  const { headers, status, text } = await ask('PUT', '/v2/apps/web', { routes: ['http://shpo.test'] });
  expect(status, text).toBe(200);
  expect(parseChangeWarnings(headers.get('warning') ?? undefined)).toEqual([
    expect.stringContaining(`removes the route ${route} of web, which had 20 requests`),
  ]);
});

test('a job gets the same warnings as an app', async () => {
  const put = await openPort();
  const run = { cmd: 'true', cpus: 1, mem: 32 };
  expect(await put('/mesoctl/v1/jobs/web', { run: { ...run, docker: { image: 'nginx' } } })).toEqual([AS_ROOT]);
  expect(await put('/mesoctl/v1/jobs/b.report', { run })).toEqual([]);
  expect(await put('/mesoctl/v1/jobs/report-b', { run })).toEqual([
    expect.stringContaining('report-b is not published in DNS while b.report uses the name report-b.marathon.mesos'),
  ]);
  expect(await put('/mesoctl/v1/jobs/b.report', { run })).toEqual([]);
});

test('a warning about a DNS name omits a hidden app, and one that the change deletes', () => {
  const services = new FakeServices();
  const { spec } = services.run({ id: '/b/web', cmd: 'serve' });
  const create = { id: '/web-b', spec: { ...spec, id: '/web-b' }, basedOn: null };
  const warnings = (isVisible: boolean, ...others: readonly { id: string; spec: null; basedOn: null }[]) =>
    appChangeWarnings({ type: 'apps', apps: [create, ...others], force: false }, services.view, {
      maySee: () => isVisible,
    } as unknown as Permissions);
  expect(warnings(true)).toEqual([expect.stringContaining('while /b/web uses')]);
  expect(warnings(false)).toEqual([expect.stringContaining('while another role uses')]);
  expect(warnings(true, { id: '/b/web', spec: null, basedOn: null })).toEqual([]);
});
