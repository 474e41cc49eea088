import { availableParallelism } from 'node:os';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import type { AgentCore } from '../../../src/daemon/agent/core/agent-core.js';
import type { AgentEffect, AgentEvent, CheckpointChange, Durability } from '../../../src/daemon/agent/core/protocol.js';
import { batchWindowMs, CoreDriver } from '../../../src/daemon/agent/shell/core-driver.js';
import { until } from '../http/fixture.js';

const TICK: AgentEvent = { kind: 'tick' };

/** A fake core that returns the next list of effects from `answers` at each step. */
class ScriptedCore {
  readonly batches: (readonly AgentEvent[])[] = [];
  readonly answers: AgentEffect[][] = [];
  deadlineMs: number | undefined;

  step(events: readonly AgentEvent[]): readonly AgentEffect[] {
    this.batches.push(events);
    return this.answers.shift() ?? [];
  }

  nextDeadlineMs(): number | undefined {
    return this.deadlineMs;
  }
}

/** A fake store whose commits stay pending until the test completes them. */
class HeldStore {
  readonly commits: { readonly changes: number; readonly durability: Durability; done(error?: Error): void }[] = [];

  commit(changes: readonly CheckpointChange[], durability: Durability): Promise<void> {
    return new Promise((resolve, reject) => {
      this.commits.push({
        changes: changes.length,
        durability,
        done: (error) => (error === undefined ? resolve() : reject(error)),
      });
    });
  }
}

function persist(durability: Durability): AgentEffect {
  return { type: 'persist', kind: 'change', change: { kind: 'remove-container', containerId: 'c' }, durability };
}

function later(containerId: string): AgentEffect {
  return { type: 'afterPersist', kind: 'release-launch', containerId };
}

function atOnce(containerId: string): AgentEffect {
  return { type: 'now', kind: 'abort-launch', containerId };
}

function create(countBacklog?: () => number) {
  const core = new ScriptedCore();
  const store = new HeldStore();
  const performed: string[] = [];
  const fatal: unknown[] = [];
  const driver = new CoreDriver({
    core: core as unknown as AgentCore,
    clock: { now: () => ({ monotonicMs: performance.now(), unixMs: 0 }) },
    store,
    countBacklog,
    perform: (effect) => performed.push('containerId' in effect ? effect.containerId : effect.kind),
    onFatal: (error) => fatal.push(error),
  });
  return { core, driver, fatal, performed, store };
}

async function turns(count = 3): Promise<void> {
  for (let i = 0; i < count; i++) await new Promise((resolve) => setImmediate(resolve));
}

