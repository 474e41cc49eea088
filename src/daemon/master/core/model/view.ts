/**
 * Read-only interfaces through which the shell reads the core's state between steps. The objects are live, not copies:
 * never mutate one or hold it across a step. Iterating a map is O(size); everything else is O(1) unless documented
 * otherwise.
 */

import type { AllocatorSnapshot, InverseOfferStatuses, RoleUsage } from '../../../../offers/allocator/allocator.js';
import type { ClaimRequest } from '../../../../offers/claims/types.js';
import type { Resources } from '../../../../offers/resources/resources.js';
import type { SharingState } from '../../../../offers/sharing/types.js';
import type { AgentFeatures } from '../../../../wire/agent-features.js';
import type * as maintenance from '../../../../wire/gen/maintenance.js';
import type { AbandonedWorkDir, FirewallBlock } from '../../../../wire/gen/mesoctl-link.js';
import type { LimitReading } from '../../../../wire/gen/mesoctl-problems.js';
import type { PrivatePort } from '../../../../wire/gen/mesoctl-scopes.js';
import type { Identities } from '../../../../wire/gen/mesoctl-volumes.js';
import type * as mesos from '../../../../wire/gen/mesos.js';
import type * as quota from '../../../../wire/gen/quota.js';
import type * as scheduler from '../../../../wire/gen/scheduler.js';
import type { EventCounters } from '../metrics/event-counters.js';
import type { AgentDeactivation } from '../protocol.js';
import type { CallLogView } from './call-log.js';
import type { PagedView, PageView, Revisioned } from './paged.js';

export type TaskCollectionKind =
  | 'live'
  /** The task's agent is unreachable. */
  | 'unreachable'
  | 'completed'
  /** Evicted from the history. */
  | 'evicted';

export type FrameworkState = 'ACTIVE' | 'DISCONNECTED' | 'RECOVERED' | 'REMOVING' | 'COMPLETED';

/** Scalar resource totals, in thousandths. */
export interface ResourceTallyView {
  readonly cpus: number;
  readonly gpus: number;
  readonly mem: number;
  readonly disk: number;
  /** The revocable part of the total. Undefined until revocable resources are first added. */
  readonly revocable: ResourceTallyView | undefined;
}

export interface TaskView extends Revisioned {
  readonly id: string;
  readonly frameworkId: string;
  readonly agentId: string;
  readonly name: string;
  /** Undefined for a command task. */
  readonly executorId: mesos.ExecutorID | undefined;
  readonly user: string | undefined;
  readonly limits: mesos.Task['limits'];
  readonly state: mesos.TaskState;
  /** The health in the last status. */
  readonly healthy: boolean | undefined;
  /** In Unix seconds. */
  readonly firstStatusTimestamp: number | undefined;
  /**
   * The task as endpoints return it, with post-refinement resources and statuses without `data`. Each access may decode
   * it, so scans should use the other fields. Later changes to the task do not affect the result.
   */
  readonly message: Readonly<mesos.Task>;
  /** The task's resources, tagged with allocation_info. */
  readonly resources: Resources;
  readonly location: TaskCollectionKind;
  readonly stateSinceUnixMs: number | undefined;
  readonly launchedAtUnixMs: number | undefined;
  /** Each access may decode the status. */
  readonly lastStatus: mesos.TaskStatus | undefined;
}

/** Task failures that share a `kind` and a task name. All fields except `counts` describe the latest failure. */
export interface TaskFailureGroup extends Pick<TaskView, 'agentId' | 'frameworkId' | 'name' | 'user'> {
  /** Equal for failures that share a framework, role, user and reason. */
  readonly kind: string;
  /** Set if the master refused the request, so that no task exists. An operation has its type as `name` and `taskId`. */
  readonly refused?: 'launch' | 'operation' | undefined;
  /** Set if tasks of this name keep failing soon after their launch. The next failure is due before `until`. */
  readonly loop?: { readonly count: number; readonly until: number } | undefined;
  readonly role: string | undefined;
  readonly taskId: string;
  readonly message: string | undefined;
  readonly isAgentLost: boolean;
  /** The time of the newest failure. It is in Unix seconds, like the keys of `counts`. */
  readonly at: number;
  readonly counts: ReadonlyMap<number, number>;
}

