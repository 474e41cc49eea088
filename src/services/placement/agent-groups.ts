/** Groups the agents that placement cannot tell apart, so that a profile is tested once for each group. */
import { getOrInsert } from '../../base/get-or-insert.js';
import { isDeepEqual } from '../spec/configuration.js';
import { agentConstraintValue } from './field-value.js';
import type { SchedulerAgent } from './scheduler-agent.js';

/**
 * How placement uses each field of an agent. `group`: it may decide whether any profile suits the agent. `agent`: it
 * matters only to constraints, or to the agent's availability. `unused`: it must not be read from `ClusterCapacity`.
 */
const FIELD_USES: Readonly<Record<keyof SchedulerAgent, 'agent' | 'group' | 'unused'>> = {
  total: 'group',
  region: 'group',
  features: 'group',
  // These two follow from `features`.
  isTeamRole: 'agent',
  excludedScopes: 'agent',
  id: 'agent',
  host: 'agent',
  machineName: 'agent',
  ip: 'agent',
  zone: 'agent',
  attributes: 'agent',
  full: 'agent',
  isStuck: 'unused',
  isAway: 'agent',
  isDraining: 'agent',
  isRecovered: 'agent',
  isUnreachable: 'agent',
  launchFault: 'agent',
  isShortOfMemory: 'agent',
  unavailableAt: 'agent',
  hasPendingOperations: 'unused',
  silentSince: 'unused',
  reserved: 'unused',
  volumes: 'unused',
  storage: 'unused',
};
const FIELDS = Object.keys(FIELD_USES) as readonly (keyof SchedulerAgent)[];
const GROUP_FIELDS = FIELDS.filter((field) => FIELD_USES[field] === 'group');
const groupKeys = new WeakMap<SchedulerAgent, string>();
const featuresIds = new WeakMap<object, number>();
let lastFeaturesId = 0;

/** Sets of features are interned, so a number can stand for each in a key. */
function featuresIdOf({ features }: SchedulerAgent): number | undefined {
  return features && getOrInsert(featuresIds, features, () => ++lastFeaturesId);
}

export interface AgentGroup {
  readonly sample: SchedulerAgent;
  /** The positions of the members in the list of all agents. */
  readonly positions: number[];
}

export function isSameForPlacement(a: SchedulerAgent, b: SchedulerAgent): boolean {
  return FIELDS.every((field) => FIELD_USES[field] === 'unused' || isDeepEqual(a[field], b[field]));
}

/**
 * Groups agents by size, capabilities, region and the given constraint fields. Other attributes do not split a group,
 * so a thousand racks cost nothing unless a profile selects racks.
 */
export function groupAgents(agents: readonly SchedulerAgent[], fields: readonly string[]): readonly AgentGroup[] {
  const byKey = new Map<string, Map<string | undefined, AgentGroup>>();
  agents.forEach((agent, position) => {
    const key = getOrInsert(groupKeys, agent, () =>
      JSON.stringify(GROUP_FIELDS.map((field) => (field === 'features' ? featuresIdOf(agent) : agent[field]))),
    );
    const values = fields.map((field) => agentConstraintValue(agent, field));
    const value = values.length > 1 ? JSON.stringify(values) : values[0];
    const groups = getOrInsert(byKey, key, () => new Map());
    getOrInsert(groups, value, () => ({ sample: agent, positions: [] })).positions.push(position);
  });
  return [...byKey.values()].flatMap((groups) => [...groups.values()]);
}
