import { setImmediate as turn } from 'node:timers/promises';
import { describe, expect, test } from 'vitest';
import { MesoError } from '../../../src/base/error.js';
import { systemClock } from '../../../src/base/system/clock.js';
import { STEP_YIELD_POLICY } from '../../../src/base/system/core-loop.js';
import { scheduleFlush } from '../../../src/base/system/flush-scheduler.js';
import type { MasterCore } from '../../../src/daemon/master/core/master-core.js';
import type { MasterView } from '../../../src/daemon/master/core/model/view.js';
import type { MasterEffect, MasterEvent } from '../../../src/daemon/master/core/protocol.js';
import type { Registry } from '../../../src/daemon/master/registry/registry.js';
import {
  EARLY_STEP_TIME_PER_TICK_MS,
  EventLoop,
  MAX_STEP_EVENTS,
  type ShellEffect,
  STEP_TIME_PER_TICK_MS,
} from '../../../src/daemon/master/term/event-loop.js';
import { MemoryRegistry, MemoryRegistryStore } from '../../harness/memory-registry.js';

type Proposes = Pick<Registry, 'propose'>;

import { until } from '../http/fixture.js';

const TICK: MasterEvent = { kind: 'tick' };
const closed = (connectionId: number): MasterEvent => ({ kind: 'operator-closed', connectionId });
const log = (message: string): MasterEffect => ({ type: 'now', kind: 'log', level: 'info', message, fields: {} });

/** A fake core that records each batch of events and returns scripted effects. */
class ScriptedCore implements MasterCore {
  readonly batches: MasterEvent[][] = [];
  readonly view = {} as MasterView;
  deadlineMs: number | undefined;

  constructor(private readonly answer: (events: readonly MasterEvent[]) => readonly MasterEffect[]) {}

  step(events: readonly MasterEvent[]): readonly MasterEffect[] {
    this.batches.push([...events]);
    return this.answer(events);
  }

  nextDeadlineMs(): number | undefined {
    return this.deadlineMs;
  }
}

function run(core: ScriptedCore, registry: Proposes = new MemoryRegistry(new MemoryRegistryStore())) {
  const performed: ShellEffect[] = [];
  const failures: unknown[] = [];
  const loop = new EventLoop({
    core,
    clock: systemClock,
    registry,
    perform: (effect) => performed.push(effect),
    onFatal: (error) => failures.push(error),
  });
  return { loop, performed, failures };
}

/** Creates a loop with a fake clock, which advances by `stepMs` per step and through `pass`. */
function runTimed(stepMs: number, isAccepting?: () => boolean, allowsLongTicks?: () => boolean) {
  let nowMs = 1_000;
  const pass = (ms: number) => {
    nowMs += ms;
    return [];
  };
  const core = new ScriptedCore(() => pass(stepMs));
  const loop = new EventLoop({
    core,
    clock: { now: () => ({ monotonicMs: nowMs, unixMs: nowMs }) },
    registry: new MemoryRegistry(new MemoryRegistryStore()),
    isAccepting,
    allowsLongTicks,
    perform: () => undefined,
    onFatal: () => undefined,
  });
  return { core, loop, pass };
}

