/** A change may reach a limit exactly, and may keep an excess or a conflict that already exists. */

import { expect, it } from 'vitest';
import { AppTable } from '../../../src/services/core/model/app-table.js';
import { findScopeConflict } from '../../../src/services/core/validation/scope-conflicts.js';
import { checkSharedLimits, checkTeamServicePorts } from '../../../src/services/core/validation/shared-limits.js';
import type { App } from '../../../src/services/records/apps.js';
import { findTeamRouteViolation } from '../../../src/services/spec/network/team-routes.js';
import { appSpec } from '../../sim/services/specs.js';

/** The fields of apps by name. */
type Apps = Record<string, Record<string, unknown>>;
const ACCEPTED = /^$/;

function setUp(stored: Apps, changed: Apps, common = {}) {
  const list = (all: Apps) =>
    Object.entries(all).map(([name, { isDeleting, ...keys }]) => ({
      id: `/${name}`,
      basedOn: null,
      isDeleting,
      spec: appSpec(`/${name}`, { ...common, ...keys }),
    }));
  return { apps: new AppTable(list(stored).map((one) => [one.id, one as unknown as App])), changes: list(changed) };
}

const refusalOf = (result: ReturnType<typeof checkSharedLimits>) =>
  result?.type === 'refused' ? `${result.status} ${result.message}` : '';

it.each<[Apps, Apps, RegExp]>([
  [{ a: { instances: 60 } }, { b: { instances: 40 } }, ACCEPTED],
  [{ a: { instances: 60 } }, { b: { instances: 41 } }, /^409 cannot deploy \/b: .* 100 instances.* --store-limit/],
  [{ a: { instances: 60, isDeleting: true } }, { b: { instances: 41 } }, ACCEPTED],
  [{ a: { instances: 200 } }, { a: { instances: 200 } }, ACCEPTED],
  [{}, { a: { instances: 100 }, b: { instances: 1 } }, /cannot deploy 2 apps/],
  [{}, { a: { instances: 1, autoscale: { max: 101 } } }, /--store-limit/],
  [{}, { a: { instances: 0, autoscale: { max: 101 } } }, ACCEPTED],
  [{}, { a: { instances: 1000 } }, /^409 .* --services-memory/],
])('with a store for 100 instances and the apps %j, the refusal of %j matches %s', (stored, changed, expected) => {
  const { apps, changes } = setUp(stored, changed);
  const context = { options: { memoryBytes: 1e6, storeBytes: () => 8000 }, state: { apps, teams: new Map() } };
  expect(refusalOf(checkSharedLimits(context as never, changes, undefined))).toMatch(expected);
});

it.each<[Apps, Apps, RegExp]>([
  [{ a: { role: 'ml' } }, { b: {} }, /^409 cannot deploy \/b: service port 80 belongs to another role/],
  [{ a: {} }, { b: { role: 'ml' } }, /service port 80/],
  [{ a: {} }, { b: { role: 'web' } }, ACCEPTED],
  [{ a: { role: 'ml' } }, { b: { role: 'ml/sub' } }, ACCEPTED],
  [{ a: { role: 'ml' } }, { b: { requirePorts: true } }, ACCEPTED],
  [{ a: { role: 'ml', isDeleting: true } }, { b: {} }, ACCEPTED],
  [{ a: { role: 'ml' } }, { a: {} }, ACCEPTED],
  [{ a: { role: 'ml' }, b: { isDeleting: true } }, { b: {} }, /service port 80/],
])(
  'with the team ml and the apps %j on one service port, the refusal of %j matches %s',
  (stored, changed, expected) => {
    const { apps, changes } = setUp(stored, changed, { portDefinitions: [{ port: 80, protocol: 'tcp' }] });
    const state = { apps, teams: new Map([['ml', {}]]), servicePorts: { taken: new Set([80]) } };
    expect(refusalOf(checkTeamServicePorts({ state } as never, changes))).toMatch(expected);
  },
);

