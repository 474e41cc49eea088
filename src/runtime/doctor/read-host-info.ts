/** Inspects the host for the doctor, without lasting changes. Unreadable values are omitted. */
import { constants } from 'node:fs';
import { hostname, release } from 'node:os';
import { delimiter, join } from 'node:path';
import { MesoError } from '../../base/error.js';
import { canAccess, readOrEmpty } from '../../base/system/optional-files.js';
import { parseSocketEndpointOrPath } from '../../net/socket-endpoint.js';
import { describePlatform } from '../../wire/image-platform.js';
import { DockerEngineClient } from '../docker/engine/engine-client.js';
import { checkDockerEngine, type DockerCheckResult } from '../docker/engine-check.js';
import { type CgroupLayout, readCgroupLayout } from '../fingerprint/cgroup-layout.js';
import { readHostDescription, readTaskLimits } from '../fingerprint/machine.js';
import { readHostSystem } from '../host-system.js';
import { probeIsolationSupport } from '../isolators/requirements.js';
import { parseOpenFilesLimit } from '../linux/open-files.js';
import { findMissingProgram } from '../lxc/programs.js';
import { diagnoseBridge, findBridgeWarnings } from '../network/bridge/diagnose-bridge.js';
import { cniNetworks } from '../network/cni/cni-networks.js';
import { CNI_CONFIG_DIR, CNI_PLUGIN_DIRS } from '../network/cni-defaults.js';
import { ownPlatform } from '../provision/platform.js';
import { getSupervisorPath } from '../supervisor-path.js';
import { checkCsiPlugins } from './check-csi-plugins.js';
import type { DoctorHostInfo, DoctorNetworkInfo } from './host-info.js';

/** Short timeouts, because the command is interactive. */
const DOCKER_TIMEOUTS = { responseMs: 5_000, pullMs: 5_000 };
const COMPILERS = ['cc', 'gcc', 'clang'];
/** Default of --cgroups-root. */
const CGROUPS_ROOT = 'mesos';
/** Default of --work-dir. */
const WORK_DIR = '/var/lib/mesoctl/agent';
const SYSCTLS: Readonly<Record<string, string>> = {
  'user.max_user_namespaces': '/proc/sys/user/max_user_namespaces',
  'kernel.unprivileged_userns_clone': '/proc/sys/kernel/unprivileged_userns_clone',
  'kernel.apparmor_restrict_unprivileged_userns': '/proc/sys/kernel/apparmor_restrict_unprivileged_userns',
};

export interface DoctorOptions {
  /** The Docker Engine to check, in the format of --docker-socket. Undefined skips the check. */
  readonly dockerSocket?: string | undefined;
  /** The directory of the CSI plugins to check. Undefined skips the check. */
  readonly csiPluginConfigDir?: string | undefined;
}

export async function readDoctorHostInfo({ csiPluginConfigDir, dockerSocket }: DoctorOptions): Promise<DoctorHostInfo> {
  const [machine, taskLimits, cgroups, status, limits, meminfo, sysctls, compiler, hasPressure] = await Promise.all([
    readHostDescription(),
    readTaskLimits(CGROUPS_ROOT),
    readCgroupLayout(),
    readOrEmpty('/proc/self/status'),
    readOrEmpty('/proc/self/limits'),
    readOrEmpty('/proc/meminfo'),
    readSysctls(),
    findCompiler(process.env.PATH ?? ''),
    canAccess('/proc/pressure/memory', constants.R_OK),
  ]);
  const { supervisorFound, supervisorProblem } = findSupervisor();
  return {
    hostname: hostname(),
    platform: process.platform,
    imagePlatform: describePlatform(ownPlatform()),
    operatingSystem: machine.operatingSystem ?? process.platform,
    system: readHostSystem(),
    kernelRelease: release(),
    nodeVersion: process.versions.node,
    isRoot: process.geteuid?.() === 0,
    capabilities: parseCapabilities(status),
    supervisorFound,
    supervisorProblem,
    compiler,
    cgroups,
    ownCgroupWritable: await isOwnCgroupWritable(cgroups),
    userNamespaceSysctls: sysctls,
    openFilesLimit: parseOpenFilesLimit(limits),
    hasPressure,
    hasOverlay: await hasOverlay(),
    engine: dockerSocket === undefined ? undefined : await findEngine(dockerSocket),
    csiPlugins: csiPluginConfigDir === undefined ? undefined : await checkCsiPlugins(csiPluginConfigDir),
    missingForLxc: findMissingProgram(),
    networks: process.geteuid?.() === 0 && process.platform === 'linux' ? await readNetworkInfo() : undefined,
    swapTotalKb: parseSwapTotalKb(meminfo),
    capacity: { onlineCpus: machine.onlineCpus, memTotalBytes: machine.memTotalBytes, limits: taskLimits },
    isolation: supervisorFound ? await probeIsolationSupport({ workDir: WORK_DIR }).catch(() => undefined) : undefined,
  };
}

