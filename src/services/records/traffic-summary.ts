/** The request statistics in the reports of apps and routes. Types only, because the browser code imports them too. */

/** The bounds of the histogram bucket that contains a percentile, in ms. The last bucket has no `max`. */
export interface LatencyRange {
  readonly min: number;
  readonly max?: number | undefined;
}

/** The requests of a period, over all ingresses. Without requests, only `perSecond` is defined. */
export interface TrafficSummary {
  readonly perSecond: number;
  /** The fraction of the requests that failed. */
  readonly failureRatio?: number | undefined;
  readonly p95Ms?: LatencyRange | undefined;
}

export interface TrafficPoint extends TrafficSummary {
  /** The end of the period, in Unix ms. */
  readonly at: number;
}

/** A version that replaced the app's tasks. */
export interface ReleaseMark {
  /** When the version was accepted, in Unix ms. */
  readonly at: number;
  readonly number: number;
  readonly kind: 'release' | 'rollback' | 'restart';
  /** Why the version failed, if it did. */
  readonly failure?: string | undefined;
}

/** All lists are oldest first. The points begin with the first request that this scheduler has counted. */
export interface TrafficHistory {
  /** The last 5 minutes. */
  readonly fine: readonly TrafficPoint[];
  /** The last 30 minutes. */
  readonly coarse: readonly TrafficPoint[];
  readonly releases: readonly ReleaseMark[];
}
