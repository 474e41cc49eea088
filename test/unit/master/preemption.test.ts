/** Which tasks the master preempts for a claim, and when. */
import { describe, expect, it } from 'vitest';
import { Resources } from '../../../src/offers/resources/resources.js';
import type * as mesos from '../../../src/wire/gen/mesos.js';
import { ClaimCluster, labelled } from './support/claim-cluster.js';
import { taskInfo } from './support/fake-scheduler.js';
import { cpusMem, resource } from './support/harness.js';

const LOW = labelled({ preemptible: true, priority: 10 });

/** Returns two full agents. The tasks t1 to t8 alternate between them, and t8 is the youngest. */
function fullCluster(role: string, fields: Partial<mesos.TaskInfo> = LOW): ClaimCluster {
  const cluster = new ClaimCluster(2);
  for (let i = 1; i <= 8; i++) cluster.run(role, i % 2, `t${i}`, fields);
  return cluster;
}

/** Returns the index of the agent that runs a task of `fullCluster`. */
const agentOf = (taskId = '') => Number(taskId.slice(1)) % 2;

/** Returns the number of victims on each agent of `fullCluster`, in ascending order. */
const victimCounts = ({ victims }: ClaimCluster) =>
  [0, 1].map((agent) => victims.filter((id) => agentOf(id) === agent).length).sort((a, b) => a - b);

describe('within a role', () => {
  it('kills only the youngest tasks that are needed, and no more while they terminate', () => {
    const cluster = fullCluster('a');
    cluster.claim('a', 1, { count: 3, name: 'web' });
    cluster.terminate('t7');
    cluster.claim('a', 1, { count: 3 });
    expect(cluster.victims.sort()).toEqual(['t6', 't7', 't8']);
    const preemption = { message: 'Preempted for web of framework fw-a in role a', max_grace_ms: 120_000 };
    expect(cluster.agent(1).received('kill_task')).toMatchObject([{ task_id: { value: 't7' }, preemption }]);
    expect(cluster.harness.core.view.counters.get('master/tasks_preempted')).toBe(3);
  });

  it('uses the priorities that the claim gives its own tasks instead of their labels', () => {
    const cluster = fullCluster('a');
    const raised = { task_id_prefix: 't', priority: 80 };
    cluster.claim('a', 1, { priority: 80, task_priorities: [raised] });
    expect(cluster.victims).toEqual([]);
    const status = cluster.claim('a', 1, {
      priority: 5,
      task_priorities: [raised, { task_id_prefix: 't2', priority: 1 }],
    });
    expect(cluster.victims).toEqual(['t2']);
    expect(status.claim.task_priorities).toBeUndefined();
  });

  it('does not let a claim change the priorities of another framework', () => {
    const cluster = fullCluster('a');
    cluster.claim('b', 1, { task_priorities: [{ task_id_prefix: 't', priority: 1 }] });
    cluster.claim('a', 1, { priority: 5 });
    expect(cluster.victims).toEqual([]);
  });

  it('does not wait for an app task that an earlier release launched without labels', () => {
    const cluster = new ClaimCluster(1);
    cluster.run('a', 0, 'web.instance-0b7e3c1a-52d4-4f6e-9a10-3c5d7e9f1b2d._app.1');
    expect(cluster.claim('a', 4).reason).toBe('LONG_RUNNING');
  });

  it('kills nothing for a claim that disables preemption', () => {
    const cluster = fullCluster('a');
    expect(cluster.claim('a', 1, { preempt: false }).state).toBe('HOLDING');
    expect(cluster.victims).toEqual([]);
  });

  it('prefers a lower priority to a lower age, and spares a task that proves unnecessary', () => {
    const cluster = new ClaimCluster(2);
    cluster.run('a', 0, 'large', { ...LOW, resources: cpusMem(3, 128) });
    cluster.run('a', 0, 'small', LOW);
    cluster.run('a', 1, 'y1 y2 y3 y4', labelled({ preemptible: true, priority: 20 }));
    cluster.claim('a', 3);
    expect(cluster.victims).toEqual(['large']);
  });

  it('kills for a role at its limit although the piece fits elsewhere', () => {
    const cluster = new ClaimCluster(2);
    cluster.run('a', 0, 't1 t2 t3', LOW);
    cluster.quota('a', { limit: 3 });
    cluster.claim('a', 2);
    expect(cluster.victims).toHaveLength(2);
    cluster.terminate(...cluster.victims);
    cluster.harness.advance(1000);
    expect(cluster.scheduler('a').offers.map(({ resources = [] }) => Resources.of(resources).scalar('cpus'))).toContain(
      2,
    );
  });

  it.each([
    ['limit', 3, 4, 3],
    ['cluster', undefined, 5, 3],
  ])('kills for the separate pieces that fit if the count exceeds the %s', (_, limit, count, victims) => {
    const cluster = new ClaimCluster(1);
    cluster.run('a', 0, 't1 t2 t3', LOW);
    if (limit !== undefined) cluster.quota('a', { limit });
    cluster.claim('a', 1, { count, together: true });
    expect(cluster.victims).toEqual([]);
    cluster.claim('a', 1, { count });
    expect(cluster.claim('a', 1, { count }).agents).toMatchObject([{ pieces: limit ?? 4 }]);
    expect(cluster.victims).toHaveLength(victims);
  });

  it.each([
    [1, 1],
    [2, 2],
    [4, 0],
  ])("leaves another role's unused guarantee free when it kills for %i cpus", (cpus, victims) => {
    const cluster = new ClaimCluster(1);
    cluster.run('a', 0, 't1 t2 t3', LOW);
    cluster.quota('b', { guarantee: 1 });
    cluster.claim('a', cpus);
    cluster.claim('a', cpus);
    expect(cluster.victims).toHaveLength(victims);
  });

  it('kills nothing for a repetition that crosses the launch of its piece', () => {
    const cluster = fullCluster('a');
    const scheduler = cluster.scheduler('a');
    cluster.claim('a', 1);
    const [victim = ''] = cluster.victims;
    cluster.terminate(victim);
    const offers = scheduler.takeOffers().filter(({ hostname }) => hostname === `n${agentOf(victim)}`);
    scheduler.accept(offers, [
      { type: 'LAUNCH', launch: { task_infos: offers.slice(0, 1).map((offer) => taskInfo(offer, 'urgent')) } },
    ]);
    cluster.claim('a', 1);
    expect([cluster.agent(agentOf(victim)).tasks.has('urgent'), cluster.victims]).toEqual([true, [victim]]);
  });
});

