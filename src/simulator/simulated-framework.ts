/** A simulated scheduler that runs one workload in order of arrival, and makes no claims. */
import type { OfferDecision } from '../offers/allocator/allocator.js';
import type { Resources } from '../offers/resources/resources.js';
import type { SimulatedJob } from './job.js';
import type { FrameworkSpec } from './scenario.js';
import type { OpenOffer, SimulatedCluster, SimulatedScheduler } from './simulated-cluster.js';
import { selectTaskResources } from './take-task.js';
import { Workload, type WorkloadOwner } from './workload.js';

export class SimulatedFramework implements SimulatedScheduler, WorkloadOwner {
  readonly id: string;
  readonly filterMs: number;
  readonly workload: Workload;
  /** Jobs in arrival order. Those without waiting tasks are removed lazily. */
  #queue: SimulatedJob[] = [];
  /** The offers that wait for the scheduler's latency. */
  readonly #unanswered = new Set<OpenOffer>();
  readonly #held = new Map<string, OpenOffer>();
  #isSuppressed = false;

  constructor(
    private readonly spec: FrameworkSpec,
    seed: number,
    private readonly cluster: SimulatedCluster,
  ) {
    this.id = spec.name;
    this.filterMs = spec.scheduler.filterMs;
    this.workload = new Workload(spec, seed, cluster, this);
  }

  onOffers(decisions: readonly OfferDecision[]): void {
    const { cluster } = this;
    const { latencyMs } = this.spec.scheduler;
    this.workload.counts.offers += decisions.length;
    const offers = decisions.map((decision) => ({
      agentId: decision.agentId,
      agent: cluster.agentIndexOf(decision.agentId),
      sinceMs: cluster.nowMs,
      rest: decision.resources,
      offers: [decision],
    }));
    if (latencyMs === 0) {
      this.#answer(offers);
      return;
    }
    for (const offer of offers) this.#unanswered.add(offer);
    cluster.after(latencyMs, () => this.#answer(offers.filter((offer) => this.#unanswered.delete(offer))));
  }

  /** Returns the outstanding offers of an agent. */
  offersOn(agentId: string): readonly OpenOffer[] {
    const held = this.#held.get(agentId);
    return [...this.#unanswered].filter((offer) => offer.agentId === agentId).concat(held ?? []);
  }

  isHolding(offer: OpenOffer): boolean {
    return this.#held.get(offer.agentId) === offer;
  }

  /** Drops an offer that was rescinded. */
  onRescind(offer: OpenOffer): void {
    if (!this.#unanswered.delete(offer)) this.#held.delete(offer.agentId);
  }

  // Work.

  enqueue(job: SimulatedJob): void {
    this.#queue.push(job);
    this.onMoreStartable();
  }

  onMoreStartable(): void {
    this.#serveFromHeld();
    this.updateSuppression();
  }

  onStopped(): void {
    this.#queue = [];
    for (const agentId of [...this.#held.keys()]) this.#declineHeld(agentId);
    this.updateSuppression();
  }

  // Offers.

  #answer(offers: readonly OpenOffer[]): void {
    for (const offer of offers) {
      this.#launchFrom(offer);
      if (offer.rest.isEmpty) this.cluster.offersEnded(this, offer.offers);
      else this.#keepOrDecline(offer);
    }
    this.updateSuppression();
  }

  #launchFrom(offer: OpenOffer): void {
    let tooLarge: Resources | undefined;
    for (let at = 0; at < this.#queue.length;) {
      const job = this.#queue[at] as SimulatedJob;
      if (job.waiting === 0) {
        this.#queue.splice(at, 1);
        continue;
      }
      at++;
      while (job.canStart && job.resources !== tooLarge) {
        const taken = selectTaskResources(offer.rest, job.resources);
        if (taken === undefined) tooLarge = job.resources;
        else if (!this.#maybeLaunch(job, offer, taken)) break;
      }
      if (offer.rest.isEmpty) return;
    }
  }

  #maybeLaunch(job: SimulatedJob, offer: OpenOffer, taken: Resources): boolean {
    const placement = job.maybeStart(offer.agent, this.cluster.nowMs);
    if (placement === 'none') return false;
    offer.rest = offer.rest.subtract(taken);
    this.workload.launch(job, new Map<string, Resources>().set(offer.agentId, taken), placement);
    return true;
  }

  #keepOrDecline(offer: OpenOffer): void {
    const { holdMs } = this.spec.scheduler;
    const { cluster, spec } = this;
    if (holdMs === 0 || cluster.nowMs >= spec.endMs) {
      this.#decline(offer);
      return;
    }
    const held = this.#held.get(offer.agentId);
    if (held !== undefined) {
      held.rest = held.rest.add(offer.rest);
      held.offers.push(...offer.offers);
      return;
    }
    this.#held.set(offer.agentId, offer);
    cluster.watchHeld(this, offer);
    cluster.after(holdMs, () => {
      if (this.#held.get(offer.agentId) === offer) this.#declineHeld(offer.agentId);
    });
  }

  #declineHeld(agentId: string): void {
    const offer = this.#held.get(agentId);
    this.#held.delete(agentId);
    if (offer !== undefined) this.#decline(offer);
  }

  #decline({ agentId, rest, offers }: OpenOffer): void {
    this.cluster.offersEnded(this, offers);
    this.cluster.decline(this, agentId, rest);
  }

  #serveFromHeld(): void {
    for (const offer of this.#held.values()) {
      if (this.#queue.length === 0) return;
      this.#launchFrom(offer);
      if (!offer.rest.isEmpty) continue;
      this.#held.delete(offer.agentId);
      this.cluster.offersEnded(this, offer.offers);
    }
  }

  updateSuppression(): void {
    if (!this.spec.scheduler.suppresses) return;
    const isIdle = !this.#queue.some((job) => job.canStart);
    if (isIdle === this.#isSuppressed) return;
    this.#isSuppressed = isIdle;
    if (isIdle) this.cluster.suppress(this);
    else this.cluster.revive(this);
  }
}
