// Runs 100 tasks with the SDK. It survives a failover, and relaunches each task that does not finish.
import { commandTask, connect } from 'mesoctl/client';

const COUNT = 100;
const client = await connect();
const scheduler = await client.scheduler({ name: 'run-tasks' });
const running = new Set();
let [launched, finished] = [0, 0];

for await (const event of scheduler) {
  while (event.type === 'OFFER' && running.size + finished < COUNT) {
    const taken = event.take({ cpus: 0.1, mem: 32 });
    if (taken === undefined) break;
    const id = `task-${launched++}`;
    running.add(id);
    event.launch(commandTask(id, 'echo hello', taken));
  }
  // An update may be delivered twice.
  if (event.type === 'UPDATE' && event.isTerminal && running.delete(event.status.task_id.value)) {
    if (event.status.state === 'TASK_FINISHED') finished++;
    else console.error(event.status.state, event.status.message);
    if (finished === COUNT) await scheduler.teardown();
  }
}
console.log(`${finished} tasks finished`);
