/**
 * Turns a container spec into a launch plan: creates the sandbox and mount points, chooses the cgroups and runs the
 * isolators. The supervisor creates everything else.
 */
import { lstatSync, mkdirSync, readFileSync, readlinkSync } from 'node:fs';
import { dirname } from 'node:path';
import { getErrorMessage, MesoError } from '../../base/error.js';
import { shallowMerge } from '../../base/merged.js';
import { readOrEmptySync } from '../../base/system/optional-files.js';
import type { FileOptions } from '../../wire/file-modes.js';
import { featuresOfRateLimits } from '../../wire/rate-limits.js';
import { isSystemContainer } from '../../wire/system-container.js';
import type { Cgroup } from '../cgroups/cgroup.js';
import { isExecSession } from '../cgroups/oom-groups.js';
import type { ContainerSpec } from '../containerizer.js';
import { DockerLaunchPreparer, type ImageUserSetup, isDockerSpec } from '../docker-semantics/docker-launches.js';
import type { CgroupPaths, LaunchContribution } from '../isolators/isolator.js';
import { describeErrno } from '../launcher/failure.js';
import type { LaunchPlan } from '../launcher/launch-plan.js';
import { prepareLxcContainer } from '../lxc/prepare-system.js';
import { isDirectoryImageName } from '../provision/system-image.js';
import { SANDBOX_MODE } from '../sandbox/create.js';
import type { Owner } from '../sandbox/mkdir-beneath.js';
import type { ContainerStateSection } from '../state/container-state-store.js';
import { readEncodedPrivileges } from '../state/records.js';
import { getSupervisorPath } from '../supervisor-path.js';
import { resolveFileOwner } from '../users/file-owner.js';
import { buildTaskUserMap, IDENTITY_USER_MAP, toHostIds, type UserMap } from '../users/user-map.js';
import { type UserIds, Users } from '../users/users.js';
import { isAtOrBelow } from '../util/path-below.js';
import { prepareContainerVolumes } from '../volumes/container-volumes.js';
import { FileMountPoints } from '../volumes/file-mount-points.js';
import { inspectHostPath } from '../volumes/host-access.js';
import { probeIdMappedMounts } from '../volumes/id-mapped-mounts.js';
import { LiveVolumes } from '../volumes/live-volumes.js';
import { requestedVolumes } from '../volumes/requested-volumes.js';
import { requireSearchPermission } from '../volumes/search-permission.js';
import { allowVolumeAccess, restrictVolumeAccess } from '../volumes/volume-access.js';
import { buildLaunchPlan, mergeIsolatorEnvironment, resolveUserToSwitchTo } from './build-plan.js';
import type { Container } from './container.js';
import type { HostRuntime } from './host-runtime.js';
import type { LinuxContainerizerOptions } from './linux-containerizer-options.js';

/** The running container that a new one joins or is nested in. Its limits and its termination apply to both. */
interface RunningParent {
  readonly cgroup: Cgroup | undefined;
  readonly init: NonNullable<LaunchPlan['join']>;
  readonly sandboxDir: string;
  /** The outermost sandbox, which is the only one whose path tasks cannot alter. */
  readonly topDir: string;
}

interface MappedUser {
  readonly userMap: UserMap | undefined;
  readonly owner: UserIds;
  readonly containerUser: UserIds;
  readonly needsIdMapping: boolean;
}

export class LaunchPreparation {
  readonly #options: LinuxContainerizerOptions;
  readonly #runtime: HostRuntime;
  readonly #running: ReadonlyMap<string, Container>;
  readonly #users: Users;
  readonly #environments: ContainerStateSection<Readonly<Record<string, string>>>;
  readonly #fileMountPoints: FileMountPoints;
  readonly liveVolumes: LiveVolumes;
  readonly docker: DockerLaunchPreparer;

  constructor(options: LinuxContainerizerOptions, runtime: HostRuntime, running: ReadonlyMap<string, Container>) {
    this.#options = options;
    this.#runtime = runtime;
    this.#running = running;
    this.#users = new Users(options.clock);
    this.#environments = runtime.stateStore.section('environment', parseVariables);
    this.#fileMountPoints = new FileMountPoints(runtime.stateStore);
    this.docker = new DockerLaunchPreparer(runtime, options.supervisorPath ?? getSupervisorPath());
    this.liveVolumes = new LiveVolumes({
      stateStore: runtime.stateStore,
      logger: options.logger,
      isAgentRoot: runtime.agent.uid === 0,
      supervisorPath: options.supervisorPath,
      hasLinks: () => this.hasLinks(),
    });
  }

