/**
 * Selects the tasks to preempt for a claim (docs/extension-api.md#preemption). The master and the simulator share it.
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
  /** The role-tagged resources that it would release, by agent id. */
  readonly uses: ReadonlyMap<string, Resources>;
}

export interface PreemptingClaim extends ClaimRequest {
  readonly priority: number;
}

export type MayPreempt = (role: string, priority: number) => boolean;

export interface PreemptionCluster<C extends Candidate> {
  readonly agentIds: Iterable<string>;
  /** The role-tagged resources of earlier victims that are still running, by agent id. They count as free. */
  readonly terminating: ReadonlyMap<string, Resources>;
  readonly claims: Iterable<ClaimRequest>;
  /** Returns the candidates. It may omit those that `mayPreempt` rejects. */
  findCandidates(mayPreempt: MayPreempt): readonly C[];
}

type CountFitting = (agentId: string, freed: Resources) => number;

const CURABLE_BLOCKERS: readonly ClaimBlocker[] = ['FAIR_SHARE', 'QUOTA_LIMIT', 'LONG_RUNNING', 'OTHER_CLAIMS'];

/** Returns the candidates that the caller must kill now, for at most `claim.count` pieces, and pins their agents. */
export function planPreemption<C extends Candidate>(
  allocator: Pick<Allocator, 'claims' | 'roles'>,
  claim: PreemptingClaim,
  cluster: PreemptionCluster<C>,
): readonly C[] {
  const { claims } = allocator;
  const status = claims.status(claim);
  if (status === undefined || !canBenefit(status)) return [];
  const wanted = Math.min(status.remaining, claim.count);
  if (claim.together && wanted < status.remaining) return [];
  const countFitting: CountFitting = (agentId, freed) =>
    claims.countFitting(claim, agentId, freed.add(cluster.terminating.get(agentId) ?? Resources.empty));
  const isPlanValid = status.agents.every(
    ({ agentId, isPinned, pieces }) => !isPinned || countFitting(agentId, Resources.empty) >= pieces,
  );
  if (isPlanValid && countPinned(status) >= wanted) return [];

  const terminating = Resources.sum(cluster.terminating.values());
  const quota = new PreemptionQuota(allocator.roles(), claim);
  quota.charge(terminating, -1);
  for (const other of findRelatedClaims(claim, cluster.claims))
    quota.chargeClaim(other, countPinned(claims.status(other)));
  const min = claim.together ? wanted : 1;
  const attempts = listAttempts({ ...claim, count: wanted }, cluster, quota, terminating);
  const agentIds =
    attempts.length === 0
      ? []
      : [...cluster.terminating.keys(), ...status.agents.map(({ agentId }) => agentId), ...cluster.agentIds];
  const selection = new Selection<C>(agentIds, countFitting, quota);
  for (const attempt of attempts) {
    const { pieces, victims } = selection.select(attempt, min);
    // After an election, the victims may be terminating already. Their agents must be pinned again.
    const needsPin =
      victims.length > 0 || [...pieces].some(([id, count]) => claims.countFitting(claim, id, Resources.empty) < count);
    if (needsPin && claims.pin(claim, pieces, Resources.sum([terminating, ...victims.map(totalOf)]))) return victims;
  }
  if (!isPlanValid) claims.pin(claim, new Map(), Resources.empty);
  return [];
}

interface Attempt<C> {
  readonly candidates: readonly C[];
  readonly maxPieces: number;
  /** Whether victims must also free quota. That is the second attempt, because pieces on reservations need none. */
  readonly freesQuota: boolean;
}

/** A guarantee may cover only some of the pieces, so the candidates that may yield the most pieces are tried first. */
function listAttempts<C extends Candidate>(
  claim: PreemptingClaim,
  cluster: PreemptionCluster<C>,
  quota: PreemptionQuota,
  terminating: Resources,
): readonly Attempt<C>[] {
  const allowance = (role: string, priority: number) => {
    if (role === claim.role) return priority < claim.priority ? claim.count : 0;
    const pieces = Math.min(claim.count, quota.piecesGuaranteedAgainst(role));
    return claim.together && pieces < claim.count ? 0 : pieces;
  };
  const sorted = sortCandidates(cluster.findCandidates((role, priority) => allowance(role, priority) > 0));
  const allowances = sorted.map(({ priority, role }) => allowance(role, priority));
  const ofTerminating = Array.from(terminating.byAllocationRole().keys(), (role) => allowance(role, 0));
  const distinct = [...new Set([...allowances, ...ofTerminating])].filter((pieces) => pieces > 0).sort((a, b) => b - a);
  return distinct.flatMap((maxPieces) => {
    const candidates = sorted.filter((_, index) => (allowances[index] ?? 0) >= maxPieces);
    const attempt = { candidates, maxPieces, freesQuota: false };
    return quota.piecesWithinLimits() < maxPieces ? [attempt, { ...attempt, freesQuota: true }] : [attempt];
  });
}

