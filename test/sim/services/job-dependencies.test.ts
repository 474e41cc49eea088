import { describe, expect, it } from 'vitest';
import { isRunBlocked } from '../../../src/services/records/jobs.js';
import type { JobSpec, RequestedRunCondition } from '../../../src/services/spec/job-spec.js';
import { parentsFirst } from '../../../src/services/spec/rules/dependency-graph.js';
import type { TaskState } from '../../../src/wire/gen/mesos.js';
import { JobSimulation, jobSpec, schedule } from './job-simulation.js';

const MINUTE = 60_000;

class Pipeline extends JobSimulation {
  define(graph: Readonly<Record<string, readonly string[]>>, more: Partial<JobSpec> = {}): this {
    for (const [id, parents] of Object.entries(graph)) {
      const spec = { ...jobSpec([]), id, dependencies: parents.length > 0 ? parents : undefined, ...more };
      expect(this.answerTo({ type: 'put-job', spec, account: 'ann' })?.type).toBe('job');
    }
    return this;
  }

  start(jobId: string, ...after: RequestedRunCondition[]) {
    this.advance(1_000);
    return this.answerTo({ type: 'run-job', jobId, after });
  }

  /** Ends the oldest running task of the job. */
  end(jobId: string, state: TaskState = 'TASK_FINISHED'): void {
    this.advance(1_000);
    this.begin();
    const task = [...this.cluster.tasks.values()].find(
      (one) => one.id.startsWith(`${jobId}.`) && one.state === 'TASK_RUNNING',
    );
    if (task === undefined) throw new Error(`${jobId} has no running task`);
    this.cluster.update(task.id, state);
    this.advance(1_000);
  }

  complete(jobId: string, state?: TaskState): void {
    this.start(jobId);
    this.end(jobId, state);
  }

  retry(jobId: string): void {
    this.advance(1_000);
    this.answerTo({ type: 'retry-run', jobId, runId: this.core.jobs.runsOf(jobId)[0]?.id ?? '' });
  }

  states(...jobIds: string[]): readonly string[] {
    return jobIds.flatMap((id) => this.core.jobs.runsOf(id)).map((run) => (isRunBlocked(run) ? 'blocked' : run.state));
  }
}

describe('dependencies between jobs', () => {
  /** Runs two rounds, crashes before the effect with the number `crashAt`, and returns whether there was such an effect. */
  function runDiamond(crashAt: number): boolean {
    let remaining = Number.POSITIVE_INFINITY;
    const world = new Pipeline({ crashes: () => remaining-- === 0 });
    world.define({ a: [] }, { schedules: [schedule('* * * * *')] }).define({ b: ['a'], c: ['a'], d: ['b', 'c'] });
    remaining = crashAt;
    for (const round of [1, 2]) {
      world.advance(round * MINUTE - world.elapsedMs);
      for (const id of round === 1 ? 'abcd' : 'acbd') {
        world.advance(10_000);
        expect(world.states('d'), `crash at ${crashAt}`).toHaveLength(id === 'd' ? round : round - 1);
        world.end(id);
      }
    }
    expect(world.states(...'abcd'), `crash at ${crashAt}`).toEqual(Array(8).fill('succeeded'));
    expect([...world.begun.values()]).toEqual(Array(8).fill(1));
    return world.crashCount > 0;
  }

  it('runs the last job of a diamond once in each round, after both parents, with a crash at each effect', () => {
    let crashAt = 0;
    while (runDiamond(crashAt)) crashAt++;
    expect(crashAt).toBeGreaterThan(50);
  });

  it('waits while the newest run of a parent is active or has failed, and continues after its retry', () => {
    const world = new Pipeline().define({ a: [], b: [], c: ['a', 'b'] });
    world.complete('a');
    world.start('a');
    world.complete('b');
    world.end('a', 'TASK_FAILED');
    expect(world.states('c')).toEqual([]);
    world.retry('a');
    world.end('a');
    expect(world.core.jobs.runsOf('c')).toMatchObject([{ state: 'starting', account: 'ann' }]);
  });

  it('keeps one further run of a busy child, which does not hide its success from its own children', () => {
    const world = new Pipeline().define({ a: [], b: ['a'], c: ['b'] });
    for (let i = 0; i < 3; i++) world.complete('a');
    expect(world.states('b')).toEqual(['blocked', 'running']);
    world.restart();
    world.end('b');
    expect(world.states('b', 'c')).toEqual(['starting', 'succeeded', 'starting']);
  });

  it('counts the success of a job that its own parent starts again in the same step', () => {
    const world = new Pipeline().define({ a: [], b: ['a'], c: ['b'] });
    for (const id of 'ab') world.start(id);
    world.advance(1_000);
    world.begin();
    world.finish('TASK_FINISHED');
    expect(world.states('c')).toHaveLength(1);
  });

  it('runs a failed child again after the next success, also if the clock was set back', () => {
    const world = new Pipeline().define({ a: [], b: ['a'] });
    world.complete('a');
    world.end('b', 'TASK_FAILED');
    world.aheadMs -= 60 * MINUTE;
    world.complete('a');
    expect(world.states('b')).toEqual(['starting', 'failed']);
  });

  it('counts the success of a parent that skipped due times while it ran', () => {
    const schedules = [schedule('* * * * *', { concurrencyPolicy: 'FORBID' })];
    const world = new Pipeline().define({ a: [] }, { schedules }).define({ b: ['a'] });
    world.advance(2 * MINUTE);
    world.end('a');
    expect(world.states('a', 'b')).toEqual(['succeeded', 'skipped', 'starting']);
  });

  it('neither starts a suspended child nor makes up for its runs', () => {
    const world = new Pipeline().define({ a: [], b: ['a'] });
    world.answerTo({ type: 'switch-job', jobId: 'b', isEnabled: false });
    world.complete('a');
    world.answerTo({ type: 'switch-job', jobId: 'b', isEnabled: true });
    expect(world.states('b')).toEqual([]);
    world.complete('a');
    expect(world.states('b')).toEqual(['starting']);
  });

  it('orders a chain of 30,000 jobs', () => {
    const { cycle, order } = parentsFirst(['30000'], (id) => (id === '1' ? [] : [`${Number(id) - 1}`]));
    expect([cycle, order.length, order[0]]).toEqual([undefined, 30_000, '1']);
  });
});

