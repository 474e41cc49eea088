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
  findAncestorWithProcesses,
  findCgroupHierarchy,
  findWritableAncestor,
} from '../cgroups/hierarchy.js';
import { findNvidia, type NvidiaUnavailable } from '../devices/nvidia.js';
import { describeErrno } from '../launcher/failure.js';
import { runCommand } from '../process/run-command.js';
import { getSupervisorPath } from '../supervisor-path.js';
import { DEFAULT_ISOLATION, ISOLATORS, type IsolatorName, parseIsolation } from './names.js';

export interface IsolatorCheckResult {
  /** The isolator, or "tracking" for the identification of a container's processes by cgroup v2. */
  readonly isolator: IsolatorName | 'tracking';
  readonly ok: boolean;
  /** What the machine lacks. */
  readonly missing?: string | undefined;
  readonly remedy?: string | undefined;
  /** True if the host has no hardware for this isolator to manage. */
  readonly isIdle?: boolean | undefined;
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
  /** Whether the agent runs in a user namespace, where root has no host ids to map for containers. */
  readonly isInUserNamespace?: boolean | undefined;
  /** errno by probe name, such as a namespace type. 0 means success. */
  readonly namespaces: ReadonlyMap<string, number>;
  /** undefined: no cgroup v2 mounted. */
  readonly cgroupMount?: string | undefined;
  readonly controllers: readonly string[];
  /** An ancestor cgroup that has processes, and so cannot enable controllers for containers. */
  readonly crowdedCgroup?: string | undefined;
  /** errno of starting a process in a new cgroup; 0 means success. Undefined if no cgroup is writable. */
  readonly trackingErrno?: number | undefined;
  /** Why NVIDIA GPUs are unusable. Undefined if they work. */
  readonly nvidiaLack?: NvidiaUnavailable | undefined;
}

const PROBE_TIMEOUT_MS = 10_000;
const CONTROLLER_OF: Readonly<Partial<Record<IsolatorName, Controller>>> = {
  'cgroups/cpu': 'cpu',
  'cgroups/mem': 'memory',
  'cgroups/pids': 'pids',
  'cgroups/cpuset': 'cpuset',
  'cgroups/io': 'io',
  'cgroups/hugetlb': 'hugetlb',
};

/** The controllers that must be on for these isolators. */
export function controllersOf(isolation: readonly IsolatorName[]): readonly Controller[] {
  return isolation.flatMap((name) => CONTROLLER_OF[name] ?? []);
}

const USER_NAMESPACE_REMEDY =
  'run the agent as root, or allow user namespaces (sysctl user.max_user_namespaces, kernel.unprivileged_userns_clone=1, kernel.apparmor_restrict_unprivileged_userns=0)';
const PURE_V2_REMEDY =
  'boot with systemd.unified_cgroup_hierarchy=1 (cgroup v2 only); --isolation=auto runs tasks without limits until then';
const ALL_IDS = '0 0 4294967295';
const CROWDED_REMEDY =
  'move those processes to a cgroup of their own beside the containers, or name another place with --cgroups-root';
const TRACKING_REMEDY =
  'Linux 5.14 or later with cgroup v2 mounted, and root or a delegated cgroup as --cgroups-root; without it namespaces/pid tracks containers';

/** Reads the lines of `mesoctl-supervisor --probe`. */
export function parseProbe(text: string): ReadonlyMap<string, number> {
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
  const place = hierarchy === undefined ? undefined : await findWritableAncestor(root);
  const crowdedCgroup = hierarchy === undefined ? undefined : await findAncestorWithProcesses(hierarchy, root);
  const args = ['--probe', place ?? '', findExisting(options.workDir ?? '')];
  const result = await runCommand(options.supervisorPath ?? getSupervisorPath(), args, { timeoutMs: PROBE_TIMEOUT_MS });
  const namespaces = parseProbe(result.stdout);
  const nvidia = findNvidia(options.nvidiaRoot, options.nvidiaGpuDevices);
  return {
    isRoot: process.geteuid?.() === 0,
    isInUserNamespace: await isInUserNamespace(),
    namespaces,
    cgroupMount: hierarchy?.mount,
    controllers: hierarchy?.controllers ?? [],
    crowdedCgroup,
    trackingErrno: namespaces.get('tracking'),
    nvidiaLack: 'missing' in nvidia ? nvidia : undefined,
  };
}

function checkController(
  isolator: IsolatorName,
  controller: Controller,
  probes: IsolationProbeResults,
): IsolatorCheckResult {
  if (probes.cgroupMount === undefined)
    return { isolator, ok: false, missing: 'cgroup v2 is not mounted', remedy: PURE_V2_REMEDY };
  if (!probes.controllers.includes(controller))
    return {
      isolator,
      ok: false,
      missing: `the ${controller} controller is not on the cgroup v2 tree at ${probes.cgroupMount} (cgroup v1 holds it, or the kernel lacks it)`,
      remedy: PURE_V2_REMEDY,
    };
  if (probes.crowdedCgroup !== undefined)
    return {
      isolator,
      ok: false,
      missing: `the ${controller} controller cannot be turned on below ${probes.crowdedCgroup}, which holds processes itself`,
      remedy: CROWDED_REMEDY,
    };
  if (probes.trackingErrno !== 0)
    return { isolator, ok: false, missing: 'no cgroup can be made for containers', remedy: TRACKING_REMEDY };
  return { isolator, ok: true };
}

