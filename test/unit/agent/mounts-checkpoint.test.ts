/** The checkpoint of an agent with network volumes. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { openCheckpointFile } from '../../../src/daemon/agent/checkpoint/checkpoint-file.js';
import { decodeCheckpointState, encodeChange } from '../../../src/daemon/agent/checkpoint/rows.js';
import { CheckpointTables } from '../../../src/daemon/agent/checkpoint/tables.js';
import type { MountRecord } from '../../../src/runtime/volumes/network-disk.js';

const MOUNT: MountRecord = {
  ...{ role: 'eng', id: 'v', backingDisk: { kind: 'root' }, plugin: 'disks', providerId: 'p', epoch: 1 },
  ...{ size: 300, directory: '/csi/x', bootId: 'b', state: 'mounted' },
};

test('only the first mount raises the format of a checkpoint, for good, and a clear keeps the mount', () => {
  const directory = mkdtempSync(join(tmpdir(), 'mesoctl-mounts-'));
  let database = openCheckpointFile(directory);
  onTestFinished(() => {
    database.close();
    rmSync(directory, { recursive: true });
  });
  const commit = (change: Parameters<typeof encodeChange>[0]) => {
    new CheckpointTables(database).commit(encodeChange(change), 'process');
    database.close();
    database = openCheckpointFile(directory);
    const { mounts } = decodeCheckpointState(new CheckpointTables(database).readAll());
    return [database.pragma('user_version', { simple: true }), mounts];
  };
  // The file of an earlier release lacks the table.
  database.exec('DROP TABLE mounts');
  expect(commit({ kind: 'clear' })).toEqual([3, undefined]);
  expect(commit({ kind: 'put-mount', mount: MOUNT })).toEqual([4, [MOUNT]]);
  expect(commit({ kind: 'clear' })).toEqual([4, [MOUNT]]);
  expect(commit({ kind: 'remove-mount', mount: MOUNT })).toEqual([4, undefined]);
});
