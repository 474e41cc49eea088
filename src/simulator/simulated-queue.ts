/**
 * A model of the built-in scheduler for one role. Its workloads share a queue, ordered by priority and then by age. It
 * claims for the first job that can ever fit, backfills held resources, and starts whatever fits elsewhere.
 */
import type { OfferDecision } from '../offers/allocator/allocator.js';
import { mayBackfill } from '../offers/claims/backfill.js';
import type { ClaimBlocker, ClaimKey } from '../offers/claims/types.js';
import type { Resources } from '../offers/resources/resources.js';
import { CLAIM_LIMITS } from '../wire/claims.js';
import type { SimulatedJob } from './job.js';
import type { FrameworkSpec } from './scenario.js';
import type { SimulatedClaims } from './simulated-claims.js';
import type { SimulatedCluster, SimulatedScheduler } from './simulated-cluster.js';
import { selectTaskResources } from './take-task.js';
import { Workload, type WorkloadOwner } from './workload.js';

/** The interval at which a claim is repeated. A job other than a gang also waits this long before it claims. */
const REPEAT_MS = 5000;
/** The interval of repeats while nothing changes. Skipping the others saves most of the simulation's time. */
const QUIET_REPEAT_MS = 60_000;
/** How long a claim that waits for its role's limit keeps later jobs from starting. */
const MAX_LIMIT_WAIT_MS = 3_600_000;
const PERMANENT_BLOCKERS: readonly (ClaimBlocker | undefined)[] = [
  'TOO_LARGE',
  'LONG_RUNNING',
  'EXCEEDS_LIMIT',
  'HEADROOM',
];

interface QueuedJob {
  readonly job: SimulatedJob;
  readonly workload: Workload;
  readonly isGang: boolean;
  /** The most pieces to claim. It is 0 if no claim for the job can be served. */
  maxPieces: number;
}

interface RemainingOffer extends OfferDecision {
  rest: Resources;
}

export class SimulatedQueue implements SimulatedScheduler, WorkloadOwner {
  readonly id: string;
  /** The queue revives offers after every change, so its filters need not expire. */
  readonly filterMs = Number.POSITIVE_INFINITY;
  readonly #key: ClaimKey;
  /** Whether later jobs must leave the role's limit to the claimant. */
  #waitsForLimit = false;
  #queue: QueuedJob[] = [];
  #claim: { readonly entry: QueuedJob; readonly sinceMs: number; count: number } | undefined;
  /** The cluster's version and the time at the last repeat. Undefined if the next repeat must not be skipped. */
  #repeated: { readonly version: number; readonly atMs: number } | undefined;

  constructor(
    role: string,
    private readonly cluster: SimulatedCluster,
    private readonly claims: SimulatedClaims,
  ) {
    // The name of a framework cannot contain a comma, so this id is unique.
    this.id = `builtin,${role}`;
    this.#key = { frameworkId: this.id, role };
  }

  addWorkload(spec: FrameworkSpec, seed: number): Workload {
    return new Workload(spec, seed, this.cluster, this);
  }

  start(): void {
    this.updateSuppression();
    this.#repeat();
  }

