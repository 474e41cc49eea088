// A scheduler's own test, as `mesoctl dev --local --fault` runs it: launches one task, keeps all other offers, and prints what it hears of
// faults, in their order. Ends well when its task was lost and is back.
import { SchedulerClient, takeScalars } from 'mesoctl/client';

const PATIENCE_MS = 50_000;
setTimeout(() => process.exit(1), PATIENCE_MS).unref();

const client = new SchedulerClient({
  masters: process.env.MESOS_MASTER,
  framework: {
    name: 'faulted',
    user: process.env.USER ?? 'root',
    roles: ['*'],
    failover_timeout: 60,
    capabilities: [{ type: 'MULTI_ROLE' }, { type: 'PARTITION_AWARE' }],
  },
});
let isLaunched = false;
let wasLost = false;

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
    console.log(event.status.state);
    await client.acknowledge(event.status).catch(ignoreLeaderChange);
    // Its offer was taken back first.
    if (event.status.state === 'TASK_DROPPED') isLaunched = false;
    if (wasLost && event.status.state === 'TASK_RUNNING') {
      await client.teardown();
      break;
    }
    wasLost ||= event.status.state === 'TASK_UNREACHABLE';
  } else if (event.type !== 'HEARTBEAT') console.log(event.type);
}
client.close();
