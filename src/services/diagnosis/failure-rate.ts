/** The statistical rule by which deployments, routes and instances are judged by their requests. Pure. */

import type { RequestCounts } from '../records/traffic.js';

export type Outcomes = Pick<RequestCounts, 'failures' | 'requests'>;

/** Fewer requests than this decide nothing. */
export const MIN_REQUESTS = 10;
/** The share of failed requests, beyond the expected share, that is tolerated at any volume of traffic. */
export const TOLERATED_RATE = 0.05;
const STANDARD_DEVIATIONS = 3;

export function sumOutcomes(all: readonly Outcomes[]): Outcomes {
  return {
    requests: all.reduce((sum, { requests }) => sum + requests, 0),
    failures: all.reduce((sum, { failures }) => sum + failures, 0),
  };
}

export function failureRateOf({ failures, requests }: Outcomes): number {
  return requests === 0 ? 0 : failures / requests;
}

/** Returns the Wilson score interval of the true failure rate. Without requests, it is 0 to 1. */
export function rateIntervalOf(outcomes: Outcomes): { readonly low: number; readonly high: number } {
  const { failures, requests } = outcomes;
  const square = STANDARD_DEVIATIONS ** 2;
  const center = failures + square / 2;
  const radius = STANDARD_DEVIATIONS * Math.sqrt(failures * (1 - failureRateOf(outcomes)) + square / 4);
  return { low: (center - radius) / (requests + square), high: (center + radius) / (requests + square) };
}

/** Whether even the lowest plausible failure rate exceeds `expectedRate` by more than is tolerated. */
export function clearlyExceeds(outcomes: Outcomes, expectedRate: number, minRequests = MIN_REQUESTS): boolean {
  return outcomes.requests >= minRequests && rateIntervalOf(outcomes).low > expectedRate + TOLERATED_RATE;
}

/** Returns the shortest end of a series that has this many requests and items, or else the whole series. */
export function takeLatest<Item extends Outcomes>(series: readonly Item[], requests: number, items = 1): Item[] {
  let start = series.length;
  for (let sum = 0; start > 0 && (sum < requests || series.length - start < items);)
    sum += series[--start]?.requests ?? 0;
  return series.slice(start);
}
