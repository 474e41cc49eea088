/** Finds what keeps the instances of an app from being ready. The verdict and the problem list both report it. Pure. */

import { formatAge } from '../../base/text/format.js';
import { sh } from '../../base/text/shell-word.js';
import { describeFeature } from '../../wire/agent-features.js';
import { describeNewestCopy } from '../api/messages/copy-messages.js';
import { adviseOnAwaitedWriter } from '../api/messages/driver-writers.js';
import { describeFailedCheck, findFailedCheck } from '../api/messages/failed-check.js';
import { describeIngressBlocker } from '../api/messages/ingress-loss.js';
import { explainMove, explainNetworkWait, explainUnservedClass } from '../api/messages/network-volume-messages.js';
import { describeOfferRejections, formatFullAgents } from '../api/messages/offer-rejections.js';
import { adviseOnQuota, formatTaskSize, RESOURCES } from '../api/messages/queue-messages.js';
import { describeResize, describeRestartBlocker, describeVolumeWait } from '../api/messages/reservation-messages.js';
import { adviseOnSecret, describeUnavailableSecret } from '../api/messages/secret-messages.js';
import type { AppReport } from '../api/reports.js';
import { isRolloutActive } from '../records/apps.js';
import { lastWriteOf } from '../records/copies.js';
import { GRACE_MS } from '../records/grace-periods.js';
import { uuidOf } from '../records/instance-id.js';
import { effectiveHealthChecks, type Instance, isCompleted, isQueued, taskIdOf } from '../records/instances.js';
import type { ReleaseStep } from '../records/projects.js';
import type { OrphanedCopy, RestartBlocker, SharedVolumeStatus } from '../records/reservations.js';
import type { KnownIngress } from '../records/routes.js';
import type { StorageClass } from '../records/storage-classes.js';
import type { AwaitedWriter } from '../records/unreachable-writers.js';
import type { Advice, VerdictCode } from '../records/verdict.js';
import { effectiveRolloutPolicy, isResidentApp } from '../spec/app-traits.js';
import type { BackupSettings } from '../spec/common-spec.js';
import { memberNameOf } from '../spec/members.js';
import { volumeDiskOf } from '../spec/network-volumes.js';
import {
  adviseOnBlocker,
  adviseOnCheck,
  adviseOnFailure,
  adviseOnLostAgent,
  adviseOnOrphan,
  adviseOnPlacement,
  adviseOnReservation,
  adviseOnResize,
  adviseOnSilentHost,
  adviseOnUnansweredCheck,
  type VolumeUsers,
} from './app-advice.js';
import { currentStreakOf, isInCrashLoop } from './failure-streak.js';
import { findMountObstacle, selectObstacle } from './shared-volume-obstacle.js';

type InstanceFacts = Instance & { readonly isAgentAway?: true | undefined };

export interface AppFacts
  extends Pick<
    AppReport,
    | 'awaitedSecret'
    | 'deployments'
    | 'heldInstance'
    | 'lastFailure'
    | 'leaderVacancy'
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
  readonly sharedVolumes?: readonly SharedVolumeStatus[] | undefined;
  readonly orphanedCopy?: OrphanedCopy | undefined;
  /** A class of the app's volumes whose plugin no connected agent has. */
  readonly unservedClass?: StorageClass | undefined;
  /** The `backup` of the app, or else of its project. */
  readonly backup?: BackupSettings | undefined;
  /** True until the current configuration has passed its stability period. */
  readonly isUnproven: boolean;
  /** Set while the unproven configuration fails more requests than its predecessor. */
  readonly requestFailure?: { readonly reason: string; readonly taskId: string | undefined } | undefined;
  /** Why the version is not rolled back although it is in a crash loop, as a clause. */
  readonly rollbackBlocker?: string | undefined;
  /** True if the app has no earlier version. */
  readonly isFirstVersion: boolean;
  readonly isHeldByRestore?: boolean | undefined;
  /** Set while a release keeps the app stopped for a job that mounts its volume. */
  readonly stopForJob?: ReleaseStep['stop'];
  /** The id of an app in an earlier step of the deployment, for which a blocked rollout waits. */
  readonly awaitedAppId?: string | undefined;
  readonly awaitedIngress?: KnownIngress | undefined;
  /** The member that keeps the rollout from stopping another one, such as "db-2 on node-3". */
  readonly awaitedMember?: string | undefined;
  readonly awaitedWriter?: AwaitedWriter | undefined;
  /** For a service of a project, the commands that replace `app rollback` and `app abort`. Empty if none applies. */
  readonly projectUndo?: readonly string[] | undefined;
  /**
   * The instances for which `isLiveInstance` is true. Ready instances without problems may be reduced to a sample per
   * configuration.
   */
  readonly instances: readonly InstanceFacts[];
  /** The stopping instances, while the app lacks instances because their tasks have not exited. */
  readonly stopping?: readonly InstanceFacts[] | undefined;
}

