/**
 * Messages between a master's main thread and its Raft worker (src/raft/DESIGN.md#node). They are plain data, copied
 * between threads. Each request has an id and gets exactly one reply, in any order. A request without a reply before
 * `ended` has an unknown outcome.
 */
import type { PlainError } from '../../base/plain-error.js';
import type { NodeIdentity } from '../../security/identity.js';
import type { MemberId } from '../core/configuration.js';
import type { LeadershipStatus } from '../core/protocol.js';
import type { StateMachineNotice } from '../sqlite/protocol.js';

export type RaftWorkerRequest =
  /** Proposes one entry. Rejected unless every member has announced at least the feature level `features`. */
  | { readonly kind: 'propose'; readonly requestId: number; readonly data: Uint8Array; readonly features: number }
  /**
   * Completes once all previously committed entries are applied locally and their results are delivered. Leader only.
   */
  | { readonly kind: 'read-barrier'; readonly requestId: number }
  /** Reads the entire state of the state machine. */
  | { readonly kind: 'read-state'; readonly requestId: number }
  /** Queries the local state machine's applied state. */
  | { readonly kind: 'query'; readonly requestId: number; readonly data: Uint8Array }
  | { readonly kind: 'members'; readonly requestId: number }
  /**
   * Leader only, like `remove-member` and `transfer`. `timeoutMs` is the time for the new member to connect and catch
   * up.
   */
  | {
      readonly kind: 'add-member';
      readonly requestId: number;
      readonly name: string;
      readonly address: string;
      readonly timeoutMs: number;
    }
  | { readonly kind: 'remove-member'; readonly requestId: number; readonly name: string }
  | { readonly kind: 'transfer'; readonly requestId: number; readonly name: string }
  /** Saves a snapshot to a new file at an absolute local path. */
  | { readonly kind: 'save-snapshot'; readonly requestId: number; readonly path: string }
  /** Reports that the committed state needs the feature level `features`. It has no reply. */
  | { readonly kind: 'require-features'; readonly features: number }
  /** Response to `ping`. */
  | { readonly kind: 'pong'; readonly ping: number }
  /** Hands over leadership if possible, commits the open transaction and replies with `ended`. */
  | { readonly kind: 'close' };

/** Replaces the worker's TLS certificate and trusted CAs. It has no reply. */
export interface TlsIdentityUpdate {
  readonly kind: 'keys';
  readonly identity: NodeIdentity;
}

export type RaftWorkerReply =
  /** Sent once, when the database is open and the transport is listening. */
  | { readonly kind: 'opened'; readonly memberId: MemberId; readonly raftAddress: string }
  | { readonly kind: 'result'; readonly requestId: number; readonly index: number; readonly result: Uint8Array }
  | { readonly kind: 'done'; readonly requestId: number }
  | { readonly kind: 'state'; readonly requestId: number; readonly index: number; readonly state: Uint8Array }
  | { readonly kind: 'queried'; readonly requestId: number; readonly data: Uint8Array }
  | { readonly kind: 'members'; readonly requestId: number; readonly members: RaftMembersView }
  | { readonly kind: 'snapshot-saved'; readonly requestId: number; readonly index: number; readonly sizeBytes: number }
  | { readonly kind: 'refused'; readonly requestId: number; readonly error: PlainError }
  /** Sent whenever the leadership status changes. */
  | { readonly kind: 'leadership'; readonly view: LeadershipView }
  /**
   * State that every member's main thread mirrors. Sent in full before `opened` and after a snapshot, then as deltas
   * ahead of the corresponding results.
   */
  | { readonly kind: 'shared'; readonly data: Uint8Array }
  | { readonly kind: 'ping'; readonly ping: number }
  | {
      readonly kind: 'log';
      readonly level: 'debug' | 'info' | 'warn' | 'error';
      readonly message: string;
      readonly fields: Readonly<Record<string, unknown>>;
    }
  /** The final message. `error` is set after a fatal failure, and undefined after `close`. */
  | { readonly kind: 'ended'; readonly error: PlainError | undefined };

export interface LeadershipView extends LeadershipStatus {
  readonly memberId: MemberId;
  /** Undefined until this directory belongs to a cluster. */
  readonly clusterId: string | undefined;
  /**
   * Id of the cluster from whose snapshot this directory was restored. Undefined if it was not restored or the id was
   * not recorded.
   */
  readonly predecessorId?: string | undefined;
  /** Number of voting members. */
  readonly voters: number;
  /** The state machine's latest notice, such as the leader's address, with the term of the entry that set it. */
  readonly notice: StateMachineNotice;
}

export interface RaftMemberView {
  readonly id: MemberId;
  readonly name: string;
  readonly address: string;
  readonly role: 'voter' | 'learner' | 'leaving';
  readonly isLeader: boolean;
  readonly isSelf: boolean;
  readonly isConnected: boolean;
  /** Whether the outgoing connection to this member is unencrypted. */
  readonly isPlaintext: boolean;
  /** The member's match index. Known only on the leader, for other members. */
  readonly match: number | undefined;
  /** Time since the member's last response. Known only on the leader. */
  readonly silentMs: number | undefined;
  readonly features: number | undefined;
  /** HOST:PORT of the member's client API. */
  readonly apiAddress: string | undefined;
  /** The member's mesoctl version. Set only while it is connected, because it may restart with another. */
  readonly version?: string | undefined;
}

export interface RaftMembersView {
  readonly clusterId: string | undefined;
  readonly term: number;
  readonly commit: number;
  readonly lastIndex: number;
  readonly members: readonly RaftMemberView[];
}
