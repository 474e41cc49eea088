/** The names of isolators. This file has no imports, so that the agent's core and the isolators themselves can use it. */

/** The selectable isolators, in the order in which they prepare a container. Each has an entry in `definitions.ts`. */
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
export const BUILT_IN_ISOLATORS = [
  'filesystem/linux',
  'docker/runtime',
  'docker/volume',
  'environment_secret',
  'network/cni',
  'volume/csi',
  'volume/host_path',
  'volume/image',
  'volume/sandbox_path',
  'volume/secret',
] as const;

export type BuiltInIsolator = (typeof BUILT_IN_ISOLATORS)[number];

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
