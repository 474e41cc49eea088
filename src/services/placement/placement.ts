/** Which waiting instance goes into which offer: what the core asks of this folder. Pure. */

import type { Random } from '../../base/random.js';
import type * as mesos from '../../wire/gen/mesos.js';
import type { Place } from '../core/model.js';
import type { AgentFacts } from '../core/protocol.js';
import type { Reject, UnusedOffer } from '../core/view.js';
import type { AppSpec } from '../spec/app-spec.js';
import type { Values } from './counted-constraints.js';
import type { Reserver } from './reserved-resources.js';

/** Instances of one app, or runs of a job, that wait for the same. */
export interface Demand {
  /** Of the app or job. */
  readonly id: string;
  readonly spec: AppSpec;
  /** `lastConfigChangeAt`; goes into the environment of the task. */
  readonly version: string;
  /** Its group gives it its role; told to its tasks. */
  readonly enforcesRole?: boolean | undefined;
  /** Oldest first. */
  readonly waiting: readonly WaitingTask[];
  /** Beside those: they have persistent volumes, and wait for these alone. */
  readonly returning?: readonly ReturningTask[] | undefined;
  /** Agents that get none of `waiting`. */
  readonly shunned?: ReadonlySet<string> | undefined;
  /** Where the instances of this configuration are, without those in `departing`. Constraints count them. */
  readonly placed: readonly Place[];
  /** Where instances of this configuration are stopping, or run on an agent that goes into maintenance. */
  readonly departing?: readonly Place[] | undefined;
  /** The values of the agents over which GROUP_BY without a number spreads. Undefined means all usable agents. */
  readonly spreadOver?: readonly Values[] | undefined;
  /** Between ACCEPT and RUNNING. */
  readonly underWay: number;
}

export interface WaitingTask {
  readonly taskId: string;
  readonly instanceId: string;
  readonly since: number;
  /** It had a task that was lost through no fault of its own: it goes first. */
  readonly isReplacement: boolean;
  /** For tasks that are none of an app: the environment that names them. */
  readonly extraEnv?: Readonly<Record<string, string>> | undefined;
  /** Labels of this task in addition to those of the spec. */
  readonly extraLabels?: readonly mesos.Label[] | undefined;
}

export interface ReturningTask extends WaitingTask {
  /** Of the last task with its volumes. */
  readonly home: Place;
}

export interface PassInput {
  readonly offers: readonly mesos.Offer[];
  readonly demands: readonly Demand[];
  /** By id: domains, maintenance, and the values that GROUP_BY spreads over. */
  readonly agents: ReadonlyMap<string, AgentFacts>;
  readonly random: Random;
  /** Unix ms. */
  readonly at: number;
  /** Ports of an agent that were in use until a moment ago. */
  isRestingPort(agentId: string, port: number): boolean;
  /** Of the master: who names none stays there. undefined: unknown, any will do. */
  readonly region?: string | undefined;
  /** Of all apps and jobs, also of those of which nobody waits; undefined: as the demands say. */
  readonly underWay?: number | undefined;
  /** How many may be between ACCEPT and RUNNING; half of them of one app while others wait. */
  readonly mostUnderWay: number;
  /** Needed where new persistent volumes are wanted. */
  readonly reserver?: Reserver | undefined;
}

export interface PlacedTask {
  readonly demandId: string;
  readonly instanceId: string;
  readonly taskId: string;
  readonly offerId: string;
  readonly place: Place;
  readonly task: mesos.TaskInfo;
  /** Before its launch: they reserve, and make its volumes. */
  readonly operations?: readonly mesos.Offer_Operation[] | undefined;
  /** Of one that returns to its volumes: by now an instance of another configuration may have its id. */
  readonly version?: string | undefined;
  /** Of a pod: all its tasks, of which `task` is the first. */
  readonly group?: mesos.Offer_Operation_LaunchGroup | undefined;
}

export interface PassResult {
  readonly placed: readonly PlacedTask[];
  /** Of which nothing was used, and nothing will be by those who wait now. Others may be kept until less is under way. */
  readonly unused: readonly string[];
  /** By demand, of those with instances left over. */
  readonly rejects: ReadonlyMap<string, readonly Reject[]>;
  /** The same: some of the offers that `rejects` counts. */
  readonly examples?: ReadonlyMap<string, readonly UnusedOffer[]> | undefined;
  /** By demand and agent id: the values of agents that could take an instance, but were skipped because other agents have fewer. */
  readonly skippedForSpread?: ReadonlyMap<string, ReadonlyMap<string, Values>> | undefined;
}
