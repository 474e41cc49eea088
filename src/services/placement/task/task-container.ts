/**
 * Builds a task's ContainerInfo: image, volumes and networks. Validation (`../../spec`) has already rejected unsupported
 * settings.
 */

import { mapValues } from '../../../base/map-values.js';
import { translateCapabilityParameters } from '../../../wire/docker-capabilities.js';
import type * as mesos from '../../../wire/gen/mesos.js';
import type { AppNetwork, AppVolume, ExternalVolume, PortMapping, TaskTemplate } from '../../spec/app-spec.js';
import { isOnHostNetwork } from '../../spec/app-traits.js';
import { type CsiOptions, csiOptionsOf } from '../../spec/csi-volume.js';
import type { SecretVersions } from '../../spec/secrets/secret-references.js';
import { buildSecretReference } from '../../spec/secrets/secret-volumes.js';
import { sandboxMountOf } from '../../spec/shared-volumes.js';
import { buildDockerRunParameters } from './task-image.js';
import type { TaskPort } from './task-ports.js';

/** Name of the agents' built-in network, used for Marathon's `container/bridge` mode. */
const BRIDGE = 'bridge';
const DRIVER_PREFIX = 'dvdi/';

interface ContainerContext {
  readonly taskId: string;
  readonly ports: readonly TaskPort[];
  readonly hasEngine: boolean;
  readonly secretVersions?: SecretVersions | undefined;
}

/**
 * Returns the task's ContainerInfo, or undefined if it needs none. DOCKER is Marathon's default type, so it selects
 * Docker Engine only on agents that have one; others use the built-in containerizer.
 */
export function buildContainerInfo(
  spec: TaskTemplate,
  { hasEngine, ports, secretVersions, taskId }: ContainerContext,
): mesos.ContainerInfo | undefined {
  const { container, tty } = spec;
  const shared = (spec.sharedVolumes ?? []).flatMap(({ containerPath, mode, volume }) => {
    const hostPath = sandboxMountOf(spec, volume).containerPath;
    return hostPath === containerPath ? [] : { containerPath, hostPath, mode };
  });
  if (container === undefined && shared.length === 0 && isOnHostNetwork(spec) && tty !== true) return undefined;
  // Persistent volumes are passed as resources instead. `task-info.ts` adds the secret volumes.
  const volumes = [...shared, ...(container?.volumes ?? [])].flatMap((one) => volumeOf(one, secretVersions));
  const common: Partial<mesos.ContainerInfo> = {
    ...(volumes.length === 0 ? {} : { volumes }),
    ...(tty === true ? { tty_info: {} } : {}),
  };
  return container?.type === 'DOCKER' && hasEngine
    ? { ...common, type: 'DOCKER', ...dockerContainerOf(spec, taskId, ports) }
    : { ...common, type: 'MESOS', ...mesosContainerOf(spec, ports) };
}

function mesosContainerOf(spec: TaskTemplate, ports: readonly TaskPort[]): Partial<mesos.ContainerInfo> {
  const { docker, linuxInfo } = spec.container ?? {};
  const { bounding } = translateCapabilityParameters(docker?.parameters);
  const linux_info = {
    ...linuxInfoOf(linuxInfo ?? {}),
    ...(bounding && { bounding_capabilities: { capabilities: bounding } }),
  };
  const network_infos = isOnHostNetwork(spec)
    ? undefined
    : spec.networks.map((network): mesos.NetworkInfo => {
        const port_mappings = ports
          .filter(({ declared }) => isOf(network, declared as PortMapping))
          .flatMap(mappingsOf);
        return { ...namedNetwork(network), ...(port_mappings.length === 0 ? {} : { port_mappings }) };
      });
  return {
    ...(docker === undefined
      ? {}
      : { mesos: { image: { type: 'DOCKER', docker: { name: docker.image }, cached: !docker.forcePullImage } } }),
    ...(network_infos === undefined ? {} : { network_infos }),
    ...((linuxInfo ?? bounding) === undefined ? {} : { linux_info }),
  };
}

