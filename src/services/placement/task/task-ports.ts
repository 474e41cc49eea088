/** Resolves a task's ports for its environment, container and discovery information. */
import type { Random } from '../../../base/random.js';
import type { PortDefinition, PortMapping, TaskTemplate } from '../../spec/app-spec.js';
import { declaredPortsOf, isOnHostNetwork } from '../../spec/app-traits.js';

export interface TaskPort {
  readonly declared: PortDefinition | PortMapping;
  /** The port number in the definition; 0 means dynamic. */
  readonly wanted: number;
  /** The assigned host port, or undefined if there is none. */
  readonly hostPort?: number | undefined;
  /** The port that the program listens on. Equal to `hostPort` on the host network. */
  readonly ownPort: number;
  readonly protocols: readonly ('tcp' | 'udp')[];
}

const FIRST_FREE = 1025;
const LAST = 65_535;

/** Resolves the ports. `hostPorts` follows the order of the app's ports, with null for no host port. */
export function resolveTaskPorts(
  spec: TaskTemplate,
  hostPorts: readonly (number | null)[],
  random: Random,
): readonly TaskPort[] {
  const declared = declaredPortsOf(spec);
  const used = new Set<number>(hostPorts.filter((port) => port !== null));
  for (const port of declared) used.add('containerPort' in port ? port.containerPort : port.port);
  return declared.map((port, i): TaskPort => {
    const hostPort = hostPorts[i] ?? undefined;
    const wanted = 'containerPort' in port ? port.containerPort : port.port;
    const containerPort = isOnHostNetwork(spec) ? 0 : wanted;
    const ownPort = containerPort > 0 ? containerPort : (hostPort ?? anyPort(used, random));
    return { declared: port, wanted, hostPort, ownPort, protocols: protocolsOf(port) };
  });
}

export function protocolsOf({ protocol }: PortDefinition | PortMapping): readonly ('tcp' | 'udp')[] {
  return protocol === 'udp,tcp' ? ['udp', 'tcp'] : [protocol];
}

function anyPort(used: Set<number>, random: Random): number {
  let port = FIRST_FREE + Math.floor(random.next() * (LAST - FIRST_FREE + 1));
  while (used.has(port)) port = port === LAST ? FIRST_FREE : port + 1;
  used.add(port);
  return port;
}
