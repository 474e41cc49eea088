/** Preemption for a framework without claims. Role `a` loses the task `web` on n0, `b` fills n1, and `c` leaves 1 CPU of n2. */
import { describe, expect, it } from 'vitest';
import { Resources } from '../../../src/offers/resources/resources.js';
import { DISPLACED, PIN_MS, RECALL_AFTER_MS } from '../../../src/offers/timing.js';
import type * as mesos from '../../../src/wire/gen/mesos.js';
import { ClaimCluster, labelled } from './support/claim-cluster.js';
import { taskInfo } from './support/fake-scheduler.js';
import { cpusMem } from './support/harness.js';

const PREEMPTIBLE = labelled({ preemptible: true });
const DEFAULTS = {
  claims: true,
  /** The CPUs of the tasks of `a` on n0, by name. */
  lost: { web: 2 } as Readonly<Record<string, number>>,
  quota: { guarantee: 2 } as { guarantee?: number; limit?: number },
  batchRole: 'b',
  batchGuarantee: 0,
  batchIds: '1 2 3 4',
  batchFields: PREEMPTIBLE,
  end: 'drain' as 'drain' | 'agent loss' | 'failure' | 'kill' | 'exit',
  wantsOffers: true,
};

function lose(changes: Partial<typeof DEFAULTS> = {}): ClaimCluster {
  const given = { ...DEFAULTS, ...changes };
  const cluster = new ClaimCluster(3, { config: { claims: given.claims } });
  const { harness } = cluster;
  for (const [name, cpus] of Object.entries(given.lost))
    cluster.run('a', 0, name, { name, resources: cpusMem(cpus, 32) });
  for (const id of given.batchIds.split(' ')) {
    cluster.run(given.batchRole, 1, id, given.batchFields);
    harness.advance(10);
  }
  cluster.run('c', 2, 'c1 c2 c3');
  cluster.quota('a', given.quota);
  cluster.quota('b', { guarantee: given.batchGuarantee });
  const agent_id = { value: cluster.agent(0).id };
  if (given.end === 'agent loss') harness.operatorCall({ type: 'MARK_AGENT_GONE', mark_agent_gone: { agent_id } });
  if (given.end === 'drain') harness.operatorCall({ type: 'DRAIN_AGENT', drain_agent: { agent_id } });
  for (const name of given.end === 'agent loss' ? [] : Object.keys(given.lost)) {
    if (given.end === 'kill') cluster.scheduler('a').kill(name);
    const state = given.end === 'exit' ? 'TASK_FINISHED' : given.end === 'failure' ? 'TASK_FAILED' : 'TASK_KILLED';
    cluster.agent(0).update(name, state);
  }
  // The agent is unusable in every case, so that only the cause of the loss differs.
  harness.operatorCall({ type: 'DEACTIVATE_AGENT', deactivate_agent: { agent_id } });
  if (given.wantsOffers) cluster.scheduler('a').call({ type: 'REVIVE' });
  return cluster;
}

function victimsAfter(cluster: ClaimCluster, ms: number): string[] {
  for (let left = ms; left > 0; left -= 500) cluster.harness.advance(500);
  return cluster.victims.toSorted();
}

/** Returns the largest offer of n1 since the last call. */
function takeOffer(cluster: ClaimCluster, role: string): { cpus: number; offer?: mesos.Offer } {
  const offers = cluster
    .scheduler(role)
    .takeOffers()
    .filter(({ hostname }) => hostname === 'n1');
  const sized = offers.map((offer) => ({ offer, cpus: Resources.of(offer.resources ?? []).scalar('cpus') }));
  return sized.reduce<ReturnType<typeof takeOffer>>((best, one) => (one.cpus >= best.cpus ? one : best), { cpus: 0 });
}

function launch(cluster: ClaimCluster, name: string, cpus: number): void {
  const { offer } = takeOffer(cluster, 'a');
  if (offer === undefined) throw new Error('n1 is not on offer');
  const task_infos = [taskInfo(offer, `new-${name}`, { name, resources: cpusMem(cpus, 32) })];
  cluster.scheduler('a').accept([offer], [{ type: 'LAUNCH', launch: { task_infos } }]);
}

