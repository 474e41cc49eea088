/** A restore matches backups by their data and cluster, also after a volume has changed its kind. */
import { expect, it } from 'vitest';
import type { MesoError } from '../../../src/base/error.js';
import type { VolumeRow } from '../../../src/views/fields/services/volume-rows.js';
import type { VolumeOwner } from '../../../src/views/operations/volumes/backup-scope.js';
import { planRestore } from '../../../src/views/operations/volumes/restore-plan.js';
import type { Snapshot } from '../../../src/wire/backup-snapshot.js';

const [SHARED, OWN] = ['shop:data', 'shop/db'];
const holding = (id: string) => ({ data: { id, generation: 1 } });
const nameIn = (app: string) => app.split(':')[1] ?? 'data';

/** The letter of `backup` names the copy, and its digit is the time. */
function saved(backup: string, app: string, more: Partial<Snapshot> = {}): Snapshot {
  const instance = backup.charAt(0).padEnd(8, '0');
  const origin = {
    app,
    instance,
    lineage: app.includes(':') ? app : instance,
    name: nameIn(app),
    role: 'shop',
    since: 0,
  };
  return { ...origin, backup, bytes: 1, isComplete: true, snapshotId: backup, timeMs: Number(backup[1]), ...more };
}

function owner(
  app: string,
  copies: Record<string, Partial<VolumeRow>> = { f: {} },
  more: Partial<VolumeOwner> = {},
): VolumeOwner {
  const rows = Object.entries(copies).map(([id, fields]) => {
    const instanceId = `db.instance-${id}0000000-0000-0000-0000-000000000000`;
    return { appId: `/${app}`, instanceId, reference: `${app}/${id}`, state: 'spare', ...fields } as VolumeRow;
  });
  return { app, rows, allRows: rows, volumeNames: [nameIn(app)], hasOneVolume: true, instances: 1, ...more };
}

/** Returns the backup of each restored volume, or the code and the suggestions of the refusal. */
function restore(owners: VolumeOwner[], all: Snapshot[], choice = {}, name = 'shop') {
  const mounted = owners.flatMap(({ app, volumeNames }) => volumeNames.map((name) => ({ app, name })));
  try {
    const steps = planRestore({ name, role: 'shop', secret: '', cluster: 'own', owners, mounted }, all, choice);
    return steps.flatMap(({ snapshots }) => Array.from(snapshots.values(), ({ backup }) => backup));
  } catch (error) {
    const { code, suggestions } = error as MesoError;
    return [code, ...suggestions.map((line) => line.replace('mesoctl volume ', ''))];
  }
}

it.each([
  [OWN, SHARED],
  [SHARED, OWN],
])('gives the backup of %s to %s', (before, now) => {
  const owners = [owner(now), owner('shop:uploads')];
  expect(restore(owners, [saved('b2', 'shop:uploads'), saved('a1', before)])).toEqual(['a1', 'b2']);
  expect(restore(owners, [saved('a1', before)], { id: 'a1' })).toEqual(['a1']);
  expect(restore(owners, [saved('a1', before.replace('shop', 'old'))], { from: 'old' })).toEqual(['a1']);
  expect(restore([owner(now), owner(before)], [saved('a1', before)])).toEqual(['a1']);
});

it("gives a volume with Docker's name the backup of its former key, unless it has a later one", () => {
  const owners = [owner('shop:shop_data')];
  expect(restore(owners, [saved('a1', SHARED)])).toEqual(['a1']);
  expect(restore(owners, [saved('b3', 'shop:shop_data', { since: 2 }), saved('a1', SHARED)])).toEqual(['b3']);
  expect(restore([...owners, owner(SHARED)], [saved('a1', SHARED)])).toEqual(['a1']);
});

it("does not also give a volume that has become shared to the app's only other volume", () => {
  expect(restore([owner(SHARED), owner(OWN, {}, { volumeNames: ['cache'] })], [saved('a1', OWN)])).toEqual(['a1']);
});

it('asks which of two replicas fills the volume that they now share', () => {
  expect(restore([owner(SHARED)], [saved('b2', OWN), saved('a1', OWN)])).toEqual([
    'AMBIGUOUS',
    'restore shop a1',
    'restore shop b2',
  ]);
});

it('restores what matches, and suggests a renamed volume without --replace if nothing does', () => {
  const owners = [owner('shop:pg'), owner('shop:uploads')];
  const all = [saved('b2', 'shop:uploads'), saved('a1', OWN)];
  expect(restore(owners, all)).toEqual(['b2']);
  expect(restore(owners, all.slice(1), { 'env-file': 'env', replace: true }).slice(0, 2)).toEqual([
    'NOT_FOUND',
    'restore shop:pg --from shop/db:data --env-file env',
  ]);
  expect(restore(owners.slice(0, 1), all, { from: 'shop/db:data' }, 'shop:pg')).toEqual(['a1']);
  expect(restore(owners.slice(1), all)).toEqual(['b2']);
  expect(restore(owners, [saved('b2', 'shop:uploads'), saved('a1', 'blog/db')])).toEqual(['b2']);
});

