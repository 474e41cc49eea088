/** The operator's limit of all tasks, on a cgroup tree of ordinary files. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { systemClock } from '../../../src/base/system/clock.js';
import { loadAgentConfig, taskLimitFlags } from '../../../src/daemon/config/load-config.js';
import { CgroupRoot } from '../../../src/runtime/cgroups/root.js';
import { totalMemoryLimitMb } from '../../../src/runtime/cgroups/total-memory-limit.js';
import { readTaskLimits } from '../../../src/runtime/fingerprint/machine.js';
import { configureIsolators } from '../../../src/runtime/isolators/create-isolators.js';

const MB = 1024 ** 2;

function load(flags: Record<string, string>) {
  return loadAgentConfig({ flags: { master: '127.0.0.1:5050', 'work-dir': '/tmp/none', ...flags }, env: {} }).config;
}

async function openRoot(memoryMax: string) {
  const mount = mkdtempSync(join(tmpdir(), 'mesoctl-cgroups-'));
  onTestFinished(() => rmSync(mount, { recursive: true }));
  const cgroupRoot = await CgroupRoot.open({ mount } as never, 'mesos', []);
  const file = join(mount, 'mesos/memory.max');
  writeFileSync(file, memoryMax);
  writeFileSync(join(mount, 'mesos/memory.current'), '0');
  const warn = vi.fn();
  /** Starts and stops the isolator, and returns the limit in MB. */
  async function runAgent(flags: Record<string, string> = {}): Promise<number> {
    const create = await configureIsolators({ ...load(flags), isolation: ['cgroups/mem'], logger: { warn } } as never);
    const isolator = create({ cgroupRoot } as never).find(({ name }) => name === 'cgroups/mem');
    await isolator?.close();
    return Number(readFileSync(file, 'utf8')) / MB;
  }
  return { cgroupRoot, runAgent, warn };
}

it('follows --total-memory-limit at each start, and returns to the default without it', async () => {
  const { runAgent, warn } = await openRoot('max');
  expect(await runAgent({ 'total-memory-limit': '700M' })).toBe(700);
  expect(await runAgent({ 'total-memory-limit': '0.3GB' })).toBe(307);
  expect(await runAgent()).toBe(totalMemoryLimitMb());
  expect(warn).not.toHaveBeenCalled();
});

it('leaves a memory.max that the operator wrote, and warns if that overrides the flag', async () => {
  const { runAgent, warn } = await openRoot(String(500 * MB));
  expect([await runAgent(), warn.mock.calls.length]).toEqual([500, 0]);
  expect([await runAgent({ 'total-memory-limit': '700M' }), warn.mock.calls.length]).toEqual([500, 1]);
});

it.each([
  ['max', 1],
  [String(500 * MB), 0],
])('a stopping agent that found memory.max at %s removes the root %i times', async (memoryMax, count) => {
  const { cgroupRoot, runAgent } = await openRoot(memoryMax);
  await runAgent({ 'total-memory-limit': '700M' });
  // Unlike a cgroup, an ordinary directory cannot be removed together with its files.
  const remove = vi.spyOn(cgroupRoot.cgroup, 'removeIfEmpty');
  await cgroupRoot.removeWhenEmpty(systemClock, 0);
  expect(remove).toHaveBeenCalledTimes(count);
});

it('counts the flag as the capacity for tasks, unless cgroups/mem is disabled', async () => {
  const flags = { 'total-memory-limit': '64MB' };
  const { memBytes } = await readTaskLimits('mesoctl-none', taskLimitFlags(load(flags)));
  expect(memBytes).toEqual({ value: 64 * MB, source: '--total-memory-limit' });
  expect(taskLimitFlags(load({ ...flags, isolation: 'posix/mem' }))).toEqual({});
});
