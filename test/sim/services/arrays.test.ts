import { describe, expect, it, vi } from 'vitest';
import { seededRandom } from '../../../src/base/random.js';
import type { JobChange } from '../../../src/services/core/protocol/job-protocol.js';
import { newMember } from '../../../src/services/jobs/member-rules.js';
import { placeRun } from '../../../src/services/jobs/run.js';
import { measureOffers } from '../../../src/services/placement/capacity.js';
import { matchOffersInTimeSlices } from '../../../src/services/placement/matching/match-offers.js';
import { isRunFinished } from '../../../src/services/records/jobs.js';
import { ArrayIndexes } from '../../../src/services/spec/array-indexes.js';
import { costOfJobChange } from '../../../src/services/store/change-cost.js';
import { RecordCodec } from '../../../src/services/store/record-codec.js';
import { StoreUsageTracker } from '../../../src/services/store/store-space.js';
import { jobSpec, schedule } from './job-simulation.js';
import { indexOfTask, MemberSimulation, PREEMPTED } from './member-simulation.js';

const DAY_MS = 24 * 3_600_000;
const range = (count: number) => Array.from({ length: count }, (_, index) => index);
const retry = (world: MemberSimulation) =>
  world.answerTo({ type: 'retry-run', jobId: 'report', runId: world.newest.id });

/** Uses the real placement. `valuesOf` returns an environment variable of all tasks, in launch order. */
function withRealPlacement() {
  const variables: { readonly name: string; readonly value?: string | undefined }[] = [];
  const world = new MemberSimulation({
    core: { match: matchOffersInTimeSlices, measureOffers },
    onEffect: (effect) => {
      if (effect.kind !== 'accept') return;
      for (const { command } of effect.operations.flatMap(({ launch }) => launch?.task_infos ?? []))
        variables.push(...(command?.environment?.variables ?? []));
    },
  });
  const valuesOf = (wanted: string) => variables.flatMap(({ name, value }) => (name === wanted ? value : [])).join(' ');
  return { world, valuesOf };
}