describe('between roles', () => {
  it('does not name the built-in framework', () => {
    const cluster = fullCluster('b');
    cluster.harness.scheduler({ name: 'marathon', role: 'ml', id: { value: 'services-0123456789ab' } }).subscribe();
    cluster.quota('ml', { guarantee: 1 });
    cluster.claim('ml', 1, { name: 'confidential' });
    expect(cluster.agent(agentOf(cluster.victims[0])).received('kill_task')[0]?.preemption?.message).toBe(
      'Preempted for an app or job in role ml',
    );
  });

  it('takes a guarantee from unlabelled tasks of a preemptible role, and offers it only to the claimant', () => {
    const cluster = fullCluster('b', {});
    cluster.quota('a', { guarantee: 2 });
    cluster.markPreemptible('b');
    cluster.scheduler('b').call({ type: 'REVIVE' });
    cluster.claim('a', 2, { name: 'confidential' });
    expect(victimCounts(cluster)).toEqual([0, 2]);
    expect(cluster.agent(agentOf(cluster.victims[0])).received('kill_task')[0]?.preemption?.message).toBe(
      'Preempted for framework fw-a in role a',
    );
    cluster.scheduler('a').decline(cluster.scheduler('a').takeOffers(), 3600);
    for (const id of cluster.victims) cluster.terminate(id);
    const cpusOf = (role: string) =>
      Resources.of(cluster.scheduler(role).offers.flatMap(({ resources = [] }) => resources)).scalar('cpus');
    expect([cpusOf('a'), cpusOf('b')]).toEqual([2, 0]);
  });

  it.each([
    ['the claimant reaches its guarantee', 3, 0, 1, [1, 2]],
    ["the victims' role is down to its guarantee", 8, 6, 1, [1, 1]],
    ['the surplus is used up on one agent', 8, 6, 2, [0, 2]],
  ])('stops when %s', (_, own, theirs, cpus, counts) => {
    const cluster = fullCluster('b');
    cluster.quota('a', { guarantee: own });
    cluster.quota('b', { guarantee: theirs });
    cluster.claim('a', cpus, { count: 4 });
    cluster.claim('a', cpus, { count: 4 });
    expect(victimCounts(cluster)).toEqual(counts);
  });

  it.each([
    ['spares a task if only a resource outside the guarantee is lacking', 1, []],
    ['kills a task if guaranteed cpus are lacking as well as other resources', 4, ['t1']],
  ])('%s', (_, cpus, victims) => {
    const cluster = new ClaimCluster(0);
    const withFpga = (amount: number) => [...cpusMem(amount, 128), resource('fpgas', 1)];
    cluster.harness.agent({ hostname: 'n0', resources: withFpga(4) }).register();
    cluster.run('b', 0, 't1', { ...LOW, resources: withFpga(cpus) });
    cluster.quota('a', { guarantee: 2 });
    cluster.claim('a', 1, { resources: withFpga(1) });
    expect(cluster.victims).toEqual(victims);
  });

  it('takes one large task if younger small ones would exhaust the surplus without sufficing', () => {
    const cluster = new ClaimCluster(1);
    cluster.run('b', 0, 'large', { ...LOW, resources: cpusMem(3, 128) });
    cluster.run('b', 0, 'small', LOW);
    cluster.quota('a', { guarantee: 3 });
    cluster.quota('b', { guarantee: 1 });
    cluster.claim('a', 3);
    expect(cluster.victims).toEqual(['large']);
  });

  it("uses a parent's guarantee against other subtrees, but not against a sibling", () => {
    const cluster = new ClaimCluster(2);
    for (const role of ['a/x', 'a/y', 'b/z'])
      cluster.harness.scheduler({ role }).subscribe({ suppressed_roles: [role] });
    cluster.markPreemptible('a', 'b');
    cluster.run('a/y', 1, 'y1 y2');
    cluster.run('b/z', 0, 'z1 z2 z3 z4');
    cluster.run('a/y', 1, 'y3 y4');
    cluster.quota('a', { guarantee: 6 });
    cluster.claim('a/x', 1);
    expect(cluster.victims).toEqual([expect.stringMatching(/^z/)]);
  });
});

