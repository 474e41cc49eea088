/** What counts against the storage limit of a team. */
import { describe, expect, it } from 'vitest';
import { AppTable } from '../../../src/services/core/model/app-table.js';
import {
  findStorageRefusal,
  listClassUsers,
  measureTeamStorage,
} from '../../../src/services/core/state/storage-usage.js';
import type { App } from '../../../src/services/records/apps.js';
import type { NetworkVolume } from '../../../src/services/records/network-volumes.js';
import type { Project, ReleasePlan } from '../../../src/services/records/projects.js';
import type { ReservationStatus } from '../../../src/services/records/reservations.js';
import type { StorageClass } from '../../../src/services/records/storage-classes.js';
import type { AppSpec } from '../../../src/services/spec/app-spec.js';

const appOf = ({ className = 'cloud', instances = 1, role = 'shop', size = 400 } = {}) =>
  ({
    ...{ id: '/shop/db', role, instances, volumeClasses: { data: className } },
    container: { volumes: [{ containerPath: 'data', persistent: { size } }] },
  }) as unknown as AppSpec;
const reservationOf = (fields: Partial<ReservationStatus> = {}, volume: Partial<NetworkVolume> = {}) =>
  ({
    ...{ appId: '/shop/db', role: 'shop', state: 'created' },
    networkVolumes: [{ name: 'data', className: 'cloud', size: 400, step: 'held', ...volume }],
    ...fields,
  }) as ReservationStatus;
const planOf = (size: number, apps: readonly AppSpec[] = []) =>
  ({
    spec: {
      ...{ name: 'shop', role: 'shop', volumes: { files: { size, storageClass: 'cloud' } } },
      services: Object.fromEntries(apps.map((spec) => [spec.id, { kind: 'app', spec }])),
    },
  }) as unknown as ReleasePlan;
const projectOf = (plan: ReleasePlan, state = 'succeeded') => [{ plan, state }] as unknown as Project;

interface Cluster {
  readonly apps?: readonly AppSpec[];
  readonly reservations?: readonly ReservationStatus[];
  readonly project?: Project;
  readonly storage?: Record<string, number>;
}

function viewOf({ apps = [], project, reservations = [], storage = { cloud: 1000 } }: Cluster = {}) {
  return {
    apps: new AppTable(apps.map((spec) => [spec.id, { spec } as App])),
    allReservations: () => reservations,
    projects: new Map(project && [['shop', project]]),
    storageClasses: new Map(['cloud', 'fast'].map((name) => [name, { name } as StorageClass])),
    teams: new Map([['shop', { name: 'shop', policy: {}, storage }]]),
  };
}
const deploy = (cluster: Cluster, spec: AppSpec) =>
  findStorageRefusal(viewOf(cluster), { apps: [{ id: spec.id, spec }] });

const [apps, FILES] = [[appOf()], { appId: '/shop:files' }];

it.each<[string, Cluster, number | undefined]>([
  ['instances without volumes', { apps: [appOf({ instances: 2 })] }, 800],
  ['an instance and its volume once', { apps, reservations: [reservationOf()] }, 400],
  ['the growth of a volume', { apps: [appOf({ size: 500 })], reservations: [reservationOf()] }, 500],
  ['a volume that is larger than declared', { apps, reservations: [reservationOf({}, { size: 600 })] }, 600],
  ['a spare', { apps, reservations: [reservationOf(), reservationOf({ isSpare: true })] }, 800],
  ['a kept volume that its app reuses', { apps, reservations: [reservationOf({ isKept: true })] }, 400],
  ['a released volume and its replacement', { apps, reservations: [reservationOf({ state: 'released' })] }, 800],
  ['an outdated copy and its replacement', { apps, reservations: [reservationOf({ isOutdated: true })] }, 800],
  ['an import', { apps, reservations: [reservationOf({ isImporting: true, networkVolumes: undefined })] }, 800],
  ['a role below the team', { reservations: [reservationOf({ role: 'shop/web' })] }, 400],
  ['no other role', { reservations: [reservationOf({ role: 'blog' })] }, undefined],
  ['no other class', { reservations: [reservationOf({}, { className: 'fast' })] }, undefined],
  ['a shared volume once', { project: projectOf(planOf(400)), reservations: [reservationOf(FILES)] }, 400],
  [
    'a wanted size',
    { project: projectOf(planOf(400)), reservations: [reservationOf({ ...FILES, wantedSize: 700 })] },
    700,
  ],
  ['the services of an active release', { project: projectOf(planOf(300, apps), 'applying') }, 700],
  ['an applied service once', { apps, project: projectOf(planOf(300, apps), 'applying') }, 700],
  ['no services of an ended release', { project: projectOf(planOf(300, apps)) }, 300],
])("a team's use counts %s", (_, cluster, used) => {
  expect(measureTeamStorage(viewOf(cluster), 'cloud').get('shop')).toBe(used);
});

describe('a definition', () => {
  it('may reach the limit, and not exceed it', () => {
    expect(deploy({}, appOf({ size: 1000 }))).toBeUndefined();
    expect(deploy({}, appOf({ size: 1001 }))).toContain(
      'would use 1001M of storage class cloud, and its limit is 1000M',
    );
  });

  it('needs a class that its team lists, unless its role has no team', () => {
    expect(deploy({}, appOf({ className: 'fast', instances: 0 }))).toContain('may not use storage class fast');
    expect(deploy({}, appOf({ className: 'fast', role: 'blog', size: 9000 }))).toBeUndefined();
  });

  it('with an unknown class is refused with the classes that its role may use', () => {
    expect(deploy({}, appOf({ className: 'ssd' }))).toMatch(/one of: cloud\. .*storage set ssd --plugin PLUGIN$/);
    expect(deploy({}, appOf({ className: 'ssd', role: 'blog' }))).toContain('one of: cloud, fast.');
  });

  it.each([{ cloud: 1 }, {}])('can do everything but grow after the limit has become %j', (storage) => {
    const cluster = { apps, reservations: [reservationOf(), reservationOf({ isSpare: true })], storage } as Cluster;
    for (const instances of [0, 1, 2]) expect(deploy(cluster, appOf({ instances }))).toBeUndefined();
    expect(deploy(cluster, appOf({ instances: 3 }))).toBeDefined();
    expect(deploy(cluster, appOf({ size: 401 }))).toBeDefined();
  });
});

it('checks releases, the growth of shared volumes and imports', () => {
  const view = viewOf({ project: projectOf(planOf(600)), reservations: [reservationOf(FILES, { size: 600 })] });
  expect(findStorageRefusal(view, { plan: planOf(600, apps) })).toBeUndefined();
  expect(findStorageRefusal(view, { plan: planOf(601, apps) })).toContain('1001M');
  expect(findStorageRefusal(view, { growth: { ...FILES, size: 1000 } })).toBeUndefined();
  expect(findStorageRefusal(view, { growth: { ...FILES, size: 1001 } })).toContain('1001M');
  expect(findStorageRefusal(view, { importId: FILES.appId })).toContain('1200M');
});

it.each<[Cluster, string[]]>([
  [{ apps: [appOf({ instances: 0 })] }, ['shop/db']],
  [{ reservations: [reservationOf({ state: 'released' })] }, ['shop/db']],
  [{ project: projectOf(planOf(400)) }, ['shop:files']],
  [{ apps: [appOf({ className: 'fast' })] }, []],
])('lists what uses a class (%#)', (cluster, users) => {
  expect(listClassUsers(viewOf(cluster), 'cloud')).toEqual(users);
});
