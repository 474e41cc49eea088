/**
 * Selects the tasks to preempt for a claim (docs/reference/extension-api.md#preemption). The master and the simulator share it.
 * No selected victim could be spared without losing a piece.
 */
import { groupBy } from '../../base/group-by.js';
import type { Allocator } from '../allocator/allocator.js';
import { Resources } from '../resources/resources.js';
import { PreemptionQuota } from './preemption-quota.js';
import type { ClaimBlocker, ClaimRequest, ClaimStatus } from './types.js';

/** A preemptible task, or all the tasks that must be killed together. */
export interface Candidate {
  readonly role: string;
  readonly priority: number;
  readonly startedAtMs: number;
  /** Whether the workload may use lent resources. */
  readonly borrows?: boolean;
  /** The role-tagged resources that it would release, by agent id. */
  readonly uses: ReadonlyMap<string, Resources>;
}

export interface PreemptingClaim extends ClaimRequest {
  readonly priority: number;
}

/** The part of a claim that decides which tasks it may preempt. */
export type Demand = Pick<PreemptingClaim, 'frameworkId' | 'role' | 'piece' | 'count' | 'together' | 'priority'>;

export type MayPreempt = (role: string, priority: number) => boolean;

export interface PreemptionCluster<C extends Candidate> {
  readonly agentIds: Iterable<string>;
  /** The role-tagged resources of earlier victims that are still running, by agent id. They count as free. */
  readonly terminating: ReadonlyMap<string, Resources>;
  readonly claims: Iterable<ClaimRequest>;
  /** Whether the agent's room has been made for other work, which no plan may take. */
  isTaken?(agentId: string): boolean;
  /** Returns the candidates. It may omit those that `mayPreempt` rejects, and yield undefined for a step without a result. */
  findCandidates(mayPreempt: MayPreempt): Iterable<C | undefined>;
}

type ListLacking = (agentId: string, freed: Resources) => readonly string[];
type CountFitting = (agentId: string, freed: Resources) => number;

/** Work that can be sliced. It yields after each agent or candidate that it examines. */
type Sliced<Result> = Generator<void, Result>;

interface PreemptionPlan<C> {
  readonly victims: readonly C[];
  /** The number of pieces, by agent id. */
  readonly pieces: ReadonlyMap<string, number>;
  /** The role-tagged resources of these and all earlier victims. */
  readonly released: Resources;
}

/** The blockers with which all pieces can never run at once, whichever tasks are killed. */
const SIZE_BLOCKERS: readonly ClaimBlocker[] = ['TOO_LARGE', 'EXCEEDS_LIMIT'];

/** Returns the candidates that the caller must kill now, for at most `claim.count` pieces, and pins their agents. */
export function planPreemption<C extends Candidate>(
  allocator: Pick<Allocator, 'claims' | 'roles'>,
  claim: PreemptingClaim,
  cluster: PreemptionCluster<C>,
): readonly C[] {
  const plan = runToEnd(searchVictims(allocator, claim, cluster));
  return plan !== undefined && allocator.claims.pin(claim, plan.pieces, plan.released) ? plan.victims : [];
}

export function runToEnd<Result>(work: Sliced<Result>): Result {
  let step = work.next();
  while (step.done !== true) step = work.next();
  return step.value;
}

/**
 * Searches for a new plan. If it finds none, it unpins an earlier plan that no longer works. The cluster may change
 * between slices, so the caller must pass the victims and agents of the result to `planPreemption` before it kills.
 */
