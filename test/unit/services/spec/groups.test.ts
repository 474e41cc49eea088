import { describe, expect, test } from 'vitest';
import { readApp } from '../../../../src/services/formats/marathon/read-app.js';
import {
  type GroupSettings,
  type ReadGroupContext,
  readGroup,
} from '../../../../src/services/formats/marathon/read-group.js';
import { serializeGroupTree } from '../../../../src/services/formats/marathon/write-group.js';
import type { AppSpec } from '../../../../src/services/spec/app-spec.js';
import { isSpecErrors } from '../../../../src/services/spec/spec-errors.js';

function app(id: string, instances = 1): AppSpec {
  const read = readApp({ id, cmd: 'x', instances }, { isPartial: false });
  if (isSpecErrors(read)) throw new Error(JSON.stringify(read.details));
  return read;
}

function groupsNow(ids: readonly string[], notes: readonly GroupSettings[] = []): ReadGroupContext {
  return { apps: new Map(ids.map((id) => [id, app(id, 3)])), groups: new Map(notes.map((note) => [note.id, note])) };
}

/** Returns the sorted app changes as "+/id" and "-/id", or the validation errors as "path: message". */
function change(json: unknown, base: string, now: ReadGroupContext): string[] {
  const update = readGroup(json, base, now);
  if (isSpecErrors(update)) return update.details.map(({ errors, path }) => `${path}: ${errors.join('; ')}`);
  if (update.kind === 'version') return [update.version];
  return [...update.apps].map(([id, spec]) => `${spec === null ? '-' : '+'}${id}`).sort();
}

