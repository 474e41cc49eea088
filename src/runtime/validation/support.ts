/**
 * Finds task fields that are unsupported or require an isolator. The resulting task failure names the field. Fields
 * that have no effect are removed before these checks (validation/effective-task.ts). Pure.
 */

import { hasCsiVolume } from '../../wire/csi-volumes.js';
import type * as mesos from '../../wire/gen/mesos.js';
import { namedNetworks } from '../../wire/named-networks.js';
import { findUnresolvedReference } from '../../wire/secret-references.js';
import { validateCheck, validateHealthCheck } from '../../wire/validation/checks.js';
import type { ContainerSpec } from '../containerizer.js';
import { type ContainerizerName, containerizerFor } from '../containerizer-names.js';
import type { IsolatorName } from '../isolators/names.js';
import { findLxcIsolationConflict, findUnsupportedLxcField } from '../lxc/support.js';

/** The isolator that images require. It implies namespaces/mnt. */
const IMAGE_ISOLATOR: IsolatorName = 'namespaces/pid';

/** The fields that require an isolator. A task must not run with a finite limit that cannot be enforced. */
const REQUIRED_ISOLATORS: readonly (readonly [
  field: string,
  isolator: IsolatorName,
  isRequested: (spec: ContainerSpec) => boolean,
])[] = [
  ['container.mesos.image', IMAGE_ISOLATOR, ({ containerInfo }) => containerInfo?.mesos?.image !== undefined],
  ['container.rlimit_info', 'posix/rlimits', ({ containerInfo }) => containerInfo?.rlimit_info !== undefined],
  ['container.hostname', 'namespaces/uts', (spec) => hostnameOf(spec) !== undefined && !hasNamedNetwork(spec)],
  [
    'container.volumes.source.secret',
    'namespaces/mnt',
    ({ containerInfo }) => containerInfo?.volumes?.some(({ source }) => source?.secret !== undefined) === true,
  ],
  ['container.volumes.source.csi_volume', 'namespaces/mnt', ({ containerInfo }) => hasCsiVolume(containerInfo)],
  [
    'an absolute container.volumes.container_path',
    'namespaces/mnt',
    ({ containerInfo }) => containerInfo?.volumes?.some(({ container_path: path }) => path.startsWith('/')) === true,
  ],
  [
    'container.volumes.mode RO',
    'namespaces/mnt',
    ({ containerInfo }) => containerInfo?.volumes?.some(({ mode }) => mode === 'RO') === true,
  ],
  ['container.volumes.image', 'namespaces/mnt', ({ containerInfo }) => hasImageVolume(containerInfo)],
  [
    'disk.volume.mode RO',
    'namespaces/mnt',
    ({ volumes = [], within }) => [...volumes, ...(within?.volumes ?? [])].some(({ readOnly }) => readOnly),
  ],
  ['container.linux_info.capability_info', 'linux/capabilities', (spec) => hasLinuxField(spec, 'capability_info')],
  [
    'container.linux_info.effective_capabilities',
    'linux/capabilities',
    (spec) => hasLinuxField(spec, 'effective_capabilities'),
  ],
  [
    'container.linux_info.bounding_capabilities',
    'linux/capabilities',
    (spec) => hasLinuxField(spec, 'bounding_capabilities'),
  ],
  [
    'container.linux_info.ipc_mode PRIVATE',
    'namespaces/ipc',
    ({ containerInfo }) => containerInfo?.linux_info?.ipc_mode === 'PRIVATE',
  ],
  ['container.linux_info.shm_size', 'namespaces/ipc', (spec) => hasLinuxField(spec, 'shm_size')],
  ['container.linux_info.seccomp', 'linux/seccomp', requestsSeccompProfile],
  [
    'resources.gpus',
    'gpu/nvidia',
    ({ requests, within }) => [requests, within?.size?.requests].some((one) => (one?.gpus ?? 0) > 0),
  ],
  ['limits.cpus', 'cgroups/cpu', (spec) => limitsOn(spec).some(({ cpus }) => Number.isFinite(cpus))],
  // A finite memory limit requires cgroups/mem, except for team tasks: the masters give those a finite limit even if
  // they asked for none.
  ['limits.mem', 'cgroups/mem', (spec) => !spec.team && limitsOn(spec).some(({ memMb }) => Number.isFinite(memMb))],
];

