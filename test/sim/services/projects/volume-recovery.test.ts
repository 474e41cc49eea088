/** What the scheduler tells backups and exports after an agent is lost or a snapshot is restored. */

import { expect, it } from 'vitest';
import { lineageOf, listBackupPlans } from '../../../../src/services/core/state/backup-jobs.js';
import type { ApiRequest } from '../../../../src/services/http/api-request.js';
import { collectVolumes } from '../../../../src/services/http/extension/volumes.js';
import { residentSpec } from '../resident-simulation.js';
import { project, sharing, VolumeScenario } from './volume-scenario.js';

it('gives an added instance no predecessor, and a replacement the lost one', () => {
  const scenario = new VolumeScenario();
  const { world } = scenario;
  for (const instances of [1, 2]) {
    // A project's service would wait for its lost volume.
    const spec = residentSpec('/shop/db', {
      instances,
      cmd: 'serve',
      constraints: [['hostname', 'UNIQUE']],
      backup: { secret: 'shop/backup' },
    });
    const basedOn = world.core.view.apps.get(spec.id)?.version ?? null;
    scenario.ask({ type: 'apps', apps: [{ id: spec.id, spec, basedOn }], force: true });
    scenario.rest();
  }
  const predecessors = () => Array.from(listBackupPlans(world.core.jobs), ([, plan]) => plan.predecessors);
  expect(predecessors()).toEqual([undefined, []]);
  const added = world.core.view.reservationsOf('/shop/db')[1] ?? expect.unreachable();
  world.addAgent('a3');
  world.markGone(added.place.agentId);
  scenario.rest();
  expect(predecessors()).toEqual([undefined, [lineageOf(added).id]]);
});

it('reports the user of an orphaned shared volume, so that its export translates the owners', async () => {
  const scenario = new VolumeScenario();
  const { world } = scenario;
  scenario.deploy(project([sharing('db', ['data'], { user: 'ann' })], { data: 10 }), { isStopped: true });
  const snapshot = new Map(world.stored);
  scenario.moveVolume('data', scenario.copyOf('data')?.place.agentId === 'a1' ? 'a2' : 'a1');
  world.stored.clear();
  for (const [key, record] of snapshot) world.stored.set(key, record);
  world.restoreCount++;
  world.restart();
  scenario.rest();
  const request = { permissions: { maySee: () => true }, services: world.core } as unknown as ApiRequest;
  const orphans = (await collectVolumes(request)).filter(({ state }) => state === 'orphaned');
  expect(orphans).toMatchObject([{ owner: { user: 'ann' } }]);
});

it('reports the lineage of a moved volume, by which a restore finds its earlier backups', async () => {
  const scenario = new VolumeScenario();
  scenario.deploy(project([sharing('db', ['data'])], { data: 10 }), { isStopped: true });
  const first = scenario.copyOf('data') ?? expect.unreachable();
  const agentId = first.place.agentId === 'a1' ? 'a2' : 'a1';
  scenario.moveVolume('data', agentId);
  const request = { permissions: { maySee: () => true }, services: scenario.world.core } as unknown as ApiRequest;
  const moved = (await collectVolumes(request)).find((one) => one.agentId === agentId);
  expect(moved?.lineage).toBe(lineageOf(first).id);
});
