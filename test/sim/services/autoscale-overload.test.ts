/** Autoscaling of apps whose tasks die young, from an overload or from their own faults, in virtual time. */
import { describe, expect, test } from 'vitest';
import { emptyLoad } from '../../../src/wire/usage.js';
import { LiveCluster, type Task } from './operator/live-cluster.js';
import { OperatorApi } from './operator/operator-api.js';

const ID = '/shop/web';
/** The requests that one task can handle in a second, using one core. */
const CAPACITY = 5;
const HTTP = { http: '/', interval: '5s', timeout: '3s', grace: '2m' };

/** What a task does at an age in seconds, regardless of its requests. */
type Behaviour = (age: number, taskNumber: number) => { cpus: number; fails?: boolean; crashes?: boolean } | undefined;

async function deploy({ health = HTTP as object, isProject = false, stopSeconds = 1 }, behave?: Behaviour) {
  const launching = (task: Task) => {
    task.flapsUntilMs = Number.POSITIVE_INFINITY;
  };
  const cluster = new LiveCluster({ stopSeconds, observer: { launching, effect() {}, stepped() {} } });
  const web = { cmd: 'good', cpus: 1, ports: { http: 0 }, health, instances: { min: 2, max: 20, cpu: '70%' } };
  const document = isProject
    ? {
        kind: 'project',
        name: 'shop',
        role: '*',
        services: { web: { ...web, network: 'host' } },
        release: { stable_for: '5m' },
      }
    : { kind: 'app', name: 'shop/web', ...web };
  const { json, status } = await new OperatorApi(cluster.world, {}).native('apply', { documents: [document] });
  expect(status, JSON.stringify(json)).toBeLessThan(300);
  const { view } = cluster.world.core;
  const backlogs = new Map<Task, number>();
  let pending = emptyLoad();
  const ageOf = ({ runningSinceMs = 0 }: Task) => (cluster.nowMs - runningSinceMs) / 1000;
  const running = () => cluster.tasksOf(ID).filter((task) => task.runningSinceMs !== undefined && !task.isStopping);
  const ready = () => running().filter(({ instanceId }) => view.instancesOf(ID).get(instanceId)?.isReady);

  /** A task that falls three seconds behind stays busy, and never answers a check again. */
  function serve(rate: number): void {
    const backends = ready();
    for (const task of running()) {
      const queued = (backlogs.get(task) ?? 0) + (backends.includes(task) ? rate / backends.length : 0);
      const isBehind = queued > 3 * CAPACITY;
      backlogs.set(task, isBehind ? queued : Math.max(0, queued - CAPACITY));
      const own = behave?.(ageOf(task), [...backlogs.keys()].indexOf(task));
      task.cpus = own?.cpus ?? Math.min(1, queued / CAPACITY);
      task.flapsUntilMs = isBehind || own?.fails ? Number.POSITIVE_INFINITY : 0;
      if (own?.crashes) cluster.crash(task);
    }
  }

  /** A measurement reaches the scheduler one interval later. */
  function report(): void {
    const load = emptyLoad();
    for (const task of running()) {
      load.instances++;
      load.cpus += task.cpus ?? 0;
      if (ageOf(task) < 60) continue;
      load.steady_requested_cpus = ++load.steady_instances;
      load.steady_cpus += task.cpus ?? 0;
    }
    cluster.world.post({ kind: 'usage', usage: new Map([[ID, pending]]) });
    pending = load;
  }

  return (seconds: number, rate: number) => {
    for (let second = 1; second <= seconds; second++) {
      serve(rate);
      if (second % 15 === 0) report();
      cluster.advance(1000);
    }
    return { count: view.apps.get(ID)?.spec.instances ?? 0, ready: ready().length };
  };
}

describe.each([{}, { health: { cmd: 'true' } }, { stopSeconds: 20 }, { isProject: true }])('with %j', (options) => {
  test.each([120, 0])('an app that is overloaded after %i s grows, recovers and shrinks', async (quietSeconds) => {
    const run = await deploy(options);
    run(quietSeconds, 3);
    const { count, ready } = run(240, 30);
    expect(ready).toBeGreaterThan(30 / CAPACITY);
    expect(ready).toBe(count);
    expect(count).toBeLessThan(20);
    expect(run(750, 3)).toEqual({ count: 2, ready: 2 });
  });

  test.each<[string, Behaviour]>([
    ['crashes while busy', (age) => ({ cpus: 4, crashes: age > 30 })],
    ['is busy and never passes its check', () => ({ cpus: 4, fails: true })],
    ['is busy after passing its check', (age) => (age < 50 ? { cpus: 4 } : undefined)],
    ['is busy while starting, and then hangs', (age) => (age < 30 ? { cpus: 4 } : { cpus: 0, fails: true })],
  ])('an app that %s does not grow', async (_, behave) => {
    expect((await deploy(options, behave))(285, 1).count).toBe(2);
  });
});

test('an overloaded app grows although its replacements start slowly', async () => {
  const run = await deploy({}, (age) => (age < 90 ? { cpus: 0.1, fails: true } : undefined));
  expect(run(600, 30).count).toBeGreaterThan(30 / CAPACITY);
});

test.each([
  [true, 3],
  [false, 2],
])('beside a killed instance, a young one counts only if it has failed a check: %s', async (falters, count) => {
  const run = await deploy({}, (age, task) => ({ cpus: 1, fails: age > 20 && (task === 0 || (falters && age < 24)) }));
  expect(run(45, 0).count).toBe(count);
});
