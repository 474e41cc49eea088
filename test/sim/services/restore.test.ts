/** A snapshot is restored, so the scheduler has no record of the tasks that it launched since. */
import { expect, it } from 'vitest';
import { JobSimulation, jobSpec, schedule } from './job-simulation.js';
import { appSpec } from './specs.js';

const MINUTE = 60_000;

class RestoredSimulation extends JobSimulation {
  /** The id of each task that `failAll` has seen. */
  readonly launched: string[] = [];

  constructor() {
    super();
    this.#moveTo('first');
  }

  /** Saves a snapshot, and returns a function that restores it as a cluster with the given id. */
  save(): (clusterId: string) => void {
    const snapshot = new Map(this.stored);
    return (clusterId) => {
      this.stored.clear();
      for (const [key, record] of snapshot) this.stored.set(key, record);
      this.#moveTo(clusterId);
    };
  }

  /** Fails all tasks, and waits for their retries. */
  failAll(rounds: number): void {
    for (let round = 0; round < rounds; round++) {
      this.advance(6 * MINUTE);
      this.#fail();
    }
  }

  #fail(): void {
    for (const { id, state } of [...this.cluster.tasks.values()]) {
      if (state === 'TASK_FAILED') continue;
      this.launched.push(id);
      // An instance that has been ready is replaced by a new one, which has a new UUID.
      this.cluster.update(id, 'TASK_STARTING');
      this.cluster.update(id, 'TASK_FAILED');
    }
    this.settle();
  }

  #moveTo(clusterId: string): void {
    this.clusterId = clusterId;
    this.restart();
    this.settle();
  }
}

const runJob = (settings: Parameters<typeof jobSpec>[1]) => (world: JobSimulation) => {
  world.answerTo({ type: 'put-job', spec: jobSpec([], { retries: 20, ...settings }) });
  world.answerTo({ type: 'run-job', jobId: 'report' });
};
const WORKLOADS = {
  'an app': (world: JobSimulation) =>
    world.ask({ type: 'apps', apps: [{ id: '/w', spec: appSpec('/w'), basedOn: null }], force: false }),
  'a run': runJob({}),
  'an array': runJob({ array: '0-9%1' }),
};

it.each(Object.entries(WORKLOADS).flatMap(([name, start]) => [0, 1].map((rounds) => ({ name, rounds, start }))))(
  'no task id of $name repeats if the snapshot was saved after $rounds failures',
  ({ rounds, start }) => {
    const world = new RestoredSimulation();
    start(world);
    world.settle();
    world.failAll(rounds);
    const restore = world.save();
    world.failAll(3);
    for (const clusterId of ['second', 'third']) {
      restore(clusterId);
      // The restore must be remembered by the next scheduler.
      world.restart();
      world.failAll(3);
    }
    expect(world.launched.length).toBeGreaterThanOrEqual(8);
    expect(world.launched).toEqual([...new Set(world.launched)]);
  },
);

it('a due time between the snapshot and the restore does not run again, but the next one runs', () => {
  const world = new RestoredSimulation();
  world.answerTo({ type: 'put-job', spec: jobSpec([schedule('0 * * * *')]) });
  const restore = world.save();
  world.advance(61 * MINUTE);
  world.begin();
  world.finish('TASK_FINISHED');
  restore('second');
  expect(world.runs).toMatchObject([{ state: 'missed', message: expect.stringContaining('may have run') }]);
  world.advance(60 * MINUTE);
  expect(world.ends).toEqual(['starting', 'missed']);
});

it('a takeover in the same cluster catches up, and numbers tasks from 1', () => {
  const world = new RestoredSimulation();
  world.answerTo({ type: 'put-job', spec: jobSpec([schedule('0 * * * *')]) });
  world.elapsedMs += 61 * MINUTE;
  world.restart();
  world.settle();
  expect(world.runs).toMatchObject([{ state: 'starting', taskId: 'report.20260101T010000Z.1' }]);
});
