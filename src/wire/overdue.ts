/** Thresholds for reporting a task, role or offer as overdue. The leader and the user interfaces share them. */

import type * as api from './gen/mesoctl-api.js';

/**
 * How long a task may take to start, or a role stay below its guarantee, before that is a problem. A held offer is
 * overdue after this time at the latest (`offerOverdueAt`).
 */
export const OVERDUE_THRESHOLD_SECONDS = 60;
/** Minimum age at which an offer is flagged as held too long, even if half of its lifetime has already passed. */
const MIN_OFFER_HOLD_SECONDS = 30;

/** Returns the Unix time, in seconds, from which an offer is considered held for too long. */
export function offerOverdueAt({ made_at, expires_at }: Pick<api.Offer, 'expires_at' | 'made_at'>): number {
  const half = expires_at === undefined ? Number.POSITIVE_INFINITY : (expires_at - made_at) / 2;
  return made_at + Math.max(MIN_OFFER_HOLD_SECONDS, Math.min(OVERDUE_THRESHOLD_SECONDS, half));
}
