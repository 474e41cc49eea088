/** Creates a client of the active scheduler for the UIs, which do not treat a missing scheduler as an error. */
import type { Access } from '../../../client/access.js';
import type { OperatorClient } from '../../../client/operator-client.js';
import { ServicesClient } from '../services-client.js';
import { lookUpSchedulerAddress } from './find-services.js';
import type { SchedulerConnectionOptions } from './scheduler-connection.js';

export interface ServicesLookupOptions {
  /** Client of the masters, used to look up the scheduler's address. Only a caller that applies documents needs `listSecrets`. */
  readonly client: Pick<OperatorClient, 'callExtension'> & Partial<Pick<OperatorClient, 'listSecrets'>>;
  readonly access?: Access | undefined;
}

/** Returns a client of the active scheduler, or undefined if the cluster has none. */
export async function findServicesClient(
  options: ServicesLookupOptions,
  signal: AbortSignal,
): Promise<ServicesClient | undefined> {
  const connection = await findSchedulerConnection(options, signal);
  return connection && new ServicesClient(connection);
}

export async function findSchedulerConnection(
  { access, client }: ServicesLookupOptions,
  signal: AbortSignal,
): Promise<SchedulerConnectionOptions | undefined> {
  const address = await lookUpSchedulerAddress(client, signal);
  const listSecrets = client.listSecrets?.bind(client);
  return (
    address && {
      address,
      access,
      lookUpAddress: (again) => lookUpSchedulerAddress(client, again),
      listSecrets: listSecrets && ((names, again) => listSecrets({ names }, { signal: again })),
    }
  );
}
