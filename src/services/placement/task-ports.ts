/** The ports of one task, as its program, its container and others are told of them. */
import type { Random } from '../../base/random.js';
import type { AppSpec, PortDefinition, PortMapping } from '../spec/app-spec.js';
import { isOnHostNetwork } from '../spec/app-traits.js';
import { declaredPortsOf } from './host-ports.js';

export interface TaskPort {
  readonly declared: PortDefinition | PortMapping;
  /** What its definition calls it; 0: whatever it gets. */
  readonly wanted: number;
  /** Of the agent; undefined: none of them leads to it. */
  readonly hostPort?: number | undefined;
  /** Where the program listens: the same as `hostPort` without a network of its own. */
  readonly ownPort: number;
  readonly protocols: readonly ('tcp' | 'udp')[];
}

const FIRST_FREE = 1025;
const LAST = 65_535;

/** `hostPorts`: in the order of the app's ports, null: none. */
export function taskPortsOf(spec: AppSpec, hostPorts: readonly (number | null)[], random: Random): readonly TaskPort[] {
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
