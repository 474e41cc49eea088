/** Read-only view of the runs that wait, for `job queue` and `why job`. All values are plain JSON; times are Unix ms. */
import type { ClaimStatus_Reason } from '../../wire/gen/mesoctl-claims.js';

export interface QueueView {
  /** Returns the waiting runs by role. Those with a position come first, in that order. */
  list(role?: string): readonly QueuedRun[];
  /** Returns undefined if no task of the run waits. */
  find(runId: string): QueuedRun | undefined;
}

export interface QueuedRun {
  readonly runId: string;
  readonly jobId: string;
  readonly role: string;
  /** Position among the runs of the role, starting at 1. Undefined while the run may not start (`RunHold`). */
  readonly position?: number | undefined;
  /** Undefined in a cluster without accounts. */
  readonly account?: string | undefined;
  readonly priority: number;
  /** The resources of one task, and the number of waiting tasks. Sizes are in MB. */
  readonly needs: TaskSize & { readonly count: number; readonly isGang: boolean };
  readonly since: number;
  readonly reason: WaitReason;
}

export type TaskSize = Readonly<Record<'cpus' | 'mem' | 'disk' | 'gpus', number>>;

/** Why a run may not start, whatever resources are free. */
export type RunHold =
  | { readonly type: 'parent'; readonly runIds: readonly string[] }
  /** As many indexes are live as the array's `%N`, or the general maximum, allows. */
  | { readonly type: 'array-limit'; readonly limit: number }
  /** The account's arrays and gangs have their share of the cluster's member records (member-limit.ts). */
  | { readonly type: 'task-limit' }
  | { readonly type: 'backoff'; readonly until: number }
  | { readonly type: 'secret'; readonly message: string }
  /** The runs that this one replaces are still stopping. */
  | { readonly type: 'replacing' };

/** The first cause that keeps a run waiting. */
export type WaitReason =
  | RunHold
  /**
   * Only `agents` agents could hold a task even if they were empty, and the run needs more. `suitable` agents meet its
   * constraints; `largest` has their maximum of each resource.
   */
  | { readonly type: 'too-large'; readonly agents: number; readonly suitable: number; readonly largest: TaskSize }
  /** `ahead` is the id of the first app or run in the role's order. `usage` means that its account has used less. */
  | { readonly type: 'behind'; readonly ahead: string; readonly because: 'priority' | 'app' | 'usage' | 'age' }
  /** The run would exceed a quota limit. `isPermanent` means that it alone is larger than the limit. */
  | { readonly type: 'limit'; readonly isPermanent?: boolean | undefined; readonly message?: string | undefined }
  | ({ readonly type: 'claim' } & ClaimProgress)
  /** The leader is of an earlier release or runs with --no-claims. `message` is its response. */
  | { readonly type: 'no-claims'; readonly message: string }
  /** The run is first and has no claim yet. `message` says why recent offers did not match. */
  | { readonly type: 'offers'; readonly message?: string | undefined };

export interface ClaimProgress {
  /**
   * `holding`: agents are chosen. `over-share`: the role is above its fair share. `no-agents`: the leader cannot serve
   * the claim for another reason. `pending`: the leader has not decided yet.
   */
  readonly state: 'pending' | 'holding' | 'over-share' | 'no-agents';
  /** The leader's reason, if it gave one. */
  readonly cause?: ClaimStatus_Reason | undefined;
  /** The leader's description of the state, or the error if the call failed. */
  readonly message?: string | undefined;
  /** Number of chosen agents on which the resources are free and held. */
  readonly held: number;
  /** The other chosen agents, with the tasks that the claim waits for. Those may belong to any role or framework. */
  readonly awaited: readonly {
    readonly host: string;
    readonly taskIds: readonly string[];
    readonly expectedAt?: number | undefined;
  }[];
  readonly expectedAt?: number | undefined;
}
