/**
 * Events, effects and peer messages of the Raft core. "Thesis" in this folder refers to Ongaro, "Consensus: Bridging
 * Theory and Practice".
 *
 * Effect order: the `persist` effects of one step form one transaction, and transactions become durable in batch order.
 * `afterPersist` effects wait for all batches so far; `now` effects need not wait. Each batch is confirmed by one
 * `persisted` event.
 *
 * Units: times are monotonic milliseconds and sizes are bytes. Indexes and terms start at 1, and 0 means none.
 */
import type { Configuration, Member, MemberId } from './configuration.js';

export type RequestId = number;

export type EntryBody =
  /** A new leader's first entry, which commits the entries of earlier terms (thesis, 3.6.2). */
  | { readonly kind: 'no-op' }
  | { readonly kind: 'data'; readonly data: Uint8Array }
  | { readonly kind: 'configuration'; readonly configuration: Configuration };

export interface Entry {
  readonly index: number;
  readonly term: number;
  readonly body: EntryBody;
}

/** Raft's persistent state (thesis, figure 3.1). `commit` is only a hint that speeds up a restart. */
export interface HardState {
  readonly term: number;
  readonly vote: MemberId | undefined;
  readonly commit: number;
}

/**
 * Describes a snapshot of the state machine up to `index`. `id` identifies one file on one member and is never reused.
 */
export interface SnapshotInfo {
  readonly id: string;
  readonly index: number;
  readonly term: number;
  readonly configuration: Configuration;
  readonly sizeBytes: number;
}

/** Persistent state that a member loads at startup. */
export interface StoredState {
  readonly hardState: HardState;
  /** The last compacted entry. A new log has index 0, term 0 and the initial configuration. */
  readonly base: { readonly index: number; readonly term: number; readonly configuration: Configuration };
  /** The first index of each term after `base`, in order. Only the entries in `recent` are loaded into memory. */
  readonly terms: readonly { readonly term: number; readonly firstIndex: number }[];
  readonly lastIndex: number;
  readonly configurations: readonly { readonly index: number; readonly configuration: Configuration }[];
  /** A contiguous suffix of the log, ending at `lastIndex`. May be empty. */
  readonly recent: readonly Entry[];
  /** Index of the last applied entry. It may exceed `hardState.commit`. */
  readonly applied: number;
}

/* ---------------------------------------------------------------- messages */

interface Envelope {
  readonly from: MemberId;
  readonly to: MemberId;
  /** The sender's term. In a pre-vote, the term in which it would campaign. */
  readonly term: number;
}

export interface VoteRequest extends Envelope {
  /** `pre-vote` asks whether a vote would be given, and changes nothing at the receiver (thesis, 9.6). */
  readonly kind: 'pre-vote' | 'vote';
  readonly lastIndex: number;
  readonly lastTerm: number;
  /** True for a leadership transfer (thesis, 3.10), which overrides leader stickiness. */
  readonly isTransfer: boolean;
}

export interface VoteResponse extends Envelope {
  readonly kind: 'pre-vote-response' | 'vote-response';
  readonly isGranted: boolean;
}

export interface AppendRequest extends Envelope {
  readonly kind: 'append';
  readonly prevIndex: number;
  readonly prevTerm: number;
  readonly entries: readonly Entry[];
  readonly commit: number;
}

export interface AppendResponse extends Envelope {
  readonly kind: 'append-response';
  /** The `prevIndex` of the request being answered. */
  readonly prevIndex: number;
  /** Index up to which the follower's durable log matches the leader's. Undefined if the append was rejected. */
  readonly match: number | undefined;
  /**
   * On rejection, the highest index at which the logs may match. `hintTerm` is the follower's term there (thesis, 3.5).
   */
  readonly hintIndex: number;
  readonly hintTerm: number;
}

export interface Heartbeat extends Envelope {
  readonly kind: 'heartbeat';
  /** The leader's commit index, capped at the follower's match index. */
  readonly commit: number;
  /** Heartbeat round number. Responses confirm that the sender was leader when the round began (thesis, 6.4). */
  readonly round: number;
}

export interface HeartbeatResponse extends Envelope {
  readonly kind: 'heartbeat-response';
  readonly round: number;
}

