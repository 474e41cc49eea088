/** What `volume list` prints, with a scripted catalog. */
import { expect, it, vi } from 'vitest';
import { listVolumes } from '../../../src/cli/workloads/volume/list-volumes.js';
import { toVolumeRows, type VolumeRow } from '../../../src/views/fields/services/volume-rows.js';
import { matchVolumes } from '../../../src/views/operations/volumes/volume-reference.js';
import { schemaErrors } from '../../harness/schemas.js';

const catalog = vi.hoisted(() => ({ current: {} }));
vi.mock('../../../src/cli/workloads/volume/volume-catalog.js', () => ({
  withVolumeCatalog: (_: object, work: (catalog: object) => Promise<void>) => work(catalog.current),
}));

const ROWS = toVolumeRows(
  ['/shop/db', '/shopping/db'].map((appId, index) => ({
    ...{ appId, id: `v${index}`, instanceId: `x.instance-a000000${index}-0000-0000-0000-000000000000` },
    ...{ name: 'data', path: 'data', role: 'shop', agentId: 'S1', host: 'a1', state: 'in-use' as const },
  })),
);

async function list(rows: readonly VolumeRow[], reference?: string, flags = {}): Promise<string> {
  let output = '';
  const console = { print: (text: string) => (output += text), printMessage: () => {}, hint: () => {} };
  catalog.current = {
    cluster: { console, nowMs: () => 0 },
    find: async (name?: string) => (name === undefined ? rows : matchVolumes(rows, name)),
  };
  await listVolumes(reference, flags as never);
  return output;
}

it('lists a project that has only per-instance volumes', async () => {
  expect(await list(ROWS, 'shop', { output: 'name' })).toBe('shop/db/a0000000\n');
});

it('ends with the class, the provider ID and the storage state if a volume has a class', async () => {
  const storage = { className: 'cloud', providerId: 'vol-1', state: 'stranded' } as const;
  const rows = ROWS.map((row, index) => (index === 0 ? { ...row, storage } : row));
  expect(await list(rows)).toMatch(/ BACKUP +CLASS +PROVIDER ID +STORAGE\n.* cloud +vol-1 +stranded\n.* - +- +-\n$/);
  const records = JSON.parse(await list(rows, undefined, { json: true }));
  expect(schemaErrors('volume-list', records)).toEqual([]);
  expect(records.map((one: { storage?: object }) => one.storage)).toEqual([
    { class: 'cloud', provider_id: 'vol-1', state: 'stranded', error: null },
    undefined,
  ]);
});

it('ends with BACKUP, unless a volume has a framework or that column is requested', async () => {
  const ofFramework = ROWS.map((row) => ({ ...row, framework: { id: 'F1', name: 'aurora', isRemoved: false } }));
  expect(await list(ROWS)).toMatch(/ BACKUP\n/);
  expect(await list(ofFramework)).toMatch(/ BACKUP +FRAMEWORK\n/);
  expect(await list(ROWS, undefined, { columns: 'framework' })).toMatch(/^FRAMEWORK\n/);
});