export interface Obstacle {
  readonly code: VerdictCode;
  /** A clause, such as `node-3 is unreachable`, or the message of a task. */
  readonly cause: string;
  readonly taskId?: string | undefined;
  readonly advice?: Advice | undefined;
}

/**
 * Whether the instance counts towards the app's status. Excludes stopping instances, and unreachable instances of an
 * `instances: all` app.
 */
export function isLiveInstance({ allAgents }: AppFacts['spec'], { phase }: Pick<Instance, 'phase'>): boolean {
  return phase !== 'stopping' && !(phase === 'unreachable' && allAgents === true);
}

/** Whether the instance counts as ready. This includes a completed instance, which needs no replacement. */
export function isReadyInstance(instance: Instance): boolean {
  return (instance.isReady && instance.phase === 'running') || isCompleted(instance);
}

/** The kinds of obstacles, in order of precedence. A test compares the cause and advice of each kind in every view. */
const RULES = {
  secret: findSecretObstacle,
  restore: findRestoreObstacle,
  'shared-volume': findSharedVolumeObstacle,
  'deleted-member': findDeletedMember,
  volume: findVolumeObstacle,
  agent: findAgentObstacle,
  ingress: ({ awaitedIngress }) => awaitedIngress && describeIngressBlocker(awaitedIngress),
  dependency: findDependencyObstacle,
  'blocked-update': findBlockedUpdate,
  quota: findQuotaObstacle,
  'too-large': findSizeObstacle,
  queue: findQueueObstacle,
  check: findCheckObstacle,
  launch: findProgress,
  stop: findStoppingTask,
  failure: findRecentFailure,
  unready: findUnreadyTask,
} satisfies Record<string, (app: AppFacts, now: number) => Obstacle | undefined>;

export type ObstacleKind = keyof typeof RULES;
export const OBSTACLE_KINDS = Object.keys(RULES) as readonly ObstacleKind[];

/**
 * Returns what keeps the app from being ready. Returns undefined if no cause is known, as for a task that is merely
 * starting.
 */
export function findObstacle(app: AppFacts, now: number): (Obstacle & { readonly kind?: ObstacleKind }) | undefined {
  const obstacle = findFirstObstacle(app, now);
  // A task's failure says more than the wait that it causes.
  if (app.awaitedMember === undefined || (obstacle && !WAIT_CODES.includes(obstacle.code))) return obstacle;
  const wait = `no member stops while ${app.awaitedMember} is not ready`;
  return obstacle ? { ...obstacle, cause: `${wait}; ${obstacle.cause}` } : { code: 'starting', cause: wait };
}

const WAIT_CODES: readonly VerdictCode[] = ['agent-unreachable', 'starting', 'unplaced', 'volume-unavailable'];

function findFirstObstacle(app: AppFacts, now: number) {
  for (const kind of OBSTACLE_KINDS) {
    const obstacle: Obstacle | undefined = RULES[kind](app, now);
    if (obstacle !== undefined) return { ...obstacle, kind };
  }
  return undefined;
}

function findSecretObstacle({ awaitedSecret: secret }: AppFacts): Obstacle | undefined {
  return (
    secret && { code: 'secret-unavailable', cause: describeUnavailableSecret(secret), advice: adviseOnSecret(secret) }
  );
}

