/**
 * The interface to the agent's durable state. The SQLite and in-memory implementations pass the same contract test
 * (test/contract/checkpoint.ts).
 */
import type { CheckpointChange, CheckpointState, Durability } from '../core/protocol.js';

export interface CheckpointStore {
  /**
   * Reads the stored state. Must be called once, first. Rejects with WORK_DIR_LOCKED, WORK_DIR_CORRUPT, WORK_DIR_NEWER,
   * NOT_ALLOWED or DISK.
   */
  load(): Promise<CheckpointState>;
  /**
   * Applies the changes atomically. Commits apply and resolve in call order, and wait while the disk is full. Rejects
   * only if the store failed; the stored state is then unknown, and every later call rejects too.
   */
  commit(changes: readonly CheckpointChange[], durability: Durability): Promise<void>;
  /** Finishes pending commits and closes the store. */
  close(): Promise<void>;
}

/** Group commit statistics, for metrics and benchmarks. */
export interface CommitCounts {
  readonly calls: number;
  readonly transactions: number;
  /** Number of transactions that used fsync. */
  readonly syncs: number;
}
