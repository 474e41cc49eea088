/** The default rollback of an update that enters a crash loop, through the real routes and the scheduler's core. */
import { describe, expect, it } from 'vitest';
import { assertPresent } from '../../../src/base/assert.js';
import { judgeChange } from '../../../src/services/diagnosis/app-verdict.js';
import { toNativeDocument } from '../../../src/services/formats/native/print-document.js';
import { toAppRequest } from '../../../src/services/formats/write-files.js';
import { taskIdOf } from '../../../src/services/records/instances.js';
import { OperatorApi } from './operator/operator-api.js';
import { ROLE } from './reserving-cluster.js';
import { ResidentSimulation } from './resident-simulation.js';

const TICK_MS = 250;
const SETTLE_MS = 120_000;
const SINGLE = { instances: 1, labels: { MARATHON_SINGLE_INSTANCE_APP: 'true' } };
const VOLUME = { instances: 1, volumes: { '/data': '10M' }, image: 'db:1' };

/** Runs the app `web`. A command is `good`, `unlaunchable`, or `exit STATUS after SECONDS`. */
class Cluster {
  readonly world = new ResidentSimulation();
  readonly api = new OperatorApi(this.world, {});
  /** The command of each task that has been launched. */
  readonly launched = new Map<string, string>();
  /** While set, every command behaves like this one. */
  behaviour: string | undefined;
  mostTasks = 0;
  readonly #startedAtMs = new Map<string, number>();

  constructor() {
    this.world.addAgent('a1', 100);
  }

  get app() {
    return assertPresent(this.world.core.view.apps.get('/web'), 'the app');
  }

  get report() {
    return this.api.reports('/web').app;
  }

  /** The commands of the ready instances, followed by the other instances. */
  get running(): readonly string[] {
    const instances = [...this.world.core.view.instancesOf('/web').values()];
    return instances.map((one) => `${one.isReady ? '' : 'unready '}${this.#commandOf(one.configId)}`).sort();
  }

  async apply(document: object, path = 'apply') {
    const { json, status } = await this.api.native(path, { documents: [document], skip_images: true });
    expect(status, JSON.stringify(json)).toBe(200);
    return assertPresent((json.changes as { change: string; version: string; warnings: string[] }[])[0], 'a change');
  }

  async deploy(cmd: string, keys: object = {}, thenMs = SETTLE_MS) {
    const change = await this.apply({ kind: 'app', name: 'web', role: ROLE, instances: 3, cmd, ...keys });
    this.run(thenMs);
    return change;
  }

  async act(action: string): Promise<void> {
    const { json, status } = await this.api.native('actions', { kind: 'app', name: 'web', action });
    expect(status, JSON.stringify(json)).toBe(200);
    this.run(SETTLE_MS);
  }

  run(ms: number): void {
    const { cluster } = this.world;
    for (let elapsed = 0; elapsed < ms; elapsed += TICK_MS) {
      this.world.advance(TICK_MS);
      const placed = [...this.world.core.view.instancesOf('/web').values()].filter(({ phase }) => phase !== 'waiting');
      this.mostTasks = Math.max(this.mostTasks, placed.length);
      for (const instance of placed)
        if (cluster.tasks.has(taskIdOf(instance))) this.#play(taskIdOf(instance), this.#commandOf(instance.configId));
    }
    this.world.settle();
  }

  #commandOf(configId: string): string {
    const { spec } = assertPresent(
      this.world.core.view.versionsOf('/web').find((one) => one.lastConfigChangeAt === configId),
      configId,
    );
    return spec.cmd ?? '';
  }

  #play(taskId: string, command: string): void {
    const { cluster, elapsedMs } = this.world;
    const [verb, status, , seconds] = (this.behaviour ?? command).split(' ');
    if (!this.launched.has(taskId)) {
      this.launched.set(taskId, command);
      this.#startedAtMs.set(taskId, elapsedMs);
      cluster.update(taskId, verb === 'unlaunchable' ? 'TASK_FAILED' : 'TASK_RUNNING');
    } else if (verb === 'exit' && elapsedMs - (this.#startedAtMs.get(taskId) ?? 0) >= Number(seconds) * 1000)
      cluster.update(taskId, status === '0' ? 'TASK_FINISHED' : 'TASK_FAILED', { message: `status ${status}` });
  }
}

async function clusterWith(keys: object = {}): Promise<Cluster> {
  const cluster = new Cluster();
  await cluster.deploy('good', keys, 15_000);
  return cluster;
}

const good = (count: number) => Array(count).fill('good');
const BROKEN = 'exit 1 after 2';

