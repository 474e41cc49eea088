/** The ingress and the real Traefik without a cluster: they serve a saved route table, whose backends are in this process. */
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, get as getPlain, type Server, type ServerResponse } from 'node:http';
import { get as getSecure } from 'node:https';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { isPathRejected } from '../../src/daemon/ingress/path-guards.js';
import type { Route } from '../../src/services/records/routes.js';
import { matchRequest } from '../../src/services/spec/network/match-request.js';
import { type HttpAddress, parseRouteUrl } from '../../src/services/spec/network/routes.js';
import { newAuthority } from '../harness/identities.js';
import { StartedProcess, sweep, until } from '../harness/process.mjs';
import { createSteps } from '../harness/steps.js';
import { sendHttps } from './https.js';
import { IngressRun, SITE_CA, TRAEFIK_DIR, writeCertificate, writeNewFile } from './ingress.js';

const dir = mkdtempSync(join(tmpdir(), 'mesoctl-test-'));
const path = (name: string) => join(dir, name);
const HOSTS = ['a.shop.test', 'b.shop.test', 'x.a.shop.test', 'shop.test', 'a.shopxtest', 'other.test', 'x.other.test'];
const OVERLAPPING = [
  ...['http://*', 'http://*/api/v1/deep', 'https://*/api', 'http://*.shop.test/api/v1', 'https://*.shop.test'],
  ...['https://a.shop.test/api', 'http://a.shop.test/api', 'https://a.shop.test/api/v1', 'http://shop.test/a.i'],
];
const CLOSED_PORT = { host: '127.0.0.1', port: 1 };
const DENIED = { middlewares: ['denied'] };
const NO_MASTER = ['--master', '127.0.0.1:1'];
const OTHER_PORTS = ['--http-port', '81', '--https-port', '444'];
const servers: Server[] = [];
const routes: Route[] = [];
const step = createSteps();
let heldResponse: ServerResponse | undefined;
let ingress: IngressRun;

/** Returns a route to a new server, which responds with the route's URL and the path that it received. */
async function routeTo(url: string, more: object = {}): Promise<Route> {
  const server = createServer((request, response) => {
    if (request.url === '/hold') heldResponse = response;
    else response.end(`${url} ${request.url}`);
  });
  servers.push(server);
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const backends = [{ host: '127.0.0.1', port: (server.address() as AddressInfo).port }];
  const address = parseRouteUrl(url) as HttpAddress;
  return { ...address, key: url, app: '/shop/web', role: 'a', stripPath: false, middlewares: [], backends, ...more };
}

/** Returns the body, the target of a redirect, or the status of an error. */
async function get(url: string, ca = SITE_CA.certificate): Promise<string | number> {
  const { hostname, pathname, port, protocol } = new URL(url);
  const local = `${protocol}//127.0.0.1:${port || (protocol === 'https:' ? 8443 : 80)}${pathname}`;
  const { headers, status, text } = await sendHttps(local, { ca, headers: { Host: hostname } });
  return status === 200 ? text : (headers.location ?? status);
}

const untilServing = () => ingress.until(() => get('http://any.test'), 'http://* /');

async function start(): Promise<void> {
  const directories = ['--work-dir', path('work'), '--cert-dir', path('certs'), '--extra-config', path('extra')];
  const flags = [...NO_MASTER, ...directories, '--https-port', '8443', '--listen', '9000-9001'];
  ingress = new IngressRun([...flags, '--', '--log.level=INFO'], { MESOCTL_SERVICES: '127.0.0.1:1' });
  await untilServing();
}

