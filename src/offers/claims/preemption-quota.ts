/** The quota rules of preemption, evaluated on the roles' consumption as it will be once the victims have terminated. */
import type { Allocator, RoleUsage } from '../allocator/allocator.js';
import { isQuotaResource } from '../allocator/eligibility.js';
import { toMilli } from '../resources/resource-value.js';
import { Resources } from '../resources/resources.js';
import { isStrictSubroleOf, parentRole } from '../resources/roles.js';
import type { ClaimKey, ClaimRequest } from './types.js';

interface RoleQuota extends Pick<RoleUsage, 'guarantee' | 'limit'> {
  /** Consumption by resource name, in thousandths. */
  readonly consumed: Map<string, number>;
}

export class PreemptionQuota {
  readonly #quotas = new Map<string, RoleQuota>();
  readonly #piece: Resources;
  /** The names of the piece's resources for which the claimant's guarantee is on loan. */
  readonly #lent = new Set<string>();
  readonly #claimant: readonly RoleQuota[];
  /** What the claim may take without using the headroom of other roles, by resource name, in thousandths. */
  readonly #spare: Map<string, number>;
  readonly #spareOrdinary: Map<string, number>;

  constructor(allocator: Pick<Allocator, 'claims' | 'roles'>, claim: ClaimKey & Pick<ClaimRequest, 'piece'>) {
    for (const { consumed, guarantee, lent, limit, name } of allocator.roles()) {
      if (name === claim.role || isStrictSubroleOf(claim.role, name))
        for (const resource of lent?.keys() ?? []) if (claim.piece.scalarMilli(resource) > 0) this.#lent.add(resource);
      if (guarantee === undefined && limit === undefined) continue;
      const milli = new Map(Array.from(consumed, ([resource, amount]) => [resource, toMilli(amount)]));
      this.#quotas.set(name, { guarantee, limit, consumed: milli });
    }
    this.#piece = claim.piece;
    this.#claimant = this.#pathOf(claim.role);
    this.#spare = new Map(allocator.claims.spareHeadroom(claim));
    this.#spareOrdinary = new Map(allocator.claims.spareOrdinary(claim));
  }

  /** Adds `times` the role-tagged resources to the consumption of their roles. */
  charge(resources: Resources, times: number, isOrdinary = false): void {
    for (const { allocationRole, kind, milli } of resources.entries.filter(isQuotaResource)) {
      const ordinary = isOrdinary ? this.#spareOrdinary.get(kind.name) : undefined;
      if (ordinary !== undefined) this.#spareOrdinary.set(kind.name, ordinary - times * milli);
      const spare = this.#spare.get(kind.name);
      if (spare !== undefined) this.#spare.set(kind.name, spare - times * milli);
      for (const { consumed } of this.#pathOf(allocationRole))
        consumed.set(kind.name, (consumed.get(kind.name) ?? 0) + times * milli);
    }
  }

  /** Counts pieces that another claim is about to launch, but only against the claimant: they are no surplus to preempt. */
  chargeClaim({ piece, role }: Pick<ClaimRequest, 'piece' | 'role'>, pieces: number): void {
    for (const { consumed } of this.#pathOf(role).filter((quota) => this.#claimant.includes(quota)))
      for (const { kind, milli } of piece.entries)
        consumed.set(kind.name, (consumed.get(kind.name) ?? 0) + pieces * milli);
  }

  /** Returns how many pieces the claim can take without using lent resources. */
  piecesWithoutLoan(): number {
    return this.#piecesIn(this.#spareOrdinary);
  }

  /** Returns how many pieces the claimant's limits and the unused guarantees of other roles allow. */
  piecesAllowed(): number {
    return Math.min(
      this.#piecesIn(this.#spare),
      ...this.#claimant.map((quota) => this.#piecesWithin(quota, quota.limit)),
    );
  }

  /**
   * Returns how many pieces are guaranteed against another role, or at all. The guarantee of a common ancestor favours
   * neither. If `lacking` is given, a guarantee must name one of those resources.
   */
  piecesGuaranteedAgainst(role: string | undefined, lacking?: readonly string[]): number {
    const common = this.#pathOf(role);
    const applies = ({ guarantee }: RoleQuota) => lacking?.some((name) => guarantee?.has(name)) ?? true;
    const own = this.#claimant.filter((quota) => !common.includes(quota) && applies(quota));
    return Math.max(0, ...own.map((quota) => this.#piecesWithin(quota, quota.guarantee)).filter(Number.isFinite));
  }

  /**
   * Returns whether the victim's role may lose `resources`, in addition to `earlier`. Normally the role must keep its
   * guarantee. A borrower may also be preempted whenever its role exceeds its guarantee of a resource that the claimant
   * has lent. Otherwise a large task could keep a loan forever.
   */
  mayLose(
    { borrows, role }: { readonly borrows?: boolean; readonly role: string },
    resources: Resources,
    earlier = Resources.empty,
  ): boolean {
    const isBorrowed = (name: string) =>
      resources.filter(isQuotaResource).scalarMilli(name) > 0 &&
      this.#pathOf(role).every(
        (quota) =>
          this.#claimant.includes(quota) ||
          (quota.consumed.get(name) ?? 0) - earlier.scalarMilli(name) > toMilli(quota.guarantee?.get(name) ?? 0),
      );
    return (borrows === true && [...this.#lent].some(isBorrowed)) || this.#keepsGuarantee(role, earlier.add(resources));
  }

  #keepsGuarantee(role: string, resources: Resources): boolean {
    const lost = resources.filter(isQuotaResource);
    const keeps = ({ consumed, guarantee = new Map() }: RoleQuota) =>
      [...guarantee].every(([name, amount]) => {
        const milli = lost.scalarMilli(name);
        return milli === 0 || (consumed.get(name) ?? 0) - milli >= toMilli(amount);
      });
    return this.#pathOf(role).every((quota) => this.#claimant.includes(quota) || keeps(quota));
  }

  #piecesWithin({ consumed }: RoleQuota, amounts: ReadonlyMap<string, number> = new Map()): number {
    return this.#piecesIn([...amounts].map(([name, amount]) => [name, toMilli(amount) - (consumed.get(name) ?? 0)]));
  }

  /** Returns infinity if `amounts` names no resource of the piece. */
  #piecesIn(amounts: Iterable<readonly [name: string, milli: number]>): number {
    let pieces = Number.POSITIVE_INFINITY;
    for (const [name, milli] of amounts) {
      const each = this.#piece.scalarMilli(name);
      if (each > 0) pieces = Math.min(pieces, Math.floor(milli / each));
    }
    return Math.max(0, pieces);
  }

  /** Returns the quotas of a role and its ancestors. */
  #pathOf(role: string | undefined): readonly RoleQuota[] {
    if (role === undefined) return [];
    const own = this.#quotas.get(role);
    return [...(own ? [own] : []), ...this.#pathOf(parentRole(role))];
  }
}
