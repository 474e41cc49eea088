/** The limits of roles and accounts, with real placement. */
import { describe, expect, it } from 'vitest';
import { seededRandom } from '../../../src/base/random.js';
import { canNeverStart, describeWaitReason } from '../../../src/services/api/messages/queue-messages.js';
import type { JobChange } from '../../../src/services/core/protocol/job-protocol.js';
import type { RunSpec } from '../../../src/services/spec/job-spec.js';
import type { RunLimits } from '../../../src/wire/gen/mesoctl-claims.js';
import { jobSpec } from './job-simulation.js';
import { claimStatus, QueueSimulation } from './queue-simulation.js';
import { appSpec } from './specs.js';

const ALICE = { account: 'alice' };
const cpus = (value: number) => ({ account_limit: { cpus: { value } } });

class LimitedQueue extends QueueSimulation {
  constructor(...limits: Partial<RunLimits>[]) {
    super([8, 8]);
    this.limit(...limits);
  }

  limit(...limits: Partial<RunLimits>[]): void {
    this.world.post({ kind: 'run-limits', limits: limits.map((one) => ({ role: '*', ...one })) });
    this.advance(300);
  }

  get waits(): readonly string[] {
    return this.world.core.jobs.queue.list().map((run) => `${run.jobId} ${describeWaitReason(run)}`);
  }

  specOf(jobId: string): RunSpec | undefined {
    return this.world.core.jobs.runsOf(jobId)[0]?.spec.run;
  }
}

describe('an account limit', () => {
  it('holds back the tasks above it, names itself, and lets other accounts pass', () => {
    const sim = new LimitedQueue(cpus(3), { account: 'carol', ...cpus(4) });
    sim.submit('sweep', { cpus: 1, array: '1-9', priority: 90 }, ALICE);
    sim.submit('bob', { cpus: 3 }, { account: 'bob' });
    sim.submit('carol', { cpus: 2, array: '1-2' }, { account: 'carol' });
    sim.advance(10_000);
    expect(sim.names).toEqual(['sweep', 'sweep', 'sweep', 'bob', 'carol', 'carol']);
    expect(sim.waits).toEqual([
      "sweep waits because its account's running and queued tasks take the account limit of 3 cpus in role *",
    ]);
    expect(sim.calls).toEqual([]);
    expect(sim.end('sweep', 1)).toEqual(['sweep']);
    sim.limit();
    expect(sim.waits).toEqual([]);
  });

  it("keeps the account's small runs from overtaking its large one", () => {
    const sim = new LimitedQueue(cpus(2));
    sim.submit('first', { cpus: 1 }, ALICE);
    sim.submit('large', { cpus: 2 }, ALICE);
    sim.submit('small', { cpus: 1 }, ALICE);
    expect([sim.end('first'), sim.end('large')]).toEqual([['large'], ['small']]);
  });

  it('gives nothing to runs that exceed the agents or a lowered limit', () => {
    const sim = new LimitedQueue();
    sim.submit('over', { cpus: 10 }, ALICE);
    sim.limit(cpus(9));
    sim.submit('unfit', { cpus: 9 }, ALICE);
    sim.submit('small', { cpus: 1 }, ALICE);
    expect(sim.names).toEqual(['small']);
    expect(sim.waits).toContain('over needs more than the account limit of 9 cpus in role *');
    expect(sim.world.core.jobs.queue.list().map(canNeverStart)).toEqual([true, true]);
  });

  it('holds when the first agent that fits is offered before it is listed', () => {
    const sim = new LimitedQueue(cpus(20));
    sim.submit('large', { cpus: 10 }, { ...ALICE, count: 6 });
    sim.world.cluster.addAgent('new', 60);
    sim.advance(2000);
    sim.postAgents();
    sim.advance(2000);
    expect(sim.names).toEqual(['large', 'large']);
  });

  it('is named by a run that misses its start deadline', () => {
    const sim = new LimitedQueue(cpus(1));
    for (const id of ['first', 'late']) sim.submit(id, { cpus: 1, maxLaunchDelaySeconds: 5 }, ALICE);
    sim.advance(6000);
    expect(sim.world.core.jobs.runsOf('late')[0]?.message).toContain('its account was at its limit');
  });

  it.each([
    [{ isDraining: true }, 'is out of service'],
    [{ isAway: true, isUnreachable: true }, 'is out of service'],
    [{ isDraining: true, full: 'disk' }, 'is full (disk)'],
  ])('is not kept for a gang whose agent has %o', (state, cause) => {
    const sim = new LimitedQueue(cpus(4));
    const total = { cpus: 8, mem: 4096, disk: 0, gpus: 0 };
    const changed = [{ id: 'a2', host: 'a2', attributes: [], total, isDraining: false, ...state }];
    sim.world.post({ kind: 'agents', changed, gone: [], isWhole: false });
    sim.submit('gang', { cpus: 2, nodes: 2 }, ALICE);
    sim.submit('small', { cpus: 1 }, ALICE);
    sim.advance(2000);
    expect([sim.names, sim.waits]).toEqual([['small'], [`gang is waiting for an agent: a2 ${cause}`]]);
    sim.end('small', 1);
    sim.postAgents();
    sim.advance(10_000);
    expect(sim.names).toEqual(['small', 'gang', 'gang']);
  });

  it.each([
    claimStatus({ state: 'WAITING', reason: 'QUOTA_HEADROOM' }),
    claimStatus({ state: 'WAITING', reason: 'LONG_RUNNING' }),
    { type: 'unsupported', message: 'no claims' } as const,
  ])('is not kept for runs whose claim is refused: %j', (result) => {
    const sim = new LimitedQueue(cpus(6));
    sim.respond = () => result;
    sim.submit('other', { cpus: 6 }, { account: 'bob' });
    sim.submit('refused', { cpus: 3, nodes: 2 }, { ...ALICE, count: 20 });
    sim.submit('small', { cpus: 1 }, ALICE);
    sim.advance(10_000);
    sim.submit('later', { cpus: 1 }, ALICE);
    expect(sim.names).toEqual(['other', 'small', 'later']);
  });

  it('goes to refused runs in turn, so that one starts when it can', () => {
    const sim = new LimitedQueue({ account: 'alice', ...cpus(8) });
    sim.respond = () => claimStatus({ state: 'WAITING', reason: 'QUOTA_HEADROOM' });
    for (const [id, size] of Object.entries({ whole: 8, part: 6, rest: 2 })) sim.submit(id, { cpus: size });
    sim.submit('never', { cpus: 8 }, ALICE);
    sim.submit('later', { cpus: 6 }, ALICE);
    sim.advance(120_000);
    expect(sim.calls.length).toBeLessThan(30);
    sim.end('part');
    sim.advance(60_000);
    expect(sim.names.slice(3)).toEqual(['later']);
  });

  it('is shared by subroles, whatever their own limits', () => {
    const sim = new LimitedQueue({ role: 'ml', ...cpus(2) }, { role: 'ml/b', ...cpus(8) });
    for (const name of ['a', 'b']) sim.submit(name, { cpus: 2, role: `ml/${name}` }, ALICE);
    expect(sim.reasonOf('b')).toMatchObject({ type: 'account-limit', role: 'ml' });
  });

  it.each([1, 2, 3])('holds for random runs, arrays and gangs, which all finish (seed %d)', (seed) => {
    const random = seededRandom(seed);
    const below = (count: number) => Math.floor(random.next() * count);
    const sim = new LimitedQueue(cpus(5));
    const { cluster } = sim.world;
    let highest = 0;
    for (let step = 0; step < 200; step++) {
      const account = `u${below(2)}`;
      const size = 1 + below(2);
      const kind = [{}, { array: '1-4' }, { nodes: 2 }][below(3)];
      if (step < 30)
        sim.submit(`${account}-${size}-${step}`, { cpus: size, priority: 1 + below(3), ...kind }, { account });
      const ids = [...cluster.tasks.keys()];
      for (const owner of ['u0', 'u1'])
        highest = Math.max(
          highest,
          ids.reduce((sum, id) => sum + (id.startsWith(owner) ? Number(id.split('-')[1]) : 0), 0),
        );
      const id = ids[below(ids.length)];
      if (id !== undefined) cluster.update(id, 'TASK_FINISHED');
      sim.advance(2000);
    }
    expect([highest, sim.waits]).toEqual([5, []]);
  });
});

