/**
 * Initializes the host for one agent: verifies the requested isolation, creates the runtime directory and cgroup root,
 * and starts the launcher, which locks both against other agents.
 */
import { createHash } from 'node:crypto';
import { existsSync } from 'node:fs';
import { mkdir, readFile, realpath, stat } from 'node:fs/promises';
import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import { MesoError } from '../../base/error.js';
import { isRejection } from '../../base/rejection.js';
import { ALL_CAPABILITIES } from '../../wire/capability-sets.js';
import type { Cgroup } from '../cgroups/cgroup.js';
import { cpuWeightWrite } from '../cgroups/cpu.js';
import {
  type CgroupHierarchy,
  type Controller,
  findCgroupHierarchy,
  findV1MountsAboveOwnCgroup,
} from '../cgroups/hierarchy.js';
import { CgroupRoot, requireValidCgroupsRootFlag } from '../cgroups/root.js';
import { findAllowedDevices } from '../devices/allowed-devices.js';
import { configureIsolators } from '../isolators/create-isolators.js';
import type { Isolator } from '../isolators/isolator.js';
import { DEFAULT_ISOLATION, type IsolatorName } from '../isolators/names.js';
import { parseIsolation } from '../isolators/parse-isolation.js';
import { probeIsolationSupport, requiredCgroupControllers, requireIsolation } from '../isolators/requirements.js';
import { openCsiVolumes } from '../isolators/volume-csi.js';
import type { Rlimit } from '../launcher/launch-plan.js';
import { Launcher } from '../launcher/launcher.js';
import { ContainerNetworks } from '../network/container-networks.js';
import { NetworkNamespaces } from '../network/namespaces.js';
import { NO_NETWORKS } from '../network/network.js';
import { RootlessNetworks } from '../network/rootless-networks.js';
import { ContainerStateStore } from '../state/container-state-store.js';
import { RecordStore } from '../state/record-store.js';
import { getSupervisorPath } from '../supervisor-path.js';
import { openVolumeDrivers, type VolumeDrivers } from '../volumes/drivers/volume-drivers.js';
import { SecretFiles } from '../volumes/secret-files.js';
import type { LinuxContainerizerOptions } from './linux-containerizer-options.js';
import { taskOpenFilesRlimit } from './open-files.js';
import { TeamConfinement } from './team-confinement.js';

const DEFAULT_CPU_WEIGHT = 100;
const PRIVATE_MODE = 0o700;
const OTHERS_MAY_WRITE = 0o022;

export interface HostRuntime {
  readonly isolation: readonly IsolatorName[];
  readonly isolators: readonly Isolator[];
  readonly teams: TeamConfinement;
  /** The cgroup controllers that the isolators need. */
  readonly controllers: readonly Controller[];
  readonly launcher: Launcher;
  readonly records: RecordStore;
  readonly stateStore: ContainerStateStore;
  /** Manager of container networks. Undefined if the agent is not root. */
  readonly ownNetworks?: ContainerNetworks | undefined;
  readonly volumeDrivers: VolumeDrivers;
  readonly secretFiles: SecretFiles;
  /** The agent's root cgroup. If undefined, containers are tracked by their pid namespace. */
  readonly cgroupRoot?: CgroupRoot | undefined;
  readonly bootId: string;
  readonly agent: { readonly uid: number; readonly gid: number };
  /** Default rlimits for tasks, replacing those that Node raised. */
  readonly rlimits: readonly Rlimit[];
}

/**
 * Validates the options and initializes the host runtime. Throws MesoError ISOLATION_MISSING, BAD_INPUT,
 * SUPERVISOR_MISSING, NOT_ALLOWED or WORK_DIR_LOCKED.
 */
