/** The boundaries of "Sharing with batch work" in src/offers/DESIGN.md. The sharing model checks the outcomes. */
import { describe, expect, it } from 'vitest';
import type { TaskOutcome } from '../../../src/offers/sharing/types.js';
import { ClaimCluster, isOf, sumOf } from './claim-cluster.js';
import { agent, framework, lines, NO_USE, res } from './fixtures.js';

const QUEUE = { frameworkId: 'services-0123456789ab', role: 'ml' };
const SHOP = { frameworkId: 'shop', role: 'shop' };
const SECOND = 1000;

/** One agent with 8 cpus. `shop` uses some in tasks of 2 cpus, and the queue the rest in tasks of 1. */
class Cluster extends ClaimCluster {
  constructor(shopTasks: number, hasRuns = true) {
    super();
    for (const { frameworkId, role } of [QUEUE, SHOP])
      this.allocator.addFramework(framework(frameworkId, [role]), NO_USE);
    this.allocator.sharing.setHasRuns(QUEUE.frameworkId, QUEUE.role, hasRuns);
    this.allocator.addAgent(agent('a', 'cpus:8'));
    for (let i = 0; i < shopTasks; i++) this.start(SHOP, 'a', 'cpus:2');
    for (let i = 2 * shopTasks; i < 8; i++) this.start(QUEUE, 'a', 'cpus:1');
    this.run();
  }

  end(key: typeof SHOP, outcome: TaskOutcome = 'finished'): void {
    this.finish([...this.tasks].find((task) => isOf(key, task)) as never, outcome);
  }

  /** Returns the cpus of the framework's new offers, and declines all offers. */
  offeredTo(key: typeof SHOP, afterMs = SECOND): number {
    const offers = this.run(afterMs).filter((offer) => isOf(key, offer));
    this.declineAll();
    return sumOf(offers).scalar('cpus');
  }

  /** Plays an array of tasks that take 20 s, beside a `shop` that answers with `respond`. Returns the mean cpus of each. */
  play(seconds: number, respond: (cpus: number) => number | 'hold') {
    const sums = { queue: 0, shop: 0 };
    for (let second = 0; second < seconds; second++) {
      const ended = [...this.tasks].find((task) => isOf(QUEUE, task) && this.nowMs - task.startedAtMs >= 20 * SECOND);
      if (ended !== undefined) this.finish(ended);
      for (let offers = this.run(SECOND); offers.length > 0; offers = this.run())
        for (const offer of offers) {
          const cpus = isOf(QUEUE, offer) ? 1 : respond(offer.resources.scalar('cpus'));
          if (cpus !== 'hold') this.answer(offer, res(`cpus:${cpus}`), isOf(SHOP, offer) ? 5 * SECOND : 0);
        }
      sums.queue += this.cpusOf(QUEUE) / seconds;
      sums.shop += this.cpusOf(SHOP) / seconds;
    }
    return sums;
  }

  cpusOf(key: typeof SHOP): number {
    return sumOf([...this.tasks, ...this.offers].filter((one) => isOf(key, one))).scalar('cpus');
  }
}

