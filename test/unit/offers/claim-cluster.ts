/** Plays the master for tests of claims: it tracks offers and tasks, and carries out the allocator's rescinds. */
import type { Allocator, AllocatorOptions, OfferDecision } from '../../../src/offers/allocator/allocator.js';
import { toRunningUse } from '../../../src/offers/claims/expected-release.js';
import type { ClaimKey, ClaimRequest } from '../../../src/offers/claims/types.js';
import { Resources } from '../../../src/offers/resources/resources.js';
import type { TaskOutcome } from '../../../src/offers/sharing/types.js';
import { newAllocator, res } from './fixtures.js';

interface Task extends OfferDecision {
  readonly isLongRunning?: boolean;
  readonly startedAtMs: number;
}

export class ClaimCluster {
  readonly allocator: Allocator;
  readonly offers = new Set<OfferDecision>();
  readonly tasks = new Set<Task>();
  nowMs = 0;
  /** The time limit of every task. */
  limitMs = Number.POSITIVE_INFINITY;

  constructor(options: Partial<AllocatorOptions> = {}) {
    this.allocator = newAllocator(options);
  }

  claim(key: ClaimKey, piece: string | Resources, more: Partial<ClaimRequest> = {}): void {
    const longRunningOn = (id: string) =>
      sumOf([...this.tasks].filter((task) => task.agentId === id && task.isLongRunning));
    const request = {
      ...key,
      piece: typeof piece === 'string' ? res(piece) : piece,
      count: 1,
      together: true,
      onePerAgent: true,
      longRunningOn,
      usesOn: (id: string) =>
        [...this.tasks]
          .filter((task) => task.agentId === id && !task.isLongRunning)
          .map((task) => toRunningUse({ ...task, endsAtMs: task.startedAtMs + this.limitMs }, this.nowMs)),
      ...more,
    };
    this.allocator.claims.set(request, this.nowMs);
  }

  slice(budget?: number, agentIds?: ReadonlySet<string>) {
    const result = this.allocator.allocate(agentIds, this.nowMs, budget);
    for (const offer of result.offers) this.offers.add(offer);
    for (const { agentId, declinedBy, except } of result.rescinds ?? []) {
      this.declineAll((offer) => offer.agentId === agentId && offer.frameworkId === declinedBy, 5000);
      this.declineAll((offer) => offer.agentId === agentId && (except === undefined || !isOf(except, offer)));
    }
    return result;
  }

  /** Advances the time, runs allocations until nothing is rescinded, and returns the new outstanding offers. */
  run(afterMs = 0): OfferDecision[] {
    this.nowMs += afterMs;
    const before = new Set(this.offers);
    for (let runs = 0; (this.slice().rescinds?.length ?? 0) > 0; runs++)
      if (runs > 10) throw new Error('the allocator keeps rescinding offers');
    return [...this.offers].filter((offer) => !before.has(offer));
  }

  /** Launches a task on `used`, unless that is empty, and declines the rest. */
  answer(offer: OfferDecision, used: Resources, refuseMs = 0, isLongRunning = false): void {
    const resources = used.allocatedTo(offer.role);
    this.offers.delete(offer);
    this.allocator.offerEnded(offer.frameworkId, offer);
    if (!used.isEmpty) {
      this.allocator.transitionOfferedToAllocated(offer.agentId, resources);
      this.#add({ ...offer, resources, isLongRunning, startedAtMs: this.nowMs });
    }
    const refuse = refuseMs === 0 ? undefined : { untilMs: this.nowMs + refuseMs };
    this.allocator.recoverResources({
      ...offer,
      resources: offer.resources.subtract(resources),
      allocated: false,
      refuse,
    });
  }

  declineAll(matches: (offer: OfferDecision) => boolean = () => true, refuseMs = 0): void {
    for (const offer of this.offers) if (matches(offer)) this.answer(offer, Resources.empty, refuseMs);
  }

  /** Adds a running task without an offer. */
  start(key: ClaimKey, agentId: string, resources: string, isLongRunning = false): Task {
    const task = {
      ...key,
      agentId,
      resources: res(resources).allocatedTo(key.role),
      isLongRunning,
      startedAtMs: this.nowMs,
    };
    this.allocator.addAllocated(key.frameworkId, agentId, task.resources);
    this.#add(task);
    return task;
  }

  #add(task: Task): void {
    this.tasks.add(task);
    this.allocator.sharing.onTaskAdded({ ...task, name: '' }, this.nowMs);
    this.allocator.sharing.countUse(task.frameworkId, task.resources, 1);
  }

  finish(task: Task, outcome: TaskOutcome = 'finished'): void {
    const { sharing } = this.allocator;
    this.tasks.delete(task);
    sharing.onTaskEnded({ ...task, name: '' }, { outcome, ranMs: this.nowMs - task.startedAtMs }, this.nowMs);
    sharing.countUse(task.frameworkId, task.resources, -1);
    this.allocator.recoverResources({ ...task, allocated: true });
  }
}

export function isOf(key: ClaimKey, other: ClaimKey): boolean {
  return key.frameworkId === other.frameworkId && key.role === other.role;
}

export function sumOf(items: readonly { readonly resources: Resources }[]): Resources {
  return Resources.sum(items.map(({ resources }) => resources.unallocated()));
}
