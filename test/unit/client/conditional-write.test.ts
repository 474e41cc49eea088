import { expect, it, vi } from 'vitest';
import { MesoError } from '../../../src/base/error.js';
import { retryOnConflict, updateIfUnchanged } from '../../../src/client/conditional-write.js';

const errorOf = (status: number) => new MesoError('PROTOCOL', `status ${status}`, { details: { status } });

it.each([
  [412, 60_000, 'done'],
  [412, 0, expect.stringMatching(/^REFUSED: cannot change the quota: other clients kept changing it/)],
  [409, 60_000, 'PROTOCOL: status 409'],
  [504, 60_000, 'PROTOCOL: status 504'],
])('retryOnConflict after status %i with a timeout of %i ms ends with %s', async (status, timeoutMs, outcome) => {
  const attempt = vi.fn().mockRejectedValueOnce(errorOf(status)).mockResolvedValue('done');
  const result = retryOnConflict(timeoutMs, 'the quota', attempt).catch(({ code, message }) => `${code}: ${message}`);
  expect(await result).toEqual(outcome);
});

it.each([
  [501, 1],
  [404, 1],
  [412, 0],
  [504, 0],
])('updateIfUnchanged after status %i sends the plain call %i times', async (status, count) => {
  const client = { call: vi.fn(), callExtension: vi.fn().mockRejectedValue(errorOf(status)) };
  await updateIfUnchanged(client, { type: 'UPDATE_QUOTA' }, {}, {}).catch(() => undefined);
  expect(client.call).toHaveBeenCalledTimes(count);
});
