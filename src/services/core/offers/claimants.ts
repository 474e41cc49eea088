/** Chooses the agents that waiting work claims, so that its claim follows the plan and the role's quota limits. */

import { hasGpus, type Slot, selectFrom } from '../../placement/backfill/planner.js';
import type { Need, RoleLimits } from '../../placement/backfill/role-limits.js';
import type { Pins } from '../../placement/backfill/slot-guard.js';
import { isAgentLeaving } from '../../placement/open-offer.js';
import type { SchedulerAgent } from '../../placement/scheduler-agent.js';
import type { ClaimCandidate } from '../protocol/job-hooks.js';
import type { ServicesContext } from '../step/context.js';
import { narrowAgents, withoutAgents } from './claim-request.js';
import type { PlanManager } from './plan-manager.js';

/** Work that should have a claim, and the agents that it may claim. */
export interface Claimant {
  readonly candidate: ClaimCandidate;
  readonly agents: readonly SchedulerAgent[];
  readonly preferred: readonly string[];
  /** True if some agents were excluded, because earlier slots need them or they are kept for GPU work. */
  readonly isConfined: boolean;
  /**
   * Set for a steering claim, which only makes the master offer the role's remaining quota on the agents of due slots.
   * The value identifies those agents.
   */
  readonly steersTo?: string | undefined;
}

/** Selects the agents of `pool` that the candidate may claim. `claim` is its current claim, whose pinned agents stay. */
export function toClaimant(
  context: ServicesContext,
  { byRole, loads }: PlanManager,
  candidate: ClaimCandidate,
  pool: readonly SchedulerAgent[],
  claim: { readonly pins?: Pins; readonly unusableAgents: ReadonlySet<string> } | undefined,
): Claimant {
  const { profile } = candidate;
  const { role, uninterruptedMs } = profile;
  const { preferred = [], taken, waitMs = 0 } = byRole.get(role)?.adviseClaim(candidate) ?? {};
  const isPinned = ({ id }: SchedulerAgent) => (claim?.pins?.get(id) ?? 0) > 0;
  const isUsable = (agent: SchedulerAgent) =>
    !isAgentLeaving(agent, context.now.unixMs + (isPinned(agent) ? 0 : waitMs), uninterruptedMs) &&
    claim?.unusableAgents.has(agent.id) !== true;
  const withGpus = profile.sparesGpus ? context.capacity.ofSizes(profile, 'with GPUs', hasGpus).connected : [];
  const reservedIds = [
    ...(taken ?? []),
    ...withGpus.filter((agent) => loads.isKeptForGpus(context, candidate, agent)).map(({ id }) => id),
  ];
  const leaving = context.capacity.of(profile).withMaintenance.filter((agent) => !isUsable(agent));
  const excluded = selectFrom(pool, [
    ...reservedIds,
    ...leaving.map(({ id }) => id),
    ...(claim?.unusableAgents ?? []),
  ]).filter((agent) => !isUsable(agent) || !isPinned(agent));
  const left = withoutAgents(pool, excluded);
  const agents = narrowAgents(context, candidate, left);
  if (agents !== left) loads.cost += agents.length;
  return { candidate, preferred, agents, isConfined: excluded.some(isUsable) };
}

export function listSteeringClaimants(
  { options }: ServicesContext,
  role: string,
  byKey: ReadonlyMap<string, readonly Slot[]>,
): readonly Claimant[] {
  return [...byKey].flatMap(([key, slots]) => {
    const candidate = options.jobs?.queue.candidateOf(role, key);
    if (candidate === undefined) return [];
    const pieces = slots.flatMap(({ agents }) => agents).slice(0, candidate.nodes);
    const preferred = pieces.map(({ id }) => id).sort();
    return { candidate, preferred, agents: [...new Set(pieces)], isConfined: true, steersTo: preferred.join() };
  });
}

/**
 * Returns the steering claimants, followed by those of `others` for which the quota also has room. Work that is
 * preempting always keeps its ordinary claim and gets no steering claim.
 */
export function withSteering(
  limits: RoleLimits,
  steering: readonly Claimant[],
  others: readonly Claimant[],
  claimOf: (key: string) => { readonly count: number | undefined; readonly isPreempting: boolean | undefined },
): readonly Claimant[] {
  const first = steering.filter(({ candidate }) => claimOf(candidate.key).isPreempting !== true);
  if (first.length === 0) return others;
  const needs = first.map(({ candidate, preferred }) => needOf(candidate, preferred.length));
  const kept = others.filter(({ candidate }) => {
    const { count = candidate.countWaiting(), isPreempting = false } = claimOf(candidate.key);
    const need = needOf(candidate, count);
    const isReplaced = first.some((one) => one.candidate.key === candidate.key);
    const stays = isPreempting || (!isReplaced && limits.hasRoom(need, needs));
    if (stays) needs.push(need);
    return stays;
  });
  return [...first, ...kept];
}

export function needOf({ nodes, profile }: ClaimCandidate, count: number): Need {
  return { amounts: profile.amounts, nodes: nodes ?? count };
}
