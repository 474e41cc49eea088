/** Creates a leadership term with a new master id, allocator and core. */

import type { Instant } from '../../../base/clock.js';
import { systemClock } from '../../../base/system/clock.js';
import type { Logger } from '../../../base/system/logger.js';
import { createBufferedRandom, randomUuid } from '../../../base/system/random.js';
import type { Auditor } from '../../../http/audit/auditor.js';
import type { Endpoint } from '../../../net/address.js';
import { buildMasterList } from '../../../net/learned-masters.js';
import type { AllocatorOptions } from '../../../offers/allocator/allocator.js';
import type { RaftMembersView } from '../../../raft/node/protocol.js';
import type { Approver } from '../../../security/rules/approver.js';
import type { MasterConfig } from '../../config/master-config.js';
import { advertisedAddress } from '../../lifecycle/own-address.js';
import type { MasterAuthenticator } from '../auth/master-authenticator.js';
import type { VisibilityFilterCache } from '../auth/visibility-filters.js';
import type { MasterSecurityComponents } from '../ca/secured-master.js';
import type { ClusterImages } from '../core/cluster-images.js';
import type { DriverVolumeOwners } from '../core/driver-volumes.js';
import { createMasterCore, type MasterCore } from '../core/master-core.js';
import type { Secrets } from '../core/secrets.js';
import type { TeamPlanner } from '../core/teams.js';
import { DriverAuthentication } from '../drivers/authentication.js';
import type { DriverDeps } from '../drivers/drivers.js';
import type { MasterStartOptions } from '../master-handle.js';
import type { MasterMetrics } from '../metrics/master-metrics.js';
import type { ClusterLineage } from '../registry/lineage.js';
import type { Registry } from '../registry/registry.js';
import type { ResponseCache } from '../state-cache/response-cache.js';
import { createMasterInfo } from './identity.js';
import type { MasterShell } from './master-shell.js';
import { MasterTerm, type MasterTermOptions } from './master-term.js';

/** The dependencies shared by all terms of a master. */
export interface TermDeps {
  readonly config: MasterConfig;
  readonly logger: Logger;
  readonly options: MasterStartOptions;
  readonly startedAt: Instant;
  readonly bound: Endpoint;
  readonly allocatorOptions: AllocatorOptions;
  readonly approver: Approver;
  readonly auditor: Auditor | undefined;
  readonly secrets: Secrets;
  readonly driverVolumes: DriverVolumeOwners | undefined;
  readonly images: ClusterImages;
  readonly teamPlanner: TeamPlanner | undefined;
  readonly masterAuthenticator: MasterAuthenticator;
  readonly responseCache: ResponseCache;
  readonly visibilityFilters: VisibilityFilterCache;
  readonly secured: MasterSecurityComponents | undefined;
  readonly metrics: MasterMetrics;
  readonly registry: Pick<Registry, 'propose'>;
  readonly lineage: ClusterLineage;
  readonly usageStore: MasterTermOptions['usageStore'];
  /** Undefined with --no-v0-drivers. */
  readonly drivers: DriverDeps | undefined;
  members(): Promise<RaftMembersView>;
  acceptedCount(): number;
  onFatal(error: unknown): void;
}

export function createTerm(owner: MasterShell, deps: TermDeps): MasterTerm {
  const { config, logger, options } = deps;
  const owners = deps.secured?.owners;
  // Each term needs a new master id: it prefixes framework, agent and offer ids, whose counters restart at 0.
  const masterInfo = createMasterInfo({
    id: randomUuid(),
    address: advertisedAddress(config, deps.bound),
    domain: config.domain,
  });
  const allocator = deps.metrics.createAllocator(deps.allocatorOptions, () => core.view.allocationDueMs);
  const core: MasterCore = createMasterCore({
    config,
    masterInfo,
    allocator,
    approver: deps.approver,
    secrets: deps.secrets,
    driverVolumes: deps.driverVolumes,
    images: deps.images,
    teamPlanner: deps.teamPlanner,
    agentScheme: deps.secured?.cluster?.mode === 'required' ? 'https' : 'http',
    random: createBufferedRandom(),
    startedAt: deps.startedAt,
    ownerOf: owners && ((agentId) => owners.ownerOf(agentId)),
    inputDelayMs: () => term.links.registrationDelayMs + term.loop.delayMs,
  });
  const term: MasterTerm = new MasterTerm({
    config,
    logger,
    clock: systemClock,
    auditor: deps.auditor,
    masterInfo,
    core,
    allocator,
    registry: deps.registry,
    lineage: deps.lineage,
    usageStore: deps.usageStore,
    responseCache: deps.responseCache,
    visibilityFilters: deps.visibilityFilters,
    nextConnectionId: () => owner.nextConnectionId(),
    acceptedCount: () => deps.acceptedCount(),
    leaderElsewhere: () => owner.leaderElsewhere(),
    streamLimits: options.streamLimits,
    linkLimits: options.linkLimits,
    owners,
    clusterIds: deps.secured?.clusterIds,
    keysNoticeFor: (nodeId) => deps.secured?.keysNoticeFor(nodeId),
    readMasters: async () => buildMasterList((await deps.members()).members.map(({ apiAddress }) => apiAddress)),
    drivers: deps.drivers && {
      ...deps.drivers,
      authentication: new DriverAuthentication({
        masterAuthenticator: deps.masterAuthenticator,
        transport: deps.drivers.transport,
        masterPid: masterInfo.pid ?? '',
        logger,
      }),
    },
    onFatal: (error) => deps.onFatal(error),
  });
  return term;
}
