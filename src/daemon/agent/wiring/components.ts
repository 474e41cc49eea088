/** The components of one agent, shared by the startup steps, the HTTP handlers and the container callbacks. */

import { assertPresent } from '../../../base/assert.js';
import { systemClock } from '../../../base/system/clock.js';
import type { Logger } from '../../../base/system/logger.js';
import type { CsiPluginConfig } from '../../../csi/plugin-config.js';
import type { HttpLimits } from '../../../http/http-limits.js';
import { hostAndPort } from '../../../net/address.js';
import type { TlsTrustConfig } from '../../../net/trust.js';
import type { Containerizer } from '../../../runtime/containerizer.js';
import type { Fetcher } from '../../../runtime/fetcher/fetcher.js';
import type { LinuxContainerizerOptions } from '../../../runtime/linux/linux-containerizer-options.js';
import type { ImageProvisioner } from '../../../runtime/provision/images.js';
import { SandboxCollector } from '../../../runtime/sandbox/collector.js';
import { SandboxFiles } from '../../../runtime/sandbox/files.js';
import { Users } from '../../../runtime/users/users.js';
import type { NetworkMounts } from '../../../runtime/volumes/network/network-mounts.js';
import { VolumeClones } from '../../../runtime/volumes/transfer/volume-clones.js';
import { VolumeTransfers } from '../../../runtime/volumes/transfer/volume-transfers.js';
import { volumeKey } from '../../../runtime/volumes/volume.js';
import { VolumeDirectories } from '../../../runtime/volumes/volume-directories.js';
import type { AgentConfig } from '../../config/agent-config.js';
import { ShutdownCoordinator } from '../../lifecycle/lifecycle.js';
import type { AdvertisedAddress } from '../../lifecycle/own-address.js';
import { checkpointDirectory } from '../checkpoint/location.js';
import { SqliteCheckpointStore } from '../checkpoint/sqlite-store.js';
import type { ClientContainerManager } from '../containers/client-containers.js';
import { ContainerExitTracker } from '../containers/exit-tracker.js';
import type { AgentCore } from '../core/agent-core.js';
import type { AgentView } from '../core/model/view.js';
import { findVolumeContainers } from '../core/operations/volume-users.js';
import type { AgentHandlerContext } from '../http/handler-context.js';
import { createAgentImages } from '../images/agent-images.js';
import type { ContainerImages } from '../images/container-images.js';
import { KnownMasters } from '../known-masters.js';
import { type AgentNetworks, createAgentNetworks } from '../networks/agent-networks.js';
import { findBackupCommand } from '../sessions/backup-commands.js';
import { type ExecTarget, type ExecTargetDeps, findExecTarget } from '../sessions/exec-target.js';
import type { ContainerSessionManager } from '../sessions/sessions.js';
import { createAgentFetcher } from '../shell/agent-fetcher.js';
import type { AgentShell } from '../shell/agent-shell.js';
import type { ExecProcesses } from '../shell/exec-processes.js';
import { Sandboxes } from '../shell/sandboxes.js';
import type { SecretValueStore } from '../shell/secret-value-store.js';

/** Overrides of system dependencies, for tests. */
export interface AgentOverrides {
  createContainerizer?(options: LinuxContainerizerOptions): Promise<Containerizer>;
  readonly bootId?: string | undefined;
  readonly images?: ImageProvisioner | undefined;
  readonly httpLimits?: Partial<HttpLimits> | undefined;
  /** False leaves private ports open. Only `mesoctl dev` sets it, because a cluster's agents must trust each other's guards. */
  readonly enforcesPrivatePorts?: boolean | undefined;
}

const CHECKPOINT_DEADLINE_MS = 30_000;

export class AgentComponents {
  readonly config: AgentConfig;
  readonly logger: Logger;
  readonly overrides: AgentOverrides;
  readonly lifecycle: ShutdownCoordinator;
  readonly startedAt = systemClock.now();
  readonly files = new SandboxFiles();
  readonly collector: SandboxCollector;
  readonly sandboxes: Sandboxes;
  readonly volumes: VolumeDirectories;
  readonly transfers: VolumeTransfers;
  readonly clones: VolumeClones;
  readonly fetcher: Fetcher;
  readonly images: ContainerImages;
  readonly networks: AgentNetworks | undefined;
  readonly store: SqliteCheckpointStore;
  readonly masters: KnownMasters;
  /** How the agent connects to its masters. Undefined means plain HTTP. */
  masterTrust: TlsTrustConfig | undefined;
  readonly exits = new ContainerExitTracker();

  // Startup sets the following fields in this order. The HTTP server is already listening, so handlers may find them unset.
  address: AdvertisedAddress = { ip: '', port: 0, hostname: '' };
  secretValues: SecretValueStore | undefined;
  /** Stays undefined without --csi-plugin-config-dir. */
  csiPlugins: CsiPluginConfig | undefined;
  containerizer: Containerizer | undefined;
  execProcesses: ExecProcesses | undefined;
  sessions: ContainerSessionManager | undefined;
  clientContainers: ClientContainerManager | undefined;
  networkMounts: NetworkMounts | undefined;
  core: AgentCore | undefined;
  shell: AgentShell | undefined;
  recoveryMs: number | undefined;