describe('the choice of victims', () => {
  it.each<[string, Partial<typeof DEFAULTS>, string[]]>([
    ['the youngest tasks that make room after a drain', {}, ['3', '4']],
    ['the same tasks after the loss of the agent', { end: 'agent loss' }, ['3', '4']],
    ['nothing for a task that has failed', { end: 'failure' }, []],
    ['nothing for a task that its framework has killed', { end: 'kill' }, []],
    ['nothing for a task that has finished', { end: 'exit' }, []],
    ['nothing while the framework suppresses offers', { wantsOffers: false }, []],
    ['nothing with --no-claims', { claims: false }, []],
    ['nothing without a guarantee', { quota: {} }, []],
    ['nothing if the guarantee is too small', { quota: { guarantee: 1.9 } }, []],
    ['no ordinary task', { batchFields: {} }, []],
    ['one task if 1 CPU is free', { batchIds: '1 2 3' }, ['3']],
    ['nothing if an agent has room', { batchIds: '1 2' }, []],
    ["down to the victims' guarantee", { batchGuarantee: 2 }, ['3', '4']],
    ["nothing below the victims' guarantee", { batchGuarantee: 2.1 }, []],
    ['a whole gang', { batchFields: labelled({ preemptible: true, gang: 'g' }) }, ['1', '2', '3', '4']],
    ['for one of two tasks if the guarantee covers one', { lost: { web: 2, api: 2 } }, ['3', '4']],
    ['for two tasks at once', { lost: { web: 2, api: 2 }, quota: { guarantee: 4 } }, ['1', '2', '3', '4']],
    ["no task of the framework's own role", { batchRole: 'a', quota: { guarantee: 6 } }, []],
  ])('preempts %s', (_, changes, victims) => {
    expect(victimsAfter(lose(changes), 20_000)).toEqual(victims);
  });

  it('waits for a few seconds, but acts before a recall of loans', () => {
    const cluster = lose();
    expect(victimsAfter(cluster, DISPLACED.afterMs - 500)).toEqual([]);
    expect(victimsAfter(cluster, RECALL_AFTER_MS - DISPLACED.afterMs)).toEqual(['3', '4']);
  });

  it.each([
    [DISPLACED.untilMs - 5000, ['3', '4']],
    [DISPLACED.untilMs, []],
  ])('for a framework that revives after %i ms is %j', (ms, victims) => {
    const cluster = lose({ wantsOffers: false });
    victimsAfter(cluster, ms);
    cluster.scheduler('a').call({ type: 'REVIVE' });
    expect(victimsAfter(cluster, 5000)).toEqual(victims);
  });
});

describe('the freed resources', () => {
  it.each([
    ['at once', 0, DEFAULTS.quota],
    ['after a long grace period', 115_000, DEFAULTS.quota],
    ['although an offer of n2 has used a part of the limit', 1000, { guarantee: 2, limit: 2 }],
  ])("go to the framework in one offer, and not to the victims' role, %s", (_, graceMs, quota) => {
    const cluster = lose({ quota });
    cluster.scheduler('b').call({ type: 'REVIVE' });
    victimsAfter(cluster, 4000);
    cluster.terminate('4');
    victimsAfter(cluster, graceMs);
    cluster.terminate('3');
    victimsAfter(cluster, 4000);
    expect([takeOffer(cluster, 'a').cpus, takeOffer(cluster, 'b').cpus]).toEqual([2, 0]);
  });

  it("do not go to a claim of the victims' role", () => {
    const cluster = lose();
    victimsAfter(cluster, 4000);
    expect(cluster.claim('b', 2, { priority: 100 }).agents?.map(({ pinned }) => pinned ?? 0) ?? []).not.toContain(1);
    cluster.terminate('3', '4');
    expect(victimsAfter(cluster, 4000)).toEqual(['3', '4']);
    expect(takeOffer(cluster, 'a').cpus).toBe(2);
  });

  it('are not freed a second time if the framework has left them to others', () => {
    const cluster = lose();
    cluster.terminate(...victimsAfter(cluster, 4000));
    const owner = cluster.scheduler('a');
    owner.call({ type: 'SUPPRESS' });
    victimsAfter(cluster, PIN_MS);
    owner.decline(owner.takeOffers());
    cluster.quota('a', {});
    cluster.run('b', 1, '5 6', PREEMPTIBLE);
    cluster.quota('a', DEFAULTS.quota);
    owner.call({ type: 'REVIVE' });
    expect(cluster.agent(1).tasks.has('6')).toBe(true);
    expect(victimsAfter(cluster, 20_000)).toEqual(['3', '4']);
  });

  it('are freed again if a smaller lost task has taken them', () => {
    const cluster = lose({ lost: { web: 2, api: 1 }, quota: { guarantee: 3 } });
    cluster.terminate(...victimsAfter(cluster, 4000));
    expect(victimsAfter(cluster, 4000)).toEqual(['3', '4']);
    launch(cluster, 'api', 1);
    expect(victimsAfter(cluster, 4000)).toEqual(['2', '3', '4']);
  });

  it('are not freed again after the replacement, although the guarantee has room', () => {
    const cluster = lose({ quota: { guarantee: 4 } });
    cluster.terminate(...victimsAfter(cluster, 4000));
    victimsAfter(cluster, 4000);
    launch(cluster, 'web', 2);
    expect(victimsAfter(cluster, 20_000)).toEqual(['3', '4']);
  });
});
