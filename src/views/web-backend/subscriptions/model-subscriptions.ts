/** Subscriptions that are derived directly from the model and recomputed when its version changes. Pure. */
import type { ShareHistory } from '../../fields/rows.js';
import type { ClusterModel, ModelConnectionState } from '../../model/cluster-model.js';
import { largestShares } from '../../model/share-history.js';
import type {
  ActivityHistoryPayload,
  ClusterPayload,
  LeaderConnectionState,
  TotalsPayload,
} from '../../web/protocol.js';
import type { BrowserClientContext, BrowserSubscription } from './subscription.js';
import type { SubscriptionValue } from './subscription-diff.js';

const SECONDS_PER_POINT = 5;
const MAX_SHARE_CHARTS = 6;

export function createModelSubscription<Value extends object>(
  model: ClusterModel,
  make: () => Value | undefined,
): BrowserSubscription {
  let version: number | undefined;
  let value: Value | undefined;
  return {
    value() {
      if (version !== model.version) value = make();
      version = model.version;
      return value as SubscriptionValue | undefined;
    },
    close: () => undefined,
  };
}

export function buildClusterPayload({ model, servedBy }: BrowserClientContext): ClusterPayload {
  const { name, leader, visibility, term, info } = model.cluster;
  // The model names an unnamed cluster by the start of its ID, which alone would look like a commit hash.
  const isUnnamed = info !== undefined && !info.cluster_name && name === info.cluster_id.slice(0, 8);
  return {
    name: isUnnamed ? `cluster ${name}` : name,
    id: info?.cluster_id ?? '',
    leader,
    sight: visibility,
    hasOtherFrameworks: model.hasOtherFrameworks,
    servedBy,
    term,
    version: info?.version ?? '',
    startedAt: info?.started_at ?? null,
    electedAt: info?.elected_at ?? null,
    connection: connectionOf(model, model.connection),
  };
}

function connectionOf(model: ClusterModel, connection: ModelConnectionState): LeaderConnectionState {
  switch (connection.kind) {
    case 'syncing':
      return { kind: 'syncing', received: connection.received, expected: connection.expected };
    case 'stale':
      return {
        kind: 'stale',
        reason: connection.reason,
        since: model.masterTime(connection.sinceUnixMs),
        retryAt: model.masterTime(connection.retryAtUnixMs),
      };
    default:
      return { kind: connection.kind };
  }
}

/** Returns the cluster totals, or undefined until data arrives, so that pages do not wrongly show an empty cluster. */
export function buildTotalsPayload({ hasSnapshot, totals }: ClusterModel): TotalsPayload | undefined {
  if (!hasSnapshot && totals.agentCount === 0) return undefined;
  const { agents, frameworks, tasks, oldestOffer, ...rest } = totals;
  return {
    ...rest,
    agents: countsOf(agents),
    frameworks: countsOf(frameworks),
    tasks: countsOf(tasks),
    oldestOffer: oldestOffer ?? null,
  };
}

function countsOf(counts: ReadonlyMap<string, number>): Readonly<Record<string, number>> {
  return Object.fromEntries([...counts].filter(([, count]) => count > 0));
}

export function buildSharesPayload({ shares }: ClusterModel): ShareHistory {
  return { ...shares, frameworks: largestShares(shares, MAX_SHARE_CHARTS) };
}

export function buildActivityHistoryPayload({ history }: ClusterModel): ActivityHistoryPayload {
  const series = (values: readonly number[]) => values.map((value) => Number(value.toFixed(3)));
  return {
    secondsPerPoint: SECONDS_PER_POINT,
    launchesPerSecond: series(history.launchesPerSecond),
    offersPerSecond: series(history.offersPerSecond),
    last5Minutes: history.last5Minutes,
    now: history.now,
  };
}