function dockerContainerOf(
  spec: TaskTemplate,
  taskId: string,
  ports: readonly TaskPort[],
): Partial<mesos.ContainerInfo> {
  const { docker } = spec.container ?? {};
  if (docker === undefined) return {};
  const [network] = spec.networks;
  const kind = isOnHostNetwork(spec) ? 'HOST' : network?.mode === 'container/bridge' ? 'BRIDGE' : 'USER';
  const port_mappings = kind === 'HOST' ? [] : ports.flatMap(mappingsOf);
  return {
    docker: {
      image: docker.image,
      network: kind,
      ...(port_mappings.length === 0 ? {} : { port_mappings }),
      privileged: docker.privileged,
      parameters: [...buildDockerRunParameters(spec, taskId), { key: 'label', value: `MESOS_TASK_ID=${taskId}` }],
      force_pull_image: docker.forcePullImage,
    },
    ...(kind === 'USER' && network !== undefined ? { network_infos: [namedNetwork(network)] } : {}),
  };
}

function namedNetwork({ labels, mode, name }: AppNetwork): mesos.NetworkInfo {
  return {
    name: mode === 'container/bridge' ? BRIDGE : (name ?? BRIDGE),
    ...(labels === undefined || Object.keys(labels).length === 0 ? {} : { labels: toMesosLabels(labels) }),
  };
}

function isOf({ name }: AppNetwork, { networkNames = [] }: PortMapping): boolean {
  return networkNames.length === 0 || (name !== undefined && networkNames.includes(name));
}

function mappingsOf({ hostPort, ownPort, protocols }: TaskPort): mesos.NetworkInfo_PortMapping[] {
  if (hostPort === undefined) return [];
  return protocols.map((protocol) => ({ host_port: hostPort, container_port: ownPort, protocol }));
}

function volumeOf(volume: AppVolume, versions: SecretVersions | undefined): mesos.Volume | [] {
  const { containerPath: container_path } = volume;
  if ('hostPath' in volume) return { container_path, host_path: volume.hostPath, mode: volume.mode };
  if (!('external' in volume)) return [];
  const { external, mode } = volume;
  const csi = csiOptionsOf(external);
  const source: mesos.Volume_Source =
    csi === undefined
      ? { type: 'DOCKER_VOLUME', docker_volume: driverVolume(external) }
      : { type: 'CSI_VOLUME', csi_volume: csiVolume(external.name, csi, versions) };
  return { container_path, mode, source };
}

function csiVolume(id: string, options: CsiOptions, versions?: SecretVersions): mesos.Volume_Source_CSIVolume {
  const { accessMode, fsType, mountFlags } = options.capability;
  const referTo = (name: string) => buildSecretReference({ secrets: {} }, name, versions);
  return {
    plugin_name: options.pluginName,
    static_provisioning: {
      volume_id: id,
      volume_capability: {
        mount: { fs_type: fsType || undefined, mount_flags: mountFlags?.slice() },
        access_mode: { mode: accessMode },
      },
      node_stage_secrets: mapValues(options.nodeStageSecret ?? {}, referTo),
      node_publish_secrets: mapValues(options.nodePublishSecret ?? {}, referTo),
      volume_context: { ...options.volumeContext },
    },
  };
}

function driverVolume({ name, options, size }: ExternalVolume): mesos.Volume_Source_DockerVolume {
  const parameter = Object.entries(options)
    .filter(([key]) => key !== `${DRIVER_PREFIX}driver`)
    .map(([key, value]) => ({ key: key.startsWith(DRIVER_PREFIX) ? key.slice(DRIVER_PREFIX.length) : key, value }));
  if (size !== undefined) parameter.push({ key: 'size', value: String(size) });
  return {
    driver: options[`${DRIVER_PREFIX}driver`],
    name,
    ...(parameter.length === 0 ? {} : { driver_options: { parameter } }),
  };
}

interface WrittenLinuxInfo {
  readonly seccomp?: { readonly profileName?: string; readonly unconfined?: boolean };
  readonly ipcInfo?: { readonly mode?: 'PRIVATE' | 'SHARE_PARENT'; readonly shmSize?: number };
}

function linuxInfoOf({ ipcInfo, seccomp }: WrittenLinuxInfo): mesos.LinuxInfo {
  return {
    ...(seccomp === undefined
      ? {}
      : { seccomp: { profile_name: seccomp.profileName, unconfined: seccomp.unconfined } }),
    ...(ipcInfo === undefined ? {} : { ipc_mode: ipcInfo.mode, shm_size: ipcInfo.shmSize }),
  };
}

export function toMesosLabels(labels: Readonly<Record<string, string>>): mesos.Labels {
  return { labels: Object.entries(labels).map(([key, value]) => ({ key, value })) };
}