export function* searchVictims<C extends Candidate>(
  allocator: Pick<Allocator, 'claims' | 'roles'>,
  claim: PreemptingClaim,
  cluster: PreemptionCluster<C>,
): Sliced<PreemptionPlan<C> | undefined> {
  const { claims } = allocator;
  const status = claims.status(claim);
  if (status === undefined || !canBenefit(claim, status)) return undefined;
  const wanted = Math.min(status.remaining, claim.count);
  const countFitting: CountFitting = (agentId, freed) =>
    cluster.isTaken?.(agentId) === true
      ? 0
      : claims.countFitting(claim, agentId, freed.add(cluster.terminating.get(agentId) ?? Resources.empty));
  const isPlanValid = status.agents.every(({ agentId, pinned }) => countFitting(agentId, Resources.empty) >= pinned);
  if (isPlanValid && countPinned(status) >= wanted) return undefined;

  const terminating = Resources.sum(cluster.terminating.values());
  const quota = new PreemptionQuota(allocator, claim);
  quota.charge(terminating, -1);
  for (const other of findRelatedClaims(claim, cluster.claims))
    quota.chargeClaim(other, countPinned(claims.status(other)));
  const attempts = yield* listAttempts(
    (id, freed) => claims.listLacking(claim, id, freed),
    { ...claim, count: wanted },
    cluster,
    quota,
  );
  const selection = new Selection<C>(countFitting, quota);
  if (attempts.length > 0)
    yield* selection.addAgents([
      ...cluster.terminating.keys(),
      ...status.agents.map(({ agentId }) => agentId),
      ...cluster.agentIds,
    ]);
  for (const attempt of attempts) {
    const { pieces, victims } = yield* selection.select(attempt, claim.together ? wanted : 1);
    // After an election, the victims may be terminating already. Their agents must be pinned again.
    const needsPin =
      victims.length > 0 || [...pieces].some(([id, count]) => claims.countFitting(claim, id, Resources.empty) < count);
    const released = Resources.sum([terminating, ...victims.map(totalOf)]);
    if (needsPin && claims.canPin(claim, pieces, released)) return { victims, pieces, released };
  }
  if (!isPlanValid) claims.pin(claim, new Map(), Resources.empty);
  return undefined;
}

/**
 * Searches for an agent for one piece that has no claim. The piece must fit in its role's guarantee, in addition to what
 * is `planned`. An agent that needs no further victims goes first. As with `searchVictims`, the result may be outdated.
 */
export function* searchAgent<C extends Candidate>(
  allocator: Pick<Allocator, 'claims' | 'roles'>,
  demand: Demand,
  { listLacking, planned }: { readonly listLacking: ListLacking; readonly planned: Resources },
  cluster: PreemptionCluster<C>,
): Sliced<{ readonly agentId: string; readonly victims: readonly C[] } | undefined> {
  const quota = new PreemptionQuota(allocator, demand);
  quota.charge(Resources.sum(cluster.terminating.values()), -1);
  quota.chargeClaim({ role: demand.role, piece: planned }, 1);
  for (const other of cluster.claims) quota.chargeClaim(other, countPinned(allocator.claims.status(other)));
  if (quota.piecesGuaranteedAgainst(undefined) === 0 || quota.piecesAllowed() === 0) return undefined;
  const countFitting: CountFitting = (agentId, freed) =>
    Number(listLacking(agentId, freed.add(cluster.terminating.get(agentId) ?? Resources.empty)).length === 0);
  for (const agentId of cluster.agentIds) {
    if (countFitting(agentId, Resources.empty) > 0) return { agentId, victims: [] };
    yield;
  }
  const [attempt] = yield* listAttempts(listLacking, demand, cluster, quota);
  if (attempt === undefined) return undefined;
  const { pieces, victims } = yield* new Selection<C>(countFitting, quota).select(attempt, 1);
  const [agentId] = pieces.keys();
  return agentId === undefined ? undefined : { agentId, victims };
}

interface Attempt<C> {
  readonly candidates: readonly C[];
  readonly maxPieces: number;
  /** Whether victims must also free quota. That is the second attempt, because pieces on reservations need none. */
  readonly freesQuota: boolean;
}

