/** Places a gang: one member on each of N agents, or none at all. */
import { assertPresent } from '../../../base/assert.js';
import { groupBy } from '../../../base/group-by.js';
import type { InstancePlacement } from '../../records/instances.js';
import type { TaskTemplate } from '../../spec/app-spec.js';
import { isOnHostNetwork } from '../../spec/app-traits.js';
import { CountedConstraints, constraintFieldsOf } from '../counted-constraints.js';
import { type AgentProperties, constraintValuesOf } from '../field-value.js';
import { markOfferUsed, type OpenOffer } from '../open-offer.js';
import type { PlacedTask, PlacementDemand, PlacementInput } from '../placement.js';
import { fitsOffer, resourceProfileOf } from '../resource-profile.js';
import { placeOnOffer } from './launch.js';

/** Returns the members in the order of their ranks, or nothing if `offers` do not suffice. Earlier offers are preferred. */
export function* placeGang(
  demand: PlacementDemand,
  offers: readonly OpenOffer[],
  input: PlacementInput,
): Generator<undefined, readonly PlacedTask[], undefined> {
  const { spec, waiting } = demand;
  const leader = { ...demand, spec: withLeaderPort(spec) };
  const offersFor = (own: TaskTemplate) =>
    offers.filter((offer) => fitsOffer(resourceProfileOf(own), offer, input.region));
  const withPort = offersFor(leader.spec);
  const byAgent = groupBy([...withPort, ...offersFor(spec)], ({ agentId }) => agentId);
  const candidates = Array.from(byAgent.values(), ([first]) => first);
  const chosen = chooseGangAgents(demand, candidates, (offer) => offer.agentProperties);
  if (chosen[0] === undefined || !withPort.includes(chosen[0])) return [];
  const hosts = chosen.map(({ agentProperties }) => agentProperties.host).join(',');
  const fields = constraintFieldsOf(spec.constraints);
  const members: PlacedTask[] = [];
  for (const [rank, offer] of chosen.entries()) {
    const envOf = (place: InstancePlacement) => ({
      MESOCTL_RANK: String(rank),
      MESOCTL_SIZE: String(chosen.length),
      MESOCTL_HOSTS: hosts,
      MESOCTL_LEADER: leaderAddressOf(members[0]?.place ?? place),
    });
    markOfferUsed(offer);
    const member = { demand: rank === 0 ? leader : demand, next: waiting[rank], envOf };
    members.push(placeOnOffer(member, offer, constraintValuesOf(offer.agentProperties, fields), input));
    yield;
  }
  return members;
}

/**
 * Chooses an agent for each member, so that the constraints that count tasks hold. Returns nothing if it finds too few.
 * The choice is greedy, except that it tries each value of a CLUSTER field.
 */
export function chooseGangAgents<Agent>(
  { placed, spec, waiting }: PlacementDemand,
  agents: readonly Agent[],
  propertiesOf: (agent: Agent) => AgentProperties,
): readonly Agent[] {
  const { constraints } = spec;
  const fields = constraintFieldsOf(constraints);
  const shared = constraintFieldsOf(constraints.filter(([, operator]) => operator === 'CLUSTER'));
  const all = agents.map((agent) => ({ agent, values: constraintValuesOf(propertiesOf(agent), fields) }));
  for (const group of groupBy(all, ({ values }) => JSON.stringify(shared.map((field) => values[field]))).values()) {
    const candidates = () => group.map(({ values }) => values);
    const counted = new CountedConstraints(constraints, { placed, total: placed.length + waiting.length, candidates });
    const left = [...group];
    const chosen: Agent[] = [];
    while (chosen.length < waiting.length) {
      const next =
        left.find(({ values }) => counted.accept(values)) ?? left.find(({ values }) => counted.allow(values));
      if (next === undefined) break;
      left.splice(left.indexOf(next), 1);
      counted.add(next.values);
      chosen.push(next.agent);
    }
    if (chosen.length === waiting.length) return chosen;
  }
  return [];
}

/** Adds the port of MESOCTL_LEADER as the last port. In a container network, it is mapped to the same number. */
export function withLeaderPort(spec: TaskTemplate): TaskTemplate {
  if (isOnHostNetwork(spec)) return { ...spec, portDefinitions: [{ port: 0, protocol: 'tcp' }] };
  const container = spec.container ?? { type: 'MESOS', volumes: [] };
  const mapping = { containerPort: 0, hostPort: 0, servicePort: 0, protocol: 'tcp' } as const;
  return { ...spec, container: { ...container, portMappings: [...(container.portMappings ?? []), mapping] } };
}

function leaderAddressOf({ host, ports }: InstancePlacement): string {
  const port = assertPresent(ports.at(-1), 'rank 0 of a gang must have a port');
  return `${host.includes(':') ? `[${host}]` : host}:${port}`;
}
