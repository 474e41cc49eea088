/**
 * Checks that a task with a custom executor fails on an agent without executor support, and that the leader releases
 * the executor's resources.
 */
import { type Json, postJson, scalars, TestScheduler } from '../harness/api.mjs';
import { until } from '../harness/process.mjs';

/** Throws if the master still lists the executor. */
export async function checkRefusedExecutor(leaderUrl: string): Promise<void> {
  const scheduler = await TestScheduler.subscribe(leaderUrl, { user: 'root', name: 'executors' });
  const framework_id = scheduler.frameworkId;
  try {
    const [offer] = await until('an offer', () => scheduler.offers().length > 0 && scheduler.offers());
    const executor = {
      executor_id: { value: 'custom' },
      type: 'CUSTOM',
      command: { value: 'true' },
      resources: scalars({ cpus: 0.1, mem: 32 }),
    };
    const task = { name: 't', task_id: { value: 't' }, executor, resources: scalars({ cpus: 0.1, mem: 32 }) };
    await scheduler.launch(offer, [task]);
    const { update } = await scheduler.waitFor('UPDATE');
    if (update.status.state !== 'TASK_FAILED') throw new Error(`not refused: ${JSON.stringify(update.status)}`);
    await scheduler.acknowledge(update.status);
    await scheduler.waitFor('FAILURE', ({ failure }: Json) => failure.executor_id?.value === 'custom');
    const { text } = await postJson(`${leaderUrl}/api/v1`, { type: 'GET_EXECUTORS' });
    if (text.includes('custom')) throw new Error(`the master still counts it: ${text}`);
  } finally {
    await postJson(`${leaderUrl}/api/v1`, { type: 'TEARDOWN', teardown: { framework_id } });
    scheduler.close();
  }
}
