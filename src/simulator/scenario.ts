/**
 * A parsed and validated scenario: the cluster, the frameworks and the sharing policies. Times are virtual milliseconds
 * from the start. Resources are not tagged with a role.
 */
import type { AllocatorOptions } from '../offers/allocator/allocator.js';
import type { Resources } from '../offers/resources/resources.js';
import type * as mesos from '../wire/gen/mesos.js';
import type { Distribution } from './distribution.js';

export interface Scenario {
  readonly name: string;
  readonly seed: number;
  readonly durationMs: number;
  /** The sampling interval of the result series. */
  readonly sampleMs: number;
  readonly agents: readonly AgentGroup[];
  readonly roles: ReadonlyMap<string, RolePolicy>;
  readonly frameworks: readonly FrameworkSpec[];
  readonly policies: AllocationPolicies;
}

/** A group of identical agents. */
export interface AgentGroup {
  /** The id and hostname of a single agent. Several agents are named `name-1`, `name-2` and so on. */
  readonly name: string;
  readonly count: number;
  readonly resources: Resources;
  readonly attributes: readonly mesos.Attribute[];
}

/** A role's weight and quota. Amounts are by resource name, in natural units (cores, MB). */
export interface RolePolicy {
  readonly weight: number;
  readonly guarantees: ReadonlyMap<string, number>;
  readonly limits: ReadonlyMap<string, number>;
  /** Whether all tasks of the role and its descendants may be preempted. */
  readonly isPreemptible?: boolean;
}

/** How much of the claim mechanism is in effect. Each level includes those before it. */
export const CLAIM_LEVELS = ['none', 'holding', 'backfill', 'preemption'] as const;
export type ClaimLevel = (typeof CLAIM_LEVELS)[number];

export interface AllocationPolicies extends Omit<AllocatorOptions, 'seed' | 'domain'> {
  readonly allocationIntervalMs: number;
  /** Default: `preemption`. */
  readonly claims?: ClaimLevel;
  /**
   * Age at which a held offer is rescinded if a framework without offers is waiting for it. Undefined disables this.
   */
  readonly rescindHeldOffersAfterMs?: number | undefined;
}

export interface FrameworkSpec {
  /** The framework's unique name. */
  readonly name: string;
  /** The name shared by all copies of a framework. Equal to `name` if there is only one. */
  readonly group: string;
  readonly role: string;
  readonly capabilities: readonly mesos.FrameworkInfo_Capability_Type[];
  /** Time at which the framework subscribes. */
  readonly startMs: number;
  /** Time after which no more jobs start. Running tasks finish normally. */
  readonly endMs: number;
  readonly taskResources: Resources;
  readonly taskLengthMs: Distribution;
  /** The time after which a task is killed. */
  readonly timeoutMs?: number | undefined;
  /** The time that a preempted task takes to exit. */
  readonly graceMs?: number;
  readonly priority?: number | undefined;
  readonly isPreemptible?: boolean;
  /** Whether claims assume that the tasks never finish. */
  readonly isLongRunning?: boolean;
  /** Whether the built-in scheduler runs the jobs, in one queue for the role. `scheduler` is then unused. */
  readonly isBuiltin?: boolean;
  readonly jobs: JobShape;
  readonly arrivals: JobArrivalPattern;
  readonly scheduler: SchedulerSpec;
}

export interface JobShape {
  readonly tasks: Distribution;
  /**
   * Number of sequential stages of `tasks` tasks each. A stage starts when all tasks of the previous one have finished.
   */
  readonly stages: number;
  /** Maximum concurrent tasks per job, possibly Infinity. */
  readonly parallelism: number;
  /** Whether the tasks of a stage start together, each on its own agent. */
  readonly isGang?: boolean;
}

export type JobArrivalPattern =
  /** An endless supply of waiting tasks. Waiting times are not recorded. */
  | { readonly kind: 'backlog' }
  | { readonly kind: 'poisson'; readonly meanGapMs: number; readonly limit: number }
  | { readonly kind: 'fixed'; readonly everyMs: number; readonly limit: number }
  | { readonly kind: 'at'; readonly timesMs: readonly number[] }
  /** Each job arrives `pauseMs` after the previous one finishes. */
  | { readonly kind: 'back-to-back'; readonly pauseMs: number; readonly limit: number }
  | { readonly kind: 'recorded'; readonly jobs: readonly RecordedJob[] };

export interface RecordedJob {
  readonly atMs: number;
  readonly tasks: number;
  /** The task duration. If undefined, the framework's distribution applies. */
  readonly lengthMs: number | undefined;
  readonly resources: Resources | undefined;
}

export interface SchedulerSpec {
  /** Refuse filter duration for declined and unused resources. 0 means no filter. */
  readonly filterMs: number;
  /** Time from receiving an offer to answering it. */
  readonly latencyMs: number;
  /** How long unused offers are held in case work arrives. 0 declines them immediately. */
  readonly holdMs: number;
  /** Whether the framework suppresses offers while idle and revives them when work arrives. */
  readonly suppresses: boolean;
  /** Data locality settings. If undefined, tasks have no preferred agents. */
  readonly locality: LocalitySpec | undefined;
}

/** Data locality: each task's input is stored on `replicas` agents, where the task prefers to run. */
export interface LocalitySpec {
  readonly replicas: number;
  /** How long a job skips non-local offers before accepting one (delay scheduling). */
  readonly delayMs: number;
  /** Factor by which a non-local task runs longer. */
  readonly remoteFactor: number;
}
