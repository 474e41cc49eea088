import { expect, test } from 'vitest';
import { Semaphore } from '../../../src/base/system/semaphore.js';

const aWhile = () => new Promise((resolve) => setImmediate(resolve));

test('no more slots are taken at a time than there are, in the order in which they were asked for', async () => {
  const slots = new Semaphore(2);
  const begun: number[] = [];
  const leaves: (() => void)[] = [];
  for (let i = 0; i < 5; i++)
    void slots.take().then((leave) => {
      begun.push(i);
      leaves.push(leave);
    });
  await aWhile();
  expect(begun).toEqual([0, 1]);
  // Twice is once.
  leaves[1]?.();
  leaves[1]?.();
  await aWhile();
  expect(begun).toEqual([0, 1, 2]);
});

test('who gives up waits no longer, and takes no slot', async () => {
  const slots = new Semaphore(1);
  const leave = await slots.take();
  const giveUp = new AbortController();
  const waiting = slots.take(giveUp.signal);
  giveUp.abort(new Error('enough'));
  await expect(waiting).rejects.toThrow('enough');
  await expect(slots.take(giveUp.signal)).rejects.toThrow('enough');
  leave();
  expect(await slots.take()).toBeTypeOf('function');
});
