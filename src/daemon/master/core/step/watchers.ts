/**
 * State of the extension event stream: subscribers, the event being batched, and changed usage. Only `events/` and
 * `watchers/` modify it. Nothing is tracked for a kind that has no subscriber.
 */

import { getOrInsert } from '../../../../base/get-or-insert.js';
import type { TimerHandle } from '../../../../base/timers.js';
import type * as api from '../../../../wire/gen/mesoctl-api.js';
import { Counters } from '../metrics/counters.js';
import { EventCounters } from '../metrics/event-counters.js';
import type { MasterView } from '../model/view.js';
import type { ConnectionId } from '../protocol.js';
import type { ViewAuthorizer } from '../validation/view-authorizer.js';
import type { WorkIterator } from './incremental-work.js';

export type WatchedKind = Exclude<api.Kind, 'UNKNOWN_KIND'>;
/** A category of events. COUNTED events go to subscribers that watch all default kinds. */
export type WatchInterest = WatchedKind | 'COUNTS' | 'RUN_LIMITS' | 'PROBLEMS' | 'VOLUME_IDENTITIES';

/** The kinds of a subscription that names none. */
export const DEFAULT_WATCHED_KINDS: readonly WatchedKind[] = ['AGENTS', 'FRAMEWORKS', 'TASKS', 'OFFERS', 'ROLES'];

export interface Watcher {
  readonly connectionId: ConnectionId;
  readonly group: SubscriberGroup;
  readonly interests: ReadonlySet<WatchInterest>;
  readonly isSnapshotOnly: boolean;
  readonly maxHealthy: number | undefined;
  /** Sends SUBSCRIBED and starts a fresh snapshot. */
  readonly begin: () => void;
  /** The remaining work of the initial snapshot. Undefined after SNAPSHOT_END. */
  snapshot: WorkIterator | undefined;
  /** Whether the stream's queue is above its limit, which pauses the snapshot. */
  backlogged: boolean;
  /** When the last event was sent to this subscriber, in monotonic ms. */
  lastEventMs: number;
  heartbeat: TimerHandle | undefined;
  /** The list of problems that was sent last, as JSON. */
  sentProblems?: string;
}

/** An event under construction; see broadcast.ts. */
export interface PendingEventBatch {
  readonly key: string;
  readonly items: Set<unknown>;
  /** Builds and sends the event. */
  close(): void;
}

/** A group of subscribers with the same visibility. They receive the same events, each built and encoded once. */
export class SubscriberGroup {
  /** The cluster view filtered for this group. */
  readonly cluster: MasterView;
  /** The group's view authorizer. Undefined if the group sees everything and needs no filtering. */
  readonly authorizer: ViewAuthorizer | undefined;
  readonly #members = new Set<Watcher>();
  readonly #byInterest = new Map<WatchInterest, Set<Watcher>>();
  /** The event under construction. */
  pending: PendingEventBatch | undefined;
  /** Agents and frameworks whose usage changed since it was last published. */
  dirtyAgents = new Set<string>();
  dirtyFrameworks = new Set<string>();
  /** Whether roles or counts may have changed since they were last published. */
  dirtySums = false;
  usageTimer: TimerHandle | undefined;
  /** When usage was last published, on the monotonic clock. */
  lastUsageMs = Number.NEGATIVE_INFINITY;
  /** The roles as last published, for detecting changes. */
  readonly publishedRoles = new Map<string, api.Role>();
  publishedCounts: api.Counts | undefined;
  /**
   * Counts of the events visible to this group since it was created. Unrestricted groups use the master's counters
   * instead.
   */
  readonly eventCounters = new EventCounters();
  readonly counters = new Counters();

  constructor(cluster: MasterView, authorizer: ViewAuthorizer | undefined) {
    this.cluster = cluster;
    this.authorizer = authorizer;
  }

  get watchers(): Iterable<Watcher> {
    return new Set([...this.#byInterest.values()].flatMap((watchers) => [...watchers]));
  }

  get isEmpty(): boolean {
    return this.#members.size === 0;
  }

  of(interest: WatchInterest): ReadonlySet<Watcher> {
    return this.#byInterest.get(interest) ?? NO_WATCHERS;
  }

  watches(interest: WatchInterest): boolean {
    return this.#byInterest.has(interest);
  }

  add(watcher: Watcher): void {
    this.#members.add(watcher);
    for (const interest of followedBy(watcher)) getOrInsert(this.#byInterest, interest, () => new Set()).add(watcher);
  }

  /** Removes a subscriber and drops the state of kinds that have no subscribers left. */
  remove(watcher: Watcher): void {
    this.#members.delete(watcher);
    for (const interest of followedBy(watcher)) {
      const others = this.#byInterest.get(interest);
      others?.delete(watcher);
      if (others?.size === 0) {
        this.#byInterest.delete(interest);
        this.#forget(interest);
      }
    }
  }

  #forget(interest: WatchInterest): void {
    if (interest === 'AGENTS') this.dirtyAgents = new Set();
    else if (interest === 'FRAMEWORKS') this.dirtyFrameworks = new Set();
    else if (interest === 'ROLES') this.publishedRoles.clear();
    else if (interest === 'COUNTS') this.publishedCounts = undefined;
  }
}

const NO_WATCHERS: ReadonlySet<Watcher> = new Set();

export class Watchers {
  /** All subscribers, oldest first. */
  readonly #open = new Map<ConnectionId, Watcher>();
  /** Subscriber groups by visibility key. '' is the unrestricted group, which is usually the only one. */
  readonly #groups = new Map<string, SubscriberGroup>();
  /** The subscriber groups as an array, for fast iteration on each change. */
  activeGroups: readonly SubscriberGroup[] = [];

  get size(): number {
    return this.#open.size;
  }

  get all(): Iterable<Watcher> {
    return this.#open.values();
  }

  get(connectionId: ConnectionId): Watcher | undefined {
    return this.#open.get(connectionId);
  }

  /** Returns the group for `key`, creating it if needed. It is deleted with its last subscriber. */
  groupFor(key: string, create: () => SubscriberGroup): SubscriberGroup {
    const known = this.#groups.get(key);
    if (known !== undefined) return known;
    const group = create();
    this.#groups.set(key, group);
    this.activeGroups = [...this.#groups.values()];
    return group;
  }

  add(watcher: Watcher): void {
    this.#open.set(watcher.connectionId, watcher);
    watcher.group.add(watcher);
  }

  remove(watcher: Watcher): void {
    const { group } = watcher;
    this.#open.delete(watcher.connectionId);
    group.remove(watcher);
    if (!group.isEmpty) return;
    for (const [key, one] of this.#groups) if (one === group) this.#groups.delete(key);
    this.activeGroups = [...this.#groups.values()];
  }
}

/**
 * Returns the kinds of objects whose changes a subscriber receives. With `maxHealthy`, agents and tasks are excluded:
 * the snapshot only counts some of them, so a later change event could make the subscriber count an object twice.
 */
function followedBy({ interests, maxHealthy }: Watcher): readonly WatchInterest[] {
  return [...interests].filter((kind) => maxHealthy === undefined || (kind !== 'AGENTS' && kind !== 'TASKS'));
}
