/** Commands name the volume of a member by its index, and a restore gives each index its own backup. */
import { Readable } from 'node:stream';
import { expect, it, onTestFinished, vi } from 'vitest';
import { watchVersion, withVersion } from '../../../src/cli/workloads/volume/archive-version.js';
import type { VolumeReport } from '../../../src/services/api/reports.js';
import { toVolumeRows } from '../../../src/views/fields/services/volume-rows.js';
import { AgentVolumes } from '../../../src/views/operations/volumes/agent-volumes.js';
import { resolveBackupScope } from '../../../src/views/operations/volumes/backup-scope.js';
import { withImportTarget } from '../../../src/views/operations/volumes/import-target.js';
import { planRestore } from '../../../src/views/operations/volumes/restore-plan.js';
import type { VolumeCatalog } from '../../../src/views/operations/volumes/volume-catalog.js';
import { matchVolumes } from '../../../src/views/operations/volumes/volume-reference.js';
import { volumeInUseError } from '../../../src/views/operations/volumes.js';
import type { Snapshot } from '../../../src/wire/backup-snapshot.js';
import { residentSpec } from '../../sim/services/resident-simulation.js';

function volume(uuid: string, memberIndex: number | undefined, more: Partial<VolumeReport> = {}): VolumeReport {
  const location = { appId: '/db', role: 'r', agentId: 'S1', host: 'h1', name: 'data', path: 'data' };
  const member = { memberIndex, isNamedByIndex: memberIndex === undefined ? undefined : true };
  return { ...location, ...member, instanceId: `db.instance-${uuid}`, id: uuid, state: 'spare', ...more };
}

function catalogOf(volumes: readonly VolumeReport[], instances = 0) {
  const rows = toVolumeRows(volumes);
  const services = {
    apps: async () => [{ id: '/db', spec: residentSpec('/db', { hasMembers: true, instances, role: 'r' }) }],
    createReservation: (_id: string, request: object) => Promise.reject(new Error(JSON.stringify(request))),
    projects: async () => [],
    volumes: async () => ({ volumes }),
  };
  return {
    find: async (reference: string) => matchVolumes(rows, reference),
    ofApp: async () => rows,
    callServices: (call: (client: object) => unknown) => call(services),
  } as unknown as VolumeCatalog;
}

it('suggests stopping only the member whose volume is in use', () => {
  const rows = toVolumeRows([
    volume('a', 0, { state: 'in-use' }),
    volume('c', 1, { state: 'in-use', obstacle: 'away' }),
    volume('b', undefined, { state: 'in-use' }),
  ]);
  expect(rows.map((row) => volumeInUseError(row).suggestions)).toEqual([
    ['mesoctl agent drain S1'],
    ['mesoctl agent gone S1'],
    ['mesoctl app scale db 0'],
  ]);
});

it('reads a small number as an index only for an app with members', () => {
  const outdated = volume('1ccccccc', 1, { isNamedByIndex: false, state: 'outdated' });
  const members = toVolumeRows([volume('1aaaaaaa', 0), volume('bbbbbbbb', 1), outdated]);
  const idsOf = (reference: string, rows = members) => matchVolumes(rows, reference).map(({ id }) => id);
  expect(members.map(({ reference }) => reference)).toEqual(['db/0', 'db/1', 'db/1ccccccc']);
  expect(['db/1', 'db/1:data', 'db/1a', 'db/2'].map((one) => idsOf(one).join())).toEqual([
    'bbbbbbbb',
    'bbbbbbbb',
    '1aaaaaaa',
    '',
  ]);
  expect(idsOf('db/1', toVolumeRows([volume('1aaaaaaa', undefined)]))).toEqual(['1aaaaaaa']);
});

it.each([
  ['db/0', '{"agentId":"S2","insteadOf":"db.instance-aaaa","memberIndex":0}'],
  ['db/1', 'cccc replaces bbbb'],
  ['db/2', '{"agentId":"S2","memberIndex":2}'],
])('an import into %s on another agent uses only volumes of that member', async (reference, expected) => {
  const outdated = volume('cccc', 1, { agentId: 'S2', isNamedByIndex: false, state: 'outdated' });
  const catalog = catalogOf([volume('aaaa', 0), volume('bbbb', 1), outdated]);
  const agent = { agentId: 'S2', list: async () => [] } as unknown as AgentVolumes;
  const find = vi.spyOn(AgentVolumes, 'find').mockResolvedValue(agent);
  onTestFinished(() => find.mockRestore());
  const request = { reference, agent: 'S2', isDestructive: false, signal: new AbortController().signal };
  const result = withImportTarget(request, catalog, async ({ replaced, row }) => `${row.id} replaces ${replaced?.id}`);
  expect(await result.catch(String)).toContain(expected);
});

it('carries the index in an export, even in that of an orphan without a version', async () => {
  const { chunks, readOrigin } = watchVersion(
    withVersion(Readable.from([Buffer.alloc(1024)]), undefined, undefined, 0),
  );
  await Readable.from(chunks).toArray();
  expect(await readOrigin()).toEqual({ memberIndex: 0 });
});

/** Newest first. The letter of a backup names its instance. Member 0 was replaced, and member 1 has no backup. */
const SNAPSHOTS = Object.entries({ c4: 2, d3: 0, e2: 3, a1: 0 }).map(
  ([backup, rank]): Snapshot => ({
    ...{ app: 'db', name: 'data', role: 'r', instance: backup.charAt(0).repeat(8), bytes: 1, isComplete: true },
    ...{ backup, rank, since: 0, snapshotId: backup, timeMs: Number(backup[1]) },
  }),
);
const EMPTY_MEMBERS = [volume('zzzz', 2), volume('yyyy', 1), volume('xxxx', 0)];

it.each([
  ['db', {}, [], 0, ['0 new d3', '2 new c4', '3 new e2']],
  ['db', {}, [], 3, ['0 new d3', '1 new none', '2 new c4']],
  ['db', {}, EMPTY_MEMBERS, 3, ['0 xxxx d3', '1 yyyy none', '2 zzzz c4']],
  ['db/2', {}, [], 0, ['2 new c4']],
  ['db/zzzz', {}, EMPTY_MEMBERS, 0, ['2 zzzz c4']],
  ['db', { id: 'a1' }, EMPTY_MEMBERS, 0, ['0 xxxx a1']],
  ['db/1', { id: 'c4' }, EMPTY_MEMBERS, 0, ['1 yyyy c4']],
])('a restore of %s %o keeps each index with its data (%#)', async (reference, choice, volumes, count, expected) => {
  const scope = await resolveBackupScope(reference, catalogOf(volumes, count), { isDestructive: false });
  const steps = planRestore(scope, SNAPSHOTS, choice).map(
    ({ memberIndex, snapshots, target }) =>
      `${memberIndex} ${target?.id ?? 'new'} ${snapshots.get('data')?.backup ?? 'none'}`,
  );
  expect(steps).toEqual(expected);
});
