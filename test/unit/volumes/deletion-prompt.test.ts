import { expect, it } from 'vitest';
import type { VolumeRow } from '../../../src/views/fields/services/volume-rows.js';
import { volumeDeletionPrompt } from '../../../src/views/operations/volumes.js';

it.each([
  [{ state: 'spare' }, true],
  [{ state: 'orphaned' }, true],
  [{ state: 'orphaned', path: '' }, false],
  [{ state: 'outdated' }, false],
  [{ state: 'outdated', hasNewerWrites: true }, true],
])('warns that deleting %j may lose writes: %s', (fields, warns) => {
  const row = { id: 'db#data#1', appId: '/db', reference: 'db', host: 'm1', path: 'data', ...fields } as VolumeRow;
  expect(volumeDeletionPrompt(row, [row]).warning !== undefined).toBe(warns);
});