  /** Creates the components that need only the configuration. `lifecycle` closes them in reverse order of registration. */
  constructor(config: AgentConfig, logger: Logger, overrides: AgentOverrides) {
    this.config = config;
    this.logger = logger;
    this.overrides = overrides;
    this.lifecycle = new ShutdownCoordinator(logger);
    this.masters = new KnownMasters(config, logger);
    this.lifecycle.defer('list of masters', () => this.masters.flush());
    this.store = new SqliteCheckpointStore(checkpointDirectory(config.workDir), (error) => {
      if (error === undefined) logger.info({}, 'disk space is available; checkpoint writes resumed');
      else
        logger.error(
          { reason: error.message },
          'cannot write checkpoint: disk full; status updates are delayed until space is freed',
        );
      this.shell?.setCheckpointBlocked(error !== undefined);
    });
    this.lifecycle.defer('checkpoint', () => this.store.close(), CHECKPOINT_DEADLINE_MS);
    this.collector = new SandboxCollector({
      workDir: config.workDir,
      gcDelayMs: config.gcDelayMs,
      gcDiskHeadroom: config.gcDiskHeadroom,
      diskWatchIntervalMs: config.diskWatchIntervalMs,
      clock: systemClock,
      log: logger,
      onRemoved: (path) => logger.info({ path }, 'garbage-collected a sandbox directory'),
    });
    this.lifecycle.defer('sandbox collector', () => this.collector.close());
    this.volumes = new VolumeDirectories({
      workDir: config.workDir,
      logger,
      findMount: (volume) => this.core?.view.mounts.get(volumeKey(volume)),
    });
    this.transfers = new VolumeTransfers({
      directories: this.volumes,
      logger,
      idsOf: async (user) =>
        config.switchUser && process.getuid?.() === 0 ? new Users(systemClock).resolve(user) : undefined,
    });
    this.clones = new VolumeClones({
      workDir: config.workDir,
      locks: this.volumes.locks,
      transfers: this.transfers,
      logger,
      containersOf: (volumes) =>
        findVolumeContainers(assertPresent(this.core, 'a clone needs a recovered agent').view, volumes).map(
          ({ id, kill, phase }) => ({ id, isSteady: phase === 'running' && kill === undefined }),
        ),
      cgroupOf: (id) => this.containerizer?.cgroupOf?.(id),
      networkDiskOf: (volume) => this.volumes.networkDiskOf(volume),
      commandOf: (volume) => this.#findBackupCommand(this.volumes.path(volume)),
    });
    this.lifecycle.defer('volume transfers', () => this.transfers.close());
    this.fetcher = createAgentFetcher(config, logger);
    const findMasters = () => ({
      addresses: this.masters.followersFirst(this.core?.view.masterInfo),
      trust: this.masterTrust,
    });
    this.images = createAgentImages(config, logger, findMasters, () => this.core?.view, overrides.images);
    this.networks = createAgentNetworks(config, logger, overrides.enforcesPrivatePorts);
    this.lifecycle.defer('images', () => this.images.close());
    this.sandboxes = new Sandboxes({
      workDir: config.workDir,
      collector: this.collector,
      files: this.files,
      logger,
    });
  }

  get agentId(): string | undefined {
    return this.core?.view.agentInfo.id?.value;
  }

  /** The advertised HOST:PORT. */
  get endpoint(): string {
    return hostAndPort(this.address.ip, this.address.port);
  }

  /** Returns the core's state, or undefined during recovery. */
  findView(): AgentView | undefined {
    return this.core?.view.recovered === true ? this.core.view : undefined;
  }

  findExecTarget(containerId: string): ExecTarget | undefined {
    const deps: ExecTargetDeps = {
      agentId: this.agentId ?? '',
      config: this.config,
      volumes: this.volumes,
      endpoint: this.endpoint,
      sandboxPath: (run) => this.sandboxPath(run),
      imageOf: (id) => this.images.find(id),
    };
    return this.core && findExecTarget(this.core.view, containerId, deps);
  }

  #findBackupCommand(volumeDir: string) {
    const { containerizer, core, execProcesses } = this;
    const parts = core && containerizer && execProcesses && { view: core.view, containerizer, execProcesses };
    return parts && findBackupCommand({ ...parts, findExecTarget: (id) => this.findExecTarget(id) }, volumeDir);
  }

  sandboxPath({ container, executorId, frameworkId }: Parameters<AgentHandlerContext['sandboxPath']>[0]): string {
    const { id: containerId, parentId } = container;
    return this.sandboxes.path({ agentId: this.agentId ?? '', frameworkId, executorId, containerId, parentId });
  }
}
