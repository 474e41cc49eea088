/** The wall clock is adjusted while services run. Timers must keep working, and nothing may start twice. */
import { describe, expect, it } from 'vitest';
import { taskIdOf } from '../../../src/services/records/instances.js';
import { JobSimulation, jobSpec, schedule } from './job-simulation.js';
import { ServicesSimulation } from './services-simulation.js';
import { appSpec, httpCheck } from './specs.js';

const MINUTE = 60_000;
const HOUR = 60 * MINUTE;
const YEAR = 365 * 24 * HOUR;

const DAY = 24 * HOUR;
const WEEK = 7 * DAY;

/** Advances by `count` intervals, and lets each run succeed. */
function runFor(world: JobSimulation, count: number, intervalMs: number): void {
  for (let i = 0; i < count; i++) {
    world.advance(intervalMs);
    world.begin();
    world.finish('TASK_FINISHED');
  }
}

/** Sets the clock. A new term begins after a forward step, as it does if the machine was suspended. */
function stepTo(world: JobSimulation, aheadMs: number): void {
  const isForward = aheadMs > world.aheadMs;
  world.aheadMs = aheadMs;
  if (isForward) world.restart();
  world.advance(30_000);
}

function scheduled(cron: string, given: Parameters<typeof schedule>[1] = {}): JobSimulation {
  const world = new JobSimulation();
  world.answerTo({ type: 'put-job', spec: jobSpec([schedule(cron, given)]) });
  return world;
}

/** Removes what releases before 0.3.0 do not store, and starts a new term. */
function upgrade(world: JobSimulation): void {
  for (const [key, record] of world.stored)
    if (record.kind === 'job') world.stored.set(key, { ...record, job: { ...record.job, served: undefined } });
  world.restart();
}

const repeated = (world: JobSimulation) => [...world.begun].filter(([, count]) => count > 1);

