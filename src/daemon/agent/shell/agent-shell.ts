/**
 * The imperative shell of the agent core. It turns master frames and container reports into events, and effects into
 * frames, launches, signals and log lines. It makes no decisions about tasks.
 *
 * Invariants: the core receives container exits only after recovery; nothing is sent on a link before the core knows
 * that it is up.
 */

import { stat } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { unreachable } from '../../../base/assert.js';
import { getErrorMessage } from '../../../base/error.js';
import { formatUuid } from '../../../base/random.js';
import { SIGINT, SIGTERM } from '../../../base/signals.js';
import { systemRandom } from '../../../base/system/random.js';
import type { TlsTrustConfig } from '../../../net/trust.js';
import type { ContainerSpec, ContainerTermination } from '../../../runtime/containerizer.js';
import { readGpus } from '../../../runtime/devices/nvidia-smi.js';
import type { Poller } from '../../../runtime/monitoring/poller.js';
import type { PrivatePortStore } from '../../../runtime/network/private-port-store.js';
import { agentScopeKey, type ScopeStore } from '../../../runtime/network/scope-store.js';
import { readExpectedVolumes } from '../../../runtime/volumes/identity/expectations.js';
import type { NetworkMounts } from '../../../runtime/volumes/network/network-mounts.js';
import type { MountProgress } from '../../../runtime/volumes/network-disk.js';
import type { VolumeClones } from '../../../runtime/volumes/transfer/volume-clones.js';
import type { Volume } from '../../../runtime/volumes/volume.js';
import type { VolumeDirectories } from '../../../runtime/volumes/volume-directories.js';
import { BACKUP_PLAN_VARIABLE, isBackupTask } from '../../../wire/backup-task.js';
import { jobIdOfTask } from '../../../wire/usage.js';
import { type LearnedMasterStore, LinkClient } from '../../link/link-client.js';
import { UsageReportSchedule } from '../../link/usage-schedule.js';
import type { CheckpointStore } from '../checkpoint/checkpoint-store.js';
import type { AgentCore } from '../core/agent-core.js';
import type {
  AgentAddress,
  AgentCoreExitReason,
  AgentEvent,
  CheckpointState,
  LaunchRequest,
  RecoveredContainerState,
} from '../core/protocol.js';
import { DriverSessions } from '../drivers/driver-sessions.js';
import { createOversubscription } from '../oversubscription/create-oversubscription.js';
import type { ResourceUsageReader } from '../oversubscription/gauges.js';
import type { Oversubscription } from '../oversubscription/oversubscription.js';
import { IoMonitor } from '../usage/io-monitor.js';
import { MemoryGuard } from '../usage/memory-guard.js';
import { UsageMonitor } from '../usage/usage-monitor.js';
import { BackupTasks } from './backup-tasks.js';
import { CheckRunner } from './checks/checks.js';
import { CommandChecks } from './checks/command-checks.js';
import { createTaskPortDialer } from './checks/task-network.js';
import { CoreDriver, type ShellEffect } from './core-driver.js';
import { DiskMonitor } from './disk-monitor.js';
import { ExecutorStreams } from './executor-streams.js';
import { describeTaskExit, writeExitNotice } from './exit-notice.js';
import { HostResourceMonitor, type HostResourceMonitorOptions } from './host-resource-monitor.js';
import { LaunchPreparer, type LaunchPreparerOptions } from './launch-preparer.js';
import { ContainerLaunchQueue } from './launches.js';
import { liveContainerIdsIn, liveScopeKeysIn, liveTasksIn } from './live-tasks.js';
import { PortConflictMonitor } from './port-conflicts.js';
import { effectiveIoLimits } from './resolve-isolation.js';
import type { SecretValueStore } from './secret-value-store.js';
import { TaskVolumes } from './task-volumes.js';
import { VolumeGate } from './volume-gate.js';

/** The agent's link channel. It is the only channel on the connection. */
const CHANNEL = 1;
/** A launch can wait in its slot for a whole batch window (core-driver.ts), so too few slots limit the launch rate. */
const MAX_CONCURRENT_LAUNCHES = 64;
/** Interval of host resource checks. A disk can fill in seconds, and a check takes microseconds. */
const HOST_CHECK_INTERVAL_MS = 5_000;
/** How long shutdown waits for sent signals to be checkpointed, so that a full disk cannot block it. */
const SIGNAL_FLUSH_TIMEOUT_MS = 1_000;

