/**
 * Shared state and helpers that every function of the core receives. There is one per core; `now` is the time of the
 * current step.
 */

import type { Instant } from '../../../base/clock.js';
import { LogRateLimiter } from '../../../base/log-rate-limiter.js';
import type { Random } from '../../../base/random.js';
import type { Rejection } from '../../../base/rejection.js';
import { type TimerHandle, Timers } from '../../../base/timers.js';
import { architectureOf } from '../../../wire/agent-features.js';
import { isPlatformMissing, isSandboxFault } from '../../../wire/failure-cause.js';
import type * as mesos from '../../../wire/gen/mesos.js';
import type { QuotaConfig } from '../../../wire/gen/quota.js';
import type { OfferRequestReport } from '../../../wire/offer-requests.js';
import { DEFAULT_STABILITY_PERIOD_MS } from '../../diagnosis/failure-streak.js';
import type { ClusterCapacity, measureOffers } from '../../placement/capacity.js';
import type { PlacementInput, PlacementResult } from '../../placement/placement.js';
import { resourceProfileOf, type ScalarMilliAmounts } from '../../placement/resource-profile.js';
import type { App, Rollout } from '../../records/apps.js';
import type { Deletion } from '../../records/deletions.js';
import type { InstancePlacement } from '../../records/instances.js';
import type { Reservation } from '../../records/reservations.js';
import type { AppSpec } from '../../spec/app-spec.js';
import { prefersDockerEngine } from '../../spec/images/docker-requirements.js';
import type { RunSpec } from '../../spec/job-spec.js';
import type { TakenPorts } from '../../spec/network/service-ports.js';
import { projectNameOf } from '../../spec/project-spec.js';
import type {
  ClaimCandidate,
  ClaimsView,
  JobSchedulerContext,
  JobSchedulerHooks,
  LaunchedWork,
  RunOutlook,
} from '../protocol/job-hooks.js';
import type { JobRecord, JobsView } from '../protocol/job-protocol.js';
import type { ProjectRecord } from '../protocol/project-protocol.js';
import type { ServicesEvent } from '../protocol/protocol.js';
import type { AppEntry, InstanceListener } from '../state/app-entry.js';
import { isBackupJob } from '../state/backup-jobs.js';
import { GpuFailures } from '../state/gpu-failures.js';
import { ALL_WORK, type FailedLaunch } from '../state/launch-failures.js';
import { findOwningProject } from '../state/projects.js';
import { ServicesState } from '../state/services-state.js';
import { IncrementalWork } from './incremental-work.js';
import { KillTracker } from './kills.js';
import { Outbox } from './outbox.js';
import { PortCooldown } from './port-cooldown.js';

/**
 * The default of Marathon's --task_launch_timeout. Each status update restarts the timeout, and an agent sends updates
 * while a download progresses, so only a stalled download times out.
 */
const DEFAULT_LAUNCH_TIMEOUT_MS = 300_000;

/** The limit on concurrent launches is the number of agents, clamped to this range. */
const CONCURRENT_LAUNCHES = { min: 1_000, max: 4_000 };

const BATCH_MS = 5_000;

const NO_JOBS: JobsView = {
  jobs: new Map(),
  archive: { isLoaded: true, misses: 0, entries: new Map() },
  findJob: () => undefined,
  stalls: new Map(),
  queue: { list: () => [], find: () => undefined, findWithoutPosition: () => undefined },
  runsOf: () => [],
  findRun: () => undefined,
  membersOf: () => [],
  activeMembersOf: () => new Map(),
};

export interface ServicesCoreOptions {
  readonly random: Random;
  readonly uuid: () => string;
  /** The placement function, `matchOffersInTimeSlices`. Each `next()` does a small amount of work. */
  readonly match: (input: PlacementInput) => Iterator<undefined, PlacementResult>;
  /** The number of agents from which roles request particular offers. Tests lower it to model large clusters. */
  readonly minAgentsForRequests?: number | undefined;
  /** Estimates what `match` can place. A different placement function needs its own. */
  readonly measureOffers?: typeof measureOffers | undefined;
  /**
   * Assigns the service ports that are 0, preferring those of `previous`. `taken` holds the ports of all other apps.
   */
  readonly assignServicePorts: (
    spec: AppSpec,
    previous: AppSpec | undefined,
    taken: TakenPorts,
    random: Random,
    maxPort?: number,
  ) => AppSpec | Rejection;
  readonly jobs?: JobSchedulerHooks | undefined;
  /** Maximum units of work per step, such as apps reconciled or offers matched. */
  readonly stepBudget?: number | undefined;
  /** The current size limit of the archive of deleted apps, in bytes of JSON. */
  readonly archiveBytes?: (() => number) | undefined;
  /** The heap limit of the process. If undefined, the memory of definitions and instances is not limited. */
  readonly memoryBytes?: number | undefined;
  /** Returns the store's capacity, which limits the number of instances. */
  readonly storeBytes?: (() => number) | undefined;
  /** How long a task may take to start without any status update. */
  readonly launchTimeoutMs?: number | undefined;
  /** How long the instances of a new configuration must stay ready before it is a rollback target. */
  readonly stabilityPeriodMs?: number | undefined;
  /** The value of --scope-subnet. */
  readonly scopeSubnet?: string | undefined;
  /** The value of --max-service-port. */
  readonly maxServicePort?: number | undefined;
}

