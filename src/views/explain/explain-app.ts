/** Explains whether capacity, failures or health checks keep an app from being ready, and suggests a first step. */

import { formatAge, formatCountWithNoun, formatLocalDateTime } from '../../base/text/format.js';
import { sh } from '../../base/text/shell-word.js';
import type { OperatorClient } from '../../client/operator-client.js';
import {
  effectiveRolloutPolicy,
  effectiveUnreachableStrategy,
  hasPersistentVolumes,
} from '../../services/api/definitions.js';
import { formatFailedCheckCause } from '../../services/api/messages/failed-check.js';
import { isLaunchTimeoutMessage } from '../../services/api/messages/launch-timeout.js';
import { outdatedText } from '../../services/api/messages/outdated.js';
import { simplifyFailureMessage } from '../../services/api/messages/plain-cause.js';
import { effectiveHealthChecks, liveTaskIds } from '../../services/api/records/instances.js';
import type { AppReport } from '../../services/api/reports.js';
import { isDownloadMessage } from '../../wire/download-progress.js';
import type { WhyExplanation } from '../fields/health/problems.js';
import { rolloutText } from '../fields/services/app.js';
import { appDisplayName } from '../fields/services/app-name.js';
import { explainHeldInstance, explainVolumeWait } from '../fields/services/app-volumes.js';
import { suggestFailureRemedy } from '../fields/services/failure-remedy.js';
import { collectTaskWarnings, coverageWarning } from '../fields/services/task-warnings.js';
import { explainBlockedBridge } from './blocked-bridge.js';
import { explainResizeWait } from './explain-resize.js';
import { explainAppPlacement } from './explain-wait.js';
import { explainImpairedTasks } from './impaired-tasks.js';
import { findUnresponsiveAgentIds } from './silent-agents.js';
import { withSecretExplanation } from './why-secrets.js';

export type ExplainClient = Pick<OperatorClient, 'accessToAgent' | 'callExtension' | 'find' | 'why'>;

export async function explainApp(
  report: AppReport,
  client: ExplainClient,
  signal: AbortSignal,
): Promise<WhyExplanation> {
  const { id, wait } = report;
  if (report.awaitedSecret !== undefined) return explainAppState(report);
  const ofVolumes =
    explainVolumeWait(report) ?? (await explainResizeWait(report, client, signal)) ?? explainHeldInstance(report);
  if (ofVolumes !== undefined) return ofVolumes;
  if (wait === undefined || wait.delayLeftMs > 0 || report.spec.allAgents === true)
    return explainPlaced(report, client, signal);
  const explanation = await explainAppPlacement(client, report, signal);
  const what = `${formatCountWithNoun(wait.count, 'instance')} of ${appDisplayName(id)} ${wait.count === 1 ? 'is' : 'are'} waiting for an agent`;
  const summary = `${what}. ${maintenanceText(report)}${explanation.summary}${lastFailureText(report)}`;
  return { ...explanation, summary };
}

async function explainPlaced(report: AppReport, client: ExplainClient, signal: AbortSignal): Promise<WhyExplanation> {
  const { id, instances = [], spec } = report;
  const silent = await findUnresponsiveAgentIds(client, report, signal);
  const taskIds = instances
    .filter(
      ({ isAgentAway, phase, place }) =>
        phase === 'running' && isAgentAway !== true && !silent.includes(place?.agentId ?? ''),
    )
    .flatMap(liveTaskIds);
  const [ofTasks, ofBridge] = await Promise.all([
    explainImpairedTasks(client, { ...spec, name: appDisplayName(id), taskIds }, signal),
    explainBlockedBridge(client, report, signal),
  ]);
  const impaired = ofTasks ?? ofBridge;
  const explanation = explainAppState(report, silent);
  return impaired === undefined ? explanation : { ...impaired, summary: `${explanation.summary} ${impaired.summary}` };
}