describe('event loop', () => {
  test('events posted in one tick form one step, in order', async () => {
    const core = new ScriptedCore(() => []);
    const { loop } = run(core);
    for (let i = 0; i < 5; i++) loop.post(closed(i));
    queueMicrotask(() => loop.post(closed(5)));
    await until('a step', () => core.batches.length > 0);
    expect(core.batches).toEqual([[0, 1, 2, 3, 4, 5].map(closed)]);
    loop.stop();
  });

  test.each([
    { stepMs: 2, givenMs: 2 * STEP_YIELD_POLICY.times },
    { stepMs: 500, givenMs: STEP_YIELD_POLICY.maxMs },
  ])('connections that are being accepted get $givenMs ms after a step of $stepMs', async ({ givenMs, stepMs }) => {
    let isAccepting = true;
    const { core, loop, pass } = runTimed(stepMs, () => isAccepting);
    const stepsAfter = async (ms: number) => {
      pass(ms);
      for (let i = 0; i < 5; i++) await turn();
      return core.batches.length;
    };
    for (let i = 0; i < 4 * MAX_STEP_EVENTS; i++) loop.post(closed(i));
    expect([await stepsAfter(0), await stepsAfter(givenMs - 1), await stepsAfter(1)]).toEqual([1, 1, 2]);
    isAccepting = false;
    expect(await stepsAfter(0)).toBe(4);
    loop.stop();
  });

  test.each([
    { stepMs: STEP_TIME_PER_TICK_MS, steps: 1 },
    { stepMs: STEP_TIME_PER_TICK_MS - 1, steps: 2 },
    { stepMs: 1, steps: 3 },
  ])('a burst runs in ordered batches, and yields after $steps steps of $stepMs ms', async ({ stepMs, steps }) => {
    const { core, loop } = runTimed(stepMs);
    const count = 2 * MAX_STEP_EVENTS + 1;
    for (let i = 0; i < count; i++) loop.post(closed(i));
    expect(loop.queueLength).toBe(count);
    let servedAfter = 0;
    setImmediate(() => {
      servedAfter = core.batches.length;
      loop.post(closed(count));
    });
    await until('all events are processed', () => loop.queueLength === 0);
    expect(core.batches.map(({ length }) => length)).toEqual([MAX_STEP_EVENTS, MAX_STEP_EVENTS, 1, 1]);
    expect(core.batches.flat()).toEqual(Array.from({ length: count + 1 }, (_, i) => closed(i)));
    expect(servedAfter).toBe(steps);
    loop.stop();
  });

  test('the rest of a burst is discarded after stop', async () => {
    const core: ScriptedCore = new ScriptedCore(() => {
      loop.stop();
      return [];
    });
    const { loop } = run(core);
    for (let i = 0; i <= MAX_STEP_EVENTS; i++) loop.post(closed(i));
    await until('a step', () => core.batches.length > 0);
    await new Promise((resolve) => setImmediate(() => setImmediate(resolve)));
    expect(core.batches).toHaveLength(1);
    expect(loop.queueLength).toBe(0);
  });

  test('an event posted while effects are performed waits for the next step', async () => {
    const core = new ScriptedCore((events) => (events[0]?.kind === 'tick' ? [log('a'), log('b')] : []));
    const performed: string[] = [];
    const loop: EventLoop = new EventLoop({
      core,
      clock: systemClock,
      registry: new MemoryRegistry(new MemoryRegistryStore()),
      perform(effect) {
        performed.push(effect.kind);
        loop.post(closed(performed.length));
      },
      onFatal: () => undefined,
    });
    loop.post(TICK);
    await until('two steps', () => core.batches.length === 2);
    expect(performed).toEqual(['log', 'log']);
    expect(core.batches[1]).toEqual([closed(1), closed(2)]);
    loop.stop();
  });

  test('the proposals of a step share one transaction and get separate results', async () => {
    const proposals: number[] = [];
    const store = new MemoryRegistryStore();
    const memory = new MemoryRegistry(store);
    const registry: Proposes = {
      propose(operations) {
        proposals.push(operations.length);
        return memory.propose(operations);
      },
    };
    const admit = (id: string) => ({ admit_agent: { agent_info: { hostname: 'h', id: { value: id } } } });
    const propose = (changeId: number, ids: readonly string[]): MasterEffect => ({
      type: 'persist',
      kind: 'propose',
      changeId,
      operations: ids.map(admit),
    });
    const core = new ScriptedCore((events) =>
      events[0]?.kind === 'tick' ? [propose(1, ['a']), log('between'), propose(2, ['a', 'b'])] : [],
    );
    const { loop, performed } = run(core, registry);
    loop.post(TICK);
    await until('all responses arrive', () => core.batches.length === 2);
    expect(proposals).toEqual([3]);
    expect(performed).toHaveLength(1);
    expect(core.batches[1]).toEqual([
      { kind: 'registry-applied', changeId: 1, results: [{ ok: true }] },
      {
        kind: 'registry-applied',
        changeId: 2,
        results: [{ ok: false, message: 'Agent a is already admitted' }, { ok: true }],
      },
    ]);
    loop.stop();
  });

  test('a continue effect schedules another step', async () => {
    let left = 3;
    const core = new ScriptedCore(() => (--left > 0 ? [{ type: 'now', kind: 'continue' }] : []));
    const { loop } = run(core);
    loop.post(TICK);
    await until('three steps', () => core.batches.length === 3);
    loop.stop();
  });

  test('the timer follows the next deadline', async () => {
    const core = new ScriptedCore(() => {
      // One deadline only: the second step finds none.
      core.deadlineMs = core.batches.length === 1 ? performance.now() + 30 : undefined;
      return [];
    });
    const { loop } = run(core);
    const startMs = performance.now();
    loop.post(closed(1));
    await until('the timer', () => core.batches.length === 2);
    expect(performance.now() - startMs).toBeGreaterThanOrEqual(29);
    expect(core.batches[1]).toEqual([TICK]);
    loop.stop();
  });

  test.each([
    [
      'a core that throws',
      () =>
        new ScriptedCore(() => {
          throw new Error('bug');
        }),
      'bug',
    ],
    [
      'abdication',
      () => new ScriptedCore(() => [{ type: 'now', kind: 'abdicate', message: 'too many lost' }, log('never')]),
      'too many lost',
    ],
  ] as const)('%s is fatal, once, and nothing happens after it', async (_what, makeCore, message) => {
    const core = makeCore();
    core.deadlineMs = performance.now() + 20;
    const { loop, performed, failures } = run(core);
    loop.post(TICK);
    await until('the failure', () => failures.length > 0);
    loop.post(TICK);
    const startMs = performance.now();
    await until('some time', () => performance.now() - startMs > 50);
    expect(failures).toHaveLength(1);
    expect(String(failures[0])).toContain(message);
    expect(core.batches).toHaveLength(1);
    expect(performed).toEqual([]);
  });

  const proposing = () => new ScriptedCore(() => [{ type: 'persist', kind: 'propose', changeId: 1, operations: [] }]);

  test('a registry that fails is fatal', async () => {
    const broken: Proposes = { propose: () => Promise.reject(new MesoError('DISK', 'no room')) };
    const { loop, failures } = run(proposing(), broken);
    loop.post(TICK);
    await until('the failure', () => failures.length === 1);
    expect(failures[0]).toMatchObject({ code: 'DISK' });
  });

  test.each(['NOT_LEADER', 'OUTCOME_UNKNOWN'] as const)('%s stops the loop without a fatal error', async (code) => {
    let refused = false;
    const deposed: Proposes = {
      propose: () => {
        refused = true;
        return Promise.reject(new MesoError(code, 'another master leads'));
      },
    };
    const core = proposing();
    const { loop, failures } = run(core, deposed);
    loop.post(TICK);
    await until('the rejection arrives', () => refused);
    await new Promise((resolve) => setImmediate(resolve));
    const steps = core.batches.length;
    loop.post(TICK);
    await new Promise((resolve) => setImmediate(resolve));
    await new Promise((resolve) => setImmediate(resolve));
    expect(core.batches).toHaveLength(steps);
    expect(failures).toEqual([]);
  });
});

