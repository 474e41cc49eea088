/**
 * Computes fair shares, as fractions of the cluster (src/wire/proto/DESIGN.md#fair-shares). A role's share is divided by
 * weight among its active subroles. Its own frameworks count as one subrole of weight 1, and divide that part equally.
 */
import { DEFAULT_WEIGHT, type RoleNode } from './allocator-state.js';

/** An instance caches sums of weights, so it is valid only until a weight or the activity of a client changes. */
export class FairShares {
  readonly #weights = new Map<RoleNode, number>();

  /** Returns the role's share, as if it were active. */
  ofRole(role: RoleNode): number {
    const { isActive, parent, weight } = role;
    if (parent === undefined) return 1;
    return (this.ofRole(parent) * weight) / (this.#activeWeightIn(parent) + (isActive ? 0 : weight));
  }

  /** Returns the share of one framework in the role, as if that framework were active. */
  ofClient({ active, role }: { readonly active: boolean; readonly role: RoleNode }): number {
    const weights = this.#activeWeightIn(role) + (role.activeClients > 0 ? 0 : DEFAULT_WEIGHT);
    return (this.ofRole(role) * DEFAULT_WEIGHT) / weights / (role.activeClients + (active ? 0 : 1));
  }

  #activeWeightIn(parent: RoleNode): number {
    let sum = this.#weights.get(parent);
    if (sum !== undefined) return sum;
    sum = parent.activeClients > 0 ? DEFAULT_WEIGHT : 0;
    for (const child of parent.children.values()) if (child.isActive) sum += child.weight;
    this.#weights.set(parent, sum);
    return sum;
  }
}
