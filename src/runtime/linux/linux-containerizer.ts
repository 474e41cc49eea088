/**
 * The Linux containerizer. Isolators define a container, the launcher starts a supervisor that creates it, and the
 * supervisor's exit marks its termination. Invariants: a container is in exactly one of `#launching` and `#running`; a
 * failed launch leaves nothing; `onTerminated` is called once, after the cgroup is removed and before the record is.
 */

import { cpus, totalmem } from 'node:os';
import { Duplex } from 'node:stream';
import { setTimeout as delay } from 'node:timers/promises';
import { getErrorMessage, MesoError } from '../../base/error.js';
import { withoutUndefined } from '../../base/json-object.js';
import { SIGTERM } from '../../base/signals.js';
import { deferred } from '../../base/system/deferred.js';
import type { LabelledCause } from '../../wire/failure-cause.js';
import type { AbandonedWorkDir } from '../../wire/gen/mesoctl-link.js';
import type * as mesos from '../../wire/gen/mesos.js';
import { isSystemContainer } from '../../wire/system-container.js';
import { Cgroup } from '../cgroups/cgroup.js';
import { type ForeignContainers, listAbandonedWorkDirs } from '../cgroups/foreign-containers.js';
import { OomGroupKillSuspender } from '../cgroups/oom-groups.js';
import { isShortOfPids } from '../cgroups/pids.js';
import { findMemoryRecord } from '../cgroups/read-memory.js';
import { isContainerId } from '../cgroups/root.js';
import type {
  ContainerCheckpoint,
  ContainerFeatures,
  Containerizer,
  ContainerProcess,
  ContainerResize,
  ContainerSpec,
  ContainerTermination,
  ContainerToRecover,
  ExecUserScope,
  HelperProcessCgroup,
  PortTarget,
  RecoveredContainer,
  VolumeFailures,
  VolumeUpdate,
  XfsProjectIdCounts,
} from '../containerizer.js';
import type { ContainerResources, Isolator } from '../isolators/isolator.js';
import { CLONE_NEWNET } from '../isolators/namespaces/clone-flags.js';
import { launchError } from '../launcher/failure.js';
import { encodeLaunchPlan, type LaunchPlan } from '../launcher/launch-plan.js';
import type { Launcher, LaunchHandle } from '../launcher/launcher.js';
import type { StartedProcesses } from '../launcher/protocol.js';
import { containerClassOf } from '../lxc/system-container.js';
import { type LimitContext, limitStatistics, nestedLimitStatistics } from '../monitoring/limit-statistics.js';
import { hasOwnNetwork } from '../network/port-connection.js';
import { isSameProcess } from '../process/process-tree.js';
import type { RecordStore } from '../state/record-store.js';
import type { ContainerStreams } from '../streams/container-streams.js';
import { SupervisorStreams } from '../streams/supervisor-streams.js';
import { findUnsupported, hasOwnLimits } from '../validation/support.js';
import { confineInNewCgroup } from './confinement.js';
import type { Container } from './container.js';
import { cancelled, launcherLost, notRunning } from './container-errors.js';
import { type HostRuntime, openHostRuntime } from './host-runtime.js';
import { LaunchPreparation } from './launch-preparation.js';
import type { LinuxContainerizer, LinuxContainerizerOptions } from './linux-containerizer-options.js';
import { TaskGroupContainers, type TaskGroupParentContainer } from './outer-containers.js';
import { destroyOrphans, killOrphanedInit, recoverTermination } from './recovery.js';
import { resizeContainers } from './resize.js';
import { hasSucceeded, killedTermination, statusRecordToTermination } from './termination.js';

/** A launch fails after the launcher has died this many times during it. */
const MAX_LOST_LAUNCHES = 3;
/** Timeout for a supervisor to roll back a launch after its launcher died. */
const UNDO_TIMEOUT_MS = 5000;
const UNDO_POLL_MS = 20;
/** Time to wait for an unkillable process before reporting it and giving up. */
const EMPTY_TIMEOUT_MS = 60_000;

