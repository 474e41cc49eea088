/** Tests that a drain stops all members of an agent or none, and only while their apps can spare them. */
import { expect, it } from 'vitest';
import { appsOnAgent, findShortfall } from '../../../../src/services/core/decisions/evacuation-plan.js';
import { findMissingMember } from '../../../../src/services/core/decisions/missing-member.js';
import { RolloutCluster } from './rollout-cluster.js';

it('lets one of two simultaneous drains proceed, and the other once the first agent is back', () => {
  const cluster = new RolloutCluster().start();
  cluster.drain('a1');
  cluster.drain('a2');
  cluster.run(60);
  cluster.drain('a2');
  cluster.drain('a2', 'withdraw');
  cluster.run(10);
  expect([cluster.kills, cluster.on('a1').phase]).toEqual([['a1'], 'waiting']);
  const { sim, view } = cluster;
  const missing = appsOnAgent(view, 'a2').map(({ app, instances }) =>
    findMissingMember(view, app, instances, sim.unixMs),
  );
  expect(missing).toEqual([expect.stringMatching(/ on a1$/)]);
  sim.tellOf('a1');
  cluster.run(20);
  cluster.drain('a2');
  cluster.run(10);
  expect([cluster.kills, cluster.minReady]).toEqual([['a1', 'a2'], 2]);
});

it('stops no member of the agent while one of its apps cannot spare one', () => {
  const cluster = new RolloutCluster().start();
  cluster.deploy(1, {}, '/etcd');
  cluster.run(30);
  const failing = cluster.on('a3', '/etcd').id;
  cluster.passes = ({ id }) => id !== failing;
  cluster.run(2);
  cluster.drain('a1');
  cluster.run(10);
  expect(cluster.kills).toEqual([]);
  cluster.drain('a3');
  cluster.run(10);
  expect(cluster.kills).toEqual(['a3', 'a3']);
});

it.each(['a1', 'a2', 'a3'].flatMap((agent) => [0, 4, 8, 12].map((seconds) => [agent, seconds] as const)))(
  'keeps two members ready if %s is drained %i s into an update',
  (agent, seconds) => {
    const cluster = new RolloutCluster().start();
    cluster.deploy(2);
    cluster.run(seconds);
    for (let second = 0; second < 30; second++) {
      cluster.drain(agent);
      cluster.run(1);
    }
    expect(cluster.on(agent).phase).toBe('waiting');
    cluster.sim.tellOf(agent);
    cluster.run(60);
    expect([cluster.updated(), cluster.minReady]).toEqual([3, 2]);
  },
);

it('does not count a member that no status update has confirmed since a takeover', () => {
  const cluster = new RolloutCluster().start();
  const { sim } = cluster;
  const reconcile = sim.cluster.reconcile;
  sim.cluster.reconcile = () => undefined;
  sim.restart();
  sim.settle();
  expect(cluster.on('a2')).toMatchObject({ isReady: true, task: undefined });
  cluster.drain('a1');
  cluster.run(1);
  expect(cluster.on('a1').phase).toBe('running');
  sim.cluster.reconcile = reconcile;
  cluster.run(30);
  cluster.drain('a1');
  cluster.run(10);
  expect(cluster.kills).toEqual(['a1']);
});

it('finds the drain that leaves an app without members below its minimum, and does not delay it', () => {
  const cluster = new RolloutCluster({}).start();
  const shortfallOf = (agentId: string) =>
    appsOnAgent(cluster.view, agentId).map((found) => findShortfall(cluster.view, found, cluster.sim.unixMs));
  expect(shortfallOf('a1')).toEqual([undefined]);
  cluster.drain('a1', 'withdraw');
  cluster.run(10);
  expect(shortfallOf('a2')).toEqual([{ ready: 1, wanted: 3 }]);
  cluster.drain('a2', 'withdraw');
  cluster.run(10);
  expect(cluster.kills).toEqual(['a1', 'a2']);
});
