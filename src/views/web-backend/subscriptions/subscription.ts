/** A browser client's subscription to one piece of live data (a `part` in the protocol), open while a page shows it. */
import type { Access } from '../../../client/access.js';
import type { AgentClient } from '../../../client/agent-client.js';
import type { AgentEndpoint } from '../../../client/agent-endpoint.js';
import type { OperatorClient } from '../../../client/operator-client.js';
import type { ViewClock } from '../../control/ui-commands.js';
import type { ClusterModel } from '../../model/cluster-model.js';
import type { SubscriptionRequest } from '../../web/protocol.js';
import type { SharedViewPool } from '../shared-views.js';
import type { SubscriptionValue } from './subscription-diff.js';

export interface BrowserSubscription {
  /** Returns the current value, or undefined if there is none yet. Returns the same object if nothing changed. */
  value(): SubscriptionValue | undefined;
  /** Applies new parameters, such as another row range. Returns false if `request` needs a new subscription. */
  change?(request: SubscriptionRequest): boolean;
  close(): void;
}

/** The cluster model, API clients and master details that are used to serve a browser client. */
export interface BrowserClientContext {
  readonly model: ClusterModel;
  readonly views: SharedViewPool;
  readonly client: Pick<
    OperatorClient,
    | 'accessToAgent'
    | 'call'
    | 'callExtension'
    | 'check'
    | 'deleteSecret'
    | 'find'
    | 'getAgents'
    | 'listSecrets'
    | 'setSecret'
    | 'members'
    | 'watch'
    | 'why'
  >;
  readonly connect: (agent: AgentEndpoint) => AgentClient;
  /** The credentials that `client` uses. Undefined if the cluster does not require authentication. */
  readonly access: Access | undefined;
  /** Keeps the credentials valid and the backend running until `operation` ends, even if the tab closes. */
  readonly keepRunning?: (operation: Promise<unknown>) => void;
  readonly clock: ViewClock;
  /** `host:port` of the master that serves the browser client. */
  readonly servedBy: string;
  /** The mesoctl version of that master. */
  readonly version: string;
}
