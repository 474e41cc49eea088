/** The sums that an agent reports to the leader. */
import { expect, test } from 'vitest';
import { UsageMeter } from '../../../src/daemon/agent/usage/usage-meter.js';
import { UsageReportSchedule } from '../../../src/daemon/link/usage-schedule.js';
import { formatContainerTaskId, formatInstanceId } from '../../../src/services/records/instance-id.js';
import { formatMemberId, scheduledRunId } from '../../../src/services/records/run-id.js';
import { emptyAmounts, parseKillUsageLabel, parseRunUsageLabels, parseUsageKey } from '../../../src/wire/usage.js';
import { CoreHarness } from './core-harness.js';

const MB = 2 ** 20;
const appTask = (uuid: string) =>
  formatContainerTaskId({ instanceId: formatInstanceId('/shop/web.v2', uuid), incarnation: 1 });
const RUN_TASK = `${formatMemberId(scheduledRunId('lab.sweep', 0), 7)}.1`;

function setUp() {
  const agent = new CoreHarness({});
  const time = { secs: 0 };
  const clock = { now: () => ({ monotonicMs: 1000 * time.secs, unixMs: 1000 * time.secs }) };
  const newMeter = () => {
    const meter = new UsageMeter(clock, agent.core.view);
    meter.update();
    return meter;
  };
  const start = (taskId: string) => {
    const id = agent.start(taskId);
    const resources = Object.entries({ cpus: 2, mem: 100, gpus: 1 }).map(([name, value]) => ({
      name,
      type: 'SCALAR',
      scalar: { value },
    }));
    for (const { tasks } of agent.core.view.frameworks.values())
      Object.assign(tasks.get(taskId) ?? {}, {
        launchedAtMs: 1000 * time.secs,
        info: { ...tasks.get(taskId)?.info, resources },
      });
    return id;
  };
  return { agent, meter: newMeter(), newMeter, start, time };
}

test('a run that ends between two samples is charged once, and its status has its usage', () => {
  const { agent, meter, start, time } = setUp();
  const containerId = start(RUN_TASK);
  time.secs = 1;
  const termination = meter.finish({
    containerId,
    waitStatus: 0,
    cpuTimeMs: 500,
    maxRssKb: 40 * 1024,
    startedAtMs: 0,
    finishedAtMs: 1000,
  });
  meter.record(containerId, { cpuSecs: 9, memBytes: MB });
  agent.terminate(containerId, termination);
  expect(parseRunUsageLabels(agent.drain().at(-1)?.labels)).toEqual({ cpuSeconds: 0.5, peakMemMb: 40 });
  time.secs = 10;
  const [group] = meter.take();
  expect(parseUsageKey(group?.key ?? '').workload).toBe('lab.sweep');
  expect(group).toMatchObject({
    amounts: {
      allocated_cpu_seconds: 2,
      used_cpu_seconds: 0.5,
      allocated_mem_mb_seconds: 100,
      used_mem_mb_seconds: 40,
      gpu_seconds: 1,
    },
    load: { cpus: 0.05, instances: 0 },
  });
  expect(meter.take()).toEqual([]);
});

test.each([
  [true, 0.5],
  [false, undefined],
])('the status of a task that was killed (%s) has the usage between its start and its kill: %s', (isKilled, cpus) => {
  const { agent, meter, start, time } = setUp();
  const containerId = start(appTask('a'));
  for (const [step, cpuSecs] of [0, 8, 10, 10].entries()) {
    time.secs = 4 * step;
    meter.update();
    meter.record(containerId, { cpuSecs });
    if (isKilled && step === 2) agent.kill(appTask('a'));
  }
  agent.terminate(containerId, meter.finish({ containerId, waitStatus: 15 }));
  expect(parseKillUsageLabel(agent.drain().at(-1)?.labels)).toBe(cpus);
});

test('the inactive page cache is reported separately, and is not part of the peak working set', () => {
  const { agent, meter, start } = setUp();
  const containerId = start(RUN_TASK);
  meter.update();
  meter.record(containerId, { cpuSecs: 1, memBytes: 99 * MB, workingSetBytes: 4 * MB });
  expect(meter.take()[0]?.load).toMatchObject({ mem_mb: 99, inactive_file_mb: 95 });
  agent.terminate(containerId, meter.finish({ containerId, waitStatus: 0 }));
  expect(parseRunUsageLabels(agent.drain().at(-1)?.labels)).toMatchObject({ peakMemMb: 99, peakWorkingSetMb: 4 });
});

test('the steady load omits young and unmeasured instances', () => {
  const { meter, start, time } = setUp();
  const old = start(appTask('a'));
  start(appTask('unmeasured'));
  meter.update();
  time.secs = 50;
  const young = start(appTask('b'));
  meter.update();
  const report = (secs: number) => {
    time.secs = secs;
    meter.record(old, { cpuSecs: secs / 2, memBytes: 10 * MB });
    meter.record(young, { cpuSecs: secs - 50, memBytes: 20 * MB });
    time.secs += secs / 10;
    return meter.take()[0];
  };
  expect(parseUsageKey(report(55)?.key ?? '').workload).toBe('/shop/web.v2');
  expect(report(70)?.load).toEqual({
    cpus: 1.5,
    mem_mb: 30,
    instances: 2,
    steady_instances: 1,
    steady_cpus: 0.5,
    steady_requested_cpus: 2,
  });
});

test('a restarted agent does not charge the earlier life of a container again', () => {
  const { newMeter, start, time } = setUp();
  const containerId = start(appTask('a'));
  time.secs = 1000;
  const meter = newMeter();
  meter.record(containerId, { cpuSecs: 900, memBytes: 30 * MB });
  time.secs = 1010;
  meter.record(containerId, { cpuSecs: 905, memBytes: MB });
  expect(meter.take()).toMatchObject([
    {
      amounts: { allocated_cpu_seconds: 20, used_cpu_seconds: 5, used_mem_mb_seconds: 10 },
      load: { steady_cpus: 0.5 },
    },
  ]);
  // The Docker Engine has no final counters.
  expect(meter.finish({ containerId })).toMatchObject({ cpuTimeMs: 905_000, maxRssKb: 30 * 1024 });
});

test('reports go only to a leader that requested them, and an idle agent sends one', () => {
  const schedule = new UsageReportSchedule();
  const busy = () => [{ key: '', amounts: emptyAmounts() }];
  expect(schedule.poll(0, busy)).toBeUndefined();
  schedule.start(10, 0, { next: () => 0.5 });
  expect([4, 6, 14, 15].filter((ms) => schedule.poll(ms, busy))).toEqual([6, 15]);
  expect([25, 35].filter((ms) => schedule.poll(ms, () => []))).toEqual([25]);
  schedule.stop();
  expect(schedule.poll(100, busy)).toBeUndefined();
});