export interface TaskEvidenceView {
  /** The live tasks that are starting or unhealthy. */
  readonly unready: ReadonlySet<TaskView>;
  /** The live tasks that are being killed. `grace` is undefined if the task's own grace period applies. */
  readonly kills: ReadonlyMap<TaskView, { readonly atUnixMs: number; readonly grace: mesos.DurationInfo | undefined }>;
  readonly failures: ReadonlyMap<string, TaskFailureGroup>;
  /**
   * For each task that failed because an image registry was unavailable, that registry. Keyed by
   * `FRAMEWORK_ID/TASK_ID`.
   */
  readonly registries: ReadonlyMap<string, string>;
  /** The agent on which an app's task last became unreachable, by `FRAMEWORK_ID/APP_NAME`. */
  readonly losses: ReadonlyMap<string, Pick<TaskFailureGroup, 'agentId' | 'at'>>;
}

export interface ExecutorView {
  readonly id: string;
  readonly frameworkId: string;
  readonly agentId: string;
  readonly info: mesos.ExecutorInfo;
  /** The resources, tagged with allocation_info. */
  readonly resources: Resources;
}

/** The tasks, executors and resources of one framework on one agent. */
export interface AgentAllocationView extends Revisioned {
  readonly frameworkId: string;
  readonly tasks: ReadonlyMap<string, TaskView>;
  readonly executors: ReadonlyMap<string, ExecutorView>;
  readonly used: Resources;
}

export interface OperationView {
  readonly message: Readonly<mesos.Operation>;
}

export interface OfferView extends Revisioned {
  readonly id: string;
  readonly frameworkId: string;
  readonly agentId: string;
  readonly role: string;
  readonly resources: Resources;
  /** The offer, formatted for the framework's capabilities. Each read builds it. */
  readonly message: mesos.Offer;
  readonly madeAtUnixMs: number;
  /** When the offer times out and is rescinded. Undefined if there is no offer timeout. */
  readonly expiresAtUnixMs: number | undefined;
  /**
   * When the master next checks whether another framework is waiting for these resources. Undefined if that check is
   * disabled.
   */
  readonly holdCheckAtUnixMs: number | undefined;
}

export interface InverseOfferView {
  readonly id: string;
  readonly frameworkId: string;
  readonly agentId: string;
  /** The inverse offer as it was sent. */
  readonly message: mesos.InverseOffer;
}

export interface AgentView extends Revisioned {
  readonly id: string;
  readonly info: mesos.AgentInfo;
  /** The Mesos API version that the agent implements. */
  readonly version: string;
  /** The agent's mesoctl version. Undefined if it did not report one. */
  readonly mesoctlVersion: string | undefined;
  /** The machine's own host name, if `info.hostname` is an IP address. */
  readonly machineName: string | undefined;
  /** The agent's image platform, such as `linux/amd64`. Undefined if it did not report one. */
  readonly platform: string | undefined;
  /** Names of the agent's containerizers. Empty if it did not report them. */
  readonly containerizers: readonly string[];
  readonly features: AgentFeatures;
  /** The agent's libprocess UPID: `slave(1)@ip:port`. */
  readonly pid: string;
  readonly ip: string;
  readonly port: number;
  readonly capabilities: readonly mesos.AgentInfo_Capability[];
  readonly connected: boolean;
  /** When the agent last connected or disconnected. */
  readonly connectionSinceUnixMs: number;
  /** When the first unanswered ping was sent. Set only if the link is open but nothing arrives, as after a power cut. */
  readonly silentSinceUnixMs: number | undefined;
  /** Whether the agent can be offered: it is connected, neither full nor stuck, and not deactivated. */
  readonly active: boolean;
  /** Set while the agent is deactivated or draining at an operator's request. */
  readonly deactivation: AgentDeactivation | undefined;
  /** When the deactivation state last changed. Undefined if that was before the agent registered with this master. */
  readonly deactivatedSinceUnixMs: number | undefined;
  /** The resource that the machine has run out of, if any. While set, the agent accepts no tasks and is not offered. */
  readonly full: string | undefined;
  readonly fullSinceUnixMs: number | undefined;
  /** Set while the agent completes neither launches nor kills. It is not offered meanwhile. */
  readonly stuckSinceUnixMs: number | undefined;
  /** Undefined in a filtered view. */
  readonly abandonedWorkDirs: readonly AbandonedWorkDir[] | undefined;
  readonly firewallBlock: FirewallBlock | undefined;
  /** The agent's latest report, which is outdated while it is disconnected. Undefined if it sends none. */
  readonly volumeIdentities: Identities | undefined;
  /** The private ports that do not answer this agent's tasks. Undefined in a filtered view. */
  readonly unansweredPorts: readonly PrivatePort[] | undefined;
  /** The agent's readings that are near their limits. Undefined if there are none, and in a filtered view. */
  readonly limitReadings: readonly LimitReading[] | undefined;
  /** When this master first sent the drain request. */
  readonly drainStartUnixMs: number | undefined;
  /** Maintenance schedule entry for the agent's machine. */
  readonly machine: mesos.MachineInfo | undefined;
  readonly registeredAtUnixMs: number;
  readonly reregisteredAtUnixMs: number | undefined;
  readonly total: Resources;
  /** The free resources that are held for a claim. Updated once a second. */
  readonly held: Resources;
  readonly tasks: Iterable<TaskView>;
  /** The allocations on this agent, by framework id. */
  readonly allocations: ReadonlyMap<string, AgentAllocationView>;
  readonly executors: Iterable<ExecutorView>;
  readonly offers: ReadonlyMap<string, OfferView>;
  /** Pending operations, and terminal ones that are not acknowledged yet. */
  readonly operations: ReadonlyMap<string, OperationView>;
  /** Returns the resources used by tasks and executors, with allocation_info. O(frameworks on the agent). */
  allocated(): Resources;
  /** Returns the resources in outstanding offers. O(offers of the agent). */
  offered(): Resources;
  /**
   * Returns the part of the visible total that is used by or offered to hidden frameworks. Absent in an unfiltered
   * view.
   */
  others?(): Resources;
}

