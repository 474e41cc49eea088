/**
 * Implements the cluster model: dispatches stream events, and tracks the connection state and the master's clock. A
 * lost stream never clears data. A new stream updates the existing rows, and only its SNAPSHOT_END removes the rows
 * that the new snapshot did not include. Pure. See `Event` in mesoctl/api.proto.
 */

import type * as api from '../../wire/gen/mesoctl-api.js';
import type { ProblemList as LeaderProblemList } from '../../wire/gen/mesoctl-problems.js';
import { formatClusterName } from '../fields/cluster/cluster-name.js';
import { listProblems } from '../fields/health/problems.js';
import { type EventRow, type ProblemList, type ShareHistory, taskRowKey } from '../fields/rows.js';
import type { ServicesOverview, ServicesStatus } from '../fields/services/service-rows.js';
import { replaceControlChars } from '../text/width.js';
import type { AgentNameLookup } from './agent-display-names.js';
import { AgentRowTracker } from './agent-tracker.js';
import type {
  ClusterHistory,
  ClusterModel,
  ClusterSummary,
  ClusterTotals,
  ModelConnectionState,
} from './cluster-model.js';
import { EventLog } from './event-log.js';
import { formatEventLines, formatLeaderAddress } from './format-events.js';
import { FrameworkRowTracker } from './framework-tracker.js';
import { HistoryRecorder } from './history.js';
import { ModelState, type Naming } from './model-state.js';
import type { NameIndex } from './name-index.js';
import { OfferRowTracker } from './offer-tracker.js';
import { RoleRowTracker } from './role-tracker.js';
import { NO_SHARES, sampleShares } from './share-history.js';
import { MAX_COMPLETED_TASKS, TaskRowTracker } from './task-tracker.js';

/** Largest drop in clock offset that is ignored as delivery delay. A larger drop is applied as a clock adjustment. */
const MAX_DELAY_SECONDS = 5;
/** Limit on completed tasks while a snapshot loads. It is higher because old and new rows coexist until then. */
const MAX_COMPLETED_WHILE_SYNCING = 3 * MAX_COMPLETED_TASKS;

const NO_LEADER_NOTICE = 'No leader is reachable, so current problems are unknown.';

/** Creates an empty model. `knownAs` is the user's local name for the cluster. */
export function createClusterModel(knownAs?: string, naming: Naming = 'advertised'): ClusterModel {
  return new StreamModel(knownAs, naming);
}

class StreamModel implements ClusterModel {
  #version = 0;
  #connection: ModelConnectionState = { kind: 'connecting' };
  #hasSnapshot = false;
  #cluster: ClusterSummary = { name: '', info: undefined, leader: '', term: 0, visibility: '' };
  #totals: { readonly version: number; readonly value: ClusterTotals } | undefined;
  #history: { readonly version: number; readonly value: ClusterHistory } | undefined;
  /** Master time minus local time, in seconds. */
  #offset: number | undefined;
  #staleSinceUnixMs: number | undefined;
  #serviceProblems: ServicesStatus | undefined;
  #leaderProblems: LeaderProblemList | undefined;
  #shares = NO_SHARES;
  /** Whether to keep ended offers and past shares. List commands show only the present. */
  readonly #keepsPast: boolean;
  readonly #state: ModelState;
  readonly displayNames: AgentNameLookup | undefined;
  readonly #log = new EventLog();
  readonly #historyRecorder = new HistoryRecorder();
  readonly #tasks: TaskRowTracker;
  readonly #offers: OfferRowTracker;
  readonly #agents: AgentRowTracker;
  readonly #frameworks: FrameworkRowTracker;
  readonly #roles: RoleRowTracker;

