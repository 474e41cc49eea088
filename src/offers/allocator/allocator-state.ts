/**
 * The allocator's records of agents, frameworks, roles and clients. A client is a framework under one role: the unit
 * of fair sharing, filters and suppression. Agents and clients have integer slots, so per-pair state is stored as bits.
 * The ledger keeps these records consistent.
 */
import { isBuiltInFrameworkId, WANTED_VOLUME_LABEL } from '../../wire/app-reservations.js';
import { RECLAIMS_LABEL } from '../../wire/claims.js';
import type * as mesos from '../../wire/gen/mesos.js';
import type * as scheduler from '../../wire/gen/scheduler.js';
import { hasCapability, rolesOfFramework } from '../../wire/validation/framework-info.js';
import { topLevelRole } from '../../wire/validation/roles.js';
import { Resources } from '../resources/resources.js';
import { AgentAllocations } from './agent-allocations.js';
import { frameworkMinAllocatable, isAllocatable, type MinAllocatable } from './min-allocatable.js';
import { type AgentPredicate, compileConstraints } from './offer-constraints.js';
import { Quantities } from './quantities.js';
import type { ShareTable } from './share-table.js';
import { DrfSiblingSorter, type SiblingSorter } from './sibling-order.js';

/** Bits for the agent capabilities that a client requires. */
export const AGENT_MULTI_ROLE_BIT = 1;
export const AGENT_HIERARCHICAL_ROLE_BIT = 2;
export const AGENT_TEAMS_BIT = 4;
/** Bits for the framework capabilities that an agent requires. */
export const FRAMEWORK_GPU_CAPABILITY_BIT = 1;
export const FRAMEWORK_REGION_AWARE_BIT = 2;

export interface FrameworkState {
  readonly id: string;
  info: mesos.FrameworkInfo;
  /** Subscribed roles. */
  roles: ReadonlySet<string>;
  readonly suppressedRoles: Set<string>;
  offerConstraints: scheduler.OfferConstraints | undefined;
  active: boolean;
  backPressure: boolean;
  /** Number of outstanding offers. Each covers one agent and one role. */
  offers: number;
  /** The longest time that one of its tasks has run before it finished, as far as this allocator has seen. */
  longestFinishedMs: number;
}

/** Returns `roles` for a MULTI_ROLE framework, and otherwise its single `role`. */
export function subscribedRoles(info: mesos.FrameworkInfo): ReadonlySet<string> {
  return new Set(rolesOfFramework(info));
}

/** The quota tracking state of one role. */
class RoleQuotaState {
  /** The role's own guarantee by name index, if it has one. */
  guaranteed: Float64Array | undefined;
  /** Whether the role's own guarantee is unmet. */
  hasUnmetGuarantee = false;
  headroom: Quantities | undefined;
  childHeadroom: Quantities | undefined;
  /**
   * For each alternative of the minimum offer size, 1 if it fits within this role's own limits. Undefined if the role
   * has no limits.
   */
  fits: Uint8Array | undefined;
  isOpen = false;
  /** Number of frameworks in this role that override the minimum offer size. */
  ownMinimums = 0;
  isCountedForOwnMinimum = false;
}

export const DEFAULT_WEIGHT = 1;

/** Amounts by index of `ScalarNameIndex`; names that are absent are not guaranteed, or not limited. */
export interface RoleQuota {
  readonly guarantees: ReadonlyMap<number, number>;
  readonly limits: ReadonlyMap<number, number>;
}

