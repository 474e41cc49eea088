/**
 * What the rest of the master may read of the core between two steps: agents, frameworks, tasks, offers, executors and
 * counts. Objects are live, not copies: never keep one across a step, never change one. Walking a map is O(its size);
 * everything else is O(1) unless it says so.
 */
import type { AllocatorSnapshot, InverseOfferStatuses, RoleUse } from '../../../../offers/allocator/allocator.js';
import type { Resources } from '../../../../offers/resources/resources.js';
import type * as maintenance from '../../../../wire/gen/maintenance.js';
import type * as mesos from '../../../../wire/gen/mesos.js';
import type * as quota from '../../../../wire/gen/quota.js';
import type * as scheduler from '../../../../wire/gen/scheduler.js';
import type { Happenings } from '../metrics/happenings.js';
import type { Deactivation } from '../protocol.js';
import type { CallLogView } from './call-log.js';
import type { PagedView, PageView, Revised } from './paged.js';

export type TaskPlace =
  | 'live'
  /** Its agent is unreachable. */
  | 'unreachable'
  | 'completed'
  /** In no book any more. */
  | 'forgotten';

export type FrameworkState = 'ACTIVE' | 'DISCONNECTED' | 'RECOVERED' | 'REMOVING' | 'COMPLETED';

/** Sums of scalars, in thousandths. */
export interface TallyView {
  readonly cpus: number;
  readonly gpus: number;
  readonly mem: number;
  readonly disk: number;
  /** What of it is revocable; undefined: there was none yet. */
  readonly revocable: TallyView | undefined;
}

export interface TaskView extends Revised {
  readonly id: string;
  readonly frameworkId: string;
  readonly agentId: string;
  /** As endpoints show it: post-refinement resources, statuses without `data`. */
  readonly message: Readonly<mesos.Task>;
  /** Tagged with allocation_info. */
  readonly resources: Resources;
  readonly place: TaskPlace;
  readonly stateSinceUnixMs: number | undefined;
  readonly launchedAtUnixMs: number | undefined;
  readonly lastStatus: mesos.TaskStatus | undefined;
}

export interface ExecutorView {
  readonly id: string;
  readonly frameworkId: string;
  readonly agentId: string;
  readonly info: mesos.ExecutorInfo;
  /** Tagged with allocation_info. */
  readonly resources: Resources;
}

/** What one framework has on one agent. */
export interface HoldingView extends Revised {
  readonly frameworkId: string;
  readonly tasks: ReadonlyMap<string, TaskView>;
  readonly executors: ReadonlyMap<string, ExecutorView>;
  readonly used: Resources;
}

export interface OperationView {
  readonly message: Readonly<mesos.Operation>;
}

export interface OfferView extends Revised {
  readonly id: string;
  readonly frameworkId: string;
  readonly agentId: string;
  readonly role: string;
  readonly resources: Resources;
  /** In the format of the framework's capabilities, as it was sent. */
  readonly message: mesos.Offer;
  readonly madeAtUnixMs: number;
  /** When the master takes it back; undefined: never. */
  readonly expiresAtUnixMs: number | undefined;
  /** When it is looked at whether its framework sits on it while another one waits; undefined: never. */
  readonly holdCheckAtUnixMs: number | undefined;
}

export interface InverseOfferView {
  readonly id: string;
  readonly frameworkId: string;
  readonly agentId: string;
  /** As it was sent. */
  readonly message: mesos.InverseOffer;
}

