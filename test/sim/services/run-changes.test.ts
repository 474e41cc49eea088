/** Changing an active run: its time limit, its hold, its priority, and its return to the queue. */
import { describe, expect, it } from 'vitest';
import { assertPresent } from '../../../src/base/assert.js';
import type { JobChangeResult } from '../../../src/services/core/protocol/job-protocol.js';
import type { RunChange } from '../../../src/services/jobs/run-changes.js';
import type { Run } from '../../../src/services/records/jobs.js';
import type { RunSpec } from '../../../src/services/spec/job-spec.js';
import type { RunLimits } from '../../../src/wire/gen/mesoctl-claims.js';
import { jobSpec } from './job-simulation.js';
import { QueueSimulation } from './queue-simulation.js';

type Caller = Pick<RunChange, 'account' | 'isAdmin'>;

const ANN = { account: 'ann' };
const ADMIN = { account: 'root', isAdmin: true };
const DONE = { type: 'done' };
const KINDS: [string, Partial<RunSpec>, number][] = [
  ['a single run', {}, 1],
  ['a gang', { nodes: 2 }, 2],
  ['an array', { array: '1-2' }, 2],
];
const refusal = (text: string) => ({ type: 'refused', message: expect.stringContaining(text) });

class Queue extends QueueSimulation {
  constructor(cpus = [4, 4]) {
    super(cpus);
  }

  limit(...limits: Partial<RunLimits>[]): void {
    this.world.post({ kind: 'run-limits', limits: limits.map((one) => ({ role: '*', ...one })) });
    this.advance(300);
  }

  runOf(jobId: string): Run {
    return assertPresent(this.world.core.jobs.runsOf(jobId)[0], 'the job must have a run');
  }

  act(jobId: string, action: 'pause' | 'resume' | 'requeue', caller: Caller = ANN): JobChangeResult | undefined {
    return this.world.answerTo({ type: 'change-run', jobId, runId: this.runOf(jobId).id, action, ...caller });
  }

  set(jobId: string, timeoutSeconds: number, caller: Caller, extendedTaskIds = [...this.world.cluster.tasks.keys()]) {
    const change = { type: 'change-run', jobId, runId: this.runOf(jobId).id, action: 'set' } as const;
    return this.world.answerTo({ ...change, timeoutSeconds, extendedTaskIds, ...caller });
  }

  /** Advances second by second, so that launched tasks begin to run. */
  wait(seconds: number): void {
    for (let i = 0; i < seconds; i++) this.advance(1_000);
  }

  takeOver(): void {
    this.world.restart();
    this.postAgents();
    this.wait(1);
  }
}

describe('the time limit', () => {
  it.each(KINDS)('of %s is extended only by an administrator, also across a takeover', (_, kind, tasks) => {
    const sim = new Queue();
    sim.submit('long', { timeoutSeconds: 20, ...kind }, ANN);
    expect(sim.set('long', 120, ANN)).toMatchObject(refusal('only an administrator can extend it'));
    expect(sim.set('long', 120, ADMIN, [])).toMatchObject(refusal('it has started further tasks'));
    expect(sim.set('long', 120, ADMIN)).toEqual(DONE);
    sim.wait(50);
    sim.takeOver();
    sim.wait(65);
    expect([sim.runOf('long'), sim.names.length]).toMatchObject([{ state: 'running', account: 'ann' }, tasks]);
    sim.wait(10);
    expect(sim.runOf('long').state).toBe('timed-out');
  });

  it.each(KINDS)('of %s is lowered by its owner, but not below the time that it has run', (_, kind) => {
    const sim = new Queue();
    sim.submit('long', kind, ANN);
    sim.wait(30);
    expect(sim.set('long', 29, ANN)).toMatchObject(refusal('it has already run for 30s'));
    expect(sim.set('long', 40, ANN, [])).toEqual(DONE);
    sim.wait(12);
    expect(sim.runOf('long').state).toBe('timed-out');
    expect(sim.set('long', 99, ADMIN)).toMatchObject(refusal('it has finished'));
  });

  it("of a waiting run is raised within the owner's maximum, and beyond it only by a named administrator", () => {
    const sim = new Queue();
    sim.limit({ max_timeout: 100 });
    sim.submit('big', { cpus: 9, timeoutSeconds: 20 }, ANN);
    expect(sim.set('big', 100, ANN)).toEqual(DONE);
    for (const caller of [ANN, { isAdmin: true }])
      expect(sim.set('big', 101, caller)).toMatchObject(refusal('exceeds the maximum'));
    expect([sim.set('big', 500, ADMIN), sim.set('big', 400, ANN)]).toEqual([DONE, DONE]);
    expect(sim.set('big', 450, ANN)).toMatchObject(refusal('exceeds the maximum'));
    sim.takeOver();
    sim.limit({ max_timeout: 50, max_priority: 30 });
    expect(sim.runOf('big').spec.run).toMatchObject({ timeoutSeconds: 400, priority: 30 });
  });

  it('cannot be renewed by a requeue of the owner while it exceeds the maximum', () => {
    const sim = new Queue();
    sim.limit({ max_timeout: 100 });
    sim.submit('train', { timeoutSeconds: 20 }, ANN);
    sim.wait(2);
    expect(sim.set('train', 500, ADMIN)).toEqual(DONE);
    expect(sim.act('train', 'requeue')).toMatchObject(refusal('has extended it beyond the maximum'));
    expect([sim.set('train', 100, ANN), sim.act('train', 'requeue')]).toEqual([DONE, DONE]);
  });
});

