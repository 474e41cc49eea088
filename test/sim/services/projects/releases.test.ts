import { describe, expect, test } from 'vitest';
import { releaseFactsOf } from '../../../../src/services/core/read/project-reports.js';
import { generateSymptoms } from '../../../../src/services/core/read/symptoms.js';
import type { AppSpec } from '../../../../src/services/spec/app-spec.js';
import {
  COMPOSE_PROJECT_LABEL,
  DEFAULT_RELEASE_SETTINGS,
  type ServiceSpec,
} from '../../../../src/services/spec/project-spec.js';
import { schedule } from '../job-simulation.js';
import { appSpec, httpCheck } from '../specs.js';
import { app, job, ProjectSimulation, shop } from './project-simulation.js';

const db = (cmd = 'serve db', given: Partial<AppSpec> = {}) => app('db', cmd, {}, given);
const migrate = (cmd = 'exit 3 migrate') => job('migrate', cmd, { db: 'ready' });
const web = (cmd = 'serve web', given: Partial<AppSpec> = {}) => app('web', cmd, { migrate: 'succeeded' }, given);
const worker = (cmd = 'serve worker') => app('worker', cmd, { migrate: 'succeeded' });
const SLOW = { healthChecks: [httpCheck({ protocol: 'COMMAND', command: { value: 'true' } })] };
const ROLLOUT = {
  canary: 0,
  autoPromote: false,
  minHealthySeconds: 0,
  onFailure: 'rollback',
  drainSeconds: 0,
} as const;
const FIRST = shop([web(), worker(), migrate(), db()]);
const RUNNING = ['serve db', 'serve web', 'serve worker'];
const count = (world: ProjectSimulation, cmd: string) => world.started.filter((one) => one === cmd).length;

function deployed(spec = FIRST): ProjectSimulation {
  const world = new ProjectSimulation();
  expect(world.release(spec)).toBe('succeeded');
  return world;
}

function change(world: ProjectSimulation, id: string, given: Partial<AppSpec>) {
  const before = world.core.view.apps.get(id);
  const spec = { ...(before?.spec ?? appSpec(id)), ...given };
  const request = world.ask({ type: 'apps', apps: [{ id, spec, basedOn: before?.version ?? null }], force: true });
  world.settle();
  return world.answers.get(request);
}