beforeAll(async () => {
  for (const url of OVERLAPPING) routes.push(await routeTo(url));
  const shared = await routeTo('http://retry.test');
  routes.push(
    { ...shared, backends: [CLOSED_PORT, ...shared.backends] },
    { ...shared, scheme: 'tcp', listen: 9000 },
    { ...shared, scheme: 'tcp', listen: 9001, backends: [] },
    { ...shared, scheme: 'tcp', listen: 9999 },
    await routeTo('http://strip.test/a/b', { stripPath: true }),
    await routeTo('https://other.test/api/v1', { role: 'b' }),
    await routeTo('http://*.other.test/api/v1', { role: 'b' }),
    await routeTo('http://empty.test', { backends: [] }),
    await routeTo('http://office.test/a/b/c/admin', { middlewares: ['office'] }),
    await routeTo('http://open.test'),
    await routeTo('http://open.test/admin'),
    await routeTo('https://guarded.test'),
    await routeTo('https://guarded.test/admin', DENIED),
    await routeTo('https://guarded.test/a@b', DENIED),
    await routeTo('http://inverse.test', DENIED),
    await routeTo('http://inverse.test/x'),
    await routeTo('http://*.wild.test/admin', DENIED),
    await routeTo('http://exact.wild.test'),
    await routeTo('http://invalid.test', { path: '/{{`' }),
  );
  for (let i = 0; i < 250; i++) routes.push({ ...shared, scheme: 'http', host: `n${i}.test`, path: '', app: `/n${i}` });
  writeNewFile(path('work/routes.json'), JSON.stringify({ routes }));
  writeCertificate(path('certs/shop'), HOSTS);
  writeNewFile(path('certs/broken.pem'), 'not a certificate');
  writeNewFile(path('extra/broken.yml'), 'http: {middlewares: {typo: {noSuchKey: {a: 1}}}}');
  writeNewFile(path('extra/denied.yml'), 'http: {middlewares: {denied: {ipAllowList: {sourceRange: [192.0.2.0/24]}}}}');
  await start();
});

afterAll(async () => {
  for (const server of servers) server.close().closeAllConnections();
  await sweep(dir);
});

test('routes and redirects each request as `why route` predicts', async () => {
  const paths = ['/', '/api', '/api/', '/apix', '/API', '/a.i', '/api/v1', '/api/v1x', '/api/v1/deep/er'];
  for (const scheme of ['http', 'https'] as const)
    for (const [host, at] of HOSTS.flatMap((name) => paths.map((one) => [name, one] as const))) {
      const match = matchRequest(routes, { scheme, host, path: at.replace(/\/$/, '') });
      const expected = match && (match.isRedirect ? `https://${host}:8443${at}` : `${match.route.key} ${at}`);
      expect(await get(`${scheme}://${host}${at}`), `${scheme}://${host}${at}`).toBe(expected ?? 404);
    }
});

/** Sends `target` without the normalization of a URL parser, and returns the status. */
function statusOf(scheme: 'http' | 'https', host: string, target: string): Promise<number | undefined> {
  const [send, port] = scheme === 'http' ? [getPlain, 80] : [getSecure, 8443];
  const options = { host: '127.0.0.1', port, path: target, headers: { Host: host }, rejectUnauthorized: false };
  return new Promise((resolve, reject) => {
    send({ ...options, agent: false }, (response) => resolve(response.resume().statusCode)).on('error', reject);
  });
}

test.each([
  ...[
    '/admin%2Fusers',
    '/%2Fadmin/users',
    '/x/..%2Fadmin/users',
    '/x/%2e%2e%2fadmin',
    '/admin%5Cusers',
    '/admin\\users',
  ],
  ...['/admin%252Fusers', '/%2561dmin', '/admin%00', '/admin%09', '/admin%20', '/admin%3F', '/admin%23', '/admin;x'],
  ...['/;x/admin', '/x/..;/admin', '/x/..%3B/admin', '/ADMIN', '/Admin/users', '/a%40b'],
])('rejects %s only on a host that protects a path, as `why route` predicts', async (target) => {
  expect(await statusOf('https', 'guarded.test', target)).toBe(400);
  expect(await statusOf('http', 'open.test', target)).toBe(200);
  const request = { scheme: 'https', host: 'guarded.test', path: target } as const;
  expect(isPathRejected(routes, request, { ...request, path: '' })).toBe(true);
});

