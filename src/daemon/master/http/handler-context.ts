/** The context through which HTTP handlers access the rest of the master. There is one per master. */

import type { Clock } from '../../../base/clock.js';
import type { Exchange } from '../../../http/exchange.js';
import type { Allocator } from '../../../offers/allocator/allocator.js';
import type { SandboxFiles } from '../../../runtime/sandbox/files.js';
import type { Caller } from '../../../security/caller.js';
import type { Approver } from '../../../security/rules/approver.js';
import type * as mesos from '../../../wire/gen/mesos.js';
import type { MasterKeys } from '../../auth/nodes/master-keys.js';
import type { MasterConfig } from '../../config/master-config.js';
import type { LogVerbosityController } from '../../http/verbosity.js';
import type { Exposition } from '../../metrics/exposition.js';
import type { Metric } from '../../metrics/snapshot.js';
import type { AccountServices } from '../accounts/master-accounts.js';
import type { InsecureClientTracker } from '../auth/insecure-clients.js';
import type { VisibilityFilterCache } from '../auth/visibility-filters.js';
import type { CaManager } from '../ca/ca-manager.js';
import type { CertificateIssuer } from '../ca/certificate-issuer.js';
import type { MasterView } from '../core/model/view.js';
import type { ConnectionId, MasterEvent } from '../core/protocol.js';
import type { HistoryRecorder } from '../history/history-recorder.js';
import type { ImageStore } from '../images/image-store.js';
import type { Notifier } from '../notifications/notifier.js';
import type { MasterReadings } from '../problems/master-readings.js';
import type { ProblemTracker } from '../problems/problem-tracker.js';
import type { DriverVolumeRecords } from '../registry/driver-volume-records.js';
import type { Registry } from '../registry/registry.js';
import type { SecretStore } from '../secrets/secret-store.js';
import type { SingleSignOn } from '../sso/single-sign-on.js';
import type { ResponseCache } from '../state-cache/response-cache.js';
import type { StoreService } from '../store/store-service.js';
import type { PendingExchanges } from '../term/pending-exchanges.js';
import type { UsageTracker } from '../usage/usage-tracker.js';

/** This master's view of the leadership. */
export type LeaderState =
  | { readonly kind: 'leading'; readonly term: number; readonly clusterId: string }
  /** This master is elected but has not yet loaded the registry. */
  | { readonly kind: 'recovering' }
  | { readonly kind: 'following'; readonly leader: { readonly hostname: string; readonly port: number } }
  | { readonly kind: 'no-leader' };

export interface MasterHandlerContext {
  readonly config: MasterConfig;
  readonly clock: Clock;
  /** This master's identity in the term that it leads, or would lead next. */
  readonly masterInfo: mesos.MasterInfo;
  readonly registry: Omit<Registry, 'propose' | 'proposeToStore' | 'queryStore' | 'close'>;
  readonly approver: Approver;
  readonly history: HistoryRecorder;
  readonly notifier: Notifier;
  readonly store: StoreService;
  readonly secrets: SecretStore;
  readonly images: ImageStore;
  readonly problems: ProblemTracker;
  readonly readings: MasterReadings;
  /** The records of which roles own each driver volume. Undefined in an open cluster. */
  readonly driverVolumes?: DriverVolumeRecords | undefined;
  /** Account management. Undefined in an open cluster. */
  readonly accountServices?: AccountServices | undefined;
  /** The single sign-on service. Undefined in an open cluster. */
  readonly sso?: SingleSignOn | undefined;
  readonly productVersion: string;
  readonly files: SandboxFiles;
  readonly verbosity: LogVerbosityController;
  readonly pending: PendingExchanges;
  readonly responseCache: ResponseCache;
  /** Filtered views for restricted callers. */
  readonly visibilityFilters: VisibilityFilterCache;
  /** Node certificate management. Undefined in an open cluster. */
  readonly nodes?: NodeCertificateServices | undefined;
  leader(): LeaderState;
  /** During a leader change, returns a promise that resolves when a leader is known or the wait times out. */
  waitForLeader(): Promise<void> | undefined;
  /** Returns the current leader's MasterInfo, or undefined if no leader is ready. */
  leaderInfo(): mesos.MasterInfo | undefined;
  /** Queues an event for the core's next step. */
  post(event: MasterEvent): void;
  /** Returns the core's live state, which must be read synchronously. */
  view(): MasterView;
  /** Returns this term's usage sums, which are not filtered for the caller. */
  usage(): UsageTracker;
  /** Runs a read-only explain query on this term's allocator, which the core owns. */
  readonly explainInSlices: Allocator['explainInSlices'];
  nextConnectionId(): ConnectionId;
  /**
   * Returns the metrics of `/metrics/snapshot`. With `visible`, only the roles and frameworks in that view have series.
   */
  metrics(visible?: MasterView): Iterable<Metric>;
  /** Adds the master's Prometheus metrics for `/metrics`, excluding process metrics. */
  expose(into: Exposition, visible?: MasterView): Promise<void>;
  /** Called when a scheduler call is rejected before it reaches the core. */
  onInvalidSchedulerCall(): void;
  /** Returns when a registry snapshot was last downloaded completely, in Unix seconds. */
  snapshotSavedAt(): number | undefined;
  /** Records a completed snapshot download. */
  onSnapshotSaved(): void;
}

/** The components that issue and manage node certificates in a secured cluster. */
export interface NodeCertificateServices {
  readonly keys: Pick<MasterKeys, 'agentCa' | 'ring'>;
  readonly issuer: CertificateIssuer;
  readonly caManager: CaManager;
  /** Tracks insecure clients. Undefined unless `--security optional` admits them. */
  readonly openClients?: Pick<InsecureClientTracker, 'list'> | undefined;
}

export type MasterHandler = (context: MasterHandlerContext, exchange: Exchange) => void | Promise<void>;

/** Returns the handler context filtered for `caller`. */
export function filterContextForCaller(context: MasterHandlerContext, caller: Caller): MasterHandlerContext {
  const visibility = context.visibilityFilters.of(caller);
  if (visibility === undefined) return context;
  const { config } = context;
  const hidden = visibility.canViewFlags() ? {} : { flags: {}, cluster: undefined, externalLogFile: undefined };
  const roles = config.roles?.filter((role) => visibility.canViewRole(role));
  const view = () => visibility.of(context.view());
  // As in Mesos, --acls allow or deny the metrics as a whole. Only account restrictions filter them.
  const metricsView = () => (caller.roles !== undefined || caller.level === 'framework' ? view() : undefined);
  // Inherit the other members instead of copying them, because they change with each term.
  return Object.create(context, {
    config: { value: { ...config, ...hidden, roles } },
    responseCache: { value: visibility.responseCache },
    view: { value: view },
    metrics: { value: () => context.metrics(metricsView()) },
    expose: { value: (into: Exposition) => context.expose(into, metricsView()) },
  }) as MasterHandlerContext;
}
