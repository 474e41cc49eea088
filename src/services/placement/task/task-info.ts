/** Builds an instance's TaskInfo, including the discovery information for load balancers and DNS. */

import type { Random } from '../../../base/random.js';
import { buildAwaitedPortsLabels } from '../../../wire/awaited-ports.js';
import type * as mesos from '../../../wire/gen/mesos.js';
import { rateLimitLabels } from '../../../wire/rate-limits.js';
import {
  TASK_PRIVATE_PORTS_LABEL,
  TASK_REACHES_LABEL,
  TASK_SCOPE_LABEL,
  TASK_SERVICE_LABEL,
} from '../../../wire/scopes.js';
import type { InstancePlacement } from '../../records/instances.js';
import { taskNameOf } from '../../spec/app-id.js';
import type { TaskTemplate } from '../../spec/app-spec.js';
import { effectiveKillGraceSeconds, isOnHostNetwork, isPrivatePort } from '../../spec/app-traits.js';
import { withMemberIndex } from '../../spec/index-placeholder.js';
import { serviceNameOf } from '../../spec/network/scope.js';
import type { SecretVersions } from '../../spec/secrets/secret-references.js';
import {
  buildFileModeLabels,
  buildFileVolumes,
  buildSecretReference,
  secretVolume,
} from '../../spec/secrets/secret-volumes.js';
import type { PlacementDemand, WaitingTask } from '../placement.js';
import type { AgentSupport } from '../scheduler-agent.js';
import { findDynamicCheckedPorts } from './check-targets.js';
import { withClaimLabels } from './claim-labels.js';
import { buildMesosCheckInfo, buildMesosHealthCheck } from './task-checks.js';
import { buildContainerInfo, toMesosLabels } from './task-container.js';
import { buildTaskEnvironment } from './task-environment.js';
import { buildImageLaunchSettings, withPinnedImage } from './task-image.js';
import { resolveTaskPorts, type TaskPort } from './task-ports.js';

export interface TaskBuildInput extends Pick<AgentSupport, 'features'> {
  readonly demand: Pick<
    PlacementDemand,
    'spec' | 'configId' | 'enforcesRole' | 'imageDigests' | 'secretVersions' | 'traits'
  >;
  readonly waiting: Pick<WaitingTask, 'taskId' | 'extraEnv' | 'extraLabels' | 'memberIndex'>;
  readonly place: Pick<InstancePlacement, 'agentId' | 'hasDelegatedCheck' | 'host' | 'ports'>;
  readonly resources: mesos.Resource[];
  readonly random: Random;
}

const NS_PER_S = 1e9;
/** Marathon's name for the built-in command executor. */
const COMMAND_EXECUTOR = '//cmd';

