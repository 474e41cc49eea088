/** The seeds and planted bugs of the supervisor's fuzz targets. NAME-fuzzer.c describes the input of each. */
import { encodeLaunchPlan, type LaunchPlan } from '../../../src/runtime/launcher/launch-plan.js';
import { encodeResizeFrame, encodeStdinFrame } from '../../../src/runtime/streams/frames.js';
import { encodeDockerFrame } from '../../harness/docker-frame.js';
import type { SourceChange } from '../../harness/planted.js';

export interface SupervisorTarget {
  readonly name: string;
  readonly seeds: readonly Buffer[];
  /** The number of inputs in the short form, which take a few CPU seconds. */
  readonly shortRuns: number;
  /** A bug that the seeds do not show, and that only the target's own checks can notice. */
  readonly bug: SourceChange & { readonly summary: string };
}

const CLONE = { mount: 0x2_0000, uts: 0x400_0000, user: 0x1000_0000, pid: 0x2000_0000, net: 0x4000_0000 };
const MOUNT = { source: '/a', target: '/b', type: 'tmpfs', flags: 2, data: 'size=1' };
const WRITE = { file: 'pids.max', value: '9' };
const MINIMAL_PLAN: LaunchPlan = {
  containerId: 'id',
  bootId: 'boot',
  recordDir: '/r',
  sandboxDir: '/s',
  argv: ['sh', '-c'],
  environment: { A: 'b' },
  cgroupWrites: [],
  cloneFlags: CLONE.pid,
  mounts: [],
  rlimits: [],
  maxLogSizeBytes: 1,
  maxLogFiles: 1,
};
const PLAN_VARIANTS: readonly Partial<LaunchPlan>[] = [
  {},
  { cgroup: '/o/c', cgroupWrites: [WRITE], outerCgroup: { path: '/o', setup: [WRITE] }, devices: Buffer.alloc(8, 1) },
  { user: { uid: 1, gid: 2, groups: [3, 4] }, owner: { uid: 5, gid: 6 }, topDir: '/', program: '/bin/sh', oomScore: 7 },
  { rlimits: [{ resource: 7, soft: 1n, hard: 2n }], process: { mode: 'pid-1', stopSignal: 2 }, network: '/n' },
  { streams: { isDetachable: true, terminal: { rows: 24, columns: 80 } }, privileges: { isExecOnly: true } },
  {
    cloneFlags: 0,
    join: { pid: 2, startTicks: 3 },
    privileges: { capabilities: { bounding: 3n, effective: 1n }, noNewPrivileges: true, systemCalls: Buffer.alloc(8) },
  },
  {
    cloneFlags: CLONE.pid | CLONE.user | CLONE.net | CLONE.uts,
    userMap: { uidMap: '0 1 1', gidMap: '0 2 1', denySetgroups: true },
    hostname: 'h',
    sysctls: { 'kernel.shmmax': '1' },
  },
  { cloneFlags: CLONE.pid | CLONE.mount, unmounts: ['/u'], mounts: [MOUNT, { ...MOUNT, inside: 'c', nests: true }] },
  {
    cloneFlags: CLONE.pid | CLONE.mount,
    inRoot: { workingDir: '/', capabilities: [0, 5] },
    root: {
      ...{ layers: ['/1', '/2'], changesDir: '/c', mountPoint: '/m', flags: 5, mounts: [MOUNT] },
      ...{ directories: ['/d'], links: [['/l', 't']], files: [['/f', 'text']] },
    },
  },
];

/** Prefixes the bytes with their length. */
function counted(bytes: string | readonly number[]): Buffer {
  return Buffer.concat([Buffer.of(bytes.length), Buffer.from(bytes)]);
}

function streamsSeed(flags: number, results: readonly number[]): Buffer {
  const frames = [encodeStdinFrame(Buffer.from('echo\n'.repeat(11))), encodeResizeFrame({ rows: 24, columns: 80 })];
  const first = Buffer.concat(frames);
  const settings = [Buffer.of(flags, 70, 200, 0), counted(results), Buffer.of(first.length, 0)];
  return Buffer.concat([...settings, first, ...frames, encodeStdinFrame(Buffer.alloc(0))]);
}

function dockerSeed(flags: number, oldFiles: number, offsets: string, cursor: string): Buffer {
  const settings = [Buffer.of(flags, 15, oldFiles, 11), counted([200, 0, 9]), counted(offsets), counted(cursor)];
  const frames = [encodeDockerFrame(1, 'one\ntwo\n'.repeat(6)), encodeDockerFrame(2, ''), encodeDockerFrame(2, 'oh')];
  return Buffer.concat([...settings, ...frames, encodeDockerFrame(3, 'no space left on device\n')]);
}

export const TARGETS: readonly SupervisorTarget[] = [
  {
    name: 'plan',
    seeds: PLAN_VARIANTS.map((variant) => encodeLaunchPlan({ ...MINIMAL_PLAN, ...variant })),
    shortRuns: 100_000,
    bug: {
      summary: 'ignores bytes after the last string of a field',
      file: 'runtime/supervisor/plan.c',
      from: 'return length == 0;',
      to: 'return true;',
    },
  },
  {
    name: 'streams',
    seeds: [streamsSeed(0, []), streamsSeed(1, []), streamsSeed(3, [200, 0]), streamsSeed(6, [9, 1, 0])],
    shortRuns: 20_000,
    bug: {
      summary: 'garbles a window size that arrives in two reads',
      file: 'runtime/supervisor/streams.c',
      from: 's->window + s->window_length',
      to: 's->window',
    },
  },
  {
    name: 'docker-output',
    seeds: [
      dockerSeed(0, 0, '', ''),
      dockerSeed(1, 3, '', ''),
      dockerSeed(0, 2, '1 20 30\n', ''),
      dockerSeed(2, 1, '', '000000000000020 000000000060000 0\n'),
    ],
    shortRuns: 3_000,
    bug: {
      summary: 'takes a truncated header for the end of the output',
      file: 'runtime/supervisor/docker-output.c',
      from: 'if (at > 0) exit(1);',
      to: '',
    },
  },
];
