/**
 * Runs a scenario in virtual time, with the master's real allocator and schedule and simulated frameworks. There is no
 * network and nothing fails. Events fire in order of time and then of scheduling, and all randomness comes from the
 * seed, so results are exactly reproducible.
 *
 * Offers are timed as in the master (src/DESIGN.md#when-resources-are-offered): immediately after a
 * subscription, revive or task exit, and at the next allocation interval after a decline or filter expiry.
 */

import { assertPresent } from '../base/assert.js';
import { getOrInsert } from '../base/get-or-insert.js';
import { runDueTimers, Timers } from '../base/timers.js';
import { AllocationSchedule } from '../offers/allocator/allocation-schedule.js';
import type { Allocator, OfferDecision } from '../offers/allocator/allocator.js';
import { createAllocator } from '../offers/allocator/hierarchical-allocator.js';
import type { ClaimRescind } from '../offers/claims/types.js';
import type { Resources } from '../offers/resources/resources.js';
import { SimulationRecorder } from './observer.js';
import type { SimulationResult } from './result.js';
import type { AgentGroup, FrameworkSpec, Scenario } from './scenario.js';
import { SimulatedClaims } from './simulated-claims.js';
import type { OpenOffer, RunningWork, SimulatedCluster, SimulatedScheduler } from './simulated-cluster.js';
import { SimulatedFramework } from './simulated-framework.js';
import { SimulatedQueue } from './simulated-queue.js';
import type { Workload } from './workload.js';

const AGENT_CAPABILITIES = new Set(['MULTI_ROLE', 'HIERARCHICAL_ROLE', 'RESERVATION_REFINEMENT'] as const);

export class Simulation implements SimulatedCluster {
  nowMs = 0;
  readonly #timers = new Timers<() => void>();
  readonly #allocator: Allocator;
  readonly #schedule: AllocationSchedule;
  readonly #agentIndex = new Map<string, number>();
  readonly #totalsByAgent = new Map<string, Resources>();
  readonly #frameworks = new Map<string, SimulatedScheduler>();
  /** The built-in scheduler's queues by role. */
  readonly #queues = new Map<string, SimulatedQueue>();
  /** Undefined if no workload uses the built-in scheduler. */
  #claims: SimulatedClaims | undefined;
  readonly #observer: SimulationRecorder;

  constructor(private readonly scenario: Scenario) {
    const { seed, policies } = scenario;
    this.#allocator = createAllocator({ ...policies, seed });
    this.#schedule = new AllocationSchedule(this.#timers, policies.allocationIntervalMs);
    this.#observer = new SimulationRecorder(scenario);
    this.#setUp();
  }

  get agents(): number {
    return this.#agentIndex.size;
  }

