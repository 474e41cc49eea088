/**
 * Removes and lists the task fields that have no effect on this agent. Mesos runs such tasks and real frameworks send
 * them, so the fields are reported instead of rejected. Container validation and launch see only the result. Pure. See
 * docs/reference/task-fields.md.
 */

import type * as mesos from '../../wire/gen/mesos.js';
import type { IgnoredField } from '../../wire/ignored-fields.js';
import { namedNetworks } from '../../wire/named-networks.js';
import { pullSecretOf } from '../../wire/system-container.js';
import { type ContainerizerName, containerizerFor } from '../containerizer-names.js';
import { usesNetworkInfos } from '../docker/network-mode.js';
import { ISOLATORS, type IsolatorName } from '../isolators/names.js';

export const MAX_HOSTNAME_BYTES = 64;

export interface EffectiveTask {
  readonly task: mesos.TaskInfo;
  readonly executor: mesos.ExecutorInfo | undefined;
  readonly ignored: readonly IgnoredField[];
}

interface FieldScope {
  readonly isolation: readonly string[];
  /** Whether the container runs inside another one. */
  readonly isNested: boolean;
  /** Records a field as ignored. */
  readonly ignore: (field: string, reason: string) => void;
}

/**
 * Removes the fields that have no effect with the agent's isolators (`isolation`). The command, container and checks of
 * a custom executor's task are left to that executor.
 */
export function effectiveTask(
  task: mesos.TaskInfo,
  executor: mesos.ExecutorInfo | undefined,
  isolation: readonly string[] = ISOLATORS,
): EffectiveTask {
  const ignored: IgnoredField[] = [];
  const scopeOf = (prefix: string, isNested: boolean): FieldScope => ({
    isolation,
    isNested,
    ignore: (field, reason) => addOnce(ignored, { field: `${prefix}${field}`, reason }),
  });
  const scope = scopeOf('', executor !== undefined);
  const isCustom = executor?.command !== undefined;
  noteResources(task.resources, scope);
  if (!isCustom) noteChecks(task, scope);
  const own = isCustom ? task : withEffectiveProgram(task, scope);
  if (executor === undefined) return { task: own, executor, ignored };
  const outerScope = scopeOf('executor.', false);
  noteResources(executor.resources, outerScope);
  const outer = isCustom ? withEffectiveProgram(executor, outerScope) : effectiveDefault(executor, task, outerScope);
  return { task: own, executor: outer, ignored };
}

/** Appends `added` unless it is already listed. Several volumes or networks can have the same ignored field. */
function addOnce(ignored: IgnoredField[], added: IgnoredField): void {
  if (!ignored.some(({ field, reason }) => field === added.field && reason === added.reason)) ignored.push(added);
}

function withEffectiveProgram<T extends Pick<mesos.TaskInfo, 'command' | 'container'>>(info: T, scope: FieldScope): T {
  const { command, container } = info;
  if (command?.shell !== false && (command?.arguments ?? []).length > 0)
    scope.ignore('command.arguments', 'the command runs in a shell');
  if (command?.environment?.variables?.some(({ name }) => !isValidEnvVarName(name)) === true)
    scope.ignore('command.environment.variables', 'a variable has no valid name');
  return container === undefined ? info : { ...info, container: effectiveContainer(container, scope) };
}

/** Returns whether `name` is usable as an environment variable name. Any text after a "=" becomes part of the value. */
export function isValidEnvVarName(name: string): boolean {
  return name !== '' && !name.startsWith('=') && !name.includes('\0');
}

function noteResources(resources: readonly mesos.Resource[] | undefined, { ignore }: FieldScope): void {
  if (resources?.some(({ disk }) => disk?.source !== undefined && disk.persistence === undefined) === true)
    ignore('resources.disk.source', 'only a persistent volume is mounted');
}

function noteChecks({ check, health_check: health }: mesos.TaskInfo, { ignore }: FieldScope): void {
  if (isSet(check?.command?.command.uris)) ignore('check.command.command.uris', 'nothing is fetched for a check');
  if (isSet(health?.command?.uris)) ignore('health_check.command.uris', 'nothing is fetched for a check');
  if (isSet(health?.http?.statuses)) ignore('health_check.http.statuses', '200 to 399 count as healthy');
}

/** Whether a field carries information: an empty list or message does not. */
function isSet(value: unknown): boolean {
  if (typeof value !== 'object' || value === null) return value !== undefined && value !== '';
  return Object.values(value).some(isSet);
}

