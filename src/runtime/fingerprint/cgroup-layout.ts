/**
 * Detects the host's cgroup hierarchies for display and advice (cgroups(7)). Isolators do not depend on it; they run
 * their own probes.
 */
import { readOrEmpty } from '../../base/system/optional-files.js';
import { type CgroupHierarchy, findCgroupHierarchy } from '../cgroups/hierarchy.js';

export interface CgroupLayout {
  /**
   * The cgroup mode: `unified` is v2 only, `hybrid` is v2 plus v1 hierarchies with controllers, and `legacy` is v1
   * only.
   */
  readonly layout: 'unified' | 'hybrid' | 'legacy' | 'none';
  /** Mount point of cgroup v2. */
  readonly v2Mount?: string | undefined;
  /** Controllers of the v2 tree's root. */
  readonly v2Controllers: readonly string[];
  /** Controllers bound to a v1 hierarchy. */
  readonly v1Controllers: readonly string[];
  /** This process's cgroup, relative to the v2 mount. */
  readonly ownV2Path?: string | undefined;
}

/** Inputs of `parseCgroupLayout`. A missing file is an empty string. */
export interface CgroupLayoutInputs {
  /** The v2 tree, if there is one. */
  readonly hierarchy?: CgroupHierarchy | undefined;
  /** Contents of /proc/self/mountinfo. */
  readonly mountinfo: string;
  /** Contents of /proc/cgroups. */
  readonly cgroups: string;
  /** Contents of /proc/self/cgroup. */
  readonly ownCgroup: string;
}

export async function readCgroupLayout(): Promise<CgroupLayout> {
  const [hierarchy, mountinfo, cgroups, ownCgroup] = await Promise.all([
    findCgroupHierarchy().catch(() => undefined),
    readOrEmpty('/proc/self/mountinfo'),
    readOrEmpty('/proc/cgroups'),
    readOrEmpty('/proc/self/cgroup'),
  ]);
  return parseCgroupLayout({ hierarchy, mountinfo, cgroups, ownCgroup });
}

/** Pure part of `readCgroupLayout`. */
export function parseCgroupLayout({ hierarchy, mountinfo, cgroups, ownCgroup }: CgroupLayoutInputs): CgroupLayout {
  const v1Controllers = heldByV1(cgroups);
  const hasV1 = mountinfo.split('\n').some((line) => fileSystemType(line) === 'cgroup');
  const v2Only = v1Controllers.length === 0 ? 'unified' : 'hybrid';
  const withoutV2 = hasV1 ? 'legacy' : 'none';
  return {
    layout: hierarchy === undefined ? withoutV2 : v2Only,
    v2Mount: hierarchy?.mount,
    v2Controllers: hierarchy?.controllers ?? [],
    v1Controllers,
    ownV2Path: /^0::(.*)$/m.exec(ownCgroup)?.[1],
  };
}

/** Returns the file system type of a mountinfo line, which follows the "-" separator. */
function fileSystemType(line: string): string | undefined {
  const fields = line.split(' ');
  const dash = fields.indexOf('-', 6);
  return dash < 0 ? undefined : fields[dash + 1];
}

/**
 * Returns the controllers bound to v1. The columns of /proc/cgroups are name, hierarchy (0 for unified), cgroup count
 * and enabled.
 */
function heldByV1(cgroups: string): readonly string[] {
  return cgroups
    .split('\n')
    .filter((line) => line !== '' && !line.startsWith('#'))
    .map((line) => line.split(/\s+/))
    .filter(([, hierarchy, , enabled]) => hierarchy !== '0' && enabled === '1')
    .map(([name]) => name ?? '');
}
