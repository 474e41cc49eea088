/** A second framework. Every 10 s it revives, launches 50 tasks of 30 s, declines the other offers and suppresses. */
import { RemainingOffer } from '../../../src/client/remaining-offer.js';
import { SchedulerClient } from '../../../src/client/scheduler-client.js';
import type { TargetMasters } from '../../../src/daemon/emulator/masters.js';
import type * as mesos from '../../../src/wire/gen/mesos.js';

export const COMPETITOR = 'competitor';
/** A call fails only with its subscription, and the next round makes up for it. */
const ignore = () => undefined;

export async function runCompetitor({ addresses, credentials }: TargetMasters): Promise<void> {
  const { access, principal } = credentials?.frameworks ?? {};
  const client = new SchedulerClient({
    masters: addresses.join(','),
    access,
    framework: {
      name: COMPETITOR,
      user: 'nobody',
      roles: [COMPETITOR],
      principal,
      checkpoint: true,
      failover_timeout: 600,
      capabilities: [{ type: 'MULTI_ROLE' }],
    },
    format: 'protobuf',
    waitForMaster: true,
  });
  let [launched, wanted] = [0, 50];
  setInterval(() => {
    wanted += 50;
    if (client.isSubscribed) client.revive().catch(ignore);
  }, 10_000);
  const launchOn = ({ agent_id, id, resources: offered = [] }: mesos.Offer): boolean => {
    const resources = launched < wanted && new RemainingOffer(offered).takeScalars({ cpus: 1000, mem: 1_024_000 });
    if (!resources) return false;
    const task_id = { value: `${COMPETITOR}.${++launched}` };
    client
      .launch([id], [{ name: COMPETITOR, task_id, agent_id, resources, command: { value: 'sleep 30' } }])
      .catch(ignore);
    return true;
  };
  const respond = (offers: readonly mesos.Offer[]) => {
    const unused = offers.filter((offer) => !launchOn(offer)).map(({ id }) => id);
    if (launched === wanted) client.suppress().catch(ignore);
    if (unused.length > 0) client.decline(unused).catch(ignore);
  };
  for await (const events of client.eventsInBatches())
    for (const event of events) {
      if (event.type === 'UPDATE') client.acknowledge(event.status).catch(ignore);
      else if (event.type === 'OFFERS') respond(event.offers);
    }
}
