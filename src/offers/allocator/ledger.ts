/**
 * The allocator's accounting: which client holds which resources on which agent, and all derived sums. It makes no
 * decisions. "Charged" resources are offered or allocated, "allocated" ones are used by tasks, and "tagged" ones carry
 * an allocation role.
 *
 * Invariants for every agent that is not overcommitted: available + charged (excluding shared volumes) = total, and
 * each charge appears exactly once in the sums of its client, its role and the role's ancestors.
 */

import { AssertionError, assert, assertPresent } from '../../base/assert.js';
import type { Random } from '../../base/random.js';
import type * as mesos from '../../wire/gen/mesos.js';
import { Resources } from '../resources/resources.js';
import { AgentChanges } from './agent-changes.js';
import {
  AgentState,
  FrameworkRoleClient,
  type FrameworkState,
  type RequestMatcher,
  type RoleNode,
} from './allocator-state.js';
import { Lending } from './lending.js';
import type { MinAllocatable } from './min-allocatable.js';
import {
  type CategorizedQuantities,
  CategorizedQuantitiesBuffer,
  ClusterTotals,
  Quantities,
  ScalarNameIndex,
  StandardScalarTable,
} from './quantities.js';
import { RefuseFilters } from './refuse-filters.js';
import { RoleTree } from './role-tree.js';
import { computeDrfSortKeys, type DrfSortKeys, ShareTable } from './share-table.js';
import { DrfSiblingSorter } from './sibling-order.js';
import { SlotSet } from './slot-set.js';
import { RandomSiblingSorter } from './weighted-draw.js';

export interface LedgerOptions {
  readonly excludedResourceNames: ReadonlySet<string>;
  readonly frameworkSorter: 'drf' | 'random';
  readonly random: Random;
  /** The cluster's default minimum offer size. */
  readonly minimum: MinAllocatable;
  readonly maxOffersPerFramework?: number | undefined;
}

export class Ledger {
  readonly names: ScalarNameIndex;
  readonly totals = new ClusterTotals();
  readonly tree: RoleTree;
  readonly lending: Lending;
  readonly filters = new RefuseFilters();
  readonly frameworks = new Map<string, FrameworkState>();
  teams: ReadonlySet<string> = new Set();
  /** Agents indexed by slot. */
  readonly agents: (AgentState | undefined)[] = [];
  readonly agentOfId = new Map<string, AgentState>();
  /** Clients indexed by slot. */
  readonly clients: (FrameworkRoleClient | undefined)[] = [];
  /** Slots of the active, whitelisted agents that have free resources. */
  readonly freeAgents = new SlotSet();
  readonly changes = new AgentChanges();
  /** The number of agents that runs have visited, apart from those that searches have found. */
  agentVisits = 0;
  /** Bit set of the clients for which `isOpen` holds and that have no offer requests. */
  openClients = new Uint32Array(2);
  /** Active clients whose framework has no outstanding offer under any role. */
  readonly waitingClients = new Set<FrameworkRoleClient>();
  /** Maximum number of outstanding offers per framework. */
  readonly maxOffers: number;

  readonly #open = new SlotSet();
  readonly #shares: ShareTable;
  readonly #measure: CategorizedQuantitiesBuffer;
  readonly #change: CategorizedQuantitiesBuffer;
  /** Each agent's total and single-role usage by slot, for subtracting quickly when the agent is removed. */
  readonly #totalRows = new StandardScalarTable();
  readonly #usedRows = new StandardScalarTable();
  readonly #freeAgentSlots: number[] = [];
  readonly #constrained = new Set<FrameworkRoleClient>();