/** Returns the first field that this agent's isolators cannot provide, if any. */
export function findUnsupported(spec: ContainerSpec, isolation: readonly IsolatorName[]): string | undefined {
  const { containerInfo, within } = spec;
  const owner = containerizerFor(containerInfo);
  if (owner === 'docker') return 'container.docker';
  const need = REQUIRED_ISOLATORS.find(
    ([, isolator, isRequested]) => !isolation.includes(isolator) && isRequested(spec),
  );
  // A running container's cgroup cannot delegate controllers to nested containers.
  const isConfined = within !== undefined && within.size === undefined;
  return (
    unsupportedContainer(containerInfo) ??
    (owner === 'lxc' ? findLxcIsolationConflict(isolation) : undefined) ??
    (within === undefined ? undefined : sharedWithAgent(containerInfo)) ??
    (isConfined && hasOwnLimits(spec) ? 'container.linux_info.share_cgroups: false' : undefined) ??
    (need === undefined ? undefined : `${need[0]} (needs --isolation with ${need[1]})`)
  );
}

function hasNamedNetwork({ containerInfo, within }: ContainerSpec): boolean {
  return namedNetworks(containerInfo).length > 0 || (within?.networkInfos ?? []).length > 0;
}

function hasLinuxField({ containerInfo }: ContainerSpec, field: keyof mesos.LinuxInfo): boolean {
  return containerInfo?.linux_info?.[field] !== undefined;
}

/** Whether a seccomp profile is requested. `unconfined` needs no isolator. */
function requestsSeccompProfile({ containerInfo }: ContainerSpec): boolean {
  const seccomp = containerInfo?.linux_info?.seccomp;
  return seccomp !== undefined && (seccomp.unconfined !== true || seccomp.profile_name !== undefined);
}

/** Returns the field that requests a shared namespace, which nested containers do not support. */
function sharedWithAgent(container: mesos.ContainerInfo | undefined): string | undefined {
  const { ipc_mode: mode, share_pid_namespace: sharesPids } = container?.linux_info ?? {};
  if (sharesPids === true) return 'container.linux_info.share_pid_namespace within another container';
  return mode === 'SHARE_PARENT' ? 'container.linux_info.ipc_mode SHARE_PARENT within another container' : undefined;
}

function hasImageVolume(containerInfo: mesos.ContainerInfo | undefined): boolean {
  return containerInfo?.volumes?.some(({ image }) => image !== undefined) === true;
}

/** Like `findUnsupported`, for images only, so that a launch fails before pulling an unusable image. */
export function findUnsupportedImage(
  containerInfo: mesos.ContainerInfo | undefined,
  isolation: readonly string[],
): string | undefined {
  const owner = containerizerFor(containerInfo);
  if (owner === 'lxc') return findLxcIsolationConflict(isolation);
  if (owner === 'mesos' && containerInfo?.mesos?.image !== undefined && !isolation.includes(IMAGE_ISOLATOR))
    return `container.mesos.image (needs --isolation with ${IMAGE_ISOLATOR})`;
  const isUnsupported = hasImageVolume(containerInfo) && !isolation.includes('namespaces/mnt');
  return isUnsupported ? 'container.volumes.image (needs --isolation with namespaces/mnt)' : undefined;
}

/** Returns the limits of the container and of its task group. */
function limitsOn({ limits, within }: ContainerSpec): readonly ContainerSpec['limits'][] {
  return within?.size === undefined ? [limits] : [limits, within.size.limits];
}

export function hostnameOf(spec: ContainerSpec): string | undefined {
  return spec.hostname ?? spec.containerInfo?.hostname;
}

/**
 * Whether a container has its own limits. A nested one does only with `share_cgroups: false`. Otherwise its requests
 * are its share of the parent's limits.
 */
export function hasOwnLimits({ containerInfo, within }: Pick<ContainerSpec, 'containerInfo' | 'within'>): boolean {
  return within === undefined || containerInfo?.linux_info?.share_cgroups === false;
}

