/** From a task, or an executor and its first task, to what the containerizer is asked for. Pure. See docs/protocol.md#requests-and-limits. */
import { present } from '../../../base/assert.js';
import { MesoError } from '../../../base/error.js';
import { isLoopback } from '../../../net/ip.js';
import type { ContainerSpec, ContainerVolume, StreamsSpec } from '../../../runtime/containerizer.js';
import { bringsOwnImage } from '../../../runtime/containerizer-names.js';
import { dockerSpecOf, type RunOptions, runOptionsOf } from '../../../runtime/docker-semantics/run-options.js';
import { ownNetworks } from '../../../runtime/own-networks.js';
import type { ImageRuntime, ProvidedImage } from '../../../runtime/provision/images.js';
import type { WindowSize } from '../../../runtime/streams/frames.js';
import type * as mesos from '../../../wire/gen/mesos.js';
import { takesInput } from '../../../wire/launch-label.js';
import { namedNetworks } from '../../../wire/named-networks.js';
import { containerSize } from '../core/model/container-size.js';
import type { LaunchRequest } from '../core/protocol.js';
import { dockerProgramOfImage, programOfImage } from '../images/image-program.js';

export interface ContainerSurroundings {
  readonly environment: Readonly<Record<string, string>>;
  readonly sandboxDir: string;
  readonly volumes: readonly ContainerVolume[];
  /** Of the executor whose container it lives in. */
  readonly outerVolumes?: readonly ContainerVolume[] | undefined;
  readonly imageVolumes?: ContainerSpec['imageVolumes'];
  /** False: every task runs as the agent does. */
  readonly switchUser: boolean;
  /** undefined: the container sees the file system of the machine. */
  readonly image?: ProvidedImage | undefined;
}

/** `request` is of what the core took: there is a command, with a value unless the image may have one. */
export function containerSpec(request: LaunchRequest, surroundings: ContainerSurroundings): ContainerSpec {
  const { executor, outerSize, task, within } = request;
  const { environment, image, sandboxDir, volumes } = surroundings;
  const { command, container } = executor ?? task;
  const options = runOptionsOf(request);
  return {
    containerId: request.containerId,
    within: within && {
      containerId: within.containerId,
      size: outerSize,
      networkInfos: within.networks,
      volumes: surroundings.outerVolumes,
    },
    ...launchedProgram(present(command, 'whatever is launched has a command'), container, image?.runtime, options),
    environment,
    sandboxDir,
    root: image?.root,
    workingDir: workingDirOf(request, image?.runtime),
    docker: options && dockerSpecOf(task, options, image?.runtime.declarations),
    volumes,
    imageVolumes: surroundings.imageVolumes,
    user: surroundings.switchUser ? seenUserOf(request) : undefined,
    ...containerSize(executor, [task]),
    hostname: (image && options?.hostname) ?? hostnameOf(container, within),
    names: namesOf(request),
    containerInfo: container,
    streams: streamsOf(executor ?? task),
  };
}

/** undefined: neither it nor the group whose network it shares names one. */
function hostnameOf(container: mesos.ContainerInfo | undefined, within: LaunchRequest['within']): string | undefined {
  const isShared = namedNetworks(container).length === 0 && (within?.networks.length ?? 0) > 0;
  return container?.hostname ?? (isShared ? within?.hostname : undefined);
}

/** An executor asks its agent for tasks, and in a network of its own nobody answers on the agent's loopback address. Throws LAUNCH_FAILED. */
export function refuseUnreachable({ executor }: Pick<LaunchRequest, 'executor'>, agentIp: string): void {
  if (!isLoopback(agentIp) || ownNetworks(executor?.container).length === 0) return;
  const reason = `this agent listens on ${agentIp} alone, which an executor in a network of its own does not reach`;
  throw new MesoError('LAUNCH_FAILED', `${reason}: start the agent with another --ip`);
}

function namesOf({ executor, task }: LaunchRequest): readonly string[] {
  const [name, id] = executor === undefined ? [task.name, task.task_id] : [executor.name, executor.executor_id];
  return name === undefined ? [id.value] : [name, id.value];
}

/** The command's own user, else the framework's; undefined: neither names one. */
export function userOf({
  executor,
  framework,
  task,
}: Pick<LaunchRequest, 'executor' | 'framework' | 'task'>): string | undefined {
  return [(executor ?? task).command?.user, framework.user].find((user) => user !== undefined && user !== '');
}

/** As whom its program runs; undefined: that is said elsewhere. */
export function seenUserOf(request: Parameters<typeof userOf>[0]): string | undefined {
  return bringsOwnImage((request.executor ?? request.task).container) ? undefined : userOf(request);
}

/** undefined: nobody can attach to the task. */
export function streamsOf({
  container,
  labels,
}: Pick<mesos.TaskInfo, 'container' | 'labels'>): StreamsSpec | undefined {
  const terminal = terminalOf(container);
  return terminal === undefined && !takesInput(labels) ? undefined : { lasting: true, terminal };
}

export function terminalOf(container: mesos.ContainerInfo | undefined): WindowSize | undefined {
  const info = container?.tty_info;
  return info && { rows: info.window_size?.rows ?? 0, columns: info.window_size?.columns ?? 0 };
}

/** What a container has of its image. */
export function rootOf(image: ProvidedImage | undefined): Pick<ContainerSpec, 'root' | 'workingDir'> {
  return image === undefined ? {} : { root: image.root, workingDir: image.runtime.workingDir };
}

/** Returns where the task and its exec processes start. Undefined means the sandbox, or what a Docker Engine chooses. */
export function workingDirOf(
  request: Pick<LaunchRequest, 'executor' | 'task'>,
  image: ImageRuntime | undefined,
): string | undefined {
  const options = image && runOptionsOf(request);
  return options === undefined ? image?.workingDir : (options.workingDir ?? image?.workingDir ?? '/');
}

/** What a container begins with. Throws as `programOf` does. */
export function launchedProgram(
  command: mesos.CommandInfo,
  container: mesos.ContainerInfo | undefined,
  image: ImageRuntime | undefined,
  options?: RunOptions,
): Pick<ContainerSpec, 'argv' | 'program'> {
  const { arguments: given = [], shell, value } = command;
  if (options !== undefined && image !== undefined) {
    if (shell === false && !value) return dockerProgramOfImage(given, image, options.entrypoint);
    // As with a Docker Engine, the parameter replaces the shell.
    if (shell !== false && options.entrypoint?.length) return { argv: [...options.entrypoint, '-c', value ?? ''] };
  }
  if (!bringsOwnImage(container)) return programOf(command, image);
  if (shell !== false)
    return { program: '/bin/sh', argv: ['-c', present(value, 'commands without value are refused')] };
  return { argv: [...(value ? [value] : []), ...given] };
}

/**
 * `value` is the file to run; `arguments` is all that it is given, the name it runs under (argv[0]) included. Only a container with an image
 * can do without a value. Throws LAUNCH_FAILED.
 */
export function programOf(command: mesos.CommandInfo, image?: ImageRuntime): Pick<ContainerSpec, 'argv' | 'program'> {
  const given = command.arguments ?? [];
  if (image !== undefined && command.shell === false && !command.value) return programOfImage(given, image);
  const value = present(command.value, 'commands without value are refused');
  if (command.shell !== false) return { argv: ['/bin/sh', '-c', value] };
  return given.length === 0 ? { argv: [value] } : { argv: given, program: value };
}