export interface SnapshotChunk extends Envelope {
  readonly kind: 'snapshot-chunk';
  readonly snapshot: SnapshotInfo;
  readonly offset: number;
  readonly data: Uint8Array;
}

export interface SnapshotResponse extends Envelope {
  readonly kind: 'snapshot-response';
  readonly snapshotId: string;
  /** Number of bytes that are durable on the follower. The full size means that the snapshot is installed. */
  readonly offset: number;
  /** True if the follower already has all entries that the snapshot covers. */
  readonly isObsolete: boolean;
}

export interface TimeoutNow extends Envelope {
  readonly kind: 'timeout-now';
}

export interface ReadIndexRequest extends Envelope {
  readonly kind: 'read-index';
  readonly requestId: RequestId;
}

export interface ReadIndexResponse extends Envelope {
  readonly kind: 'read-index-response';
  readonly requestId: RequestId;
  /** The read index, or undefined if the request was rejected and must be retried. */
  readonly index: number | undefined;
}

export type Message =
  | VoteRequest
  | VoteResponse
  | AppendRequest
  | AppendResponse
  | Heartbeat
  | HeartbeatResponse
  | SnapshotChunk
  | SnapshotResponse
  | TimeoutNow
  | ReadIndexRequest
  | ReadIndexResponse;

/* ---------------------------------------------------------------- events */

export type MembershipChange =
  | { readonly kind: 'add-learner'; readonly member: Member }
  /** Promotes a learner to voter. Rejected while the learner lags. */
  | { readonly kind: 'promote'; readonly id: MemberId }
  | { readonly kind: 'remove'; readonly id: MemberId }
  /** Updates a member's name or address, keeping its id and role. */
  | { readonly kind: 'describe'; readonly member: Member };

export type RaftEvent =
  | { readonly kind: 'message'; readonly message: Message }
  /** This batch is durable. Batches are confirmed in order. */
  | { readonly kind: 'persisted'; readonly batch: number }
  /**
   * Proposes entries. Answered by `refused`, or by `proposed` and later `commit`. After a leader change, `dropped`
   * comes instead.
   */
  | { readonly kind: 'propose'; readonly requestId: RequestId; readonly data: readonly Uint8Array[] }
  /** A linearizable read; answered by `read-ready` or `refused`. */
  | { readonly kind: 'read'; readonly requestId: RequestId }
  | {
      readonly kind: 'change-membership';
      readonly requestId: RequestId;
      readonly changes: readonly MembershipChange[];
    }
  /** Transfers leadership. Answered by `transferred` once the target is leader, or by `refused`. */
  | { readonly kind: 'transfer'; readonly requestId: RequestId; readonly to: MemberId }
  /**
   * Allows or forbids leadership, for example while the main thread hangs. A forbidden leader hands over or steps down.
   */
  | { readonly kind: 'candidacy'; readonly isAllowed: boolean }
  /** The last connection to a member closed. If it is the leader, failover starts immediately. */
  | { readonly kind: 'peer-disconnected'; readonly id: MemberId }
  /** The state machine has applied the entries up to `index`, which must be committed. */
  | { readonly kind: 'applied'; readonly index: number }
  /** Storage has deleted the entries up to `index`, which must be applied. */
  | { readonly kind: 'compacted'; readonly index: number }
  | StorageReadResult
  /** Advances the clock. */
  | { readonly kind: 'tick' };

export type StorageReadResult =
  /** Response to `read-log`. Empty if the entries are no longer in the log. */
  | { readonly kind: 'log-read'; readonly to: MemberId; readonly entries: readonly Entry[] }
  /** Response to `open-snapshot`. `snapshot` is undefined on failure, and the core retries later. */
  | { readonly kind: 'snapshot-opened'; readonly to: MemberId; readonly snapshot: SnapshotInfo | undefined }
  /** Response to `read-snapshot`. */
  | {
      readonly kind: 'snapshot-read';
      readonly to: MemberId;
      readonly snapshotId: string;
      readonly offset: number;
      readonly data: Uint8Array;
    };

/* ---------------------------------------------------------------- effects */

