/** Determines which networks a container requests. An unnamed network means the host network, as in Mesos. */
import type * as mesos from './gen/mesos.js';
import { isSystemContainer, systemContainerNetworks } from './system-container.js';

/** Returns the named networks. An empty list means the network of the host or parent container. */
export function namedNetworks(container: mesos.ContainerInfo | undefined): readonly mesos.NetworkInfo[] {
  const named = container?.network_infos?.filter(({ name }) => name !== undefined && name !== '') ?? [];
  return container !== undefined && isSystemContainer(container) ? systemContainerNetworks(container, named) : named;
}