test.each([
  ...['/admin', '/%61dmin', '//admin', '/x/../admin/users', '/x/%2E%2E/admin', '/a@b'].map(
    (one) => [one, 403] as const,
  ),
  ...['/administrator', '/admin.css', '/x/ADMIN', '/100%25', '/C%23', '/x;id=1', '/x?to=%2Fadmin', '/a%20b'].map(
    (one) => [one, 200] as const,
  ),
])('answers %s with %i on a host that protects a path', async (target, status) => {
  expect(await statusOf('https', 'guarded.test', target)).toBe(status);
});

test.each([
  ['inverse.test', '/x/..%2Fsecret', 400],
  ['inverse.test', '/x/..;', 400],
  ['inverse.test', '/x/y', 200],
  ['a.wild.test', '/admin%2Fusers', 400],
  ['exact.wild.test', '/admin%2Fusers', 200],
])('guards open paths below a protected one, and wildcards: %s%s gets %i', async (host, target, status) => {
  expect(await statusOf('http', host, target)).toBe(status);
});

test('serves tables that exceed one group of routers', async () => {
  for (let i = 0; i < 250; i++) expect(await get(`http://n${i}.test`)).toBe('http://retry.test /');
});

test('strips the path, retries on another backend, carries TCP, and answers 503 without backends', async () => {
  expect(await get('http://strip.test/a/b/c')).toBe('http://strip.test/a/b /c');
  expect(await get('http://strip.test/a/b')).toBe('http://strip.test/a/b /');
  for (let i = 0; i < 4; i++) expect(await get('http://retry.test')).toBe('http://retry.test /');
  expect(await get('http://any.test:9000')).toBe('http://retry.test /');
  await expect(get('http://any.test:9001')).rejects.toThrow();
  expect(await get('http://empty.test')).toBe(503);
});

test("turns off Traefik's version check, and withholds mesoctl's environment variables", () => {
  expect(ingress.stdout).toContain('Version check is disabled');
  expect(readFileSync(`/proc/${ingress.traefikPid}/environ`, 'utf8')).not.toMatch(/(^|\0)MESOCTL_/);
});

test.each([
  [['--traefik', 'absent'], 2, /cannot find absent: install Traefik 3\.6\.7 or later from https:.*--traefik FILE/],
  [['--traefik', path('old')], 2, /is Traefik 3\.6\.6, which is too old: install/],
  [[], 1, /port 80 is in use: stop the program .* --http-port/],
  [[...OTHER_PORTS, '--listen', '9001'], 1, /port 9001 is in use: .* --listen/],
  [[...OTHER_PORTS, '--', '--nosuchflag=1'], 2, /Traefik failed to start: .* check the flags after --/],
])('names the remedy when it cannot start with %j', async (flags, status, message) => {
  writeFileSync(path('old'), '#!/bin/sh\necho "Version:      3.6.6"\n', { mode: 0o755 });
  writeNewFile(path('second/routes.json'), '{"routes":[]}');
  const result = await new IngressRun([...NO_MASTER, '--work-dir', path('second'), ...flags]).done;
  expect(result).toMatchObject({ status, stderr: expect.stringMatching(message) });
});

test('opens no port before it has a route table', async () => {
  const empty = new IngressRun([...NO_MASTER, ...OTHER_PORTS, '--work-dir', path('empty')]);
  await empty.shows('stderr', 'cannot follow the route table');
  await expect(get('http://any.test:81')).rejects.toThrow('ECONNREFUSED');
  expect(empty.stderr).not.toContain('started Traefik');
  empty.child.kill('SIGTERM');
  expect((await empty.done).status).toBe(0);
});