function findDependencyObstacle({ awaitedAppId, rollout }: AppFacts): Obstacle | undefined {
  if (awaitedAppId !== undefined)
    return {
      code: 'awaiting-dependency',
      cause: `it is waiting for ${awaitedAppId.slice(1)}, which is in an earlier step of its deployment`,
      advice: {
        text: 'Check that app. Each step of a deployment waits for all apps of the previous one.',
        commands: [sh`mesoctl why app ${awaitedAppId.slice(1)}`],
      },
    };
  if (rollout?.state === 'blocked')
    return {
      code: 'awaiting-dependency',
      cause: rollout.reason ?? 'it is waiting for its dependencies',
      advice: { text: 'Check the apps that it depends on.', commands: ['mesoctl app list'] },
    };
  return undefined;
}

function findBlockedUpdate({ rollout, spec, updateBlocker }: AppFacts): Obstacle | undefined {
  if (rollout?.state !== 'rolling' || updateBlocker === undefined) return undefined;
  const text = 'Correct the definition, or abort the deployment.';
  return {
    code: 'unplaced',
    cause: updateBlocker,
    advice: { text, commands: [sh`mesoctl app abort ${spec.id.slice(1)}`] },
  };
}

function findRestoreObstacle({ isHeldByRestore, wait }: AppFacts): Obstacle | undefined {
  if (isHeldByRestore !== true || wait === undefined) return undefined;
  return {
    code: 'volume-unavailable',
    cause: 'its definition is from a restored snapshot, and a later release may have upgraded or replaced its data',
    advice: {
      text: "Deploy the project's current file, even if it has not changed. Add --pull if a release after the snapshot used it.",
      commands: ['mesoctl project deploy'],
    },
  };
}

/** Returns the instances that the app needs, and that are not ready. */
export function listMissingInstances({ instances, stopping = [] }: AppFacts): readonly InstanceFacts[] {
  return [...instances.filter((instance) => !isReadyInstance(instance)), ...stopping];
}

/** Returns the idle instances, and those whose stop cannot finish because their agent is disconnected. */
function listIdleInstances({ instances, stopping = [] }: AppFacts): readonly InstanceFacts[] {
  return [...instances.filter(isIdle), ...stopping.filter(({ isAgentAway }) => isAgentAway)];
}

function volumeUsersOf({ ready, spec, backup = spec.backup }: AppFacts): VolumeUsers {
  return { backup, ready, services: [spec] };
}

function findSharedVolumeObstacle(app: AppFacts): Obstacle | undefined {
  const { reservations = [], sharedVolumes = [] } = app;
  const idle = sharedVolumes.length === 0 ? [] : listIdleInstances(app);
  // Moving an unfinished import or an outdated copy would not help. `findVolumeObstacle` explains those.
  const own = reservations
    .filter(({ isImporting, isOutdated, place }) => place.volumes?.length && !isImporting && !isOutdated)
    .filter(({ instanceId }) => idle.some(({ id }) => id === instanceId));
  return idle.length === 0 ? undefined : findMountObstacle(sharedVolumes, own, volumeUsersOf(app));
}

function isIdle({ finished, isAgentAway, isReady, phase }: InstanceFacts): boolean {
  return finished === undefined && (phase !== 'running' || (isAgentAway === true && !isReady));
}