/** A guarantee may cover only some of the pieces, so the candidates that may yield the most pieces are tried first. */
function* listAttempts<C extends Candidate>(
  listLacking: ListLacking,
  claim: Demand,
  cluster: PreemptionCluster<C>,
  quota: PreemptionQuota,
): Sliced<readonly Attempt<C>[]> {
  const lackingOn = (id: string) => listLacking(id, cluster.terminating.get(id) ?? Resources.empty);
  const allowance = (role: string, priority: number, uses?: Candidate['uses']) => {
    if (role === claim.role) return priority < claim.priority ? claim.count : 0;
    const lacking = uses && [...uses.keys()].flatMap(lackingOn);
    const pieces = Math.min(claim.count, quota.piecesGuaranteedAgainst(role, lacking));
    return claim.together && pieces < claim.count ? 0 : pieces;
  };
  const allowances = new Map<C, number>();
  for (const found of cluster.findCandidates((role, priority) => allowance(role, priority) > 0)) {
    if (found !== undefined) allowances.set(found, allowance(found.role, found.priority, found.uses));
    yield;
  }
  const sorted = sortCandidates([...allowances.keys()]);
  const terminatingRoles = Resources.sum(cluster.terminating.values()).byAllocationRole().keys();
  const distinct = new Set([...allowances.values(), ...Array.from(terminatingRoles, (role) => allowance(role, 0))]);
  distinct.delete(0);
  const descending = [...distinct].sort((a, b) => b - a);
  return descending.flatMap((maxPieces) => {
    const candidates = sorted.filter((candidate) => (allowances.get(candidate) ?? 0) >= maxPieces);
    const attempt = { candidates, maxPieces, freesQuota: false };
    return quota.piecesAllowed() < maxPieces ? [attempt, { ...attempt, freesQuota: true }] : [attempt];
  });
}

function canBenefit({ count, together }: ClaimRequest, { blocker, remaining, state }: ClaimStatus): boolean {
  if (together && count < remaining) return false;
  if (blocker === undefined) return state === 'holding';
  return blocker !== 'INACTIVE' && !(together && SIZE_BLOCKERS.includes(blocker));
}

/** Returns the other claims that may share a quota with `claim`. */
function findRelatedClaims(claim: ClaimRequest, claims: Iterable<ClaimRequest>): readonly ClaimRequest[] {
  const [root = ''] = claim.role.split('/');
  return [...claims].filter(({ frameworkId, id, role }) =>
    role === claim.role ? frameworkId !== claim.frameworkId || id !== claim.id : role.startsWith(root),
  );
}

function countPinned(status: ClaimStatus | undefined): number {
  return status?.agents.reduce((sum, { pinned }) => sum + pinned, 0) ?? 0;
}

function totalOf({ uses }: Candidate): Resources {
  return Resources.sum(uses.values());
}

/** Sorts by lowest priority, then youngest. Priorities mean nothing between roles, so their rank within the role is compared. */
export function sortCandidates<C extends Candidate>(candidates: readonly C[]): readonly C[] {
  const ranked = [...groupBy(candidates, ({ role }) => role).values()].flatMap((ofRole) => {
    const priorities = [...new Set(ofRole.map(({ priority }) => priority))].sort((a, b) => a - b);
    return ofRole.map((candidate) => ({ candidate, rank: priorities.indexOf(candidate.priority) }));
  });
  ranked.sort((a, b) => a.rank - b.rank || b.candidate.startedAtMs - a.candidate.startedAtMs);
  return ranked.map(({ candidate }) => candidate);
}

/** The candidates on one agent that their roles could afford to lose together, and what they use there. */
interface Shortlist<C> {
  readonly candidates: C[];
  total: Resources;
}

/** A set of victims, and the number of pieces that would fit without them. */
class Selection<C extends Candidate> {
  readonly #victims = new Set<C>();
  readonly #agents = new Map<string, { readonly freed: Resources; readonly fitting: number }>();
  readonly #countFitting: CountFitting;
  readonly #quota: PreemptionQuota;
  #fitting = 0;

  constructor(countFitting: CountFitting, quota: PreemptionQuota) {
    this.#countFitting = countFitting;
    this.#quota = quota;
  }

  /** Counts the pieces that fit without victims. Pieces are distributed over the agents in this order. */
  *addAgents(agentIds: readonly string[]): Sliced<void> {
    for (const agentId of agentIds) {
      this.#setFreed(agentId, Resources.empty);
      yield;
    }
  }

