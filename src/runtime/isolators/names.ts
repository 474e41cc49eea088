/**
 * The values of --isolation: mesoctl's isolators, Mesos aliases, and Mesos isolators that are unsupported. Pure.
 * See docs/protocol.md#isolators.
 */
import { type Rejection, reject } from '../../base/rejection.js';

/** In the order in which isolators prepare a container. */
export const ISOLATORS = [
  'namespaces/user',
  'namespaces/mnt',
  'posix/cpu',
  'posix/mem',
  'posix/rlimits',
  'cgroups/cpu',
  'cgroups/mem',
  'cgroups/pids',
  'cgroups/cpuset',
  'cgroups/io',
  'cgroups/hugetlb',
  'cgroups/devices',
  'namespaces/cgroup',
  'namespaces/ipc',
  'namespaces/pid',
  'namespaces/uts',
  'linux/capabilities',
  'linux/devices',
  'linux/nnp',
  'linux/seccomp',
  'disk/du',
  'disk/xfs',
  'network/ports',
  'gpu/nvidia',
] as const;

export type IsolatorName = (typeof ISOLATORS)[number];

/**
 * Isolators that are always enabled, because they only affect containers that request them. --isolation accepts their
 * names for compatibility with Mesos.
 */
const BUILT_IN = [
  'filesystem/linux',
  'docker/runtime',
  'docker/volume',
  'environment_secret',
  'network/cni',
  'volume/host_path',
  'volume/image',
  'volume/sandbox_path',
  'volume/secret',
] as const;

export type BuiltInIsolator = (typeof BUILT_IN)[number];

/** Selects the strongest available isolation (`choose-isolation.ts`). It can be combined with other names. */
export const AUTO_ISOLATION = 'auto';

export const DEFAULT_ISOLATION: readonly IsolatorName[] = [
  'cgroups/cpu',
  'cgroups/mem',
  'cgroups/pids',
  'namespaces/pid',
  'namespaces/mnt',
  'namespaces/ipc',
  'namespaces/uts',
  'namespaces/cgroup',
];

const ALIASES: ReadonlyMap<string, readonly IsolatorName[]> = new Map<string, readonly IsolatorName[]>([
  ['process', ['posix/cpu', 'posix/mem']],
  ['cgroups', ['cgroups/cpu', 'cgroups/mem']],
  ['cgroups/blkio', ['cgroups/io']],
  ['posix/disk', ['disk/du']],
  // The default of Mesos, which only creates sandboxes and links persistent volumes.
  ['filesystem/posix', []],
  ['cgroups/all', ['cgroups/cpu', 'cgroups/mem', 'cgroups/pids']],
  ...BUILT_IN.map((name) => [name, []] as const),
]);

/** Isolators of Mesos that this version does not have. */
const UNIMPLEMENTED: ReadonlySet<string> = new Set([
  'appc/runtime',
  'cgroups/net_cls',
  'cgroups/net_prio',
  'cgroups/perf_event',
  'filesystem/shared',
  'network/port_mapping',
  'volume/csi',
]);

/** Dependencies between isolators. Without `other`, the isolator would be ineffective. */
const DEPENDENCIES: Readonly<Partial<Record<IsolatorName, { readonly other: IsolatorName; readonly why: string }>>> = {
  'namespaces/pid': { other: 'namespaces/mnt', why: 'tasks would see the processes of the host in /proc' },
  'namespaces/ipc': { other: 'namespaces/mnt', why: 'tasks would share /dev/shm with the host' },
  'namespaces/cgroup': { other: 'namespaces/mnt', why: "tasks would see the host's cgroups" },
  'gpu/nvidia': { other: 'cgroups/devices', why: 'tasks would use the GPUs of others' },
};

function isIsolatorName(name: string): name is IsolatorName {
  return ISOLATORS.some((known) => known === name);
}

/**
 * Parses --isolation: expands aliases, validates, and sorts into preparation order. `auto` is the expansion of the name
 * "auto".
 */
export function parseIsolation(
  names: readonly string[],
  auto: readonly IsolatorName[] = DEFAULT_ISOLATION,
): readonly IsolatorName[] | Rejection {
  const chosen = new Set<IsolatorName>();
  const named = names.filter((name) => name !== AUTO_ISOLATION);
  for (const name of named.flatMap((given): readonly string[] => ALIASES.get(given) ?? [given])) {
    if (!isIsolatorName(name)) return reject('invalid', unknownIsolator(name));
    if (chosen.has(name)) return reject('invalid', `--isolation names "${name}" twice`);
    chosen.add(name);
  }
  if (named.length < names.length) for (const name of auto) chosen.add(name);
  for (const name of chosen) {
    const need = DEPENDENCIES[name];
    if (need !== undefined && !chosen.has(need.other))
      return reject('invalid', `--isolation: ${name} needs ${need.other}, else ${need.why}`);
  }
  return ISOLATORS.filter((name) => chosen.has(name));
}

function unknownIsolator(name: string): string {
  const known = [...ISOLATORS, ...ALIASES.keys()].join(', ');
  return UNIMPLEMENTED.has(name)
    ? `--isolation: this version of mesoctl does not have the Mesos isolator "${name}" yet; it has ${known}`
    : `--isolation: unknown isolator "${name}"; known are ${known}`;
}
