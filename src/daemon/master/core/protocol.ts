/**
 * Input events and output effects of the master core. The core owns frameworks, agents, tasks, offers and their timers.
 * The shell owns sockets, encoding and registry storage. Effects of the same kind must not be reordered; see
 * base/core.ts.
 */

import type { LogEffect } from '../../../base/core.js';
import type { Rejection } from '../../../base/rejection.js';
import type { Caller } from '../../../security/caller.js';
import type { Teams } from '../../../security/rules/teams.js';
import type { ExtendedCall } from '../../../wire/call-batches.js';
import type * as maintenance from '../../../wire/gen/maintenance.js';
import type * as master from '../../../wire/gen/master.js';
import type * as extension from '../../../wire/gen/mesoctl-api.js';
import type { RunLimits } from '../../../wire/gen/mesoctl-claims.js';
import type * as link from '../../../wire/gen/mesoctl-link.js';
import type { ProblemList, Symptom } from '../../../wire/gen/mesoctl-problems.js';
import type * as registry from '../../../wire/gen/mesoctl-registry.js';
import type { Report } from '../../../wire/gen/mesoctl-usage.js';
import type * as mesos from '../../../wire/gen/mesos.js';
import type * as quota from '../../../wire/gen/quota.js';
import type * as scheduler from '../../../wire/gen/scheduler.js';
import type { SecretChange } from './secrets.js';

/** Identifies an HTTP request that awaits `respond` or `accept-stream`. The shell assigns it and never reuses it. */
export type RequestId = number;
/** Identifies an open event stream or agent link. The shell assigns it and never reuses it. */
export type ConnectionId = number;

/** Additional subscription fields of a legacy scheduler driver. */
export interface DriverSubscription {
  /** The driver's UPID, `id@ip:port`. */
  readonly pid: string;
  /**
   * Whether to take over the framework from its current scheduler. Without it, the driver is treated as a stale
   * instance and loses to any other address.
   */
  readonly force: boolean;
}

export type MasterEvent =
  /**
   * A SUBSCRIBE call that passed schema validation (wire/validation). `connectionId` identifies its stream if it is
   * accepted.
   */
  | {
      readonly kind: 'scheduler-subscribe';
      readonly requestId: RequestId;
      readonly connectionId: ConnectionId;
      readonly streamId: string;
      readonly wantsDigests?: boolean | undefined;
      readonly caller: Caller;
      readonly call: scheduler.Call;
      readonly driver?: DriverSubscription | undefined;
    }
  /** A scheduler call other than SUBSCRIBE. `streamId` is the raw Mesos-Stream-Id header. */
  | {
      readonly kind: 'scheduler-call';
      readonly requestId: RequestId;
      readonly streamId?: string | undefined;
      readonly caller: Caller;
      readonly call: ExtendedCall;
    }
  /**
   * The shell has already rejected this call for its body or headers. The core only adds it to the framework's call
   * log.
   */
  | { readonly kind: 'scheduler-call-refused'; readonly call: scheduler.Call; readonly rejection: Rejection }
  /**
   * A scheduler stream closed. `overflow` means that the master closed it because the client did not read; the
   * framework then gets at least 60 s to reconnect.
   */
  | { readonly kind: 'scheduler-closed'; readonly connectionId: ConnectionId; readonly overflow?: boolean | undefined }
  /** The stream's queue rose above 4 MiB (`high` is true) or fell below half of that (false). */
  | { readonly kind: 'scheduler-backlog'; readonly connectionId: ConnectionId; readonly high: boolean }
  /** The scheduler has aborted its driver, which stays connected. */
  | { readonly kind: 'driver-deactivated'; readonly connectionId: ConnectionId }
  /** The driver's stream is still open, but earlier messages may have been lost. */
  | { readonly kind: 'driver-gap'; readonly connectionId: ConnectionId }
  | {
      readonly kind: 'operator-subscribe';
      readonly requestId: RequestId;
      readonly connectionId: ConnectionId;
      readonly caller: Caller;
    }
  | { readonly kind: 'operator-closed'; readonly connectionId: ConnectionId }
  /** A mutating operator call, such as TEARDOWN or MARK_AGENT_GONE. Reads are served from `MasterView`. */
  | {
      readonly kind: 'operator-call';
      readonly requestId: RequestId;
      readonly caller: Caller;
      readonly call: master.Call;
      /** The condition of a call that arrived in UPDATE of the extension API. */
      readonly expected?: extension.Expected | undefined;
    }
  /** A subscription to the extension event stream. `info` describes this master in the SUBSCRIBED event. */
  | {
      readonly kind: 'watch';
      readonly requestId: RequestId;
      readonly connectionId: ConnectionId;
      readonly caller: Caller;
      readonly subscribe: extension.Call_Subscribe;
      readonly info: extension.Response_Info;
    }
  | { readonly kind: 'watch-closed'; readonly connectionId: ConnectionId }
  /** Like 'scheduler-backlog', for the extension event stream. */
  | { readonly kind: 'watch-backlog'; readonly connectionId: ConnectionId; readonly high: boolean }
  /** An extension API call about tasks, scopes or claims, or a dry run (CHECK). */
  | {
      readonly kind: 'extension-call';
      readonly requestId: RequestId;
      readonly caller: Caller;
      readonly call: extension.Call;
    }
  /** A frame from an agent. The shell has already checked its sequence and term. A channel's first frame opens it. */
  | {
      readonly kind: 'agent-frame';
      readonly connectionId: ConnectionId;
      readonly channel: number;
      readonly remoteIp: string;
      /** The node id in the agent's certificate, if it presented one. */
      readonly nodeId?: string | undefined;
      readonly caller: Caller;
      readonly frame: link.AgentFrame;
      /** Whether the frame confirms that the agent has received every frame of its channel. Older agents never do. */
      readonly isCaughtUp?: boolean | undefined;
    }
  /** An agent connection closed, along with all its channels. */
  | { readonly kind: 'agent-link-closed'; readonly connectionId: ConnectionId }
  /** This master leads `term` and has recovered the registry. Sent once, before other events. */
  | { readonly kind: 'elected'; readonly term: number; readonly registry: RegistryState }
  /** Result of the `propose` effect with the same `changeId`. `results` are in operation order. */
  | { readonly kind: 'registry-applied'; readonly changeId: number; readonly results: readonly RegistryResult[] }
  /** The complete set of roles that the registry marks as preemptible. */
  | { readonly kind: 'preemptible-roles'; readonly roles: ReadonlySet<string> }
  /** The list of problems may have changed. The core only publishes it. */
  | { readonly kind: 'problems'; readonly list: ProblemLister }
  /** All run limits and deleted accounts in the registry. The core enforces `runs_only`, and only publishes the rest. */
  | { readonly kind: 'run-limits'; readonly limits: readonly RunLimits[]; readonly deletedAccounts?: readonly string[] }
  /** All teams in the registry. */
  | { readonly kind: 'teams'; readonly teams: Teams }
  /** The agent whitelist changed. Hostnames are lowercase, and null means no whitelist. */
  | { readonly kind: 'whitelist'; readonly hostnames: ReadonlySet<string> | null }
  /** The secret store has committed these changes. */
  | { readonly kind: 'secrets-changed'; readonly changes: readonly SecretChange[] }
  /** Runs due timers, and resumes work after a `continue` effect. */
  | { readonly kind: 'tick' };

