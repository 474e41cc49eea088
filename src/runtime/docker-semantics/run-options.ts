/** Parses the `docker run` options of a task with Docker semantics, using the same table as for Docker Engine. Pure. */

import { posix } from 'node:path';
import { MesoError } from '../../base/error.js';
import { type Rejection, reject } from '../../base/rejection.js';
import { parseTmpfs, splitParameter, UNCONFINED_SYSCTL_MESSAGE } from '../../wire/container-settings.js';
import { parseDockerCapability } from '../../wire/docker-capabilities.js';
import { needsDockerEngine } from '../../wire/docker-parameters.js';
import { parseDockerSemantics } from '../../wire/docker-semantics.js';
import type * as mesos from '../../wire/gen/mesos.js';
import type { DockerSemanticsSpec } from '../containerizer.js';
import { usesDockerDaemon } from '../containerizer-names.js';
import type { Ulimit } from '../docker/container-ulimits.js';
import { applyDockerParameters } from '../docker/parameters.js';
import { signalNumberOf } from '../docker/signal-number.js';
import { dockerUlimitToRlimit } from '../isolators/posix/posix-rlimits.js';
import type { Rlimit } from '../launcher/launch-plan.js';
import { parseEnvEntries, parseImageDockerSettings } from '../provision/image-config.js';
import type { ImageDockerSettings } from '../provision/images.js';

const MAX_SIGNAL = 64;

export interface RunOptions extends Pick<ImageDockerSettings, 'healthCheck' | 'stopSignal' | 'user'> {
  /** Override for the image's ENTRYPOINT. An empty list clears it. */
  readonly entrypoint: readonly string[] | undefined;
  readonly workingDir: string | undefined;
  readonly hostname: string | undefined;
  readonly environment: Readonly<Record<string, string>>;
  readonly addedGroups: readonly string[];
  readonly droppedCapabilities: DockerSemanticsSpec['droppedCapabilities'];
  readonly shmSizeBytes: number | undefined;
  readonly rlimits: readonly Rlimit[];
  readonly hasInit: boolean;
  readonly settings: Pick<DockerSemanticsSpec, 'dns' | 'extraHosts' | 'isReadOnly' | 'sysctls' | 'tmpfs'>;
}

/** The members that `applyDockerParameters` sets for the parameters that need no engine. */
interface CreateBody {
  readonly Entrypoint?: readonly string[];
  readonly Env?: readonly string[];
  readonly Hostname?: string;
  readonly WorkingDir?: string;
  readonly HostConfig?: {
    readonly CapDrop?: readonly string[];
    readonly Dns?: readonly string[];
    readonly DnsOptions?: readonly string[];
    readonly DnsSearch?: readonly string[];
    readonly ExtraHosts?: readonly string[];
    readonly ReadonlyRootfs?: boolean;
    readonly Sysctls?: Readonly<Record<string, string>>;
    readonly Tmpfs?: Readonly<Record<string, string>>;
    readonly GroupAdd?: readonly string[];
    readonly Init?: boolean;
    readonly ShmSize?: number;
    readonly Ulimits?: readonly Ulimit[];
  };
}

interface Launch {
  readonly task: Pick<mesos.TaskInfo, 'container' | 'labels'>;
  /** The custom executor whose container is launched. It has Mesos semantics, whatever its task asks for. */
  readonly executor?: mesos.ExecutorInfo | undefined;
}

export function launchesWithDockerSemantics({ executor, task }: Launch): boolean {
  return executor === undefined && parseDockerSemantics(task) !== undefined;
}

/**
 * Parses a task's `docker run` options, or returns undefined for Mesos semantics. Throws LAUNCH_FAILED for an invalid
 * parameter.
 */