/** Mentions an upcoming drain or maintenance, for which replacements may be waiting although all instances are ready. */
function maintenanceText({ instances = [] }: AppReport): string {
  const drained = instances.find(({ isEvacuating, phase }) => isEvacuating && phase !== 'stopping')?.place;
  if (drained !== undefined) return `The app is moving off ${drained.host}, which is about to be drained. `;
  const times = instances.flatMap(({ leavingAt, phase }) => (phase === 'stopping' ? [] : (leavingAt ?? [])));
  if (times.length === 0) return '';
  const first = formatLocalDateTime(times.reduce((a, b) => Math.min(a, b)) / 1000);
  return `Maintenance starting at ${first} will stop ${formatCountWithNoun(times.length, 'instance')}, even without a replacement. `;
}

function toExplanation(summary: string, first_step: string, ...commands: string[]): WhyExplanation {
  return { summary, first_step, commands };
}

const NOTHING = 'No action needed.';
const READ_LOG = 'Check its logs for the cause.';
const CHECK_PORT = 'Verify that the app listens on the checked port and address, then read its logs.';

/** Returns the first step for a failure. Checks report their cause only as text, which includes the errno code. */
function firstStepFor(cause: string): string {
  return cause.includes('ECONNREFUSED') ? CHECK_PORT : READ_LOG;
}

/** `silentAgentIds` is the result of `findUnresponsiveAgentIds`. Pure. */
export function explainAppState(report: AppReport, silentAgentIds: readonly string[] = []): WhyExplanation {
  // An `instances: all` app needs no instance on an unreachable agent.
  const instances = report.instances?.filter(({ phase }) => report.spec.allAgents !== true || phase !== 'unreachable');
  const explanation = withSecretExplanation(report, explainInstances({ ...report, instances }, silentAgentIds));
  const warnings = collectTaskWarnings(report);
  const summary = [explanation.summary, ...warnings.map(({ message }) => message)].join(' ');
  const [first] = warnings;
  return first !== undefined && explanation.first_step === NOTHING
    ? toExplanation(summary, first.remedy, ...first.commands)
    : { ...explanation, summary };
}

function explainInstances(report: AppReport, silentAgentIds: readonly string[]): WhyExplanation {
  const { id, lastFailure, ready, state, wait, wanted } = report;
  const name = appDisplayName(id);
  if (state === 'deleting')
    return toExplanation(`${name} is being deleted.`, 'Wait for its tasks to exit within their grace period.');
  if (state === 'suspended')
    return toExplanation(
      `${name} is scaled to 0 instances.`,
      'Scale it up to start it.',
      sh`mesoctl app scale ${name} 1`,
    );
  // A warning names the agents on which an `instances: all` app does not fit.
  const placeable = wanted - (wait?.fullAgents?.count ?? 0);
  if (wait === undefined || (report.spec.allAgents === true && wait.delayLeftMs === 0))
    return (
      explainRollout(report) ??
      explainAgent(report, silentAgentIds) ??
      (ready >= placeable ? explainReady(report, silentAgentIds) : explainUnready(report))
    );
  const cause = lastFailure === undefined ? '' : `: ${lastFailure.message || lastFailure.state}`;
  const again = `${formatCountWithNoun(wait.count, 'instance')} of ${name} will restart in ${formatAge(wait.delayLeftMs / 1000)}`;
  const summary = `${again}, because its tasks keep exiting${cause}.`;
  return explainFailure(report, summary) ?? toExplanation(summary, firstStepFor(cause), sh`mesoctl app logs ${name}`);
}

/**
 * Explains the last failure and names the setting to change. Returns undefined if the failure has no known cause or
 * belongs to an earlier definition.
 */
