/** Warns of lost data and missing instances that a successful deployment hides, and of a hidden cause of failures. Pure. */

import { groupBy } from '../../../base/group-by.js';
import { formatCountWithNoun, workloadName } from '../../../base/text/format.js';
import { sh } from '../../../base/text/shell-word.js';
import { forcedKillText } from '../../../services/api/messages/failure-remedy.js';
import { describeFullAgentRemedy, formatFullAgents } from '../../../services/api/messages/offer-rejections.js';
import { HOST_PATH_REMEDY } from '../../../services/api/messages/symptom.js';
import type { AppReport } from '../../../services/api/reports.js';
import {
  DOCKER_STOP_GRACE_SECONDS,
  effectiveKillGraceSeconds,
  isOnHostNetwork,
  volumeKindOf,
} from '../../../services/spec/app-traits.js';
import { ROOT_USER } from '../../../services/spec/images/image-semantics.js';
import { COMPOSE_PROJECT_LABEL } from '../../../services/spec/project-spec.js';
import { replaceControlChars } from '../../text/width.js';

interface TaskWarning {
  readonly code:
    | 'killed-after-grace'
    | 'unbacked-volume'
    | 'privileged-port'
    | 'full-agent'
    | 'no-agent'
    | 'data-left-behind'
    | 'volumes-on-one-agent'
    | 'stop-unconfirmed';
  readonly message: string;
  readonly remedy: string;
  readonly commands: readonly string[];
}

/**
 * Collects warnings about an app's tasks. Considers tasks stopped at or after `since` (Unix ms), or by default the last
 * stop of each instance.
 */
export function collectTaskWarnings(report: AppReport, since?: number): readonly TaskWarning[] {
  return [
    hostPathWarning(report),
    unconfirmedStopWarning(report),
    forcedKillWarning(report, since),
    ...volumeWarnings(report),
    privilegedPortWarning(report, since),
    coverageWarning(report),
    sharedAgentWarning(report),
  ].filter((warning) => warning !== undefined);
}

export function formatTaskWarning({ message, remedy }: TaskWarning): string {
  return `${message} ${remedy}`;
}

function hostPathWarning({ problem }: AppReport): TaskWarning | undefined {
  if (problem?.code !== 'data-left-behind') return undefined;
  const message = `It ${problem.summary}: ${problem.cause}.`;
  return { code: problem.code, message, remedy: HOST_PATH_REMEDY, commands: ['mesoctl agent list'] };
}

/** Warns if a stopped app has volumes or host paths on a disconnected agent, where its task may still write. */
function unconfirmedStopWarning({
  disconnectedHomes = [],
  reservations = [],
  wanted,
}: AppReport): TaskWarning | undefined {
  const ofVolumes = reservations.flatMap(({ obstacle, place }) => (obstacle === 'away' ? place.host : []));
  const hosts = new Set([...ofVolumes, ...disconnectedHomes]);
  if (wanted > 0 || hosts.size === 0) return undefined;
  return {
    code: 'stop-unconfirmed',
    message: `The stop is unconfirmed: a task may still run on ${[...hosts].join(', ')}, whose agent is not connected.`,
    remedy: 'Make sure that the machine is off before you start the app on another copy of its data.',
    commands: ['mesoctl agent list'],
  };
}

/** Warns if instances have their own volumes on one agent, because the default spread is only a preference. */
function sharedAgentWarning({ reservations = [], spec }: AppReport): TaskWarning | undefined {
  // Volumes stay where they are when a definition gains `unique`, so that rule can be violated.
  const isUnique = spec.constraints.some(([, operator]) => operator === 'UNIQUE');
  const isChosen = !isUnique && (spec.hasMembers ?? spec.constraints.some(([field]) => /^@?hostname$/.test(field)));
  if (isChosen || volumeKindOf(spec) !== 'own' || spec.sharedVolumes !== undefined) return undefined;
  const used = reservations.filter(({ isOutdated, isSpare, state }) => state === 'created' && !isSpare && !isOutdated);
  const byAgent = [...groupBy(used, ({ place }) => place.agentId).values()];
  const [[first, ...others] = []] = byAgent.sort((a, b) => b.length - a.length);
  if (first === undefined || others.length === 0) return undefined;
  return {
    code: 'volumes-on-one-agent',
    message: `${others.length + 1} of ${used.length} instances have their volumes on ${replaceControlChars(first.place.host)}, so they fail together.`,
    remedy: isUnique
      ? 'The key "unique" places only new volumes, so move one of them to another agent.'
      : 'If they are replicas of each other, move a volume to another agent, and then set "unique: hostname".',
    commands: ['mesoctl volume list'],
  };
}