/**
 * The contents of the durable registry (src/wire/proto/DESIGN.md#registry). Its operations behave as follows:
 * - `admit_agent` is rejected if the agent is admitted, unreachable or gone.
 * - `admit_framework` is rejected for a tombstoned id, and overwrites an existing entry.
 * - `update_agent` and `update_framework` replace the info and are rejected for an unknown id. The latter also clears
 *   `disconnectedAt`.
 * - `mark_agent_unreachable` applies to an admitted agent, and `mark_agent_gone` to an admitted or unreachable one.
 * - `mark_agent_reachable` admits an unreachable or unknown agent, and is rejected for a gone one.
 * - `remove_framework` leaves a tombstone, even for an unregistered id. `prune` ignores absent ids.
 * - `drain_agent` and `deactivate_agent` apply to admitted and unreachable agents until `reactivate_agent`, or until
 *   the agent is removed, gone or pruned.
 * - `update_schedule` replaces the schedule. A scheduled machine is DOWN between `start_maintenance` and
 *   `stop_maintenance`, and DRAINING otherwise.
 */
export interface RegistryState {
  readonly agents: ReadonlyMap<string, mesos.AgentInfo>;
  /** When each agent became unreachable, in Unix nanoseconds. */
  readonly unreachable: ReadonlyMap<string, mesos.TimeInfo>;
  readonly gone: ReadonlyMap<string, mesos.TimeInfo>;
  readonly frameworks: ReadonlyMap<
    string,
    { readonly info: mesos.FrameworkInfo; readonly disconnectedAt?: mesos.TimeInfo | undefined }
  >;
  /** Removal times of the most recently removed frameworks. */
  readonly tombstones: ReadonlyMap<string, mesos.TimeInfo>;
  /** Weights by role. All are positive. */
  readonly weights: ReadonlyMap<string, number>;
  /** Deactivated and draining agents, whether admitted or unreachable. */
  readonly deactivated: ReadonlyMap<string, AgentDeactivation>;
  /** The machines in the maintenance schedule, by `machineKey`. Each is DRAINING or DOWN. */
  readonly machines: ReadonlyMap<string, mesos.MachineInfo>;
  /** Undefined if no maintenance is scheduled. */
  readonly schedule: maintenance.Schedule | undefined;
  /** Quotas by role. Every entry has guarantees or limits. */
  readonly quotas: ReadonlyMap<string, quota.QuotaConfig>;
  /** The master capabilities that this state requires. Derived from the other fields. */
  readonly minimumCapabilities: ReadonlySet<'AGENT_DRAINING' | 'QUOTA_V2'>;
}