describe('the maximum priority and the time limits', () => {
  const LIMITS = { max_priority: 40, default_timeout: 60, max_timeout: 3600, ...cpus(4) };
  const put = (run: Partial<RunSpec>): JobChange => ({ type: 'put-job', spec: { ...jobSpec([], run), id: 'job' } });

  it.each<[string, JobChange]>([
    ['priority 41 exceeds the maximum priority of 40 in role *', put({ priority: 41 })],
    ['priority 42 exceeds', { type: 'run-job', jobId: 'job', settings: { priority: 42 } }],
    ['priority 43 exceeds', { type: 'set-priority', jobId: 'job', priority: 43, account: 'boss' }],
    ['the time limit of 2hrs exceeds the maximum of 1hrs', put({ timeoutSeconds: 7200 })],
    ['the request for 6 cpus exceeds the account limit of 4 cpus', put({ cpus: 3, nodes: 2 })],
  ])('refuse a request with "%s"', (text, change) => {
    const sim = new LimitedQueue(LIMITS, { account: 'boss', max_priority: 100 });
    sim.submit('job', {}, ALICE);
    expect(sim.world.answerTo(change)).toMatchObject({ status: 422, message: expect.stringContaining(text) });
  });

  it('refuse a higher priority of an app, but let an older app scale', () => {
    const sim = new LimitedQueue();
    sim.deploy('/old', { instances: 1, priority: 90 });
    sim.limit(LIMITS);
    sim.deploy('/old', { instances: 2, priority: 90 });
    sim.world.ask({
      type: 'apps',
      apps: [{ id: '/new', spec: appSpec('/new', { priority: 90 }), basedOn: null }],
      force: false,
    });
    expect([[...sim.world.core.view.apps.keys()], sim.names.length]).toEqual([['/old'], 2]);
  });

  it('kill a run at the default time limit', () => {
    const sim = new LimitedQueue(LIMITS);
    sim.submit('job');
    sim.advance(70_000);
    expect(sim.world.core.jobs.runsOf('job')[0]?.state).toBe('timed-out');
  });

  it('lower the settings of waiting and triggered runs, and leave running ones alone', () => {
    const sim = new LimitedQueue();
    const high = { priority: 90, timeoutSeconds: 1e6, taskKillGracePeriodSeconds: 1e5 };
    sim.submit('running', high);
    sim.submit('waiting', { ...high, cpus: 99 });
    sim.world.submitJobChange({
      type: 'put-job',
      spec: { ...jobSpec([], high), id: 'child', dependencies: ['running'] },
    });
    sim.limit(LIMITS);
    sim.end('running');
    const lowered = { priority: 40, timeoutSeconds: 3600, taskKillGracePeriodSeconds: 300 };
    expect(['running', 'waiting', 'child'].map((id) => sim.specOf(id))).toMatchObject([high, lowered, lowered]);
  });
});