describe('readGroup', () => {
  test('resolves app ids relative to their group', () => {
    const tree = {
      id: 'shop',
      apps: [{ id: 'web', cmd: 'x' }],
      groups: [{ id: 'data', apps: [{ id: 'db', cmd: 'x' }] }],
    };
    expect(change(tree, '/', groupsNow([]))).toEqual(['+/shop/data/db', '+/shop/web']);
  });

  test('deletes the entries that a list omits, and keeps them if the list is absent', () => {
    const now = groupsNow(['/shop/web', '/shop/old', '/shop/data/db', '/shop/logs/x', '/other']);
    expect(change({ apps: [{ id: 'web', cmd: 'x' }] }, '/shop', now)).toEqual(['+/shop/web', '-/shop/old']);
    expect(change({ groups: [{ id: 'data' }] }, '/shop', now)).toEqual(['-/shop/logs/x']);
    expect(change({}, '/shop', now)).toEqual([]);
  });

  test('multiplies instance counts by scaleBy and rounds up', () => {
    const update = readGroup({ scaleBy: 0.5 }, '/shop', groupsNow(['/shop/web', '/shop/data/db', '/other']));
    expect(update).toMatchObject({ kind: 'tree' });
    const apps = isSpecErrors(update) || update.kind === 'version' ? [] : [...update.apps.values()];
    expect(apps.map((spec) => [spec?.id, spec?.instances])).toEqual([
      ['/shop/web', 2],
      ['/shop/data/db', 2],
    ]);
    expect(change({ scaleBy: 2, apps: [] }, '/shop', groupsNow([]))).toEqual([expect.stringContaining('/scaleBy: ')]);
  });

  test('rejects a scaleBy that exceeds the instance limit', () => {
    expect(change({ scaleBy: 50_000 }, '/shop', groupsNow(['/shop/web']))).toEqual([
      '/scaleBy: /shop/web would have 150000 instances: must be 100000 or less',
    ]);
  });

  test('accepts an earlier version only without other keys', () => {
    expect(change({ version: 'v' }, '/shop', groupsNow([]))).toEqual(['v']);
    expect(change({ version: 'v', groups: [] }, '/shop', groupsNow([]))).toEqual([
      expect.stringContaining('/version: '),
    ]);
  });

  test('reports the path of each validation error', () => {
    const tree = {
      id: 'shop',
      groups: [
        {
          id: 'a',
          apps: [
            { id: 'web', cmd: 'x' },
            { id: 'web', cmd: 1 },
          ],
        },
      ],
    };
    expect(change(tree, '/', groupsNow([]))).toEqual(['/groups(0)/apps(1)/cmd: must be text']);
    expect(change({ groups: [{ id: '/other' }] }, '/shop', groupsNow([]))).toEqual([
      '/groups(0)/id: the group must be a direct child of /shop',
    ]);
    expect(change({ apps: [{ id: 'web', cmd: 'x' }] }, '/', groupsNow(['/web/a']))).toEqual([
      '/apps: /web is a group and cannot also be an app',
    ]);
  });

  test('scans the existing apps a constant number of times for any number of groups', () => {
    class CountedApps extends Map<string, AppSpec> {
      walks = 0;
      override keys(): MapIterator<string> {
        this.walks++;
        return super.keys();
      }
    }
    const names = Array.from({ length: 50 }, (_, i) => `g${i}`);
    const apps = new CountedApps(names.map((name) => [`/${name}/old`, app(`/${name}/old`)]));
    const groups = names.map((id) => ({ id, apps: [{ id: 'new', cmd: 'x' }], groups: [] }));
    expect(change({ groups }, '/', { apps, groups: new Map() })).toHaveLength(100);
    expect(apps.walks).toBeLessThan(5);
  });

  test('rejects a duplicate group', () => {
    const twice = {
      groups: [
        { id: 'a', apps: [{ id: 'x', cmd: 'x' }] },
        { id: 'a', apps: [] },
      ],
    };
    expect(change(twice, '/', groupsNow([]))).toEqual(['/groups: group ids must be unique']);
  });

  test('deletes an omitted group with its apps, subgroups and settings', () => {
    const note = (id: string) => ({ id, dependencies: ['/db'], enforceRole: false });
    const now = groupsNow(
      ['/shop/a/b/web', '/shop/c/web'],
      ['/', '/shop', '/shop/a', '/shop/a/b', '/shop/c'].map(note),
    );
    const update = readGroup({ groups: [{ id: 'c' }] }, '/shop', now);
    if (isSpecErrors(update) || update.kind === 'version') throw new Error('this is a tree');
    expect([...update.apps]).toEqual([['/shop/a/b/web', null]]);
    expect([...update.groups].filter(([, kept]) => kept === null).map(([id]) => id)).toEqual(['/shop/a', '/shop/a/b']);
  });

  test('gives apps the role of a group with enforceRole', () => {
    const update = readGroup({ id: 'shop', enforceRole: true, apps: [{ id: 'web', cmd: 'x' }] }, '/', groupsNow([]));
    expect(update).toMatchObject({ kind: 'tree' });
    if (isSpecErrors(update) || update.kind === 'version') return;
    expect(update.apps.get('/shop/web')?.role).toBe('shop');
    expect(update.groups.get('/shop')).toEqual({ id: '/shop', dependencies: [], enforceRole: true });
  });
});

test('serializeGroupTree returns the apps and groups as a tree', () => {
  const apps = new Map(['/shop/web', '/shop/data/db', '/top'].map((id) => [id, id]));
  const notes = new Map([['/shop/data', { id: '/shop/data', dependencies: ['/top'], enforceRole: false }]]);
  const bare = { dependencies: [], groups: [], pods: [], version: 'v' };
  const data = { ...bare, id: '/shop/data', apps: ['/shop/data/db'], dependencies: ['/top'] };
  const shop = { ...bare, id: '/shop', apps: ['/shop/web'], groups: [data] };
  expect(serializeGroupTree('/', apps, notes, 'v')).toEqual({ ...bare, id: '/', apps: ['/top'], groups: [shop] });
  expect(serializeGroupTree('/shop/data', apps, notes, 'v')).toEqual(data);
  expect(serializeGroupTree('/', new Map(), new Map(), 'v')).toEqual({ ...bare, id: '/', apps: [] });
  expect(serializeGroupTree('/none', apps, notes, 'v')).toBeUndefined();
});
