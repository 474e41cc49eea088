/**
 * Compares offer requests with a reference that has no index and no memory: it tests every request against every agent.
 * Changes also arrive between the slices of a search.
 */
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { type Random, seededRandom } from '../../../src/base/random.js';
import type { OfferDecision } from '../../../src/offers/allocator/allocator.js';
import { Resources } from '../../../src/offers/resources/resources.js';
import type { OfferRequest } from '../../../src/wire/offer-requests.js';
import { ClaimCluster, sumOf } from './claim-cluster.js';
import { agent, framework, NO_USE, res } from './fixtures.js';

const ROLES = ['a', 'b'];
const AGENTS = Array.from({ length: 12 }, (_, i) => `n${i}`);
const RACKS = ['x', 'y', 'z'];
const SIZES = ['cpus:2;mem:400', 'cpus:8;mem:200', 'cpus:4;mem:400;gpus:1', 'cpus:1;cpus(a):3;mem:300;fpgas:1'].map(
  res,
);
const MINIMUMS: Record<string, number>[] = [{}, { cpus: 1 }, { cpus: 3, mem: 200 }, { gpus: 1 }, { fpgas: 1 }];
const NO_AGENTS = new Set<string>();

interface Wanted {
  readonly role: string;
  readonly request: OfferRequest;
  readonly acceptsRack: (rack: string) => boolean;
  count: number;
  priority: number;
  declines: { agentId: string; resources: Resources; untilMs: number }[];
}

class Model extends ClaimCluster {
  readonly #wanted = new Map<number, Wanted>();
  readonly #agents = new Map<string, { total: Resources; rack: string; isActive: boolean }>();
  readonly #limits = new Map<string, ReadonlyMap<string, number>>();
  readonly #unanswered = new Map(ROLES.map((role) => [role, [] as number[]]));
  #serial = 0;

  constructor(
    private readonly random: Random,
    private readonly maxOffers: number,
  ) {
    super({ filterGpuResources: false, maxOffersPerFramework: maxOffers });
    this.allocator.addFramework(framework('f', ROLES), NO_USE);
    if (random.next() < 0.3) this.allocator.addFramework(framework('ordinary', ['c']), NO_USE);
    for (const id of AGENTS) this.#replaceAgent(id);
    for (const role of ROLES) this.#update(role);
  }