/** The last known details of an unreachable agent. */
export interface UnreachableAgentDetails {
  readonly info: mesos.AgentInfo;
  /** Undefined, like the fields below, if the agent never registered with this master. */
  readonly version: string | undefined;
  readonly ip: string | undefined;
  readonly registeredAtUnixMs: number | undefined;
  readonly total: Resources | undefined;
  readonly machineName?: string | undefined;
}

/** Framework attributes used for authorization. Immutable: a change to any attribute replaces the object. */
export interface FrameworkAuthorizationScope {
  readonly info: mesos.FrameworkInfo;
  /**
   * The framework's current roles, plus those that it or its tasks had earlier under this master, because tasks outlive
   * a role subscription.
   */
  readonly roles: ReadonlySet<string>;
}

export interface FrameworkView extends Revisioned {
  readonly id: string;
  readonly scope: FrameworkAuthorizationScope;
  readonly info: mesos.FrameworkInfo;
  readonly roles: readonly string[];
  readonly suppressedRoles: ReadonlySet<string>;
  readonly offerConstraints: scheduler.OfferConstraints | undefined;
  readonly connected: boolean;
  readonly active: boolean;
  /** The scheduler's UPID, if its current or last connection used a legacy driver. */
  readonly pid: string | undefined;
  readonly state: FrameworkState;
  readonly stateSinceUnixMs: number;
  /** When a disconnected framework will be removed with its tasks. */
  readonly removalAtUnixMs: number | undefined;
  /** Whether the framework was recovered from the registry or from agents and has not yet subscribed to this master. */
  readonly recovered: boolean;
  readonly registeredAtUnixMs: number;
  readonly reregisteredAtUnixMs: number | undefined;
  readonly unregisteredAtUnixMs: number | undefined;
  /** Live tasks, including terminal ones whose update is not acknowledged yet. */
  readonly tasks: PagedView<TaskView>;
  /** A limited number of unreachable tasks, oldest first. */
  readonly unreachableTasks: PagedView<TaskView>;
  /** The most recent completed tasks, oldest first. `find` returns the newest task with an id. */
  readonly completedTasks: Iterable<TaskView> & {
    readonly size: number;
    readonly pages: Iterable<PageView<TaskView>>;
    find(taskId: string): TaskView | undefined;
  };
  readonly executors: Iterable<ExecutorView>;
  /** The framework's allocations, by agent id. */
  readonly allocations: PagedView<AgentAllocationView>;
  readonly offers: PagedView<OfferView>;
  /** The operations to which the framework assigned an id, by that id. */
  readonly operations: ReadonlyMap<string, OperationView>;
  readonly inverseOffers: ReadonlyMap<string, InverseOfferView>;
  /** Whether offers are withheld because too much is queued on the stream (src/DESIGN.md#back-pressure). */
  readonly backPressured: boolean;
  /** Per-framework metric values, by the suffix of the metric name. */
  readonly counts: ReadonlyMap<string, number>;
  /** Number of launches that the master rejected. */
  readonly refusedLaunches: number;
  /** The scheduler's recent calls to this leader, with their outcomes. */
  readonly calls: CallLogView;
  readonly allocatedTally: ResourceTallyView;
  readonly offeredTally: ResourceTallyView;
  /** Yields the per-page sums behind `allocated` and `offered`. Iterating warms their cache incrementally. */
  sums(): Iterable<Resources>;
  /** Returns the allocated resources. O(agents the framework runs on) at worst; see per-page-cache.ts. */
  allocated(): Resources;
  /** Returns the offered resources. O(offers of the framework) at worst. */
  offered(): Resources;
}

