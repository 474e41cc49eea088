/** The single executable: in an empty root directory, where it cannot unpack itself, and starting its own subprocesses. */
import assert from 'node:assert/strict';
import {
  chmodSync,
  chownSync,
  copyFileSync,
  cpSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { execa } from 'execa';
import { test } from 'vitest';
import { cleanEnvironment } from '../harness/cluster.mjs';
import { findSharedLibraries } from '../images/layers.js';
import { checkFullScreenTop } from './full-screen-top.js';
import type { Release } from './make.js';

const NOBODY = 65_534;

export function declareSingleExecutableTests(scratch: string, release: () => Release): void {
  const file = () => release().file(`-linux-${process.arch}`);
  const run = (args: readonly string[], home = join(scratch, 'program')) =>
    execa(file(), args, { env: cleanEnvironment({ MESOCTL_PROGRAM_DIR: home }), extendEnv: false, reject: false });

  /** Runs the executable as `uid` with only PATH and `environment`, in a mount namespace that `before` prepares. */
  function runAs(uid: number, before: string, environment: readonly string[], args: readonly string[]) {
    const user = ['setpriv', `--reuid=${uid}`, `--regid=${uid}`, '--clear-groups', 'env', '-i', 'PATH=/usr/bin:/bin'];
    const script = ['sh', '-c', `${before} && exec "$@"`, 'sh', ...user, ...environment, file(), ...args];
    return execa('unshare', ['--mount', ...script], { reject: false, cwd: '/' });
  }

  test('runs a task in a root directory that has only its libraries and echo', async ({ annotate }) => {
    const root = mkdtempSync(join(scratch, 'root-'));
    const libraries = new Set(findSharedLibraries([file(), '/bin/echo']));
    for (const path of [...libraries, '/bin/echo']) cpSync(path, join(root, path), { dereference: true });
    copyFileSync(file(), join(root, 'mesoctl'));
    for (const name of ['proc', 'dev', 'tmp']) mkdirSync(join(root, name));
    const script = `mount --bind "$0" "$0" && mount -t proc proc "$0/proc" && mount --rbind /dev "$0/dev" &&
      exec env -i PATH=/bin "$(command -v chroot)" "$0" /mesoctl dev -- echo hi`;
    assert.equal((await execa('unshare', ['--mount', 'sh', '-c', script, root])).stdout, 'hi');
    await annotate(`${libraries.size} libraries`);
  });

  test('works as a client in a noexec home, and explains why daemons cannot start there', async () => {
    const home = mkdtempSync(join(scratch, 'home-'));
    const mount = `mount -t tmpfs -o noexec,uid=${NOBODY} none ${home}`;
    const as = (...args: string[]) => runAs(NOBODY, mount, [`HOME=${home}`], args);
    assert.equal((await as('context', 'add', 'prod', '--master', '127.0.0.1:1')).exitCode, 0);
    for (const args of [
      ['dev', '--', 'echo', 'hi'],
      ['master', 'start', '--port', '0'],
    ]) {
      const { exitCode, stderr } = await as(...args);
      assert.match(stderr, /noexec[\s\S]*MESOCTL_PROGRAM_DIR/);
      assert.doesNotMatch(stderr, /^\s+at |bug in mesoctl/m);
      assert.notEqual(exitCode, 0);
    }
    const other = mkdtempSync(join(scratch, 'other-'));
    chownSync(other, NOBODY, NOBODY);
    const withProgramDir = await runAs(
      NOBODY,
      mount,
      [`HOME=${home}`, `MESOCTL_PROGRAM_DIR=${other}`],
      ['dev', '--', 'echo', 'hi'],
    );
    assert.equal(withProgramDir.stdout, 'hi', withProgramDir.stderr);
  });

  test('reports a missing, unwritable or full home in one line', async () => {
    const small = mkdtempSync(join(scratch, 'small-'));
    for (const [uid, before, environment, why] of [
      [54_321, 'true', [], /the current user has no home/],
      [NOBODY, 'true', ['HOME=/nonexistent'], /permission denied.*\/nonexistent/],
      [NOBODY, `mount -t tmpfs -o size=1m,uid=${NOBODY} none ${small}`, [`HOME=${small}`], /no space left/],
    ] as const) {
      const { exitCode, stderr } = await runAs(uid, before, environment, ['--version']);
      assert.match(stderr, /^mesoctl: cannot unpack the executable \(.+\): set MESOCTL_PROGRAM_DIR to [^\n]+$/);
      assert.match(stderr, why);
      assert.equal(exitCode, 78);
    }
  });

  test('unpacks itself once when four first starts run concurrently', async () => {
    const home = join(scratch, 'a home with blanks');
    for (const { stdout, stderr } of await Promise.all([1, 2, 3, 4].map(() => run(['--version'], home))))
      assert.ok(stdout.startsWith(`mesoctl/${release().version}`), stderr);
    assert.equal(readdirSync(home).length, 1);
  });

  test('fetches URIs in a subprocess, and keeps Node from interpreting --env-file', async () => {
    const [data, variables] = [join(scratch, 'data.txt'), join(scratch, 'variables')];
    writeFileSync(data, 'fetched\n');
    chmodSync(data, 0o644);
    writeFileSync(variables, 'WORD=passed\nNODE_OPTIONS=--no-such-flag\n');
    const { stdout, stderr } = await run([
      'dev',
      '--uri',
      data,
      '--env-file',
      variables,
      '--',
      'cat data.txt; echo $WORD',
    ]);
    assert.equal(stdout, 'fetched\npassed', stderr);
  });

  test('appears in process lists as it was typed, with tokens hidden', async () => {
    const args = ['dev', '--local', '--', 'sh', '-c', 'tr -d \\\\0 </proc/$PPID/cmdline', '--token'];
    const { stdout, stderr } = await run([...args, 'mcj_secret']);
    assert.equal(stdout, [file(), ...args, '...'].join(' '), stderr);
  });

  test('runs full-screen top', () => checkFullScreenTop(file(), { MESOCTL_PROGRAM_DIR: join(scratch, 'program') }));

  test('starts masters as subprocesses with Node options', async () => {
    const { exitCode, stdout, stderr } = await run(['emulate', '--ladder', '10', '--duration', '1secs']);
    assert.equal(exitCode, 0, stderr);
    assert.match(stdout, /HEAP/);
  });
}