describe('no task is preempted', () => {
  it.each([
    ['for priority 100 in a role without a guarantee', 'b', LOW, 100],
    ['if the tasks are not marked', 'a', labelled({ priority: 1 }), 100],
    ['for an equal priority', 'a', LOW, 10],
    [
      'for priority 50 if the tasks have an invalid priority',
      'a',
      labelled({ preemptible: true, priority: 'low' }),
      50,
    ],
  ])('%s', (_, role, fields, priority) => {
    const cluster = fullCluster(role, fields);
    cluster.claim('a', 1, { priority });
    expect(cluster.victims).toEqual([]);
  });

  it('if the victims would free only a part of a gang', () => {
    const cluster = new ClaimCluster(2);
    cluster.run('a', 0, 't1', LOW);
    cluster.run('a', 1, 't2', LOW);
    cluster.run('a', 1, 'unmarked');
    cluster.claim('a', 4, { count: 2, together: true });
    expect(cluster.victims).toEqual([]);
    cluster.claim('a', 4, { count: 2 });
    expect(cluster.victims).toEqual(['t1']);
  });

  it("after the mark of the tasks' role is removed", () => {
    const cluster = fullCluster('a', {});
    cluster.markPreemptible('a');
    cluster.markPreemptible();
    cluster.claim('a', 1, { priority: 100 });
    expect(cluster.victims).toEqual([]);
  });

  it.each([0, 1])('on agent %i if it runs an earlier release', (index) => {
    const cluster = fullCluster('a');
    Object.assign(cluster.agent(index), { preemptsTasks: false }).reregister();
    cluster.claim('a', 1);
    expect(cluster.victims.map(agentOf)).toEqual([1 - index]);
  });

  it('if it has a persistent volume', () => {
    const cluster = new ClaimCluster(0);
    const disk = resource('disk', 10, 'a');
    const volume: mesos.Resource = {
      ...disk,
      disk: { persistence: { id: 'v' }, volume: { mode: 'RW', container_path: 'data' } },
    };
    cluster.harness
      .agent({ hostname: 'n0', resources: [...cpusMem(2, 1024), disk], checkpointed: [volume] })
      .register();
    cluster.run('a', 0, 'stateless', LOW);
    cluster.run('a', 0, 'db', { ...LOW, resources: [...cpusMem(1, 128), volume] });
    cluster.claim('a', 1);
    expect(cluster.victims).toEqual(['stateless']);
  });
});