/** The first field that no agent supports, as a dotted path into TaskInfo. */
export function findUnsupportedTaskField(task: mesos.TaskInfo): string | undefined {
  return (
    first([
      ['executor', task.executor],
      ['health_check', isUnknown(task.health_check, validateHealthCheck) ? task.health_check : undefined],
      ['check', isUnknown(task.check, validateCheck) ? task.check : undefined],
    ]) ??
    unsupportedCommand(task.command) ??
    unsupportedCommand(task.check?.command?.command, 'check.command.command.') ??
    unsupportedCommand(task.health_check?.command, 'health_check.command.') ??
    unsupportedContainer(task.container) ??
    unsupportedResources(task.resources ?? []) ??
    unsupportedGpus(task) ??
    unsupportedLimits(task.limits ?? {})
  );
}

/** Only MESOS containers support the gpus resource. Docker containers request GPUs with a parameter. */
function unsupportedGpus({ container, resources }: mesos.TaskInfo): string | undefined {
  const owner = containerizerFor(container);
  return owner === 'mesos' || !hasGpus(resources) ? undefined : `resources.gpus with the ${owner} containerizer`;
}

/** Returns whether the resources include any GPUs. Some clients always send gpus: 0. */
export function hasGpus(resources: readonly mesos.Resource[] = []): boolean {
  return resources.some(({ name, scalar }) => name === 'gpus' && scalar?.value !== 0);
}

/**
 * Like `findUnsupportedTaskField`, for a task with an executor. A custom executor handles the task's command, container and
 * checks, so those are not validated. An executor without a command is the default executor, which only runs task
 * groups.
 */
export function findUnsupportedExecutorField(
  executor: mesos.ExecutorInfo,
  task: mesos.TaskInfo,
  isGroup: boolean,
): string | undefined {
  const isBuiltIn = executor.command === undefined;
  if (isBuiltIn && !isGroup) return 'executor';
  const field =
    unsupportedCommand(executor.command) ??
    unsupportedContainer(executor.container) ??
    (isBuiltIn ? unsupportedByDefaultExecutor(executor) : undefined) ??
    unsupportedResources(executor.resources ?? []);
  if (field !== undefined) return `executor.${field}`;
  if (isBuiltIn && task.container?.type === 'DOCKER') return 'container.type DOCKER in a task group';
  if (isBuiltIn) return findUnsupportedTaskField({ ...task, executor: undefined });
  return (
    unsupportedResources(task.resources ?? []) ??
    unsupportedLimits(task.limits ?? {}) ??
    (hasGpus(task.resources) ? GPU_OF_TASK : undefined)
  );
}

/** The default executor has no process, so GPUs, images and volumes belong on its tasks. */
function unsupportedByDefaultExecutor({ container, resources }: mesos.ExecutorInfo): string | undefined {
  if (hasGpus(resources)) return 'resources.gpus of a task group: assign the GPUs to its tasks';
  return first([
    ['container.mesos.image', container?.mesos?.image],
    ['container.volumes that are visible to its tasks: declare them in the tasks', container?.volumes],
  ]);
}

const GPU_OF_TASK = 'resources.gpus in a task of a custom executor: assign the GPUs to the executor';

/** Whether a check has an unknown type or lacks the fields of its type. */
function isUnknown<T>(check: T | undefined, validate: (check: T) => unknown): boolean {
  return check !== undefined && validate(check) !== undefined;
}

/**
 * Returns the first unsupported field of an exec session, which inherits the task's container and may only add a
 * terminal.
 */
export function findUnsupportedExecField(
  command: mesos.CommandInfo,
  container: mesos.ContainerInfo | undefined,
): string | undefined {
  return (
    unsupportedCommand(command) ??
    findUnresolvedReference({ command }) ??
    unsupportedContainer(container) ??
    unsupportedLinux(container?.linux_info) ??
    first([
      ['command.uris', command.uris],
      ['container.docker', container?.type === 'DOCKER' ? container.docker : undefined],
      ['container.mesos.image', container?.mesos?.image],
      ['container.hostname', container?.hostname],
      ['container.rlimit_info', container?.rlimit_info?.rlimits],
      ['container.volumes', container?.volumes],
      ['container.network_infos', namedNetworks(container)],
    ])
  );
}

/** Returns the name of the first member that is set. An empty list is treated as unset. */
function first(members: readonly (readonly [string, unknown])[], prefix = ''): string | undefined {
  const found = members.find(([, value]) => value !== undefined && !(Array.isArray(value) && value.length === 0));
  return found === undefined ? undefined : `${prefix}${found[0]}`;
}

