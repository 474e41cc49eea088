/**
 * filesystem/linux: mounts kernel file systems, devices and the sandbox into a container's root file system, without
 * exposing host files. Containers without an image are unaffected.
 */
import { existsSync } from 'node:fs';
import { type ContainerSpec, SANDBOX_PATH_IN_CONTAINER } from '../containerizer.js';
import type { MountStep, RootfsPlan } from '../launcher/launch-plan.js';
import { isAtOrBelow } from '../util/path-below.js';
import { createIsolator, type Isolator, type LaunchContribution } from './isolator.js';
import { MS_BIND, MS_NODEV, MS_NOEXEC, MS_NOSUID, MS_RDONLY, MS_REC } from './namespaces/clone-flags.js';
import { privateShmMount } from './namespaces/namespaces-ipc.js';

const LOCKED = MS_NOSUID | MS_NODEV | MS_NOEXEC;
const DEVICES = ['null', 'zero', 'full', 'random', 'urandom', 'tty'].map((name) => `/dev/${name}`);
const LINKS: RootfsPlan['links'] = [
  ['/dev/ptmx', 'pts/ptmx'],
  ['/dev/fd', '/proc/self/fd'],
  ['/dev/stdin', '/proc/self/fd/0'],
  ['/dev/stdout', '/proc/self/fd/1'],
  ['/dev/stderr', '/proc/self/fd/2'],
];
/** Paths that expose or modify the host, protected as in Mesos. */
const READ_ONLY = ['/proc/bus', '/proc/fs', '/proc/irq', '/proc/sys', '/proc/sysrq-trigger'];
const HIDDEN_DIRS = ['/proc/acpi', '/proc/asound', '/proc/scsi', '/sys/firmware'];
const HIDDEN_FILES = ['kcore', 'keys', 'key-users', 'latency_stats', 'sched_debug', 'timer_list', 'timer_stats'];

interface FilesystemSettings {
  readonly isAgentRoot: boolean;
  /** Whether namespaces/ipc is enabled and mounts /dev/shm. */
  readonly hasIpc: boolean;
}

export function filesystemLinuxIsolator(context: FilesystemSettings): Isolator {
  return createIsolator('filesystem/linux', {
    prepare: async (spec) => (spec.root === undefined ? {} : rootContribution(spec, context)),
  });
}

function rootContribution(spec: ContainerSpec, { hasIpc, isAgentRoot }: FilesystemSettings): LaunchContribution {
  return {
    mounts: [
      ...(isAgentRoot ? [] : FOREIGN_SYS),
      ...kernelMounts(isAgentRoot),
      ...(hasIpc ? [] : [privateShmMount(spec, {})]),
      { ...bind(spec.sandboxDir, SANDBOX_PATH_IN_CONTAINER, MS_REC), inside: '' },
    ],
    devices: DEVICES,
    root: { links: LINKS, protections: protections() },
    // Root could modify the host through a writable /sys.
    hostMasks: [bind('/sys', '/sys', MS_REC | MS_RDONLY | LOCKED), ...maskingMountsBelow('/sys')],
  };
}

function bind(source: string, target: string, flags = 0): MountStep {
  return { source, target, type: '', flags: MS_BIND | flags, data: '' };
}

function hide(target: string): MountStep {
  return { source: 'hidden', target, type: 'tmpfs', flags: MS_RDONLY | LOCKED, data: 'size=4k,mode=755' };
}

/** Only root can mount a new sysfs, so a rootless agent binds the host's /sys and hides its cgroups. */
const FOREIGN_SYS: readonly MountStep[] = [bind('/sys', '/sys', MS_REC | MS_RDONLY | LOCKED), hide('/sys/fs/cgroup')];

function kernelMounts(isAgentRoot: boolean): readonly MountStep[] {
  const terminals = `newinstance,ptmxmode=0666,mode=0620${isAgentRoot ? ',gid=5' : ''}`;
  return [
    { source: 'dev', target: '/dev', type: 'tmpfs', flags: MS_NOSUID | MS_NODEV, data: 'mode=755,size=64k' },
    { source: 'devpts', target: '/dev/pts', type: 'devpts', flags: MS_NOSUID | MS_NOEXEC, data: terminals },
  ];
}

/** Returns the read-only and masking mounts. An empty source binds the target onto itself. */
function protections(): readonly MountStep[] {
  return [
    ...READ_ONLY.filter(existsSync).map((path) => bind('', path, MS_RDONLY | LOCKED)),
    ...maskingMountsBelow('/'),
  ];
}

/** Returns mounts that mask sensitive host information below `directory`. */
export function maskingMountsBelow(directory: string): readonly MountStep[] {
  const isHidden = (path: string) => isAtOrBelow(path, directory) && existsSync(path);
  const files = HIDDEN_FILES.map((name) => `/proc/${name}`).filter(isHidden);
  return [
    ...HIDDEN_DIRS.filter(isHidden).map(hide),
    // Mount read-only, because otherwise a chmod of a masked file would change the host's /dev/null.
    ...files.map((path) => bind('/dev/null', path, MS_RDONLY | (LOCKED & ~MS_NODEV))),
  ];
}