describe('early steps', () => {
  const always = () => true;
  const never = () => false;

  /** Posts events as one socket read would, and returns before the tick's regular step. */
  async function read(loop: EventLoop, count: number, from = 0): Promise<void> {
    for (let i = from; i < from + count; i++) loop.post(closed(i));
    await new Promise((resolve) => process.nextTick(resolve));
  }

  test('a full batch runs before the next socket is read, and the rest at the end of the tick', async () => {
    const { core, loop } = runTimed(1, never, always);
    await read(loop, MAX_STEP_EVENTS - 1);
    expect(core.batches).toEqual([]);
    await read(loop, 3, MAX_STEP_EVENTS - 1);
    expect(loop.queueLength).toBe(2);
    await turn();
    expect(core.batches.flat()).toEqual(Array.from({ length: MAX_STEP_EVENTS + 2 }, (_, i) => closed(i)));
    loop.stop();
  });

  test('each tick has its own time budget', async () => {
    const { core, loop } = runTimed(EARLY_STEP_TIME_PER_TICK_MS / 2, never, always);
    for (let tick = 0; tick < 2; tick++) {
      await read(loop, 3 * MAX_STEP_EVENTS);
      expect(core.batches.splice(0)).toHaveLength(2);
      await turn();
      expect(core.batches.splice(0)).toHaveLength(1);
    }
    loop.stop();
  });

  test.each([
    { reason: 'connections are being accepted', isAccepting: always, allowsLongTicks: always },
    { reason: 'other work needs short ticks', isAccepting: never, allowsLongTicks: never },
  ])('none runs while $reason', async ({ allowsLongTicks, isAccepting }) => {
    const { loop } = runTimed(0, isAccepting, allowsLongTicks);
    loop.post(TICK);
    await turn();
    await read(loop, MAX_STEP_EVENTS);
    expect(loop.queueLength).toBe(MAX_STEP_EVENTS);
    loop.stop();
  });

  test('output is flushed after the last step of the tick, and without delay in a quiet tick', async () => {
    const { core, loop } = runTimed(1, never, always);
    const stepsAtFlush: number[] = [];
    const write = () => scheduleFlush(() => stepsAtFlush.push(core.batches.length));
    await read(loop, MAX_STEP_EVENTS);
    write();
    await read(loop, MAX_STEP_EVENTS + 1);
    await turn();
    expect(stepsAtFlush).toEqual([3]);
    write();
    await read(loop, 1);
    expect(stepsAtFlush).toEqual([3, 3]);
    loop.stop();
  });

  test('none runs after stop', async () => {
    const { core, loop } = runTimed(1, never, always);
    const reading = read(loop, MAX_STEP_EVENTS);
    loop.stop();
    await reading;
    expect(core.batches).toEqual([]);
  });
});