/** How long `close` waits for pending launches and terminations. */
const CLOSE_TIMEOUT_MS = 5000;
/** How long to wait for the last supervisor, which reports just before it exits. */
const REMOVE_TIMEOUT_MS = 1000;

interface Launching {
  /** Aborted when the container is destroyed during its launch. */
  readonly cancel: AbortController;
  container?: Container | undefined;
}

/**
 * Creates the containerizer: verifies the requested isolation, locks the runtime directory and cgroup root, and starts
 * the launcher. Throws MesoError ISOLATION_MISSING, BAD_INPUT, SUPERVISOR_MISSING or WORK_DIR_LOCKED. Call `recover`
 * before the first launch.
 */
export async function createLinuxContainerizer(options: LinuxContainerizerOptions): Promise<LinuxContainerizer> {
  return new RunningContainerizer(options, await openHostRuntime(options));
}

class RunningContainerizer implements LinuxContainerizer {
  readonly #launching = new Map<string, Launching>();
  readonly #running = new Map<string, Container>();
  readonly #oomGroups = new OomGroupKillSuspender(this.#running);
  /** Pending launches and terminations, which `close` waits for. */
  readonly #work = new Set<Promise<unknown>>();
  readonly #isolators: readonly Isolator[];
  readonly #launcher: Launcher;
  readonly #records: RecordStore;
  readonly #preparation: LaunchPreparation;
  readonly #limitContext: LimitContext;
  readonly #outers: TaskGroupContainers;
  #foreign: ForeignContainers = new Map();
  #isClosed = false;

