import { describe, expect, it } from 'vitest';
import type { AllocatorOptions, OfferDecision } from '../../../src/offers/allocator/allocator.js';
import { Resources } from '../../../src/offers/resources/resources.js';
import { ClaimCluster } from './claim-cluster.js';
import { agent, framework, lines, NO_USE, res } from './fixtures.js';

const BIG = { frameworkId: 'big', role: 'ml/a' };
const RIVAL = { frameworkId: 'rival', role: 'ml/b' };
const SMALL = { frameworkId: 'small', role: 'web' };
const HOUR_MS = 3_600_000;

/** Agents a0, a1 and so on with 4 cpus, on which `small` uses the given cpus in tasks of one cpu. */
class Cluster extends ClaimCluster {
  constructor(used: readonly number[], options: Partial<AllocatorOptions> = {}) {
    super(options);
    for (const { frameworkId, role } of [BIG, RIVAL, SMALL])
      this.allocator.addFramework(framework(frameworkId, [role]), NO_USE);
    for (const [i, cpus] of used.entries()) {
      this.allocator.addAgent(agent(`a${i}`, 'cpus:4'));
      for (let n = 0; n < cpus; n++) this.start(SMALL, `a${i}`, 'cpus:1');
    }
  }

  free(agentId: string, count = 4): void {
    for (const task of [...this.tasks].filter((one) => one.agentId === agentId).slice(0, count)) this.finish(task);
  }

  quota(role: string, kind: 'limits' | 'guarantees', cpus: number): void {
    this.allocator.updateQuota(role, { limits: new Map(), guarantees: new Map(), [kind]: new Map([['cpus', cpus]]) });
  }

  /** Runs an allocation, and returns the claim's blocker or state with its agents. */
  outcome(key = BIG): string {
    this.run();
    const status = this.allocator.claims.status(key);
    return [status?.blocker ?? status?.state, ...(status?.agents ?? []).map(({ agentId }) => agentId).sort()].join(' ');
  }
}

const ready = (offers: Iterable<OfferDecision>) => lines([...offers].filter(({ claim }) => claim === 'ready')).sort();