/** The resources that one claim keeps idle on one agent. */
export interface ClaimHoldView extends Pick<ClaimRequest, 'frameworkId' | 'id' | 'name' | 'role'> {
  readonly agentId: string;
  readonly held: Resources;
}

export interface MasterView {
  readonly masterInfo: mesos.MasterInfo;
  readonly startedAtUnixMs: number;
  /** Undefined before the election, when the fields below are meaningless. */
  readonly electedAtUnixMs: number | undefined;
  /** The leadership term, or 0 before the election. */
  readonly term: number;
  /** Agents registered with this master, including disconnected ones. */
  readonly agents: PagedView<AgentView>;
  /** Agents in the registry that have not re-registered since the election. */
  readonly recoveredAgents: ReadonlyMap<string, mesos.AgentInfo>;
  readonly unreachableAgents: ReadonlyMap<string, mesos.TimeInfo>;
  /** Details of a limited number of agents that became unreachable under this leader. */
  readonly lostAgents: ReadonlyMap<string, UnreachableAgentDetails>;
  readonly goneAgents: ReadonlyMap<string, mesos.TimeInfo>;
  readonly frameworks: ReadonlyMap<string, FrameworkView>;
  /** The most recently removed frameworks, oldest first. */
  readonly completedFrameworks: ReadonlyMap<string, FrameworkView>;
  readonly offers: ReadonlyMap<string, OfferView>;
  readonly inverseOffers: ReadonlyMap<string, InverseOfferView>;
  readonly operatorSubscribers: number;
  /** Number of subscribers to the extension event stream. */
  readonly watchers: number;
  /** Configured weights by role. The default weight is 1. */
  readonly weights: ReadonlyMap<string, number>;
  /** Deactivated and draining agents by id, whether registered, recovered or unreachable. */
  readonly deactivatedAgents: ReadonlyMap<string, AgentDeactivation>;
  /** Machines in the maintenance schedule, keyed by `machineKey`. Each is DRAINING or DOWN. */
  readonly machines: ReadonlyMap<string, mesos.MachineInfo>;
  /** Undefined if no maintenance is scheduled. */
  readonly maintenanceSchedule: maintenance.Schedule | undefined;
  /** Quotas by role. A role without an entry has no quota. */
  readonly quotas: ReadonlyMap<string, quota.QuotaConfig>;
  /** A copy of all counters by Mesos metric name ("master/..."), including those at zero. O(names). */
  readonly counters: ReadonlyMap<string, number>;
  /** Returns the gauges by Mesos metric name. O(agents + frameworks). */
  gauges(nowUnixMs: number): ReadonlyMap<string, number>;
  /** Lazily yields the per-framework metrics. O(frameworks). */
  gaugesOfFrameworks(): Iterable<readonly [name: string, value: number]>;
  /** Number of live tasks in each state. */
  readonly taskCounts: ReadonlyMap<mesos.TaskState, number>;
  /** The unready, failed and lost tasks, for problem detection. Empty in a view that is filtered by permissions. */
  readonly taskEvidence: TaskEvidenceView;
  /** Monotonic counts of offers and launches since the election. */
  readonly eventCounters: Readonly<EventCounters>;
  /** Converts the offer number stored in a decline filter back to the offer id. The offer need not be outstanding. */
  offerIdOf(offer: number): string;
  /** Returns the frameworks' responses to inverse offers, by agent. */
  inverseOfferStatuses(): InverseOfferStatuses;
  allocator(): AllocatorSnapshot;
  /** Whether another framework's waiting work could start with the offer. O(frameworks without offers). */
  isOfferAwaited(offer: OfferView): boolean;
  /** Returns what claims hold. Empty in a view that is filtered by permissions. O(claimed agents). */
  claimHolds(): readonly ClaimHoldView[];
  /** Returns how the framework shares the cluster with batch work, in each role. Empty in a filtered view. O(keeps). */
  sharingOf(frameworkId: string, monotonicMs?: number): readonly SharingState[];
  /** Returns the resource usage of every role. O(roles). */
  roles(): readonly RoleUsage[];
  /** Returns the scalar resource totals of all agents, in natural units. */
  totals(): ReadonlyMap<string, number>;
  readonly allocationRuns: number;
  /** When the most recently started allocation run became due, on the monotonic clock. */
  readonly allocationDueMs: number | undefined;
}
