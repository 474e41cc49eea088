/**
 * The directory below which one agent keeps its cgroups:
 *   <mount>/<cgroups root>-supervisors     the launcher and the supervisors, outside the memory limit of all tasks
 *   <mount>/<cgroups root>/supervisors     the same, without the memory controller and for earlier releases
 *   <mount>/<cgroups root>/<container id>  one per container, processes and limits
 * Opening it enables the needed controllers in every ancestor.
 */
import { join, relative } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import type { Clock } from '../../base/clock.js';
import { MesoError } from '../../base/error.js';
import { Cgroup } from './cgroup.js';
import { type CgroupHierarchy, type Controller, listCgroupPathsFromMount, parseControllers } from './hierarchy.js';
import { parseMemoryBytes } from './memory.js';

const REMOVE_POLL_MS = 10;
const SUPERVISORS = 'supervisors';
/** Pattern of container cgroup names. Other names are ignored, because the root cgroup may be shared. */
const CONTAINER_ID = /^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$/i;

/** Returns whether `text` is a valid container id (a UUID). */
export function isContainerId(text: string): boolean {
  return CONTAINER_ID.test(text);
}

/**
 * Validates --cgroups-root. Throws BAD_INPUT unless it is a plain relative path, because it must never refer to the
 * whole hierarchy.
 */
export function requireValidCgroupsRootFlag(name: string): void {
  if (name.split('/').every((part) => part !== '' && !part.startsWith('.'))) return;
  throw new MesoError(
    'BAD_INPUT',
    `invalid cgroups root "${name}": use the name of a directory below the cgroup mount`,
    {
      suggestions: ['--cgroups-root=mesos'],
    },
  );
}

/** Returns the path of the empty cgroup which records that an agent, and not the operator, set this memory.max. */
export function agentLimitMarkerPath(rootPath: string, bytes: number): string {
  return `${rootPath}-${SUPERVISORS}/limit-${bytes}`;
}

/** Returns whether memory.max of `root` has a limit that no agent has set. */
export async function hasOperatorLimit(root: Cgroup): Promise<boolean> {
  const bytes = parseMemoryBytes((await root.find('memory.max')) ?? 'max');
  return Number.isFinite(bytes) && !new Cgroup(agentLimitMarkerPath(root.path, bytes)).exists();
}

export class CgroupRoot {
  private constructor(
    readonly cgroup: Cgroup,
    readonly mount: string,
    readonly supervisors: Cgroup,
    /** The cgroup of --cgroups-root. It is the parent of `cgroup` if another agent has locked it. */
    readonly shared: Cgroup,
  ) {}

  /**
   * Creates the root cgroup and enables `controllers` along its path. `name` must already be validated. Throws
   * ISOLATION_MISSING if a controller cannot be enabled.
   */
  static async open(
    hierarchy: CgroupHierarchy,
    name: string,
    controllers: readonly Controller[],
    sharedName = name,
  ): Promise<CgroupRoot> {
    const root = new Cgroup(join(hierarchy.mount, name));
    await root.make();
    for (const ancestor of listCgroupPathsFromMount(hierarchy.mount, root.path))
      await enable(new Cgroup(ancestor), controllers);
    const shared = new Cgroup(join(hierarchy.mount, sharedName));
    const outside = new Cgroup(`${shared.path}-${SUPERVISORS}`).child(relative(sharedName, name));
    // A rootless agent cannot create a sibling of the cgroup that was delegated to it.
    if (controllers.includes('memory')) await outside.make().catch(() => undefined);
    const supervisors = outside.exists() ? outside : root.child(SUPERVISORS);
    await supervisors.make();
    return new CgroupRoot(root, hierarchy.mount, supervisors, shared);
  }

  /** Lists the supervisors in both of their possible cgroups, but not those of further agents. A pid may be listed twice. */
  async supervisorPids(): Promise<readonly number[]> {
    return [...(await this.supervisors.ownPids()), ...(await this.cgroup.child(SUPERVISORS).pids())];
  }

  container(containerId: string): Cgroup {
    return this.cgroup.child(containerId);
  }

  /** Ids of the containers that have a cgroup. */
  async containers(): Promise<readonly string[]> {
    return (await this.cgroup.children()).filter(isContainerId);
  }

  /**
   * Removes the directories once the last supervisor exits. Gives up after `timeoutMs`, as containers may still be
   * running. A root with an operator's memory limit is not removed, because the limit would be lost.
   */
  async removeWhenEmpty(clock: Clock, timeoutMs: number): Promise<void> {
    const deadlineMs = clock.now().monotonicMs + timeoutMs;
    while ((await this.supervisors.isPopulated()) || !(await this.cgroup.child(SUPERVISORS).removeIfEmpty())) {
      if (clock.now().monotonicMs >= deadlineMs) return;
      await delay(REMOVE_POLL_MS);
    }
    // The marker of the memory limit must last as long as the root. Another agent may have started meanwhile.
    if ((await hasOperatorLimit(this.cgroup)) || (await this.cgroup.removeIfEmpty()))
      await this.supervisors.remove().catch(() => undefined);
  }
}

async function enable(cgroup: Cgroup, controllers: readonly Controller[]): Promise<void> {
  const enabled = parseControllers((await cgroup.find('cgroup.subtree_control')) ?? '');
  const missing = controllers.filter((name) => !enabled.includes(name));
  if (missing.length === 0) return;
  try {
    await cgroup.write({ file: 'cgroup.subtree_control', value: missing.map((name) => `+${name}`).join(' ') });
  } catch (error) {
    throw new MesoError(
      'ISOLATION_MISSING',
      `cannot enable the controllers ${missing.join(', ')} below ${cgroup.path}: they are bound to cgroup v1, or that cgroup contains processes`,
      {
        cause: error,
        suggestions: ['--cgroups-root=DIR', '--isolation=posix/cpu,posix/mem,namespaces/pid,namespaces/mnt'],
      },
    );
  }
}
