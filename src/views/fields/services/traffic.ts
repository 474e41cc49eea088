/** Formats the request statistics of apps and routes for all views. Pure. */

import { formatRate, formatShare } from '../../../base/text/format.js';
import type { LatencyRange, TrafficSummary } from '../../../services/records/traffic-summary.js';

export interface WithTraffic {
  readonly traffic?: TrafficSummary | undefined;
}

interface TrafficMeasure {
  readonly key: string;
  readonly heading: string;
  readonly kind: 'number' | 'share';
  /** The number by which rows are sorted and charts are drawn. */
  readonly value: (traffic: TrafficSummary | undefined) => number | undefined;
  /** Empty if the value is undefined. */
  readonly text: (traffic: TrafficSummary | undefined) => string;
}

export const REQUEST_RATE: TrafficMeasure = {
  key: 'requests',
  heading: 'Req/s',
  kind: 'number',
  value: (traffic) => traffic?.perSecond,
  text: (traffic) => (traffic === undefined ? '' : formatRequestRate(traffic.perSecond)),
};

export const FAILURE_RATIO: TrafficMeasure = {
  key: 'failed',
  heading: 'Failed',
  kind: 'share',
  value: (traffic) => traffic?.failureRatio,
  text: (traffic) => (traffic?.failureRatio === undefined ? '' : formatFailureRatio(traffic.failureRatio)),
};

export const LATENCY: TrafficMeasure = {
  key: 'p95',
  heading: 'p95',
  kind: 'number',
  // The last bucket has no upper bound, but must rank above the one before it.
  value: (traffic) => traffic?.p95Ms && (traffic.p95Ms.max ?? 2 * traffic.p95Ms.min),
  text: (traffic) => (traffic?.p95Ms === undefined ? '' : formatLatency(traffic.p95Ms)),
};

export const TRAFFIC_MEASURES = [REQUEST_RATE, FAILURE_RATIO, LATENCY];

export function hasTraffic({ traffic }: WithTraffic): boolean {
  return traffic !== undefined;
}

/** Returns a text such as `12 req/s, 0.5% failed, p95 <30ms`, which is empty without counts. */
export function trafficText(traffic: TrafficSummary | undefined): string {
  const [rate, failed, latency] = TRAFFIC_MEASURES.map(({ text }) => text(traffic));
  return [rate && `${rate} req/s`, failed && `${failed} failed`, latency && `p95 ${latency}`]
    .filter(Boolean)
    .join(', ');
}

export function trafficToJson({ failureRatio, p95Ms, perSecond }: TrafficSummary): object {
  return {
    requests_per_second: perSecond,
    failure_ratio: failureRatio ?? null,
    p95_ms: p95Ms === undefined ? null : { min: p95Ms.min, max: p95Ms.max ?? null },
  };
}

export function formatRequestRate(perSecond: number): string {
  return perSecond > 0 && perSecond < 0.1 ? '<0.1' : formatRate(perSecond);
}

export function formatFailureRatio(ratio: number): string {
  return ratio > 0 && ratio < 0.001 ? '<0.1%' : formatShare(ratio).replace('.0', '');
}

export function formatLatency({ max, min }: LatencyRange): string {
  const ms = max ?? min;
  return `${max === undefined ? '>' : '<'}${ms < 1000 ? `${ms}ms` : `${ms / 1000}s`}`;
}
