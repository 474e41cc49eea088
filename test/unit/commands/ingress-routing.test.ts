/** What a request gets from the Traefik configuration of the ingress, and from `matchRequest`, which must agree. */
import { describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import { parseIngressFlags } from '../../../src/cli/cluster/daemon/ingress-flags.js';
import { buildTraefikConfig } from '../../../src/daemon/ingress/traefik-config.js';
import { matchRequest } from '../../../src/services/spec/network/match-request.js';
import { forwardRequest } from '../../harness/traefik-model.js';

const OPTIONS = parseIngressFlags({ 'http-port': 80, 'https-port': 8443, name: 'edge', listen: ['5432,6379'] }, []);
const REDIRECT = { redirectScheme: { scheme: 'https', port: '8443', permanent: true } };

function addressOf(url: string) {
  const [, scheme, host = '', path = ''] = /^(https?):\/\/([^/]+)(.*)$/.exec(url) ?? [];
  return { scheme: scheme as 'http' | 'https', host, path };
}

/** Returns a route whose only backend is named after its app. */
function route(url: string, app: string, more: object = {}) {
  const backends = [{ host: app, port: 1 }];
  return { ...addressOf(url), app: `/${app}`, role: 'a', stripPath: false, middlewares: [], backends, ...more };
}

const tcpRoute = (listen: number, host: string) =>
  ({ scheme: 'tcp', listen, app: `/${host}`, role: 'a', backends: [{ host, port: 1 }] }) as const;

function configOf(table: readonly unknown[], certificates: Parameters<typeof buildTraefikConfig>[1] = []) {
  return parse(buildTraefikConfig(table, certificates, OPTIONS).text, { merge: true });
}

const forward = (table: readonly unknown[], url: string, defined = ['auth', 'limit']) =>
  forwardRequest(configOf(table).http, new URL(url), defined);

describe('the route of a request', () => {
  const table = [
    route('https://shop.a.test', 'shop'),
    route('https://shop.a.test/api', 'api'),
    route('https://shop.a.test/api/v2', 'v2'),
    route('http://shop.a.test/api', 'plain-api'),
    route('http://docs.a.test/a-very-long-segment', 'docs'),
    route('http://docs.a.test/x/y', 'deep'),
    route('http://*.a.test', 'wildcard'),
    route('http://*.a.test/x/y/z', 'wildcard-path'),
    route('http://*', 'any'),
    route('http://*/x/y/z/w', 'any-path'),
    route('http://own.test/only', 'own'),
    route('http://b.test/only', 'b', { role: 'b' }),
    route('http://*.c.test/only', 'c', { role: 'c' }),
    tcpRoute(5432, 'db'),
  ];
  const orders = [table, table.toReversed()].map((routes) => ({ routes, http: configOf(routes).http }));

  it.each([
    ['https://shop.a.test/', 'shop'],
    ['https://shop.a.test/apis', 'shop'],
    ['https://shop.a.test/api', 'api'],
    ['https://shop.a.test/api/v1', 'api'],
    ['https://shop.a.test/api/v2/x', 'v2'],
    ['http://shop.a.test/', 'redirect'],
    ['http://shop.a.test/api', 'plain-api'],
    ['http://shop.a.test/api/v2', 'redirect'],
    ['http://docs.a.test/a-very-long-segment', 'docs'],
    ['https://docs.a.test/a-very-long-segment', 'none'],
    ['http://docs.a.test/x/y/z', 'deep'],
    ['http://docs.a.test/other', 'wildcard'],
    ['http://new.a.test/x/y/z/w', 'wildcard-path'],
    ['http://new.axtest/', 'any'],
    ['http://new.a.test.example/', 'any'],
    ['http://two.labels.a.test/', 'any'],
    ['http://a.test/x/y/z/w', 'any-path'],
    ['http://localhost/', 'any'],
    ['http://own.test/other', 'any'],
    ['http://b.test/only', 'b'],
    ['http://b.test/other', 'none'],
    ['http://b.test/x/y/z/w', 'none'],
    ['http://x.c.test/only', 'c'],
    ['http://x.c.test/other', 'none'],
  ])('%s goes to %s, in any order of the table', (url, expected) => {
    const request = addressOf(url.replace(/\/$/, ''));
    const forwarding = {
      none: undefined,
      redirect: { middlewares: [REDIRECT], servers: [] },
    };
    for (const { http, routes } of orders) {
      const match = matchRequest(routes, request);
      expect(match?.isRedirect ? 'redirect' : (match?.route.app.slice(1) ?? 'none')).toBe(expected);
      expect(forwardRequest(http, new URL(url), [])).toEqual(
        expected === 'none' || expected === 'redirect'
          ? forwarding[expected]
          : { middlewares: [], servers: [`http://${expected}:1`] },
      );
    }
  });

  it("is not another role's https route for any host", () => {
    const routes = [route('https://*', 'any'), route('http://b.test/only', 'b', { role: 'b' })];
    expect([forward(routes, 'https://b.test/'), matchRequest(routes, addressOf('https://b.test'))]).toEqual([
      undefined,
      undefined,
    ]);
  });

  it('is found among more apps than one group of routers holds', () => {
    const apps = Array.from({ length: 250 }, (_, i) => `app${i}`);
    const { http } = configOf(apps.map((app) => route(`http://${app}.test`, app)));
    for (const app of ['app0', 'app99', 'app100', 'app249'])
      expect(forwardRequest(http, new URL(`http://${app}.test`), [])?.servers).toEqual([`http://${app}:1`]);
  });
});

describe('two routes of one app', () => {
  const SERVERS = ['http://web:1'];
  const TWO_BACKENDS = [1, 2].map((port) => ({ host: 'web', port }));

  it.each([
    [{ middlewares: ['auth'] }, ['auth'], SERVERS],
    [{ middlewares: ['limit', 'auth'] }, ['limit', 'auth'], SERVERS],
    [{ stripPath: true }, [{ stripPrefix: { prefixes: ['/admin'] } }], SERVERS],
    [{ backends: [{ host: 'web', port: 2 }] }, [], ['http://web:2']],
    [{ backends: TWO_BACKENDS }, [{ retry: { attempts: 5 } }], ['http://web:1', 'http://web:2']],
  ])('keep their own settings if they differ only in %j', (difference, middlewares, servers) => {
    const table = [route('https://a.test/open', 'web'), route('https://a.test/admin', 'web', difference)];
    for (const routes of [table, table.toReversed()]) {
      expect(forward(routes, 'https://a.test/open')).toEqual({ middlewares: [], servers: SERVERS });
      expect(forward(routes, 'https://a.test/admin')).toEqual({ middlewares, servers });
    }
  });

  it('each strip their own path, after the middlewares have seen it', () => {
    const settings = { stripPath: true, middlewares: ['auth'] };
    const table = ['', '/x', '/y'].map((path) => route(`https://a.test${path}`, 'web', settings));
    expect(['/', '/x', '/y'].map((path) => forward(table, `https://a.test${path}`)?.middlewares)).toEqual([
      ['auth'],
      ['auth', { stripPrefix: { prefixes: ['/x'] } }],
      ['auth', { stripPrefix: { prefixes: ['/y'] } }],
    ]);
  });

  it('do not serve the protected path through the open route if its middleware is missing', () => {
    const table = [route('https://a.test', 'web'), route('https://a.test/admin', 'web', { middlewares: ['auth'] })];
    expect(forward(table, 'https://a.test/admin', [])).toEqual({ middlewares: [], servers: [] });
    expect(forward(table, 'https://a.test/', [])?.servers).toEqual(SERVERS);
  });
});

it.each(['{{x}}web', 'web{{x}}'])('omits a backend with the host %s', (host) => {
  const table = [route('http://a.test', 'web', { backends: [{ host, port: 1 }] })];
  expect(forward(table, 'http://a.test')?.servers).toEqual([]);
});

it('serves each TCP route on its own port, if the ingress listens there', () => {
  const table = [route('http://a.test', 'web'), tcpRoute(5432, 'db'), tcpRoute(6379, 'cache'), tcpRoute(9000, 'other')];
  const { routers, services } = configOf(table).tcp;
  const served = Object.values<{ service: string }>(routers).map(({ service, ...router }) => ({
    ...router,
    ...services[service].loadBalancer,
  }));
  expect(served).toEqual([
    { rule: 'HostSNI(`*`)', entryPoints: ['tcp-5432'], servers: [{ address: 'db:1' }] },
    { rule: 'HostSNI(`*`)', entryPoints: ['tcp-6379'], servers: [{ address: 'cache:1' }] },
  ]);
  expect([6379, 1].map((listen) => matchRequest(table, { scheme: 'tcp', listen })?.route.app)).toEqual([
    '/cache',
    undefined,
  ]);
});

it('terminates TLS only for https, with the given certificates, and orders none without ACME', () => {
  const table = [route('https://a.test', 'web')];
  const { http, ...others } = configOf(table);
  expect([http.routers['mesoctl-https'].tls, http.routers['mesoctl-http'].tls, others]).toEqual([{}, undefined, {}]);
  expect(configOf(table, [{ hosts: ['a.test'], chainPem: 'chain', keyPem: 'key' }]).tls).toEqual({
    certificates: [{ certFile: 'chain', keyFile: 'key' }],
  });
});