  /** Returns the victims for as many pieces as possible, and the pieces by agent. Both are empty if fewer than `min` fit. */
  *select({ candidates, freesQuota, maxPieces }: Attempt<C>, min: number): Sliced<Omit<PreemptionPlan<C>, 'released'>> {
    const fitting = () => Math.min(maxPieces, this.#fitting);
    const allowed = () =>
      Math.min(fitting(), this.#quota.piecesWithoutLoan(), freesQuota ? this.#quota.piecesAllowed() : Infinity);
    yield* this.#spare([...this.#victims], () => true);
    yield* this.#freeAgents(candidates, maxPieces);
    for (const candidate of candidates) {
      if (allowed() >= fitting()) break;
      this.#add(candidate);
      yield;
    }
    const count = allowed() < min ? 0 : allowed();
    const selected = candidates.filter((candidate) => this.#victims.has(candidate));
    yield* this.#spare(selected, () => allowed() >= count);
    return { victims: [...this.#victims], pieces: this.#distribute(count) };
  }

  #distribute(count: number): ReadonlyMap<string, number> {
    const pieces = new Map<string, number>();
    let left = count;
    for (const [agentId, { fitting }] of this.#agents) {
      if (left > 0 && fitting > 0) pieces.set(agentId, Math.min(left, fitting));
      left -= fitting;
    }
    return pieces;
  }

  /**
   * Goes through the candidates in order, and selects those of an agent only once they free a further piece there.
   * Otherwise, useless victims on many agents would exhaust what their role has above its guarantee.
   */
  *#freeAgents(candidates: readonly C[], target: number): Sliced<void> {
    const shortlists = new Map<string, Shortlist<C>>();
    for (const candidate of candidates) {
      const total = totalOf(candidate);
      for (const [agentId, resources] of candidate.uses) {
        if (this.#fitting >= target) return;
        const shortlist = shortlists.get(agentId) ?? { candidates: [], total: Resources.empty };
        const ofRole = shortlist.total.filter(({ allocationRole }) => allocationRole === candidate.role);
        if (this.#quota.mayLose(candidate, total, ofRole)) {
          shortlist.candidates.push(candidate);
          shortlist.total = shortlist.total.add(resources);
          shortlists.set(agentId, yield* this.#tryShortlist(agentId, shortlist, target));
        } else yield* this.#tryShortlist(agentId, { candidates: [candidate], total: resources }, target);
      }
    }
  }

  /** Selects the shortlisted candidates that free a further piece on the agent, if any. Returns those that are left. */
  *#tryShortlist(agentId: string, shortlist: Shortlist<C>, target: number): Sliced<Shortlist<C>> {
    yield;
    const { fitting = 0, freed = Resources.empty } = this.#agents.get(agentId) ?? {};
    if (this.#countFitting(agentId, freed.add(shortlist.total)) <= fitting) return shortlist;
    const added = shortlist.candidates.filter((candidate) => this.#add(candidate));
    const reached = Math.min(target, this.#fitting);
    yield* this.#spare(added, () => this.#fitting >= reached);
    const candidates = added.filter((candidate) => !this.#victims.has(candidate));
    return { candidates, total: Resources.sum(candidates.flatMap(({ uses }) => uses.get(agentId) ?? [])) };
  }

  /** Deselects each victim without which `suffices` still holds, starting with the last. */
  *#spare(victims: readonly C[], suffices: () => boolean): Sliced<void> {
    for (const victim of victims.toReversed()) {
      this.#change(victim, false);
      if (!suffices()) this.#change(victim, true);
      yield;
    }
  }

  #add(candidate: C): boolean {
    if (this.#victims.has(candidate) || !this.#quota.mayLose(candidate, totalOf(candidate))) return false;
    this.#change(candidate, true);
    return true;
  }

  #change(candidate: C, isVictim: boolean): void {
    if (isVictim) this.#victims.add(candidate);
    else this.#victims.delete(candidate);
    for (const [agentId, resources] of candidate.uses) {
      const freed = this.#agents.get(agentId)?.freed ?? Resources.empty;
      this.#setFreed(agentId, isVictim ? freed.add(resources) : freed.subtract(resources));
      this.#quota.charge(resources, isVictim ? -1 : 1, candidate.borrows !== true);
    }
  }

  #setFreed(agentId: string, freed: Resources): void {
    const fitting = this.#countFitting(agentId, freed);
    this.#fitting += fitting - (this.#agents.get(agentId)?.fitting ?? 0);
    this.#agents.set(agentId, { freed, fitting });
  }
}
