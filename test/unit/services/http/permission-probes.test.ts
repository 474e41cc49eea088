// The permission table in docs/explanations/security-model.md comes from these probes, so a route without a probe would have no row.
import { expect, it, vi } from 'vitest';
import { Router } from '../../../../src/http/router.js';
import { EXTENSION_ROUTES } from '../../../../src/services/http/extension/extension-api.js';
import { MARATHON_ROUTES } from '../../../../src/services/http/marathon/marathon-api.js';
import { METRONOME_ROUTES } from '../../../../src/services/http/metronome/metronome-api.js';
import { NATIVE_ROUTE_TABLE } from '../../../../src/services/http/native/router.js';
import { probesOfServices } from '../../../services/permission-probes.js';
import { startPort } from './fixture.js';

const PROBED = probesOfServices().map(({ name }) => name);

it('has a permission probe for every top-level route of the services', async () => {
  const add = vi.spyOn(Router.prototype, 'add');
  await startPort();
  const paths = add.mock.calls.map(([path]) => path);
  add.mockRestore();
  // The remaining paths lead to the route tables.
  expect(paths.filter((path) => !PROBED.includes(`GET ${path}`))).toEqual([
    '/v2',
    '/v0',
    '/v1',
    '/mesoctl/v1',
    '/mesoctl/v2',
  ]);
});

it.each([
  ['/v2/', MARATHON_ROUTES],
  ['/mesoctl/v1/', EXTENSION_ROUTES],
  ['/mesoctl/v2/', NATIVE_ROUTE_TABLE],
  ['/', METRONOME_ROUTES],
] as const)('has a permission probe for every route below %s', (base, table) => {
  const patterns = table.map(([pattern]) => pattern);
  const probed = PROBED.flatMap((name) => {
    const [method = '', path = ''] = name.split(' ');
    const pattern = patterns.find((one) => one.test(path.slice(base.length)));
    return path.startsWith(base) ? [`${method.toLowerCase()} ${pattern}`] : [];
  });
  const routes = table.flatMap(([pattern, methods]) => Object.keys(methods).map((method) => `${method} ${pattern}`));
  expect(routes.filter((route) => !probed.includes(route))).toEqual([]);
});
