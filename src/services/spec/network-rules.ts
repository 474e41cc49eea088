/** Validates an app's networks, ports and checks. Pure. */
import type { AppNetwork, AppSpec, HealthCheck, PortMapping } from './app-spec.js';
import type { FieldError } from './spec-errors.js';

export function* validateNetworks({
  networks,
  container,
}: Pick<AppSpec, 'networks' | 'container'>): Iterable<FieldError> {
  const at = ['networks'];
  const modes = networks.map(({ mode }) => mode);
  const names = networks.flatMap(({ name }) => name ?? []);
  if (new Set(modes).size > 1 || (modes.length > 1 && modes[0] !== 'container'))
    yield { at, why: 'an app has the network of the host, one bridge, or one or more named networks' };
  for (const [i, { mode, name, labels }] of networks.entries()) {
    if (mode === 'container' && name === undefined) yield { at: [...at, i], why: 'it needs the name of the network' };
    if (mode !== 'container' && name !== undefined) yield { at: [...at, i], why: `mode ${mode} takes no name` };
    if (mode === 'host' && Object.keys(labels ?? {}).length > 0)
      yield { at: [...at, i], why: 'mode host takes no labels' };
  }
  if (new Set(names).size < names.length) yield { at, why: 'a network is named twice' };
  if (container?.type === 'DOCKER' && modes.filter((mode) => mode === 'container').length > 1)
    yield { at, why: 'a container of type DOCKER has one network' };
}

export function* validatePorts({ portDefinitions, container, networks }: AppSpec): Iterable<FieldError> {
  yield* sameNames(portDefinitions, ['portDefinitions']);
  const ports = portDefinitions.map(({ port }) => port).filter((port) => port !== 0);
  if (new Set(ports).size < ports.length) yield { at: ['portDefinitions'], why: 'a port is there twice' };
  const mappings = container?.portMappings ?? [];
  const at = ['container', 'portMappings'];
  yield* sameNames(mappings, at);
  for (const [i, mapping] of mappings.entries()) yield* validateMapping(mapping, networks, [...at, i]);
}

function* sameNames(
  ports: readonly { readonly name?: string | undefined }[],
  at: FieldError['at'],
): Iterable<FieldError> {
  const names = ports.flatMap(({ name }) => name ?? []);
  if (new Set(names).size < names.length) yield { at, why: 'two ports have the same name' };
}

function* validateMapping(
  { hostPort, networkNames = [] }: PortMapping,
  networks: readonly AppNetwork[],
  at: FieldError['at'],
): Iterable<FieldError> {
  const names = networks.flatMap(({ name }) => name ?? []);
  const unknown = networkNames.find((name) => !names.includes(name));
  if (unknown !== undefined) yield { at: [...at, 'networkNames'], why: `the app has no network "${unknown}"` };
  if (names.length > 1 && hostPort !== undefined && networkNames.length !== 1)
    yield { at, why: 'with several networks a port of the agent needs "networkNames" with the one it leads to' };
}

/** Returns the number of ports that a check's `portIndex` can refer to. */
function portCount({ container, portDefinitions }: AppSpec): number {
  return container?.portMappings?.length ?? portDefinitions.length;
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
  if (command !== undefined)
    yield { at: [...at, 'command'], why: `it is for protocol COMMAND, and this is ${protocol}` };
  const count = portCount(app);
  if (port === undefined && (portIndex === undefined || portIndex >= count))
    yield { at: [...at, 'portIndex'], why: `the app has ${count} ports, which begin with 0` };
  if (ipProtocol === 'IPv6' && !(app.container?.type === 'DOCKER' && protocol.startsWith('MESOS_')))
    yield { at: [...at, 'ipProtocol'], why: 'IPv6 is for MESOS_* checks of containers of type DOCKER' };
}

export function* validateReadinessChecks({
  readinessChecks,
  portDefinitions,
  container,
}: AppSpec): Iterable<FieldError> {
  if (readinessChecks.length > 1) yield { at: ['readinessChecks'], why: 'there may be one' };
  const names = (container?.portMappings ?? portDefinitions).map(({ name }) => name);
  for (const [i, { intervalSeconds, portName, timeoutSeconds }] of readinessChecks.entries()) {
    const at = ['readinessChecks', i];
    if (!names.includes(portName)) yield { at: [...at, 'portName'], why: `no port of the app is called "${portName}"` };
    if (timeoutSeconds >= intervalSeconds)
      yield { at: [...at, 'timeoutSeconds'], why: 'it must be less than "intervalSeconds"' };
  }
}

export function* validateTaskCheck({ check, container }: AppSpec): Iterable<FieldError> {
  if (check === undefined) return;
  if (container?.type === 'DOCKER') yield { at: ['check'], why: 'containers of type DOCKER take "healthChecks" only' };
  const kinds = [check.http, check.tcp, check.exec].filter((kind) => kind !== undefined);
  if (kinds.length !== 1) yield { at: ['check'], why: 'it needs one of "http", "tcp" and "exec"' };
}
