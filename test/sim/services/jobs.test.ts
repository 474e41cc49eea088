import { describe, expect, it } from 'vitest';
import { seededRandom } from '../../../src/base/random.js';
import { adviseOnRun } from '../../../src/services/diagnosis/run-advice.js';
import type { Run } from '../../../src/services/records/jobs.js';
import { JobSimulation, jobSpec, type runSpec, schedule } from './job-simulation.js';

const MINUTE = 60_000;
const HOUR = 60 * MINUTE;

function withJob(spec: Parameters<typeof jobSpec>[1] = {}, more: Parameters<typeof schedule>[1] = {}): JobSimulation {
  const world = new JobSimulation();
  world.submitJobChange({ type: 'put-job', spec: jobSpec([schedule('0 * * * *', more)], spec) });
  world.settle();
  return world;
}

describe('a job', () => {
  it('runs once at each scheduled time', () => {
    const world = withJob();
    world.advance(HOUR);
    world.begin();
    expect(world.ends).toEqual(['running']);
    world.finish('TASK_FINISHED', 'Command exited with status 0');
    expect(world.ends).toEqual(['succeeded']);
    expect([...world.begun.keys()]).toEqual(['report.20260101T010000Z']);
    world.advance(HOUR);
    expect(world.ends).toEqual(['starting', 'succeeded']);
  });

  it('is rejected if its schedule never fires or its time zone is invalid', () => {
    const world = new JobSimulation();
    const never = jobSpec([schedule('0 0 31 2 *')]);
    const nowhere = jobSpec([schedule('0 0 * * *', { timezone: 'Mars/X' })]);
    for (const spec of [never, nowhere])
      expect(world.answerTo({ type: 'put-job', spec })).toMatchObject({ type: 'refused', status: 422 });
    expect(world.core.jobs.jobs.size).toBe(0);
  });

  it('runs only its latest missed time after downtime, and only within the starting deadline', () => {
    const late = withJob({}, { startingDeadlineSeconds: 3600 });
    late.elapsedMs += 3 * HOUR + 30 * MINUTE;
    late.restart();
    late.settle();
    expect(late.runs.map(({ dueAt, state }) => [(dueAt - Date.UTC(2026, 0, 1)) / HOUR, state])).toEqual([
      [3, 'starting'],
      [2, 'missed'],
      [1, 'missed'],
    ]);
    const tooLate = withJob({}, { startingDeadlineSeconds: 900 });
    tooLate.elapsedMs += 3 * HOUR + 30 * MINUTE;
    tooLate.restart();
    tooLate.settle();
    expect(tooLate.ends).toEqual(['missed', 'missed', 'missed']);
    for (const run of tooLate.runs)
      expect(adviseOnRun(run, undefined)?.text).toMatch(/raise --catch-up.*only the latest due run/);
  });

  it.each([
    ['FORBID', ['running', 'skipped'], 1],
    ['ALLOW', ['running', 'running'], 2],
    ['REPLACE', ['running', 'stopped'], 2],
  ] as const)(
    'applies the concurrency policy %s if it is due during an active run',
    (concurrencyPolicy, expected, begun) => {
      const world = withJob({}, { concurrencyPolicy });
      for (let i = 0; i < 2; i++) {
        world.advance(HOUR);
        world.begin();
      }
      expect([world.ends, world.begun.size]).toEqual([expected, begun]);
    },
  );

  it('with REPLACE starts the new run only after the old one has stopped', () => {
    const world = withJob({}, { concurrencyPolicy: 'REPLACE' });
    world.advance(HOUR);
    world.begin();
    const kill = world.cluster.kill.bind(world.cluster);
    const killed: string[] = [];
    world.cluster.kill = (taskId) => killed.push(taskId);
    world.advance(HOUR);
    expect([world.ends, killed]).toEqual([['waiting', 'running'], ['report.20260101T010000Z.1']]);
    kill('report.20260101T010000Z.1');
    world.settle();
    expect(world.ends).toEqual(['starting', 'stopped']);
  });

  it('keeps a history of 50 successful and 50 failed runs', () => {
    const world = withJob();
    for (let i = 0; i < 130; i++) {
      world.advance(HOUR);
      world.begin();
      world.finish(i % 2 === 0 ? 'TASK_FINISHED' : 'TASK_FAILED');
    }
    const count = (state: string) => world.ends.filter((end) => end === state).length;
    expect([count('succeeded'), count('failed')]).toEqual([50, 50]);
  });

  it('with an active run is deleted only if the request also stops its runs', () => {
    const world = withJob();
    world.advance(HOUR);
    world.begin();
    const remove = (stopsRuns: boolean) => world.answerTo({ type: 'delete-job', jobId: 'report', stopsRuns });
    expect(remove(false)).toMatchObject({ type: 'refused', status: 409 });
    expect(remove(true)).toEqual({ type: 'done' });
    expect(world.cluster.tasks.size).toBe(0);
    expect([...world.stored.keys()].filter((key) => !key.startsWith('framework'))).toEqual([]);
  });

  it('subscribes the framework to its role until it is deleted', () => {
    const told: string[][] = [];
    const world = new JobSimulation({
      onEffect: (effect) => {
        if (effect.type === 'now' && effect.kind === 'roles') told.push([...effect.roles]);
      },
    });
    world.answerTo({ type: 'put-job', spec: jobSpec([], { role: 'night' }) });
    world.answerTo({ type: 'delete-job', jobId: 'report', stopsRuns: false });
    expect(told).toEqual([['night'], ['*']]);
  });
});