describe('a release', () => {
  test('starts each service once its needs are met, and then waits for the stability period', () => {
    const world = new ProjectSimulation();
    world.deploy(FIRST);
    world.run(3);
    expect(world.steps).toEqual({ db: 'applied', migrate: 'applying', web: 'waiting', worker: 'waiting' });
    world.run(10);
    expect(world.summary.verdict).toMatchObject({ state: 'pending', code: 'stabilizing' });
    world.run(3);
    expect(world.summary).toMatchObject({
      release: { number: 1, state: 'succeeded', by: 'ann' },
      verdict: { code: 'ready' },
      modified: false,
    });
    expect(world.started).toEqual(['serve db', 'exit 3 migrate', 'serve web', 'serve worker']);
  });

  test('gives every service its name before any starts', () => {
    const world = new ProjectSimulation();
    world.deploy(FIRST);
    expect(world.core.view.apps.has('/shop/web')).toBe(false);
    expect(world.core.view.scopes.claimsOf('/shop/web')).toMatchObject([{ names: ['web'] }]);
  });

  test('is joined by the same file while it is active, and not repeated afterwards', () => {
    const world = new ProjectSimulation();
    world.deploy(FIRST);
    world.run(2);
    expect(world.deploy(FIRST)).toMatchObject({ isNew: false, release: { number: 1 } });
    world.finish();
    expect(world.deploy(FIRST)).toMatchObject({ isNew: false, release: { number: 1 } });
  });

  test('leaves unchanged services and migrations alone', () => {
    const world = deployed();
    expect(world.release(shop([web('serve web2'), worker(), migrate(), db()]))).toBe('succeeded');
    expect(world.started.slice(4)).toEqual(['serve web2']);
    expect(world.release(shop([web('serve web2'), worker(), migrate('exit 3 second'), db()]))).toBe('succeeded');
    expect(world.started.slice(5)).toEqual(['exit 3 second']);
  });

  test('repeats a migration for a database that was created again', () => {
    const world = deployed();
    const { version } = world.core.view.apps.get('/shop/db') ?? {};
    world.ask({ type: 'apps', apps: [{ id: '/shop/db', spec: null, basedOn: version ?? null }], force: false });
    world.run(2);
    expect(world.release(FIRST)).toBe('succeeded');
    expect(count(world, 'exit 3 migrate')).toBe(2);
  });

  test('needs force to supersede a sound one, but not a failing one', () => {
    const world = deployed();
    const [second, crashing] = [
      shop([web('serve web2'), worker(), migrate(), db()]),
      shop([web('crash 1'), worker(), migrate(), db()]),
    ];
    world.deploy(second);
    world.run(1);
    expect(world.deploy(crashing)).toMatchObject({ type: 'refused', status: 409 });
    expect(world.deploy(crashing, { force: true })).toMatchObject({ isNew: true });
    world.run(2);
    expect(world.release(second)).toBe('succeeded');
    expect(world.core.view.projects.get('shop')?.map(({ state }) => state)).toEqual([
      'succeeded',
      'superseded',
      'superseded',
      'succeeded',
    ]);
  });

  test('waits for the migration of the one that it supersedes, and does not repeat it', () => {
    const world = deployed();
    world.deploy(shop([web(), worker(), migrate('exit 900 long'), db()]));
    world.run(2);
    world.deploy(shop([web('serve web2'), worker(), migrate('exit 900 long'), db('serve db2')]), { force: true });
    world.run(800);
    expect(world.summary.release.state).toBe('preparing');
    expect(world.finish()).toBe('succeeded');
    expect(world.started.slice(4)).toEqual(['exit 900 long', 'serve db2', 'serve web2']);
  });

  test('does not count the failures of a service whose dependency is not ready', () => {
    const world = new ProjectSimulation();
    const rollout = { ...ROLLOUT, minHealthySeconds: 30 };
    world.overrides.set('serve api', 'crash 1');
    world.deploy(shop([db('serve db', { rollout }), app('api', 'serve api', { db: 'started' })]));
    world.run(29);
    expect(count(world, 'serve api')).toBeGreaterThan(3);
    world.overrides.clear();
    expect(world.finish()).toBe('succeeded');
  });

  test('moves a route between two services in either order', () => {
    const routed = {
      routes: [{ url: 'http://shop.test' }],
      portDefinitions: [{ port: 10_001, protocol: 'tcp' }],
    } as const;
    const world = deployed(shop([db(), app('api', 'serve api', { db: 'ready' }, routed)]));
    const portDefinitions = [{ port: 10_002, protocol: 'tcp' }] as const;
    const moved = shop([
      db('serve db', { ...routed, portDefinitions }),
      app('api', 'serve api', { db: 'ready' }, { ...routed, routes: undefined }),
    ]);
    expect(world.release(moved)).toBe('succeeded');
    expect(world.summary.services.map(({ routes }) => routes.length)).toEqual([1, 0]);
  });

  test('removes a service only when asked, and after the others have proved themselves', () => {
    const world = deployed();
    const without = shop([web('serve web2'), migrate(), db()]);
    world.release(without);
    expect(world.commands).toContain('serve worker');
    world.deploy(shop([web('serve web3'), migrate(), db()]), { prune: ['worker'] });
    world.run(5);
    expect(world.commands).toContain('serve worker');
    world.run(10);
    expect(world.commands).toEqual(['serve db', 'serve web3']);
  });

  test('ends as superseded if a service is changed outside it', () => {
    const world = deployed();
    world.deploy(shop([web('serve web2'), worker(), migrate(), db()]));
    world.run(2);
    change(world, '/shop/web', { cmd: 'serve hotfix' });
    expect(world.finish()).toBe('superseded');
    world.run(2);
    expect(world.commands).toContain('serve hotfix');
    expect(world.summary.modified).toBe(true);
  });

  test.for(['serve worker', 'serve worker2'])(
    'waits for the promotion of canaries without a deadline, beside %s',
    (cmd) => {
      const world = deployed();
      const rollout = { ...ROLLOUT, canary: 1 };
      world.deploy(shop([web('serve web2', { rollout }), worker(cmd), migrate(), db()]));
      world.run(700);
      expect(world.summary.verdict).toMatchObject({ state: 'paused', code: 'awaiting-promotion' });
      world.request({ action: 'promote' });
      expect(world.finish()).toBe('succeeded');
    },
  );

  test('keeps 20 releases, with the last one that succeeded', () => {
    const world = deployed();
    for (let i = 0; i < 25; i++) world.deploy(shop([web(`serve web${i}`), worker(), migrate(), db()]), { force: true });
    world.restart();
    world.settle();
    const numbers = world.core.view.projects.get('shop')?.map(({ number }) => number);
    expect([numbers?.length, numbers?.[0], numbers?.at(-1)]).toEqual([20, 26, 1]);
  });
});

