import { expect, it } from 'vitest';
import type { VolumeRow } from '../../../src/views/fields/services/volume-rows.js';
import { isDeletedWith, volumeDeletionPrompt } from '../../../src/views/operations/volumes.js';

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

it('deletes the unmounted volumes of an instance with it, but each of them alone', () => {
  const mounted = { agentId: 'a1', role: 'shop', instanceId: 'db.1', id: 'db#data#1' } as VolumeRow;
  const unmounted = { ...mounted, id: 'db#wal#1', isPartial: true };
  const rows = [
    mounted,
    unmounted,
    { ...unmounted, id: 'db#logs#1' },
    { ...unmounted, instanceId: 'db.2', id: 'db#wal#2' },
  ];
  expect(rows.map((row) => isDeletedWith(mounted, row))).toEqual([true, true, true, false]);
  expect(rows.map((row) => isDeletedWith(unmounted, row))).toEqual([false, true, false, false]);
});