function checkNamespace(isolator: IsolatorName, probes: IsolationProbeResults): IsolatorCheckResult {
  const name = isolator.slice('namespaces/'.length);
  const errno = probes.namespaces.get(name);
  if (isolator === 'namespaces/cgroup' && probes.cgroupMount === undefined)
    return { isolator, ok: false, missing: 'cgroup v2 is not mounted', remedy: TRACKING_REMEDY };
  if (isolator === 'namespaces/user' && probes.isRoot && probes.isInUserNamespace === true)
    return {
      isolator,
      ok: false,
      missing: 'the agent is in a user namespace itself, and has no ids for those of containers',
      remedy: 'run the agent outside of it; inside, root of a task is nobody on the machine anyway',
    };
  if (errno === 0) return { isolator, ok: true };
  return {
    isolator,
    ok: false,
    missing: `a ${name} namespace cannot be made: ${errno === undefined ? 'the probe did not answer' : describeErrno(errno)}`,
    remedy: probes.isRoot ? `a kernel with ${name} namespaces, and the capabilities of root` : USER_NAMESPACE_REMEDY,
  };
}

interface FeatureProbe {
  /** The probe's name in supervisor/probe.c. */
  readonly trial: string;
  readonly what: string;
  readonly feature: string;
  /** The required privilege: host root with cgroups, host root, or root in a user namespace. */
  readonly needs: 'cgroups' | 'root' | 'namespace';
}

/** The kernel feature probe of each isolator that has one. */
const FEATURE_PROBES: Readonly<Partial<Record<IsolatorName, FeatureProbe>>> = {
  'cgroups/devices': {
    trial: 'devices',
    what: 'the use of devices cannot be limited',
    feature: 'a kernel with CONFIG_CGROUP_BPF, and an agent with the capabilities BPF and NET_ADMIN',
    needs: 'cgroups',
  },
  'disk/xfs': {
    trial: 'projects',
    what: 'the disk of the work directory has no quotas for directories',
    feature: 'a work directory on xfs, or on ext4 after "tune2fs -O quota,project", that is mounted with prjquota',
    needs: 'root',
  },
  'network/ports': {
    trial: 'listeners',
    what: 'nobody can tell which container listens on a port',
    feature: 'Linux 5.7 or later with CONFIG_INET_DIAG and CONFIG_SOCK_CGROUP_DATA',
    needs: 'cgroups',
  },
  'linux/capabilities': {
    trial: 'capabilities',
    what: 'capabilities cannot be taken from tasks',
    feature: 'an agent with the capability SETPCAP',
    needs: 'namespace',
  },
  'linux/seccomp': {
    trial: 'seccomp',
    what: 'system calls cannot be filtered',
    feature: 'a kernel with CONFIG_SECCOMP_FILTER, and an agent with the capability SYS_ADMIN',
    needs: 'namespace',
  },
};

function checkFeatureProbe(isolator: IsolatorName, probes: IsolationProbeResults): IsolatorCheckResult | undefined {
  const row = FEATURE_PROBES[isolator];
  const errno = row && probes.namespaces.get(row.trial);
  if (row?.needs === 'cgroups' && probes.trackingErrno !== 0)
    return { isolator, ok: false, missing: 'no cgroup can be made for containers', remedy: TRACKING_REMEDY };
  if (row === undefined || errno === 0) return undefined;
  const why = errno === undefined ? 'the probe did not answer' : describeErrno(errno);
  return { isolator, ok: false, missing: `${row.what}: ${why}`, remedy: remedyFor(row, probes) };
}

function remedyFor({ feature, needs }: FeatureProbe, { isRoot }: IsolationProbeResults): string {
  if (isRoot) return feature;
  return needs === 'namespace' ? USER_NAMESPACE_REMEDY : 'run the agent as root';
}

function checkGpus({ nvidiaLack: lack }: IsolationProbeResults): IsolatorCheckResult {
  if (lack === undefined) return { isolator: 'gpu/nvidia', ok: true };
  return { isolator: 'gpu/nvidia', ok: false, missing: lack.missing, remedy: lack.remedy, isIdle: !lack.hasGpus };
}

