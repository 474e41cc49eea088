/** Stops the agent before each step of a change to an identity file, and models what a power cut then leaves of it. */
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test, vi } from 'vitest';
import { IdentityFile } from '../../../src/runtime/volumes/identity/identity-file.js';
import type { Volume } from '../../../src/runtime/volumes/volume.js';
import { VolumeDirectories } from '../../../src/runtime/volumes/volume-directories.js';
import { silentLogger as logger } from '../http/fixture.js';

const disk = vi.hoisted(() => ({
  stepsLeft: Number.POSITIVE_INFINITY,
  onSync: (_path: string) => undefined as unknown,
}));

vi.mock(import('node:fs/promises'), async (importOriginal) => {
  const fs = await importOriginal();
  const step =
    (run: (...args: never[]) => unknown) =>
    async (...args: never[]) => {
      if (disk.stepsLeft-- <= 0) throw Object.assign(new Error('no space left'), { code: 'ENOSPC' });
      return run(...args);
    };
  const open: typeof fs.open = async (...args) => {
    const handle = await fs.open(...args);
    const sync = step(() => disk.onSync(String(args[0])));
    return Object.assign(handle, { sync, datasync: sync, writeFile: step(handle.writeFile.bind(handle)) });
  };
  return { ...fs, open, ...Object.fromEntries((['mkdir', 'rename', 'rmdir'] as const).map((n) => [n, step(fs[n])])) };
});

const scratch = mkdtempSync(join(tmpdir(), 'mesoctl-identity-crashes-'));
afterAll(() => rmSync(scratch, { recursive: true }));

const volume: Volume = { role: 'r', id: 'v', backingDisk: { kind: 'root' } };
const WRITE = [{ volume, access: 'write' }] as const;

/** An agent with one volume that has a file. `durable` is the generation that a power cut would leave. */
async function createAgent() {
  disk.stepsLeft = Number.POSITIVE_INFINITY;
  const workDir = mkdtempSync(join(scratch, 'work'));
  const file = new IdentityFile(workDir, volume).path;
  const state = { durable: 0, reported: 0, overclaims: 0, nowMs: 1_000, synced: [] as string[] };
  const syncedTexts = new Set<string>();
  disk.onSync = (path) => {
    state.synced.push(path);
    if (path === `${file}.new`) syncedTexts.add(readFileSync(path, 'utf8'));
    if (!path.endsWith('/identities')) return;
    const text = readFileSync(file, 'utf8');
    state.durable = syncedTexts.has(text) ? JSON.parse(text).generation : 0;
  };
  async function start() {
    const clock = { now: () => ({ monotonicMs: 0, unixMs: state.nowMs }) };
    const directories = new VolumeDirectories({ workDir, logger, clock });
    directories.identities.watch(([identity]) => {
      state.reported = identity?.generation ?? state.reported;
      if (state.reported > state.durable) state.overclaims++;
    });
    await directories.identities.load([volume]);
    return directories;
  }
  const data = join(workDir, 'volumes/roles/r/v');
  mkdirSync(data, { recursive: true });
  writeFileSync(join(data, 'file'), 'old');
  return { data, directories: await start(), start, state };
}

test('a launch proceeds, and no report exceeds the durable generation, wherever a raise fails', async () => {
  const outcomes = new Set<number>();
  for (let steps = 0, hasFailed = true; hasFailed; steps++) {
    const { directories, start, state } = await createAgent();
    disk.stepsLeft = steps;
    await directories.identities.admit(WRITE, [{ id: 'v', generation: 1_000, emptiedAt: 0 }]);
    hasFailed = disk.stepsLeft < 0;
    expect(state.reported).toBe(hasFailed ? 1_000 : 1_001);
    disk.stepsLeft = Number.POSITIVE_INFINITY;
    await start();
    expect(state.overclaims).toBe(0);
    outcomes.add(state.reported);
  }
  expect([...outcomes]).toEqual([1_000, 1_001]);
});

test('an interrupted import raises the generation exactly if it installs its files, and not to the time of the recovery', async () => {
  const outcomes = new Set<string>();
  for (let steps = 0, hasFailed = true; hasFailed; steps++) {
    const { data, directories, start, state } = await createAgent();
    disk.stepsLeft = steps;
    await directories
      .stagingOf(volume)
      .replace(async (directory) => writeFileSync(join(directory, 'file'), 'new'))
      .catch(() => undefined);
    hasFailed = disk.stepsLeft < 0;
    disk.stepsLeft = Number.POSITIVE_INFINITY;
    state.nowMs = 2 * Date.now();
    await (await start()).stagingOf(volume).recover();
    expect([state.overclaims, state.reported < state.nowMs]).toEqual([0, true]);
    outcomes.add(`${readFileSync(join(data, 'file'))} ${state.reported > 1_000}`);
  }
  expect([...outcomes]).toEqual(['old false', 'new true']);
});

test('an emptied volume is refused on a full disk, at its durable generation', async () => {
  const { data, directories } = await createAgent();
  rmSync(join(data, 'file'));
  disk.stepsLeft = 0;
  await expect(directories.identities.admit(WRITE, [{ id: 'v', generation: 0, emptiedAt: 0 }])).rejects.toMatchObject({
    found: [{ generation: 1_000, emptiedAt: 1_000 }],
  });
  await directories.identities.admit(WRITE, [{ id: 'v', generation: 0, emptiedAt: 1_000 }]);
});

test('the first file is synced before it is recorded, so that a power cut cannot empty the volume', async () => {
  const { data, state } = await createAgent();
  const order = state.synced.filter((path) => path === data || path.endsWith('.new'));
  expect(order).toEqual([data, expect.stringMatching(/\.new$/)]);
});
