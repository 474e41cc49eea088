/** Handles `--runtime`, which delegates the container to Docker or LXC, following the conventions of `docker run`. */

import { invalidFlagError } from '../../../../base/flags/bad-flag.js';
import { needsDockerEngine } from '../../../../wire/docker-parameters.js';
import type * as mesos from '../../../../wire/gen/mesos.js';
import type { ImageInput } from './image-request.js';
import { buildTaskPortMappings, type TaskNetwork } from './task-network.js';

/** External runtimes: Docker Engine, and LXC for system containers. */
export const RUNTIMES = ['docker', 'lxc'] as const;

export type Runtime = (typeof RUNTIMES)[number];

/** The unparsed flags that concern the runtime. */
export interface RuntimeInput extends Pick<ImageInput, 'imageSemantics'> {
  readonly runtime?: Runtime | undefined;
  /** Values of `--docker-param`, each KEY=VALUE. */
  readonly dockerParams?: readonly string[] | undefined;
  readonly image?: string | undefined;
  readonly imageSecret?: string | undefined;
  readonly networks?: readonly string[] | undefined;
  readonly user?: string | undefined;
}

export interface RuntimeRequest {
  readonly name: Runtime;
  readonly parameters: readonly mesos.Parameter[];
}

/** Returns undefined for the agent's built-in containerizer. Throws BAD_INPUT that names the flag. */
export function parseRuntime(input: RuntimeInput): RuntimeRequest | undefined {
  const { dockerParams = [], image, imageSecret, networks = [], runtime, user } = input;
  if (runtime === undefined) {
    if (dockerParams.length === 0) return undefined;
    const hasDockerSemantics = image !== undefined && input.imageSemantics !== 'mesos';
    if (hasDockerSemantics && !dockerParams.map(parseDockerParamFlag).some(needsDockerEngine)) return undefined;
    throw invalidFlagError('--docker-param', 'requires Docker Engine: add --runtime docker');
  }
  if (image === undefined) throw invalidFlagError('--runtime', `${runtime} requires --image`);
  if (imageSecret !== undefined)
    throw invalidFlagError(
      '--image-secret-file',
      `the ${runtime} runtime uses the agent's registry credentials: see the agent's --docker-config`,
    );
  if (runtime === 'docker' && networks.length > 1)
    throw invalidFlagError('--network', 'Docker Engine supports only one network');
  const given = dockerParams.map(parseDockerParamFlag);
  if (runtime === 'lxc') return { name: runtime, parameters: [{ key: 'runtime', value: runtime }, ...given] };
  return { name: runtime, parameters: user === undefined ? given : [{ key: 'user', value: user }, ...given] };
}

export function parseDockerParamFlag(text: string): mesos.Parameter {
  const [, key, value = ''] = /^(?:--)?([^=\s]+)=(.*)$/s.exec(text) ?? [];
  if (key === undefined)
    throw invalidFlagError('--docker-param', `${JSON.stringify(text)} is not KEY=VALUE, as in shm-size=1g`);
  return { key, value };
}

/**
 * Passes all words to the image's entry point, like `docker run`. A single word with whitespace is a shell command,
 * unless an entry point is given.
 */
export function commandForDocker(words: readonly string[], { parameters }: RuntimeRequest): mesos.CommandInfo {
  const [value, ...rest] = words;
  if (value === undefined) return { shell: false };
  const isLine = words.length === 1 && /\s/.test(value) && !parameters.some(({ key }) => key === 'entrypoint');
  return isLine ? { shell: true, value } : { shell: false, value, arguments: rest };
}

/** Builds the DockerInfo. `hostPorts` has the assigned host port for each published port. */
export function buildDockerInfo(
  { name, parameters }: RuntimeRequest,
  { cached, docker }: mesos.Image,
  network: TaskNetwork,
  hostPorts: readonly number[],
): mesos.ContainerInfo_DockerInfo {
  const common = {
    image: docker?.name ?? '',
    ...(parameters.length === 0 ? {} : { parameters: [...parameters] }),
    ...(cached === false ? { force_pull_image: true } : {}),
  };
  if (name === 'lxc') return common;
  const port_mappings = buildTaskPortMappings(network.ports, hostPorts);
  return {
    ...common,
    network: networkOf(network),
    ...(port_mappings.length === 0 ? {} : { port_mappings }),
  };
}

/** Maps the network names of `docker run` to Mesos network modes. */
function networkOf({ names: [name] }: TaskNetwork): mesos.ContainerInfo_DockerInfo_Network {
  if (name === undefined) return 'HOST';
  if (name === 'bridge') return 'BRIDGE';
  return name === 'none' ? 'NONE' : 'USER';
}