/** Holds offers and places waiting instances on them. `OfferManager` implements and documents the methods. */
export interface OfferHandler {
  appPreempted(appId: string, agentId: string | undefined): void;
  readonly claims: ClaimHandler;
  readonly plans: {
    readonly loads: { readonly instanceChanged: InstanceListener };
    invalidate(): void;
    outlookOf(run: ClaimCandidate): RunOutlook;
  };
  offered(context: ServicesContext, offers: readonly mesos.Offer[]): void;
  rescinded(offerId: string): void;
  reported(report: OfferRequestReport): void;
  restart(leader?: { readonly hasBudgets: boolean; readonly hasRequests: boolean }): void;
  mayLackResources(role: string, runGroupKey: string): boolean;
  instancesPerPass(context: ServicesContext): number;
  appChanged(context: ServicesContext, appId: string): void;
  reconsiderOffersForCapabilities(): void;
  reconsiderOffers(roles?: Iterable<string>): void;
  jobsChanged(context: ServicesContext): void;
  volumesChanged(searches: readonly VolumeSearch[]): void;
  run(context: ServicesContext): boolean;
}

/** A reservation that needs an offer to be created, resized, freed or found. */
export interface VolumeSearch {
  readonly role: string;
  /** Returns the agents of which one must make that offer. */
  listAgentIds(): readonly string[];
  /** What the offer must contain, if that is worth a claim. */
  readonly room?: VolumeRoom | undefined;
}

/** The resources of new volumes, and of the tasks that will have to run beside them. */
export interface VolumeRoom extends Pick<ClaimCandidate, 'id' | 'key' | 'priority'> {
  readonly amounts: ScalarMilliAmounts;
}

/** Keeps the scheduler's claims. `ClaimManager` implements it. */
export interface ClaimHandler extends Pick<ClaimsView, 'reasonOf'> {
  requestReview(): void;
  pinsOf(role: string, key: string): ReadonlyMap<string, number> | undefined;
  handleResult(context: ServicesContext, event: Extract<ServicesEvent, { readonly kind: 'claim-result' }>): void;
}

/** Keeps reservations and their records consistent. `ReservationReconciler` implements and documents the methods. */
export interface ReservationHandler {
  readonly resizer: ResizeHandler;
  readonly storage: StorageHandler;
  connected(context: ServicesContext): void;
  invalidateDemand(): void;
  findRunObstacle(context: ServicesContext, run: RunSpec): string | undefined;
  run(context: ServicesContext): void;
  offered(context: ServicesContext, offers: readonly mesos.Offer[]): readonly mesos.Offer[];
  agentsChanged(context: ServicesContext, event: Extract<ServicesEvent, { readonly kind: 'agents' }>): void;
  scheduleReconciliation(context: ServicesContext, delayMs?: number): void;
}

/** Manages the volumes with a class. `StorageReconciler` implements and documents the methods. */
export interface StorageHandler {
  readonly searches: readonly VolumeSearch[];
  invalidate(): void;
  run(context: ServicesContext): boolean;
  operationsFor(context: ServicesContext, offer: mesos.Offer): readonly mesos.Offer_Operation[];
  handleResult(context: ServicesContext, event: Extract<ServicesEvent, { readonly kind: 'controller-result' }>): void;
}

/** Adjusts reservations to changed apps. `ReservationResizer` implements and documents the methods. */
export interface ResizeHandler {
  review(context: ServicesContext, appEntry: AppEntry): void;
  isSettled(context: ServicesContext, reservation: Reservation): boolean;
  forget(context: ServicesContext, instanceId: string): void;
  operationUpdated(context: ServicesContext, status: mesos.OperationStatus): void;
}

