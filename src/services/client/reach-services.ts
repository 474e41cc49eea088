/** A client of whoever runs apps now, for views: to them a cluster without services is no error. */
import type { Access } from '../../client/access.js';
import type { OperatorClient } from '../../client/operator-client.js';
import { lookForServices } from './find-services.js';
import { ServicesClient } from './services-client.js';

export interface ServicesWay {
  /** Of the masters, who know where that is. */
  readonly client: Pick<OperatorClient, 'callExtension'>;
  readonly access: Access | undefined;
}

/** undefined: nothing runs apps in this cluster. */
export async function reachServices(
  { access, client }: ServicesWay,
  signal: AbortSignal,
): Promise<ServicesClient | undefined> {
  const address = await lookForServices(client, signal);
  return address && new ServicesClient({ address, access, lookAgain: (again) => lookForServices(client, again) });
}
