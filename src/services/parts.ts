/** Wires up the components of a services process: store, core, HTTP server and DNS. */

import { getHeapStatistics } from 'node:v8';
import { ClockStepDetector } from '../base/clock-steps.js';
import { systemClock } from '../base/system/clock.js';
import type { Logger } from '../base/system/logger.js';
import { createBufferedRandom, randomUuid } from '../base/system/random.js';
import type { Access } from '../client/access.js';
import type { SchedulerSettings } from '../client/services-channel.js';
import { Store } from '../client/store.js';
import type { Address } from '../net/address.js';
import type { TlsListenerConfig } from '../net/secure-port.js';
import { SERVICES_NAMESPACE } from '../wire/validation/store-call.js';
import type { AccessControl } from './auth/access-control.js';
import { ServicesCore } from './core/services-core.js';
import { type DnsOptions, startDns } from './dns/start-dns.js';
import { startHttp } from './http/server/server.js';
import { JobScheduler } from './jobs/job-scheduler.js';
import { RUN_DEADLINE_SETTLE_MS } from './jobs/run-clock.js';
import type { ServicesDeps } from './main.js';
import { matchOffersInTimeSlices } from './placement/matching/match-offers.js';
import { assignServicePorts } from './spec/network/service-ports.js';
import { nextDue } from './spec/schedule/next-due.js';
import { compressJob, decompressJob } from './store/archived-jobs.js';

export interface ServicesDepsOptions extends SchedulerSettings {
  readonly masters: readonly Address[];
  /** Credentials and CAs for calls to the masters. Undefined in an unsecured cluster. */
  readonly access: Access | undefined;
  readonly ip: string;
  /** TLS settings of the listener. Undefined for plain HTTP. */
  readonly secure?: TlsListenerConfig | undefined;
  /** DNS server settings. Undefined disables DNS. */
  readonly dns?: Pick<DnsOptions, 'port' | 'waitsForPort'> | undefined;
  /** Access control of the master that started this process. Undefined for a standalone process. */
  readonly accessControl?: AccessControl | undefined;
  readonly logger: Logger;
}

/** Maximum fraction of the store used to archive deleted apps, so that a deletion frees space even in a small store. */
const ARCHIVE_SHARE = 1 / 64;

export function createServicesDeps(options: ServicesDepsOptions): ServicesDeps {
  const { access, dns, hostname, ip, logger, masters, ownNames, secure, user } = options;
  const keys = secure?.keys;
  const clockSteps = new ClockStepDetector(RUN_DEADLINE_SETTLE_MS, systemClock.now());
  return {
    store: new Store({ access, masters, namespace: SERVICES_NAMESPACE }),
    createCore(storeBytes, jobArchiveBytes) {
      const random = createBufferedRandom();
      const memoryBytes = getHeapStatistics().heap_size_limit;
      const limits = { maxServicePort: options.maxServicePort, memoryBytes, storeBytes };
      const archive = { compress: compressJob, decompress: decompressJob, maxBytes: jobArchiveBytes };
      const core = new ServicesCore({
        random,
        uuid: randomUuid,
        match: matchOffersInTimeSlices,
        assignServicePorts,
        archiveBytes: () => storeBytes() * ARCHIVE_SHARE,
        ...limits,
        launchTimeoutMs: options.launchTimeoutMs,
        stabilityPeriodMs: options.stabilityPeriodMs,
        scopeSubnet: options.scopeSubnet,
        jobs: new JobScheduler({ random, nextDue, clockSteps, archive }),
      });
      return { core, view: core.view, jobs: core.jobs, limits };
    },
    openListener: (listener) =>
      startHttp({
        ...listener,
        ip,
        hostname,
        names: ownNames,
        masters,
        authorities: access && (() => access.authorities),
        secure,
        trust: keys && { keys, role: 'master' },
        defaultUser: user,
        maxServicePort: options.maxServicePort,
        accessControl: options.accessControl,
        logger,
      }),
    openDns: dns && ((locator) => startDns({ ...locator, ...dns, ip, masters, access, logger })),
  };
}
