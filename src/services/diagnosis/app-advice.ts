/** The advice in the verdict of an app, for each cause that the verdict can name. Pure. */

import { sh } from '../../base/text/shell-word.js';
import { describeFeatureRemedy } from '../../wire/agent-features.js';
import { suggestFailureRemedy } from '../api/messages/failure-remedy.js';
import { adviseOnLoss, firstLossOf } from '../api/messages/loss-messages.js';
import {
  explainNetworkWait,
  hasOnlyNetworkVolumes,
  localHoldOf,
  volumeReferenceOf,
} from '../api/messages/network-volume-messages.js';
import { describeFullAgentRemedy, relevantRejections } from '../api/messages/offer-rejections.js';
import type { AppReport } from '../api/reports.js';
import { uuidOf } from '../records/instance-id.js';
import type { Instance } from '../records/instances.js';
import type { OfferRejectionReason } from '../records/queues.js';
import {
  type OrphanedCopy,
  type ReservationStatus,
  type ResizeObstacle,
  type RestartBlocker,
  sharedVolumeIn,
} from '../records/reservations.js';
import type { Advice, VerdictCode } from '../records/verdict.js';
import type { AppSpec } from '../spec/app-spec.js';
import { effectiveUnreachableStrategy, isResidentApp } from '../spec/app-traits.js';
import { backupMountsOf } from '../spec/backup-coverage.js';
import type { BackupSettings } from '../spec/common-spec.js';
import {
  describeDockerEngineRequirement,
  needsDockerSemantics,
  usesClusterImage,
} from '../spec/images/docker-requirements.js';
import type { JobSpec } from '../spec/job-spec.js';
import { usesSecretsOrFiles } from '../spec/secrets/secret-references.js';
import { adviseOnCopies, hasCompetingCopy } from './copy-advice.js';
import { adviseOnLostMember, describeReplicaRecovery } from './replica-advice.js';

/** The advice for a code if the facts suggest nothing more specific. */
export const GENERAL_ADVICE: Readonly<Partial<Record<VerdictCode, string>>> = {
  stopped: 'Scale it up to start it.',
  stopping: 'Wait for its tasks to exit within their grace period.',
  starting: 'Wait.',
  stabilizing: 'Wait.',
  'rolling-back': 'Wait.',
  'awaiting-promotion': 'Promote the new version, or abort.',
  paused: 'Resume the deployment, or abort it.',
  cancelled: 'Finish the deployment, or abort it.',
  refused: 'Finish the deployment, or abort it.',
};

export const REQUEST_CHECK_REMEDY =
  'Deploy a corrected definition, or return to the previous one. If the errors are intended, set "request_check: false".';

const MOVE_DATA = 'with volume export and volume import';

/** The definitions that mount the volumes in question, and the `backup` of their app or project. */
export interface VolumeUsers {
  readonly services: readonly (AppSpec | JobSpec)[];
  readonly backup: BackupSettings | undefined;
  /** The number of ready instances, if `services` is one app. */
  readonly ready?: number | undefined;
}

/** How to refill lost volumes on another agent. */
interface Recovery {
  /** The step as an imperative phrase, such as `import a backup`. */
  readonly action: string;
  readonly commands: readonly string[];
  /** Full sentences. The alternatives are not among the commands, which people run from top to bottom. */
  readonly alternatives: string;
}

interface LostData {
  /** A shared volume such as `shop:pgdata`, or an app such as `shop/db`. */
  readonly owner: string;
  /** How commands refer to the shared volume or instance to fill. */
  readonly target: string;
  /** How commands refer to the lost copy. */
  readonly copy: string;
  /** The paths of an instance's volumes, if a command must name one. */
  readonly paths?: readonly string[] | undefined;
}

