/** What the services of a project do beyond ordinary apps: they spread over agents, have names early, and can complete. */
import { describe, expect, test } from 'vitest';
import { withDefaultSpread } from '../../../../src/services/core/decisions/default-spread.js';
import { buildScope } from '../../../../src/services/core/read/build-scope.js';
import type { Project } from '../../../../src/services/records/projects.js';
import type { AppSpec } from '../../../../src/services/spec/app-spec.js';
import { ROLE } from '../reserving-cluster.js';
import { appSpec } from '../specs.js';
import { app, job, ProjectSimulation, shop } from './project-simulation.js';
import { VolumeScenario } from './volume-scenario.js';

const SHARED = {
  sharedVolumes: [{ volume: 'shop:data', containerPath: 'data', mode: 'RW' }],
  upgradeStrategy: { minimumHealthCapacity: 0, maximumOverCapacity: 0 },
  unreachableStrategy: 'disabled',
} as const;

describe('replicas', () => {
  const web = (instances: number, cpus = 0.1) => shop([app('web', 'serve web', {}, { instances, cpus })]);
  const agentsOf = ({ core }: ProjectSimulation) =>
    Array.from(core.view.instancesOf('/shop/web').values(), ({ place }) => place?.agentId).sort();

  test('each get another agent when they are added, without a stored constraint', () => {
    const world = new ProjectSimulation();
    for (const id of ['a2', 'a3']) world.addAgent(id);
    for (const instances of [1, 2, 3]) world.release(web(instances));
    expect(agentsOf(world)).toEqual(['a1', 'a2', 'a3']);
    expect(world.core.view.apps.get('/shop/web')?.spec.constraints).toEqual([]);
  });

  test('stay spread in a scale-down', () => {
    const world = new ProjectSimulation();
    world.release(web(2));
    world.addAgent('a2');
    for (const instances of [3, 2]) world.release(web(instances));
    expect(agentsOf(world)).toEqual(['a1', 'a2']);
  });

  test('do not wait for an agent that is too small', () => {
    const world = new ProjectSimulation();
    world.addAgent('a2');
    world.addAgent('a3', 0.5);
    world.deploy(web(4, 1));
    world.run(5);
    expect(agentsOf(world)).toEqual(['a1', 'a1', 'a2', 'a2']);
  });

  test.each<[string, Partial<AppSpec>]>([
    ['/shop', {}],
    ['/shopping/web', {}],
    ['/shop/web', { constraints: [['rack', 'GROUP_BY']] }],
    ['/shop/web', { allAgents: true }],
    ['/shop/web', SHARED],
  ])('of %s with %j are placed by their definition alone', (id, given) => {
    const spec = appSpec(id, given);
    expect(withDefaultSpread({ projects: new Map([['shop', [] as unknown as Project]]) }, spec)).toBe(spec);
  });
});

test('a service keeps the address that its name had before it started', () => {
  const world = new ProjectSimulation();
  const addressOf = (name: string) =>
    buildScope(world.core.view, { role: ROLE, name: 'shop' }).scope.services?.find(({ names }) => names?.includes(name))
      ?.address;
  // These names have the same hash, so the second gets another address if it is allocated again without the first.
  const later = (name: string) => app(name, 'serve', { migrate: 'succeeded' });
  world.deploy(shop([job('migrate', 'exit 60'), later('an'), later('c0')]));
  world.run(5);
  const address = addressOf('c0');
  expect([address, world.core.view.apps.size]).toEqual([expect.any(String), 0]);
  expect(world.release(shop([job('migrate', 'exit 60'), later('c0')]), { force: true })).toBe('succeeded');
  world.restart();
  world.run(1);
  expect([addressOf('an'), addressOf('c0')]).toEqual([undefined, address]);
});

describe('a service that finishes', () => {
  const withSeed = (cmd: string, given: Partial<AppSpec>) => [
    app('seed', cmd, {}, given),
    app('web', 'serve web', { seed: 'succeeded' }),
  ];

  test('runs once, precedes those that need it, and frees what it had reserved next to a shared volume', () => {
    const { world } = new VolumeScenario();
    const project = (cmd: string) =>
      shop(withSeed(cmd, { restart: 'on-failure', ...SHARED }), {
        volumes: { data: { size: 100, isFilled: false, allowsRollback: false } },
      });
    expect(world.release(project('exit 20'))).toBe('succeeded');
    world.restart();
    world.run(1);
    expect(world.release(project('exit 20'))).toBe('succeeded');
    world.run(60);
    expect(world.started).toEqual(['exit 20', 'serve web']);
    expect(world.core.view.reservationsOf('/shop/seed')).toEqual([]);
    expect(
      world.cluster.totals
        .get('a1')
        ?.reserved()
        .toWire()
        .map(({ name }) => name),
    ).toEqual(['disk']);
    expect(world.release(project('exit 2'))).toBe('succeeded');
    expect(world.started).toEqual(['exit 20', 'serve web', 'exit 2']);
  });

  test('fails the release with its first failure under "never", and runs again in a retry', () => {
    const world = new ProjectSimulation();
    const project = shop(withSeed('crash 2', { restart: 'never' }));
    expect(world.release(project)).toBe('failed');
    expect([world.summary.verdict.code, world.started]).toEqual(['run-failed', ['crash 2']]);
    world.overrides.set('crash 2', 'exit 2');
    expect(world.release(project)).toBe('succeeded');
  });
});