describe('a failed release', () => {
  const broken = shop([
    web('serve web2'),
    worker('crash 5'),
    migrate('exit 3 second'),
    db(),
    app('cache', 'serve cache'),
  ]);

  test('rolls back every service, removes added ones, and names the cause', () => {
    const world = deployed();
    expect(world.release(broken)).toBe('rolled-back');
    expect(world.commands).toEqual(RUNNING);
    expect(world.summary).toMatchObject({ modified: false, verdict: { code: 'ready' } });
    expect(world.summary.release.verdict).toMatchObject({ code: 'crash-loop', subject: { name: 'shop/worker' } });
    expect(world.core.jobs.jobs.get('shop.migrate')?.spec.run.cmd).toBe('exit 3 migrate');
    expect(world.release(shop([web('serve web2'), worker('serve worker2'), migrate('exit 3 second'), db()]))).toBe(
      'succeeded',
    );
    expect(count(world, 'exit 3 second')).toBe(1);
  });

  test('skips the releases that it superseded', () => {
    const world = deployed();
    world.deploy(shop([web('serve web2'), worker(), migrate(), db(), app('cache', 'serve cache')]));
    world.run(5);
    expect(world.release(shop([web('serve web2'), worker('crash 1'), migrate(), db()]), { force: true })).toBe(
      'rolled-back',
    );
    expect(world.commands).toEqual(RUNNING);
  });

  test('restores a change that was made outside a release', () => {
    const world = deployed();
    change(world, '/shop/web', { instances: 2 });
    world.run(2);
    world.release(broken);
    expect(world.commands).toEqual(['serve db', 'serve web', 'serve web', 'serve worker']);
  });

  test('starts nothing after a failed migration', () => {
    const world = deployed();
    expect(world.release(shop([web('serve web2'), worker(), migrate('crash 1'), db()]))).toBe('rolled-back');
    expect(world.started.slice(4)).toEqual(['crash 1']);
    expect([world.summary.release.verdict.code, world.summary.verdict.code]).toEqual(['run-failed', 'ready']);
  });

  test('stays as it is if it is the first, and the same file retries it', () => {
    const world = new ProjectSimulation();
    world.overrides.set('serve worker', 'crash 1');
    expect(world.release(FIRST)).toBe('failed');
    expect(world.commands).toContain('serve web');
    expect(world.release(FIRST)).toBe('failed');
    world.overrides.clear();
    expect(world.release(FIRST)).toBe('succeeded');
    expect([count(world, 'exit 3 migrate'), count(world, 'serve web')]).toEqual([1, 1]);
  });

  test('fails after ten minutes without progress', () => {
    const world = deployed();
    world.deploy(shop([web('serve web2', { cpus: 1000 }), worker(), migrate(), db()]));
    world.run(595);
    expect(world.summary.verdict.code).toBe('unplaced');
    world.run(10);
    expect(world.summary.release).toMatchObject({ state: 'rolled-back', verdict: { code: 'deadline-exceeded' } });
  });

  test.each(['pause', 'none'] as const)('waits for an abort with on_failure: %s', (onFailure) => {
    const world = deployed();
    expect(world.release({ ...broken, release: { ...DEFAULT_RELEASE_SETTINGS, onFailure } })).toBe('failed');
    world.run(60);
    expect(world.commands).toContain('serve web2');
    world.request({ action: 'abort' });
    expect(world.finish()).toBe('rolled-back');
    expect(world.commands).toEqual(RUNNING);
  });

  test.each(['pause', 'none'] as const)('is advised for the whole project with on_failure: %s', (onFailure) => {
    const world = deployed();
    const symptoms = () =>
      [...generateSymptoms(world.core.view, world.core.jobs, world.unixMs)].flatMap((one) => one ?? []);
    world.release({ ...broken, release: { ...DEFAULT_RELEASE_SETTINGS, onFailure } });
    world.run(60);
    expect(symptoms()).toMatchObject([{ project: 'shop', deployment: expect.any(String) }]);
    for (const commands of [symptoms()[0]?.advice?.commands, world.summary.verdict.try])
      expect(commands?.filter((one) => /rollback|abort/.test(one))).toEqual(['mesoctl project rollback shop']);
    world.request({ action: 'rollback', acceptsDataRisk: false });
    expect(world.finish()).toBe('succeeded');
    expect([world.commands, symptoms()]).toEqual([RUNNING, []]);
  });

  test.each([
    ['a version that had worked', undefined],
    ['the previous release', 'shop'],
  ])('that fixes a crash of %s does not change the cause of its problem', (_, blamed) => {
    const world = blamed ? new ProjectSimulation() : deployed();
    world.overrides.set('serve worker', 'crash 2');
    world.deploy(FIRST);
    world.run(60);
    const causes = new Set<string | undefined>();
    const fixed = app('worker', 'serve worker2', { migrate: 'succeeded' }, SLOW);
    world.deploy(shop([web(), fixed, migrate('exit 10 migrate'), db()]));
    for (let second = 0; second < 30; second++) {
      for (const one of generateSymptoms(world.core.view, world.core.jobs, world.unixMs))
        if (one?.id === 'app/shop/worker') causes.add(one.deployment && (one.project ?? 'the app'));
      world.run(1);
    }
    expect([[...causes], world.finish()]).toEqual([[blamed], 'succeeded']);
  });

  test('stops if the old version fails too', () => {
    const world = deployed(shop([app('api', 'serve api', {}, SLOW), app('worker', 'serve worker')]));
    world.deploy(shop([app('api', 'serve api2', {}, SLOW), app('worker', 'crash 5')]));
    world.run(8);
    world.overrides.set('serve api', 'crash 0');
    expect(world.finish()).toBe('failed');
    expect(world.core.view.projects.get('shop')?.[0]).toMatchObject({
      failure: { serviceId: '/shop/worker' },
      rollbackFailure: { serviceId: '/shop/api' },
    });
    expect([world.core.view.rolloutOf('/shop/api')?.state, world.core.view.deployments.size]).toEqual(['failed', 0]);
  });

  test.each([
    ['after the services that need it', 'serve', ['restoring', 'applied']],
    ['at once if they fail without it', 'crash 0', ['restoring', 'restoring']],
  ])('restores a dependency %s', (_, behaviour, states) => {
    const services = (version: string) => [
      db(`serve db${version}`, SLOW),
      app('api', `serve api${version}`, { db: 'ready' }, SLOW),
    ];
    const world = deployed(shop(services('1')));
    world.deploy(shop(services('2')));
    world.run(10);
    world.overrides.set('serve api1', behaviour);
    world.request({ action: 'abort' });
    world.run(2);
    expect([world.steps.api, world.steps.db]).toEqual(states);
    world.run(3);
    world.overrides.clear();
    expect([world.finish(), world.commands]).toEqual(['rolled-back', ['serve api1', 'serve db1']]);
  });
});