/** Chooses `volume restore` if `backup` covers the data, and `volume import` otherwise. */
export function planRecovery({ copy, owner, paths, target }: LostData, users: VolumeUsers | undefined): Recovery {
  const mounts = users?.backup ? users.services.flatMap((spec) => backupMountsOf(spec, users.backup)) : [];
  const restore = sh`mesoctl volume restore ${target} --agent AGENT`;
  const wipe = copy.includes(':') ? '' : 'app wipe or ';
  const lastResort = `As a last resort, ${wipe}"${sh`mesoctl volume delete ${copy}`}" lets it start with empty volumes.`;
  if (mounts.some(({ app, isExcluded }) => app === owner && !isExcluded))
    return {
      action: 'restore its backup',
      commands: [restore],
      alternatives: `If you have a newer export, use volume import instead of volume restore. ${lastResort}`,
    };
  return {
    action: 'import a backup',
    commands: listFillCommands(target, paths, '--agent AGENT'),
    alternatives: `For a backup in restic, run "${restore}" instead of the import. ${lastResort}`,
  };
}

/** Returns the command that starts the app again after it was scaled to 0, if its number of instances is known. */
function listScaleUpCommands(appId: string, users: VolumeUsers | undefined): readonly string[] {
  const count = instancesOf(appId, users);
  return count > 0 ? [sh`mesoctl app scale ${appId.slice(1)} ${String(count)}`] : [];
}

function instancesOf(appId: string, users: VolumeUsers | undefined): number {
  const spec = users?.services.find(({ id }) => id === appId);
  return spec !== undefined && 'instances' in spec ? spec.instances : 0;
}

const AGENT_STEPS: Readonly<Record<RestartBlocker['obstacle'], string>> = {
  absent: 'Start an agent with that work directory, on that machine or on another one that has its disks.',
  away: 'Restart or reconnect that agent, or start it on another machine that has its disks.',
  draining: 'Reactivate that agent.',
  maintenance: 'Wait until the maintenance is over.',
  unsupported: 'Upgrade that agent, enable what "mesoctl agent show" lists as missing, or abort the deployment.',
};

const RESIZE_STEPS: Readonly<Record<ResizeObstacle['kind'], string>> = {
  'mount-disk': `Keep its size, or move the data to a larger disk ${MOVE_DATA}.`,
  'other-principal': `Keep its size, or move the data to new volumes ${MOVE_DATA}.`,
  'volume-missing':
    'Export its other volumes. Then import them, with a backup of the missing one, on another agent with volume import --agent.',
  unlisted: 'Check that all masters are upgraded, and that the agent still has the reservation.',
  'growth-failed': 'Fix the cause, then try again with app restart --force.',
};

const REJECTION_ADVICE: Readonly<Partial<Record<OfferRejectionReason, Advice>>> = {
  AgentMaintenance: {
    text: 'Free resources on an agent without scheduled maintenance, add an agent, or reschedule the maintenance.',
    commands: ['mesoctl maintenance show'],
  },
  InsufficientPorts: { text: 'Add an agent on which the required ports are free, or use dynamic ports.' },
  DeclinedScarceResources: { text: 'Add an agent without GPUs.' },
};

interface FailedApp extends Pick<AppReport, 'deployments' | 'lastFailure' | 'spec'> {
  readonly instances: readonly Pick<Instance, 'failures'>[];
}

/** Whether the app uses the masters' image store and last failed because an image was unavailable. */
export function lacksClusterImage(app: FailedApp): boolean {
  return usesClusterImage(app.spec) && lacksImage(app);
}

function lacksImage({ instances, lastFailure }: FailedApp): boolean {
  return instances.some(
    ({ failures }) => failures?.code === 'image-unavailable' && failures.taskId === lastFailure?.taskId,
  );
}

