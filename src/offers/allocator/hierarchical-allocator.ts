/**
 * The master core's allocator. It records every change to agents, frameworks and roles, and implements `allocate`
 * (src/wire/proto/DESIGN.md#allocation-runs). Decisions are in allocation-run.ts and accounting is in ledger.ts. This
 * file handles the effect of each change on client activity, filters and skip bits.
 *
 * It is deterministic: all randomness comes from the seed, and it never reads a clock.
 */

import { assert, assertPresent } from '../../base/assert.js';
import type { Instant } from '../../base/clock.js';
import { seededRandom } from '../../base/random.js';
import { type Rejection, reject } from '../../base/rejection.js';
import type * as wire from '../../wire/gen/allocator.js';
import type * as mesos from '../../wire/gen/mesos.js';
import type { OfferBudget } from '../../wire/offer-budget.js';
import { ClaimTable } from '../claims/claim-table.js';
import type { ExplainContext } from '../explain/context.js';
import { explain, explainInSlices } from '../explain/explain.js';
import {
  type ExplainMasterState,
  type ExplainQuery,
  type ExplainResult,
  type IncrementalExplain,
  NO_MASTER_STATE,
} from '../explain/types.js';
import { sameAttributes } from '../resources/attributes.js';
import { toMilli } from '../resources/resource-value.js';
import type { Resources } from '../resources/resources.js';
import { SetAsideLedger } from '../set-aside.js';
import { Sharing } from '../sharing/sharing.js';
import { Tenants } from '../sharing/tenant.js';
import { AllocationRunner } from './allocation-runner.js';
import type {
  AllocationResult,
  Allocator,
  AllocatorAgent,
  AllocatorFramework,
  AllocatorOptions,
  AllocatorSnapshot,
  InverseOfferStatuses,
  RoleUsage,
} from './allocator.js';
import { type AgentState, type FrameworkState, subscribedRoles } from './allocator-state.js';
import { couldOtherFrameworkUseOffer } from './awaited.js';
import { agentCapabilityBits, agentDemands } from './eligibility.js';
import { InverseOffers } from './inverse-offers.js';
import { Ledger } from './ledger.js';
import { type MinAllocatable, toMinAllocatable } from './min-allocatable.js';
import { RequestTable } from './requests/request-table.js';
import { DrfRoleOrder, RandomRoleOrder } from './role-order.js';
import { describeRoles, totalScalarsByName, unusedScalarsByName } from './role-usage.js';
import { takeSnapshot } from './snapshot.js';
import { SorterRandom } from './weighted-draw.js';

export function createAllocator(options: AllocatorOptions): Allocator {
  return new HierarchicalAllocator(options);
}

/** The `Allocator` implementation, exported so that subclasses can observe its calls. */
export class HierarchicalAllocator implements Allocator {
  readonly claims: ClaimTable;
  readonly lending: Allocator['lending'];
  readonly sharing: Sharing;
  readonly requests: RequestTable;
  readonly #ledger: Ledger;
  readonly #minimum: MinAllocatable;
  readonly #runner: AllocationRunner;
  readonly #inverseOffers = new InverseOffers();
  #whitelist: ReadonlySet<string> | null = null;
  #paused = false;

