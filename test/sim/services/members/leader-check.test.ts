/** Which member holds the leader name, given the results of the leader check. */
import { expect, it } from 'vitest';
import { taskIdOf } from '../../../../src/services/records/instances.js';
import { InstanceReader, toStoredInstance } from '../../../../src/services/store/stored-instance.js';
import { databaseSpec, LEADER_CHECK, LeaderCluster } from './leader-cluster.js';

const probesOf = (cluster: LeaderCluster) => cluster.members.map(({ id }) => cluster.leaderProbes.get(id)?.checks[0]);
const eventsOf = (cluster: LeaderCluster) =>
  cluster.core.view.eventsOf('/db').flatMap(({ message, type }) => (type === 'leader' ? message : []));

it('grants the name to the member that passes, and neither kills nor unreadies the others', () => {
  const cluster = new LeaderCluster();
  const tasks = cluster.members.map(taskIdOf);
  for (let i = 0; i < 10; i++) cluster.respond('fails', 'passes', 'silent');
  expect(cluster.holders).toEqual([1]);
  expect(cluster.members.filter(({ isReady }) => isReady).map(taskIdOf)).toEqual(tasks);
  expect(eventsOf(cluster)).toEqual([expect.stringMatching(/^db-leader leads to db\S+$/)]);
});

it('removes the name from a holder that responds with a failure', () => {
  const cluster = new LeaderCluster().electFirst();
  cluster.respond('fails');
  expect(cluster.holders).toEqual([]);
  expect(eventsOf(cluster)[0]).toMatch(/^db-leader leads to no member: \S+ fails the leader check$/);
});

it('leaves the name with a silent or unreachable holder until another member passes', () => {
  const cluster = new LeaderCluster().electFirst();
  cluster.respond('silent', 'fails', 'fails');
  cluster.cluster.loseAgent('a0', 'unreachable');
  cluster.advance(3_600_000);
  expect([cluster.member(0).phase, cluster.holders]).toEqual(['unreachable', [0]]);
  cluster.respond('silent', 'fails', 'passes');
  expect(cluster.holders).toEqual([2]);
});

it('gives the name to no member while two pass, even if the agent of one is unreachable', () => {
  const cluster = new LeaderCluster().electFirst();
  cluster.cluster.loseAgent('a0', 'unreachable');
  cluster.settle();
  for (let i = 0; i < 3; i++) cluster.respond('passes', 'passes', 'fails');
  expect(cluster.holders).toEqual([]);
  const [contested] = cluster.core.view.eventsOf('/db');
  expect(contested?.message).toMatch(/^db-leader leads to no member: \S+ and \S+ pass the leader check$/);
  expect(contested?.repeats).toBeUndefined();
  // The second member's last response is older than the first one's failure.
  cluster.respond('fails');
  expect(cluster.holders).toEqual([]);
  cluster.respond(undefined, 'passes');
  expect(cluster.holders).toEqual([1]);
});

it('removes the name when the task of the holder ends, and ignores late results of that task', () => {
  const cluster = new LeaderCluster().electFirst();
  const { id: instanceId, incarnation } = cluster.member(0);
  const target = cluster.leaderProbes.get(instanceId);
  const late = { instanceId, incarnation, target, check: 'leader', isGood: true, status: 200 } as const;
  cluster.cluster.update(taskIdOf(cluster.member(0)), 'TASK_FAILED');
  cluster.post({ kind: 'probed', results: [late] });
  cluster.advance(10_000);
  expect([cluster.holders, cluster.leaderProbes.size]).toEqual([[], 2]);
  expect(eventsOf(cluster)[0]).toMatch(/^db-leader leads to no member: the task of \S+ has terminated$/);
  cluster.cluster.update(taskIdOf(cluster.member(0)), 'TASK_RUNNING');
  cluster.post({ kind: 'probed', results: [late] });
  cluster.settle();
  expect([cluster.holders, cluster.leaderProbes.size]).toEqual([[], 3]);
});

it('keeps the name on a stopping holder, and stops all probes with the last task', () => {
  const cluster = new LeaderCluster().electFirst();
  cluster.cluster.dying = new Set();
  cluster.deploy(databaseSpec({ instances: 0 }));
  cluster.advance(10_000);
  expect([cluster.member(0).phase, cluster.holders]).toEqual(['stopping', [0]]);
  cluster.respond('fails');
  expect(cluster.holders).toEqual([]);
  for (const taskId of cluster.cluster.dying) cluster.cluster.update(taskId, 'TASK_KILLED');
  cluster.settle();
  expect(cluster.leaderProbes.size).toBe(0);
});

it('keeps the holder in a takeover, and probes at once although no agent has re-registered', () => {
  const cluster = new LeaderCluster().electFirst();
  expect(new InstanceReader().read(toStoredInstance(cluster.member(0))).isLeader).toBe(true);
  for (const agent of cluster.cluster.agents.values()) agent.standing = 'silent';
  cluster.restart();
  cluster.settle();
  expect([cluster.holders, cluster.leaderProbes.size]).toEqual([[0], 3]);
  cluster.respond('silent', 'fails', 'fails');
  expect(cluster.holders).toEqual([0]);
  cluster.respond('silent', 'passes', 'fails');
  cluster.restart();
  cluster.settle();
  expect(cluster.holders).toEqual([1]);
});

it('does not grant a contested name to the first member that responds after a takeover', () => {
  const cluster = new LeaderCluster().electFirst();
  cluster.respond('passes', 'passes', 'fails');
  cluster.restart();
  cluster.settle();
  cluster.respond('passes', undefined, 'fails');
  expect(cluster.holders).toEqual([]);
});

it('adds, changes and removes the check without restarting a member', () => {
  const cluster = new LeaderCluster(databaseSpec({ leader: undefined }));
  const tasks = cluster.members.map(taskIdOf);
  expect(cluster.leaderProbes.size).toBe(0);
  cluster.deploy(databaseSpec());
  cluster.electFirst();
  cluster.deploy(databaseSpec({ leader: { ...LEADER_CHECK, path: '/leader', portIndex: 1 } }));
  expect(probesOf(cluster)).toMatchObject(
    cluster.members.map(({ place }) => ({ port: place?.ports[1], definition: { path: '/leader' } })),
  );
  expect(cluster.holders).toEqual([0]);
  cluster.deploy(databaseSpec({ leader: undefined }));
  expect([cluster.holders, cluster.leaderProbes.size]).toEqual([[], 0]);
  expect(cluster.members.map(taskIdOf)).toEqual(tasks);
});

it.each([
  ['its own check', LEADER_CHECK, '/primary'],
  ['the new check at its own port, if it had none', undefined, '/leader'],
])('probes an outdated member with %s', (_, leader, path) => {
  const cluster = new LeaderCluster(databaseSpec({ leader }));
  const before = cluster.members;
  cluster.cluster.dying = new Set();
  cluster.deploy(databaseSpec({ leader: { ...LEADER_CHECK, path: '/leader', portIndex: 1 } }, [5432, 8008]));
  expect(probesOf(cluster)).toMatchObject(before.map(({ place }) => ({ port: place?.ports[0], definition: { path } })));
});
