// Sandboxes in a sandbox whose owner puts links where directories should be: nothing outside is made, changed or deleted.
import { existsSync, mkdirSync, mkdtempSync, readdirSync, rmSync, statSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { ClientSandboxes, type ClientSandboxLocation } from '../../../src/daemon/agent/containers/client-sandboxes.js';
import { SandboxFiles } from '../../../src/runtime/sandbox/files.js';

let scratch: string;
let workDir: string;
let outer: ClientSandboxLocation;
let sandboxes: ClientSandboxes;
const fill = async (path: string) => writeFileSync(join(path, 'file'), 'x');

beforeEach(() => {
  scratch = mkdtempSync(join(tmpdir(), 'mesoctl-sandboxes-'));
  workDir = join(scratch, 'work');
  const path = join(workDir, 'slaves/task');
  mkdirSync(path, { recursive: true });
  outer = { path, top: path };
  const collector = { schedule: () => undefined, unschedule: async () => false };
  sandboxes = new ClientSandboxes({ workDir, collector, files: new SandboxFiles() });
});
afterEach(() => rmSync(scratch, { recursive: true, force: true }));

it('are filled before they are there, begin empty, and are deleted', async () => {
  const place = sandboxes.place('a', outer);
  const inner = sandboxes.place('b', place);
  expect(inner).toEqual({ path: `${outer.path}/containers/a/containers/b`, top: outer.path });
  await sandboxes.create(place, undefined, async (path) => {
    expect([existsSync(place.path), path.startsWith(outer.path)]).toEqual([false, false]);
    await fill(path);
  });
  expect(statSync(place.path).mode & 0o777).toBe(0o750);
  await sandboxes.create(inner, undefined, fill);
  expect(existsSync(`${inner.path}/file`)).toBe(true);
  await sandboxes.create(place, undefined, fill);
  expect(readdirSync(place.path)).toEqual(['file']);
  await sandboxes.remove(place);
  await sandboxes.remove(place);
  expect([readdirSync(`${outer.path}/containers`), readdirSync(`${workDir}/containers`)]).toEqual([[], []]);
});

it('keep what the last container of that id has left, with the new files, and when there are none to be had', async () => {
  const place = sandboxes.place('plugin', undefined);
  await sandboxes.create(place, undefined, fill);
  mkdirSync(join(place.path, 'data'));
  const fails = sandboxes.create(place, undefined, async (path) => {
    await fill(path);
    rmSync(path, { recursive: true });
    throw new Error('no such file');
  });
  await expect(fails).rejects.toThrow('no such file');
  await sandboxes.create(place, undefined, async (path) => {
    mkdirSync(join(path, 'file'));
    writeFileSync(join(path, 'new'), 'x');
  });
  expect([readdirSync(place.path).sort(), statSync(join(place.path, 'file')).isDirectory()]).toEqual([
    ['data', 'file', 'new'],
    true,
  ]);
  expect(readdirSync(`${workDir}/containers`)).toEqual(['plugin']);
});

it('do not leave the sandbox that they are in', async () => {
  const outside = join(scratch, 'outside');
  mkdirSync(join(outside, 'a'), { recursive: true });
  writeFileSync(join(outside, 'a/precious'), 'x');
  symlinkSync(outside, `${outer.path}/containers`);
  const place = sandboxes.place('a', outer);
  await expect(sandboxes.create(place, undefined, fill)).rejects.toMatchObject({ code: 'DISK' });
  await sandboxes.remove(place);
  expect([readdirSync(outside), readdirSync(join(outside, 'a'))]).toEqual([['a'], ['precious']]);
  expect(readdirSync(`${workDir}/containers`)).toEqual([]);
});
