/** Creates a leadership term with a new master id, allocator and core. */
import type { Instant } from '../../base/clock.js';
import { systemClock } from '../../base/system/clock.js';
import type { Logger } from '../../base/system/logger.js';
import { createBufferedRandom, randomUuid } from '../../base/system/random.js';
import type { Endpoint } from '../../net/address.js';
import { masterListOf } from '../../net/learned-masters.js';
import type { AllocatorOptions } from '../../offers/allocator/allocator.js';
import type { MembersPicture } from '../../raft/node/protocol.js';
import type { Approver } from '../../security/rules/approver.js';
import type { MasterConfig } from '../config/master-config.js';
import { advertisedAddress } from '../lifecycle/own-address.js';
import type { SecuredMaster } from './authority/secured-master.js';
import type { Doorman } from './callers/doorman.js';
import { createMasterCore, type MasterCore } from './core/master-core.js';
import type { DocumentDesk } from './documents/document-desk.js';
import { DriverAuthentication } from './drivers/authentication.js';
import type { DriverParts } from './drivers/drivers.js';
import type { Sights } from './http/sights.js';
import { createMasterInfo } from './identity.js';
import type { MasterStartOptions } from './master-handle.js';
import type { MasterShell } from './master-shell.js';
import { MasterTerm } from './master-term.js';
import type { MasterMetrics } from './metrics/master-metrics.js';
import type { Lineage } from './registry/lineage.js';
import type { Registry } from './registry/registry.js';

/** The dependencies shared by all terms of a master. */
export interface TermParts {
  readonly config: MasterConfig;
  readonly logger: Logger;
  readonly options: MasterStartOptions;
  readonly startedAt: Instant;
  readonly bound: Endpoint;
  readonly allocatorOptions: AllocatorOptions;
  readonly approver: Approver;
  readonly doorman: Doorman;
  readonly documents: DocumentDesk;
  readonly sights: Sights;
  readonly secured: SecuredMaster | undefined;
  readonly metrics: MasterMetrics;
  readonly registry: Pick<Registry, 'propose'>;
  readonly lineage: Lineage;
  /** Undefined with --no-v0-drivers. */
  readonly drivers: DriverParts | undefined;
  members(): Promise<MembersPicture>;
  acceptedCount(): number;
  onFatal(error: unknown): void;
}

export function createTerm(owner: MasterShell, parts: TermParts): MasterTerm {
  const { config, logger, options } = parts;
  const owners = parts.secured?.owners;
  // A new id each time: ids of frameworks, agents and offers begin with it and count from 0 in each term.
  const masterInfo = createMasterInfo({
    id: randomUuid(),
    address: advertisedAddress(config, parts.bound),
    domain: config.domain,
  });
  const allocator = parts.metrics.createAllocator(parts.allocatorOptions, () => core.view.allocationDueMs);
  const core: MasterCore = createMasterCore({
    config,
    masterInfo,
    allocator,
    approver: parts.approver,
    random: createBufferedRandom(),
    startedAt: parts.startedAt,
    ownerOf: owners && ((agentId) => owners.ownerOf(agentId)),
  });
  return new MasterTerm({
    config,
    logger,
    clock: systemClock,
    masterInfo,
    core,
    allocator,
    registry: parts.registry,
    lineage: parts.lineage,
    documents: parts.documents,
    sights: parts.sights,
    nextConnectionId: () => owner.nextConnectionId(),
    acceptedCount: () => parts.acceptedCount(),
    leaderElsewhere: () => owner.leaderElsewhere(),
    streamLimits: options.streamLimits,
    linkLimits: options.linkLimits,
    owners,
    line: parts.secured?.line,
    keysNoticeFor: (nodeId) => parts.secured?.keysNoticeFor(nodeId),
    readMasters: async () => masterListOf((await parts.members()).members.map(({ apiAddress }) => apiAddress)),
    drivers: parts.drivers && {
      ...parts.drivers,
      authentication: new DriverAuthentication({
        doorman: parts.doorman,
        postOffice: parts.drivers.postOffice,
        masterPid: masterInfo.pid ?? '',
        logger,
      }),
    },
    onFatal: (error) => parts.onFatal(error),
  });
}
