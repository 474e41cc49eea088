/** Functions on the homes of an app: the agents on which its instances have written to host paths. Pure. */

import type { HostPathHomes } from '../../records/apps.js';
import type { Instance, InstancePlacement } from '../../records/instances.js';
import { dataHostPathsOf } from '../../spec/app-traits.js';
import type { AppEntry } from './app-entry.js';
import type { ServicesState } from './services-state.js';

export type Home = HostPathHomes['agents'][number];

/** Follows a machine that has registered under a new agent id, and names one of which only the id was known. */
export function locate({ agents, hasAgentList }: ServicesState, home: Home): Home {
  const known = agents.get(home.agentId);
  if (known !== undefined && home.host === home.agentId) return { ...home, host: known.host };
  if (!hasAgentList || (known !== undefined && known.isUnreachable !== true)) return home;
  const [same, other] = [...agents.values()].filter(({ host, isAway }) => host === home.host && !isAway);
  return same === undefined || other !== undefined ? home : { ...home, agentId: same.id };
}

export function hasHostData(appEntry: AppEntry, configId: string): boolean {
  return dataHostPathsOf((appEntry.appOf(configId) ?? appEntry.app).spec).length > 0;
}

/** Returns the placements of the instances, except those that are being replaced on another agent. */
export function placesOf(instances: readonly Instance[]): readonly InstancePlacement[] {
  return instances.flatMap(({ isEvacuating, leavingAt, phase, place }) =>
    place === undefined || phase === 'replaced' || isEvacuating || leavingAt !== undefined ? [] : place,
  );
}

/** Removes one item of `all` for each item of `taken` that is on the same agent. */
export function subtract<T extends Home>(all: readonly T[], taken: readonly Home[]): T[] {
  const counts = new Map<string, number>();
  for (const { agentId } of taken) counts.set(agentId, (counts.get(agentId) ?? 0) + 1);
  return all.filter(({ agentId }) => {
    const count = counts.get(agentId) ?? 0;
    counts.set(agentId, count - 1);
    return count <= 0;
  });
}
