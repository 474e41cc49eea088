import { spawn } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { createLogger } from '../../../src/base/system/logger.js';
import { MemoryGuard } from '../../../src/daemon/agent/usage/memory-guard.js';
import { oomScore } from '../../../src/runtime/cgroups/oom-score.js';
import { totalMemoryLimitMb } from '../../../src/runtime/cgroups/total-memory-limit.js';
import { BACKUP_PLAN_VARIABLE } from '../../../src/wire/backup-task.js';
import { judgeReading } from '../../../src/wire/monitored-limits.js';
import { CoreHarness } from './core-harness.js';

const mem = (value: number) => [{ name: 'mem', type: 'SCALAR' as const, scalar: { value } }];

function setUp(cgroup = '/nonexistent/task') {
  const agent = new CoreHarness({});
  const { frameworks } = agent.core.view;
  const host = { totalMb: 4000, availableMb: 100 };
  const used = new Map<string, number>();
  const evicted: string[] = [];
  const time = { monotonicMs: 0, unixMs: 0 };
  const total = {
    cgroup: dirname(cgroup),
    limitMb: 1000,
    availableMb: 1000,
    hits: 0,
    refaults: 0,
    refaultsPerHit: 1,
    stallPercent: 0,
  };
  const guard = new MemoryGuard({
    config: { qosController: undefined },
    clock: { now: () => time },
    logger: createLogger({ name: 'test', level: 'error' }),
    view: { frameworks, agentInfo: { hostname: 'a1', resources: mem(1000) } },
    gauges: {
      readHostMemory: () => host,
      readTotalLimit: () => ({ ...total }),
      readStallPercent: () => total.stallPercent,
      readHeldMemory: (_pid, id) => ({ cgroup, memMb: used.get(id) ?? 0 }),
    },
    containerizer: { destroy: async (id) => void evicted.push(id) },
  });
  const start = (taskId: string, usedMb: number, reservedMb: number, more = {}) => {
    const id = agent.start(taskId);
    const fields = { resources: mem(reservedMb), limits: { mem: { value: Infinity } }, ...more };
    for (const { tasks } of frameworks.values())
      Object.assign(tasks.get(taskId) ?? {}, { info: { ...tasks.get(taskId)?.info, ...fields } });
    used.set(id, usedMb);
    return id;
  };
  /** Checks once a second, while the tasks reach their combined limit `hits` times a second. */
  const run = (seconds: number, hits = 1) => {
    for (let second = 0; second < seconds; second++) {
      time.monotonicMs += 1000;
      total.hits += hits;
      total.refaults += hits * total.refaultsPerHit;
      guard.check();
    }
  };
  return { agent, evicted, guard, host, run, start, total, used };
}

test('a shortage evicts backups and then the largest excess, one at a time, and no task within its reservation', () => {
  const { agent, evicted, guard, host, start } = setUp();
  start('db', 900, 900);
  const [large, small] = [start('large', 500, 400), start('small', 300, 100)];
  const backup = start('backup', 50, 100, {
    command: { environment: { variables: [{ name: BACKUP_PLAN_VARIABLE }] } },
  });
  guard.check();
  expect(evicted).toEqual([]);
  host.availableMb = 99;
  for (const containerId of [backup, small, large]) {
    guard.check();
    guard.check();
    expect(evicted.splice(0)).toEqual([containerId]);
    const termination = guard.explain({ containerId, waitStatus: 9 });
    expect(termination.failureCause).toBe('host-memory');
    agent.terminate(containerId, termination);
  }
  guard.check();
  expect(evicted).toEqual([]);
});

const THRASHING = { availableMb: 49, stallPercent: 40 };

