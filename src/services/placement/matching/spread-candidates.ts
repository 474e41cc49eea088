/** Collects the constraint values of usable agents, which are the candidates for GROUP_BY without a group count. */
import { constraintFieldsOf } from '../counted-constraints.js';
import { constraintValuesOf } from '../field-value.js';
import { isAgentLeaving, type OpenOffer } from '../open-offer.js';
import type { PlacementDemand, PlacementInput } from '../placement.js';
import { agentSuitsProfile, resourceProfileOf, suitabilityKeyOf } from '../resource-profile.js';
import type { SchedulerAgent } from '../scheduler-agent.js';
import type { ConstraintValues } from '../spread.js';

const MAX_CACHED_LISTS = 64;

interface Candidates {
  readonly values: readonly ConstraintValues[];
  /** The candidate whose maintenance begins first, which outdates the list. */
  readonly firstToLeave: SchedulerAgent | undefined;
}

const cache = new WeakMap<object, Map<string, Candidates>>();

/**
 * Returns the distinct constraint values of the agents that are eligible for the demand, regardless of their free
 * resources. `offers` count too, because an offer can arrive before the master reports its agent.
 */
export function listSpreadCandidates(
  { spec, spreadOver }: PlacementDemand,
  input: Pick<PlacementInput, 'agents' | 'agentsVersion' | 'at' | 'region'>,
  offers: readonly OpenOffer[] = [],
): readonly ConstraintValues[] {
  if (spreadOver !== undefined) return spreadOver;
  const { agents, agentsVersion = input, at, region } = input;
  const [profile, fields] = [resourceProfileOf(spec), constraintFieldsOf(spec.constraints)];
  const lists = cache.get(agentsVersion) ?? new Map<string, Candidates>();
  const key = [...fields, suitabilityKeyOf(profile)].join('\n');
  let known = lists.get(key);
  if (known === undefined || (known.firstToLeave !== undefined && isAgentLeaving(known.firstToLeave, at))) {
    const isUsable = (agent: SchedulerAgent) =>
      agent.isAway !== true && !isAgentLeaving(agent, at) && agentSuitsProfile(profile, agent, agent, region);
    known = collect([...agents.values()].filter(isUsable), fields);
    if (lists.size >= MAX_CACHED_LISTS) lists.clear();
    cache.set(agentsVersion, lists.set(key, known));
  }
  const unlisted = offers
    .filter(({ agentId, isLeaving }) => !isLeaving && (!agents.has(agentId) || agents.get(agentId)?.isAway === true))
    .filter((offer) => agentSuitsProfile(profile, offer.agentProperties, offer, region))
    .map(({ agentProperties }) => constraintValuesOf(agentProperties, fields));
  return unlisted.length === 0 ? known.values : [...known.values, ...unlisted];
}

function collect(agents: readonly SchedulerAgent[], fields: readonly string[]): Candidates {
  const distinct = new Map<string, ConstraintValues>();
  let firstToLeave: SchedulerAgent | undefined;
  for (const agent of agents) {
    const values = constraintValuesOf(agent, fields);
    distinct.set(fields.map((field) => values[field]).join('\0'), values);
    if ((agent.unavailableAt ?? Infinity) < (firstToLeave?.unavailableAt ?? Infinity)) firstToLeave = agent;
  }
  return { values: [...distinct.values()], firstToLeave };
}