/** One finding for each isolator, then "tracking". Pure. */
export function evaluateIsolators(probes: IsolationProbeResults): readonly IsolatorCheckResult[] {
  const findings = ISOLATORS.map((isolator): IsolatorCheckResult => {
    const controller = CONTROLLER_OF[isolator];
    if (controller !== undefined) return checkController(isolator, controller, probes);
    if (isolator === 'gpu/nvidia') return checkGpus(probes);
    return isolator.startsWith('namespaces/')
      ? checkNamespace(isolator, probes)
      : (checkFeatureProbe(isolator, probes) ?? { isolator, ok: true });
  });
  const tracking: IsolatorCheckResult =
    probes.trackingErrno === 0
      ? { isolator: 'tracking', ok: true }
      : {
          isolator: 'tracking',
          ok: false,
          missing:
            probes.trackingErrno === undefined
              ? 'no cgroup v2 tree that this user may write to'
              : `a process cannot be made in a cgroup: ${describeErrno(probes.trackingErrno)}`,
          remedy: TRACKING_REMEDY,
        };
  return [...findings, tracking];
}

export interface StrongestIsolation {
  /** For --isolation; empty where nothing can track a container. */
  readonly isolation: readonly IsolatorName[];
  /** The default isolators that are unavailable, with the reason. */
  readonly reduced: readonly { readonly isolator: IsolatorName; readonly why: string }[];
}

const FALLBACK_OF: Readonly<Partial<Record<IsolatorName, IsolatorName>>> = {
  'cgroups/cpu': 'posix/cpu',
  'cgroups/mem': 'posix/mem',
};

/** Returns the default isolators that work on this host, plus a user namespace without root. Pure. */
export function strongestIsolation(probes: IsolationProbeResults): StrongestIsolation {
  const findings = new Map(evaluateIsolators(probes).map((finding) => [finding.isolator, finding]));
  const works = (name: IsolatorName): boolean => {
    if (findings.get(name)?.ok !== true) return false;
    if (!name.startsWith('namespaces/') || name === 'namespaces/mnt') return true;
    return findings.get('namespaces/mnt')?.ok === true;
  };
  // A cgroup namespace is pointless if containers have no cgroup.
  const useful = (name: IsolatorName): boolean => name !== 'namespaces/cgroup' || probes.trackingErrno === 0;
  const isolation = new Set<IsolatorName>();
  const reduced: { isolator: IsolatorName; why: string }[] = [];
  for (const name of DEFAULT_ISOLATION) {
    if (works(name) && useful(name)) {
      isolation.add(name);
      continue;
    }
    const fallback = FALLBACK_OF[name];
    if (fallback !== undefined) isolation.add(fallback);
    reduced.push({ isolator: name, why: findings.get(name)?.missing ?? 'containers have no cgroup of their own here' });
  }
  if (!probes.isRoot && [...isolation].some((name) => name.startsWith('namespaces/'))) isolation.add('namespaces/user');
  const tracked = probes.trackingErrno === 0 || isolation.has('namespaces/pid');
  return { isolation: tracked ? ISOLATORS.filter((name) => isolation.has(name)) : [], reduced };
}

/** Probes this host and returns its strongest isolation, as used by `mesoctl dev`. */
export async function findStrongestIsolation(options: ProbeOptions = {}): Promise<StrongestIsolation> {
  return strongestIsolation(await probeIsolationSupport(options));
}

/** Adds the requested isolators to a suggestion, so that following it does not drop them. */
function withRequested(
  strongest: readonly IsolatorName[],
  requested: readonly IsolatorName[],
): readonly IsolatorName[] {
  const both = parseIsolation([...new Set([...strongest, ...requested])]);
  return strongest.length === 0 || isRejection(both) ? strongest : both;
}

/** Throws ISOLATION_MISSING, naming each missing feature and the flag to pass instead. Pure. */
export function requireIsolation(isolation: readonly IsolatorName[], probes: IsolationProbeResults): void {
  const lacking = evaluateIsolators(probes).filter(
    (finding) => !finding.ok && isolation.some((name) => name === finding.isolator),
  );
  const problems = lacking.map((finding) => `${finding.isolator}: ${finding.missing}. Remedy: ${finding.remedy}`);
  const namespaces = isolation.filter(
    (name) =>
      (name.startsWith('namespaces/') && name !== 'namespaces/user') || FEATURE_PROBES[name]?.needs === 'namespace',
  );
  if (!probes.isRoot && namespaces.length > 0 && !isolation.includes('namespaces/user'))
    problems.push(`${namespaces.join(', ')}: without root these need namespaces/user as well`);
  if (probes.trackingErrno !== 0 && !isolation.includes('namespaces/pid'))
    problems.push(`containers cannot be tracked: ${TRACKING_REMEDY}`);
  if (problems.length === 0) return;
  const possible = withRequested(
    strongestIsolation(probes).isolation,
    isolation.filter((name) => lacking.every(({ isolator }) => isolator !== name)),
  );
  throw new MesoError('ISOLATION_MISSING', `this machine cannot isolate tasks as asked:\n  ${problems.join('\n  ')}`, {
    details: { isolation, problems },
    suggestions: possible.length === 0 ? ['mesoctl doctor'] : [`--isolation=${possible.join(',')}`, 'mesoctl doctor'],
  });
}
