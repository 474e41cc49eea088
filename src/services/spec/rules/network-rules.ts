/** Validates an app's networks, ports and checks. Pure. */
import type { AppSpec, HealthCheck, PortMapping } from '../app-spec.js';
import { declaredPortsOf } from '../app-traits.js';
import type { FieldError } from '../spec-errors.js';

export function* validateNetworks({
  networks,
  container,
}: Pick<AppSpec, 'networks' | 'container'>): Iterable<FieldError> {
  const at = ['networks'];
  const modes = networks.map(({ mode }) => mode);
  const names = networks.flatMap(({ name }) => name ?? []);
  if (new Set(modes).size > 1 || (modes.length > 1 && modes[0] !== 'container'))
    yield { at, why: 'must be the host network, one bridge network, or one or more named networks' };
  for (const [i, { mode, name, labels }] of networks.entries()) {
    if (mode === 'container' && name === undefined)
      yield { at: [...at, i], why: 'mode container needs a network name' };
    if (mode !== 'container' && name !== undefined)
      yield { at: [...at, i], why: `a network of mode ${mode} cannot have a name` };
    if (mode === 'host' && Object.keys(labels ?? {}).length > 0)
      yield { at: [...at, i], why: 'a network of mode host cannot have labels' };
  }
  if (new Set(names).size < names.length) yield { at, why: 'network names must be unique' };
  if (container?.type === 'DOCKER' && modes.filter((mode) => mode === 'container').length > 1)
    yield { at, why: 'a container of type DOCKER can join only one network' };
}

export function* validatePorts({ portDefinitions, container, networks }: AppSpec): Iterable<FieldError> {
  yield* sameNames(portDefinitions, ['portDefinitions']);
  const ports = portDefinitions.map(({ port }) => port).filter((port) => port !== 0);
  if (new Set(ports).size < ports.length) yield { at: ['portDefinitions'], why: 'ports must be unique' };
  const mappings = container?.portMappings ?? [];
  const at = ['container', 'portMappings'];
  yield* sameNames(mappings, at);
  const names = new Set(networks.flatMap(({ name }) => name ?? []));
  for (const [i, mapping] of mappings.entries()) yield* validateMapping(mapping, names, [...at, i]);
}

function* sameNames(
  ports: readonly { readonly name?: string | undefined }[],
  at: FieldError['at'],
): Iterable<FieldError> {
  const names = ports.flatMap(({ name }) => name ?? []);
  if (new Set(names).size < names.length) yield { at, why: 'port names must be unique' };
}

function* validateMapping(
  { hostPort, networkNames = [] }: PortMapping,
  names: ReadonlySet<string>,
  at: FieldError['at'],
): Iterable<FieldError> {
  const unknown = networkNames.find((name) => !names.has(name));
  if (unknown !== undefined) yield { at: [...at, 'networkNames'], why: `the app has no network "${unknown}"` };
  if (names.size > 1 && hostPort !== undefined && networkNames.length !== 1)
    yield { at, why: 'with several networks, a host port needs exactly one entry in "networkNames"' };
}

export function* validateHealthChecks(app: AppSpec): Iterable<FieldError> {
  const byAgent = app.healthChecks.filter(({ protocol }) => protocol.startsWith('MESOS_'));
  if (byAgent.length > 1) yield { at: ['healthChecks'], why: 'an app can have only one MESOS_* health check' };
  for (const [i, check] of app.healthChecks.entries()) yield* validateHealthCheck(check, app, ['healthChecks', i]);
}

function* validateHealthCheck(check: HealthCheck, app: AppSpec, at: FieldError['at']): Iterable<FieldError> {
  const { command, ipProtocol, port, portIndex, protocol } = check;
  if (protocol === 'COMMAND') {
    if (command === undefined) yield { at, why: 'protocol COMMAND needs "command"' };
    return;
  }
  if (command !== undefined) yield { at: [...at, 'command'], why: `applies only to protocol COMMAND, not ${protocol}` };
  const count = declaredPortsOf(app).length;
  if (port === undefined && (portIndex === undefined || portIndex >= count))
    yield { at: [...at, 'portIndex'], why: `port index out of range: the app has ${count} ports, numbered from 0` };
  if (ipProtocol === 'IPv6' && !(app.container?.type === 'DOCKER' && protocol.startsWith('MESOS_')))
    yield { at: [...at, 'ipProtocol'], why: 'IPv6 is supported only for MESOS_* checks of containers of type DOCKER' };
}

export function* validateReadinessChecks(app: AppSpec): Iterable<FieldError> {
  const { readinessChecks } = app;
  if (readinessChecks.length > 1) yield { at: ['readinessChecks'], why: 'an app can have only one readiness check' };
  const names = new Set(declaredPortsOf(app).map(({ name }) => name));
  for (const [i, { intervalSeconds, portName, timeoutSeconds }] of readinessChecks.entries()) {
    const at = ['readinessChecks', i];
    if (!names.has(portName)) yield { at: [...at, 'portName'], why: `the app has no port named "${portName}"` };
    if (timeoutSeconds >= intervalSeconds)
      yield { at: [...at, 'timeoutSeconds'], why: 'must be less than "intervalSeconds"' };
  }
}

export function* validateTaskCheck({ check, container }: AppSpec): Iterable<FieldError> {
  if (check === undefined) return;
  if (container?.type === 'DOCKER')
    yield { at: ['check'], why: 'not supported for containers of type DOCKER: use "healthChecks"' };
  const kinds = [check.http, check.tcp, check.exec].filter((kind) => kind !== undefined);
  if (kinds.length !== 1) yield { at: ['check'], why: 'a check needs exactly one of "http", "tcp" and "exec"' };
}
