/** Tests the description of a rollout in progress. */
import { expect, it } from 'vitest';
import type { Rollout } from '../../../src/services/core/model.js';
import { rolloutText } from '../../../src/views/fields/services/app.js';

it.each([
  [undefined, 'It starts for the first time'],
  ['v2', 'The number of its instances changes'],
  ['v1', 'A new version takes over'],
])('describes a rollout from version %s to v2', (from, text) => {
  expect(rolloutText({ from, to: 'v2', state: 'rolling' } as Rollout)).toBe(text);
});