/** Warns if an `instances: all` app is missing from agents, because its deployment succeeds without them. */
function coverageWarning({ rollout, spec, state, wait, wanted }: AppReport): TaskWarning | undefined {
  if (spec.allAgents !== true || state === 'deleting' || rollout?.state === 'blocked') return undefined;
  if (wanted === 0)
    return {
      code: 'no-agent',
      message: 'No active agent meets its constraints.',
      remedy: 'Add or reactivate such an agent, or change the constraints.',
      commands: ['mesoctl agent list'],
    };
  if (wait?.fullAgents === undefined) return undefined;
  return {
    code: 'full-agent',
    message: `It does not fit on ${replaceControlChars(formatFullAgents(wait.fullAgents))}.`,
    remedy: describeFullAgentRemedy(wait.fullAgents),
    commands: wait.fullAgents.first.slice(0, 1).map(({ agentId }) => sh`mesoctl agent show ${agentId}`),
  };
}

function forcedKillWarning(
  { endedTasks = [], id, spec, wanted }: AppReport,
  since: number | undefined,
): TaskWarning | undefined {
  const stopped = endedTasks.filter(({ at, state }) => state === 'TASK_KILLED' && at >= (since ?? 0));
  const tasks = Math.max(1, wanted) * (spec.pod?.containers.length ?? 1);
  const recent = since === undefined ? stopped.slice(0, tasks) : stopped;
  // Skip a grace period of 0, which explicitly requests SIGKILL.
  const graces = recent.flatMap(({ killedAfterGraceSeconds }) => killedAfterGraceSeconds || []);
  const [seconds] = graces;
  if (seconds === undefined) return undefined;
  const longer = Math.max(DOCKER_STOP_GRACE_SECONDS, 2 * Math.ceil(seconds), effectiveKillGraceSeconds(spec) ?? 0);
  const ofFile = spec.pod ? '"grace" of that container' : isFromCompose(spec) && '"stop_grace_period"';
  return {
    code: 'killed-after-grace',
    message: `${formatCountWithNoun(graces.length, 'task')} ${graces.length === 1 ? 'was' : 'were'} ${forcedKillText(seconds)}.`,
    remedy: `Raise ${ofFile || '--grace ("grace" in a file)'}, or check that the program handles its stop signal.`,
    commands: ofFile ? [] : [sh`mesoctl app set ${workloadName(id)} --grace ${`${longer}s`}`],
  };
}

/** Only the task's log shows a failed bind, so this applies to every failure without a known cause. */
function privilegedPortWarning({ lastFailure, ready, spec, wanted }: AppReport, since = 0): TaskWarning | undefined {
  const isUnexplained =
    lastFailure?.state === 'TASK_FAILED' && lastFailure.cause === undefined && lastFailure.at >= since;
  const isInUserNamespace = (spec.hostUser ?? ROOT_USER) !== ROOT_USER;
  if (!isUnexplained || ready >= wanted || !isInUserNamespace || !isOnHostNetwork(spec)) return undefined;
  return {
    code: 'privileged-port',
    message: 'The app runs in a user namespace on the host network, so binding a port below 1024 needs --publish.',
    remedy:
      'If its log shows a denied bind, create it with --publish PORT ("ports" in a file), or listen on a higher port.',
    commands: [],
  };
}

function volumeWarnings({ instances = [], spec }: AppReport): readonly (TaskWarning | undefined)[] {
  const live = instances.filter(({ phase }) => phase !== 'stopping');
  const paths = [...new Set(live.flatMap(({ place }) => place?.unbackedVolumes ?? []))].map((path) =>
    replaceControlChars(path),
  );
  const mounts = (spec.container?.volumes ?? [])
    .filter((volume) => 'mode' in volume && volume.mode === 'RW')
    .map(({ containerPath }) => replaceControlChars(containerPath.replaceAll(/\/(\.?\/)+/g, '/')));
  const mountsIn = (path: string) => mounts.filter((mount) => mount.startsWith(`${path}/`));
  return [
    missingVolumeWarning(
      paths.filter((path) => mountsIn(path).length === 0),
      isFromCompose(spec),
    ),
    ...paths.map((path) => partialVolumeWarning(path, mountsIn(path))),
  ];
}

/** A volume inside a VOLUME is enough only if the program writes there, which the image does not declare. */
function partialVolumeWarning(path: string, mounts: readonly string[]): TaskWarning | undefined {
  if (mounts.length === 0) return undefined;
  return {
    code: 'unbacked-volume',
    message: `In the image's VOLUME ${path}, only files under ${mounts.join(', ')} survive a restart.`,
    remedy: `That is enough if the program keeps its data there. Otherwise, mount the volume at ${path}.`,
    commands: [],
  };
}

function missingVolumeWarning(paths: readonly string[], isCompose: boolean): TaskWarning | undefined {
  const [first] = paths;
  if (first === undefined) return undefined;
  return {
    code: 'unbacked-volume',
    message: `The image's VOLUME ${paths.join(', ')} has no persistent volume, so its data is lost at every restart.`,
    remedy: isCompose
      ? `To keep it, add "data:${first}" to the service's "volumes", and declare that volume at the top level.`
      : `To keep it, create the app with ${sh`-v ${`data:${first}`}`} ("volumes" in a file).`,
    commands: [],
  };
}

function isFromCompose({ labels }: AppReport['spec']): boolean {
  return COMPOSE_PROJECT_LABEL in labels;
}
