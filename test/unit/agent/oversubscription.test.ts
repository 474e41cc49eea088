/** Tests resource estimators and QoS controllers on a simulated host. */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, describe, expect, test, vi } from 'vitest';
import { createLogger } from '../../../src/base/system/logger.js';
import type { AgentView } from '../../../src/daemon/agent/core/model/view.js';
import type { AgentEvent } from '../../../src/daemon/agent/core/protocol.js';
import {
  createLoadAverageQosController,
  createPressureQosController,
} from '../../../src/daemon/agent/oversubscription/controllers.js';
import { openResourceUsageReader } from '../../../src/daemon/agent/oversubscription/create-oversubscription.js';
import {
  createFixedEstimator,
  createIdleResourceEstimator,
} from '../../../src/daemon/agent/oversubscription/estimators.js';
import {
  type ContainerReading,
  type MachineReading,
  parseContainerCgroup,
  ResourceUsageReader,
} from '../../../src/daemon/agent/oversubscription/gauges.js';
import { IDLE_WINDOW_SAMPLES } from '../../../src/daemon/agent/oversubscription/idle-resources.js';
import { Oversubscription } from '../../../src/daemon/agent/oversubscription/oversubscription.js';
import { Resources } from '../../../src/offers/resources/resources.js';
import { CoreHarness } from './core-harness.js';

const scalar = (name: string, value: number, more = {}) => ({
  name,
  type: 'SCALAR' as const,
  scalar: { value },
  ...more,
});

/** A simulated host with 8 cpus and 8000 MB whose usage the test sets. Each sample advances the clock by one second. */
class SimulatedHost {
  readonly agent = new CoreHarness({ resources: [scalar('cpus', 8), scalar('mem', 8000)] });
  readonly #containers = new Map<number, { cpus: number; waited: number; memMb: number; read: ContainerReading }>();
  #pid = 0;
  #nowMs = 0;
  #machine = { busySecs: 0, memWaitSecs: 0 };
  otherCpus = 0;
  freeMemMb = 8000;
  memWaited = 0;
  load = 0;

