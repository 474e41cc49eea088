/** The payloads of the masters and maintenance pages. */
import type { Severity } from '../fields/rows.js';

export interface MastersPayload {
  /** Error message of the latest request for the member list. Empty if it succeeded. */
  readonly error: string;
  /** Whether the data came from the leader, which is the only master that knows each member's lag. */
  readonly byLeader: boolean;
  /** The failure tolerance as text, such as `3 voters tolerate 1 failure`. */
  readonly tolerance: string;
  readonly term: number | null;
  /** When a backup snapshot was last saved from the leader. Null if none was saved since it started. */
  readonly snapshotAt: number | null;
  readonly rows: readonly MasterRow[];
}

export interface MasterRow {
  readonly key: string;
  readonly name: string;
  readonly severity: Severity;
  readonly isLeader: boolean;
  readonly role: string;
  readonly raftAddress: string;
  /** The connection state as display text, such as `connected` or `not connected`. */
  readonly state: string;
  /** Number of Raft log entries that this master is behind the leader. */
  readonly lag: number | null;
  readonly durableIndex: number | null;
}

export interface MaintenancePayload {
  readonly error: string;
  /** The maintenance windows, sorted by start time. */
  readonly rows: readonly MaintenanceWindow[];
}

export interface MaintenanceWindow {
  readonly key: string;
  readonly start: number;
  /** Duration of the window. Null if it is open-ended. */
  readonly seconds: number | null;
  readonly machines: readonly {
    readonly hostname: string;
    readonly ip: string;
    readonly mode: 'UP' | 'DRAINING' | 'DOWN';
    /** IDs of the agents on this machine. */
    readonly agents: readonly string[];
    readonly tasks: number;
  }[];
}
