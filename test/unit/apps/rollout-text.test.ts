/** Tests the description of a rollout in progress. */
import { expect, it } from 'vitest';
import type { Rollout } from '../../../src/services/records/apps.js';
import { rolloutText } from '../../../src/views/fields/services/app.js';

it.each([
  [undefined, 'Deploying the first version'],
  ['v2', 'Scaling is in progress'],
  ['v1', 'Rolling out a new version'],
])('describes a rollout from version %s to v2', (from, text) => {
  expect(rolloutText({ from, to: 'v2', state: 'rolling' } as Rollout)).toBe(text);
});