function effectiveContainer(container: mesos.ContainerInfo, scope: FieldScope): mesos.ContainerInfo {
  const owner = containerizerFor(container);
  const { docker, linux_info: linux, volumes } = container;
  if (owner === 'mesos' && docker !== undefined) scope.ignore('container.docker', 'the container type is MESOS');
  return {
    ...container,
    docker: owner === 'mesos' ? undefined : docker,
    mesos: effectiveMesosInfo(container, owner, scope),
    network_infos: effectiveNetworks(container, owner, scope),
    hostname: owner === 'docker' ? container.hostname : effectiveHostname(container, scope),
    rlimit_info: owner === 'docker' ? container.rlimit_info : effectiveRlimits(container, scope),
    volumes: volumes?.map((volume) => effectiveVolume(volume, owner, scope)),
    linux_info: linux && effectiveLinux(linux, owner, scope),
  };
}

/** A container of type DOCKER uses only the pull secret in `container.mesos`. */
function effectiveMesosInfo(
  container: mesos.ContainerInfo,
  owner: ContainerizerName,
  scope: FieldScope,
): mesos.ContainerInfo['mesos'] {
  const image = container.mesos?.image;
  if (image === undefined) return undefined;
  if (owner === 'mesos') return { image: effectiveImage(image, 'container.mesos.image', scope) };
  const config = pullSecretOf(container);
  if (config !== undefined)
    return { image: { type: 'DOCKER', docker: { name: container.docker?.image ?? '', config } } };
  scope.ignore('container.mesos', 'the container type is DOCKER');
  return undefined;
}

function missingIsolator(isolator: IsolatorName): string {
  return `the agent's --isolation lacks ${isolator}`;
}

function effectiveImage(image: mesos.Image, field: string, { ignore }: FieldScope): mesos.Image {
  if (image.docker?.credential === undefined) return image;
  ignore(`${field}.docker.credential`, 'it is deprecated; use config');
  return { ...image, docker: { ...image.docker, credential: undefined } };
}

function effectiveNetworks(
  container: mesos.ContainerInfo,
  owner: ContainerizerName,
  { ignore }: FieldScope,
): mesos.NetworkInfo[] | undefined {
  const networks = container.network_infos;
  for (const { name, ...members } of networks ?? [])
    for (const [member, value] of Object.entries(name ? {} : members))
      if (isSet(value)) ignore(`container.network_infos.${member}`, 'the network has no name');
  if (owner !== 'docker' || usesNetworkInfos(container) || namedNetworks(container).length === 0) return networks;
  ignore('container.network_infos', 'container.docker.network is not USER');
  return undefined;
}

/** Returns the hostname if it can be applied. A container on a named network always has a UTS namespace. */
function effectiveHostname(container: mesos.ContainerInfo, { ignore, isolation }: FieldScope): string | undefined {
  const { hostname } = container;
  if (hostname === undefined || namedNetworks(container).length > 0) return hostname;
  if (!isolation.includes('namespaces/uts')) ignore('container.hostname', missingIsolator('namespaces/uts'));
  else if (new TextEncoder().encode(hostname).length > MAX_HOSTNAME_BYTES)
    ignore('container.hostname', `it is longer than ${MAX_HOSTNAME_BYTES} bytes`);
  else return hostname;
  return undefined;
}

function effectiveRlimits(
  { rlimit_info: info }: mesos.ContainerInfo,
  { ignore, isolation }: FieldScope,
): mesos.RLimitInfo | undefined {
  if ((info?.rlimits ?? []).length === 0) return undefined;
  if (isolation.includes('posix/rlimits')) return info;
  ignore('container.rlimit_info', missingIsolator('posix/rlimits'));
  return undefined;
}

const SOURCE_MEMBERS = {
  DOCKER_VOLUME: 'docker_volume',
  HOST_PATH: 'host_path',
  SANDBOX_PATH: 'sandbox_path',
  SECRET: 'secret',
  CSI_VOLUME: 'csi_volume',
} as const;

/** Returns the volume without its ignored fields. */
function effectiveVolume(volume: mesos.Volume, owner: ContainerizerName, scope: FieldScope): mesos.Volume {
  const { image, source } = volume;
  if (image !== undefined) return { ...volume, image: effectiveImage(image, 'container.volumes.image', scope) };
  if (source?.type === undefined || source.type === 'UNKNOWN') return volume;
  const field = 'container.volumes.source';
  const member = SOURCE_MEMBERS[source.type];
  for (const other of Object.values(SOURCE_MEMBERS))
    if (other !== member && source[other] !== undefined)
      scope.ignore(`${field}.${other}`, `the type is ${source.type}`);
  const own: mesos.Volume_Source = { type: source.type, [member]: source[member] };
  if (owner === 'docker' || own.host_path?.mount_propagation?.mode !== 'BIDIRECTIONAL')
    return { ...volume, source: own };
  scope.ignore(`${field}.host_path.mount_propagation`, 'mounts propagate only from the host to the container');
  return { ...volume, source: { ...own, host_path: { path: own.host_path.path } } };
}