it.each([
  ['drill:new', 'shop:new'],
  ['drill/db', OWN],
])('gives %s the backup of %s if --from names only the project', (name, source) => {
  const all = [saved('b2', source), saved('a1', 'shop:retired')];
  expect(restore([owner(name)], all, { from: 'shop' }, name)).toEqual(['b2']);
  expect(restore([owner(name)], all, { from: '/shop', id: 'b2' }, name)).toEqual(['b2']);
});

it('prefers an app to a project with the name in --from', () => {
  expect(restore([owner(OWN)], [saved('b2', 'old/db'), saved('a1', 'old')], { from: 'old' }, OWN)).toEqual(['a1']);
});

it('suggests the volume of the same name instead of a retired one if --from has no backup', () => {
  const all = [saved('b2', 'shop:new'), saved('a1', 'shop:retired')];
  const suggested = (snapshots: Snapshot[]) =>
    restore([owner('drill:new')], snapshots, { from: OWN }, 'drill:new').filter((line) => line.startsWith('restore'));
  expect(suggested(all)).toEqual(['restore drill:new --from shop:new']);
  expect(suggested(all.slice(1))).toEqual(['restore drill:new --from shop:retired']);
});

it('overwrites a copy that the service would not start on only if it is named', () => {
  const all = [saved('b2', OWN), saved('a1', OWN)];
  const returned = [owner(OWN, { a: { surplus: 'older' }, b: {} })];
  expect(restore(returned, all)).toEqual(['b2']);
  expect(restore(returned, all, { id: 'a1' })[0]).toBe('AMBIGUOUS');
  expect(restore(returned, all.slice(1))).toEqual([
    'AMBIGUOUS',
    'export shop/db/a FILE',
    'restore shop/db/a0000000',
    'restore shop/db/b0000000',
  ]);
  expect(restore([owner(OWN, { a: { surplus: 'newer' }, b: {} })], all)).toEqual(['b2']);
  expect(restore([owner(OWN, { a: { surplus: 'older' } })], all)).toEqual(['a1']);
});

it('recovers the first instance rather than a spare with a newer backup', () => {
  expect(restore([owner(OWN, {})], [saved('b2', OWN, { rank: 1 }), saved('a1', OWN, { rank: 0 })])).toEqual(['a1']);
});

it('takes the backup of the data that the copy holds now', () => {
  const all = [saved('a2', SHARED, holding('y')), saved('a1', SHARED, holding('x'))];
  expect(['x', 'y', 'z'].flatMap((id) => restore([owner(SHARED, { a: holding(id) })], all))).toEqual([
    'a1',
    'a2',
    'a2',
  ]);
});

it.each([SHARED, OWN])("restores %s from its own cluster's backups, although another has newer ones", (app) => {
  const all = [saved('b3', app, { cluster: 'staging', since: 1 }), saved('a2', app, { cluster: 'own' })];
  expect(restore([owner(app, { a: {} })], all)).toEqual(['a2']);
});

it.each([SHARED, OWN])('recovers %s without an ID only if the clusters succeeded each other', (app) => {
  const recover = (since: number, cluster = 'first', id = 'x') =>
    restore(
      [owner(app)],
      [saved('b4', app, { cluster: 'second', since, ...holding(id) }), saved('a2', app, { cluster, ...holding('x') })],
    )[0];
  expect([recover(1), recover(3), recover(3, 'own'), recover(3, 'own', 'y')]).toEqual([
    'AMBIGUOUS',
    'b4',
    'b4',
    'AMBIGUOUS',
  ]);
});

it('takes the newest backup after a loss, unless an ID is given', () => {
  const all = [saved('f2', SHARED, { loss: { kind: 'emptied', retained: ['f1'] } }), saved('f1', SHARED)];
  expect(restore([owner(SHARED)], all)).toEqual(['f2']);
  expect(restore([owner(SHARED)], all, { id: 'f1' })).toEqual(['f1']);
});

it('takes the backup of a volume that has never had a file only by its ID', () => {
  const blank = saved('f2', SHARED, { isBlank: true });
  expect([{ id: 'f2' }, {}].flatMap((choice) => restore([owner(SHARED)], [blank, saved('a1', OWN)], choice))).toEqual([
    'f2',
    'a1',
  ]);
});

it('restores a shared volume once if several of its copies are lost, in place of the last', () => {
  const lost = (generation: number) => ({ state: 'lost', data: { id: 'd', generation } }) as const;
  const owners = [owner(SHARED, { a: lost(1), b: lost(3), c: lost(2) })];
  const steps = planRestore({ name: SHARED, role: 'shop', secret: '', owners }, [saved('a1', SHARED)], {});
  expect(steps.map(({ target }) => target?.reference)).toEqual([`${SHARED}/b`]);
});
