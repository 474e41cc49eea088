/** Describes persistent volumes for `app show` and `why app`: where they are and which instances wait for them. */

import { formatCountWithNoun, formatMegabytes } from '../../../base/text/format.js';
import { sh } from '../../../base/text/shell-word.js';
import { type AppSpec, persistentVolumesOf } from '../../../services/api/definitions.js';
import {
  describeAgentObstacle,
  describeResize,
  describeRestartBlocker,
  describeRestoreWait,
} from '../../../services/api/messages/reservation-messages.js';
import type { RestartBlocker } from '../../../services/api/records/reservations.js';
import type { AppReport } from '../../../services/api/reports.js';
import { type DetailSection, linkSpan, tableSection } from '../details/details.js';
import type { WhyExplanation } from '../health/problems.js';
import { appDisplayName, instanceUuid } from './app-name.js';

type Reservation = NonNullable<AppReport['reservations']>[number];
type Blocker = Pick<RestartBlocker, 'full' | 'host' | 'obstacle'>;

const AGENT_STEPS: Readonly<Record<Blocker['obstacle'], string>> = {
  absent: 'Start an agent with that work directory, on that machine or on another one that has its disks.',
  away: 'Restart or reconnect that agent, or start it on another machine that has its disks.',
  draining: 'Reactivate that agent.',
  maintenance: 'Wait until the maintenance is over.',
  unsupported: 'Upgrade that agent and enable what it lacks, or abort the deployment.',
};

/** Returns the step that lets an agent start tasks again. It never deletes data. */
function suggestAgentRemedy({ full, host, obstacle }: Blocker): Pick<WhyExplanation, 'commands' | 'first_step'> {
  if (obstacle === 'draining' && full !== undefined)
    return {
      first_step: 'Free that resource. The agent then accepts tasks again.',
      commands: [sh`mesoctl agent show ${host}`, sh`mesoctl volume list --agent ${host}`],
    };
  const command = sh`mesoctl agent ${obstacle === 'draining' ? 'reactivate' : 'show'} ${host}`;
  return { first_step: AGENT_STEPS[obstacle], commands: obstacle === 'absent' ? [] : [command] };
}

export function shortInstanceId({ instanceId }: Pick<Reservation, 'instanceId'>): string {
  return instanceUuid(instanceId).slice(0, 8);
}

/** Lists an app's persistent volumes, such as `data 1G, log 100M`. */
export function formatVolumeSizes({ spec }: Pick<AppReport, 'spec'>): string {
  const volumes = persistentVolumesOf(spec);
  return volumes
    .map(({ containerPath, persistent }) => `${containerPath} ${formatMegabytes(persistent.size)}`)
    .join(', ');
}

export function volumeState({ isSpare, state }: Reservation): string {
  return state === 'created' && isSpare === true ? 'spare' : state;
}

/**
 * Returns the reservations of instances that are waiting or whose agent is not connected, which cannot move to another
 * agent. Those with an unavailable agent come first.
 */
export function reservationsOfInactiveInstances({
  instances = [],
  reservations = [],
}: AppReport): readonly Reservation[] {
  const idle = instances.filter(
    ({ isAgentAway, isReady, phase }) =>
      phase === 'waiting' || phase === 'unreachable' || (isAgentAway === true && !isReady),
  );
  const ids = new Set(idle.map(({ id }) => id));
  return reservations
    .filter(({ instanceId }) => ids.has(instanceId))
    .sort((a, b) => Number(a.obstacle === undefined) - Number(b.obstacle === undefined));
}

/** Explains why an app waits for its volumes. Returns undefined if volumes are not the cause. */
export function explainVolumeWait(report: AppReport): WhyExplanation | undefined {
  const name = appDisplayName(report.id);
  const [first, ...others] = reservationsOfInactiveInstances(report);
  // After a failure, the instance waits for its backoff rather than for its agent.
  if (first === undefined || (first.obstacle === undefined && (report.wait?.delayLeftMs ?? 0) > 0))
    return explainFailure(report);
  const { full, obstacle, place } = first;
  const reference = `${name}/${shortInstanceId(first)}`;
  const ofRestore = explainRestoreWait(name, first);
  if (ofRestore !== undefined) return ofRestore;
  if (first.isOutdated === true)
    return {
      summary: `Instance ${shortInstanceId(first)} of ${name} is waiting, because its volumes on ${place.host} are the outdated copy of a move.`,
      first_step:
        'Import a backup. To start with the outdated data, export it to a file and import that. Deleting the copy starts the instance with empty volumes.',
      commands: [sh`mesoctl volume export ${reference} FILE`, sh`mesoctl volume import ${reference} FILE --replace`],
    };
  if (obstacle === undefined && first.isImporting === true)
    return {
      summary: `Instance ${shortInstanceId(first)} of ${name} is waiting, because an import into its volumes on ${place.host} has not finished.`,
      first_step: 'Wait for the import. If it has failed, repeat it or delete those volumes.',
      commands: [sh`mesoctl volume list ${name}`],
    };
  // `explainResizeWait` explains a reservation that is too small.
  if (obstacle === undefined && first.resize !== undefined) return undefined;
  const text = obstacle === undefined ? 'has not offered them yet' : describeAgentObstacle(obstacle, full);
  const { commands = [], first_step } =
    obstacle === undefined
      ? {
          first_step: 'Check that the agent still has the reservation.',
          commands: [sh`mesoctl agent show ${place.host}`],
        }
      : suggestAgentRemedy({ full, host: place.host, obstacle });
  // The data on a connected agent, or on one in maintenance, is intact: replacing it is never the remedy.
  const mayBeLost = obstacle === 'absent' || obstacle === 'away';
  const more =
    others.length === 0
      ? ''
      : ` ${formatCountWithNoun(others.length, 'other instance')} ${others.length === 1 ? 'is' : 'are'} also waiting.`;
  return {
    summary: `Instance ${shortInstanceId(first)} of ${name} is waiting for its volumes on ${place.host}, which ${text}.${more}`,
    first_step: mayBeLost ? `${first_step} ${LOST_DATA_STEPS}` : first_step,
    commands: mayBeLost ? [...commands, ...lostDataCommands(name, reference)] : commands,
  };
}

