import { chmodSync, mkdirSync, mkdtempSync, realpathSync, rmSync, statSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeEach, describe, expect, it } from 'vitest';
import type { UserIds } from '../../../src/runtime/users/users.js';
import { resolveOrCreateHostPath } from '../../../src/runtime/volumes/host-path.js';

const scratch = realpathSync(mkdtempSync(join(tmpdir(), 'mesoctl-host-path-')));
chmodSync(scratch, 0o755);
afterAll(() => rmSync(scratch, { recursive: true, force: true }));

describe('a host volume below volumes/roles', () => {
  const roles = join(scratch, 'volumes/roles');
  mkdirSync(join(roles, 'db/data/base'), { recursive: true });
  symlinkSync('db/data', join(roles, 'link'));
  const { gid, uid } = statSync(roles);
  const other = { uid: uid + 1, gid: gid + 1, groups: [] };
  const find = (path: string, hostUser: UserIds | undefined) =>
    resolveOrCreateHostPath(join(roles, path), { creationDirs: [], hiddenDirs: [], devices: true, hostUser }).then(
      ({ realPath }) => realPath,
    );
  beforeEach(() => chmodSync(roles, 0o700));

  it.each(['db', 'db/data', 'db/data/base', 'link'])('is refused to another user: %s', async (path) => {
    await expect(find(path, other)).rejects.toThrow('persistent volumes of other users');
  });

  it.each([
    ["the agent's user", undefined],
    ["the volume's owner", { ...other, uid }],
    ["the volume's group", { ...other, groups: [gid] }],
  ])('is allowed for %s', async (_, user) => {
    expect(await find('db/data/base', user)).toBe(join(roles, 'db/data/base'));
  });

  it('is governed only by file modes if volumes/roles is world-readable', async () => {
    chmodSync(roles, 0o755);
    expect(await find('db', other)).toBe(join(roles, 'db'));
  });
});
