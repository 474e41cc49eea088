/**
 * Service ports: a number in the whole cluster by which load balancers know a port of an app. Where the app names none it gets one from 10000
 * to 20000 that nobody has, and keeps it.
 */
import type { Random } from '../../base/random.js';
import { type Rejection, reject } from '../../base/rejection.js';
import type { AppSpec, PortDefinition, PortMapping } from '../spec/app-spec.js';
import { isOnHostNetwork } from '../spec/app-traits.js';
import { declaredPortsOf } from './host-ports.js';

const FIRST = 10_000;
const LAST = 20_000;

export type TakenPorts = Pick<ReadonlySet<number>, 'has'>;

/** Of an app, in the order of its ports; 0: it has none yet. */
export function servicePortsOf(spec: AppSpec): readonly number[] {
  return declaredPortsOf(spec).map(servicePortOf);
}

/** `previous`: the app as it was. `taken`: by other apps. */
export function giveServicePorts(
  spec: AppSpec,
  previous: AppSpec | undefined,
  taken: TakenPorts,
  random: Random,
): AppSpec | Rejection {
  // Its JSON has no place for them.
  if (spec.pod !== undefined) return spec;
  const declared = declaredPortsOf(spec);
  const missing = declared.filter((port) => servicePortOf(port) === 0).length;
  // With `requirePorts` a number would be asked of the agent as well, and hardly any offers these.
  if (missing === 0 || (spec.requirePorts && isOnHostNetwork(spec))) return spec;
  const own = new Set(servicePortsOf(spec));
  const isFree = (port: number) => !own.has(port) && !taken.has(port);
  const kept = previous === undefined ? [] : servicePortsOf(previous).filter((port) => port > 0 && isFree(port));
  const free = [...new Set(kept)].slice(0, missing);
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
      `${spec.id} needs ${missing} service ports, and ${free.length} from ${FIRST} to ${LAST} are free: name others, or delete apps`,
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
