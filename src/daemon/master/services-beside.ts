/** What the process of services is told by its master: where both are, who they are, and what changes of that. */
import { accountName } from '../../base/system/account.js';
import { systemClock } from '../../base/system/clock.js';
import type { Logger } from '../../base/system/logger.js';
import { bearer } from '../../client/access.js';
import type { Shown } from '../../client/renewed-access.js';
import type { ServicesSettings } from '../../client/services-channel.js';
import type { Endpoint } from '../../net/address.js';
import { isWildcard, loopbackOf } from '../../net/ip.js';
import type { KeyRing } from '../../net/key-ring.js';
import type { SecurePort } from '../../net/secure-port.js';
import { deferred } from '../../runtime/deferred.js';
import { SERVICES } from '../../security/caller.js';
import { issueTicket, MASTERS } from '../../security/tickets/tickets.js';
import type { MasterConfig } from '../config/master-config.js';
import { ownNames } from '../lifecycle/own-address.js';
import type { ServicesAccess } from './callers/services-access.js';
import { ServicesChild } from './services-child.js';

export interface ServicesSurroundings {
  readonly config: MasterConfig;
  readonly logger: Logger;
  /** Where the master listens. */
  readonly bound: Endpoint;
  /** By which name others reach it. */
  readonly hostname: string;
  /** Known when it has opened its registry; nothing begins before that. */
  readonly memberId: Promise<string>;
  /** As the master's own port; undefined: plain HTTP. */
  readonly secure: SecurePort | undefined;
  /** undefined: the cluster is open. */
  readonly keys: KeyRing | undefined;
  readonly access: ServicesAccess;
  isLeading(): boolean;
}

/** Where clients of Marathon look. */
const USUAL_PORT = 8080;
/** The one beside the leader goes first: it is nearest to all that it needs. */
const DELAY_MS = 2_000;
const NOBODY = 'nobody';

export interface ServicesBeside {
  /** Of its API, as soon as that answers for the first time. */
  readonly url: Promise<string>;
  stop(): Promise<void>;
}

export function startServicesBeside(surroundings: ServicesSurroundings): ServicesBeside {
  const { access, config, keys, logger, secure } = surroundings;
  const url = deferred<string>();
  const child = new ServicesChild({
    logger,
    memoryBytes: config.servicesMemoryBytes,
    settings: () => settingsOf(surroundings),
    ticket: keys && (() => ticketOf(keys)),
    access,
    onServing: url.resolve,
  });
  const endings = [
    access.onAccountsChanged(() => child.tell({ kind: 'accounts-changed' })),
    keys?.onChange((identity) => child.tell({ kind: 'identity', identity })),
    secure?.onShown?.((certificate) => child.tell({ kind: 'shown', certificate })),
  ];
  child.start();
  return {
    url: url.promise,
    stop: () => {
      for (const end of endings) end?.();
      return child.stop();
    },
  };
}

async function settingsOf(surroundings: ServicesSurroundings): Promise<ServicesSettings> {
  const { bound, config, isLeading, keys, memberId, secure } = surroundings;
  const holder = await memberId;
  const { logLevel, port, servicesPort, servicesUser } = config;
  return {
    master: { host: isWildcard(bound.ip) ? loopbackOf(bound.ip) : bound.ip, port: bound.port },
    holder,
    ip: config.ip,
    port: servicesPort ?? (port === 0 ? 0 : USUAL_PORT),
    isPortWanted: servicesPort !== undefined,
    dnsPort: config.dnsPort,
    hostname: surroundings.hostname,
    ownNames: ownNames(config),
    user: servicesUser ?? (process.geteuid?.() === 0 ? NOBODY : accountName()),
    launchTimeoutMs: config.taskLaunchTimeoutMs,
    delayMs: isLeading() ? 0 : DELAY_MS,
    logLevel,
    tls: secure && {
      identity: keys?.identity,
      plain: secure.plain,
      rules: secure.rules,
      shown: secure.shown,
    },
    isSecured: keys !== undefined,
    accessControl: surroundings.access.settings,
  };
}

async function ticketOf({ identity }: KeyRing): Promise<Shown> {
  const { expiresAtMs, ticket } = await issueTicket(SERVICES, {
    audience: MASTERS,
    identity,
    nowMs: systemClock.now().unixMs,
  });
  return { authorization: bearer(ticket), expiresAt: expiresAtMs / 1000 };
}
