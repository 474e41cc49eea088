/** What the shell asks of a running task, over HTTP or TCP: its health checks, and until it is ready the readiness check. */
import type { AppSpec, HealthCheck, ReadinessCheck } from '../spec/app-spec.js';
import type { AppBook } from './app-book.js';
import type { Context } from './context.js';
import type { Instance } from './model.js';
import type { ProbeTarget } from './protocol.js';

type Check = ProbeTarget['checks'][number];

const OURS: ReadonlySet<HealthCheck['protocol']> = new Set<HealthCheck['protocol']>(['HTTP', 'HTTPS', 'TCP']);

/** The others are made by the agent, and told with its updates. */
export function isOurs({ protocol }: HealthCheck): boolean {
  return OURS.has(protocol);
}

export function beginProbes(context: Context, book: AppBook, instance: Instance): void {
  const checks = checksOf(book, instance);
  if (checks.length === 0) {
    endProbes(context, instance);
    return;
  }
  context.books.probed.begin(instance.id);
  context.outbox.push({
    type: 'now',
    kind: 'probe',
    target: { instanceId: instance.id, incarnation: instance.incarnation, agentId: instance.place?.agentId, checks },
  });
}

export function endProbes({ books, outbox }: Context, { id, incarnation }: Instance): void {
  if (!books.probed.end(id)) return;
  outbox.push({ type: 'now', kind: 'probe', target: { instanceId: id, incarnation, checks: [] } });
}

function checksOf(book: AppBook, instance: Instance): readonly Check[] {
  const spec = book.appOf(instance.version)?.spec;
  if (spec === undefined) return [];
  const health = spec.healthChecks.flatMap((how, check): Check[] => {
    const address = isOurs(how) ? addressOf(spec, instance, how) : undefined;
    return address === undefined ? [] : [{ check, ...address, how }];
  });
  const [readiness] = spec.readinessChecks;
  if (readiness === undefined || instance.readiness?.isReady !== false) return health;
  const address = readinessAddress(spec, instance, readiness);
  return address === undefined ? health : [...health, { check: 'readiness', ...address, how: readiness }];
}

interface ProbeAddress {
  readonly host: string;
  readonly port: number;
}

function addressOf(spec: AppSpec, instance: Instance, how: HealthCheck): ProbeAddress | undefined {
  if (how.port !== undefined) return at(instance, how.port);
  return portAddress(spec, instance, how.portIndex ?? 0);
}

function readinessAddress(spec: AppSpec, instance: Instance, { portName }: ReadinessCheck): ProbeAddress | undefined {
  const ports = spec.container?.portMappings ?? spec.portDefinitions;
  const index = ports.findIndex(({ name }) => name === portName);
  return index === -1 ? undefined : portAddress(spec, instance, index);
}

/** On the agent; where the task has an address of its own and no port there, on that. */
function portAddress(spec: AppSpec, instance: Instance, index: number): ProbeAddress | undefined {
  const onAgent = instance.place?.ports[index];
  if (onAgent !== null && onAgent !== undefined) return at(instance, onAgent);
  const mapping = spec.container?.portMappings?.[index];
  const own = instance.task?.addresses[0]?.ipAddress;
  if (mapping === undefined || own === undefined || mapping.containerPort === 0) return undefined;
  return { host: own, port: mapping.containerPort };
}

function at({ place }: Instance, port: number): ProbeAddress | undefined {
  return place === undefined ? undefined : { host: place.host, port };
}
