/**
 * The record of a framework that is registered, recovered (known from the registry or from agents, but not yet
 * resubscribed) or completed. It has at most one stream: `stream` is set exactly while it is connected
 * (src/wire/proto/DESIGN.md#subscribing).
 */

import type { TimerHandle } from '../../../../base/timers.js';
import { Resources } from '../../../../offers/resources/resources.js';
import type * as mesos from '../../../../wire/gen/mesos.js';
import type * as scheduler from '../../../../wire/gen/scheduler.js';
import { rolesOfFramework } from '../../../../wire/validation/framework-info.js';
import type { ConnectionId } from '../protocol.js';
import type { AgentAllocation } from './agent-allocation.js';
import { AllocationOwner } from './allocation-owner.js';
import { ByteArena } from './byte-arena.js';
import { CallLog } from './call-log.js';
import type { ClaimRecord } from './claim.js';
import { CompletedTasks } from './completed-tasks.js';
import { map } from './iteration.js';
import { MessageMemo, type ResourcesMemo } from './message-memo.js';
import type { OfferRecord } from './offer.js';
import type { OperationRecord } from './operation.js';
import { PagedMap } from './paged.js';
import { PerPageCache } from './per-page-cache.js';
import { ScopeTable } from './scope-table.js';
import { ResourceTally } from './tally.js';
import type { TaskRecord } from './task.js';
import type { FrameworkAuthorizationScope, FrameworkState, FrameworkView } from './view.js';

export interface SchedulerStream {
  readonly connectionId: ConnectionId;
  /** Value of the Mesos-Stream-Id header. */
  readonly streamId: string;
  /** The libprocess UPID, if the scheduler uses a legacy driver. */
  readonly pid?: string | undefined;
  /**
   * Maps each agent whose task digest was sent on this stream to the agent's re-registration time at that moment.
   * Undefined unless the scheduler requested digests.
   */
  readonly digestedAgents?: WeakMap<object, number> | undefined;
}

/** The framework settings carried by SUBSCRIBE and UPDATE_FRAMEWORK. */
export interface FrameworkSettings {
  /** Always has `id` set. */
  readonly info: mesos.FrameworkInfo;
  readonly suppressedRoles: ReadonlySet<string>;
  readonly offerConstraints: scheduler.OfferConstraints | undefined;
}

/** Number of roles at which a framework's scope is pruned of former roles that no task uses. */
const MAX_SCOPE_ROLES = 10_000;