describe('the place of a task', () => {
  it.each([
    ['failed', 359, 0],
    ['failed', 360, 2],
    ['killed', 29, 0],
    ['killed', 30, 2],
    ['finished', 0, 2],
    ['removed', 0, 2],
  ] as const)('that has %s gives the queue after %i s: %i cpus', (outcome, seconds, cpus) => {
    const cluster = new Cluster(4);
    cluster.allocator.suppressRoles('shop', []);
    cluster.end(SHOP, outcome);
    expect(cluster.offeredTo(QUEUE, seconds * SECOND)).toBe(cpus);
  });

  it('is not kept without claims or runs, except from those that arrive during the backoff', () => {
    const cluster = new Cluster(4, false);
    cluster.end(SHOP, 'failed');
    cluster.end(SHOP, 'killed');
    expect(cluster.offeredTo(QUEUE)).toBe(4);
    cluster.allocator.sharing.setHasRuns(QUEUE.frameworkId, QUEUE.role, true);
    cluster.allocator.suppressRoles('shop', []);
    expect(cluster.offeredTo(QUEUE)).toBe(2);
  });

  it('outlasts an earlier place that the task had borrowed', () => {
    const cluster = new Cluster(3);
    cluster.allocator.suppressRoles('shop', []);
    cluster.end(SHOP, 'killed');
    cluster.finish(cluster.start(SHOP, 'a', 'cpus:1.5'), 'failed');
    expect(cluster.offeredTo(QUEUE, 30 * SECOND)).toBe(0.5);
  });

  it('stays on offer for 2 s when it grows, because the framework may be launching on it', () => {
    const cluster = new Cluster(4);
    cluster.end(SHOP, 'failed');
    cluster.run();
    cluster.end(SHOP, 'failed');
    const offered = [1, 2].map(() => sumOf(cluster.run(SECOND)).scalar('cpus'));
    expect(offered).toEqual([0, 4]);
  });

  it('is offered again as soon as a REVIVE clears its filter', () => {
    const cluster = new Cluster(4);
    cluster.end(SHOP, 'failed');
    cluster.run();
    cluster.declineAll(undefined, 120 * SECOND);
    expect(cluster.offeredTo(SHOP)).toBe(0);
    cluster.allocator.reviveRoles('shop', []);
    expect(cluster.offeredTo(SHOP, 0)).toBe(2);
  });

  it('goes to a guarantee first', () => {
    const cluster = new Cluster(4);
    cluster.end(SHOP, 'failed');
    expect(cluster.offeredTo(SHOP)).toBe(2);
    cluster.allocator.updateQuota('ml', { guarantees: new Map([['cpus', 2]]), limits: new Map() });
    expect(cluster.offeredTo(QUEUE)).toBe(2);
  });

  it('goes to a claim that has preempted, even while it is on offer', () => {
    const cluster = new Cluster(3);
    cluster.end(SHOP, 'failed');
    cluster.claim(QUEUE, 'cpus:4');
    expect(lines(cluster.run(SECOND))).toEqual([expect.stringContaining('shop')]);
    cluster.allocator.claims.pin(QUEUE, new Map([['a', 1]]), res('cpus:2').allocatedTo('ml'));
    for (const _victim of [1, 2]) cluster.end(QUEUE, 'preempted');
    expect(cluster.run(SECOND)).toMatchObject([{ claim: 'ready' }]);
  });

  it('is freed with its framework, and with its agent', () => {
    const cluster = new Cluster(1);
    cluster.end(SHOP, 'failed');
    expect(cluster.offeredTo(SHOP)).toBe(2);
    cluster.allocator.suppressRoles('shop', []);
    cluster.run(SECOND);
    cluster.allocator.removeFramework('shop');
    expect(cluster.offeredTo(QUEUE)).toBe(2);
    cluster.end(QUEUE, 'failed');
    cluster.allocator.suppressRoles(QUEUE.frameworkId, []);
    cluster.allocator.removeAgent('a');
    expect(cluster.allocator.roles().flatMap(({ held }) => [...held])).toEqual([]);
  });

  it('gains a framework nothing when it fails or kills its tasks on purpose', () => {
    const cluster = new Cluster(2);
    for (let round = 0; round < 40; round++) {
      cluster.end(SHOP, round % 2 === 0 ? 'failed' : 'killed');
      cluster.play(30, (cpus) => (cpus >= 2 ? 2 : 0));
    }
    // It has its fair share and one extra task.
    expect(cluster.cpusOf(SHOP)).toBe(6);
  });

  it('is named as what a claim waits for', () => {
    const cluster = new Cluster(4);
    cluster.claim(QUEUE, 'cpus:2');
    cluster.run(SECOND);
    const isKept = () => cluster.allocator.claims.status(QUEUE)?.agents.map((one) => one.isKept);
    expect(isKept()).toEqual([undefined]);
    cluster.end(SHOP, 'failed');
    cluster.run(SECOND);
    expect(isKept()).toEqual([true]);
  });

  it('is explained to another framework', () => {
    const cluster = new Cluster(4);
    cluster.end(SHOP, 'failed');
    cluster.run(SECOND);
    const now = { monotonicMs: cluster.nowMs, unixMs: cluster.nowMs };
    const explained = JSON.stringify(cluster.allocator.explain({ ...QUEUE, wanted: res('cpus:1') }, now));
    expect(explained).toMatch(/"CLAIMED".*kept for .*shop.*, which may replace a task that has ended/);
  });
});

