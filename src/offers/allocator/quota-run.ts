/**
 * Quota state for one allocation run (src/wire/proto/DESIGN.md#quota): how much each role may still receive, how much
 * headroom guarantees need, and which roles are exhausted. Consumption and unmet guarantees are read live from the role
 * tree; the headroom is stored here. Construction is O(resource names).
 *
 * There are two intentional differences from Mesos: a role is also bound by its ancestors' limits, and a role's
 * guarantee also serves its subroles. A guarantee includes those of the subroles, so their headroom is not added to it.
 */

import type { RoleNode } from './allocator-state.js';
import type { Ledger } from './ledger.js';
import { Quantities } from './quantities.js';
import type { QuotaTracker } from './quota-tracker.js';

export class AllocationRunQuotaState {
  /** Resources that unmet guarantees still need. Stage 2 offers do not reduce it. */
  readonly requiredHeadroom = new Quantities();
  /** Unreserved, non-revocable scalars that are neither offered nor allocated. */
  readonly availableHeadroom = new Quantities();
  readonly #tracker: QuotaTracker;

  constructor(private readonly ledger: Ledger) {
    this.#tracker = ledger.tree.quota;
    this.requiredHeadroom.copy(this.#tracker.required);
    this.#computeAvailable();
  }

  get hasUnsatisfied(): boolean {
    return !this.requiredHeadroom.isEmpty;
  }

  /** Returns the shortfall, by name index, of the nearest unmet guarantee of `role` or its ancestors. */
  findMissing(role: RoleNode): Float64Array | undefined {
    for (let at: RoleNode | undefined = role; at !== undefined; at = at.parent) {
      const missing = this.findUnsatisfied(at);
      if (missing !== undefined) return missing;
    }
    return undefined;
  }

  /** Returns the shortfall, by name index, of the role's own guarantee. Undefined if there is none. */
  findUnsatisfied(role: RoleNode): Float64Array | undefined {
    if (!role.quotaState.hasUnmetGuarantee) return undefined;
    const missing = new Float64Array(this.ledger.names.size);
    for (const [index, milli] of role.quota?.guarantees ?? [])
      missing[index] = Math.max(0, milli - role.consumed(index));
    return missing;
  }

  /** Returns the shortfall from `findMissing`, capped by the role's limits. Undefined if nothing remains. */
  findWanted(role: RoleNode): Float64Array | undefined {
    const missing = this.findMissing(role);
    if (missing === undefined) return undefined;
    let isWanted = false;
    for (let index = 0; index < missing.length; index++) {
      const milli = missing[index] ?? 0;
      if (milli === 0) continue;
      missing[index] = Math.min(milli, remainingLimit(role, index));
      if (missing[index] !== 0) isWanted = true;
    }
    return isWanted ? missing : undefined;
  }

  /** Returns how much more `role` may consume, by name index. Unlimited resources are Infinity. */
  remainingLimits(role: RoleNode): Float64Array {
    return tightestLimits(role, this.ledger.names.size, (at, index, milli) => Math.max(0, milli - at.consumed(index)));
  }

  /** Returns the remaining quota limits of `role`, assuming that all outstanding offers are declined. */
  remainingLimitsWithoutOffers(role: RoleNode): Float64Array {
    return tightestLimits(role, this.ledger.names.size, (at, index, milli) =>
      Math.max(0, milli - at.allocatedQuota.get(index) - at.reservations.get(index)),
    );
  }

  /** Returns the effective limits of `role`, ignoring current consumption. */
  limitsOf(role: RoleNode): Float64Array {
    return tightestLimits(role, this.ledger.names.size, (_, __, milli) => milli);
  }

  /** Caps `target` in place so that the headroom required for guarantees remains. */
  boundByHeadroom(target: Float64Array): Float64Array {
    if (this.requiredHeadroom.isEmpty) return target;
    for (let i = 0; i < target.length; i++) {
      const spare = Math.max(0, this.availableHeadroom.get(i) - this.requiredHeadroom.get(i));
      target[i] = Math.min(target[i] ?? 0, spare);
    }
    return target;
  }

  /** Returns how much the role may receive in stage 2. With `borrows`, that includes lent resources. */
  shareAllowance(role: RoleNode, borrows = false): Float64Array {
    return this.#addLending(this.boundByHeadroom(this.remainingLimits(role)), role, borrows);
  }

  /**
   * Raises the allowance `target` in place by what lending permits. This also applies if `borrows` is false, because
   * the resources of borrowers can be reclaimed and so count as headroom.
   */
  #addLending(target: Float64Array, role: RoleNode, borrows: boolean): Float64Array {
    const { lending } = this.ledger;
    if (!lending.isActive) return target;
    for (const [index, milli] of target.entries()) {
      const ordinary = lending.ordinaryAllowance(role, index);
      const lendable = Math.min(remainingLimit(role, index), lending.lendable(index));
      target[index] = Math.max(milli, borrows ? lendable : Math.min(lendable, ordinary));
    }
    return target;
  }

