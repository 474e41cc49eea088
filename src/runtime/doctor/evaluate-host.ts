/**
 * Evaluates host information into report rows. Pure.
 *
 * Isolators are evaluated by the agent's own code (`isolators/requirements.ts`), so the doctor never approves what the
 * agent would reject. A row that is not ok has a remedy if one exists.
 */
import { describeLimits } from '../fingerprint/capacity.js';
import { describeBootWith, describeCgroupV2Remedy, installCommandFor } from '../host-system.js';
import { evaluateIsolators, type IsolatorCheckResult, strongestIsolation } from '../isolators/requirements.js';
import type { DoctorReport, DoctorRow } from './doctor-report.js';
import type { DoctorHostInfo } from './host-info.js';

/** Minimum kernel version. Linux 5.14 introduced cgroup.kill. */
const OLDEST_KERNEL = [5, 14] as const;
const OLDEST_NODE = [20, 19] as const;
const CAP_SYS_ADMIN = 21n;
const CAP_SYS_RESOURCE = 24n;
/** Minimum open file limit. A master with 10,000 agents holds about that many connections. */
const MIN_OPEN_FILES = 16_384;

type MachineRow = Omit<DoctorRow, 'group'>;

export function evaluateHost(host: DoctorHostInfo): DoctorReport {
  const machineRows = [
    platformRow(host),
    kernelRow(host),
    nodeRow(host),
    privilegesRow(host),
    supervisorRow(host),
    cgroupRow(host),
    delegationRow(host),
    userNamespaceRow(host),
    openFilesRow(host),
    pressureRow(host),
    imagesRow(host),
    host.engine && { name: 'docker', ...host.engine },
    lxcRow(host),
    bridgeRow(host),
    ...pluginNetworkRows(host),
    ...(host.csiPlugins ?? []),
    swapRow(host),
    capacityRow(host),
  ].filter((row) => row !== undefined);
  const strongest = host.isolation === undefined ? undefined : strongestIsolation(host.isolation);
  return {
    hostname: host.hostname,
    operatingSystem: host.operatingSystem,
    kernel: host.kernelRelease,
    rows: [...machineRows.map((row): DoctorRow => ({ group: 'machine', ...row })), ...isolatorRows(host)],
    isolation: strongest?.isolation ?? [],
    reduced: strongest?.reduced ?? [],
  };
}

function platformRow({ platform, operatingSystem }: DoctorHostInfo): MachineRow {
  if (platform === 'linux') return { name: 'system', state: 'ok', found: operatingSystem };
  const where = platform === 'win32' ? 'in WSL2 (wsl --install)' : 'in a virtual machine';
  const remedy = `run agents on Linux, for example ${where}; masters and the CLI work on this platform`;
  return { name: 'system', state: 'missing', found: `containers are not supported on ${platform}`, remedy };
}

function kernelRow({ kernelRelease, system }: DoctorHostInfo): MachineRow {
  if (isAtLeast(kernelRelease, OLDEST_KERNEL)) return { name: 'kernel', state: 'ok', found: kernelRelease };
  const how = system.isWsl ? ' (wsl --set-version DISTRIBUTION 2, and wsl --update)' : '';
  const remedy = `upgrade to Linux ${OLDEST_KERNEL.join('.')} or later${how}: older kernels lack cgroup.kill`;
  return { name: 'kernel', state: 'missing', found: kernelRelease, remedy };
}

function nodeRow({ nodeVersion }: DoctorHostInfo): MachineRow {
  if (isAtLeast(nodeVersion, OLDEST_NODE)) return { name: 'node', state: 'ok', found: nodeVersion };
  return {
    name: 'node',
    state: 'warning',
    found: nodeVersion,
    remedy: `upgrade to Node ${OLDEST_NODE.join('.')} or later`,
  };
}

function privilegesRow({ isRoot, capabilities }: DoctorHostInfo): MachineRow {
  const name = 'privileges';
  if (!isRoot) {
    const remedy = 'run the agent as root to enforce limits and switch users; otherwise tasks run as the current user';
    return { name, state: 'warning', found: 'not root', remedy };
  }
  if (!hasCapability(capabilities, CAP_SYS_ADMIN)) {
    const remedy = 'give the agent CAP_SYS_ADMIN (in a container: --privileged or --cap-add SYS_ADMIN)';
    return { name, state: 'missing', found: 'root without CAP_SYS_ADMIN', remedy };
  }
  if (!hasCapability(capabilities, CAP_SYS_RESOURCE)) {
    const remedy = "give the agent CAP_SYS_RESOURCE if tasks request rlimits above this host's hard limits";
    return { name, state: 'warning', found: 'root without CAP_SYS_RESOURCE', remedy };
  }
  return { name, state: 'ok', found: 'root' };
}

