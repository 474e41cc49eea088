/** What waiting instances and runs are waiting for. */

import type { AgentFeature } from '../../wire/agent-features.js';
import type { ClaimStatus_Reason } from '../../wire/gen/mesoctl-claims.js';

export interface LaunchQueueStatus {
  readonly count: number;
  readonly since: number;
  /** Remaining launch backoff in ms; 0 if the instances wait only for offers. */
  readonly delayLeftMs: number;
  /** The leader's description of the quota limit that the instances would exceed. Releases before 0.3.0 do not report it. */
  readonly quotaLimit?: string | undefined;
  /** Sentences about the agents that are avoided because launches failed there. */
  readonly avoidance?: string | undefined;
  /** The hosts for which the instances wait, because their host paths have the app's data. */
  readonly homeHosts?: readonly string[] | undefined;
  /** `instances: all` only: the agents that lack the resources or a feature for their instance. Undefined if there are none. */
  readonly fullAgents?: FullAgents | undefined;
  /** A feature that the app needs, and that an agent which meets its constraints lacks. */
  readonly missingFeature?: AgentFeature | undefined;
  /** True if every agent that meets the app's constraints lacks a feature, such as `missingFeature`. */
  readonly isUnsupported?: boolean | undefined;
  /** Set if all agents that meet the app's constraints are too small even when idle: their maximum of each resource. */
  readonly largestAgent?: TaskSize | undefined;
  readonly offers: {
    readonly processed: number;
    readonly unused: number;
    readonly lastUnusedAt?: number | undefined;
    readonly lastUsedAt?: number | undefined;
    /**
     * Offer rejection counts from the last placement pass that had an offer for the app's role. Reasons are named,
     * ordered and counted as in Marathon.
     */
    readonly rejects: readonly OfferRejectionCount[];
  };
}

export interface FullAgents {
  readonly count: number;
  /** The first few of these agents. `reason` is undefined if no offer of the agent was recorded. */
  readonly first: readonly {
    readonly agentId: string;
    readonly host: string;
    readonly reason?: OfferRejectionReason | undefined;
    readonly missingFeature?: AgentFeature | undefined;
  }[];
}

export type OfferRejectionReason =
  | 'UnfulfilledRole'
  | 'UnfulfilledConstraint'
  | 'NoCorrespondingReservationFound'
  | 'AgentMaintenance'
  | 'InsufficientCpus'
  | 'InsufficientMemory'
  | 'InsufficientDisk'
  | 'InsufficientGpus'
  | 'InsufficientPorts'
  | 'DeclinedScarceResources';

export interface OfferRejectionCount {
  readonly reason: OfferRejectionReason;
  readonly declined: number;
  readonly processed: number;
}

export interface QueuedRun {
  readonly runId: string;
  readonly jobId: string;
  readonly role: string;
  /** Sentences about the agents that are avoided because launches failed there. */
  readonly avoidance?: string | undefined;
  /** Position among the runs of the role, starting at 1. Undefined while the run may not start (`RunBlocker`). */
  readonly position?: number | undefined;
  /** The account that the run is charged to. Undefined in a cluster without accounts. */
  readonly account?: string | undefined;
  readonly priority: number;
  /** The resources of one task, and the number of waiting tasks. Sizes are in MB. */
  readonly needs: TaskSize & { readonly count: number; readonly isGang: boolean };
  readonly since: number;
  readonly reason: WaitReason;
  /**
   * The account's share of the role's recent usage, from 0 to 1. A lower share ranks first. Releases before 0.3.0
   * report neither this field nor those below.
   */
  readonly usageShare?: number | undefined;
  /**
   * The latest expected start of the run's next task, in Unix ms, unless higher-ranked work arrives or an agent fails.
   */
  readonly estimatedStartAt?: number | undefined;
  readonly plan?: PlannedStart | undefined;
  /** True if the start is unknown, and a quota guarantee could take resources from preemptible runs of other roles. */
  readonly lacksGuarantee?: true | undefined;
}

/** Where a run's next task is planned, and what it waits for there. */
export interface PlannedStart {
  /** Host names of the first few planned agents. */
  readonly hosts: readonly string[];
  /** The resources of which too little is free now. */
  readonly lacking: readonly (keyof TaskSize)[];
  /** True if enough CPUs and memory are free, but they are set aside for tasks that use GPUs. */
  readonly sparesGpus?: true | undefined;
  /** The id of a lower-ranked run that would miss its estimated start if this run started earlier. */
  readonly yieldsTo?: string | undefined;
}

