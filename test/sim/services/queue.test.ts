/** The order within a role, gang placement, and the scheduler's side of claims. */
import { describe, expect, it, vi } from 'vitest';
import type { UsageRecord } from '../../../src/services/core/protocol/job-protocol.js';
import { RecordCodec } from '../../../src/services/store/record-codec.js';
import type * as mesos from '../../../src/wire/gen/mesos.js';
import { claimStatus, QueueSimulation } from './queue-simulation.js';

const MINUTE_MS = 60_000;
const PREEMPTED = { state: 'TASK_KILLED', reason: 'REASON_CONTAINER_PREEMPTED' } as const;

function envOf(task: mesos.TaskInfo | undefined, name: string): string | undefined {
  return task?.command?.environment?.variables?.find((variable) => variable.name === `MESOCTL_${name}`)?.value;
}

function labelsOf(task: mesos.TaskInfo | undefined): Record<string, string | undefined> {
  return Object.fromEntries((task?.labels?.labels ?? []).map(({ key, value }) => [key, value]));
}

describe('the order within a role', () => {
  it("starts Bob's 10 runs before the rest of Ann's 1,000, and priority 80 before both", () => {
    const sim = new QueueSimulation([4]);
    sim.submit('ann', {}, { account: 'ann', count: 1_000 });
    sim.advance(5 * MINUTE_MS);
    sim.submit('bob', {}, { account: 'bob', count: 10 });
    expect(sim.reasonOf('ann')).toMatchObject({ type: 'behind', because: 'usage' });
    expect(sim.world.core.jobs.queue.list('*')[10]).toMatchObject({
      jobId: 'ann',
      position: 11,
      account: 'ann',
      usageShare: 1,
    });
    expect(sim.world.core.jobs.queue.list('*')[0]).toMatchObject({ account: 'bob', usageShare: 0 });
    expect(sim.end('ann')).toEqual(['bob', 'bob', 'bob', 'bob']);
    sim.submit('urgent', { priority: 80 }, { account: 'ann' });
    expect(sim.reasonOf('bob')).toMatchObject({ type: 'behind', because: 'priority' });
    expect(sim.end('bob')).toEqual(['urgent', 'bob', 'bob', 'bob']);
    expect(Math.max(...sim.passes.map(({ demands }) => demands.length))).toBeLessThan(10);
  });

  it('alternates between accounts within one pass, in proportion to their shares', () => {
    const sim = new QueueSimulation([8]);
    sim.submit('full', { cpus: 8 });
    sim.submit('ann', { array: '1-100', cpus: 2 }, { account: 'ann' });
    sim.submit('bob', {}, { account: 'bob', count: 10 });
    expect(sim.end('full')).toEqual(['ann', 'bob', 'bob', 'ann', 'bob', 'bob']);
  });

  it('starts apps before runs of the same priority, and applies a changed priority to waiting runs', () => {
    const sim = new QueueSimulation([5]);
    sim.submit('full', { cpus: 5 });
    sim.submit('spare', { preemptible: true });
    sim.submit('old');
    sim.submit('raised');
    sim.deploy('/low', { priority: 20 });
    sim.deploy('/web', {});
    expect(sim.reasonOf('old')).toEqual({ type: 'behind', ahead: '/web', because: 'app' });
    sim.world.answerTo({ type: 'set-priority', jobId: 'raised', priority: 60 });
    expect(sim.end('full')).toEqual(['raised', 'web', 'old', 'low', 'spare']);
  });

  it('names the work ahead of a run immediately after each change of the order', () => {
    const sim = new QueueSimulation([2]);
    const behind = (name: string, because: string) => ({ ahead: expect.stringContaining(name), because });
    sim.submitMs = 10;
    sim.submit('full', { cpus: 2 });
    sim.submit('early');
    sim.submit('late');
    expect(sim.names).toEqual(['full']);
    expect(sim.reasonOf('late')).toMatchObject(behind('early', 'age'));
    sim.deploy('/web', {});
    expect(sim.reasonOf('late')).toMatchObject(behind('/web', 'app'));
    sim.world.answerTo({ type: 'set-priority', jobId: 'late', priority: 60 });
    expect(sim.reasonOf('early')).toMatchObject(behind('late', 'priority'));
    sim.world.answerTo({ type: 'set-priority', jobId: 'late', priority: 20 });
    expect(sim.reasonOf('late')).toMatchObject(behind('/web', 'priority'));
    sim.deploy('/web', { instances: 0 });
    expect(sim.reasonOf('late')).toMatchObject(behind('early', 'priority'));
    expect(sim.reasonOf('early')).toMatchObject({ type: 'offers' });
  });

  it('starts a run behind thousands of tasks that are too large, in another role or held back by a constraint', () => {
    const sim = new QueueSimulation([4]);
    sim.submit('large', { cpus: 5, array: '1-5000' }, { count: 3 });
    sim.submit('other', { role: 'other', array: '1-5000' }, { count: 3 });
    sim.submit('unique', { cpus: 0.01, array: '1-5000', constraints: [['hostname', 'UNIQUE']] }, { count: 3 });
    sim.submit('small');
    expect(sim.names).toEqual(['unique', 'small']);
  });

  it('stores usage, halves it in a day, and keeps it across a takeover', () => {
    const sim = new QueueSimulation([2]);
    const stored = () => (sim.world.stored.get('usage') as UsageRecord).accounts[0]?.usage;
    sim.submit('ann', {}, { account: 'ann' });
    sim.advance(10 * MINUTE_MS);
    sim.end('ann');
    expect(stored()).toBeCloseTo(5, 1);
    sim.advance(24 * 60 * MINUTE_MS);
    sim.world.restart();
    sim.postAgents();
    sim.submit('full', { cpus: 2 });
    sim.submit('ann', { cpus: 2 }, { account: 'ann' });
    sim.submit('bob', { cpus: 2 }, { account: 'bob' });
    expect(sim.end('full')).toEqual(['bob']);
    sim.advance(MINUTE_MS);
    expect(stored()).toBeCloseTo(2.5, 1);
  });

  it('stores usage below part/, where an earlier release tolerates unknown keys', () => {
    const record = { kind: 'usage', at: 1, accounts: [{ role: '*', account: 'ann', usage: 2 }] } as const;
    const changes = new RecordCodec().encode([{ type: 'persist', kind: 'put', record }]);
    expect([...changes.keys()]).toEqual([expect.stringMatching(/^part\/-\d+\//)]);
    const entries = [...changes].flatMap(([key, value]) => (value ? [{ key, value }] : []));
    expect(new RecordCodec().decode(entries).next().value).toEqual({ records: [record], leftovers: [] });
  });
});

describe('gang placement', () => {
  it('starts two gangs of 3 on 4 agents one after the other, with consistent ranks and hosts', () => {
    const sim = new QueueSimulation([1, 1, 1, 1]);
    sim.submit('train', { nodes: 3 }, { count: 2 });
    expect(sim.calls[0]).toMatchObject({ count: 3, together: true, one_per_agent: true });
    expect(sim.launched).toHaveLength(3);
    expect(sim.end('train', 1)).toEqual([]);
    expect(sim.calls.map((call) => call?.count).slice(0, 3)).toEqual([3, undefined, 3]);
    sim.end('train');
    // The leader offers all pieces again, regardless of filters.
    sim.world.cluster.revive();
    sim.advance(1_000);
    for (const gang of [sim.launched.slice(0, 3), sim.launched.slice(3)]) {
      const hosts = gang.map(({ agent_id }) => agent_id.value);
      const port = gang[0]?.resources?.find(({ name }) => name === 'ports')?.ranges?.range?.[0]?.begin;
      expect(new Set(hosts).size).toBe(3);
      expect(gang.map((task) => ['RANK', 'SIZE', 'HOSTS', 'LEADER'].map((name) => envOf(task, name)))).toEqual(
        ['0', '1', '2'].map((rank) => [rank, '3', hosts.join(), `${hosts[0]}:${port}`]),
      );
    }
    expect(new Set(sim.launched.map((task) => labelsOf(task)['mesoctl.gang'])).size).toBe(2);
  });

  it('launches 1,000 members in one step, and none if an offer is rescinded during the pass', () => {
    const sim = new QueueSimulation(Array.from({ length: 1_001 }, () => 1));
    const { world } = sim;
    const step = world.step.bind(world);
    const counts = new Set<number>();
    world.step = (events) => {
      step(events);
      counts.add(sim.launched.length);
      if (sim.passes.at(-1)?.allowsGangs === true) world.cluster.loseAgent('a500', 'gone');
    };
    sim.submitMs = 1_100;
    sim.submit('train', { nodes: 1_000 });
    expect([...counts]).toEqual([0, 1_000]);
    expect(world.cluster.tasks.size).toBe(1_000);
  });

  it('finds the rack that can hold a gang with a CLUSTER constraint', () => {
    const sim = new QueueSimulation([2, 2, 1, 2]);
    sim.submit('train', { nodes: 2, cpus: 2, constraints: [['rack', 'CLUSTER']] });
    // The master skips a3 itself, because it is too small.
    expect(sim.calls[0]?.excluded_agents).toEqual([{ value: 'a1' }]);
    expect(sim.launched.map(({ agent_id }) => agent_id.value)).toEqual(['a2', 'a4']);
  });

  it('places a gang between the runs that precede and follow it', () => {
    const sim = new QueueSimulation([2, 2]);
    sim.submit('full', { cpus: 2 }, { count: 2 });
    sim.submit('before');
    sim.submit('train', { nodes: 2 });
    sim.submit('after', {}, { count: 4 });
    expect(sim.end('full').toSorted()).toEqual(['after', 'before', 'train', 'train']);
  });
});

describe('claims', () => {
  it('claims after 5 s, repeats, protects held resources, and releases after the launch', () => {
    const sim = new QueueSimulation([2]);
    sim.submit('busy', {}, { count: 2 });
    sim.submit('whole', { cpus: 2 });
    sim.submit('small');
    sim.advance(4_000);
    expect(sim.calls).toEqual([]);
    sim.advance(12_000);
    expect(sim.calls.map((call) => call?.resources?.[0]?.scalar?.value)).toEqual([2, 2, 2, 2]);
    expect(sim.end('busy', 1)).toEqual([]);
    expect(sim.end('busy')).toEqual(['whole']);
    expect(sim.end('whole')).toEqual(['small']);
    expect(sim.calls.at(-1)).toBeUndefined();
  });

  it('backfills only the run whose timeout ends before the gang is expected', () => {
    const sim = new QueueSimulation([4, 4]);
    sim.submit('busy', { cpus: 4, timeoutSeconds: 3_600 });
    const expected_at = sim.world.unixMs / 1000 + 3_600;
    sim.respond = () => claimStatus({ state: 'HOLDING', expected_at });
    sim.submit('train', { nodes: 2, cpus: 4 });
    sim.submit('endless', { array: '1-2000', cpus: 0.01 });
    sim.submit('long', { timeoutSeconds: 7_200 });
    sim.submit('short', { timeoutSeconds: 600 });
    expect(sim.names).toEqual(['busy', 'short']);
    expect(sim.reasonOf('train')).toMatchObject({ type: 'claim', state: 'holding', expectedAt: expected_at * 1000 });
  });

  it('gives what preemption frees to the app, and restarts a preempted instance without backoff', () => {
    const sim = new QueueSimulation([4]);
    sim.submit('spare', { preemptible: true }, { count: 4 });
    sim.deploy('/web', { cpus: 2, backoffSeconds: 60, labels: { 'mesoctl.preemptible': 'true' } });
    sim.advance(5_000);
    expect(sim.calls).toMatchObject([{ name: '/web', count: 1, priority: 50, together: false }]);
    sim.end('spare', 1, PREEMPTED);
    sim.advance(10_000);
    expect(sim.launched).toHaveLength(4);
    expect(sim.end('spare', 1, PREEMPTED)).toEqual(['web']);
    expect(labelsOf(sim.launched[0])).toEqual({
      'mesoctl.borrows': 'true',
      'mesoctl.preemptible': 'true',
      'mesoctl.priority': '10',
    });
    expect(labelsOf(sim.launched[4])).toEqual({ 'mesoctl.long_running': 'true' });
    expect(sim.end('web', 1, PREEMPTED)).toEqual(['web']);
  });

  it('lets the agent enforce a timeout only after the grace period, and never on a run that downloads', () => {
    const sim = new QueueSimulation([4]);
    sim.submit('plain', { timeoutSeconds: 100, taskKillGracePeriodSeconds: 30 });
    sim.submit('fetch', {
      timeoutSeconds: 100,
      fetch: [{ uri: '/a', extract: false, executable: false, cache: false }],
    });
    expect(sim.launched.map((task) => task.max_completion_time?.nanoseconds)).toEqual([190e9, undefined]);
    expect(labelsOf(sim.launched[1])).toEqual({ 'mesoctl.expected_seconds': '160' });
  });

  it('skips gangs that are larger than the cluster or the limit, and claims for the run behind them', () => {
    const sim = new QueueSimulation([2, 2]);
    sim.respond = ({ together }) =>
      claimStatus(together ? { state: 'WAITING', reason: 'EXCEEDS_LIMIT' } : { state: 'HOLDING' });
    sim.submit('busy', { cpus: 2 }, { count: 2 });
    sim.submit('huge', { nodes: 3 });
    sim.submit('over', { nodes: 2 });
    sim.submit('next');
    sim.advance(2 * MINUTE_MS);
    expect(sim.reasonOf('huge')).toMatchObject({ type: 'too-large', agents: 2 });
    expect(sim.reasonOf('over')).toMatchObject({ type: 'limit', isPermanent: true });
    expect(sim.calls.map((call) => call?.name?.split('.')[0]).join(' ')).toMatch(/^(over )+( next)+$/);
    expect(sim.end('busy', 1)).toEqual(['next']);
  });

  it("holds back later runs while the role's own runs keep the first one above a limit", () => {
    const sim = new QueueSimulation([2]);
    sim.respond = () => claimStatus({ state: 'WAITING', reason: 'QUOTA_LIMIT' });
    sim.submit('busy', {}, { count: 2 });
    sim.submit('whole', { cpus: 2 });
    sim.submit('small');
    sim.advance(MINUTE_MS);
    expect(sim.end('busy', 1)).toEqual([]);
    sim.advance(61 * MINUTE_MS);
    expect(sim.names).toEqual(['busy', 'busy', 'small']);
  });

  it('drains a role above its fair share for a gang, and keeps it at the level at which the claim is served', () => {
    // The small runs use an agent that the gang does not need.
    const sim = new QueueSimulation([7, 8]);
    const { tasks } = sim.world.cluster;
    sim.respond = () =>
      claimStatus(tasks.size > 4 ? { state: 'WAITING', reason: 'ABOVE_FAIR_SHARE' } : { state: 'HOLDING' });
    // Another framework uses all of the gang's agent, so it is never offered.
    sim.world.cluster.addAgent('a2', 0);
    sim.submit('busy', {}, { count: 7 });
    sim.submit('train', { nodes: 1, cpus: 8 });
    sim.submit('small', { array: '1-100' });
    expect(sim.end('busy', 1)).toEqual(['small']);
    for (let i = 0; i < 3; i++) {
      sim.advance(40 * MINUTE_MS);
      expect(sim.end('busy', 1)).toEqual([]);
    }
    sim.advance(MINUTE_MS);
    expect(tasks.size).toBe(4);
    sim.end('busy', 1);
    sim.advance(3 * MINUTE_MS);
    expect(sim.names.slice(7)).toEqual(['small', 'small']);
  });

  it('does not hold back small runs for an app that is scaled beyond its limit', () => {
    const sim = new QueueSimulation([5]);
    sim.respond = () => claimStatus({ state: 'WAITING', reason: 'QUOTA_LIMIT' });
    sim.submit('backup', { cpus: 0.25 });
    sim.deploy('/web', { cpus: 2, mem: 10_000, instances: 3 });
    sim.advance(MINUTE_MS);
    sim.submit('report', { cpus: 0.25 });
    sim.advance(2_000);
    expect(sim.names).toContain('report');
  });

  it.each([
    ['an array at its %N', (sim: QueueSimulation) => sim.submit('ahead', { array: '1-9%1' })],
    ['an app after its backoff', (sim: QueueSimulation) => sim.deploy('/ahead', { backoffSeconds: 20 })],
  ])("keeps a gang's claim while %s starts a task without waiting", (_, start) => {
    const sim = new QueueSimulation([2, 2]);
    sim.submit('busy');
    start(sim);
    sim.submit('train', { nodes: 2, cpus: 2 });
    sim.advance(8_000);
    sim.end('ahead', 1, { state: 'TASK_FAILED' });
    sim.advance(MINUTE_MS);
    expect(sim.names).toEqual(['busy', 'ahead', 'ahead']);
    expect(sim.calls.filter((call) => call?.together !== true)).toEqual([]);
  });

  it('sends the current priorities of running tasks', () => {
    const sim = new QueueSimulation([3]);
    sim.deploy('/shop/web', { priority: 70 });
    sim.submit('single', { priority: 5 });
    sim.submit('sweep', { array: '1-9', preemptible: true });
    sim.world.answerTo({ type: 'set-priority', jobId: 'sweep', priority: 80 });
    sim.advance(6_000);
    const sent = sim.calls[0]?.task_priorities ?? [];
    const matches = sim.launched.map(({ task_id }) => sent.find((one) => task_id.value.startsWith(one.task_id_prefix)));
    expect(matches.map((one) => one?.priority)).toEqual([70, 5, 80]);
  });

  it('claims the full agents for an app on all agents, which yields only to a higher priority', () => {
    const sim = new QueueSimulation([2, 2]);
    sim.submit('spare', { array: '1-9', preemptible: true, constraints: [['hostname', 'IS', 'a1']] });
    sim.deploy('/logs', { cpus: 2, allAgents: true });
    sim.advance(6_000);
    expect(sim.calls.at(-1)).toMatchObject({
      name: '/logs',
      count: 1,
      one_per_agent: true,
      excluded_agents: [{ value: 'a2' }],
    });
    sim.end('spare', 1, PREEMPTED);
    sim.advance(10_000);
    expect(sim.end('spare', 1, PREEMPTED)).toEqual(['logs']);
    sim.submit('urgent', { cpus: 2, priority: 80 });
    sim.advance(6_000);
    sim.marks.set('a2', 'ready');
    expect(sim.end('logs', 1, PREEMPTED)).toEqual(['urgent']);
  });

  it('leaves a gang ever longer periods of holding behind an app that cannot be placed', () => {
    const sim = new QueueSimulation([2, 2]);
    sim.respond = ({ together }) =>
      claimStatus(together ? { state: 'HOLDING' } : { state: 'WAITING', reason: 'LONG_RUNNING' });
    sim.submit('busy', { cpus: 2 }, { count: 2 });
    sim.deploy('/stuck', { cpus: 2 });
    sim.submit('train', { nodes: 2 });
    sim.advance(45 * MINUTE_MS);
    sim.calls.length = 0;
    sim.advance(30 * MINUTE_MS);
    expect(new Set(sim.calls.map((call) => call?.together))).toEqual(new Set([true]));
    sim.advance(10 * MINUTE_MS);
    expect(sim.calls.map((call) => call?.name)).toContain('/stuck');
  });

  it('claims fewer pieces if the leader cannot serve all of them', () => {
    const sim = new QueueSimulation([8]);
    sim.respond = ({ count }) =>
      claimStatus(count > 2 ? { state: 'WAITING', reason: 'LONG_RUNNING' } : { state: 'HOLDING' });
    sim.submit('busy', { cpus: 8 });
    sim.submit('sweep', { array: '1-500' });
    sim.advance(20_000);
    expect([...new Set(sim.calls.map((call) => call?.count))]).toEqual([8, 4, 2]);
  });

  it('sends equality as an offer constraint, and excludes the agents that fail other constraints', () => {
    const sim = new QueueSimulation([1, 1, 1]);
    sim.submit('busy', {}, { count: 3 });
    sim.submit('picky', {
      constraints: [
        ['rack', 'IS', 'r0'],
        ['hostname', 'UNLIKE', '.3'],
      ],
    });
    sim.advance(5_000);
    const equality = { selector: { attribute_name: 'rack' }, predicate: { text_equals: { value: 'r0' } } };
    expect(sim.calls).toMatchObject([
      { constraints: { groups: [{ attribute_constraints: [equality] }] }, excluded_agents: [{ value: 'a3' }] },
    ]);
  });

  it('releases a ready claim that placement cannot use', () => {
    const sim = new QueueSimulation([1]);
    sim.respond = () => claimStatus({ state: 'READY', agents: [{ agent_id: { value: 'a1' }, pieces: 1 }] });
    sim.deploy('/web', { acceptedResourceRoles: ['reserved'] });
    sim.advance(25_000);
    expect([sim.calls[0]?.name, sim.calls.at(-1)]).toEqual(['/web', undefined]);
  });

  it('stops preempting once placement could not use a ready agent', () => {
    const sim = new QueueSimulation([1, 1]);
    sim.respond = () => claimStatus({ state: 'READY', agents: [{ agent_id: { value: 'a1' }, pieces: 1 }] });
    sim.deploy('/web', { acceptedResourceRoles: ['reserved'] });
    sim.advance(25_000);
    expect([sim.calls[0]?.preempt, sim.calls.at(-1)?.preempt]).toEqual([true, false]);
  });

  it('does not call a gang too large while a new leader waits for agents', () => {
    const sim = new QueueSimulation([1]);
    const recovered = {
      id: 'a2',
      host: 'a2',
      isDraining: false,
      attributes: [],
      isAway: true,
      isRecovered: true,
    } as const;
    sim.world.post({ kind: 'agents', changed: [recovered], gone: [], isWhole: false });
    sim.submit('train', { nodes: 2 });
    expect(sim.reasonOf('train')?.type).toBe('offers');
    sim.postAgents();
    sim.advance(300);
    expect(sim.reasonOf('train')?.type).toBe('too-large');
  });

  it('keeps gangs waiting under a leader without claims, and claims again under the next leader', () => {
    const sim = new QueueSimulation([2, 2]);
    sim.respond = () => ({ type: 'unsupported', message: 'not implemented' });
    sim.submit('train', { nodes: 2 });
    sim.submit('single');
    sim.advance(MINUTE_MS);
    expect(sim.calls).toHaveLength(1);
    expect(sim.reasonOf('train')).toEqual({ type: 'no-claims', message: 'not implemented' });
    sim.respond = () => ({ type: 'failed', message: 'timeout' });
    sim.world.post({ kind: 'disconnected' });
    sim.world.connect();
    sim.advance(300);
    expect(sim.reasonOf('train')).toMatchObject({ type: 'claim', state: 'pending', message: 'timeout' });
    sim.respond = () => claimStatus({ state: 'READY' });
    sim.advance(5_000);
    expect(sim.names).toEqual(['single', 'train', 'train']);
  });
});

it('kills a single run at once while hundreds of indexes ignore their kills', () => {
  const sim = new QueueSimulation([300]);
  sim.submit('sweep', { array: '1-250', timeoutSeconds: 5 });
  sim.submit('single', { timeoutSeconds: 6 });
  const kill = vi.spyOn(sim.world.cluster, 'kill').mockImplementation(() => {});
  sim.advance(10_000);
  expect(kill.mock.calls.filter(([taskId]) => taskId.startsWith('single.'))).toHaveLength(1);
  expect(kill).toHaveBeenCalledTimes(101);
});

describe('the runs behind a gang after a restart', () => {
  function restartWithHeldAgent(): QueueSimulation {
    const sim = new QueueSimulation([2, 2]);
    sim.submit('busy', { cpus: 2 });
    sim.submit('train', { nodes: 2, cpus: 2 });
    sim.submit('small');
    sim.world.restart();
    sim.advance(2_000);
    expect(sim.names).toEqual(['busy']);
    return sim;
  }

  it.each(['PENDING', 'TOO_LARGE'] as const)('wait while the claim is %s, so the gang starts first', (reason) => {
    const sim = restartWithHeldAgent();
    sim.respond = () => claimStatus({ state: 'WAITING', reason });
    sim.postAgents();
    sim.advance(5_000);
    sim.respond = () => claimStatus({ state: 'HOLDING' });
    sim.advance(MINUTE_MS);
    sim.world.cluster.revive();
    expect(sim.end('busy')).toEqual(['train', 'train']);
  });

  it.each([
    ['the leader has no claims', { type: 'unsupported', message: '501' }, 300],
    ['the claim is refused', claimStatus({ state: 'WAITING', reason: 'QUOTA_HEADROOM' }), 300],
    ['the calls have failed for 15 s', { type: 'failed', message: 'timeout' }, 13_300],
  ] as const)('start once %s', (_, result, waitMs) => {
    const sim = restartWithHeldAgent();
    sim.respond = () => result;
    sim.postAgents();
    sim.advance(waitMs);
    expect(sim.names).toEqual(['busy', 'small']);
  });

  it('do not wait for a gang that is larger than the cluster', () => {
    const sim = new QueueSimulation([2]);
    sim.submit('huge', { nodes: 2 });
    sim.world.restart();
    sim.postAgents();
    sim.submit('small');
    expect(sim.names).toEqual(['small']);
  });
});

it('reports all waiting indexes of an array in the queue', () => {
  const sim = new QueueSimulation([2]);
  sim.submit('sweep', { array: '1-100000' });
  expect(sim.world.core.jobs.queue.list()[0]?.needs.count).toBe(99_998);
});

describe.each([{}, { array: '1' }, { nodes: 1 }])('a run with %j', (shape) => {
  const runOf = ({ world }: QueueSimulation) => world.core.jobs.runsOf('work')[0];

  it.each(['stopped', 'timed-out'])('is not requeued if it is preempted after it was %s', (state) => {
    const sim = new QueueSimulation([1]);
    sim.submit('work', { ...shape, preemptible: true, timeoutSeconds: 10 });
    sim.world.cluster.dying = new Set();
    if (state === 'stopped') sim.world.answerTo({ type: 'stop-run', jobId: 'work', runId: runOf(sim)?.id ?? '' });
    sim.advance(11_000);
    expect(runOf(sim)?.state).toBe('running');
    expect([sim.end('work', 1, PREEMPTED), runOf(sim)?.state]).toEqual([[], state]);
  });

  it('records that its agent is unreachable or gone', () => {
    const sim = new QueueSimulation([1]);
    const { cluster, core } = sim.world;
    const isLost = () => {
      sim.advance(300);
      const [unit = runOf(sim)] = core.jobs.membersOf(runOf(sim)?.id ?? '');
      return unit?.isAgentLost;
    };
    sim.submit('work', shape);
    cluster.loseAgent('a1', 'unreachable');
    expect(isLost()).toBe(true);
    cluster.returnAgent('a1');
    expect(isLost()).toBeUndefined();
    sim.end('work', 1, { state: 'TASK_GONE_BY_OPERATOR' });
    expect(runOf(sim)).toMatchObject({ state: 'failed', isAgentLost: true });
  });

  it.each([
    [{ state: 'TASK_LOST', reason: 'REASON_AGENT_REMOVED' }, true],
    [{ state: 'TASK_UNKNOWN', reason: 'REASON_RECONCILIATION' }, true],
    [{ state: 'TASK_LOST', reason: 'REASON_AGENT_RESTARTED' }, undefined],
  ] as const)('records whether its agent has left after %j', (status, isAgentLost) => {
    const sim = new QueueSimulation([1]);
    sim.submit('work', shape);
    sim.end('work', 1, status);
    expect([runOf(sim)?.state, runOf(sim)?.isAgentLost]).toEqual(['failed', isAgentLost]);
  });
});
