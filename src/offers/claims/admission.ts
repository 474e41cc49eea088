/**
 * Decides whether quota and fair sharing allow a claim to be served. It counts only what tasks use. Offers come and go,
 * and a claim that counted its own held resources would lose them again. Read-only.
 */

import type { RoleNode } from '../allocator/allocator-state.js';
import { isQuotaResource } from '../allocator/eligibility.js';
import { FairShares } from '../allocator/fair-share.js';
import type { Ledger } from '../allocator/ledger.js';
import { CategorizedQuantitiesBuffer, Quantities } from '../allocator/quantities.js';
import { Resources } from '../resources/resources.js';
import { isStrictSubroleOf } from '../resources/roles.js';
import { EPSILON } from '../sharing/tenant.js';
import type { Claim, ClaimPlacement, ClaimRank } from './claim.js';
import type { ClaimBlocker } from './types.js';

/** Returns an amount in thousandths for a name index. */
type AmountOf = (index: number) => number;

export function rankClaim(ledger: Ledger, claim: Claim): ClaimRank {
  const { client, request, remaining } = claim;
  const piece = amountsOf(ledger, request.piece);
  const yielded = yieldedUse(claim);
  const shares = pathOf(client.role).map((role) => usedShare(ledger, role, yielded) / role.weight);
  return {
    isGuaranteed: countGuaranteed(ledger, client.role, (index) => piece(index) * remaining, yielded) > 0,
    shares: [...shares, claim.tenant.usedShare(yielded)],
  };
}

/**
 * Returns why the claim may not hold `placement`. The quota that the other served `claims` need counts as taken, because
 * two claims that each held a part of it would wait for each other.
 */
export function findAdmissionBlocker(
  ledger: Ledger,
  claim: Claim,
  placement: ClaimPlacement,
  claims: Iterable<Claim>,
): ClaimBlocker | undefined {
  const { client } = claim;
  const yielded = yieldedUse(claim);
  // Ignore unpinned claims at later positions, because they give way to this claim at their next review.
  const others = [...claims].filter(
    (other) => other !== claim && other.holds.size > 0 && (other.position <= claim.position || other.pinned > 0),
  );
  if (!ledger.tree.quota.isEmpty) {
    const demand = amountsOf(ledger, quotaDemand(claim, placement));
    const byLimit = findLimitBlocker(ledger, client.role, demand, yielded, others);
    if (byLimit !== undefined || countGuaranteed(ledger, client.role, demand, yielded) > 0) return byLimit;
    const byHeadroom = findHeadroomBlocker(ledger, claim, demand, others);
    if (byHeadroom !== undefined) return byHeadroom;
  }
  const spare = spareShare(ledger, claim, lowestShareAllowance(ledger, client.role), yielded) + EPSILON;
  if (spare < 0) return 'FAIR_SHARE';
  const ahead = others.filter((other) => other.client === client && other.position <= claim.position);
  return spare < ledger.dominantShare(demandOf(ledger, ahead)) ? 'OTHER_CLAIMS' : undefined;
}

/** Whether the claim's role is within its fair share, so that only other frameworks of that role can outrank the claim. */
export function isRoleWithinShare(ledger: Ledger, { client: { role } }: Claim): boolean {
  const fairShare = lowestShareAllowance(ledger, role) * new FairShares().ofRole(role);
  return usedShare(ledger, role) <= fairShare + EPSILON;
}

/**
 * Whether a claim above the fair share is served as its tenant's one extra task. An update needs that, and so does a
 * gang in a role whose share only services or other frameworks use.
 */
export function mayExceedShare({ request, tenant }: Claim, nowMs: number): boolean {
  const isFirstGang = request.together && tenant.batchTasks === 0;
  return (request.isLongRunning === true || isFirstGang) && nowMs >= tenant.nextExtraAtMs;
}