describe('dependencies between runs', () => {
  function startChain(): Pipeline {
    const world = new Pipeline().define({ a: [], b: [], c: [], d: [] });
    world.start('a');
    world.begin();
    world.start('b', { jobId: 'a', on: 'success' });
    world.start('c', { jobId: 'b', on: 'success' });
    world.start('d', { jobId: 'a', on: 'failure' });
    return world;
  }

  it('skips a chain whose first run fails, names the cause, and starts the run that waits for the failure', () => {
    const world = startChain();
    world.restart();
    world.end('a', 'TASK_FAILED');
    expect(world.states(...'bcd')).toEqual(['skipped', 'skipped', 'starting']);
    expect(world.core.jobs.runsOf('b')[0]?.message).toMatch(/success of a\.\S+ which ended as failed/);
    expect(world.core.jobs.runsOf('c')[0]?.message).toMatch(/success of b\.\S+ which ended as skipped/);
  });

  it('lists the failed parent of a skipped run first', () => {
    const world = new Pipeline().define({ a: [], b: [], c: [] });
    for (const parent of 'ab') world.start(parent);
    world.start('c', { jobId: 'a', on: 'success' }, { jobId: 'b', on: 'success' });
    world.end('b', 'TASK_FAILED');
    expect(world.core.jobs.runsOf('c')[0]?.blockedBy?.map(({ jobId }) => jobId)).toEqual(['b', 'a']);
  });

  it('does not count the blocked time against the start deadline', () => {
    const world = startChain();
    world.advance(120 * MINUTE);
    world.end('a');
    expect(world.states(...'bcd')).toEqual(['starting', 'blocked', 'skipped']);
  });

  it('makes the retry of a skipped run wait for the retry of its parent', () => {
    const world = startChain();
    world.end('a', 'TASK_FAILED');
    world.retry('a');
    world.retry('b');
    expect(world.states('b')).toEqual(['blocked', 'skipped']);
    world.end('a');
    expect(world.states('b')).toEqual(['starting', 'skipped']);
  });

  it('treats the run of a deleted job as stopped', () => {
    const world = startChain();
    world.answerTo({ type: 'delete-job', jobId: 'a', stopsRuns: true });
    world.advance(1_000);
    expect(world.states(...'bcd')).toEqual(['skipped', 'skipped', 'starting']);
  });

  it('remembers a condition that was met after its run has left the history', () => {
    const world = new Pipeline().define({ a: [], b: [], c: [] });
    world.complete('a');
    world.start('b');
    world.start('c', { jobId: 'a', on: 'success' }, { jobId: 'b', on: 'any' });
    world.answerTo({ type: 'delete-job', jobId: 'a', stopsRuns: false });
    world.restart();
    world.end('b', 'TASK_FAILED');
    expect(world.states('c')).toEqual(['starting']);
  });

  it('refuses a condition without a run, and at once skips a run whose condition is already false', () => {
    const world = new Pipeline().define({ a: [], b: [] });
    for (const parent of [{ jobId: 'x' }, { jobId: 'a' }, { jobId: 'a', runId: 'a.1' }])
      expect(world.start('b', { ...parent, on: 'any' })).toMatchObject({ status: 422 });
    world.complete('a');
    expect(world.start('b', { jobId: 'a', on: 'failure' })).toMatchObject({ run: { state: 'skipped' } });
  });

  it('leaves waiting runs to other roles, even if one role has exceeded its share', () => {
    const world = new Pipeline().define({ parent: [] });
    for (const role of ['a', 'b']) world.define({ [role]: [] }, { run: { ...jobSpec([]).run, role } });
    world.start('parent');
    const run = (jobId: string, boundRoles?: string[]) =>
      ({ type: 'run-job', jobId, boundRoles, after: [{ jobId: 'parent', on: 'success' }] }) as const;
    for (let i = 0; i < 7_499; i++) world.submitJobChange(run('a'));
    world.submitJobChange(run('a', ['a']));
    expect(world.answerTo(run('a', ['a']))).toMatchObject({
      status: 409,
      message: expect.stringContaining('allowance'),
    });
    for (let i = 0; i < 2_500; i++) world.submitJobChange(run('a'));
    expect([world.answerTo(run('a'))?.type, world.answerTo(run('b', ['b']))?.type]).toEqual(['refused', 'run']);
  });

  it('accepts 10,000 waiting runs and no more, and skips them all when their parent fails', () => {
    const world = new Pipeline().define({ a: [], b: [], c: ['b'] });
    world.start('a');
    for (let i = 0; i < 10_000; i++)
      world.submitJobChange({ type: 'run-job', jobId: 'b', after: [{ jobId: 'a', on: 'success' }] });
    expect(world.start('b')).toMatchObject({ status: 409 });
    expect(world.states('b')).toHaveLength(10_000);
    world.end('a', 'TASK_FAILED');
    expect(new Set(world.states('b'))).toEqual(new Set(['skipped']));
    expect(world.start('b')).toMatchObject({ type: 'run' });
  });
});
