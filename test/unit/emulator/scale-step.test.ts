import { expect, it } from 'vitest';
import { seededRandom } from '../../../src/base/random.js';
import { createLogger } from '../../../src/base/system/logger.js';
import { planEmulation } from '../../../src/cli/tools/emulate/emulation-plan.js';
import { ScaleStep } from '../../../src/daemon/emulator/scale-step.js';

it('a sweep step waits as long as the heap measurement took before it samples usage', async () => {
  const random = seededRandom(1);
  const plan = planEmulation({ words: [], masterArgs: [], agents: 1 }, 20_000, random);
  const WEIGHING_MS = 3_000;
  const measured = new Error('measured');
  let nowMs = 0;
  let weighedMs = 0;
  const own = {
    measureHeap: async () => {
      nowMs += WEIGHING_MS;
      weighedMs = nowMs;
      return 1;
    },
    usage: () => {
      throw measured;
    },
    findLeader: () => Promise.reject(new Error('nobody is to be killed')),
  };
  const now = () => {
    nowMs += 100;
    return { monotonicMs: nowMs, unixMs: nowMs };
  };
  const run = ScaleStep.run({
    ...plan,
    agents: { ...plan.agents, random, logger: createLogger({ name: 'test', level: 'silent' }) },
    masters: { addresses: [], own },
    restMs: 0,
    clock: { now },
    signal: new AbortController().signal,
    onStep: () => undefined,
  });
  await expect(run).rejects.toBe(measured);
  expect(nowMs - weighedMs).toBeGreaterThanOrEqual(WEIGHING_MS);
});
