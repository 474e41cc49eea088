/** The precedence of routes, and the explanations and warnings about them. */
import { expect, it } from 'vitest';
import { explainRoute, parseRequest } from '../../../src/cli/workloads/route/explain-route.js';
import { formatAppUrls, formatRouteWarnings } from '../../../src/cli/workloads/route/route-messages.js';
import type { AppReport } from '../../../src/services/api/reports.js';
import { evaluateServing } from '../../../src/services/core/read/route-serving.js';
import type { IngressInfo, Route } from '../../../src/services/records/routes.js';
import { matchRequest } from '../../../src/services/spec/network/match-request.js';

const EDGE = {
  name: 'edge',
  address: '::1',
  since: 0,
  httpPort: 80,
  httpsPort: 443,
  listen: [{ begin: 9000, end: 9010 }],
  certificates: [],
};
const ACME = { certificates: ['acme'] } as const;
const FILES = { certificates: ['files', 'acme'], certificateHosts: ['*.x.org'] } as const;

function served(key: string, ingresses: readonly Partial<IngressInfo>[] = [{}], backends = [{ host: 'h', port: 1 }]) {
  const route: Route = {
    ...parseRequest(key),
    key,
    app: '/web',
    role: 'a',
    stripPath: false,
    middlewares: ['auth'],
    backends,
  };
  return {
    ...route,
    ...evaluateServing(
      route,
      ingresses.map((ingress) => ({ ...EDGE, ...ingress })),
    ),
  };
}

const TABLE = [
  'http://*',
  'https://*.x.org/api/v2',
  'https://a.x.org',
  'https://a.x.org/api',
  'http://a.x.org/api',
  'tcp://:9000',
].map((key) => served(key));

it.each([
  ['https://A.x.org:8443/api/?q=1', 'https://a.x.org/api', false],
  ['https://a.x.org/apix', 'https://a.x.org', false],
  ['https://a.x.org/api/v2', 'https://a.x.org/api', false],
  ['https://b.x.org/api/v2/c', 'https://*.x.org/api/v2', false],
  ['a.x.org/cart', 'https://a.x.org', true],
  ['http://a.x.org/api/c', 'http://a.x.org/api', false],
  ['http://c.b.x.org/api/v2', 'http://*', false],
  ['https://x.org/api/v2', undefined, undefined],
  ['9000', 'tcp://:9000', false],
])('sends a request for %s to %s', (text, key, isRedirect) => {
  for (const table of [TABLE, TABLE.toReversed()]) {
    const match = matchRequest(table, parseRequest(text));
    expect([match?.route.key, match?.isRedirect]).toEqual([key, isRedirect]);
  }
});

it.each([
  ['https://a.org/admin%2Fusers', ['auth'], 'gets 400'],
  ['https://a.org/ADMIN', ['auth'], 'gets 400'],
  ['https://a.org/admin/users', ['auth'], 'matches the route https://a.org/admin '],
  ['https://a.org/admin%2Fusers', [], 'matches the route https://a.org '],
  ['https://b.org/admin%2Fusers', ['auth'], 'matches the route https://b.org '],
])('explains %s when /admin has the middlewares %j', async (url, middlewares, text) => {
  const open = ['https://a.org', 'https://b.org'].map((key) => ({ ...served(key), middlewares: [] }));
  const table = [...open, { ...served('https://a.org/admin'), middlewares }];
  const { explanation } = await explainRoute(table, parseRequest(url), async () => undefined);
  expect(explanation.summary).toContain(text);
});

it('keeps the unmatched paths of a host from the catch-all route of another role', () => {
  const owned = [served('https://a.org/api'), served('https://*.b.org/api')];
  const matchesOf = (role: string) =>
    ['a.org/x', 'www.b.org/x', 'c.org/x'].filter((url) =>
      matchRequest([...owned, { ...served('http://*'), role }], parseRequest(url)),
    );
  expect(matchesOf('a')).toHaveLength(3);
  expect(matchesOf('b')).toEqual(['c.org/x']);
});

it.each([undefined, '0', '70000', 'ftp://x', '/cart', 'a b'])('refuses to explain %s', (text) => {
  expect(() => parseRequest(text)).toThrow('needs an http or https URL');
});

it.each([
  ['http://a.x.org', [], 'no-ingress', 'mesoctl ingress start'],
  ['tcp://:9011', [{}], 'no-port', '--listen 9011'],
  ['tcp://:9010', [{}], 'ok', '1 ready instance and is served by edge'],
  ['http://a.x.org', [{ middlewares: [] }], 'no-middleware', 'edge does not have the middleware auth'],
  ['https://a.x.org', [{}], 'no-certificate', '--acme-email'],
  ['https://*.x.org', [ACME], 'no-certificate', 'cannot order one for a wildcard'],
  ['https://a.x.org', [ACME], 'ok', 'served by edge'],
  ['https://a.x.org', [FILES, FILES], 'ok', 'served by edge'],
  ['https://a.y.org', [FILES, ACME], 'several-acme', '--cert-dir'],
] as const)('explains %s with the ingresses %j as %s', async (key, ingresses, state, text) => {
  const { explanation, subject } = await explainRoute(
    [served(key, ingresses)],
    parseRequest(key),
    async () => undefined,
  );
  expect(subject).toEqual({ kind: 'route', id: key, state });
  expect(`${explanation.summary} ${explanation.first_step}`).toContain(text);
});

it.each([
  [0, 'waiting', 'No instance runs, so requests get 503. Own reason.'],
  [0, 'running', 'No instance is ready, so requests get 503. Own reason.'],
  [1, 'running', 'an address that other machines can reach'],
])('explains a route without backends whose app has %i ready and one %s', async (ready, phase, text) => {
  const app = {
    report: { ready, instances: [{ phase }] } as unknown as AppReport,
    explanation: { summary: 'Own reason.' },
  };
  const { explanation } = await explainRoute([served('http://x', [{}], [])], parseRequest('x'), async () => app);
  expect(explanation.summary).toContain(text);
});

it.each(['https://shop.org/api', 'shop.org/apix', 'www.shop.org/api', 'shpo.org'])(
  'names the near miss of %s',
  async (text) => {
    const routes = [served('http://shop.org/api'), served('http://unrelated.net')];
    const { explanation } = await explainRoute(routes, parseRequest(text), async () => undefined);
    expect(explanation.summary).toContain('Similar routes: http://shop.org/api (web).');
  },
);

it('warns once of a problem that several routes have', () => {
  expect(formatRouteWarnings(['http://a', 'http://b', 'http://c'].map((key) => served(key, [])))).toEqual([
    expect.stringContaining('warning: http://a and 2 other routes: No ingress is connected'),
  ]);
});

it('ends a deployment with the URLs at the ports of the ingress, and marks those that are not served', () => {
  const routes = [
    served('http://*'),
    served('http://a/b', [{ httpPort: 81 }]),
    served('tcp://:9000'),
    served('tcp://:1'),
  ];
  expect(formatAppUrls({ id: '/web', routes } as unknown as AppReport)).toEqual([
    'web: http://[::1]',
    'web: http://a:81/b',
    'web: tcp://[::1]:9000',
    'web: tcp://:1 (not served)',
    'web: warning: tcp://:1: No ingress listens on port 1. Restart an ingress with --listen 1.',
  ]);
});
