/**
 * Sets free resources aside for one client, and offers them to it. They are charged to the client like an offer that has
 * not been sent, so they count towards its share and quota, and an allocation run cannot see them. Claims, places and
 * turns only say what they want, and in which kind of offer.
 */
import type { OfferDecision } from './allocator/allocator.js';
import type { AgentState, FrameworkRoleClient, RoleNode } from './allocator/allocator-state.js';
import type { Ledger } from './allocator/ledger.js';
import { addScalars, Quantities } from './allocator/quantities.js';
import { AllocationRunQuotaState } from './allocator/quota-run.js';
import { shrinkQuotaResources } from './allocator/shrink.js';
import type { ClaimRescind } from './claims/types.js';
import { Resources } from './resources/resources.js';

/** An outstanding offer that contains resources which were set aside. */
export interface SetAsideOffer {
  /** The whole offer, tagged with the role. */
  readonly resources: Resources;
  /** The entry's untagged part of it. */
  readonly held: Resources;
  readonly madeAtMs: number;
}

/** What is set aside for one client on one agent. Only `SetAsideLedger` changes `held`. */
export class SetAside {
  /** The untagged resources that are charged to the client and are not on offer. */
  held = Resources.empty;
  offer: SetAsideOffer | undefined;

  constructor(
    readonly agent: AgentState,
    readonly client: FrameworkRoleClient,
  ) {}

  /** The held resources, including those on offer. */
  get secured(): Resources {
    return this.held.add(this.offer?.held ?? Resources.empty);
  }

  /** Records the end of an offer, and returns whether it was this entry's. */
  endOffer(frameworkId: string, resources: Resources): boolean {
    if (this.client.frameworkId !== frameworkId || this.offer?.resources.equals(resources) !== true) return false;
    this.offer = undefined;
    return true;
  }
}

/** How quota applies. A pinned piece ignores the headroom of guarantees: its plan has accounted for it. */
interface QuotaTerms {
  readonly isPinned?: boolean;
  readonly borrows?: boolean | undefined;
}

export class SetAsideLedger {
  #offers: OfferDecision[] = [];
  #rescinds: ClaimRescind[] = [];
  /** The agents on which entries have released resources. The next run covers them too. */
  readonly #freedAgentIds = new Set<string>();

  constructor(private readonly ledger: Ledger) {}

  get hasFreed(): boolean {
    return this.#freedAgentIds.size > 0;
  }

  /** Adds as much of the `free` resources to the entry as quota allows. Returns whether that was all. */
  take(entry: SetAside, free: Resources, terms?: QuotaTerms): boolean {
    const allowed = this.withinQuota(entry.client.role, free, terms);
    this.ledger.charge(entry.agent, entry.client, allowed);
    this.#count(entry, allowed, 1);
    return allowed === free;
  }

  /** Returns held resources to the agent's free resources. */
  release(entry: SetAside, resources = entry.held): void {
    if (resources.isEmpty) return;
    const { agent, client } = entry;
    this.#count(entry, resources, -1);
    this.ledger.release(agent, client, resources.allocatedTo(client.role.path), false);
    this.#freedAgentIds.add(agent.id);
  }

  /** Makes one offer of the free resources `extras` and of all that one client's entries hold on one agent. */
  offer(
    entries: readonly [SetAside, ...SetAside[]],
    extras: Resources,
    nowMs: number,
    { borrows, claim }: Pick<QuotaTerms, 'borrows'> & Pick<OfferDecision, 'claim'> = {},
  ): void {
    const { ledger } = this;
    const [{ agent, client }] = entries;
    const { frameworkId, role } = client;
    const resources = Resources.sum([...entries.map(({ held }) => held), extras]).allocatedTo(role.path);
    ledger.charge(agent, client, extras);
    ledger.countOffer(frameworkId, 1);
    const mayBorrow = borrows === true && !ledger.tree.quota.isEmpty;
    const lent = mayBorrow ? ledger.lending.lentPart(role, resources) : Resources.empty;
    for (const entry of entries) {
      entry.offer = { resources, held: entry.held, madeAtMs: nowMs };
      this.#count(entry, entry.held, -1);
    }
    const decision = { frameworkId, agentId: agent.id, role: role.path, resources };
    this.#offers.push({ ...decision, ...(claim && { claim }), ...(!lent.isEmpty && { lent }) });
  }

  /** Has the caller rescind offers on the agent. */
  rescind({ id }: AgentState, which: Omit<ClaimRescind, 'agentId'> = {}): void {
    this.#rescinds.push({ agentId: id, ...which });
  }

  /** Returns the offers and rescinds since the last call. */
  takeDecisions(): { readonly offers: readonly OfferDecision[]; readonly rescinds: readonly ClaimRescind[] } {
    const decisions = { offers: this.#offers, rescinds: this.#rescinds };
    this.#offers = [];
    this.#rescinds = [];
    return decisions;
  }

  /** Returns the agents of the run that starts now: `agentIds`, and those on which entries have released resources. */
  takeRunAgents(agentIds: ReadonlySet<string> | undefined): ReadonlySet<string> | undefined {
    const all = agentIds && this.hasFreed ? new Set([...agentIds, ...this.#freedAgentIds]) : agentIds;
    this.#freedAgentIds.clear();
    return all;
  }

  /** Returns the part of `resources` that quota allows the role to hold. */
  withinQuota(role: RoleNode, resources: Resources, { borrows = false, isPinned }: QuotaTerms = {}): Resources {
    const { ledger } = this;
    if (ledger.tree.quota.isEmpty) return resources;
    const quota = new AllocationRunQuotaState(ledger);
    const allowance = isPinned ? quota.remainingLimits(role) : quota.allowance(role, borrows);
    // Cap a pinned claim that does not borrow at its ordinary allowance, because the resources that a borrower has
    // released may belong to another role's guarantee.
    for (const [index, milli] of isPinned && !borrows ? allowance.entries() : [])
      if (ledger.lending.restricts(index))
        allowance[index] = Math.min(milli, ledger.lending.ordinaryAllowance(role, index));
    return shrinkQuotaResources(resources, allowance, ledger.names);
  }

  /** Adds (1) or removes (-1) held resources, in the entry and in the sums of its role and that role's ancestors. */
  #count(entry: SetAside, resources: Resources, sign: 1 | -1): void {
    entry.held = sign === 1 ? entry.held.add(resources) : entry.held.subtract(resources);
    for (let role: RoleNode | undefined = entry.client.role; role !== undefined; role = role.parent) {
      role.held ??= new Quantities();
      addScalars(role.held, this.ledger.names, resources, sign);
    }
  }
}
