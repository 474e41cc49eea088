/**
 * Events, effects and messages of cluster bootstrap and admission (src/raft/DESIGN.md#corebootstrap). A new cluster
 * forms in two phases, and only if every listed peer has an empty work directory. All other masters wait for a leader
 * to admit them. An empty directory never inherits a vote through its name.
 */
import type { Rejection } from '../../../base/rejection.js';
import type { Configuration, Member, MemberId } from '../configuration.js';
import type { MembershipChange, RequestId, RequestRejectionReason } from '../protocol.js';

/**
 * The persisted bootstrap state of a work directory. It only advances from `empty` through `promised` to `member`,
 * although a promise can be replaced.
 */
export type BootstrapState =
  /** The directory has never belonged to a cluster. */
  | { readonly kind: 'empty' }
  /** The directory has promised to join a proposed cluster, which may never form. */
  | { readonly kind: 'promised'; readonly clusterId: string; readonly configuration: Configuration }
  | { readonly kind: 'member'; readonly clusterId: string };

/** The status that a master announces in each peer handshake. The transport resends it whenever it changes. */
export interface PeerAnnouncement {
  readonly member: Member;
  readonly bootstrapState: BootstrapState['kind'];
  /** The cluster that the master belongs to or has promised to join. */
  readonly clusterId: string | undefined;
  /** The sorted `--peers` list, if given. Masters with different lists never bootstrap a cluster together. */
  readonly peersDigest: string | undefined;
  /** The highest feature level of log operations that this build can apply (see `StateMachine.features`). */
  readonly features: number;
  /** HOST:PORT of the master's client API, if announced. */
  readonly apiAddress?: string | undefined;
  /** The master's mesoctl version, if announced. */
  readonly version?: string | undefined;
}

export type BootstrapMessage =
  /** Phase one: asks the receiver to join the proposed cluster. Each proposal has a new cluster id. */
  | {
      readonly kind: 'prepare';
      readonly clusterId: string;
      readonly configuration: Configuration;
      /**
       * The cluster id that the receiver had promised when the proposal was made, if any. The receiver agrees only if
       * that is still its promise, so a delayed proposal cannot replace a newer one.
       */
      readonly replaces: string | undefined;
    }
  /**
   * The response to `prepare`. `promised` is the sender's current promise, so that a rejected coordinator knows what to
   * replace.
   */
  | {
      readonly kind: 'promise';
      readonly clusterId: string;
      readonly isGranted: boolean;
      readonly promised: string | undefined;
    }
  /**
   * Phase two: announces that the cluster was created. Any member sends it to voters that have not started yet.
   * `configuration` is the initial one, or empty if the sender's log no longer starts there.
   */
  | { readonly kind: 'found'; readonly clusterId: string; readonly configuration: Configuration }
  /**
   * The leader has added the receiver to the configuration. The receiver joins the cluster and starts receiving its
   * log.
   */
  | { readonly kind: 'admit'; readonly clusterId: string }
  /** The receiver cannot join this cluster. Logic depends only on `code`; `message` is for the operator. */
  | { readonly kind: 'refuse'; readonly code: JoinRejectionCode; readonly message: string };

export type JoinRejectionCode =
  /** A running member already has this name. */
  | 'name-in-use'
  /** The name has not been announced with `mesoctl master add`. */
  | 'not-expected'
  | 'wrong-cluster'
  /** The joining master was previously removed from the cluster. */
  | 'removed'
  | 'different-peers';

/** A bootstrap message and its recipient. The transport learns member ids from handshakes. */
export interface AddressedBootstrapMessage {
  readonly to: MemberId;
  readonly message: BootstrapMessage;
}

/* ---------------------------------------------------------------- bootstrap events and effects */

export interface ConfiguredPeer {
  readonly name: string;
  /** Peer transport address, as `host:port`. */
  readonly address: string;
}

export type BootstrapEvent =
  | { readonly kind: 'announcement'; readonly announcement: PeerAnnouncement }
  | { readonly kind: 'disconnected'; readonly id: MemberId }
  | { readonly kind: 'message'; readonly from: PeerAnnouncement; readonly message: BootstrapMessage }
  /** The state from the `save-bootstrap-state` effect is now durable. */
  | { readonly kind: 'bootstrap-state-saved' }
  /** The Raft core reports the latest configuration in its log. */
  | { readonly kind: 'configured'; readonly configuration: Configuration }
  | { readonly kind: 'tick' };