export class FrameworkRecord extends AllocationOwner implements FrameworkView {
  #settings: FrameworkSettings;
  #roles: readonly string[];
  #scope: FrameworkAuthorizationScope;
  #capabilities: ReadonlySet<mesos.FrameworkInfo_Capability_Type>;
  stream: SchedulerStream | undefined;
  /** The driver UPID of the most recent stream. Undefined for HTTP schedulers. */
  pid: string | undefined;
  /** The user of the latest subscription, if it differs from `info.user`. Every new leader gets it from the scheduler. */
  requestedUser: string | undefined;
  /** Whether the driver was aborted. The framework then gets no offers on this stream. */
  deactivated = false;
  recovered = false;
  /** Whether removal has started. The framework's calls are then rejected, and it gets no offers. */
  removing = false;
  backPressured = false;
  /** Unfinished reconciliations that were requested on the current stream. */
  readonly reconciliations = new Set<Iterator<void, void>>();
  registeredAtUnixMs: number;
  reregisteredAtUnixMs: number | undefined;
  unregisteredAtUnixMs: number | undefined;
  heartbeatTimer: TimerHandle | undefined;
  failoverTimer: TimerHandle | undefined;
  readonly allocations = new PagedMap<AgentAllocation>();
  readonly offers = new PagedMap<OfferRecord>();
  readonly #allocated = new PerPageCache<AgentAllocation, Resources>((allocations) =>
    Resources.sum(map(allocations, ({ used }) => used)),
  );
  readonly #offered = new PerPageCache<OfferRecord, Resources>((offers) =>
    Resources.sum(map(offers, ({ resources }) => resources)),
  );
  readonly tasks = new PagedMap<TaskRecord>();
  readonly unreachableTasks = new PagedMap<TaskRecord>();
  readonly completedTasks: CompletedTasks;
  /** Holds the encoded parts of the framework's tasks. */
  readonly taskArena = new ByteArena();
  readonly reportedTaskResources: ResourcesMemo = new MessageMemo();
  readonly networkScopes = new ScopeTable();
  /** The framework's claims, by `claimKeyOf`. */
  readonly claims = new Map<string, ClaimRecord>();
  /** The highest epoch of its CLAIM calls. Calls with a lower one come from a replaced scheduler. */
  claimEpoch = 0;
  /** The operations to which the framework assigned an id, by that id. */
  readonly operations = new Map<string, OperationRecord>();
  /** Per-framework counters, keyed by metric name suffix, such as "calls/accept", "events/offers" or "offers/sent". */
  readonly counts = new Map<string, number>();
  /** Number of launches that the master rejected with TASK_ERROR or TASK_DROPPED. */
  refusedLaunches = 0;
  readonly calls = new CallLog();
  /** Sums over `allocations` and `offers`. */
  readonly allocatedTally = new ResourceTally();
  readonly offeredTally = new ResourceTally();
  /** When the framework entered its current state; see `updateStateTimestamp`. */
  stateSinceUnixMs: number;
  #lastState: FrameworkState | undefined;
  /** The id in wire format. All messages share this object, so it must not be mutated. */
  readonly wireId: mesos.FrameworkID;
  /** When the failover timeout of a disconnected or recovered framework expires. */
  removalAtUnixMs: number | undefined;

  constructor(
    readonly id: string,
    settings: FrameworkSettings,
    registeredAtUnixMs: number,
    maxCompletedTasks: number,
  ) {
    super();
    this.wireId = { value: id };
    this.#settings = settings;
    this.#roles = rolesOfFramework(settings.info);
    this.#capabilities = capabilityTypes(settings.info);
    this.#scope = { info: settings.info, roles: new Set(this.#roles) };
    this.registeredAtUnixMs = registeredAtUnixMs;
    this.stateSinceUnixMs = registeredAtUnixMs;
    this.completedTasks = new CompletedTasks(maxCompletedTasks);
  }

  update(settings: FrameworkSettings): void {
    this.#settings = settings;
    this.#roles = rolesOfFramework(settings.info);
    this.#capabilities = capabilityTypes(settings.info);
    this.widenScope(this.#roles);
  }

  widenScope(roles: readonly string[]): void {
    const known = this.#scope.roles.size < MAX_SCOPE_ROLES ? this.#scope.roles : this.#rolesInUse();
    this.#scope = { info: this.info, roles: new Set([...known, ...roles]) };
  }

  #rolesInUse(): readonly string[] {
    const tasks = [...this.tasks.values(), ...this.unreachableTasks.values(), ...this.completedTasks];
    return [...this.#roles, ...tasks.flatMap(({ resources }) => resources.allocationRole ?? [])];
  }

  get scope(): FrameworkAuthorizationScope {
    return this.#scope;
  }

  setSuppressedRoles(suppressedRoles: ReadonlySet<string>): void {
    this.#settings = { ...this.#settings, suppressedRoles };
  }

  get info(): mesos.FrameworkInfo {
    return this.#settings.info;
  }
  get roles(): readonly string[] {
    return this.#roles;
  }
  get suppressedRoles(): ReadonlySet<string> {
    return this.#settings.suppressedRoles;
  }
  get offerConstraints(): scheduler.OfferConstraints | undefined {
    return this.#settings.offerConstraints;
  }
  get connected(): boolean {
    return this.stream !== undefined;
  }
  get active(): boolean {
    return this.connected && !this.removing && !this.deactivated;
  }
  get state(): FrameworkState {
    if (this.unregisteredAtUnixMs !== undefined) return 'COMPLETED';
    if (this.removing) return 'REMOVING';
    if (this.connected) return 'ACTIVE';
    return this.recovered ? 'RECOVERED' : 'DISCONNECTED';
  }

  /** Updates `stateSinceUnixMs`. Call it after anything that may change the state. */
  updateStateTimestamp(nowUnixMs: number): void {
    const { state } = this;
    if (state === this.#lastState) return;
    this.#lastState = state;
    this.stateSinceUnixMs = nowUnixMs;
  }

  *sums(): IterableIterator<Resources> {
    yield* this.#allocated.of(this.allocations.pages);
    yield* this.#offered.of(this.offers.pages);
  }

  override allocated(): Resources {
    return Resources.sum(this.#allocated.of(this.allocations.pages));
  }

  override offered(): Resources {
    return Resources.sum(this.#offered.of(this.offers.pages));
  }

  has(capability: mesos.FrameworkInfo_Capability_Type): boolean {
    return this.#capabilities.has(capability);
  }

  /**
   * Increments a per-framework metric. `suffix` is a literal or comes from metrics/framework-counts.ts; undefined is
   * ignored.
   */
  count(suffix: string | undefined, by = 1): void {
    if (suffix === undefined) return;
    this.counts.set(suffix, (this.counts.get(suffix) ?? 0) + by);
  }
}

function capabilityTypes(info: mesos.FrameworkInfo): ReadonlySet<mesos.FrameworkInfo_Capability_Type> {
  const types = new Set<mesos.FrameworkInfo_Capability_Type>();
  for (const { type } of info.capabilities ?? []) if (type !== undefined) types.add(type);
  return types;
}