  constructor(private readonly options: AllocatorOptions) {
    const sorterRandom = new SorterRandom(options.seed);
    const isRandom = options.roleSorter === 'random' || options.frameworkSorter === 'random';
    this.#minimum = toMinAllocatable(options.minAllocatable);
    this.#ledger = new Ledger({ ...options, random: sorterRandom, minimum: this.#minimum });
    const ledger = this.#ledger;
    const minimum = this.#minimum;
    const tenants = new Tenants(ledger);
    const setAside = new SetAsideLedger(ledger);
    this.claims = new ClaimTable(ledger, setAside, minimum, tenants, (agentId) => this.#inverseOffers.has(agentId));
    const { maxOfferFraction } = options;
    this.sharing = new Sharing({ ledger, setAside, claims: this.claims, minimum, maxOfferFraction }, tenants);
    this.lending = this.#ledger.lending;
    const roleOrder =
      options.roleSorter === 'drf'
        ? new DrfRoleOrder(this.#ledger.tree)
        : new RandomRoleOrder(this.#ledger.tree, sorterRandom);
    const random = seededRandom(options.seed);
    const context = {
      ledger,
      roleOrder,
      minimum,
      random,
      sorterRandom: isRandom ? sorterRandom : undefined,
      maxOfferFraction,
    };
    this.requests = new RequestTable(context, (frameworkId) => this.#runner.dropHeld({ frameworkId }));
    this.#runner = new AllocationRunner(
      context,
      setAside,
      this.claims,
      this.sharing,
      this.requests,
      this.#inverseOffers,
    );
  }

  // Frameworks.

  addFramework(framework: AllocatorFramework, used: ReadonlyMap<string, Resources>): void {
    assert(!this.#ledger.frameworks.has(framework.id), `framework ${framework.id} must be added only once`);
    const state: FrameworkState = {
      id: framework.id,
      info: framework.info,
      roles: subscribedRoles(framework.info),
      suppressedRoles: new Set(framework.suppressedRoles),
      offerConstraints: framework.offerConstraints,
      active: framework.active,
      backPressure: false,
      offers: 0,
      longestFinishedMs: 0,
    };
    this.#ledger.frameworks.set(state.id, state);
    for (const role of state.roles) this.#admitRole(state, role);
    for (const [agentId, resources] of used) this.#chargeUnlessKnown(state.id, agentId, resources);
  }

  removeFramework(frameworkId: string): void {
    const framework = this.#ledger.frameworks.get(frameworkId);
    if (framework === undefined) return;
    this.#runner.dropHeld({ frameworkId });
    for (const role of framework.roles) this.claims.releaseRole(frameworkId, role);
    this.sharing.onRolesChanged(frameworkId, undefined);
    this.requests.removeFramework(frameworkId);
    const clients = [...this.#ledger.clientsOf(framework)];
    this.#ledger.frameworks.delete(frameworkId);
    this.#inverseOffers.forgetFramework(frameworkId);
    for (const client of clients) {
      this.#ledger.updateActivity(client);
      this.#ledger.filters.removeClient(client.slot);
      this.#ledger.removeClientIfUnused(client);
    }
  }

  deactivateFramework(frameworkId: string): void {
    const framework = this.#getFramework(frameworkId);
    this.#runner.dropHeld({ frameworkId });
    framework.active = false;
    this.requests.removeFramework(frameworkId);
    this.claims.revalidate(frameworkId);
    this.#inverseOffers.dropFilters(frameworkId);
    for (const client of this.#ledger.clientsOf(framework)) {
      this.#ledger.updateActivity(client);
      this.#ledger.filters.removeClient(client.slot);
      this.#ledger.clearSkipBits(client);
    }
  }

  activateFramework(frameworkId: string): void {
    const framework = this.#getFramework(frameworkId);
    framework.active = true;
    this.claims.revalidate(frameworkId);
    this.#updateActivity(framework);
  }

  updateFramework(framework: AllocatorFramework): void {
    const state = this.#getFramework(framework.id);
    this.#runner.dropHeld({ frameworkId: framework.id });
    const former = [...this.#ledger.clientsOf(state)];
    const formerlySuppressed = new Set(state.suppressedRoles);
    state.info = framework.info;
    const roles = subscribedRoles(framework.info);
    for (const role of state.roles) if (!roles.has(role)) this.claims.releaseRole(state.id, role);
    if ([...state.roles].some((role) => !roles.has(role))) this.sharing.onRolesChanged(state.id, roles);
    state.roles = roles;
    state.offerConstraints = framework.offerConstraints;
    state.active = framework.active;
    state.suppressedRoles.clear();
    for (const role of framework.suppressedRoles) state.suppressedRoles.add(role);
    for (const role of state.roles) {
      const client = this.#admitRole(state, role);
      const isRevived = formerlySuppressed.has(role) && !state.suppressedRoles.has(role);
      if (isRevived) this.#ledger.filters.removeClient(client.slot);
      if (isRevived) this.sharing.onRevived(client);
    }
    // Remove old roles after adding new ones, so that a shared parent is not pruned and keeps its allocation count.
    for (const client of former) {
      if (state.roles.has(client.role.path)) continue;
      this.requests.close(client);
      this.#ledger.updateActivity(client);
      this.#ledger.filters.removeClient(client.slot);
      this.#ledger.removeClientIfUnused(client);
    }
    this.requests.onEligibilityChanged(state.id);
    this.claims.revalidate(state.id);
  }

  suppressRoles(frameworkId: string, roles: readonly string[]): void {
    const framework = this.#getFramework(frameworkId);
    this.#runner.dropHeld({ frameworkId });
    const suppressed = roles.length === 0 ? framework.roles : new Set(roles);
    for (const role of suppressed) framework.suppressedRoles.add(role);
    const clients = [...this.#ledger.clientsOf(framework)].filter(({ role }) => suppressed.has(role.path));
    for (const client of clients) {
      if (client.requests?.isBudget === false) this.requests.clear(client);
      this.#ledger.updateActivity(client);
    }
    this.claims.onSuppressedOrRevived(frameworkId, clients);
  }

  reviveRoles(frameworkId: string, roles: readonly string[]): void {
    const framework = this.#getFramework(frameworkId);
    const revived = roles.length === 0 ? framework.roles : new Set(roles);
    for (const role of revived) framework.suppressedRoles.delete(role);
    const clients = [...this.#ledger.clientsOf(framework)].filter(({ role }) => revived.has(role.path));
    this.claims.onSuppressedOrRevived(frameworkId, clients);
    this.#inverseOffers.dropFilters(frameworkId);
    for (const client of clients) {
      this.sharing.onRevived(client);
      this.#ledger.filters.removeClient(client.slot);
      this.#ledger.clearSkipBits(client);
      this.#ledger.updateActivity(client);
    }
  }

  setOfferBudget(frameworkId: string, { offers, role }: OfferBudget, untilMs: number): boolean {
    const client = this.#ledger.findClient(frameworkId, role);
    return client !== undefined && this.requests.setBudget(client, offers, untilMs);
  }

  setBackPressure(frameworkId: string, on: boolean): void {
    const framework = this.#ledger.frameworks.get(frameworkId);
    if (framework === undefined) return;
    this.#runner.dropHeld({ frameworkId });
    framework.backPressure = on;
    this.#updateActivity(framework);
  }

  offerEnded(frameworkId: string, offer?: { readonly agentId: string; readonly resources: Resources }): boolean {
    if (offer !== undefined) this.claims.onOfferEnded(frameworkId, offer);
    if (offer !== undefined) this.sharing.onOfferEnded(frameworkId, offer);
    return this.#ledger.countOffer(frameworkId, -1);
  }

  isAwaited(...[offer, nowMs, counts]: Parameters<Allocator['isAwaited']>): boolean {
    const { maxOfferFraction } = this.options;
    const context = { ledger: this.#ledger, minimum: this.#minimum, maxOfferFraction, nowMs, counts };
    return couldOtherFrameworkUseOffer(context, { ...offer, agent: this.#getAgent(offer.agentId) });
  }

  // Agents.

  addAgent(agent: AllocatorAgent): void {
    if (agent.used.size > 0 || !agent.total.reserved().isEmpty) this.#runner.dropHeld({});
    const state = this.#ledger.addAgent(agent.id, agent.info, agent.total);
    this.#applyAgentInfo(state, agent.info, agent.capabilities);
    for (const [frameworkId, resources] of agent.used) this.#chargeUsed(state, frameworkId, resources);
    this.claims.onFreed(state, true);
  }

  removeAgent(agentId: string): void {
    const agent = this.#ledger.agentOfId.get(agentId);
    if (agent === undefined) return;
    this.#runner.dropHeld({ agentSlot: agent.slot });
    this.sharing.onAgentRemoved(agent);
    this.claims.onAgentLost(agent);
    this.#ledger.removeAgent(agent);
    this.requests.removeFiltersOn(agent);
    this.#runner.isQuotaStale = true;
    this.#inverseOffers.update(agentId, undefined);
  }

  updateAgent(agentId: string, change: Parameters<Allocator['updateAgent']>[1]): void {
    const agent = this.#getAgent(agentId);
    const ledger = this.#ledger;
    this.#runner.dropHeld(change.total === undefined ? { agentSlot: agent.slot } : {});
    this.#runner.isQuotaStale = true;
    if (change.info !== undefined && !sameAttributes(agent.info.attributes ?? [], change.info.attributes ?? [])) {
      ledger.filters.removeAgent(agent.slot, ledger.clients.length);
      this.requests.removeFiltersOn(agent);
    }
    this.sharing.suspend(agent);
    if (change.total !== undefined) ledger.changeTotal(agent, change.total);
    this.#applyAgentInfo(agent, change.info ?? agent.info, change.capabilities);
    ledger.forgetConstraintOutcomes(agent);
    agent.clearAllSkipped();
    this.claims.revalidateAgent(agent);
  }

  activateAgent(agentId: string): void {
    this.#ledger.setAgentFlags(this.#getAgent(agentId), { active: true });
  }

  deactivateAgent(agentId: string): void {
    const agent = this.#getAgent(agentId);
    this.#runner.dropHeld({ agentSlot: agent.slot });
    this.#ledger.setAgentFlags(agent, { active: false });
    this.sharing.onAgentDeactivated(agent);
    this.claims.onAgentLost(agent);
  }

  updateUnavailability(agentId: string, unavailability: mesos.Unavailability | undefined): void {
    this.#inverseOffers.update(agentId, unavailability);
  }

  updateInverseOffer(
    frameworkId: string,
    agentId: string,
    answer?: { readonly status: wire.InverseOfferStatus; readonly untilMs: number | undefined },
  ): void {
    this.#inverseOffers.resolve(frameworkId, agentId, answer);
  }

  inverseOfferStatuses(): InverseOfferStatuses {
    return this.#inverseOffers.statuses();
  }

  updateWhitelist(hostnames: ReadonlySet<string> | null): void {
    this.#runner.dropHeld({});
    this.#whitelist = hostnames;
    for (const agent of this.#ledger.agentOfId.values())
      this.#ledger.setAgentFlags(agent, { whitelisted: this.#isWhitelisted(agent.info) });
    this.claims.revalidate();
  }

  updateTeams(names: ReadonlySet<string>): void {
    this.#ledger.setTeams(names);
    this.requests.onEligibilityChanged();
    this.claims.revalidate();
  }

  // Accounting.

  transitionOfferedToAllocated(agentId: string, resources: Resources): void {
    const agent = this.#ledger.agentOfId.get(agentId);
    if (agent !== undefined) this.#ledger.markAllocated(agent, resources);
    this.claims.onLaunched(agentId);
  }

  addAllocated(frameworkId: string, agentId: string, resources: Resources): void {
    this.#runner.dropHeld({});
    this.#chargeUsed(this.#getAgent(agentId), frameworkId, resources);
  }

  updateAllocation(frameworkId: string, agentId: string, from: Resources, to: Resources): void {
    const agent = this.#getAgent(agentId);
    const toOfRole = to.byAllocationRole();
    for (const [role, part] of from.byAllocationRole()) {
      const client = assertPresent(
        this.#ledger.findClient(frameworkId, role),
        `framework ${frameworkId} must be tracked under role ${role}`,
      );
      this.#ledger.convert(
        agent,
        client,
        part,
        assertPresent(toOfRole.get(role), 'an operation must preserve the allocation role'),
      );
    }
    // On an overcommitted agent the conversion can add resources to the total, possibly GPUs.
    agent.demands = agentDemands(agent, this.options);
  }

  updateAvailable(agentId: string, from: Resources, to: Resources): Rejection | undefined {
    const agent = this.#ledger.agentOfId.get(agentId);
    if (agent === undefined) return reject('not-found', `agent ${agentId} is not registered`);
    this.sharing.suspend(agent);
    if (!agent.available.contains(from))
      return reject('conflict', `agent ${agentId} has ${agent.available} free, which does not contain ${from}`);
    this.#runner.dropHeld({});
    this.#runner.isQuotaStale = true;
    this.#ledger.changeTotal(agent, agent.total.subtract(from).add(to));
    this.claims.revalidateAgent(agent);
    return undefined;
  }

  recoverResources(recovered: Parameters<Allocator['recoverResources']>[0]): void {
    const { frameworkId, resources } = recovered;
    const agent = this.#ledger.agentOfId.get(recovered.agentId);
    // Removing an agent has already released all its resources.
    if (agent === undefined || resources.isEmpty) return;
    if (recovered.refuse !== undefined) this.#runner.dropHeld({ agentSlot: agent.slot, frameworkId });
    // These resources may have been satisfying a guarantee.
    this.#runner.isQuotaStale = true;
    this.claims.onFreed(agent, recovered.allocated);
    this.sharing.keeps.touch(agent);
    const onlyRole = resources.allocationRole;
    const parts = onlyRole === undefined ? resources.byAllocationRole() : ([[onlyRole, resources]] as const);
    for (const [role, part] of parts) {
      const client = assertPresent(
        this.#ledger.findClient(frameworkId, role),
        'a framework that returns resources must be tracked under their role',
      );
      // Add the filter first, because the release may delete the client of a removed framework, which needs no filter.
      const { refuse, requestId } = recovered;
      const owner = requestId === undefined ? client : this.requests.findRequest(client, requestId);
      const { filters } = requestId === undefined ? this.#ledger : this.requests;
      if (refuse && owner && this.#ledger.frameworks.get(frameworkId)?.roles.has(role) === true)
        filters.add(owner.slot, agent.slot, part.unallocated(), refuse.untilMs, refuse.decline);
      this.#ledger.release(agent, client, part, recovered.allocated);
    }
  }

  // Roles.

  updateWeights(weights: ReadonlyMap<string, number>): void {
    const { tree } = this.#ledger;
    for (const [role, weight] of weights) {
      assert(weight > 0 && Number.isFinite(weight), `the weight of role ${role} must be positive and finite`);
      const node = tree.getOrCreate(role);
      tree.setWeight(node, weight);
      tree.prune(node);
    }
  }

  updateQuota(role: string, quota: Parameters<Allocator['updateQuota']>[1]): void {
    this.#runner.dropHeld({});
    this.#runner.isQuotaStale = true;
    const { tree } = this.#ledger;
    const node = tree.getOrCreate(role);
    this.claims.onQuotaChanged(node);
    this.sharing.onQuotaChanged();
    const isDefault = quota.guarantees.size === 0 && quota.limits.size === 0;
    tree.quota.set(
      node,
      isDefault ? undefined : { guarantees: this.#byIndex(quota.guarantees), limits: this.#byIndex(quota.limits) },
    );
    tree.prune(node);
  }

  pause(): void {
    this.#paused = true;
  }

  resume(): void {
    this.#paused = false;
  }

  // Allocation and queries.

  allocate(
    agentIds: ReadonlySet<string> | undefined,
    nowMs: number,
    budget = Number.POSITIVE_INFINITY,
  ): AllocationResult {
    if (this.#paused) return { offers: [], inverseOffers: [], more: false };
    return this.#runner.step(agentIds, nowMs, budget);
  }

  explain(query: ExplainQuery, now: Instant, masterState: ExplainMasterState = NO_MASTER_STATE): ExplainResult {
    return explain(this.#explainContext(now, masterState), query);
  }

  explainInSlices(
    query: ExplainQuery,
    now: Instant,
    masterState: ExplainMasterState = NO_MASTER_STATE,
  ): IncrementalExplain {
    return explainInSlices((at) => this.#explainContext(at, masterState), query, now);
  }

  #explainContext(now: Instant, masterState: ExplainMasterState): ExplainContext {
    const { options } = this;
    return {
      ledger: this.#ledger,
      minimum: this.#minimum,
      quota: this.#runner.quotaState(),
      holds: this.claims.holds,
      isBatchWaiting: this.sharing.keeps.isEnforced,
      keeps: this.sharing.keeps.byAgent,
      maxOfferFraction: options.maxOfferFraction,
      isPaused: this.#paused,
      roleSorter: options.roleSorter,
      frameworkSorter: options.frameworkSorter,
      region: options.domain?.fault_domain?.region.name,
      now,
      masterState,
    };
  }

  snapshot(): AllocatorSnapshot {
    return takeSnapshot(this.#ledger, this.#runner.runs);
  }

  roles(): readonly RoleUsage[] {
    return describeRoles(this.#ledger);
  }

  totals(): ReadonlyMap<string, number> {
    return totalScalarsByName(this.#ledger);
  }

  unused(): ReadonlyMap<string, number> {
    return unusedScalarsByName(this.#ledger);
  }

  get allocationRuns(): number {
    return this.#runner.runs;
  }

  #updateActivity(framework: FrameworkState): void {
    for (const client of this.#ledger.clientsOf(framework)) {
      this.#ledger.updateActivity(client);
      if (client.active) this.sharing.keeps.onRevived(client);
    }
  }

  #admitRole(framework: FrameworkState, role: string) {
    const client = this.#ledger.getOrCreateClient(framework.id, role);
    if (client.requests?.isBudget === true) this.requests.close(client);
    this.#ledger.updateClient(client, framework);
    this.#ledger.updateActivity(client);
    return client;
  }

  /** Charges the `used` resources of `addFramework`, unless `addAgent` has already reported them. */
  #chargeUnlessKnown(frameworkId: string, agentId: string, resources: Resources): void {
    const agent = this.#ledger.agentOfId.get(agentId);
    if (agent === undefined) return;
    for (const [role, part] of resources.byAllocationRole()) {
      const client = this.#ledger.getOrCreateClient(frameworkId, role);
      if (!agent.allocations.has(client.slot)) this.#chargeUsed(agent, frameworkId, part);
      this.#ledger.removeClientIfUnused(client);
    }
  }

  #chargeUsed(agent: AgentState, frameworkId: string, resources: Resources): void {
    this.#runner.isQuotaStale = true;
    this.sharing.suspend(agent);
    for (const [role, part] of resources.byAllocationRole())
      this.#ledger.chargeKnown(agent, this.#ledger.getOrCreateClient(frameworkId, role), part.unallocated());
    this.#ledger.markAllocated(agent, resources);
  }

  #isWhitelisted({ hostname }: mesos.AgentInfo): boolean {
    return this.#whitelist === null || this.#whitelist.has(hostname.toLowerCase());
  }

  #applyAgentInfo(agent: AgentState, info: mesos.AgentInfo, capabilities?: AllocatorAgent['capabilities']): void {
    agent.info = info;
    this.requests.onAgentDescribed(agent);
    this.#ledger.setAgentFlags(agent, { whitelisted: this.#isWhitelisted(info) });
    if (capabilities !== undefined) agent.capabilityBits = agentCapabilityBits(capabilities);
    agent.demands = agentDemands(agent, this.options);
  }

  #byIndex(amounts: ReadonlyMap<string, number>): ReadonlyMap<number, number> {
    return new Map([...amounts].map(([name, amount]) => [this.#ledger.names.indexOf(name), toMilli(amount)]));
  }

  #getFramework(frameworkId: string): FrameworkState {
    return assertPresent(this.#ledger.frameworks.get(frameworkId), `the allocator must know framework ${frameworkId}`);
  }

  #getAgent(agentId: string): AgentState {
    return assertPresent(this.#ledger.agentOfId.get(agentId), `agent ${agentId} must be known to the allocator`);
  }
}
