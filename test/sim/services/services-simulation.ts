/**
 * Runs the services core in virtual time with a fake store and cluster. It performs effects as the shell does: one
 * store write, then the dependent effects in order. The process may crash between any two effects, and its successor
 * starts from the stored records. With `revocations`, it loses only its lease there, and keeps running.
 */
import { type Random, seededRandom } from '../../../src/base/random.js';
import type { JobSchedulerHooks } from '../../../src/services/core/protocol/job-hooks.js';
import type { JobChange, JobChangeResult } from '../../../src/services/core/protocol/job-protocol.js';
import type {
  AppChangeResult,
  ProbeTarget,
  ServicesChange,
  ServicesEffect,
  ServicesEvent,
  StoredRecord,
} from '../../../src/services/core/protocol/protocol.js';
import { storedRecordIdOf } from '../../../src/services/core/protocol/record-name.js';
import { ServicesCore, type ServicesCoreOptions } from '../../../src/services/core/services-core.js';
import { type Instance, taskIdOf } from '../../../src/services/records/instances.js';
import { FakeCluster } from './cluster.js';
import { DeposedScheduler, type Revocations } from './deposed-scheduler.js';
import { FakeSecrets } from './fake-secrets.js';
import { measureNothing, simpleMatch } from './simple-match.js';

export const START_UNIX_MS = Date.UTC(2026, 0, 1);
/** The maximum number of steps without time advancing. A core that needs more is in a livelock. */
const MAX_STEPS = 10_000;
/** How long after a revocation the successor may subscribe, and how much later the deposed scheduler may notice it. */
const SUBSCRIBE_DELAYS_MS = [0, 10, 1_000, 3_000];
const NOTICE_DELAYS_MS = [1_000, 1_000, 35_000];

export interface ServicesSimulationOptions {
  readonly seed?: number;
  readonly cluster?: FakeCluster;
  /** Whether the master sends task digests. By default every other connection has them, depending on the seed. */
  readonly hasDigests?: boolean;
  /** Whether the master serves offer requests and ACCEPT batches, which only a real master core does. */
  readonly hasRequests?: boolean;
  /** Creates the job scheduler of each process. Undefined disables jobs. */
  readonly jobs?: () => JobSchedulerHooks;
  readonly core?: Partial<ServicesCoreOptions>;
  /** Overrides the core class, for planted bugs. */
  readonly Core?: typeof ServicesCore;
  /** Called with each effect before it is performed. */
  readonly onEffect?: (effect: ServicesEffect) => void;
  /**
   * Decides the outcome of an ACCEPT. "refused" is a definite failure. In both "lost" cases, the core cannot tell
   * whether it arrived.
   */
  readonly fateOfAccept?: () => 'arrives' | 'refused' | 'arrives, answer lost' | 'lost';
  /** Reorders pending events and splits them into steps. The default is one step in arrival order. */
  readonly arrange?: (events: readonly ServicesEvent[]) => readonly (readonly ServicesEvent[])[];
  /** Wraps each step, so that a test can run checks before and after it. */
  readonly onStep?: (step: () => readonly ServicesEffect[]) => void;
  /** Also allows crashes between two records of a step, as if the step were too large for one store write. */
  readonly splitsWrites?: boolean;
  /** Called before each effect. Returning true crashes the process at that point. */
  readonly crashes?: (effect: ServicesEffect) => boolean;
  readonly revocations?: Revocations | undefined;
}

/** How a member responds to its leader check: with status 200, with status 503, or not at all. */
export type LeaderResponse = 'passes' | 'fails' | 'silent';

class Crash extends Error {
  constructor(readonly unperformed: readonly ServicesEffect[]) {
    super();
  }
}

/** The time during which a deposed scheduler still runs. */
interface Overlap {
  readonly deposed: DeposedScheduler;
  /** When the successor subscribes, and when the deposed scheduler stops, in virtual ms. */
  readonly subscribesAtMs: number;
  readonly endsAtMs: number;
}

