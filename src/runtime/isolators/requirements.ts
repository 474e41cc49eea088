/**
 * Checks each isolator's host requirements with probes (supervisor/probe.c) and the cgroup v2 tree. Agent startup and
 * `mesoctl doctor` use the same results. An isolator is never weakened silently: it works, or it is reported with a
 * remedy.
 */

import { existsSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { MesoError } from '../../base/error.js';
import { isRejection } from '../../base/rejection.js';
import {
  type Controller,
  canEnableController,
  findAncestorWithProcesses,
  findCgroupHierarchy,
  findWritableAncestor,
} from '../cgroups/hierarchy.js';
import { findNvidiaDriver, type NvidiaUnavailable } from '../devices/nvidia.js';
import { describeCgroupV2Remedy, type HostSystem, readHostSystem } from '../host-system.js';
import { describeErrno } from '../launcher/failure.js';
import { runCommand } from '../process/run-command.js';
import { getSupervisorPath } from '../supervisor-path.js';
import type { FeatureRequirement } from './definition.js';
import { ISOLATOR_DEFINITIONS } from './definitions.js';
import { DEFAULT_ISOLATION, ISOLATORS, type IsolatorName } from './names.js';
import { parseIsolation } from './parse-isolation.js';

export interface IsolatorCheckResult {
  /** The isolator, or "tracking" for the identification of a container's processes by cgroup v2. */
  readonly isolator: IsolatorName | 'tracking';
  readonly ok: boolean;
  /** The missing host prerequisite. */
  readonly missing?: string | undefined;
  readonly remedy?: string | undefined;
  /** True if the host has no hardware for this isolator to manage. */
  readonly hasNoHardware?: boolean | undefined;
}

export interface ProbeOptions {
  /** This and the next four fields match `LinuxContainerizerOptions`. */
  readonly supervisorPath?: string | undefined;
  readonly cgroupMount?: string | null | undefined;
  readonly cgroupsRoot?: string | undefined;
  readonly nvidiaRoot?: string | undefined;
  readonly nvidiaGpuDevices?: readonly number[] | undefined;
  /** The agent's work directory, which need not exist yet. */
  readonly workDir?: string | undefined;
}

/** Probe results from which isolator availability is derived. */
export interface IsolationProbeResults {
  readonly isRoot: boolean;
  readonly system?: HostSystem | undefined;
  /** Whether the agent runs in a user namespace, where root has no host ids to map for containers. */
  readonly isInUserNamespace?: boolean | undefined;
  /** errno by probe name, such as a namespace type. 0 means success. */
  readonly namespaces: ReadonlyMap<string, number>;
  /** Mount point of cgroup v2, or undefined if it is not mounted. */
  readonly cgroupMount?: string | undefined;
  readonly controllers: readonly string[];
  /** An ancestor cgroup that has processes, and so cannot enable controllers for containers. */
  readonly ancestorWithProcesses?: string | undefined;
  /** Whether the io controller, if it exists, can be enabled for containers. */
  readonly canEnableIo?: boolean | undefined;
  /** errno of starting a process in a new cgroup; 0 means success. Undefined if no cgroup is writable. */
  readonly trackingErrno?: number | undefined;
  /** Why NVIDIA GPUs are unusable. Undefined if they work. */
  readonly nvidiaUnavailable?: NvidiaUnavailable | undefined;
}

const PROBE_TIMEOUT_MS = 10_000;

/** Returns the cgroup controllers that these isolators require. */
export function requiredCgroupControllers(isolation: readonly IsolatorName[]): readonly Controller[] {
  return isolation.flatMap((name) => {
    const { requires } = ISOLATOR_DEFINITIONS[name];
    return requires?.kind === 'controller' ? [requires.controller] : [];
  });
}

const USER_NAMESPACE_REMEDY =
  'run the agent as root, or allow user namespaces (sysctl user.max_user_namespaces, kernel.unprivileged_userns_clone=1, kernel.apparmor_restrict_unprivileged_userns=0)';
const ENOSYS = 38;
/** Docker's default seccomp profile answers clone3 with ENOSYS, unless the container has CAP_SYS_ADMIN. */
const CLONE3_REMEDY = 'allow the system call clone3: use Linux 5.14 or later, and start a container with --privileged';
const ALL_IDS = '0 0 4294967295';
const MEMBER_PROCESSES_REMEDY =
  'move those processes into a separate child cgroup, or choose another cgroup with --cgroups-root';
const TRACKING_REMEDY =
  'Linux 5.14 or later with cgroup v2 mounted, and root or a delegated cgroup as --cgroups-root; without it namespaces/pid tracks containers';

/** Parses the output of `mesoctl-supervisor --probe`. */
export function parseSupervisorProbeOutput(text: string): ReadonlyMap<string, number> {
  return new Map(
    text.split('\n').flatMap((line): [string, number][] => {
      const match = /^(\w+) (\d+)$/.exec(line);
      return match?.[1] === undefined ? [] : [[match[1], Number(match[2])]];
    }),
  );
}

/** Returns the path or its nearest existing ancestor. */
function findExisting(path: string): string {
  return path === '' || existsSync(path) ? path : findExisting(dirname(path));
}

async function isInUserNamespace(): Promise<boolean> {
  // A kernel without user namespaces has no such file.
  const map = await readFile('/proc/self/uid_map', 'utf8').catch(() => ALL_IDS);
  return map.trim().split(/\s+/).join(' ') !== ALL_IDS;
}

export async function probeIsolationSupport(options: ProbeOptions = {}): Promise<IsolationProbeResults> {
  const hierarchy = await findCgroupHierarchy(options.cgroupMount);
  const root = join(hierarchy?.mount ?? '', options.cgroupsRoot ?? '');
  const writableCgroup = hierarchy === undefined ? undefined : await findWritableAncestor(root);
  const ancestorWithProcesses = hierarchy === undefined ? undefined : await findAncestorWithProcesses(hierarchy, root);
  const args = ['--probe', writableCgroup ?? '', findExisting(options.workDir ?? '')];
  const result = await runCommand(options.supervisorPath ?? getSupervisorPath(), args, { timeoutMs: PROBE_TIMEOUT_MS });
  const namespaces = parseSupervisorProbeOutput(result.stdout);
  const nvidia = findNvidiaDriver(options.nvidiaRoot, options.nvidiaGpuDevices);
  return {
    isRoot: process.geteuid?.() === 0,
    system: readHostSystem(),
    isInUserNamespace: await isInUserNamespace(),
    namespaces,
    cgroupMount: hierarchy?.mount,
    controllers: hierarchy?.controllers ?? [],
    ancestorWithProcesses,
    canEnableIo: hierarchy && (await canEnableController(hierarchy, root, 'io')),
    trackingErrno: namespaces.get('tracking'),
    nvidiaUnavailable: 'missing' in nvidia ? nvidia : undefined,
  };
}

function checkController(
  isolator: IsolatorName,
  controller: Controller,
  probes: IsolationProbeResults,
): IsolatorCheckResult {
  const remedy = `${describeCgroupV2Remedy(probes.system)}; --isolation=auto runs tasks without limits until then`;
  if (probes.cgroupMount === undefined) return { isolator, ok: false, missing: 'cgroup v2 is not mounted', remedy };
  if (!probes.controllers.includes(controller))
    return {
      isolator,
      ok: false,
      missing: `the ${controller} controller is not on the cgroup v2 tree at ${probes.cgroupMount} (it is bound to cgroup v1, or the kernel does not support it)`,
      remedy,
    };
  if (probes.ancestorWithProcesses !== undefined)
    return {
      isolator,
      ok: false,
      missing: `cannot enable the ${controller} controller below ${probes.ancestorWithProcesses}, which has member processes`,
      remedy: MEMBER_PROCESSES_REMEDY,
    };
  if (probes.trackingErrno !== 0)
    return { isolator, ok: false, missing: 'cannot create cgroups for containers', remedy: TRACKING_REMEDY };
  if (controller === 'io' && probes.canEnableIo === false)
    return {
      isolator,
      ok: false,
      missing: 'cannot enable the io controller for containers',
      remedy: "run the agent as root, or add io to Delegate= in its user's systemd service",
    };
  return { isolator, ok: true };
}

function checkNamespace(isolator: IsolatorName, name: string, probes: IsolationProbeResults): IsolatorCheckResult {
  const errno = probes.namespaces.get(name);
  if (name === 'cgroup' && probes.cgroupMount === undefined)
    return { isolator, ok: false, missing: 'cgroup v2 is not mounted', remedy: TRACKING_REMEDY };
  if (name === 'user' && probes.isRoot && probes.isInUserNamespace === true)
    return {
      isolator,
      ok: false,
      missing: 'the agent runs in a user namespace and has no spare IDs to map into containers',
      remedy:
        'run the agent outside the user namespace, or omit this isolator: root in a task is already unprivileged on the host',
    };
  if (errno === 0) return { isolator, ok: true };
  if (errno === ENOSYS) return { isolator, ok: false, missing: 'clone3 is missing or filtered', remedy: CLONE3_REMEDY };
  return {
    isolator,
    ok: false,
    missing: `cannot create a ${name} namespace: ${errno === undefined ? 'the probe returned no result' : describeErrno(errno)}`,
    remedy: probes.isRoot
      ? `a kernel with ${name} namespaces, and the capabilities of root (in a container: --privileged)`
      : USER_NAMESPACE_REMEDY,
  };
}

function checkFeature(
  isolator: IsolatorName,
  feature: FeatureRequirement,
  probes: IsolationProbeResults,
): IsolatorCheckResult {
  const errno = probes.namespaces.get(feature.probe);
  if (feature.privilege === 'cgroups' && probes.trackingErrno !== 0)
    return { isolator, ok: false, missing: 'cannot create cgroups for containers', remedy: TRACKING_REMEDY };
  if (errno === 0) return { isolator, ok: true };
  const why = errno === undefined ? 'the probe returned no result' : describeErrno(errno);
  return { isolator, ok: false, missing: `${feature.problem}: ${why}`, remedy: remedyFor(feature, probes) };
}

function remedyFor({ privilege, remedy }: FeatureRequirement, { isRoot }: IsolationProbeResults): string {
  if (isRoot) return remedy;
  return privilege === 'namespace' ? USER_NAMESPACE_REMEDY : 'run the agent as root';
}

function checkNvidiaDriver(
  isolator: IsolatorName,
  { nvidiaUnavailable: unavailable }: IsolationProbeResults,
): IsolatorCheckResult {
  if (unavailable === undefined) return { isolator, ok: true };
  return {
    isolator,
    ok: false,
    missing: unavailable.missing,
    remedy: unavailable.remedy,
    hasNoHardware: !unavailable.hasGpus,
  };
}

function checkRequirement(isolator: IsolatorName, probes: IsolationProbeResults): IsolatorCheckResult {
  const { requires } = ISOLATOR_DEFINITIONS[isolator];
  switch (requires?.kind) {
    case undefined:
      return { isolator, ok: true };
    case 'controller':
      return checkController(isolator, requires.controller, probes);
    case 'namespace':
      return checkNamespace(isolator, requires.namespace, probes);
    case 'feature':
      return checkFeature(isolator, requires, probes);
    case 'nvidia-driver':
      return checkNvidiaDriver(isolator, probes);
  }
}

/** Whether an agent without root can use the isolator only together with namespaces/user. */
function needsUserNamespace(isolator: IsolatorName): boolean {
  const { requires } = ISOLATOR_DEFINITIONS[isolator];
  if (requires?.kind === 'namespace') return requires.namespace !== 'user';
  return requires?.kind === 'feature' && requires.privilege === 'namespace';
}

/** Returns one result for each isolator, then one for "tracking". Pure. */
export function evaluateIsolators(probes: IsolationProbeResults): readonly IsolatorCheckResult[] {
  const results = ISOLATORS.map((isolator) => checkRequirement(isolator, probes));
  const tracking: IsolatorCheckResult =
    probes.trackingErrno === 0
      ? { isolator: 'tracking', ok: true }
      : {
          isolator: 'tracking',
          ok: false,
          missing:
            probes.trackingErrno === undefined
              ? 'no cgroup v2 tree is writable by this user'
              : `cannot start a process in a cgroup: ${describeErrno(probes.trackingErrno)}`,
          remedy: TRACKING_REMEDY,
        };
  return [...results, tracking];
}

export interface StrongestIsolation {
  /** Value for --isolation. Empty if the host has no way to track containers. */
  readonly isolation: readonly IsolatorName[];
  /** The default isolators that are unavailable, with the reason. */
  readonly reduced: readonly { readonly isolator: IsolatorName; readonly why: string }[];
}

/** Returns the default isolators that work on this host, plus cgroups/io, and a user namespace without root. Pure. */
export function strongestIsolation(probes: IsolationProbeResults): StrongestIsolation {
  const results = new Map(evaluateIsolators(probes).map((check) => [check.isolator, check]));
  const isSupported = (name: IsolatorName): boolean => {
    if (results.get(name)?.ok !== true) return false;
    if (!name.startsWith('namespaces/') || name === 'namespaces/mnt') return true;
    return results.get('namespaces/mnt')?.ok === true;
  };
  // A cgroup namespace is pointless if containers have no cgroup.
  const useful = (name: IsolatorName): boolean => name !== 'namespaces/cgroup' || probes.trackingErrno === 0;
  const isolation = new Set<IsolatorName>();
  const reduced: { isolator: IsolatorName; why: string }[] = [];
  for (const name of DEFAULT_ISOLATION) {
    if (isSupported(name) && useful(name)) {
      isolation.add(name);
      continue;
    }
    const { fallback } = ISOLATOR_DEFINITIONS[name];
    if (fallback !== undefined) isolation.add(fallback);
    reduced.push({ isolator: name, why: results.get(name)?.missing ?? 'per-container cgroups are not available' });
  }
  // Without limits it only counts, so its absence does not reduce the isolation and never prevents a start.
  if (isSupported('cgroups/io') && probes.canEnableIo === true) isolation.add('cgroups/io');
  if (!probes.isRoot && [...isolation].some((name) => name.startsWith('namespaces/'))) isolation.add('namespaces/user');
  const tracked = probes.trackingErrno === 0 || isolation.has('namespaces/pid');
  return { isolation: tracked ? ISOLATORS.filter((name) => isolation.has(name)) : [], reduced };
}

/** Probes this host and returns its strongest isolation, as used by `mesoctl dev`. Throws ISOLATION_MISSING if it has none. */
export async function findStrongestIsolation(options: ProbeOptions = {}): Promise<StrongestIsolation> {
  const probes = await probeIsolationSupport(options);
  const strongest = strongestIsolation(probes);
  if (strongest.isolation.length > 0) return strongest;
  const mount = checkRequirement('namespaces/mnt', probes);
  const { missing, remedy } = mount.ok ? checkRequirement('namespaces/pid', probes) : mount;
  throw new MesoError('ISOLATION_MISSING', `cannot isolate tasks on this host: ${missing}. Remedy: ${remedy}`, {
    suggestions: [...(remedy === USER_NAMESPACE_REMEDY ? ['sudo mesoctl dev'] : []), 'mesoctl doctor'],
  });
}

/** Adds the requested isolators to a suggestion, so that following it does not drop them. */
function withRequested(
  strongest: readonly IsolatorName[],
  requested: readonly IsolatorName[],
): readonly IsolatorName[] {
  const both = parseIsolation([...new Set([...strongest, ...requested])]);
  return strongest.length === 0 || isRejection(both) ? strongest : both;
}

/**
 * Verifies that the host supports `isolation`. Throws ISOLATION_MISSING, naming each missing feature and the flag to
 * pass instead. Pure.
 */
export function requireIsolation(isolation: readonly IsolatorName[], probes: IsolationProbeResults): void {
  const failed = evaluateIsolators(probes).filter(
    (check) => !check.ok && isolation.some((name) => name === check.isolator),
  );
  const problems = failed.map((check) => `${check.isolator}: ${check.missing}. Remedy: ${check.remedy}`);
  const namespaces = isolation.filter(needsUserNamespace);
  if (!probes.isRoot && namespaces.length > 0 && !isolation.includes('namespaces/user'))
    problems.push(`${namespaces.join(', ')}: an agent without root also requires namespaces/user`);
  if (probes.trackingErrno !== 0 && !isolation.includes('namespaces/pid'))
    problems.push(`cannot track container processes. Remedy: ${TRACKING_REMEDY}`);
  if (problems.length === 0) return;
  const possible = withRequested(
    strongestIsolation(probes).isolation,
    isolation.filter((name) => failed.every(({ isolator }) => isolator !== name)),
  );
  throw new MesoError(
    'ISOLATION_MISSING',
    `this host does not support the requested isolation:\n  ${problems.join('\n  ')}`,
    {
      details: { isolation, problems },
      suggestions: possible.length === 0 ? ['mesoctl doctor'] : [`--isolation=${possible.join(',')}`, 'mesoctl doctor'],
    },
  );
}
