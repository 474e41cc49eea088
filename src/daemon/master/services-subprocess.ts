/** Starts the services subprocess with the master's addresses and identity, and forwards later changes to it. */
import { resolve } from 'node:path';
import { currentUserName } from '../../base/system/account.js';
import { systemClock } from '../../base/system/clock.js';
import { deferred } from '../../base/system/deferred.js';
import type { Logger } from '../../base/system/logger.js';
import { bearer } from '../../client/access.js';
import type { ExpiringAuthorization } from '../../client/renewed-access.js';
import type { ServicesSettings } from '../../client/services-channel.js';
import type { Endpoint } from '../../net/address.js';
import { isWildcard, loopbackForWildcard } from '../../net/ip.js';
import type { KeyRing } from '../../net/key-ring.js';
import type { TlsListenerConfig } from '../../net/secure-port.js';
import { SERVICES_CALLER } from '../../security/caller.js';
import { issueTicket, MASTERS_AUDIENCE } from '../../security/tickets/tickets.js';
import type { MasterConfig } from '../config/master-config.js';
import { allowedHostHeaderNames } from '../lifecycle/own-address.js';
import type { ServicesAccessHandler } from './auth/services-access.js';
import { ServicesProcessSupervisor } from './services-child.js';

export interface ServicesSubprocessDeps {
  readonly config: MasterConfig;
  readonly logger: Logger;
  /** The master's listening address. */
  readonly bound: Endpoint;
  /** The master's advertised hostname. */
  readonly hostname: string;
  /** Resolves once the master has opened its registry. The subprocess gets its settings only then. */
  readonly memberId: Promise<string>;
  /** The TLS settings of the master's port, which the subprocess shares. Undefined for plain HTTP. */
  readonly secure: TlsListenerConfig | undefined;
  /** The master's keys. Undefined in an open cluster. */
  readonly keys: KeyRing | undefined;
  readonly access: ServicesAccessHandler;
  isLeading(): boolean;
}

/** Marathon's default port. */
const DEFAULT_PORT = 8080;
/** Start delay on followers. It favours the leader's subprocess, which is closest to everything that it needs. */
const DELAY_MS = 2_000;
const NOBODY = 'nobody';

export interface ServicesSubprocess {
  /** Resolves to the URL of the services API when it first starts serving. */
  readonly url: Promise<string>;
  stop(): Promise<void>;
}

export function startServicesSubprocess(deps: ServicesSubprocessDeps): ServicesSubprocess {
  const { access, config, keys, logger, secure } = deps;
  const url = deferred<string>();
  const child = new ServicesProcessSupervisor({
    logger,
    memoryBytes: config.servicesMemoryBytes,
    settings: () => settingsOf(deps),
    ticket: keys && (() => ticketOf(keys)),
    access,
    onServing: url.resolve,
  });
  const unsubscribes = [
    access.onAccountsChanged(() => child.send({ kind: 'accounts-changed' })),
    keys?.onChange((identity) => child.send({ kind: 'identity', identity })),
    secure?.onCertificateChange?.((certificate) => child.send({ kind: 'shown', certificate })),
  ];
  child.start();
  return {
    url: url.promise,
    stop: () => {
      for (const end of unsubscribes) end?.();
      return child.stop();
    },
  };
}

async function settingsOf(deps: ServicesSubprocessDeps): Promise<ServicesSettings> {
  const { bound, config, isLeading, keys, memberId, secure } = deps;
  const holder = await memberId;
  const { logLevel, port, servicesPort, servicesUser } = config;
  return {
    master: { host: isWildcard(bound.ip) ? loopbackForWildcard(bound.ip) : bound.ip, port: bound.port },
    holder,
    ip: config.ip,
    port: servicesPort ?? (port === 0 ? 0 : DEFAULT_PORT),
    isPortWanted: servicesPort !== undefined,
    dnsPort: config.dnsPort,
    hostname: deps.hostname,
    ownNames: allowedHostHeaderNames(config),
    user: servicesUser ?? (process.geteuid?.() === 0 ? NOBODY : currentUserName()),
    launchTimeoutMs: config.taskLaunchTimeoutMs,
    stabilityPeriodMs: config.stabilityPeriodMs,
    maxServicePort: config.maxServicePort,
    scopeSubnet: config.scopeSubnet,
    // The subprocess has another working directory.
    csiPluginConfigDir: config.csiPluginConfigDir && resolve(config.csiPluginConfigDir),
    delayMs: isLeading() ? 0 : DELAY_MS,
    logLevel,
    tls: secure && {
      identity: keys?.identity,
      plain: secure.plain,
      rules: secure.rules,
      shown: secure.shown,
    },
    isSecured: keys !== undefined,
    accessControl: deps.access.settings,
  };
}

async function ticketOf({ identity }: KeyRing): Promise<ExpiringAuthorization> {
  const { expiresAtMs, ticket } = await issueTicket(SERVICES_CALLER, {
    audience: MASTERS_AUDIENCE,
    identity,
    nowMs: systemClock.now().unixMs,
  });
  return { authorization: bearer(ticket), expiresAt: expiresAtMs / 1000 };
}
