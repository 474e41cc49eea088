/** Finds what the agents lack for an app's waiting instances, whatever they have offered. Pure. */

import type { ClusterCapacity } from '../../placement/capacity.js';
import { findExcludingFeature, resourceProfileOf } from '../../placement/resource-profile.js';
import type { FullAgents, LaunchQueueStatus } from '../../records/queues.js';
import type { ServicesView } from '../model/view.js';
import type { AppEntry } from './app-entry.js';

const MAX_NAMED_AGENTS = 10;

type Cluster = Pick<ServicesView, 'agents' | 'region' | 'reservationsOf'> & { readonly capacity: ClusterCapacity };

export function findWaitObstacles(cluster: Cluster, appEntry: AppEntry) {
  const { capacity } = cluster;
  const lackedByAll = capacity.isKnown ? capacity.of(resourceProfileOf(appEntry.app.spec)).missingFeature : undefined;
  return {
    fullAgents: findFullAgents(cluster, appEntry),
    missingFeature: lackedByAll ?? findMissingFeature(cluster, appEntry),
    isUnsupported: lackedByAll && true,
    largestAgent: findLargestAgent(cluster, appEntry),
  };
}

function findLargestAgent({ capacity }: Cluster, { app: { spec } }: AppEntry): LaunchQueueStatus['largestAgent'] {
  if (spec.allAgents === true || !capacity.isKnown) return undefined;
  const { agents, largest, suitable } = capacity.of(resourceProfileOf(spec));
  return agents === 0 && suitable > 0 ? largest : undefined;
}

function findMissingFeature(cluster: Cluster, { app, offers }: AppEntry): LaunchQueueStatus['missingFeature'] {
  const profile = resourceProfileOf(app.spec);
  if (profile.features.length === 0) return undefined;
  const homes = cluster.reservationsOf(app.spec.id).map(({ place }) => place.agentId);
  const ids = [...homes, ...offers.lastUnused.map(({ offer }) => offer.agent_id.value)];
  const agents = ids.flatMap((id) => cluster.agents.get(id) ?? []);
  return findExcludingFeature(profile, agents, cluster.region);
}

function findFullAgents({ agents, region }: Cluster, { app, slots }: AppEntry): FullAgents | undefined {
  if (slots === undefined || slots.byState.full.size === 0) return undefined;
  const first = [...slots.byState.full].slice(0, MAX_NAMED_AGENTS).map((agentId) => ({
    agentId,
    host: agents.get(agentId)?.host ?? agentId,
    reason: slots.rejections.get(agentId),
    missingFeature: findExcludingFeature(resourceProfileOf(app.spec), [agents.get(agentId) ?? []].flat(), region),
  }));
  return { count: slots.byState.full.size, first };
}
