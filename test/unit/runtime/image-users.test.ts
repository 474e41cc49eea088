/** How users are looked up in an image: the rules of Docker, and reading account files from untrusted layers. */
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, truncateSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { readImageFile } from '../../../src/runtime/docker-semantics/image-file.js';
import { resolveImageUser } from '../../../src/runtime/docker-semantics/image-user.js';
import { subordinateUserMap } from '../../../src/runtime/users/user-map.js';

describe('the user of an image', () => {
  const files = {
    passwd:
      'root:x:0:0::/root:/bin/sh\n#old:x:7:7::/old\napp:x:7:50::/home/app:/bin/sh\n1000:x:0:0::/trap\nhuge:x:4294967295:1::/\n',
    group: 'root:x:0:\nwheel:x:10:root\nstaff:x:50:\nssl:x:60:web,app\n',
  };

  it.each([
    [undefined, 0, [0, 10], '/root'],
    ['app', 7, [50, 60], '/home/app'],
    ['7', 7, [50, 60], '/home/app'],
    ['app:wheel', 7, [10], '/home/app'],
    [':staff', 0, [50], '/root'],
    ['1000', 1000, [0], '/'],
    ['1000:1000', 1000, [1000], '/'],
    ['team-a', 0, [0, 10], '/root'],
  ])('%s has the uid %i, the groups %j and the home %s', (user, uid, groups, home) => {
    expect(resolveImageUser({ user, rootAlias: 'team-a' }, files)).toEqual({ uid, gid: groups[0], groups, home });
  });

  it.each(['daemon', 'app:none', 'huge', '4294967295', '-1'])('%s is refused', (user) => {
    expect(() => resolveImageUser({ user }, files)).toThrow('does not exist in the image');
  });

  it('gets the groups of group-add', () => {
    expect(resolveImageUser({ user: '1:1', addedGroups: ['ssl', '9'] }, files).groups).toEqual([1, 60, 9]);
  });

  it.each(['webapp', 'app2', 'ap', 'App', 'web,apps'])('does not get a group whose members are %s', (members) => {
    const group = `staff:x:50:\nother:x:70:${members}\n`;
    expect(resolveImageUser({ user: 'app' }, { ...files, group }).groups).toEqual([50]);
  });

  it('can be nobody without account files', () => {
    expect(resolveImageUser({ user: 'nobody' }, { passwd: '', group: '' }).uid).toBe(65_534);
  });

  it("is refused outside the range of an ordinary host user's namespace", () => {
    expect(() => subordinateUserMap({ uid: 70_000, gid: 0, groups: [0] }, { uid: 5, gid: 5 })).toThrow(
      'cannot use the id 70000',
    );
  });
});

describe('a file of an image', () => {
  const dir = mkdtempSync(join(tmpdir(), 'mesoctl-layers-'));
  afterAll(() => rmSync(dir, { recursive: true }));

  /** A text that begins with `->` makes a symbolic link. */
  function layer(files: Readonly<Record<string, string>>, opaque: readonly string[] = []): string {
    const tree = join(mkdtempSync(join(dir, 'layer-')), 'tree');
    writeFileSync(join(tree, '../facts.json'), JSON.stringify({ opaque }));
    for (const [name, text] of Object.entries(files)) {
      const path = join(tree, name);
      mkdirSync(dirname(path), { recursive: true });
      if (text.startsWith('->')) symlinkSync(text.slice(2), path);
      else writeFileSync(path, text);
    }
    return tree;
  }
  const base = layer({ 'etc/passwd': 'base', 'usr/passwd': 'linked' });
  const outside = join(layer({ file: 'of the host' }), 'file');
  const read = (top: string) => readImageFile([base, top], '/etc/passwd');

  it.each([
    ['comes from the topmost layer', layer({ 'etc/passwd': 'top' }), 'top'],
    ['shows through a merged directory', layer({ 'etc/other': '' }), 'base'],
    ['is hidden by an opaque directory', layer({ 'etc/other': '' }, ['etc']), ''],
    ['is hidden by a file in place of its directory', layer({ etc: '' }), ''],
    ['is found through a linked directory', layer({ etc: '->/usr' }), 'linked'],
    [
      'stays in the image where a link climbs above the root',
      layer({ 'etc/passwd': '->../../../usr/passwd' }),
      'linked',
    ],
    ['is never a file of the host', layer({ 'etc/passwd': `->${outside}` }), ''],
  ])('%s', async (_title, top, text) => {
    expect(await read(top)).toBe(text);
  });

  it('is refused if it links to itself or is huge', async () => {
    await expect(read(layer({ 'etc/passwd': '->passwd' }))).rejects.toThrow('too many levels');
    const huge = layer({ 'etc/passwd': '' });
    truncateSync(join(huge, 'etc/passwd'), 1 << 30);
    await expect(read(huge)).rejects.toThrow('is larger than');
  });
});