describe('turns beside an array', () => {
  it("collect enough for a task that is larger than the array's, up to the fair share and one extra task", () => {
    const cluster = new Cluster(0);
    cluster.play(1200, (cpus) => (cpus >= 2 ? 2 : 0));
    expect(cluster.cpusOf(SHOP)).toBe(6);
  });

  it.each([
    ['removed', 2],
    ['failed', 2],
    ['finished', 2],
    [undefined, 0],
  ] as const)('resume during a rest if a task on a lost agent was %s: %i cpus', (outcome, cpus) => {
    const cluster = new Cluster(0);
    cluster.allocator.addAgent(agent('lost', 'cpus:1'));
    const task = cluster.start(SHOP, 'lost', 'cpus:1');
    // The first turn begins after 20 s, and ends unused.
    cluster.play(35, () => 0);
    if (outcome !== undefined) {
      cluster.finish(task, outcome);
      cluster.allocator.removeAgent('lost');
    }
    cluster.play(16, (offered) => (offered >= 2 && cluster.cpusOf(SHOP) <= offered + 1 ? 2 : 0));
    expect(sumOf([...cluster.tasks].filter((one) => isOf(SHOP, one) && one !== task)).scalar('cpus')).toBe(cpus);
  });

  it.each([
    [3, 7],
    [4, 8],
  ])('above the fair share grow for a framework that declines all but %d cpus, which then has %d', (wanted, cpus) => {
    const cluster = new Cluster(2);
    cluster.play(300, (offered) => (offered >= wanted ? wanted : 0));
    expect(sumOf([...cluster.tasks].filter((one) => isOf(SHOP, one))).scalar('cpus')).toBe(cpus);
  });

  it.each([
    ['killed', 1],
    ['failed', 3],
  ] as const)('begin for three tasks that have %s on %i of their agents', (outcome, count) => {
    const cluster = new Cluster(4);
    const tasks = ['b', 'c', 'd'].map((id) => {
      cluster.allocator.addAgent(agent(id, 'cpus:2'));
      cluster.start(QUEUE, id, 'cpus:1');
      return cluster.start(SHOP, id, 'cpus:1');
    });
    for (const task of tasks) cluster.finish(task, outcome);
    cluster.run(SECOND);
    const [state] = cluster.allocator.sharing.describe('shop', cluster.nowMs);
    expect(state?.kept.filter(({ kind }) => kind === 'replacement')).toHaveLength(count);
  });

  it('are named in the advice to a framework that waits', () => {
    const { allocator } = new Cluster(1);
    const explained = allocator.explain({ ...SHOP, wanted: res('cpus:2') }, { monotonicMs: 0, unixMs: 0 });
    expect(JSON.stringify(explained)).toContain('up to its fair share. For more, give its role a quota guarantee.');
  });

  it('do not take place without claims or runs', () => {
    expect(new Cluster(0, false).play(300, (cpus) => (cpus >= 2 ? 2 : 0)).shop).toBe(0);
  });

  it('cost the array little if the framework wants nothing', () => {
    expect(new Cluster(0).play(1200, () => 0).queue).toBeGreaterThan(7);
  });

  it('gain a framework that holds its offers no more than DRF does', () => {
    const [withTurns, plain] = [true, false].map((hasRuns) => new Cluster(1, hasRuns).play(1200, () => 'hold').shop);
    expect(withTurns).toBeLessThanOrEqual(plain ?? 0);
  });
});
