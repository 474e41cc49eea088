/**
 * The cluster model, built from the extension API's event stream. List commands and `top` share it, so they show the
 * same numbers. Pure: it does no I/O, and the caller passes in the time.
 *
 * Complexity: applying an event is O(log n) per affected entity, reading a window is O(log n + window size), and totals
 * are O(1). Only changing the order or the filter scans a whole table.
 */

import type * as api from '../../wire/gen/mesoctl-api.js';
import type { ClusterSums } from '../fields/amounts.js';
import type { EventRow, ProblemList, RowByTable, ShareHistory, TableName } from '../fields/rows.js';
import type { ServicesOverview, ServicesStatus } from '../fields/services/service-rows.js';
import type { AgentNameLookup } from './agent-display-names.js';

export interface ClusterModel {
  /** Incremented on every change that could affect a view. */
  readonly version: number;
  readonly connection: ModelConnectionState;
  /** Whether a complete snapshot has been received. Until then, an empty table does not imply an empty cluster. */
  readonly hasSnapshot: boolean;
  /** Whether a framework other than the built-in scheduler is registered. Only then do overviews show offers. */
  readonly hasOtherFrameworks: boolean;
  readonly cluster: ClusterSummary;
  readonly totals: ClusterTotals;
  readonly history: ClusterHistory;
  /** One sample per 2 s for up to five minutes, with the largest framework first. Empty in list commands. */
  readonly shares: ShareHistory;
  /** The event log, newest first, with at most 1,000 entries. */
  readonly events: readonly EventRow[];
  /** Number of routine events that `events` omits because they arrived too quickly to read. */
  readonly omittedEvents: number;
  readonly tables: { readonly [Name in TableName]: Table<RowByTable[Name]> };
  /** Undefined if the model names agents by their advertised hostnames. */
  readonly displayNames?: AgentNameLookup | undefined;

  /** Applies one stream event, ignoring unknown types. `nowUnixMs` is the local time. */
  apply(event: api.Event, nowUnixMs: number): void;
  /** Records that the stream was lost or could not be opened. Existing data is kept and marked stale. */
  disconnected(loss: { readonly reason: string; readonly retryAtUnixMs: number }, nowUnixMs: number): void;
  /** Updates time-dependent state: age-based severities, rates and history samples. Call at least once per second. */
  tick(nowUnixMs: number): void;
  /** Estimates the current master time in Unix seconds, for computing ages. Keeps advancing while disconnected. */
  masterTime(nowUnixMs: number): number;
  /**
   * Returns the first `limit` problems of the cluster. If given, `services` is used instead of the status last passed
   * to `setServiceProblems`.
   */
  problems(limit: number, services?: ServicesStatus): ProblemList;
  /** Stores the latest problems and overview that were polled from the services scheduler. */
  setServiceProblems(problems: ServicesStatus): void;
  /** False until the first call of `setServiceProblems`. */
  readonly hasServicesStatus: boolean;
  /** The overview from the last call of `setServiceProblems`. Undefined if there are neither apps nor jobs. */
  readonly servicesOverview: ServicesOverview | undefined;
}

export type ModelConnectionState =
  | { readonly kind: 'connecting' }
  /** The snapshot is loading: `received` of `expected` tasks have arrived. */
  | { readonly kind: 'syncing'; readonly received: number; readonly expected: number; readonly sinceUnixMs: number }
  | { readonly kind: 'live'; readonly lastEventUnixMs: number }
  | {
      readonly kind: 'stale';
      readonly reason: string;
      readonly sinceUnixMs: number;
      readonly retryAtUnixMs: number;
    };

export interface ClusterSummary {
  /** The cluster's name, or a prefix of its ID. Empty before the first connection. */
  readonly name: string;
  readonly info: api.Response_Info | undefined;
  /** `host:port` of the leader. */
  readonly leader: string;
  readonly term: number;
  /** Label for the part of the cluster that the user may see, such as `role web`. Empty if everything is visible. */
  readonly visibility: string;
}

export interface ClusterTotals extends ClusterSums {
  /** The part of `free` on agents that accept no tasks, such as drained ones. */
  readonly inactive: ClusterSums['free'];
  /** `free - held - inactive`: what a new task could get. */
  readonly usable: ClusterSums['free'];
  readonly agents: ReadonlyMap<api.Agent_State, number>;
  readonly frameworks: ReadonlyMap<api.Framework_State, number>;
  /** Number of LIVE and UNREACHABLE tasks in each task state. */
  readonly tasks: ReadonlyMap<string, number>;
  readonly oldestOffer: { readonly madeAt: number; readonly frameworkName: string } | undefined;
}

/** Recent cluster activity. Each series has one point per 5 s, oldest first, for up to 120 points (ten minutes). */
export interface ClusterHistory {
  /** Allocated fraction of the total, from 0 to 1. */
  readonly cpus: readonly number[];
  readonly mem_mb: readonly number[];
  readonly disk_mb: readonly number[];
  readonly gpus: readonly number[];
  readonly launchesPerSecond: readonly number[];
  readonly offersPerSecond: readonly number[];
  /** Task and offer counts for the last 5 minutes, or since connecting if that is shorter. */
  readonly last5Minutes: {
    /** Length of the observed period, in whole seconds. If it is 0, the counts are meaningless. */
    readonly seconds: number;
    readonly finished: number;
    readonly failed: number;
    readonly lost: number;
    readonly accepted: number;
    readonly declined: number;
  };
  /** Current rates, averaged over the last 5 s. */
  readonly now: { readonly launchesPerSecond: number; readonly offersPerSecond: number };
}

export interface Table<R> {
  readonly size: number;
  get(key: string): R | undefined;
  /** Iterates over all rows, in no particular order. */
  rows(): Iterable<R>;
  /** Opens a sorted, filtered view that tracks the table's changes. Close the view when it is no longer displayed. */
  open(options?: ViewOptions): SortedView<R>;
}

export interface ViewOptions {
  readonly order?: SortOrder | undefined;
  /** Filter expression with search words, `field=value` and `!not` terms. Empty matches all rows. See DESIGN.md. */
  readonly filter?: string | undefined;
}

export interface SortOrder {
  /**
   * Name of the sort field, from `getTableFields(table)`. Every table defaults to 'problem' (problems first, then
   * newest).
   */
  readonly column: string;
  readonly descending: boolean;
}

export interface SortedView<R> {
  /** Incremented when a row of this view or the row order changes. */
  readonly version: number;
  /** Number of rows that match the filter. */
  readonly size: number;
  readonly order: SortOrder;
  readonly filter: string;
  /** The filter's parse error, such as an unknown field. Empty if it is valid. Invalid terms are ignored. */
  readonly filterError: string;
  /** Returns up to `count` rows, starting at index `from`. */
  window(from: number, count: number): readonly R[];
  /** Returns the row's current index, or -1 if the row is filtered out or was removed. */
  indexOf(key: string): number;
  setOrder(order: SortOrder): void;
  setFilter(filter: string): void;
  close(): void;
}
