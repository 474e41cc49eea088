/** Writers of a driver volume while agents are lost. The judge is the set of tasks that really run. */
import { describe, expect, it } from 'vitest';
import { assertPresent } from '../../../../src/base/assert.js';
import { generateSymptoms } from '../../../../src/services/core/read/symptoms.js';
import { explainAppState } from '../../../../src/views/explain/explain-app.js';
import { csiAppContainer } from '../../../harness/csi-messages.js';
import type { Task } from '../operator/live-cluster.js';
import { AgentCluster, MINUTE } from './agent-cluster.js';

const ID = '/db';
const ORDERS = { name: 'orders', driver: 'share' };

class WriterCluster extends AgentCluster {
  /** The highest number of tasks that have run at the same time. */
  maxTasks = 0;

  constructor(private protect: boolean | undefined) {
    super();
    this.onStep = () => {
      this.maxTasks = Math.max(this.maxTasks, this.tasks.length);
    };
  }

  static async deployed(protect: boolean | undefined, keys: object = {}): Promise<WriterCluster> {
    const cluster = new WriterCluster(protect);
    await cluster.deploy(keys);
    cluster.advance(3 * MINUTE);
    return cluster;
  }

  get tasks(): readonly Task[] {
    return this.launched.filter(({ id }) => this.task(id) !== undefined);
  }

  get first(): Task {
    return assertPresent(this.tasks[0], 'a task');
  }

  request(path: 'plan' | 'apply', keys: object) {
    const volumes = { '/data': { ...ORDERS, protect: this.protect } };
    const document = { kind: 'app', name: 'db', cmd: 'good', env: { BUILD: '1' }, volumes, ...keys };
    return this.api.native(path, { documents: [JSON.parse(JSON.stringify(document))], force: true });
  }

  async deploy(keys: object = {}): Promise<void> {
    const { json, status } = await this.request('apply', keys);
    if (status >= 300) throw new Error(JSON.stringify(json));
    this.advance(2_000);
  }

  setProtect(protect: boolean | undefined, keys: object = {}): Promise<void> {
    this.protect = protect;
    return this.deploy(keys);
  }

  async marathon(method: string, target: string, body?: object): Promise<void> {
    expect((await this.api.marathon(method, target, body, true)).status).toBeLessThan(300);
    this.advance(2_000);
  }

  /** Cuts off the agent of the first task until the master has marked it unreachable. */
  partition(): Task {
    const task = this.first;
    this.lose(task.agent);
    this.advance(MINUTE);
    return task;
  }

  get writerSymptoms() {
    const symptoms = [...generateSymptoms(this.view, this.world.core.jobs, this.world.unixMs)];
    return symptoms.filter((one) => one?.code === 'second-writer');
  }

  get why() {
    return explainAppState(this.api.reports(ID).app);
  }
}

type Step = (cluster: WriterCluster) => unknown;
const HEALTH = {
  ports: { http: 0 },
  marathon: { healthChecks: [{ protocol: 'HTTP', gracePeriodSeconds: 0, maxConsecutiveFailures: 1 }] },
};
const kill: Step = (cluster) => cluster.marathon('DELETE', `apps${ID}/tasks`);
const recreate: Step = async (cluster) => {
  await cluster.marathon('DELETE', `apps${ID}`);
  cluster.advance(MINUTE);
  await cluster.deploy();
};
const REPLACEMENTS: readonly [string, Step][] = [
  ['no request', () => {}],
  ['a kill', kill],
  ['a restart', (cluster) => cluster.marathon('POST', `apps${ID}/restart`, {})],
  ['a deployment', (cluster) => cluster.deploy({ env: { BUILD: '2' } })],
  ['a scale to 0 and back', (cluster) => cluster.deploy({ instances: 0 }).then(() => cluster.deploy({ instances: 1 }))],
  ['a deletion and re-creation', recreate],
  ['a takeover', (cluster) => cluster.takeOver()],
  ['a kill and a takeover', (cluster) => Promise.resolve(kill(cluster)).then(() => cluster.takeOver())],
];

describe('a CSI volume', () => {
  const keysOf = (accessMode: string) => ({ volumes: undefined, marathon: { container: csiAppContainer(accessMode) } });
  const keys = keysOf('SINGLE_NODE_WRITER');

  it('has one writer during an update, and until its unreachable agent is marked gone', async () => {
    const cluster = await WriterCluster.deployed(undefined, keys);
    await cluster.deploy({ ...keys, env: { BUILD: '2' } });
    cluster.advance(3 * MINUTE);
    const old = cluster.partition();
    await kill(cluster);
    cluster.advance(20 * MINUTE);
    expect([old.build, cluster.tasks]).toEqual([2, [old]]);
    expect(cluster.why.first_step).toContain(`mesoctl agent gone ${old.agent}`);
    cluster.remove(old.agent);
    cluster.advance(3 * MINUTE);
    expect([cluster.maxTasks, cluster.readyOf(ID)]).toEqual([1, 1]);
  });

  it('gets a replacement for an unreachable task if its access mode allows several writers', async () => {
    const cluster = await WriterCluster.deployed(undefined, keysOf('MULTI_NODE_MULTI_WRITER'));
    cluster.partition();
    cluster.advance(3 * MINUTE);
    expect([cluster.maxTasks, cluster.writerSymptoms]).toEqual([2, []]);
  });
});