  constructor(options: LedgerOptions) {
    this.maxOffers = options.maxOffersPerFramework ?? Number.POSITIVE_INFINITY;
    this.names = new ScalarNameIndex(options.excludedResourceNames);
    this.#measure = new CategorizedQuantitiesBuffer(this.names);
    this.#change = new CategorizedQuantitiesBuffer(this.names);
    this.#shares = new ShareTable(this.totals, this.names);
    this.tree = new RoleTree(
      new ShareTable(this.totals, this.names),
      () =>
        options.frameworkSorter === 'drf'
          ? new DrfSiblingSorter(this.#shares)
          : new RandomSiblingSorter(options.random),
      options.minimum.map((all) => all.map(([name, milli]) => [this.names.indexOf(name), milli] as const)),
    );
    this.lending = new Lending(this.tree, this.totals, this.names);
  }

  // Clients.

  findClient(frameworkId: string, role: string): FrameworkRoleClient | undefined {
    return this.tree.find(role)?.clients.get(frameworkId);
  }

  /**
   * Returns the framework's client for `role`, creating it if needed, even if the framework is unknown or not
   * subscribed.
   */
  getOrCreateClient(frameworkId: string, role: string): FrameworkRoleClient {
    const node = this.tree.getOrCreate(role);
    const known = node.clients.get(frameworkId);
    if (known !== undefined) return known;
    const client = new FrameworkRoleClient(this.#shares.add(frameworkId, 1), frameworkId, node);
    this.clients[client.slot] = client;
    this.tree.addClient(client);
    return client;
  }

  /** Returns the keys that sort the client among the frameworks of its role. */
  orderKeysOf(client: FrameworkRoleClient): DrfSortKeys {
    return computeDrfSortKeys(this.#shares, client.slot);
  }

  /** Returns the amount of scalar `index` that is charged to the client, in thousandths. */
  chargedTo(client: FrameworkRoleClient, index: number): number {
    return this.#shares.allocatedOf(client.slot, index);
  }

  /** Returns the largest fraction of any cluster scalar that the amounts make up. `milliOf` takes a name index. */
  dominantShare(milliOf: (index: number) => number): number {
    let dominant = 0;
    for (const [index, excluded] of this.names.excluded.entries()) {
      const total = this.totals.all.get(index);
      if (total > 0 && excluded === 0) dominant = Math.max(dominant, milliOf(index) / total);
    }
    return dominant;
  }

  /** Yields the framework's client for each subscribed role. */
  *clientsOf(framework: FrameworkState): Iterable<FrameworkRoleClient> {
    for (const role of framework.roles) {
      const client = this.findClient(framework.id, role);
      if (client !== undefined) yield client;
    }
  }

  setTeams(names: ReadonlySet<string>): void {
    this.teams = names;
    for (const framework of this.frameworks.values())
      for (const client of this.clientsOf(framework)) this.updateClient(client, framework);
  }

  /** Refreshes the client from its framework's capabilities, minimum offer size and constraints. */
  updateClient(client: FrameworkRoleClient, framework: FrameworkState): void {
    const hadOwnMinimum = client.minAllocatable !== undefined;
    client.describe(framework, this.teams);
    this.tree.quota.observer?.onClientsChanged(client.role);
    this.#countOwnMinimum(client, hadOwnMinimum, client.minAllocatable !== undefined);
    if (client.isConstrained) this.#constrained.add(client);
    else this.#constrained.delete(client);
    this.clearSkipBits(client);
  }

  /**
   * Activates the client if its framework is active, not under back-pressure and wants offers for the role. Otherwise
   * deactivates it.
   */
  updateActivity(client: FrameworkRoleClient): void {
    const framework = this.frameworks.get(client.frameworkId);
    const role = client.role.path;
    const active =
      framework?.active === true &&
      !framework.backPressure &&
      framework.roles.has(role) &&
      !framework.suppressedRoles.has(role);
    if (active === client.active) return;
    client.active = active;
    this.#updateOpenState(client, framework?.offers ?? 0);
    if (active) client.role.clientOrder.insert(client.slot);
    else client.role.clientOrder.remove(client.slot);
    this.tree.changeActive(client.role, active ? 1 : -1);
  }

  /**
   * Adjusts the framework's count of outstanding offers, and returns whether it crossed the limit in either direction.
   * At the limit it is skipped but stays in all sorters, so the order of other frameworks is unaffected.
   */
  countOffer(frameworkId: string, step: 1 | -1): boolean {
    const framework = this.frameworks.get(frameworkId);
    if (framework === undefined) return false;
    const before = framework.offers;
    framework.offers += step;
    assert(framework.offers >= 0, 'the count of outstanding offers must not be negative');
    const isCrossed = before >= this.maxOffers !== framework.offers >= this.maxOffers;
    if (isCrossed || before === 0 || framework.offers === 0)
      for (const client of this.clientsOf(framework)) this.#updateOpenState(client, framework.offers);
    return isCrossed;
  }

  setRequests(client: FrameworkRoleClient, requests: RequestMatcher | undefined): void {
    client.requests = requests;
    this.clearSkipBits(client);
    this.#updateOpenState(client, this.frameworks.get(client.frameworkId)?.offers ?? 0);
  }

  /** Whether the client is active, and its framework is below the offer limit. */
  isOpen(clientSlot: number): boolean {
    return this.#open.has(clientSlot);
  }

  /** Deletes the client if it holds no resources and its framework is not subscribed to the role. */
  removeClientIfUnused(client: FrameworkRoleClient): void {
    if (client.heldAgents > 0) return;
    if (this.frameworks.get(client.frameworkId)?.roles.has(client.role.path) === true) return;
    this.updateActivity(client);
    this.filters.removeClient(client.slot);
    this.clearSkipBits(client);
    this.clients[client.slot] = undefined;
    this.#constrained.delete(client);
    this.#countOwnMinimum(client, client.minAllocatable !== undefined, false);
    this.#shares.remove(client.slot);
    this.tree.removeClient(client);
  }

  #countOwnMinimum({ role }: FrameworkRoleClient, before: boolean, now: boolean): void {
    if (before !== now) this.tree.quota.onOwnMinimum(role, now ? 1 : -1);
  }

  /** Clears the client's skip bit on all agents. */
  clearSkipBits(client: FrameworkRoleClient): void {
    if (!client.mayBeSkipped) return;
    client.mayBeSkipped = false;
    for (const agent of this.agents) agent?.clearSkipped(client.slot);
  }

  // Agents.

  addAgent(id: string, info: mesos.AgentInfo, total: Resources): AgentState {
    assert(!this.agentOfId.has(id), `agent ${id} must be added only once`);
    const agent = new AgentState(this.#freeAgentSlots.pop() ?? this.agents.length, id, info);
    this.agents[agent.slot] = agent;
    this.agentOfId.set(id, agent);
    this.#usedRows.set(agent.slot, undefined);
    this.changeTotal(agent, total);
    return agent;
  }

  /** Removes the agent and subtracts its total and all its charges from the sums. */
  removeAgent(agent: AgentState): void {
    const { allocations } = agent;
    this.#forgetAllocated(agent);
    for (let slot = allocations.lastClient; slot >= 0; slot = allocations.lastClient) {
      const client = this.#clientAt(slot);
      client.heldAgents--;
      const held = allocations.pop(this.#measure);
      // Keep the role tags: they do not affect the sums, and stripping them would dominate the cost.
      if (held === undefined) this.#applyUnsharedCharge(client, this.#measure, -1, false);
      else this.#applyCharge(agent, client, held, -1, false);
      this.removeClientIfUnused(client);
    }
    if (this.#totalRows.take(agent.slot, this.#measure)) this.totals.change(this.#measure, -1);
    else this.#countTotal(agent.total, -1);
    this.filters.removeAgent(agent.slot, this.clients.length);
    this.forgetConstraintOutcomes(agent);
    this.freeAgents.set(agent.slot, false);
    this.changes.record(agent);
    this.agents[agent.slot] = undefined;
    this.agentOfId.delete(agent.id);
    this.#freeAgentSlots.push(agent.slot);
  }

  /** Invalidates the cached offer constraint results for an agent that was replaced or changed. */
  forgetConstraintOutcomes(agent: AgentState): void {
    for (const client of this.#constrained) client.invalidateAgent(agent.slot);
  }

  /** Sets the agent's flags. Its resources are offered only while it is both active and whitelisted. */
  setAgentFlags(agent: AgentState, use: { readonly active?: boolean; readonly whitelisted?: boolean }): void {
    agent.active = use.active ?? agent.active;
    agent.whitelisted = use.whitelisted ?? agent.whitelisted;
    this.#noteFree(agent);
  }

  changeTotal(agent: AgentState, total: Resources): void {
    this.#countTotal(agent.total, -1);
    this.#setTotal(agent, total);
    this.#countTotal(total, 1);
    this.#recomputeAvailable(agent);
  }

  // Charges.

  /** Charges free, untagged resources of the agent to the client. */
  charge(agent: AgentState, client: FrameworkRoleClient, resources: Resources): void {
    if (resources.isEmpty) return;
    const held = agent.allocations.get(client.slot);
    if (held === undefined) client.heldAgents++;
    this.#applyCharge(agent, client, resources, 1, true);
    const tagged = resources.allocatedTo(client.role.path);
    agent.allocations.set(client.slot, held === undefined ? tagged : held.add(tagged));
    agent.shrink(agent.available.subtract(resources.nonShared()));
    this.#noteFree(agent);
  }

  /** Like `charge`, but for resources that are already in use, even if they exceed the agent's total. */
  chargeKnown(agent: AgentState, client: FrameworkRoleClient, resources: Resources): void {
    const isFree = agent.available.contains(resources);
    this.charge(agent, client, resources);
    // Recompute only when needed. It scans all clients, which is too slow to repeat for each framework of a
    // re-registering agent.
    if (!isFree) this.#recomputeAvailable(agent);
  }

  /** Releases the client's role-tagged resources on the agent. `allocated` is true if tasks were using them. */
  release(agent: AgentState, client: FrameworkRoleClient, tagged: Resources, allocated: boolean): void {
    const held = agent.allocations.get(client.slot) ?? Resources.empty;
    if (!held.contains(tagged)) throwNotHeld(agent, client, held, tagged);
    const rest = held.subtract(tagged);
    if (allocated) this.#noLongerUsed(agent, tagged);
    if (rest.isEmpty) {
      agent.allocations.delete(client.slot);
      client.heldAgents--;
    } else {
      agent.allocations.set(client.slot, rest);
    }
    const plain = tagged.unallocated();
    this.#applyCharge(agent, client, plain, -1, false);
    if (agent.overcommitted) {
      this.#recomputeAvailable(agent);
    } else {
      // Drop the task's mount settings, so that the next task sees a volume with its original path and mode.
      agent.grow(agent.available.add(plain.nonShared().withDiskInfoFrom(agent.total)));
      this.#noteFree(agent);
    }
    this.removeClientIfUnused(client);
  }

  /** Marks charged, role-tagged resources as used by tasks. */
  markAllocated(agent: AgentState, tagged: Resources): void {
    const before = agent.allocated;
    this.#setAllocated(agent, before.add(tagged));
    this.#countAllocated(before, tagged, 1);
  }

  /**
   * Replaces `from` with `to` (both role-tagged) in the client's resources and the agent's total. This neither counts
   * as an allocation nor frees resources.
   */
  convert(agent: AgentState, client: FrameworkRoleClient, from: Resources, to: Resources): void {
    const held = agent.allocations.get(client.slot) ?? Resources.empty;
    if (!held.contains(from)) throwNotHeld(agent, client, held, from);
    const rest = held.subtract(from);
    const plainFrom = from.unallocated();
    const plainTo = to.unallocated().withDiskInfoFrom(agent.total);
    agent.allocations.set(client.slot, rest);
    this.#applyCharge(agent, client, plainFrom, -1, false);
    this.#applyCharge(agent, client, plainTo, 1, false);
    agent.allocations.set(client.slot, rest.add(to));
    const total = agent.total.subtract(plainFrom).add(plainTo);
    if (agent.overcommitted) {
      // The agent's total may not have contained all of `from`.
      this.changeTotal(agent, total);
      return;
    }
    this.#setTotal(agent, total);
    this.#countConversion(plainFrom, plainTo);
    // Free resources change only if a shared volume was created or destroyed, since it stays available while held.
    if (plainFrom.hasShared || plainTo.hasShared) this.#recomputeAvailable(agent);
  }

  /** Returns all offered and allocated resources on the agent, tagged with their roles. */
  chargedOn(agent: AgentState): Resources {
    return Resources.sum(agent.allocations.values());
  }

  #clientAt(slot: number): FrameworkRoleClient {
    return assertPresent(this.clients[slot], 'an allocator client that holds resources must exist');
  }

  #noLongerUsed(agent: AgentState, tagged: Resources): void {
    // Resources that were only offered were never marked as allocated.
    const rest = agent.allocated.subtract(tagged);
    const used = agent.allocated.subtract(rest);
    if (used.isEmpty) return;
    this.#setAllocated(agent, rest);
    this.#countAllocated(rest, used, -1);
  }

  #setTotal(agent: AgentState, total: Resources): void {
    agent.total = total;
    this.#totalRows.set(agent.slot, total);
  }

  #setAllocated(agent: AgentState, allocated: Resources): void {
    agent.allocated = allocated;
    agent.allocatedRole = allocated.allocationRole;
    this.#usedRows.set(agent.slot, agent.allocatedRole === undefined ? undefined : allocated);
  }

  /** Subtracts a removed agent's allocated resources from the role sums, without changing its record. */
  #forgetAllocated(agent: AgentState): void {
    const { allocatedRole } = agent;
    if (allocatedRole !== undefined && this.#usedRows.take(agent.slot, this.#measure))
      this.tree.changeAllocated(this.tree.getOrCreate(allocatedRole), this.#measure, -1);
    else this.#countAllocated(Resources.empty, agent.allocated, -1);
  }

  /**
   * Updates the roles' allocated sums. `rest` is the other usage on the agent, needed to count each shared volume once
   * per role subtree.
   */
  #countAllocated(rest: Resources, tagged: Resources, sign: 1 | -1): void {
    for (const [role, part] of tagged.byAllocationRole())
      this.tree.changeAllocated(this.tree.getOrCreate(role), this.#measure.take(part.nonShared()), sign);
    if (!tagged.hasShared) return;
    let others = sign === 1 ? rest : rest.add(tagged);
    for (const [role, part] of tagged.shared().byAllocationRole()) {
      if (sign === -1) others = others.subtract(part);
      for (let at: RoleNode | undefined = this.tree.getOrCreate(role); at !== undefined; at = at.parent)
        at.allocated.addAll(this.#measure.take(this.#unusedWithin(at, part, others)).all, sign);
      if (sign === 1) others = others.add(part);
    }
  }

  /** Returns the `volumes` that are not allocated to `top` or its descendants in `others`. */
  #unusedWithin(top: RoleNode, volumes: Resources, others: Resources): Resources {
    const keys = new Set<string>();
    for (const [role, part] of others.byAllocationRole())
      if (part.hasShared && this.tree.getOrCreate(role).isWithin(top))
        for (const { kind } of part.entries) if (kind.shared) keys.add(kind.key);
    return volumes.filter(({ kind }) => !keys.has(kind.key));
  }

  /**
   * Applies a charge or release to all sums. A shared volume counts once per client, once per role and once per role
   * subtree.
   */
  #applyCharge(
    agent: AgentState,
    client: FrameworkRoleClient,
    resources: Resources,
    sign: 1 | -1,
    counts: boolean,
  ): void {
    const { hasShared } = resources;
    const ofClient = hasShared ? this.#uncounted(agent, resources, (sharer) => sharer === client) : resources;
    const amounts = this.#measure.take(ofClient);
    if (!hasShared) {
      this.#applyUnsharedCharge(client, amounts, sign, counts);
      return;
    }
    this.#chargeClient(client, amounts, sign, counts);
    const { role } = client;
    this.tree.charge(role, this.#measure.take(resources.nonShared()), sign, counts);
    const volumes = resources.shared();
    this.tree.chargeVolumes(role, sign, (at, alone) =>
      this.#measure.take(
        this.#uncounted(agent, volumes, (sharer) => (alone ? sharer.role === at : sharer.role.isWithin(at))),
      ),
    );
  }

  /** Applies a charge or release that contains no shared volumes. */
  #applyUnsharedCharge(
    client: FrameworkRoleClient,
    amounts: CategorizedQuantities,
    sign: 1 | -1,
    counts: boolean,
  ): void {
    this.#chargeClient(client, amounts, sign, counts);
    this.tree.charge(client.role, amounts, sign, counts);
  }

  #chargeClient(client: FrameworkRoleClient, amounts: CategorizedQuantities, sign: 1 | -1, counts: boolean): void {
    this.#shares.charge(client.slot, amounts.all, sign, counts);
    if (client.active) client.role.clientOrder.touch(client.slot);
  }

