/**
 * The Docker containerizer. Docker runs the containers; the agent checkpoints each before starting it and reports its
 * termination. See DESIGN.md.
 *
 * Invariant: a container is removed from Docker only after its termination is persisted.
 */

import { setMaxListeners } from 'node:events';
import { readdir, rm, stat } from 'node:fs/promises';
import { cpus, totalmem } from 'node:os';
import { join } from 'node:path';
import { Duplex } from 'node:stream';
import { setTimeout as delay } from 'node:timers/promises';
import { getErrorMessage, MesoError } from '../../base/error.js';
import { SIGKILL } from '../../base/signals.js';
import type { LabelledCause } from '../../wire/failure-cause.js';
import { hasOwner } from '../../wire/file-modes.js';
import type * as mesos from '../../wire/gen/mesos.js';
import { limitBelowUsageError } from '../cgroups/memory.js';
import { isContainerId } from '../cgroups/root.js';
import type { NonMesosContainerizer } from '../composing-containerizer.js';
import type {
  ContainerCheckpoint,
  ContainerFeatures,
  ContainerizerEvents,
  ContainerProcess,
  ContainerResize,
  ContainerSpec,
  ContainerToRecover,
  ExecUserScope,
  PortTarget,
  RecoveredContainer,
  VolumeFailures,
  VolumeUpdate,
} from '../containerizer.js';
import { limitStatistics } from '../monitoring/limit-statistics.js';
import type { ContainerStreams } from '../streams/container-streams.js';
import { createMountPoints } from '../volumes/create-mount-points.js';
import { SecretFiles } from '../volumes/secret-files.js';
import { restrictVolumeAccess } from '../volumes/volume-access.js';
import { ContainerAccess } from './container-access.js';
import { AGENT_LABEL, buildContainerConfig, parseContainerIdFromName } from './container-config.js';
import { buildLowerMemoryLimitUpdate, buildResourceUpdate } from './container-resources.js';
import { directoriesToCreate } from './container-volumes.js';
import { DockerContainer, type DockerContainerDeps, removeContainer } from './docker-container.js';
import type { EngineContainer, EngineInfo } from './engine/engine.js';
import { buildDockerContainerCheckpoint } from './engine-checkpoint.js';
import { sharesNetwork } from './network-mode.js';
import { populateVolumes } from './populate-volumes.js';
import { publishedMappings } from './published-ports.js';
import { DockerReconnector, dockerTimeoutSignal, isDockerUnavailable } from './reconnect.js';
import { chownToContainerUser } from './secret-file-owner.js';
import { isAtPidsLimit, parseDockerStatistics, parseUnreclaimableMemoryBytes } from './statistics.js';

export interface DockerContainerizerOptions extends Omit<DockerContainerDeps, 'reconnector' | 'closing' | 'warnings'> {
  /** Identifies this agent in container labels. It is unique and stable across restarts. */
  readonly agentDir: string;
  readonly enableCfs: boolean;
  readonly pidsLimit: number;
  readonly events: ContainerizerEvents;
  /** See `LinuxContainerizer.usesVolumeLinks`. */
  readonly usesVolumeLinks: () => boolean;
}

/** How long recovery waits for Docker. After that, container states are reported asynchronously. */
const RECOVERY_TIMEOUT_MS = 3_000;
/**
 * Timeout for statistics. It is short because callers collect them for all containers of all containerizers at once.
 */
const USAGE_TIMEOUT_MS = 3_000;
/**
 * Delay before removing a container that recovery found terminated, in case the agent crashes before it checkpoints
 * that.
 */
const REMOVAL_DELAY_MS = 10_000;

export class DockerContainerizer implements NonMesosContainerizer {
  readonly #options: DockerContainerizerOptions;
  readonly #deps: DockerContainerDeps;
  /** Containers by id, from launch until their termination is reported. */
  readonly #containers = new Map<string, DockerContainer>();
  readonly #closing = new AbortController();
  readonly #machine = { cpus: cpus().length, memBytes: totalmem() };
  readonly #secrets: SecretFiles;
  readonly #access: ContainerAccess;