describe('the %N of an array', () => {
  const throttle = (sim: Queue, maxActive: number) =>
    sim.world.answerTo({
      type: 'change-run',
      jobId: 'sweep',
      runId: sim.runOf('sweep').id,
      action: 'throttle',
      maxActive,
    });

  it('is raised at once, and lowered as indexes end, also across a takeover', () => {
    const sim = new Queue();
    sim.submit('sweep', { array: '1-9%1', cpus: 1 }, ANN);
    expect(throttle(sim, 4)).toEqual(DONE);
    sim.wait(2);
    expect(sim.runOf('sweep').members).toMatchObject({ active: 4 });
    throttle(sim, 2);
    sim.end('sweep', 1);
    expect(sim.runOf('sweep').members).toMatchObject({ active: 3, succeeded: 1 });
    sim.takeOver();
    sim.end('sweep');
    sim.wait(2);
    expect(sim.runOf('sweep').members).toMatchObject({ active: 2, succeeded: 4 });
  });

  it('can be added, and leaves the job unchanged', () => {
    const sim = new Queue();
    sim.submit('sweep', { array: '1-9', cpus: 9 }, ANN);
    throttle(sim, 2);
    const arrays = [sim.runOf('sweep'), sim.world.core.jobs.jobs.get('sweep')].map((one) => one?.spec.run.array);
    expect(arrays).toEqual(['1-9%2', '1-9']);
  });

  it.each([{}, { nodes: 2 }])('is refused for the run %j', (kind) => {
    const sim = new Queue();
    sim.submit('sweep', kind, ANN);
    expect(throttle(sim, 1)).toMatchObject(refusal('it is not an array'));
  });
});

describe('a hold', () => {
  it('lets an array start nothing and delay no other run, survives a takeover, and ends', () => {
    const sim = new Queue([4]);
    sim.submit('sweep', { array: '1-3', cpus: 3, priority: 90 }, ANN);
    sim.wait(10);
    expect(sim.calls.at(-1)).toBeDefined();
    expect(sim.act('sweep', 'pause')).toEqual(DONE);
    sim.wait(10);
    expect([sim.calls.at(-1), sim.reasonOf('sweep')]).toEqual([undefined, { type: 'held', account: 'ann' }]);
    sim.submit('other', { cpus: 4 }, { account: 'bob' });
    expect(sim.end('sweep')).toEqual(['other']);
    sim.takeOver();
    sim.end('other');
    sim.wait(30);
    expect(sim.names).toEqual(['sweep', 'other']);
    sim.act('sweep', 'resume');
    sim.wait(2);
    expect([sim.end('sweep'), sim.end('sweep'), sim.runOf('sweep').state]).toEqual([['sweep'], [], 'succeeded']);
  });

  it.each(KINDS)('of %s can begin with its submission, and outlasts the start deadline', (_, kind, tasks) => {
    const sim = new Queue();
    sim.world.answerTo({
      type: 'put-job',
      spec: { ...jobSpec([], { ...kind, maxLaunchDelaySeconds: 5 }), id: 'held' },
    });
    sim.world.answerTo({ type: 'run-job', jobId: 'held', isSuspended: true, ...ANN });
    sim.takeOver();
    sim.wait(90);
    expect([sim.names, sim.reasonOf('held')]).toEqual([[], { type: 'held', account: 'ann' }]);
    sim.act('held', 'resume');
    sim.wait(2);
    expect(sim.names).toHaveLength(tasks);
  });

  it('stops the clock of the start deadline', () => {
    const sim = new Queue();
    sim.submit('big', { cpus: 9, maxLaunchDelaySeconds: 30 }, ANN);
    sim.wait(20);
    sim.act('big', 'pause');
    sim.wait(100);
    sim.act('big', 'pause', ADMIN);
    sim.act('big', 'resume', ADMIN);
    sim.wait(8);
    expect(sim.runOf('big').state).toBe('waiting');
    sim.wait(3);
    expect(sim.runOf('big').state).toBe('missed');
  });

  it("of an administrator is neither lifted nor replaced by the run's owner", () => {
    const sim = new Queue();
    sim.submit('big', { cpus: 9 }, ANN);
    for (const caller of [ADMIN, ANN]) sim.act('big', 'pause', caller);
    expect(sim.act('big', 'resume')).toMatchObject(refusal('an administrator has suspended it'));
    expect([sim.act('big', 'resume', ADMIN), sim.runOf('big').hold]).toEqual([DONE, undefined]);
  });
});

