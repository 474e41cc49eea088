/** What the scheduler knows about an agent, apart from its offers. */

import type { AgentFeatures } from '../../wire/agent-features.js';
import type * as mesos from '../../wire/gen/mesos.js';
import type { AgentStorage } from '../../wire/network-volumes.js';
import type { VolumeIdentity } from '../../wire/volume-identity.js';
import type { TaskSize } from '../records/queues.js';

/** What decides whether an agent can run a task, apart from its resources and attributes. */
export interface AgentSupport {
  readonly features?: AgentFeatures | undefined;
  /** Set by the core for an agent that cannot reach private ports: the scopes that have such ports, by `scopeKey`. */
  readonly excludedScopes?: ReadonlyMap<string, unknown> | undefined;
  /** Set by the core for an agent without `cgroups/mem`, which still accepts the memory limit of a team's task. */
  readonly isTeamRole?: ((role: string) => boolean) | undefined;
}

export interface SchedulerAgent extends AgentSupport {
  readonly id: string;
  readonly host: string;
  /** The machine's own name, if `host` is an IP address and no other agent advertises that name. */
  readonly machineName?: string | undefined;
  /** Undefined until the agent has registered with the current leader. */
  readonly ip?: string | undefined;
  /** The agent's resources without revocable ones. Undefined if the leader does not know them. */
  readonly total?: TaskSize | undefined;
  readonly isDraining: boolean;
  /** The exhausted host resource, if that is the only reason for `isDraining`. */
  readonly full?: string | undefined;
  /** Whether `full` means that its launches hang. Its running tasks are then unaffected. */
  readonly isStuck?: boolean | undefined;
  /**
   * Set if the agent failed to create a sandbox. While `avoided`, it gets no tasks. After that backoff it is
   * `on-trial`: other agents are preferred until a task starts on it or the failure expires.
   */
  readonly launchFault?: 'avoided' | 'on-trial' | undefined;
  /** Whether tasks above their reservations use most of its memory, so that other agents are preferred. */
  readonly isShortOfMemory?: boolean | undefined;
  /** True if the agent is disconnected from the master. */
  readonly isAway?: boolean | undefined;
  /** Set if the agent's link is open but it has missed a ping, in Unix ms. Reports count it as away, but placement does not. */
  readonly silentSince?: number | undefined;
  /** True if the agent is away because it has not re-registered since an election. */
  readonly isRecovered?: boolean | undefined;
  /** True if the master has stopped waiting for the disconnected agent. */
  readonly isUnreachable?: boolean | undefined;
  /** Start of the agent's next maintenance window, in Unix ms. */
  readonly unavailableAt?: number | undefined;
  readonly attributes: readonly mesos.Attribute[];
  /** The agent's resources whose reservation has labels. Undefined if the master is older than 0.2.0+142d5a1. */
  readonly reserved?: readonly mesos.Resource[] | undefined;
  /** The identities of the agent's persistent volumes. Undefined if the agent is away, or it or the master is older than 0.5.0. */
  readonly volumes?: readonly VolumeIdentity[] | undefined;
  /** The agent's CSI nodes and network mounts. Undefined if `volumes` is, or if the agent has neither. */
  readonly storage?: AgentStorage | undefined;
  /** True if `reserved` includes the effect of operations that the agent has not confirmed. */
  readonly hasPendingOperations?: boolean | undefined;
  readonly region?: string | undefined;
  readonly zone?: string | undefined;
}
