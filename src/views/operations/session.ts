/** The connections that operations need. A command's session has them, and the web backend builds them for each request. */
import type { OperatorClient } from '../../client/operator-client.js';

export interface MasterSession<Method extends keyof OperatorClient> {
  readonly client: Pick<OperatorClient, Method>;
  /** The timeout of each request. */
  readonly timeoutMs: number;
}
