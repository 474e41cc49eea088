/**
 * A model of the built-in scheduler for one role. Its workloads share a queue, ordered by priority and then by age. It
 * claims for the first job that can ever fit, and starts whatever delays no job ahead of it.
 */
import type { OfferDecision } from '../offers/allocator/allocator.js';
import type { ClaimBlocker, ClaimKey } from '../offers/claims/types.js';
import type { Resources } from '../offers/resources/resources.js';
import { CLAIM_LIMITS } from '../wire/claims.js';
import type { SimulatedJob } from './job.js';
import type { FrameworkSpec } from './scenario.js';
import type { SimulatedClaims } from './simulated-claims.js';
import type { SimulatedCluster, SimulatedScheduler } from './simulated-cluster.js';
import { countSlots, SimulatedPass, type WaitingJob } from './simulated-pass.js';
import { Workload, type WorkloadOwner } from './workload.js';

/** The interval at which a claim is repeated. A job other than a gang also waits this long before it claims. */
const REPEAT_MS = 5000;
/** The interval of repeats while nothing changes. Skipping the others saves most of the simulation's time. */
const QUIET_REPEAT_MS = 60_000;
/** How long a claim that waits for its role's limit keeps later jobs from starting. */
const MAX_LIMIT_WAIT_MS = 3_600_000;
/** The time that a slot allows for launching its task. */
const LAUNCH_MS = 5000;
const PERMANENT_BLOCKERS: readonly (ClaimBlocker | undefined)[] = [
  'TOO_LARGE',
  'LONG_RUNNING',
  'EXCEEDS_LIMIT',
  'HEADROOM',
];

interface QueuedJob extends WaitingJob {
  readonly workload: Workload;
  /** The most pieces to claim. It is 0 if no claim for the job can be served. */
  maxPieces: number;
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
    const durationMs = (workload.spec.timeoutMs ?? Number.POSITIVE_INFINITY) + LAUNCH_MS;
    const work = { resources: job.resources, nodes: isGang ? job.waiting : 1, durationMs };
    this.#queue.splice(ahead + 1, 0, { ...work, job, workload, isGang, maxPieces: CLAIM_LIMITS.pieces });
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
    const offered = new Map<string, Resources>();
    for (const { agentId, resources } of decisions)
      offered.set(agentId, offered.get(agentId)?.add(resources) ?? resources);
    this.#place(offered, decisions);
    for (const [agentId, rest] of offered) if (!rest.isEmpty) this.cluster.decline(this, agentId, rest);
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

  #place(offered: Map<string, Resources>, decisions: readonly OfferDecision[]): void {
    const { claims, cluster } = this;
    const pass = new SimulatedPass(offered, () => claims.createPlan(this.#key.role, cluster.nowMs));
    const hasPlan = claims.allows('backfill');
    // Later jobs of a workload have no more room, so a size that did not fit need not be tried again.
    const tooLarge = new Map<Workload, Resources>();
    for (const entry of this.#queue) {
      const { isGang, job, maxPieces, workload } = entry;
      if (isGang || tooLarge.get(workload) !== job.resources)
        for (const uses of pass.place(entry)) this.#launch(entry, uses);
      if (!job.canStart) continue;
      tooLarge.set(workload, job.resources);
      const status = entry === this.#claim?.entry ? claims.status(this.#key) : undefined;
      if (hasPlan && maxPieces > 0) pass.addSlots(entry, status?.isPaused === false ? status.agents : []);
      if (status === undefined) continue;
      if (this.#waitsForLimit) return;
      if (!hasPlan) this.#declineHeld(offered, decisions);
    }
  }

  #declineHeld(offered: Map<string, Resources>, decisions: readonly OfferDecision[]): void {
    for (const { agentId, claim, resources } of decisions) {
      const rest = offered.get(agentId);
      if (claim === undefined || rest === undefined) continue;
      const held = rest.contains(resources) ? resources : rest;
      offered.set(agentId, rest.subtract(held));
      if (!held.isEmpty) this.cluster.decline(this, agentId, held);
    }
  }

  #launch({ job, workload }: QueuedJob, uses: ReadonlyMap<string, Resources>): void {
    for (const agentId of uses.keys()) job.maybeStart(this.cluster.agentIndexOf(agentId), this.cluster.nowMs);
    workload.launch(job, uses);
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
    this.#waitsForLimit =
      blocker === 'QUOTA_LIMIT' &&
      this.cluster.nowMs - sinceMs < MAX_LIMIT_WAIT_MS &&
      this.#planAgents(entry).size === 0;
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
    const planned = claims.allows('backfill') && { position: 0, preferredAgents: this.#planAgents(entry) };
    claims.set(
      { ...this.#key, ...planned, piece, count, together: isGang, onePerAgent: isGang, priority: workload.priority },
      nowMs,
    );
  }

  /** Returns how many of the claimant's tasks have a slot with a known start on each agent. */
  #planAgents(entry: QueuedJob): ReadonlyMap<string, number> {
    const counts = new Map<string, number>();
    if (!this.claims.allows('backfill')) return counts;
    const plan = this.claims.createPlan(this.#key.role, this.cluster.nowMs);
    for (const id of plan.addSlots(entry, countSlots(entry))) counts.set(id, (counts.get(id) ?? 0) + 1);
    return counts;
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