/** Whether there is a program to run. An image can supply it for a non-shell command. */
export function hasProgram(
  command: mesos.CommandInfo | undefined,
  container: mesos.ContainerInfo | undefined,
): boolean {
  if (command === undefined) return false;
  const hasValue = command.value !== undefined && (command.value !== '' || command.shell !== false);
  const hasImage = container?.mesos?.image !== undefined || container?.type === 'DOCKER';
  return hasValue || (command.shell === false && hasImage);
}

function unsupportedCommand(command: mesos.CommandInfo | undefined, prefix = 'command.'): string | undefined {
  if (command === undefined) return undefined;
  const empty = command.environment?.variables?.find(
    ({ secret, type }) => (type === 'SECRET' || secret !== undefined) && isEmptySecret(secret),
  );
  return empty && `${prefix}environment.variables.secret (${empty.name})`;
}

function isEmptySecret(secret: mesos.Secret | undefined): boolean {
  return secret?.value === undefined && secret?.reference === undefined;
}

function unsupportedContainer(container: mesos.ContainerInfo | undefined): string | undefined {
  if (container === undefined) return undefined;
  const owner = containerizerFor(container);
  return (
    unsupportedDocker(container, owner) ??
    unsupportedImage(container.mesos?.image) ??
    container.volumes?.map(unsupportedVolume).find((field) => field !== undefined)
  );
}

function unsupportedDocker(container: mesos.ContainerInfo, owner: ContainerizerName): string | undefined {
  switch (owner) {
    case 'docker':
      return unsupportedByEngine(container);
    case 'lxc':
      return findUnsupportedLxcField(container);
    case 'mesos':
      return undefined;
  }
}

/** Returns a field that only containers of type MESOS support. */
function unsupportedByEngine(container: mesos.ContainerInfo): string | undefined {
  if (hasCsiVolume(container))
    return 'container.volumes.source.csi_volume in a container of type DOCKER: use type MESOS';
  return hasImageVolume(container) ? 'container.volumes.image in a container of type DOCKER' : undefined;
}

function unsupportedImage(image: mesos.Image | undefined, field = 'container.mesos.image'): string | undefined {
  if (image === undefined) return undefined;
  if (image.type !== 'DOCKER') return `${field}.type ${image.type}`;
  return image.docker === undefined ? field : undefined;
}

function unsupportedVolume({ host_path, image, source }: mesos.Volume): string | undefined {
  if (image !== undefined) return unsupportedImage(image, 'container.volumes.image');
  if (host_path !== undefined || source?.sandbox_path !== undefined) return undefined;
  if (source === undefined) return 'container.volumes';
  if (source.docker_volume !== undefined) return undefined;
  if (source.type === 'CSI_VOLUME')
    return source.csi_volume?.static_provisioning?.volume_capability.block === undefined
      ? undefined
      : 'container.volumes.source.csi_volume with block access: use mount';
  if (source.secret !== undefined) return isEmptySecret(source.secret) ? 'container.volumes.source.secret' : undefined;
  return source.host_path === undefined ? `container.volumes.source.type ${source.type ?? 'UNKNOWN'}` : undefined;
}

function unsupportedLinux(linux: mesos.LinuxInfo | undefined): string | undefined {
  if (linux === undefined) return undefined;
  // False is the default. `share_cgroups` only matters for nested containers; see `findUnsupported`.
  const wanted = Object.entries(linux).filter(
    ([name, value]) => name !== 'share_cgroups' && !(name.startsWith('share_') && value === false),
  );
  return first(wanted, 'container.linux_info.');
}

function unsupportedResources(resources: readonly mesos.Resource[]): string | undefined {
  for (const resource of resources) {
    // A zero amount requests nothing.
    if (resource.scalar?.value === 0) continue;
    if (resource.provider_id !== undefined) return `resources.provider_id (${resource.name})`;
    // Persistent volumes are validated together in runtime/volumes.
    if (resource.disk?.persistence !== undefined) continue;
    if (resource.shared !== undefined) return `resources.shared (${resource.name})`;
    if (resource.disk?.volume !== undefined) return 'resources.disk.volume';
  }
  return undefined;
}

function unsupportedLimits(limits: Readonly<Record<string, unknown>>): string | undefined {
  const name = Object.keys(limits).find((key) => key !== 'cpus' && key !== 'mem');
  return name === undefined ? undefined : `limits.${name}`;
}
