/**
 * Determines how to report instances whose agent is disconnected from the leading master. The master sends no status
 * update for them until it marks the agent unreachable, ten minutes after a leader change. The reconciler waits for
 * that, but reports must not show them as ready.
 */
import type { Instance } from '../../records/instances.js';
import type { ServicesView } from '../model/view.js';

/** Time allowed for an agent to reconnect after a leader change or an agent restart. */
export const RECONNECT_GRACE_MS = 15_000;

export function isAgentDisconnected(view: ServicesView, { place }: Instance): boolean {
  return place !== undefined && view.awaySinceOf(place.agentId) !== undefined;
}

/**
 * Whether the agent has been disconnected beyond the grace period, and no health check has passed since it
 * disconnected. `now` is in Unix ms.
 */
export function isInstanceStateUnknown(view: ServicesView, { health, place }: Instance, now: number): boolean {
  const since = place && view.awaySinceOf(place.agentId);
  if (since === undefined || now - since < RECONNECT_GRACE_MS) return false;
  return !health.some(({ lastSuccessAt = 0 }) => lastSuccessAt > since);
}
