/** A model of the retention of unnamed jobs, under random requests, clock steps, takeovers and changes of the free space. */
import { expect, it } from 'vitest';
import { seededRandom } from '../../../src/base/random.js';
import type { JobChange } from '../../../src/services/core/protocol/job-protocol.js';
import { MAX_TOTAL_RUNS } from '../../../src/services/jobs/history.js';
import { isLong } from '../../harness/long.js';
import { testSeed } from '../../harness/seed.js';
import { JobSimulation, jobSpec } from './job-simulation.js';
import { indexOfTask } from './member-simulation.js';

const HOUR_MS = 3_600_000;
const DAY_MS = 24 * HOUR_MS;
const SEEDS = Number(process.env.MESOCTL_SEEDS ?? (isLong ? 500 : 10));
const STEPS = 40;

interface Submission {
  endedAt: number;
  runs: number;
  /** The indexes of the last run that failed. */
  failed: readonly number[];
  /** The indexes of the last run. */
  indexes: readonly number[];
}

function play(seed: number): void {
  const random = seededRandom(seed);
  const pick = <T>(values: readonly T[]) => values[Math.floor(random.next() * values.length)] as T;
  const world = new JobSimulation({ seed });
  const model = new Map<string, Submission>();
  const ageOf = ({ endedAt }: Submission) => world.unixMs - endedAt;

  /** Starts a run, expects it to launch exactly `indexes`, and fails some of them. */
  const run = (change: JobChange & { readonly jobId: string }, indexes: readonly number[]) => {
    expect(world.answerTo(change)?.type).toBe('run');
    world.advance(1_000);
    world.begin();
    const tasks = [...world.cluster.tasks.values()].filter(({ state }) => state === 'TASK_RUNNING');
    expect(tasks.map(({ id }) => indexOfTask(id)).sort()).toEqual(indexes);
    const failed = indexes.filter(() => random.next() < 0.6);
    for (const { id } of tasks)
      world.cluster.update(id, failed.includes(indexOfTask(id)) ? 'TASK_FAILED' : 'TASK_FINISHED');
    world.advance(1_000);
    const runs = (model.get(change.jobId)?.runs ?? 0) + 1;
    model.delete(change.jobId);
    model.set(change.jobId, { endedAt: world.unixMs, runs, failed, indexes });
  };

  for (let step = 0; step < STEPS; step++) {
    const [id, known] = model.size === 0 ? [] : pick([...model]);
    const action = pick(['submit', 'submit', 'wait', 'wait', 'retry', 'delete', 'take-over', 'fill'] as const);
    if (action === 'submit') {
      const jobId = `run-${String(step).padStart(12, '0')}`;
      const spec = { ...jobSpec([], { mem: 0, array: '0-3' }), id: jobId };
      world.answerTo({ type: 'put-job', spec, isTemporary: true });
      const after = id === undefined ? [] : [{ jobId: id, on: 'any' as const }];
      run({ type: 'run-job', jobId, after }, [0, 1, 2, 3]);
    } else if (action === 'wait') {
      // The half hour keeps every age away from the deadlines, which a step of the clock delays by ten minutes.
      world.aheadMs += pick([5, 26, 8 * 24, 17 * 24]) * HOUR_MS + 1_800_000;
      world.post({ kind: 'tick' });
      world.advance(660_000);
    } else if (action === 'retry' && id !== undefined && known?.failed.length) {
      run({ type: 'retry-run', jobId: id, runId: world.core.jobs.runsOf(id)[0]?.id ?? '' }, known.failed);
    } else if (action === 'delete' && id !== undefined) {
      expect(world.answerTo({ type: 'delete-job', jobId: id, stopsRuns: false })?.type).toBe('done');
      model.delete(id);
    } else if (action === 'take-over') world.restart();
    else if (action === 'fill' && world.core.jobs.archive.entries.size > 0) {
      const [oldest = ''] = [...model].find(([, one]) => ageOf(one) > DAY_MS) ?? [];
      const sizes = [...world.core.jobs.archive.entries.values()].map(({ data }) => data.length + 200);
      world.archiveSpace.bytes = sizes.reduce((a, b) => a + b) - 1;
      world.post({ kind: 'tick' });
      world.settle();
      world.archiveSpace.bytes = Number.POSITIVE_INFINITY;
      model.delete(oldest);
    }
    world.advance(1_000);

    const { jobs } = world.core;
    for (const [jobId, one] of model) if (ageOf(one) > 30 * DAY_MS) model.delete(jobId);
    const idsOf = (isOld: boolean) =>
      [...model].flatMap(([jobId, one]) => (ageOf(one) > DAY_MS === isOld ? jobId : []));
    expect([...jobs.jobs.keys()].sort()).toEqual(idsOf(false).sort());
    expect([...jobs.archive.entries.keys()]).toEqual(idsOf(true));
    const stored = [...world.stored.values()];
    expect(stored.filter(({ kind }) => kind === 'archived-job')).toHaveLength(idsOf(true).length);
    expect(stored.filter(({ kind }) => kind === 'job' || kind === 'runs')).toHaveLength(2 * idsOf(false).length);
    for (const [jobId, { failed, indexes, runs }] of model) {
      const history = jobs.runsOf(jobId);
      expect(history).toHaveLength(runs);
      expect([...jobs.membersOf(history[0]?.id ?? '')].map(({ index, state }) => [index, state])).toEqual(
        indexes.map((index) => [index, failed.includes(index) ? 'failed' : 'succeeded']),
      );
    }
  }
}

it('lists an unnamed job for a day, and retains it with its outcomes for 30 days', { timeout: 600_000 }, () => {
  for (let seed = testSeed(); seed < testSeed() + SEEDS; seed++)
    try {
      play(seed);
    } catch (cause) {
      throw new Error(`seed ${seed} breaks the retention`, { cause });
    }
});

it('evicts the oldest archived jobs when all finished runs exceed their limit', () => {
  const world = new JobSimulation();
  for (let i = 0; i < MAX_TOTAL_RUNS / 100; i++) {
    const entry = {
      id: `j${i}`,
      role: '*',
      users: [''],
      endedAt: world.unixMs - i,
      runCount: 100,
      data: Uint8Array.of(0),
    };
    world.stored.set(`archived-job ${entry.id}`, { kind: 'archived-job', entry });
  }
  world.restart();
  world.answerTo({ type: 'put-job', spec: jobSpec([]) });
  world.answerTo({ type: 'run-job', jobId: 'report' });
  world.advance(1_000);
  world.begin();
  const { entries } = world.core.jobs.archive;
  expect(entries.size).toBe(300);
  world.finish('TASK_FINISHED');
  expect([world.ends, entries.size, entries.has('j299')]).toEqual([['succeeded'], 299, false]);
});

it('keeps archived jobs while the clock is briefly ahead, and does not archive a leased job', () => {
  const world = new JobSimulation();
  world.answerTo({ type: 'put-job', spec: jobSpec([]), isTemporary: true });
  world.answerTo({
    type: 'put-job',
    spec: { ...jobSpec([]), id: 'pool' },
    isTemporary: true,
    leaseSeconds: 3 * 86_400,
  });
  world.advance(2 * DAY_MS);
  world.aheadMs = 40 * DAY_MS;
  world.post({ kind: 'tick' });
  world.advance(60_000);
  world.aheadMs = 0;
  world.advance(700_000);
  expect([world.core.jobs.jobs.size, [...world.core.jobs.archive.entries.keys()]]).toEqual([0, ['report']]);
});
