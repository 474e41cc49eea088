/**
 * The way from a tab to whoever runs its apps: the masters know where that is, and it is asked in the name of whoever has the tab open. Nothing is
 * asked where no tab shows apps.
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
  /** As it was shown last. */
  readonly before: Value | undefined;
  readonly signal: AbortSignal;
}

/** A part that services tell; `nothing` is shown where there are none, and while they do not answer. */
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

/** Of which all tasks of services are. It stays the same but for a framework that was torn down, which an hour's page may miss. */
export class FrameworkName {
  #id: string | undefined;

  async of(services: ServicesClient, signal: AbortSignal): Promise<string | undefined> {
    this.#id ??= await services.frameworkId(signal);
    return this.#id;
  }
}
