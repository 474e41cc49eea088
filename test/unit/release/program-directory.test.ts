import {
  chmodSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  truncateSync,
  utimesSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import {
  chooseUnpackRoot,
  protectFromCleanup,
  removeUnusedBuilds,
  unpackProgramFiles,
} from '../../../src/cli/tools/single-executable/program-directory.js';

const DAY_MS = 86_400_000;
const CONTENTS = {
  name: 'mesoctl-1.0.0-0123456789abcdef',
  unixSeconds: 1_700_000_000,
  files: [
    { path: 'bin/run', size: 3, mode: 0o755 },
    { path: 'dist/a/empty', size: 0, mode: 0o644 },
    { path: 'dist/b', size: 4, mode: 0o644 },
  ],
};
const readFiles = () => Buffer.from('runtext');

let home: string;
beforeEach(() => {
  home = mkdtempSync(join(tmpdir(), 'mesoctl-program-'));
});
afterEach(() => rmSync(home, { recursive: true }));

describe('unpack', () => {
  test('writes files with their mode and build time, and skips a second unpack', () => {
    const directory = unpackProgramFiles(home, CONTENTS, readFiles);
    expect(CONTENTS.files.map(({ path }) => readFileSync(join(directory, path), 'utf8'))).toEqual(['run', '', 'text']);
    expect(statSync(join(directory, 'bin/run'))).toMatchObject({ mode: 0o100755, mtimeMs: 1_700_000_000_000 });
    expect(unpackProgramFiles(home, CONTENTS, () => expect.unreachable())).toBe(directory);
  });

  test('creates directories with mode 0755 regardless of the umask', () => {
    const umask = process.umask(0o077);
    try {
      const directory = unpackProgramFiles(join(home, 'a/b'), CONTENTS, readFiles);
      for (const path of [join(home, 'a'), join(directory, 'dist/a')]) expect(statSync(path).mode & 0o777).toBe(0o755);
    } finally {
      expect(process.umask(umask)).toBe(0o077);
    }
  });

  test('restores truncated and deleted files', () => {
    const directory = unpackProgramFiles(home, CONTENTS, readFiles);
    truncateSync(join(directory, 'dist/b'));
    rmSync(join(directory, 'bin'), { recursive: true });
    unpackProgramFiles(home, CONTENTS, readFiles);
    expect(['bin/run', 'dist/b'].map((path) => readFileSync(join(directory, path), 'utf8'))).toEqual(['run', 'text']);
    expect(readdirSync(join(directory, 'dist')).sort()).toEqual(['a', 'b']);
  });

  test('rejects a world-writable directory and a symlink', () => {
    const directory = unpackProgramFiles(home, CONTENTS, readFiles);
    chmodSync(directory, 0o777);
    expect(() => unpackProgramFiles(home, CONTENTS, readFiles)).toThrow(/can be modified by other users/);
    rmSync(directory, { recursive: true });
    symlinkSync(home, directory);
    expect(() => unpackProgramFiles(home, CONTENTS, readFiles)).toThrow(/can be modified by other users/);
  });
});

test('removes builds that were unused for a week, and keeps other directories', () => {
  const [own, unused, used, foreign] = [
    'mesoctl-3-3333333333333333',
    'mesoctl-1-1111111111111111',
    'mesoctl-2-2222222222222222',
    'mesoctl-notes',
  ].map((name) => {
    const path = join(home, name);
    mkdirSync(path);
    utimesSync(path, 0, 0);
    return path;
  }) as [string, string, string, string];
  protectFromCleanup(used);
  removeUnusedBuilds(home, own, Date.now() + 6 * DAY_MS);
  expect([own, unused, used, foreign].map((path) => existsSync(path))).toEqual([true, false, true, true]);
  removeUnusedBuilds(home, own, Date.now() + 8 * DAY_MS);
  expect(existsSync(used)).toBe(false);
});

test.each([
  [{ MESOCTL_PROGRAM_DIR: '/opt/m' }, true, '/opt/m'],
  [{ XDG_CACHE_HOME: '/home/a/cache' }, true, '/var/lib/mesoctl/program'],
  [{ XDG_CACHE_HOME: '/home/a/cache', MESOCTL_PROGRAM_DIR: '' }, false, '/home/a/cache/mesoctl'],
])('the unpack directory for %j (root: %s) is %s', (env, isRoot, expected) => {
  expect(chooseUnpackRoot(env, isRoot)).toBe(expected);
});
