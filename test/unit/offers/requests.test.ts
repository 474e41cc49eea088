/** What offer requests cost, and how they combine with fair sharing, claims, keeps, lending and explanations. */
import { describe, expect, it, vi } from 'vitest';
import type { AllocatorOptions, OfferDecision } from '../../../src/offers/allocator/allocator.js';
import { Ledger } from '../../../src/offers/allocator/ledger.js';
import { AgentSearch } from '../../../src/offers/claims/agent-search.js';
import type { ExplainQuery } from '../../../src/offers/explain/types.js';
import { Resources } from '../../../src/offers/resources/resources.js';
import type * as scheduler from '../../../src/wire/gen/scheduler.js';
import type { OfferRequest } from '../../../src/wire/offer-requests.js';
import { ClaimCluster } from './claim-cluster.js';
import { agent, framework, lines, NO_USE, res } from './fixtures.js';

const OWN = { frameworkId: 'services-0123456789ab', role: 'a' };
const SIBLING = { ...OWN, role: 'b' };
const OTHER = { frameworkId: 'other', role: 'c' };
const NO_AGENTS = new Set<string>();
const SIZE = 'cpus:8;mem:800';

class Cluster extends ClaimCluster {
  constructor(agents: number, options: Partial<AllocatorOptions> = {}) {
    super({ filterGpuResources: false, ...options });
    this.allocator.addFramework(framework(OWN.frameworkId, ['a', 'b']), NO_USE);
    for (const { role } of [OWN, SIBLING]) this.update([], role);
    const total = res(SIZE);
    for (let i = 0; i < agents; i++)
      this.allocator.addAgent(
        agent(`n${i}`, total, { attributes: [{ name: 'rack', type: 'TEXT', text: { value: `r${i >> 3}` } }] }),
      );
  }

  update(listed: readonly Partial<OfferRequest>[], role = OWN.role): void {
    const requests = listed.map((one): OfferRequest => ({ id: 0, count: 1, priority: 0, prefers: 'empty', ...one }));
    this.allocator.requests.update(
      OWN.frameworkId,
      { role, sequence: 0, isWhole: false, requests, withdrawn: [] },
      Infinity,
    );
  }

  ask(...listed: Partial<OfferRequest>[]): readonly OfferDecision[] {
    this.update(listed);
    return this.slice(undefined, NO_AGENTS).offers;
  }

  addOther(): void {
    this.allocator.addFramework(framework(OTHER.frameworkId, [OTHER.role]), NO_USE);
  }

  setQuota(role: string, kind: 'guarantees' | 'limits', cpus: number): void {
    this.allocator.updateQuota(role, { guarantees: new Map(), limits: new Map(), [kind]: new Map([['cpus', cpus]]) });
  }

  workOf(action: () => void): { agents: number; steps: number } {
    const before = this.allocator.requests.work;
    action();
    const { agentsExamined, indexSteps } = this.allocator.requests.work;
    return { agents: agentsExamined - before.agentsExamined, steps: indexSteps - before.indexSteps };
  }

  why(query: Partial<ExplainQuery>) {
    return this.allocator.explain({ wanted: Resources.empty, ...query }, { monotonicMs: this.nowMs, unixMs: 0 });
  }
}

const onRack = (predicate: scheduler.AttributeConstraint_Predicate) => ({
  constraints: { groups: [{ attribute_constraints: [{ selector: { attribute_name: 'rack' }, predicate }] }] },
});
const NOWHERE = onRack({ text_matches: { regex: 'x.*' } });