  /** Advances to virtual time `untilMs`. Splitting a run into several calls does not change the result. */
  advance(untilMs: number): void {
    const endMs = Math.min(untilMs, this.scenario.durationMs);
    for (let next = this.#timers.nextDeadlineMs(); next !== undefined && next <= endMs;) {
      this.nowMs = next;
      runDueTimers(this.#timers, next);
      this.#allocateWhatIsDue();
      next = this.#timers.nextDeadlineMs();
    }
  }

  /** Returns the results. Call it once, after the run has finished. */
  result(): SimulationResult {
    return this.#observer.resultAt(this.scenario.durationMs, this.#allocator.allocationRuns);
  }

  // Operations called by frameworks.

  after(delayMs: number, action: () => void): void {
    this.#timers.arm(this.nowMs + Math.max(0, delayMs), action);
  }

  agentIndexOf(agentId: string): number {
    return assertPresent(this.#agentIndex.get(agentId), 'the agent of an offer must exist');
  }

  accept(work: RunningWork): void {
    const [{ frameworkId }, isService] = [work, work.spec.isLongRunning];
    for (const [agentId, resources] of work.uses) {
      this.#allocator.transitionOfferedToAllocated(agentId, resources);
      this.#allocator.sharing.onTaskAdded({ frameworkId, agentId, name: '', resources, isService }, this.nowMs);
      this.#allocator.sharing.countUse(frameworkId, resources, 1);
      this.#observer.onLaunched(work.spec, resources, this.nowMs);
    }
    this.#claims?.onLaunched(work);
  }

  decline(framework: SimulatedScheduler, agentId: string, resources: Resources): void {
    const { filterMs } = framework;
    const untilMs = filterMs === 0 ? undefined : this.nowMs + Math.max(filterMs, this.#intervalMs);
    const refuse = untilMs === undefined ? undefined : { untilMs };
    this.#allocator.recoverResources({ frameworkId: framework.id, agentId, resources, allocated: false, refuse });
    this.#observer.onDeclined(resources, this.nowMs);
    this.#schedule.requestAtInterval(this.nowMs);
    if (untilMs !== undefined) this.#schedule.requestAtInterval(this.nowMs, untilMs);
  }

  offersEnded(framework: SimulatedScheduler, offers: readonly OfferDecision[]): void {
    for (const offer of offers)
      if (this.#allocator.offerEnded(framework.id, offer)) this.#schedule.requestAtInterval(this.nowMs);
  }

  watchHeld(framework: SimulatedFramework, offer: OpenOffer, fromMs = offer.sinceMs): void {
    const afterMs = this.scenario.policies.rescindHeldOffersAfterMs;
    if (afterMs !== undefined)
      this.after(fromMs + afterMs - this.nowMs, () => this.#maybeRescind(framework, offer, afterMs));
  }

  release(work: RunningWork): void {
    const [{ frameworkId }, isService] = [work, work.spec.isLongRunning];
    const end = { outcome: work.isPreempted ? 'preempted' : 'finished', ranMs: this.nowMs - work.startedAtMs } as const;
    for (const [agentId, resources] of work.uses) {
      this.#allocator.sharing.onTaskEnded({ frameworkId, agentId, name: '', resources, isService }, end, this.nowMs);
      this.#allocator.sharing.countUse(frameworkId, resources, -1);
      this.#allocator.recoverResources({ frameworkId, agentId, resources, allocated: true });
      this.#observer.onEnded(work.spec, resources, this.nowMs);
      this.#schedule.requestNow(this.nowMs, agentId);
    }
    this.#claims?.onEnded(work);
  }

  suppress(framework: SimulatedScheduler): void {
    this.#allocator.suppressRoles(framework.id, []);
  }

  revive(framework: SimulatedScheduler): void {
    this.#allocator.reviveRoles(framework.id, []);
    this.#schedule.requestNow(this.nowMs, 'all');
  }

  /**
   * Rescinds a held offer if a framework without offers is waiting for it, and filters it from the holder for
   * `afterMs`, as the master does.
   */
  #maybeRescind(framework: SimulatedFramework, offer: OpenOffer, afterMs: number): void {
    if (!framework.isHolding(offer)) return;
    const { agentId, rest: resources } = offer;
    const held = { frameworkId: framework.id, agentId, resources };
    if (!this.#allocator.isAwaited(held, this.nowMs)) {
      this.watchHeld(framework, offer, this.nowMs);
      return;
    }
    const untilMs = this.nowMs + afterMs;
    this.#rescind(framework, offer, { untilMs });
    this.#schedule.requestAtInterval(this.nowMs);
    this.#schedule.requestAtInterval(this.nowMs, untilMs);
  }

  /** Rescinds an agent's offers for a claim. A queue answers at once, so only other frameworks have any. */
  #rescindForClaim({ agentId, declinedBy }: ClaimRescind): void {
    const refuse = { untilMs: this.nowMs + this.#intervalMs };
    for (const framework of this.#frameworks.values())
      if (framework instanceof SimulatedFramework)
        for (const offer of framework.offersOn(agentId))
          this.#rescind(framework, offer, framework.id === declinedBy ? refuse : undefined);
    if (declinedBy !== undefined) this.#schedule.requestAtInterval(this.nowMs, refuse.untilMs);
    this.#schedule.requestNow(this.nowMs, agentId);
  }

  #rescind(framework: SimulatedFramework, offer: OpenOffer, refuse?: { readonly untilMs: number }): void {
    const { agentId, rest: resources } = offer;
    framework.onRescind(offer);
    this.offersEnded(framework, offer.offers);
    this.#allocator.recoverResources({ frameworkId: framework.id, agentId, resources, allocated: false, refuse });
    this.#observer.onDeclined(resources, this.nowMs);
  }

  // Cluster simulation.

  get #intervalMs(): number {
    return this.scenario.policies.allocationIntervalMs;
  }

  #setUp(): void {
    const { seed, durationMs, sampleMs, agents, frameworks } = this.scenario;
    this.#setPolicies();
    for (const group of agents) this.#addAgents(group);
    for (const spec of frameworks) {
      const ownSeed = mixedSeed(seed, spec.name);
      const workload =
        spec.isBuiltin === true
          ? this.#queueOf(spec.role).addWorkload(spec, ownSeed)
          : this.#addFramework(spec, ownSeed);
      this.#observer.watch(workload);
      this.after(spec.startMs, () => workload.start());
    }
    for (let atMs = sampleMs; atMs <= durationMs; atMs += sampleMs)
      this.after(atMs, () => this.#observer.takeSample(this.nowMs));
  }

  #addFramework(spec: FrameworkSpec, seed: number): Workload {
    const framework = new SimulatedFramework(spec, seed, this);
    this.after(spec.startMs, () => this.#subscribe(framework, spec));
    return framework.workload;
  }

  #queueOf(role: string): SimulatedQueue {
    const known = this.#queues.get(role);
    if (known !== undefined) return known;
    this.#claims ??= new SimulatedClaims(this.scenario, this.#allocator, this.#schedule, this.#totalsByAgent);
    const queue = new SimulatedQueue(role, this, this.#claims);
    this.#queues.set(role, queue);
    this.#subscribe(queue, { role, capabilities: ['GPU_RESOURCES'] });
    queue.start();
    return queue;
  }

  #allocateWhatIsDue(): void {
    for (let run = this.#schedule.currentRun(); run !== undefined; run = this.#schedule.currentRun()) {
      const { offers, rescinds = [] } = this.#allocator.allocate(run.agentIds, this.nowMs);
      this.#schedule.endRun();
      if (this.#allocator.sharing.needsRun) this.#schedule.requestAtInterval(this.nowMs);
      // A partial offer leaves resources for the next run.
      if (offers.length > 0 && this.scenario.policies.maxOfferFraction !== undefined)
        this.#schedule.requestAtInterval(this.nowMs);
      this.#deliver(offers);
      for (const rescind of rescinds) this.#rescindForClaim(rescind);
    }
  }

  /** Delivers a run's offers as one OFFERS event per framework. */
  #deliver(offers: readonly OfferDecision[]): void {
    const byFramework = new Map<string, OfferDecision[]>();
    for (const offer of offers) {
      this.#observer.onOffered(offer.resources, this.nowMs);
      getOrInsert(byFramework, offer.frameworkId, () => []).push(offer);
    }
    for (const [frameworkId, own] of byFramework)
      assertPresent(this.#frameworks.get(frameworkId), 'the framework of an offer must exist').onOffers(own);
  }

  #setPolicies(): void {
    const { roles } = this.scenario;
    this.#allocator.updateWeights(new Map([...roles].map(([role, { weight }]) => [role, weight])));
    for (const [role, { guarantees, limits }] of roles)
      if (guarantees.size + limits.size > 0) this.#allocator.updateQuota(role, { guarantees, limits });
  }

  #addAgents({ name, count, resources, attributes }: AgentGroup): void {
    for (let i = 1; i <= count; i++) {
      const id = count === 1 ? name : `${name}-${i}`;
      this.#agentIndex.set(id, this.#agentIndex.size);
      this.#totalsByAgent.set(id, resources);
      const info = { hostname: id, attributes: [...attributes] };
      this.#allocator.addAgent({
        id,
        info,
        capabilities: AGENT_CAPABILITIES,
        total: resources,
        used: new Map(),
      });
    }
  }

  #subscribe(
    framework: SimulatedScheduler,
    { role, capabilities }: Pick<FrameworkSpec, 'role' | 'capabilities'>,
  ): void {
    this.#frameworks.set(framework.id, framework);
    const info = {
      user: 'nobody',
      name: framework.id,
      roles: [role],
      capabilities: [{ type: 'MULTI_ROLE' as const }, ...capabilities.map((type) => ({ type }))],
    };
    this.#allocator.addFramework({ id: framework.id, info, suppressedRoles: new Set(), active: true }, new Map());
    this.#schedule.requestNow(this.nowMs, 'all');
  }
}

/** Derives a framework's seed from its name (FNV-1a), so that it does not depend on the order of frameworks. */
function mixedSeed(seed: number, name: string): number {
  let hash = 0x811c9dc5 ^ seed;
  for (let i = 0; i < name.length; i++) hash = Math.imul(hash ^ name.charCodeAt(i), 0x01000193);
  return hash >>> 0;
}