describe('choosing agents for a claim', () => {
  it('takes the smallest shortfall, but avoids long-running tasks, maintenance and excluded agents', () => {
    const cluster = new Cluster([4, 2, 0, 1, 1, 3]);
    cluster.start(SMALL, 'a2', 'cpus:1', true);
    cluster.allocator.updateUnavailability('a3', { start: { nanoseconds: 0n } });
    cluster.claim(BIG, 'cpus:4', { count: 2, excludedAgentIds: new Set(['a4']) });
    expect(cluster.outcome()).toBe('holding a1 a5');
  });

  it('keeps a chosen agent until a piece fits on another', () => {
    const cluster = new Cluster([3, 4]);
    // Below its fair share, `small` would get a turn on the agent where its tasks finish.
    cluster.allocator.suppressRoles('small', []);
    cluster.claim(BIG, 'cpus:4');
    cluster.run();
    cluster.free('a1', 3);
    cluster.claim(BIG, 'cpus:4');
    expect(cluster.outcome()).toBe('holding a0');
    cluster.free('a1');
    expect(cluster.outcome()).toBe('ready a1');
  });

  it('replaces an agent after an hour without progress, and one that is deactivated', () => {
    const cluster = new Cluster([3, 4]);
    cluster.limitMs = 48 * HOUR_MS;
    const repeatAfter = (ms: number) => {
      cluster.nowMs += ms;
      cluster.claim(BIG, 'cpus:4');
      return cluster.outcome();
    };
    repeatAfter(0);
    cluster.free('a0', 1);
    repeatAfter(HOUR_MS - 1);
    expect([repeatAfter(HOUR_MS - 1), repeatAfter(1)]).toEqual(['holding a0', 'holding a1']);
    cluster.allocator.deactivateAgent('a1');
    expect(cluster.outcome()).toBe('holding a0');
  });

  it.each<[string, number, (cluster: Cluster) => void]>([
    ['its fair share', 4, () => {}],
    ['the rest of its fair share', 2, (cluster) => cluster.start(BIG, 'a3', 'cpus:2')],
    ['one piece at its fair share', 1, (cluster) => cluster.start(BIG, 'a3', 'cpus:4')],
    ['its guarantee', 7, (cluster) => cluster.quota('ml', 'guarantees', 7)],
    ['all without rivals', 12, ({ allocator }) => ['small', 'rival'].map((id) => allocator.suppressRoles(id, []))],
  ])('limits a claim for 12 separate pieces to %s', (_limit, expected, arrange) => {
    const cluster = new Cluster([4, 4, 0, 0]);
    arrange(cluster);
    for (let repeat = 0; repeat < 3; repeat++) {
      cluster.claim(BIG, 'cpus:1', { count: 12, together: false, onePerAgent: false });
      cluster.run();
      expect(cluster.allocator.claims.status(BIG)?.agents.reduce((sum, { pieces }) => sum + pieces, 0)).toBe(expected);
    }
  });

  it('reports FAIR_SHARE once the pieces within the fair share have been launched', () => {
    const cluster = new Cluster([2]);
    cluster.claim(BIG, 'cpus:2', { count: 2, together: false, onePerAgent: false });
    for (const offer of cluster.run()) cluster.answer(offer, res('cpus:2'));
    expect(cluster.outcome()).toBe('FAIR_SHARE');
  });

  it.each([
    ['another framework of its role', BIG.role, true],
    ['another role', 'other', false],
  ])('reports whether its role is within its fair share if it gives way to %s', (_, role, isRoleWithinShare) => {
    const cluster = new Cluster([0]);
    for (const id of ['small', 'rival']) cluster.allocator.suppressRoles(id, []);
    cluster.allocator.addFramework(framework('launch', [role]), NO_USE);
    cluster.start(BIG, 'a0', 'cpus:4');
    cluster.claim(BIG, 'cpus:1', { together: false });
    expect(cluster.outcome()).toBe('FAIR_SHARE');
    expect(cluster.allocator.claims.status(BIG)).toMatchObject({ isRoleWithinShare });
  });

  it('takes only half of a cluster that one other role has filled', () => {
    const cluster = new Cluster([4, 4, 4, 4]);
    cluster.allocator.suppressRoles('rival', []);
    cluster.claim(BIG, 'cpus:4', { count: 4, together: false });
    cluster.run();
    expect(cluster.allocator.claims.status(BIG)?.agents).toHaveLength(2);
  });

  it.each<[string, (cluster: Cluster) => void]>([
    ['TOO_LARGE', (cluster) => cluster.allocator.removeAgent('a1')],
    ['LONG_RUNNING', (cluster) => cluster.start(SMALL, 'a0', 'cpus:2', true)],
    ['EXCEEDS_LIMIT', (cluster) => cluster.quota('ml', 'limits', 5)],
    ['QUOTA_LIMIT', (cluster) => [cluster.quota('ml', 'limits', 6), cluster.start(RIVAL, 'a0', 'cpus:1')]],
    ['HEADROOM', (cluster) => [cluster.quota('idle', 'guarantees', 2), cluster.start(SMALL, 'a0', 'cpus:1', true)]],
    ['FAIR_SHARE', (cluster) => cluster.start(BIG, 'a0', 'cpus:3')],
    ['OTHER_CLAIMS', (cluster) => cluster.claim(RIVAL, 'cpus:4')],
    ['INACTIVE', (cluster) => cluster.allocator.suppressRoles('big', [])],
  ])('holds nothing and reports %s', (blocker, arrange) => {
    const cluster = new Cluster([1, 1]);
    arrange(cluster);
    cluster.claim(BIG, 'cpus:3', { count: 2 });
    expect(cluster.outcome()).toBe(blocker);
  });

  it.each([
    ['whose resources stay unused', 'cpus:1', 5000, true],
    ['whose resources have only just become free', 'cpus:1', 1000, false],
    ['that must wait for tasks', 'cpus:2', 5000, false],
  ])('decides on a gang above its fair share %s', (_, piece, afterMs, isServed) => {
    const cluster = new Cluster([0, 0]);
    for (const id of ['a0', 'a1']) cluster.start(BIG, id, 'cpus:3');
    const isServedAfter = (ms: number) => {
      cluster.nowMs += ms;
      cluster.claim(BIG, piece, { count: 2, position: 0 });
      return cluster.outcome() !== 'FAIR_SHARE';
    };
    expect([0, afterMs].map(isServedAfter)).toEqual([false, isServed]);
  });

  it("serves a role above its fair share within an ancestor's guarantee", () => {
    const cluster = new Cluster([0, 1]);
    cluster.start(BIG, 'a0', 'cpus:4');
    cluster.quota('ml', 'guarantees', 8);
    cluster.claim(BIG, 'cpus:4');
    expect(cluster.outcome()).toBe('holding a1');
  });

  it('serves two claims sequentially if a common limit allows only one', () => {
    const cluster = new Cluster([1, 2]);
    cluster.quota('ml', 'limits', 5);
    for (const key of [BIG, RIVAL]) cluster.claim(key, 'cpus:4');
    expect([cluster.outcome(), cluster.outcome(RIVAL)]).toEqual(['holding a0', 'OTHER_CLAIMS']);
    cluster.allocator.claims.release(BIG);
    expect(cluster.outcome(RIVAL)).toBe('holding a0');
  });

  it('lets an older claim take the agent of a younger one', () => {
    const cluster = new Cluster([1, 2]);
    cluster.allocator.deactivateAgent('a1');
    cluster.claim(BIG, 'cpus:4', { count: 2 });
    cluster.claim(RIVAL, 'cpus:4');
    expect(cluster.outcome(RIVAL)).toBe('holding a0');
    cluster.allocator.activateAgent('a1');
    cluster.claim(BIG, 'cpus:4', { count: 2 });
    expect([cluster.outcome(), cluster.outcome(RIVAL)]).toEqual(['holding a0 a1', 'OTHER_CLAIMS']);
  });

  it('leaves the agents of unlabelled services after ten minutes, for one with a larger shortfall', () => {
    const cluster = new Cluster([1, 1, 4]);
    const outcomes = [0, 600_000, 5000, 5000].map((ms) => {
      cluster.nowMs += ms;
      cluster.free('a2');
      cluster.declineAll();
      cluster.start(SMALL, 'a2', 'cpus:4');
      cluster.claim(BIG, 'cpus:4');
      return cluster.outcome();
    });
    expect(outcomes).toEqual(['holding a0', 'holding a0', 'holding a1', 'holding a2']);
  });

  it('lets a younger claim take the agent of a paused one', () => {
    const cluster = new Cluster([1]);
    cluster.claim(BIG, 'cpus:4');
    cluster.run();
    cluster.run(600_000);
    cluster.claim(RIVAL, 'cpus:3');
    // The next review ends the turn that the rival got before it claimed.
    cluster.nowMs += 1000;
    expect([cluster.outcome(RIVAL), cluster.outcome()]).toEqual(['ready a0', 'OTHER_CLAIMS']);
  });

  it('follows a preemption plan of a role that is at its limit and above its share', () => {
    const cluster = new Cluster([0, 1]);
    const victim = cluster.start(BIG, 'a0', 'cpus:4');
    const { claims } = cluster.allocator;
    cluster.quota('ml', 'limits', 4);
    cluster.claim(BIG, 'cpus:4');
    expect(claims.countFitting(BIG, 'a0', victim.resources)).toBe(1);
    expect(claims.pin(BIG, new Map([['a0', 1]]), Resources.empty)).toBe(false);
    expect(claims.pin(BIG, new Map([['a0', 1]]), victim.resources)).toBe(true);
    cluster.free('a1');
    expect(cluster.outcome()).toBe('holding a0');
    cluster.finish(victim);
    expect(ready(cluster.run())).toEqual(['big <- a0 (ml/a): cpus:4']);
  });

  it('searches in slices', () => {
    const cluster = new Cluster(new Array(100).fill(4));
    cluster.claim(BIG, 'cpus:4');
    let slices = 1;
    while (cluster.slice(80).more) slices++;
    expect(slices).toBeGreaterThanOrEqual(10);
  });

  it('keeps the agents of a run while the search takes several slices', () => {
    const cluster = new Cluster(new Array(100).fill(3));
    cluster.claim(BIG, 'cpus:4');
    expect(cluster.slice(80)).toMatchObject({ offers: [], more: true });
    const { offers } = cluster.slice(undefined, new Set(['a7']));
    expect(new Set(offers.map(({ agentId }) => agentId)).size).toBe(100);
  });
});