describe('an update that enters a crash loop before it was stable', () => {
  it.each([
    ['exit 1 after 0', 1],
    ['exit 1 after 0', 5],
    [BROKEN, 1],
    [BROKEN, 5],
    ['exit 0 after 2', 3],
    ['unlaunchable', 3],
  ])('is rolled back, and its change has failed: %s, %i instances', async (command, instances) => {
    const cluster = await clusterWith({ instances });
    const { version } = await cluster.deploy(command, { instances });
    expect(cluster.running).toEqual(good(instances));
    expect(cluster.report).toMatchObject({ state: 'running', problem: { code: 'rolled-back' }, spec: { cmd: 'good' } });
    expect(judgeChange(cluster.report, version)).toMatchObject({
      state: 'failed',
      code: command === 'unlaunchable' ? 'launch-failed' : 'crash-loop',
      message: expect.stringMatching(/was rolled back: the new version .* The previous version runs again\.$/),
    });
    const launches = cluster.launched.size;
    cluster.run(SETTLE_MS);
    expect(cluster.launched.size).toBe(launches);
  });

  it.each([
    ['a rollout without on_failure', { rollout: { min_healthy: '1s' } }],
    ['a canary', { rollout: { canary: 1, min_healthy: '0s' } }],
    ['an order that stops first', { rollout: { min_ready: '0%', max_extra: '0%' } }],
  ])('is rolled back with %s', async (_, keys) => {
    const cluster = await clusterWith(keys);
    await cluster.deploy(BROKEN, keys);
    expect(cluster.running).toEqual(good(3));
  });

  it.each([
    ['the single-instance label', SINGLE],
    ['a persistent volume', VOLUME],
  ])('is rolled back without an overlap with %s', async (_, keys) => {
    const cluster = await clusterWith(keys);
    await cluster.deploy(BROKEN, keys);
    expect([cluster.running, cluster.mostTasks]).toEqual([good(1), 1]);
  });

  it('keeps the instance count of the update, like every rollback', async () => {
    const cluster = await clusterWith();
    await cluster.deploy(BROKEN, { instances: 5 });
    expect(cluster.running).toEqual(good(5));
  });

  it.each([500, 3_000, 6_000, 8_250, 8_750])('is rolled back despite a takeover after %i ms', async (ms) => {
    const cluster = await clusterWith();
    await cluster.deploy(BROKEN, {}, ms);
    cluster.world.restart();
    cluster.run(SETTLE_MS);
    expect(cluster.running).toEqual(good(3));
  });

  it("is rolled back although Marathon's API has scaled it meanwhile", async () => {
    const cluster = await clusterWith();
    await cluster.deploy(BROKEN, {}, 1_000);
    await cluster.api.marathon('PUT', 'apps/web', { instances: 2 }, true);
    cluster.run(SETTLE_MS);
    expect(cluster.running).toEqual(good(2));
  });

  it('returns to the last stable version from a second broken update', async () => {
    const cluster = await clusterWith();
    await cluster.deploy(BROKEN, {}, 3_000);
    await cluster.deploy('exit 2 after 2');
    expect(cluster.running).toEqual(good(3));
  });

  it('fails again when it is repeated, and its correction needs no force', async () => {
    const cluster = await clusterWith();
    await cluster.deploy(BROKEN);
    const { change, version } = await cluster.deploy(BROKEN);
    expect([change, judgeChange(cluster.report, version).state, cluster.running]).toEqual([
      'restart',
      'failed',
      good(3),
    ]);
    await cluster.deploy('good again');
    expect(cluster.running).toEqual(Array(3).fill('good again'));
    expect(cluster.report.problem).toBeUndefined();
  });

  it.each(['rollback', 'abort'])('is not undone any further by a script that answers with %s', async (action) => {
    const cluster = new Cluster();
    await cluster.deploy('good but older');
    await cluster.deploy('good');
    await cluster.deploy(BROKEN);
    await cluster.act(action);
    expect(cluster.running).toEqual(good(3));
  });

  it('is not undone any further after a scale, but is after another deployment', async () => {
    const cluster = new Cluster();
    for (const command of ['good but older', 'good', BROKEN]) await cluster.deploy(command);
    await cluster.deploy('good', { instances: 2 });
    await cluster.act('rollback');
    expect(cluster.running).toEqual(good(2));
    await cluster.deploy('good and newer', { instances: 2 });
    await cluster.act('rollback');
    expect(cluster.running).toEqual(good(2));
  });
});