  /** Returns `resources` without the shared volumes that a client matching `isSharer` already holds on the agent. */
  #uncounted(agent: AgentState, resources: Resources, isSharer: (client: FrameworkRoleClient) => boolean): Resources {
    const keys = new Set<string>();
    for (const [slot, held] of agent.allocations.entries())
      if (held.hasShared && isSharer(this.#clientAt(slot)))
        for (const { kind } of held.entries) if (kind.shared) keys.add(kind.key);
    return resources.filter((entry) => !entry.kind.shared || !keys.has(entry.kind.key));
  }

  #countTotal(total: Resources, sign: 1 | -1): void {
    if (total.isEmpty) return;
    this.totals.change(this.#measure.take(total), sign);
    if (total.standardMilli !== undefined) return;
    for (const [role, quantities] of this.#reservationsOf(total)) this.tree.changeReservations(role, quantities, sign);
  }

  /**
   * Applies a conversion to the cluster totals and reservations. If the amounts are equal, the totals keep their
   * version, so no sorter is invalidated.
   */
  #countConversion(from: Resources, to: Resources): void {
    const change = this.#change.take(to).subtract(this.#measure.take(from));
    if (!change.all.isZero || !change.revocable.isZero) this.totals.change(change, 1);
    for (const [role, quantities] of this.#reservationsOf(to)) this.tree.changeReservations(role, quantities, 1);
    for (const [role, quantities] of this.#reservationsOf(from)) this.tree.changeReservations(role, quantities, -1);
  }

  #reservationsOf(total: Resources): Map<string, Quantities> {
    const out = new Map<string, Quantities>();
    for (const { kind, milli } of total.entries) {
      if (kind.reservations.length === 0 || kind.type !== 'SCALAR') continue;
      const quantities = out.get(kind.reservationRole) ?? new Quantities();
      quantities.add(this.names.indexOf(kind.name), milli);
      out.set(kind.reservationRole, quantities);
    }
    return out;
  }

  /** Recomputes `available` from the total and all charges. */
  #recomputeAvailable(agent: AgentState): void {
    const charged = this.chargedOn(agent).unallocated().nonShared();
    agent.overcommitted = !agent.total.contains(charged);
    agent.grow(agent.total.subtract(charged));
    this.#noteFree(agent);
  }

  #noteFree(agent: AgentState): void {
    this.freeAgents.set(agent.slot, agent.active && agent.whitelisted && !agent.available.isEmpty);
    this.changes.record(agent);
  }

  /** Updates `openClients` and `waitingClients`, given the framework's number of outstanding `offers`. */
  #updateOpenState(client: FrameworkRoleClient, offers: number): void {
    this.#open.set(client.slot, client.active && offers < this.maxOffers);
    this.#setOpenBit(client.slot, this.isOpen(client.slot) && client.requests === undefined);
    if (client.active && offers === 0) this.waitingClients.add(client);
    else this.waitingClients.delete(client);
  }

  #setOpenBit(slot: number, on: boolean): void {
    const word = slot >>> 5;
    if (word >= this.openClients.length) {
      const grown = new Uint32Array((word + 1) * 2);
      grown.set(this.openClients);
      this.openClients = grown;
    }
    const bit = 1 << (slot & 31);
    this.openClients[word] = on ? (this.openClients[word] ?? 0) | bit : (this.openClients[word] ?? 0) & ~bit;
  }
}

/**
 * Throws for resources that the client does not hold. Separate from the check, because building the message is more
 * expensive.
 */
function throwNotHeld(agent: AgentState, client: FrameworkRoleClient, held: Resources, gone: Resources): never {
  throw new AssertionError(`${client.frameworkId} holds ${held} on ${agent.id}, which does not contain ${gone}`);
}
