/** What the master's HTTP handlers need of the rest of the master. One object, made in main.ts. */
import type { Clock } from '../../../base/clock.js';
import type { Exchange } from '../../../http/exchange.js';
import type { Allocator } from '../../../offers/allocator/allocator.js';
import type { SandboxFiles } from '../../../runtime/sandbox/files.js';
import type * as mesos from '../../../wire/gen/mesos.js';
import type { MasterConfig } from '../../config/master-config.js';
import type { Verbosity } from '../../http/verbosity.js';
import type { Exposition } from '../../metrics/exposition.js';
import type { Metric } from '../../metrics/snapshot.js';
import type { MasterKeys } from '../../security/master-keys.js';
import type { AuthorityKeeper } from '../authority/authority-keeper.js';
import type { Registrar } from '../authority/registrar.js';
import type { OpenClients } from '../callers/open-clients.js';
import type { MasterView } from '../core/model/view.js';
import type { ConnectionId, MasterEvent } from '../core/protocol.js';
import type { DocumentDesk } from '../documents/document-desk.js';
import type { PendingExchanges } from '../pending-exchanges.js';
import type { Registry } from '../registry/registry.js';
import type { StoreDesk } from '../store/store-desk.js';
import type { AccountDesk } from './account-calls.js';
import type { Sights } from './sights.js';

/** Who leads, as this master sees it. */
export type LeaderState =
  | { readonly kind: 'leading'; readonly term: number; readonly clusterId: string }
  /** Elected, but the registry is not read yet. */
  | { readonly kind: 'recovering' }
  | { readonly kind: 'following'; readonly leader: { readonly hostname: string; readonly port: number } }
  | { readonly kind: 'no-leader' };

export interface MasterSite {
  readonly config: MasterConfig;
  readonly clock: Clock;
  /** In the term that this master leads, or would lead next. */
  readonly masterInfo: mesos.MasterInfo;
  readonly registry: Omit<Registry, 'propose' | 'proposeToStore' | 'askStore' | 'close'>;
  readonly store: StoreDesk;
  /** undefined: the cluster is open, and has no accounts. */
  readonly desk?: AccountDesk | undefined;
  readonly productVersion: string;
  readonly files: SandboxFiles;
  readonly verbosity: Verbosity;
  readonly pending: PendingExchanges;
  readonly documents: DocumentDesk;
  /** What callers see who may not see everything. */
  readonly sights: Sights;
  /** undefined: the cluster is open, and nodes need no certificates. */
  readonly nodes?: NodeDesk | undefined;
  leader(): LeaderState;
  /** While the leader changes: resolves when it is known who leads, or that this takes longer. */
  vacancy(): Promise<void> | undefined;
  /** Of whoever leads and can be reached: this master once it has recovered, or another one. */
  leaderInfo(): mesos.MasterInfo | undefined;
  /** To the core, with the rest of this turn. */
  post(event: MasterEvent): void;
  /** What the core knows; only to be read synchronously. */
  view(): MasterView;
  /** Read-only questions to the allocator of this term; the core owns it. */
  readonly explainInSlices: Allocator['explainInSlices'];
  nextConnectionId(): ConnectionId;
  /** Everything of `/metrics/snapshot`. With `seen`, only the roles and frameworks in that view have series. */
  metrics(seen?: MasterView): Iterable<Metric>;
  /** What of `/metrics` is not about the process. */
  expose(into: Exposition, seen?: MasterView): Promise<void>;
  /** A scheduler call was refused before the core saw it. */
  onInvalidSchedulerCall(): void;
  /** When somebody got a whole snapshot of the registry, Unix seconds. */
  snapshotSavedAt(): number | undefined;
  /** Somebody has a whole snapshot of the registry. */
  onSnapshotSaved(): void;
}

/** What nodes of a secured cluster get their certificates from. */
export interface NodeDesk {
  readonly keys: Pick<MasterKeys, 'authorityOfAgents' | 'ring'>;
  readonly registrar: Registrar;
  readonly keeper: AuthorityKeeper;
  /** undefined: nobody is let in without. */
  readonly openClients?: Pick<OpenClients, 'list'> | undefined;
}

export type MasterHandler = (site: MasterSite, exchange: Exchange) => void | Promise<void>;
