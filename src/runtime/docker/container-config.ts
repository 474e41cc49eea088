/**
 * Translates a container spec into the body of Docker's /containers/create. `docker.parameters` are applied last, as on
 * the `docker run` command line of Mesos. Pure. See DESIGN.md.
 */

import { MesoError } from '../../base/error.js';
import { type Rejection, reject } from '../../base/rejection.js';
import type * as mesos from '../../wire/gen/mesos.js';
import { initialOomScore } from '../cgroups/oom-score.js';
import type { ContainerSpec } from '../containerizer.js';
import { filterValidHostNames } from '../network/host-names.js';
import { buildInitialResources } from './container-resources.js';
import { rlimitsToDockerUlimits } from './container-ulimits.js';
import { dockerVolumeFields } from './container-volumes.js';
import type { EngineContainerConfig } from './engine/engine.js';
import type { DockerApiFields } from './flags.js';
import { isUserNetwork, resolveNetworkMode, sharesNetwork } from './network-mode.js';
import { applyDockerParameters } from './parameters.js';
import { dockerPortFields } from './published-ports.js';

/** The container label that identifies the owning agent by its state directory. */
export const AGENT_LABEL = 'mesoctl.agent';
const TASK_LABEL = 'mesoctl.task';
const NAME_PREFIX = 'mesos-';

/**
 * Log rotation for Docker's json-file driver, whose log otherwise grows until the disk is full. The Docker daemon's
 * other log options still apply.
 */
const LOG_CONFIG = { Type: 'json-file', Config: { 'max-size': '64m', 'max-file': '2' } };

export interface ContainerConfigOptions {
  /** The value of `AGENT_LABEL`. */
  readonly runtimeDir: string;
  /** Whether the CPU request is also a hard limit. */
  readonly enableCfs: boolean;
  /** Maximum number of processes and threads in the container. */
  readonly pidsLimit: number;
  /** The Docker daemon's default log driver. */
  readonly logDriver?: string | undefined;
  /** The file of each secret volume. The files must exist until the container has started. */
  readonly secretFiles?: ReadonlyMap<mesos.Volume, string> | undefined;
}

/** Returns the Docker name of a container, in the format that Mesos uses. */
export function containerName(containerId: string): string {
  return `${NAME_PREFIX}${containerId}`;
}

/**
 * Extracts the container id from a Docker name, which may start with a slash. Returns undefined if the name is not that
 * of a task.
 */
export function parseContainerIdFromName(name: string): string | undefined {
  const own = name.replace(/^\//, '');
  return own.startsWith(NAME_PREFIX) ? own.slice(NAME_PREFIX.length) : undefined;
}

/**
 * Builds the create request. `spec.program` replaces the image's entrypoint and `spec.argv` holds only arguments;
 * without either, the image's default command runs. The user comes from the image. Throws LAUNCH_FAILED.
 */
export function buildContainerConfig(spec: ContainerSpec, options: ContainerConfigOptions): EngineContainerConfig {
  const { containerInfo, program, streams } = spec;
  if (containerInfo?.docker === undefined) throw new MesoError('LAUNCH_FAILED', 'container.docker is missing');
  const { docker } = containerInfo;
  const { parameters = [] } = docker;
  const { MESOS_TASK_ID: taskId } = spec.environment;
  const network = resolveNetworkMode(containerInfo);
  const { PortBindings, ExposedPorts } = dockerPortFields(containerInfo, network);
  const { Endpoint, Labels, ...config } = applyDockerParameters(
    {
      Image: docker.image,
      Entrypoint: program === undefined ? undefined : [program],
      Cmd: spec.argv.length === 0 ? undefined : spec.argv,
      Env: environmentOf(spec),
      Hostname: hostnameOf(spec, network),
      Tty: streams?.terminal !== undefined,
      OpenStdin: streams !== undefined,
      // Stdin closes when the attached client closes its input. A terminal uses the EOF key instead.
      StdinOnce: streams !== undefined && streams.terminal === undefined,
      // Lets `docker ps` show the task id.
      Labels: taskId === undefined ? {} : { [TASK_LABEL]: taskId },
      ExposedPorts,
      HostConfig: {
        NetworkMode: network,
        PortBindings,
        Privileged: docker.privileged,
        VolumeDriver: docker.volume_driver,
        ...dockerVolumeFields(spec, options.secretFiles),
        ...buildInitialResources(spec, options.enableCfs),
        PidsLimit: options.pidsLimit,
        OomScoreAdj: initialOomScore(spec) || undefined,
        Ulimits: rlimitsToDockerUlimits(containerInfo.rlimit_info),
        LogConfig: options.logDriver === LOG_CONFIG.Type && !parameters.some(isLogParameter) ? LOG_CONFIG : undefined,
      },
      // Only user-defined networks support aliases.
      ...(isUserNetwork(network) ? { Endpoint: { Aliases: filterValidHostNames(spec.names ?? []) } } : {}),
    },
    parameters,
  );
  const whole: DockerApiFields = {
    ...config,
    Labels: { ...(Labels as DockerApiFields), [AGENT_LABEL]: options.runtimeDir },
    NetworkingConfig: Endpoint === undefined ? undefined : { EndpointsConfig: { [network]: Endpoint } },
  };
  // Docker validates the fields that parameters add.
  return whole as EngineContainerConfig;
}

/** Returns a rejection if `containerInfo` cannot be translated into a Docker request. */
export function validateDockerConfig(containerInfo: mesos.ContainerInfo): Rejection | undefined {
  const size = { requests: { cpus: 0, memMb: 0, diskMb: 0 }, limits: {} };
  const spec = { containerId: '', argv: [], environment: {}, sandboxDir: '/', ...size, containerInfo };
  const secretFiles = new Map(containerInfo.volumes?.map((volume) => [volume, '/']));
  try {
    buildContainerConfig(spec, { runtimeDir: '/', enableCfs: false, pidsLimit: 0, secretFiles });
    return undefined;
  } catch (error) {
    if (error instanceof MesoError) return reject('invalid', error.message);
    throw error;
  }
}

/** Whether a parameter configures logging, which disables the default log configuration. */
function isLogParameter({ key }: mesos.Parameter): boolean {
  return key === 'log-driver' || key === 'log-opt';
}

function environmentOf({ containerId, environment }: ContainerSpec): readonly string[] {
  const all = { ...environment, MESOS_CONTAINER_NAME: containerName(containerId) };
  return Object.entries(all).map(([name, value]) => `${name}=${value}`);
}

function hostnameOf({ containerInfo, hostname }: ContainerSpec, network: string): string | undefined {
  const wanted = hostname ?? containerInfo?.hostname;
  if (wanted !== undefined && sharesNetwork(network))
    throw new MesoError('LAUNCH_FAILED', `container.hostname cannot be set with the shared network '${network}'`);
  return wanted;
}
