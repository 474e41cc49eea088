import { expect, test } from 'vitest';
import { specOfAppRun, specOfAppSet } from '../apps/flag-specs.js';

const FLAGS = { words: ['serve'], env: [], role: '*', health: {} };

test('app run --min-healthy sets the time, and leaves the default rollback on', () => {
  const { rollout } = specOfAppRun('web', { ...FLAGS, minHealthy: '30s' });
  expect([rollout?.minHealthySeconds, rollout?.keepsFailedVersion]).toEqual([30, undefined]);
  expect(specOfAppRun('web', FLAGS).rollout).toBeUndefined();
});

test('app set --min-healthy keeps the other rollout settings', () => {
  const spec = specOfAppRun('web', { ...FLAGS, minHealthy: '30s' });
  const rollout = spec.rollout && { ...spec.rollout, canary: 1, keepsFailedVersion: true as const };
  expect(specOfAppSet({ ...spec, rollout }, { minHealthy: '2m' }).rollout).toEqual({
    ...rollout,
    minHealthySeconds: 120,
  });
});

test('an invalid duration names the flag', () => {
  expect(() => specOfAppRun('web', { ...FLAGS, minHealthy: 'soon' })).toThrow('--min-healthy');
  expect(() => specOfAppSet(specOfAppRun('web', FLAGS), { minHealthy: 'soon' })).toThrow('--min-healthy');
});
