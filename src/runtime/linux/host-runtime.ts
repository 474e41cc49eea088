/**
 * Initializes the host for one agent: verifies the requested isolation, creates the runtime directory and cgroup root,
 * and starts the launcher, which locks both against other agents.
 */
import { createHash } from 'node:crypto';
import { existsSync } from 'node:fs';
import { mkdir, readFile, realpath, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { MesoError } from '../../base/error.js';
import { isRejection } from '../../base/rejection.js';
import {
  type CgroupHierarchy,
  type Controller,
  findCgroupHierarchy,
  findV1MountsAboveOwn,
} from '../cgroups/hierarchy.js';
import { ProtectedMemory } from '../cgroups/protected-memory.js';
import { CgroupRoot, checkCgroupsRoot } from '../cgroups/root.js';
import { findAllowedDevices } from '../devices/allowed-devices.js';
import { GpuAllocator, parseUuids } from '../devices/gpu-allocator.js';
import { requireNvidia } from '../devices/nvidia.js';
import { driverMounts } from '../devices/nvidia-files.js';
import { createIsolators } from '../isolators/create-isolators.js';
import { readFixedLimits } from '../isolators/fixed-limits.js';
import type { Isolator } from '../isolators/isolator.js';
import { DEFAULT_ISOLATION, type IsolatorName, parseIsolation } from '../isolators/names.js';
import { controllersOf, probeIsolationSupport, requireIsolation } from '../isolators/requirements.js';
import type { Rlimit } from '../launcher/launch-plan.js';
import { Launcher } from '../launcher/launcher.js';
import { openResourceMonitors, type ResourceMonitors } from '../monitoring/monitors.js';
import { ContainerNetworks } from '../network/container-networks.js';
import { NetworkNamespaces } from '../network/namespaces.js';
import { NO_NETWORKS } from '../network/network.js';
import { RootlessNetworks } from '../network/rootless-networks.js';
import { SeccompProfiles } from '../seccomp/profiles.js';
import { ContainerStateStore } from '../state/container-state-store.js';
import { RecordStore } from '../state/record-store.js';
import { getSupervisorPath } from '../supervisor-path.js';
import { ALL_CAPABILITIES } from '../users/capability-sets.js';
import { openVolumeDrivers, type VolumeDrivers } from '../volumes/drivers/volume-drivers.js';
import { SecretFiles } from '../volumes/secret-files.js';
import type { LinuxContainerizerOptions } from './linux-containerizer-options.js';
import { openFilesOfTasks } from './open-files.js';

const PRIVATE_MODE = 0o700;
const OTHERS_MAY_WRITE = 0o022;

export interface HostRuntime {
  readonly isolation: readonly IsolatorName[];
  readonly isolators: readonly Isolator[];
  /** The cgroup controllers that the isolators need. */
  readonly controllers: readonly Controller[];
  readonly launcher: Launcher;
  readonly records: RecordStore;
  readonly memory: ContainerStateStore;
  /** undefined: the agent is not root. */
  readonly ownNetworks?: ContainerNetworks | undefined;
  readonly volumeDrivers: VolumeDrivers;
  readonly watches: ResourceMonitors;
  /** undefined: containers are tracked by their pid namespace. */
  readonly cgroupRoot?: CgroupRoot | undefined;
  readonly bootId: string;
  readonly agent: { readonly uid: number; readonly gid: number };
  /** Default rlimits for tasks, replacing those that Node raised. */
  readonly rlimits: readonly Rlimit[];
}

/** Throws MesoError ISOLATION_MISSING, BAD_INPUT, SUPERVISOR_MISSING, NOT_ALLOWED or WORK_DIR_LOCKED. */
export async function openHostRuntime(options: LinuxContainerizerOptions): Promise<HostRuntime> {
  const isolation = parseIsolation(options.isolation ?? DEFAULT_ISOLATION);
  if (isRejection(isolation)) throw new MesoError('BAD_INPUT', isolation.message, { suggestions: ['mesoctl doctor'] });
  checkCgroupsRoot(options.cgroupsRoot);
  const supervisorPath = options.supervisorPath ?? getSupervisorPath();
  const { cgroupMount, cgroupsRoot, clock, logger } = options;
  const { disk, nvidiaGpuDevices, nvidiaRoot } = options;
  const places = { cgroupMount, cgroupsRoot, nvidiaGpuDevices, nvidiaRoot, workDir: disk?.workDir };
  const facts = await probeIsolationSupport({ supervisorPath, ...places });
  requireIsolation(isolation, facts);
  const fixedLimits = readFixedLimits(isolation, options);
  const machineDevices = findAllowedDevices(options.allowedDevices ?? []);
  const nvidia = isolation.includes('gpu/nvidia')
    ? requireNvidia(options.nvidiaGpuDevices, options.nvidiaRoot)
    : undefined;
  const seccompProfiles = isolation.includes('linux/seccomp')
    ? await SeccompProfiles.open(options, supervisorPath)
    : undefined;
  const hierarchy = facts.trackingErrno === 0 ? await findCgroupHierarchy(cgroupMount) : undefined;
  const runtimeDir = await makePrivateDir(options.runtimeDir);
  const recordsDir = await makePrivateDir(join(runtimeDir, 'containers'));
  const maskedDirs = [runtimeDir, ...(await Promise.all((options.maskedDirs ?? []).map(makePrivateDir)))];
  const ownDirs = await Promise.all((options.ownDirs ?? []).map(makePrivateDir));
  const openFiles = openFilesOfTasks(process.env, await readFile('/proc/self/limits', 'utf8'));
  const openLauncher = (root?: CgroupRoot) =>
    Launcher.open({
      supervisorPath,
      lockDirs: [runtimeDir, ...ownDirs, ...(root === undefined ? [] : [root.cgroup.path])],
      joinCgroup: root?.supervisors.path,
      logger,
    });
  const controllers = controllersOf(isolation);
  const openRoot = async (name: string) => {
    const cgroupRoot = hierarchy && (await CgroupRoot.open(hierarchy, name, controllers));
    return { cgroupRoot, launcher: await openLauncher(cgroupRoot) };
  };
  const { cgroupRoot, launcher } = await takeCgroupsRoot(cgroupsRoot, { runtimeDir, hierarchy, openRoot });
  const agent = { uid: process.geteuid?.() ?? 0, gid: process.getegid?.() ?? 0 };
  const memory = new ContainerStateStore(options.memoryDir ?? join(runtimeDir, 'memory'));
  const ownNetworks = agent.uid === 0 ? await openNetworks(join(runtimeDir, 'networks'), memory, options) : undefined;
  const bootId = (await readFile('/proc/sys/kernel/random/boot_id', 'utf8')).trim();
  const hasUserNamespaces = isolation.includes('namespaces/user');
  const networks =
    ownNetworks === undefined
      ? { rootless: new RootlessNetworks({ memory, bootId, hasUserNamespaces }) }
      : { containers: ownNetworks, clock };
  const volumeDrivers = openVolumeDrivers(memory, options.volumeDriverDirs ?? [], logger);
  const watches = openResourceMonitors(isolation, options, { logger, memory });
  return {
    isolation,
    isolators: createIsolators(isolation, {
      ...options,
      fixedLimits,
      machineDevices,
      gpus: nvidia && {
        control: nvidia.control,
        shares: new GpuAllocator(nvidia.gpus, memory.part('gpus', parseUuids)),
        driverMounts: driverMounts(options.nvidiaRoot),
      },
      maskedDirs,
      isAgentRoot: agent.uid === 0,
      ownCapabilities: isolation.includes('namespaces/user') ? ALL_CAPABILITIES : await readOwnCapabilities(),
      volumeDrivers,
      cgroupMount: cgroupRoot?.mount,
      v1MountsAboveOwn: await findV1MountsAboveOwn(),
      ownNetworks: { ...networks, directory: join(runtimeDir, 'network-files') },
      secretFiles: new SecretFiles(runtimeDir),
      seccompProfiles,
      watches,
      protectedMemory: cgroupRoot && new ProtectedMemory(cgroupRoot.cgroup, cgroupRoot.mount),
    }),
    controllers,
    launcher,
    records: new RecordStore(recordsDir, clock),
    memory,
    ownNetworks,
    volumeDrivers,
    watches,
    cgroupRoot,
    bootId,
    agent,
    rlimits: openFiles === undefined ? [] : [openFiles],
  };
}

/** Returns the agent's permitted capabilities, which limit what it can grant. */
async function readOwnCapabilities(): Promise<bigint> {
  const permitted = /^CapPrm:\s*([0-9a-f]+)$/m.exec(await readFile('/proc/self/status', 'utf8'))?.[1];
  return permitted === undefined ? ALL_CAPABILITIES : BigInt(`0x${permitted}`);
}

function openNetworks(
  directory: string,
  memory: ContainerStateStore,
  { logger, networks = NO_NETWORKS }: LinuxContainerizerOptions,
): Promise<ContainerNetworks> {
  return ContainerNetworks.open({ networks, namespaces: new NetworkNamespaces(directory), memory, logger });
}

interface RootChoice<T> {
  readonly runtimeDir: string;
  readonly hierarchy: CgroupHierarchy | undefined;
  /** Rejects with WORK_DIR_LOCKED where another agent has it. */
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
    throw new MesoError('NOT_ALLOWED', `${path} must belong to the agent's user and be writable by no one else`, {
      suggestions: [`chmod go-w ${path}`],
    });
  return realpath(path);
}