export class ServicesContext {
  readonly options: ServicesCoreOptions;
  readonly state = new ServicesState((...change) => this.offerManager.plans.loads.instanceChanged(...change));
  readonly outbox = new Outbox();
  readonly timers = new Timers<() => void>();
  /**
   * Ids of the apps with an instance that is kept running because its replacement could not start. They are reconciled
   * again when any agent changes.
   */
  readonly awaitingAgents = new Set<string>();
  /** Ids of apps that have changed since they were last reconciled. */
  readonly changed = new Set<string>();
  /** Names of the projects whose release may be able to advance. */
  readonly changedProjects = new Set<string>();
  readonly kills = new KillTracker();
  readonly offerManager: OfferHandler;
  readonly volumes: ReservationHandler;
  /** Returns why a return to this version may harm the data of a project's service or a protected volume. */
  readonly findRollbackRisk: (old: Pick<App, 'imageDigests' | 'spec'>) => string | undefined;
  readonly portCooldown = new PortCooldown();
  /** Ids of deployments that may be able to advance. */
  readonly checked = new Set<string>();
  readonly incrementalWork = new IncrementalWork();
  /** Ids of agents whose maintenance has become imminent or was cancelled. */
  readonly leavingAgents = new Set<string>();
  /** Ids of agents that may have instances with `isEvacuating`. */
  readonly evacuatingAgents = new Set<string>();
  /** Job records buffered during loading, because the job scheduler loads them all at once. */
  readonly jobRecords: JobRecord[] = [];
  /** Loaded project records, buffered until loading ends because a release consists of two records. */
  readonly projectRecords: ProjectRecord[] = [];
  /** The newest version among the loaded apps that an earlier release stored; '' if there is none. */
  newestLegacyVersion = '';
  reconcileRetry: TimerHandle | undefined;
  /** Timer for the reconciliation that runs after agents reregister with a new leader. */
  lateReconciliation: TimerHandle | undefined;
  /** Monotonic time of the last SUBSCRIBED. */
  connectedAtMs = 0;
  /**
   * The phase of task reconciliation. `listing`: `unanswered` is being filled. `receiving`: task digests are arriving.
   * `continuing`: more digests were requested. `waiting`: none of these.
   */
  reconciliationPhase: 'listing' | 'receiving' | 'continuing' | 'waiting' = 'waiting';
  /**
   * Ids of apps with instances that the master's task digests (per-agent task lists) have confirmed. These apps are
   * reconciled together once the master's response is complete.
   */
  readonly confirmedApps = new Set<string>();
  /** Ids of instances whose reconciliation the master has not answered yet. */
  readonly unanswered = new Set<string>();
  /**
   * Task pauses announced by live volume exports, by app or shared volume name. `untilMs` is the entry's expiry, in
   * monotonic ms.
   */
  readonly expectedPauses = new Map<string, { readonly maxPauseMs: number; readonly untilMs: number }>();
  readonly jobsHost: JobSchedulerContext;
  /** Limits the warning about mass health check failures. */
  readonly massFailureWarning = new LogRateLimiter({ now: () => this.#now });
  /** Rollouts that have ended since deployments were last checked. */
  readonly endedRollouts: Rollout[] = [];
  /** Pending timer by instance id. An instance has at most one. */
  readonly #instanceTimers = new Map<string, TimerHandle>();
  readonly #batchedApps = new Set<string>();
  #stepAt: number | undefined;
  #lastVersionMs = 0;
  #isWatchingSecrets = false;
  quotas: readonly QuotaConfig[] = [];
  #now: Instant = { monotonicMs: 0, unixMs: 0 };

  /** The handlers are injected, because their implementations depend on this class. */
  constructor(
    options: ServicesCoreOptions,
    offerManager: OfferHandler,
    volumes: ReservationHandler,
    findRollbackRisk: ServicesContext['findRollbackRisk'],
  ) {
    this.findRollbackRisk = findRollbackRisk;
    this.offerManager = offerManager;
    this.volumes = volumes;
    this.options = options;
    this.jobsHost = jobsHostOf(this);
  }

  get now(): Instant {
    return this.#now;
  }

  set now(now: Instant) {
    this.#now = now;
    this.state.monotonicMs = now.monotonicMs;
    this.state.unixMs = now.unixMs;
  }

  /** Age of the current master connection, or 0 while disconnected. No status updates arrive while disconnected. */
  get connectedForMs(): number {
    return this.state.framework.isConnected ? this.#now.monotonicMs - this.connectedAtMs : 0;
  }

  get jobs(): JobsView {
    return this.options.jobs?.view ?? NO_JOBS;
  }

  get capacity(): ClusterCapacity {
    return this.state.capacity;
  }

  /** Call this after the agents or the master's region have changed. */
  invalidateCapacity(): void {
    this.state.invalidateCapacity();
    this.offerManager.plans.invalidate();
    this.offerManager.claims.requestReview();
  }

  /** Records a failed launch, and returns whether the failure is attributed to the agent. */
  launchFailed(work: LaunchedWork, { agentId, host }: InstancePlacement, status: mesos.TaskStatus): boolean {
    const { hasStarted, id, nodes = 1, spec, units } = work;
    const { agents, launchFailures } = this.state;
    const launch = { agentId, host, message: status.message ?? status.state };
    if (isSandboxFault(status)) return launchFailures.failed(this, { ...launch, workId: ALL_WORK, role: undefined });
    // A workload with a shared volume has no alternative agents, because it must run on that volume's agent.
    const usable = spec.sharedVolumes ? [] : this.capacity.presentAgentIds(resourceProfileOf(spec), this.#now.unixMs);
    const missing = isPlatformMissing(status) && architectureOf(agents.get(agentId)?.features);
    // Docker Engine may hold the image for a platform that it emulates.
    const covers: FailedLaunch['covers'] = ({ features } = {}) =>
      architectureOf(features) === missing && !(features?.docker && prefersDockerEngine(spec));
    const architecture = missing && covers(agents.get(agentId)) && { agentId: missing, covers };
    return launchFailures.failed(
      this,
      { ...launch, ...architecture, workId: id, role: spec.role },
      { hasStarted, nodes, units, usable },
    );
  }

  avoidanceChanged({ agentId, workId }: Pick<FailedLaunch, 'agentId' | 'workId'>): void {
    const agent = this.state.agents.get(agentId);
    if (workId !== ALL_WORK) this.options.jobs?.avoidanceChanged(workId, this.jobsHost);
    else if (agent !== undefined) {
      agent.launchFault = this.state.launchFailures.faultOf(agentId);
      this.invalidateCapacity();
    }
    this.offerManager.reconsiderOffers();
  }

  /** The maximum number of concurrent launches (between ACCEPT and TASK_RUNNING). */
  get maxLaunching(): number {
    return Math.max(CONCURRENT_LAUNCHES.min, Math.min(CONCURRENT_LAUNCHES.max, this.state.agents.size));
  }

  get launching(): number {
    return this.state.launching + (this.options.jobs?.launching ?? 0);
  }

  get launchTimeoutMs(): number {
    return this.options.launchTimeoutMs ?? DEFAULT_LAUNCH_TIMEOUT_MS;
  }

  get stabilityPeriodMs(): number {
    return this.options.stabilityPeriodMs ?? DEFAULT_STABILITY_PERIOD_MS;
  }

  after(delayMs: number, run: () => void): TimerHandle {
    return this.timers.arm(this.#now.monotonicMs + Math.max(0, delayMs), run);
  }

  /** Schedules a core step at the given time, even if no event arrives. */
  stepAt(monotonicMs: number): void {
    if (this.#stepAt !== undefined && this.#stepAt <= monotonicMs && this.#stepAt > this.#now.monotonicMs) return;
    this.#stepAt = monotonicMs;
    this.timers.arm(monotonicMs, () => {});
  }

  /** Schedules a reconciliation of the app after `delayMs`, even if it does not change. */
  reconcileLater(appEntry: AppEntry, delayMs: number): void {
    this.timers.cancel(appEntry.reconcileTimer);
    appEntry.reconcileTimer = this.after(delayMs, () => this.changed.add(appEntry.app.spec.id));
  }

  /**
   * Schedules the app for reconciliation within `BATCH_MS`. Used for frequent changes that need no immediate action.
   */
  reconcileInBatch(appId: string): void {
    if (this.#batchedApps.size === 0)
      this.after(BATCH_MS, () => {
        for (const id of this.#batchedApps) this.changed.add(id);
        this.#batchedApps.clear();
      });
    this.#batchedApps.add(appId);
  }

  projectChanged(name: string | undefined): void {
    if (name !== undefined && this.state.projects.has(name)) this.changedProjects.add(name);
  }

  /** Sets the instance's timer, replacing any previous one. */
  setInstanceTimer(instanceId: string, delayMs: number, run: () => void): void {
    this.cancelInstanceTimer(instanceId);
    const handle = this.after(delayMs, () => {
      this.#instanceTimers.delete(instanceId);
      run();
    });
    this.#instanceTimers.set(instanceId, handle);
  }

  hasInstanceTimer(instanceId: string): boolean {
    return this.#instanceTimers.has(instanceId);
  }

  cancelInstanceTimer(instanceId: string): void {
    const handle = this.#instanceTimers.get(instanceId);
    if (handle === undefined) return;
    this.timers.cancel(handle);
    this.#instanceTimers.delete(instanceId);
  }

  /** Requests the masters' list of secrets, unless this term has done so already. */
  watchSecrets(): void {
    if (!this.#isWatchingSecrets) this.outbox.push({ type: 'now', kind: 'watch-secrets' });
    this.#isWatchingSecrets = true;
  }

  /** Returns a version timestamp for a new change. Versions strictly increase, even if the clock goes backwards. */
  newVersion(): string {
    this.#lastVersionMs = Math.max(Math.floor(this.#now.unixMs), this.#lastVersionMs + 1);
    return new Date(this.#lastVersionMs).toISOString();
  }

  /** Stores a deleted name in the step that removes its object, so that no reader sees neither. */
  recordDeletion(deleted: Omit<Deletion, 'at'>): void {
    const deletion = { ...deleted, at: this.now.unixMs };
    this.state.deletions.add(deletion);
    this.outbox.put({ kind: 'deletion', deletion });
    for (const id of this.state.deletions.trim(deletion.at, this.options.archiveBytes?.()))
      this.outbox.remove({ kind: 'deletion', id });
  }

  /** Records a version loaded from the store, so that new versions are later. */
  observeVersion(version: string): void {
    const ms = Date.parse(version);
    if (!Number.isNaN(ms)) this.#lastVersionMs = Math.max(this.#lastVersionMs, ms);
  }
}

function jobsHostOf(context: ServicesContext): JobSchedulerContext {
  const gpuFailures = new GpuFailures(context);
  return {
    get now() {
      return context.now;
    },
    get connectedForMs() {
      return context.connectedForMs;
    },
    get restoredAt() {
      return context.state.restoreRecord.restoredAt;
    },
    get runLimits() {
      return context.state.runLimits;
    },
    get capacity() {
      return context.capacity;
    },
    claims: {
      outlookOf: (run) => context.offerManager.plans.outlookOf(run),
      reasonOf: (run) => context.offerManager.claims.reasonOf(run),
    },
    launches: {
      failed: (work, place, status) => context.launchFailed(work, place, status),
      started: (runId, agentId) => context.state.launchFailures.started(context, runId, agentId),
      avoidedBy(runId) {
        const [ofLaunches, ofGpus] = [context.state.launchFailures.avoidedBy(runId), gpuFailures.avoidedBy(runId)];
        return ofGpus.length === 0 ? ofLaunches : new Set([...(ofLaunches ?? []), ...ofGpus]);
      },
      describe: (runId) =>
        [context.state.launchFailures.describe(runId) ?? [], gpuFailures.describe(runId)].flat().join(' ') || undefined,
    },
    gpuFailures,
    launchTimeoutMs: context.launchTimeoutMs,
    secrets: context.state.secrets,
    get teams() {
      return context.state.teams;
    },
    findVolumeObstacle: (run) => context.volumes.findRunObstacle(context, run),
    watchSecrets: () => context.watchSecrets(),
    findOtherOwner: (id, role) => context.state.findOtherOwner(id, role),
    isInProject: (spec) => findOwningProject(context.state, spec) !== undefined,
    put(record) {
      context.outbox.put(record);
      if (record.kind === 'job')
        context.state.haveBackupInputsChanged ||= context.state.backupGaps.has(record.job.spec.id);
      if (record.kind !== 'runs' && record.kind !== 'run') return;
      const { jobId } = record.kind === 'run' ? record.run : record;
      context.projectChanged(projectNameOf(jobId));
      const job = context.jobs.jobs.get(jobId);
      context.state.haveBackupInputsChanged ||=
        (record.kind === 'runs' && isBackupJob(job?.spec)) ||
        (job?.spec.run.sharedVolumes !== undefined && (job.isTemporary ?? context.state.backupGaps.has(jobId)));
    },
    remove: (name) => context.outbox.remove(name),
    recordDeletion: (deletion) => context.recordDeletion(deletion),
    kill: (kill) => context.kills.enqueue(kill),
    killed: (taskId) => context.kills.ended(context, taskId),
    demandChanged: () => context.offerManager.jobsChanged(context),
    rolesInUse: () => context.state.roles,
    countRole: (role, change) => context.state.countRole(role, change),
    push: (effect) => context.outbox.push(effect),
  };
}