export function buildTaskInfo(order: TaskBuildInput): mesos.TaskInfo {
  const { demand, place, random, resources, waiting } = order;
  const { enforcesRole, secretVersions, traits, configId } = demand;
  const { extraEnv, memberIndex, taskId } = waiting;
  const spec = memberIndex === undefined ? demand.spec : withMemberIndex(demand.spec, memberIndex);
  const ports = resolveTaskPorts(spec, place.ports, random);
  const environment = buildTaskEnvironment({
    spec,
    version: configId,
    taskId,
    host: place.host,
    ports,
    enforcesRole,
    extraEnv,
    secretVersions,
  });
  const isJob = extraEnv !== undefined;
  const image = buildImageLaunchSettings(spec, order, taskId, isJob);
  const pinned = withPinnedImage(spec, demand.imageDigests);
  const container = withSecretsAndFiles(
    buildContainerInfo(pinned, { taskId, ports, hasEngine: image.usesEngine, secretVersions }),
    pinned,
    secretVersions,
  );
  const command = commandOf(spec, environment, image.hostUser);
  const healthCheck = buildMesosHealthCheck(spec, ports, place.hasDelegatedCheck);
  const check = buildMesosCheckInfo(spec, ports);
  const name = taskNameOf(spec.id);
  const info: mesos.TaskInfo = {
    name,
    task_id: { value: taskId },
    agent_id: { value: place.agentId },
    resources,
    discovery: discoveryOf(spec, name, ports),
  };
  if (usesCommandExecutor(spec)) {
    info.command = command;
    if (container !== undefined) info.container = container;
  } else info.executor = executorOf(spec, taskId, command, container);
  const labels = [
    ...rateLimitLabels(spec.rateLimits, spec.labels),
    ...withClaimLabels(toMesosLabels(spec.labels).labels ?? [], traits),
    ...image.labels,
    ...buildFileModeLabels(spec.files),
    ...(spec.scope === undefined ? [] : [{ key: TASK_SCOPE_LABEL, value: spec.scope }]),
    ...(spec.scope === undefined || isJob ? [] : [{ key: TASK_SERVICE_LABEL, value: serviceNameOf(spec) }]),
    ...(spec.reaches === undefined ? [] : [{ key: TASK_REACHES_LABEL, value: spec.reaches.join() }]),
    ...privatePortLabels(ports),
    ...buildAwaitedPortsLabels(findDynamicCheckedPorts(spec, place.ports)),
    ...(waiting.extraLabels ?? []),
  ];
  if (labels.length > 0) info.labels = { labels };
  if (healthCheck !== undefined) info.health_check = healthCheck;
  if (check !== undefined) info.check = check;
  const graceSeconds = effectiveKillGraceSeconds(spec);
  if (graceSeconds !== undefined)
    info.kill_policy = { grace_period: { nanoseconds: Math.round(graceSeconds * NS_PER_S) } };
  if (traits?.maxRuntime?.isEnforced === true)
    info.max_completion_time = { nanoseconds: traits.maxRuntime.seconds * NS_PER_S };
  if (spec.resourceLimits !== undefined) info.limits = limitsOf(spec.resourceLimits);
  return info;
}

function privatePortLabels(ports: readonly TaskPort[]): readonly mesos.Label[] {
  const hostPorts = ports.filter(({ declared }) => isPrivatePort(declared)).map(({ hostPort }) => hostPort);
  return hostPorts.length === 0 ? [] : [{ key: TASK_PRIVATE_PORTS_LABEL, value: hostPorts.join() }];
}

function commandOf(spec: TaskTemplate, environment: mesos.Environment, user: string | undefined): mesos.CommandInfo {
  const { args, cmd, container, fetch } = spec;
  const command: mesos.CommandInfo = { environment, shell: args === undefined && cmd !== undefined };
  if (args !== undefined) {
    command.arguments = [...args];
    // With an image, the arguments go to its entrypoint. Without one, the first argument is the program.
    if (container?.docker === undefined && args[0] !== undefined) command.value = args[0];
  } else if (cmd !== undefined) command.value = cmd;
  if (user !== undefined) command.user = user;
  if (fetch.length > 0)
    command.uris = fetch.map(({ cache, destPath, executable, extract, uri }) => {
      const file: mesos.CommandInfo_URI = { value: uri, extract, executable, cache };
      return destPath === undefined ? file : { ...file, output_file: destPath };
    });
  return command;
}

/** Returns the id of the executor of an app's task, which names its sandbox. */
export function executorIdOf(spec: Pick<TaskTemplate, 'executor'>, taskId: string): string {
  return usesCommandExecutor(spec) ? taskId : `marathon-${taskId}`;
}

function usesCommandExecutor({ executor }: Pick<TaskTemplate, 'executor'>): boolean {
  return executor === '' || executor === COMMAND_EXECUTOR;
}

