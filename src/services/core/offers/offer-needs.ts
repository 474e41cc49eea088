/**
 * Says which offers waiting work needs (DESIGN.md#needs). Pure.
 *
 * Invariant: a need with `isComplete` matches every offer that placement would accept for its tasks.
 */
import { OFFER_REQUEST_LIMITS, type OfferRequest } from '../../../wire/offer-requests.js';
import { scalarNeedsOf } from '../../placement/capacity.js';
import { constraintFieldsOf, countedConstraintsOf } from '../../placement/counted-constraints.js';
import { constraintValuesOf } from '../../placement/field-value.js';
import { listSpreadCandidates } from '../../placement/matching/spread-candidates.js';
import type { PlacementDemand } from '../../placement/placement.js';
import { type ResourceProfile, resourceProfileOf, type ScalarMilliAmounts } from '../../placement/resource-profile.js';
import { BATCHES_TO_DRAW_FROM, LIST_AFTER_MISSES, MAX_AGENT_IDS } from '../../placement/scheduling-policy.js';
import type { ConstraintValues } from '../../placement/spread.js';
import type { ServicesContext, VolumeSearch } from '../step/context.js';
import { listEqualities, selectorOf } from './claim-request.js';

export type AgentSelector = Omit<OfferRequest, 'count' | 'id' | 'minimum' | 'priority'>;

export interface OfferNeed {
  readonly selector: AgentSelector;
  readonly minimum?: OfferRequest['minimum'];
  readonly tasks: number;
  /** The size of a task, if other tasks may share its offer. */
  readonly amounts?: ScalarMilliAmounts;
  /** The number of different agents that the tasks should get. */
  readonly agents: number;
  /** True if the work cannot start unless an offer matches. Otherwise the need only names the likeliest agents. */
  readonly isComplete: boolean;
  /** True if the need depends on more than the resource profile, so that no other work may share its request. */
  readonly isPrivate: boolean;
  /** True if the selector names the agent of a shared volume, which can move. */
  readonly followsVolume?: boolean;
}

/** What earlier offers have shown about an app or a group of runs. */
export interface SearchHistory {
  /** True once the likeliest agents have not sufficed. */
  isThorough: boolean;
  /** The number of matching offers that it has rejected since its last launch. */
  misses: number;
  /** True if it has passed over an agent only to keep its spread even. */
  isSpreading: boolean;
  /** The agents that its bound tasks have asked. */
  askedAgents?: Set<string>;
}

/** Returns the need of tasks that have a choice of agents, or undefined if no agent could run them. */
export function needOfTasks(
  context: ServicesContext,
  demand: PlacementDemand,
  history: SearchHistory,
  count: Pick<OfferNeed, 'agents' | 'tasks'>,
): OfferNeed | undefined {
  const { capacity, state } = context;
  const { isSpreading, isThorough, misses } = history;
  const profile = resourceProfileOf(demand.spec);
  const isRun = demand.positions !== undefined;
  if (isThorough && capacity.isKnown && capacity.of(profile).agents === 0) return undefined;
  const equalities = listEqualities(profile.fixed, state.machineNames);
  const isRare = equalities.length < profile.fixed.length && capacity.of(profile).agents <= MAX_AGENT_IDS;
  // Work that suits no agent gets one offer first, which shows the reason.
  const isListed = misses >= LIST_AFTER_MISSES || (isRare && capacity.of(profile).agents > 0);
  const isNarrowed = isListed || isSpreading || profile.sharedVolumes.length > 0;
  const isPrivate = isNarrowed || misses > 0;
  const [volume] = profile.sharedVolumes;
  const copy = volume === undefined ? undefined : state.reservations.currentCopyOf(volume);
  const counted = countedConstraintsOf(demand, () => spreadCandidatesOf(context, demand));
  const fields = constraintFieldsOf(demand.spec.constraints);
  let named: Pick<AgentSelector, 'agentIds' | 'excludedAgentIds'> = {};
  if (volume !== undefined) named = { agentIds: copy === undefined ? [] : state.inventory.locate(copy, state.agents) };
  else if (isListed) {
    const suitable = capacity
      .usableAgents(profile, context.now.unixMs)
      .filter((agent) => counted[isSpreading ? 'accept' : 'allow'](constraintValuesOf(agent, fields)));
    named = restrictTo(context, new Set(suitable.map(({ id }) => id)));
  }
  if (named.agentIds?.length === 0) return undefined;
  const full = isPrivate && named.agentIds === undefined ? counted.listFullValues(isSpreading) : [];
  const attribute_constraints = [
    ...equalities.map(([field, , value = '']) => [field, { text_equals: { value } }] as const),
    ...full.map(([field, value]) => [field, { text_not_equals: { value } }] as const),
  ]
    .slice(0, OFFER_REQUEST_LIMITS.constraints)
    .map(([field, predicate]) => ({ selector: selectorOf(field), predicate }));
  return {
    selector: {
      prefers: isRun ? 'full' : 'empty',
      withoutGpus: !profile.mayWasteGpus || (profile.sparesGpus && !isThorough),
      ...(attribute_constraints.length > 0 && { constraints: { groups: [{ attribute_constraints }] } }),
      ...named,
    },
    // The emptiest agents suit most apps, and their offers show what the others lack.
    minimum: isThorough || isRun || profile.amounts.gpus > 0 ? scalarNeedsOf(profile) : undefined,
    amounts: profile.amounts,
    // Each launch changes which agents a spread prefers.
    ...(isSpreading ? { agents: 1, tasks: 1 } : count),
    isComplete: isThorough,
    isPrivate,
    followsVolume: volume !== undefined,
  };
}

