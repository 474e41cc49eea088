/**
 * Parses and validates the values of Docker's `--add-host`, `--dns*`, `--sysctl`, `--tmpfs` and `--read-only` for the
 * built-in containerizer. The agent applies the same rules as the scheduler, because tasks can come from any framework.
 * Pure.
 */
import { withoutUndefined } from '../base/json-object.js';
import { isRejection } from '../base/rejection.js';
import { parseSize } from '../base/text/size.js';
import type * as mesos from './gen/mesos.js';

/** The address in `--add-host` that stands for the agent's machine. */
export const HOST_GATEWAY = 'host-gateway';

const IPV4 = /^((25[0-5]|2[0-4]\d|1\d\d|[1-9]?\d)(\.(?!$)|$)){4}$/;
const HOST_NAME = /^(?=.{1,253}$)\w[\w-]*(\.[\w-]+)*$/;
/** The sysctls that Docker accepts, by their namespace. */
const SYSCTLS = {
  network: /^net(\.[\w-]+)+$/,
  ipc: /^(fs\.mqueue\.\w+|kernel\.(msgmax|msgmnb|msgmni|sem|shmall|shmmax|shmmni|shm_rmid_forced))$/,
  uts: /^kernel\.domainname$/,
};

export const UNCONFINED_SYSCTL_MESSAGE =
  'a container can set only net.*, fs.mqueue.*, kernel.domainname and the limits kernel.msg*, kernel.sem and kernel.shm*, because other sysctls affect the whole machine: set this one on the agents';

export type SysctlNamespace = keyof typeof SYSCTLS;

/** Returns the namespace to which a sysctl is confined, or undefined if the sysctl is not one that Docker accepts. */
export function namespaceOfSysctl(name: string): SysctlNamespace | undefined {
  return (Object.keys(SYSCTLS) as SysctlNamespace[]).find((namespace) => SYSCTLS[namespace].test(name));
}

/** Splits a value such as `NAME=VALUE` at the first separator. */
export function splitParameter(value: string, separator: RegExp): readonly [string, string] {
  const at = value.search(separator);
  return at < 0 ? [value, ''] : [value.slice(0, at), value.slice(at + 1)];
}

export interface Tmpfs {
  readonly sizeBytes?: number | undefined;
  /** Octal permission bits. */
  readonly mode?: string | undefined;
  readonly uid?: number | undefined;
  readonly gid?: number | undefined;
  readonly exec?: boolean | undefined;
  readonly readOnly?: boolean | undefined;
}

export function formatTmpfs(path: string, { exec, gid, mode, readOnly, sizeBytes: size, uid }: Tmpfs): string {
  const values = Object.entries(withoutUndefined({ size, mode, uid, gid })).map((entry) => entry.join('='));
  const options = [...(readOnly ? ['ro'] : []), ...(exec ? ['exec'] : []), ...values];
  return options.length === 0 ? path : `${path}:${options.join(',')}`;
}

const TMPFS_OPTION = /^(r[ow]|(no)?exec|nosuid|nodev|size=\d{1,15}[kmgKMG]?|mode=0?[0-7]{1,4}|[ug]id=\d{1,9})?$/;
/**
 * Matches the allowed mount points of a tmpfs. It excludes `/` and `/proc`, which Docker and runc refuse, and paths
 * that would hide the container's devices or sandbox.
 */
const TMPFS_PATH = /^(?!\/(proc(\/|$)|dev$|mnt(\/mesos(\/sandbox)?)?$))(\/(?!\.\.?(\/|$))[^/:\p{Cc}]+)+$/u;

export const TMPFS_PATH_MESSAGE =
  'the path must be absolute, have no ":", ".." or final "/", and not cover /, /proc, /dev or the sandbox at /mnt/mesos/sandbox';

export function isTmpfsPath(path: string): boolean {
  return TMPFS_PATH.test(path);
}

/** Parses `PATH[:OPTIONS]`. Returns undefined for a path or an option that is not supported. */
export function parseTmpfs(value: string): readonly [path: string, tmpfs: Tmpfs] | undefined {
  const [path, text] = splitParameter(value, /:/);
  const words = text.split(',');
  if (!isTmpfsPath(path) || !words.every((word) => TMPFS_OPTION.test(word))) return undefined;
  const { gid, mode, size, uid } = Object.fromEntries(words.map((word) => splitParameter(word, /=/)));
  const bytes = parseSize(size ?? '', { bareBytes: 1 });
  const isOn = (on: string, off: string) => words.lastIndexOf(on) > words.lastIndexOf(off) || undefined;
  const ids = { uid: uid === undefined ? uid : Number(uid), gid: gid === undefined ? gid : Number(gid) };
  const flags = { exec: isOn('exec', 'noexec'), readOnly: isOn('ro', 'rw') };
  return [path, withoutUndefined({ sizeBytes: isRejection(bytes) ? undefined : bytes, mode, ...ids, ...flags })];
}

function isAddress(text: string): boolean {
  return IPV4.test(text) || (/^[\da-f:.]+$/i.test(text) && URL.canParse(`http://[${text}]`));
}

function isHostEntry(value: string): boolean {
  const [name, address] = splitParameter(value, /:/);
  return HOST_NAME.test(name) && (address === HOST_GATEWAY || isAddress(address));
}

function isSysctl(value: string): boolean {
  const [name, setting] = splitParameter(value, /=/);
  return namespaceOfSysctl(name) !== undefined && /^[\t -~]{1,1024}$/.test(setting);
}

const SETTINGS: ReadonlyMap<string, (value: string) => boolean> = new Map([
  ['add-host', isHostEntry],
  ['dns', isAddress],
  ['dns-option', (value) => /^[\w:-]{1,64}$/.test(value)],
  ['dns-search', (value) => value === '.' || HOST_NAME.test(value.replace(/\.$/, ''))],
  ['read-only', (value) => value === 'true'],
  ['sysctl', isSysctl],
  ['tmpfs', (value) => parseTmpfs(value) !== undefined],
]);

/**
 * Whether the parameter is in `SETTINGS` and has a value that the built-in containerizer supports. Agents before 0.3.0
 * need Docker Engine for such parameters.
 */
export function isContainerSetting({ key, value }: mesos.Parameter): boolean {
  return SETTINGS.get(key)?.(value) === true;
}