function explainFailure(report: AppReport, summary: string): WhyExplanation | undefined {
  const { id, instances = [], lastFailure, ready, spec, wanted } = report;
  const current = report.rollout === undefined ? instances.map(({ version }) => version) : [report.rollout.to];
  if (lastFailure?.cause === undefined || !current.includes(lastFailure.version)) return undefined;
  const { cause, host } = lastFailure;
  // A successful launch shows that these causes are resolved, unlike a resource limit that is too low.
  if ((cause === 'launch' || cause === 'docker-engine') && ready >= wanted && report.wait === undefined)
    return undefined;
  const remedy = suggestFailureRemedy(cause, { ...spec, host });
  if (cause !== 'memory-limit' && cause !== 'disk-limit')
    return toExplanation(summary, remedy, sh`mesoctl agent show ${host}`);
  const key = cause === 'memory-limit' ? 'mem' : 'disk';
  if (spec.pod !== undefined)
    return toExplanation(summary, `Raise "resources.${key}" of that container in the pod's file.`);
  if (key === 'mem' && spec.resourceLimits?.mem !== undefined)
    return toExplanation(summary, 'It ran out of memory: raise "resourceLimits.mem".');
  const force = report.deployments.length > 0 ? ' --force' : '';
  return toExplanation(
    summary,
    remedy,
    `${sh`mesoctl app set ${appDisplayName(id)}`} --${key} ${2 * spec[key]}${force}`,
  );
}

/** Explains a deployment that is paused, blocked, failed or unfinished. Undefined if there is none. */
function explainRollout(report: AppReport): WhyExplanation | undefined {
  const { id, problem, ready, rollout, wanted } = report;
  const name = appDisplayName(id);
  const [abort, resume] = [sh`mesoctl app abort ${name}`, sh`mesoctl app resume ${name}`];
  const outdated = outdatedText(report);
  const sentences = [`${ready} of ${wanted} ready`, rollout && rolloutText(rollout), outdated].filter(Boolean);
  const status = `${sentences.join('. ')}.`;
  if (rollout?.state === 'awaiting')
    return toExplanation(
      `${name}: ${status}`,
      'Promote the new version, or abort.',
      sh`mesoctl app promote ${name}`,
      abort,
    );
  if (rollout?.state === 'rolling' && report.updateBlocker !== undefined)
    return toExplanation(
      `${name}: ${status} The update cannot continue: ${report.updateBlocker}.`,
      'Correct the definition, or abort the deployment.',
      abort,
    );
  const withFailure = `${name}: ${status}${lastFailureText(report)}`;
  if (rollout?.state === 'paused')
    return toExplanation(withFailure, 'Resume the deployment, or abort it.', resume, abort);
  if (problem?.code === 'deployment-failed' || (rollout?.state === 'failed' && outdated !== undefined))
    return (
      explainFailure(report, withFailure) ??
      toExplanation(withFailure, 'Deploy a corrected definition, or roll back.', sh`mesoctl app rollback ${name}`)
    );
  if (outdated !== undefined)
    return toExplanation(`${name} is outdated: ${status}`, 'Finish the deployment, or abort it.', resume, abort);
  if (rollout?.state === 'blocked')
    return toExplanation(`${name}: ${status}`, 'Check the apps that it depends on.', 'mesoctl app list');
  return undefined;
}

/**
 * Explains instances that are not ready because their agent is disconnected or unresponsive, which also makes their
 * logs unavailable. Returns undefined if there are none.
 */
function explainAgent(report: AppReport, silentAgentIds: readonly string[]): WhyExplanation | undefined {
  const { id, instances = [], ready, wanted } = report;
  const missing = instances.filter((one) => isUnready(one) || (ready < wanted && !one.isReady));
  // `explainUnready` covers an agent that the master has marked unreachable.
  if (missing.some(({ phase }) => phase === 'unreachable')) return undefined;
  const absent = missing.find(
    ({ isAgentAway, phase, place }) =>
      phase !== 'replaced' && (isAgentAway === true || silentAgentIds.includes(place?.agentId ?? '')),
  );
  if (absent?.place === undefined) return undefined;
  const { agentId, host } = absent.place;
  const affected = missing.filter(({ place }) => place?.agentId === agentId).length;
  const state =
    absent.isAgentAway === true
      ? 'which is not connected to the master'
      : 'which responds neither to health checks nor to this command. The master has not detected this yet';
  return toExplanation(
    `${ready} of ${wanted} instances of ${appDisplayName(id)} are ready; ${affected === 1 ? 'one is' : `${affected} are`} on ${host}, ${state}.${heldKillsText(report)}`,
    `Check that machine, its network and its agent. ${replacementText(report)}`,
    sh`mesoctl agent show ${host}`,
  );
}

