/**
 * A Mesos client requests an LXC system container as a Docker container with the runtime `lxc`. These functions
 * translate its DockerInfo to the network and image forms of other containers. Pure.
 */
import type * as mesos from './gen/mesos.js';

export const SYSTEM_CONTAINER_RUNTIME = 'lxc';
/** Name of the network that `docker.network` BRIDGE selects. It exists on every agent. */
const BRIDGE = 'bridge';

export function isSystemContainer(container: mesos.ContainerInfo | undefined): boolean {
  if (container?.type !== 'DOCKER') return false;
  return (
    container.docker?.parameters?.some(({ key, value }) => key === 'runtime' && value === SYSTEM_CONTAINER_RUNTIME) ===
    true
  );
}

/** Whether a Docker Engine runs the container. */
export function isDockerEngineContainer(container: mesos.ContainerInfo | undefined): boolean {
  return container?.type === 'DOCKER' && !isSystemContainer(container);
}

/** Merges `docker.network` and `docker.port_mappings` into `named`, the container's named `network_infos`. */
export function systemContainerNetworks(
  { docker }: mesos.ContainerInfo,
  named: readonly mesos.NetworkInfo[],
): readonly mesos.NetworkInfo[] {
  const { network, port_mappings: ports = [] } = docker ?? {};
  const [first, ...others] = named.length === 0 && network === 'BRIDGE' ? [{ name: BRIDGE }] : named;
  if (first === undefined || ports.length === 0) return first === undefined ? [] : [first, ...others];
  return [{ ...first, port_mappings: [...(first.port_mappings ?? []), ...ports] }, ...others];
}

/** Returns the container's image, if any. An image name that is a path refers to a host directory. */
export function imageOfContainer(container: mesos.ContainerInfo | undefined): mesos.Image | undefined {
  if (container === undefined || !isSystemContainer(container)) return container?.mesos?.image;
  const { force_pull_image: isForced, image = '' } = container.docker ?? {};
  const config = pullSecretOf(container);
  return { type: 'DOCKER', docker: { name: image, ...(config && { config }) }, cached: isForced !== true };
}

/** Returns the image pull secret. DockerInfo has no such field, so containers of type DOCKER use that of type MESOS. */
export function pullSecretOf(container: mesos.ContainerInfo): mesos.Secret | undefined {
  return container.mesos?.image?.docker?.config;
}
