// A scheduler test for `mesoctl dev --local --fault`. It launches one task, holds all other offers, and prints the
// events that it receives in order. It exits with status 0 when it has seen all faults and its task is running again.
import { SchedulerClient, takeScalars } from 'mesoctl/client';

/** The task must have run before it is lost, but it may start at any point among the other events. */
const EXPECTED = [
  /RESCIND.*DISCONNECTED.*SUBSCRIBED.*TASK_UNREACHABLE.*TASK_RUNNING/,
  /TASK_RUNNING.*TASK_UNREACHABLE.*TASK_RUNNING/,
];
const TIMEOUT_MS = 200_000;
setTimeout(() => process.exit(1), TIMEOUT_MS).unref();

const client = new SchedulerClient({
  masters: process.env.MESOS_MASTER,
  // The leader can be killed before the first subscription.
  waitForMaster: true,
  framework: {
    name: 'faulted',
    user: process.env.USER ?? 'root',
    roles: ['*'],
    failover_timeout: 60,
    capabilities: [{ type: 'MULTI_ROLE' }, { type: 'PARTITION_AWARE' }],
  },
});
let isLaunched = false;
let history = '';

function record(name) {
  console.log(name);
  history += `${name} `;
}

async function onOffers(offers) {
  if (isLaunched) return;
  const [offer] = offers;
  isLaunched = true;
  const resources = takeScalars(offer.resources ?? [], { cpus: 0.1, mem: 32 });
  const command = { shell: true, value: 'exec sleep 1000' };
  await client.launch(
    [offer.id],
    [{ name: 't', task_id: { value: 't' }, agent_id: offer.agent_id, resources, command }],
  );
}

/** The leader can be killed during any call. The next leader offers the resources again and repeats the update. */
function ignoreLeaderChange(error) {
  if (error.code === undefined) throw error;
  console.error(error.message);
}

for await (const event of client.events()) {
  if (event.type === 'OFFERS')
    await onOffers(event.offers).catch((error) => {
      ignoreLeaderChange(error);
      isLaunched = false;
    });
  else if (event.type === 'UPDATE') {
    record(event.status.state);
    await client.acknowledge(event.status).catch(ignoreLeaderChange);
    // The offer was rescinded before the launch.
    if (event.status.state === 'TASK_DROPPED') isLaunched = false;
    if (EXPECTED.every((pattern) => pattern.test(history))) {
      await client.teardown();
      break;
    }
  } else if (event.type !== 'HEARTBEAT') record(event.type);
}
client.close();
