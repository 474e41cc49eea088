/**
 * Messages between the Raft worker and the log worker, and the state machine interface. Messages are copied between
 * threads, so large payloads are bytes rather than objects.
 *
 * Requests execute in order, and queued persists share a transaction. Applying needs no fsync of its own, because
 * committed entries are already durable in the log. `applied` may therefore be reported while the transaction is open;
 * it commits with the next persist or within `APPLY_COMMIT_MAX_DELAY_MS`. A crash rolls back the tables and the applied index
 * together, and the entries are replayed deterministically.
 */
import type { Database } from 'better-sqlite3';
import type { PlainError } from '../../base/plain-error.js';
import type { BootstrapState } from '../core/bootstrap/protocol.js';
import type { Configuration, MemberId } from '../core/configuration.js';
import type { PersistBatch, SnapshotInfo, StorageReadResult, StoredState } from '../core/protocol.js';

/** Maximum time that applied entries stay in an open transaction when nothing else is written. */
export const APPLY_COMMIT_MAX_DELAY_MS = 50;

/**
 * The replicated state machine (the registry), stored as tables in the log's database. It is called inside the log
 * worker's transaction and must be a deterministic function of its tables and the entry.
 */
export interface StateMachine {
  /**
   * The highest feature level that this build can apply. For an entry that needs more, `apply` throws WORK_DIR_NEWER
   * instead of skipping it.
   */
  readonly features: number;
  /**
   * Applies an entry and returns the result for its proposer. Throws WORK_DIR_NEWER or WORK_DIR_CORRUPT; any other
   * failure is an assertion.
   */
  apply(entry: { readonly index: number; readonly term: number; readonly data: Uint8Array }): Uint8Array;
  /** Encodes the entire state, for a new leader's main thread. */
  encodeState(): Uint8Array;
  /**
   * Encodes the notice: a small value, such as the leader's address, that members need without reading the whole state.
   * Undefined until one is written.
   */
  encodeNotice(): Uint8Array | undefined;
  /**
   * Returns the notice if an entry has written it since the last call. An unchanged value is returned too, because it
   * now belongs to a later term.
   */
  takeNotice(): Uint8Array | undefined;
  /** Encodes the shared state, which every member's main thread mirrors in memory. */
  encodeShared?(): Uint8Array;
  /** Returns the changes to the shared state since the last call, if any. */
  takeShared?(): Uint8Array | undefined;
  /** Answers a query about part of the state. The state machine defines both encodings. */
  query?(data: Uint8Array): Uint8Array;
  /** Verifies the row checksums. Throws WORK_DIR_CORRUPT with a description of the corruption. */
  check(): void;
}

export interface StateMachineOptions {
  readonly database: Database;
  /** Path of the database file, for error messages. */
  readonly file: string;
  /**
   * Migrates the database to `format` inside the `apply` transaction. Call it before writing the first row that needs
   * that format.
   */
  raiseFormat(format: number): void;
}

/** The persisted identity and bootstrap state of a work directory. */
export interface StoredMemberIdentity {
  /** A random id, generated when the directory is created. */
  readonly memberId: MemberId;
  /** The stored `--name`. Empty if none has been recorded, as in directories that predate member names. */
  readonly name: string;
  readonly bootstrapState: BootstrapState;
}

