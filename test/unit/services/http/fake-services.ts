// Fake scheduler without a cluster. Changes apply to the desired state immediately, and tests add the running
// instances.

import { randomUUID } from 'node:crypto';
import { createSharedAbortController } from '../../../../src/base/system/shared-signal.js';
import { AppTable } from '../../../../src/services/core/model/app-table.js';
import type { ArchiveEntry, Deployment, Group } from '../../../../src/services/core/model/records.js';
import { ScopeIndex } from '../../../../src/services/core/model/scope-index.js';
import { SecretCatalog } from '../../../../src/services/core/model/secret-catalog.js';
import { TrafficStore } from '../../../../src/services/core/model/traffic-store.js';
import type { OrphanedReservation, ServicesView } from '../../../../src/services/core/model/view.js';
import type { JobChange, JobChangeResult } from '../../../../src/services/core/protocol/job-protocol.js';
import type {
  AppChangeResult,
  PublishedEvent,
  ServicesChange,
} from '../../../../src/services/core/protocol/protocol.js';
import { readApp } from '../../../../src/services/formats/marathon/read-app.js';
import type { App, ChangeAuthorAndMessage, Rollout } from '../../../../src/services/records/apps.js';
import type { Instance, TaskFailure } from '../../../../src/services/records/instances.js';
import type { Job, Run } from '../../../../src/services/records/jobs.js';
import type { LaunchQueueStatus } from '../../../../src/services/records/queues.js';
import type { ReservationStatus } from '../../../../src/services/records/reservations.js';
import type { ActiveScheduler } from '../../../../src/services/shell/services.js';
import { isSpecErrors } from '../../../../src/services/spec/spec-errors.js';

const BEGAN_MS = Date.parse('2026-01-02T10:00:00.000Z');

export class FakeServices implements ActiveScheduler {
  readonly apps = new AppTable();
  readonly groups = new Map<string, Group>();
  readonly archive = new Map<string, ArchiveEntry>();
  readonly deployments = new Map<string, Deployment>();
  readonly instances = new Map<string, Map<string, Instance>>();
  readonly versions = new Map<string, App[]>();
  readonly failures = new Map<string, TaskFailure>();
  readonly waits = new Map<string, LaunchQueueStatus>();
  readonly orphans: OrphanedReservation[] = [];
  readonly reservations: ReservationStatus[] = [];
  readonly rollouts = new Map<string, Rollout>();
  readonly secrets = new SecretCatalog();
  readonly revisions = new Map<string, number>();
  readonly runs = new Map<string, Run[]>();
  readonly jobs = {
    jobs: new Map<string, Job>(),
    archive: { isLoaded: true, misses: 0, entries: new Map() },
    findJob: (id: string): Job | undefined => this.jobs.jobs.get(id),
    runsOf: (id: string): readonly Run[] => this.runs.get(id) ?? [],
    findRun: (id: string) => [...this.runs.values()].flat().find((run) => run.id === id),
    queue: { list: () => [], find: () => undefined, findWithoutPosition: () => undefined },
    stalls: new Map<string, string>(),
    membersOf: () => [],
    activeMembersOf: () => new Map<number, Run>(),
  };
  /** All requested changes, in order. */
  readonly asked: { readonly change: ServicesChange; readonly by: ChangeAuthorAndMessage }[] = [];
  readonly jobsAsked: JobChange[] = [];
  /** Scripted results that replace the normal ones. Each change consumes one. */
  readonly answers: AppChangeResult[] = [];
  readonly listeners = new Set<(event: PublishedEvent) => void>();
  /** Tests abort it to end the term. */
  readonly term = createSharedAbortController();
  readonly termEnded = this.term.signal;
  readonly supportsReleases = async () => true;
  readonly supportsConditionGroups = async () => true;
  isLoaded = true;
  isProberCutOff = false;
  archiveStart: string | undefined;
  #changes = 0;

  readonly view: ServicesView;

  constructor() {
    const services = this;
    this.view = {
      teams: new Map(),
      get isLoaded() {
        return services.isLoaded;
      },
      get isProberCutOff() {
        return services.isProberCutOff;
      },
      areHealthKillsHeld: false,
      get archiveStart() {
        return services.archiveStart;
      },
      framework: { id: 'f-0001', isConnected: true },
      apps: this.apps,
      groups: this.groups,
      projects: new Map(),
      archive: this.archive,
      deletions: [],
      deployments: this.deployments,
      secrets: this.secrets,
      instancesOf: (id) => this.instances.get(id) ?? new Map(),
      hasReadyInstance: (id) => [...this.view.instancesOf(id).values()].some(({ isReady }) => isReady),
      agents: new Map(),
      hasAgentList: true,
      isAgentSuspect: () => false,
      scopes: new ScopeIndex(),
      usage: new Map(),
      backupRefusals: new Map(),
      ingresses: { since: 0, connected: [], lost: [] },
      ingressBlockers: new Map(),
      ingressWaits: { routeRevision: 0 },
      uncheckedVersionOf: () => undefined,
      backupGaps: new Map(),
      hasForgottenTask: () => false,
      hostPathHomesOf: () => undefined,
      orphanedCopyOf: () => undefined,
      traffic: new TrafficStore(),
      watchBackends: () => ({ take: () => new Set(this.apps.keys()) }),
      awayRevision: 0,
      awaySinceOf: () => undefined,
      unreadySinceOf: () => undefined,
      leaderVacancyOf: () => undefined,
      versionsOf: (id) => this.versions.get(id) ?? [],
      rolloutOf: (id) => this.rollouts.get(id),
      lockOf: (id) => [...this.deployments.values()].find(({ affectedApps }) => affectedApps.includes(id))?.id,
      requestFailureOf: () => undefined,
      routeIncidentsOf: () => undefined,
      lastFailureOf: (id) => this.failures.get(id),
      eventsOf: () => [],
      endedTasksOf: () => [],
      autoscalingOf: () => undefined,
      recentAgentsOf: () => [],
      allReservations: () => this.reservations,
      orphans: () => this.orphans,
      leftBehindVolumes: () => [],
      networkReservations: () => [],
      failingAgents: () => [],
      reservationsOf: (id) => this.reservations.filter(({ appId }) => appId === id),
      waitOf: (id) => this.waits.get(id),
      unusedOffersOf: () => [],
      revisionOf: (id) => this.revisions.get(id) ?? 0,
    };
  }