/** Says what happens to the instances on an agent that does not return. */
function replacementText({ spec }: AppReport): string {
  if (hasPersistentVolumes(spec)) return 'Its instances are not replaced, because their volumes are there.';
  if (spec.allAgents === true) return 'Its instance is not replaced, because the app runs one on each agent.';
  return effectiveUnreachableStrategy(spec) === 'disabled'
    ? 'Its instances are not replaced, because the unreachableStrategy of the app is disabled.'
    : 'Otherwise its instances are replaced after the master marks the agent unreachable, as the unreachableStrategy of the app sets.';
}

/** Returns a sentence with a leading space if the guard against mass kills is active, and otherwise ''. */
function heldKillsText({ areHealthKillsHeld }: AppReport): string {
  return areHealthKillsHeld === true
    ? ' Most health checks in the cluster are failing at once, so the scheduler is not killing unhealthy tasks.'
    : '';
}

/** Explains an app that has enough ready instances. It may still have a stuck deployment or failed tasks. */
function explainReady(report: AppReport, silentAgentIds: readonly string[]): WhyExplanation {
  const { id, instances = [], problem, ready, rollout, wanted } = report;
  const name = appDisplayName(id);
  if (instances.some(isUnready)) return explainUnready(report);
  const silent = instances.find(({ place }) => silentAgentIds.includes(place?.agentId ?? ''))?.place;
  if (silent !== undefined)
    return toExplanation(
      `${name} was last reported with ${ready} of ${wanted} ready, but ${silent.host} does not answer this command, so the instances there may be down.`,
      `Check that machine, unless a firewall separates you from the agents. ${replacementText(report)}`,
      sh`mesoctl agent show ${silent.host}`,
    );
  const launch = explainLaunch(report);
  const change = rollout === undefined ? '' : ` ${simplifyFailureMessage(rolloutText(rollout))}`;
  // The warning supplies the cause and the first step.
  if (coverageWarning(report) !== undefined)
    return toExplanation(`${name} has ${ready} of ${wanted} instances ready.${change}`, NOTHING);
  const summary = `${name} is running: ${ready} of ${wanted} ready.${change}${launch.text || lastFailureText(report)}`;
  const ofFailure = explainFailure(report, summary);
  if (ofFailure !== undefined) return ofFailure;
  if (problem?.code === 'restarted') return toExplanation(summary, READ_LOG, sh`mesoctl app logs ${name} --previous`);
  if (problem?.code === 'rolled-back')
    return toExplanation(
      summary,
      'Find out why the new version failed, then deploy a corrected definition.',
      sh`mesoctl app logs ${name} --previous`,
      sh`mesoctl app history ${name}`,
    );
  if (problem !== undefined) return toExplanation(summary, 'Check its last deployment.', sh`mesoctl app show ${name}`);
  return toExplanation(summary, report.state === 'deploying' ? launch.firstStep : NOTHING);
}

