/** Finds what keeps the instances of an app from being ready. The verdict and the problem list both report it. Pure. */

import { findFailedCheck } from '../api/messages/failed-check.js';
import { describeOfferRejections, formatFullAgents } from '../api/messages/offer-rejections.js';
import {
  describeAgentObstacle,
  describeResize,
  describeRestartBlocker,
  describeRestoreWait,
} from '../api/messages/reservation-messages.js';
import { describeUnavailableSecret } from '../api/messages/secret-messages.js';
import { type Instance, taskIdOf } from '../api/records/instances.js';
import type { AppReport } from '../api/reports.js';
import type { VerdictCode } from '../api/verdict.js';
import { hasPersistentVolumes } from '../spec/app-traits.js';
import { currentStreakOf } from './failure-streak.js';

type InstanceFacts = Instance & { readonly isAgentAway?: true | undefined };

export interface AppFacts
  extends Pick<
    AppReport,
    | 'awaitedSecret'
    | 'deployments'
    | 'heldInstance'
    | 'lastFailure'
    | 'outdated'
    | 'ready'
    | 'reservations'
    | 'rollout'
    | 'spec'
    | 'updateBlocker'
    | 'wait'
    | 'wanted'
  > {
  readonly isDeleting: boolean;
  /** True until the current configuration has passed its stability period. */
  readonly isUnproven: boolean;
  /** True if the app has no earlier version. */
  readonly isFirstVersion: boolean;
  /** The instances for which `isLiveInstance` is true. */
  readonly instances: readonly InstanceFacts[];
}

export interface Obstacle {
  readonly code: VerdictCode;
  /** A clause, such as `node-3 is unreachable`, or the message of a task. */
  readonly cause: string;
  readonly taskId?: string | undefined;
}

/** How long an instance waits for an agent before it counts as unplaced. Most are placed sooner. */
const UNPLACED_AFTER_MS = 3_000;
/** How long a task failure is reported. */
export const RECENT_FAILURE_MS = 60_000;

/** Whether the instance is not being stopped. An `instances: all` app also needs none on an unreachable agent. */
export function isLiveInstance({ allAgents }: AppFacts['spec'], { phase }: Pick<Instance, 'phase'>): boolean {
  return phase !== 'stopping' && !(phase === 'unreachable' && allAgents === true);
}

/** Returns undefined if no cause is known, as for a task that is merely starting. */
export function findObstacle(app: AppFacts, now: number): Obstacle | undefined {
  const { awaitedSecret, rollout, updateBlocker } = app;
  if (awaitedSecret !== undefined)
    return { code: 'secret-unavailable', cause: describeUnavailableSecret(awaitedSecret) };
  const ofMachines = findVolumeObstacle(app) ?? findAgentObstacle(app);
  if (ofMachines !== undefined) return ofMachines;
  if (rollout?.state === 'blocked')
    return { code: 'awaiting-dependency', cause: rollout.reason ?? 'it is waiting for its dependencies' };
  if (rollout?.state === 'rolling' && updateBlocker !== undefined) return { code: 'unplaced', cause: updateBlocker };
  return findQueueObstacle(app, now) ?? findCheckObstacle(app) ?? findRecentFailure(app, now);
}

function findVolumeObstacle({ instances, reservations = [], rollout, wait }: AppFacts): Obstacle | undefined {
  const code = 'volume-unavailable';
  const idle = new Set(instances.filter(({ phase }) => phase !== 'running').map(({ id }) => id));
  for (const reservation of reservations.filter(({ instanceId }) => idle.has(instanceId))) {
    const { full, isImporting, isOutdated, obstacle, place } = reservation;
    const cause =
      describeRestoreWait(reservation) ??
      (isOutdated && `its volumes on ${place.host} are the outdated copy of a move`) ??
      (obstacle && `its volumes are on ${place.host}, which ${describeAgentObstacle(obstacle, full)}`) ??
      (isImporting && `an import into its volumes on ${place.host} has not finished`);
    if (cause !== undefined) return { code, cause };
  }
  const isAwaited = wait === undefined ? rollout?.state === 'rolling' : wait.delayLeftMs === 0;
  const resized = isAwaited ? reservations.find(({ resize }) => resize !== undefined) : undefined;
  return resized?.resize && { code, cause: describeResize(resized, resized.resize) };
}

