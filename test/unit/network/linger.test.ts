/** The deadlines of the wait for unsent data, on a simulated clock. */
import { expect, it } from 'vitest';
import { linger } from '../../../src/runtime/network/linger.js';
import type { UnacknowledgedData } from '../../../src/runtime/network/namespaces.js';

const NOTHING = { sockets: 0, bytes: 0 };
const slow = (ms: number) => ({ sockets: 1, bytes: 1000 - Math.floor(ms / 8000) });

async function run(queueAt: (ms: number) => UnacknowledgedData, urgentAtMs = Infinity, cancelAtMs = Infinity) {
  let ms = 0;
  const left = await linger({
    clock: { now: () => ({ monotonicMs: ms, unixMs: 0 }) },
    count: async () => queueAt(ms),
    pause: async (waitMs) => {
      ms += waitMs;
      return ms < cancelAtMs;
    },
    isUrgent: () => ms >= urgentAtMs,
  });
  return { left, ms, seconds: Math.floor(ms / 1000) };
}

it('does not wait if nothing is unacknowledged', async () => {
  expect(await run(() => NOTHING)).toMatchObject({ left: NOTHING, ms: 0 });
});

it('waits for a slow peer until it has acknowledged everything', async () => {
  expect(await run((ms) => (ms < 30_000 ? slow(ms) : NOTHING))).toMatchObject({ left: NOTHING, seconds: 30 });
});

it.each([
  ['a peer that keeps reading', 60, slow, Infinity],
  ['a peer that stops reading after 8 s', 18, (ms: number) => slow(Math.min(ms, 8000)), Infinity],
  ['an unacknowledged FIN', 1, () => ({ sockets: 1, bytes: 0 }), Infinity],
  ['a killed container', 5, slow, 0],
  ['a container that is killed after 20 s', 25, slow, 20_000],
])('stops waiting for %s after %i s', async (_, seconds, queueAt, urgentAtMs) => {
  expect(await run(queueAt, urgentAtMs)).toMatchObject({ left: { sockets: 1 }, seconds });
});

it('returns undefined if the wait is cancelled', async () => {
  expect(await run(slow, Infinity, 2000)).toMatchObject({ left: undefined, seconds: 2 });
});
