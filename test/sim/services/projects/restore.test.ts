/** A snapshot is restored, so the scheduler does not know which images have run on a project's data since. */
import { describe, expect, test } from 'vitest';
import type { AppSpec } from '../../../../src/services/spec/app-spec.js';
import { app, ProjectSimulation, shop } from './project-simulation.js';
import { owning, sharing } from './volume-scenario.js';

const HELD = {
  code: 'volume-unavailable',
  message: expect.stringContaining('its definition is from a restored snapshot'),
};

describe.each([
  ['a shared volume', sharing('db', ['data'])],
  ['a volume of its own', owning('db', { data: 100 })],
])('a database with %s', (_, service) => {
  function file(version: number, { allowsRollback = false, verb = 'serve' } = {}) {
    const spec = service.spec as AppSpec;
    const docker = { image: `postgres:${version}`, forcePullImage: false, privileged: false, parameters: [] };
    const container = { type: 'MESOS', docker, volumes: spec.container?.volumes ?? [] } as const;
    const db = app('db', '', {}, { ...spec, cmd: `${verb} ${version}`, container });
    const perInstance = spec.sharedVolumes === undefined ? ({ type: 'root' } as const) : undefined;
    const data = { size: 100, isFilled: true, allowsRollback, perInstance };
    return shop([db, app('web', 'serve web')], { volumes: { data } });
  }

  /** Restores a snapshot from before `later`. The result's `started` lists only the tasks after the restore. */
  function restored(later: (world: ProjectSimulation) => unknown, first = file(16)): ProjectSimulation {
    const world = new ProjectSimulation();
    world.clusterId = 'first';
    world.restart();
    expect(world.release(first)).toBe('succeeded');
    const snapshot = new Map(world.stored);
    later(world);
    world.stored.clear();
    for (const [key, record] of snapshot) world.stored.set(key, record);
    world.clusterId = 'second';
    world.restoreCount++;
    world.started.length = 0;
    world.restart();
    world.run(90);
    return world;
  }

  const upgrade = (world: ProjectSimulation) => expect(world.release(file(17))).toBe('succeeded');

  function crash(world: ProjectSimulation): void {
    for (const id of world.taskIds) world.cluster.update(id, 'TASK_FAILED');
    world.run(20);
  }

  test('waits for the next deployment, also after a takeover, and never starts the old image', () => {
    const world = restored(upgrade);
    world.restart();
    world.run(90);
    expect(world.summary.verdict).toMatchObject(HELD);
    expect(world.request({ action: 'restart' })).toMatchObject({ type: 'refused' });
    upgrade(world);
    expect(world.request({ action: 'rollback', acceptsDataRisk: false })).toMatchObject({ type: 'refused' });
    expect(world.started).toEqual(['serve 17']);
  });

  test('is not started by the rollback of that deployment', () => {
    const world = restored(upgrade);
    world.deploy(file(18, { verb: 'no-image' }));
    world.run(120);
    upgrade(world);
    expect(world.started).not.toContain('serve 16');
  });

  test('starts when the same file is deployed, while a service without data does not wait', () => {
    const world = restored(crash);
    expect(world.started).toEqual(['serve web']);
    expect(world.release(file(16))).toBe('succeeded');
    expect(world.started).toEqual(['serve web', 'serve 16']);
  });

  test('starts on its data if the project was deleted after the snapshot, which freed its reserved CPUs', () => {
    const world = restored((later) => {
      later.request({ action: 'delete', deletesVolumes: false });
      later.run(20);
      expect(later.taskIds).toEqual([]);
    });
    upgrade(world);
    expect(world.started).toContain('serve 17');
  });

  test('restarts as usual if its task has outlived the restore', () => {
    const world = restored(() => {});
    crash(world);
    expect(world.started).toContain('serve 16');
  });

  test('waits without an image too, because a later release may have changed its mounts', () => {
    const plain = shop([service], { volumes: file(16).volumes });
    const world = restored(crash, plain);
    expect([world.started, world.summary.verdict]).toMatchObject([[], HELD]);
    expect(world.release(plain)).toBe('succeeded');
    expect(world.started).toHaveLength(1);
  });

  test('does not wait if its volume allows rollbacks', () => {
    expect(restored(upgrade, file(16, { allowsRollback: true })).started).toEqual(['serve 16']);
  });
});