export type BootstrapFailureCode =
  | JoinRejectionCode
  /** This master's name is missing from `--peers`, or a name appears twice. */
  | 'bad-peers'
  /** The directory has promised to join a multi-master cluster but was started without `--peers`. */
  | 'promised';

export type BootstrapEffect =
  /**
   * Persists the bootstrap state; `bootstrap-state-saved` confirms it. Dependent messages wait until then. `configuration`
   * becomes the base of a new member's log.
   */
  | {
      readonly type: 'persist';
      readonly kind: 'save-bootstrap-state';
      readonly bootstrapState: BootstrapState;
      readonly configuration: Configuration | undefined;
    }
  | ({ readonly type: 'now'; readonly kind: 'send' } & AddressedBootstrapMessage)
  /** Announces this member's new status to its peers, ahead of any later message. */
  | { readonly type: 'now'; readonly kind: 'announce'; readonly announcement: PeerAnnouncement }
  /** Starts the Raft core from the state on disk. Emitted once, when the directory is a member. */
  | {
      readonly type: 'now';
      readonly kind: 'start';
      readonly clusterId: string;
      readonly configuration: Configuration;
    }
  /** Makes the process exit. `message` gives the cause and `suggestion` the fix. */
  | {
      readonly type: 'now';
      readonly kind: 'abort';
      readonly code: BootstrapFailureCode;
      readonly message: string;
      readonly suggestion: string;
    }
  | LogMessageEffect;

export interface LogMessageEffect {
  readonly type: 'now';
  readonly kind: 'log';
  readonly level: 'info' | 'warn';
  readonly message: string;
  readonly fields: Readonly<Record<string, unknown>>;
}

/* ---------------------------------------------------------------- admission events and effects */

/** Each follower's match index and last contact time (monotonic ms), as in `RaftStatus.followers`. */
export type FollowerProgressById = ReadonlyMap<MemberId, { readonly match: number; readonly heardMs: number }>;

export type AdmissionEvent =
  | { readonly kind: 'announcement'; readonly announcement: PeerAnnouncement }
  | { readonly kind: 'disconnected'; readonly id: MemberId }
  /** The Raft core reports the latest configuration and its log index. */
  | { readonly kind: 'configured'; readonly configuration: Configuration; readonly index: number }
  /** Follower progress and the commit index, posted before each `tick`. */
  | { readonly kind: 'followers'; readonly followers: FollowerProgressById; readonly commit: number }
  /** The committed state needs this feature level, so a new member must support it. */
  | { readonly kind: 'required-features'; readonly features: number }
  /** Operator requests. Each gets exactly one `answer` effect. */
  | { readonly kind: 'add'; readonly requestId: RequestId; readonly peer: ConfiguredPeer }
  | { readonly kind: 'remove'; readonly requestId: RequestId; readonly name: string }
  /** The outcome of `change-membership`. `index` is the log index of the committed final configuration. */
  | { readonly kind: 'changed'; readonly index: number }
  | { readonly kind: 'refused'; readonly reason: RequestRejectionReason }
  /** This member has lost leadership. No further events follow. */
  | { readonly kind: 'deposed' }
  | { readonly kind: 'tick' };

export type AdmissionEffect =
  /**
   * Requests a membership change from the Raft core, which responds with `changed` or `refused`. Only one is pending at
   * a time.
   */
  | {
      readonly type: 'now';
      readonly kind: 'change-membership';
      readonly changes: readonly MembershipChange[];
    }
  | ({ readonly type: 'now'; readonly kind: 'send' } & AddressedBootstrapMessage)
  /**
   * Addresses to dial in addition to the members: masters that an operator added and that have not joined yet. Replaces
   * the previous list.
   */
  | { readonly type: 'now'; readonly kind: 'expect'; readonly addresses: readonly string[] }
  | {
      readonly type: 'now';
      readonly kind: 'answer';
      readonly requestId: RequestId;
      /** Undefined if the request succeeded. */
      readonly rejection: Rejection | undefined;
    }
  | LogMessageEffect;