describe('an array', () => {
  /** Runs an array to its end on three agents, checking the limit and that every index is launched exactly once. */
  function expectExactlyOnce(count: number, limit: number, crashes: () => boolean, failureRate = 0) {
    const random = seededRandom(1);
    const fates = ['refused', 'lost', 'arrives, answer lost'] as const;
    let [isSubmitted, peak] = [false, 0];
    const world: MemberSimulation = new MemberSimulation({
      crashes: () => isSubmitted && crashes(),
      fateOfAccept: () => fates[Math.floor((random.next() / failureRate) * fates.length)] ?? 'arrives',
      onEffect: (effect) => {
        isSubmitted ||= effect.kind === 'put' && effect.record.kind === 'run';
      },
    });
    for (const id of ['a2', 'a3']) world.cluster.addAgent(id, 100);
    world.start({ array: `0-${count - 1}%${limit}` });
    for (let round = 0; round < 1_000 && !isRunFinished(world.newest); round++) {
      peak = Math.max(peak, world.active.length);
      for (const { id } of [...world.cluster.tasks.values()])
        if (random.next() < 0.7) world.cluster.update(id, 'TASK_FINISHED');
      world.wait(20);
    }
    const launched = [...world.cluster.launches].flatMap(([id, times]) => range(times).map(() => indexOfTask(id)));
    expect(launched.sort((a, b) => a - b)).toEqual(range(count));
    expect(world.newest).toMatchObject({ state: 'succeeded', members: { succeeded: count, waiting: 0, active: 0 } });
    expect(world.members().map(({ index }) => index)).toEqual(range(count));
    expect([peak, world.storedKinds]).toEqual([limit, ['outcomes']]);
    return world.crashCount;
  }

  it('runs 1,000 indexes once each and 50 at a time, despite crashes and lost ACCEPTs', () => {
    const random = seededRandom(7);
    expect(expectExactlyOnce(1_000, 50, () => random.next() < 0.01, 0.2)).toBeGreaterThan(30);
  });

  it('runs every index once if the scheduler crashes at any one effect', () => {
    const crashAt = (effect: number) => {
      let seen = 0;
      return expectExactlyOnce(4, 2, () => seen++ === effect);
    };
    let effects = 0;
    while (crashAt(effects) > 0) effects++;
    expect(effects).toBeGreaterThan(30);
  });

  it('exits as its lowest failed index did, and a retry repeats only the failed indexes', () => {
    const { valuesOf, world } = withRealPlacement();
    world.start({ array: '1-8' }).exit(7, 70).takeOver().exit(3, 30).succeed().takeOver();
    expect(world.newest).toMatchObject({
      state: 'failed',
      exitStatus: 30,
      failedIndex: 3,
      members: { succeeded: 6, failed: 2 },
    });
    expect(world.members(3)[0]).toMatchObject({ taskId: `${world.newest.id}_3.1`, agentId: 'a1', exitStatus: 30 });
    retry(world.wait(1));
    retry(world.wait(0).exit(7, 1).succeed());
    expect(world.succeed().ends).toEqual(['succeeded', 'failed 1', 'failed 30']);
    expect(valuesOf('MESOCTL_ARRAY_INDEX')).toBe('1 2 3 4 5 6 7 8 3 7 7');
    expect(valuesOf('MESOCTL_ARRAY_COUNT')).toMatch(/^8( 8){10}$/);
    expect(retry(world)).toMatchObject({ status: 409, message: expect.stringContaining('succeeded') });
  });

  it('counts retries and the timeout for each index, and starts others during a backoff', () => {
    const world = new MemberSimulation().start({ array: '0-2%1', retries: 1, timeoutSeconds: 100 });
    expect(world.exit(0, 1).wait(70).active).toEqual([1]);
    expect(world.exit(1, 0).active).toEqual([0]);
    expect(world.exit(0, 0).wait(90).takeOver().active).toEqual([2]);
    expect(
      world
        .wait(20)
        .members()
        .map(({ attempt, state }) => `${state} ${attempt}`),
    ).toEqual(['succeeded 2', 'succeeded 1', 'timed-out 1']);
    expect(world.ends).toEqual(['timed-out']);
  });

  it('stops at maxFailures, and a retry includes the stopped and unstarted indexes', () => {
    const world = new MemberSimulation().start({ array: '0-9%3', maxFailures: 2 });
    expect(world.exit(0, 0).exit(2, 5).active).toEqual([1, 3, 4]);
    expect([world.exit(3, 6).active, world.ends]).toEqual([[], ['failed 5']]);
    expect(world.newest.members).toEqual({ total: 10, succeeded: 1, failed: 2, stopped: 2, active: 0, waiting: 5 });
    expect(retry(world)).toMatchObject({ run: { spec: { run: { array: '1-9%3' } } } });
  });

  it('is stopped once its tasks have ended, also across a takeover', () => {
    const world = new MemberSimulation().start({ array: '0-9%2', retries: 1 }).exit(0, 1);
    world.cluster.dying = new Set();
    world.answerTo({ type: 'stop-run', jobId: 'report', runId: world.newest.id });
    expect([world.end(1, 'TASK_KILLED').active, world.ends]).toEqual([[2], ['running']]);
    world.cluster.dying = undefined;
    expect([world.takeOver().wait(100).active, world.ends]).toEqual([[], ['stopped']]);
  });

  it('leaves no task or record when its job is deleted', () => {
    const world = new MemberSimulation().start({ array: '0-1' }).succeed().start({ array: '0-9%2' }).exit(0, 0);
    world.answerTo({ type: 'delete-job', jobId: 'report', stopsRuns: true });
    expect([world.wait(1).active, world.storedKinds]).toEqual([[], []]);
  });

  it('applies constraints between its indexes', () => {
    const { world } = withRealPlacement();
    world.cluster.addAgent('a2', 100);
    expect(world.start({ array: '0-9', constraints: [['hostname', 'UNIQUE']] }).active).toEqual([0, 1]);
    expect(world.exit(0, 0).active).toEqual([1, 2]);
  });

  it('of 100,000 indexes is one small record while the cluster is full, and has at most 1,000 tasks', () => {
    const world = new MemberSimulation().start({ array: '0-99999', cpus: 200 }).takeOver();
    expect([world.storedKinds, world.newest.members?.waiting]).toEqual([['run'], 100_000]);
    expect(JSON.stringify(world.newest).length).toBeLessThan(1_000);
    world.cluster.addAgent('large', 1_000_000);
    expect(world.wait(1).wait(1).wait(1).active).toEqual(range(1_000));
  });

  it('of 100,000 waiting indexes costs a takeover no more records or members than one of 10', () => {
    const measureTakeover = (array: string) => {
      let effects = 0;
      const core = { match: matchOffersInTimeSlices, measureOffers };
      const world = new MemberSimulation({ core, onEffect: () => effects++ }).start({ array, cpus: 50 }).wait(2);
      const records = [...world.stored.values()];
      effects = 0;
      // Building a waiting member looks up its index.
      const lookups = vi.spyOn(ArrayIndexes.prototype, 'at');
      world.takeOver().wait(2);
      const built = lookups.mock.calls.length;
      lookups.mockRestore();
      expect(world.active).toEqual([0, 1]);
      return { counts: { records: records.length, built, effects }, bytes: JSON.stringify(records).length };
    };
    const [small, large] = [measureTakeover('0-9'), measureTakeover('0-99999')];
    expect(large.counts).toEqual(small.counts);
    // Only the numbers in the records are longer.
    expect(large.bytes - small.bytes).toBeLessThan(50);
  });

  it('waits while its account has too many member records, which does not block other accounts', () => {
    const { world } = withRealPlacement();
    // The records are stored directly, because launching so many tasks takes seconds.
    for (let count = 0; count < 14; count++) {
      const { newest } = world.start({ array: '0-999', cpus: 200 });
      for (const member of range(1_000).map((index) => newMember(newest, index)))
        world.stored.set(`member ${member.id}`, { kind: 'member', member });
      world.stored.set(`run ${newest.id}`, { kind: 'run', run: placeRun(newest, undefined) });
    }
    expect(world.takeOver().wait(1).start({ array: '5-6' }).active).toEqual([]);
    const reason = () => world.core.jobs.queue.find(world.newest.id)?.reason.type;
    expect(reason()).toBe('task-limit');
    world.start({ nodes: 2 });
    expect(reason()).toBe('task-limit');
    expect(world.start({ array: '8' }, 'bob').active).toEqual([8]);
    world.answerTo({ type: 'stop-run', jobId: 'report', runId: world.runs.at(-1)?.id ?? '' });
    expect(world.wait(0).active).toEqual([5, 6, 8]);
  });

  it('leaves half of the concurrent launches to other runs while its tasks are slow to start', () => {
    const { world } = withRealPlacement();
    for (const array of ['0-999', '5000']) {
      world.answerTo({ type: 'put-job', spec: jobSpec([], { array, cpus: 0.05, mem: 0 }) });
      world.answerTo({ type: 'run-job', jobId: 'report' });
      world.advance(1_000);
    }
    expect(world.active).toEqual([...range(500), 5_000]);
  });

  it('stores TASK_RUNNING only for an index that runs for a second, and never starts one twice because of that', () => {
    const written: string[] = [];
    const world = new MemberSimulation({
      onEffect: (effect) => {
        if (effect.kind === 'put' && effect.record.kind === 'member' && effect.record.member.state === 'running')
          written.push(effect.record.member.id);
      },
    });
    world.start({ array: '0-2' }).exit(0, 0);
    world.cluster.tasks.delete(world.taskOf(1).id);
    expect(world.takeOver().wait(2).active).toEqual([2]);
    expect(world.members().map(({ state }) => state)).toEqual(['succeeded', 'failed', 'running']);
    expect(written).toEqual([`${world.newest.id}_2`]);
  });

  it('continues after a change of priority, and still shares its definition with the other runs', () => {
    const world = new MemberSimulation().start({ array: '0-3%1' }).exit(0, 0);
    world.answerTo({ type: 'run-job', jobId: 'report' });
    world.answerTo({ type: 'set-priority', jobId: 'report', priority: 80 });
    expect([...new Set(world.runs.map(({ spec }) => spec))]).toMatchObject([{ run: { priority: 80 } }]);
    expect([world.takeOver().succeed().ends, world.cluster.launches.size]).toEqual([['succeeded', 'succeeded'], 8]);
  });

  it('leaves no timer if its job is deleted while tasks await reconciliation', () => {
    const world = new MemberSimulation({ fateOfAccept: () => 'lost' }).start({ array: '0-1' });
    const members = world.members();
    world.answerTo({ type: 'delete-job', jobId: 'report', stopsRuns: true });
    // A master treats the KILL of an unknown task as a reconciliation.
    world.cluster.reconcile(members);
    expect(world.wait(3_600).core.nextDeadlineMs()).toBeUndefined();
  });

  it('is admitted to the store by the size of its outcomes, and its retry by that of the remaining ones', () => {
    const world = new MemberSimulation().start({ array: '0-99999%1', maxFailures: 1 }).exit(0, 1);
    const store = new StoreUsageTracker();
    store.capacity = { bytes: 1024 * 1024, keys: 1_000 };
    const admit = (change: JobChange) => store.reserve(costOfJobChange(change, world.core.jobs, () => true));
    expect(admit({ type: 'run-job', jobId: 'report' })).toMatch('The key-value store is full');
    expect(admit({ type: 'retry-run', jobId: 'report', runId: world.newest.id })).toMatch(
      'The key-value store is full',
    );
    expect(admit({ type: 'run-job', jobId: 'report', settings: { array: '0-999' } })).toBeTypeOf('function');
  });

  it('loses its outcomes early once newer ones fill 32 MB', () => {
    const world = new MemberSimulation();
    for (let count = 0; count < 3; count++) world.start({ array: '0' }).succeed();
    const padding = ' '.repeat(12 * 1024 * 1024);
    for (const [key, record] of world.stored)
      if (record.kind === 'outcomes')
        world.stored.set(key, { ...record, page: { ...record.page, text: record.page.text + padding } });
    expect(world.takeOver().runs.map(({ id }) => [...world.core.jobs.membersOf(id)].length)).toEqual([1, 1, 0]);
    expect(world.storedKinds).toEqual(['outcomes', 'outcomes']);
  });

  it('writes less than 2 kB for an index whatever the size of its definition, and keeps less than 16 bytes', () => {
    const [codec, store] = [new RecordCodec(), new Map<string, Uint8Array>()];
    let written = 0;
    const world = new MemberSimulation({
      onEffect: (effect) => {
        for (const [key, value] of effect.type === 'persist' ? codec.encode([effect]) : []) {
          written += key.length + (value?.length ?? 0);
          if (value === undefined) store.delete(key);
          else store.set(key, value);
        }
      },
    });
    world
      .start({ array: '0-2398:2%10', env: { LARGE: 'x'.repeat(3_000) } })
      .exit(2, 9)
      .succeed();
    expect(written / 1_200).toBeLessThan(2_000);
    const pages = [...store].filter(([key]) => key.startsWith('outcomes/'));
    expect(pages.length).toBe(2);
    expect(pages.reduce((sum, [, value]) => sum + value.length, 0) / 1_200).toBeLessThan(16);
    expect(world.members(1_997).slice(0, 2)).toMatchObject([{ index: 1_998 }, { index: 2_000 }]);
    expect(world.ends).toEqual(['failed 9']);
  });

  it('keeps its outcomes for 30 days, and cannot be retried afterwards', () => {
    const world = new MemberSimulation().start({ array: '0-1' }).exit(0, 1).succeed();
    // Nothing expires for ten minutes after a forward step, so the clock steps to eleven minutes before the deadline.
    world.aheadMs = 30 * DAY_MS - 660_000;
    expect(world.takeOver().wait(600).members().length).toBe(2);
    expect([world.wait(60).members(), world.storedKinds, world.newest.members?.failed]).toEqual([[], [], 1]);
    expect(retry(world)).toMatchObject({ status: 409, message: expect.stringContaining('expired') });
  });

  it('keeps its outcomes when the clock is briefly ahead by more than 30 days', () => {
    const world = new MemberSimulation().start({ array: '0-1' }).exit(0, 1).succeed();
    world.aheadMs = 31 * DAY_MS;
    world.takeOver().wait(60);
    world.aheadMs = 0;
    expect(world.wait(700).members().length).toBe(2);
  });

  it('runs on a schedule, replaces its predecessor, and keeps outcomes only for the runs in the history', () => {
    const world = new MemberSimulation();
    const spec = jobSpec([schedule('* * * * *', { concurrencyPolicy: 'REPLACE' })], { array: '1-3%2' });
    world.answerTo({ type: 'put-job', spec });
    for (let minute = 0; minute < 55; minute++) expect(world.wait(60).active).toEqual([1, 2]);
    expect(world.succeed().ends.slice(0, 2)).toEqual(['succeeded', 'stopped']);
    expect([world.runs.length, world.storedKinds.length]).toEqual([51, 51]);
  });
});

