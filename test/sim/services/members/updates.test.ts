/** Tests that an update stops a member only while all the others are ready. */
import { expect, it } from 'vitest';
import { assertPresent } from '../../../../src/base/assert.js';
import { assessmentOf } from '../../../../src/services/core/read/app-facts.js';
import { LEADER_CHECK } from './leader-cluster.js';
import { MEMBERS, RolloutCluster } from './rollout-cluster.js';

it.each([3, 5])('updates one of %i members at a time, also after scaling', (instances) => {
  const cluster = new RolloutCluster(MEMBERS, 5).start({ instances: 2 }).start({ instances });
  cluster.deploy(2, { instances });
  cluster.run(90);
  expect([cluster.updated(), cluster.minReady, cluster.kills.length]).toEqual([instances, instances - 1, instances]);
});

it('stops no member while an agent is silent, although its member counts as ready', () => {
  const cluster = new RolloutCluster().start();
  cluster.sim.tellOf('a2', { isAway: true });
  cluster.deploy(2);
  cluster.run(60);
  expect([cluster.kills, cluster.minReady]).toEqual([[], 3]);
  cluster.sim.tellOf('a2');
  cluster.run(60);
  expect([cluster.updated(), cluster.minReady]).toEqual([3, 2]);
});

it('neither stops nor replaces a member while one is unreachable', () => {
  const cluster = new RolloutCluster().start();
  cluster.sim.cluster.loseAgent('a2', 'unreachable');
  cluster.sim.tellOf('a2', { isAway: true });
  cluster.deploy(2);
  cluster.run(60);
  expect([cluster.kills, cluster.on('a2').phase]).toEqual([[], 'unreachable']);
});

it('names the member for which an update waits', () => {
  const cluster = new RolloutCluster().start();
  const { sim, view } = cluster;
  sim.cluster.loseAgent('a2', 'unreachable');
  sim.tellOf('a2', { isAway: true });
  cluster.deploy(2);
  cluster.run(60);
  const { verdict } = assessmentOf(view, assertPresent(view.apps.get('/db'), 'the app'), sim.unixMs);
  expect(verdict.message).toMatch(/no member stops while .* on a2 is not ready; .*a2.* is unreachable/);
});

it.each(['a1', 'a2', 'a3'])('stops the leader on %s last, also if a newer version supersedes the update', (agent) => {
  const cluster = new RolloutCluster({ ...MEMBERS, leader: LEADER_CHECK });
  cluster.start().elect(agent);
  cluster.deploy(2);
  while (cluster.updated() === 0) cluster.run(1);
  cluster.deploy(3);
  cluster.run(90);
  expect([cluster.updated(), cluster.minReady]).toEqual([3, 2]);
  expect(cluster.kills.indexOf(agent)).toBe(cluster.kills.length - 1);
});

it('kills the leader without a drain time, which the other members get', () => {
  const cluster = new RolloutCluster({ ...MEMBERS, leader: LEADER_CHECK });
  cluster.start().elect('a1');
  cluster.drain('a2');
  cluster.run(2);
  expect(cluster.kills).toEqual([]);
  cluster.sim.tellOf('a2');
  cluster.run(30);
  cluster.drain('a1');
  cluster.sim.settle();
  expect(cluster.kills).toEqual(['a2', 'a1']);
});

it('stops a failing member first, but neither of two', () => {
  const cluster = new RolloutCluster().start();
  const failing = new Set([cluster.on('a2'), cluster.on('a3')].map(({ id }) => id));
  cluster.passes = ({ id, incarnation }) => incarnation > 1 || !failing.has(id);
  cluster.run(2);
  cluster.deploy(2);
  cluster.run(30);
  expect(cluster.kills).toEqual([]);
  failing.delete(cluster.on('a2').id);
  cluster.run(60);
  expect([cluster.kills[0], cluster.updated()]).toEqual(['a3', 3]);
});

it('keeps two members through a version that never becomes ready, and its correction', () => {
  const cluster = new RolloutCluster().start();
  cluster.deploy(2);
  const broken = cluster.view.apps.get('/db')?.lastConfigChangeAt;
  cluster.passes = ({ configId }) => configId !== broken;
  cluster.run(30);
  cluster.deploy(3);
  cluster.run(60);
  expect([cluster.updated(), cluster.minReady]).toEqual([3, 2]);
});

it.each([0, 1])('scales down to %i while no member is ready', (instances) => {
  const cluster = new RolloutCluster().start();
  cluster.passes = () => false;
  cluster.run(2);
  cluster.deploy(1, { instances });
  cluster.run(10);
  expect(cluster.instances()).toHaveLength(instances);
});

it.each([
  ['members', MEMBERS],
  ['instances with volumes', {}],
])('brings a correction to all %s that have never been ready', (_, base) => {
  const cluster = new RolloutCluster(base);
  cluster.passes = () => false;
  cluster.start().deploy(2);
  const corrected = cluster.view.apps.get('/db')?.lastConfigChangeAt;
  const peers = () =>
    cluster.instances().filter(({ configId, phase }) => configId === corrected && phase === 'running');
  cluster.passes = ({ configId }) => configId === corrected && peers().length >= 2;
  cluster.run(30);
  expect(cluster.updated()).toBe(3);
});
