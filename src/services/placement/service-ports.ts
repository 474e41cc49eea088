/**
 * Assigns service ports, the cluster-wide numbers by which load balancers identify an app's ports. An unspecified one
 * gets a free number from 10000 to 20000, and keeps it across updates.
 */
import type { Random } from '../../base/random.js';
import { type Rejection, reject } from '../../base/rejection.js';
import type { AppSpec, PortDefinition, PortMapping } from '../spec/app-spec.js';
import { declaredPortsOf, isOnHostNetwork } from '../spec/app-traits.js';

const FIRST = 10_000;
const LAST = 20_000;

export type TakenPorts = Pick<ReadonlySet<number>, 'has'>;

/** Returns the app's service ports in declaration order; 0 means not assigned yet. */
export function servicePortsOf(spec: AppSpec): readonly number[] {
  return declaredPortsOf(spec).map(servicePortOf);
}

/**
 * Assigns the missing service ports, reusing those of the `previous` definition. `taken` holds the ports of other apps.
 */
export function assignServicePorts(
  spec: AppSpec,
  previous: AppSpec | undefined,
  taken: TakenPorts,
  random: Random,
): AppSpec | Rejection {
  // Pod definitions have no service ports.
  if (spec.pod !== undefined) return spec;
  const declared = declaredPortsOf(spec);
  const missing = declared.filter((port) => servicePortOf(port) === 0).length;
  // With `requirePorts`, the assigned number would also be required as a host port, and few agents offer that range.
  if (missing === 0 || (spec.requirePorts && isOnHostNetwork(spec))) return spec;
  const own = new Set(servicePortsOf(spec));
  const isFree = (port: number) => !own.has(port) && !taken.has(port);
  const retained = previous === undefined ? [] : servicePortsOf(previous).filter((port) => port > 0 && isFree(port));
  const free = [...new Set(retained)].slice(0, missing);
  for (const port of free) own.add(port);

  const count = LAST - FIRST + 1;
  const start = Math.floor(random.next() * count);
  for (let i = 0; i < count && free.length < missing; i++) {
    const port = FIRST + ((start + i) % count);
    if (isFree(port)) free.push(port);
  }
  if (free.length < missing)
    return reject(
      'invalid',
      `${spec.id} needs ${missing} service ports, but only ${free.length} from ${FIRST} to ${LAST} are free: specify other ports, or delete apps`,
    );
  let next = 0;
  const ports = declared.map((port) => (servicePortOf(port) === 0 ? (free[next++] ?? 0) : servicePortOf(port)));
  return withServicePorts(spec, ports);
}

function servicePortOf(port: PortDefinition | PortMapping): number {
  return 'servicePort' in port ? port.servicePort : port.port;
}

function withServicePorts(spec: AppSpec, ports: readonly number[]): AppSpec {
  const { container, portDefinitions } = spec;
  if (isOnHostNetwork(spec))
    return { ...spec, portDefinitions: portDefinitions.map((port, i) => ({ ...port, port: ports[i] ?? port.port })) };
  const portMappings = container?.portMappings?.map((port, i) => ({ ...port, servicePort: ports[i] ?? 0 }));
  return container === undefined ? spec : { ...spec, container: { ...container, portMappings } };
}
