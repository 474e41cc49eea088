/**
 * Polls the services scheduler on behalf of a browser client, with that user's credentials. The masters provide the
 * scheduler's address. Polling runs only while a client is subscribed.
 */
import { reachServices } from '../../services/client/reach-services.js';
import type { ServicesClient } from '../../services/client/services-client.js';
import type { LivePart, TabWorld } from './live-part.js';
import { type Polled, polledPart } from './polled-part.js';

const EVERY_MS = 2_000;

export interface OfServices extends Polled {
  readonly services: 'here' | 'none';
}

export interface Asked<Value> {
  readonly services: ServicesClient;
  /** The previously published value. Undefined on the first poll. */
  readonly before: Value | undefined;
  readonly signal: AbortSignal;
}

/**
 * Creates a subscription that polls the services scheduler. `nothing` is the value used if the cluster has no scheduler
 * or the first poll fails.
 */
export function servicesPart<Value extends OfServices>(
  world: TabWorld,
  nothing: Value,
  ask: (asked: Asked<Value>) => Promise<Value>,
): LivePart {
  const { clock } = world;
  return polledPart<Value>(
    { clock, everyMs: EVERY_MS },
    async (before, signal) => {
      const services = await reachServices(world, signal);
      return services === undefined ? { ...nothing, services: 'none' } : await ask({ services, before, signal });
    },
    nothing,
  );
}

/**
 * Caches the framework ID of the services scheduler, which owns all app and job tasks. The ID changes only if the
 * framework is torn down, in which case a page that stays open keeps the old one.
 */
export class FrameworkName {
  #id: string | undefined;

  async of(services: ServicesClient, signal: AbortSignal): Promise<string | undefined> {
    this.#id ??= await services.frameworkId(signal);
    return this.#id;
  }
}