describe('on 2,000 agents', () => {
  it.each<[string, Partial<OfferRequest>]>([
    ['the emptiest agents', {}],
    ['the fullest agents with room', { prefers: 'full', minimum: { cpus: 1, mem: 100 } }],
    ['GPUs', { prefers: 'full', minimum: { gpus: 1 } }],
    ['a custom resource', { prefers: 'full', minimum: { fpgas: 1 } }],
    ['named agents', { agentIds: ['n1', 'n50', 'n700', 'n1999'] }],
    ['one rack', onRack({ text_equals: { value: 'r77' } })],
  ])('a request for %s examines few', (_, request) => {
    const cluster = new Cluster(2000);
    for (let i = 0; i < 1900; i++) cluster.start(OTHER, `n${i}`, i % 2 === 0 ? 'cpus:7.5' : 'mem:750');
    for (let i = 0; i < 4; i++) cluster.allocator.addAgent(agent(`g${i}`, `${SIZE};gpus:1;fpgas:1`));
    const { agents, steps } = cluster.workOf(() => expect(cluster.ask({ ...request, count: 4 })).toHaveLength(4));
    expect(agents).toBeLessThanOrEqual(8);
    expect(steps).toBeLessThan(150);
  });

  it('a standing request is not searched for again, and quota ends a search at the first agent', () => {
    const cluster = new Cluster(2000);
    cluster.ask(NOWHERE);
    expect(cluster.workOf(() => [cluster.ask(NOWHERE), cluster.run(1000)])).toEqual({ agents: 0, steps: 0 });
    cluster.setQuota('a', 'limits', 1);
    expect(cluster.workOf(() => cluster.ask({ id: 1, minimum: { cpus: 2 } })).agents).toBe(1);
  });

  it('a request does not examine again the agents that it has declined', () => {
    const cluster = new Cluster(2000);
    const decline = () => [cluster.ask({ count: 8 }), cluster.declineAll(undefined, 60_000)];
    for (let i = 0; i < 30; i++) decline();
    expect(cluster.workOf(decline).agents).toBe(16);
  });

  it('a thousand standing requests add no work to the offers of another', () => {
    const [alone, beside] = [0, 1000].map((length) => {
      const cluster = new Cluster(2000);
      const kinds = [{ minimum: { cpus: 9 } }, { agentIds: ['gone'] }, onRack({ text_equals: { value: 'x' } })];
      cluster.ask(...Array.from({ length }, (_, i) => ({ id: i + 1, priority: 1, ...kinds[i % 3] })));
      return cluster.workOf(() => {
        for (const offer of cluster.ask({ count: 16 })) cluster.answer(offer, res('cpus:1'));
        cluster.run(1000);
      });
    });
    expect(beside).toEqual(alone);
  });

  it('a long search is sliced, and does not delay the offers of another request', () => {
    const cluster = new Cluster(2000);
    cluster.ask({ minimum: { cpus: 9 } });
    cluster.update([{ id: 1, ...NOWHERE }, { id: 2 }]);
    const { agents } = cluster.workOf(() => {
      for (let i = 0; i < 2; i++) cluster.slice(1000, NO_AGENTS);
    });
    expect([agents < 200, cluster.offers.size]).toEqual([true, 1]);
    expect(cluster.slice(1000, NO_AGENTS).hasSearches).toBe(true);
  });

  it('an update does not wait for the end of a long run', () => {
    const cluster = new Cluster(2000);
    cluster.ask({ minimum: { cpus: 9 } });
    cluster.addOther();
    cluster.slice(1000);
    cluster.update([{ id: 1 }]);
    expect(cluster.slice(1000).offers[0]).toMatchObject({ ...OWN, requestId: 1 });
  });
});

it('loads equal agents evenly with tiny tasks', () => {
  const cluster = new Cluster(50);
  for (let i = 0; i < 50; i++) {
    for (const offer of cluster.ask({ count: 8 }).slice(0, 3)) cluster.answer(offer, res('cpus:0.001;mem:0.2'));
    cluster.declineAll();
  }
  const free = Array.from(cluster.allocator.snapshot().agents.values(), ({ available }) => available.scalar('cpus'));
  expect(new Set(free)).toEqual(new Set([7.997]));
});

it('gives each of two roles the agents that it prefers', () => {
  const cluster = new Cluster(4);
  for (const id of ['n0', 'n1']) cluster.start(OTHER, id, 'cpus:4');
  cluster.update([{ count: 2, prefers: 'full' }], 'b');
  const offers = cluster.ask({ count: 2 }).map(({ agentId, role }) => role + agentId);
  expect(offers.sort()).toEqual(['an2', 'an3', 'bn0', 'bn1']);
});

it('gives a requested agent to the framework that is ahead, and to the request once that declines', () => {
  const cluster = new Cluster(1);
  cluster.start(OWN, 'n0', 'cpus:1');
  cluster.addOther();
  const [offer] = cluster.ask({});
  expect(offer).toMatchObject(OTHER);
  expect(offer && cluster.allocator.isAwaited(offer, 0)).toBe(true);
  cluster.declineAll(undefined, 5000);
  expect(cluster.run(1000)).toMatchObject([OWN]);
});

it('does not wait for an offer that it has not requested', () => {
  const cluster = new Cluster(1);
  cluster.addOther();
  expect(cluster.run().map((offer) => cluster.allocator.isAwaited(offer, 0))).toEqual([false]);
});