export interface AgentShellOptions extends LaunchPreparerOptions {
  readonly core: AgentCore;
  readonly store: Pick<CheckpointStore, 'commit'>;
  readonly volumes: VolumeDirectories;
  readonly clones: VolumeClones;
  /** Undefined if the agent has neither CSI plugins nor network volumes. */
  readonly networkMounts?: NetworkMounts | undefined;
  readonly secretValues: SecretValueStore;
  /** Undefined unless the agent runs as root. */
  readonly scopes?: ScopeStore | undefined;
  readonly privatePorts?: PrivatePortStore | undefined;
  readonly forwardingBlock?: HostResourceMonitorOptions['forwardingBlock'];
  readonly gauges: ResourceUsageReader;
  /** How the agent verifies its masters. Undefined in an unsecured cluster. */
  readonly masters?: TlsTrustConfig | undefined;
  readonly discovery: LearnedMasterStore;
  /** Called when the master requests a certificate renewal at any time within `withinMs`. */
  onKeysNotice?(withinMs: number): void;
  onRegistered(agentId: string): void;
  onEnd(end: AgentCoreExitReason): void;
  /** Called on an unrecoverable error. */
  onFatal(error: unknown): void;
}

export class AgentShell {
  readonly #options: AgentShellOptions;
  readonly #driver: CoreDriver;
  /** Receives calls from v1 executors. */
  readonly executors = new ExecutorStreams((event) => this.#driver.post(event));
  readonly #driverSessions: DriverSessions | undefined;
  readonly #launches: ContainerLaunchQueue;
  readonly #link: LinkClient;
  readonly #preparer: LaunchPreparer;
  readonly #volumes: TaskVolumes;
  readonly #volumeGate: VolumeGate;
  readonly backups: BackupTasks;
  readonly #hostMonitor: HostResourceMonitor;
  readonly disks: DiskMonitor;
  readonly #oversubscription: Oversubscription;
  /** The resource usage history of containers. */
  readonly usage: UsageMonitor;
  readonly io: IoMonitor;
  readonly #memory: MemoryGuard;
  readonly #portConflicts: PortConflictMonitor;
  readonly #usageReports = new UsageReportSchedule();
  readonly #commandChecks: CommandChecks;
  readonly #checks: CheckRunner;
  #logMarks: Poller | undefined;
  #recovered = false;
  /** SIGTERM deliveries that are not yet checkpointed. The next agent process must know about them. */
  readonly #signalling = new Set<Promise<void>>();
  #destroyErrors = 0;

  constructor(options: AgentShellOptions) {
    const { clock, config, containerizer, core, logger, store } = options;
    this.#options = options;
    this.#volumes = new TaskVolumes(options.volumes, () => liveTasksIn(core.view));
    this.#volumeGate = new VolumeGate(options.volumes.identities, core.view, clock);
    this.#preparer = new LaunchPreparer(options, this.#volumes, (event) => this.#driver.post(event));
    this.backups = new BackupTasks(options.clones, core.view, options.volumes.identities);
    this.#driver = new CoreDriver({
      core,
      clock,
      store,
      countBacklog: () => this.#launches.size + core.view.pendingUpdates,
      perform: (effect) => this.#perform(effect),
      onFatal: options.onFatal,
    });
    this.#driverSessions =
      options.drivers &&
      new DriverSessions({
        ...options.drivers,
        logger,
        endpoint: () => this.#preparer.endpoint(),
        post: (event) => this.#driver.post(event),
      });
    this.#launches = new ContainerLaunchQueue({
      containerizer,
      maxConcurrent: MAX_CONCURRENT_LAUNCHES,
      fetch: (request, signal) => this.#preparer.fetch(request, signal),
      downloads: options,
      awaitVolumes: (request, signal) => this.#volumes.awaitTransfers(request, signal),
      prepare: (request) => this.#prepare(request),
      probeDisk: () => stat(config.workDir),
      post: (event) => this.#onLaunchEvent(event),
    });
    this.#commandChecks = new CommandChecks({
      containerizer,
      directory: join(config.workDir, 'checks'),
      sandboxPath: (request) => this.#preparer.sandboxPath(request),
      processContext: (request) => this.#preparer.processContext(request),
    });
    this.#portConflicts = new PortConflictMonitor(logger, (event) => this.#driver.post(event));
    this.#checks = new CheckRunner({
      network: createTaskPortDialer(containerizer),
      commands: this.#commandChecks,
      pauses: options.clones,
      post: (event) => this.#driver.post(event),
    });
    this.disks = new DiskMonitor(config, core.view, options.volumes.networkDisks);
    options.privatePorts?.watchUnanswered((ports) => this.#driver.post({ kind: 'unanswered-ports', ports }));
    this.#hostMonitor = new HostResourceMonitor({
      clock,
      directories: [config.workDir, join(config.workDir, 'runtime')],
      intervalMs: HOST_CHECK_INTERVAL_MS,
      onResult: (full, isCheckpointBlocked) =>
        this.#driver.post({ kind: 'resource-pressure', full, isCheckpointBlocked }),
      forwardingBlock: options.forwardingBlock,
      onForwardingBlock: (block) => this.#driver.post({ kind: 'firewall-block', block }),
      listAbandonedWorkDirs: async () => (await containerizer.listAbandonedWorkDirs?.()) ?? [],
      onAbandonedWorkDirs: (workDirs) => this.#driver.post({ kind: 'abandoned-work-dirs', workDirs }),
      limitSources: [async () => this.#memory.readLevel(), () => this.disks.read()],
      onLimitReadings: (readings) => this.#driver.post({ kind: 'limit-readings', readings }),
      onFull: () => {
        options.fetcher.freeDiskSpace();
        options.images.freeDiskSpace();
        void options.sandboxes.freeDiskSpace();
      },
    });
    this.#oversubscription = createOversubscription(config, options.gauges, {
      view: core.view,
      logger,
      post: (event) => this.#driver.post(event),
    });
    this.#memory = new MemoryGuard({ ...options, view: core.view });
    this.io = new IoMonitor({ ...options, view: core.view, ioLimits: effectiveIoLimits(config) });
    this.usage = new UsageMonitor({
      clock,
      gauges: options.gauges,
      view: core.view,
      usage: (containerId) => containerizer.usage(containerId),
      gpus: { clock, logger, listAllocations: () => containerizer.gpus, read: readGpus },
    });
    this.#link = new LinkClient({
      masters: config.masters,
      discovery: options.discovery,
      trust: options.masters,
      clock,
      random: systemRandom,
      logger,
      hello: () => ({ cluster_id: core.view.clusterId, highest_term: core.view.highestTerm }),
      observer: {
        onUp: (welcome) => this.#driver.post({ kind: 'link-up', welcome, address: this.#address() }),
        onKeys: ({ within_seconds: seconds }) => options.onKeysNotice?.(seconds * 1000),
        onFrame: (_channel, frame) => {
          if (frame.usage_interval_ms !== undefined)
            this.#usageReports.start(frame.usage_interval_ms, clock.now().monotonicMs, systemRandom);
          this.#driver.post({ kind: 'frame', frame });
        },
        onLost: (reason, detail) => {
          logger.info({ reason, detail }, 'lost connection to the master');
          this.#usageReports.stop();
          this.#driver.post({ kind: 'link-lost' });
        },
        // The link client already logs each master's refusal.
        onRefused: () => undefined,
      },
    });
  }

  get destroyErrors(): number {
    return this.#destroyErrors;
  }

  /** Passes the recovered state to the core and resolves once the result is durable. Call `join` afterwards. */
  async recover(
    checkpoint: CheckpointState,
    containerStates: ReadonlyMap<string, RecoveredContainerState>,
  ): Promise<void> {
    const { sandboxes, secretValues, volumes } = this.#options;
    const agentId = checkpoint.agent?.agent_info.id?.value;
    if (agentId !== undefined) await sandboxes.open(agentId);
    await this.#commandChecks.clean();
    this.#recovered = true;
    await this.#driver.postDurably({ kind: 'recovered', checkpoint, containerStates, secrets: secretValues.load() });
    this.#volumeGate.recover();
    volumes.identities.watch((identities) => this.#driver.post({ kind: 'volume-identities', identities }));
    this.#options.networkMounts?.watchNodes((nodes) => this.#driver.post({ kind: 'csi-nodes', nodes }));
    this.#options.drivers?.listener.open();
    await this.#hostMonitor.checkNow();
    const live = liveContainerIdsIn(this.#options.core.view);
    void sandboxes.retireLeftovers(agentId, (containerId) => live.has(containerId));
  }

  /** Starts the monitors and connects to the master. */
  join(): void {
    this.#oversubscription.start();
    this.usage.start(() => {
      this.#memory.check();
      this.io.sample();
      const { clock, core } = this.#options;
      if (!core.view.registered) return;
      const usage = this.#usageReports.poll(clock.now().monotonicMs, () => this.usage.takeReport());
      if (usage !== undefined) this.#link.send(CHANNEL, { usage });
    });
    this.#link.start();
    const { clock, core, sandboxes } = this.#options;
    this.#logMarks = sandboxes.createLogMarkPoller(core.view, clock);
    this.#logMarks.begin();
  }

  /** Records whether checkpoint commits are blocked waiting for disk space. */
  setCheckpointBlocked(isBlocked: boolean): void {
    if (this.#recovered) this.#hostMonitor.setCheckpointBlocked(isBlocked);
  }

  unregister(): void {
    this.#driver.post({ kind: 'unregister' });
  }

  stopTasks(): void {
    this.#driver.post({ kind: 'stop-tasks' });
  }

  /** Reports a container exit and resolves once it is durable. Must not be called before `recover`. */
  async onTerminated(reported: ContainerTermination): Promise<void> {
    const termination = this.backups.finish(reported);
    this.#options.clones.forget(termination.containerId);
    this.#portConflicts.forget(termination.containerId);
    if (this.#commandChecks.onTerminated(termination)) return;
    const { core, sandboxes } = this.#options;
    const tasks = [...(termination.waitStatus === 0 ? [] : core.view.frameworks.values())]
      .flatMap((framework) => [...framework.tasks.values()])
      .filter(({ container }) => container.id === termination.containerId);
    const explained = this.usage.meter.finish(this.#memory.explain(termination));
    // The notice precedes the terminal status, after which clients stop reading the log.
    const notice = this.#writeExitNotice(explained);
    if (notice !== undefined) await notice;
    await this.#driver.postDurably({ kind: 'container-terminated', termination: explained });
    // Until the core has seen the exit, the recovery or a resize could track the container again.
    this.#volumeGate.release(termination.containerId);
    for (const task of tasks) sandboxes.keepIfFailed(core.view.agentInfo.id?.value ?? '', task);
  }

  #writeExitNotice(termination: ContainerTermination): Promise<void> | undefined {
    const { core, sandboxes } = this.#options;
    const { containerId } = termination;
    const [executor] = core.view.findLiveContainer(containerId) ?? [];
    const task = executor?.info === undefined ? executor?.tasks.get(executor.executorId) : undefined;
    const phrase = task && jobIdOfTask(task.taskId) !== undefined ? describeTaskExit(task, termination) : undefined;
    if (task === undefined || phrase === undefined) return undefined;
    const { executorId, frameworkId } = task;
    const agentId = core.view.agentInfo.id?.value ?? '';
    return writeExitNotice(sandboxes.path({ agentId, frameworkId, executorId, containerId }), phrase);
  }

  get hasRecovered(): boolean {
    return this.#recovered;
  }

  /** Stops the shell. Containers keep running; launches whose command has not started are aborted. */
  async close(): Promise<void> {
    const notified = this.#link.close();
    this.#hostMonitor.close();
    void this.disks.close();
    this.#oversubscription.close();
    this.usage.close();
    this.#launches.close();
    this.executors.close();
    this.#checks.close();
    this.#portConflicts.close();
    this.backups.close();
    const ended = Promise.allSettled([
      ...this.#signalling,
      this.#commandChecks.close(),
      this.#logMarks?.close(),
      this.#volumeGate.close(),
    ]);
    await Promise.race([ended, delay(SIGNAL_FLUSH_TIMEOUT_MS, undefined, { ref: false })]);
    await Promise.all([notified, this.#driver.stop()]);
  }

  /**
   * Forwards a launch event. A failure triggers a host resource check, because its cause may affect further launches.
   */
  #onLaunchEvent(event: AgentEvent): void {
    this.#driver.post(event);
    if (event.kind !== 'container-launch-failed') return;
    this.#options.images.release(event.containerId);
    this.backups.release(event.containerId);
    this.#portConflicts.forget(event.containerId);
    this.#volumeGate.release(event.containerId);
    void this.#hostMonitor.checkNow();
  }

  async #prepare(request: LaunchRequest): Promise<ContainerSpec> {
    const spec = await this.#preparer.prepare(request);
    await this.#volumeGate.admitLaunch(request);
    await this.#portConflicts.inspect(request);
    if (spec.environment[BACKUP_PLAN_VARIABLE] === undefined) return spec;
    // A task with the backup variable must either run the backup worker or fail. Its own command must never run,
    // because the masters may have exempted it from the requirement to use an image.
    if ((request.executor ?? request.within) !== undefined || !isBackupTask(request.task))
      throw new Error(`${BACKUP_PLAN_VARIABLE} is reserved for backup tasks, which have no image, volumes or checks`);
    const { isolation } = this.#options.containerizer.featuresFor(spec.containerInfo);
    const owner = await this.#preparer.idsOf(spec.user);
    return this.backups.prepare(request, spec, owner, isolation, readExpectedVolumes([request.task]));
  }

  #perform(effect: ShellEffect): void {
    const { containerizer, logger, onEnd, onRegistered, core } = this.#options;
    switch (effect.kind) {
      case 'send':
        this.#link.send(CHANNEL, effect.frame);
        break;
      case 'launch':
        this.#launches.begin(effect.launch);
        this.#hostMonitor.onLaunch();
        break;
      case 'release-launch':
        this.#launches.release(effect.containerId);
        break;
      case 'abort-launch':
        this.#launches.abort(effect.containerId);
        break;
      case 'terminate-container':
        this.#attempt(effect.containerId, 'signal', this.#terminate(effect.containerId));
        break;
      case 'destroy-container':
        this.#attempt(effect.containerId, 'destroy', containerizer.destroy(effect.containerId));
        break;
      case 'resize-container':
        void this.#resize(effect);
        break;
      case 'resize-task':
        void this.#resizeTask(effect);
        break;
      case 'respond-to-executor':
        this.executors.answer(effect.id, effect.rejection);
        break;
      case 'send-to-executor':
        this.executors.send(effect.stream, effect.event);
        break;
      case 'end-executor-stream':
        this.executors.end(effect.stream);
        break;
      case 'send-to-driver':
        this.#driverSessions?.send(effect.outgoing);
        break;
      case 'forget-driver':
        this.#driverSessions?.forget(effect.containerId);
        break;
      case 'dismiss-driver':
        this.#driverSessions?.dismiss(effect.from);
        break;
      case 'check':
        this.#checks.begin(effect.check);
        break;
      case 'store-secrets':
        this.#options.secretValues.store(effect.containerId, effect.secrets);
        break;
      case 'remove-secrets':
        this.#options.secretValues.remove(effect.containerId);
        break;
      case 'change-volumes':
        void this.#changeVolumes(effect);
        break;
      case 'mount-volume':
        this.#options.networkMounts?.mount(effect.mount, effect.request, this.#progressListenerOf(effect.mount));
        break;
      case 'resume-mount':
        this.#options.networkMounts?.resume(effect.mount, this.#progressListenerOf(effect.mount));
        break;
      case 'unmount-volume':
        this.#options.networkMounts?.unmount(effect.mount, this.#progressListenerOf(effect.mount));
        break;
      case 'admitted':
        void this.#preparer.openSandboxes(effect.agentId);
        break;
      case 'update-scope':
        this.#options.scopes?.update(agentScopeKey(effect.framework_id.value, effect.scope.id), effect.scope);
        break;
      case 'update-private-ports':
        void this.#options.privatePorts?.update(effect.rules, () =>
          this.#driver.post({ kind: 'private-ports-applied', id: effect.id }),
        );
        break;
      case 'resolve-image':
        void this.#options.images
          .resolve(effect)
          .then((image) => this.#driver.post({ kind: 'image-resolved', id: effect.id, image }));
        break;
      case 'registered':
        // The master could not delete the scopes of tasks that ended while it was away.
        this.#options.scopes?.retain(liveScopeKeysIn(core.view));
        onRegistered(core.view.agentInfo.id?.value ?? '');
        break;
      case 'retire-sandbox':
        this.#retire(effect);
        break;
      case 'reconnect':
        this.#link.reconnect(effect.detail);
        break;
      case 'log':
        logger[effect.level](effect.fields, effect.message);
        break;
      case 'end':
        onEnd(effect.end);
        break;
      default:
        unreachable(effect);
    }
  }

  #progressListenerOf(volume: Volume): (progress: MountProgress) => void {
    return (progress) => this.#driver.post({ kind: 'mount-progress', volume, progress });
  }

  /** Sends SIGTERM, or SIGINT to a backup. The grace period starts even if signaling fails. */
  #terminate(containerId: string): Promise<void> {
    // Every process gets the signal, and restic before 0.17 removes its lock from the repository only after SIGINT.
    const signal = this.backups.has(containerId) ? SIGINT : SIGTERM;
    const send = () => this.#options.containerizer.signal(containerId, signal);
    // Cancels any volume clone that has frozen the container before signalling, so that the task can use its grace
    // period.
    const sent = this.#options.clones.interrupt(containerId)?.then(send) ?? send();
    const notify = () => this.#driver.postDurably({ kind: 'container-signalled', containerId });
    const notified = sent.then(notify, notify);
    const forget = () => this.#signalling.delete(notified);
    this.#signalling.add(notified);
    notified.then(forget, forget);
    return sent;
  }

  #attempt(containerId: string, what: 'signal' | 'destroy', done: Promise<void>): void {
    done.catch((error: unknown) => {
      if (what === 'destroy') this.#destroyErrors += 1;
      this.#options.logger.error({ containerId, what, reason: getErrorMessage(error) }, `failed to ${what} container`);
    });
  }

  async #resize(effect: Extract<ShellEffect, { readonly kind: 'resize-container' }>): Promise<void> {
    const { containerId, size, volumes } = effect;
    const { containerizer, logger } = this.#options;
    const idsOf = (user?: string) => this.#preparer.idsOf(user);
    const deps = { containerizer, gate: this.#volumeGate, idsOf };
    try {
      await containerizer.update(containerId, size);
      const volumeFailures = volumes && (await this.#volumes.attach(containerId, volumes, deps));
      for (const [taskId, reason] of volumeFailures ?? [])
        logger.warn({ containerId, taskId, reason }, 'failed to attach the persistent volume of a task');
      this.#driver.post({ kind: 'container-resized', containerId, failure: undefined, volumeFailures });
    } catch (error) {
      this.#driver.post({ kind: 'container-resized', containerId, failure: getErrorMessage(error) });
    }
  }

  async #resizeTask(effect: Extract<ShellEffect, { readonly kind: 'resize-task' }>): Promise<void> {
    const { containerId, uuid } = effect;
    const failure = await this.#options.containerizer.resize(containerId, effect).then(
      () => undefined,
      (error: unknown) => getErrorMessage(error),
    );
    this.#driver.post({ kind: 'task-resized', uuid, failure });
  }

  async #changeVolumes(effect: Extract<ShellEffect, { readonly kind: 'change-volumes' }>): Promise<void> {
    const { uuid } = effect;
    const failure = await this.#options.volumes.change({ ...effect, key: formatUuid(uuid) }).then(
      () => undefined,
      (error: unknown) => getErrorMessage(error),
    );
    this.#driver.post({ kind: 'volumes-changed', uuid, failure });
  }

  /**
   * Creates the agent's sandbox directory. If that fails, as on a full disk, each launch retries it once before
   * failing.
   */
  #retire(effect: Extract<ShellEffect, { readonly kind: 'retire-sandbox' }>): void {
    const agentId = this.#options.core.view.agentInfo.id?.value;
    if (agentId !== undefined) this.#options.sandboxes.retire({ agentId, ...effect });
  }

  #address(): AgentAddress {
    const { ip, hostname } = this.#options.locate();
    return { ip, hostname };
  }
}