it.each([
  [undefined, /^422 .* 10,001 service ports from 10000 to 20000.* --max-service-port/],
  [20_001, /10,002 service ports from 10000 to 20001/],
  [20_002, ACCEPTED],
])(
  'with --max-service-port %s, the refusal of 10,002 ports beside port 20001 matches %s',
  (maxServicePort, expected) => {
    const portDefinitions = Array.from({ length: 10_002 }, () => ({ port: 0 }));
    const { apps, changes } = setUp({ a: { portDefinitions: [{ port: 20_001 }] } }, { b: { portDefinitions } });
    const context = { options: { maxServicePort }, state: { apps, teams: new Map() } };
    expect(refusalOf(checkSharedLimits(context as never, changes, undefined))).toMatch(expected);
  },
);

const DB = { aliases: ['db'] };
it.each<[Apps, Apps, RegExp]>([
  [{ a: DB }, { b: DB }, /both \/a and \/b would have the name "db"/],
  [{ a: DB }, { b: DB, a: DB }, /both/],
  [{ a: DB }, { b: DB, a: {} }, ACCEPTED],
  [{ a: DB, b: DB }, { b: DB }, ACCEPTED],
  [{ a: { ...DB, isDeleting: true } }, { b: DB }, ACCEPTED],
  [{ a: { ...DB, role: 'other' } }, { b: DB }, ACCEPTED],
  [{}, { localhost: DB }, /"localhost" cannot be the host name/],
])('in a scope with the apps %j, the refusal of %j matches %s', (stored, changed, expected) => {
  const { apps, changes } = setUp(stored, changed, { scope: 'shop' });
  expect(findScopeConflict(apps, changes) ?? '').toMatch(expected);
});

const manyApps = (length: number): Apps => Object.fromEntries(Array.from({ length }, (_, i) => [`a${i}`, {}]));
it.each<[string, Apps, Apps, RegExp]>([
  ['100 apps', manyApps(99), { b: {} }, ACCEPTED],
  ['101 apps', manyApps(100), { b: {} }, /101 apps/],
  ['an existing excess of apps', manyApps(101), { a0: {} }, ACCEPTED],
  ['1,000 backends', { a: {} }, { b: { instances: 499 } }, ACCEPTED],
  ['1,002 backends', { a: {} }, { b: { instances: 500 } }, /1002 backends/],
  ['an autoscaling range', { a: {} }, { b: { autoscale: { max: 500 } } }, /1002 backends/],
  ['an existing excess of backends', { a: { instances: 600 } }, { a: { instances: 600 } }, ACCEPTED],
])('checks the limits of a scope with %s', (_, stored, changed, expected) => {
  const portMappings = [80, 81].map((containerPort) => ({ containerPort, hostPort: 0, protocol: 'tcp', labels: {} }));
  const common = { scope: 'shop', networks: [{ mode: 'container/bridge' }], container: { volumes: [], portMappings } };
  const { apps, changes } = setUp(stored, changed, common);
  expect(findScopeConflict(apps, changes) ?? '').toMatch(expected);
});

it.each<[number | string, string[]]>([
  [6999, ['web']],
  [7000, ['ml']],
  [7009, ['ml']],
  [7010, ['web']],
  ['ml.example.com', ['ml']],
  ['html.example.com', ['web']],
  ['*.example.com', []],
])('with the ports and the domain of team ml, a route on %s is open to %j', (at, expected) => {
  const ml = { name: 'ml', policy: {}, domains: ['ml.example.com'], listen: [{ begin: 7000, end: 7009 }] };
  const route = typeof at === 'number' ? { scheme: 'tcp', listen: at } : { scheme: 'http', host: at };
  const isOpenTo = (role: string) => findTeamRouteViolation(new Map([['ml', ml]]), role, route as never) === undefined;
  expect(['ml', 'web'].filter(isOpenTo)).toEqual(expected);
});