export class RoleNode {
  weight = DEFAULT_WEIGHT;
  quota: RoleQuota | undefined;
  /** Frameworks tracked under exactly this role. */
  readonly clients = new Map<string, FrameworkRoleClient>();
  readonly children = new Map<string, RoleNode>();
  /** Number of active `clients`. */
  activeClients = 0;
  activeChildren = 0;
  /** Number of clients in this role and its descendants. */
  clientsWithin = 0;
  /** Resource totals of this role and its descendants. */
  readonly reservations = new Quantities();
  readonly chargedReserved = new Quantities();
  readonly chargedQuota = new Quantities();
  readonly allocatedQuota = new Quantities();
  /** Resources of any kind in use by tasks and executors. */
  readonly allocated = new Quantities();
  /** Charged resources that are held for claims or kept for frameworks, and are not on offer. Undefined until the first hold. */
  held: Quantities | undefined;
  /** State maintained by `QuotaTracker`. */
  readonly quotaState = new RoleQuotaState();
  /** Sort order of the active children. Includes `ownSlot` while the role is both a leaf and an inner node. */
  readonly childOrder: DrfSiblingSorter;
  inOrder = false;
  ownInOrder = false;

  constructor(
    readonly path: string,
    readonly parent: RoleNode | undefined,
    /** Share table slot for the whole subtree. */
    readonly slot: number,
    /** Share table slot for the role's own frameworks only. */
    readonly ownSlot: number,
    readonly clientOrder: SiblingSorter,
    table: ShareTable,
  ) {
    this.childOrder = new DrfSiblingSorter(table);
  }

  get isActive(): boolean {
    return this.activeClients > 0 || this.activeChildren > 0;
  }

  /** Returns whether this role is `top` or one of its descendants. */
  isWithin(top: RoleNode): boolean {
    return this === top || this.parent?.isWithin(top) === true;
  }

  /**
   * Returns the subtree's quota consumption in thousandths: charged unreserved, non-revocable resources plus all
   * reservations.
   */
  consumed(index: number): number {
    return this.chargedQuota.get(index) + this.reservations.get(index);
  }
}

/** The offer requests of a client. */
export interface RequestMatcher {
  readonly size: number;
  /** An offer budget is one request for any agent. Its offers have no tag, and the client's filters apply to them. */
  readonly isBudget: boolean;
  /** Returns the request that an offer of these untagged resources would count against, if any. */
  match(agent: AgentState, offer: Resources): MatchedRequest | undefined;
}

interface MatchedRequest {
  readonly id: number;
  /** The minimum, in natural units. */
  readonly amounts: Readonly<Record<string, number>>;
  count: number;
}

const NO_OUTCOMES = new Uint8Array(0);

export class FrameworkRoleClient {
  /** Whether the client is eligible for offers. */
  active = false;
  /** Number of agents on which the client has offered or allocated resources. */
  heldAgents = 0;
  /** Whether any agent may have its skip bit set for this client. */
  mayBeSkipped = false;
  needs = 0;
  capabilityBits = 0;
  acceptsShared = false;
  acceptsRevocable = false;
  acceptsRefined = false;
  isBuiltInScheduler = false;
  /** The persistence ids in the framework's `WANTED_VOLUME_LABEL` labels, if it has any. */
  wantedVolumes: ReadonlySet<string> | undefined;
  /**
   * `borrows`: the client's offers may include lent resources. `reclaims`: the client sends claims to recover its own
   * lent guarantee.
   */
  borrows = false;
  reclaims = false;
  /** The framework's minimum offer size for this role. Undefined selects the cluster default. */
  minAllocatable: MinAllocatable | undefined;
  /** While this is set, runs offer the client only what matches a request, and set no skip bits for it. */
  requests: RequestMatcher | undefined;
  #constraints: AgentPredicate | undefined;
  /** Cached constraint results by agent slot: 0 unknown, 1 match, 2 no match. */
  #constraintOutcome = NO_OUTCOMES;

  constructor(
    readonly slot: number,
    readonly frameworkId: string,
    readonly role: RoleNode,
  ) {}

  get isConstrained(): boolean {
    return this.#constraints !== undefined;
  }