  readonly clock = { now: () => ({ monotonicMs: this.#nowMs, unixMs: this.#nowMs }) };
  readonly gauges = {
    readMachine: (): Promise<MachineReading> => {
      this.#nowMs += 1000;
      const cpus = [...this.#containers.values()].reduce((sum, one) => sum + one.cpus, this.otherCpus);
      this.#machine = {
        busySecs: this.#machine.busySecs + cpus,
        memWaitSecs: this.#machine.memWaitSecs + this.memWaited,
      };
      const { freeMemMb, load } = this;
      return Promise.resolve({ ...this.#machine, memMb: 8000, freeMemMb, load5Min: load, load15Min: load });
    },
    readContainer: (pid: number): ContainerReading | undefined => {
      const one = this.#containers.get(pid);
      if (one === undefined) return undefined;
      const { cpuSecs, waitSecs } = one.read;
      one.read = { cpuSecs: cpuSecs + one.cpus, waitSecs: waitSecs + one.waited, memMb: one.memMb };
      return one.read;
    },
  };

  get view(): AgentView {
    return this.agent.core.view;
  }

  /** Starts a task with the given cpus and memory. `does` is its simulated usage. */
  run(
    id: string,
    [cpus, memMb]: readonly [number, number],
    does: { readonly cpus?: number; readonly waited?: number; readonly memMb?: number; readonly lent?: boolean } = {},
  ): void {
    const more = does.lent === true ? { revocable: {} } : {};
    const containerId = this.agent.start(id, { resources: [scalar('cpus', cpus, more), scalar('mem', memMb, more)] });
    this.#pid += 1;
    const read = { cpuSecs: 0, waitSecs: 0 };
    this.#containers.set(this.#pid, { cpus: 0, waited: 0, memMb: 0, ...does, read });
    for (const framework of this.view.frameworks.values())
      for (const { container } of framework.tasks.values())
        if (container.id === containerId) Object.assign(container, { pid: this.#pid });
  }
}

async function times<T>(count: number, look: () => Promise<T>): Promise<T | undefined> {
  let last: T | undefined;
  for (let i = 0; i < count; i++) last = await look();
  return last;
}

describe('the resource estimator', () => {
  test('"fixed" offers the configured resources', async () => {
    expect((await createFixedEstimator('cpus:4;mem:512')(new SimulatedHost().view)).toString()).toBe(
      'cpus{REV}:4; mem{REV}:512',
    );
  });

  test('"pressure" offers what was idle throughout the window, minus 10% of capacity', async () => {
    const paper = new SimulatedHost();
    paper.run('t1', [6, 6000], { cpus: 1, memMb: 1000 });
    paper.freeMemMb = 7000;
    const look = createIdleResourceEstimator(paper, undefined);
    expect(await times(IDLE_WINDOW_SAMPLES, () => look(paper.view))).toEqual(Resources.empty);
    const lent = await look(paper.view);
    // 6 - 1 - 0.8 cpus and 6000 - 1000 - 800 MB, rounded down to the step size.
    expect([lent.revocable().scalar('cpus'), lent.revocable().scalar('mem')]).toEqual([4, 4160]);
    paper.otherCpus = 3;
    expect((await look(paper.view)).scalar('cpus')).toBe(1);
    paper.otherCpus = 0;
    expect((await look(paper.view)).scalar('cpus')).toBe(1);
  });

  test('"pressure" ignores the usage of revocable tasks', async () => {
    const paper = new SimulatedHost();
    paper.run('t1', [6, 6000], { cpus: 1 });
    paper.run('t2', [4, 1000], { cpus: 4, memMb: 1000, lent: true });
    paper.freeMemMb = 6000;
    const look = createIdleResourceEstimator(paper, 'cpus:100;mem:2000');
    // The first sample has no baseline, and the second has none for t2.
    const lent = await times(IDLE_WINDOW_SAMPLES + 2, () => look(paper.view));
    expect(lent?.toString()).toBe('cpus{REV}:4; mem{REV}:2000');
  });

  test('"pressure" offers nothing for a full window after memory pressure', async () => {
    const paper = new SimulatedHost();
    paper.run('t1', [6, 6000]);
    const look = createIdleResourceEstimator(paper, undefined);
    expect((await times(IDLE_WINDOW_SAMPLES + 1, () => look(paper.view)))?.isEmpty).toBe(false);
    Object.assign(paper, { freeMemMb: 1000, memWaited: 0.3 });
    expect((await look(paper.view)).isEmpty).toBe(true);
    Object.assign(paper, { freeMemMb: 8000, memWaited: 0 });
    expect((await times(IDLE_WINDOW_SAMPLES - 1, () => look(paper.view)))?.isEmpty).toBe(true);
    expect((await look(paper.view)).isEmpty).toBe(false);
  });
});

describe('the QoS controller', () => {
  const names = (correction: { victims: readonly { executorId: string }[] } | undefined) =>
    correction?.victims.map(({ executorId }) => executorId);

  test('"load" preempts all revocable tasks above its threshold', async () => {
    const paper = new SimulatedHost();
    const look = createLoadAverageQosController(paper, { load15Min: 4 });
    Object.assign(paper, { load: 9 });
    paper.run('t1', [1, 100]);
    expect(await look(paper.view)).toBeUndefined();
    paper.run('t2', [1, 100], { lent: true });
    paper.run('t3', [1, 100], { lent: true });
    const correction = await look(paper.view);
    expect(names(correction)).toEqual(['t2', 't3']);
    expect(correction?.why).toBe('the 15-minute load average is 9, above the threshold of 4');
    Object.assign(paper, { load: 4 });
    expect(await look(paper.view)).toBeUndefined();
  });

  test('"pressure" preempts the revocable task that uses the most memory before memory runs out', async () => {
    const paper = new SimulatedHost();
    paper.run('t1', [1, 7000], { memMb: 6000 });
    paper.run('t2', [1, 500], { memMb: 400, lent: true });
    paper.run('t3', [1, 900], { memMb: 900, lent: true });
    const look = createPressureQosController(paper);
    paper.freeMemMb = 700;
    expect(await times(3, () => look(paper.view))).toBeUndefined();
    paper.freeMemMb = 300;
    const correction = await look(paper.view);
    expect(names(correction)).toEqual(['t3']);
    expect(correction?.why).toBe('only 300 of 8000 MB of memory were free');
    Object.assign(paper, { freeMemMb: 700, memWaited: 0.5 });
    expect((await look(paper.view))?.why).toBe(
      'only 700 of 8000 MB of memory were free, and tasks were stalled on memory 50% of the time',
    );
  });

  test('"pressure" preempts when a regular task is starved of CPU for several samples', async () => {
    const paper = new SimulatedHost();
    paper.run('t1', [4, 100], { cpus: 2, waited: 0.6 });
    paper.run('t2', [4, 100], { cpus: 6, lent: true });
    const look = createPressureQosController(paper);
    expect(await times(4, () => look(paper.view))).toBeUndefined();
    const correction = await look(paper.view);
    expect(names(correction)).toEqual(['t2']);
    expect(correction?.why).toBe('a task received only 2.0 of 4 cpus and waited for CPU 60% of the time');
  });

  test.each([
    ['gets its full allocation', { cpus: 4, waited: 0.9 }, { cpus: 4 }],
    ['does not wait', { cpus: 2, waited: 0 }, { cpus: 6 }],
    ['would gain nothing', { cpus: 2, waited: 0.9 }, { cpus: 0.01 }],
  ])('"pressure" does not preempt if the regular task %s', async (_, nonRevocable, lent) => {
    const paper = new SimulatedHost();
    paper.otherCpus = 8;
    paper.run('t1', [4, 100], nonRevocable);
    paper.run('t2', [4, 100], { ...lent, lent: true });
    const look = createPressureQosController(paper);
    expect(await times(9, () => look(paper.view))).toBeUndefined();
  });
});

describe('the estimator and controller together', () => {
  afterEach(() => vi.useRealTimers());

  test('offer no revocable resources for a full window after a preemption', async () => {
    vi.useFakeTimers();
    const paper = new SimulatedHost();
    paper.run('t1', [1, 100], { lent: true });
    const events: AgentEvent[] = [];
    const both = new Oversubscription({
      estimator: createFixedEstimator('cpus:4'),
      controller: createLoadAverageQosController(paper, { load5Min: 4 }),
      estimateIntervalMs: 15_000,
      controlIntervalMs: 0,
      view: paper.view,
      logger: createLogger({ name: 'test', level: 'silent' }),
      post: (event) => events.push(event),
    });
    both.start();
    await vi.advanceTimersByTimeAsync(14_000);
    expect(events.map(({ kind }) => kind)).toEqual(['revocable-resources']);
    paper.load = 5;
    await vi.advanceTimersByTimeAsync(2_000);
    paper.load = 0;
    expect(events.map(({ kind }) => kind)).toEqual([
      'revocable-resources',
      'revocable-resources',
      'revocable-resources',
      'preempt',
    ]);
    await vi.advanceTimersByTimeAsync(15_000 * IDLE_WINDOW_SAMPLES);
    const lent = () =>
      events.flatMap((event) => (event.kind === 'revocable-resources' ? [event.resources.length] : []));
    expect(
      lent()
        .slice(2)
        .every((count) => count === 0),
    ).toBe(true);
    await vi.advanceTimersByTimeAsync(15_000);
    expect(lent().at(-1)).toBe(1);
    both.close();
    const before = events.length;
    await vi.advanceTimersByTimeAsync(60_000);
    expect(events).toHaveLength(before);
  });
});

describe('the gauges', () => {
  const directory = mkdtempSync(join(tmpdir(), 'mesoctl-gauges-'));
  const write = (path: string, text: string) => {
    mkdirSync(join(directory, path, '..'), { recursive: true });
    writeFileSync(join(directory, path), text);
  };
  afterEach(() => rmSync(directory, { recursive: true, force: true }));

  test("parse the kernel's /proc and cgroup counters", async () => {
    write('stat', 'cpu  100 10 50 9000 800 20 10 10 5 5\ncpu0 1 1 1 1\n');
    write('meminfo', 'MemTotal:  1024000 kB\nMemAvailable: 512000 kB\n');
    write('loadavg', '1.00 2.50 3.25 1/200 4242\n');
    write('pressure/memory', 'some avg10=0.00 avg60=0.00 avg300=0.00 total=2500000\nfull avg10=0.00 total=1\n');
    write('7/cgroup', '1:cpu:/x\n0::/mesos/c1/init.scope\n');
    write('cg/mesos/c1/cpu.stat', 'usage_usec 3000000\nthrottled_usec 500000\n');
    write('cg/mesos/c1/cpu.pressure', 'some avg10=9.00 avg60=0.00 avg300=0.00 total=2000000\n');
    write('cg/mesos/c1/memory.stat', `anon ${8 * 1024 * 1024}\nfile 999999999\nshmem ${1024 * 1024}\n`);
    const gauges = new ResourceUsageReader({ proc: directory, cgroupMount: join(directory, 'cg') });
    expect(await gauges.readMachine()).toEqual({
      busySecs: 2,
      memMb: 1000,
      freeMemMb: 500,
      memWaitSecs: 2.5,
      load5Min: 2.5,
      load15Min: 3.25,
    });
    expect(gauges.readContainer(7, 'c1', true)).toEqual({ cpuSecs: 3, waitSecs: 1.5, memMb: 9 });
    expect(gauges.readContainer(7, 'c1', false)).toEqual({ cpuSecs: 3, waitSecs: 1.5, memMb: undefined });
    expect(gauges.readContainer(8, 'c1', true)).toBeUndefined();
  });

  test.each([
    ['a disk', ['/dev/sda2'], 950],
    ['zram', ['/dev/zram0'], 50],
    ['a disk and zram', ['/dev/zram0', '/dev/sda2', '/dev/zram1'], 950],
  ])('count only free swap on a disk as available memory, with swap on %s', (_, devices, availableMb) => {
    const rows = devices.map((device) => `${device.padEnd(40)}partition\t1024000\t\t102400\t\t100\n`);
    write('swaps', `Filename\t\t\t\tType\t\tSize\t\tUsed\t\tPriority\n${rows.join('')}`);
    write('meminfo', `MemTotal: 1024000 kB\nMemAvailable: 51200 kB\nSwapFree: ${devices.length * 921_600} kB\n`);
    const gauges = new ResourceUsageReader({ proc: directory, cgroupMount: undefined });
    expect(gauges.readHostMemory()).toEqual({ totalMb: 1000, availableMb });
  });

  test('read the limit of all tasks, with page cache and any swap space as available', () => {
    const cgroup = join(directory, 'cg/all');
    const gauges = new ResourceUsageReader({ proc: directory, cgroupMount: join(directory, 'cg'), cgroupsRoot: 'all' });
    write('cg/all/memory.max', 'max\n');
    expect([gauges.readTotalLimit(), gauges.readStallPercent(cgroup)]).toEqual([undefined, 0]);
    write('meminfo', 'SwapFree: 2048 kB\n');
    write('cg/all/memory.max', `${100 * 2 ** 20}\n`);
    write('cg/all/memory.current', `${99 * 2 ** 20}\n`);
    write('cg/all/memory.stat', `active_file ${4 * 2 ** 20}\nworkingset_refault_anon 1\nworkingset_refault_file 2\n`);
    write('cg/all/memory.events.local', 'low 0\nmax 12\noom 0\n');
    write('cg/all/memory.pressure', 'some avg10=72.50 avg60=9.00 avg300=1.00 total=1\nfull avg10=3.00 total=1\n');
    expect(gauges.readTotalLimit()).toEqual({ cgroup, limitMb: 100, availableMb: 7, hits: 12, refaults: 3 });
    expect(gauges.readStallPercent(cgroup)).toBe(72.5);
    write('cg/all/io.pressure', 'some avg10=90.00 avg60=9.00 avg300=1.00 total=1\n');
    expect(gauges.readStallPercent(cgroup)).toBe(90);
  });

  test('find the cgroup of a container', () => {
    expect(parseContainerCgroup('0::/docker/abc\n', 'c1')).toBe('/docker/abc');
    expect(parseContainerCgroup('1:cpu:/x\n', 'c1')).toBeUndefined();
  });

  test('fail to open for the pressure estimator if the kernel has no pressure information', async () => {
    await expect(openResourceUsageReader({ resourceEstimator: 'pressure' }, directory)).rejects.toMatchObject({
      code: 'ISOLATION_MISSING',
    });
    await expect(openResourceUsageReader({ resourceEstimator: 'fixed' }, directory)).resolves.toBeInstanceOf(
      ResourceUsageReader,
    );
  });
});