type LinuxField = keyof mesos.LinuxInfo;

/** The isolator that each LinuxInfo field requires. As in Mesos, only that isolator reads the field. */
const LINUX_ISOLATORS: Readonly<Partial<Record<LinuxField, IsolatorName>>> = {
  capability_info: 'linux/capabilities',
  effective_capabilities: 'linux/capabilities',
  bounding_capabilities: 'linux/capabilities',
  seccomp: 'linux/seccomp',
  ipc_mode: 'namespaces/ipc',
  shm_size: 'namespaces/ipc',
};

function effectiveLinux(linux: mesos.LinuxInfo, owner: ContainerizerName, scope: FieldScope): mesos.LinuxInfo {
  const applied = Object.entries(linux).filter(([name, value]) => {
    if (value === undefined) return false;
    const reason = whyLinuxFieldIsIgnored(linux, name as LinuxField, owner, scope);
    if (reason !== undefined) scope.ignore(`container.linux_info.${name}`, reason);
    return reason === undefined;
  });
  return Object.fromEntries(applied);
}

/**
 * Returns why a LinuxInfo field is ignored, or undefined if it takes effect or matches the container's behavior anyway.
 */
function whyLinuxFieldIsIgnored(
  linux: mesos.LinuxInfo,
  field: LinuxField,
  owner: ContainerizerName,
  { isNested, isolation }: FieldScope,
): string | undefined {
  const value = linux[field];
  if (field === 'share_cgroups' || value === false) return undefined;
  if (owner === 'docker' || (owner === 'lxc' && field !== 'seccomp')) return 'the container type is DOCKER';
  const isShared = field === 'share_pid_namespace' || value === 'SHARE_PARENT';
  if (isShared) return isNested ? 'a nested container has namespaces of its own' : undefined;
  if (field === 'shm_size' && (linux.ipc_mode !== 'PRIVATE' || value === 0))
    return 'it needs ipc_mode PRIVATE and a size above 0';
  if (field === 'seccomp' && linux.seccomp?.unconfined === true && linux.seccomp.profile_name === undefined)
    return undefined;
  const isolator = LINUX_ISOLATORS[field];
  return isolator === undefined || isolation.includes(isolator) ? undefined : missingIsolator(isolator);
}

/** Like `effectiveTask`, for a container launched through the agent API. */
export function effectiveAgentApiContainer(
  container: mesos.ContainerInfo,
  scope: Omit<FieldScope, 'ignore'>,
): { readonly container: mesos.ContainerInfo; readonly ignored: readonly IgnoredField[] } {
  const ignored: IgnoredField[] = [];
  const ignore = (field: string, reason: string) => addOnce(ignored, { field, reason });
  return { container: effectiveContainer(container, { ...scope, ignore }), ignored };
}

/**
 * Removes the ignored fields of a default executor. It has no process, so only its networks matter. Volumes that `task`
 * would see in Mesos are retained, and rejected later.
 */
function effectiveDefault(executor: mesos.ExecutorInfo, task: mesos.TaskInfo, scope: FieldScope): mesos.ExecutorInfo {
  const { container } = executor;
  if (container === undefined) return executor;
  const { docker, hostname, linux_info: linux = {}, mesos: own, rlimit_info, type, volumes = [] } = container;
  const hasNetwork = namedNetworks(container).length > 0;
  const needed = volumes.filter((volume) => isVisibleTo(volume, task));
  const unused = {
    docker,
    rlimit_info,
    linux_info: Object.values({ ...linux, share_cgroups: undefined }).some(Boolean) || undefined,
    hostname: hasNetwork ? undefined : hostname,
    volumes: needed.length < volumes.length || undefined,
  };
  for (const [name, value] of Object.entries(unused))
    if (isSet(value)) scope.ignore(`container.${name}`, 'the default executor runs no process');
  const network_infos = effectiveNetworks(container, 'mesos', scope);
  const applied = { type, mesos: own, network_infos, hostname: hasNetwork ? hostname : undefined, volumes: needed };
  return { ...executor, container: applied };
}

/**
 * Returns whether the task would see this executor volume in Mesos. There, a task without an image inherits its
 * executor's mounts, and any task can mount a path in the executor's sandbox.
 */
function isVisibleTo({ container_path: path }: mesos.Volume, { container }: mesos.TaskInfo): boolean {
  if (path.startsWith('/')) return container?.mesos?.image === undefined;
  const topOf = (relative: string) => relative.split('/').find((part) => part !== '' && part !== '.');
  return (container?.volumes ?? []).some(({ source }) => {
    const shared = source?.sandbox_path;
    return shared?.type === 'PARENT' && [undefined, topOf(path)].includes(topOf(shared.path));
  });
}