describe('a forward step of the wall clock that is corrected', () => {
  it.each([
    [WEEK + HOUR / 2, false],
    [WEEK + HOUR / 2, true],
    [2.5 * HOUR, false],
  ])('by %i ms cancels no run (stored by 0.2.0: %s)', (aheadMs, isUpgraded) => {
    const world = scheduled('0 * * * *');
    stepTo(world, aheadMs);
    expect(world.ends).toContain('missed');
    if (isUpgraded) {
      world.aheadMs = 0;
      upgrade(world);
    }
    stepTo(world, 0);
    expect(world.ends).toEqual([]);
    runFor(world, 170, HOUR);
    expect(world.begun.size).toBe(170);
    expect(world.runs[0]?.totals?.succeeded).toBe(170);
  });

  it('resumes a schedule that 0.2.0 left waiting on a missed run', () => {
    const world = scheduled('0 12 * * *');
    stepTo(world, WEEK);
    const record = world.stored.get('job report');
    if (record?.kind !== 'job') throw new Error('the job is not stored');
    world.stored.set('job report', { ...record, job: { ...record.job, nextDueAt: Date.UTC(2026, 0, 3, 12) } });
    // The due time passes during the upgrade.
    world.aheadMs = 2.5 * DAY;
    upgrade(world);
    runFor(world, 1, MINUTE);
    expect(world.ends).toEqual(['succeeded', 'missed', 'missed']);
    expect(world.runs[0]?.totals).toEqual({ succeeded: 1, failed: 2 });
  });

  it('starts the run that became due while the clock was wrong', () => {
    const world = scheduled('1 * * * *');
    stepTo(world, WEEK + HOUR / 2);
    world.advance(MINUTE);
    stepTo(world, 0);
    expect(world.runs.map(({ id, state }) => [id, state])).toEqual([['report.20260101T000100Z', 'starting']]);
  });

  it('starts a run that was skipped in the future because another was active', () => {
    const world = scheduled('0 0 * * *', { concurrencyPolicy: 'FORBID' });
    world.answerTo({ type: 'run-job', jobId: 'report' });
    world.begin();
    stepTo(world, 2 * DAY);
    expect(world.ends).toEqual(['running', 'skipped', 'missed']);
    stepTo(world, 0);
    world.finish('TASK_FINISHED');
    runFor(world, 2, DAY);
    expect(world.ends).toEqual(['succeeded', 'succeeded', 'succeeded']);
  });

  it('resumes a schedule whose last due time the wrong clock had passed', () => {
    const world = scheduled('0 0 2 1 * 2026');
    stepTo(world, WEEK);
    stepTo(world, 0);
    runFor(world, 1, DAY);
    expect(world.ends).toEqual(['succeeded']);
  });

  it.each([false, true])('does not repeat runs that started early and left the history (0.2.0: %s)', (isUpgraded) => {
    const world = scheduled('* * * * *');
    stepTo(world, 4 * HOUR);
    runFor(world, isUpgraded ? 40 : 70, MINUTE);
    world.aheadMs = 0;
    if (isUpgraded) upgrade(world);
    runFor(world, 300, MINUTE);
    expect(repeated(world)).toEqual([]);
    // Each minute since the correction has had its run, either early or on time.
    expect(world.begun.size).toBeGreaterThanOrEqual(300);
  });

  it('does not end a running or a waiting run', () => {
    const world = new JobSimulation();
    world.answerTo({ type: 'put-job', spec: jobSpec([], { cpus: 100, timeoutSeconds: 1_800 }) });
    for (let i = 0; i < 2; i++) world.answerTo({ type: 'run-job', jobId: 'report' });
    world.begin();
    stepTo(world, WEEK);
    stepTo(world, 0);
    world.advance(28 * MINUTE);
    expect(world.ends).toEqual(['waiting', 'running']);
    world.advance(2 * MINUTE);
    expect(world.ends.at(-1)).toBe('timed-out');
  });

  it('keeps starting the children of a job that ran early', () => {
    const world = scheduled('0 * * * *');
    world.answerTo({ type: 'put-job', spec: { ...jobSpec([]), id: 'child', dependencies: ['report'] } });
    stepTo(world, WEEK);
    world.begin();
    stepTo(world, 0);
    world.finish('TASK_FINISHED');
    runFor(world, 1, 0);
    runFor(world, 1, HOUR);
    expect(world.core.jobs.runsOf('child').map(({ state }) => state)).toEqual(['starting', 'succeeded']);
  });
});

it('a forward step of the wall clock that lasts ten minutes ends overdue runs', () => {
  const world = new JobSimulation();
  world.answerTo({ type: 'put-job', spec: jobSpec([], { timeoutSeconds: 1_800 }) });
  world.answerTo({ type: 'run-job', jobId: 'report' });
  world.begin();
  stepTo(world, WEEK);
  world.advance(10 * MINUTE);
  expect(world.ends).toEqual(['timed-out']);
});

