/**
 * Accounts for the lending of unused guarantees (DESIGN.md, "Lending"). A *borrower* is a task that may use them, and
 * all other consumption is *ordinary*. Amounts are thousandths by name index.
 *
 * Invariant: no offer makes ordinary consumption plus unmet guarantees exceed the cluster's capacity. Only ordinary
 * consumption counts towards meeting a guarantee here.
 */

import type { Resources } from '../resources/resources.js';
import { parentRole } from '../resources/roles.js';
import type { AllocatorLending } from './allocator.js';
import type { RoleNode } from './allocator-state.js';
import { CategorizedQuantitiesBuffer, type ClusterTotals, Quantities, type ScalarNameIndex } from './quantities.js';
import type { RoleTree } from './role-tree.js';
import { shrinkQuotaResources } from './shrink.js';

const ROOT = '';

/**
 * The resources needed for the unmet guarantees of a role subtree: the role's own shortfall or the sum of its
 * children's headroom, whichever is larger.
 */
class Headroom {
  readonly total = new Quantities();
  readonly ofChildren = new Quantities();

  update(index: number, shortfall: number, parent: Headroom): void {
    const now = Math.max(shortfall, this.ofChildren.get(index));
    parent.ofChildren.add(index, now - this.total.get(index));
    this.total.set(index, now);
  }
}

class RoleState {
  /** The unmet guarantees, computed without the usage of borrower tasks. */
  readonly ordinary = new Headroom();
  /**
   * The unmet guarantees that must not be lent, because the role has a framework that wants offers but does not send
   * claims to recover lent resources.
   */
  readonly kept = new Headroom();
  blocksLending = false;
  blockingRoles = 0;
}

export class Lending implements AllocatorLending {
  /**
   * The usage of borrower tasks in each role subtree. It is keyed by role path, not by node, because removing an agent
   * prunes role nodes before the agent's tasks are subtracted.
   */
  readonly #used = new Map<string, Quantities>();
  readonly #states = new WeakMap<RoleNode, RoleState>();
  /** The roles in which an active framework asks for lent resources. */
  readonly #asking = new Set<RoleNode>();
  readonly #amounts: CategorizedQuantitiesBuffer;

  constructor(
    private readonly tree: RoleTree,
    private readonly totals: ClusterTotals,
    private readonly names: ScalarNameIndex,
  ) {
    this.#amounts = new CategorizedQuantitiesBuffer(names);
  }

  /** Whether lending can affect offers: a quota is set, and a borrower is running or a framework wants to borrow. */
  get isActive(): boolean {
    return this.#used.size + this.#asking.size > 0 && !this.tree.quota.isEmpty;
  }

  setBorrowing(frameworkId: string, role: string, borrows: boolean): void {
    const client = this.tree.find(role)?.clients.get(frameworkId);
    if (client === undefined || client.borrows === borrows) return;
    this.#start();
    client.borrows = borrows;
    this.onClientsChanged(client.role);
  }

  countBorrower(resources: Resources, sign: 1 | -1): void {
    this.#start();
    this.#add(this.#used, resources, sign);
    this.onConsumed(this.tree.findOrHypothetical(resources.allocationRole ?? '*'));
  }

  onClientsChanged(role: RoleNode): void {
    const active = [...role.clients.values()].filter((client) => client.active);
    if (active.some(({ borrows }) => borrows)) this.#asking.add(role);
    else this.#asking.delete(role);
    const state = this.#stateOf(role);
    const blocksLending = active.some(({ reclaims }) => !reclaims);
    for (let at = role; at.parent !== undefined; at = at.parent)
      this.#stateOf(at).blockingRoles += Number(blocksLending) - Number(state.blocksLending);
    state.blocksLending = blocksLending;
    this.onConsumed(role);
  }

