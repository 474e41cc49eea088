/**
 * From what is asked for to the plan of a launch: makes the sandbox and the places of volumes, finds the cgroups, asks the isolators. Whatever
 * else a container needs its supervisor makes.
 */
import { lstatSync, mkdirSync, readFileSync, readlinkSync } from 'node:fs';
import { dirname } from 'node:path';
import { MesoError, messageOf } from '../base/error.js';
import { isSystemContainer } from '../wire/system-container.js';
import { buildPlan, userOf, variablesOf } from './build-plan.js';
import type { Cgroup } from './cgroups/cgroup.js';
import type { Container } from './container.js';
import type { MemoryPart } from './container-memory.js';
import type { ContainerSpec } from './containerizer.js';
import type { CgroupPlace, LaunchContribution } from './isolators/isolator.js';
import type { LaunchPlan } from './launcher/launch-plan.js';
import type { LinuxContainerizerOptions } from './linux-containerizer-options.js';
import { prepareSystem } from './lxc/prepare-system.js';
import type { Machine } from './machine.js';
import { isBelow } from './path-below.js';
import { findPrivileges } from './records.js';
import { getSupervisorPath } from './supervisor-path.js';
import { outsideOf, SAME_IDS, type UserMap, userMapOf } from './user-map.js';
import { type UserIds, Users } from './users.js';
import { askedVolumes } from './volumes/asked-volumes.js';
import { bringVolumes } from './volumes/container-volumes.js';
import { closeVolumes, findIdsLack, openVolumes } from './volumes/ids-in-volumes.js';
import { LiveVolumes } from './volumes/live-volumes.js';

const SANDBOX_MODE = 0o750;

/** Its limits hold for whom it takes in, and whoever ends it ends both. */
interface Host {
  readonly cgroup: Cgroup;
  readonly init: NonNullable<LaunchPlan['join']>;
  readonly sandboxDir: string;
  /** The sandbox around all others that this one lies in: only its own place cannot be changed by programs. */
  readonly topDir: string;
}

export class LaunchPreparation {
  readonly #options: LinuxContainerizerOptions;
  readonly #machine: Machine;
  readonly #running: ReadonlyMap<string, Container>;
  readonly #users: Users;
  readonly #environments: MemoryPart<Readonly<Record<string, string>>>;
  readonly liveVolumes: LiveVolumes;

  constructor(options: LinuxContainerizerOptions, machine: Machine, running: ReadonlyMap<string, Container>) {
    this.#options = options;
    this.#machine = machine;
    this.#running = running;
    this.#users = new Users(options.clock);
    this.#environments = machine.memory.part('environment', parseVariables);
    this.liveVolumes = new LiveVolumes({
      memory: machine.memory,
      logger: options.logger,
      isAgentRoot: machine.agent.uid === 0,
      supervisorPath: options.supervisorPath,
      hasLinks: () => this.#hasLinks(),
    });
  }

