/**
 * Polls the services scheduler on behalf of a browser client, with that user's credentials. The masters provide the
 * scheduler's address. Polling runs only while a client is subscribed.
 */

import type { ServicesClient } from '../../../services/api/services-client.js';
import { findDisplayServicesClient } from '../../control/display-services.js';
import { createPollingSubscription, type PollResult } from './polling-subscription.js';
import type { BrowserClientContext, BrowserSubscription } from './subscription.js';

const POLL_INTERVAL_MS = 2_000;

/** The payload fields of an app or job that does not exist. */
export const NO_WORKLOAD = {
  explanation: null,
  definition: [],
  details: { name: '', status: '', severity: 'normal', fields: [], sections: [] },
} as const;

export interface ServicesPollResult extends PollResult {
  readonly services: 'here' | 'none';
}

export interface ServicesPollContext<Value> {
  readonly services: ServicesClient;
  /** The previously published value. Undefined on the first poll. */
  readonly before: Value | undefined;
  readonly signal: AbortSignal;
}

/**
 * Creates a subscription that polls the services scheduler. `fallback` is the value used if the cluster has no scheduler
 * or the first poll fails.
 */
export function createServicesSubscription<Value extends ServicesPollResult>(
  context: BrowserClientContext,
  fallback: Value,
  poll: (pollContext: ServicesPollContext<Value>) => Promise<Value>,
): BrowserSubscription {
  const { clock } = context;
  return createPollingSubscription<Value>(
    { clock, intervalMs: POLL_INTERVAL_MS },
    async (before, signal) => {
      const services = await findDisplayServicesClient(context, signal);
      return services === undefined ? { ...fallback, services: 'none' } : await poll({ services, before, signal });
    },
    fallback,
  );
}

/**
 * Caches the framework ID of the services scheduler, which owns all app and job tasks. The ID changes only if the
 * framework is torn down, in which case a page that stays open keeps the old one.
 */
export class FrameworkIdCache {
  #id: string | undefined;

  async of(services: ServicesClient, signal: AbortSignal): Promise<string | undefined> {
    this.#id ??= await services.frameworkId(signal);
    return this.#id;
  }
}
