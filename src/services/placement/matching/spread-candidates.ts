/** Collects the constraint values of usable agents, which are the candidates for GROUP_BY without a group count. */
import type { AgentDockerSupport } from '../../spec/images/docker-requirements.js';
import { type AgentProperties, constraintValuesOf } from '../field-value.js';
import { isAgentLeaving, type OpenOffer } from '../open-offer.js';
import type { PlacementInput } from '../placement.js';
import { agentSuitsProfile, type ResourceProfile } from '../resource-profile.js';
import type { ConstraintValues } from '../spread.js';

export class SpreadCandidates {
  readonly #input: PlacementInput;
  readonly #offers: readonly OpenOffer[];
  readonly #found = new Map<string, readonly ConstraintValues[]>();

  constructor(input: PlacementInput, offers: readonly OpenOffer[]) {
    this.#input = input;
    this.#offers = offers;
  }

  /**
   * Returns the distinct constraint values of the agents currently eligible for the profile, regardless of their free
   * resources.
   */
  of(profile: ResourceProfile, fields: readonly string[]): readonly ConstraintValues[] {
    const key = [...fields, profile.key].join('\n');
    const known = this.#found.get(key);
    if (known !== undefined) return known;
    const distinct = new Map<string, ConstraintValues>();
    for (const { agentProperties, support } of this.#usableAgents()) {
      if (!agentSuitsProfile(profile, agentProperties, support, this.#input.region)) continue;
      const values = constraintValuesOf(agentProperties, fields);
      distinct.set(fields.map((field) => values[field]).join('\0'), values);
    }
    const found = [...distinct.values()];
    this.#found.set(key, found);
    return found;
  }

  /**
   * Yields the usable agents from both the agent list and the offers, because an offer can arrive before the master
   * reports its agent.
   */
  *#usableAgents(): Iterable<{ readonly agentProperties: AgentProperties; readonly support: AgentDockerSupport }> {
    const { agents, at } = this.#input;
    for (const agent of agents.values())
      if (agent.isAway !== true && !isAgentLeaving(agent, at)) yield { agentProperties: agent, support: agent };
    for (const offer of this.#offers)
      if (!offer.isLeaving) yield { agentProperties: offer.agentProperties, support: offer };
  }
}