describe('data that a new version may have changed', () => {
  const withImage = (image: string, cmd: string, mode: 'RO' | 'RW' = 'RW') =>
    db(cmd, {
      container: {
        type: 'MESOS',
        docker: { image, forcePullImage: false, privileged: false, parameters: [] },
        volumes: [{ containerPath: '/data', hostPath: '/srv/data', mode }],
      },
      upgradeStrategy: { minimumHealthCapacity: 0, maximumOverCapacity: 0 },
    });
  const withDb = (service: ServiceSpec, cache = 'serve cache') => shop([service, app('cache', cache)]);
  const old = withImage('postgres:16', 'serve db');

  test.each([
    ['a different image', withImage('postgres:17', 'crash 1'), 'crash 1'],
    ['the same image', withImage('postgres:16', 'crash 1'), 'serve db'],
  ])('decides the default rollback of a change outside a release, with %s', (_, service, cmd) => {
    const world = new ProjectSimulation();
    expect(world.release(withDb(old))).toBe('succeeded');
    const current = () => world.core.view.apps.get('/shop/db');
    const apps =
      service.kind === 'app' ? [{ id: '/shop/db', spec: service.spec, basedOn: current()?.version ?? null }] : [];
    world.ask({ type: 'apps', apps, force: false, rollsBackOnCrashLoop: true });
    world.run(60);
    expect([world.started.includes('crash 1'), current()?.spec.cmd]).toEqual([true, cmd]);
  });

  test.each([
    ['a different image', withImage('postgres:17', 'crash 1'), 'kept'],
    ['the same image', withImage('postgres:16', 'crash 1'), 'restored'],
    ['a read-only volume', withImage('postgres:17', 'crash 1', 'RO'), 'restored'],
    ['an image that never started', withImage('postgres:17', 'no-image'), 'restored'],
  ])('decides the rollback of a service with %s', (_, service, state) => {
    const world = deployed(withDb(old));
    expect(world.release(withDb(service, 'serve cache2'))).toBe(state === 'kept' ? 'failed' : 'rolled-back');
    expect(world.steps).toEqual({ db: state, cache: 'restored' });
    world.run(120);
    expect(count(world, 'serve db')).toBe(state === 'kept' ? 1 : 2);
  });

  test('stays on the new version in a later release and in a rollback, until the risk is accepted', () => {
    const world = deployed(withDb(old));
    world.release(withDb(withImage('postgres:17', 'crash 1')));
    expect(world.summary.release.verdict.message).toContain(
      'db was not rolled back: it has started a different image on the volume /srv/data',
    );
    expect(world.summary.verdict).toEqual(world.summary.release.verdict);
    const { jobs, view } = world.core;
    const release = view.projects.get('shop')?.[0];
    const own = release && releaseFactsOf(view, jobs, release, world.unixMs).services.get('/shop/db');
    expect(own?.state).toBe('failed');
    expect(JSON.stringify(own)).not.toMatch(/(app|project) (rollback|abort)/);
    world.release(withDb(withImage('postgres:17', 'crash 2')));
    expect(world.request({ action: 'rollback', acceptsDataRisk: false })).toMatchObject({
      message: expect.stringContaining('--accept-data-risk'),
    });
    expect(count(world, 'serve db')).toBe(1);
    world.request({ action: 'rollback', acceptsDataRisk: true });
    expect(world.finish()).toBe('succeeded');
    expect(world.commands).toEqual(['serve cache', 'serve db']);
  });

  test.each([
    ['during its rollout', SLOW],
    ['after its rollout', {}],
  ])('does not let a kept service roll back alone %s', (_, checks) => {
    const version = (image: string, cmd: string) =>
      db(cmd, { ...(withImage(image, cmd).spec as AppSpec), ...checks, rollout: ROLLOUT });
    const world = deployed(withDb(version('postgres:16', 'serve db')));
    world.deploy(withDb(version('postgres:17', 'crash 2')));
    world.run(2);
    world.request({ action: 'abort' });
    world.run(120);
    expect([world.steps.db, count(world, 'serve db')]).toEqual(['kept', 1]);
  });

  test('lets the other services of a rollback go back', () => {
    const world = deployed(withDb(old));
    world.release(withDb(withImage('postgres:17', 'serve db17'), 'serve cache2'));
    world.request({ action: 'rollback', acceptsDataRisk: false });
    expect(world.finish()).toBe('failed');
    expect(world.commands).toEqual(['serve cache', 'serve db17']);
    expect(world.summary.rollback_to).toBe(1);
  });

  test('keeps the services that need an irreversible job, with everything that they need', () => {
    const world = deployed(shop([web(), migrate(), db(), app('cache', 'serve cache')]));
    const irreversible = { ...migrate('exit 1 drop'), isIrreversible: true } as const;
    expect(world.release(shop([web('serve web2'), irreversible, db('serve db2'), app('cache', 'crash 5')]))).toBe(
      'failed',
    );
    expect(world.commands).toEqual(['serve cache', 'serve db2', 'serve web2']);
  });

  test('stops nothing if the agent cannot pull the image', () => {
    const world = deployed(withDb(old));
    const { taskIds } = world;
    world.answersPulls = false;
    world.deploy(withDb(withImage('postgres:17', 'serve db17'), 'serve cache2'));
    world.run(5);
    expect(world.pulls).toMatchObject([{ agentIds: ['a1'] }]);
    world.post({ kind: 'image-pulled', id: world.pulls[0]?.id ?? '', failure: 'no space left' });
    expect(world.finish()).toBe('failed');
    expect([world.summary.release.verdict.code, world.taskIds]).toEqual(['image-unavailable', taskIds]);
  });
});

