/**
 * Discovers the host's cgroup v2 hierarchy and its controllers. On hybrid hosts, v2 coexists with v1 mounts and has few
 * or no controllers, but can still track and kill processes. Never writes to v1.
 */
import { access, constants, readFile } from 'node:fs/promises';
import { dirname, join, relative } from 'node:path';
import { unescapeOctal } from '../sandbox/mount-points.js';

/** The controllers that our isolators use. */
export type Controller = 'cpu' | 'cpuset' | 'hugetlb' | 'io' | 'memory' | 'pids';
/** The default controllers. A cgroup that enables them has no processes, so it can enable any other controller too. */
const DEFAULT_CONTROLLERS: readonly Controller[] = ['cpu', 'memory', 'pids'];

export interface CgroupHierarchy {
  /** Mount point of cgroup v2. */
  readonly mount: string;
  /** Controllers available in the v2 hierarchy. The others are bound to v1. */
  readonly controllers: readonly string[];
}

/** A mount of a cgroup tree, or of a part of it. */
export interface CgroupMount {
  readonly version: 1 | 2;
  /** The cgroup mounted at `path`, in the format of /proc/self/cgroup. */
  readonly root: string;
  readonly path: string;
  /** Superblock options. For v1 they include the controllers. */
  readonly options: readonly string[];
}

/** Parses the cgroup mounts from /proc/self/mountinfo, in mount order. Decodes octal escapes. */
export function parseCgroupMountinfo(mountinfo: string): readonly CgroupMount[] {
  return mountinfo.split('\n').flatMap((line): readonly CgroupMount[] => {
    const [left, right] = line.split(' - ');
    const [root, path] = left?.split(' ').slice(3) ?? [];
    const [type, , options] = right?.split(' ') ?? [];
    if (root === undefined || path === undefined || (type !== 'cgroup' && type !== 'cgroup2')) return [];
    const version = type === 'cgroup' ? 1 : 2;
    return [{ version, root: unescapeOctal(root), path: unescapeOctal(path), options: options?.split(',') ?? [] }];
  });
}

/** Returns the cgroup2 mount points listed in `mountinfo`. */
export function parseCgroup2MountPoints(mountinfo: string): readonly string[] {
  return parseCgroupMountinfo(mountinfo)
    .filter(({ version }) => version === 2)
    .map(({ path }) => path);
}

/** Returns this process's cgroup directory below a mount, or the mount point if the cgroup is not visible there. */
export function ownCgroupDir({ options, path, root, version }: CgroupMount, ownCgroups: string): string {
  const lines = ownCgroups.split('\n').map((line) => /^\d+:([^:]*):(.*)$/.exec(line));
  const own = lines.find((match) => {
    const controllers = match?.[1]?.split(',') ?? [];
    return version === 2 ? match?.[1] === '' : controllers.some((name) => name !== '' && options.includes(name));
  })?.[2];
  const prefix = root === '/' ? '' : root;
  const isVisible = own !== undefined && `${own}/`.startsWith(`${prefix}/`) && !own.split('/').includes('..');
  return isVisible ? join(path, own.slice(prefix.length), '.') : path;
}

/**
 * Returns the v1 mounts whose root is above this process's cgroup. A cgroup namespace is rooted at that cgroup, so
 * inside one their root appears as `/..`.
 */
export function parseV1MountsAboveOwnCgroup(mountinfo: string, ownCgroups: string): readonly string[] {
  return parseCgroupMountinfo(mountinfo)
    .filter((mount) => mount.version === 1 && ownCgroupDir(mount, ownCgroups) !== mount.path)
    .map(({ path }) => path);
}

export async function findV1MountsAboveOwnCgroup(): Promise<readonly string[]> {
  const read = (name: string) => readFile(`/proc/self/${name}`, 'utf8').catch(() => '');
  return parseV1MountsAboveOwnCgroup(await read('mountinfo'), await read('cgroup'));
}

/** Reads cgroup.controllers or cgroup.subtree_control. */
export function parseControllers(text: string): readonly string[] {
  return text.split(/\s+/).filter((name) => name !== '');
}

/** Finds the newest accessible cgroup v2 mount. For `mountOverride` see `LinuxContainerizerOptions.cgroupMount`. */
export async function findCgroupHierarchy(mountOverride?: string | null): Promise<CgroupHierarchy | undefined> {
  if (mountOverride === null) return undefined;
  const mounts =
    mountOverride === undefined
      ? parseCgroup2MountPoints(await readFile('/proc/self/mountinfo', 'utf8'))
      : [mountOverride];
  for (const mount of [...mounts].reverse()) {
    const controllers = await readFile(join(mount, 'cgroup.controllers'), 'utf8').catch(() => undefined);
    if (controllers !== undefined) return { mount, controllers: parseControllers(controllers) };
  }
  return undefined;
}

/**
 * Returns the first cgroup between the mount and `path` whose subtree controllers are disabled and cannot be enabled
 * because it contains processes. Only the real root, which has no cgroup.type, is exempt. See cgroup-v2.rst, "No
 * Internal Process Constraint".
 */
export async function findAncestorWithProcesses(
  { mount, controllers }: CgroupHierarchy,
  path: string,
): Promise<string | undefined> {
  if (controllers.length === 0) return undefined;
  const read = (at: string, file: string) => readFile(join(at, file), 'utf8').catch(() => '');
  for (const at of listCgroupPathsFromMount(mount, path)) {
    const enabled = parseControllers(await read(at, 'cgroup.subtree_control'));
    if (DEFAULT_CONTROLLERS.every((name) => enabled.includes(name) || !controllers.includes(name))) continue;
    if ((await read(at, 'cgroup.type')) !== '' && (await read(at, 'cgroup.procs')) !== '') return at;
  }
  return undefined;
}

/**
 * Returns whether this process can enable `controller` in every cgroup from the mount down to `path`. That differs by
 * controller without root, because systemd delegates cpu, memory and pids to users, but not io.
 */
export async function canEnableController(
  { mount }: CgroupHierarchy,
  path: string,
  controller: Controller,
): Promise<boolean> {
  for (const at of listCgroupPathsFromMount(mount, path)) {
    const read = (file: string) => readFile(join(at, file), 'utf8').catch(() => undefined);
    const enabled = await read('cgroup.subtree_control');
    if (enabled === undefined || parseControllers(enabled).includes(controller)) continue;
    const type = await read('cgroup.type');
    if (type !== undefined && (type.trim() !== 'domain' || (await read('cgroup.procs')) !== '')) return false;
    if (await access(join(at, 'cgroup.subtree_control'), constants.W_OK).catch(() => true)) return false;
  }
  return true;
}

/** Lists the cgroup paths from `mount` down to `path`, inclusive. */
export function listCgroupPathsFromMount(mount: string, path: string): readonly string[] {
  const chain = [path];
  for (let at = path; relative(mount, at) !== '';) {
    at = dirname(at);
    chain.unshift(at);
  }
  return chain;
}

/**
 * Returns the nearest existing directory at or above `path`, or undefined if this process cannot create directories in
 * it.
 */
export async function findWritableAncestor(path: string): Promise<string | undefined> {
  for (let at = path; ; at = dirname(at)) {
    try {
      await access(at, constants.F_OK);
    } catch {
      if (at === dirname(at)) return undefined;
      continue;
    }
    try {
      await access(at, constants.W_OK | constants.X_OK);
      return at;
    } catch {
      return undefined;
    }
  }
}
