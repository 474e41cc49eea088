/** Stops the apps and jobs of a dev cluster. This runs before the agents stop, so that tasks are not rescheduled. */
import { OperatorClient } from '../../client/operator-client.js';
import { hostAndPort } from '../../net/address.js';
import type { DevMaster } from './dev-daemons.js';

export async function stopDevServices(master: DevMaster): Promise<void> {
  if (master.servicesUrl === undefined) return;
  await master.stopServices();
  const { ip, port } = master.address;
  const client = new OperatorClient({ masters: hostAndPort(ip, port) });
  try {
    const { frameworks = [] } = await client.getFrameworks();
    // Otherwise agents would wait for a disconnected scheduler to acknowledge terminal updates.
    for (const { connected, framework_info: info } of frameworks)
      if (!connected && info.id !== undefined) await client.teardown(info.id);
  } finally {
    client.close();
  }
}