describe.each([
  ['a single run', {}],
  ['an array index', { array: '0' }],
])('%s', (_, kind) => {
  it.each(['TASK_KILLED', 'TASK_FINISHED'] as const)(
    'that is preempted with %s reruns at once with its whole timeout and the same attempt',
    (state) => {
      const { valuesOf, world } = withRealPlacement();
      world.start({ ...kind, preemptible: true, timeoutSeconds: 100 });
      for (let times = 0; times < 2; times++) expect(world.wait(90).end(0, state, PREEMPTED).active).toEqual([0]);
      expect([valuesOf('MESOCTL_RUN_PREEMPTIONS'), valuesOf('MESOCTL_RUN_ATTEMPT')]).toEqual(['0 1 2', '1 1 1']);
      expect(world.succeed().ends).toEqual(['succeeded']);
    },
  );

  it('that is preempted only because of its role uses up an attempt, even if it exits with 0', () => {
    const world = new MemberSimulation().start({ ...kind, retries: 1 });
    expect(world.end(0, 'TASK_KILLED', PREEMPTED).active).toEqual([0]);
    const { exitStatus, state } = world.end(0, 'TASK_KILLED', {
      ...PREEMPTED,
      message: 'Command exited with status 0',
    }).newest;
    expect([state, exitStatus]).toEqual(['failed', undefined]);
  });

  it('times out without a retry when the agent enforces the timeout', () => {
    const world = new MemberSimulation().start({ ...kind, retries: 3, timeoutSeconds: 100 });
    expect(world.end(0, 'TASK_FAILED', { reason: 'REASON_MAX_COMPLETION_TIME_REACHED' }).ends).toEqual(['timed-out']);
  });

  it('that is preempted stays ahead of younger runs', () => {
    const { valuesOf, world } = withRealPlacement();
    const spec = { ...kind, preemptible: true, cpus: 100 };
    const { id } = world.start(spec).newest;
    world.wait(1).start(spec).wait(1).end(0, 'TASK_KILLED', PREEMPTED);
    expect(valuesOf('MESOCTL_RUN_ID')).toBe(`${id} ${id}`);
  });
});
