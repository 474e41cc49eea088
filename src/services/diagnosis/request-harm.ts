/**
 * The ways in which requests go wrong. Healthy apps also have abandoned and rejected requests, such as long polls and
 * those of scanners, and any client can cause them. They are therefore compared with the route's past. Pure.
 */

import type { RequestCounts } from '../records/traffic.js';
import { type Outcomes, TOLERATED_RATE } from './failure-rate.js';

export interface Harm {
  readonly kind: 'failed' | 'abandoned' | 'rejected';
  /** The share of such requests that is no problem. */
  readonly expectedRate: number;
}

export type PeriodCounts = RequestCounts & { readonly seconds: number };

/** Fewer requests than this do not show what is usual. */
const MIN_USUAL_REQUESTS = 30;
/** No route is expected to have a higher share, so a hang is also found if it is older than the counts. */
const MAX_ABANDONED_RATE = 0.6;
/** Rejections matter once they are the majority, and the served requests have fallen to a tenth of at least ten. */
const REJECTION = { rate: 0.5, servedShare: 0.1, minServed: 10 };
const SURGE_FACTOR = 3;

/** Counts the harmed requests as failures. */
export function outcomesOf(kind: Harm['kind'], counts: RequestCounts): Outcomes {
  const { abandoned = 0, failures, rejected = 0, requests } = counts;
  return { requests, failures: { failed: failures, abandoned: failures + abandoned, rejected }[kind] };
}

/** Whether the requests merit a comparison with the route's past. */
export function mayBeHarmed({ abandoned = 0, failures, rejected = 0, requests }: RequestCounts): boolean {
  return failures + abandoned > TOLERATED_RATE * requests || rejected > REJECTION.rate * requests;
}

/** Returns the harms that could begin an incident now. */
export function listHarms(usual: PeriodCounts, recent: PeriodCounts, wasChanged: boolean): readonly Harm[] {
  const harms: Harm[] = [{ kind: 'failed', expectedRate: 0 }];
  const usualRate = usual.requests < MIN_USUAL_REQUESTS ? 1 : (usual.abandoned ?? 0) / usual.requests;
  if (recent.abandoned) harms.push({ kind: 'abandoned', expectedRate: Math.min(usualRate, MAX_ABANDONED_RATE) });
  const servedOf = ({ failures, rejected = 0, requests }: RequestCounts) => requests - failures - rejected;
  const expected = (servedOf(usual) / usual.seconds) * recent.seconds;
  if (wasChanged && expected >= REJECTION.minServed && servedOf(recent) < REJECTION.servedShare * expected)
    harms.push({ kind: 'rejected', expectedRate: REJECTION.rate });
  return harms;
}

/** Returns the factor by which the traffic has grown, if that is a surge. Attempts that may be retried do not count. */
export function findSurge(usual: PeriodCounts, recent: PeriodCounts): number | undefined {
  const perSecond = (recent.requests - (recent.gatewayErrors ?? 0)) / recent.seconds;
  const factor = perSecond / (usual.requests / usual.seconds);
  return usual.requests >= MIN_USUAL_REQUESTS && factor >= SURGE_FACTOR ? Math.round(factor) : undefined;
}