/** Advises on the app's last failure, and names the setting to change if the agent has reported one as the cause. */
export function adviseOnFailure(app: FailedApp): Advice {
  const { deployments, lastFailure, spec } = app;
  const name = spec.id.slice(1);
  if (lacksClusterImage(app))
    return {
      text: `If its image is lost or deleted, build or push it again, and deploy it${deployments.length > 0 ? ' with --force' : ''}.`,
      commands: ['mesoctl image list --cluster'],
    };
  if (lastFailure?.cause === undefined)
    return { text: 'Check its logs for the cause.', commands: [sh`mesoctl app logs ${name} --previous`] };
  const { cause, host } = lastFailure;
  const text = suggestFailureRemedy(cause, { ...spec, host });
  if (lacksImage(app)) return { text: `${text} If the registry has deleted the pinned digest, deploy with --pull.` };
  if (cause === 'launch') return { text };
  if (cause !== 'memory-limit' && cause !== 'disk-limit') return { text, commands: [sh`mesoctl agent show ${host}`] };
  const key = cause === 'memory-limit' ? 'mem' : 'disk';
  if (spec.pod !== undefined) return { text: `Raise "${key}" of that container in the pod's file.` };
  if (key === 'mem' && spec.resourceLimits?.mem !== undefined) return { text };
  const force = deployments.length > 0 ? ' --force' : '';
  return { text, commands: [`${sh`mesoctl app set ${name}`} --${key} ${2 * spec[key]}${force}`] };
}

/** Advises on a task that may have lost its machine, before the master has detected that. */
export function adviseOnSilentHost(host: string, condition: string): Advice {
  return {
    text: `${condition}, check that machine, its network and its agent.`,
    commands: [sh`mesoctl agent show ${host}`],
  };
}

/**
 * The kernel drops connections to a task that hangs once its backlog is full, so their silence does not show that the
 * machine is down. A machine that is down has the obstacle `agent-unreachable` after its first missed ping.
 */
export function adviseOnUnansweredCheck({ id }: AppSpec): Advice {
  return {
    text: 'Its port accepts no connections, so the app may hang: read its logs. If it works, check the network between the masters and that port.',
    commands: [sh`mesoctl app logs ${id.slice(1)}`],
  };
}

export function adviseOnCheck({ autoscale, healthChecks, id }: AppSpec): Advice {
  const text = healthChecks.some(({ protocol }) => protocol === 'COMMAND')
    ? 'Check its logs for the cause.'
    : 'Verify that the app listens on the checked port and address, then read its logs.';
  const overload = autoscale ? 'If it is overloaded, raise "min" or "max" of its instances. Otherwise: ' : '';
  return { text: overload + text, commands: [sh`mesoctl app logs ${id.slice(1)}`] };
}

/** Advises on a lost agent, including what happens to its instances if it does not return. */
export function adviseOnLostAgent(spec: AppSpec, host: string): Advice {
  const outcome =
    (isResidentApp(spec) && 'Its instances are not replaced, because their volumes are there.') ||
    (spec.allAgents && 'Its instance is not replaced, because the app runs one on each agent.') ||
    (spec.unreachableStrategy === 'disabled' &&
      'Its instances are not replaced, because "marathon.unreachableStrategy" is disabled.') ||
    (effectiveUnreachableStrategy(spec) === 'disabled' &&
      'Its instance is not replaced, because its task may still write to a protected volume.') ||
    'Otherwise its instances are replaced after the master marks the agent unreachable.';
  return {
    text: `Check that machine, its network and its agent. ${outcome}`,
    commands: [sh`mesoctl agent show ${host}`],
  };
}

/** Returns advice on making an agent accept tasks again. The advice never involves deleting data. */
export function adviseOnBlocker({ full, host, obstacle }: Omit<RestartBlocker, 'instanceId'>): Required<Advice> {
  if (obstacle === 'draining' && full !== undefined)
    return {
      text: `Free that resource. The agent then accepts tasks again. If a volume has filled the disk, no task can start to delete its files, so enlarge the disk, or move the data ${MOVE_DATA}.`,
      commands: [sh`mesoctl agent show ${host}`, sh`mesoctl volume list --agent ${host}`],
    };
  const command = sh`mesoctl agent ${obstacle === 'draining' ? 'reactivate' : 'show'} ${host}`;
  return { text: AGENT_STEPS[obstacle], commands: obstacle === 'absent' ? [] : [command] };
}