/** Returns how many lost instances a claim for a service may replace above the fair share. */
export function countReplaceable({ request, tenant }: Claim, nowMs: number): number {
  tenant.losses.forgetOld(nowMs);
  return request.isLongRunning === true && tenant.mayReplace(nowMs) ? tenant.losses.count : 0;
}

/** Whether the unused guarantee of the role or of an ancestor has room for the resources. */
export function isWithinGuarantee(ledger: Ledger, role: RoleNode, resources: Resources): boolean {
  return countGuaranteed(ledger, role, amountsOf(ledger, resources), Resources.empty) > 0;
}

export function listLimitedResources(ledger: Ledger, { client, remaining, request }: Claim): readonly string[] {
  return request.piece.entries.flatMap(({ kind: { name }, milli }) => {
    const demand: AmountOf = (index) => (ledger.names.names[index] === name ? milli * remaining : 0);
    return findLimitBlocker(ledger, client.role, demand, Resources.empty, []) === undefined ? [] : name;
  });
}

/**
 * Returns how many separate pieces bring the claimant up to its fair share or its guarantee. Holds precede all offers, so
 * a long queue of small tasks would otherwise take the shares of the other roles.
 */
export function countFairPieces(ledger: Ledger, claim: Claim): number {
  const { client, request } = claim;
  const piece = amountsOf(ledger, request.piece);
  const pieceShare = ledger.dominantShare(piece);
  const isUncontested = new FairShares().ofClient(client) > 1 - EPSILON;
  if (request.together || isUncontested || pieceShare === 0) return Number.POSITIVE_INFINITY;
  const withinShare = Math.ceil((spareShare(ledger, claim) - EPSILON) / pieceShare);
  return Math.max(withinShare, countGuaranteed(ledger, client.role, piece, Resources.empty));
}

/** Whether limits and the guarantees of other roles allow the placement once the role-tagged `victims` have been released. */
export function fitsQuota(
  ledger: Ledger,
  claim: Claim,
  placement: ClaimPlacement,
  victims: Resources,
  claims: readonly Claim[],
): boolean {
  // Claims without a plan give way at their next review.
  const others = claims.filter((other) => other !== claim && other.pinned > 0);
  const demand = amountsOf(ledger, quotaDemand(claim, placement));
  if (findLimitBlocker(ledger, claim.client.role, demand, victims, others) !== undefined) return false;
  const released = victims.filter(isQuotaResource);
  return [...spareHeadroom(ledger, claim, others)].every(
    ([name, spare]) => demand(ledger.names.indexOf(name)) <= Math.max(0, spare + released.scalarMilli(name)),
  );
}

/** See `AllocatorClaims.spareHeadroom`. An amount is negative while the victims of other claims are terminating. */
export function spareHeadroom(ledger: Ledger, claim: Claim, claims: readonly Claim[]): ReadonlyMap<string, number> {
  const { role } = claim.client;
  const consumed = consumedBy(ledger, role, Resources.empty);
  const spare = new Map<string, number>();
  const others = claims.filter((other) => other !== claim && !other.rank.isGuaranteed);
  for (const [index, headroom] of headroomAgainst(ledger, claim).entries()) {
    if (headroom === 0 || (claim.request.borrows !== true && ledger.lending.restricts(index))) continue;
    const name = ledger.names.names[index] ?? '';
    const left = unreservedTotal(ledger, index) - ledger.tree.root.allocatedQuota.get(index) - headroom;
    const planned = others.reduce((sum, { pinned, request }) => sum + pinned * request.piece.scalarMilli(name), 0);
    // If the headroom is too small already, replacing tasks does not make that worse.
    const unclaimed = left < 0 ? 0 : left - planned;
    const guaranteed = (role.quota?.guarantees.get(index) ?? 0) - consumed(index);
    spare.set(name, guaranteed > 0 ? Math.max(guaranteed, unclaimed) : unclaimed);
  }
  return spare;
}

/**
 * Implements `AllocatorClaims.spareOrdinary`. Omits each resource of which the role has reservations, because a piece
 * on reserved resources needs no quota.
 */