function findVolumeObstacle(app: AppFacts): Obstacle | undefined {
  const { lastFailure, orphanedCopy, reservations = [], rollout, wait } = app;
  const code = 'volume-unavailable';
  const idle = new Set(reservations.length === 0 ? [] : listIdleInstances(app).map(({ id }) => id));
  // After a snapshot restore, an orphan most likely succeeds the instance whose own copy is the oldest.
  const rank = (one: (typeof reservations)[number]) => (one.restoreHold && lastWriteOf(one)) ?? 0;
  const awaited = reservations.filter((one) => idle.has(one.instanceId)).sort((a, b) => rank(a) - rank(b));
  const ofNetwork = awaited.map(explainNetworkWait);
  for (const reservation of awaited.filter((_, at) => ofNetwork[at] === undefined)) {
    const cause = describeVolumeWait(reservation);
    if (cause !== undefined) return { code, cause, advice: adviseOnReservation(reservation, volumeUsersOf(app)) };
  }
  if (ofNetwork.some(Boolean)) return selectObstacle(ofNetwork);
  if (wait && app.unservedClass) return explainUnservedClass(app.unservedClass);
  if (wait && orphanedCopy)
    return {
      code,
      cause: `the data of an instance may be the orphaned copy ${describeNewestCopy(orphanedCopy)}`,
      advice: adviseOnOrphan(orphanedCopy),
    };
  const failed = reservations.find(({ instanceId, reason }) => reason && lastFailure?.taskId.startsWith(instanceId));
  if (wait !== undefined && failed !== undefined)
    return {
      code,
      cause: `its volumes could not be created on ${failed.place.host}: ${failed.reason}`,
      taskId: lastFailure?.taskId,
      advice: {
        text: 'Fix the cause. Volume creation is retried, also on other agents.',
        commands: [sh`mesoctl agent show ${failed.place.host}`],
      },
    };
  const isAwaited = wait === undefined ? rollout?.state === 'rolling' : wait.delayLeftMs === 0;
  // A resize can still succeed in place, so local data that prevents a move is not the cause of the wait.
  const leaving = isAwaited ? reservations.filter(({ moveObstacle }) => moveObstacle?.kind !== 'local-data') : [];
  const ofMove = selectObstacle(leaving.map(explainMove));
  if (ofMove !== undefined) return ofMove;
  const resized = isAwaited ? reservations.find(({ resize }) => resize !== undefined) : undefined;
  const mayAbort = rollout?.state === 'rolling' && rollout.from !== undefined && rollout.from !== rollout.to;
  return (
    resized?.resize && {
      code,
      cause: describeResize(resized, resized.resize),
      advice: adviseOnResize(resized, mayAbort, volumeUsersOf(app)),
    }
  );
}

/** A member whose volume is deleted keeps its index until its agent confirms that, because its task may still run. */
function findDeletedMember({ ready, reservations = [], spec }: AppFacts): Obstacle | undefined {
  if (!spec.hasMembers || ready >= spec.instances) return undefined;
  for (const { memberIndex: index = spec.instances, obstacle, place, state } of reservations) {
    const isReplaced = reservations.some((other) => other.memberIndex === index && other.state !== 'released');
    const isStranded = state === 'released' && obstacle === 'away';
    if (!isStranded || index >= spec.instances || isReplaced) continue;
    return {
      code: 'agent-unreachable',
      cause: `the volume of ${memberNameOf(spec, index)} is being deleted, but its task may still run on ${place.host}, which is not connected`,
      advice: {
        text: 'Reconnect that agent. If its machine is off for good, mark it gone, and the member starts empty on another agent.',
        commands: [sh`mesoctl agent gone ${place.host}`],
      },
    };
  }
  return undefined;
}

function findAgentObstacle(app: AppFacts): Obstacle | undefined {
  const { awaitedWriter, heldInstance, instances, spec } = app;
  const code = 'agent-unreachable';
  if (awaitedWriter !== undefined)
    return {
      code,
      cause: `a task that became unreachable on ${awaitedWriter.host} may still write to the volume ${awaitedWriter.volume}`,
      advice: adviseOnAwaitedWriter(awaitedWriter),
    };
  const unreachable = instances.find(({ phase }) => phase === 'unreachable')?.place;
  if (unreachable !== undefined)
    return { code, cause: `${unreachable.host} is unreachable`, advice: adviseOnLostAgent(spec, unreachable.host) };
  const away = listMissingInstances(app).find(({ isAgentAway, phase }) => isAgentAway && phase !== 'replaced');
  if (away?.place !== undefined)
    return {
      code,
      cause: `its agent ${away.place.host} is not connected to the master`,
      advice: adviseOnLostAgent(spec, away.place.host),
    };
  // If an instance is unhealthy, let its failing checks be reported instead of the blocked replacement.
  if (heldInstance === undefined || instances.some(({ isHealthy }) => isHealthy === false)) return undefined;
  return {
    code: isResidentApp(spec) ? 'volume-unavailable' : 'unplaced',
    cause: `an instance keeps running its old definition, because ${describeRestartBlocker(heldInstance)}`,
    advice: adviseOnBlockedRestart(app, heldInstance),
  };
}