/**
 * Returns the commands that fill the volumes of the instance `target`, from the copy `source` or else from a backup.
 * `paths` may be undefined if there is only one volume.
 */
function listFillCommands(target: string, paths: readonly string[] | undefined, flags: string, source?: string) {
  return (paths?.map((path) => `:${path}`) ?? ['']).flatMap((suffix, index, all) => [
    ...(source === undefined
      ? []
      : [`${sh`mesoctl volume export ${source + suffix} FILE`}${index > 0 ? ' --force' : ''}`]),
    `${sh`mesoctl volume import ${target + suffix} FILE`} ${flags}${index > 0 && index === all.length - 1 ? ' --finish' : ''}`,
  ]);
}

/** Returns the paths of the volumes in use, and whether a command must name one of them. */
function pathsOf({ formerVolumes, place, volumes = [] }: ReservationStatus) {
  const paths = (place.volumes ?? []).map(({ containerPath }) => containerPath);
  return { paths, hasSeveral: Math.max(paths.length, volumes.length) > 1 || formerVolumes !== undefined };
}

/** Returns the commands that move a shared volume, or the volumes of an instance, to another agent. */
export function listMoveCommands(reservation: ReservationStatus, host: string): readonly string[] {
  const { hasSeveral, paths } = pathsOf(reservation);
  const name = volumeReferenceOf(reservation);
  return (hasSeveral ? paths.map((path) => `${name}:${path}`) : [name]).map(
    (one, index, all) =>
      `${sh`mesoctl volume export ${one} | mesoctl volume import ${one} --agent ${host}`}${index > 0 && index === all.length - 1 ? ' --finish' : ''}`,
  );
}

/** An import that names an orphan as its target adds an instance, and replaces none. */
export function adviseOnOrphan({ host, isAbsent, name, paths }: OrphanedCopy): Advice {
  if (isAbsent)
    return {
      text: `Start an agent with the disks of ${host}, or import a backup. As a last resort, "${sh`mesoctl volume delete ${name}`}" lets the instance start with empty volumes.`,
      commands: listFillCommands(name, paths.length > 1 ? paths : undefined, '--agent AGENT'),
    };
  return {
    text: `Export that copy and import it, which gives the instance its data. Then run "${sh`mesoctl volume delete ${name}`}". Without the import, that command lets the instance start with empty volumes.`,
    commands: listFillCommands(name, paths.length > 1 ? paths : undefined, sh`--agent ${host}`, name),
  };
}

