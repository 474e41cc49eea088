/** The problems of volumes with a class, and of the agents that mount them. Pure; times are Unix ms. */

import { groupBy } from '../../../base/group-by.js';
import { sh } from '../../../base/text/shell-word.js';
import {
  explainFailover,
  explainMove,
  explainNetworkFailure,
  explainStranding,
  type NetworkWait,
  volumeReferenceOf,
} from '../../api/messages/network-volume-messages.js';
import type { App } from '../../records/apps.js';
import { GRACE_MS } from '../../records/grace-periods.js';
import { SEVERITIES, type ServiceProblem } from '../../records/problems.js';
import type { ReservationStatus } from '../../records/reservations.js';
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
  const { failsOver, isStranded, moveObstacle, networkVolumes, place } = copy;
  if (networkVolumes === undefined) return undefined;
  const toProblem = (code: ServiceProblem['code'], summary: string, wait: NetworkWait | undefined, since = now) => {
    const subject = { kind: 'volume', id: `/${volumeReferenceOf(copy)}`, agentId: place.agentId } as const;
    return { ...subject, code, severity: SEVERITIES[code], summary, cause: wait?.cause, since, advice: wait?.advice };
  };
  if (isStranded) {
    const wait = failsOver ? explainFailover(copy) : explainStranding(copy);
    if (wait.code === 'starting') return undefined;
    return toProblem('volume-stranded', `is stranded on ${place.host}`, wait, view.awaySinceOf(place.agentId));
  }
  for (const volume of networkVolumes) {
    const { fault, operation, since = now } = volume.failure ?? {};
    if (fault === 'wrong-data' || now - since >= GRACE_MS.volumeFailure)
      return toProblem('volume-failing', `fails to ${operation}`, explainNetworkFailure(copy, volume), since);
  }
  // The service may still be running, so its verdict does not mention the move. A plan has warned of local data.
  if (moveObstacle === undefined || moveObstacle.kind === 'local-data') return undefined;
  return toProblem('volume-failing', 'cannot move', explainMove(copy));
}

/** Returns a problem for each group of connected agents that report the same node ID for one plugin. */
export function listDuplicateNodeProblems({ agents }: ServicesView, now: number): readonly ServiceProblem[] {
  const nodes = [];
  for (const agent of agents.values())
    if (agent.storage !== undefined && agent.isAway !== true)
      for (const { nodeId, plugin } of agent.storage.nodes) nodes.push({ agent, nodeId, plugin });
  const code = 'duplicate-node-id';
  return [...groupBy(nodes, ({ nodeId, plugin }) => `${plugin} ${nodeId}`).values()].flatMap((group) => {
    if (group.length === 1) return [];
    const [{ agent, nodeId, plugin }] = group;
    const hosts = group.map((one) => one.agent.host);
    return {
      kind: 'agent',
      id: agent.host,
      code,
      severity: SEVERITIES[code],
      summary: `shares its CSI node ID, and gets no volumes of ${plugin}`,
      cause: `${hosts.join(' and ')} report the node ID ${JSON.stringify(nodeId)}, so the provider cannot tell them apart`,
      since: now,
      agentId: agent.id,
      advice: {
        text: 'Give the plugin a different node ID on each machine, and restart it and the agent. Only one agent of a machine can use a plugin.',
        commands: hosts.map((host) => sh`mesoctl agent show ${host}`),
      },
    };
  });
}