function findAgentObstacle({ heldInstance, instances, spec }: AppFacts): Obstacle | undefined {
  const code = 'agent-unreachable';
  const unreachable = instances.find(({ phase }) => phase === 'unreachable')?.place;
  if (unreachable !== undefined) return { code, cause: `${unreachable.host} is unreachable` };
  const away = instances.find(({ isAgentAway, isReady, phase }) => isAgentAway && !isReady && phase !== 'replaced');
  if (away?.place !== undefined) return { code, cause: `its agent ${away.place.host} is not connected to the master` };
  // An instance that is held although it fails its checks is explained by those checks.
  if (heldInstance === undefined || instances.some(({ isHealthy }) => isHealthy === false)) return undefined;
  return {
    code: hasPersistentVolumes(spec) ? 'volume-unavailable' : 'unplaced',
    cause: describeRestartBlocker(heldInstance),
  };
}

function findQueueObstacle(app: AppFacts, now: number): Obstacle | undefined {
  const { instances, lastFailure, spec, wait } = app;
  if (wait === undefined) return undefined;
  const { delayLeftMs, fullAgents, offers, quotaLimit } = wait;
  if (delayLeftMs > 0) return findRecentFailure(app, now) ?? (lastFailure && toFailureObstacle(lastFailure));
  if (quotaLimit !== undefined)
    return {
      code: 'over-quota',
      cause: `it would exceed a quota limit of role ${spec.role}${quotaLimit && `: ${quotaLimit}`}`,
    };
  const cause =
    (fullAgents && `it does not fit on ${formatFullAgents(fullAgents)}`) ??
    describeOfferRejections(offers.rejects, spec) ??
    'no agent has offered resources for it';
  // The launch backoff is not a wait for an agent.
  const waiting = instances.filter(({ phase }) => phase === 'waiting');
  const starts = waiting.map(({ notBefore = wait.since }) => Math.max(wait.since, notBefore));
  const isOverdue = (starts.length === 0 ? [wait.since] : starts).some((at) => now - at >= UNPLACED_AFTER_MS);
  return isOverdue ? { code: 'unplaced', cause } : (findRecentFailure(app, now) ?? { code: 'starting', cause });
}

/** A task that has never been ready may still be starting, and so may any task while a change is in progress. */
function findCheckObstacle({ instances, isUnproven, rollout }: AppFacts): Obstacle | undefined {
  const isChanging = isUnproven || rollout?.state === 'rolling' || rollout?.state === 'returning';
  for (const instance of instances) {
    const failed = instance.phase === 'running' && !instance.isReady ? findFailedCheck(instance) : undefined;
    if (failed === undefined) continue;
    const code = instance.hasBeenReady === true && !isChanging ? 'unhealthy' : 'starting';
    return { code, cause: `a ${failed.kind} check fails: ${failed.cause}`, taskId: taskIdOf(instance) };
  }
  return undefined;
}

/** Ignores the failures of versions that are being replaced or are no longer in use, such as one that was rolled back. */
function findRecentFailure(app: AppFacts, now: number): Obstacle | undefined {
  const { lastFailure, rollout } = app;
  const instances = app.instances.filter(({ configId }) => rollout?.state !== 'rolling' || configId === rollout.to);
  for (const instance of instances) {
    const streak = currentStreakOf(instance, now);
    if (streak !== undefined) return { code: 'starting', cause: streak.message, taskId: streak.taskId };
  }
  if (lastFailure === undefined || now - lastFailure.at >= RECENT_FAILURE_MS) return undefined;
  const isInUse = [rollout?.to, ...instances.map(({ configId }) => configId)].includes(lastFailure.version);
  return isInUse ? toFailureObstacle(lastFailure) : undefined;
}

function toFailureObstacle({ message, state, taskId }: NonNullable<AppFacts['lastFailure']>): Obstacle {
  return { code: 'starting', cause: message || state, taskId };
}