/** Advises on a reservation whose instance cannot start. */
export function adviseOnReservation(reservation: ReservationStatus, users?: VolumeUsers): Advice {
  const ofNetwork = explainNetworkWait(reservation);
  if (ofNetwork !== undefined) return ofNetwork.advice;
  const { appId, full, place, restoreHold } = reservation;
  const ready = sharedVolumeIn(reservation) ? 0 : (users?.ready ?? 0);
  const hasMembers = users?.services.some((spec) => 'hasMembers' in spec && spec.hasMembers);
  const ofMember = hasMembers && adviseOnLostMember(reservation, ready);
  if (ofMember) return ofMember;
  const hold = localHoldOf(reservation);
  const obstacle = hold === 'lost' ? 'absent' : reservation.obstacle;
  const name = appId.slice(1);
  const own = `${name}/${uuidOf(reservation.instanceId).slice(0, 8)}`;
  const { hasSeveral, paths } = pathsOf(reservation);
  // A lost copy cannot be exported or overwritten.
  const isLost = reservation.state === 'lost';
  const fill = (flags: string, source?: string) => listFillCommands(own, hasSeveral ? paths : undefined, flags, source);
  const recovery = planRecovery({ owner: name, target: own, copy: own, paths: hasSeveral ? paths : undefined }, users);
  if (hasCompetingCopy(reservation)) {
    const { commands, text } = adviseOnCopies(reservation, hasSeveral ? paths : undefined);
    // The task on an unreachable agent counts as using its volumes, until the app is scaled to 0.
    if (sharedVolumeIn(reservation) || (obstacle !== 'away' && obstacle !== 'absent')) return { text, commands };
    return { text, commands: [sh`mesoctl app scale ${name} 0`, ...commands, ...listScaleUpCommands(appId, users)] };
  }
  const [copy] = restoreHold?.otherCopies ?? [];
  if (isLost && (copy?.isAbsent || hold === 'outdated'))
    return {
      text: `Start an agent with the disks of ${(copy ?? place).host}, or ${recovery.action}. ${recovery.alternatives}`,
      commands: recovery.commands,
    };
  if (copy?.isAbsent)
    return {
      text: `Start an agent with the disks of ${copy.host}, or import a backup. To start with the older data, export it to a file and import that. ${planRecovery({ owner: name, target: own, copy: own }, undefined).alternatives}`,
      commands: fill('--replace', own),
    };
  if (hold === 'unverified')
    return {
      text: 'Wait for a minute, and start any agent that is still RECOVERED.',
      commands: ['mesoctl agent list'],
    };
  if (hold === 'missing')
    return { text: `To get its data back, ${recovery.action}. ${recovery.alternatives}`, commands: recovery.commands };
  if (hold === 'outdated')
    return {
      text: `Import a backup. To start with the outdated data, export it to a file and import that. "${sh`mesoctl volume delete ${own}`}" starts the instance with empty volumes.`,
      commands: fill('--replace', own),
    };
  const loss = firstLossOf(reservation);
  if (obstacle === undefined && loss !== undefined && hold === loss.kind)
    return adviseOnLoss(reservation, loss, instancesOf(appId, users));
  if (obstacle === undefined && hold === 'unrestored') {
    const volume = sharedVolumeIn(reservation) ?? `${own}:${reservation.unrestoredVolumes?.[0]}`;
    return {
      text: `Wait for the restore, or repeat it with the same backup ID. Only if it had none, run "${sh`mesoctl volume restore ${name.split(':')[0] ?? name} --replace`}". To start on volumes from different times instead, export this one and import that file.`,
      commands: [sh`mesoctl volume export ${volume} FILE`, sh`mesoctl volume import ${volume} FILE --replace`],
    };
  }
  if (obstacle === undefined)
    return hold === 'importing'
      ? {
          text: `Wait for the import. If it has failed, repeat it, or run "${sh`mesoctl volume delete ${own}`}".`,
          commands: [sh`mesoctl volume list ${name}`],
        }
      : { text: 'Check that the agent still has the reservation.', commands: [sh`mesoctl agent show ${place.host}`] };
  const { commands, text } = adviseOnBlocker({ full, host: place.host, obstacle });
  // Suggest replacing the data only if the agent is gone or disconnected. On a connected agent, or one in maintenance,
  // it is intact.
  if (obstacle !== 'absent' && obstacle !== 'away') return { text, commands };
  if (ready > 0)
    return { text: `${text} ${describeReplicaRecovery(reservation, { ...recovery, ready, target: own })}`, commands };
  return {
    text: `${text} The instance is not replaced automatically. If its disks are lost, scale the app to 0, ${recovery.action} on another agent, and scale it up. ${recovery.alternatives}`,
    commands: [
      ...commands,
      sh`mesoctl app scale ${name} 0`,
      ...recovery.commands,
      ...listScaleUpCommands(appId, users),
    ],
  };
}

