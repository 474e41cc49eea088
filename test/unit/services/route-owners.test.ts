/** The ownership of hosts when several apps and roles have routes in one domain. */
import { expect, it } from 'vitest';
import type { AppSpec } from '../../../src/services/spec/app-spec.js';
import { RouteOwners } from '../../../src/services/spec/network/route-owners.js';
import { appSpec } from '../../sim/services/specs.js';

function routed(id: string, role: string, ...urls: string[]): AppSpec {
  return appSpec(id, { role, portDefinitions: [{ port: 0, protocol: 'tcp' }], routes: urls.map((url) => ({ url })) });
}

function ownersOf(...specs: AppSpec[]): RouteOwners {
  const owners = new RouteOwners();
  for (const spec of specs) owners.set(spec.id, spec);
  return owners;
}

it("refuses a wildcard that covers another role's host besides the role's own", () => {
  const owners = ownersOf(routed('/a', 'a', 'http://a.example.com'), routed('/b', 'b', 'http://b.example.com'));
  const changes = [{ id: '/all', spec: routed('/all', 'a', 'http://*.example.com') }];
  expect(owners.findConflict(changes)).toContain('another role');
  owners.set('/b', undefined);
  expect(owners.findConflict(changes)).toBeUndefined();
});

it('keeps a host for its role until the last of its apps has released it', () => {
  const owners = ownersOf(routed('/x', 'a', 'http://a.test/x'), routed('/y', 'a', 'http://a.test/y'));
  const changes = [{ id: '/b', spec: routed('/b', 'b', 'http://a.test/x') }];
  owners.set('/x', undefined);
  expect(owners.findConflict(changes)).toContain('another role');
  owners.set('/y', undefined);
  expect(owners.findConflict(changes)).toBeUndefined();
});

it('keeps the rest of a definition in a rollback that loses all its routes', () => {
  const owners = ownersOf(routed('/b', 'b', 'http://b.test'));
  const spec = routed('/a', 'a', 'http://b.test/x', 'http://b.test/y');
  expect(owners.withoutConflicts(spec)).toEqual({ ...spec, routes: undefined });
});