  /** Builds the launch plan. `signal` cancels the launch. Throws LAUNCH_FAILED. */
  async prepare(spec: ContainerSpec, signal: AbortSignal): Promise<LaunchPlan> {
    const user = await this.#findHostUser(spec);
    const parentInfo = await this.#findParent(spec);
    makeSandbox(spec.sandboxDir, parentInfo?.topDir);
    const settings = {
      bootId: this.#runtime.bootId,
      recordDir: this.#runtime.records.path(spec.containerId),
      topDir: parentInfo?.topDir,
      maxLogSizeBytes: this.#options.maxLogSizeBytes,
      maxLogFiles: this.#options.maxLogFiles,
      agent: this.#runtime.agent,
      user,
      rlimits: this.#runtime.rlimits,
    };
    const cgroups = this.#findCgroups(spec, parentInfo);
    if (spec.joins !== undefined && parentInfo !== undefined) {
      const joined = {
        join: parentInfo.init,
        workingDir: parentInfo.sandboxDir,
        privileges: readEncodedPrivileges(this.#runtime.records.path(spec.joins)),
        // Give the command the same OOM score as the task. Otherwise, if the command exhausted the memory, the kernel
        // would kill the task instead.
        oomScore: Number(readOrEmptySync(`/proc/${parentInfo.init.pid}/oom_score_adj`)),
      };
      const environment = this.#environments.find(spec.joins);
      const userMap = this.#runtime.agent.uid === 0 ? readUserMap(parentInfo.init.pid) : undefined;
      const image = await this.docker.forExec(spec, parentInfo.init.pid);
      // The outer cgroup lets the supervisor report that a session was killed at the task's memory limit.
      const cgroupPaths = { cgroup: cgroups?.own, outerCgroup: isExecSession(spec) ? cgroups?.outer : undefined };
      return buildLaunchPlan(spec, [{ environment }], { ...settings, ...cgroupPaths, joined, userMap, image });
    }
    if (featuresOfRateLimits(spec.rateLimits)['disk-limits'] && !this.#runtime.isolation.includes('cgroups/io'))
      throw new MesoError('LAUNCH_FAILED', "cannot enforce the disk limits: add cgroups/io to the agent's --isolation");
    await requireDirectoryImageAccess(spec, user, signal);
    const volumes = requestedVolumes(spec);
    const identity = isDockerSpec(spec) ? await this.docker.identify(spec, user) : undefined;
    const contributions: LaunchContribution[] = identity === undefined ? [] : [identity.contribution];
    if (spec.team !== undefined) contributions.push(await this.#runtime.teams.prepare(spec.team));
    const { containerUser, needsIdMapping, owner, userMap } = await this.#mapUser(spec, user, identity);
    const toHostOwner = (ids: Owner) => (userMap === undefined ? ids : toHostIds({ ...ids, groups: [] }, userMap));
    const fileUser = { owner, userMap, isRoot: user === undefined, hasSubordinateIds: identity?.userMap !== undefined };
    // Under an unprivileged agent, the container has only one user.
    const ownerOfFile = (given: FileOptions, target: string) =>
      this.#runtime.agent.uid === 0 ? resolveFileOwner(given, target, fileUser) : undefined;
    const context = { owner, ownerOfFile, containerRoot: toHostOwner({ uid: 0, gid: 0 }), signal };
    for (const isolator of this.#runtime.isolators) contributions.push(await isolator.prepare(spec, cgroups, context));
    contributions.push(
      await prepareContainerVolumes(spec, volumes, contributions, {
        topDir: parentInfo?.topDir,
        owner,
        containerUser,
        toHostOwner,
        fileMountPoints: this.#fileMountPoints,
        needsIdMapping,
        hostUser: user,
        imageDirs: this.#options.imageDirs ?? [],
        mounts: this.#runtime.isolation.includes('namespaces/mnt'),
        isAgentRoot: this.#runtime.agent.uid === 0,
        creationDirs: this.#options.volumeCreationDirs ?? [],
        signal,
      }),
    );
    await this.liveVolumes.adopt(spec, !this.#runtime.isolation.includes('namespaces/mnt'));
    await this.#persistEnvironment(spec.containerId, contributions);
    const { controllers } = this.#runtime;
    const plan = buildLaunchPlan(
      spec,
      contributions,
      shallowMerge(settings, {
        cgroup: cgroups?.own,
        outerCgroup: cgroups?.outer,
        controllers,
        userMap,
        image:
          identity && isDockerSpec(spec) ? await this.docker.record(spec, identity.user, contributions) : undefined,
      }),
    );
    return isSystemContainer(spec.containerInfo)
      ? prepareLxcContainer(plan, contributions, this.#runtime.secretFiles)
      : plan;
  }

  /** Resolves the host user to run as, or returns undefined for the agent's own user. Throws LAUNCH_FAILED. */
  async #findHostUser({ docker, execUser, joins, user: own }: ContainerSpec): Promise<UserIds | undefined> {
    const wanted = execUser ?? own;
    if (!this.#options.switchUser || wanted === undefined || (joins !== undefined && this.docker.has(joins)))
      return undefined;
    const user = await this.#users.resolve(wanted);
    // With Docker semantics the host user only caps privileges, and a rootless agent stays below that cap.
    if (docker !== undefined && user.uid === 0) return undefined;
    const secrets = await this.#options.findSecretsOwnedBy?.(user);
    if (secrets !== undefined)
      throw new MesoError('LAUNCH_FAILED', `tasks may not run as the user ${wanted}, who owns ${secrets}`);
    return resolveUserToSwitchTo(user, this.#runtime.agent);
  }

  /** Returns the container's user map, and the ids of its user on the host (`owner`) and in persistent volumes (`containerUser`). */
  async #mapUser(
    spec: ContainerSpec,
    hostUser: UserIds | undefined,
    identity: ImageUserSetup | undefined,
  ): Promise<MappedUser> {
    const { agent } = this.#runtime;
    const user = identity?.user ?? hostUser ?? { ...agent, groups: [] };
    // The mode that a volume inherits from an image may grant access to all users.
    if (identity !== undefined) await restrictVolumeAccess(persistentDirectories(spec), () => this.hasLinks());
    const userMap = identity?.userMap ?? (await this.#findUserMap(spec, user));
    const owner = userMap === undefined ? user : toHostIds(user, userMap);
    // Through an idmapped mount, an ordinary host user could leave setuid programs of the real root on the disk.
    if (identity?.userMap !== undefined) return { userMap, owner, containerUser: owner, needsIdMapping: false };
    return {
      userMap,
      owner,
      containerUser: user,
      needsIdMapping: agent.uid === 0 && userMap !== undefined && userMap !== IDENTITY_USER_MAP,
    };
  }

  /** Returns the host ids that own the user's files. Undefined stands for the agent's user. */
  toHostUser(user: UserIds | undefined): UserIds | undefined {
    const { agent } = this.#runtime;
    if (agent.uid !== 0) return user;
    const containerUser = user ?? { ...agent, groups: [] };
    const userMap = this.#userMapOf(containerUser);
    return userMap === undefined ? user : toHostIds(containerUser, userMap);
  }

  /** Returns the user map, or the identity map if the persistent volumes cannot be idmapped. */
  async #findUserMap(spec: ContainerSpec, user: UserIds): Promise<UserMap | undefined> {
    const userMap = this.#userMapOf(user);
    const directories = persistentDirectories(spec);
    if (this.#runtime.agent.uid !== 0 || directories.length === 0) return userMap;
    const mounts = this.#runtime.isolation.includes('namespaces/mnt');
    if (!mounts) await allowVolumeAccess(directories);
    if (userMap === undefined) return undefined;
    if (mounts) await restrictVolumeAccess(directories, () => this.hasLinks());
    const { logger, supervisorPath = getSupervisorPath() } = this.#options;
    const reason = mounts
      ? await probeIdMappedMounts(directories, supervisorPath)
      : 'without namespaces/mnt, volumes are symbolic links';
    if (reason === undefined) return userMap;
    logger.warn(
      { containerId: spec.containerId, reason },
      'cannot use ID-mapped mounts for persistent volumes; root in this container has the file access of host root, but not its capabilities',
    );
    return IDENTITY_USER_MAP;
  }

  /** Whether a running container lacks a mount namespace, and so may reach its volumes through symbolic links. */
  hasLinks(): boolean {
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
    if (!this.#runtime.isolation.includes('namespaces/user')) return undefined;
    return buildTaskUserMap(user, this.#runtime.agent, this.#options.userNamespaceFirstId);
  }

  /** Persists the isolators' environment variables for later exec processes. */
  async #persistEnvironment(containerId: string, contributions: readonly LaunchContribution[]): Promise<void> {
    const parts = contributions.filter(({ environment }) => environment !== undefined);
    if (parts.length > 0) await this.#environments.save(containerId, mergeIsolatorEnvironment(parts));
  }

  /** Deletes the records of a container that has terminated. */
  async forget(containerId: string): Promise<void> {
    await Promise.all([
      this.#environments.drop(containerId),
      this.liveVolumes.forget(containerId),
      this.docker.forget(containerId),
      this.#fileMountPoints.release(containerId),
    ]);
  }

  /**
   * Throws LAUNCH_FAILED if the parent has terminated. Call it once the container exists: only from then on does the
   * parent's termination kill it.
   */
  async confirmParentRunning(spec: ContainerSpec): Promise<void> {
    await this.#findParent(spec);
  }

  #findCgroups({ containerId, within }: ContainerSpec, parentInfo: RunningParent | undefined): CgroupPaths | undefined {
    const { cgroupRoot } = this.#runtime;
    const outer = parentInfo?.cgroup ?? (within && cgroupRoot?.container(within.containerId));
    if (outer !== undefined) return { own: `${outer.path}/${containerId}`, outer: outer.path };
    return cgroupRoot && { own: cgroupRoot.container(containerId).path };
  }

  /** Returns the running container to join or nest in, or undefined if the spec names none. */
  async #findParent({ containerId, joins, within }: ContainerSpec): Promise<RunningParent | undefined> {
    const hostId = joins ?? (within?.size === undefined ? within?.containerId : undefined);
    if (hostId === undefined) return undefined;
    const parentInfo = this.#running.get(hostId);
    const init = await parentInfo?.findInnerInit();
    const refuse = (why: string) => new MesoError('LAUNCH_FAILED', why, { details: { containerId, hostId } });
    if (parentInfo === undefined || init === undefined) throw refuse(`the container ${hostId} is not running`);
    // A nested container has a pid namespace of its own, so only a cgroup kills it together with its parent.
    if (parentInfo.cgroup === undefined && joins === undefined)
      throw refuse('nested containers need an agent with a writable cgroup v2 tree');
    return {
      cgroup: parentInfo.cgroup,
      init,
      sandboxDir: parentInfo.process.checkpoint.sandboxDir,
      topDir: this.#topOf(parentInfo),
    };
  }

  /** Returns the sandbox of the outermost running ancestor, which controls the sandboxes inside it. */
  #topOf({ process, within }: Container): string {
    const parent =
      within?.size === undefined && within !== undefined ? this.#running.get(within.containerId) : undefined;
    return parent === undefined ? process.checkpoint.sandboxDir : this.#topOf(parent);
  }
}

/** Throws LAUNCH_FAILED if a system container's image is a host directory that its user cannot reach. */
async function requireDirectoryImageAccess(
  { containerInfo }: ContainerSpec,
  user: UserIds | undefined,
  signal: AbortSignal,
): Promise<void> {
  const image = containerInfo?.docker?.image ?? '';
  if (user === undefined || !isSystemContainer(containerInfo) || !isDirectoryImageName(image)) return;
  const what = `the image directory '${image}'`;
  const found = await inspectHostPath(image, signal);
  if (typeof found === 'number')
    throw new MesoError('LAUNCH_FAILED', `${what} cannot be used: ${describeErrno(found)}`);
  await requireSearchPermission(found.realPath, user, what, { signal });
}

function persistentDirectories({ volumes = [], within }: ContainerSpec): readonly string[] {
  return [...volumes, ...(within?.volumes ?? [])].map(({ source }) => source);
}

function parseVariables(stored: unknown): Readonly<Record<string, string>> | undefined {
  const isText =
    typeof stored === 'object' && stored !== null && Object.values(stored).every((it) => typeof it === 'string');
  return isText ? (stored as Readonly<Record<string, string>>) : undefined;
}

/** Reads a process's id maps. Returns undefined if it has exited, so the join will fail anyway. */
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
 * Creates the sandbox if the agent has not; the supervisor chowns it. One inside another container's sandbox must
 * already exist, because that container could redirect the path.
 */
function makeSandbox(path: string, topDir: string | undefined): void {
  if (topDir !== undefined && isAtOrBelow(path, topDir)) return;
  try {
    // Unlike recursive mkdir, this takes one call in the common case and does not hide a file at the path.
    if (lstatSync(path, { throwIfNoEntry: false })?.isDirectory() === true) return;
    mkdirSync(dirname(path), { recursive: true });
    mkdirSync(path, { mode: SANDBOX_MODE });
  } catch (error) {
    throw new MesoError('LAUNCH_FAILED', `cannot create the sandbox ${path}: ${getErrorMessage(error)}`, {
      cause: error,
    });
  }
}
