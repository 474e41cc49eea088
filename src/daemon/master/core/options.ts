/** Dependencies and settings of the master core. Every limit of the core is either here or in limits.ts. */

import type { Instant } from '../../../base/clock.js';
import type { Random } from '../../../base/random.js';
import type { Allocator } from '../../../offers/allocator/allocator.js';
import type { Approver } from '../../../security/rules/approver.js';
import type * as mesos from '../../../wire/gen/mesos.js';
import type { MasterConfig } from '../../config/master-config.js';
import type { ClusterImages } from './cluster-images.js';
import type { DriverVolumeOwners } from './driver-volumes.js';
import type { Secrets } from './secrets.js';
import type { TeamPlanner } from './teams.js';

/** The subset of `MasterConfig` that the core uses. */
export type MasterCoreConfig = Pick<
  MasterConfig,
  | 'allocationIntervalMs'
  | 'offerTimeoutMs'
  | 'rescindHeldOffersAfterMs'
  | 'maxOfferFraction'
  | 'claims'
  | 'preemptionGraceMs'
  | 'longRunningFrameworks'
  | 'offerConstraintsRe2MaxMem'
  | 'offerConstraintsRe2MaxProgramSize'
  | 'agentPingTimeoutMs'
  | 'maxAgentPingTimeouts'
  | 'agentReregisterTimeoutMs'
  | 'absentAgentTimeoutMs'
  | 'requireAgentDomain'
  | 'allocatorAgentRecoveryFactor'
  | 'allocatorRecoveryTimeoutMs'
  | 'roles'
  | 'weights'
  | 'rootSubmissions'
  | 'maxCompletedFrameworks'
  | 'maxCompletedTasksPerFramework'
  | 'maxUnreachableTasksPerFramework'
  | 'maxOperatorEventStreamSubscribers'
  | 'agentRemovalRateLimit'
  | 'recoveryAgentRemovalLimitPercent'
  | 'registryGcIntervalMs'
  | 'registryMaxAgentAgeMs'
  | 'registryMaxAgentCount'
>;

export interface MasterCoreOptions {
  readonly config: MasterCoreConfig;
  /**
   * This master's identity. `id` prefixes every framework, agent and offer id, and `domain` is the master's fault
   * domain.
   */
  readonly masterInfo: mesos.MasterInfo;
  /** The core takes ownership of the allocator. Other code may only call `explain` and `snapshot`, between steps. */
  readonly allocator: Allocator;
  /** Authorizes actions and reads. */
  readonly approver: Approver;
  /** The secret store. If undefined, no secret exists. */
  readonly secrets?: Secrets | undefined;
  /** The roles that own each driver volume. Undefined in an unsecured cluster, where no account is bound to roles. */
  readonly driverVolumes?: DriverVolumeOwners | undefined;
  readonly images?: ClusterImages | undefined;
  /** Computes the record changes that store or delete a team. Undefined in an unsecured cluster. */
  readonly teamPlanner?: TeamPlanner | undefined;
  /** The scheme of the agents' URLs in offers. The default is `http`. */
  readonly agentScheme?: 'http' | 'https' | undefined;
  readonly random: Random;
  readonly startedAt: Instant;
  /**
   * Returns the id of the node that registered an agent. The result is undefined if unknown, as it always is without
   * agent certificates.
   */
  readonly ownerOf?: ((agentId: string) => string | undefined) | undefined;
  /** Returns how long the master's oldest unprocessed input may have waited, in ms. By default, none waits. */
  readonly inputDelayMs?: (() => number) | undefined;
  /**
   * Maximum units of incremental work per step (default 500). A unit, such as one task or message, takes 2 to 10
   * microseconds. The budget does not affect results.
   */
  readonly stepBudget?: number | undefined;
  /** Overrides `MAX_DECODED_TASKS`. It does not affect results. */
  readonly maxDecodedTasks?: number | undefined;
}
