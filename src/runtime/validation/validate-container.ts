/** Validates the values of a container's supported fields before its launch begins. Pure. */
import type { Rejection } from '../../base/rejection.js';
import type * as mesos from '../../wire/gen/mesos.js';
import { containerizerFor } from '../containerizer-names.js';
import { validateDockerConfig } from '../docker/container-config.js';
import { validatePublishedPorts } from '../docker/published-ports.js';
import { validateNetworkPorts } from '../network/mapped-ports.js';

/** Returns undefined if the container is valid. `resources` are its total resources. */
export function validateContainerConfig(
  container: mesos.ContainerInfo | undefined,
  resources: readonly mesos.Resource[],
): Rejection | undefined {
  if (container === undefined || containerizerFor(container) !== 'docker')
    return validateNetworkPorts(container, resources);
  return validateDockerConfig(container) ?? validatePublishedPorts(container, resources);
}