describe('a run', () => {
  const byHand = (run: Partial<ReturnType<typeof runSpec>> = {}) => {
    const world = new JobSimulation();
    world.answerTo({ type: 'put-job', spec: jobSpec([], run) });
    world.answerTo({ type: 'run-job', jobId: 'report' });
    world.begin();
    return world;
  };

  it("reports its command's exit status, or 128 plus the signal number", () => {
    const failed = byHand();
    failed.finish('TASK_FAILED', 'Command exited with status 3');
    expect(failed.ends).toEqual(['failed 3']);
    const killed = byHand();
    killed.finish('TASK_FAILED', 'Command terminated with signal Killed');
    expect(killed.ends).toEqual(['failed 137']);
  });

  it.each([
    [0, ['failed'], 1],
    [1, ['running'], 2],
  ])('restarts after its agent is gone only if it has retries left (retries: %i)', (retries, expected, begun) => {
    const world = byHand({ retries });
    world.cluster.addAgent('a2', 100);
    world.cluster.loseAgent('a1', 'gone');
    world.settle();
    world.advance(MINUTE);
    world.begin();
    expect([world.ends, [...world.begun.values()]]).toEqual([expected, [begun]]);
  });

  it('waits for an unreachable agent and fails after a timeout', () => {
    const world = byHand();
    world.cluster.loseAgent('a1', 'unreachable');
    world.advance(9 * MINUTE);
    expect(world.ends).toEqual(['running']);
    world.advance(2 * MINUTE);
    expect(world.ends).toEqual(['failed']);
    world.cluster.returnAgent('a1');
    world.settle();
    expect(world.cluster.tasks.size).toBe(0);
  });

  it('is killed when it exceeds its timeout', () => {
    const killed: string[] = [];
    const world = byHand({ timeoutSeconds: 5 });
    const kill = world.cluster.kill.bind(world.cluster);
    world.cluster.kill = (taskId) => {
      killed.push(taskId);
      kill(taskId);
    };
    world.advance(4_900);
    expect([world.ends, killed]).toEqual([['running'], []]);
    world.advance(200);
    expect([world.ends, killed.length]).toEqual([['timed-out'], 1]);
  });

  it('waits if no agent has capacity, and is marked as missed after its launch deadline', () => {
    const world = byHand({ cpus: 1_000, maxLaunchDelaySeconds: 600 });
    expect(world.ends).toEqual(['waiting']);
    world.advance(11 * MINUTE);
    expect(world.runs).toMatchObject([
      { state: 'missed', message: 'no suitable offer before the start deadline: 1 of 1 offers had too few cpus' },
    ]);
    expect(world.runs.map((run) => adviseOnRun(run, undefined)?.text)).toEqual([
      expect.stringContaining('longer than 600s, raise --max-wait'),
    ]);
  });

  it('is launched again without using an attempt if its launch was dropped', () => {
    const world = new JobSimulation();
    world.answerTo({ type: 'put-job', spec: jobSpec([]) });
    const accept = world.cluster.accept.bind(world.cluster);
    world.cluster.accept = (_, operations) => accept(['void'], operations);
    world.answerTo({ type: 'run-job', jobId: 'report' });
    world.cluster.accept = accept;
    expect(world.runs).toMatchObject([{ state: 'waiting', attempt: 1 }]);
    world.cluster.addAgent('a2', 100);
    world.advance(2_000);
    world.begin();
    expect([world.ends, [...world.begun.values()]]).toEqual([['running'], [1]]);
  });

  it('that is started manually accepts environment and argument overrides, and can be stopped', () => {
    const world = new JobSimulation();
    world.answerTo({ type: 'put-job', spec: jobSpec([], { env: { A: '1' } }) });
    const answer = world.answerTo({ type: 'run-job', jobId: 'report', env: { B: '2' }, args: ['ls'] });
    const { run } = answer as { readonly run: Run };
    expect(run.spec.run).toMatchObject({ env: { A: '1', B: '2' }, args: ['ls'], cmd: undefined });
    expect(world.answerTo({ type: 'stop-run', jobId: 'report', runId: run.id })).toEqual({ type: 'done' });
    expect(world.ends).toEqual(['stopped']);
    expect(world.answerTo({ type: 'stop-run', jobId: 'report', runId: 'x' })).toMatchObject({ type: 'unknown' });
  });
});

describe('a job without retries', () => {
  it.each([
    [1, false],
    [2, false],
    [3, false],
    [4, true],
    [5, true],
  ])(
    'runs exactly once per scheduled time despite scheduler crashes (seed %i, split writes: %s)',
    (seed, splitsWrites) => {
      const random = seededRandom(seed);
      let left = 300;
      let isCalm = false;
      const world = new JobSimulation({
        seed,
        splitsWrites,
        crashes: () => !isCalm && left > 0 && random.next() < 0.15 && left-- > 0,
      });
      isCalm = true;
      world.answerTo({ type: 'put-job', spec: jobSpec([schedule('* * * * *')]) });
      isCalm = false;
      let dueTimes = 0;
      for (; left > 0; dueTimes++) {
        world.advance(MINUTE);
        if (random.next() < 0.8) world.begin();
        if (random.next() < 0.8) world.finish(random.next() < 0.5 ? 'TASK_FINISHED' : 'TASK_FAILED');
      }
      world.advance(2 * MINUTE);
      world.begin();
      expect(world.crashCount).toBeGreaterThanOrEqual(300);
      expect([...world.begun.values()].filter((count) => count !== 1)).toEqual([]);
      expect(world.begun.size).toBe(dueTimes + 2);
    },
  );
});
