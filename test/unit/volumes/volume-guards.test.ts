/** The checks between a task or account and a volume: host paths, the mode of volumes/roles, and transfer permissions. */
import {
  chmodSync,
  chownSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  realpathSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { beforeEach, describe, expect, it } from 'vitest';
import { isRejection } from '../../../src/base/rejection.js';
import { findDeniedVolumeAction, mayImportSetuid } from '../../../src/daemon/agent/auth/volume-rules.js';
import type { Exchange } from '../../../src/http/exchange.js';
import { makeHostDirectories } from '../../../src/runtime/volumes/host-access.js';
import { type HostPathRules, resolveOrCreateHostPath } from '../../../src/runtime/volumes/host-path.js';
import { hostPathOf } from '../../../src/runtime/volumes/requested-volumes.js';
import { allowVolumeAccess, restrictVolumeAccess } from '../../../src/runtime/volumes/volume-access.js';
import type { Caller } from '../../../src/security/caller.js';
import { parseAcls } from '../../../src/security/rules/acls.js';
import { createApprover } from '../../../src/security/rules/create-approver.js';

let scratch: string;
const at = (path: string) => `${scratch}/${path}`;

beforeEach(() => {
  scratch = realpathSync(mkdtempSync(join(tmpdir(), 'mesoctl-volume-guards-')));
  chmodSync(scratch, 0o755);
  return () => rmSync(scratch, { recursive: true });
});

describe('a host path', () => {
  const resolve = (path: string, rules: Partial<HostPathRules> = {}) =>
    resolveOrCreateHostPath(path, {
      creationDirs: [at('unused'), at('allowed')],
      hiddenDirs: [at('private'), at('hidden')],
      devices: false,
      ...rules,
    }).then(({ realPath }) => realPath);
  const refusal = (text: string) => ({ code: 'LAUNCH_FAILED', message: expect.stringContaining(text) });

  beforeEach(() => {
    for (const name of ['hidden/keys', 'hidden-not', 'data']) mkdirSync(at(name), { recursive: true });
    writeFileSync(at('file'), '');
    symlinkSync('hidden', at('link'));
  });

  it('is an absolute host_path, or the path of a HOST_PATH source', () => {
    const volumes = [
      { host_path: '/a' },
      { host_path: 'a/' },
      { source: { host_path: { path: '/b' } } },
      { source: {} },
    ];
    expect(volumes.map((one) => hostPathOf({ container_path: 'x', mode: 'RW', ...one }))).toEqual([
      '/a',
      undefined,
      '/b',
      undefined,
    ]);
  });

  it.each([
    ['data/../data', "must not contain '..'"],
    ['hidden', 'is hidden from tasks'],
    ['hidden/keys', 'is hidden from tasks'],
    ['link/keys', 'is hidden from tasks'],
    ['file/below', 'cannot be used'],
    ['data/new', 'is not below --host-path-volume-force-creation'],
    ['allowed-not/new', 'is not below --host-path-volume-force-creation'],
  ])('is refused: %s', async (path, message) => {
    await expect(resolve(at(path))).rejects.toMatchObject(refusal(message));
  });

  it('must be absolute', async () => {
    await expect(resolve(at('data').slice(1))).rejects.toMatchObject(refusal('must be absolute'));
  });

  it.each(['hidden-not', 'file', 'allowed/new/deep'])('is accepted: %s', async (path) => {
    expect([await resolve(at(path)), existsSync(at(path))]).toEqual([at(path), true]);
  });

  it.each(['with space', 'with\nline', '0 0 0 0'])(
    'keeps the name %j when it is created and resolved',
    async (name) => {
      expect(await resolve(at(`allowed/${name}/x`))).toBe(at(`allowed/${name}/x`));
    },
  );

  it('is created below a creation directory that is a link', async () => {
    symlinkSync('data', at('allowed'));
    expect(await resolve(at('allowed/new'))).toBe(at('data/new'));
  });

  it('may be a device only if the container has no image', async () => {
    await expect(resolve('/dev/null')).rejects.toMatchObject(refusal('is a device'));
    expect(await resolve('/dev/null', { devices: true })).toBe('/dev/null');
  });

  it('is not created through a link that leaves the creation directory', async () => {
    mkdirSync(at('allowed'));
    symlinkSync('../data', at('allowed/out'));
    await expect(resolve(at('allowed/out/new'))).rejects.toMatchObject(refusal('cannot be created'));
    expect(existsSync(at('data/new'))).toBe(false);
  });

  describe('with Docker semantics', () => {
    const userOf = (offset: number) => ({
      uid: statSync(scratch).uid + offset,
      gid: statSync(scratch).gid,
      groups: [],
    });

    it("is created for the agent's user, and for the owner of the nearest directory", async () => {
      expect(await resolve(at('data/a/b'), { createsMissing: true })).toBe(at('data/a/b'));
      expect(await resolve(at('data/c/d'), { createsMissing: true, hostUser: userOf(0) })).toBe(at('data/c/d'));
    });

    it.each([
      ['data/new', 1, 'does not own'],
      ['link/new', 0, 'is hidden from tasks'],
    ])('is not created at %s', async (path, offset, message) => {
      const created = resolve(at(path), { createsMissing: true, hostUser: userOf(offset) });
      await expect(created).rejects.toMatchObject(refusal(message));
      expect(existsSync(at(path))).toBe(false);
    });

    it.skipIf(process.getuid?.() !== 0).each([
      [true, 1],
      [false, 0],
    ])('belongs to the host user below a creation directory: %s (needs root)', async (createsMissing, uid) => {
      const path = await resolve(at('allowed/new'), { createsMissing, hostUser: userOf(1) });
      expect(statSync(path).uid).toBe(uid);
    });
  });
});

it.each([
  ['has been replaced by a link', 'link', 0, 'symbolic links are not followed'],
  ['has been given another owner', 'data', 1, 'EPERM'],
])('nothing is created below a checked directory that %s', async (_, top, offset, message) => {
  mkdirSync(at('data'));
  symlinkSync('data', at('link'));
  const uidOfTop = statSync(scratch).uid + offset;
  await expect(makeHostDirectories({ top: at(top), uidOfTop, relativePath: 'new' })).rejects.toThrow(message);
  expect(existsSync(at('data/new'))).toBe(false);
});

describe('volumes/roles', () => {
  const modeOf = (path: string) => statSync(at(path)).mode & 0o777;
  const volumes = () => ['work/volumes/roles/db/data', 'mount/volumes/roles/a/b/disk'].map(at);

  beforeEach(() => {
    for (const path of volumes()) mkdirSync(path, { recursive: true });
    for (const disk of ['work', 'mount']) chmodSync(at(`${disk}/volumes/roles`), 0o750);
  });

  it('is closed unless a task needs it open, and never above a MOUNT disk', async () => {
    await restrictVolumeAccess(volumes(), () => true);
    expect(modeOf('work/volumes/roles')).toBe(0o750);
    await restrictVolumeAccess(volumes(), () => false);
    expect([modeOf('work/volumes/roles'), modeOf('mount/volumes/roles')]).toEqual([0o700, 0o750]);
  });

  it.skipIf(process.getuid?.() !== 0)('admits a user to its own volume only, when closed (needs root)', async () => {
    const hostUser = { uid: 1234, gid: 1234, groups: [] };
    const [own, other] = [at('work/volumes/roles/db/data'), at('work/volumes/roles/db/other')];
    mkdirSync(other);
    chownSync(own, hostUser.uid, hostUser.gid);
    chmodSync(at('work/volumes/roles'), 0o700);
    const rules = { creationDirs: [], hiddenDirs: [], devices: false, hostUser };
    expect(await resolveOrCreateHostPath(own, rules)).toMatchObject({ realPath: own });
    await expect(resolveOrCreateHostPath(other, rules)).rejects.toThrow('persistent volumes of other users');
  });

  it("is opened if it is closed, and otherwise keeps the operator's mode", async () => {
    await allowVolumeAccess(volumes());
    expect(modeOf('work/volumes/roles')).toBe(0o750);
    chmodSync(at('work/volumes/roles'), 0o700);
    await allowVolumeAccess(volumes());
    expect(modeOf('work/volumes/roles')).toBe(0o755);
  });
});

describe('a transfer', () => {
  function exchangeOf(bounds: Partial<Caller>, written: object = {}): Pick<Exchange, 'approves'> {
    const acls = parseAcls(written);
    if (isRejection(acls)) throw new Error(acls.message);
    const approver = createApprover({ acls, hasAccounts: true });
    const caller: Caller = { proof: 'token', principal: 'ann', level: 'operate', ...bounds };
    return { approves: (action, object) => approver.approves(caller, action, object) };
  }
  const deny = (action: string, key: string, value: string) => ({
    [action]: [{ principals: { type: 'NONE' }, [key]: { values: [value] } }],
  });

  it.each<[string, Partial<Caller>, object, string]>([
    ['its role', { roles: ['db'] }, {}, 'view export import replace'],
    ['another role', { roles: ['web'] }, {}, ''],
    ['level view', { level: 'view' }, {}, 'view'],
    ['level deploy', { level: 'deploy' }, {}, 'view export'],
    ['the framework that created it', { level: 'framework', principal: 'creator' }, {}, 'view export import replace'],
    ['another framework', { level: 'framework' }, {}, 'view'],
    ['no view_roles', {}, deny('view_roles', 'roles', 'db'), 'export import replace'],
    ['no create_volumes', {}, deny('create_volumes', 'roles', 'db'), 'view export'],
    ['no destroy_volumes', {}, deny('destroy_volumes', 'creator_principals', 'creator'), 'view export import'],
  ])('is allowed by the actions of an account with %s', (_, bounds, acls, expected) => {
    const allowed = (['view', 'export', 'import', 'replace'] as const).filter(
      (access) =>
        findDeniedVolumeAction(exchangeOf(bounds, acls), access, { role: 'db', creator: 'creator' }) === undefined,
    );
    expect(allowed.join(' ')).toBe(expected);
  });

  it('imports setuid files only for a caller who may start both tasks and sessions as root', () => {
    const denied = [
      exchangeOf({ runAs: ['www'] }),
      exchangeOf({ roles: ['web'] }),
      exchangeOf({}, deny('run_tasks', 'users', 'root')),
      exchangeOf({}, deny('launch_nested_container_sessions_as_user', 'users', 'root')),
    ];
    expect(denied.map((exchange) => mayImportSetuid(exchange, 'db', false))).toEqual([false, false, false, false]);
    const allowed = exchangeOf({ roles: ['db'], runAs: ['root'] });
    expect([false, true].map((forbidsRoot) => mayImportSetuid(allowed, 'db', forbidsRoot))).toEqual([true, false]);
  });
});
