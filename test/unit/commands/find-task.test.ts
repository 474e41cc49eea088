import { expect, test } from 'vitest';
import { findTask, type TaskLookupClients } from '../../../src/cli/shared/sessions/find-task.js';
import { JobSimulation, jobSpec } from '../../sim/services/job-simulation.js';

test("finds the task of a finished run in the scheduler's history after the master has evicted it", async () => {
  const world = new JobSimulation();
  world.answerTo({ type: 'put-job', spec: jobSpec([]) });
  world.answerTo({ type: 'run-job', jobId: 'report' });
  world.advance(2_000);
  world.begin();
  const taskId = world.runs[0]?.taskId ?? '';
  world.cluster.update(taskId, 'TASK_FINISHED');
  world.settle();
  world.restart();
  world.settle();

  const source = {
    client: { find: async () => ({ total: 0 }) },
    services: { frameworkId: async () => 'services', job: async () => ({ runs: world.runs }) },
  } as unknown as TaskLookupClients;
  await expect(findTask(source, taskId, { signal: new AbortController().signal })).resolves.toMatchObject({
    task: { task_id: { value: taskId }, agent_id: { value: 'a1' }, state: 'TASK_FINISHED' },
  });
});
