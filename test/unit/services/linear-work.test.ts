/** Work that must grow with the size of a change, not with its square. It is counted in accesses, not in time. */
import { expect, test } from 'vitest';
import { assertPresent } from '../../../src/base/assert.js';
import { parseSubnet } from '../../../src/base/subnet.js';
import { ScopeIndex } from '../../../src/services/core/model/scope-index.js';
import { DependencyResolver } from '../../../src/services/core/validation/dependencies.js';
import { appSpec } from '../../sim/services/specs.js';

const SIZE = 1_000;
const range = Array.from({ length: SIZE }, (_, i) => i);

test('allocating the address of a VIP does not visit the other VIPs, which an earlier release may have stored', () => {
  const index = new ScopeIndex();
  let visits = 0;
  const claimsOf = index.claimsOf.bind(index);
  index.claimsOf = (appId) => {
    visits += claimsOf(appId).length;
    return claimsOf(appId);
  };
  const subnet = assertPresent(parseSubnet('198.19.0.0/20'), 'the subnet is valid');
  const addresses = ['/a', '/b'].flatMap((id) => {
    const claims = range.map((i) => ({ scope: { role: 'a', name: '' }, service: `${id}${i}`, names: [], ports: [] }));
    return Object.values(index.set(id, claims, {}, subnet));
  });
  expect(new Set(addresses).size).toBe(2 * SIZE);
  expect(visits).toBeLessThan(10 * SIZE);
});

test('a group that depends on another, and on unknown ids, is resolved in linear work', () => {
  const ids = range.flatMap((i) => [`/db/a${i}`, `/web/a${i}`]);
  const specs = new Map(ids.map((id) => [id, appSpec(id)]));
  specs.set('/db/a7', { ...appSpec('/db/a7'), dependencies: ['/db'] });
  const web = { id: '/web', version: '', enforceRole: false, dependencies: ['/db', ...range.map((i) => `/none${i}`)] };
  let visits = 0;
  const counted = <T>(value: T, cost = 1) => {
    visits += cost;
    return value;
  };
  const resolver = new DependencyResolver({
    spec: (id) => counted(specs.get(id)),
    appIds: () => counted(ids, ids.length),
    group: (id) => (id === web.id ? web : undefined),
  });
  const depths = new Map(ids.map((id) => [id, resolver.depthOf(id)]));
  expect(['/db/a0', '/db/a7', '/web/a0', '/web/a999'].map((id) => depths.get(id))).toEqual([0, 1, 2, 2]);
  expect(visits).toBeLessThan(20 * SIZE);
});
