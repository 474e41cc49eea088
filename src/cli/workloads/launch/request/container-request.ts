/** Builds the ContainerInfo for a task that is described by flags. */
import type * as mesos from '../../../../wire/gen/mesos.js';
import { buildDockerInfo } from './runtime-request.js';
import { buildTaskNetworkInfos } from './task-network.js';
import type { TaskRequest } from './task-request.js';

type ContainerRequest = Pick<TaskRequest, 'image' | 'network' | 'runtime' | 'volumes'>;

/** Returns undefined if the task needs no container settings and no terminal. For `hostPorts`, see `networkInfosOf`. */
export function buildTaskContainerInfo(
  request: ContainerRequest,
  hostPorts: readonly number[],
  terminal: mesos.ContainerInfo | undefined,
): mesos.ContainerInfo | undefined {
  const { network, runtime, volumes = [] } = request;
  const network_infos = networksOf(request, hostPorts);
  const wanted: Partial<mesos.ContainerInfo> = {
    ...terminal,
    ...imageOf(request, hostPorts),
    ...(volumes.length === 0 ? {} : { volumes: [...volumes] }),
    ...(network.hostname === undefined ? {} : { hostname: network.hostname }),
    ...(network_infos === undefined ? {} : { network_infos }),
  };
  if (Object.keys(wanted).length === 0) return undefined;
  return { ...wanted, type: runtime === undefined ? 'MESOS' : 'DOCKER' };
}

function imageOf(
  { image, network, runtime }: ContainerRequest,
  hostPorts: readonly number[],
): Partial<mesos.ContainerInfo> {
  if (image === undefined) return {};
  if (runtime === undefined) return { mesos: { image } };
  // DockerInfo has no field for a pull secret, so the agent reads it from the Mesos image.
  return {
    docker: buildDockerInfo(runtime, image, network, hostPorts),
    ...(image.docker?.config && { mesos: { image } }),
  };
}

/** Builds the network infos. For Docker they name only user-defined networks, and the ports go into DockerInfo. */
function networksOf(
  { network, runtime }: ContainerRequest,
  hostPorts: readonly number[],
): mesos.NetworkInfo[] | undefined {
  if (runtime?.name !== 'docker') return buildTaskNetworkInfos(network, hostPorts);
  const names = network.names.filter((name) => name !== 'bridge' && name !== 'none');
  return names.length === 0 ? undefined : names.map((name) => ({ name }));
}

/** Returns the container's host port mappings, or undefined if it publishes none. */
export function getPublishedPortMappings(
  container: mesos.ContainerInfo | undefined,
): readonly mesos.NetworkInfo_PortMapping[] | undefined {
  return container?.docker?.port_mappings ?? container?.network_infos?.[0]?.port_mappings;
}
