// Cross-site protection of masters and agents: other sites may neither change state nor load responses as scripts.
import { request as httpRequest } from 'node:http';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { AGENT_PROCESS_NAME } from '../../../src/daemon/agent/drivers/process-names.js';
import type { AgentHandlerContext } from '../../../src/daemon/agent/http/handler-context.js';
import { addAgentRoutes } from '../../../src/daemon/agent/http/routes.js';
import type { MasterHandlerContext } from '../../../src/daemon/master/http/handler-context.js';
import { addMasterRoutes } from '../../../src/daemon/master/http/routes.js';
import { PUBLIC_ACCESS } from '../../../src/http/auth/access.js';
import { isForbiddenCrossSite } from '../../../src/http/auth/csrf-guard.js';
import { createHostGuard } from '../../../src/http/auth/host-guard.js';
import { Router } from '../../../src/http/router.js';
import { HttpServer, type UpgradeHandler } from '../../../src/http/server.js';
import { silentLogger } from './fixture.js';

const HOST = '127.0.0.1:5050';
const OTHER = 'http://other.example';

describe('isForbiddenCrossSite', () => {
  const hasSideEffects = { hasSideEffects: true, asScript: false };
  test.each([
    ['no Origin header, as from non-browser clients', {}],
    ['the same origin', { origin: `http://${HOST}`, 'sec-fetch-site': 'same-origin' }],
    ['the same origin behind a TLS proxy', { host: 'mesos.example', origin: 'https://mesos.example' }],
    ['a proxy that writes the port', { host: 'mesos.example:443', origin: 'https://mesos.example' }],
    ['the default port of http', { host: 'box', origin: 'http://box:80' }],
    ['another spelling', { host: 'Box:5050', origin: 'http://box:5050' }],
    ['IPv6', { host: '[::1]:5050', origin: 'http://[::1]:5050' }],
  ])('allows a state-changing request: %s', (_what, headers) => {
    expect(isForbiddenCrossSite({ host: HOST, ...headers }, hasSideEffects)).toBe(false);
  });

  test.each([
    ['another site', { origin: OTHER }],
    ['another port of this host, as the page of a task', { origin: 'http://127.0.0.1:31000' }],
    ['a page from a file or a sandbox', { origin: 'null' }],
    ['the default port where the host has another', { host: 'box:5050', origin: 'http://box' }],
    ['IPv6 of another port', { host: '[::1]', origin: 'http://[::1]:5050' }],
    ['a host name with the same prefix', { host: 'box:5050', origin: 'http://box:50501' }],
    ['a malformed origin', { origin: '' }],
    ['an extension', { origin: `chrome-extension://${HOST}` }],
    ['several', { origin: `http://${HOST}, ${OTHER}` }],
    ['no host to compare with', { host: undefined, origin: OTHER }],
    ['a request that the browser marks as cross-site', { 'sec-fetch-site': 'cross-site' }],
    ['a request that the browser marks as cross-origin', { 'sec-fetch-site': 'same-site' }],
  ])('forbids a state-changing request: %s', (_what, headers) => {
    expect(isForbiddenCrossSite({ host: HOST, ...headers }, hasSideEffects)).toBe(true);
  });

  test('other sites may link to documents, but not load them as scripts', () => {
    const link = { host: HOST, 'sec-fetch-site': 'cross-site', 'sec-fetch-dest': 'document' };
    expect(isForbiddenCrossSite(link, { hasSideEffects: false, asScript: false })).toBe(false);
    expect(isForbiddenCrossSite(link, { hasSideEffects: false, asScript: true })).toBe(true);
    expect(
      isForbiddenCrossSite({ ...link, 'sec-fetch-dest': 'script' }, { hasSideEffects: false, asScript: false }),
    ).toBe(true);
    expect(
      isForbiddenCrossSite({ ...link, 'sec-fetch-site': 'same-site' }, { hasSideEffects: false, asScript: true }),
    ).toBe(false);
  });
});

describe('a browser that sends no Sec-Fetch-Site header, as over plain HTTP', () => {
  const browser = {
    host: '10.0.0.5:5050',
    'user-agent': 'Mozilla/5.0 (X11; Linux x86_64) Gecko/20100101 Firefox/140.0',
  };
  const script = { hasSideEffects: false, asScript: true };

  test.each([
    ['another site', { referer: `${OTHER}/` }],
    ['a page that hides its referrer', {}],
    ['nonsense', { referer: 'x' }],
    ['no host to compare with', { host: undefined }],
  ])('may not load scripts: %s', (_what, headers) => {
    expect(isForbiddenCrossSite({ ...browser, ...headers }, script)).toBe(true);
  });

  test('may load scripts with a same-host Referer, and documents with any Referer', () => {
    expect(isForbiddenCrossSite({ ...browser, referer: 'http://10.0.0.5:5050/' }, script)).toBe(false);
    expect(isForbiddenCrossSite({ ...browser, referer: 'http://10.0.0.5:8080/ui' }, script)).toBe(false);
    expect(isForbiddenCrossSite({ ...browser, referer: OTHER }, { hasSideEffects: false, asScript: false })).toBe(
      false,
    );
  });

  test('may not change state with a cross-site Referer', () => {
    const hasSideEffects = { hasSideEffects: true, asScript: false };
    expect(isForbiddenCrossSite({ ...browser, referer: `${OTHER}/` }, hasSideEffects)).toBe(true);
    expect(isForbiddenCrossSite({ ...browser, referer: 'http://10.0.0.5:5050/x' }, hasSideEffects)).toBe(false);
    // Allowed without a Referer, because PowerShell's User-Agent also starts with Mozilla.
    expect(isForbiddenCrossSite(browser, hasSideEffects)).toBe(false);
  });
});

