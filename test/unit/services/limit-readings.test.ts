/** The scheduler's rows of the table of limits: each reaches its warning, which ends when its advice is followed. */
import { expect, it } from 'vitest';
import { AppTable } from '../../../src/services/core/model/app-table.js';
import { TrafficStore } from '../../../src/services/core/model/traffic-store.js';
import { generateLimitReadings } from '../../../src/services/shell/limit-readings.js';
import { recordStoreKey } from '../../../src/services/store/record-keys.js';
import { StoreUsageTracker } from '../../../src/services/store/store-space.js';
import { listLimitTitles } from '../../harness/limit-problems.js';
import { appSpec } from '../../sim/services/specs.js';

const DAY_MS = 86_400_000;

function setUp() {
  const [apps, traffic, space] = [new AppTable(), new TrafficStore(), new StoreUsageTracker()];
  space.capacity = { bytes: 80_000, keys: 1_000 };
  const team = { name: 'shop', share: 10 };
  const view = {
    ...{ apps, traffic, teams: new Map([['shop', team]]), versionsOf: () => [], allReservations: () => [] },
    ...{ deployments: new Map(), groups: new Map(), projects: new Map() },
  };
  const machine = { view, jobs: { jobs: new Map() }, limits: { storeBytes: () => space.capacity.bytes } };
  const deploy = (fields: object) => apps.set('/web', { spec: appSpec('/web', fields) } as never);
  const list = () => listLimitTitles([...generateLimitReadings(machine as never, space, 0)].flat());
  return { deploy, list, space, team, traffic };
}

it.each([
  ['ads', 700, 'the cluster is near its limit of instances'],
  ['shop/prod', 80, 'team shop is near its allowance of instances'],
])('warns when role %s has more than %i instances, until it scales down', (role, instances, title) => {
  const { deploy, list } = setUp();
  deploy({ role, instances: instances + 1 });
  expect(list()).toEqual([`WARNING ${title}`]);
  deploy({ role, instances });
  expect(list()).toEqual([]);
});

it('warns of the store until its limit is raised, and of a team until its share is', () => {
  const { deploy, list, space, team } = setUp();
  deploy({ role: 'ads' });
  space.record(new Map([[recordStoreKey({ kind: 'app', id: '/web' }), Buffer.alloc(50_000, '{')]]));
  expect(list()).toEqual(['WARNING the key-value store for apps and jobs is filling up']);
  space.capacity = { ...space.capacity, bytes: 700_000 };
  expect(list()).toEqual([]);
  deploy({ role: 'shop' });
  expect(list()).toEqual(['WARNING team shop is near its allowance of the key-value store']);
  team.share = 20;
  expect(list()).toEqual([]);
});

it.each([
  [90, 15, []],
  [90, 14, ['WARNING the certificate for site.test on ingress edge expires soon']],
  [90, -10, ['CRITICAL the certificate for site.test on ingress edge has expired']],
  [6, 2, []],
])('lists a certificate for %i days with %i left as %j, until it is replaced', (lifetime, left, expected) => {
  const { deploy, list, traffic } = setUp();
  deploy({});
  const serve = (days: number) => {
    const dates = { issuedAt: (days - lifetime) * DAY_MS, expiresAt: days * DAY_MS };
    traffic.setCertificates(
      'ingress',
      'edge',
      [{ app: '/web', route: 'https://site.test/', source: 'files', ...dates }],
      0,
    );
  };
  serve(left);
  expect(list()).toEqual(expected);
  serve(lifetime);
  expect(list()).toEqual([]);
});
