/** Explains why the reservation of an app with persistent volumes has not been enlarged yet. */

import { formatCountWithNoun } from '../../base/text/format.js';
import { sh } from '../../base/text/shell-word.js';
import type { OperatorClient } from '../../client/operator-client.js';
import { describeGrowth, describeResize } from '../../services/api/messages/reservation-messages.js';
import type { ReservationStatus, ResizeObstacle } from '../../services/api/records/reservations.js';
import type { AppReport } from '../../services/api/reports.js';
import type { WhyExplanation } from '../fields/health/problems.js';
import { advertisedHostOf, appDisplayName } from '../fields/services/app-name.js';
import { shortInstanceId } from '../fields/services/app-volumes.js';
import { requestPlacementExplanation } from './explain-unplaced.js';
import { buildPlacementQuery } from './placement-query.js';

const MOVE_DATA = 'with volume export and volume import';

const OBSTACLE_STEPS: Readonly<Record<ResizeObstacle['kind'], string>> = {
  'mount-disk': `Keep its size, or move the data to a larger disk ${MOVE_DATA}.`,
  'other-principal': `Keep its size, or move the data to new volumes ${MOVE_DATA}.`,
  'volume-missing':
    'Export its other volumes. Then import them, with a backup of the missing one, on another agent with volume import --agent.',
  unlisted: 'Check that all masters are upgraded, and that the agent still has the reservation.',
  'growth-failed': 'Fix the cause, then try again with app restart --force.',
};

/** Returns undefined if no resize is pending. */
export async function explainResizeWait(
  report: AppReport,
  client: Pick<OperatorClient, 'why'>,
  signal: AbortSignal,
): Promise<WhyExplanation | undefined> {
  const { id, instances = [], reservations = [], rollout } = report;
  const [first, ...others] = reservations.filter(({ resize }) => resize !== undefined);
  if (first?.resize === undefined) return undefined;
  const name = appDisplayName(id);
  const isRunning = instances.some((one) => one.id === first.instanceId && one.phase === 'running');
  const quota = await findQuotaReason(first, client, signal);
  const { needed } = first.resize;
  // What the last offer lacked says nothing about the agent if quota has made that offer small.
  const cause =
    quota !== undefined && needed !== undefined
      ? describeGrowth(needed, first.place.host)
      : describeResize(first, first.resize);
  const sentences = [
    `Instance ${shortInstanceId(first)} of ${name} ${isRunning ? 'keeps running its old definition' : 'cannot start its definition yet'}: ${cause}.`,
    quota && `Quota withholds the resources: ${quota}.`,
    others.length > 0 && `${formatCountWithNoun(others.length, 'other reservation')} must also grow.`,
  ];
  const mayAbort = rollout?.state === 'rolling' && rollout.from !== undefined && rollout.from !== rollout.to;
  return {
    summary: sentences.filter(Boolean).join(' '),
    first_step: quota === undefined ? firstStepFor(first) : `Raise the quota of role ${first.role}, or request less.`,
    commands: [
      quota === undefined ? sh`mesoctl agent show ${first.place.host}` : 'mesoctl quota list',
      ...(mayAbort ? [sh`mesoctl app abort ${name}`] : []),
    ],
  };
}

function firstStepFor({ obstacle, place, resize = {} }: ReservationStatus): string {
  if (obstacle !== undefined) return `Return ${place.host} to service, or move the data ${MOVE_DATA}.`;
  if (resize.obstacle !== undefined) return OBSTACLE_STEPS[resize.obstacle.kind];
  if (resize.failure !== undefined && resize.missing === undefined) return 'Fix the cause. The resize is retried.';
  if (resize.needed === undefined) return 'Wait.';
  return `Free these resources on ${place.host}, request less, or move the data to another agent ${MOVE_DATA}.`;
}

/** Queries the master, because an offer does not show whether quota or other tasks have made it small. */
async function findQuotaReason(
  { obstacle, place, resize = {}, role }: ReservationStatus,
  client: Pick<OperatorClient, 'why'>,
  signal: AbortSignal,
): Promise<string | undefined> {
  if (resize.needed === undefined || (obstacle ?? resize.obstacle) !== undefined) return undefined;
  const { cpus, disk, gpus, mem } = resize.needed;
  if (cpus + disk + gpus + mem === 0) return undefined;
  const call = buildPlacementQuery({ cpus, disk, gpus, mem }, role, [`hostname=${advertisedHostOf(place)}`]);
  const { reasons = [] } = await requestPlacementExplanation(client, call, undefined, signal);
  return reasons.find(({ code }) => code === 'QUOTA_LIMIT' || code === 'HEADROOM')?.message;
}
