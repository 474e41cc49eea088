/** Constraints and single-instance apps while tasks stop and agents come and go, with the real placement. */
import { describe, expect, it } from 'vitest';
import { assertPresent } from '../../../src/base/assert.js';
import { readApp } from '../../../src/services/formats/marathon/read-app.js';
import { isSpecErrors } from '../../../src/services/spec/spec-errors.js';
import { LiveCluster, type Task } from './operator/live-cluster.js';

const SINGLE = { labels: { MARATHON_SINGLE_INSTANCE_APP: 'true' } };
const SPREAD = { constraints: [['hostname', 'GROUP_BY']] };
const MINUTE = 60_000;

/** Agents n1 and n3 are in rack r1, n2 is in r2, and n4, which fits one task, is in r3. Tasks take 8 s to stop. */
class TestCluster extends LiveCluster {
  constructor() {
    super({ stopSeconds: 8, observer: { launching() {}, effect() {}, stepped() {} } });
  }

  put(fields: object): void {
    this.advance(0);
    const before = this.world.core.view.apps.get('/w');
    const spec = readApp({ id: '/w', cmd: 'good', ...fields }, { isPartial: true, existing: before?.spec });
    if (isSpecErrors(spec)) throw new Error(JSON.stringify(spec.details));
    this.world.ask({ type: 'apps', apps: [{ id: '/w', spec, basedOn: before?.version ?? null }], force: true });
    this.advance(2_000);
  }

  kill({ instanceId }: Task): void {
    this.world.ask({ type: 'kill', instances: [instanceId], scale: false, wipe: false, force: false });
    this.advance(2_000);
  }

  get first(): Task {
    return assertPresent(this.tasksOf('/w')[0], 'the app has a task');
  }

  /** The agent of each non-terminal task, sorted. */
  get layout(): string {
    const agents = this.tasksOf('/w').map(({ agent }) => agent);
    return agents.sort().join(' ');
  }
}

describe('spread', () => {
  it.each(['lose', 'drain', 'maintain'] as const)('skips an agent at once after %s', (fault) => {
    const cluster = new TestCluster();
    cluster[fault]('n4');
    cluster.put({ ...SPREAD, instances: 6 });
    expect(cluster.layout).toBe('n1 n1 n2 n2 n3 n3');
  });

  it.each([
    [1, 'n1 n1 n1 n2 n2 n2 n3 n3 n3 n4'],
    [2, 'n1 n1 n1 n2 n2 n2 n3 n3 n3'],
  ])('stays even over the others when an agent is full or too small for %d cpus', (cpus, layout) => {
    const cluster = new TestCluster();
    cluster.put({ ...SPREAD, cpus, instances: layout.split(' ').length });
    cluster.advance(4_000);
    expect(cluster.layout).toBe(layout);
  });

  it('does not wait for a rack whose agents another constraint excludes', () => {
    const cluster = new TestCluster();
    const constraints = [
      ['rack', 'GROUP_BY'],
      ['hostname', 'MAX_PER', '2'],
    ];
    cluster.put({ constraints, cpus: 0.5, instances: 8 });
    expect(cluster.layout).toBe('n1 n1 n2 n2 n3 n3 n4 n4');
  });

  it('over two fields never waits for an agent that suits only one of them', () => {
    const cluster = new TestCluster();
    cluster.put({ constraints: [['rack', 'GROUP_BY'], ...SPREAD.constraints], cpus: 0.1, instances: 12 });
    expect(cluster.layout).toBe('n1 n1 n2 n2 n2 n2 n3 n3 n4 n4 n4 n4');
  });

  it('with a number of groups keeps waiting for the missing group', () => {
    const cluster = new TestCluster();
    cluster.lose('n4');
    cluster.put({ constraints: [['rack', 'GROUP_BY', '3']], instances: 6 });
    cluster.advance(10 * MINUTE);
    expect(cluster.tasksOf('/w')).toHaveLength(4);
  });

  it('with a number of groups replaces an instance within its group before maintenance', () => {
    const cluster = new TestCluster();
    cluster.drain('n3');
    cluster.put({ constraints: [['rack', 'GROUP_BY', '3']], cpus: 0.1, instances: 6 });
    cluster.restore('n3');
    cluster.maintain('n1');
    cluster.advance(20_000);
    expect(cluster.layout).toBe('n2 n2 n3 n3 n4 n4');
  });
});

