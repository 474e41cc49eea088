import type { NamedAddress } from '../../raft/node/settings.js';
import type { AuthenticationConfig } from './authentication-flags.js';
import type { AuthorizationConfig } from './authorization-flags.js';
import type { DaemonConfig } from './daemon-config.js';
import type { ServicesConfig } from './services-flags.js';
import type { ZooKeeperConfig } from './zookeeper-flags.js';

/** Validated settings of a master; one field per flag (docs/protocol.md#flags). */
export interface MasterConfig
  extends DaemonConfig,
    AuthenticationConfig,
    AuthorizationConfig,
    ServicesConfig,
    ZooKeeperConfig {
  /** This master's Raft member name: 1 to 63 letters, digits, dots, dashes or underscores. */
  readonly name: string;
  /** The first masters of a new cluster, this one included. */
  readonly peers?: readonly NamedAddress[] | undefined;
  /** HOST:PORT of a member's Raft port. */
  readonly join?: string | undefined;
  /** HOST:PORT of the master API to which `token` is presented. By default, derived from the Raft address in `join`. */
  readonly joinHttp?: string | undefined;
  /** File with the CA for the cluster that this master bootstraps. */
  readonly securityFile?: string | undefined;
  readonly raftIp: string;
  /** 0: any free port. */
  readonly raftPort: number;
  readonly raftAdvertiseIp?: string | undefined;
  readonly raftReads: 'quorum' | 'lease';
  readonly cluster?: string | undefined;
  readonly allocationIntervalMs: number;
  /** undefined: offers do not time out. */
  readonly offerTimeoutMs?: number | undefined;
  /** undefined: frameworks may hold offers as long as they like. */
  readonly rescindHeldOffersAfterMs?: number | undefined;
  /** undefined: an offer may hold all of an agent. */
  readonly maxOfferFraction?: number | undefined;
  /** undefined: frameworks may have any number of offers outstanding. */
  readonly maxOffersPerFramework?: number | undefined;
  /** Limit on the total size of keys and values in all store namespaces. */
  readonly storeLimitBytes: number;
  readonly offerConstraintsRe2MaxMem: number;
  readonly offerConstraintsRe2MaxProgramSize: number;
  readonly agentPingTimeoutMs: number;
  readonly maxAgentPingTimeouts: number;
  readonly agentReregisterTimeoutMs: number;
  /**
   * Time after an election at which agents that have not reregistered are marked unreachable, provided that most agents
   * are back. Undefined if `agentReregisterTimeoutMs` was set explicitly; then only that timeout applies.
   */
  readonly absentAgentTimeoutMs?: number | undefined;
  /** Path of the whitelist file, which is reread every 5 s. If undefined, every agent is allowed. */
  readonly whitelist?: string | undefined;
  readonly requireAgentDomain: boolean;
  readonly minAllocatableResources: string;
  readonly roleSorter: 'drf' | 'random';
  readonly frameworkSorter: 'drf' | 'random';
  readonly fairSharingExcludedResourceNames: readonly string[];
  readonly filterGpuResources: boolean;
  /** Role whitelist. If undefined, any role is allowed. */
  readonly roles?: readonly string[] | undefined;
  readonly weights: Readonly<Record<string, number>>;
  readonly rootSubmissions: boolean;
  /** Whether standby masters relay agent connections to the leader. Defaults to true in a secured cluster. */
  readonly relayAgents?: boolean | undefined;
  readonly v0Drivers: boolean;
  /** The UPID of a driver must be at the address that its messages come from. */
  readonly requirePeerAddressIpMatch: boolean;
  readonly maxCompletedFrameworks: number;
  readonly maxCompletedTasksPerFramework: number;
  readonly maxUnreachableTasksPerFramework: number;
  readonly maxOperatorEventStreamSubscribers: number;
  readonly publishPerFrameworkMetrics: boolean;
  /** At most `count` agent removals per `perMs`. Undefined means no limit. */
  readonly agentRemovalRateLimit?: { readonly count: number; readonly perMs: number } | undefined;
  readonly recoveryAgentRemovalLimitPercent: number;
  /** Fraction of agents (0 to 1) that must reregister after a failover before offers resume, if quotas are set. */
  readonly allocatorAgentRecoveryFactor: number;
  readonly allocatorRecoveryTimeoutMs: number;
  readonly registryGcIntervalMs: number;
  readonly registryMaxAgentAgeMs: number;
  readonly registryMaxAgentCount: number;
}