export async function openHostRuntime(options: LinuxContainerizerOptions): Promise<HostRuntime> {
  const isolation = parseIsolation(options.isolation ?? DEFAULT_ISOLATION);
  if (isRejection(isolation)) throw new MesoError('BAD_INPUT', isolation.message, { suggestions: ['mesoctl doctor'] });
  requireValidCgroupsRootFlag(options.cgroupsRoot);
  const supervisorPath = options.supervisorPath ?? getSupervisorPath();
  const { cgroupMount, cgroupsRoot, clock, logger } = options;
  const probes = await probeIsolationSupport({ ...options, supervisorPath });
  requireIsolation(isolation, probes);
  // A missing device is an error even if no enabled isolator uses --allowed-devices.
  findAllowedDevices(options.allowedDevices ?? []);
  const hasUserNamespaces = isolation.includes('namespaces/user');
  const ownCapabilities = hasUserNamespaces ? ALL_CAPABILITIES : await readOwnCapabilities();
  const createIsolators = await configureIsolators({ ...options, isolation, ownCapabilities, supervisorPath });
  const hierarchy = probes.trackingErrno === 0 ? await findCgroupHierarchy(cgroupMount) : undefined;
  const runtimeDir = await makePrivateDir(options.runtimeDir);
  const recordsDir = await makePrivateDir(join(runtimeDir, 'containers'));
  const maskedDirs = [runtimeDir, ...(await Promise.all((options.maskedDirs ?? []).map(makePrivateDir)))];
  const ownDirs = await Promise.all((options.ownDirs ?? []).map(makePrivateDir));
  const openFiles = taskOpenFilesRlimit(process.env, await readFile('/proc/self/limits', 'utf8'));
  const openLauncher = (root?: CgroupRoot) =>
    Launcher.open({
      supervisorPath,
      lockDirs: [runtimeDir, ...ownDirs, ...(root === undefined ? [] : [root.cgroup.path])],
      joinCgroup: root?.supervisors.path,
      logger,
    });
  const controllers = requiredCgroupControllers(isolation);
  const openRoot = async (name: string) => {
    const cgroupRoot = hierarchy && (await CgroupRoot.open(hierarchy, name, controllers, cgroupsRoot));
    return { cgroupRoot, launcher: await openLauncher(cgroupRoot) };
  };
  const { cgroupRoot, launcher } = await takeCgroupsRoot(cgroupsRoot, { runtimeDir, hierarchy, openRoot });
  if (cgroupRoot !== undefined && controllers.includes('cpu')) await raiseCpuWeight(cgroupRoot.shared);
  const agent = { uid: process.geteuid?.() ?? 0, gid: process.getegid?.() ?? 0 };
  const stateStore = new ContainerStateStore(options.containerStateDir ?? join(runtimeDir, 'memory'));
  if (options.networks?.privatePorts) options.networks.privatePorts.taskCgroup = cgroupRoot?.cgroup.path;
  const ownNetworks =
    agent.uid === 0 ? await openNetworks(join(runtimeDir, 'networks'), stateStore, options) : undefined;
  const bootId = (await readFile('/proc/sys/kernel/random/boot_id', 'utf8')).trim();
  const networks =
    ownNetworks === undefined
      ? { rootless: new RootlessNetworks({ stateStore, bootId, hasUserNamespaces }) }
      : { containers: ownNetworks, clock, logger, recoveredRoles: options.recoveredRoles };
  const volumeDrivers = openVolumeDrivers(stateStore, options.volumeDriverDirs ?? [], logger);
  const csiDir = join(options.workDir ?? runtimeDir, 'csi');
  const secretFiles = new SecretFiles(runtimeDir, join(options.workDir ?? runtimeDir, 'file-copies'));
  return {
    isolation,
    isolators: createIsolators({
      cgroupRoot,
      offeredMemMb: options.offeredMemMb,
      v1MountsAboveOwn: await findV1MountsAboveOwnCgroup(),
      stateStore,
      maskedDirs,
      findForeignMaskedDirs: options.findForeignMaskedDirs,
      isAgentRoot: agent.uid === 0,
      volumeDrivers,
      csiVolumes: await openCsiVolumes(stateStore, options.csiPlugins, { directory: csiDir, logger }),
      listNetworkMounts: options.listNetworkMounts,
      ownNetworks: { ...networks, directory: join(runtimeDir, 'network-files') },
      secretFiles,
    }),
    teams: new TeamConfinement(options, isolation, probes),
    controllers,
    launcher,
    records: new RecordStore(recordsDir, clock),
    stateStore,
    ownNetworks,
    volumeDrivers,
    secretFiles,
    cgroupRoot,
    bootId,
    agent,
    rlimits: openFiles === undefined ? [] : [openFiles],
  };
}

/** Weighs all tasks by the host's CPUs, unless the operator has set a weight or the cgroup is only delegated. */
async function raiseCpuWeight(root: Cgroup): Promise<void> {
  if (Number(await root.find('cpu.weight')) === DEFAULT_CPU_WEIGHT)
    await root.write(cpuWeightWrite(availableParallelism())).catch(() => undefined);
}

/** Returns the agent's permitted capabilities, which limit what it can grant. */
async function readOwnCapabilities(): Promise<bigint> {
  const permitted = /^CapPrm:\s*([0-9a-f]+)$/m.exec(await readFile('/proc/self/status', 'utf8'))?.[1];
  return permitted === undefined ? ALL_CAPABILITIES : BigInt(`0x${permitted}`);
}

function openNetworks(
  directory: string,
  stateStore: ContainerStateStore,
  { clock, logger, networks = NO_NETWORKS }: LinuxContainerizerOptions,
): Promise<ContainerNetworks> {
  return ContainerNetworks.open({ networks, namespaces: new NetworkNamespaces(directory), stateStore, clock, logger });
}

interface RootChoice<T> {
  readonly runtimeDir: string;
  readonly hierarchy: CgroupHierarchy | undefined;
  /** Opens the named cgroup root. Rejects with WORK_DIR_LOCKED if another agent holds it. */
  openRoot(name: string): Promise<T>;
}

/**
 * Opens the requested cgroup root, or a private subdirectory if another agent has locked it. An existing subdirectory
 * is always reused, so the start order of agents does not matter.
 */
async function takeCgroupsRoot<T>(name: string, { runtimeDir, hierarchy, openRoot }: RootChoice<T>): Promise<T> {
  if (hierarchy === undefined) return openRoot(name);
  const own = `${name}/agent-${createHash('sha256').update(runtimeDir).digest('hex').slice(0, 8)}`;
  if (existsSync(join(hierarchy.mount, own))) return openRoot(own);
  try {
    return await openRoot(name);
  } catch (error) {
    const isTaken = error instanceof MesoError && error.details.directory === join(hierarchy.mount, name);
    if (!isTaken || error.code !== 'WORK_DIR_LOCKED') throw error;
    return openRoot(own);
  }
}

/** Creates a private directory if needed, verifies that only the agent can write it, and returns its real path. */
async function makePrivateDir(path: string): Promise<string> {
  await mkdir(path, { recursive: true, mode: PRIVATE_MODE });
  const { uid, mode } = await stat(path);
  if (uid !== process.geteuid?.() || (mode & OTHERS_MAY_WRITE) !== 0)
    throw new MesoError(
      'NOT_ALLOWED',
      `${path} must be owned by the agent's user and must not be group- or world-writable`,
      {
        suggestions: [`chmod go-w ${path}`],
      },
    );
  return realpath(path);
}