  constructor(
    private readonly options: LinuxContainerizerOptions,
    private readonly machine: HostRuntime,
  ) {
    this.#isolators = machine.isolators;
    this.#launcher = machine.launcher;
    this.#records = machine.records;
    this.#preparation = new LaunchPreparation(options, machine, this.#running);
    this.#outers = new TaskGroupContainers(machine.isolators, machine.cgroupRoot);
    this.#limitContext = {
      isCpuRequestHard: options.enableCfs && machine.isolation.includes('cgroups/cpu'),
      machine: { cpus: cpus().length, memBytes: totalmem() },
    };
  }

  get isolation(): readonly string[] {
    return this.machine.isolation;
  }

  usesVolumeLinks(): boolean {
    return !this.isolation.includes('namespaces/mnt') || this.#preparation.hasLinks();
  }

  get projects(): XfsProjectIdCounts | undefined {
    return this.machine.isolators.flatMap((isolator) => isolator.projectCounts?.() ?? [])[0];
  }

  get gpus(): Containerizer['gpus'] {
    return this.#isolators.find((isolator) => isolator.listGpus)?.listGpus?.();
  }

  featuresFor(): ContainerFeatures {
    return {
      isolation: this.isolation,
      supportsTeams: this.machine.teams.isSupported,
      toHostUser: (user) => this.#preparation.toHostUser(user),
    };
  }

  get launcherPid(): number | undefined {
    return this.#launcher.pid;
  }

  launch(spec: ContainerSpec, starting: (checkpoint: ContainerCheckpoint) => Promise<void>): Promise<ContainerProcess> {
    return this.#track(this.#launch(spec, starting));
  }

  async #launch(
    spec: ContainerSpec,
    starting: (checkpoint: ContainerCheckpoint) => Promise<void>,
  ): Promise<ContainerProcess> {
    const { containerId } = spec;
    this.#validateSpec(spec);
    const launching: Launching = { cancel: new AbortController() };
    this.#launching.set(containerId, launching);
    this.#outers.enter(spec);
    try {
      const plan = await this.#preparation.prepare(spec, launching.cancel.signal);
      await this.#oomGroups.enter(spec);
      if (launching.cancel.signal.aborted) throw cancelled(containerId);
      return await this.#start(spec, plan, launching, async (checkpoint) => {
        await this.#preparation.confirmParentRunning(spec);
        await starting(checkpoint);
      });
    } catch (thrown) {
      const error = launching.cancel.signal.aborted ? cancelled(containerId) : thrown;
      await this.#cleanUp(spec);
      if (error instanceof MesoError && error.code === 'LAUNCH_FAILED') throw error;
      throw new MesoError('LAUNCH_FAILED', getErrorMessage(error), { cause: error, details: { containerId } });
    } finally {
      this.#launching.delete(containerId);
    }
  }

  async recover(
    checkpoints: readonly ContainerToRecover[],
  ): Promise<readonly (RecoveredContainer & { readonly containerId: string })[]> {
    const recovered = await Promise.all(
      checkpoints.map(async (checkpoint) => ({
        containerId: checkpoint.containerId,
        ...(await this.#recoverOne(checkpoint)),
      })),
    );
    const known = new Set([
      ...this.#running.keys(),
      ...this.#launching.keys(),
      ...checkpoints.map((c) => c.containerId),
    ]);
    this.#foreign = await destroyOrphans(known, this.machine, this.options);
    await this.#releaseOrphanedResources();
    return recovered;
  }

  listAbandonedWorkDirs(): Promise<readonly AbandonedWorkDir[]> {
    return listAbandonedWorkDirs(this.#foreign);
  }

  async signal(containerId: string, signalNumber: number): Promise<void> {
    await Promise.all(
      this.#programsOf(containerId).map(async (id) => {
        const container = this.#running.get(id);
        if (container !== undefined && signalNumber === SIGTERM) container.isStopping = true;
        await container?.signal(this.#preparation.docker.translateSignal(id, signalNumber));
      }),
    );
  }

  async destroy(containerId: string): Promise<void> {
    await Promise.all(this.#programsOf(containerId).map((id) => this.#destroy(id)));
  }

  /** Returns the children of a task group container, or else the container itself. */
  #programsOf(containerId: string): readonly string[] {
    return this.#outers.find(containerId)?.inside ?? [containerId];
  }

  async #destroy(containerId: string): Promise<void> {
    this.#launching.get(containerId)?.cancel.abort();
    await this.#find(containerId)?.kill();
  }

  async attach(containerId: string): Promise<ContainerStreams> {
    const container = this.#find(containerId);
    if (container === undefined) throw notRunning(containerId);
    return SupervisorStreams.open(container.recordDir);
  }

  cgroupOf(containerId: string): string | undefined {
    return this.#find(containerId)?.cgroup?.path;
  }

  userScopeOf(containerId: string): ExecUserScope {
    return this.#preparation.docker.has(containerId) ? 'image' : 'host';
  }

  dial(containerId: string, address: PortTarget): Duplex {
    const container = this.#find(containerId);
    return container === undefined ? new Duplex().destroy(notRunning(containerId)) : container.dial(address);
  }

  /** Finds a container that is running or has reached its `starting` callback. */
  #find(containerId: string): Container | undefined {
    return this.#running.get(containerId) ?? this.#launching.get(containerId)?.container;
  }

  async confine(pid: number, resources: ContainerResources): Promise<HelperProcessCgroup | undefined> {
    const { cgroupRoot, isolators } = this.machine;
    if (cgroupRoot === undefined) return undefined;
    const { end } = await confineInNewCgroup(pid, resources, { cgroupRoot, isolators, clock: this.options.clock });
    const released = deferred<void>();
    void this.#track(released.promise);
    return { end: () => end().finally(released.resolve) };
  }

  async update(containerId: string, resources: ContainerResources): Promise<void> {
    const outer = this.#outers.find(containerId);
    if (outer !== undefined) return this.#outers.resize(outer, resources);
    const container = this.#running.get(containerId);
    if (container === undefined || container.within !== undefined) return;
    await container.changes.run(async () => {
      for (const isolator of this.#isolators) await isolator.update(container, resources);
      container.resources = resources;
    });
  }

  updateVolumes(containerId: string, update: VolumeUpdate): Promise<VolumeFailures> {
    return this.#track(this.#preparation.liveVolumes.update(this.#running.get(containerId), update));
  }

  async resize(containerId: string, { isDryRun = false, outerSize, size }: ContainerResize): Promise<void> {
    const container = this.#running.get(containerId);
    if (container === undefined) throw notRunning(containerId);
    const outer = outerSize === undefined ? undefined : this.#outers.findParent(container);
    const parent = outer === undefined || outerSize === undefined ? [] : [{ container: outer, size: outerSize }];
    await (outer ?? container).changes.run(() =>
      resizeContainers(this.#isolators, [{ container, size }, ...parent], isDryRun),
    );
  }

  async usage(containerId: string): Promise<mesos.ResourceStatistics | undefined> {
    const container = this.#running.get(containerId) ?? this.#outers.find(containerId);
    if (container === undefined) return undefined;
    const parts = await Promise.all(this.#isolators.map((isolator) => isolator.usage(container).catch(() => ({}))));
    const measured: Partial<mesos.ResourceStatistics> = Object.assign({}, ...parts.map(withoutUndefined));
    const allowed = this.#limitsOf(container, measured);
    const timestamp = this.options.clock.now().unixMs / 1000;
    return { timestamp, ...measured, ...withoutUndefined(allowed) };
  }

  #limitsOf(
    container: Container | TaskGroupParentContainer,
    measured: Partial<mesos.ResourceStatistics>,
  ): Partial<mesos.ResourceStatistics> {
    const limitsOf = (resources: ContainerResources | undefined) =>
      resources === undefined ? {} : limitStatistics(resources, this.#limitContext);
    const own = limitsOf(container.resources);
    if (!('within' in container) || container.within === undefined) return own;
    const { containerId } = container.within;
    const parent = this.#outers.find(containerId) ?? this.#running.get(containerId);
    return nestedLimitStatistics(own, measured, limitsOf(parent?.resources));
  }

  async diagnose(containerId: string): Promise<LabelledCause | undefined> {
    return (await isShortOfPids(this.#find(containerId)?.cgroup)) ? 'pids-limit' : undefined;
  }

  async status(containerId: string): Promise<mesos.ContainerStatus | undefined> {
    const running = this.#find(containerId);
    const container = running ?? this.#outers.find(containerId);
    if (container === undefined) return undefined;
    const parts = await Promise.all(this.#isolators.map((isolator) => isolator.status(container).catch(() => ({}))));
    const own: mesos.ContainerStatus = { container_id: this.#idOf(containerId), executor_pid: running?.initPid };
    return Object.assign(own, ...parts.map(withoutUndefined)) as mesos.ContainerStatus;
  }

  /** Returns the ContainerID with its chain of parents. */
  #idOf(containerId: string): mesos.ContainerID {
    const within = this.#running.get(containerId)?.within;
    return within === undefined
      ? { value: containerId }
      : { value: containerId, parent: this.#idOf(within.containerId) };
  }

  async close(): Promise<void> {
    await this.#drainWork();
    await this.#launcher.close();
    this.#isClosed = true;
    await this.machine.ownNetworks?.close();
    await Promise.all(this.machine.isolators.map((isolator) => isolator.close()));
    this.machine.volumeDrivers.close();
    this.#records.close();
    await this.#drainWork();
    if (this.#running.size === 0) await this.machine.cgroupRoot?.removeWhenEmpty(this.options.clock, REMOVE_TIMEOUT_MS);
  }

  async #drainWork(): Promise<void> {
    await Promise.race([Promise.allSettled([...this.#work]), delay(CLOSE_TIMEOUT_MS, undefined, { ref: false })]);
  }

  #track<T>(work: Promise<T>): Promise<T> {
    const forget = () => this.#work.delete(work);
    this.#work.add(work);
    work.then(forget, forget);
    return work;
  }

  #hasProgram(containerId: string): boolean {
    return this.#launching.has(containerId) || this.#running.has(containerId);
  }

  #validateSpec(spec: ContainerSpec): void {
    const { containerId, within } = spec;
    const refuse = (why: string): never => {
      throw new MesoError('LAUNCH_FAILED', why, { details: { containerId } });
    };
    for (const id of within === undefined ? [containerId] : [containerId, within.containerId])
      if (!isContainerId(id)) refuse(`invalid container ID "${id}": it must be a UUID`);
    if (this.#hasProgram(containerId) || this.#outers.find(containerId) !== undefined)
      refuse(`the container ${containerId} already exists`);
    if (within?.size !== undefined && this.#hasProgram(within.containerId))
      refuse(`the parent container ${within.containerId} already exists and runs its own command`);
    if (spec.argv.length === 0) refuse('the container has no command to run');
    const unsupported = findUnsupported(spec, this.machine.isolation);
    if (unsupported !== undefined) refuse(`${unsupported} is not supported by this agent`);
  }

  /** Starts the container, and retries if the launcher dies before the program could start. */
  async #start(
    spec: ContainerSpec,
    plan: LaunchPlan,
    launching: Launching,
    starting: (checkpoint: ContainerCheckpoint) => Promise<void>,
  ): Promise<ContainerProcess> {
    for (let lost = 1; ; lost++) {
      const launch = this.#launcher.launch(encodeLaunchPlan(plan));
      const outcome = await launch.starting;
      if (outcome.kind === 'failed') throw launchError(spec.containerId, outcome.failure);
      if (outcome.kind === 'starting') {
        const container = this.#containerOf(spec, plan, outcome.processes);
        launching.container = container;
        return this.#runProgram(launch, { plan, spec }, container, () =>
          this.#release(launch, container, launching, starting),
        );
      }
      await this.#undo(plan);
      if (launching.cancel.signal.aborted) throw cancelled(spec.containerId);
      if (lost === MAX_LOST_LAUNCHES) throw launcherLost(spec.containerId);
    }
  }

  #containerOf(spec: ContainerSpec, plan: LaunchPlan, processes: StartedProcesses): Container {
    const { containerId, sandboxDir } = spec;
    const { cgroup, bootId, recordDir: runtimeDir } = plan;
    const containerizer = isSystemContainer(spec.containerInfo) ? ('lxc' as const) : undefined;
    const checkpoint = { containerId, ...processes, bootId, cgroup, runtimeDir, sandboxDir, containerizer };
    const process = { containerId, pid: processes.initPid, cgroup, checkpoint };
    const ownCgroup = cgroup === undefined ? undefined : new Cgroup(cgroup);
    const Kind = containerClassOf(checkpoint);
    const ownNetwork = plan.network !== undefined || (plan.cloneFlags & CLONE_NEWNET) !== 0;
    return new Kind(process, ownCgroup, spec, spec.within, ownNetwork, !hasOwnLimits(spec));
  }

  async #runProgram(
    launch: LaunchHandle,
    { plan, spec }: { readonly plan: LaunchPlan; readonly spec: ContainerSpec },
    container: Container,
    release: () => Promise<void>,
  ): Promise<ContainerProcess> {
    await release();
    const started = await launch.started;
    if (started.kind === 'failed') throw launchError(container.containerId, started.failure);
    if (started.kind !== 'lost') this.#adopt(container, launch.gone);
    else if (spec.joins === undefined && spec.requiresConfirmedStart !== true) this.#adoptLost(container);
    else {
      // Fail the launch: the waiting client could not otherwise learn that the program never started.
      await container.kill();
      await launch.gone;
      await this.#undo(plan);
      throw launcherLost(container.containerId);
    }
    return container.process;
  }

  /** Watches a container whose launcher died while starting it. Its supervisor records whether the command ran. */
  #adoptLost(container: Container): void {
    const { supervisorPid, supervisorStartTicks } = container.process.checkpoint;
    this.#adopt(container, this.#launcher.watch(supervisorPid, supervisorStartTicks));
  }

  /** Isolates and checkpoints the container, then lets it exec. */
  async #release(
    launch: LaunchHandle,
    container: Container,
    launching: Launching,
    starting: (checkpoint: ContainerCheckpoint) => Promise<void>,
  ): Promise<void> {
    try {
      if (container.within !== undefined) await this.#outers.adopt(container);
      await Promise.all(this.#isolators.map((isolator) => isolator.isolate(container)));
      await starting(container.process.checkpoint);
      if (launching.cancel.signal.aborted) throw cancelled(container.containerId);
    } catch (error) {
      launch.cancel();
      await launch.gone;
      await this.#records.remove(container.containerId);
      throw error;
    }
    launch.go();
  }

  /** Waits for the supervisor to roll back a launch during which the launcher died. */
  async #undo(plan: LaunchPlan): Promise<void> {
    const { clock } = this.options;
    const deadlineMs = clock.now().monotonicMs + UNDO_TIMEOUT_MS;
    for (let quiet = 0; quiet < 5 && clock.now().monotonicMs < deadlineMs; await delay(UNDO_POLL_MS)) {
      const record = this.#records.findContainer(plan.containerId);
      const alive = record !== undefined && (await isSameProcess(record.supervisorPid, record.supervisorStartTicks));
      quiet = alive ? 0 : quiet + 1;
    }
    if (plan.cgroup !== undefined) {
      const cgroup = new Cgroup(plan.cgroup);
      await cgroup.empty(clock, UNDO_TIMEOUT_MS);
      await cgroup.remove();
    }
    await this.#records.remove(plan.containerId);
  }

  #adopt(container: Container, gone: Promise<void>): void {
    this.#running.set(container.containerId, container);
    container.watches = Promise.all(
      this.#isolators.map(async (isolator) => {
        const limitation = await isolator.watch(container);
        if (limitation === undefined) return undefined;
        container.limitation ??= limitation;
        await container
          .kill()
          .catch((error) => this.#warn(container, 'failed to kill a container that exceeded its limit', error));
        return limitation;
      }),
    );
    void gone.then(() =>
      this.#track(this.#onGone(container)).catch((error) => {
        this.#warn(container, 'failed to handle the termination of a container', error);
      }),
    );
  }

  /** Handles a supervisor's exit, with or without a status file. */
  async #onGone(container: Container): Promise<void> {
    const { containerId } = container;
    const record = this.#records.findStatus(containerId);
    if (record === undefined) await killOrphanedInit(containerId, this.machine);
    // The supervisor normally removes the cgroup before it exits.
    const left = container.cgroup?.exists() === true ? container.cgroup : undefined;
    if (record === undefined && left !== undefined) {
      const isEmpty = await left.empty(this.options.clock, EMPTY_TIMEOUT_MS);
      if (!isEmpty) this.options.logger.error({ containerId }, 'failed to kill the remaining processes of a container');
    }
    const memory = record?.memory ?? (left === undefined ? undefined : await findMemoryRecord(left));
    container.end({ memory });
    await container.watches;
    await left?.remove().catch((error) => this.#warn(container, 'cannot remove a cgroup', error));
    const gpus = this.gpus?.get(containerId);
    if (!hasSucceeded(record) && !container.isStopping) container.urgentCleanup.abort();
    await this.#cleanUp(container, container.urgentCleanup.signal);
    // The shutdown may have interrupted the wait for unsent data. The next agent resumes it and reports the exit.
    if (this.#isClosed) return;
    const termination =
      record === undefined
        ? killedTermination(containerId, memory, container.limitation)
        : statusRecordToTermination(containerId, record, container.limitation);
    this.#running.delete(containerId);
    await this.#report(gpus ? { ...termination, gpuIndexes: gpus.map(({ index }) => index) } : termination);
  }

  async #report(termination: ContainerTermination): Promise<void> {
    await this.options.events.onTerminated(termination);
    this.#records.expire(termination.containerId);
  }

  async #recoverOne({
    containerInfo,
    resources,
    within,
    ...checkpoint
  }: ContainerToRecover): Promise<RecoveredContainer> {
    const { containerId, supervisorPid, supervisorStartTicks } = checkpoint;
    const cgroup = checkpoint.cgroup === undefined ? undefined : new Cgroup(checkpoint.cgroup);
    const isThisBoot = checkpoint.bootId === this.machine.bootId;
    const initPid = checkpoint.initPid ?? this.#records.findContainer(containerId)?.initPid;
    // A container that still delivers data is adopted too, so that its wait does not delay the recovery.
    const isLive = async () =>
      (await isSameProcess(supervisorPid, supervisorStartTicks)) ||
      (hasSucceeded(this.#records.findStatus(containerId)) && this.machine.ownNetworks?.hasUnacknowledged(containerId));
    if (isThisBoot && initPid !== undefined && (await isLive())) {
      const process = { containerId, pid: initPid, cgroup: checkpoint.cgroup, checkpoint };
      const Kind = containerClassOf(checkpoint);
      const sharesLimits = !hasOwnLimits({ containerInfo, within });
      const ownNetwork = hasOwnNetwork(checkpoint.runtimeDir);
      const container = new Kind(process, cgroup, resources, within, ownNetwork, sharesLimits);
      await this.#outers
        .takeOver(container)
        .catch((error) =>
          this.#warn(container, "failed to restore the resource limits of a task group's container", error),
        );
      for (const isolator of this.#isolators) await isolator.recover(this.#outers.findParent(container) ?? container);
      await this.#oomGroups.reconcile(container);
      this.#adopt(container, this.#launcher.watch(supervisorPid, supervisorStartTicks));
      return { state: 'running', process };
    }
    const termination = await recoverTermination(checkpoint, isThisBoot, this.machine, this.options);
    await this.#cleanUp({ containerId, within });
    this.#records.expire(containerId);
    return { state: 'ended', termination };
  }

  /** Cleans up a container, and its task group container if it was the last child. */
  async #cleanUp(container: Pick<ContainerSpec, 'containerId' | 'within'>, urgent?: AbortSignal): Promise<void> {
    await this.#oomGroups.leave(container.containerId);
    await this.#cleanupIsolators(container.containerId, urgent);
    const outer = this.#outers.leave(container);
    if (outer === undefined) return;
    await this.#cleanupIsolators(outer.containerId);
    // The last supervisor has already removed the cgroup, unless it was killed.
    await outer.cgroup?.removeIfEmpty();
  }

  /** Releases the resources of containers lost in an agent or host crash. */
  async #releaseOrphanedResources(): Promise<void> {
    const isKnown = (id: string) => this.#hasProgram(id) || this.#outers.find(id) !== undefined;
    const left = this.machine.stateStore.containers().filter((containerId) => !isKnown(containerId));
    await Promise.all(left.map((containerId) => this.#cleanupIsolators(containerId)));
  }

  /** Runs `cleanup` in reverse order and continues after failures. */
  async #cleanupIsolators(containerId: string, urgent?: AbortSignal): Promise<void> {
    for (const isolator of [...this.#isolators].reverse())
      await isolator.cleanup(containerId, urgent).catch((error) => {
        this.#warn({ containerId }, 'isolator cleanup failed', error, { isolator: isolator.name });
      });
    await this.#preparation.forget(containerId).catch((error) => {
      this.#warn({ containerId }, 'cannot delete the records of a container', error);
    });
  }

  #warn({ containerId }: Pick<Container, 'containerId'>, message: string, error: unknown, fields: object = {}): void {
    this.options.logger.warn({ containerId, ...fields, reason: getErrorMessage(error) }, message);
  }
}
