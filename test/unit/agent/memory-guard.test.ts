import { spawn } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { createLogger } from '../../../src/base/system/logger.js';
import { MemoryGuard } from '../../../src/daemon/agent/usage/memory-guard.js';
import { oomScore } from '../../../src/runtime/cgroups/oom-score.js';
import { totalMemoryLimitMb } from '../../../src/runtime/cgroups/total-memory-limit.js';
import { BACKUP_PLAN_VARIABLE } from '../../../src/wire/backup-task.js';
import { judgeReading } from '../../../src/wire/monitored-limits.js';
import { CoreHarness } from './core-harness.js';

const mem = (value: number) => [{ name: 'mem', type: 'SCALAR' as const, scalar: { value } }];

function setUp(cgroup = '/nonexistent') {
  const agent = new CoreHarness({});
  const { frameworks } = agent.core.view;
  const host = { totalMb: 4000, availableMb: 100 };
  const used = new Map<string, number>();
  const evicted: string[] = [];
  const guard = new MemoryGuard({
    config: { qosController: undefined },
    clock: { now: () => ({ monotonicMs: 0, unixMs: 0 }) },
    logger: createLogger({ name: 'test', level: 'error' }),
    view: { frameworks, agentInfo: { hostname: 'a1', resources: mem(1000) } },
    gauges: {
      readHostMemory: () => host,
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
  return { agent, evicted, guard, host, start, used };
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
