/** Stopping single indexes, and the lease of interactive runs. */
import { expect, it } from 'vitest';
import { jobSpec } from './job-simulation.js';
import { MemberSimulation } from './member-simulation.js';

const stop = (world: MemberSimulation, indexes: string) =>
  world.answerTo({ type: 'stop-run', jobId: 'report', runId: world.newest.id, indexes });

it('never starts a stopped index, also after a takeover, and a retry runs only those', () => {
  const world = new MemberSimulation().start({ array: '0-11%3', retries: 1 });
  stop(world, '1,3,6-7,11,50');
  stop(world, '9');
  world.wait(10).takeOver().succeed();
  const stopped = world.members().filter(({ state }) => state === 'stopped');
  expect(stopped.map(({ index }) => index)).toEqual([1, 3, 6, 7, 9, 11]);
  expect(world.newest).toMatchObject({ state: 'stopped', members: { succeeded: 6, stopped: 6 } });
  expect(world.begun.get(world.newest.id)).toBe(7);
  world.answerTo({ type: 'retry-run', jobId: 'report', runId: world.newest.id });
  expect(world.succeed().newest).toMatchObject({ state: 'succeeded', members: { total: 6 } });
});

it('counts an index as stopped before its turn, also in the queue, after a takeover and in the history', () => {
  const world = new MemberSimulation().start({ array: '1-10%2' });
  stop(world, '7-9');
  stop(world, '8-10');
  const counts = { active: 2, stopped: 4, waiting: 4 };
  expect(world.newest.members).toMatchObject(counts);
  expect(world.core.jobs.queue.find(world.newest.id)?.needs.count).toBe(4);
  expect(world.takeOver().newest.members).toMatchObject(counts);
  world.answerTo({ type: 'stop-run', jobId: 'report', runId: world.newest.id });
  expect(world.wait(10).newest).toMatchObject({ state: 'stopped', members: { stopped: 6, waiting: 4 } });
});

it('does not blame a failed index for those that the user stopped', () => {
  const world = new MemberSimulation().start({ array: '0-2' });
  stop(world, '2');
  expect(world.wait(10).exit(0, 1).succeed().newest.message).toMatch(/^1 of 3 indexes failed; index 0/);
});

it('finishes a queued array once all its indexes are stopped', () => {
  const world = new MemberSimulation().start({ array: '1-5000', cpus: 1000 });
  stop(world, '2-5000');
  expect(world.newest.state).toBe('waiting');
  stop(world, '1');
  expect(world.takeOver().newest).toMatchObject({ state: 'stopped', members: { stopped: 5000 } });
});

it.each([
  [{}, '0', 'not an array'],
  [{ array: '0-8:2' }, '3', 'none of these'],
  [{ array: '0-8' }, 'x', 'expected indexes'],
  [{ array: '0-9999%1' }, '0-9000', 'more than 5000'],
])('refuses to stop in %j the indexes %s', (spec, indexes, message) => {
  const world = new MemberSimulation().start(spec);
  expect(stop(world, indexes)).toMatchObject({ status: 422, message: expect.stringContaining(message) });
  expect(world.wait(10).active).toContain(0);
});

it.each([
  ['running', 1],
  ['waiting', 1000],
])('stops a %s interactive run two minutes after the last renewal or takeover', (state, cpus) => {
  const world = new MemberSimulation();
  world.answerTo({ type: 'put-job', spec: jobSpec([], { cpus, mem: 0 }) });
  world.answerTo({ type: 'run-job', jobId: 'report', settings: { interactive: 'terminal' } });
  world.wait(0).wait(100).takeOver().wait(100);
  world.answerTo({ type: 'renew-run', jobId: 'report', runId: world.newest.id });
  expect(world.wait(110).newest.state).toBe(state);
  expect(world.wait(20).newest.state).toBe('stopped');
  expect(world.active).toEqual([]);
});
