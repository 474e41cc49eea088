/** What `why job` says about a run that another account has stopped, requeued, suspended or crowded out. */
import { expect, it } from 'vitest';
import type { JobReport } from '../../../src/services/api/reports.js';
import { withJobVerdict } from '../../../src/services/compat/add-verdicts.js';
import { explainJobState } from '../../../src/views/explain/explain-job.js';
import { buildNoticeLabels } from '../../../src/wire/task-notices.js';
import { MemberSimulation } from './member-simulation.js';
import { Lab, PRODUCT } from './queue-model/lab.js';
import type { ServicesSimulation } from './services-simulation.js';

const KINDS = [{}, { array: '0-1' }, { nodes: 2 }];
const BY_OPS = { jobId: 'report', account: 'ops', isAdmin: true };

function explain({ core: { jobs }, unixMs }: ServicesSimulation, id = 'report') {
  const runs = jobs.runsOf(id).map((run) => ({ ...run, queued: jobs.queue.find(run.id) }));
  return explainJobState(withJobVerdict({ ...jobs.findJob(id), runs } as JobReport), unixMs);
}

function start(kind: object) {
  const causes = new Set<string | undefined>();
  const world = new MemberSimulation({
    onEffect: (effect) => void (effect.kind === 'kill' && causes.add(effect.cause)),
  });
  world.cluster.addAgent('a2', 100);
  return { causes, world: world.start(kind, 'ann') };
}

it.each(KINDS)('names the account that stopped a run %j, also to its tasks', (kind) => {
  const { causes, world } = start(kind);
  world.answerTo({ ...BY_OPS, type: 'stop-run', runId: world.newest.id });
  expect(explain(world.takeOver().wait(60))).toMatchObject({
    summary: expect.stringMatching(/^report was stopped by ops/),
    first_step: 'Ask ops for the reason before you retry it.',
  });
  expect([...causes]).toEqual(['was stopped by ops']);
});

it.each(KINDS)('names the operator who killed a task of a run %j', (kind) => {
  const { world } = start(kind);
  world.end(0, 'TASK_KILLED', { labels: { labels: buildNoticeLabels({ stoppedBy: 'ops' }) } }).succeed();
  expect(explain(world.takeOver()).summary).toMatch(/^report failed because a task was stopped by ops/);
});

it('does not blame the end of a later attempt on that operator', () => {
  const { world } = start({ retries: 1 });
  world.end(0, 'TASK_KILLED', { labels: { labels: buildNoticeLabels({ stoppedBy: 'ops' }) } });
  expect(explain(world.wait(70).exit(0, 1)).summary).toMatch(/^report failed: Command exited/);
});

it('describes a run that an administrator has suspended and requeued', () => {
  const { world } = start({});
  world.wait(360);
  for (const action of ['pause', 'requeue'] as const)
    world.answerTo({ ...BY_OPS, type: 'change-run', runId: world.newest.id, action });
  const { commands = [], first_step, summary } = explain(world.wait(5));
  expect(summary).toBe('report was suspended by ops. It has waited for 5s: ops requeued it. It was requeued 1 time.');
  expect([first_step, commands]).toEqual([expect.stringMatching(/^Only an administrator may resume it. Ask ops/), []]);
});

it.each([true, false])(
  "suggests a guarantee only if another role's endless runs are preemptible (%s)",
  (preemptible) => {
    const ignore = () => {};
    const observer = { launched: ignore, preempted: ignore, ended: ignore, machineChanged: ignore };
    const lab = new Lab({ agents: [{ cpus: 4, gpus: 0 }] }, observer, PRODUCT);
    const job = { do: 'submit', account: 'ann', priority: 50, cpus: 2, gpus: 0, seconds: 10_000 } as const;
    lab.submit({ ...job, id: 'dask', role: 'a', indexes: 2, ...(preemptible && { preemptible }) });
    lab.advanceTo(10);
    for (const id of ['first', 'second']) lab.submit({ ...job, id, role: 'b' });
    lab.advanceTo(40);
    for (const id of ['first', 'second'])
      expect(explain(lab.world, id).commands?.includes('mesoctl quota set b --guarantee cpus=2,mem=2048')).toBe(
        preemptible,
      );
  },
);
