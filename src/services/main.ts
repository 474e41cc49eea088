/**
 * Starts the process of services and stops it: its HTTP server first, then whoever has the lease schedules and the others pass requests on.
 * Usable in any process: it installs no signal handlers and never exits.
 */
import { MesoError } from '../base/error.js';
import { systemClock } from '../base/system/clock.js';
import type { Logger } from '../base/system/logger.js';
import type { Access } from '../client/access.js';
import type { Store } from '../client/store.js';
import { type Address, formatAddress } from '../net/address.js';
import { Leadership } from './shell/leadership.js';
import { runTerm, type TermOptions } from './shell/scheduling-term.js';
import type { Services } from './shell/services.js';

/** What answers HTTP. */
export interface Door {
  readonly port: number;
  close(): Promise<void>;
}

interface WhoSchedules {
  /** Of this process, when it schedules. */
  readonly services: () => Services | undefined;
  /** Whoever schedules in its place. */
  readonly holder: () => Address | undefined;
}

export interface ServicesParts {
  readonly store: Store;
  readonly createCore: TermOptions['createCore'];
  /** Rejects with PORT_IN_USE. */
  readonly openDoor: (door: WhoSchedules & { readonly port: number }) => Promise<Door>;
  /** `address`: of the door. undefined: it answers no DNS. */
  readonly openDns?: ((dns: WhoSchedules & { readonly address: Address }) => Promise<Pick<Door, 'close'>>) | undefined;
}

export interface ServicesOptions extends ServicesParts {
  readonly masters: readonly Address[];
  /** undefined: the cluster is open. */
  readonly access: Access | undefined;
  /** Name of this process among those of the cluster; the same after a restart. */
  readonly holder: string;
  /** By which name others reach this machine. */
  readonly hostname: string;
  readonly isSecure: boolean;
  readonly port: number;
  /** Somebody asked for this port: no other will do. */
  readonly isPortWanted: boolean;
  /** Of tasks that name none. */
  readonly user: string;
  /** How long others may go before it. */
  readonly delayMs: number;
  readonly logger: Logger;
}

export interface ServicesHandle {
  readonly port: number;
  readonly url: string;
  /** Resolves when it was stopped; rejects when it could not go on. */
  readonly ended: Promise<void>;
  /** Gives the lease back. Never rejects. */
  stop(): Promise<void>;
}

/** Resolves when it answers HTTP. */
export async function startServices(options: ServicesOptions): Promise<ServicesHandle> {
  const { access, createCore, delayMs, holder, hostname, isSecure, logger, masters, store, user } = options;
  const stopping = new AbortController();
  const { signal } = stopping;
  let services: Services | undefined;
  let leadership: Leadership | undefined;
  const who: WhoSchedules = { services: () => services, holder: () => leadership?.holder };
  const door = await openDoor(options, who);
  const address = { host: hostname, port: door.port };
  const dns = await options.openDns?.({ ...who, address }).catch(async (error: unknown) => {
    await door.close();
    throw error;
  });
  const url = `${isSecure ? 'https' : 'http'}://${formatAddress(address)}`;
  const cluster = { access, masters };
  const term = { store, cluster, createCore, clock: systemClock, logger, user, hostname, url, signal };
  leadership = new Leadership({
    store,
    holder,
    address,
    delayMs,
    logger,
    signal,
    lead: (lease) =>
      runTerm(term, lease, (next) => {
        services = next;
      }),
  });
  logger.info({ url }, 'services are ready');
  const ended = leadership.run().finally(() => Promise.all([dns?.close(), door.close()]));
  // Who does not wait for the end need not handle it.
  ended.catch(() => undefined);
  return {
    port: door.port,
    url,
    ended,
    stop: () => {
      stopping.abort(new MesoError('REFUSED', 'services are stopping'));
      return ended.catch(() => undefined);
    },
  };
}

/** On the port that is wanted; where nobody asked for it, on any when it is taken: nothing else has to wait for that. */
async function openDoor(
  { isPortWanted, logger, openDoor: open, port }: ServicesOptions,
  of: WhoSchedules,
): Promise<Door> {
  try {
    return await open({ ...of, port });
  } catch (error) {
    if (isPortWanted || !(error instanceof MesoError) || error.code !== 'PORT_IN_USE') throw error;
    const door = await open({ ...of, port: 0 });
    logger.warn({ wanted: port, port: door.port }, 'the port of services is taken: they have another one');
    return door;
  }
}