describe('a stopping task', () => {
  it.each([
    ['no constraints', {}],
    ['hostname UNIQUE', { constraints: [['hostname', 'UNIQUE']] }],
    ['a single instance', SINGLE],
  ])('that was killed exits before its replacement starts, with %s', (_, fields) => {
    const cluster = new TestCluster();
    cluster.put(fields);
    const killed = cluster.first;
    cluster.kill(killed);
    cluster.takeOver();
    cluster.advance(2_000);
    expect(cluster.tasksOf('/w')).toEqual([killed]);
    cluster.advance(6_000);
    expect(cluster.tasksOf('/w')).toHaveLength(1);
    expect(cluster.first).not.toBe(killed);
  });

  it('that failed its health check exits before its replacement starts', () => {
    const cluster = new TestCluster();
    cluster.put({ healthChecks: [{ protocol: 'HTTP', gracePeriodSeconds: 0, maxConsecutiveFailures: 1 }] });
    const sick = cluster.first;
    sick.flapsUntilMs = Number.POSITIVE_INFINITY;
    cluster.advance(8_000);
    expect(cluster.tasksOf('/w')).toEqual([expect.objectContaining({ id: sick.id, isStopping: true })]);
  });

  it('that was scaled away does not delay a scale-up, even after a takeover', () => {
    const cluster = new TestCluster();
    cluster.put({});
    cluster.put({ instances: 0 });
    cluster.takeOver();
    cluster.put({ instances: 1 });
    expect(cluster.tasksOf('/w')).toHaveLength(2);
  });

  it('occupies its rack for UNIQUE, and a declined agent of that rack is used once it exits', () => {
    const cluster = new TestCluster();
    const constraints = [
      ['rack', 'UNIQUE'],
      ['rack', 'IS', 'r1'],
    ];
    cluster.put({ constraints, instances: 2 });
    const { agent } = cluster.first;
    cluster.put({ instances: 0 });
    cluster.put({ instances: 1 });
    expect(cluster.layout).toBe(agent);
    cluster.drain(agent);
    cluster.advance(15_000);
    expect(cluster.layout).toBe(agent === 'n1' ? 'n3' : 'n1');
  });
});

describe('a single-instance app', () => {
  const changes: readonly [string, (cluster: TestCluster) => void][] = [
    ['is not changed', () => {}],
    ['is updated', (cluster) => cluster.put({ env: { BUILD: '2' } })],
    ['is scaled to zero and back', (cluster) => [0, 1].map((instances) => cluster.put({ instances }))],
  ];
  it.each(changes)('that %s waits while its agent is unreachable', (_, change) => {
    const cluster = new TestCluster();
    cluster.put(SINGLE);
    const old = cluster.first;
    cluster.lose(old.agent);
    cluster.advance(MINUTE);
    change(cluster);
    cluster.advance(10 * MINUTE);
    expect(cluster.tasksOf('/w')).toEqual([old]);
    cluster.restore(old.agent);
    cluster.advance(MINUTE);
    expect(cluster.tasksOf('/w')).toHaveLength(1);
    expect(cluster.world.core.view.deployments.size).toBe(0);
  });

  it('waits if the agent becomes unreachable while the old task is being stopped', () => {
    const cluster = new TestCluster();
    cluster.put(SINGLE);
    const old = cluster.first;
    cluster.lose(old.agent);
    cluster.put({ env: { BUILD: '2' } });
    cluster.advance(10 * MINUTE);
    expect(cluster.tasksOf('/w')).toEqual([old]);
    cluster.restore(old.agent);
    cluster.advance(MINUTE);
    expect(cluster.tasksOf('/w')).toEqual([expect.objectContaining({ build: 2 })]);
  });

  it('starts elsewhere when the operator kills the unreachable task', () => {
    const cluster = new TestCluster();
    cluster.put(SINGLE);
    cluster.lose(cluster.first.agent);
    cluster.advance(MINUTE);
    cluster.kill(cluster.first);
    expect(cluster.tasksOf('/w')).toHaveLength(2);
  });

  it('follows an explicit unreachableStrategy', () => {
    const cluster = new TestCluster();
    cluster.put({ ...SINGLE, unreachableStrategy: { inactiveAfterSeconds: 120, expungeAfterSeconds: 600 } });
    cluster.lose(cluster.first.agent);
    cluster.put({ env: { BUILD: '2' } });
    cluster.advance(MINUTE);
    expect(cluster.tasksOf('/w')).toHaveLength(1);
    cluster.advance(2 * MINUTE);
    expect(cluster.tasksOf('/w')).toHaveLength(2);
  });

  it('moves away from maintenance without running twice', () => {
    const cluster = new TestCluster();
    cluster.put(SINGLE);
    const old = cluster.first;
    cluster.maintain(old.agent);
    cluster.advance(2_000);
    expect(cluster.tasksOf('/w')).toEqual([old]);
    cluster.advance(2 * MINUTE);
    expect(cluster.tasksOf('/w')).toHaveLength(1);
    expect(cluster.first.agent).not.toBe(old.agent);
  });

  it('cannot have a canary', () => {
    expect(() => new TestCluster().put({ ...SINGLE, rollout: { canary: 1 } })).toThrow('a canary would be a second');
  });
});

it('uses an agent at once when its maintenance is called off', () => {
  const cluster = new TestCluster();
  cluster.maintain('n2');
  cluster.put({ constraints: [['hostname', 'IS', 'n2']] });
  cluster.restore('n2');
  cluster.advance(2_000);
  expect(cluster.layout).toBe('n2');
});

it.each([
  ['returns', false],
  ['returns during a takeover', true],
])('stops a replaced instance that breaks UNIQUE when it %s', (_, hasTakeover) => {
  const cluster = new TestCluster();
  const unreachableStrategy = { inactiveAfterSeconds: 0, expungeAfterSeconds: 3600 };
  cluster.drain('n3');
  cluster.put({ constraints: [['rack', 'UNIQUE']], instances: 4, unreachableStrategy });
  cluster.restore('n3');
  cluster.lose('n1');
  cluster.advance(MINUTE);
  cluster.restore('n1');
  if (hasTakeover) cluster.takeOver();
  cluster.advance(MINUTE);
  expect(cluster.layout).toBe('n2 n3 n4');
});
