import { expect, test } from 'vitest';
import { Users } from '../../../src/runtime/users/users.js';

const STOPPED_CLOCK = { now: () => ({ monotonicMs: 0, unixMs: 0 }) };

test('concurrent launches share one lookup of their user', async () => {
  const users = new Users(STOPPED_CLOCK);
  const [first, second] = await Promise.all([users.resolve('root'), users.resolve('root')]);
  expect(first.uid).toBe(0);
  expect(second).toBe(first);
});

test('a failed lookup is repeated', async () => {
  const users = new Users(STOPPED_CLOCK);
  const fail = () => users.resolve('no-such-user').catch((error: unknown) => error);
  const first = await fail();
  expect(first).toMatchObject({ code: 'LAUNCH_FAILED' });
  expect(await fail()).not.toBe(first);
});
