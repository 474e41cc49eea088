/** What the backup commands request and print, with a scripted scheduler, repository and import. */
import { beforeEach, expect, it, vi } from 'vitest';
import { backUpVolumes, listBackups } from '../../../src/cli/workloads/volume/backup-volume.js';
import { restoreVolumes } from '../../../src/cli/workloads/volume/restore-volume.js';
import { toVolumeRows } from '../../../src/views/fields/services/volume-rows.js';

type Work = (context: object) => Promise<{ messages: string[] }>;
const NAMES = ['data', 'wal'];
const data = { id: 'x', generation: 1 };
const backupOf = (backup: string, more = {}) =>
  NAMES.map((name) => ({
    app: `shop:${name}`,
    name,
    backup,
    role: 'shop',
    instance: 'a0000000',
    isComplete: true,
    bytes: 64,
    timeMs: 9,
    since: 5,
    data,
    ...more,
  }));
const initial = () => ({
  lines: [] as string[],
  snapshots: backupOf('new'),
  exclude: [] as string[],
  state: 'spare',
  interruptedAt: '',
  fields: {} as Record<string, object>,
});
let world = initial();
const record = (...lines: string[]) => world.lines.push(...lines);
const volumes = () =>
  NAMES.map((name) => ({
    id: name,
    name,
    path: name,
    appId: `/shop:${name}`,
    host: 'a1',
    state: world.state,
    data,
    instanceId: 'x.instance-a0000000-0000-0000-0000-000000000000',
    ...world.fields[name],
  }));
const rowsOf = (appId: string) => toVolumeRows(volumes() as never).filter((row) => row.appId === appId);
const sharedVolumes = NAMES.map((name) => ({ volume: `shop:${name}`, containerPath: `/${name}` }));
const services = {
  apps: async () => [{ id: '/shop/db', spec: { id: '/shop/db', sharedVolumes } }],
  volumes: async () => ({ volumes: volumes() }),
  projects: async () => [{ name: 'shop' }],
  markRestore: async (ids: string[], isUnrestored: boolean) => record(`mark ${ids} ${isUnrestored}`),
  native: {
    project: async () => ({
      definition: { role: 'shop', backup: { secret: 's', exclude: world.exclude }, services: {} },
      services: [{ id: 'shop/db' }],
    }),
  },
};

vi.mock('../../../src/cli/shared/sessions/services-session.js', () => ({
  withServicesSession: (_: object, work: Work) => work({ services, console: { printMessage: record } }),
  send: (_: object, work: Work) => work({}),
}));
vi.mock('../../../src/cli/workloads/job/run-job.js', () => ({ followNewRun: async () => record('run') && 0 }));
vi.mock('../../../src/cli/workloads/volume/volume-catalog.js', () => ({
  withVolumeCatalog: (_: object, work: Work) => work({ callServices: (call: Work) => call(services), ofApp: rowsOf }),
}));
vi.mock('../../../src/cli/shared/list/print-services-list.js', () => ({
  createListPrinter:
    ({ columns }: { columns: ((row: object) => string)[] }) =>
    (rows: object[]) =>
      record(...rows.map((row) => columns.map((textOf) => textOf(row)).join(' '))),
}));
vi.mock('../../../src/views/fields/field.js', async (original) => ({
  ...(await original<object>()),
  textColumn: (_name: string, _priority: number, textOf: unknown) => textOf,
}));
vi.mock('../../../src/cli/workloads/volume/local-repository.js', () => ({
  openWithSecret: () => ({ snapshots: () => world.snapshots }),
}));
vi.mock('../../../src/cli/workloads/volume/run-transfer.js', () => ({
  runTransfer: async (_title: string, _cluster: object, work: Work) =>
    record(...(await work({ report: record })).messages),
}));
vi.mock('../../../src/views/operations/volumes/import-archive.js', () => ({
  importArchive(volume: string) {
    if (volume === world.interruptedAt) throw new Error('interrupted');
    return { messages: [], summary: [`import ${volume}`], row: rowsOf(volume.replace('/a0000000', ''))[0] };
  },
}));

beforeEach(() => {
  world = initial();
});

async function restore(reference: string, id?: string, replace = true) {
  world.lines = [];
  await restoreVolumes(reference, id, { replace } as never);
  return world.lines.filter((line) => !line.startsWith('Restoring')).join('; ');
}

it('marks all targets of a restore before the first import', async () => {
  expect(await restore('shop')).toBe('mark data,wal true; import /shop:data/a0000000; import /shop:wal/a0000000');
});