export interface AgentView extends Revised {
  readonly id: string;
  readonly info: mesos.AgentInfo;
  /** Of the Mesos API that the agent speaks. */
  readonly version: string;
  /** Of its software; undefined: it did not say. */
  readonly mesoctlVersion: string | undefined;
  /** Who makes containers there; empty: it did not say. */
  readonly containerizers: readonly string[];
  /** Whether the agent honours the labels of wire/docker-semantics.ts. */
  readonly hasDockerSemantics: boolean;
  /** `slave(1)@ip:port`. */
  readonly pid: string;
  readonly ip: string;
  readonly port: number;
  readonly capabilities: readonly mesos.AgentInfo_Capability[];
  readonly connected: boolean;
  /** Since when it is connected, or is not. */
  readonly connectionSinceUnixMs: number;
  /** Connected, not full, and no operator deactivated it. */
  readonly active: boolean;
  /** Set while an operator wants nothing of it to be offered. */
  readonly deactivation: Deactivation | undefined;
  /** Since when; undefined: since before it registered with this master. */
  readonly deactivatedSinceUnixMs: number | undefined;
  /** What its machine has run out of: it takes no tasks and is not offered. */
  readonly full: string | undefined;
  readonly fullSinceUnixMs: number | undefined;
  /** When this master first told it to drain. */
  readonly drainStartUnixMs: number | undefined;
  /** The entry of its machine in the maintenance schedule. */
  readonly machine: mesos.MachineInfo | undefined;
  readonly registeredAtUnixMs: number;
  readonly reregisteredAtUnixMs: number | undefined;
  readonly total: Resources;
  readonly tasks: Iterable<TaskView>;
  /** What each framework has on it. */
  readonly holdings: ReadonlyMap<string, HoldingView>;
  readonly executors: Iterable<ExecutorView>;
  readonly offers: ReadonlyMap<string, OfferView>;
  /** Under way, or ended and not acknowledged. */
  readonly operations: ReadonlyMap<string, OperationView>;
  /** Used by tasks and executors, with allocation_info. O(frameworks on the agent). */
  allocated(): Resources;
  /** O(offers of the agent). */
  offered(): Resources;
  /** Of what is shown of the total: in use by, or offered to, frameworks that are not shown. Not there: all are. */
  others?(): Resources;
}

/** What was known of an agent that is unreachable now. */
export interface LostAgent {
  readonly info: mesos.AgentInfo;
  /** undefined: it never registered with this master. */
  readonly version: string | undefined;
  readonly ip: string | undefined;
  readonly registeredAtUnixMs: number | undefined;
  readonly total: Resources | undefined;
}

/** What authorization needs to know about a framework. It is immutable, and replaced when one of its parts changes. */
export interface FrameworkScope {
  readonly info: mesos.FrameworkInfo;
  /** Its current roles, and those that it or its tasks had earlier under this master. Tasks outlive the subscription to their role. */
  readonly roles: ReadonlySet<string>;
}

export interface FrameworkView extends Revised {
  readonly id: string;
  readonly scope: FrameworkScope;
  readonly info: mesos.FrameworkInfo;
  readonly roles: readonly string[];
  readonly suppressedRoles: ReadonlySet<string>;
  readonly offerConstraints: scheduler.OfferConstraints | undefined;
  readonly connected: boolean;
  readonly active: boolean;
  /** The address of its scheduler, if that is, or last was, an old driver. */
  readonly pid: string | undefined;
  readonly state: FrameworkState;
  readonly stateSinceUnixMs: number;
  /** Away: when it is removed with its tasks. */
  readonly removalAtUnixMs: number | undefined;
  /** Known from the registry or from agents, has not subscribed to this master yet. */
  readonly recovered: boolean;
  readonly registeredAtUnixMs: number;
  readonly reregisteredAtUnixMs: number | undefined;
  readonly unregisteredAtUnixMs: number | undefined;
  /** Live: includes terminal ones whose update is not acknowledged yet. */
  readonly tasks: PagedView<TaskView>;
  /** Bounded, oldest first. */
  readonly unreachableTasks: PagedView<TaskView>;
  /** Bounded, oldest first; `find` gives the newest of an id. */
  readonly completedTasks: Iterable<TaskView> & {
    readonly size: number;
    readonly pages: Iterable<PageView<TaskView>>;
    find(taskId: string): TaskView | undefined;
  };
  readonly executors: Iterable<ExecutorView>;
  /** What it has on each agent. */
  readonly holdings: PagedView<HoldingView>;
  readonly offers: PagedView<OfferView>;
  /** Those that it gave an id, by that id. */
  readonly operations: ReadonlyMap<string, OperationView>;
  readonly inverseOffers: ReadonlyMap<string, InverseOfferView>;
  /** Offers held back because the stream has too much queued (docs/architecture.md#back-pressure). */
  readonly backPressured: boolean;
  /** By the suffixes of the per-framework metric names. */
  readonly counts: ReadonlyMap<string, number>;
  /** Launches that the master refused. */
  readonly refusedLaunches: number;
  /** What its scheduler called lately, under this master, and what became of it. */
  readonly calls: CallLogView;
  readonly allocatedTally: TallyView;
  readonly offeredTally: TallyView;
  /** What the next two add up, a page at a time: who went through it has them for little. */
  sums(): Iterable<Resources>;
  /** O(agents the framework runs on) at worst: see per-page.ts. */
  allocated(): Resources;
  /** O(offers of the framework) at worst. */
  offered(): Resources;
}