describe('setting the wall clock back', () => {
  it('does not lengthen the back-off of an app', () => {
    const world = new ServicesSimulation();
    world.cluster.addAgent('a1', 10);
    world.ask({ type: 'apps', apps: [{ id: '/w', spec: appSpec('/w'), basedOn: null }], force: false });
    world.settle();
    const only = () => [...world.core.view.instancesOf('/w').values()];
    for (const instance of only()) world.cluster.update(taskIdOf(instance), 'TASK_RUNNING');
    world.settle();
    for (const instance of only()) world.cluster.update(taskIdOf(instance), 'TASK_FAILED');
    world.settle();
    expect(only().map(({ phase }) => phase)).toEqual(['waiting']);
    world.aheadMs = -HOUR;
    world.advance(5_000);
    expect(only().map(({ phase }) => phase)).toEqual(['placed']);
  });

  it('does not lengthen the delay before a run is retried', () => {
    const world = new JobSimulation();
    world.answerTo({ type: 'put-job', spec: jobSpec([], { retries: 1 }) });
    world.answerTo({ type: 'run-job', jobId: 'report' });
    world.begin();
    world.finish('TASK_FAILED');
    expect(world.ends).toEqual(['waiting']);
    world.aheadMs = -HOUR;
    world.advance(2 * MINUTE + 1_000);
    expect(world.ends).toEqual(['starting']);
  });

  it.each([false, true])('by years does not delay a scheduled job (with restart: %s)', (isRestarted) => {
    const world = new JobSimulation();
    world.aheadMs = 4 * YEAR;
    world.answerTo({ type: 'put-job', spec: jobSpec([schedule('0 * * * *')]) });
    world.advance(HOUR);
    world.begin();
    world.finish('TASK_FINISHED');
    world.aheadMs = 0;
    if (isRestarted) world.restart();
    world.advance(HOUR);
    expect(world.ends).toEqual(['starting', 'succeeded']);
  });

  it('by an hour does not start a scheduled run twice', () => {
    const world = new JobSimulation();
    world.answerTo({ type: 'put-job', spec: jobSpec([schedule('*/10 * * * *')]) });
    world.advance(2 * HOUR);
    world.begin();
    world.aheadMs = -HOUR;
    world.advance(2 * HOUR);
    world.begin();
    expect([...world.begun.values()].filter((count) => count > 1)).toEqual([]);
    expect(world.begun.size).toBe(18);
  });

  it('by hours repeats no run that has left the history, and announces the next real one', () => {
    const world = scheduled('* * * * *');
    runFor(world, 300, MINUTE);
    const nextDueAt = world.unixMs + MINUTE;
    stepTo(world, -4 * HOUR);
    expect(world.core.jobs.jobs.get('report')?.nextDueAt).toBe(nextDueAt);
    runFor(world, 5, MINUTE);
    expect(repeated(world)).toEqual([]);
  });

  it("does not extend a run's timeout by the size of the adjustment", () => {
    const world = new JobSimulation();
    world.answerTo({ type: 'put-job', spec: jobSpec([], { timeoutSeconds: 60 }) });
    world.answerTo({ type: 'run-job', jobId: 'report' });
    world.begin();
    world.aheadMs = -HOUR;
    world.advance(50_000);
    expect(world.ends).toEqual(['running']);
    world.advance(80_000);
    expect(world.ends).toEqual(['timed-out']);
  });

  it('does not prevent killing a task that never became healthy', () => {
    const world = new ServicesSimulation();
    world.cluster.addAgent('a1', 10);
    const spec = { ...appSpec('/w'), healthChecks: [httpCheck({ gracePeriodSeconds: 10 })] };
    world.ask({ type: 'apps', apps: [{ id: '/w', spec, basedOn: null }], force: false });
    world.settle();
    const only = () => [...world.core.view.instancesOf('/w').values()];
    const ids = only().map(({ id }) => id);
    for (const instance of only()) world.cluster.update(taskIdOf(instance), 'TASK_RUNNING');
    world.settle();
    world.aheadMs = -HOUR;
    for (let i = 0; i < 10; i++) {
      world.advance(10_000);
      const results = ids.map((instanceId) => ({ instanceId, incarnation: 1, check: 0, isGood: false }));
      world.post({ kind: 'probed', results });
    }
    world.settle();
    expect(only().filter(({ id, phase }) => ids.includes(id) && phase === 'running')).toEqual([]);
  });

  it('does not lengthen the wait for an unreachable agent', () => {
    const world = new JobSimulation();
    world.answerTo({ type: 'put-job', spec: jobSpec([]) });
    world.answerTo({ type: 'run-job', jobId: 'report' });
    world.begin();
    world.cluster.loseAgent('a1', 'unreachable');
    world.settle();
    world.aheadMs = -HOUR;
    world.advance(11 * MINUTE);
    expect(world.ends).toEqual(['failed']);
  });
});