  /** Copies the framework's capabilities, minimum offer size and offer constraints. */
  describe(framework: FrameworkState, teams: ReadonlySet<string>): void {
    const { info } = framework;
    const role = this.role.path;
    this.needs =
      (teams.has(topLevelRole(role)) ? AGENT_TEAMS_BIT : 0) |
      (hasCapability(info, 'MULTI_ROLE') ? AGENT_MULTI_ROLE_BIT : 0) |
      (role.includes('/') ? AGENT_HIERARCHICAL_ROLE_BIT : 0);
    this.capabilityBits =
      (hasCapability(info, 'GPU_RESOURCES') ? FRAMEWORK_GPU_CAPABILITY_BIT : 0) |
      (hasCapability(info, 'REGION_AWARE') ? FRAMEWORK_REGION_AWARE_BIT : 0);
    this.acceptsShared = hasCapability(info, 'SHARED_RESOURCES');
    this.acceptsRevocable = hasCapability(info, 'REVOCABLE_RESOURCES');
    this.acceptsRefined = hasCapability(info, 'RESERVATION_REFINEMENT');
    this.isBuiltInScheduler = isBuiltInFrameworkId(framework.id);
    const volumes = info.labels?.labels?.flatMap(({ key, value }) => (key === WANTED_VOLUME_LABEL && value) || []);
    this.wantedVolumes = volumes?.length ? new Set(volumes) : undefined;
    this.reclaims = info.labels?.labels?.some(({ key, value }) => key === RECLAIMS_LABEL && value === 'true') === true;
    this.minAllocatable = frameworkMinAllocatable(info, role);
    this.#constraints = compileConstraints(framework.offerConstraints, role);
    this.#constraintOutcome = NO_OUTCOMES;
  }

