/** What the scheduler knows about an agent, apart from its offers. */
import type * as mesos from '../../wire/gen/mesos.js';
import type { TaskSize } from '../api/records/queues.js';

export interface SchedulerAgent {
  readonly id: string;
  readonly host: string;
  /** Undefined until the agent has registered with the current leader. */
  readonly ip?: string | undefined;
  /** The agent's resources without revocable ones. Undefined if the leader does not know them. */
  readonly total?: TaskSize | undefined;
  readonly isDraining: boolean;
  /** The exhausted host resource, if that is the only reason for `isDraining`. */
  readonly full?: string | undefined;
  /**
   * Set if the agent failed to create a sandbox. While `avoided`, it gets no tasks. After that backoff it is
   * `on-trial`: other agents are preferred until a task starts on it or the failure expires.
   */
  readonly launchFault?: 'avoided' | 'on-trial' | undefined;
  /** True if the agent is disconnected from the master. */
  readonly isAway?: boolean | undefined;
  /** True if the agent is away because it has not re-registered since an election. */
  readonly isRecovered?: boolean | undefined;
  /** True if the master has stopped waiting for the disconnected agent. */
  readonly isUnreachable?: boolean | undefined;
  /** Start of the agent's next maintenance window, in Unix ms. */
  readonly unavailableAt?: number | undefined;
  readonly attributes: readonly mesos.Attribute[];
  /** True if the agent can run containers through Docker Engine. */
  readonly hasEngine?: boolean | undefined;
  /** True for an agent of an earlier release, which runs every image with Mesos semantics. */
  readonly lacksDockerSemantics?: boolean | undefined;
  /** The agent's resources whose reservation has labels. Undefined if the master is older than 0.2.0+142d5a1. */
  readonly reserved?: readonly mesos.Resource[] | undefined;
  /** True if `reserved` includes the effect of operations that the agent has not confirmed. */
  readonly hasPendingOperations?: boolean | undefined;
  /** True for an agent of an earlier release, which cannot give a task its secrets and files. */
  readonly lacksSecretSupport?: boolean | undefined;
  /** True if the agent cannot run tasks in a scope, because it is too old or lacks the built-in bridge. */
  readonly lacksScopeSupport?: boolean | undefined;
  /** True for an agent before 0.3.0, which needs a Docker Engine for the parameters of `wire/container-settings.ts`. */
  readonly lacksContainerSettings?: boolean | undefined;
  /** True if the agent does not support private ports, because it is older than 0.3.0 or lacks the built-in bridge. */
  readonly lacksPrivatePorts?: boolean | undefined;
  /**
   * The scopes that the agent cannot run because it lacks private ports, by `scopeKey`. The core keeps this map
   * current.
   */
  readonly excludedScopes?: ReadonlyMap<string, unknown> | undefined;
  readonly region?: string | undefined;
  readonly zone?: string | undefined;
}