describe('the actions of a project', () => {
  test('deploy waits for a run of its migration that a user has started', () => {
    const world = deployed();
    world.submitJobChange({ type: 'run-job', jobId: 'shop.migrate' });
    world.settle();
    world.release(shop([web(), worker(), migrate('exit 1 second'), db()]));
    const [own, manual] = world.core.jobs.runsOf('shop.migrate');
    expect([own?.spec.run.cmd, manual?.state]).toEqual(['exit 1 second', 'succeeded']);
    expect(own?.dueAt).toBeGreaterThanOrEqual(manual?.endedAt ?? Number.NaN);
  });

  test('a crashing app gets no app-level advice while the release that corrects it waits', () => {
    const world = new ProjectSimulation();
    world.release(shop([worker('crash 1'), migrate(), db()]));
    world.deploy(shop([worker(), migrate('exit 900 second'), db()]));
    world.run(60);
    const { verdict } = world.summary.services.find(({ name }) => name === 'worker') ?? expect.unreachable();
    expect([verdict.code, verdict.try]).toEqual([
      'crash-loop',
      ['mesoctl why app shop/worker', 'mesoctl app logs shop/worker --previous'],
    ]);
  });

  test('restart starts no app before its migration has succeeded', () => {
    const world = new ProjectSimulation();
    world.request({ action: 'deploy', spec: shop([web(), migrate('crash 1'), db()]), prune: [], isStopped: true });
    expect(world.finish()).toBe('succeeded');
    world.request({ action: 'restart' });
    world.finish();
    expect([count(world, 'crash 1'), count(world, 'serve web')]).toEqual([1, 0]);
  });

  test.each(['start', 'restart'] as const)('%s is refused if the first deployment has left out a service', (action) => {
    const world = new ProjectSimulation();
    world.release(shop([web(), migrate('crash 1'), db()]));
    expect(world.request({ action })).toMatchObject({ message: expect.stringContaining('has not created shop/web') });
  });

  test('start is refused if a repeated first deployment has left out a service too', () => {
    const world = new ProjectSimulation();
    for (const cmd of ['crash 1', 'crash 2']) world.release(shop([web(), migrate(cmd), db()]));
    expect(world.request({ action: 'start' })).toMatchObject({ type: 'refused' });
  });

  test.each(['start', 'restart'] as const)('%s only warns of that service after a stop and a new attempt', (action) => {
    const world = new ProjectSimulation();
    world.release(shop([web(), migrate('crash 1'), db()]));
    world.request({ action: 'stop' });
    expect(world.finish()).toBe('succeeded');
    world.release(shop([web(), migrate('crash 2'), db()]));
    expect(world.request({ action })).toMatchObject({
      type: 'release',
      warnings: [expect.stringContaining('has not created shop/web')],
    });
  });

  test('restart is accepted without a warning after a failed deployment that only added a service', () => {
    const world = new ProjectSimulation();
    world.release(shop([db()]));
    world.release(shop([web(), migrate('crash 1'), db()]));
    const result = world.request({ action: 'restart' });
    expect(result).toMatchObject({ type: 'release' });
    expect(result).not.toHaveProperty('warnings');
  });

  test('rollback goes beyond an automatic rollback only to a named release', () => {
    const world = deployed();
    world.release(shop([web('serve web2'), worker(), migrate(), db()]));
    world.release(shop([web('crash 1'), worker(), migrate(), db()]));
    expect(world.request({ action: 'rollback', acceptsDataRisk: false })).toMatchObject({
      type: 'refused',
      message: expect.stringContaining('release 3 is already rolled back'),
    });
    world.request({ action: 'rollback', release: 1, acceptsDataRisk: false });
    expect([world.finish(), world.summary.release.restores]).toEqual(['succeeded', 1]);
  });

  test('rollback restores the previous definition without running its migration', () => {
    const world = deployed();
    world.release(shop([web('serve web2'), worker(), migrate('exit 1 second'), db(), app('cache', 'serve cache')]));
    world.request({ action: 'restart' });
    world.finish();
    world.request({ action: 'rollback', acceptsDataRisk: false });
    expect(world.finish()).toBe('succeeded');
    world.run(1);
    expect(world.summary.release.restores).toBe(1);
    expect([world.commands, count(world, 'exit 3 migrate')]).toEqual([RUNNING, 1]);
  });

  test('stop and start keep the instance counts, go in opposite orders, and suspend schedules', () => {
    const report = job('report', 'exit 1 report', {}, { schedules: [schedule('0 * * * *')] });
    const world = deployed(shop([db(), app('api', 'serve api', { db: 'ready' }), report]));
    change(world, '/shop/api', { instances: 2 });
    world.run(2);
    world.cluster.dying = new Set();
    world.request({ action: 'stop' });
    world.run(2);
    expect([world.cluster.dying.size, world.steps.db]).toEqual([2, 'waiting']);
    for (const id of world.cluster.dying) world.cluster.update(id, 'TASK_KILLED');
    world.cluster.dying = undefined;
    expect(world.finish()).toBe('succeeded');
    world.run(4000);
    expect(world.summary).toMatchObject({ stopped: true, modified: false, verdict: { code: 'stopped' } });
    world.request({ action: 'start' });
    expect(world.finish()).toBe('succeeded');
    world.run(3600);
    expect(world.started.slice(3)).toEqual(['serve db', 'serve api', 'serve api', 'exit 1 report']);
  });

  test('start runs the migration that a deployment without a start has left', () => {
    const world = new ProjectSimulation();
    expect(world.release(FIRST, { isStopped: true })).toBe('succeeded');
    expect(world.started).toEqual([]);
    world.request({ action: 'start' });
    expect([world.finish(), count(world, 'exit 3 migrate'), world.commands]).toEqual(['succeeded', 1, RUNNING]);
  });

  test('restart replaces every task and runs no migration', () => {
    const world = deployed();
    world.request({ action: 'restart' });
    world.finish();
    expect(world.started.slice(4)).toEqual(RUNNING);
  });

  test('delete leaves no record, and no app that the project does not have is touched', () => {
    const world = deployed();
    change(world, '/shop/extra', { cmd: 'serve extra', role: FIRST.role });
    expect(world.request({ action: 'delete', deletesVolumes: false })).toEqual({ type: 'done' });
    world.run(2);
    expect(world.commands).toEqual(['serve extra']);
    expect([...world.stored.values()].filter(({ kind }) => kind.startsWith('release') || kind === 'job')).toEqual([]);
  });

  test('another role can add no app or job', () => {
    const world = deployed();
    expect(change(world, '/shop/extra', { role: 'other' })).toMatchObject({ type: 'refused', status: 409 });
    const { spec } = job('extra', 'exit 1');
    const id = world.submitJobChange({ type: 'put-job', spec: { ...spec, run: { ...spec.run, role: 'other' } } });
    world.settle();
    expect(world.jobAnswers.get(id)).toMatchObject({ type: 'refused', status: 409 });
  });

  test('an app that exists is taken over only with force', () => {
    const world = new ProjectSimulation();
    change(world, '/shop/db', { role: FIRST.role });
    expect(world.deploy(FIRST)).toMatchObject({ type: 'refused' });
    expect(world.release(FIRST, { force: true })).toBe('succeeded');
  });

  test('adopted apps keep their tasks until a restart applies the deferred settings', () => {
    const world = new ProjectSimulation();
    const labelled = db('serve db', { labels: { [COMPOSE_PROJECT_LABEL]: 'shop' } });
    change(world, '/shop/db', labelled.spec);
    world.run(15);
    expect([world.summary.release.number, world.core.view.projects.size]).toEqual([0, 0]);
    const deferred = { ...db('serve new', { labels: labelled.spec.labels }), deferred: ['cmd'] };
    expect(world.release(shop([deferred]))).toBe('succeeded');
    expect([world.started, world.summary.modified, world.summary.services[0]?.deferred]).toEqual([
      ['serve db'],
      false,
      ['cmd'],
    ]);
    world.request({ action: 'restart' });
    world.finish();
    expect(world.commands).toEqual(['serve new']);
  });
});

test.each([
  ['succeeds', 'serve worker2', ['serve db2', 'serve web2', 'serve worker2']],
  ['rolls back', 'crash 2', RUNNING],
])(
  'a release that %s runs its migration once, whenever the scheduler crashes',
  (_, cmd, commands) => {
    for (let crashAt = 1, hasCrashed = true; hasCrashed; crashAt++) {
      let effects = Number.NEGATIVE_INFINITY;
      const world = new ProjectSimulation({
        crashes: ({ kind }) => ['put', 'accept', 'answer'].includes(kind) && ++effects === crashAt,
      });
      world.release(FIRST);
      effects = 0;
      const second = shop([web('serve web2'), worker(cmd), migrate('exit 3 second'), db('serve db2')]);
      if (world.deploy(second) === undefined) world.deploy(second);
      world.finish();
      world.run(2);
      expect({ crashAt, commands: world.commands, migrations: count(world, 'exit 3 second') }).toEqual({
        crashAt,
        commands,
        migrations: 1,
      });
      hasCrashed = world.crashCount > 0;
    }
  },
  60_000,
);