export type LogWorkerRequest =
  /** Persists a batch within one transaction, which it may share. Answered by `persisted`. */
  | { readonly kind: 'persist'; readonly batch: PersistBatch }
  /** Applies the committed entries up to `index`. Answered by one or more `applied` replies. */
  | { readonly kind: 'apply'; readonly index: number; readonly resultsFrom?: number | undefined }
  /**
   * Persists the bootstrap state; answered by `bootstrap-state-saved`. For a `member`, `configuration` becomes the log's base
   * at index 0.
   */
  | {
      readonly kind: 'save-bootstrap-state';
      readonly bootstrapState: BootstrapState;
      readonly configuration: Configuration | undefined;
    }
  /** Persists a changed member name. */
  | { readonly kind: 'save-name'; readonly name: string }
  | {
      readonly kind: 'read-log';
      readonly to: MemberId;
      readonly fromIndex: number;
      readonly toIndex: number;
      readonly maxBytes: number;
    }
  | { readonly kind: 'open-snapshot'; readonly to: MemberId }
  | {
      readonly kind: 'read-snapshot';
      readonly to: MemberId;
      readonly snapshotId: string;
      readonly offset: number;
      readonly maxBytes: number;
    }
  | { readonly kind: 'close-snapshot'; readonly snapshotId: string }
  /** Reads the state machine's state. Answered by `state`. */
  | { readonly kind: 'read-state'; readonly requestId: number }
  /** Queries the state machine once all earlier `apply` requests are complete. Answered by `queried`. */
  | { readonly kind: 'query'; readonly requestId: number; readonly data: Uint8Array }
  /** Writes a snapshot of everything applied to a new file at an absolute path; answered by `snapshot-saved`. */
  | { readonly kind: 'save-snapshot'; readonly requestId: number; readonly path: string }
  /**
   * Marks the directory as having lost acknowledged entries, so that it can never be opened again. Answered by
   * `failed`.
   */
  | { readonly kind: 'mark-data-loss'; readonly why: string }
  /** Commits the open transaction and closes the store. Answered by `closed`. */
  | { readonly kind: 'close' };

export type LogWorkerReply =
  /** The first reply, sent once with the state read from disk. */
  | {
      readonly kind: 'opened';
      readonly identity: StoredMemberIdentity;
      readonly stored: StoredState;
      readonly notice: StateMachineNotice;
      /** Result of `StateMachine.encodeShared`. */
      readonly shared?: Uint8Array | undefined;
      /** Voters of the cluster from whose snapshot the directory was restored. Empty if it was not restored. */
      readonly replaced: readonly MemberId[];
      /** Id of the cluster that the directory was restored from, if recorded. */
      readonly predecessorId?: string | undefined;
    }
  | { readonly kind: 'persisted'; readonly batch: number }
  /**
   * Entries up to `index` were applied. `results` covers the data entries in order, starting at the request's
   * `resultsFrom` if given.
   */
  | {
      readonly kind: 'applied';
      readonly index: number;
      readonly results: readonly { readonly index: number; readonly term: number; readonly result: Uint8Array }[];
      /** Set if an applied entry wrote the notice, even with an unchanged value. */
      readonly notice: StateMachineNotice;
      /** Result of `StateMachine.takeShared`. */
      readonly shared?: Uint8Array | undefined;
    }
  /** A received snapshot has replaced the state machine. */
  | {
      readonly kind: 'installed';
      readonly index: number;
      readonly notice: StateMachineNotice;
      /** Result of `StateMachine.encodeShared`. */
      readonly shared?: Uint8Array | undefined;
    }
  | { readonly kind: 'bootstrap-state-saved' }
  | StorageReadResult
  /** The log exceeded its retention limits and was compacted up to `index`. */
  | { readonly kind: 'compacted'; readonly index: number }
  | { readonly kind: 'state'; readonly requestId: number; readonly index: number; readonly state: Uint8Array }
  | { readonly kind: 'queried'; readonly requestId: number; readonly data: Uint8Array }
  | {
      readonly kind: 'snapshot-saved';
      readonly requestId: number;
      /** Undefined if saving failed with `error`. No file is left behind. */
      readonly snapshot: SnapshotInfo | undefined;
      readonly error: PlainError | undefined;
    }
  | { readonly kind: 'closed' }
  /** A fatal storage error. The outcome of all unanswered requests is unknown, and the member must stop. */
  | { readonly kind: 'failed'; readonly error: PlainError };

/** Result of `StateMachine.encodeNotice`, with the term of the entry that last wrote the notice. */
export type StateMachineNotice = { readonly term: number; readonly data: Uint8Array } | undefined;
