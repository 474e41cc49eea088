/** Timing and limits of the Raft core. All members of a cluster should use the same values. */

import { BYTES_PER_MB } from '../../base/byte-units.js';
import type { Random } from '../../base/random.js';
import type { MemberId } from './configuration.js';
import type { StoredState } from './protocol.js';

export interface RaftTiming {
  /** Interval between the leader's heartbeats. */
  readonly heartbeatMs: number;
  /** Range of the random election timeout. Until the minimum has passed, a follower also ignores vote requests. */
  readonly electionMinMs: number;
  readonly electionMaxMs: number;
  /**
   * Range of the shorter election timeout used after the leader's connection closed. It only has to prevent split
   * votes.
   */
  readonly lostMinMs: number;
  readonly lostMaxMs: number;
  /**
   * Stagger between the voters' first campaigns after the leader's connection closed. Should exceed the one-way network
   * latency.
   */
  readonly lostStaggerMs: number;
}

export interface RaftLimits {
  /** Maximum data size of one entry. Larger proposals are rejected as `too-large`. */
  readonly maxEntryBytes: number;
  /** Maximum size of uncommitted proposals. Further proposals are rejected as `overloaded`. */
  readonly maxUncommittedBytes: number;
  /** Maximum log length. Further proposals are rejected as `overloaded` until the log is compacted. */
  readonly maxLogEntries: number;
  /** Target size of one append message. A larger entry is sent on its own. */
  readonly maxAppendBytes: number;
  /** The in-flight window per follower, in append messages and in bytes. */
  readonly maxInflightMessages: number;
  readonly maxInflightBytes: number;
  /** Size of the in-memory entry cache for slightly lagging followers. Older entries are read from disk. */
  readonly maxRecentBytes: number;
  readonly snapshotChunkBytes: number;
  /** Maximum number of reads waiting for leadership confirmation. */
  readonly maxWaitingReads: number;
  /** Maximum number of entries by which a learner may lag and still be promoted to voter. */
  readonly maxPromotionLag: number;
}

export interface RaftOptions {
  readonly id: MemberId;
  readonly stored: StoredState;
  readonly random: Random;
  readonly timing: RaftTiming;
  readonly limits: RaftLimits;
  /**
   * How reads confirm leadership. `quorum` waits for a heartbeat round (thesis, 6.4). `lease` answers immediately while
   * no other member can have been elected. Leases require clock rates that differ by less than `leaseDrift`. They also
   * disable fast failover on a closed connection, because a connection can close while the leader is alive.
   */
  readonly reads: 'quorum' | 'lease';
  /** Fraction of the election timeout, from 0 to 1, by which a lease is shortened to allow for clock drift. */
  readonly leaseDrift: number;
  /** The monotonic time at creation. */
  readonly nowMs: number;
}

export const DEFAULT_TIMING: RaftTiming = {
  heartbeatMs: 150,
  electionMinMs: 800,
  electionMaxMs: 1600,
  lostMinMs: 5,
  lostMaxMs: 105,
  lostStaggerMs: 20,
};

export const DEFAULT_LIMITS: RaftLimits = {
  maxEntryBytes: 4 * BYTES_PER_MB,
  maxUncommittedBytes: 64 * BYTES_PER_MB,
  maxLogEntries: 1_000_000,
  maxAppendBytes: BYTES_PER_MB,
  maxInflightMessages: 256,
  maxInflightBytes: 16 * BYTES_PER_MB,
  maxRecentBytes: 32 * BYTES_PER_MB,
  snapshotChunkBytes: BYTES_PER_MB,
  maxWaitingReads: 10_000,
  maxPromotionLag: 1_000,
};