describe('a version in a crash loop stays', () => {
  it('if it is the first one, or if no earlier one was stable', async () => {
    const cluster = new Cluster();
    for (const command of [BROKEN, 'exit 2 after 2']) {
      await cluster.deploy(command);
      expect(cluster.report).toMatchObject({ spec: { cmd: command }, verdict: { code: 'crash-loop' } });
    }
  });

  it('if it has been stable', async () => {
    const cluster = await clusterWith();
    await cluster.deploy('exit 1 after 15');
    expect(cluster.report).toMatchObject({ spec: { cmd: 'exit 1 after 15' }, verdict: { code: 'crash-loop' } });
  });

  it("if Marathon's API has deployed it, even after a native change of the count", async () => {
    const cluster = await clusterWith();
    await cluster.api.marathon('PUT', 'apps/web', { cmd: BROKEN });
    cluster.run(SETTLE_MS);
    await cluster.deploy(BROKEN, { instances: 2 });
    expect(cluster.report).toMatchObject({ spec: { cmd: BROKEN }, verdict: { code: 'crash-loop' } });
  });

  it.each(['none', 'pause'])('with on_failure: %s', async (on_failure) => {
    const cluster = await clusterWith();
    await cluster.deploy(BROKEN, { rollout: { on_failure, min_healthy: '0s' } });
    expect(cluster.app.spec.cmd).toBe(BROKEN);
  });

  it('with onFailure: none in a document without "kind"', async () => {
    const cluster = await clusterWith();
    await cluster.apply({ id: '/web', role: ROLE, cmd: BROKEN, rollout: { onFailure: 'none' } });
    cluster.run(SETTLE_MS);
    expect(cluster.app.spec.cmd).toBe(BROKEN);
  });

  it('if another image has run on its volume, also below a later broken update', async () => {
    const cluster = await clusterWith(VOLUME);
    for (const [command, image] of [
      [BROKEN, 'db:2'],
      ['unlaunchable', 'db:3'],
    ] as const) {
      await cluster.deploy(command, { ...VOLUME, image });
      expect(cluster.app.spec.cmd).toBe(command);
      expect(cluster.report.verdict.message).toMatch(/It is not rolled back, because .* the data/);
    }
  });

  it('unless that image has never run', async () => {
    const cluster = await clusterWith(VOLUME);
    await cluster.deploy('unlaunchable', { ...VOLUME, image: 'db:2' });
    expect(cluster.running).toEqual(good(1));
  });
});

it.each([{ on_failure: 'none' }, { drain: '1s' }])('both formats print the rollout %o faithfully', async (rollout) => {
  const cluster = await clusterWith({ rollout });
  for (const print of [toNativeDocument, toAppRequest])
    expect((await cluster.apply(JSON.parse(JSON.stringify(print(cluster.app.spec))), 'plan')).change).toBe('none');
});

it('no old instance stops for a version in a crash loop, and the update continues once it recovers', async () => {
  const cluster = await clusterWith();
  // Old tasks stop slowly, so that the rollout is still running when the loop begins.
  const dying = new Set<string>();
  cluster.world.cluster.dying = dying;
  await cluster.api.marathon('PUT', 'apps/web', { cmd: 'exit 1 after 0' });
  cluster.run(10_000);
  cluster.world.cluster.dying = undefined;
  for (const taskId of dying) cluster.world.cluster.kill(taskId);
  cluster.run(10_000);
  const countOld = () => [...cluster.launched.values()].filter((command) => command === 'good').length;
  const launches = countOld();
  cluster.run(SETTLE_MS);
  expect([countOld(), cluster.running.filter((command) => command === 'good')]).toEqual([launches, good(3)]);
  cluster.behaviour = 'good';
  cluster.run(SETTLE_MS);
  expect(cluster.running).toEqual(Array(3).fill('exit 1 after 0'));
});

it.each([
  ['an unchecked update', { cmd: 'other' }, 1],
  ['a health check', { cmd: 'other', health: { cmd: 'true' } }, 0],
  ['min_healthy', { cmd: 'other', rollout: { min_healthy: '0s' } }, 0],
  ['scaling', { instances: 5 }, 0],
  ['an update that stops the app', { cmd: 'other', instances: 0 }, 0],
  ['a first deployment', { name: 'api' }, 0],
])('the plan warns only of an update that nothing checks: %s', async (_, keys, count) => {
  const cluster = await clusterWith();
  const { warnings } = await cluster.apply({ kind: 'app', name: 'web', role: ROLE, cmd: 'good', ...keys }, 'plan');
  expect(warnings).toEqual(Array(count).fill(expect.stringContaining('neither a health check nor')));
});
