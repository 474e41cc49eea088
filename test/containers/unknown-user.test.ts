/**
 * Runs mesoctl as containers often do: with a numeric uid that has no passwd entry and no home, through the executable
 * that is installed on PATH.
 */
import { spawnSync } from 'node:child_process';
import { chownSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { mesoctlPath } from '../harness/process.mjs';

const UID = 54_321;

let dir: string;
beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), 'mesoctl-unknown-user-'));
  chownSync(dir, UID, 0);
});
afterEach(() => rmSync(dir, { recursive: true }));

function mesoctl(...args: readonly string[]) {
  const { status, stdout, stderr } = spawnSync(mesoctlPath, args, {
    uid: UID,
    gid: 0,
    env: { PATH: process.env.PATH, TMPDIR: dir },
    encoding: 'utf8',
  });
  return { status, stdout, stderr };
}

const canRun = mesoctl('--version').status === 0;

describe.skipIf(!canRun)('a user without an entry in /etc/passwd (needs a checkout that other users can read)', () => {
  it('runs a task with mesoctl dev', () => {
    expect(mesoctl('dev', '--', 'id', '-u')).toMatchObject({ status: 0, stdout: `${UID}\n` });
  });

  it('passes --env-file to the task without Node intercepting the flag', () => {
    const file = join(dir, 'web.env');
    writeFileSync(file, 'MODE=fast\r\n', { mode: 0o644 });
    expect(mesoctl('dev', '--env-file', file, '--', 'sh', '-c', 'echo $MODE').stdout).toBe('fast\n');
    const { status, stderr } = mesoctl('task', 'launch', '--env-file', `${dir}/none`, '--', 'true');
    expect([status, stderr]).toEqual([2, expect.stringMatching(/^Error: --env-file .*none: ENOENT/)]);
  });

  it('is advised to pass --work-dir when starting a master', () => {
    const { status, stderr } = mesoctl('master', 'start', '--port', '0');
    expect([status, stderr]).toEqual([2, expect.stringContaining('Try: --work-dir DIR    BAD_INPUT 2')]);
  });
});
