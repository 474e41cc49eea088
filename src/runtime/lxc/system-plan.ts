/**
 * Converts an image container's plan to an LXC plan. The supervisor assembles the root file system at a mount point,
 * and LXC starts an inner container from it. Pure.
 */
import { basename } from 'node:path';
import { MesoError } from '../../base/error.js';
import { ALL_CAPABILITIES, capabilityMaskFromNumbers, isCapabilitySubset } from '../../wire/capability-sets.js';
import type { LaunchContribution } from '../isolators/isolator.js';
import { MS_NODEV, MS_NOEXEC, MS_NOSUID } from '../isolators/namespaces/clone-flags.js';
import type { LaunchPlan, MountStep, Privileges } from '../launcher/launch-plan.js';
import { SEARCH_PATH } from '../process/search-path.js';
import { formatLxcConfig } from './configuration.js';

/** The program to run if the task names none. */
const DEFAULT_INIT = '/sbin/init';
/** Programs that only work as pid 1. */
const INITS: ReadonlySet<string> = new Set(['init', 'systemd']);
/** Paths that LXC already protects. */
const PROTECTED_BY_LXC: ReadonlySet<string> = new Set(['/proc/sys', '/proc/sysrq-trigger']);

/**
 * Script that mounts the task's cgroup (`$1`) writable at /sys/fs/cgroup for LXC. It has processes and cannot delegate
 * controllers, so they are hidden to avoid LXC errors.
 */
const START = [
  'mount -o remount,bind,rw "$1"',
  'mount --bind "$1" /sys/fs/cgroup',
  'mount --bind -o ro /dev/null /sys/fs/cgroup/cgroup.controllers',
  'shift',
  'exec "$@"',
].join(' && ');
/** Runs the command through a shell, which prints an error if the program is missing. */
const RUN = 'exec "$@"';

/** Mounts that an init expects but has no permission to make. */
const SYSTEM_MOUNTS: readonly MountStep[] = [
  { source: 'run', target: '/run', type: 'tmpfs', flags: MS_NOSUID | MS_NODEV, data: 'mode=755' },
  { source: 'lock', target: '/run/lock', type: 'tmpfs', flags: MS_NOSUID | MS_NODEV | MS_NOEXEC, data: 'mode=1777' },
];

export interface LxcPaths {
  /** Mount point of the root file system. */
  readonly root: string;
  /** Path of the configuration file. */
  readonly configuration: string;
}

export interface LxcPlan {
  readonly plan: LaunchPlan;
  /** The LXC configuration to write before the launch. It contains the task's environment. */
  readonly configuration: string;
}

/** Converts the plan `given`, which was built from `contributions`. Throws LAUNCH_FAILED. */
export function buildLxcPlan(
  given: LaunchPlan,
  contributions: readonly LaunchContribution[],
  paths: LxcPaths,
): LxcPlan {
  const { argv, containerId, environment, inRoot, program, root, streams, user } = given;
  const privileges = privilegesFor(given);
  const hostMasks = contributions.flatMap((one) => one.hostMasks ?? []);
  const cgroupView = hostMasks.find(({ source }) => source === given.cgroup)?.target;
  if (root === undefined || inRoot === undefined || cgroupView === undefined)
    throw new MesoError('LAUNCH_FAILED', 'an LXC container needs an image and a cgroup');
  const isSystem = isInitSystemCommand(argv);
  if (isSystem && user !== undefined && user.uid !== 0)
    throw new MesoError(
      'LAUNCH_FAILED',
      `an init system must run as root, but this task runs as user ${user.uid}: set a command, or run the task as root`,
    );
  const command = [program ?? argv[0] ?? DEFAULT_INIT, ...argv.slice(1)];
  const start = [isSystem ? 'lxc-start' : 'lxc-execute', '-P', '/run', '-n', containerId, '-f', paths.configuration];
  const plan: LaunchPlan = {
    ...given,
    // LXC accepts commands on an abstract socket. In a separate network namespace, only host root can reach it.
    argv: ['unshare', '--net', 'sh', '-c', START, 'sh', cgroupView, ...start, ...rest(isSystem, command)],
    program: undefined,
    // LXC runs as host root, so it must not get the task's environment.
    environment: { PATH: SEARCH_PATH },
    user: undefined,
    // LXC applies the restrictions to the task itself.
    privileges: privileges && { ...privileges, isExecOnly: true },
    root: { ...root, mountPoint: paths.root, mounts: [...(isSystem ? SYSTEM_MOUNTS : []), ...root.mounts] },
    mounts: [...given.mounts, ...(given.mounts.some((step) => hostMasks.includes(step)) ? [] : hostMasks)],
  };
  const configuration = formatLxcConfig({
    root: paths.root,
    environment,
    capabilities: inRoot.capabilities.filter((one) =>
      isCapabilitySubset(capabilityMaskFromNumbers([one]), privileges?.capabilities?.bounding ?? ALL_CAPABILITIES),
    ),
    hasNoNewPrivileges: privileges?.noNewPrivileges === true,
    isSystem,
    hasTerminal: streams?.terminal !== undefined,
    user,
    workingDir: inRoot.workingDir,
    protections: root.mounts.filter(isProcMount),
  });
  return { plan, configuration };
}

function privilegesFor({ privileges }: LaunchPlan): Privileges | undefined {
  if (Buffer.isBuffer(privileges)) return undefined;
  if (privileges?.systemCalls !== undefined)
    throw new MesoError('LAUNCH_FAILED', 'an LXC container cannot have a seccomp profile', {
      suggestions: ['linux_info.seccomp.unconfined: true'],
    });
  return privileges;
}

export function isInitSystemCommand([program = DEFAULT_INIT]: readonly string[]): boolean {
  return INITS.has(basename(program));
}

function rest(isSystem: boolean, command: readonly string[]): readonly string[] {
  return isSystem ? ['-F', '--', ...command] : ['--', '/bin/sh', '-c', RUN, 'sh', ...command];
}

function isProcMount({ target }: MountStep): boolean {
  return target.startsWith('/proc/') && !PROTECTED_BY_LXC.has(target);
}