test('thrashing at the limit of all tasks evicts the largest excess, and the next one only after a new window', () => {
  const { agent, evicted, guard, run, start, total } = setUp();
  start('db', 500, 500);
  const [small, leak] = [start('small', 101, 100), start('leak', 350, 64)];
  Object.assign(total, THRASHING);
  run(10);
  expect(evicted).toEqual([]);
  run(1);
  expect(evicted).toEqual([leak]);
  const termination = guard.explain({ containerId: leak, waitStatus: 9 });
  expect(termination).toMatchObject({
    failureCause: 'host-memory',
    cause:
      "the agent's tasks stalled at their combined memory limit of 1000 MB; the container used 350 MB and had reserved 64 MB",
  });
  agent.terminate(leak, termination);
  run(9);
  expect(evicted).toEqual([leak]);
  run(60);
  expect(evicted).toEqual([leak, small]);
});

test.each([
  ['the tasks stall less', { stallPercent: 39 }, 1],
  ['page cache or swap space is left', { availableMb: 50 }, 1],
  ['the task stalls only at its own limit', {}, 0],
  ['the tasks read only new data', { refaultsPerHit: 0 }, 1],
  ['the task is outside that limit, as in Docker Engine', { cgroup: '/nonexist' }, 1],
])('nothing is evicted at the limit of all tasks if %s', (_, difference, hits) => {
  const { evicted, run, start, total } = setUp();
  start('leak', 350, 64);
  Object.assign(total, THRASHING, difference);
  run(60, hits);
  expect(evicted).toEqual([]);
});

test('a second with enough memory restarts the window for thrashing', () => {
  const { evicted, run, start, total } = setUp();
  start('leak', 350, 64);
  for (const [seconds, availableMb] of [
    [9, 49],
    [1, 50],
    [9, 49],
  ] as const) {
    Object.assign(total, THRASHING, { availableMb });
    run(seconds);
  }
  expect(evicted).toEqual([]);
});

test('the warning names the task furthest above its reservation, and ends when it reserves what it uses', () => {
  const { agent, guard, start } = setUp();
  start('db', 600, 600);
  const worker = start('worker', 400, 100);
  guard.check();
  const judged = guard.readLevel().map((one) => [judgeReading(one, 0, false), one.largest?.subject.id]);
  expect(judged).toEqual([['WARNING', 'worker']]);
  agent.terminate(worker, { waitStatus: 0 });
  start('resized', 400, 400);
  guard.check();
  expect(guard.readLevel()).toEqual([]);
});

test('a task loses its OOM score when its reservation is resized to its limit', async () => {
  const [cgroup, child] = [mkdtempSync(join(tmpdir(), 'mesoctl-guard-')), spawn('cat')];
  onTestFinished(() => void child.kill());
  onTestFinished(() => rmSync(cgroup, { recursive: true }));
  writeFileSync(join(cgroup, 'cgroup.procs'), `${child.pid}\n`);
  const { guard, start } = setUp(cgroup);
  const resources = mem(100);
  start('db', 300, 100, { resources, limits: { mem: { value: 400 } } });
  const checkScore = () => {
    guard.check();
    return Number(readFileSync(`/proc/${child.pid}/oom_score_adj`, 'utf8'));
  };
  await expect.poll(checkScore, { timeout: 30_000 }).toBeGreaterThanOrEqual(750);
  resources.push(...mem(300));
  await expect.poll(checkScore, { timeout: 30_000 }).toBe(0);
});

test.each([10, 260, 500, 900])(
  'a process that fills its %i of 1000 MB outlasts the smallest one of a task in excess',
  (mb) => {
    const task = { isBurstable: true, isExpendable: false, isTeam: false };
    const badness = mb + oomScore({ ...task, reservedMb: mb }, false, 1000);
    expect(badness).toBeLessThanOrEqual(oomScore({ ...task, reservedMb: 1000 - mb }, true, 1000));
  },
);

test.each([
  [1000, 500, 600],
  [4096, 3072, 3584],
  [4096, 3700, 3700],
  [4096, 9000, 3840],
  [65_536, 64_512, 64_768],
])('a host of %i MB that offers %i limits all tasks to %i', (hostMb, offeredMb, limitMb) => {
  expect(totalMemoryLimitMb(offeredMb, hostMb)).toBe(limitMb);
});