  /** Whether `agent` matches the role's offer constraints. Cached until either changes. */
  accepts(agent: AgentState): boolean {
    if (this.#constraints === undefined) return true;
    if (agent.slot >= this.#constraintOutcome.length) {
      const grown = new Uint8Array(Math.max(64, (agent.slot + 1) * 2));
      grown.set(this.#constraintOutcome);
      this.#constraintOutcome = grown;
    }
    if (this.#constraintOutcome[agent.slot] === 0)
      this.#constraintOutcome[agent.slot] = this.#constraints.matches(agent.info) ? 1 : 2;
    return this.#constraintOutcome[agent.slot] === 1;
  }

  invalidateAgent(agentSlot: number): void {
    if (agentSlot < this.#constraintOutcome.length) this.#constraintOutcome[agentSlot] = 0;
  }
}

function traitsOf(available: Resources, defaultMinimum: MinAllocatable): FreeResourceTraits {
  const meetsDefault = isAllocatable(available, defaultMinimum);
  if (meetsDefault && available.standardMilli !== undefined) return COMMON_TRAITS;
  const { entries, hasShared } = available;
  const isPlain = !hasShared && entries.every(({ kind }) => kind.reservations.length === 0 && !kind.revocable);
  return { hasShared, isPlain, meetsDefault };
}

/** Properties of an agent's free resources that determine whether they must be filtered per client. */
export interface FreeResourceTraits {
  readonly hasShared: boolean;
  /** True if nothing is reserved, revocable or shared, so all clients see the same resources. */
  readonly isPlain: boolean;
  readonly meetsDefault: boolean;
}

// Nearly all agents share these objects. A run visits agents in random order, so per-agent objects would cause CPU
// cache misses.
const COMMON_TRAITS: FreeResourceTraits = { hasShared: false, isPlain: true, meetsDefault: true };
const NO_SKIP_BITS = new Uint32Array(0);

export class AgentState {
  total: Resources = Resources.empty;
  /**
   * `total` minus offered and allocated resources. Shared volumes always remain available. Only the ledger changes
   * this.
   */
  available: Resources = Resources.empty;
  /** Offered or allocated resources by client slot, tagged with their allocation role. */
  readonly allocations = new AgentAllocations();
  /** The part of `allocations` that tasks and executors use, tagged with allocation roles. */
  allocated: Resources = Resources.empty;
  /** The role that all of `allocated` belongs to. Undefined if there are several roles or none. */
  allocatedRole: string | undefined;
  /** The untagged resources that are kept for replacements and turns, including those on offer. */
  kept: Resources = Resources.empty;
  /** The clients that get no ordinary offer here, because a second offer would make some return both. */
  keptFor: readonly FrameworkRoleClient[] | undefined;
  /** Only the ledger changes `active` and `whitelisted`. */
  active = true;
  whitelisted = true;
  /** The agent's capabilities, as AGENT_* bits. */
  capabilityBits = 0;
  /** The framework capabilities that this agent requires, as FRAMEWORK_* bits. */
  demands = 0;
  /** True if allocations exceed `total`. `available` must then be recomputed on every release. */
  overcommitted = false;
  /** The number of its last change in `AgentChanges`. */
  changedAt = 0;

  // Skip bits by client slot. A set bit means that no part of `#skipBitsFor` can be offered to the client until the
  // client or the agent changes.
  #skipBits = NO_SKIP_BITS;
  #skipBitsFor: Resources | undefined;
  #traitsFor: Resources | undefined;
  #traits: FreeResourceTraits | undefined;

  constructor(
    readonly slot: number,
    readonly id: string,
    public info: mesos.AgentInfo,
  ) {}

  /** The untagged resources that no task or executor uses. */
  get unused(): Resources {
    return this.total.subtract(this.allocated.unallocated());
  }

  /** The resources that a claim cannot get now. */
  get occupied(): Resources {
    return this.allocated.add(this.kept);
  }

  /** Whether `traits` is cached for the current free resources. */
  get isDescribed(): boolean {
    return this.#traits !== undefined && this.#traitsFor === this.available;
  }

  /**
   * Returns the traits of `available`. The cache is keyed by object identity, so it survives an offer that is declined
   * whole.
   */
  traits(defaultMinimum: MinAllocatable): FreeResourceTraits {
    if (this.#traits !== undefined && this.#traitsFor === this.available) return this.#traits;
    this.#traitsFor = this.available;
    this.#traits = traitsOf(this.available, defaultMinimum);
    return this.#traits;
  }

  /** Sets `available` after resources were released, and clears skip bits that may now be stale. */
  grow(available: Resources): void {
    this.available = available;
    if (this.#skipBitsFor !== available) this.clearAllSkipped();
  }

  /** Sets `available` after resources were taken. Skip bits stay valid. */
  shrink(available: Resources): void {
    this.available = available;
  }

  markSkipped(client: FrameworkRoleClient): void {
    if (this.#skipBitsFor !== this.available) {
      this.clearAllSkipped();
      this.#skipBitsFor = this.available;
    }
    const word = client.slot >>> 5;
    if (word >= this.#skipBits.length) {
      const grown = new Uint32Array((word + 1) * 2);
      grown.set(this.#skipBits);
      this.#skipBits = grown;
    }
    this.#skipBits[word] = (this.#skipBits[word] ?? 0) | (1 << (client.slot & 31));
    client.mayBeSkipped = true;
  }

  isSkipped(clientSlot: number): boolean {
    return ((this.#skipBits[clientSlot >>> 5] ?? 0) & (1 << (clientSlot & 31))) !== 0;
  }

  clearSkipped(clientSlot: number): void {
    const word = clientSlot >>> 5;
    if (word < this.#skipBits.length) this.#skipBits[word] = (this.#skipBits[word] ?? 0) & ~(1 << (clientSlot & 31));
  }

  clearAllSkipped(): void {
    if (this.#skipBitsFor === undefined) return;
    this.#skipBitsFor = undefined;
    this.#skipBits.fill(0);
  }

  /** Whether every client in the bit set `active` has its skip bit set. */
  skipsAll(active: Uint32Array): boolean {
    if (this.#skipBitsFor === undefined) return false;
    for (let word = 0; word < active.length; word++)
      if (((active[word] ?? 0) & ~(this.#skipBits[word] ?? 0)) !== 0) return false;
    return true;
  }
}