describe('the agent core driver', () => {
  test('batches the events of a tick into one step, and the changes of a step into one commit', async () => {
    const { core, driver, store } = create();
    core.answers.push([persist('process'), persist('machine')]);
    driver.post(TICK);
    driver.post(TICK);
    await turns();
    expect(core.batches.map((batch) => batch.length)).toEqual([2]);
    expect(store.commits).toMatchObject([{ changes: 2, durability: 'machine' }]);
  });

  test('performs now effects immediately and afterPersist effects after the commit', async () => {
    const { core, driver, performed, store } = create();
    core.answers.push([later('a'), persist('machine'), atOnce('b'), later('c')]);
    driver.post(TICK);
    await turns();
    expect(performed).toEqual(['b']);
    store.commits[0]?.done();
    await turns();
    expect(performed).toEqual(['b', 'a', 'c']);
  });

  test('never lets a later step overtake an earlier commit', async () => {
    const { core, driver, performed, store } = create();
    core.answers.push([persist('machine'), later('first')], [later('second')], [persist('process'), later('third')]);
    for (let i = 0; i < 3; i++) {
      driver.post(TICK);
      await turns();
    }
    store.commits[1]?.done();
    await turns();
    expect(performed).toEqual([]);
    store.commits[0]?.done();
    await turns();
    expect(performed).toEqual(['first', 'second', 'third']);
  });

  test('resolves postDurably after the commit, and rejects it when stopping', async () => {
    const { core, driver, store } = create();
    core.answers.push([persist('machine')]);
    let durable = false;
    const first = driver.postDurably(TICK).then(() => {
      durable = true;
    });
    await turns();
    expect(durable).toBe(false);
    store.commits[0]?.done();
    await first;
    core.answers.push([persist('machine')]);
    const second = driver.postDurably(TICK);
    await turns();
    const stopping = driver.stop();
    await expect(second).rejects.toMatchObject({ code: 'REFUSED' });
    await expect(driver.postDurably(TICK)).rejects.toMatchObject({ code: 'REFUSED' });
    store.commits[1]?.done();
    await stopping;
  });

  test('reports a fatal error and stops when a checkpoint write fails', async () => {
    const { core, driver, fatal, performed, store } = create();
    core.answers.push([persist('machine'), later('a')], [atOnce('b')]);
    driver.post(TICK);
    await turns();
    store.commits[0]?.done(new Error('disk full'));
    await turns();
    driver.post(TICK);
    await turns();
    expect(fatal).toMatchObject([{ message: 'disk full' }]);
    expect(performed).toEqual([]);
    expect(core.batches).toHaveLength(1);
  });

  test('reports a fatal error when the core throws', async () => {
    const { core, driver, fatal } = create();
    core.step = () => {
      throw new Error('a bug');
    };
    driver.post(TICK);
    await turns();
    expect(fatal).toMatchObject([{ message: 'a bug' }]);
  });

  test("ticks at the core's next deadline", async () => {
    const { core, driver } = create();
    core.deadlineMs = performance.now() + 20;
    driver.post(TICK);
    await until('the deadline', () => core.batches.length >= 2);
    core.deadlineMs = undefined;
    await driver.stop();
  });
});

describe('the batch window', () => {
  const LARGE_BACKLOG = 1_000_000;

  test('grows with the backlog per core, up to a maximum', () => {
    expect(batchWindowMs(4, 2)).toBeLessThan(1);
    expect(batchWindowMs(100, 2)).toBeCloseTo(15);
    expect(batchWindowMs(100, 20)).toBeCloseTo(1.5);
    expect(batchWindowMs(LARGE_BACKLOG, 2)).toBe(30);
  });

  /** Creates a driver that has just handled a burst of events without a backlog. The clock stands still. */
  async function createAfterBurst() {
    vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'performance'] });
    onTestFinished(() => void vi.useRealTimers());
    const load = { backlog: 0 };
    const { core, driver } = create(() => load.backlog);
    for (let i = 0; i < 10 * availableParallelism(); i++) driver.post(TICK);
    await turns();
    core.batches.length = 0;
    const postInSeparateTicks = async (count: number) => {
      for (let i = 0; i < count; i++) {
        driver.post(TICK);
        await turns();
      }
    };
    return { driver, load, postInSeparateTicks, batchSizes: () => core.batches.map(({ length }) => length) };
  }

  test('delays no step for a backlog that has stalled', async () => {
    const { batchSizes, driver, load, postInSeparateTicks } = await createAfterBurst();
    load.backlog = LARGE_BACKLOG;
    vi.advanceTimersByTime(5_000);
    await postInSeparateTicks(3);
    expect(batchSizes()).toEqual([1, 1, 1]);
    await driver.stop();
  });

  test('delays no step without a backlog, and collects the events of several ticks with one', async () => {
    const { batchSizes, driver, load, postInSeparateTicks } = await createAfterBurst();
    await postInSeparateTicks(2);
    expect(batchSizes()).toEqual([1, 1]);
    load.backlog = LARGE_BACKLOG;
    await postInSeparateTicks(4);
    expect(batchSizes()).toEqual([1, 1, 1]);
    vi.runOnlyPendingTimers();
    await turns();
    expect(batchSizes()).toEqual([1, 1, 1, 3]);
    // A window in which nothing arrives causes no step, and the next event does not wait.
    vi.runOnlyPendingTimers();
    await postInSeparateTicks(1);
    expect(batchSizes()).toEqual([1, 1, 1, 3, 1]);
    await driver.stop();
    expect(vi.getTimerCount()).toBe(0);
  });
});