function explainRestoreWait(name: string, reservation: Reservation): WhyExplanation | undefined {
  const cause = describeRestoreWait(reservation);
  if (cause === undefined) return undefined;
  const { isMissing, obstacle, restoreHold } = reservation;
  const summary = `Instance ${shortInstanceId(reservation)} of ${name} is waiting, because ${cause}.`;
  const own = `${name}/${shortInstanceId(reservation)}`;
  if (restoreHold === undefined)
    return {
      summary,
      first_step: 'Import a backup. As a last resort, wipe the instance: its replacement starts with empty volumes.',
      commands: [sh`mesoctl volume import ${own} FILE --agent AGENT`, sh`mesoctl app wipe ${own}`],
    };
  const [copy] = restoreHold.otherCopies;
  if (copy === undefined)
    return {
      summary,
      first_step: 'Wait for a minute, and start any agent that is still RECOVERED.',
      commands: ['mesoctl agent list'],
    };
  const target = isMissing === true || obstacle !== undefined ? sh`--agent ${copy.host}` : '--replace';
  return {
    summary,
    first_step:
      'Export the other copy, and import it if it has the newer data of this instance. If it does not, keep the file and delete that copy.',
    commands: [
      sh`mesoctl volume export ${`${name}/${shortInstanceId(copy)}`} FILE`,
      `${sh`mesoctl volume import ${own} FILE`} ${target}`,
    ],
  };
}

const LOST_DATA_STEPS =
  'The instance is not replaced automatically. If its disks are lost, scale the app to 0, import a backup on another agent, and scale it up. ' +
  'As a last resort, wipe the instance: its replacement starts with empty volumes.';

function lostDataCommands(name: string, reference: string): readonly string[] {
  return [
    sh`mesoctl app scale ${name} 0`,
    sh`mesoctl volume import ${reference} FILE --agent AGENT`,
    sh`mesoctl app wipe ${reference}`,
  ];
}

/** Explains why an update or a failed health check does not replace a task. Undefined if no task is held. */
export function explainHeldInstance({ heldInstance: held, id, instances = [] }: AppReport): WhyExplanation | undefined {
  if (held === undefined) return undefined;
  const isUnhealthy = instances.find((one) => one.id === held.instanceId)?.isHealthy === false;
  const status = isUnhealthy ? 'fails its health checks, but is not killed' : 'keeps running its old definition';
  return {
    summary: `Instance ${shortInstanceId(held)} of ${appDisplayName(id)} ${status}: ${describeRestartBlocker(held)}.`,
    ...suggestAgentRemedy(held),
  };
}

function explainFailure({ id, lastFailure, reservations = [], wait }: AppReport): WhyExplanation | undefined {
  const failed = reservations.find(({ instanceId, reason }) => reason && lastFailure?.taskId.startsWith(instanceId));
  if (wait === undefined || failed === undefined) return undefined;
  return {
    summary: `The volumes of ${appDisplayName(id)} could not be created on ${failed.place.host}: ${failed.reason}.`,
    first_step: 'Fix the cause. Volume creation is retried, also on other agents.',
    commands: [sh`mesoctl agent show ${failed.place.host}`],
  };
}

/** Returns a warning for each persistent volume that `after` lacks. Only a rollback can remove one. */
export function unmountedVolumeWarnings(before: AppSpec, after: AppSpec): readonly string[] {
  const remaining = new Set(persistentVolumesOf(after).map(({ containerPath }) => containerPath));
  const list = sh`mesoctl volume list ${appDisplayName(after.id)}`;
  return persistentVolumesOf(before)
    .filter(({ containerPath }) => !remaining.has(containerPath))
    .map(
      ({ containerPath }) =>
        `The volume ${containerPath} is not mounted in this version. Any data in it is kept as an orphan. See: ${list}`,
    );
}

export function volumeSection({ reservations = [] }: AppReport): DetailSection {
  const rows = reservations.map((reservation) => {
    const { obstacle, place, reason, resize } = reservation;
    const note =
      reason ??
      (reservation.isOutdated && 'the outdated copy of a move') ??
      describeRestoreWait(reservation) ??
      (resize && describeResize(reservation, resize)) ??
      (obstacle === undefined ? '' : `the agent ${describeAgentObstacle(obstacle, reservation.full)}`);
    return [
      shortInstanceId(reservation),
      volumeState(reservation),
      linkSpan('agents', place.agentId, place.host),
      note,
    ];
  });
  return tableSection('Volumes', ['Instance', 'State', 'Agent', 'Note'], rows);
}
