/** Tests how the launchers size a master's heap, with a fake /proc and /sys. */
import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { defaultTextOf } from '../../../src/base/flags/flag.js';
import { servicesHeapFlags } from '../../../src/base/system/heap-flags.js';
import { SERVICES_FLAGS } from '../../../src/daemon/config/services-flags.js';
import { projectRoot } from '../../harness/process.mjs';

const GIB = 2 ** 30;
const MACHINE = { 'proc/meminfo': 'MemTotal:       33554432 kB\nMemFree: 1 kB', 'proc/self/cgroup': '0::/a b/master' };
const SEMI_SPACE = '--max-semi-space-size=32';

function flagsFor(files: Readonly<Record<string, string | number>>, NODE_OPTIONS = ''): string[] {
  const root = mkdtempSync(join(tmpdir(), 'mesoctl-heap-'));
  onTestFinished(() => rmSync(root, { recursive: true }));
  for (const [name, content] of Object.entries(files)) {
    mkdirSync(dirname(join(root, name)), { recursive: true });
    writeFileSync(join(root, name), `${content}\n`);
  }
  const args = ['-c', '. "$0"; echo $(heap_flags "$1" 2>&1)', join(projectRoot, 'bin/heap-flags.sh'), root];
  return execFileSync('/bin/sh', args, { env: { NODE_OPTIONS }, encoding: 'utf8' }).match(/\S+/g) ?? [];
}

it("uses half of the machine's memory", () => {
  expect(flagsFor(MACHINE)).toEqual(['--max-old-space-size=16384', SEMI_SPACE]);
});

it('uses half of the lowest limit of the cgroup and its ancestors', () => {
  const limits = {
    'sys/fs/cgroup/a b/master/memory.max': 'max',
    'sys/fs/cgroup/a b/memory.max': 2 * GIB,
    'sys/fs/cgroup/memory.max': 8 * GIB,
  };
  expect(flagsFor({ ...MACHINE, ...limits })).toEqual(['--max-old-space-size=1024']);
});

it.each([
  [8 * GIB, 4096],
  ['9223372036854771712', 16384],
])('reads the cgroup v1 limit %s in a container that sees only its own cgroup', (limit, mib) => {
  const files = { 'proc/self/cgroup': '4:memory:/docker/1\n0::/', 'sys/fs/cgroup/memory/memory.limit_in_bytes': limit };
  expect(flagsFor({ ...MACHINE, ...files })).toEqual([`--max-old-space-size=${mib}`, SEMI_SPACE]);
});

it('omits each flag that NODE_OPTIONS sets', () => {
  expect(flagsFor(MACHINE, '--max_old_space_size=100')).toEqual([SEMI_SPACE]);
  expect(flagsFor(MACHINE, '--max-semi-space-size=1')).toEqual(['--max-old-space-size=16384']);
});

it.each([
  ['0', '', true],
  ['0-3', '', true],
  ['0-3', '--v8-pool-size=8', false],
  ['0-4', '', false],
  ['0-31', '', false],
  ['0-1,8-15', '', false],
])('with the CPUs %s and NODE_OPTIONS=%s, limits the GC threads: %s', (cpus, options, isLimited) => {
  const flags = flagsFor({ ...MACHINE, 'sys/devices/system/cpu/online': cpus }, options);
  expect(flags.includes('--v8-pool-size=0')).toBe(isLimited);
});

it('prints nothing without /proc', () => {
  expect(flagsFor({})).toEqual([]);
});

it('the services process gets a quarter of the memory and at least 1 GB, unless it has a limit', () => {
  const defaultOn = (memoryBytes: number) =>
    defaultTextOf(SERVICES_FLAGS.servicesMemoryBytes, { isRoot: true, env: {}, memoryBytes });
  expect([2 ** 34, 2 ** 30].map(defaultOn)).toEqual(['4GB', '1GB']);
  expect(servicesHeapFlags(2 ** 32).slice(0, 2)).toEqual(['--max-old-space-size=4096', '--max-semi-space-size=64']);
  expect(servicesHeapFlags(2 ** 30)).toEqual(['--max-old-space-size=1024']);
  expect(servicesHeapFlags(2 ** 26)).toEqual(['--max-old-space-size=64']);
});