describe('a protected driver volume', () => {
  describe.each([
    ['unreachable', MINUTE],
    ['disconnected, and unreachable later', 0],
  ])('whose agent is %s', (_, silentMs) => {
    async function waiting(replace: Step) {
      const cluster = await WriterCluster.deployed(true);
      const old = cluster.first;
      cluster.lose(old.agent);
      cluster.advance(silentMs);
      await replace(cluster);
      cluster.advance(20 * MINUTE);
      expect(cluster.launched).toEqual([old]);
      expect(cluster.why.summary).toContain(`unreachable on ${old.agent} may still write to the volume orders`);
      expect(cluster.why.first_step).toContain(`mesoctl agent gone ${old.agent}`);
      return { cluster, old };
    }

    it.each(REPLACEMENTS)('has one writer after %s and the return of the agent', async (_, replace) => {
      const { cluster, old } = await waiting(replace);
      cluster.restore(old.agent);
      cluster.advance(3 * MINUTE);
      expect([cluster.maxTasks, cluster.readyOf(ID), cluster.view.deployments.size]).toEqual([1, 1, 0]);
      expect([...cluster.world.stored.values()].filter(({ kind }) => kind === 'writer')).toEqual([]);
    });

    it.each(REPLACEMENTS)('gets a new writer after %s once the agent is marked gone', async (_, replace) => {
      const { cluster, old } = await waiting(replace);
      cluster.remove(old.agent);
      cluster.advance(3 * MINUTE);
      expect([cluster.maxTasks, cluster.readyOf(ID), cluster.view.deployments.size]).toEqual([1, 1, 0]);
    });
  });

  it('gets no second writer when the health check fails because of the partition', async () => {
    const cluster = await WriterCluster.deployed(true, HEALTH);
    const old = cluster.partition();
    cluster.advance(20 * MINUTE);
    expect(cluster.launched).toEqual([old]);
    cluster.restore(old.agent);
    cluster.advance(3 * MINUTE);
    expect([cluster.maxTasks, cluster.readyOf(ID)]).toEqual([1, 1]);
  });

  it('keeps its task when the agent returns', async () => {
    const cluster = await WriterCluster.deployed(true);
    const old = cluster.partition();
    cluster.restore(old.agent);
    cluster.advance(MINUTE);
    expect([cluster.launched, cluster.tasks]).toEqual([[old], [old]]);
  });

  it.each(['returns', 'is marked gone'])(
    'learns from a new leader that the task ended when the agent %s',
    async (how) => {
      const cluster = await WriterCluster.deployed(true);
      const old = cluster.partition();
      await kill(cluster);
      // A new leader does not know the task, so it sends no unsolicited update.
      cluster.world.cluster.tasks.delete(old.id);
      if (how === 'returns') cluster.restore(old.agent);
      else cluster.remove(old.agent);
      cluster.advance(MINUTE);
      expect(cluster.readyOf(ID)).toBe(1);
    },
  );

  it('learns after a reconnection that the agent was marked gone meanwhile', async () => {
    const cluster = await WriterCluster.deployed(true);
    const old = cluster.partition();
    await kill(cluster);
    cluster.world.cluster.disconnect();
    cluster.world.post({ kind: 'disconnected' });
    cluster.remove(old.agent);
    cluster.advance(2_000);
    cluster.world.connect();
    cluster.advance(MINUTE);
    expect(cluster.readyOf(ID)).toBe(1);
  });

  it.each<[string, Step]>([
    ...REPLACEMENTS.slice(1, 6),
    ['maintenance', (cluster) => cluster.maintain(cluster.first.agent)],
    ['a drain', (cluster) => cluster.evacuate(cluster.first.agent).then(() => cluster.drain(cluster.first.agent))],
  ])('has one writer at a time during %s with a reachable agent', async (_, replace) => {
    const cluster = await WriterCluster.deployed(true);
    await replace(cluster);
    cluster.advance(5 * MINUTE);
    expect([cluster.maxTasks, cluster.launched.length, cluster.readyOf(ID)]).toEqual([1, 2, 1]);
  });

  it('holds an app with another name until the task of the deleted app has ended', async () => {
    const cluster = await WriterCluster.deployed(true);
    const old = cluster.partition();
    await cluster.marathon('DELETE', `apps${ID}`);
    await cluster.deploy({ name: 'db2' });
    cluster.advance(MINUTE);
    cluster.restore(old.agent);
    cluster.advance(MINUTE);
    expect([cluster.maxTasks, cluster.readyOf('/db2')]).toEqual([1, 1]);
  });

  it('lets the replacement start when the key becomes false', async () => {
    const cluster = await WriterCluster.deployed(true);
    cluster.partition();
    await cluster.setProtect(false);
    expect(cluster.tasks).toHaveLength(2);
  });
});