/** If the capabilities are unknown, root is assumed to have all of them. */
function hasCapability(capabilities: bigint | undefined, bit: bigint): boolean {
  return capabilities === undefined || ((capabilities >> bit) & 1n) === 1n;
}

function supervisorRow({ supervisorFound, supervisorProblem, compiler, system }: DoctorHostInfo): MachineRow {
  if (supervisorFound) return { name: 'supervisor', state: 'ok', found: 'compiled' };
  if (supervisorProblem !== undefined) return { name: 'supervisor', state: 'missing', ...supervisorProblem };
  const build = 'npm run build';
  const remedy = compiler === undefined ? `${installCommandFor('gcc', system)}, then ${build}` : build;
  const found = compiler === undefined ? 'not compiled, and no C compiler found' : 'not compiled';
  return { name: 'supervisor', state: 'missing', found, remedy };
}

function cgroupRow({ cgroups, system }: DoctorHostInfo): MachineRow {
  const name = 'cgroups';
  const pureV2 = describeCgroupV2Remedy(system);
  switch (cgroups.layout) {
    case 'unified':
      return { name, state: 'ok', found: `v2 at ${cgroups.v2Mount}: ${cgroups.v2Controllers.join(' ')}` };
    case 'hybrid':
      return {
        name,
        state: 'warning',
        found: `hybrid: v2 at ${cgroups.v2Mount}, with ${cgroups.v1Controllers.join(' ')} bound to v1`,
        remedy: `${pureV2}; until then tasks run without limits`,
      };
    case 'legacy':
      return { name, state: 'missing', found: 'v1 only', remedy: pureV2 };
    case 'none': {
      const remedy = system.family === 'alpine' ? pureV2 : 'mount -t cgroup2 none /sys/fs/cgroup';
      return { name, state: 'missing', found: 'not mounted', remedy };
    }
  }
}

/** Checks cgroup delegation. Returns undefined for root and on hosts without cgroup v2, where it does not apply. */
function delegationRow({ cgroups, isRoot, ownCgroupWritable }: DoctorHostInfo): MachineRow | undefined {
  if (isRoot || cgroups.v2Mount === undefined) return undefined;
  const name = 'delegation';
  const own = cgroups.ownV2Path ?? '/';
  if (ownCgroupWritable)
    return { name, state: 'ok', found: `${own} is delegated to this user; pass it as --cgroups-root` };
  const remedy = 'start the agent with: systemd-run --user --scope -p Delegate=yes mesoctl agent join ...';
  return { name, state: 'warning', found: `${own} is not delegated to this user`, remedy };
}

/** Reports only sysctls that block user namespaces. The isolator's row reports whether they work. */
function userNamespaceRow({ userNamespaceSysctls, isRoot }: DoctorHostInfo): MachineRow | undefined {
  if (isRoot) return undefined;
  const wanted: Readonly<Record<string, (text: string) => boolean>> = {
    'user.max_user_namespaces': (text) => Number(text) > 0,
    'kernel.unprivileged_userns_clone': (text) => text === '1',
    'kernel.apparmor_restrict_unprivileged_userns': (text) => text === '0',
  };
  const blocking = Object.entries(userNamespaceSysctls).filter(([name, text]) => wanted[name]?.(text) === false);
  if (blocking.length === 0) return undefined;
  const found = blocking.map(([name, text]) => `${name}=${text}`).join(', ');
  const values: Readonly<Record<string, string>> = {
    'user.max_user_namespaces': '10000',
    'kernel.unprivileged_userns_clone': '1',
  };
  const remedy = blocking.map(([name]) => `sysctl -w ${name}=${values[name] ?? '0'}`).join('; ');
  return { name: 'user namespaces', state: 'warning', found, remedy };
}

function openFilesRow({ openFilesLimit }: DoctorHostInfo): MachineRow | undefined {
  if (openFilesLimit === undefined) return undefined;
  const found = openFilesLimit === Number.POSITIVE_INFINITY ? 'no limit' : `${openFilesLimit} per process`;
  if (openFilesLimit >= MIN_OPEN_FILES) return { name: 'open files', state: 'ok', found };
  const remedy =
    'raise the hard limit (ulimit -Hn, or LimitNOFILE= in the service): each agent and framework uses a file descriptor';
  return { name: 'open files', state: 'warning', found, remedy };
}