  constructor(
    private readonly knownAs: string | undefined,
    naming: Naming,
  ) {
    const state = new ModelState(naming);
    this.#state = state;
    this.#keepsPast = naming === 'display';
    this.displayNames = naming === 'display' ? state.displayNames : undefined;
    this.#tasks = new TaskRowTracker(state);
    this.#offers = new OfferRowTracker(state, (id) => this.#frameworks.refreshOldest(id));
    this.#agents = new AgentRowTracker(state, (id) => this.#refresh(state.agentNames, id));
    this.#frameworks = new FrameworkRowTracker({
      state,
      onNameChanged: (id) => this.#refresh(state.frameworkNames, id),
      oldestOfferOf: (id) => this.#offers.oldestOf(id),
    });
    this.#roles = new RoleRowTracker(state);
  }

  get version(): number {
    return this.#version;
  }

  get connection(): ModelConnectionState {
    return this.#connection;
  }

  get hasSnapshot(): boolean {
    return this.#hasSnapshot;
  }

  get hasOtherFrameworks(): boolean {
    return this.#state.totals.otherFrameworks > 0;
  }

  get cluster(): ClusterSummary {
    return this.#cluster;
  }

  get tables() {
    return this.#state.tables;
  }

  get events(): readonly EventRow[] {
    return this.#log.rows;
  }

  get omittedEvents(): number {
    return this.#log.omitted;
  }

  get totals(): ClusterTotals {
    if (this.#totals?.version !== this.#version) {
      const { totals, tables } = this.#state;
      const value = totals.toTotals((key) => tables.offers.get(key), tables.roles.size);
      this.#totals = { version: this.#version, value };
    }
    return this.#totals.value;
  }

  get history(): ClusterHistory {
    if (this.#history?.version !== this.#version)
      this.#history = { version: this.#version, value: this.#historyRecorder.toHistory(this.#state.clock.now) };
    return this.#history.value;
  }

  get shares(): ShareHistory {
    return this.#shares;
  }

  problems(limit: number, services = this.#serviceProblems): ProblemList {
    const list = listProblems(this.#leaderProblems, services, limit);
    const { kind } = this.#connection;
    return kind === 'stale' || kind === 'connecting' ? { ...list, notice: NO_LEADER_NOTICE } : list;
  }

  get servicesOverview(): ServicesOverview | undefined {
    return this.#serviceProblems?.overview;
  }

  get hasServicesStatus(): boolean {
    return this.#serviceProblems !== undefined;
  }

  setServiceProblems(problems: ServicesStatus): void {
    this.#serviceProblems = problems;
    this.#version++;
  }

  masterTime(nowUnixMs: number): number {
    return nowUnixMs / 1000 + (this.#offset ?? 0);
  }

  apply(event: api.Event, nowUnixMs: number): void {
    this.#followClock(event, nowUnixMs);
    // Offer events are not logged individually; they appear as rates and in the table of offers.
    if (event.type !== 'OFFERS_MADE' && event.type !== 'OFFERS_ENDED')
      for (const line of formatEventLines(this, event, this.#log.wantsRoutine)) this.#log.add(line);
    this.#dispatch(event, nowUnixMs);
    if (this.#connection.kind === 'live') this.#connection = { kind: 'live', lastEventUnixMs: nowUnixMs };
    if (event.type !== 'HEARTBEAT') this.#version++;
  }

  disconnected(loss: { readonly reason: string; readonly retryAtUnixMs: number }, nowUnixMs: number): void {
    if (this.#connection.kind === 'live')
      this.#log.add({
        time: this.masterTime(nowUnixMs),
        severity: 'unknown',
        kind: 'master',
        key: '',
        text: `connection lost: ${loss.reason}`,
        weight: 'main',
      });
    this.#staleSinceUnixMs ??= nowUnixMs;
    this.#connection = { kind: 'stale', ...loss, sinceUnixMs: this.#staleSinceUnixMs };
    this.#version++;
  }

  tick(nowUnixMs: number): void {
    const { clock, tables } = this.#state;
    clock.now = this.masterTime(nowUnixMs);
    let changed = this.#tasks.tick();
    changed = this.#offers.tick() || changed;
    changed = this.#roles.tick() || changed;
    for (const table of Object.values(tables)) changed = table.tick() || changed;
    // The history records only observed values, so take no samples while disconnected.
    if (this.#connection.kind === 'live') {
      changed = this.#historyRecorder.maybeSample(this.totals, clock.now) || changed;
      this.#history = undefined;
      const shares = this.#keepsPast ? sampleShares(this.#shares, this.#state) : NO_SHARES;
      changed ||= shares !== this.#shares;
      this.#shares = shares;
    }
    if (changed) this.#version++;
  }

  #followClock({ type, time }: api.Event, nowUnixMs: number): void {
    const offset = time - nowUnixMs / 1000;
    const known = this.#offset;
    const isNew = type === 'SUBSCRIBED' || known === undefined;
    if (isNew || offset > known || offset < known - MAX_DELAY_SECONDS) this.#offset = offset;
    this.#state.clock.now = this.masterTime(nowUnixMs);
  }

  /** Dispatches an event by type. Ignores types added by newer masters. */
  #dispatch(event: api.Event, nowUnixMs: number): void {
    switch (event.type) {
      case 'SUBSCRIBED':
        this.#leaderProblems = event.problems;
        this.#onSubscribed(event, nowUnixMs);
        break;
      case 'PROBLEMS':
        this.#leaderProblems = event.problems;
        break;
      case 'SNAPSHOT':
        this.#onSnapshot(event);
        break;
      case 'SNAPSHOT_END':
        this.#onSnapshotEnd(nowUnixMs);
        break;
      case 'AGENTS_UPDATED':
        for (const agent of event.agents_updated?.agents ?? []) this.#agents.put(agent);
        break;
      case 'AGENT_REMOVED':
        if (event.agent_removed !== undefined) this.#agents.remove(event.agent_removed.agent_id.value);
        break;
      case 'AGENTS_USED':
        for (const usage of event.agents_used ?? []) this.#agents.updateUsage(usage);
        break;
      case 'FRAMEWORKS_UPDATED':
        for (const framework of event.frameworks_updated?.frameworks ?? []) this.#frameworks.put(framework);
        break;
      case 'FRAMEWORK_REMOVED':
        if (event.framework_removed !== undefined) this.#frameworks.remove(event.framework_removed.framework_id.value);
        break;
      case 'FRAMEWORKS_USED':
        for (const usage of event.frameworks_used ?? []) this.#frameworks.updateUsage(usage);
        break;
      case 'TASKS_UPDATED':
        this.#offers.countLaunches(event.tasks_updated ?? [], event.time);
        this.#putTasks(event.tasks_updated ?? []);
        break;
      case 'TASKS_REMOVED':
        for (const { framework_id, task_id } of event.tasks_removed ?? [])
          this.#tasks.remove(taskRowKey(framework_id.value, task_id.value));
        break;
      case 'OFFERS_MADE':
        for (const offer of event.offers_made ?? []) this.#offers.put(offer);
        break;
      case 'OFFERS_ENDED':
        for (const ended of event.offers_ended ?? [])
          if (this.#keepsPast) this.#offers.end(ended, event.time);
          else this.#offers.remove(ended.offer_id.value);
        break;
      case 'ROLES_UPDATED':
        for (const role of event.roles_updated?.roles ?? []) this.#roles.put(role);
        for (const name of event.roles_updated?.removed ?? []) this.#roles.remove(name);
        break;
      case 'COUNTED':
        if (event.counted !== undefined) this.#historyRecorder.onCounts(event.counted, event.time);
        break;
      case 'SECRETS_UPDATED':
      case 'RUN_LIMITS_UPDATED':
      case 'TEAMS_UPDATED':
      case 'HEARTBEAT':
      case 'UNKNOWN':
        break;
    }
  }

  #onSubscribed({ subscribed }: api.Event, nowUnixMs: number): void {
    if (subscribed === undefined) return;
    const { info, tasks } = subscribed;
    this.#state.generation++;
    this.#state.totals.setOmitted(undefined);
    this.#cluster = {
      name: formatClusterName(this.knownAs, info.cluster_name ?? '') || info.cluster_id.slice(0, 8),
      info,
      leader: formatLeaderAddress(info),
      term: Number(info.term),
      visibility: visibilityLabel(subscribed),
    };
    this.#connection = { kind: 'syncing', received: 0, expected: tasks ?? 0, sinceUnixMs: nowUnixMs };
  }

  #onSnapshot({ snapshot, time }: api.Event): void {
    const { agents = [], frameworks = [], tasks = [], offers = [], roles = [], counts, omitted } = snapshot ?? {};
    for (const framework of frameworks) this.#frameworks.put(framework);
    for (const agent of agents) this.#agents.put(agent);
    this.#putTasks(tasks);
    for (const offer of offers) this.#offers.put(offer);
    for (const role of roles) this.#roles.put(role);
    if (omitted !== undefined) this.#state.totals.setOmitted(omitted);
    if (counts !== undefined) this.#historyRecorder.onCounts(counts, time);
    if (this.#connection.kind === 'syncing')
      this.#connection = { ...this.#connection, received: this.#connection.received + tasks.length };
  }

  #onSnapshotEnd(nowUnixMs: number): void {
    const { tables, generation } = this.#state;
    for (const key of tables.offers.staleKeys(generation))
      if (tables.offers.get(key)?.end === undefined) this.#offers.remove(key);
    for (const key of tables.tasks.staleKeys(generation)) this.#tasks.remove(key);
    for (const key of tables.agents.staleKeys(generation)) this.#agents.remove(key);
    for (const key of tables.frameworks.staleKeys(generation)) this.#frameworks.remove(key);
    for (const key of tables.roles.staleKeys(generation)) this.#roles.remove(key);
    this.#tasks.evictCompleted(MAX_COMPLETED_TASKS);
    this.#staleSinceUnixMs = undefined;
    this.#hasSnapshot = true;
    this.#connection = { kind: 'live', lastEventUnixMs: nowUnixMs };
  }

  #putTasks(tasks: readonly api.Task[]): void {
    for (const task of tasks) this.#tasks.put(task);
    this.#tasks.evictCompleted(this.#connection.kind === 'syncing' ? MAX_COMPLETED_WHILE_SYNCING : MAX_COMPLETED_TASKS);
  }

  /** Refreshes the task and offer rows that show the name of `id`. */
  #refresh(names: NameIndex, id: string): void {
    for (const key of names.tasksOf(id)) this.#tasks.refresh(key);
    for (const key of names.offersOf(id)) this.#offers.refresh(key);
  }
}

/** Returns a label such as `role web`, `roles db, web` or `restricted view`. Empty if the whole cluster is visible. */
function visibilityLabel({ partial = false, roles = [] }: api.Event_Subscribed): string {
  if (!partial) return '';
  if (roles.length === 0) return 'restricted view';
  return `${roles.length === 1 ? 'role' : 'roles'} ${[...roles].sort().map(replaceControlChars).join(', ')}`;
}