describe('setting the key', () => {
  it('restarts nothing, and protects the running task', async () => {
    const cluster = await WriterCluster.deployed(undefined);
    await cluster.setProtect(true);
    const old = cluster.partition();
    cluster.advance(20 * MINUTE);
    expect(cluster.launched).toEqual([old]);
  });

  it('holds a replacement that is already waiting for an offer', async () => {
    const cluster = await WriterCluster.deployed(undefined);
    const others = (['n1', 'n2', 'n3', 'n4'] as const).filter((name) => name !== cluster.first.agent);
    for (const name of others) cluster.deactivate(name);
    const old = cluster.partition();
    expect(cluster.view.waitOf(ID)?.count).toBe(1);
    await cluster.setProtect(true);
    for (const name of others) cluster.restore(name);
    cluster.advance(5 * MINUTE);
    expect(cluster.launched).toEqual([old]);
  });
});

describe('a driver volume without the key', () => {
  it.each(REPLACEMENTS)(
    'gets a second writer after %s, which is a critical problem until the agent returns',
    async (_, replace) => {
      const cluster = await WriterCluster.deployed(undefined);
      const old = cluster.partition();
      await replace(cluster);
      cluster.advance(3 * MINUTE);
      const reason = `its tasks on ${old.agent} (unreachable) and ${cluster.tasks[1]?.agent} can write to it at the same time`;
      expect(cluster.writerSymptoms).toMatchObject([
        { severity: 'CRITICAL', title: 'app /db may have two writers on its volume orders', reason },
      ]);
      expect(cluster.why.summary).toContain(reason);
      expect(cluster.why.first_step).toContain(`mesoctl agent gone ${old.agent}`);
      cluster.restore(old.agent);
      cluster.advance(MINUTE);
      expect([cluster.tasks.length, cluster.writerSymptoms]).toEqual([1, []]);
    },
  );

  it('has the problem while an update runs the old and the new task', async () => {
    const cluster = await WriterCluster.deployed(undefined);
    await cluster.deploy({ env: { BUILD: '2' }, rollout: { min_healthy: '1m' } });
    expect([cluster.tasks.length, cluster.writerSymptoms.length]).toEqual([2, 1]);
    cluster.advance(2 * MINUTE);
    expect(cluster.writerSymptoms).toEqual([]);
  });

  it('has no problem while the replacement has not started, as when its driver refuses the mount', async () => {
    const cluster = await WriterCluster.deployed(undefined);
    cluster.hasSlowPull = true;
    cluster.partition();
    expect([cluster.tasks.length, cluster.writerSymptoms]).toEqual([2, []]);
  });

  it('gets a warning in the plan', async () => {
    const { json } = await new WriterCluster(undefined).request('plan', {});
    expect(JSON.stringify(json)).toContain('two tasks can write to the volume orders at once');
  });
});

it.each([
  ['protect: false', false, {}, 2],
  ['several instances', undefined, { instances: 2 }, 3],
  ['a read-only mount', true, { volumes: { '/data': { ...ORDERS, read_only: true, protect: true } } }, 2],
])('replaces an unreachable instance without a warning or a problem, with %s', async (_, protect, keys, tasks) => {
  const cluster = await WriterCluster.deployed(protect, { unique: 'hostname', ...keys });
  expect(JSON.stringify((await cluster.request('plan', keys)).json)).not.toContain('two tasks can write');
  cluster.partition();
  expect([cluster.tasks.length, cluster.writerSymptoms]).toEqual([tasks, []]);
});

it.each([
  [{ instances: 2 }, 'more than one instance'],
  [{ instances: 'all' }, 'more than one instance'],
  [{ instances: { min: 1, max: 2, cpu: '70%' } }, 'more than one instance'],
  [{ rollout: { max_extra: '100%' } }, 'an update that starts the new task first'],
  [{ rollout: { min_ready: '100%' } }, 'an update that starts the new task first'],
  [{ rollout: { canary: 1 } }, 'a canary'],
  [
    { marathon: { unreachableStrategy: { inactiveAfterSeconds: 60, expungeAfterSeconds: 60 } } },
    'replacing an unreachable instance',
  ],
])('refuses %j with a protected driver volume', async (keys, setting) => {
  await expect(new WriterCluster(true).deploy(keys)).rejects.toThrow(
    `${setting} would give the protected volume orders a second writer`,
  );
  await new WriterCluster(false).deploy(keys);
});

it('refuses a second app that writes to a protected volume, until the first has stopped', async () => {
  const cluster = await WriterCluster.deployed(true);
  const second = { name: 'other', volumes: { '/data': ORDERS } };
  await expect(cluster.deploy(second)).rejects.toThrow('the volume orders is protected, and /db also writes to it');
  await cluster.deploy({ name: 'reader', volumes: { '/data': { ...ORDERS, read_only: true } } });
  await cluster.deploy({ instances: 0 });
  await expect(cluster.deploy(second)).rejects.toThrow('/db also writes to it');
  cluster.advance(MINUTE);
  await cluster.deploy(second);
});
