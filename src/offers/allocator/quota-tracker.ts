/**
 * Tracks unmet quota guarantees and the roles that are still below their limits. It is updated on every charge, so a
 * run starts without scanning roles and a quota change costs only as much as it affects. It makes no decisions;
 * quota-run.ts reads it.
 *
 * Invariants for every role: per resource name, `headroom` is the maximum of the role's unmet guarantee and `childHeadroom`;
 * `childHeadroom` is the sum of its children's `headroom`; `isOpen` is true exactly when the role is active and a minimum offer
 * fits within its own and its ancestors' limits.
 */

import type { RoleNode, RoleQuota } from './allocator-state.js';
import { Quantities } from './quantities.js';

/** The minimum offer size by `ScalarNameIndex` index. Each alternative lists amounts that must all be present. */
export type MinAllocatableByIndex = readonly (readonly (readonly [index: number, milli: number])[])[];

export class QuotaTracker {
  /** The total of all unmet guarantees. */
  readonly required = new Quantities();
  /** Number of active roles that can still receive unreserved resources. */
  openRoles = 0;
  /**
   * Number of active roles with a framework that overrides the minimum offer size, and so may accept smaller offers.
   */
  rolesWithOwnMinimum = 0;
  observer: { onConsumed(role: RoleNode): void; onClientsChanged(role: RoleNode): void } | undefined;
  readonly #roles = new Set<RoleNode>();

  constructor(readonly minimum: MinAllocatableByIndex) {}

  /** True if no role has a quota. */
  get isEmpty(): boolean {
    return this.#roles.size === 0;
  }

  set(role: RoleNode, quota: RoleQuota | undefined): void {
    role.quota = quota;
    if (quota === undefined) this.#roles.delete(role);
    else this.#roles.add(role);
    const { quotaState } = role;
    quotaState.guaranteed = denseGuarantee(quota);
    const hasLimits = quota !== undefined && quota.limits.size > 0;
    quotaState.fits = hasLimits ? new Uint8Array(this.minimum.length) : undefined;
    this.#update(role);
    this.#updateSubtree(role);
  }

  /** Updates `role` and its ancestors after its consumption changed. */
  onConsumed(role: RoleNode): void {
    if (this.#roles.size > 0) this.#update(role);
  }

  /** Updates `role` after one of its frameworks became active or inactive. */
  onActivity(role: RoleNode): void {
    this.observer?.onClientsChanged(role);
    this.#updateOpenState(role);
  }

  /** Adjusts the number of frameworks in `role` that override the minimum offer size. */
  onOwnMinimum(role: RoleNode, step: 1 | -1): void {
    role.quotaState.ownMinimums += step;
    this.#updateOpenState(role);
  }

  #update(role: RoleNode): void {
    for (let at: RoleNode | undefined = role; at !== undefined; at = at.parent) {
      const { fits, headroom, childHeadroom, guaranteed } = at.quotaState;
      if (fits !== undefined && this.#updateFits(at, fits)) this.#updateSubtree(at);
      if (headroom !== undefined || childHeadroom !== undefined || guaranteed !== undefined) this.#updateHeadroom(at);
    }
    this.observer?.onConsumed(role);
  }

  #updateHeadroom(role: RoleNode): void {
    const { quotaState, parent } = role;
    if (parent === undefined) return;
    const { guaranteed, childHeadroom } = quotaState;
    quotaState.headroom ??= new Quantities();
    const above = this.#childHeadroomOf(parent);
    const size = Math.max(
      guaranteed?.length ?? 0,
      childHeadroom?.values.length ?? 0,
      quotaState.headroom.values.length,
    );
    quotaState.hasUnmetGuarantee = false;
    for (let index = 0; index < size; index++) {
      const shortfall = guaranteed === undefined ? 0 : (guaranteed[index] ?? 0) - role.consumed(index);
      if (shortfall > 0) quotaState.hasUnmetGuarantee = true;
      // A guarantee includes those of its subroles, so take the maximum instead of the sum.
      const now = Math.max(0, shortfall, childHeadroom?.get(index) ?? 0);
      const before = quotaState.headroom.get(index);
      if (now === before) continue;
      quotaState.headroom.set(index, now);
      above.add(index, now - before);
    }
  }

  #childHeadroomOf(role: RoleNode): Quantities {
    role.quotaState.childHeadroom ??= role.parent === undefined ? this.required : new Quantities();
    return role.quotaState.childHeadroom;
  }

  /** Recomputes `fits` and returns whether it changed. */
  #updateFits(role: RoleNode, fits: Uint8Array): boolean {
    let isChanged = false;
    for (let alternative = 0; alternative < fits.length; alternative++) {
      const now = this.#fitsLimits(role, this.minimum[alternative] ?? []) ? 1 : 0;
      if (fits[alternative] === now) continue;
      fits[alternative] = now;
      isChanged = true;
    }
    return isChanged;
  }

  #fitsLimits(role: RoleNode, amounts: MinAllocatableByIndex[number]): boolean {
    const limits = role.quota?.limits;
    if (limits === undefined) return true;
    for (const [index, milli] of amounts) {
      const limit = limits.get(index);
      if (limit !== undefined && Math.max(0, limit - role.consumed(index)) < milli) return false;
    }
    return true;
  }

  #updateSubtree(role: RoleNode): void {
    this.#updateOpenState(role);
    for (const child of role.children.values()) this.#updateSubtree(child);
  }

  #updateOpenState(role: RoleNode): void {
    const { quotaState } = role;
    const isActive = role.activeClients > 0;
    const isOpen = isActive && !this.#reachedLimit(role);
    if (isOpen !== quotaState.isOpen) {
      quotaState.isOpen = isOpen;
      this.openRoles += isOpen ? 1 : -1;
    }
    const hasOwnMinimum = isActive && quotaState.ownMinimums > 0;
    if (hasOwnMinimum === quotaState.isCountedForOwnMinimum) return;
    quotaState.isCountedForOwnMinimum = hasOwnMinimum;
    this.rolesWithOwnMinimum += hasOwnMinimum ? 1 : -1;
  }

  /** Whether no minimum offer fits within the limits. Always false if a framework in the role overrides the minimum. */
  #reachedLimit(role: RoleNode): boolean {
    if (this.minimum.length === 0 || role.quotaState.ownMinimums > 0) return false;
    for (let alternative = 0; alternative < this.minimum.length; alternative++)
      if (fitsAtAllLevels(role, alternative)) return false;
    return true;
  }
}

function fitsAtAllLevels(role: RoleNode, alternative: number): boolean {
  for (let at: RoleNode | undefined = role; at !== undefined; at = at.parent)
    if (at.quotaState.fits?.[alternative] === 0) return false;
  return true;
}

function denseGuarantee(quota: RoleQuota | undefined): Float64Array | undefined {
  if (quota === undefined || quota.guarantees.size === 0) return undefined;
  const dense = new Float64Array(Math.max(...quota.guarantees.keys()) + 1);
  for (const [index, milli] of quota.guarantees) dense[index] = milli;
  return dense;
}