test('waits for an address that is assigned late, and reaches its apps although HTTP_PROXY is set', async () => {
  // This file has a network namespace of its own. Go never sends a request for a loopback address to a proxy.
  const address = '192.0.2.7';
  const server = createServer((_, response) => response.end('direct'));
  servers.push(server);
  await once(server.listen(0), 'listening');
  const backends = [{ host: address, port: (server.address() as AddressInfo).port }];
  writeNewFile(path('late/routes.json'), JSON.stringify({ routes: [await routeTo('http://*', { backends })] }));
  const flags = [
    ...NO_MASTER,
    ...OTHER_PORTS,
    '--work-dir',
    path('late'),
    '--',
    `--entryPoints.web.address=${address}:81`,
  ];
  const late = new IngressRun(flags, { HTTP_PROXY: 'http://127.0.0.1:1', NO_PROXY: '', no_proxy: '' });
  await late.shows('stderr', 'waiting until it is assigned');
  execFileSync('ip', ['address', 'add', address, 'dev', 'lo']);
  await late.until(async () => (await sendHttps(`http://${address}:81`, {})).text, 'direct');
  expect(await late.stop()).toBe(0);
});

test('refuses a work directory that is in use, and a static file that Traefik would prefer to its flags', async () => {
  const flags = [...NO_MASTER, ...OTHER_PORTS, '--work-dir', path('work')];
  expect((await new IngressRun(flags).done).stderr).toContain('another ingress uses');
  writeNewFile(path('config/traefik.yml'), '{}');
  expect((await new IngressRun(flags, { XDG_CONFIG_HOME: path('config') }).done).stderr).toContain('would override');
});

test("writes a file for the operator's own Traefik with --config-only, and retries a failed write", async () => {
  writeNewFile(path('only/routes.json'), JSON.stringify({ routes }));
  mkdirSync(path('dynamic/mesoctl.yml'), { recursive: true });
  const writer = new IngressRun([...NO_MASTER, '--work-dir', path('only'), '--config-only', path('dynamic')]);
  await writer.shows('stderr', 'cannot write the routes');
  rmSync(path('dynamic/mesoctl.yml'), { recursive: true });
  await until('the file is written', () => existsSync(path('dynamic/mesoctl.yml')));
  const args = [
    '--global.checkNewVersion=false',
    '--entryPoints.web.address=:82',
    `--providers.file.directory=${path('dynamic')}`,
  ];
  const own = new StartedProcess({
    name: 'traefik',
    logPath: path('log'),
    command: join(TRAEFIK_DIR, 'traefik'),
    args,
  });
  await writer.until(() => get('http://any.test:82'), 'http://* /');
  await own.end('SIGKILL');
  expect(await writer.stop()).toBe(0);
});

const getOffice = () => get('http://office.test/a/b/c/admin');

step('answers 503 until a missing middleware is defined, instead of using a shorter route', async () => {
  expect(await getOffice()).toBe(503);
  writeFileSync(path('extra/office.toml'), '[http.middlewares.office.ipAllowList]\nsourceRange = ["192.0.2.0/24"]\n');
  await ingress.until(getOffice, 403);
});

step(
  'serves a renewed certificate while an extra file is invalid, and keeps the last valid version of that file',
  async () => {
    writeFileSync(path('extra/office.toml'), '[http');
    await ingress.shows('stderr', '"file":"office.toml"');
    const authority = newAuthority();
    writeCertificate(path('certs/shop'), HOSTS, authority);
    await ingress.until(() => get('https://b.shop.test', authority.certificate), 'https://*.shop.test /');
    expect(await getOffice()).toBe(403);
  },
);

step('leaves no Traefik behind when it is killed, and serves again although the saved table is damaged', async () => {
  await ingress.stop('SIGKILL');
  writeFileSync(path('work/routes.json'), '{"routes":[');
  await start();
  expect(ingress.stderr).toContain('the saved route table is damaged');
  expect(await getOffice()).toBe(403);
});

step('removes the middlewares of a deleted extra file', async () => {
  rmSync(path('extra/office.toml'));
  await ingress.until(getOffice, 503);
});

step('finishes open requests when it is stopped', async () => {
  const response = get('http://any.test/hold');
  await until('the request arrives', () => heldResponse);
  const stopped = ingress.stop();
  await ingress.shows('stdout', 'Stopping server gracefully');
  heldResponse?.end('finished');
  expect([await response, await stopped]).toEqual(['finished', 0]);
});