  /**
   * Returns how much quota allows the role to receive, by name index: its unmet guarantee plus the spare headroom, capped
   * by its limits.
   */
  allowance(role: RoleNode, borrows = false): Float64Array {
    const limits = this.remainingLimits(role);
    const spare = this.boundByHeadroom(limits.slice());
    const missing = this.findMissing(role);
    const own = spare.map((milli, index) => Math.min(limits[index] ?? 0, milli + (missing?.[index] ?? 0)));
    return this.#addLending(own, role, borrows);
  }

  /** Whether limits and headroom prevent every role from receiving a minimum offer of unreserved resources. */
  get isSpent(): boolean {
    const { minimum, openRoles, rolesWithOwnMinimum } = this.#tracker;
    if (openRoles === 0) return true;
    if (this.ledger.lending.isActive) return false;
    if (rolesWithOwnMinimum > 0 || this.requiredHeadroom.isEmpty || minimum.length === 0) return false;
    return minimum.every((all) =>
      all.some(([index, milli]) => this.availableHeadroom.get(index) - this.requiredHeadroom.get(index) < milli),
    );
  }

  /** Whether an active role has reached its quota limit. */
  isExhausted(role: RoleNode): boolean {
    return !role.quotaState.isOpen;
  }

  /** Updates the headroom after quota resources were offered. The ledger must already be charged. */
  onOffered(offered: Quantities, stage: 1 | 2): void {
    if (stage === 1) this.requiredHeadroom.copy(this.#tracker.required);
    this.availableHeadroom.subtractClamped(offered);
  }

  #computeAvailable(): void {
    const { totals, tree, names } = this.ledger;
    const { root } = tree;
    for (let i = 0; i < names.size; i++) {
      const unallocatedReserved = root.reservations.get(i) - root.chargedReserved.get(i);
      const unallocatedRevocable = totals.revocable.get(i) - tree.chargedRevocable.get(i);
      const free = totals.all.get(i) - tree.chargedTotal.get(i) - unallocatedReserved - unallocatedRevocable;
      this.availableHeadroom.set(i, Math.max(0, free));
    }
  }
}

/**
 * Applies `leaves` to each limit of the role and its ancestors, and returns the minimum per name index. Unlimited
 * resources are Infinity.
 */
export function tightestLimits(
  role: RoleNode,
  size: number,
  leaves: (at: RoleNode, index: number, milli: number) => number,
): Float64Array {
  const limits = new Float64Array(size).fill(Number.POSITIVE_INFINITY);
  for (let at: RoleNode | undefined = role; at !== undefined; at = at.parent)
    for (const [index, milli] of at.quota?.limits ?? [])
      limits[index] = Math.min(limits[index] ?? 0, leaves(at, index, milli));
  return limits;
}

/** Returns how much more of one resource the limits of the role and its ancestors allow, or Infinity. */
function remainingLimit(role: RoleNode, index: number): number {
  let remaining = Number.POSITIVE_INFINITY;
  for (let at: RoleNode | undefined = role; at !== undefined; at = at.parent) {
    const limit = at.quota?.limits.get(index);
    if (limit !== undefined) remaining = Math.min(remaining, Math.max(0, limit - at.consumed(index)));
  }
  return remaining;
}