  enqueue(job: SimulatedJob, workload: Workload): void {
    const ahead = this.#queue.findLastIndex(
      (other) => (other.workload.priority - workload.priority || job.readyMs - other.job.readyMs) >= 0,
    );
    const isGang = workload.spec.jobs.isGang === true;
    this.#queue.splice(ahead + 1, 0, { job, workload, isGang, maxPieces: CLAIM_LIMITS.pieces });
    this.cluster.revive(this);
    this.#updateClaim();
  }

  onMoreStartable(): void {
    if (this.#claim === undefined && this.#hasStartable) this.cluster.revive(this);
  }

  onStopped(): void {
    this.#removeStarted();
  }

  updateSuppression(): void {
    if (!this.#hasStartable) this.cluster.suppress(this);
  }

  onOffers(decisions: readonly OfferDecision[]): void {
    const [first] = this.#queue;
    if (first !== undefined) first.workload.counts.offers += decisions.length;
    this.cluster.offersEnded(this, decisions);
    const offers = decisions.map((decision) => ({ ...decision, rest: decision.resources }));
    this.#place(offers);
    for (const { agentId, rest } of offers) if (!rest.isEmpty) this.cluster.decline(this, agentId, rest);
    this.#removeStarted();
  }

  get #hasStartable(): boolean {
    return this.#queue.some(({ job }) => job.canStart);
  }

  #removeStarted(): void {
    this.#queue = this.#queue.filter(({ job }) => job.waiting > 0);
    this.#updateClaim();
    this.updateSuppression();
  }

  #place(offers: readonly RemainingOffer[]): void {
    const ofKind = (kind: OfferDecision['claim']) => offers.filter(({ claim }) => claim === kind);
    const ordinary = this.#waitsForLimit ? [] : ofKind(undefined);
    const held = this.claims.allows('backfill') ? ofKind('backfill') : [];
    const expectedAtMs = held.length > 0 ? this.claims.expectedAtMs(this.#key) : undefined;
    const all = [...ofKind('ready'), ...ofKind(undefined), ...ofKind('backfill')];
    const withBackfill = [...ordinary, ...held];
    // Later jobs of a workload may use no other offers, so a size that did not fit need not be tried again.
    const tooLarge = new Map<Workload, Resources>();
    let isBehindClaim = false;
    for (const entry of this.#queue) {
      const { job, workload } = entry;
      const unclaimed = mayBackfill(this.cluster.nowMs, workload.spec.timeoutMs, expectedAtMs)
        ? withBackfill
        : ordinary;
      const usable = isBehindClaim ? unclaimed : all;
      if (entry.isGang) this.#placeGang(entry, usable);
      else if (tooLarge.get(workload) !== job.resources) this.#placeTasks(entry, usable);
      if (!job.canStart) continue;
      tooLarge.set(workload, job.resources);
      isBehindClaim ||= entry === this.#claim?.entry;
    }
  }

  #placeTasks(entry: QueuedJob, offers: readonly RemainingOffer[]): void {
    for (const offer of offers)
      while (entry.job.canStart) {
        const taken = selectTaskResources(offer.rest, entry.job.resources);
        if (taken === undefined) break;
        this.#launch(entry, [[offer, taken]]);
      }
  }

  #placeGang(entry: QueuedJob, offers: readonly RemainingOffer[]): void {
    const { resources, waiting } = entry.job;
    const members = new Map<string, readonly [RemainingOffer, Resources]>();
    for (const offer of offers) {
      const taken = selectTaskResources(offer.rest, resources);
      if (taken !== undefined && !members.has(offer.agentId)) members.set(offer.agentId, [offer, taken]);
    }
    if (members.size >= waiting) this.#launch(entry, [...members.values()].slice(0, waiting));
  }

  #launch({ job, workload }: QueuedJob, tasks: readonly (readonly [RemainingOffer, Resources])[]): void {
    for (const [offer, taken] of tasks) {
      offer.rest = offer.rest.subtract(taken);
      job.maybeStart(this.cluster.agentIndexOf(offer.agentId), this.cluster.nowMs);
    }
    workload.launch(job, new Map(tasks.map(([{ agentId }, taken]) => [agentId, taken])));
  }

  // Claims.

  #repeat(): void {
    const { claims, cluster } = this;
    cluster.after(REPEAT_MS, () => this.#repeat());
    const isQuiet = this.#repeated?.version === claims.version && cluster.nowMs - this.#repeated.atMs < QUIET_REPEAT_MS;
    if (isQuiet || !this.#hasStartable) return;
    this.#repeated = { version: claims.version, atMs: cluster.nowMs };
    cluster.revive(this);
    claims.preemptFor(this.#key);
    this.#handleStatus();
    this.#updateClaim(true);
  }

  /** Reacts to a blocked claim. One that is too large is halved, or passes to the next job if it is for a gang. */
  #handleStatus(): void {
    if (this.#claim === undefined) return;
    const { entry, count, sinceMs } = this.#claim;
    const { blocker, state } = this.claims.status(this.#key) ?? {};
    if (state === 'pending' || state === 'launched') this.#repeated = undefined;
    this.#waitsForLimit = blocker === 'QUOTA_LIMIT' && this.cluster.nowMs - sinceMs < MAX_LIMIT_WAIT_MS;
    const half = entry.isGang ? 0 : Math.floor(count / 2);
    if (PERMANENT_BLOCKERS.includes(blocker) || (blocker === 'QUOTA_LIMIT' && half > 0)) entry.maxPieces = half;
  }

  #updateClaim(isRepeat = false): void {
    const {
      claims,
      cluster: { nowMs },
    } = this;
    const entry = this.#findClaimant();
    if (this.#claim !== undefined && this.#claim.entry !== entry) {
      claims.release(this.#key, nowMs);
      this.#claim = undefined;
      this.#waitsForLimit = false;
    }
    if (entry === undefined) return;
    const { job, workload, isGang, maxPieces } = entry;
    const count = isGang ? job.waiting : Math.min(maxPieces, job.wanted - job.running);
    this.#claim ??= { entry, sinceMs: nowMs, count: 0 };
    if (count !== this.#claim.count) this.#repeated = undefined;
    else if (!isRepeat) return;
    this.#claim.count = count;
    const piece = job.resources.unallocated();
    claims.set(
      { ...this.#key, piece, count, together: isGang, onePerAgent: isGang, priority: workload.priority },
      nowMs,
    );
  }

  #findClaimant(): QueuedJob | undefined {
    if (!this.claims.allows('holding')) return undefined;
    for (const entry of this.#queue) {
      if (!entry.job.canStart || entry.maxPieces === 0) continue;
      if (entry.isGang || this.cluster.nowMs - entry.job.readyMs >= REPEAT_MS) return entry;
      this.#repeated = undefined;
    }
    return undefined;
  }
}
