/**
 * The addresses at which other machines reach an instance. DNS, probes and reports all use these functions. Pure.
 *
 * Every agent uses the same private range for its bridge, so an address on a bridge identifies a task only on its own agent. Other machines reach
 * such a task through the agent's address and a host port.
 */
import type * as mesos from '../../../wire/gen/mesos.js';
import { getNetworkScopeLabel, isAgentLocalNetwork, SCOPE_LABEL } from '../../../wire/network-scope.js';
import type { Instance, TaskStatusDetails } from '../../records/instances.js';
import type { TaskEndpoint } from '../../records/routes.js';
import type { TaskTemplate } from '../../spec/app-spec.js';
import { isOnHostNetwork } from '../../spec/app-traits.js';

/** Whether the definition alone shows that the tasks have only agent-local addresses. */
export function isOnAgentLocalNetwork({ networks }: Pick<TaskTemplate, 'networks'>): boolean {
  return networks.every(
    ({ labels, mode, name = 'bridge' }) => mode !== 'host' && isAgentLocalNetwork(name, labels?.[SCOPE_LABEL]),
  );
}

/** Returns the agent-local addresses in a status update, or undefined if it has none. */
export function agentLocalAddressesIn({ container_status }: mesos.TaskStatus): readonly string[] | undefined {
  const addresses = (container_status?.network_infos ?? [])
    .filter((network) => isAgentLocalNetwork(network.name, getNetworkScopeLabel(network)))
    .flatMap(({ ip_addresses = [] }) => ip_addresses.flatMap(({ ip_address }) => ip_address ?? []));
  return addresses.length === 0 ? undefined : addresses;
}

/**
 * Returns the task's own addresses that other machines can reach. An empty list means that the task is reached through its agent. Undefined means
 * that no status update has reported the addresses yet.
 */
export function routableAddressesOf(
  spec: TaskTemplate,
  task: TaskStatusDetails | undefined,
): readonly string[] | undefined {
  if (isOnHostNetwork(spec) || isOnAgentLocalNetwork(spec)) return [];
  return task?.addresses.map(({ ipAddress }) => ipAddress).filter((ip) => !task.agentLocalAddresses?.includes(ip));
}

/** Picks an address, preferring IPv4 because many programs listen only on IPv4. */
export function preferredAddressOf(addresses: readonly string[] = []): string | undefined {
  return addresses.find((ip) => !ip.includes(':')) ?? addresses[0];
}

/** Returns the first host port of an instance, else its first container port on a routable network. Undefined if no other machine can reach it. */
export function findReachableEndpoint(
  spec: TaskTemplate,
  { place, task }: Pick<Instance, 'place' | 'task'>,
): TaskEndpoint | undefined {
  if (place === undefined) return undefined;
  const hostPort = place.ports.find((port): port is number => port !== null);
  if (hostPort !== undefined) return { host: place.host, port: hostPort };
  const host = preferredAddressOf(routableAddressesOf(spec, task));
  const port = spec.container?.portMappings?.find(({ containerPort }) => containerPort > 0)?.containerPort;
  return host === undefined || port === undefined ? undefined : { host, port };
}
