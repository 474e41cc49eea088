/** Tests how `app import` converts the labels of marathon-lb. */
import { expect, it } from 'vitest';
import { extractDefinitions } from '../../../src/cli/tools/import/extract-definitions.js';
import { planImport } from '../../../src/cli/tools/import/import-plan.js';
import { withMarathonLbRoutes } from '../../../src/cli/tools/import/marathon-lb.js';
import { routesOf } from '../../../src/services/spec/network/routes.js';
import { reportOf, specOf } from './fixtures.js';

function app(labels: object = {}, keys: object = {}) {
  const entries = Object.entries({ VHOST: 'a.test', ...labels }).map(([key, value]) => [`HAPROXY_1_${key}`, value]);
  return {
    id: '/web',
    cmd: 'serve',
    ports: [0, 0],
    labels: { HAPROXY_GROUP: 'external', ...Object.fromEntries(entries) },
    ...keys,
  };
}

function convert(definitions: readonly object[], existing: readonly object[] = [], force = false) {
  const present = { apps: existing.map((one) => reportOf(one)), groups: [], jobs: [], defaultUser: 'root', nowMs: 0 };
  const items = extractDefinitions(definitions, 'file').map((one) => planImport(one, present));
  return withMarathonLbRoutes(items, present.apps, force).map(({ fate, json, notes }) => {
    const routes = routesOf(specOf(json));
    const warnings = notes.filter((note) => note.startsWith('warning')).join();
    return { fate, routes, keys: routes.map(({ key }) => key), warnings };
  });
}

it.each([
  [{ VHOST: 'A.test, b.test' }, ['http://a.test', 'http://b.test'], /^$/],
  [{ PATH: '-i /x/ /y' }, ['http://a.test/x', 'http://a.test/y'], /^$/],
  [{ REDIRECT_TO_HTTPS: 'True', GROUP: 'internal,external' }, ['https://a.test'], /^$/],
  [{ SSL_CERT: '/a.pem' }, ['http://a.test', 'https://a.test'], /--cert-dir/],
  [{ STICKY: 'true' }, ['http://a.test'], /ignore HAPROXY_1_STICKY/],
  [{ VHOST: '{{host}},b.test' }, ['http://b.test'], /is not imported/],
  [{ AUTH: 'realm:ann:x' }, [], /restrict access/],
  [{ BACKEND_NETWORK_ALLOWED_ACL: '10.0.0.0/8' }, [], /restrict access/],
  [{ BACKEND_HTTP_OPTIONS: '  http-request deny unless { src 10.0.0.0/8 }\n' }, [], /restrict access/],
  [{ VHOST: 'auth.test', PATH: '/deny' }, ['http://auth.test/deny'], /^$/],
  [{ GROUP: 'internal' }, [], /the group is internal/],
  [{ ENABLED: 'false' }, [], /disabled/],
  [{ MODE: 'tcp' }, [], /"listen" route/],
  [{ MODE: 'TCP' }, [], /"listen" route/],
])('converts %j to %j', (labels, keys, warnings) => {
  expect(convert([app(labels)])).toMatchObject([{ fate: 'new', keys, warnings: expect.stringMatching(warnings) }]);
});

it('uses the port of the label, and strips a proxied path', () => {
  const [item] = convert([app({ PATH: '/x', HTTP_BACKEND_PROXYPASS_PATH: '/x/' })]);
  expect(item).toMatchObject({ routes: [{ portIndex: 1, stripPath: true }], warnings: '' });
});

it('imports an app without the routes that the scheduler would refuse', () => {
  const many = Array.from({ length: 21 }, (_, i) => `h${i}.test`).join();
  const items = convert([
    app(),
    app({}, { id: '/twin' }),
    app({ PATH: '/x' }, { id: '/other', role: 'other' }),
    app({ VHOST: 'b.test' }, { id: '/one-port', ports: [0] }),
    app({ VHOST: many }, { id: '/many' }),
  ]);
  expect(items.map(({ keys, warnings }) => [keys.length, warnings])).toEqual([
    [1, ''],
    [0, expect.stringContaining('/web has this route')],
    [0, expect.stringContaining('belongs to another role')],
    [0, expect.stringContaining('lacks the port')],
    [20, expect.stringContaining('at most 20')],
  ]);
});

it('warns about the route of a port without a group', () => {
  expect(convert([app({}, { labels: { HAPROXY_1_VHOST: 'a.test' } })])).toMatchObject([
    { keys: ['http://a.test'], warnings: expect.stringContaining('no HAPROXY_GROUP') },
  ]);
});

it('gives a shared host to the app that has instances', () => {
  const items = convert([app({}, { id: '/blue', instances: 0 }), app({}, { id: '/green' })]);
  expect(items.map(({ keys }) => keys)).toEqual([[], ['http://a.test']]);
});

it('omits a host that the wildcard of another role covers', () => {
  const owner = { id: '/all', cmd: 'serve', role: 'other', routes: ['http://*.test'] };
  expect(convert([app({ VHOST: 'a.test,a.example' })], [owner])).toMatchObject([{ keys: ['http://a.example'] }]);
});

it('adds routes to an existing app only with --force, and never replaces its routes', () => {
  expect(convert([app()], [app()])).toMatchObject([{ fate: 'same', keys: [] }]);
  expect(convert([app()], [app()], true)).toMatchObject([{ fate: 'differs', keys: ['http://a.test'] }]);
  expect(convert([app()], [app({}, { routes: ['https://own.test'] })], true)).toMatchObject([{ fate: 'same' }]);
});
