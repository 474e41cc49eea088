// Launches a task group whose executor asks for a network with a published port, and prints the statuses of its tasks, one JSON object a line.
// It runs in the network of the master, where the test itself is not. Usage: node network-group.mjs MASTER_URL COMMAND COMMAND
import { scalars, TERMINAL_STATES, TestScheduler } from '../harness/api.mjs';

const HOST_PORT = 31_090;
const [masterUrl, ...commands] = process.argv.slice(2);
const scheduler = await TestScheduler.subscribe(masterUrl, {
  user: 'root',
  name: 'groups',
  capabilities: [{ type: 'PARTITION_AWARE' }],
});
const { offers } = (await scheduler.waitFor('OFFERS')).offers;
const [offer] = offers;
const port = { name: 'ports', type: 'RANGES', ranges: { range: [{ begin: HOST_PORT, end: HOST_PORT }] } };
const network = { name: 'bridge', port_mappings: [{ host_port: HOST_PORT, container_port: 80 }] };
const executor = {
  executor_id: { value: 'e' },
  type: 'DEFAULT',
  framework_id: scheduler.frameworkId,
  resources: scalars({ cpus: 0.1, mem: 32, disk: 1 }),
  container: { type: 'MESOS', hostname: 'shop', network_infos: [network] },
};
const tasks = commands.map((value, at) => ({
  name: `member-${at}`,
  task_id: { value: `member-${at}` },
  agent_id: offer.agent_id,
  resources: [...scalars({ cpus: 0.1, mem: 32 }), ...(at === 0 ? [port] : [])],
  command: { value },
}));
const operation = { type: 'LAUNCH_GROUP', launch_group: { executor, task_group: { tasks } } };
await scheduler.call({ type: 'ACCEPT', accept: { offer_ids: [offer.id], operations: [operation] } });
for (let ended = 0, seen = 0; ended < tasks.length;) {
  const updates = scheduler.events.filter((event) => event.type === 'UPDATE');
  for (const { update } of updates.slice(seen)) {
    const { status } = update;
    console.log(JSON.stringify(status));
    await scheduler.acknowledge(status);
    if (TERMINAL_STATES.has(status.state)) ended += 1;
  }
  seen = updates.length;
  await new Promise((resolve) => setTimeout(resolve, 50));
}
await scheduler.call({ type: 'TEARDOWN' });
scheduler.close();
