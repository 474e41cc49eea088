// Runs a task on a v0 driver executor in each kind of network, and prints its terminal state. It runs in the master's
// network namespace, which the test itself is not in.
// Usage: node old-executor-networks.mjs MASTER_URL IMAGE
import { dirname, join } from 'node:path';
import { scalars, TERMINAL_STATES, TestScheduler } from '../harness/api.mjs';

const PROGRAM = 'old-executor.mjs';
const [masterUrl, image] = process.argv.slice(2);
/** The image has no Node, so mount the host's. */
const volumes = ['/usr', '/lib', '/lib64', dirname(process.execPath)].map((path) => ({
  host_path: path,
  container_path: path,
  mode: 'RO',
}));
const containers = {
  bridge: { type: 'MESOS', network_infos: [{ name: 'bridge' }] },
  'docker-host': { type: 'DOCKER', docker: { image, network: 'HOST' }, volumes },
  'docker-bridge': { type: 'DOCKER', docker: { image, network: 'BRIDGE' }, volumes },
};
const scheduler = await TestScheduler.subscribe(masterUrl, { user: 'root', name: 'old executors' });
const [offer] = (await scheduler.waitFor('OFFERS')).offers.offers;
const command = {
  value: `exec ${process.execPath} $MESOS_SANDBOX/${PROGRAM}`,
  uris: [{ value: join(import.meta.dirname, '../e2e', PROGRAM) }],
};
const tasks = Object.entries(containers).map(([name, container]) => ({
  name,
  task_id: { value: name },
  agent_id: offer.agent_id,
  resources: scalars({ cpus: 0.2, mem: 128 }),
  executor: { executor_id: { value: name }, framework_id: scheduler.frameworkId, command, container },
  data: Buffer.from('true').toString('base64'),
}));
await scheduler.launch([offer], tasks);
const heard = new Set();
for (const { name } of tasks)
  for (let isOver = false; !isOver;) {
    const isNext = ({ update: { status } }) => status.task_id.value === name && !heard.has(status.uuid);
    const { status } = (await scheduler.waitFor('UPDATE', isNext)).update;
    heard.add(status.uuid);
    await scheduler.acknowledge(status);
    isOver = TERMINAL_STATES.has(status.state);
    if (isOver) console.log([name, status.state, status.message].join(' ').trim());
  }
await scheduler.call({ type: 'TEARDOWN' });
scheduler.close();