function adviseOnBlockedRestart({ reservations = [], sharedVolumes = [] }: AppFacts, blocker: RestartBlocker): Advice {
  const copy = sharedVolumes[0]?.current ?? reservations.find(({ instanceId }) => instanceId === blocker.instanceId);
  return (copy && explainNetworkWait(copy)?.advice) ?? adviseOnBlocker(blocker);
}

function findQuotaObstacle({ instances, rollout, spec, wait }: AppFacts): Obstacle | undefined {
  if (wait?.quotaLimit === undefined || wait.delayLeftMs > 0) return undefined;
  const isUpdating = rollout?.state === 'rolling' && instances.some(({ configId }) => configId !== rollout.to);
  return {
    code: 'over-quota',
    cause: `it would exceed a quota limit of role ${spec.role}${wait.quotaLimit && `: ${wait.quotaLimit}`}`,
    advice: {
      ...adviseOnQuota('limit-used'),
      text:
        spec.autoscale !== undefined && isUpdating
          ? 'The update needs quota for one more instance, and waits while autoscaling uses it all. Ask for a higher limit, or deploy with an autoscale "max" below the number of running instances.'
          : 'Request less, stop other work of the role, or ask for a higher limit.',
    },
  };
}

/** Uses the agents' sizes, because the master may send no offer at all for a task that fits nowhere. */
function findSizeObstacle({ spec, wait }: AppFacts, now: number): Obstacle | undefined {
  const largest = wait?.delayLeftMs === 0 ? wait.largestAgent : undefined;
  if (wait === undefined || largest === undefined) return undefined;
  const needs = { ...spec, disk: spec.disk + volumeDiskOf(spec) };
  const lacking = RESOURCES.filter((name) => largest[name] < needs[name]);
  const agent = spec.constraints.length > 0 ? 'agent that meets its constraints' : 'agent';
  const limit = lacking.length === 0 ? undefined : formatTaskSize(largest, lacking);
  const cause = `it needs ${formatTaskSize(needs, limit ? lacking : undefined)}, but no ${agent} has ${limit ? `more than ${limit}` : 'all of that'}`;
  if (now - wait.since < GRACE_MS.unplacedVerdict) return { code: 'starting', cause };
  const text = `Request ${limit ? `at most ${limit}` : 'less'}, or add a larger agent.`;
  return { code: 'unplaced', cause, advice: { text, commands: ['mesoctl agent list'] } };
}

function findQueueObstacle(app: AppFacts, now: number): Obstacle | undefined {
  const { instances, lastFailure, reservations = [], spec, wait } = app;
  if (wait === undefined) return undefined;
  const { delayLeftMs, fullAgents, homeHosts = [], isUnsupported, missingFeature, offers } = wait;
  const waiting = instances.filter(isQueued);
  // An instance in a crash loop waits for an offer before each restart, which is not what keeps it from being ready.
  if (delayLeftMs > 0 || waiting.some((one) => isInCrashLoop(one, now)))
    return findRecentFailure(app, now) ?? (lastFailure && toFailureObstacle(app, lastFailure));
  const unsupported = isUnsupported && spec.constraints.length > 0 ? missingFeature : undefined;
  const cause =
    (fullAgents && `it does not fit on ${formatFullAgents(fullAgents)}`) ??
    (unsupported && `the agents that meet its constraints lack features, such as ${describeFeature(unsupported)}`) ??
    describeOfferRejections(offers.rejects, spec, missingFeature) ??
    'no agent has offered resources for it';
  // Measure the wait for an agent from the end of the launch backoff (`notBefore`).
  const starts = waiting.map(({ notBefore = wait.since }) => Math.max(wait.since, notBefore));
  const isOverdue = (starts.length === 0 ? [wait.since] : starts).some((at) => now - at >= GRACE_MS.unplacedVerdict);
  if (!isOverdue) return findRecentFailure(app, now) ?? { code: 'starting', cause };
  if (homeHosts.length > 0)
    return {
      code: 'unplaced',
      cause: `it waits up to a minute for ${homeHosts.join(', ')}, where its host path has its data`,
      advice: {
        text: 'Reconnect that agent or free resources on it, or the app moves without the data. To make it wait longer, pin it to that host.',
        commands: ['mesoctl agent list'],
      },
    };
  // If a waiting instance has volumes, report their agent as the cause, because the instance can run nowhere else.
  const own = reservations.find(
    ({ instanceId, state }) => state === 'created' && waiting.some(({ id }) => id === instanceId),
  );
  if (own === undefined) return withUniqueRule(app, cause, adviseOnPlacement(app));
  return {
    code: 'volume-unavailable',
    cause: `its volumes are ${own.networkVolumes ? 'mounted ' : ''}on ${own.place.host}, which has not offered them yet`,
    advice: adviseOnReservation(own, volumeUsersOf(app)),
  };
}

