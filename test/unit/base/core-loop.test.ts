import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { CoreLoop } from '../../../src/base/system/core-loop.js';

it.for([
  [0, 20],
  [30, 60],
  [500, 200],
] as const)('after %i ms of other work, a core that is behind runs for %i ms', async ([otherMs, burstMs]) => {
  let monotonicMs = 0;
  const loop = new CoreLoop<number, never>({
    core: { step: () => [], nextDeadlineMs: () => undefined },
    clock: { now: () => ({ monotonicMs, unixMs: 0 }) },
    maxStepEvents: 1,
    burstMs: 20,
    maxBurstMs: 200,
    ticks: () => [],
    perform: () => void monotonicMs++,
    onFatal: (error) => expect.fail(String(error)),
  });
  for (let event = 0; event < 1_000; event++) loop.post(event);
  await nextTurn();
  expect(loop.queueLength).toBe(980);
  monotonicMs += otherMs;
  await nextTurn();
  expect(loop.queueLength).toBe(980 - burstMs);
  loop.stop();
});

it('reports how long its oldest event has waited', async () => {
  let monotonicMs = 100;
  const loop = new CoreLoop<number, never>({
    core: { step: () => [], nextDeadlineMs: () => undefined },
    clock: { now: () => ({ monotonicMs, unixMs: 0 }) },
    maxStepEvents: 1,
    ticks: () => [],
    perform: () => {},
    onFatal: (error) => expect.fail(String(error)),
  });
  const delays = [loop.delayMs];
  loop.post(1);
  monotonicMs = 110;
  loop.post(2);
  delays.push(loop.delayMs);
  await nextTurn();
  loop.post(3);
  monotonicMs = 130;
  delays.push(loop.delayMs);
  await nextTurn();
  delays.push(loop.delayMs);
  await nextTurn();
  expect([...delays, loop.delayMs]).toEqual([0, 10, 30, 20, 0]);
});
