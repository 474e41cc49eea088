/**
 * Builds a task's environment with Marathon's variable names: identity, ports, and the app's own variables, which take
 * precedence. The part shared by all tasks of a version is cached.
 */
import type * as mesos from '../../../wire/gen/mesos.js';
import type { TaskTemplate } from '../../spec/app-spec.js';
import { PORT_VARIABLES_LABEL } from '../../spec/app-traits.js';
import { buildSecretReference } from '../../spec/secrets/secret-volumes.js';
import type { PlacementDemand } from '../placement.js';
import type { TaskPort } from './task-ports.js';

export interface TaskEnvironmentInput extends Pick<PlacementDemand, 'secretVersions'> {
  readonly spec: TaskTemplate;
  readonly version: string;
  readonly taskId: string;
  readonly host: string;
  readonly ports: readonly TaskPort[];
  /** True if the app's group enforces its role. */
  readonly enforcesRole?: boolean | undefined;
  /** Variables of a job run. They replace Marathon's variables of the same name. */
  readonly extraEnv?: Readonly<Record<string, string>> | undefined;
}

const MAX_LABEL_CHARS = 512;
const LABEL_PREFIX = 'MARATHON_APP_LABEL_';

interface Common extends Pick<PlacementDemand, 'secretVersions'> {
  readonly version: string;
  readonly enforcesRole: boolean;
  readonly variables: readonly mesos.Environment_Variable[];
}

const commons = new WeakMap<TaskTemplate, Common>();

export function buildTaskEnvironment(task: TaskEnvironmentInput): mesos.Environment {
  const { extraEnv, host, ports, spec, taskId } = task;
  const variables = commonOf(task).filter(
    ({ name }) => extraEnv?.[name] === undefined || Object.hasOwn(spec.env, name),
  );
  const add = (name: string, value: string) => {
    if (!Object.hasOwn(spec.env, name)) variables.push(variable(name, value));
  };
  add('MESOS_TASK_ID', taskId);
  // Many images listen on $HOST and $PORT, so an app can keep the image's own values.
  if (spec.labels[PORT_VARIABLES_LABEL] !== 'none') {
    add('HOST', host);
    for (const [name, value] of portVariables(spec, ports)) add(name, value);
  }
  for (const name in extraEnv) add(name, extraEnv[name] ?? '');
  return { variables };
}

function commonOf({
  enforcesRole = false,
  secretVersions,
  spec,
  version,
}: TaskEnvironmentInput): readonly mesos.Environment_Variable[] {
  const known = commons.get(spec);
  if (known?.version === version && known.enforcesRole === enforcesRole && known.secretVersions === secretVersions)
    return known.variables;
  const about = Object.entries(aboutApp(spec, version, enforcesRole)).filter(
    ([name]) => !Object.hasOwn(spec.env, name),
  );
  const variables = [
    ...about.map(([name, value]) => variable(name, value)),
    ...buildEnvVariables(spec.env, { spec, secretVersions }),
  ];
  commons.set(spec, { version, enforcesRole, secretVersions, variables });
  return variables;
}

export function buildEnvVariables(
  env: TaskTemplate['env'],
  { secretVersions, spec }: Pick<PlacementDemand, 'secretVersions' | 'spec'>,
): mesos.Environment_Variable[] {
  return Object.entries(env).map(([name, value]) =>
    typeof value === 'string'
      ? variable(name, value)
      : { name, type: 'SECRET', secret: buildSecretReference(spec, value.secret, secretVersions) },
  );
}

function variable(name: string, value: string): mesos.Environment_Variable {
  return { name, type: 'VALUE', value };
}

function aboutApp(spec: TaskTemplate, version: string, enforcesRole: boolean): Record<string, string> {
  const { container, cpus, disk, gpus, id, mem } = spec;
  const image = container?.type === 'DOCKER' ? container.docker?.image : undefined;
  return {
    MARATHON_APP_ID: id,
    MARATHON_APP_VERSION: version,
    ...(image === undefined ? {} : { MARATHON_APP_DOCKER_IMAGE: image }),
    MARATHON_APP_RESOURCE_CPUS: formatAsDouble(cpus),
    MARATHON_APP_RESOURCE_MEM: formatAsDouble(mem),
    MARATHON_APP_RESOURCE_DISK: formatAsDouble(disk),
    MARATHON_APP_RESOURCE_GPUS: String(gpus),
    MARATHON_APP_ENFORCE_GROUP_ROLE: enforcesRole ? 'TRUE' : 'FALSE',
    ...labelsToEnvVariables(spec.labels),
  };
}

export function labelsToEnvVariables(all: TaskTemplate['labels']): Record<string, string> {
  const labels = Object.entries(all).filter(
    ([key, value]) => key.length < MAX_LABEL_CHARS - LABEL_PREFIX.length && value.length < MAX_LABEL_CHARS,
  );
  return {
    MARATHON_APP_LABELS: labels.map(([key]) => labelName(key)).join(' '),
    ...Object.fromEntries(labels.map(([key, value]) => [LABEL_PREFIX + labelName(key), value])),
  };
}

/** Formats a number as Marathon does, such as "128.0", which users' scripts expect. */
export function formatAsDouble(value: number): string {
  return Number.isInteger(value) ? value.toFixed(1) : String(value);
}

function labelName(key: string): string {
  return key.replaceAll(/[^A-Za-z0-9_]+/g, '_').toUpperCase();
}

/**
 * Builds the port environment variables. As in Marathon, each holds the host port if there is one. With
 * `PORT_VARIABLES_LABEL` it holds the listening port instead, except in `PORT_<number>`. Each name is set once, even if
 * two ports share a number.
 */
function portVariables(spec: TaskTemplate, ports: readonly TaskPort[]): ReadonlyMap<string, string> {
  const variables = new Map<string, string>();
  if (ports.length === 0) return variables;
  const numbers = ports.map(portValueOf);
  for (const [i, { declared, hostPort, wanted }] of ports.entries()) {
    const number = numbers[i] ?? '';
    variables.set(`PORT${i}`, number);
    variables.set(`PORT_${wanted || number}`, String(hostPort ?? number));
    if (declared.name !== undefined) variables.set(`PORT_${declared.name.toUpperCase()}`, number);
  }
  const listed = spec.listsHostPortsOnly === true ? assignedPorts(ports).map(portValueOf) : numbers;
  if (listed[0] !== undefined) variables.set('PORT', listed[0]);
  variables.set('PORTS', listed.join(','));
  return variables;
}

/** Returns the ports of `$PORTS` in Marathon's order: host ports, then container ports that were picked at launch. */
function assignedPorts(ports: readonly TaskPort[]): readonly TaskPort[] {
  const comesFirst = (port: TaskPort) => port.hostPort !== undefined || showsContainerPort(port);
  return [...ports.filter(comesFirst), ...ports.filter((port) => !comesFirst(port) && port.wanted === 0)];
}

function portValueOf(port: TaskPort): string {
  return String(showsContainerPort(port) ? port.ownPort : (port.hostPort ?? port.ownPort));
}

function showsContainerPort({ declared }: TaskPort): boolean {
  return declared.labels?.[PORT_VARIABLES_LABEL] === 'container';
}