  onConsumed(role: RoleNode): void {
    for (let at = role; at.parent !== undefined; at = at.parent) {
      const { guaranteed, headroom } = at.quotaState;
      if (headroom === undefined) continue;
      const [state, parent] = [this.#stateOf(at), this.#stateOf(at.parent)];
      for (let index = 0; index < headroom.values.length; index++) {
        const guarantee = guaranteed?.[index] ?? 0;
        const shortfall = guarantee - at.consumed(index);
        state.ordinary.update(index, Math.min(guarantee, shortfall + this.usedBy(at, index)), parent.ordinary);
        state.kept.update(index, state.blockingRoles > 0 ? shortfall : 0, parent.kept);
      }
    }
  }

  /** Returns the total usage of borrower tasks in the role's subtree, including the part that its guarantee covers. */
  usedBy({ path }: RoleNode, index: number): number {
    return this.#used.get(path)?.get(index) ?? 0;
  }

  kept(index: number): number {
    return this.#stateOf(this.tree.root).kept.ofChildren.get(index);
  }

  /** Returns the free amount that may be lent. A negative value means that lent resources must be reclaimed. */
  lendable(index: number): number {
    return this.#free(index) - this.kept(index);
  }

  /** Returns how much more the role's non-borrower tasks may consume under the invariant in the file header. */
  ordinaryAllowance(role: RoleNode, index: number): number {
    const { root } = this.tree;
    const unmet = this.#stateOf(root).ordinary.ofChildren.get(index);
    let allowance = Math.max(0, this.#free(index) + this.usedBy(root, index) - unmet);
    for (let at = role; at.parent !== undefined; at = at.parent) {
      const { ofChildren, total } = this.#stateOf(at).ordinary;
      allowance += total.get(index) - ofChildren.get(index);
    }
    return allowance;
  }

  /** Whether borrowers use the resource while unmet guarantees limit how much of it non-borrower tasks may use. */
  restricts(index: number): boolean {
    const { root } = this.tree;
    return this.usedBy(root, index) > 0 && this.#stateOf(root).ordinary.ofChildren.get(index) > 0;
  }

  /**
   * Returns the part of `resources` that only borrowers may use. `resources` must be tagged with the role and already
   * counted in its consumption.
   */
  lentPart(role: RoleNode, resources: Resources): Resources {
    this.countBorrower(resources, 1);
    const allowance = Float64Array.from(this.names.names, (_, index) => this.ordinaryAllowance(role, index));
    this.countBorrower(resources, -1);
    return resources.subtract(shrinkQuotaResources(resources, allowance, this.names));
  }

  /** Returns the total amount that is lent from all guarantees. O(top-level roles). */
  onLoan(index: number): number {
    const lacking = this.tree.quota.required.get(index) - this.#free(index);
    if (lacking <= 0 || !this.isActive) return 0;
    let beyond = 0;
    for (const role of this.tree.root.children.values()) beyond += this.beyondGuarantee(role, index);
    return Math.min(lacking, beyond);
  }

  /**
   * Returns how much of the borrowers' usage in the subtree is not covered by a guarantee of the role or an ancestor.
   * The `released` amounts, by role path, are treated as already freed.
   */
  beyondGuarantee(role: RoleNode, index: number, released?: ReadonlyMap<string, Quantities>): number {
    let beyond = this.usedBy(role, index);
    for (let at = role; at.parent !== undefined; at = at.parent) {
      const { childHeadroom, guaranteed } = at.quotaState;
      const used =
        at.allocatedQuota.get(index) + at.reservations.get(index) - (released?.get(at.path)?.get(index) ?? 0);
      beyond = Math.min(beyond, used + (childHeadroom?.get(index) ?? 0) - (guaranteed?.[index] ?? 0));
    }
    return Math.max(0, beyond);
  }

  get isDue(): boolean {
    return this.isActive && this.names.names.some((_, index) => this.lendable(index) < 0);
  }

  includesDue(lent: Resources): boolean {
    const { quotaScalars } = this.#amounts.take(lent);
    return this.names.names.some((_, index) => quotaScalars.get(index) > 0 && this.lendable(index) < 0);
  }

  selectDue<B>(borrowers: Iterable<B>, resourcesOf: (borrower: B) => Resources, terminating: Resources): B[] {
    const due = this.names.names.map((_, index) => Math.min(-this.lendable(index), this.onLoan(index)));
    const released = new Map<string, Quantities>();
    for (const part of terminating.byAllocationRole().values()) this.#add(released, part, 1);
    return [...borrowers].filter((borrower) => {
      const resources = resourcesOf(borrower);
      const role = this.tree.findOrHypothetical(resources.allocationRole ?? '*');
      const { quotaScalars } = this.#amounts.take(resources);
      const isSelected = due.some(
        (milli, index) =>
          milli > (released.get(ROOT)?.get(index) ?? 0) &&
          quotaScalars.get(index) > 0 &&
          this.beyondGuarantee(role, index, released) > 0,
      );
      if (isSelected) this.#add(released, resources, 1);
      return isSelected;
    });
  }

  /** Starts the accounting on first use, so that it costs nothing in a cluster without borrowers. */
  #start(): void {
    if (this.tree.quota.observer !== undefined) return;
    this.tree.quota.observer = this;
    for (const role of this.tree.all()) this.onClientsChanged(role);
  }

  /** Adds the resources of one role to the sums of that role, its ancestors and the root. */
  #add(sums: Map<string, Quantities>, resources: Resources, sign: 1 | -1): void {
    const { quotaScalars } = this.#amounts.take(resources);
    for (let path = resources.allocationRole ?? ROOT; ; path = parentRole(path) ?? ROOT) {
      const sum = sums.get(path) ?? new Quantities();
      sum.addAll(quotaScalars, sign);
      if (sum.isZero) sums.delete(path);
      else sums.set(path, sum);
      if (path === ROOT) return;
    }
  }

  #free(index: number): number {
    return Math.max(0, this.totals.all.get(index) - this.totals.revocable.get(index) - this.tree.root.consumed(index));
  }

  #stateOf(role: RoleNode): RoleState {
    const known = this.#states.get(role);
    if (known !== undefined) return known;
    const state = new RoleState();
    this.#states.set(role, state);
    return state;
  }
}