export function spareOrdinary(
  { lending, names }: Ledger,
  { client: { role }, holds, request }: Claim,
): ReadonlyMap<string, number> {
  const spare = new Map<string, number>();
  for (const [index, name] of request.borrows === true ? [] : names.names.entries()) {
    if (!lending.restricts(index) || role.reservations.get(index) > 0) continue;
    const held = [...holds.values()].reduce((sum, { secured }) => sum + secured.scalarMilli(name), 0);
    spare.set(name, lending.ordinaryAllowance(role, index) + held);
  }
  return spare;
}

/** Returns the amounts that the claim must leave free for the unused guarantees of other roles, by name index. */
function headroomAgainst({ lending }: Ledger, { client, request }: Claim): Float64Array {
  const { values } = headroomOfOthers(client.role);
  return request.borrows === true && client.borrows
    ? values.map((milli, index) => Math.min(milli, lending.kept(index)))
    : values;
}

function unreservedTotal({ totals, tree }: Ledger, index: number): number {
  return totals.all.get(index) - totals.revocable.get(index) - tree.root.reservations.get(index);
}

/** Returns the quota that the pieces would consume. Reservations have consumed theirs already. */
export function quotaDemand({ piece }: Claim, placement: ClaimPlacement): Resources {
  return Resources.sum(
    Array.from(placement, ([agent, count]) => piece.take(agent.total, count).filter(isQuotaResource)),
  );
}

/** Returns the unused guarantees that do not serve `role`, by name index. */
export function headroomOfOthers(role: RoleNode): Quantities {
  const headroom = new Quantities();
  for (const { quota, allocatedQuota, reservations } of pathOf(role).flatMap(siblingsOf))
    for (const [index, milli] of quota?.guarantees ?? [])
      headroom.add(index, Math.max(0, milli - allocatedQuota.get(index) - reservations.get(index)));
  return headroom;
}

/** Checks the demand against what the guarantees of other roles and long-running tasks leave of the cluster. */
function findHeadroomBlocker(
  ledger: Ledger,
  claim: Claim,
  demand: AmountOf,
  others: readonly Claim[],
): ClaimBlocker | undefined {
  const claimed = demandOf(
    ledger,
    others.filter((other) => !other.rank.isGuaranteed && other.request.borrows === claim.request.borrows),
  );
  let blocker: ClaimBlocker | undefined;
  for (const [index, headroom] of headroomAgainst(ledger, claim).entries()) {
    if (headroom === 0 || demand(index) === 0) continue;
    const left = unreservedTotal(ledger, index) - headroom - claim.longRunning.get(index);
    if (demand(index) > left) return 'HEADROOM';
    if (demand(index) + claimed(index) > left) blocker = 'OTHER_CLAIMS';
  }
  return blocker;
}

function demandOf(ledger: Ledger, claims: readonly Claim[]): AmountOf {
  return amountsOf(ledger, Resources.sum(claims.map((claim) => claim.quotaDemand)));
}

/** Returns the role's own use that the claim waits for, such as backfill. The pieces replace it, so it is not counted. */
function yieldedUse({ holds, piece, client }: Claim): Resources {
  const parts = Array.from(holds.values(), ({ agent, pieces, secured }) => {
    const own = agent.allocated.filter(({ allocationRole }) => allocationRole === client.role.path);
    return piece.take(own, pieces, secured);
  });
  return Resources.sum(parts);
}

function findLimitBlocker(
  ledger: Ledger,
  role: RoleNode,
  demand: AmountOf,
  released: Resources,
  others: readonly Claim[],
): ClaimBlocker | undefined {
  let blocker: ClaimBlocker | undefined;
  for (const at of pathOf(role)) {
    const consumed = consumedBy(ledger, at, released);
    const claimed = demandOf(
      ledger,
      others.filter((other) => other.client.role.isWithin(at)),
    );
    const limits = [...(at.quota?.limits ?? [])].filter(([index]) => demand(index) > 0);
    for (const [index, limit] of limits) {
      if (demand(index) + at.reservations.get(index) > limit) return 'EXCEEDS_LIMIT';
      if (demand(index) + consumed(index) > limit) blocker = 'QUOTA_LIMIT';
      if (demand(index) + consumed(index) + claimed(index) > limit) blocker ??= 'OTHER_CLAIMS';
    }
  }
  return blocker;
}