function pressureRow({ hasPressure, system }: DoctorHostInfo): MachineRow {
  if (hasPressure) return { name: 'pressure stall information', state: 'ok', found: '/proc/pressure' };
  const remedy = `for pressure metrics and --resource-estimator=pressure, ${describeBootWith('psi=1', system)}`;
  return { name: 'pressure stall information', state: 'warning', found: 'not available', remedy };
}

function imagesRow({ hasOverlay, imagePlatform }: DoctorHostInfo): MachineRow {
  const pulled = imagePlatform === undefined ? '' : `; pulled for ${imagePlatform}`;
  if (hasOverlay) return { name: 'images', state: 'ok', found: `containers share layers (overlay)${pulled}` };
  const remedy = 'run modprobe overlay; otherwise each container gets a full copy of its image';
  return { name: 'images', state: 'warning', found: `the kernel does not support overlayfs${pulled}`, remedy };
}

/** LXC is optional, so its absence is reported as ok. */
function lxcRow({ isRoot, missingForLxc: missing, platform, system }: DoctorHostInfo): MachineRow | undefined {
  if (!isRoot || platform !== 'linux') return undefined;
  const found =
    missing === undefined
      ? 'system containers are supported'
      : `${missing} not found: ${installCommandFor('lxc', system)} to run system containers`;
  return { name: 'lxc', state: 'ok', found };
}

function bridgeRow({ networks }: DoctorHostInfo): MachineRow | undefined {
  if (networks === undefined) return undefined;
  const name = 'network bridge';
  const [first] = networks.bridge;
  if (first === undefined) return { name, state: 'ok', found: 'tasks can have their own IP addresses' };
  const texts = (member: keyof typeof first) => networks.bridge.map((result) => result[member]).join('; ');
  return { name, state: 'warning', found: texts('found'), remedy: texts('remedy') };
}

/** CNI plugins are optional, so their absence adds no row. */
function pluginNetworkRows({ networks }: DoctorHostInfo): readonly MachineRow[] {
  const { errors = [], pluginNetworks = [] } = networks ?? {};
  const name = 'networks of plugins';
  return [
    ...(pluginNetworks.length === 0 ? [] : [{ name, state: 'ok' as const, found: pluginNetworks.join(', ') }]),
    ...errors.map(({ message, path }): MachineRow => {
      return { name, state: 'warning', found: `${path}: ${message}`, remedy: 'fix or remove that file' };
    }),
  ];
}

function swapRow({ swapTotalKb }: DoctorHostInfo): MachineRow | undefined {
  if (swapTotalKb === undefined) return undefined;
  if (swapTotalKb === 0) return { name: 'swap', state: 'ok', found: 'none' };
  const remedy = 'run swapoff -a to make memory limits strict; otherwise a task at its limit uses swap';
  return { name: 'swap', state: 'warning', found: `${Math.round(swapTotalKb / 1024)} MB`, remedy };
}

/** Limits below the host's capacity are deliberate, so this row is always ok. */
function capacityRow({ capacity }: DoctorHostInfo): MachineRow {
  return { name: 'for tasks', state: 'ok', found: describeLimits(capacity) ?? 'all cpus and memory' };
}

function isolatorRows(host: DoctorHostInfo): readonly DoctorRow[] {
  if (host.isolation === undefined)
    return [
      { group: 'isolator', name: 'all', state: 'unknown', found: 'cannot probe isolators without the supervisor' },
    ];
  return evaluateIsolators(host.isolation).map(isolatorRow);
}

function isolatorRow(result: IsolatorCheckResult): DoctorRow {
  if (result.ok) return { group: 'isolator', name: result.isolator, state: 'ok', found: 'works' };
  // The host has nothing for this isolator to manage, which is not a problem.
  if (result.hasNoHardware === true)
    return { group: 'isolator', name: result.isolator, state: 'ok', found: result.missing ?? 'not needed' };
  return {
    group: 'isolator',
    name: result.isolator,
    state: 'missing',
    found: result.missing ?? 'does not work',
    remedy: result.remedy,
  };
}

/** Returns whether the leading "major.minor" of `version` meets the given minimum. */
function isAtLeast(version: string, [major, minor]: readonly [number, number]): boolean {
  const match = /^(\d+)\.(\d+)/.exec(version);
  if (match === null) return false;
  const found = [Number(match[1]), Number(match[2])] as const;
  return found[0] > major || (found[0] === major && found[1] >= minor);
}
