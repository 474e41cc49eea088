/**
 * Lets a volume that needs room claim it as an app would. Otherwise batch work, which refills whatever is freed, could
 * keep a first release or a restore waiting forever.
 */
import { fromMilli } from '../../../offers/resources/resource-value.js';
import { buildTaskSize } from '../../placement/capacity.js';
import type { QueueRank } from '../../placement/queue-order.js';
import { pinnedProfileOf } from '../../placement/resource-profile.js';
import type { TaskTemplate } from '../../spec/app-spec.js';
import type { ClaimCandidate } from '../protocol/job-hooks.js';
import type { VolumeSearch } from '../step/context.js';

const EMPTY_TEMPLATE = {
  ...{ instances: 1, executor: '', env: {}, secrets: {}, labels: {}, constraints: [], fetch: [], networks: [] },
  ...{ portDefinitions: [], requirePorts: false, healthChecks: [] },
};

export function listVolumeClaimCandidates(searches: readonly VolumeSearch[]): readonly (ClaimCandidate & QueueRank)[] {
  return searches.flatMap(({ listAgentIds, room, role }) => {
    // A volume with no further task to start beside it needs only disk space, and waits for an ordinary offer.
    if (room === undefined || room.amounts.cpus === 0) return [];
    const { amounts, id, key, priority } = room;
    const spec: TaskTemplate = { ...EMPTY_TEMPLATE, ...buildTaskSize((name) => fromMilli(amounts[name])), id, role };
    const buildDemand = () => {
      const task = { instanceId: key, taskId: key, since: 0, isReplacement: false };
      const pinned = new Map(listAgentIds().map((agentId) => [agentId, task]));
      return { id, spec, configId: key, waiting: [], pinned, placed: [], launching: 0 };
    };
    const rank = { id, priority, since: 0, live: 0, isReplacement: false };
    return { ...rank, key, spec, profile: pinnedProfileOf(spec), isApp: true, countWaiting: () => 1, buildDemand };
  });
}