  act(): void {
    const [id, role] = [this.#pick(AGENTS), this.#pick(ROLES)];
    this.#pick([
      () => this.#update(role),
      () => this.#answerSome(),
      () => this.#answerSome(),
      () => this.#some([...this.tasks]).map((task) => this.finish(task)),
      () => this.#pick([this.#replaceAgent, this.#moveAgent, this.#toggleAgent]).call(this, id),
      () => this.#setLimit(role),
      () => this.#step(new Set([id])),
      () => this.#step(undefined),
      () => this.#checkUpdate(role),
      () => this.checkInterval(),
    ])();
  }

  /** After a run over all agents, no request with a count left matches any agent. */
  checkInterval(): void {
    this.#drain(NO_AGENTS);
    this.nowMs += 1000;
    // An offer can use up a limit on GPUs, after which more agents match a request without them.
    for (let before = -1; before !== this.offers.size; this.#drain(undefined)) before = this.offers.size;
    for (const wanted of this.#wanted.values()) expect(this.#matchingAgents(wanted)).toEqual([]);
    expect([...this.#unanswered.values()].flat()).toEqual([]);
  }

  /** An update alone serves its request, and the report says whether it is unmet. */
  #checkUpdate(role: string): void {
    this.#drain(NO_AGENTS);
    const [wanted] = this.#update(role, 1) as [Wanted];
    const unmet = this.#drain(NO_AGENTS).flatMap(({ report }) => report.unmet);
    expect(this.#matchingAgents(wanted)).toEqual([]);
    expect(unmet.map(({ id }) => id)).toEqual(wanted.count > 0 ? [wanted.request.id] : []);
    if (this.#matchingAgents(wanted, new Map()).length > 0) expect(unmet[0]?.reason).toBe('quota');
    if (!this.#limits.get(role)?.size && !this.#isAtOfferLimit) expect(unmet[0]?.reason).not.toBe('quota');
  }

  #drain(agentIds: ReadonlySet<string> | undefined) {
    const steps = [this.#step(agentIds)];
    while (steps.at(-1)?.hasMore) steps.push(this.#step(NO_AGENTS));
    return steps.flatMap(({ reports }) => reports);
  }

  #step(agentIds: ReadonlySet<string> | undefined) {
    const { hasSearches, more, offers } = this.allocator.allocate(agentIds, this.nowMs, this.#pick([1, 60, 300, 5000]));
    for (const offer of offers) {
      if (offer.frameworkId === 'f') this.#checkOffer(offer);
      this.offers.add(offer);
    }
    const reports = this.allocator.requests.takeReports();
    for (const { report } of reports) expect(report.sequence).toBe(this.#unanswered.get(report.role)?.shift());
    return { reports, hasMore: more || hasSearches };
  }

  #checkOffer({ agentId, requestId = -1, resources, role }: OfferDecision): void {
    const [first] = [...this.#wanted.values()]
      .filter((wanted) => wanted.role === role && this.#matches(wanted, agentId))
      .sort((a, b) => b.priority - a.priority || a.request.id - b.request.id);
    expect(requestId).toBe(first?.request.id);
    expect(resources.unallocated().equals(this.#offerOf(role, agentId))).toBe(true);
    if (first !== undefined) first.count--;
  }

  // The reference.

  get #isAtOfferLimit(): boolean {
    return [...this.offers].filter(({ frameworkId }) => frameworkId === 'f').length >= this.maxOffers;
  }

  #offerOf(role: string, id: string, limits = this.#limits.get(role)): Resources {
    const charges = [...this.offers, ...this.tasks];
    const total = this.#agents.get(id)?.total ?? Resources.empty;
    const free = total.subtract(sumOf(charges.filter(({ agentId }) => agentId === id)));
    let unreserved = free.unreserved();
    for (const [name, limit] of limits ?? []) {
      const reserved = Resources.sum(Array.from(this.#agents.values(), (one) => one.total.reservedTo(role)));
      const consumed = sumOf(charges.filter((one) => one.role === role))
        .unreserved()
        .add(reserved);
      const excess = unreserved.scalar(name) - Math.max(0, limit - consumed.scalar(name));
      if (excess > 0) unreserved = unreserved.subtract(res(`${name}:${excess}`));
    }
    return unreserved.add(free.reservedTo(role));
  }

  #matches({ acceptsRack, count, declines, request, role }: Wanted, id: string, limits?: Map<string, number>): boolean {
    const { isActive, rack = '' } = this.#agents.get(id) ?? {};
    if (count === 0 || !isActive || !acceptsRack(rack) || this.#isAtOfferLimit) return false;
    if (request.agentIds?.includes(id) === false || request.excludedAgentIds?.includes(id)) return false;
    const offer = this.#offerOf(role, id, limits);
    return (
      offer.scalar('cpus') + offer.scalar('mem') > 0 &&
      !(request.withoutGpus && offer.scalar('gpus') > 0) &&
      Object.entries(request.minimum ?? {}).every(([name, amount]) => offer.scalar(name) >= amount) &&
      !declines.some((one) => one.agentId === id && one.untilMs > this.nowMs && one.resources.contains(offer))
    );
  }

  #matchingAgents(wanted: Wanted, limits?: Map<string, number>): string[] {
    return AGENTS.filter((id) => this.#matches(wanted, id, limits));
  }

  // Random changes.

  #update(role: string, max = 4): Wanted[] {
    const own = [...this.#wanted.values()].filter((one) => one.role === role);
    const listed = [...this.#some(own), this.#create(role)].slice(0, max);
    const others = own.filter((one) => !listed.includes(one)).map(({ request }) => request.id);
    const [isWhole, withdrawn, sequence] = [this.random.next() < 0.1, this.#some(this.#some(others)), this.#serial++];
    for (const id of isWhole ? others : withdrawn) this.#wanted.delete(id);
    for (const one of listed) {
      [one.count, one.priority] = [this.#pick([1, 2, 9]), this.#pick([1, 2])];
      this.#wanted.set(one.request.id, one);
    }
    const requests = listed.map(({ count, priority, request }) => ({ ...request, count, priority }));
    this.allocator.requests.update('f', { role, sequence, isWhole, requests, withdrawn }, Infinity);
    this.#unanswered.get(role)?.push(sequence);
    return listed;
  }

  #create(role: string): Wanted {
    const [value, operator] = [this.#pick(RACKS), this.#pick([undefined, 'text_equals', 'text_not_equals'] as const)];
    const selector = { attribute_name: 'rack' };
    const request: OfferRequest = {
      ...{ id: this.#serial++, count: 1, priority: 0, prefers: this.#pick(['empty', 'full'] as const) },
      minimum: this.#pick(MINIMUMS),
      withoutGpus: this.random.next() < 0.3,
      constraints: operator && {
        groups: [{ attribute_constraints: [{ selector, predicate: { [operator]: { value } } }] }],
      },
      ...this.#pick([{}, {}, { agentIds: this.#some(AGENTS) }, { excludedAgentIds: this.#some(AGENTS) }]),
    };
    const acceptsRack = (rack: string) => operator === undefined || (rack === value) === (operator === 'text_equals');
    return { role, request, acceptsRack, count: 0, priority: 0, declines: [] };
  }

  #answerSome(): void {
    for (const offer of this.#some([...this.offers])) {
      const [task, all] = [res(this.#pick(['cpus:0', 'cpus:1;mem:100', 'gpus:1'])), offer.resources.unallocated()];
      const [used, refuseMs] = [all.contains(task) ? task : Resources.empty, this.#pick([0, 1000, 3000])];
      this.answer(offer, used, refuseMs);
      const decline = { agentId: offer.agentId, resources: all.subtract(used), untilMs: this.nowMs + refuseMs };
      this.#wanted.get(offer.requestId ?? -1)?.declines.push(decline);
    }
  }

  #setLimit(role: string): void {
    const limits = new Map(
      Object.entries(this.#pick<Record<string, number>>([{}, {}, { cpus: 5 }, { cpus: 14, gpus: 1 }, { gpus: 0 }])),
    );
    this.#limits.set(role, limits);
    this.allocator.updateQuota(role, { guarantees: new Map(), limits });
  }

  #replaceAgent(id: string): void {
    this.declineAll(({ agentId }) => agentId === id);
    for (const task of this.tasks) if (task.agentId === id) this.finish(task);
    this.allocator.removeAgent(id);
    this.allocator.addAgent(this.#describe(id, { total: this.#pick(SIZES), rack: this.#pick(RACKS), isActive: true }));
  }

  #moveAgent(id: string): void {
    const [known, rack] = [this.#agents.get(id), this.#pick(RACKS)];
    if (known && known.rack !== rack)
      this.allocator.updateAgent(id, { info: this.#describe(id, { ...known, rack }).info });
  }

  #toggleAgent(id: string): void {
    const known = this.#agents.get(id);
    if (known !== undefined) known.isActive = !known.isActive;
    this.allocator[known?.isActive ? 'activateAgent' : 'deactivateAgent'](id);
  }

  #describe(id: string, state: { total: Resources; rack: string; isActive: boolean }) {
    this.#agents.set(id, state);
    for (const wanted of this.#wanted.values())
      wanted.declines = wanted.declines.filter(({ agentId }) => agentId !== id);
    return agent(id, state.total, { attributes: [{ name: 'rack', type: 'TEXT', text: { value: state.rack } }] });
  }

  #pick<T>(items: readonly T[]): T {
    return items[Math.floor(this.random.next() * items.length)];
  }

  #some<T>(items: readonly T[]): T[] {
    return items.filter(() => this.random.next() < 0.5);
  }
}

it('makes the offers and reports that an exhaustive search allows, and misses none', async () => {
  await fc.assert(
    fc.property(fc.noShrink(fc.noBias(fc.nat())), fc.constantFrom(4, 1000, 1000), (seed, maxOffers) => {
      const model = new Model(seededRandom(seed), maxOffers);
      for (let step = 0; step < 100; step++) model.act();
      model.checkInterval();
    }),
  );
});
