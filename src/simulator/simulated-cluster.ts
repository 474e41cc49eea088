/** The interfaces between the simulation and its schedulers. */
import type { OfferDecision } from '../offers/allocator/allocator.js';
import type { Candidate } from '../offers/claims/victims.js';
import type { Resources } from '../offers/resources/resources.js';
import type { FrameworkSpec } from './scenario.js';

/** A framework, as the simulated master sees it. */
export interface SimulatedScheduler {
  readonly id: string;
  /** The duration of its decline filters. 0 means no filter. */
  readonly filterMs: number;
  /** Handles an OFFERS event. */
  onOffers(offers: readonly OfferDecision[]): void;
}

/** A running task, or all members of a gang. */
export interface RunningWork extends Candidate {
  readonly spec: FrameworkSpec;
  readonly frameworkId: string;
  /** The latest time at which it terminates, as far as the master knows. Infinity without a timeout. */
  endsAtMs: number;
  isPreempted: boolean;
  preempt(): void;
}

/** Cluster operations available to a simulated framework. */
export interface SimulatedCluster {
  readonly nowMs: number;
  readonly agents: number;
  after(delayMs: number, action: () => void): void;
  agentIndexOf(agentId: string): number;
  /** Launches a task on offered resources. */
  accept(work: RunningWork): void;
  /** Declines an offer or its remainder, with the scheduler's filter. */
  decline(framework: SimulatedScheduler, agentId: string, resources: Resources): void;
  /** Reports that `count` offers are no longer outstanding. A scheduler with a claim must pass `offer`. */
  offersEnded(framework: SimulatedScheduler, offers: readonly OfferDecision[]): void;
  /** Reports that the framework has started holding an unused offer, which may be rescinded later. */
  watchHeld(framework: SimulatedScheduler, offer: OpenOffer): void;
  /** Releases the resources of a finished task. */
  release(work: RunningWork): void;
  suppress(framework: SimulatedScheduler): void;
  revive(framework: SimulatedScheduler): void;
}

/** The unused resources of a framework's offers from one agent. */
export interface OpenOffer {
  readonly agentId: string;
  readonly agent: number;
  /** Time of the earliest of these offers. */
  readonly sinceMs: number;
  rest: Resources;
  readonly offers: OfferDecision[];
}
