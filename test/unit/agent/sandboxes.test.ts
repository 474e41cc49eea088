import { existsSync, mkdtempSync, readlinkSync, rmSync, statSync, utimesSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import type { Instant } from '../../../src/base/clock.js';
import { Sandboxes } from '../../../src/daemon/agent/shell/sandboxes.js';
import { SandboxCollector } from '../../../src/runtime/sandbox/collector.js';
import { SandboxFiles } from '../../../src/runtime/sandbox/files.js';
import { silentLogger, until } from '../http/fixture.js';

const IDS = { agentId: 'S0', frameworkId: 'f', executorId: 't1', containerId: 'c1', taskId: 't1' };
let workDir: string;
let collector: SandboxCollector;
let files: SandboxFiles;
let sandboxes: Sandboxes;

beforeEach(async () => {
  workDir = mkdtempSync(join(tmpdir(), 'mesoctl-sandboxes-'));
  open({ gcDelayMs: 3_600_000 });
  await sandboxes.open('S0');
});
afterEach(async () => {
  await collector.close();
  rmSync(workDir, { recursive: true, force: true });
});

function open({ gcDelayMs }: { readonly gcDelayMs: number }): void {
  files = new SandboxFiles();
  collector = new SandboxCollector({
    workDir,
    gcDelayMs,
    gcDiskHeadroom: 0.1,
    diskWatchIntervalMs: 3_600_000,
    clock: { now: (): Instant => ({ monotonicMs: performance.now(), unixMs: Date.now() }) },
    log: silentLogger,
    onRemoved: () => undefined,
  });
  sandboxes = new Sandboxes({ workDir, collector, files, logger: silentLogger });
}

test('a new sandbox is immediately readable by its host path and its virtual paths', async () => {
  const path = await sandboxes.create(IDS, undefined);
  expect(path).toBe(sandboxes.path(IDS));
  writeFileSync(join(path, 'stdout'), 'x');
  for (const shown of [
    `${path}/stdout`,
    '/frameworks/f/executors/t1/runs/latest/stdout',
    '/frameworks/f/executors/t1/runs/c1/stdout',
  ])
    expect(await files.read(shown, 0)).toMatchObject({ sizeBytes: 1 });
});

test("a group task's sandbox is nested in the executor's sandbox and linked by task ID", async () => {
  const group = { ...IDS, executorId: 'e', parentId: 'outer' };
  const path = await sandboxes.create(group, undefined);
  await sandboxes.create({ ...group, containerId: 'c2', taskId: 't2' }, undefined);
  expect(path).toBe(join(workDir, 'slaves/S0/frameworks/f/executors/e/runs/outer/containers/c1'));
  writeFileSync(join(path, 'stdout'), 'x');
  const shown = '/frameworks/f/executors/e/runs/latest/tasks/t1/stdout';
  expect(await files.read(shown, 0)).toMatchObject({ sizeBytes: 1 });
  // A task ID may be reused and may be as long as a file name.
  const taskId = 't'.repeat(255);
  for (const containerId of ['c3', 'c4']) await sandboxes.create({ ...group, containerId, taskId }, undefined);
  expect(readlinkSync(join(path, `../../tasks/${taskId}`))).toBe('../containers/c4');
});

test('retired sandboxes are deleted, and the framework directory with its last task', async () => {
  await collector.close();
  open({ gcDelayMs: 0 });
  const path = await sandboxes.create(IDS, undefined);
  const other = await sandboxes.create({ ...IDS, executorId: 't2', containerId: 'c2' }, undefined);
  sandboxes.retire({ ...IDS, over: 'executor' });
  await until('the sandbox is gone', () => !existsSync(path));
  expect(existsSync(other)).toBe(true);
  sandboxes.retire({ ...IDS, executorId: 't2', containerId: 'c2', over: 'framework' });
  await until('the framework is gone', () => !existsSync(join(workDir, 'slaves/S0/frameworks/f')));
});

test("deleting an executor's old run keeps the sandbox of its next run", async () => {
  await collector.close();
  open({ gcDelayMs: 0 });
  const path = await sandboxes.create(IDS, undefined);
  const next = await sandboxes.create({ ...IDS, containerId: 'c2' }, undefined);
  sandboxes.retire({ ...IDS, over: 'run' });
  await until('the sandbox is gone', () => !existsSync(path));
  expect(existsSync(next)).toBe(true);
});

test('a reused directory is unscheduled from GC, while its earlier runs stay scheduled', async () => {
  await sandboxes.create(IDS, undefined);
  sandboxes.retire({ ...IDS, over: 'framework' });
  expect(collector.counts().pending).toBe(2);
  await sandboxes.create({ ...IDS, containerId: 'c2' }, undefined);
  expect(collector.counts().pending).toBe(1);
  sandboxes.retire({ ...IDS, containerId: 'c2', over: 'framework' });
  expect(collector.counts().pending).toBe(3);
});

test('relaunching an executor does not reset the age of its earlier runs', async () => {
  const first = await sandboxes.create(IDS, undefined);
  const again = async (before: string, containerId: string) => {
    sandboxes.retire({ ...IDS, containerId: before, over: 'executor' });
    await sandboxes.create({ ...IDS, containerId }, undefined);
  };
  await again('c1', 'c2');
  utimesSync(first, 1, 1);
  await again('c2', 'c3');
  expect([statSync(first).mtimeMs, collector.counts().pending]).toEqual([1_000, 2]);
});

test('leftover sandboxes of earlier agents are scheduled for GC, and live ones are not', async () => {
  await sandboxes.create(IDS, undefined);
  await sandboxes.create({ ...IDS, containerId: 'c2' }, undefined);
  await sandboxes.create({ ...IDS, executorId: 't2', containerId: 'c3' }, undefined);
  await sandboxes.create({ ...IDS, frameworkId: 'g', containerId: 'c4' }, undefined);
  await sandboxes.open('S9');
  await sandboxes.retireLeftovers('S0', (containerId) => containerId === 'c2');
  // Another agent's directory, the old run c1, the executors t2 and g/t1, the framework g.
  expect(collector.counts().pending).toBe(5);
});

test('sandboxes created during the leftover scan are not scheduled for GC', async () => {
  await sandboxes.create(IDS, undefined);
  await collector.close();
  open({ gcDelayMs: 3_600_000 });
  const looked = sandboxes.retireLeftovers('S0', () => false);
  await sandboxes.create({ ...IDS, executorId: 't2', containerId: 'c2' }, undefined);
  await sandboxes.create({ ...IDS, containerId: 'c3' }, undefined);
  await sandboxes.create({ ...IDS, executorId: 'e', parentId: 'outer', containerId: 'c4' }, undefined);
  await looked;
  // The run of the earlier agent.
  expect(collector.counts().pending).toBe(1);
});