describe('requeueing', () => {
  it.each(KINDS)('lets %s succeed after two time limits, and its dependent run once', (_, kind, tasks) => {
    const sim = new Queue();
    sim.submit('train', { timeoutSeconds: 10, requeue: 3, ...kind }, ANN);
    sim.world.answerTo({ type: 'put-job', spec: { ...jobSpec([]), id: 'eval' } });
    sim.world.answerTo({ type: 'run-job', jobId: 'eval', after: [{ jobId: 'train', on: 'any' }] });
    sim.wait(27);
    expect(sim.names).toEqual(Array(3 * tasks).fill('train'));
    const variables = sim.launched.at(-1)?.command?.environment?.variables ?? [];
    expect(Object.fromEntries(variables.map(({ name, value }) => [name, value]))).toMatchObject({
      MESOCTL_RUN_ATTEMPT: '1',
      MESOCTL_RUN_PREEMPTIONS: '2',
    });
    expect([sim.end('train'), sim.runOf('train').state]).toEqual([['eval'], 'succeeded']);
  });

  it.each(KINDS)('times %s out after its last requeue, and does not count those on request', (_, kind, tasks) => {
    const sim = new Queue();
    sim.submit('train', { timeoutSeconds: 10, requeue: 1, ...kind }, ANN);
    expect(sim.act('train', 'requeue')).toEqual(DONE);
    sim.wait(60);
    expect([sim.runOf('train').state, sim.names.length]).toEqual(['timed-out', 3 * tasks]);
  });

  it("follows the agent's own time limit too", () => {
    const sim = new Queue();
    sim.submit('train', { timeoutSeconds: 100, requeue: 1 }, ANN);
    const atLimit = { state: 'TASK_FAILED', reason: 'REASON_MAX_COMPLETION_TIME_REACHED' } as const;
    expect([sim.end('train', 1, atLimit), sim.end('train', 1, atLimit)]).toEqual([['train'], []]);
  });

  it.each([[], [{ account_limit: { cpus: { value: 4 } } }]])(
    'puts the run behind those that wait (%j)',
    (...limits) => {
      const sim = new Queue([4]);
      sim.limit(...limits);
      sim.submit('train', { cpus: 4, timeoutSeconds: 10, requeue: 1 }, ANN);
      sim.submit('next', { cpus: 4, timeoutSeconds: 10 }, ANN);
      sim.wait(30);
      expect(sim.names).toEqual(['train', 'next', 'train']);
    },
  );

  it.each(KINDS)('of %s is cancelled by a stop during the grace period', (_, kind, tasks) => {
    const sim = new Queue();
    sim.submit('train', kind, ANN);
    const target = { jobId: 'train', runId: sim.runOf('train').id };
    sim.world.submitJobChange({ type: 'change-run', action: 'requeue', ...target });
    sim.world.submitJobChange({ type: 'stop-run', ...target });
    sim.wait(10);
    expect([sim.runOf('train').state, sim.names.length]).toEqual(['stopped', tasks]);
  });

  it('is refused for a run without a task, and at a time limit that the run lacks', () => {
    const sim = new Queue();
    sim.submit('big', { cpus: 9 }, ANN);
    expect(sim.act('big', 'requeue')).toMatchObject(refusal('is already in the queue'));
    const start = { type: 'run-job', jobId: 'big', settings: { requeue: 1 } } as const;
    expect(sim.world.answerTo(start)).toMatchObject(refusal('--requeue needs a time limit'));
  });

  it('needs a time limit when the job is defined, which the role may supply', () => {
    const sim = new Queue();
    const define = () => sim.world.answerTo({ type: 'put-job', spec: jobSpec([], { requeue: 1 }), ...ANN });
    expect(define()).toMatchObject(refusal('--requeue needs a time limit'));
    sim.limit({ default_timeout: 60 });
    expect(define()).toMatchObject({ type: 'job' });
  });
});

describe('an administrator', () => {
  function setPriority(priority: number) {
    const sim = new Queue();
    sim.limit({ max_priority: 50 }, { account: 'ann', max_priority: 90 });
    sim.world.answerTo({ type: 'put-job', spec: { ...jobSpec([], { cpus: 9 }), id: 'paper' }, ...ANN });
    sim.world.answerTo({ type: 'run-job', jobId: 'paper', ...ANN });
    const result = sim.world.answerTo({ type: 'set-priority', jobId: 'paper', priority, ...ADMIN });
    return { result, run: sim.runOf('paper'), sim };
  }

  it("sets a priority within the owner's maximum, and the job keeps its owner", () => {
    expect(setPriority(90)).toMatchObject({
      result: { job: { account: 'ann', spec: { run: { priority: 90 } } } },
      run: { account: 'ann', spec: { run: { priority: 90 } } },
    });
  });

  it('gives a higher priority only to the active runs, so that the owner can still start the job', () => {
    const { run, sim } = setPriority(95);
    expect(run).toMatchObject({ account: 'ann', spec: { run: { priority: 95 } } });
    expect(sim.world.answerTo({ type: 'run-job', jobId: 'paper', ...ANN })?.type).toBe('run');
    expect(sim.runOf('paper').spec.run.priority).toBeUndefined();
  });
});
