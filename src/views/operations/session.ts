/** The connections that operations need. A command's session has them, and the web backend builds them for each request. */
import type { OperatorClient } from '../../client/operator-client.js';
import type { ServicesClient } from '../../services/api/services-client.js';

export interface MasterSession<Method extends keyof OperatorClient> {
  readonly client: Pick<OperatorClient, Method>;
  /** The timeout of each request. */
  readonly timeoutMs: number;
}

export interface DeploySession {
  readonly cluster: MasterSession<'listSecrets'>;
  readonly services: ServicesClient;
  readonly nowMs: () => number;
}