export type RequestRejectionReason =
  | 'not-leader'
  /** A leadership transfer is in progress. */
  | 'transferring'
  /** An entry exceeds `maxEntryBytes`. */
  | 'too-large'
  /** A limit on uncommitted bytes, log length or pending reads was reached. Retry later. */
  | 'overloaded'
  /** Another membership change is in progress, or the leader has not committed an entry in its term yet. */
  | 'busy'
  /** The learner is too far behind to be promoted. */
  | 'lagging'
  /** The change names an unknown member, leaves no voter or has no effect. */
  | 'invalid'
  /** The request did not complete before its deadline. */
  | 'timeout';

/** Writes to persist in one transaction, applied in field order. */
export interface PersistBatch {
  readonly type: 'persist';
  readonly kind: 'batch';
  readonly batch: number;
  readonly hardState?: HardState | undefined;
  /** A chunk to write at `offset` of the incoming snapshot file. Offset 0 starts a new file. */
  readonly chunk?: { readonly snapshot: SnapshotInfo; readonly offset: number; readonly data: Uint8Array } | undefined;
  /** A received snapshot to install. It replaces the state machine and the whole log. */
  readonly install?: SnapshotInfo | undefined;
  /** Entries to append, replacing any existing entries from the first one's index on. May be empty. */
  readonly entries: readonly Entry[];
}

export type RaftEffect =
  | PersistBatch
  | { readonly type: 'now' | 'afterPersist'; readonly kind: 'send'; readonly message: Message }
  /** The entries up to `index` are committed and locally durable, and should be applied. The index only increases. */
  | { readonly type: 'now'; readonly kind: 'commit'; readonly index: number }
  /**
   * Reports the log indexes of a proposal. It is committed once a `commit` covers `lastIndex`, unless `dropped` arrives
   * first.
   */
  | {
      readonly type: 'now';
      readonly kind: 'proposed';
      readonly requestId: RequestId;
      readonly term: number;
      readonly firstIndex: number;
      readonly lastIndex: number;
    }
  /** This member lost leadership. The outcome of its proposals from `fromIndex` on is unknown. */
  | { readonly type: 'now'; readonly kind: 'dropped'; readonly fromIndex: number }
  | {
      readonly type: 'now';
      readonly kind: 'refused';
      readonly requestId: RequestId;
      readonly reason: RequestRejectionReason;
      readonly leader: MemberId | undefined;
    }
  /** Reads of the state machine at `index` or later are linearizable for this request. */
  | { readonly type: 'now'; readonly kind: 'read-ready'; readonly requestId: RequestId; readonly index: number }
  | { readonly type: 'now'; readonly kind: 'changed'; readonly requestId: RequestId; readonly index: number }
  | { readonly type: 'now'; readonly kind: 'transferred'; readonly requestId: RequestId; readonly to: MemberId }
  | { readonly type: 'now'; readonly kind: 'leadership'; readonly leadership: LeadershipStatus }
  /** The latest configuration in the log changed. It determines which peers to connect to. */
  | { readonly type: 'now'; readonly kind: 'configured'; readonly configuration: Configuration; readonly index: number }
  /** Reads entries from `fromIndex` to `toIndex` for a follower: up to `maxBytes`, but at least one. */
  | {
      readonly type: 'now';
      readonly kind: 'read-log';
      readonly to: MemberId;
      readonly fromIndex: number;
      readonly toIndex: number;
      readonly maxBytes: number;
    }
  | { readonly type: 'now'; readonly kind: 'open-snapshot'; readonly to: MemberId }
  | {
      readonly type: 'now';
      readonly kind: 'read-snapshot';
      readonly to: MemberId;
      readonly snapshotId: string;
      readonly offset: number;
      readonly maxBytes: number;
    }
  /** Releases a snapshot opened by `open-snapshot`. */
  | { readonly type: 'now'; readonly kind: 'close-snapshot'; readonly snapshotId: string };

export interface LeadershipStatus {
  readonly term: number;
  readonly role: 'follower' | 'pre-candidate' | 'candidate' | 'leader';
  readonly leader: MemberId | undefined;
  /**
   * True for a leader that has committed an entry in its term. Only then is its commit index up to date (thesis, 6.4).
   */
  readonly isReady: boolean;
}