/** Explains an instance that fits no offer. `members` implies a constraint that its definition may not mention. */
function withUniqueRule({ instances, reservations = [], spec }: AppFacts, cause: string, advice: Advice): Obstacle {
  const [field] = spec.constraints.find(([, operator]) => operator === 'UNIQUE') ?? [];
  const code = 'unplaced';
  if (!spec.hasMembers || field === undefined || instances.every(isQueued)) return { code, cause, advice };
  const name = field.replace(/^@/, '');
  const spare = reservations.find(({ isSpare, obstacle, state }) => isSpare && state === 'created' && !obstacle);
  if (spare !== undefined) {
    const volume = `${spec.id.slice(1)}/${uuidOf(spare.instanceId).slice(0, 8)}`;
    return {
      code,
      cause: `"unique: ${name}" keeps a member off the agents of the others, and off ${spare.place.host}, which has the unused volume ${volume}`,
      advice: {
        text: 'Add an agent, or delete that volume if its data is no longer needed.',
        commands: [sh`mesoctl volume show ${volume}`, sh`mesoctl volume delete ${volume}`],
      },
    };
  }
  return {
    code,
    cause: `"unique: ${name}" keeps a member off the agents of the others, and ${cause}`,
    advice: {
      ...advice,
      text: `Each of its ${spec.instances} members needs an agent with another ${name}. ${advice.text}`,
    },
  };
}

/** Whether a member has last failed before all its peers had started. Its check may have lacked only a quorum. */
function hasFailedBeforePeers({ health }: InstanceFacts, members: readonly InstanceFacts[]): boolean {
  const failedAt = Math.max(...health.map(({ lastFailureAt = 0 }) => lastFailureAt));
  return members.some(
    (one) => one.hasBeenReady !== true || one.health.some(({ firstSuccessAt = -1 }) => firstSuccessAt >= failedAt),
  );
}

/**
 * Finds an instance that fails a check or is being killed. The code is `unhealthy` only for a failed check of a task
 * that has been ready, while no change is in progress and no other member is starting. Otherwise it is `starting`.
 */
function findCheckObstacle(app: AppFacts): Obstacle | undefined {
  const { heldInstance, instances, isUnproven, rollout, spec } = app;
  const isChanging = isUnproven || rollout?.state === 'rolling' || rollout?.state === 'returning';
  for (const instance of instances) {
    const { id, isReady, phase, place, task } = instance;
    // Report a kill before looking at failed checks, because the kill itself makes the checks fail.
    if (task?.state === 'TASK_KILLING' && !isReady && place !== undefined)
      return {
        code: 'starting',
        cause: `its task on ${place.host} is being killed`,
        advice: {
          text: 'Wait: the instance is replaced once its task has exited.',
          commands: [sh`mesoctl agent show ${place.host}`],
        },
      };
    const failed = phase === 'running' && !isReady ? findFailedCheck(instance) : undefined;
    if (failed === undefined) continue;
    const mayNeedPeer = spec.hasMembers === true && hasFailedBeforePeers(instance, instances);
    const code = instance.hasBeenReady === true && !isChanging && !mayNeedPeer ? 'unhealthy' : 'starting';
    const blocker = heldInstance?.instanceId === id ? heldInstance : undefined;
    const isUnanswered = instance.hasBeenReady && instance.health.some(({ isAlive, isSilent }) => !isAlive && isSilent);
    const advice = isUnanswered ? adviseOnUnansweredCheck(spec) : adviseOnCheck(spec);
    return {
      code,
      cause: `${describeFailedCheck(failed)}${blocker ? `. It is not killed, because ${describeRestartBlocker(blocker)}` : ''}`,
      taskId: taskIdOf(instance),
      advice: blocker ? adviseOnBlockedRestart(app, blocker) : advice,
    };
  }
  return undefined;
}