  constructor(options: DockerContainerizerOptions) {
    this.#options = options;
    // Every container listens on this signal.
    setMaxListeners(0, this.#closing.signal);
    this.#deps = {
      ...options,
      reconnector: new DockerReconnector(options.logger),
      closing: this.#closing.signal,
      warnings: new Set(),
    };
    this.#secrets = new SecretFiles(options.recordDir, join(options.agentDir, 'docker-file-copies'));
    this.#access = new ContainerAccess(options);
  }

  featuresFor(): ContainerFeatures {
    return { isolation: [] };
  }

  has(containerId: string): boolean {
    return this.#containers.has(containerId) || this.#access.has(containerId);
  }

  async launch(
    spec: ContainerSpec,
    starting: (checkpoint: ContainerCheckpoint) => Promise<void>,
  ): Promise<ContainerProcess> {
    const { containerId, joins } = spec;
    if (joins !== undefined) return this.#access.launch({ ...spec, joins }, this.#find(joins), starting);
    if (spec.within !== undefined)
      throw new MesoError('LAUNCH_FAILED', 'Nested containers are not supported in a Docker container');
    if (spec.rateLimits !== undefined)
      throw new MesoError('LAUNCH_FAILED', 'Docker Engine cannot enforce network or disk limits: use the type MESOS');
    if (this.#containers.has(containerId))
      throw new MesoError('LAUNCH_FAILED', `the container ${containerId} already exists`);
    const container = new DockerContainer(spec, spec, this.#deps);
    this.#containers.set(containerId, container);
    try {
      // A running container keeps the secret files alive through its mounts.
      await this.#start(spec, container, starting).finally(() => this.#secrets.remove(containerId));
      this.#follow(container);
      return processOf(container);
    } catch (error) {
      this.#forget(container);
      container.throwIfKilled();
      throw new MesoError('LAUNCH_FAILED', getErrorMessage(error), { cause: error, details: { containerId } });
    }
  }

  async recover(
    checkpoints: readonly ContainerToRecover[],
  ): Promise<readonly (RecoveredContainer & { readonly containerId: string })[]> {
    const timeout = AbortSignal.any([this.#closing.signal, dockerTimeoutSignal(RECOVERY_TIMEOUT_MS)]);
    const containers = checkpoints.map((known) => new DockerContainer(known, known.resources, this.#deps));
    for (const container of containers) this.#containers.set(container.containerId, container);
    const recovered = await Promise.all(containers.map((container) => this.#recoverOne(container, timeout)));
    await this.#access.recover(this.#running());
    void this.#removeOrphans();
    await this.#removeRecords();
    return recovered;
  }

  async signal(containerId: string, signalNumber: number): Promise<void> {
    if (this.#access.has(containerId)) await this.#access.signal(containerId, signalNumber);
    else await this.#containers.get(containerId)?.signal(signalNumber);
  }

  async destroy(containerId: string): Promise<void> {
    if (this.#access.has(containerId)) await this.#access.signal(containerId, SIGKILL);
    else await this.#containers.get(containerId)?.kill();
  }

  /** Does nothing: Docker does not limit helper processes outside the container. */
  confine(): Promise<undefined> {
    return Promise.resolve(undefined);
  }

  async update(containerId: string, resources: Pick<ContainerSpec, 'requests' | 'limits'>): Promise<void> {
    const container = this.#containers.get(containerId);
    const { enableCfs, engine } = this.#options;
    if (container?.inspected === undefined) return;
    const { inspected, name } = container;
    await engine.update(name, buildResourceUpdate(resources, enableCfs, inspected.HostConfig.Memory));
    container.resources = resources;
    container.inspected = (await engine.findContainer(name)) ?? inspected;
  }

  async updateVolumes(_containerId: string, { volumes }: VolumeUpdate): Promise<VolumeFailures> {
    return new Map(volumes.map((volume) => [volume, 'Docker cannot add a mount to a running container']));
  }

  async resize(containerId: string, { isDryRun = false, size }: ContainerResize): Promise<void> {
    const inspected = this.#find(containerId);
    if (inspected === undefined) throw new MesoError('NOT_FOUND', `the container ${containerId} is not running`);
    const { engine } = this.#options;
    const lowered = buildLowerMemoryLimitUpdate(size, inspected.HostConfig.Memory);
    if (lowered !== undefined) {
      // Docker would accept a limit below the current usage, and the kernel would kill the container.
      const usedBytes = parseUnreclaimableMemoryBytes(await engine.stats(inspected.Id));
      if (usedBytes > lowered.Memory) throw limitBelowUsageError(usedBytes, lowered.Memory);
      if (!isDryRun) await engine.update(inspected.Id, lowered);
    }
    if (!isDryRun) await this.update(containerId, size);
  }

  attach(containerId: string): Promise<ContainerStreams> {
    return this.#access.attach(containerId, this.#find(containerId));
  }

  userScopeOf(): ExecUserScope {
    return 'docker';
  }

  dial(containerId: string, address: PortTarget): Duplex {
    const inspected = this.#find(containerId);
    if (inspected !== undefined) return this.#access.dial(inspected, address);
    return new Duplex().destroy(new MesoError('NOT_FOUND', `the container ${containerId} is not running`));
  }

  /** Returns resource statistics, or only the limits while Docker is unavailable. */
  async usage(containerId: string): Promise<mesos.ResourceStatistics | undefined> {
    const container = this.#containers.get(containerId);
    if (container?.inspected === undefined) return undefined;
    const { clock, enableCfs, engine } = this.#options;
    const { name, resources } = container;
    const measured = await engine
      .stats(name, dockerTimeoutSignal(USAGE_TIMEOUT_MS))
      .then(parseDockerStatistics, () => ({}));
    const allowed = resources && limitStatistics(resources, { isCpuRequestHard: enableCfs, machine: this.#machine });
    return { timestamp: clock.now().unixMs / 1000, ...measured, ...allowed };
  }

  status(containerId: string): Promise<mesos.ContainerStatus | undefined> {
    const container = this.#containers.get(containerId);
    if (container === undefined) return Promise.resolve(undefined);
    const { containerInfo, inspected } = container;
    const networks = inspected && toMesosNetworkInfos(inspected, containerInfo);
    return Promise.resolve({
      container_id: { value: containerId },
      executor_pid: inspected?.State.Pid,
      network_infos: networks && [...networks],
    });
  }

  async diagnose(containerId: string): Promise<LabelledCause | undefined> {
    const container = this.#containers.get(containerId);
    if (container === undefined) return undefined;
    return await this.#options.engine.stats(container.name, dockerTimeoutSignal(USAGE_TIMEOUT_MS)).then(
      (stats) => (isAtPidsLimit(stats) ? 'pids-limit' : undefined),
      (error: unknown) => (isDockerUnavailable(error) ? 'docker-engine' : undefined),
    );
  }

  async close(): Promise<void> {
    this.#closing.abort();
    await Promise.all([this.#access.close(), ...Array.from(this.#containers.values(), (one) => one.close())]);
  }

  /** Returns the last inspection result, or undefined if the container is unknown or not yet inspected. */
  #find(containerId: string): EngineContainer | undefined {
    return this.#containers.get(containerId)?.inspected;
  }

  async #start(
    spec: ContainerSpec,
    container: DockerContainer,
    starting: (checkpoint: ContainerCheckpoint) => Promise<void>,
  ): Promise<void> {
    const { agentDir, enableCfs, pidsLimit } = this.#options;
    const info = await this.#options.engine.info();
    this.#requireLimits(spec, info);
    const secretFiles = await createLaunchFiles(spec, this.#secrets);
    const config = buildContainerConfig(spec, {
      runtimeDir: agentDir,
      enableCfs,
      pidsLimit,
      secretFiles,
      logDriver: info.LoggingDriver,
    });
    await chownToContainerUser(this.#options.engine, spec, config, secretFiles);
    if (spec.docker !== undefined) {
      // The mode that a volume takes from the image may admit any user of the host.
      const directories = (spec.volumes ?? []).map(({ source }) => source);
      await restrictVolumeAccess(directories, this.#options.usesVolumeLinks);
      await populateVolumes(this.#options.engine, spec, config);
    }
    await container.create(config);
    container.throwIfKilled();
    if (spec.streams !== undefined) await this.#access.openStreams(container.name, spec.streams);
    await starting(buildDockerContainerCheckpoint(container));
    container.throwIfKilled();
    await container.start();
    if (spec.streams !== undefined) await this.#access.resize(container.name, spec.streams);
    container.throwIfKilled();
  }

  /** Fails the launch if Docker cannot enforce an explicit CPU or memory limit. */
  #requireLimits({ limits: { cpus, memMb } }: ContainerSpec, { CpuCfsQuota, MemoryLimit }: EngineInfo): void {
    const unsupported = [
      ...(Number.isFinite(cpus) && CpuCfsQuota === false ? ['limits.cpus'] : []),
      ...(Number.isFinite(memMb) && MemoryLimit === false ? ['limits.mem'] : []),
    ];
    if (unsupported.length > 0)
      throw new MesoError(
        'LAUNCH_FAILED',
        `cannot enforce ${unsupported.join(', ')}: the Docker daemon lacks the required cgroup controllers`,
      );
  }

  async #recoverOne(
    container: DockerContainer,
    timeout: AbortSignal,
  ): Promise<RecoveredContainer & { readonly containerId: string }> {
    const { containerId } = container;
    const termination = await container.recover(timeout);
    if (termination === undefined) {
      this.#follow(container);
      return { containerId, state: 'running', process: processOf(container) };
    }
    // If the agent stops first, its next start recovers the container or removes it as an orphan.
    const removalDue = delay(REMOVAL_DELAY_MS, undefined, { signal: this.#closing.signal, ref: false });
    removalDue.then(
      () => this.#forget(container),
      () => undefined,
    );
    return { containerId, state: 'ended', termination };
  }

  /** Waits for the container to exit, reports the termination and removes the container. */
  #follow(container: DockerContainer): void {
    const { events, logger } = this.#options;
    const reported = container.end().then((termination) => events.onTerminated(termination));
    reported.then(
      () => this.#forget(container),
      (error: unknown) => {
        const { containerId } = container;
        if (!this.#closing.signal.aborted)
          logger.error(
            { containerId, reason: getErrorMessage(error) },
            'failed to handle the termination of a container',
          );
      },
    );
  }

  #forget(container: DockerContainer): void {
    const { containerId, inspected, name } = container;
    this.#containers.delete(containerId);
    void this.#access.leave(name, inspected).catch(() => undefined);
    container.remove().catch((error: unknown) => {
      this.#options.logger.warn(
        { containerId, reason: getErrorMessage(error) },
        'failed to clean up a Docker container',
      );
    });
  }

  #running(): ReadonlyMap<string, EngineContainer> {
    const seen = [...this.#containers.values()].flatMap(({ containerId, inspected }) =>
      inspected?.State.Running === true ? [[containerId, inspected] as const] : [],
    );
    return new Map(seen);
  }

  /** Deletes the state files of containers that disappeared while the agent was down. */
  async #removeRecords(): Promise<void> {
    const { recordDir } = this.#options;
    const idOf = (file: string) => file.replace(/\..*/, '');
    const left = (await readdir(recordDir)).filter(
      (file) => isContainerId(idOf(file)) && !this.#containers.has(idOf(file)),
    );
    await Promise.all(left.map((file) => rm(join(recordDir, file), { force: true })));
  }

  /** Removes this agent's containers that are not in its checkpoint. */
  async #removeOrphans(): Promise<void> {
    const { agentDir, engine, logger } = this.#options;
    const { reconnector, closing } = this.#deps;
    try {
      const own = await reconnector.retryWhileUnavailable(
        () => engine.listContainers(`${AGENT_LABEL}=${agentDir}`),
        closing,
      );
      const isKnown = (name: string) => this.#containers.has(parseContainerIdFromName(name) ?? '');
      // A linked container also has its link aliases as names.
      const orphans = own.flatMap(({ Id, Names }) => (Names.some(isKnown) ? [] : [Id]));
      await Promise.all(orphans.map((id) => removeContainer(id, this.#deps)));
    } catch (error) {
      if (!closing.aborted)
        logger.warn({ reason: getErrorMessage(error) }, 'failed to list orphaned Docker containers');
    }
  }
}

function processOf(container: DockerContainer): ContainerProcess {
  const { containerId, containerInfo, inspected } = container;
  return {
    containerId,
    pid: inspected?.State.Pid ?? 0,
    checkpoint: buildDockerContainerCheckpoint(container),
    networks: inspected && toMesosNetworkInfos(inspected, containerInfo),
    // This is the format of `docker inspect`.
    description: inspected && Buffer.from(JSON.stringify([withoutVariables(inspected, container.secretVariables)])),
  };
}

/** Removes variables from an inspection result, which is checkpointed and sent to the scheduler. */
function withoutVariables(inspected: EngineContainer, names: readonly string[] | undefined): EngineContainer {
  if (names === undefined) return inspected;
  const Env = inspected.Config.Env?.filter((entry) => !names.some((name) => entry.startsWith(`${name}=`)));
  return { ...inspected, Config: { ...inspected.Config, Env } };
}

/**
 * Creates the mount sources and returns the secret files by volume, which must exist until the container has started.
 * Throws system errors or LAUNCH_FAILED.
 */
async function createLaunchFiles(
  spec: ContainerSpec,
  secrets: SecretFiles,
): Promise<ReadonlyMap<mesos.Volume, string>> {
  const { sandboxDir } = spec;
  // By default, the files get the owner of the sandbox.
  const { gid, uid } = await stat(sandboxDir);
  await createMountPoints({ sandboxDir, volumes: directoriesToCreate(spec), mounts: true, owner: { uid, gid } });
  // An agent without root fails to set an explicit owner, which is better than ignoring it.
  return secrets.writeAll(spec, (given) =>
    process.geteuid?.() === 0 || hasOwner(given) ? { uid: given.uid ?? uid, gid: given.gid ?? gid } : undefined,
  );
}

/** Returns the container's networks, or undefined if it shares the network of the host or another container. */
function toMesosNetworkInfos(
  { HostConfig: { NetworkMode }, NetworkSettings }: EngineContainer,
  requestedInfo: mesos.ContainerInfo | undefined,
): readonly mesos.NetworkInfo[] | undefined {
  if (sharesNetwork(NetworkMode)) return undefined;
  if (NetworkMode === 'none') return [];
  const [first] = Object.values(NetworkSettings.Networks ?? {});
  const { GlobalIPv6Address, IPAddress } = NetworkSettings.Networks?.[NetworkMode] ?? first ?? NetworkSettings;
  const addresses: readonly mesos.NetworkInfo_IPAddress[] = [
    ...(IPAddress ? [{ protocol: 'IPv4', ip_address: IPAddress } as const] : []),
    ...(GlobalIPv6Address ? [{ protocol: 'IPv6', ip_address: GlobalIPv6Address } as const] : []),
  ];
  const name = NetworkMode === 'default' ? 'bridge' : NetworkMode;
  const port_mappings = publishedMappings(requestedInfo);
  return [
    {
      name,
      ...requestedInfo?.network_infos?.[0],
      ip_addresses: [...addresses],
      ...(port_mappings.length === 0 ? {} : { port_mappings: [...port_mappings] }),
    },
  ];
}