export class ServicesSimulation {
  /** The number of snapshot restores that the next connection reports. */
  restoreCount = 0;
  readonly cluster: FakeCluster;
  readonly secrets = new FakeSecrets();
  readonly stored = new Map<string, StoredRecord>();
  readonly answers = new Map<number, AppChangeResult>();
  readonly jobAnswers = new Map<number, JobChangeResult>();
  /** The leader checks that the current process runs, by instance id. */
  readonly leaderProbes = new Map<string, ProbeTarget>();
  core: ServicesCore;
  elapsedMs = 0;
  /** The offset of the wall clock from virtual time, in ms. */
  aheadMs = 0;
  crashCount = 0;
  /** The id that the next scheduler process gets from the masters. */
  clusterId: string | undefined;
  #events: ServicesEvent[] = [];
  #connections = 0;
  #requests = 0;
  #uuids = 0;
  #revocations: (Revocations & { readonly random: Random }) | undefined;
  #overlap: Overlap | undefined;
  /** True while `replaceScheduler` starts a successor next to a deposed scheduler. */
  #isRevoking = false;
  readonly #options: ServicesSimulationOptions;

  constructor(options: ServicesSimulationOptions = {}) {
    this.#options = options;
    this.cluster = options.cluster ?? new FakeCluster();
    this.core = this.#begin();
    this.connect(true);
    this.enableRevocations(options.revocations);
  }

  /** Makes each later crash and `replaceScheduler` a wrong revocation of the lease. */
  enableRevocations(revocations: Revocations | undefined): void {
    this.#revocations = revocations && { ...revocations, random: seededRandom(revocations.seed) };
  }

  get unixMs(): number {
    return START_UNIX_MS + this.elapsedMs + this.aheadMs;
  }

  /** Starts a new scheduler process from the stored records. */
  restart(): void {
    this.crashCount++;
    this.leaderProbes.clear();
    this.#events = [];
    this.secrets.watch(undefined);
    this.core = this.#begin();
    if (this.#isRevoking) return;
    this.#overlap = undefined;
    this.cluster.disconnect();
    this.connect(true);
  }

  /** Like `restart`, but with `revocations` the previous scheduler keeps running, and attempts its `unperformed` effects. */
  replaceScheduler(unperformed: readonly ServicesEffect[] = []): void {
    // A scheduler that has not subscribed yet makes no calls, so its revocation equals a crash.
    if (this.#revocations === undefined || this.#overlap?.deposed.isSubscribed === true) {
      this.restart();
      return;
    }
    const { lacksFence = false, random } = this.#revocations;
    const pick = (delays: readonly number[]) => delays[Math.floor(random.next() * delays.length)] ?? 0;
    const deposed = new DeposedScheduler(this.core, this.#events, lacksFence, (effect) => {
      this.#options.onEffect?.(effect);
      if (effect.type === 'persist') this.#write(effect);
      else this.#carryOut(effect);
    });
    this.#isRevoking = true;
    this.#overlap = undefined;
    this.restart();
    this.#isRevoking = false;
    const subscribesAtMs = this.elapsedMs + pick(SUBSCRIBE_DELAYS_MS);
    this.#overlap = { deposed, subscribesAtMs, endsAtMs: subscribesAtMs + pick(NOTICE_DELAYS_MS) };
    deposed.attempt(unperformed);
  }