/** Builds the ExecutorInfo of a custom executor, a program among the task's files. */
function executorOf(
  { args = [], cmd = args.join(' '), executor, files, rateLimits }: TaskTemplate,
  taskId: string,
  command: mesos.CommandInfo,
  container: mesos.ContainerInfo | undefined,
): mesos.ExecutorInfo {
  const path = `'${executor.replaceAll("'", `'\\''`)}'`;
  const { arguments: _, ...others } = command;
  const labels = [...rateLimitLabels(rateLimits, {}), ...buildFileModeLabels(files)];
  return {
    executor_id: { value: executorIdOf({ executor }, taskId) },
    command: { ...others, shell: true, value: `chmod ug+rx ${path} && exec ${path} ${cmd}` },
    ...(container === undefined ? {} : { container }),
    ...(labels.length === 0 ? {} : { labels: { labels } }),
  };
}

function discoveryOf(spec: TaskTemplate, name: string, ports: readonly TaskPort[]): mesos.DiscoveryInfo {
  const found = ports.flatMap((port) => {
    const { name: portName } = port.declared;
    const scopes = scopesOf(spec, port);
    return scopes.flatMap((scope) =>
      port.protocols.map((protocol): mesos.Port => {
        const labels = toMesosLabels({ ...port.declared.labels, ...scope });
        return {
          number: port.hostPort ?? port.ownPort,
          protocol,
          labels,
          ...(portName === undefined ? {} : { name: portName }),
        };
      }),
    );
  });
  return { visibility: 'FRAMEWORK', name, ports: { ports: found } };
}

/**
 * Returns a port's discovery labels: one set for a host port, or otherwise one per container network that exposes it.
 */
function scopesOf(spec: TaskTemplate, { declared, hostPort }: TaskPort): readonly Readonly<Record<string, string>>[] {
  if (isOnHostNetwork(spec)) return [{}];
  if (hostPort !== undefined) return [{ 'network-scope': 'host' }];
  const named = 'networkNames' in declared ? (declared.networkNames ?? []) : [];
  const names = named.length > 0 ? named : spec.networks.flatMap(({ name }) => name ?? []);
  return names.length === 0
    ? [{ 'network-scope': 'container' }]
    : names.map((name) => ({ 'network-scope': 'container', 'network-name': name }));
}

function limitsOf(limits: NonNullable<TaskTemplate['resourceLimits']>): Record<string, mesos.Value_Scalar> {
  const given = Object.entries(limits).flatMap(([name, limit]) =>
    limit === undefined ? [] : [[name, { value: limit === 'unlimited' ? Number.POSITIVE_INFINITY : limit }] as const],
  );
  return Object.fromEntries(given);
}

/**
 * Adds the secret volumes, the files and the pull secret to a task. A secret is only a reference, which the master
 * resolves. A configuration file is a secret volume with its value. Creates a container if the task needs one only for
 * its files.
 */
function withSecretsAndFiles(
  container: mesos.ContainerInfo | undefined,
  spec: TaskTemplate,
  versions: SecretVersions | undefined,
): mesos.ContainerInfo | undefined {
  const { docker, volumes = [] } = spec.container ?? {};
  const secrets = volumes.filter((volume) => 'secret' in volume);
  if (spec.files === undefined && secrets.length === 0 && docker?.pullConfig === undefined) return container;
  const result: mesos.ContainerInfo = {
    type: 'MESOS',
    ...container,
    // Files come last, because they may be inside other volumes.
    volumes: [
      ...(container?.volumes ?? []),
      ...secrets.map(({ containerPath, secret }) =>
        secretVolume(containerPath, buildSecretReference(spec, secret, versions)),
      ),
      ...buildFileVolumes(spec, versions),
    ],
  };
  if (docker?.pullConfig === undefined) return result;
  // DockerInfo has no field for credentials, so the agent reads them from here for both container types.
  const config = buildSecretReference(spec, docker.pullConfig.secret, versions);
  return {
    ...result,
    mesos: { image: { ...result.mesos?.image, type: 'DOCKER', docker: { name: docker.image, config } } },
  };
}