async function findEngine(socket: string): Promise<DockerCheckResult> {
  const endpoint = parseSocketEndpointOrPath(socket);
  if (endpoint !== undefined) return checkDockerEngine(new DockerEngineClient(endpoint, DOCKER_TIMEOUTS));
  const remedy = 'use an absolute path, unix:///PATH or tcp://HOST:PORT';
  return { state: 'missing', found: `invalid Docker socket address ${JSON.stringify(socket)}`, remedy };
}

async function readNetworkInfo(): Promise<DoctorNetworkInfo> {
  const bridge = [...(await diagnoseBridge()), ...(await findBridgeWarnings())];
  if (!(await canAccess(CNI_CONFIG_DIR, constants.R_OK))) return { bridge, errors: [] };
  const networks = cniNetworks({ configDir: CNI_CONFIG_DIR, pluginDirs: CNI_PLUGIN_DIRS });
  return { bridge, pluginNetworks: await networks.names(), errors: await networks.errors() };
}

/** Whether overlayfs is built in or available as a module. */
async function hasOverlay(): Promise<boolean> {
  if (/\boverlay$/m.test(await readOrEmpty('/proc/filesystems'))) return true;
  return canAccess(`/lib/modules/${release()}/kernel/fs/overlayfs`, constants.R_OK);
}

/** Parses the effective capabilities (CapEff) from /proc/self/status. */
export function parseCapabilities(status: string): bigint | undefined {
  const hex = /^CapEff:\s*([0-9a-f]+)$/m.exec(status)?.[1];
  return hex === undefined ? undefined : BigInt(`0x${hex}`);
}

export function parseSwapTotalKb(meminfo: string): number | undefined {
  const total = /^SwapTotal:\s*(\d+) kB$/m.exec(meminfo)?.[1];
  return total === undefined ? undefined : Number(total);
}

function findSupervisor(): Pick<DoctorHostInfo, 'supervisorFound' | 'supervisorProblem'> {
  try {
    getSupervisorPath();
    return { supervisorFound: true };
  } catch (error) {
    if (!(error instanceof MesoError) || error.details.needsBuild === true) return { supervisorFound: false };
    return {
      supervisorFound: false,
      supervisorProblem: { found: error.message, remedy: error.suggestions.join('; ') },
    };
  }
}

async function findCompiler(path: string): Promise<string | undefined> {
  for (const name of COMPILERS)
    for (const dir of path.split(delimiter)) if (await canAccess(join(dir, name), constants.X_OK)) return name;
  return undefined;
}

async function isOwnCgroupWritable({ v2Mount, ownV2Path }: CgroupLayout): Promise<boolean> {
  if (v2Mount === undefined || ownV2Path === undefined) return false;
  return canAccess(join(v2Mount, ownV2Path), constants.W_OK);
}

async function readSysctls(): Promise<Readonly<Record<string, string>>> {
  const entries = await Promise.all(
    Object.entries(SYSCTLS).map(async ([name, path]) => [name, (await readOrEmpty(path)).trim()] as const),
  );
  return Object.fromEntries(entries.filter(([, text]) => text !== ''));
}
