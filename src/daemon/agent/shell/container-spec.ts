/**
 * Builds the container spec of a task, or of an executor and its first task. See docs/reference/protocol.md#requests-and-limits.
 */

import { assertPresent } from '../../../base/assert.js';
import { MesoError } from '../../../base/error.js';
import { isRejection } from '../../../base/rejection.js';
import { isLoopback } from '../../../net/ip.js';
import type { ContainerSpec, ContainerVolume } from '../../../runtime/containerizer.js';
import { usesDockerDaemon } from '../../../runtime/containerizer-names.js';
import {
  buildDockerSemanticsSpec,
  parseDockerRunOptions,
  type RunOptions,
} from '../../../runtime/docker-semantics/run-options.js';
import type { StreamsSpec } from '../../../runtime/launcher/launch-plan.js';
import { agentScopeKey } from '../../../runtime/network/scope-store.js';
import type { ImageRuntimeConfig, ProvisionedImage } from '../../../runtime/provision/images.js';
import type { WindowSize } from '../../../runtime/streams/frames.js';
import { requestedNonHostNetworks } from '../../../runtime/validation/own-networks.js';
import { parseFileModes, parseFileOptions } from '../../../wire/file-modes.js';
import type * as mesos from '../../../wire/gen/mesos.js';
import { hasAttachedInput } from '../../../wire/launch-label.js';
import { namedNetworks } from '../../../wire/named-networks.js';
import { parseRateLimitLabels } from '../../../wire/rate-limits.js';
import {
  isOnAgentBridge,
  privatePortsOfTask,
  reachedScopesOf,
  roleOfTask,
  scopeIdsOf,
  scopeLabelOf,
  TASK_SERVICE_LABEL,
} from '../../../wire/scopes.js';
import { secretVariableNames } from '../../../wire/secret-references.js';
import { containerSize } from '../core/model/container-size.js';
import type { LaunchRequest } from '../core/protocol.js';
import { resolveDockerImageArgv, resolveMesosImageArgv } from '../images/image-program.js';

export interface ContainerSpecInputs {
  readonly environment: Readonly<Record<string, string>>;
  readonly sandboxDir: string;
  readonly volumes: readonly ContainerVolume[];
  /** The volumes of the parent executor's container. */
  readonly outerVolumes?: readonly ContainerVolume[] | undefined;
  readonly imageVolumes?: ContainerSpec['imageVolumes'];
  /** If false, every task runs as the agent's user. */
  readonly switchUser: boolean;
  /** Undefined if the container uses the host file system. */
  readonly image?: ProvisionedImage | undefined;
}

/** The core has validated `request`: it has a command, with a value unless the image can supply one. */
export function containerSpec(request: LaunchRequest, inputs: ContainerSpecInputs): ContainerSpec {
  const { executor, outerSize, task, within } = request;
  const { environment, image, sandboxDir, volumes } = inputs;
  const { command, container, labels } = executor ?? task;
  const fileModes = parseFileModes(labels);
  if (isRejection(fileModes)) throw new MesoError('LAUNCH_FAILED', fileModes.message);
  const fileOptions = parseFileOptions(labels);
  if (isRejection(fileOptions)) throw new MesoError('LAUNCH_FAILED', fileOptions.message);
  const rateLimits = parseRateLimitLabels(task.labels);
  if (isRejection(rateLimits)) throw new MesoError('LAUNCH_FAILED', rateLimits.message);
  const options = parseDockerRunOptions(request);
  return {
    containerId: request.containerId,
    within: within && {
      containerId: within.containerId,
      size: outerSize,
      networkInfos: within.networks,
      volumes: inputs.outerVolumes,
    },
    ...resolveMainProcessArgv(
      assertPresent(command, 'a launched task or executor must have a command'),
      container,
      image?.runtime,
      options,
    ),
    environment,
    secretVariables: secretVariableNames(command),
    sandboxDir,
    root: image?.root,
    workingDir: resolveTaskWorkingDir(request, image?.runtime),
    docker: options && buildDockerSemanticsSpec(task, options, image?.runtime.declarations),
    volumes,
    imageVolumes: inputs.imageVolumes,
    user: inputs.switchUser ? resolveProcessUser(request) : undefined,
    ...containerSize(executor, [task]),
    rateLimits,
    hostname: (image && options?.hostname) ?? hostnameOf(container, within),
    role: roleOfTask(task),
    team: request.team,
    names: namesOf(request),
    scopes: scopesOf(request),
    containerInfo: container,
    fileModes,
    fileOptions,
    streams: buildAttachStreamsSpec(executor ?? task),
  };
}

/** Returns the container's hostname, or that of the group whose network it shares, if either has one. */
function hostnameOf(container: mesos.ContainerInfo | undefined, within: LaunchRequest['within']): string | undefined {
  const isShared = namedNetworks(container).length === 0 && (within?.networks.length ?? 0) > 0;
  return container?.hostname ?? (isShared ? within?.hostname : undefined);
}

/** Throws LAUNCH_FAILED if an executor with its own network could not reach an agent that listens on loopback. */
export function requireReachableAgent({ executor }: Pick<LaunchRequest, 'executor'>, agentIp: string): void {
  if (!isLoopback(agentIp) || requestedNonHostNetworks(executor?.container).length === 0) return;
  const reason = `this agent listens only on ${agentIp}, which is unreachable for an executor in its own network namespace`;
  throw new MesoError('LAUNCH_FAILED', `${reason}: start the agent with a non-loopback --ip`);
}

