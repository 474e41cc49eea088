/** Where the process is that keeps apps running: the value of the lease by which it is chosen. */
import { MesoError } from '../../base/error.js';
import { isRejection } from '../../base/rejection.js';
import type { OperatorClient } from '../../client/operator-client.js';
import { type Address, parseAddresses } from '../../net/address.js';

/** Of the store: the masters keep it for that process. */
export const SERVICES_NAMESPACE = 'services';
const LEASE = { namespace: SERVICES_NAMESPACE, name: 'scheduler' };

/** undefined: none runs. */
export async function lookForServices(
  client: Pick<OperatorClient, 'callExtension'>,
  signal: AbortSignal,
): Promise<Address | undefined> {
  const { lease } = await client.callExtension({ type: 'LEASE_GET', lease_get: LEASE }, { signal });
  const addresses = lease?.value === undefined ? undefined : parseAddresses(lease.value);
  return addresses === undefined || isRejection(addresses) ? undefined : addresses[0];
}

/** Throws NO_LEADER where none runs. */
export async function findServices(
  client: Pick<OperatorClient, 'callExtension'>,
  signal: AbortSignal,
): Promise<Address> {
  const address = await lookForServices(client, signal);
  if (address !== undefined) return address;
  throw new MesoError('NO_LEADER', 'nothing runs apps in this cluster: its masters were started without services', {
    suggestions: ['mesoctl master start --services', '--services HOST:PORT of one that runs by hand'],
  });
}
