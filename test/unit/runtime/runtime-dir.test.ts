/** Where container records go: the same place after every restart, never a place that somebody else may write. */
import {
  chmodSync,
  existsSync,
  lstatSync,
  mkdirSync,
  mkdtempSync,
  readlinkSync,
  rmSync,
  statfsSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { MesoError } from '../../../src/base/error.js';
import { explainCopiedWorkDir, openRuntimeDir, removeRuntimeDir } from '../../../src/runtime/state/runtime-dir.js';

const TMPFS_MAGIC = 0x01021994;
const MIN_FREE_BYTES = 256 * 1024 * 1024;
const SHM = '/dev/shm';

/** Why the cases in memory cannot run here. */
function findObstacle(): string | undefined {
  if (process.geteuid?.() !== 0) return 'not root';
  if (!existsSync(SHM)) return `no ${SHM}`;
  const { bavail, bsize, type } = statfsSync(SHM);
  return type === TMPFS_MAGIC && bavail * bsize >= MIN_FREE_BYTES ? undefined : `${SHM} is no tmpfs with enough room`;
}

const obstacle = findObstacle();

let workDir: string;
let root: string;

beforeEach(() => {
  workDir = mkdtempSync(join(tmpdir(), 'mesoctl-runtime-dir-'));
  root = mkdtempSync(join(obstacle === undefined ? SHM : tmpdir(), 'mesoctl-runtime-dir-'));
});

afterEach(() => {
  for (const path of [workDir, root]) rmSync(path, { recursive: true, force: true });
});

describe('without memory', () => {
  it('is a private directory of the work directory', () => {
    expect(openRuntimeDir(workDir, { roots: ['/nowhere', tmpdir()] })).toBe(`${workDir}/runtime`);
    expect(lstatSync(`${workDir}/runtime`).mode & 0o777).toBe(0o700);
    expect(openRuntimeDir(workDir, { roots: [root] })).toBe(`${workDir}/runtime`);
  });

  it('says which directory cannot be made', () => {
    writeFileSync(`${workDir}/file`, '');
    expect(() => openRuntimeDir(`${workDir}/file`)).toThrow(expect.objectContaining({ code: 'DISK' }));
  });
});

/** What a supervisor writes of a container. */
function record(runtimeDir: string, sandboxOf: string): string {
  const dir = join(runtimeDir, 'containers/c1');
  mkdirSync(dir, { recursive: true });
  const numbers = ['supervisor_pid', 'supervisor_ticks', 'init_pid', 'init_ticks'].map((name) => `${name} 1`);
  const lines = ['mesoctl 1', 'id c1', 'boot_id b', `sandbox ${sandboxOf}/slaves/s/x`, ...numbers, 'end', ''];
  writeFileSync(join(dir, 'container'), lines.join('\n'));
  return dir;
}

/** Where a work directory was copied to, or moved. */
function elsewhere(): string {
  const path = mkdtempSync(join(tmpdir(), 'mesoctl-runtime-dir-'));
  onTestFinished(() => rmSync(path, { recursive: true }));
  return path;
}

describe('a new agent', () => {
  it('leaves the containers alone that its work directory was copied with', () => {
    const copy = elsewhere();
    const copied = record(join(copy, 'runtime'), workDir);
    expect(openRuntimeDir(copy, { roots: [] })).toBe(`${copy}/runtime`);
    expect(existsSync(copied)).toBe(true);
    expect(openRuntimeDir(copy, { roots: [], isNew: true })).toBe(`${copy}/runtime`);
    expect(existsSync(copied)).toBe(false);
  });

  it.each([
    ['itself, by another name', () => workDir],
    ['gone: it was moved', () => '/nowhere'],
  ])('finds its own where the old work directory is %s', (_, origin) => {
    const link = join(elsewhere(), 'link');
    symlinkSync(workDir, link);
    const own = record(join(workDir, 'runtime'), origin());
    openRuntimeDir(link, { roots: [], isNew: true });
    expect(existsSync(own)).toBe(true);
  });
});

describe.skipIf(obstacle !== undefined)('in memory (needs root and a tmpfs at /dev/shm)', () => {
  const open = () => openRuntimeDir(workDir, { roots: ['/nowhere', root] });

  it('is not shared with a new agent on a copy of the work directory', () => {
    const kept = record(open(), workDir);
    const copy = elsewhere();
    symlinkSync(open(), join(copy, 'runtime'));
    expect(openRuntimeDir(copy, { roots: [root] })).toBe(open());
    expect(openRuntimeDir(copy, { roots: [root], isNew: true })).not.toBe(open());
    expect(existsSync(kept)).toBe(true);
    expect(openRuntimeDir(workDir, { roots: [root], isNew: true })).toBe(open());
    expect(existsSync(kept)).toBe(true);
  });

  it('is said to be that of another agent where the work directory was copied', () => {
    const target = open();
    const locked = new MesoError('WORK_DIR_LOCKED', `another agent uses ${target}`);
    expect(explainCopiedWorkDir(locked, workDir)).toBe(locked);
    const copy = elsewhere();
    symlinkSync(target, join(copy, 'runtime'));
    expect(explainCopiedWorkDir(locked, copy)).toMatchObject({
      code: 'WORK_DIR_LOCKED',
      message: `${copy} is a copy of the work directory of another agent, which runs`,
      suggestions: [expect.stringContaining(`rm -r ${copy}/checkpoint`)],
    });
    const other = new Error('something else');
    expect(explainCopiedWorkDir(other, copy)).toBe(other);
  });

  it('is private, linked from the work directory, and the same after a restart', () => {
    const target = open();
    expect(target.startsWith(`${root}/mesoctl/`)).toBe(true);
    expect(readlinkSync(`${workDir}/runtime`)).toBe(target);
    expect(lstatSync(target).mode & 0o777).toBe(0o700);
    writeFileSync(`${target}/kept`, '');
    expect(openRuntimeDir(workDir, { roots: [] })).toBe(target);
    expect(existsSync(`${target}/kept`)).toBe(true);
  });

  it('is another one for another work directory', () => {
    const other = mkdtempSync(join(tmpdir(), 'mesoctl-runtime-dir-'));
    expect(openRuntimeDir(other, { roots: [root] })).not.toBe(open());
    rmSync(other, { recursive: true });
  });

  it('is made again after a boot has emptied the memory', () => {
    const target = open();
    rmSync(`${root}/mesoctl`, { recursive: true });
    expect(open()).toBe(target);
    expect(lstatSync(target).mode & 0o777).toBe(0o700);
  });

  it('becomes a directory of the work directory when the memory is gone for good', () => {
    open();
    rmSync(root, { recursive: true });
    writeFileSync(root, '');
    expect(open()).toBe(`${workDir}/runtime`);
    expect(lstatSync(`${workDir}/runtime`).isDirectory()).toBe(true);
  });

  it('leaves the records where an agent has them already', () => {
    mkdirSync(`${workDir}/runtime`);
    expect(open()).toBe(`${workDir}/runtime`);
  });

  it('is not where others prepared a place for it', () => {
    mkdirSync(`${root}/mesoctl`);
    chmodSync(`${root}/mesoctl`, 0o777);
    expect(open()).toBe(`${workDir}/runtime`);
    rmSync(`${workDir}/runtime`, { recursive: true });
    rmSync(`${root}/mesoctl`, { recursive: true });
    symlinkSync(workDir, `${root}/mesoctl`);
    expect(open()).toBe(`${workDir}/runtime`);
  });

  it('is removed on request, and nothing else is', () => {
    const target = open();
    mkdirSync(`${target}/containers/c1`, { recursive: true });
    removeRuntimeDir(workDir);
    expect(existsSync(target)).toBe(false);
    expect(existsSync(`${workDir}/runtime`)).toBe(false);
    mkdirSync(`${workDir}/runtime`);
    removeRuntimeDir(workDir);
    expect(existsSync(`${workDir}/runtime`)).toBe(true);
  });
});
