/** Generates an LXC container configuration. Pure. */
import { MesoError } from '../../base/error.js';
import { MS_RDONLY } from '../isolators/namespaces/clone-flags.js';
import type { MountStep } from '../launcher/launch-plan.js';
import type { UserIds } from '../users/users.js';

export interface LxcSettings {
  /** Mount point of the assembled root file system. */
  readonly root: string;
  readonly environment: Readonly<Record<string, string>>;
  /** The bounding set, as capability numbers. */
  readonly capabilities: readonly number[];
  /** Sets no_new_privs, so that exec cannot grant privileges. */
  readonly hasNoNewPrivileges?: boolean | undefined;
  /** True for a full system with its own init; false for one command under LXC's init. */
  readonly isSystem: boolean;
  /** Whether the task has a terminal, which serves as the console. */
  readonly hasTerminal: boolean;
  /** Defaults to root. */
  readonly user?: UserIds | undefined;
  readonly workingDir: string;
  /** Masking and read-only mounts in /proc. */
  readonly protections: readonly MountStep[];
}

/** Mount entry for /dev/shm in the /dev that LXC creates. */
const SHM = 'shm dev/shm tmpfs nosuid,nodev,mode=1777,create=dir';

export function formatLxcConfig(system: LxcSettings): string {
  const { capabilities, environment, hasNoNewPrivileges, hasTerminal, isSystem, protections, root, user, workingDir } =
    system;
  const mounts = [SHM, ...protections.map(protect)];
  const lines: readonly (readonly [key: string, value: string | number])[] = [
    ['rootfs.path', `dir:${root}`],
    // The supervisor makes all other mounts.
    ['mount.auto', 'proc:mixed cgroup:rw:force'],
    ...mounts.map((mount) => ['mount.entry', `${mount} 0 0`] as const),
    ['autodev', 1],
    ['tty.max', 0],
    ['pty.max', 1024],
    // Create LXC's cgroups below the task's.
    ['cgroup.relative', 1],
    // Use the task's network, which the outer pid 1 has. LXC itself runs in another (see `system-plan.ts`).
    ['namespace.share.net', 1],
    // Without a cap.keep line, LXC drops no capabilities.
    ...(capabilities.length === 0 ? ['none'] : capabilities).map((capability) => ['cap.keep', capability] as const),
    ...(hasNoNewPrivileges === true ? [['no_new_privs', 1] as const] : []),
    ...consoleOf(isSystem, hasTerminal),
    ['init.cwd', isSystem ? '/' : workingDir],
    ...(user === undefined ? [] : userLines(user)),
    ...Object.entries(environment).map(([name, value]) => ['environment', `${name}=${value}`] as const),
  ];
  return lines.map(writeLine).join('');
}

/** Formats a protection as a mount entry. An empty source means the same path outside the container. */
function protect({ flags, source, target, type }: MountStep): string {
  const mountPoint = target.slice(1);
  if (type !== '') return `${source} ${mountPoint} ${type} ro,size=4k,optional`;
  return `${source || target} ${mountPoint} none ${(flags & MS_RDONLY) === 0 ? 'bind' : 'bind,ro'},optional`;
}

/** Forwards a system's console to stdout. A command uses the task's streams directly. */
function consoleOf(isSystem: boolean, hasTerminal: boolean): readonly (readonly [string, string])[] {
  if (hasTerminal) return [];
  return [isSystem ? ['console.logfile', '/proc/self/fd/1'] : ['console.path', 'none']];
}

function userLines({ gid, groups, uid }: UserIds): readonly (readonly [string, string | number])[] {
  return [
    ['init.uid', uid],
    ['init.gid', gid],
    ...(groups.length === 0 ? [] : [['init.groups', groups.join(',')] as const]),
  ];
}

/** Quotes a value. LXC strips one pair of quotes and has no escapes, so CR and LF, which both end a line, are rejected. */
function writeLine([key, value]: readonly [key: string, value: string | number]): string {
  if (typeof value === 'number') return `lxc.${key} = ${value}\n`;
  if (/[\r\n\0]/.test(value))
    throw new MesoError('LAUNCH_FAILED', `LXC containers do not support a line break in ${value.split('=', 1)[0]}`);
  return `lxc.${key} = "${value}"\n`;
}