export function parseDockerRunOptions({ executor, task }: Launch): RunOptions | undefined {
  const semantics = executor === undefined ? parseDockerSemantics(task) : undefined;
  if (semantics === undefined) return undefined;
  const body: CreateBody = applyDockerParameters({}, semantics.parameters);
  const unsupported = usesDockerDaemon(task.container) ? undefined : semantics.parameters.find(needsDockerEngine);
  if (unsupported?.key === 'sysctl')
    throw new MesoError('LAUNCH_FAILED', `cannot set the sysctl "${unsupported.value}": ${UNCONFINED_SYSCTL_MESSAGE}`);
  if (unsupported !== undefined)
    throw new MesoError(
      'LAUNCH_FAILED',
      `the Docker parameter "${unsupported.key}" needs a Docker Engine: use a container of type DOCKER`,
    );
  const { Entrypoint, Env = [], HostConfig: host = {}, Hostname, WorkingDir } = body;
  if (WorkingDir && !WorkingDir.startsWith('/'))
    throw new MesoError('LAUNCH_FAILED', `the working directory "${WorkingDir}" is invalid: use an absolute path`);
  const { healthCheck, stopSignal, user } = parseImageDockerSettings(body);
  return {
    healthCheck,
    stopSignal,
    user,
    entrypoint: Entrypoint?.filter((word) => word !== ''),
    workingDir: WorkingDir || undefined,
    hostname: Hostname || undefined,
    environment: parseEnvEntries(Env),
    addedGroups: host.GroupAdd ?? [],
    droppedCapabilities: host.CapDrop?.flatMap(parseCapDrop),
    shmSizeBytes: host.ShmSize || undefined,
    rlimits: (host.Ulimits ?? []).map(dockerUlimitToRlimit),
    hasInit: host.Init === true,
    settings: {
      extraHosts: host.ExtraHosts?.map((entry) => splitParameter(entry, /:/)),
      dns: { servers: host.Dns, search: host.DnsSearch, options: host.DnsOptions },
      sysctls: host.Sysctls,
      tmpfs: Object.entries(host.Tmpfs ?? {}).map((entry) => parseTmpfs(entry.join(':')) ?? [entry[0], {}]),
      isReadOnly: host.ReadonlyRootfs,
    },
  };
}

function parseCapDrop(value: string): readonly mesos.CapabilityInfo_Capability[] {
  const names = parseDockerCapability(value);
  if (names === undefined)
    throw new MesoError('LAUNCH_FAILED', `unknown capability "${value}" in the parameter cap-drop`);
  return names;
}

/** Validates a task's Docker parameters before the image is pulled. */
export function validateRunOptions(task: mesos.TaskInfo): Rejection | undefined {
  try {
    const options = parseDockerRunOptions({ task });
    if (options !== undefined) buildDockerSemanticsSpec(task, options);
    return undefined;
  } catch (error) {
    if (error instanceof MesoError) return reject('invalid', error.message);
    throw error;
  }
}

/** Merges the task's options over the image's declarations. Throws LAUNCH_FAILED for an unknown stop signal. */
export function buildDockerSemanticsSpec(
  { command, container }: mesos.TaskInfo,
  options: RunOptions,
  image: ImageDockerSettings = {},
): DockerSemanticsSpec {
  const { addedGroups, droppedCapabilities, hasInit, rlimits, shmSizeBytes } = options;
  const isShell = command?.shell !== false;
  // STOPSIGNAL is meant for the image's own program, which a shell command replaces.
  const signal = options.stopSignal ?? (isShell ? undefined : image.stopSignal) ?? 'SIGTERM';
  const stopSignal = signalNumberOf(signal) ?? 0;
  if (stopSignal < 1 || stopSignal > MAX_SIGNAL)
    throw new MesoError('LAUNCH_FAILED', `the stop signal "${signal}" is unknown: set one such as SIGQUIT`);
  const ownMode = hasInit ? 'under-init' : 'pid-1';
  // The task cannot be pid 1 in the host's pid namespace.
  const mode = isShell || container?.linux_info?.share_pid_namespace === true ? 'shell' : ownMode;
  const volumePaths = (image.volumes ?? []).map((path) => posix.resolve('/', path));
  return {
    ...options.settings,
    volumePaths,
    user: options.user ?? image.user,
    process: { mode, stopSignal },
    addedGroups,
    droppedCapabilities,
    rlimits,
    shmSizeBytes,
  };
}
