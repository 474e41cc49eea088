/** The volumes of projects: a crash of the scheduler before each single effect. */
import { expect, it } from 'vitest';
import { app } from './project-simulation.js';
import { owning, project, seeding, sharing, VolumeScenario } from './volume-scenario.js';

const DEADLINE_MS = 300_000;
const SERVICES = [
  seeding('data'),
  sharing('db', ['data']),
  { ...sharing('web', ['data', 'files']), needs: { seed: 'succeeded' } } as const,
];

function runSharedVolumes(scenario: VolumeScenario): void {
  scenario.deploy(project(SERVICES, { data: 100, files: 50 }));
  scenario.deploy(project(SERVICES, { data: 200, files: 50 }));
  expect([scenario.volumeIds.length, scenario.reserved('disk')]).toEqual([2, 250]);
  const target = scenario.copyOf('data')?.place.agentId === 'a1' ? 'a2' : 'a1';
  scenario.release({ action: 'stop' });
  for (const name of ['data', 'files']) scenario.moveVolume(name, target);
  scenario.release({ action: 'start' });
  expect(scenario.tasks).toEqual([`db ${target}`, `web ${target}`]);
  scenario.rules.checkConverged();
  scenario.request({ action: 'delete', deletesVolumes: true });
  scenario.rest();
  expect(scenario.world.cluster.reserved().isEmpty).toBe(true);
}

function runOwnVolumes(scenario: VolumeScenario): void {
  const first = project([owning('db', { data: 100 })]);
  scenario.deploy(first);
  const volumes = scenario.volumeIds;
  scenario.deploy(project([app('db', 'serve db')]));
  scenario.deploy(first);
  scenario.request({ action: 'delete', deletesVolumes: false });
  scenario.rest();
  expect([scenario.volumeIds, scenario.reserved('cpus')]).toEqual([volumes, 0]);
  scenario.deploy(first);
  expect(scenario.volumeIds).toEqual(volumes);
  scenario.rules.checkConverged();
}

it.each([
  ['shared volumes that are created, enlarged, moved and deleted', runSharedVolumes],
  ['a per-instance volume that is dropped and outlives its project', runOwnVolumes],
])(
  'survives a scheduler crash before any single effect: %s',
  (_name, run) => {
    let [crashAt, effects] = [0, 0];
    do {
      [crashAt, effects] = [crashAt + 1, 0];
      const attempt = () => run(new VolumeScenario({ crashes: () => ++effects === crashAt }));
      expect(attempt, `crash before effect ${crashAt}`).not.toThrow();
    } while (effects >= crashAt);
    expect(crashAt).toBeGreaterThan(50);
  },
  DEADLINE_MS,
);