  post(...events: readonly ServicesEvent[]): void {
    for (const event of events) if (this.#overlap?.deposed.receive(event) !== true) this.#events.push(event);
  }

  /**
   * Posts one result for each running leader check, except where `respond` returns undefined. The name may need two
   * rounds to move, because the new leader must pass after its predecessor has stopped passing.
   */
  answerLeaderChecks(respond: (member: { instanceId: string; taskId: string }) => LeaderResponse | undefined): void {
    const results = [...this.leaderProbes.values()].flatMap((target) => {
      const { instanceId, incarnation } = target;
      const response = respond({ instanceId, taskId: taskIdOf({ id: instanceId, incarnation }) });
      if (response === undefined) return [];
      const status = { passes: 200, fails: 503, silent: undefined }[response];
      return { instanceId, incarnation, check: 'leader' as const, target, isGood: response === 'passes', status };
    });
    this.post({ kind: 'probed', results });
  }

  ask(change: ServicesChange, by: { readonly principal?: string } = {}): number {
    const id = ++this.#requests;
    this.post({ kind: 'request', id, change, by });
    return id;
  }

  submitJobChange(change: JobChange): number {
    const id = ++this.#requests;
    this.post({ kind: 'job-request', id, change });
    return id;
  }

  /** Steps the core until it is idle at the current time. */
  settle(): void {
    for (let steps = 0; ; steps++) {
      if (steps === MAX_STEPS) throw new Error('the core does not quiesce');
      this.cluster.unixMs = this.unixMs;
      this.cluster.offer();
      if (this.#advanceOverlap()) continue;
      const due = this.core.nextDeadlineMs() ?? Number.POSITIVE_INFINITY;
      if (this.#events.length === 0 && due > this.elapsedMs) return;
      const events = this.#events;
      this.#events = [];
      const lots = this.#options.arrange?.(events) ?? [events];
      for (const lot of lots) this.step(lot);
    }
  }

  step(events: readonly ServicesEvent[]): void {
    const now = { monotonicMs: this.elapsedMs, unixMs: this.unixMs };
    try {
      const decide = (): readonly ServicesEffect[] => {
        effects = this.core.step(events, now);
        return effects;
      };
      let effects: readonly ServicesEffect[] = [];
      if (this.#options.onStep === undefined) decide();
      else this.#options.onStep(decide);
      this.#perform(effects);
    } catch (error) {
      if (!(error instanceof Crash)) throw error;
      this.replaceScheduler(error.unperformed);
    }
  }

  /** When the deposed scheduler or the end of the overlap next needs attention, in virtual ms. */
  get #overlapDueMs(): number {
    if (this.#overlap === undefined) return Number.POSITIVE_INFINITY;
    const { deposed, endsAtMs, subscribesAtMs } = this.#overlap;
    return Math.min(deposed.dueMs, deposed.isSubscribed ? subscribesAtMs : endsAtMs);
  }

  /** Does the next thing that is due in the overlap. Returns false if nothing is. */
  #advanceOverlap(): boolean {
    if (this.#overlap === undefined || this.#overlapDueMs > this.elapsedMs) return false;
    const { deposed } = this.#overlap;
    if (deposed.dueMs <= this.elapsedMs) deposed.step({ monotonicMs: this.elapsedMs, unixMs: this.unixMs });
    else if (deposed.isSubscribed) this.connect(true);
    else this.#overlap = undefined;
    return true;
  }

  /** True until the successor of a deposed scheduler has subscribed. Until then, it can report only what was stored. */
  get awaitsSubscription(): boolean {
    return this.#overlap?.deposed.isSubscribed === true;
  }

  /** Advances virtual time, handling each deadline when it is due. */
  advance(ms: number): void {
    const end = this.elapsedMs + ms;
    this.settle();
    for (;;) {
      const due = Math.min(this.core.nextDeadlineMs() ?? Number.POSITIVE_INFINITY, this.#overlapDueMs);
      if (due > end) break;
      this.elapsedMs = Math.max(this.elapsedMs, due);
      this.settle();
    }
    this.elapsedMs = end;
    this.settle();
  }

  connect(isNewProcess = false): void {
    const deposed = this.#overlap?.deposed;
    const replacesDeposed = deposed?.isSubscribed === true;
    if (replacesDeposed) deposed.isSubscribed = false;
    this.cluster.unixMs = this.unixMs;
    const { hasRequests, seed = 1, hasDigests = (seed + this.#connections++) % 2 === 0 } = this.#options;
    this.post({
      kind: 'connected',
      frameworkId: 'services',
      hasDigests,
      hasRequests,
      snapshotRestores: this.restoreCount,
    });
    this.cluster.connect(
      {
        status: (status) => this.post({ kind: 'status', status }),
        digest: hasDigests ? (digest) => this.post({ kind: 'digest', digest }) : undefined,
        offers: (offers) => this.post({ kind: 'offers', offers }),
        rescinded: (offerId) => this.post({ kind: 'rescinded', offerId }),
        operation: (status) => this.post({ kind: 'operation', status }),
      },
      isNewProcess || replacesDeposed,
    );
  }

  #begin(): ServicesCore {
    const Core = this.#options.Core ?? ServicesCore;
    const core = new Core({
      random: seededRandom(this.#options.seed ?? 1),
      uuid: () => `${++this.#uuids}`,
      match: simpleMatch,
      measureOffers: measureNothing,
      assignServicePorts: (spec) => spec,
      jobs: this.#options.jobs?.(),
      ...this.#options.core,
    });
    const records = [...this.stored.values()];
    this.#events = [
      { kind: 'loaded', records: records.filter(({ kind }) => kind === 'app'), hasMore: true },
      {
        kind: 'loaded',
        records: records.filter(({ kind }) => kind !== 'app' && kind !== 'archived-job'),
        clusterId: this.clusterId,
      },
      {
        kind: 'job-archive',
        entries: records.flatMap((record) => (record.kind === 'archived-job' ? record.entry : [])),
      },
    ];
    return core;
  }

  #perform(effects: readonly ServicesEffect[]): void {
    const writes = effects.filter((effect) => effect.type === 'persist');
    const [first] = writes;
    if (first !== undefined) this.#see(first, effects, 0);
    for (const write of writes) {
      if (first !== write && this.#options.splitsWrites === true) this.#see(write, effects, effects.indexOf(write));
      else if (first !== write) this.#options.onEffect?.(write);
      this.#write(write);
    }
    const calls = effects.filter((effect) => effect.type !== 'persist');
    for (const [at, effect] of calls.entries()) {
      const parts = effect.kind === 'accept' && !this.#options.hasRequests ? effect.parts : undefined;
      for (const part of parts ?? [effect]) {
        this.#see(part, calls, at);
        this.#carryOut(part);
      }
    }
  }

  #write(write: Extract<ServicesEffect, { readonly type: 'persist' }>): void {
    if (write.kind === 'put') this.stored.set(keyOf(write.record), asStored(write.record));
    else this.stored.delete(`${write.name.kind} ${write.name.id}`);
  }

  #accept({ offerIds, operations, taskIds }: Extract<ServicesEffect, { readonly kind: 'accept' }>): void {
    const fate = this.#options.fateOfAccept?.() ?? 'arrives';
    if (fate === 'arrives' || fate === 'arrives, answer lost') this.cluster.accept(offerIds, operations);
    else for (const id of offerIds) this.cluster.decline(id, 0);
    if (fate === 'arrives') return;
    const outcome = fate === 'refused' ? 'refused' : 'unknown';
    this.post({ kind: 'not-accepted', taskIds, outcome, reason: fate });
  }

  /** Reports the next effect, unless the process crashes before it. `effects` from index `at` are not performed yet. */
  #see(effect: ServicesEffect, effects: readonly ServicesEffect[], at: number): void {
    if (this.#options.crashes?.(effect) === true) throw new Crash(effects.slice(at));
    this.#options.onEffect?.(effect);
  }

  #carryOut(effect: Exclude<ServicesEffect, { type: 'persist' }>): void {
    const { cluster } = this;
    switch (effect.kind) {
      case 'accept':
        this.#accept(effect);
        break;
      case 'kill':
        cluster.kill(effect.taskId);
        break;
      case 'acknowledge':
        cluster.acknowledge(effect.status);
        break;
      case 'acknowledge-operation':
        cluster.acknowledgeOperation(effect.status);
        break;
      case 'reconcile-operations':
        cluster.reconcileOperations(effect.operations);
        break;
      case 'free-resources':
        cluster.freeResources(effect.agentId, effect.operations);
        break;
      case 'probe-leader':
        if (effect.target.checks.length === 0) this.leaderProbes.delete(effect.target.instanceId);
        else this.leaderProbes.set(effect.target.instanceId, effect.target);
        break;
      case 'roles':
        cluster.setRoles(effect.roles);
        break;
      case 'watch-secrets':
        this.secrets.watch((event) => this.post(event));
        break;
      case 'answer':
        this.answers.set(effect.id, effect.answer);
        break;
      case 'job-answer':
        this.jobAnswers.set(effect.id, effect.answer);
        break;
      case 'decline':
        for (const id of effect.offerIds) cluster.decline(id, effect.refuseSeconds);
        break;
      case 'revive':
        cluster.revive();
        break;
      case 'suppress':
        cluster.suppress();
        break;
      case 'reconcile':
        cluster.reconcile(effect.tasks);
        break;
    }
  }
}

function keyOf(record: StoredRecord): string {
  if (record.kind === 'framework' || record.kind === 'usage') return record.kind;
  return `${record.kind} ${record.kind === 'instance' ? record.instance.id : storedRecordIdOf(record).id}`;
}

/** Strips the fields that the real store does not persist. */
function asStored(record: StoredRecord): StoredRecord {
  if (record.kind !== 'instance') return record;
  const { health: _, isHealthy: __, readiness: ___, task: ____, containers: _____, ...kept } = record.instance;
  const instance: Instance = { ...kept, health: [] };
  return { kind: 'instance', instance };
}