describe('gangs and task groups', () => {
  it.each([
    ['kills all members of a gang for one of them', { preemptible: true, priority: 10 }, ['rank0', 'rank1']],
    ['spares a gang with an unmarked member', { priority: 10 }, []],
    ['spares a gang with a member of high priority', { preemptible: true, priority: 90 }, []],
  ])('%s', (_, labels, victims) => {
    const cluster = new ClaimCluster(2);
    cluster.run('a', 0, 'rank0', labelled({ gang: 'g', preemptible: true, priority: 10 }));
    cluster.run('a', 1, 'rank1', labelled({ gang: 'g', ...labels }));
    cluster.claim('a', 4);
    expect(cluster.victims.sort()).toEqual(victims);
  });

  it('kills a whole task group, and counts its executor as freed until it exits', () => {
    const cluster = new ClaimCluster(0);
    cluster.harness
      .agent({ hostname: 'n0', resources: [...cpusMem(4, 4096), resource('disk', 100)] })
      .register()
      .reregister({ tells_executor_ends: true });
    cluster.run('a', 0, 'older', LOW);
    cluster.operate('a', 0, (offer) => {
      const resources = [...cpusMem(1, 64), resource('disk', 10)];
      const executor = {
        type: 'DEFAULT',
        executor_id: { value: 'e' },
        framework_id: offer.framework_id,
        resources,
      } as const;
      const tasks = ['g1', 'g2'].map((id) => taskInfo(offer, id, LOW));
      return [{ type: 'LAUNCH_GROUP', launch_group: { executor, task_group: { tasks } } }];
    });
    cluster.claim('a', 3);
    cluster.terminate('g1', 'g2');
    expect(cluster.claim('a', 3).state).toBe('HOLDING');
    expect(cluster.victims).toEqual(['g1', 'g2']);
  });
});

describe('a sliced search', () => {
  it.each<[string, (cluster: ClaimCluster) => unknown]>([
    ['the claim is released', (cluster) => cluster.send({ ...cluster.claimCall('a', 4), type: 'RELEASE_CLAIM' })],
    ['the priority is lowered', (cluster) => cluster.send(cluster.claimCall('a', 4, { priority: 1 }))],
    ['the agent disconnects', (cluster) => cluster.agent(0).disconnect()],
    ['another task frees the piece', (cluster) => cluster.terminate('unmarked')],
  ])('kills nothing if %s between its slices', (_, change) => {
    for (let slices = 1; slices <= 7; slices++) {
      const cluster = new ClaimCluster(2, { stepBudget: 1 });
      const { harness } = cluster;
      cluster.run('a', 0, 'victim', LOW);
      cluster.run('a', 1, 'unmarked');
      cluster.scheduler('a').call({ type: 'REVIVE' });
      const call = cluster.claimCall('a', 4);
      cluster.send(call);
      harness.settle();
      const requestId = harness.newId();
      harness.requests.add(requestId);
      harness.core.step([{ kind: 'extension-call', requestId, caller: harness.caller, call }], harness.now());
      for (let i = 1; i < slices; i++) harness.core.step([], harness.now());
      harness.nowMs += 5;
      change(cluster);
      expect(harness.core.view.counters.get('master/tasks_preempted')).toBe(0);
      expect(harness.outcome(requestId)).toBeDefined();
    }
  });
});

describe('after failures', () => {
  it('stops waiting for a custom executor whose task finished before the kill arrived', () => {
    const cluster = new ClaimCluster(2, { config: { preemptionGraceMs: 1000 } });
    const executor = { executor_id: { value: 'e' }, command: { value: 'run' }, resources: cpusMem(1, 64) };
    cluster.run('a', 0, 'next', labelled({ preemptible: true, priority: 20 }));
    cluster.agent(1).reregister({ tells_executor_ends: true });
    cluster.run('a', 1, 'custom', { ...LOW, command: undefined, executor });
    cluster.claim('a', 4);
    cluster.agent(1).update('custom', 'TASK_FINISHED');
    for (let seconds = 0; seconds < 35; seconds++) cluster.claim('a', 4);
    expect(cluster.victims).toEqual(['custom', 'next']);
  });

  it('resends a preemption that a reconnected agent has missed', () => {
    const cluster = fullCluster('a');
    cluster.claim('a', 1);
    const [victim] = cluster.victims;
    const agent = cluster.agent(agentOf(victim));
    agent.disconnect();
    expect(agent.reregister().received('kill_task')).toMatchObject([{ task_id: { value: victim }, preemption: {} }]);
  });

  it('preempts nothing while a new leader awaits an agent', () => {
    const cluster = fullCluster('a');
    cluster.failOver();
    cluster.agent(0).reregister();
    cluster.claim('a', 1);
    expect(cluster.victims).toEqual([]);
    cluster.agent(1).reregister();
    cluster.claim('a', 1);
    expect(cluster.victims).toHaveLength(1);
  });

  it.each([0, 1])("holds agent %i for the previous leader's victims instead of killing others", (index) => {
    const cluster = fullCluster('a');
    cluster.failOver();
    for (const agent of cluster.harness.agents) cluster.reregister(agent, [`t${2 + index}`, `t${4 + index}`]);
    expect(cluster.claim('a', 2).agents).toMatchObject([
      { hostname: `n${index}`, tasks: [{ preempted: true }, { preempted: true }] },
    ]);
    expect(cluster.victims).toEqual([]);
  });
});
