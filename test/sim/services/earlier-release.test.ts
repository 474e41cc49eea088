/** A takeover from a release that did not store which versions had been healthy. */
import { describe, expect, it } from 'vitest';
import { assertPresent } from '../../../src/base/assert.js';
import { previousReleaseOf } from '../../../src/services/records/app-versions.js';
import { taskIdOf } from '../../../src/services/records/instances.js';
import { ServicesSimulation } from './services-simulation.js';
import { appSpec } from './specs.js';

/** An app whose release 1 is healthy. */
function start() {
  const world = new ServicesSimulation();
  world.cluster.addAgent('a1', 100);
  const app = () => assertPresent(world.core.view.apps.get('/w'), 'the app exists');
  const running = () => [...world.core.view.instancesOf('/w').values()].filter(({ phase }) => phase === 'running');
  const deploy = (release: number, instances = 2) => {
    const spec = { ...appSpec('/w'), instances, env: { RELEASE: `${release}` } };
    const basedOn = world.core.view.apps.get('/w')?.version ?? null;
    world.ask({ type: 'apps', apps: [{ id: '/w', spec, basedOn }], force: true });
    world.advance(10_000);
    return app().lastConfigChangeAt;
  };
  const run = () => {
    for (const instance of [...world.core.view.instancesOf('/w').values()])
      if (['placed', 'starting'].includes(instance.phase)) world.cluster.update(taskIdOf(instance), 'TASK_RUNNING');
    world.advance(10_000);
  };
  const abort = () => {
    world.ask({ type: 'rollout', appId: '/w', action: 'abort' });
    world.advance(10_000);
  };
  /** `from`: what the earlier release stored in the rollout, if that differs from today's value. */
  const upgrade = (from?: string) => {
    for (const [key, record] of world.stored) {
      const old = JSON.parse(JSON.stringify(record, (name, value) => (name === 'isUnproven' ? undefined : value)));
      if (from !== undefined && old.rollout !== undefined) old.rollout.from = from;
      world.stored.set(key, old);
    }
    world.restart();
    world.advance(10_000);
  };
  const rollbackTarget = () => previousReleaseOf(world.core.view.versionsOf('/w'))?.spec.env.RELEASE;
  deploy(1);
  run();
  return { abort, app, deploy, rollbackTarget, run, running, upgrade, world };
}

describe('the first rollback after an upgrade', () => {
  it('restores the release before a completed update', () => {
    const { deploy, rollbackTarget, run, upgrade } = start();
    for (const release of [2, 3]) {
      deploy(release);
      run();
    }
    upgrade();
    expect(rollbackTarget()).toBe('2');
  });

  it('skips a release that was rolled back', () => {
    const { abort, deploy, rollbackTarget, run, upgrade } = start();
    deploy(2);
    run();
    deploy(3);
    abort();
    upgrade();
    expect(rollbackTarget()).toBe('1');
  });

  it('skips a release that was replaced while it was stuck, also after a further takeover', () => {
    const { deploy, rollbackTarget, run, upgrade, world } = start();
    deploy(2);
    deploy(3);
    upgrade();
    expect(rollbackTarget()).toBe('1');
    run();
    world.restart();
    world.advance(10_000);
    expect([world.core.view.rolloutOf('/w'), rollbackTarget()]).toEqual([undefined, '1']);
  });

  it('skips an unfinished release that was scaled', () => {
    const { abort, app, deploy, upgrade } = start();
    deploy(2);
    deploy(2, 3);
    upgrade();
    deploy(3);
    abort();
    expect(app().spec.env.RELEASE).toBe('1');
  });

  it('keeps the healthy tasks if the stored rollout would return to a release that failed', () => {
    const { abort, app, deploy, running, upgrade } = start();
    const healthy = running().map(taskIdOf);
    const failed = deploy(2);
    abort();
    deploy(3);
    upgrade(failed);
    abort();
    expect([app().spec.env.RELEASE, running().map(taskIdOf)]).toEqual(['1', healthy]);
  });
});