function canBenefit({ blocker, state }: ClaimStatus): boolean {
  return state === 'holding' || (blocker !== undefined && CURABLE_BLOCKERS.includes(blocker));
}

/** Returns the other claims that may share a quota with `claim`. */
function findRelatedClaims(claim: ClaimRequest, claims: Iterable<ClaimRequest>): readonly ClaimRequest[] {
  const [root = ''] = claim.role.split('/');
  return [...claims].filter(({ frameworkId, role }) =>
    role === claim.role ? frameworkId !== claim.frameworkId : role.startsWith(root),
  );
}

function countPinned(status: ClaimStatus | undefined): number {
  return status?.agents.reduce((sum, { isPinned, pieces }) => sum + (isPinned ? pieces : 0), 0) ?? 0;
}

function totalOf({ uses }: Candidate): Resources {
  return Resources.sum(uses.values());
}

/** Sorts by lowest priority, then youngest. Priorities mean nothing between roles, so their rank within the role is compared. */
function sortCandidates<C extends Candidate>(candidates: readonly C[]): readonly C[] {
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

  constructor(agentIds: Iterable<string>, countFitting: CountFitting, quota: PreemptionQuota) {
    this.#countFitting = countFitting;
    this.#quota = quota;
    for (const agentId of agentIds) this.#setFreed(agentId, Resources.empty);
  }

  /** Returns the victims for as many pieces as possible, and the pieces by agent. Both are empty if fewer than `min` fit. */
  select({ candidates, freesQuota, maxPieces }: Attempt<C>, min: number) {
    const fitting = () => Math.min(maxPieces, this.#fitting);
    const allowed = () => (freesQuota ? Math.min(fitting(), this.#quota.piecesWithinLimits()) : fitting());
    for (const victim of this.#victims) this.#change(victim, false);
    this.#freeAgents(candidates, maxPieces);
    for (const candidate of candidates) if (allowed() < fitting()) this.#add(candidate);
    const count = allowed() < min ? 0 : allowed();
    const selected = candidates.filter((candidate) => this.#victims.has(candidate));
    this.#spare(selected, () => allowed() >= count);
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
  #freeAgents(candidates: readonly C[], target: number): void {
    const shortlists = new Map<string, Shortlist<C>>();
    for (const candidate of candidates) {
      const total = totalOf(candidate);
      for (const [agentId, resources] of candidate.uses) {
        if (this.#fitting >= target) return;
        const shortlist = shortlists.get(agentId) ?? { candidates: [], total: Resources.empty };
        const ofRole = shortlist.total.filter(({ allocationRole }) => allocationRole === candidate.role);
        if (this.#quota.keepsGuarantee(candidate.role, ofRole.add(total))) {
          shortlist.candidates.push(candidate);
          shortlist.total = shortlist.total.add(resources);
          shortlists.set(agentId, this.#tryShortlist(agentId, shortlist, target));
        } else this.#tryShortlist(agentId, { candidates: [candidate], total: resources }, target);
      }
    }
  }

  /** Selects the shortlisted candidates that free a further piece on the agent, if any. Returns those that are left. */
  #tryShortlist(agentId: string, shortlist: Shortlist<C>, target: number): Shortlist<C> {
    const { fitting = 0, freed = Resources.empty } = this.#agents.get(agentId) ?? {};
    if (this.#countFitting(agentId, freed.add(shortlist.total)) <= fitting) return shortlist;
    const added = shortlist.candidates.filter((candidate) => this.#add(candidate));
    const reached = Math.min(target, this.#fitting);
    this.#spare(added, () => this.#fitting >= reached);
    const candidates = added.filter((candidate) => !this.#victims.has(candidate));
    return { candidates, total: Resources.sum(candidates.flatMap(({ uses }) => uses.get(agentId) ?? [])) };
  }

  /** Deselects each victim without which `suffices` still holds, starting with the last. */
  #spare(victims: readonly C[], suffices: () => boolean): void {
    for (const victim of victims.toReversed()) {
      this.#change(victim, false);
      if (!suffices()) this.#change(victim, true);
    }
  }

  #add(candidate: C): boolean {
    if (this.#victims.has(candidate) || !this.#quota.keepsGuarantee(candidate.role, totalOf(candidate))) return false;
    this.#change(candidate, true);
    return true;
  }

  #change(candidate: C, isVictim: boolean): void {
    if (isVictim) this.#victims.add(candidate);
    else this.#victims.delete(candidate);
    for (const [agentId, resources] of candidate.uses) {
      const freed = this.#agents.get(agentId)?.freed ?? Resources.empty;
      this.#setFreed(agentId, isVictim ? freed.add(resources) : freed.subtract(resources));
      this.#quota.charge(resources, isVictim ? -1 : 1);
    }
  }

  #setFreed(agentId: string, freed: Resources): void {
    const fitting = this.#countFitting(agentId, freed);
    this.#fitting += fitting - (this.#agents.get(agentId)?.fitting ?? 0);
    this.#agents.set(agentId, { freed, fitting });
  }
}