  async resolveImage() {
    return { outcome: 'FOUND' } as const;
  }

  async listSecrets(): Promise<[]> {
    return [];
  }

  async submitChange(change: ServicesChange, by: ChangeAuthorAndMessage): Promise<AppChangeResult> {
    this.asked.push({ change, by });
    const given = this.answers.shift();
    if (given !== undefined) return given;
    if (change.type !== 'apps') return { type: 'done' };
    if (change.apps.some(({ basedOn, id }) => (this.apps.get(id)?.version ?? null) !== basedOn))
      return { type: 'stale' };
    const version = this.nextVersion();
    for (const { id, spec } of change.apps) {
      if (spec === null) this.apps.delete(id);
      else this.put({ spec, version, lastScalingAt: version, lastConfigChangeAt: version, isDeleting: false, by });
    }
    return { type: 'deployed', deploymentId: randomUUID(), version };
  }

  async submitJobChange(change: JobChange): Promise<JobChangeResult> {
    this.jobsAsked.push(change);
    const { jobs } = this.jobs;
    if (change.type === 'put-job') {
      const { spec } = change;
      if (change.isNew === true && jobs.has(spec.id)) return { type: 'refused', status: 409, message: 'it is taken' };
      const job = { spec, version: this.nextVersion(), nextDueAt: BEGAN_MS };
      jobs.set(spec.id, job);
      return { type: 'job', job };
    }
    const job = jobs.get(change.jobId);
    if (job === undefined) return { type: 'unknown', what: `Job '${change.jobId}'` };
    if (change.type === 'delete-job') jobs.delete(change.jobId);
    return change.type === 'run-job' ? { type: 'run', run: this.startRun(job) } : { type: 'done' };
  }

  whenDurable(): Promise<boolean> {
    return Promise.resolve(true);
  }

  findReceipt(): undefined {
    return undefined;
  }

  /** Adds a run at the front of the job's list, which is ordered newest first. */
  startRun({ spec }: Job, more: Partial<Run> = {}): Run {
    const runs = this.runs.get(spec.id) ?? [];
    const id = `${spec.id}.run${runs.length}`;
    const run: Run = {
      id,
      jobId: spec.id,
      dueAt: BEGAN_MS,
      spec,
      state: 'waiting',
      attempt: 1,
      taskId: `${id}.1`,
      ...more,
    };
    this.runs.set(spec.id, [run, ...runs]);
    return run;
  }

  onPublished(listener: (event: PublishedEvent) => void): () => void {
    this.listeners.add(listener);
    return () => this.listeners.delete(listener);
  }

  publish(type: string, body: Readonly<Record<string, unknown>> = {}, isExtension = false): void {
    for (const listener of this.listeners) listener({ isExtension, type, at: BEGAN_MS, body });
  }

  /** Adds an app from its Marathon JSON. */
  run(json: object): App {
    const spec = readApp(json, { isPartial: false });
    if (isSpecErrors(spec)) throw new Error(JSON.stringify(spec.details));
    const version = this.nextVersion();
    const app = { spec, version, lastScalingAt: version, lastConfigChangeAt: version, isDeleting: false };
    this.put(app);
    return app;
  }

  /** Adds a running instance on host a1. */
  start(appId: string, more: Partial<Instance> = {}): Instance {
    const app = this.apps.get(appId);
    if (app === undefined) throw new Error(`no ${appId}`);
    const instances = this.instances.get(appId) ?? new Map<string, Instance>();
    const prefix = appId.slice(1).replaceAll('/', '_');
    const instance: Instance = {
      id: `${prefix}.instance-00000000-0000-1000-8000-00000000000${instances.size}`,
      appId,
      incarnation: 1,
      configId: app.lastConfigChangeAt,
      phase: 'running',
      phaseSince: BEGAN_MS,
      health: [],
      isReady: true,
      place: { agentId: 'S1', host: 'a1', values: {}, ports: [31_000 + instances.size], launchedAt: BEGAN_MS },
      task: {
        state: 'TASK_RUNNING',
        stagedAt: BEGAN_MS,
        startedAt: BEGAN_MS + 1_000,
        addresses: [{ ipAddress: '10.0.0.1', protocol: 'IPv4' }],
      },
      ...more,
    };
    instances.set(instance.id, instance);
    this.instances.set(appId, instances);
    this.touch(appId);
    return instance;
  }

  put(app: App): void {
    const { id } = app.spec;
    this.apps.set(id, app);
    this.versions.set(id, [app, ...(this.versions.get(id) ?? [])]);
    this.touch(id);
  }

  touch(id: string): void {
    this.revisions.set(id, (this.revisions.get(id) ?? 0) + 1);
  }

  nextVersion(): string {
    return new Date(BEGAN_MS + 1_000 * ++this.#changes).toISOString();
  }
}