/** Finds a launch whose agent reports progress, such as that of a download. */
function findProgress({ instances }: AppFacts): Obstacle | undefined {
  for (const { containers = [], failures, phase, place, task } of instances) {
    // In a crash loop, a slow launch is not the cause.
    if (failures?.code === 'crash-loop') continue;
    const statuses = phase === 'starting' || phase === 'placed' ? [task, ...containers] : [];
    const message = statuses.find((status) => status?.state === 'TASK_STARTING' && status.message)?.message;
    const advice = {
      text: 'Wait, unless the agent names something to fix. A launch times out only if it makes no progress.',
    };
    if (message !== undefined) return { code: 'starting', cause: `on ${place?.host}: ${message}`, advice };
  }
  return undefined;
}

/** Finds a task whose exit its replacement awaits. During a rollout, that is ordinary progress. */
function findStoppingTask({ rollout, stopping = [] }: AppFacts): Obstacle | undefined {
  const host = isRolloutActive(rollout) ? undefined : stopping[0]?.place?.host;
  if (host === undefined) return undefined;
  return {
    code: 'starting',
    cause: `its task on ${host} is being stopped, and has not exited yet`,
    advice: adviseOnSilentHost(
      host,
      'The instance is replaced once it has. If that takes longer than its grace period',
    ),
  };
}

function findUnreadyTask({ instances, spec }: AppFacts): Obstacle | undefined {
  const unready = instances.find(({ isReady, phase }) => phase === 'running' && !isReady);
  if (unready === undefined) return undefined;
  const { minHealthySeconds } = effectiveRolloutPolicy(spec);
  const isChecked = effectiveHealthChecks(spec, unready.place).length > 0;
  const passes = (!isChecked || unready.isHealthy === true) && unready.readiness?.isReady !== false;
  const cause =
    passes && minHealthySeconds > 0
      ? `is ready once it has stayed ${isChecked ? 'healthy' : 'up'} for ${formatAge(minHealthySeconds)}`
      : 'has not passed its checks yet';
  return {
    code: 'starting',
    cause: `an instance is running, and ${cause}`,
    taskId: taskIdOf(unready),
    advice: passes ? undefined : adviseOnCheck(spec),
  };
}

/**
 * Finds a recent task failure. Ignores the failures of versions that are being replaced or are no longer in use, such
 * as one that was rolled back.
 */
function findRecentFailure(app: AppFacts, now: number): Obstacle | undefined {
  const { lastFailure, rollout } = app;
  const instances = app.instances.filter(({ configId }) => rollout?.state !== 'rolling' || configId === rollout.to);
  for (const instance of instances) {
    const streak = currentStreakOf(instance, now);
    if (streak !== undefined)
      return { code: 'starting', cause: streak.message, taskId: streak.taskId, advice: adviseOnFailure(app) };
  }
  if (lastFailure === undefined || now - lastFailure.at >= GRACE_MS.recentFailure) return undefined;
  const isInUse = [rollout?.to, ...instances.map(({ configId }) => configId)].includes(lastFailure.version);
  return isInUse ? toFailureObstacle(app, lastFailure) : undefined;
}

function toFailureObstacle(app: AppFacts, { message, state, taskId }: NonNullable<AppFacts['lastFailure']>): Obstacle {
  return { code: 'starting', cause: message || state, taskId, advice: adviseOnFailure(app) };
}
