/** The leases of jobs and runs. */
import { describe, expect, it } from 'vitest';
import { isRunFinished } from '../../../src/services/records/jobs.js';
import { jobSpec } from './job-simulation.js';
import { MemberSimulation } from './member-simulation.js';

const SPEC = jobSpec([], { mem: 0, cpus: 40 });

/** Starts a single run, an array of which one index fits, and a run that waits. The leases last 60 s. */
function start(kind: 'job' | 'run') {
  const world = new MemberSimulation();
  const leaseOf = (leased: typeof kind) => ({ leaseSeconds: kind === leased ? 60 : undefined });
  world.answerTo({ type: 'put-job', spec: SPEC, ...leaseOf('job') });
  for (const settings of [{}, { array: '0-29' }, {}]) {
    world.answerTo({ type: 'run-job', jobId: 'report', settings, ...leaseOf('run') });
    world.wait(0);
  }
  const renew = () => {
    for (const { id } of world.runs) world.answerTo({ type: `renew-${kind}`, jobId: 'report', runId: id });
  };
  /** Returns the numbers of unfinished runs and of live tasks after some more time. */
  const countAfter = (seconds: number) => [
    world.wait(seconds).runs.filter((run) => !isRunFinished(run)).length,
    world.active.length,
  ];
  return { countAfter, renew, world };
}

it('refuses to replace a leased job, which would be deleted with its new definition', () => {
  const replace = (kind: 'job' | 'run') =>
    start(kind).world.answerTo({ type: 'put-job', spec: jobSpec([], { cpus: 1 }) });
  expect(replace('job')).toMatchObject({ status: 409 });
  expect(replace('run')).toMatchObject({ type: 'job' });
});

describe.each(['job', 'run'] as const)('the lease of a %s', (kind) => {
  it('lasts while it is renewed, and then ends running and waiting work', () => {
    const { countAfter, renew, world } = start(kind);
    for (let round = 0; round < 3; round++) {
      renew();
      expect(countAfter(59)).toEqual([3, 2]);
    }
    expect(countAfter(2)).toEqual([0, 0]);
    expect(world.takeOver().core.jobs.jobs.has('report')).toBe(kind === 'run');
    const stopped = { state: 'stopped', message: 'its lease expired' };
    expect(world.runs).toMatchObject(kind === 'run' ? [stopped, stopped, stopped] : []);
  });

  it('restarts at a takeover', () => {
    const { countAfter, world } = start(kind);
    world.wait(50).takeOver();
    expect(countAfter(59)).toEqual([3, 2]);
    expect(countAfter(2)).toEqual([0, 0]);
  });

  it('restarts after a master outage of two minutes', () => {
    const { countAfter, world } = start(kind);
    world.wait(50).cluster.disconnect();
    world.post({ kind: 'disconnected' });
    world.wait(120).connect();
    expect(countAfter(59)).toEqual([3, 2]);
    expect(countAfter(2)).toEqual([0, 0]);
  });

  it('outlasts a scheduler that stalls for two minutes', () => {
    const { countAfter, world } = start(kind);
    world.elapsedMs += 120_000;
    expect(countAfter(44)).toEqual([3, 2]);
    expect(countAfter(2)).toEqual([0, 0]);
  });
});

it('neither renews nor removes the lease when a job changes', () => {
  const { countAfter, world } = start('job');
  world.wait(50).answerTo({ type: 'set-priority', jobId: 'report', priority: 20 });
  expect(countAfter(11)).toEqual([0, 0]);
});

it('does not apply the lease of a deleted job to its successor', () => {
  const { world } = start('job');
  world.answerTo({ type: 'delete-job', jobId: 'report', stopsRuns: true });
  expect(world.start({}).wait(600).newest.state).toBe('running');
});

it('stops the runs of an expired job on which another depends, and deletes it after that one', () => {
  const { countAfter, world } = start('job');
  world.answerTo({ type: 'put-job', spec: { ...SPEC, id: 'child', dependencies: ['report'] } });
  expect([...countAfter(61), world.core.jobs.jobs.size]).toEqual([0, 0, 2]);
  world.answerTo({ type: 'delete-job', jobId: 'child', stopsRuns: true });
  expect(world.wait(60).core.jobs.jobs.size).toBe(0);
});