export type TaskSize = Readonly<Record<'cpus' | 'mem' | 'disk' | 'gpus', number>>;

/** Why a run may not start, whatever resources are free. */
export type RunBlocker =
  /** `account` has suspended the run. */
  | { readonly type: 'held'; readonly account?: string | undefined }
  /** The run may start from `at`, in Unix ms. */
  | { readonly type: 'start-time'; readonly at: number }
  | { readonly type: 'parent'; readonly runIds: readonly string[] }
  /** The array has reached its limit of concurrent indexes: its own `%N` setting, or the global maximum. */
  | { readonly type: 'array-limit'; readonly limit: number }
  /** The account's arrays and gangs have used up their share of the cluster's member records (member-limit.ts). */
  | { readonly type: 'task-limit' }
  /** The run would exceed the account's limit in `role`, counting its running tasks and the runs queued earlier. */
  | { readonly type: 'account-limit'; readonly role: string; readonly resource: keyof TaskSize; readonly limit: number }
  | { readonly type: 'backoff'; readonly until: number }
  | { readonly type: 'secret' | 'volume'; readonly message: string }
  /** The runs that this one replaces are still stopping. */
  | { readonly type: 'replacing' };

/** The first cause that keeps a run waiting. */
export type WaitReason =
  | RunBlocker
  /**
   * Too few agents are large enough for the run, even when empty. `agents` counts those that are. `suitable` counts the
   * agents that meet the run's constraints, and `largest` is their maximum of each resource.
   */
  | {
      readonly type: 'too-large';
      readonly agents: number;
      readonly suitable: number;
      readonly largest: TaskSize;
      readonly missingFeature?: AgentFeature | undefined;
    }
  /**
   * The run is queued behind `ahead`, the first app or run planned on agents that this run could use. `because:
   * 'usage'` means that the account of `ahead` has lower recent usage.
   */
  | { readonly type: 'behind'; readonly ahead: string; readonly because: 'priority' | 'app' | 'usage' | 'age' }
  /** The run would exceed a quota limit. `isPermanent` means that it alone is larger than the limit. */
  | { readonly type: 'limit'; readonly isPermanent?: boolean | undefined; readonly message?: string | undefined }
  | ({ readonly type: 'claim' } & ClaimProgress)
  /** The leader does not accept claims: it runs an older release or has --no-claims. `message` is its response. */
  | { readonly type: 'no-claims'; readonly message: string }
  /**
   * The run is first in the queue and has no claim yet. `message` says why recent offers did not match. If `isOutage`
   * is set, it instead says which required agents are out of service or due for maintenance.
   */
  | { readonly type: 'offers'; readonly isOutage?: true | undefined; readonly message?: string | undefined };

export interface ClaimProgress {
  /**
   * `holding`: agents are chosen. `over-share`: the role or the scheduler is above its fair share. `no-agents`: the leader cannot serve
   * the claim for another reason. `pending`: the leader has not decided yet.
   */
  readonly state: 'pending' | 'holding' | 'over-share' | 'no-agents';
  /** The leader's reason, if it gave one. */
  readonly cause?: ClaimStatus_Reason | undefined;
  /** The leader's description of the state, or the error if the call failed. */
  readonly message?: string | undefined;
  /** True while another role's tasks are being preempted to return this role's guarantee. */
  readonly isReclaiming?: boolean | undefined;
  /** True if the scheduler is above its fair share only among the frameworks of the role. */
  readonly isRoleWithinShare?: boolean | undefined;
  /** Number of chosen agents on which the resources are free and held. */
  readonly held: number;
  /**
   * The chosen agents whose resources are not yet free, with the tasks that must finish first. The tasks may belong to
   * any role or framework.
   */
  readonly awaited: readonly {
    readonly host: string;
    readonly taskIds: readonly string[];
    readonly expectedAt?: number | undefined;
    /** True if no task is in the way, but the master keeps the resources for a replacement or a framework's turn. */
    readonly isKeptForReplacement?: boolean | undefined;
  }[];
  readonly expectedAt?: number | undefined;
}