export function adviseOnResize(reservation: ReservationStatus, mayAbort: boolean, users: VolumeUsers): Advice {
  const { appId, obstacle, place, resize } = reservation;
  // Without its shared volumes, the instance could not start on the other agent.
  const isMovable = !users.services.some((spec) => 'sharedVolumes' in spec && spec.sharedVolumes?.length);
  const isLocal = !hasOnlyNetworkVolumes(reservation);
  if (
    isLocal &&
    isMovable &&
    obstacle === undefined &&
    resize?.obstacle === undefined &&
    (resize?.missing?.disk ?? 0) > 0
  )
    return {
      text: `Free these resources on ${place.host}, ${mayAbort ? 'request less, or abort the deployment' : 'or request less'}. Otherwise stop the app, and move the data to an agent that has them.`,
      commands: [
        'mesoctl agent list',
        sh`mesoctl app scale ${appId.slice(1)} 0 --force`,
        ...listMoveCommands(reservation, 'AGENT'),
        ...listScaleUpCommands(appId, users),
      ],
    };
  const abort = mayAbort ? [sh`mesoctl app abort ${appId.slice(1)}`] : [];
  return { text: resizeStep(reservation), commands: [sh`mesoctl agent show ${place.host}`, ...abort] };
}

function resizeStep(reservation: ReservationStatus): string {
  const { obstacle, place, resize = {} } = reservation;
  const follows = hasOnlyNetworkVolumes(reservation) ? 'add an agent to which its volumes can move' : undefined;
  if (obstacle !== undefined) return `Return ${place.host} to service, or ${follows ?? `move the data ${MOVE_DATA}`}.`;
  if (resize.obstacle !== undefined) return RESIZE_STEPS[resize.obstacle.kind];
  if (resize.failure !== undefined && resize.missing === undefined) return 'Fix the cause. The resize is retried.';
  if (resize.needed === undefined) return 'Wait.';
  return `Free these resources on ${place.host}, request less, or ${follows ?? `move the data to another agent ${MOVE_DATA}`}.`;
}

/**
 * Advises on instances that fit no offer. The default advice names both free resources and quota, because either can
 * make an offer too small.
 */
export function adviseOnPlacement({ spec, wait }: Pick<AppReport, 'spec' | 'wait'>): Advice {
  if (wait?.fullAgents?.first.some(({ missingFeature }) => missingFeature))
    return { text: describeFullAgentRemedy(wait.fullAgents), commands: ['mesoctl agent list'] };
  if (wait?.isUnsupported) return adviseOnRequirements(spec, wait);
  const reasons = relevantRejections(wait?.offers.rejects).map(({ reason }) => reason);
  const [specific] = reasons.flatMap((reason) => REJECTION_ADVICE[reason] ?? []);
  const advice = specific ?? { text: "Compare what it requests with the free resources and with its role's quota." };
  if (!reasons.includes('UnfulfilledConstraint')) return advice;
  const { commands = [], text } = adviseOnRequirements(spec, wait);
  if (reasons.length === 1) return { text, commands };
  return { text: `${advice.text} Otherwise: ${text}`, commands: [...(advice.commands ?? []), ...commands] };
}

/** Advises on unmet agent requirements. A scheduler before 0.4.0 does not report the missing feature. */
function adviseOnRequirements(spec: AppSpec, wait: AppReport['wait']): Advice {
  const missing = wait?.missingFeature;
  const engine = describeDockerEngineRequirement(spec);
  const needsUpgrade = spec.scope !== undefined || needsDockerSemantics(spec) || usesSecretsOrFiles(spec);
  const sentences = [
    spec.constraints.length === 0 || wait?.isUnsupported
      ? 'Add a suitable agent.'
      : 'Add an agent that meets its constraints, or loosen them.',
    engine && `Its ${engine}.`,
    missing && missing !== 'docker' && describeFeatureRemedy(missing),
    !missing &&
      spec.scope &&
      'Its scope needs an agent that runs as root (locally: sudo mesoctl dev) with the built-in bridge.',
    !missing && needsUpgrade && 'An agent that has not been upgraded may lack features that it uses.',
  ];
  const commands = ['mesoctl agent list', ...(needsUpgrade ? ['mesoctl upgrade check'] : [])];
  return { text: sentences.filter(Boolean).join(' '), commands };
}