it('warns of overwritten writes if the backup has no version', async () => {
  world.snapshots = backupOf('new', { data: undefined });
  expect(await restore('shop')).toMatch(/any writes to shop:data.*any writes to shop:wal/);
  expect(await restore('shop', undefined, false)).not.toContain('Warning');
});

it('names a backup that the restore of a project skips, because no service mounts its volume', async () => {
  world.snapshots = [...backupOf('new'), ...backupOf('wiki', { app: 'shop:pages', name: 'pages' }).slice(1)];
  expect(await restore('shop')).toContain('shop:pages has a backup, but was not restored');
  expect(await restore('shop:data')).not.toContain('shop:pages');
});

it('restores the volumes that match, and guesses a renamed one without --replace', async () => {
  world.snapshots = backupOf('new').map((one) => (one.name === 'wal' ? { ...one, app: 'shop:log', name: 'log' } : one));
  expect(await restore('shop')).toMatch(
    /import .shop:data.*shop:wal\S* has no backup.*shop:log has a backup.*run: mesoctl volume restore shop:wal --from shop:log(;|$)/,
  );
});

it('warns if a restore takes only part of a backup', async () => {
  expect(await restore('shop:wal')).toContain('backup new also has shop:data');
});

it('restores the newest backup of a recreated volume, and names that of the former one whatever its size', async () => {
  world.snapshots = [...backupOf('new'), ...backupOf('old', { bytes: 1, timeMs: 1, data: { ...data, id: 'y' } })];
  expect(await restore('shop')).toMatch(/backup new of shop:data is of a new volume .* backup old/);
  expect(await restore('shop', 'new')).not.toContain('Warning');
  world.fields = { data: { protect: false }, wal: { protect: false } };
  expect(await restore('shop')).not.toContain('Warning');
});

it('names the backup before a loss in the list and the restore, which needs an ID if the volume is protected', async () => {
  const loss = { kind: 'emptied', retained: ['old'] };
  world.snapshots = [...backupOf('new', { loss }), ...backupOf('old', { timeMs: 1 })];
  await listBackups('shop', {} as never);
  expect(world.lines[0]).toMatch(/^new .* was emptied after backup old$/);
  expect(await restore('shop')).toContain('shop:data was emptied after backup old');
  world.fields = { wal: { protect: true } };
  await expect(restore('shop')).rejects.toMatchObject({
    suggestions: ['mesoctl volume restore shop old --replace', 'mesoctl volume restore shop new --replace'],
  });
  expect(world.lines).toEqual([]);
});

it('lists the backups of an excluded volume, with the part of the id that differs between clusters', async () => {
  world.exclude = ['wal'];
  world.snapshots = backupOf('new', { cluster: 'services-db97ce8aa674' });
  await listBackups('shop', {} as never);
  expect(world.lines[1]).toMatch(/shop:wal .* db97ce8aa674 -$/);
});

it('lists the backups of a volume that no service of the project mounts any more', async () => {
  const others = ['shop:pages', 'shop/wiki', 'shopping:data'].flatMap((app) => backupOf('old', { app, name: 'x' }));
  world.snapshots = others.filter((_, index) => index % 2 === 0);
  await listBackups('shop:data', {} as never);
  expect(world.lines).toEqual([]);
  await listBackups('shop', {} as never);
  expect(world.lines).toEqual([expect.stringContaining('shop:pages'), expect.stringContaining('shop/wiki')]);
});

it.each([
  ['new', 'mesoctl volume restore shop new --replace'],
  [undefined, 'mesoctl volume restore shop --replace'],
])('prints the command that finishes an interrupted restore with the ID %s', async (id, command) => {
  world.interruptedAt = '/shop:wal/a0000000';
  await expect(restore('shop', id)).rejects.toThrow('interrupted');
  expect(world.lines.at(-1)).toBe(`The restore is unfinished. To finish it, run: ${command}`);
});

it('names the lost volume that cannot be backed up', async () => {
  world.state = 'lost';
  await expect(backUpVolumes('shop', {} as never)).rejects.toThrow(/shop:data.*lost with the agent a1/);
});

it('backs up the other volumes while one awaits the choice of a copy, and is then refused', async () => {
  world.fields = { data: { mayBeOutdated: true }, wal: { backup: { jobId: 'shop.backup-wal' } } };
  await expect(backUpVolumes('shop', {} as never)).rejects.toThrow(/cannot back up shop:data.*another copy/);
  expect(world.lines).toContain('run');
});
