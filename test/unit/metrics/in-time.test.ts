import { expect, it } from 'vitest';
import { withMetricTimeout } from '../../../src/daemon/metrics/metric-timeout.js';

it('gives the answer, or nothing where it fails or never comes', async () => {
  expect(await withMetricTimeout(Promise.resolve(3))).toBe(3);
  expect(await withMetricTimeout(Promise.reject(new Error('no disk')))).toBeUndefined();
  expect(await withMetricTimeout(new Promise(() => undefined))).toBeUndefined();
});