export interface MasterView {
  readonly masterInfo: mesos.MasterInfo;
  readonly startedAtUnixMs: number;
  /** undefined: not elected yet; nothing else below means anything then. */
  readonly electedAtUnixMs: number | undefined;
  /** 0 before the election. */
  readonly term: number;
  /** Registered with this master, connected or not. */
  readonly agents: PagedView<AgentView>;
  /** Admitted, not heard of since the election. */
  readonly recoveredAgents: ReadonlyMap<string, mesos.AgentInfo>;
  readonly unreachableAgents: ReadonlyMap<string, mesos.TimeInfo>;
  /** Of the unreachable ones, those that became so under this master. Bounded. */
  readonly lostAgents: ReadonlyMap<string, LostAgent>;
  readonly goneAgents: ReadonlyMap<string, mesos.TimeInfo>;
  readonly frameworks: ReadonlyMap<string, FrameworkView>;
  /** Bounded, oldest first. */
  readonly completedFrameworks: ReadonlyMap<string, FrameworkView>;
  readonly offers: ReadonlyMap<string, OfferView>;
  readonly inverseOffers: ReadonlyMap<string, InverseOfferView>;
  readonly operatorSubscribers: number;
  /** Subscribers of the extension's event stream. */
  readonly watchers: number;
  /** Configured weights by role; roles that are absent weigh 1. */
  readonly weights: ReadonlyMap<string, number>;
  /** Agents that are not offered, and which of them drain; registered, recovered and unreachable ones. */
  readonly deactivatedAgents: ReadonlyMap<string, Deactivation>;
  /** Machines of the maintenance schedule, by `machineKey`; DRAINING or DOWN. */
  readonly machines: ReadonlyMap<string, mesos.MachineInfo>;
  /** undefined: nothing is scheduled. */
  readonly maintenanceSchedule: maintenance.Schedule | undefined;
  /** By role; roles that are absent have none. */
  readonly quotas: ReadonlyMap<string, quota.QuotaConfig>;
  /** Monotonic counts by the names of Mesos ("master/..."); every known name is present. A copy: O(names). */
  readonly counters: ReadonlyMap<string, number>;
  /** Current values by the names of Mesos. O(agents + frameworks). */
  gauges(nowUnixMs: number): ReadonlyMap<string, number>;
  /** Those of each framework, read as they are asked for. O(frameworks). */
  gaugesOfFrameworks(): Iterable<readonly [name: string, value: number]>;
  /** Live tasks by state. */
  readonly taskCounts: ReadonlyMap<mesos.TaskState, number>;
  /** What happened since the election; only grows. */
  readonly happenings: Readonly<Happenings>;
  /** Of an offer of this master, outstanding or not, by the number that a refuse filter keeps. */
  offerIdOf(offer: number): string;
  /** What frameworks answered to inverse offers, by agent. */
  inverseOfferStatuses(): InverseOfferStatuses;
  allocator(): AllocatorSnapshot;
  /** O(roles). */
  roles(): readonly RoleUse[];
  /** Scalars of all agents together, in natural units. */
  totals(): ReadonlyMap<string, number>;
  readonly allocationRuns: number;
  /** On the monotonic clock: since when the allocation run that began last was due. */
  readonly allocationDueMs: number | undefined;
}