function explainUnready(report: AppReport): WhyExplanation {
  const { id, instances = [], ready, wanted } = report;
  const name = appDisplayName(id);
  const count = `${ready} of ${wanted} instances of ${name} are ready`;
  const lost = instances.find(({ phase }) => phase === 'unreachable')?.place;
  if (lost !== undefined)
    return toExplanation(
      `${count}; one is on ${lost.host}, which is unreachable.`,
      `Restart or reconnect that agent. ${replacementText(report)}`,
      sh`mesoctl agent show ${lost.host}`,
    );
  const bad = instances.find(isUnready);
  if (bad === undefined) {
    const { firstStep, text } = explainLaunch(report);
    const summary = `${name} is starting: ${ready} of ${wanted} ready.${text || lastFailureText(report)}`;
    return explainFailure(report, summary) ?? toExplanation(summary, firstStep, sh`mesoctl app show ${name}`);
  }
  if (bad.task?.state === 'TASK_KILLING' && bad.place !== undefined)
    return toExplanation(
      `${count}; one on ${bad.place.host} is being killed, for example because that agent is draining.`,
      'Wait: the instance is replaced once its task has exited.',
      sh`mesoctl agent show ${bad.place.host}`,
    );
  const cause = formatFailedCheckCause(bad);
  const where = bad.place === undefined ? '' : ` on ${bad.place.host}`;
  const { minHealthySeconds } = effectiveRolloutPolicy(report.spec);
  const isChecked = effectiveHealthChecks(report.spec, bad.place).length > 0;
  const passesChecks =
    cause === undefined && (!isChecked || bad.isHealthy === true) && bad.readiness?.isReady !== false;
  const awaitsMinHealthy = passesChecks && minHealthySeconds > 0;
  const pending = awaitsMinHealthy
    ? `is running, and is ready once it has stayed ${isChecked ? 'healthy' : 'up'} for ${formatAge(minHealthySeconds)}`
    : 'has not passed its checks yet';
  const check = cause === undefined ? pending : `does not pass its checks: ${cause}`;
  // An instance has no check results during its grace period, so report the failure of its predecessor.
  const before = cause === undefined && report.lastFailure?.version === bad.version ? lastFailureText(report) : '';
  const summary = `${count}; one${where} ${check}.${before}${heldKillsText(report)}`;
  if (awaitsMinHealthy && before === '') return toExplanation(summary, 'Wait.', sh`mesoctl app show ${name}`);
  const logs = `${sh`mesoctl app logs ${name}`}${before === '' ? '' : ' --previous'}`;
  return (
    (before === '' ? undefined : explainFailure(report, summary)) ??
    toExplanation(summary, firstStepFor(cause ?? before), logs)
  );
}

function isUnready({ isReady, phase }: NonNullable<AppReport['instances']>[number]): boolean {
  return phase === 'running' && !isReady;
}

/**
 * Describes the last failure, with a leading space. Returns '' if there is none, or if a later definition was deployed
 * successfully.
 */
function lastFailureText({ instances = [], lastFailure, rollout }: AppReport): string {
  if (lastFailure === undefined) return '';
  const isCurrent = rollout !== undefined || instances.some(({ version }) => version === lastFailure.version);
  return isCurrent ? ` Last failure: ${simplifyFailureMessage(lastFailure.message || lastFailure.state)}` : '';
}

/** Explains placed instances that are not running yet. Each sentence of `text` begins with a space. */
function explainLaunch({ instances = [], lastFailure }: Pick<AppReport, 'instances' | 'lastFailure'>): {
  readonly text: string;
  readonly firstStep: string;
} {
  const starting = instances.filter(({ phase }) => phase === 'placed' || phase === 'starting');
  const [download] = starting.flatMap(({ containers = [], place, task }) => {
    const message = [task, ...containers].map((status) => status?.message).find(isDownloadMessage);
    return message === undefined ? [] : [` On ${place?.host}: ${message}.`];
  });
  const hasTimedOut =
    lastFailure !== undefined &&
    isLaunchTimeoutMessage(lastFailure.message) &&
    starting.some(({ version }) => version === lastFailure.version);
  const text = `${download ?? ''}${hasTimedOut ? ` Last failure, on ${lastFailure.host}: ${lastFailure.message}.` : ''}`;
  if (download !== undefined)
    return { text, firstStep: 'Wait: the launch does not time out while the download advances.' };
  return { text, firstStep: hasTimedOut ? `Read the log of the agent on ${lastFailure.host}.` : 'Wait.' };
}
