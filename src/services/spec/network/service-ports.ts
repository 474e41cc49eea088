/**
 * Assigns service ports, the cluster-wide numbers by which load balancers identify an app's ports. An unspecified one
 * gets a free number from 10000 to `maxPort`, and keeps it across updates.
 */
import { groupBy } from '../../../base/group-by.js';
import type { Random } from '../../../base/random.js';
import { type Rejection, reject } from '../../../base/rejection.js';
import { SERVICE_PORT_RANGE } from '../../../wire/service-port-range.js';
import type { AppSpec, PortDefinition, PortMapping } from '../app-spec.js';
import { declaredPortsOf, isOnHostNetwork } from '../app-traits.js';

const { first: FIRST, last: LAST } = SERVICE_PORT_RANGE;
const DEFAULT_COUNT = LAST - FIRST + 1;

type Port = PortDefinition | PortMapping;

export type TakenPorts = Pick<ReadonlySet<number>, 'has'>;

export function isAssignableServicePort(port: number, maxPort = LAST): boolean {
  return port >= FIRST && port <= maxPort;
}

/** Returns the app's service ports in declaration order; 0 means not assigned yet. */
export function servicePortsOf(spec: AppSpec): readonly number[] {
  return declaredPortsOf(spec).map(servicePortOf);
}

/** Counts the service ports in the assignable range that the definitions use, including those still to be assigned. */
export function countServicePorts(specs: readonly AppSpec[], maxPort: number): number {
  const numbers = new Set<number>();
  let missing = 0;
  for (const spec of specs)
    for (const port of declaredPortsOf(spec)) {
      const number = servicePortOf(port);
      if (isAssignableServicePort(number, maxPort)) numbers.add(number);
      else if (number === 0 && getsServicePorts(spec)) missing++;
    }
  return numbers.size + missing;
}

/**
 * Assigns the missing service ports, reusing those of the `previous` definition. `taken` holds the ports of other apps.
 */
export function assignServicePorts(
  spec: AppSpec,
  previous: AppSpec | undefined,
  taken: TakenPorts,
  random: Random,
  maxPort = LAST,
): AppSpec | Rejection {
  const kept = keepServicePorts(spec, previous, taken);
  const ports = servicePortsOf(kept);
  const missing = ports.filter((port) => port === 0).length;
  if (missing === 0 || !getsServicePorts(spec)) return kept;
  const own = new Set(ports);
  const free: number[] = [];
  const start = Math.floor(random.next() * DEFAULT_COUNT);
  for (let i = 0; FIRST + i <= maxPort && free.length < missing; i++) {
    // The default range is used up first, because printed definitions omit only its ports.
    const port = FIRST + (i < DEFAULT_COUNT ? (start + i) % DEFAULT_COUNT : i);
    if (!own.has(port) && !taken.has(port)) free.push(port);
  }
  if (free.length < missing)
    return reject(
      'invalid',
      `${spec.id} needs ${missing} service ports, but only ${free.length} from ${FIRST} to ${maxPort} are free: specify other ports, delete apps, or raise --max-service-port on all masters`,
    );
  let next = 0;
  return withServicePorts(
    spec,
    ports.map((port) => port || (free[next++] ?? 0)),
  );
}

/**
 * Gives each unspecified port the number that the same port has in the `previous` definition, unless that number is in
 * use or the app gets no service ports. Other unspecified ports stay 0.
 */
export function keepServicePorts(spec: AppSpec, previous: AppSpec | undefined, taken: TakenPorts = new Set()): AppSpec {
  const ports = [...servicePortsOf(spec)];
  if (previous === undefined || !ports.includes(0) || !getsServicePorts(spec)) return spec;
  const own = new Set(ports);
  const earlier = declaredPortsOf(previous);
  /**
   * Gives each unassigned port the first free number popped from its candidates, which are ports of the previous
   * definition. This mutates the array that `candidatesOf` returns.
   */
  const reuse = (candidatesOf: (port: Port, index: number) => Port[] | undefined) => {
    for (const [index, port] of declaredPortsOf(spec).entries()) {
      const candidates = candidatesOf(port, index) ?? [];
      while (ports[index] === 0) {
        const candidate = candidates.pop();
        if (candidate === undefined) break;
        const number = servicePortOf(candidate);
        if (!own.has(number) && !taken.has(number)) ports[index] = number;
        own.add(number);
      }
    }
  };
  for (const identityOf of IDENTITIES) {
    const stacks = groupBy(earlier.toReversed(), identityOf);
    stacks.delete(undefined);
    reuse((port) => stacks.get(identityOf(port)));
  }
  // Fall back to matching by position, which covers a port that only gained or lost its name.
  if (earlier.length === ports.length)
    reuse((port, index) => earlier.slice(index, index + 1).filter((one) => !(hasOwnName(one) && hasOwnName(port))));
  return withServicePorts(spec, ports);
}

/**
 * Key functions that match a port to its previous version, most reliable first. Differently named ports match only if
 * they have the same container port, because a load balancer could otherwise publish the wrong port.
 */
const IDENTITIES: readonly ((port: Port) => string | number | undefined)[] = [
  ({ name }) => name,
  (port) => ('containerPort' in port && port.containerPort) || undefined,
  (port) => (hasOwnName(port) ? undefined : 'unnamed'),
];

/** Whether the user named the port. "default" is the generated name for a definition that declares no ports. */
function hasOwnName({ name = 'default' }: Port): boolean {
  return name !== 'default';
}

/**
 * Whether the app is assigned service ports automatically. Pods are not. Nor are host-network apps with `requirePorts`:
 * the assigned number would also be required as a host port, and few agents offer that range.
 */
function getsServicePorts(spec: AppSpec): boolean {
  return spec.pod === undefined && !(spec.requirePorts && isOnHostNetwork(spec));
}

function servicePortOf(port: Port): number {
  return 'servicePort' in port ? port.servicePort : port.port;
}

function withServicePorts(spec: AppSpec, ports: readonly number[]): AppSpec {
  const { container, portDefinitions } = spec;
  if (isOnHostNetwork(spec))
    return { ...spec, portDefinitions: portDefinitions.map((port, i) => ({ ...port, port: ports[i] ?? port.port })) };
  const portMappings = container?.portMappings?.map((port, i) => ({ ...port, servicePort: ports[i] ?? 0 }));
  return container === undefined ? spec : { ...spec, container: { ...container, portMappings } };
}
