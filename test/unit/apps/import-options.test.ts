/** Tests `--user`, `--only` and `--await-data` of `app import`, and what it reports about overwriting. */
import { expect, test } from 'vitest';
import { describeCopySteps } from '../../../src/cli/tools/import/copy-steps.js';
import { extractDefinitions } from '../../../src/cli/tools/import/extract-definitions.js';
import {
  type ImportOptions,
  planImport,
  selectItems,
  splitIntoDeployments,
} from '../../../src/cli/tools/import/import-plan.js';
import { withMarathonLbRoutes } from '../../../src/cli/tools/import/marathon-lb.js';
import type { AppReport } from '../../../src/services/api/reports.js';
import { reportOf, specOf } from './fixtures.js';

const volume = (containerPath: string) => ({ containerPath, mode: 'RW', persistent: { size: 10 } });
const WEB = { id: '/web', cmd: './serve' };
const DB = { ...WEB, id: '/db', role: 'shop', instances: 2, container: { type: 'MESOS', volumes: [volume('data')] } };
const POD = {
  id: '/pod',
  containers: [{ name: 'a', resources: { cpus: 1, mem: 32 }, exec: { command: { shell: './a' } } }],
};
const JOB = { id: 'report', run: { cmd: './report' } };

function plan(source: object, options: ImportOptions = {}, apps: readonly AppReport[] = []) {
  const present = { apps, groups: [], jobs: [], defaultUser: 'nobody', nowMs: Date.UTC(2026, 0, 1) };
  return extractDefinitions(source, 'source').map((one) => planImport(one, present, options));
}

test('--user applies to each kind of definition, unless it or its Docker image has a user', () => {
  const chronos = { name: 'tidy', command: 'tidy', schedule: 'R/2027-01-01T03:00:00Z/P1D' };
  const docker = { id: '/image', container: { type: 'DOCKER', docker: { image: 'nginx' } } };
  const items = plan([WEB, POD, JOB, chronos, { ...WEB, user: 'ann' }, docker], { user: 'root' });
  const users = items.map(({ json, spec }) => (spec ?? (json.run as { user?: string })).user);
  expect(users).toEqual(['root', 'root', 'root', 'root', 'ann', undefined]);
});

test('--only selects apps, jobs and groups, with the new groups above them', () => {
  const shop = { id: '/shop', dependencies: ['/web'], apps: ['a', 'b'].map((id) => ({ ...WEB, id })) };
  const items = plan([WEB, JOB, shop]);
  const select = (...names: string[]) => selectItems(items, names).map(({ id }) => id);
  expect(select('web', 'report')).toEqual(['/web', 'report']);
  expect(select('shop')).toEqual(['/shop', '/shop/a', '/shop/b']);
  expect(select('/shop/b')).toEqual(['/shop', '/shop/b']);
  for (const name of ['sho', '']) expect(() => select(name)).toThrow('the source has no app');
});

test('--await-data stops only new apps with volumes, and never changes the count of an existing one', () => {
  const options = { awaitsData: true };
  expect(plan([WEB, DB], options).map(({ spec }) => spec?.instances)).toEqual([1, 0]);
  expect(plan({ ...DB, instances: 0 }, options, [reportOf(DB)])).toMatchObject([{ fate: 'same', notes: [] }]);
});

test('an app that awaits its data keeps its host against one that is stopped in the source', () => {
  const labels = { HAPROXY_0_VHOST: 'db.test' };
  const items = plan(
    [
      { ...WEB, labels, instances: 0 },
      { ...DB, labels },
    ],
    { awaitsData: true },
  );
  expect(withMarathonLbRoutes(items, [], false).map(({ spec }) => spec?.routes?.length)).toEqual([undefined, 1]);
});

test('only the volumes of a new app are said to start empty', () => {
  expect(plan(DB)[0]?.notes).toEqual([expect.stringContaining('start empty')]);
  expect(plan({ ...DB, cmd: 'new' }, {}, [reportOf(DB)])).toMatchObject([{ fate: 'differs', notes: [], losses: [] }]);
});

test('overwritten apps are submitted together and first, so that their ports can move', () => {
  const [first, second] = ['/a', '/b'].map((id) => ({ ...WEB, id }));
  const existing = [first, second].map((app) => reportOf({ ...app, cmd: 'old' }));
  const deployments = splitIntoDeployments(plan([WEB, first, second], {}, existing), []);
  expect(deployments.map((apps) => apps.map(({ id }) => id))).toEqual([['/a', '/b'], ['/web']]);
});

test('the steps for a source in another cluster cover each volume of each instance', () => {
  const spec = specOf({ ...DB, id: '/shop/db', container: { type: 'MESOS', volumes: ['data', 'wal'].map(volume) } });
  const lines = describeCopySteps(spec, 2, []).split(/(?: &&)?\n {2}/);
  expect(lines[1]).toMatch(/^ssh OLD_AGENT tar -C \S+\/shop_db#data#UUID' -c \. >shop_db-1-data\.tar$/);
  expect(lines.slice(5)).toEqual([
    'mesoctl volume import shop/db:data shop_db-1-data.tar --agent AGENT',
    'mesoctl volume import shop/db:wal shop_db-1-wal.tar --agent AGENT --finish',
    'mesoctl volume import shop/db:data shop_db-2-data.tar --agent AGENT --new-instance',
    'mesoctl volume import shop/db:wal shop_db-2-wal.tar --agent AGENT --new-instance --finish',
    'mesoctl app scale shop/db 2',
  ]);
});