/** An operator's request to stop offering an agent. */
export interface AgentDeactivation {
  /** Set if the agent is also draining or drained. */
  readonly drain?: mesos.DrainInfo | undefined;
}

export type RegistryResult =
  /** `revision` is the store revision that the operation wrote, if any. */
  | { readonly ok: true; readonly revision?: number | undefined }
  /** `isForbidden` marks an authorization failure, as opposed to a conflict with the current state. */
  | { readonly ok: false; readonly message: string; readonly isForbidden?: true | undefined };

export type MasterEffect =
  /** Persists operations in the registry. Dependent in-memory changes wait for the `registry-applied` event. */
  | {
      readonly type: 'persist';
      readonly kind: 'propose';
      readonly changeId: number;
      readonly operations: readonly registry.Operation[];
    }
  /** Completes an HTTP request with a status and an empty, text, JSON or protobuf body. */
  | { readonly type: 'now'; readonly kind: 'respond'; readonly requestId: RequestId; readonly outcome: HttpOutcome }
  /** Responds with 200 and the stream headers. Events for `connectionId` follow. */
  | {
      readonly type: 'now';
      readonly kind: 'accept-stream';
      readonly requestId: RequestId;
      readonly connectionId: ConnectionId;
    }
  | {
      readonly type: 'now';
      readonly kind: 'scheduler-event';
      readonly connectionId: ConnectionId;
      readonly event: scheduler.Event;
    }
  /** Closes a stream after flushing its queued events. */
  | { readonly type: 'now'; readonly kind: 'close-stream'; readonly connectionId: ConnectionId }
  /** Sends one event to several operator streams, so that the shell encodes it only once. */
  | {
      readonly type: 'now';
      readonly kind: 'operator-event';
      readonly connectionIds: readonly ConnectionId[];
      readonly event: master.Event;
    }
  /**
   * Sends a subscriber's first event. After the step, the shell adds the cluster state filtered for `caller`, so the
   * core does not have to copy it.
   */
  | {
      readonly type: 'now';
      readonly kind: 'operator-snapshot';
      readonly connectionId: ConnectionId;
      readonly caller: Caller;
      readonly event: master.Event;
    }
  /** Like 'operator-event', for the extension event stream. */
  | {
      readonly type: 'now';
      readonly kind: 'watch-event';
      readonly connectionIds: readonly ConnectionId[];
      readonly event: extension.Event;
    }
  /** Sends a message to an agent. The shell adds the channel sequence number and the term. */
  | {
      readonly type: 'now';
      readonly kind: 'agent-message';
      readonly connectionId: ConnectionId;
      readonly channel: number;
      readonly message: MasterToAgentMessage;
    }
  /** Closes one channel. The other channels of the connection stay open. */
  | {
      readonly type: 'now';
      readonly kind: 'close-channel';
      readonly connectionId: ConnectionId;
      readonly channel: number;
    }
  | LogEffect
  | { readonly type: 'now'; readonly kind: 'usage-report'; readonly agentId: string; readonly report: Report }
  /** Writes to the audit log that a task is preempted for the claim of `caller`. */
  | {
      readonly type: 'now';
      readonly kind: 'audit-preemption';
      readonly caller: Caller;
      readonly taskId: string;
      readonly frameworkId: string;
      readonly claimant: string;
    }
  /** This master cannot continue as leader: log `message` and exit (src/wire/proto/DESIGN.md#after-an-election). */
  | { readonly type: 'now'; readonly kind: 'abdicate'; readonly message: string }
  /** Work remains: send `tick` soon. Other events may be handled first. */
  | { readonly type: 'now'; readonly kind: 'continue' };

export type HttpOutcome =
  | { readonly status: 200 | 202; readonly response?: master.Response | undefined }
  | { readonly status: 200; readonly extension: extension.Response }
  | { readonly status: 403 | 400 | 404 | 409 | 412 | 501 | 503 | 504; readonly rejection: Rejection };

/** A MasterFrame without its envelope: exactly one member is set. */
export type MasterToAgentMessage = Omit<link.MasterFrame, 'channel' | 'sequence' | 'term'>;

/** Returns the current problems. If `sees` is given, only the symptoms for which it returns true are included. */
export type ProblemLister = (sees?: (owner: Pick<Symptom, 'framework_id' | 'role' | 'user'>) => boolean) => ProblemList;
