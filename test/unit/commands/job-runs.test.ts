/** Which runs a label selects, and which task has the logs of a run. */
import { expect, it } from 'vitest';
import type { ServicesSession } from '../../../src/cli/shared/sessions/services-session.js';
import { findLoggedTask, hasStarted } from '../../../src/cli/workloads/job/job-logs.js';
import { selectConcurrentJobs } from '../../../src/cli/workloads/job/labelled-runs.js';
import { MemberSimulation, PREEMPTED } from '../../sim/services/member-simulation.js';
import { REPORT, startNativePort } from '../services/http/native-fixture.js';

it.each([
  ['its own account', 'ann', 1],
  ['an administrator', 'ops', 2],
  ['the expiry of its lease', undefined, 2],
])('selects the runs of a label after %s has stopped the older one', async (_, stopper, count) => {
  const { as, port, world } = await startNativePort();
  const submit = async (name: string, more = {}) =>
    (await as('ann').ask('POST', 'runs', { document: { ...REPORT, name }, paused: true, ...more })).json.name;
  const older = await submit('older', { lease: '1m' });
  await submit('newest');
  if (stopper !== undefined) await as(stopper).act('run', older, 'stop');
  world.advance(60_000);
  const jobs = (await port.ask('GET', '/mesoctl/v1/jobs', undefined, { authorization: 'ann' })).json.jobs.reverse();
  expect(jobs).toMatchObject([{ runs: [{ state: 'waiting' }] }, { runs: [{ state: 'stopped' }] }]);
  expect(selectConcurrentJobs(jobs)).toHaveLength(count);

  // A cluster without accounts records neither the submitter nor the caller of the stop.
  for (const { runs } of jobs) Object.assign(runs[0], { account: undefined, stoppedBy: undefined });
  expect(selectConcurrentJobs(jobs)).toHaveLength(stopper === undefined ? 2 : 1);
});

it.each([false, true])('finds the logs of a preempted gang that waits (then stopped: %s)', async (isStopped) => {
  const world = new MemberSimulation();
  world.cluster.addAgent('a2', 100);
  world.start({ nodes: 2, preemptible: true });
  const tasks = [0, 1].map((index) => ({ index, taskId: world.taskOf(index).id }));
  const target = { jobId: 'report', runId: world.newest.id };
  world.answerTo({ ...target, type: 'change-run', action: 'pause' });
  world.end(0, 'TASK_KILLED', PREEMPTED).wait(5);
  if (isStopped) world.answerTo({ ...target, type: 'stop-run' });
  const services = { runMembers: async (_: unknown, { from }: { from: number }) => world.members(from) };
  const session = { cluster: { timeoutMs: 60_000 }, services } as unknown as ServicesSession;
  const run = world.newest;
  expect([run.state, hasStarted(run)]).toEqual([isStopped ? 'stopped' : 'waiting', true]);
  expect([await findLoggedTask(run, undefined, session), await findLoggedTask(run, 1, session)]).toEqual(tasks);
});