it("serves a guarantee first, with a minimum beyond it, and leaves the headroom of another role's", () => {
  const cluster = new Cluster(1);
  cluster.start(OWN, 'n0', 'cpus:1');
  cluster.addOther();
  for (const role of ['a', 'absent']) cluster.setQuota(role, 'guarantees', 2);
  expect(lines(cluster.ask({ minimum: { cpus: 4 } }))).toEqual([
    `${OWN.frameworkId} <- n0 (a): ${res('cpus:5;mem:800')}`,
  ]);
});

it('tests a standing request against a new agent in the slot of one that it has rejected', () => {
  const cluster = new Cluster(1);
  expect(cluster.ask({ excludedAgentIds: ['n0'] })).toEqual([]);
  cluster.allocator.removeAgent('n0');
  cluster.allocator.addAgent(agent('new', SIZE));
  expect(cluster.run()).toMatchObject([{ agentId: 'new' }]);
});

it('counts lent resources towards the minimum', () => {
  const cluster = new Cluster(1);
  cluster.setQuota('c', 'guarantees', 6);
  expect(cluster.ask({ minimum: { cpus: 4 } })).toEqual([]);
  cluster.allocator.lending.setBorrowing(OWN.frameworkId, 'a', true);
  expect(cluster.ask({}).map(({ lent }) => lent?.scalar('cpus'))).toEqual([6]);
});

it('offers backfill again on REVIVE, without a tag and without a review of the claim', () => {
  const cluster = new Cluster(1);
  cluster.start(OWN, 'n0', 'cpus:4');
  cluster.claim(OWN, 'cpus:8');
  cluster.run();
  cluster.declineAll(undefined, 60_000);
  expect(cluster.run(1000)).toEqual([]);
  const consider = vi.spyOn(AgentSearch.prototype, 'consider');
  cluster.allocator.suppressRoles(OWN.frameworkId, ['b']);
  cluster.allocator.reviveRoles(OWN.frameworkId, ['a']);
  expect(cluster.ask().map(({ claim, requestId }) => [claim, requestId])).toEqual([['backfill', undefined]]);
  expect(consider).not.toHaveBeenCalled();
  consider.mockRestore();
});

it('does not retry the places of a suppressed role in every run, and offers them on REVIVE', () => {
  const cluster = new Cluster(1);
  cluster.allocator.sharing.setHasRuns(OWN.frameworkId, 'b', true);
  cluster.allocator.suppressRoles(OWN.frameworkId, ['a']);
  cluster.finish(cluster.start(OWN, 'n0', SIZE, true), 'failed');
  cluster.run();
  const isOpen = vi.spyOn(Ledger.prototype, 'isOpen');
  cluster.slice(undefined, NO_AGENTS);
  expect(isOpen).not.toHaveBeenCalled();
  isOpen.mockRestore();
  cluster.allocator.reviveRoles(OWN.frameworkId, ['a']);
  expect(lines(cluster.ask())).toEqual([`${OWN.frameworkId} <- n0 (a): ${res(SIZE)}`]);
});

it('explains what is not requested, and the quota that blocks a request', () => {
  const cluster = new Cluster(1);
  expect(cluster.why(OWN).summary).toContain('has not requested them');
  expect(cluster.why({ role: 'a', wanted: res('cpus:1') }).reasons).toMatchObject([{ code: 'AVAILABLE' }]);
  cluster.addOther();
  expect(cluster.why(OTHER).reasons).toMatchObject([{ code: 'AVAILABLE' }]);
  cluster.update([{ minimum: { cpus: 4 } }]);
  expect(cluster.why(OTHER).reasons).toMatchObject([{ code: 'DRF_ORDER' }]);
  cluster.setQuota('a', 'limits', 2);
  expect(cluster.why(OWN).reasons).toMatchObject([{ code: 'QUOTA_LIMIT', shortages: [{ name: 'cpus', limit: 2 }] }]);
});

it('serves a request while the review of a claim is still examining agents', () => {
  const cluster = new Cluster(2_000);
  cluster.ask({});
  cluster.claim(SIBLING, 'cpus:9');
  cluster.update([{ id: 1 }]);
  expect(cluster.slice(1_000, NO_AGENTS)).toMatchObject({ more: true, offers: [{ requestId: 1 }] });
});

it('serves a request once a framework that is ahead has 128 unanswered offers, and still offers it the rest', () => {
  const cluster = new Cluster(400);
  for (let i = 0; i < 200; i++) cluster.start(OWN, `n${i}`, SIZE);
  cluster.addOther();
  const owners = cluster.ask({}).map(({ frameworkId }) => frameworkId);
  expect(owners).toEqual([...Array(128).fill(OTHER.frameworkId), OWN.frameworkId]);
  expect(cluster.run()).toHaveLength(200 - owners.length);
});
