/** Which returning copies raise `writes-left-behind`. `data-model/copies.test.ts` follows the problem's advice. */
import { expect, it } from 'vitest';
import { generateSymptoms } from '../../../../src/services/core/read/symptoms.js';
import { residentSpec } from '../resident-simulation.js';
import { ProjectSimulation } from './project-simulation.js';

/** Marks the agent of an app outside a project as gone. Its disk returns after the instance was replaced. */
function returnAfterReplacement(protect?: boolean) {
  const world = new ProjectSimulation();
  const scale = (instances: number) => {
    const spec = { ...residentSpec('/db'), instances, ...(protect === false && { volumeProtection: { data: false } }) };
    const basedOn = world.core.view.apps.get('/db')?.version ?? null;
    world.ask({ type: 'apps', apps: [{ id: '/db', spec, basedOn }], force: true });
    world.run(30);
  };
  scale(1);
  world.addAgent('a2');
  world.markGone('a1');
  world.run(30);
  world.cluster.addAgent('a3', 4);
  world.cluster.totals.set('a3', world.cluster.speculativeTotal('a1'));
  world.tellOf('a3');
  world.run(30);
  expect(world.core.view.reservationsOf('/db').map(({ state }) => state)).toEqual(['created', 'created']);
  const titles = () =>
    [...generateSymptoms(world.core.view, world.core.jobs, world.unixMs)].flatMap((one) =>
      one?.code === 'writes-left-behind' ? one.title : [],
    );
  return { scale, titles };
}

it('reports the returned volume of a replaced instance, until an instance uses it again', () => {
  const { scale, titles } = returnAfterReplacement();
  expect(titles()).toEqual([expect.stringContaining('on a3 may have the only record')]);
  scale(2);
  scale(0);
  expect(titles()).toEqual([]);
});

it('does not report a cache', () => {
  expect(returnAfterReplacement(false).titles()).toEqual([]);
});
