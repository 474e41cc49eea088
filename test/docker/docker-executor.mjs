// Launches an executor in a Docker container, and a second task for it once the first is running. Prints the statuses
// as one JSON object per line. It runs in the master's network namespace, which the test itself is not in.
// Usage: node docker-executor.mjs MASTER_URL IMAGE NETWORK
import { dirname, join } from 'node:path';
import { scalars, TestScheduler } from '../harness/api.mjs';

const PROGRAM = 'many-tasks-executor.mjs';
const [masterUrl, image, network] = process.argv.slice(2);
const scheduler = await TestScheduler.subscribe(masterUrl, {
  user: 'root',
  name: 'executors',
  capabilities: [{ type: 'PARTITION_AWARE' }],
});
/** The image has no Node, so mount the host's. */
const volumes = ['/usr', '/lib', '/lib64', dirname(process.execPath)].map((path) => ({
  host_path: path,
  container_path: path,
  mode: 'RO',
}));
const executor = {
  executor_id: { value: 'e' },
  type: 'CUSTOM',
  framework_id: scheduler.frameworkId,
  resources: scalars({ cpus: 0.1, mem: 64 }),
  command: {
    value: `exec ${process.execPath} $MESOS_SANDBOX/${PROGRAM}`,
    uris: [{ value: join(import.meta.dirname, '../../examples/javascript', PROGRAM) }],
  },
  container: { type: 'DOCKER', docker: { image, network }, volumes },
};
const commands = { first: 'echo one; sleep 3', second: 'echo two; exit 5' };
const used = new Set();

async function launch(id) {
  const isNew = (offer) => !used.has(offer.id.value);
  const event = await scheduler.waitFor('OFFERS', ({ offers: { offers } }) => offers.some(isNew));
  const offer = event.offers.offers.find(isNew);
  used.add(offer.id.value);
  const task = {
    name: id,
    task_id: { value: id },
    agent_id: offer.agent_id,
    resources: scalars({ cpus: 0.1, mem: 32 }),
    executor,
    data: Buffer.from(commands[id]).toString('base64'),
  };
  await scheduler.launch([offer], [task], { refuse_seconds: 0 });
}

/** Waits for the next status of a task, prints it and acknowledges it. */
async function hear(id) {
  const isNext = ({ update: { status } }) => status.task_id.value === id && !used.has(status.uuid);
  const { status } = (await scheduler.waitFor('UPDATE', isNext)).update;
  used.add(status.uuid);
  console.log(JSON.stringify(status));
  await scheduler.acknowledge(status);
}

await launch('first');
await hear('first');
await launch('second');
await hear('second');
await hear('second');
await hear('first');
await scheduler.call({ type: 'TEARDOWN' });
scheduler.close();