  /** `signal`: the container is not wanted any more. Throws LAUNCH_FAILED. */
  async prepare(spec: ContainerSpec, signal: AbortSignal): Promise<LaunchPlan> {
    const wanted = this.#options.switchUser ? spec.user : undefined;
    const user = wanted === undefined ? undefined : await this.#users.resolve(wanted);
    const kept = user && (await this.#options.findKept?.(user));
    if (kept !== undefined) throw new MesoError('LAUNCH_FAILED', `the user ${wanted} keeps ${kept}`);
    const host = await this.#findHost(spec);
    makeSandbox(spec.sandboxDir, host?.topDir);
    const settings = {
      bootId: this.#machine.bootId,
      recordDir: this.#machine.records.path(spec.containerId),
      topDir: host?.topDir,
      maxLogSizeBytes: this.#options.maxLogSizeBytes,
      maxLogFiles: this.#options.maxLogFiles,
      agent: this.#machine.agent,
      user,
      rlimits: this.#machine.rlimits,
    };
    const cgroups = this.#findCgroups(spec, host);
    const seenAs = userOf(user, this.#machine.agent) ?? { ...this.#machine.agent, groups: [] };
    if (spec.joins !== undefined && host !== undefined) {
      const joined = {
        join: host.init,
        workingDir: host.sandboxDir,
        privileges: findPrivileges(this.#machine.records.path(spec.joins)),
      };
      const environment = this.#environments.find(spec.joins);
      const userMap = this.#machine.agent.uid === 0 ? readUserMap(host.init.pid) : undefined;
      return buildPlan(spec, [{ environment }], { ...settings, cgroup: cgroups?.own, joined, userMap });
    }
    const volumes = askedVolumes(spec);
    const contributions: LaunchContribution[] = [];
    const userMap = await this.#findUserMap(spec, seenAs);
    const owner = userMap === undefined ? seenAs : outsideOf(seenAs, userMap);
    for (const isolator of this.#machine.isolators)
      contributions.push(await isolator.prepare(spec, cgroups, { owner, signal }));
    contributions.push(
      await bringVolumes(spec, volumes, contributions, {
        topDir: host?.topDir,
        owner,
        seenAs,
        hasOtherIds: this.#machine.agent.uid === 0 && userMap !== undefined && userMap !== SAME_IDS,
        mounts: this.#machine.isolation.includes('namespaces/mnt'),
        isAgentRoot: this.#machine.agent.uid === 0,
        creationDirs: this.#options.volumeCreationDirs ?? [],
      }),
    );
    await this.liveVolumes.adopt(spec, !this.#machine.isolation.includes('namespaces/mnt'));
    await this.#keepEnvironment(spec.containerId, contributions);
    const { controllers } = this.#machine;
    const plan = buildPlan(spec, contributions, {
      ...settings,
      cgroup: cgroups?.own,
      outerCgroup: cgroups?.outer,
      controllers,
      userMap,
    });
    return isSystemContainer(spec.containerInfo) ? prepareSystem(plan, contributions) : plan;
  }

  /** As whom that one's files are known on the machine; undefined: the agent runs its tasks. */
  userOutside(user: UserIds | undefined): UserIds | undefined {
    const { agent } = this.#machine;
    if (agent.uid !== 0) return user;
    const seenAs = user ?? { ...agent, groups: [] };
    const userMap = this.#userMapOf(seenAs);
    return userMap === undefined ? user : outsideOf(seenAs, userMap);
  }

  /** Where its persistent volumes cannot show files with other ids than they have on the disk, it has the ids of the machine. */
  async #findUserMap(
    { containerId, volumes = [], within }: ContainerSpec,
    user: UserIds,
  ): Promise<UserMap | undefined> {
    const userMap = this.#userMapOf(user);
    const directories = [...volumes, ...(within?.volumes ?? [])].map(({ source }) => source);
    if (this.#machine.agent.uid !== 0 || directories.length === 0) return userMap;
    const mounts = this.#machine.isolation.includes('namespaces/mnt');
    if (!mounts) await openVolumes(directories);
    if (userMap === undefined) return undefined;
    if (mounts) await closeVolumes(directories, () => this.#hasLinks());
    const { logger, supervisorPath = getSupervisorPath() } = this.#options;
    const reason = mounts ? await findIdsLack(directories, supervisorPath) : 'they are links without namespaces/mnt';
    if (reason === undefined) return userMap;
    logger.warn(
      { containerId, reason },
      'for its persistent volumes, root in this container has the files of root on the machine, without its privileges',
    );
    return SAME_IDS;
  }

  /** A container of an earlier agent, without a mount namespace, may find its volumes by links. */
  #hasLinks(): boolean {
    const own = readlinkSync('/proc/self/ns/mnt');
    return [...this.#running.values()].some(({ initPid }) => {
      try {
        return readlinkSync(`/proc/${initPid}/ns/mnt`) === own;
      } catch {
        return false;
      }
    });
  }

  #userMapOf(user: UserIds): UserMap | undefined {
    if (!this.#machine.isolation.includes('namespaces/user')) return undefined;
    return userMapOf(user, this.#machine.agent, this.#options.userNamespaceFirstId);
  }

  /** For those that join it, which may be long after. */
  async #keepEnvironment(containerId: string, contributions: readonly LaunchContribution[]): Promise<void> {
    const parts = contributions.filter(({ environment }) => environment !== undefined);
    if (parts.length > 0) await this.#environments.keep(containerId, variablesOf(parts));
  }

  /** Deletes the records of a container that has terminated. */
  async forget(containerId: string): Promise<void> {
    await Promise.all([this.#environments.drop(containerId), this.liveVolumes.forget(containerId)]);
  }

  /**
   * To be called when the container exists: one around it that ends from now on takes it along, one that ended before may have missed it. Throws
   * LAUNCH_FAILED.
   */
  async confirmHost(spec: ContainerSpec): Promise<void> {
    await this.#findHost(spec);
  }

  #findCgroups({ containerId, within }: ContainerSpec, host: Host | undefined): CgroupPlace | undefined {
    const { cgroupRoot } = this.#machine;
    const outer = host?.cgroup ?? (within && cgroupRoot?.container(within.containerId));
    if (outer !== undefined) return { own: `${outer.path}/${containerId}`, outer: outer.path };
    return cgroupRoot && { own: cgroupRoot.container(containerId).path };
  }

  /** The container that runs and is to take this one in; undefined: there is none to be. */
  async #findHost({ containerId, joins, within }: ContainerSpec): Promise<Host | undefined> {
    const hostId = joins ?? (within?.size === undefined ? within?.containerId : undefined);
    if (hostId === undefined) return undefined;
    const host = this.#running.get(hostId);
    const init = await host?.findInnerInit();
    const refuse = (why: string) => new MesoError('LAUNCH_FAILED', why, { details: { containerId, hostId } });
    if (host === undefined || init === undefined) throw refuse(`the container ${hostId} does not run`);
    // Only a cgroup tells what a container that joined it has left in its namespaces, and ends one within it together with it.
    if (host.cgroup === undefined)
      throw refuse('a container can take others in only where this agent has cgroups (v2)');
    return { cgroup: host.cgroup, init, sandboxDir: host.process.checkpoint.sandboxDir, topDir: this.#topOf(host) };
  }

  /** Programs that run own the sandboxes in which those of others lie. */
  #topOf({ process, within }: Container): string {
    const around =
      within?.size === undefined && within !== undefined ? this.#running.get(within.containerId) : undefined;
    return around === undefined ? process.checkpoint.sandboxDir : this.#topOf(around);
  }
}

function parseVariables(kept: unknown): Readonly<Record<string, string>> | undefined {
  const isText = typeof kept === 'object' && kept !== null && Object.values(kept).every((it) => typeof it === 'string');
  return isText ? (kept as Readonly<Record<string, string>>) : undefined;
}

/** undefined: it has ended, and cannot be joined either. */
function readUserMap(pid: number): UserMap | undefined {
  try {
    const [uidMap = '', gidMap = ''] = ['uid_map', 'gid_map'].map((name) =>
      readFileSync(`/proc/${pid}/${name}`, 'utf8'),
    );
    return { uidMap, gidMap, denySetgroups: false };
  } catch {
    return undefined;
  }
}

/**
 * Made if missing, which it is not below an agent; the supervisor gives it to the task's user. One that lies in the sandbox of a program must be
 * there: that program could have us make it anywhere.
 */
function makeSandbox(path: string, topDir: string | undefined): void {
  if (topDir !== undefined && isBelow(path, topDir)) return;
  try {
    // One call when there is nothing to make, unlike recursive mkdir; and that would hide a file in its place.
    if (lstatSync(path, { throwIfNoEntry: false })?.isDirectory() === true) return;
    mkdirSync(dirname(path), { recursive: true });
    mkdirSync(path, { mode: SANDBOX_MODE });
  } catch (error) {
    throw new MesoError('LAUNCH_FAILED', `cannot make the sandbox ${path}: ${messageOf(error)}`, { cause: error });
  }
}