function scopesOf({ executor, framework, task, within }: LaunchRequest): ContainerSpec['scopes'] {
  const isOnBridge =
    isOnAgentBridge((executor ?? task).container) || within?.networks.some(({ name }) => name === 'bridge');
  if (!isOnBridge) return undefined;
  const keys = scopeIdsOf(task).map((id) => agentScopeKey(framework.id?.value ?? '', id));
  const serviceName = task.labels?.labels?.findLast(({ key }) => key === TASK_SERVICE_LABEL)?.value;
  const hostPorts = privatePortsOfTask(task);
  const privatePorts = hostPorts.length === 0 ? undefined : { taskId: task.task_id.value, hostPorts };
  const reached = reachedScopesOf(task);
  return {
    keys,
    privatePorts,
    hasNamedScope: scopeLabelOf(task) !== undefined,
    serviceName,
    ...(reached.length > 0 && { reached }),
  };
}

function namesOf({ executor, task }: LaunchRequest): readonly string[] {
  const [name, id] = executor === undefined ? [task.name, task.task_id] : [executor.name, executor.executor_id];
  return name === undefined ? [id.value] : [name, id.value];
}

/**
 * Returns the first user that is set: the command's, the team's or the framework's. The team's precedes the framework's
 * because the agent's FrameworkInfo can be stale: a framework missing from the registry can resubscribe as another
 * user.
 */
export function commandOrFrameworkUser({
  executor,
  framework,
  task,
  team,
}: Pick<LaunchRequest, 'executor' | 'framework' | 'task' | 'team'>): string | undefined {
  return [(executor ?? task).command?.user, team?.policy.host_user, framework.user].find(
    (user) => user !== undefined && user !== '',
  );
}

/** Returns the user that the process runs as. Undefined if none is set or Docker Engine chooses it. */
export function resolveProcessUser(request: Parameters<typeof commandOrFrameworkUser>[0]): string | undefined {
  return usesDockerDaemon((request.executor ?? request.task).container) ? undefined : commandOrFrameworkUser(request);
}

/** Returns the stream settings, or undefined if the task is not attachable. */
export function buildAttachStreamsSpec({
  container,
  labels,
}: Pick<mesos.TaskInfo, 'container' | 'labels'>): StreamsSpec | undefined {
  const terminal = findTtyWindowSize(container);
  return terminal === undefined && !hasAttachedInput(labels) ? undefined : { isDetachable: true, terminal };
}

export function findTtyWindowSize(container: mesos.ContainerInfo | undefined): WindowSize | undefined {
  const info = container?.tty_info;
  return info && { rows: info.window_size?.rows ?? 0, columns: info.window_size?.columns ?? 0 };
}

/** Returns the root file system and working directory that an image provides. */
export function imageRootAndWorkingDir(
  image: ProvisionedImage | undefined,
): Pick<ContainerSpec, 'root' | 'workingDir'> {
  return image === undefined ? {} : { root: image.root, workingDir: image.runtime.workingDir };
}

/**
 * Returns the working directory of the task and its exec processes. Undefined means the sandbox, or Docker Engine's
 * default.
 */
export function resolveTaskWorkingDir(
  request: Pick<LaunchRequest, 'executor' | 'task'>,
  image: ImageRuntimeConfig | undefined,
): string | undefined {
  const options = image && parseDockerRunOptions(request);
  return options === undefined ? image?.workingDir : (options.workingDir ?? image?.workingDir ?? '/');
}

/** Returns the executable and arguments of the container's main process. Throws like `commandInfoToArgv`. */
export function resolveMainProcessArgv(
  command: mesos.CommandInfo,
  container: mesos.ContainerInfo | undefined,
  image: ImageRuntimeConfig | undefined,
  options?: RunOptions,
): Pick<ContainerSpec, 'argv' | 'program'> {
  const { arguments: given = [], shell, value } = command;
  if (options !== undefined && image !== undefined) {
    if (shell === false && !value) return resolveDockerImageArgv(given, image, options.entrypoint);
    // As in Docker Engine, the entrypoint parameter replaces the shell.
    if (shell !== false && options.entrypoint?.length) return { argv: [...options.entrypoint, '-c', value ?? ''] };
  }
  if (!usesDockerDaemon(container)) return commandInfoToArgv(command, image);
  if (shell !== false)
    return { program: '/bin/sh', argv: ['-c', assertPresent(value, 'a validated command must have a value')] };
  return { argv: [...(value ? [value] : []), ...given] };
}

/**
 * Converts a CommandInfo to an executable and argv. Without a shell, `value` is the executable and `arguments` includes
 * argv[0]. Only a container with an image may omit `value`. Throws LAUNCH_FAILED.
 */
export function commandInfoToArgv(
  command: mesos.CommandInfo,
  image?: ImageRuntimeConfig,
): Pick<ContainerSpec, 'argv' | 'program'> {
  const given = command.arguments ?? [];
  if (image !== undefined && command.shell === false && !command.value) return resolveMesosImageArgv(given, image);
  const value = assertPresent(command.value, 'a validated command must have a value');
  if (command.shell !== false) return { argv: ['/bin/sh', '-c', value] };
  return given.length === 0 ? { argv: [value] } : { argv: given, program: value };
}