/**
 * Returns the needs of tasks that can each run on only one of `agentIds`. Each agent is asked once, at most `limit` at
 * a time, before the remaining ones are awaited together. Tasks with a reservation have no `profile`.
 */
export function needsOfBoundTasks(
  { options: { random } }: ServicesContext,
  agentIds: Iterable<string>,
  profile: ResourceProfile | undefined,
  history: SearchHistory,
  limit: number,
): readonly OfferNeed[] {
  const asked: string[] = [];
  let others: string[] = [];
  for (const id of agentIds) {
    (history.askedAgents?.has(id) === true ? asked : others).push(id);
    if (others.length === BATCHES_TO_DRAW_FROM * limit) break;
  }
  history.askedAgents ??= new Set();
  if (others.length === 0) {
    // If most agents had room, the rest were probably on offer to another role, and deserve another round.
    if (asked.length <= limit || 2 * asked.length > history.askedAgents.size)
      return awaitAgents(asked, limit, profile && scalarNeedsOf(profile));
    history.askedAgents.clear();
    others = asked;
  }
  const first = Math.floor(random.next() * Math.max(0, others.length - limit));
  const batch = others.slice(first, first + limit);
  for (const id of batch) history.askedAgents.add(id);
  return awaitAgents(batch, limit).map((need) => ({ ...need, isComplete: false, isPrivate: false }));
}

export function needsOfVolumes(
  context: ServicesContext,
  searches: readonly VolumeSearch[],
  limit: number,
): readonly OfferNeed[] {
  const lists = searches.map((search) => search.listAgentIds());
  const choices = lists
    .filter(({ length }) => length > 1)
    .map((ids): OfferNeed => {
      const selector = { prefers: 'empty', ...restrictTo(context, new Set(ids)) } as const;
      return { selector, tasks: 1, agents: 1, isComplete: true, isPrivate: true };
    });
  return [...awaitAgents(lists.filter(({ length }) => length === 1).flat(), limit), ...choices];
}

function awaitAgents(ids: readonly string[], limit: number, minimum?: OfferNeed['minimum']): readonly OfferNeed[] {
  const distinct = [...new Set(ids)];
  const length = Math.ceil(distinct.length / MAX_AGENT_IDS);
  return Array.from({ length }, (_, i) => {
    const agentIds = distinct.slice(i * MAX_AGENT_IDS, (i + 1) * MAX_AGENT_IDS);
    const agents = Math.min(agentIds.length, Math.ceil(limit / length));
    return {
      selector: { prefers: 'empty', agentIds },
      minimum,
      agents,
      tasks: agents,
      isComplete: true,
      isPrivate: true,
    };
  });
}

/** Names the suitable agents or, if they are too many, as many of the others as a request can hold. */
function restrictTo({ state }: ServicesContext, suitable: ReadonlySet<string>) {
  if (suitable.size <= MAX_AGENT_IDS) return { agentIds: [...suitable] };
  return { excludedAgentIds: [...state.agents.keys()].filter((id) => !suitable.has(id)).slice(0, MAX_AGENT_IDS) };
}

function spreadCandidatesOf({ capacity, now, state }: ServicesContext, demand: PlacementDemand) {
  const { agents, region } = state;
  return listSpreadCandidates(demand, { agents, agentsVersion: capacity, at: now.unixMs, region });
}

/** Returns the candidates of the demand's spread, without those that it prefers now. */
export function listSecondChoices(context: ServicesContext, demand: PlacementDemand): readonly ConstraintValues[] {
  const candidates = spreadCandidatesOf(context, demand);
  const counted = countedConstraintsOf(demand, () => candidates);
  return candidates.filter((values) => !counted.accept(values));
}
