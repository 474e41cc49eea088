/** Decides which of several concurrent pulls downloads a shared layer, including when pulls are aborted. */
import { expect, test } from 'vitest';
import { LayerClaims } from '../../../src/runtime/provision/store/layer-claims.js';

const missing = () => Promise.resolve(false);

test('a layer claim passes to the next waiter when the owning pull finishes', async () => {
  const claims = new LayerClaims();
  const [first, second] = [claims.begin(), claims.begin()];
  expect(await claims.claim(first, 'base', missing)).toBe(false);
  const waits = claims.claim(second, 'base', missing);
  claims.end(first);
  expect(await waits).toBe(false);
  const third = claims.begin();
  const stored = claims.claim(third, 'base', () => Promise.resolve(true));
  claims.stored('base');
  expect(await stored).toBe(true);
});

test('a layer claim skips a pull that was aborted while waiting', async () => {
  const claims = new LayerClaims();
  const [first, second, third] = [claims.begin(), claims.begin(), claims.begin()];
  await claims.claim(first, 'base', missing);
  const waits = claims.claim(second, 'base', missing);
  claims.end(second);
  claims.end(first);
  await waits;
  const next = await Promise.race([claims.claim(third, 'base', missing), new Promise((r) => setTimeout(r, 1_000))]);
  expect(next).toBe(false);
});