describe('held resources', () => {
  it('are rescinded from others, offered for backfill under filters, and explained as CLAIMED', () => {
    const cluster = new Cluster([2]);
    expect(lines(cluster.run())).toEqual(['big <- a0 (ml/a): cpus:2']);
    cluster.claim(RIVAL, 'cpus:4');
    expect(cluster.run()).toMatchObject([{ ...RIVAL, claim: 'backfill' }]);
    // Otherwise this framework, which is below its fair share, would get turns at the held resources.
    cluster.allocator.suppressRoles('big', []);
    cluster.declineAll(undefined, HOUR_MS);
    expect(cluster.run(59_000)).toEqual([]);
    const { reasons } = cluster.allocator.explain({ ...SMALL, wanted: res('cpus:1') }, { monotonicMs: 0, unixMs: 0 });
    expect(reasons).toMatchObject([{ code: 'CLAIMED', holders: [RIVAL] }]);
    expect(reasons[0]?.message).toMatch(/rival in role ml\/b has claimed cpus 2/);
    expect(cluster.allocator.roles().find(({ name }) => name === 'ml')).toMatchObject({
      held: new Map([['cpus', 2]]),
      offered: new Map(),
    });
    cluster.allocator.reviveRoles('rival', []);
    expect(lines(cluster.run())).toEqual(['rival <- a0 (ml/b): cpus:2']);
  });

  it('stay held although backfill takes the role above its fair share', () => {
    const cluster = new Cluster([1]);
    cluster.claim(BIG, 'cpus:4');
    for (const offer of cluster.run()) cluster.answer(offer, res('cpus:3'));
    cluster.claim(BIG, 'cpus:4');
    expect(cluster.outcome()).toBe('holding a0');
  });

  it('stay on an agent with backfill for a day without progress', () => {
    const cluster = new Cluster([1, 4]);
    cluster.limitMs = 48 * HOUR_MS;
    cluster.claim(BIG, 'cpus:4');
    for (const offer of cluster.run()) cluster.answer(offer, res('cpus:1'));
    const outcomes = [23, 24].map((hours) => {
      cluster.nowMs = hours * HOUR_MS;
      cluster.claim(BIG, 'cpus:4');
      return cluster.outcome();
    });
    expect(outcomes).toEqual(['holding a0', 'holding a1']);
  });

  it('are offered together despite filters and offer bounds, with backoff after a decline', () => {
    const cluster = new Cluster([0, 0], { maxOffersPerFramework: 1, maxOfferFraction: 0.5 });
    cluster.claim(BIG, 'cpus:4', { count: 2 });
    const counts = [0, 999, 1, 1999, 1].map((afterMs) => {
      cluster.declineAll(undefined, HOUR_MS);
      return ready(cluster.run(afterMs)).length;
    });
    expect(counts).toEqual([2, 0, 2, 0, 2]);
  });

  it('replace an unanswered backfill offer after a grace period', () => {
    const cluster = new Cluster([1]);
    cluster.claim(BIG, 'cpus:4');
    cluster.run();
    cluster.free('a0');
    expect(cluster.run()).toEqual([]);
    expect(ready(cluster.run(2000))).toEqual(['big <- a0 (ml/a): cpus:4']);
  });

  it('are offered piece by piece without `together`, and are not held again for launched pieces', () => {
    const cluster = new Cluster([4]);
    cluster.allocator.suppressRoles('rival', []);
    const repeat = () => cluster.claim(BIG, 'cpus:1', { count: 2, together: false, onePerAgent: false });
    for (const expected of ['holding a0', 'launched']) {
      repeat();
      cluster.free('a0', 1);
      const offers = cluster.run();
      expect(ready(offers)).toEqual(['big <- a0 (ml/a): cpus:1']);
      for (const offer of offers) cluster.answer(offer, res('cpus:1'));
      expect(cluster.outcome()).toBe(expected);
    }
    cluster.free('a0');
    repeat();
    expect(cluster.outcome()).toBe('launched');
    cluster.nowMs += 5000;
    repeat();
    expect(cluster.outcome()).toBe('ready a0');
  });

  it('include reservations of the role and ports, and leave the rest to others', () => {
    const cluster = new Cluster([]);
    cluster.allocator.addAgent(agent('a0', 'cpus:3;cpus(ml):1;cpus(web):4;mem:128;ports:[80-89]'));
    const task = cluster.start(SMALL, 'a0', 'ports:[80-80]');
    cluster.claim(BIG, 'cpus:2;mem:64;ports:[80-80]');
    expect(cluster.outcome()).toBe('holding a0');
    cluster.declineAll();
    cluster.finish(task);
    const [own, other] = cluster.run();
    expect(own?.resources.unallocated().equals(res('cpus:1;cpus(ml):1;mem:64;ports:[80-89]'))).toBe(true);
    expect(other?.resources.unallocated().equals(res('cpus:2;cpus(web):4;mem:64'))).toBe(true);
  });

  it("give way to an operator's reservation", () => {
    const cluster = new Cluster([1]);
    cluster.claim(BIG, 'cpus:4');
    cluster.run();
    cluster.declineAll(undefined, HOUR_MS);
    cluster.run();
    expect(cluster.allocator.updateAvailable('a0', res('cpus:1'), res('cpus(web):1'))).toBeUndefined();
    expect(cluster.outcome()).toBe('TOO_LARGE');
  });
});