/**
 * Returns a handler context that throws on any property access. Route setup may read `parts`, but not their properties.
 */
function throwingContext<T extends object>(parts: readonly (keyof T)[] = []): T {
  return new Proxy({} as T, {
    get(_site, name) {
      if (parts.some((part) => part === name)) return throwingContext();
      throw new Error('a handler was reached');
    },
  });
}

const masterRouter = new Router(['master']);
addMasterRoutes(masterRouter, throwingContext<MasterHandlerContext>(['files', 'verbosity']));
const agentRouter = new Router([AGENT_PROCESS_NAME]);
addAgentRoutes(agentRouter, throwingContext<AgentHandlerContext>(['files', 'verbosity']));

/** Paths on which GET is read-only. A new path must be listed here or set `getHasSideEffects` on its route. */
const COMMON_READ_ONLY_PATHS = [
  ...['/files/browse', '/files/debug', '/files/download', '/files/read'],
  ...['/flags', '/health', '/help', '/metrics', '/metrics/snapshot', '/state', '/system/stats.json', '/version'],
];
const MASTER_READ_ONLY_PATHS = [
  ...[
    '/api/mesoctl/v1/ca',
    '/api/mesoctl/v1/replicas',
    '/api/mesoctl/v1/readings',
    '/v2',
    '/api/mesoctl/v1/sso',
    '/allocator/offer_constraints_debug',
    '/frameworks',
    '/leader',
    '/maintenance/schedule',
    '/maintenance/status',
    '/ready',
  ],
  ...['/quota', '/redirect', '/registrar(1)/registry', '/roles', '/slaves', '/state-summary', '/tasks', '/weights'],
];
const AGENT_READ_ONLY_PATHS = [
  '/containerizer/debug',
  '/containers',
  '/fetches',
  '/forward',
  '/monitor/statistics',
  '/volumes',
  '/volumes/file',
  '/volumes/usage',
];

describe.each([
  ['master', masterRouter, [...COMMON_READ_ONLY_PATHS, ...MASTER_READ_ONLY_PATHS]],
  ['agent', agentRouter, [...COMMON_READ_ONLY_PATHS, ...AGENT_READ_ONLY_PATHS]],
])('every route of the %s', (_daemon, router, documents) => {
  const upgraded: string[] = [];
  const upgrade: UpgradeHandler = ({ url }) => {
    upgraded.push(String(url));
    return { status: 400, message: 'reached' };
  };
  const server = new HttpServer({
    router,
    hostGuard: createHostGuard([]),
    logger: silentLogger,
    upgrades: new Map([['websocket', { access: PUBLIC_ACCESS, take: upgrade }]]),
  });
  let port = 0;

  beforeAll(async () => {
    port = (await server.listen({ ip: '127.0.0.1', port: 0 })).port;
  });
  afterAll(() => server.close(100));

  const ask = (method: string, path: string, headers: Readonly<Record<string, string>>) =>
    new Promise<number | undefined>((resolve, reject) => {
      httpRequest({ host: '127.0.0.1', port, method, path, headers, agent: false }, (response) => {
        response.resume().on('end', () => resolve(response.statusCode));
      })
        .on('error', reject)
        .end();
    });

  test.each(router.paths())('%s rejects cross-site writes, JSONP and WebSocket upgrades', async (path) => {
    for (const method of ['POST', 'PUT', 'DELETE', 'PATCH', 'OPTIONS']) {
      expect([method, await ask(method, path, { origin: OTHER })]).toEqual([method, 403]);
      expect([method, await ask(method, path, { origin: `http://127.0.0.1:${port}` })]).not.toEqual([method, 403]);
      expect([method, await ask(method, path, {})]).not.toEqual([method, 403]);
    }
    expect(await ask('GET', `${path}?jsonp=f`, { 'sec-fetch-site': 'cross-site' })).toBe(403);
    expect(await ask('GET', `${path}?jsonp=f`, {})).not.toBe(403);
    const websocket = { connection: 'upgrade', upgrade: 'websocket' };
    expect(await ask('GET', path, { ...websocket, origin: OTHER })).toBe(403);
    expect(upgraded).not.toContain(path);
    expect(await ask('GET', path, { ...websocket, origin: `http://127.0.0.1:${port}` })).toBe(400);
    expect(upgraded).toContain(path);
  });

  test('allows cross-site links only if it is read-only', async () => {
    const linked: string[] = [];
    for (const path of router.paths()) {
      const status = await ask('GET', path, { 'sec-fetch-site': 'cross-site', 'sec-fetch-dest': 'document' });
      // 405 means that the route does not support GET.
      if (status !== 403 && status !== 405 && router.find(path)?.route.methodCheck !== 'handler') linked.push(path);
    }
    expect(linked).toEqual(documents.toSorted());
  });
});
