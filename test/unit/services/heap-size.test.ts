import { expect, it } from 'vitest';
import { freeEndedTerm, pauseGraceMs, usedHeapMb } from '../../../src/services/shell/heap-size.js';

it('a large state earns the longest grace period, and prevents another term while it is referenced', async () => {
  const { signal } = new AbortController();
  const state = Array.from({ length: 40 }, () => new Array<number>(2 ** 20).fill(0.5));
  expect(pauseGraceMs()).toBe(30_000);
  await expect(freeEndedTerm(0, signal)).rejects.toMatchObject({ code: 'OVERLOADED' });
  const withStateMb = usedHeapMb();
  state.length = 0;
  await freeEndedTerm(withStateMb - 320, signal);
  expect(usedHeapMb()).toBeLessThan(withStateMb - 256);
});