/** Returns how many times the demand fits in the unused guarantee of the role or of an ancestor. */
function countGuaranteed(ledger: Ledger, role: RoleNode, demand: AmountOf, released: Resources): number {
  const counts = pathOf(role).map((at) => {
    const consumed = consumedBy(ledger, at, released);
    const relevant = [...(at.quota?.guarantees ?? [])].filter(([index]) => demand(index) > 0);
    const byName = relevant.map(([index, milli]) => Math.floor((milli - consumed(index)) / demand(index)));
    return byName.length === 0 ? 0 : Math.min(...byName);
  });
  return Math.max(0, ...counts);
}

/**
 * Returns how far both the role and the framework are below their fair shares, which `allowance` multiplies. It is
 * negative if either is above.
 */
function spareShare(ledger: Ledger, { client, tenant }: Claim, allowance = 1, yielded = Resources.empty): number {
  const fairShares = new FairShares();
  return Math.min(
    allowance * fairShares.ofRole(client.role) - usedShare(ledger, client.role, yielded),
    allowance * fairShares.ofClient(client) - tenant.usedShare(yielded),
  );
}

/**
 * The lowest share of a top-level role is always fair, because roles with different dominant resources can all exceed
 * their fair shares. Returns the factor by which that raises the shares of the role.
 */
function lowestShareAllowance(ledger: Ledger, role: RoleNode): number {
  const [top = role] = pathOf(role);
  const rivals = siblingsOf(top).filter(({ isActive }) => isActive);
  const lowest = rivals.reduce((min, rival) => Math.min(min, usedShare(ledger, rival) / rival.weight), Infinity);
  return rivals.length === 0 ? 1 : Math.max(1, (lowest * top.weight) / new FairShares().ofRole(top));
}

function usedShare(ledger: Ledger, role: RoleNode, yielded = Resources.empty): number {
  const less = amountsOf(ledger, yielded);
  return ledger.dominantShare((index) => role.allocated.get(index) - less(index));
}

/** Returns the subtree's quota consumption without offers, and without its part of the role-tagged `released`. */
function consumedBy(ledger: Ledger, role: RoleNode, released: Resources): AmountOf {
  const within = released.filter(
    ({ allocationRole = '' }) => allocationRole === role.path || isStrictSubroleOf(allocationRole, role.path),
  );
  const less = amountsOf(ledger, within.filter(isQuotaResource));
  return (index) => role.allocatedQuota.get(index) + role.reservations.get(index) - less(index);
}

function amountsOf({ names }: Ledger, resources: Resources): AmountOf {
  return (index) => resources.scalarMilli(names.names[index] ?? '');
}

/** Returns the role and its ancestors, the top-level role first. */
function pathOf(role: RoleNode): RoleNode[] {
  return role.parent === undefined ? [] : [...pathOf(role.parent), role];
}

function siblingsOf(role: RoleNode): RoleNode[] {
  return [...(role.parent?.children.values() ?? [])].filter((sibling) => sibling !== role);
}

/** Sets `claim.longRunning`. Yields `cost` after each agent. */
export function* sumLongRunning(ledger: Ledger, claim: Claim, cost: number): Generator<number, void> {
  const sum = new Quantities();
  const amounts = new CategorizedQuantitiesBuffer(ledger.names);
  for (const id of ledger.agentOfId.keys()) {
    sum.addAll(amounts.take(claim.request.longRunningOn(id)).quotaScalars, 1);
    yield cost;
  }
  claim.longRunning = sum;
}
