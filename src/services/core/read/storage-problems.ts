/** The problems of volumes with a class, and of the agents that mount them. Pure; times are Unix ms. */

import { groupBy } from '../../../base/group-by.js';
import { sh } from '../../../base/text/shell-word.js';
import { explainNetworkFailure, explainStranding } from '../../api/messages/network-volume-messages.js';
import type { SchedulerAgent } from '../../placement/scheduler-agent.js';
import type { App } from '../../records/apps.js';
import { GRACE_MS } from '../../records/grace-periods.js';
import { uuidOf } from '../../records/instance-id.js';
import { SEVERITIES, type ServiceProblem } from '../../records/problems.js';
import { type ReservationStatus, sharedVolumeIn } from '../../records/reservations.js';
import { sharedVolumesOf } from '../../spec/shared-volumes.js';
import type { ServicesView } from '../model/view.js';

/** Returns at most one problem for each instance or shared volume, whether or not its app runs or still exists. */
export function listNetworkVolumeProblems(view: ServicesView, now: number) {
  return view.networkReservations().flatMap((copy) => {
    const problem = findProblem(view, copy, now);
    return problem ? { copy, problem } : [];
  });
}

/** Returns the first problem of the app's volumes, for the reports of that app. The problem list names the volume instead. */
export function findAppNetworkProblem(view: ServicesView, { spec }: App, now: number): ServiceProblem | undefined {
  const shared = sharedVolumesOf(spec).flatMap((volume) => view.sharedVolumeOf(volume).current ?? []);
  const own = spec.volumeClasses ? view.reservationsOf(spec.id) : [];
  const [first] = [...shared, ...own].flatMap((copy) => findProblem(view, copy, now) ?? []);
  return first && { ...first, kind: 'app', id: spec.id, summary: `has a volume that ${first.summary}` };
}

function findProblem(view: ServicesView, copy: ReservationStatus, now: number): ServiceProblem | undefined {
  const { appId, instanceId, isStranded, networkVolumes, place } = copy;
  if (networkVolumes === undefined) return undefined;
  const failed = networkVolumes.find(
    ({ failure }) => failure && (failure.fault === 'wrong-data' || now - failure.since >= GRACE_MS.volumeFailure),
  );
  const wait = isStranded ? explainStranding(copy) : explainNetworkFailure(copy, failed);
  if (wait === undefined) return undefined;
  const code = isStranded ? 'volume-stranded' : 'volume-failing';
  return {
    kind: 'volume',
    id: sharedVolumeIn(copy) ? appId : `${appId}/${uuidOf(instanceId).slice(0, 8)}`,
    code,
    severity: SEVERITIES[code],
    summary: isStranded ? `is stranded on ${place.host}` : `fails to ${failed?.failure?.operation}`,
    cause: wait.cause,
    since: (isStranded ? view.awaySinceOf(place.agentId) : failed?.failure?.since) ?? now,
    agentId: place.agentId,
    advice: wait.advice,
  };
}

/** Returns each group of connected agents that report the same node ID for one plugin. */
export function findDuplicateNodes(agents: Iterable<SchedulerAgent>) {
  const all = [];
  for (const agent of agents)
    if (agent.storage !== undefined && agent.isAway !== true)
      for (const { nodeId, plugin } of agent.storage.nodes) all.push({ agent, nodeId, plugin });
  return [...groupBy(all, ({ nodeId, plugin }) => JSON.stringify([plugin, nodeId])).values()]
    .filter(({ length }) => length > 1)
    .map((group) => ({ ...group[0], agents: group.map(({ agent }) => agent) }));
}

export function listDuplicateNodeProblems({ agents }: ServicesView, now: number): readonly ServiceProblem[] {
  const code = 'duplicate-node-id';
  return findDuplicateNodes(agents.values()).map(({ agent, agents: group, nodeId, plugin }) => ({
    kind: 'agent',
    id: agent.host,
    code,
    severity: SEVERITIES[code],
    summary: `shares its CSI node ID, and gets no volumes of ${plugin}`,
    cause: `${group.map(({ host }) => host).join(' and ')} report the node ID ${JSON.stringify(nodeId)}, so the provider cannot tell them apart`,
    since: now,
    agentId: agent.id,
    advice: {
      text: 'Give the plugin a different node ID on each machine, and restart it and the agent. Only one agent of a machine can use a plugin.',
      commands: group.map(({ host }) => sh`mesoctl agent show ${host}`),
    },
  }));
}
