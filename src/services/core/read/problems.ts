/**
 * Computes app states and the problems of apps and jobs. Shared by `app list`, `app show`, `why`, `top`, the web UI and
 * the metrics, so that they agree. Pure; times are Unix ms.
 */

import { formatCountWithNoun } from '../../../base/text/format.js';
import { findFailedCheck } from '../../api/messages/failed-check.js';
import { describeOfferRejections, formatFullAgents } from '../../api/messages/offer-rejections.js';
import { canNeverStart, describeWaitReason } from '../../api/messages/queue-messages.js';
import {
  describeAgentObstacle,
  describeResize,
  describeRestartBlocker,
  describeRestoreWait,
} from '../../api/messages/reservation-messages.js';
import { describeSecretUpdate, describeUnavailableSecret } from '../../api/messages/secret-messages.js';
import type { App, Rollout } from '../../api/records/apps.js';
import { uuidOf } from '../../api/records/instance-id.js';
import type { Instance } from '../../api/records/instances.js';
import { isRunFinished, type Job, type Run } from '../../api/records/jobs.js';
import { type AppState, SEVERITIES, type ServiceProblem } from '../../api/records/problems.js';
import type { LaunchQueueStatus } from '../../api/records/queues.js';
import { isAgentDisconnected, isInstanceStateUnknown } from '../decisions/absent-agents.js';
import { findHeldInstance } from '../decisions/restart-blockers.js';
import type { SecretCatalogView } from '../model/secret-catalog.js';
import { desiredInstancesOf, type OrphanedReservation, type ServicesView } from '../model/view.js';
import type { JobsView } from '../protocol/job-protocol.js';
import { hasRolloutEnded, STALLED_MS } from '../rollouts/rollouts.js';
import { appSecretStatuses, findSecretAwaitedByApp, findSecretAwaitedByRuns } from './secret-reports.js';

export interface AppStatus {
  readonly state: AppState;
  readonly ready: readonly Instance[];
  /** The number of instances that run an earlier definition and that no deployment is going to replace. */
  readonly outdated: number;
  /** The most urgent problem. Undefined if the app needs no attention. */
  readonly problem: ServiceProblem | undefined;
}

/** Launch backoff above which an app is considered to be failing repeatedly. */
const FAILING_MS = 10_000;
const PLACEMENT_GRACE_MS = 10_000;
/** Grace period for missing instances after a deployment last made progress. */
const DEPLOYMENT_GRACE_MS = 60_000;
/** How long a task failure is reported, so that a crash-looping app stays listed between crashes. */
const RECENT_FAILURE_MS = 60_000;
/** How long an outcome stays listed if no later event is going to clear it. */
const RECENT_OUTCOME_MS = 60 * 60_000;
const MAX_CAUSE_LENGTH = 300;
const SHORT_UUID_LENGTH = 8;
const URGENCY = Object.keys(SEVERITIES);

type Diagnosis = Pick<ServiceProblem, 'code' | 'summary' | 'cause' | 'since'>;

interface AppSnapshot {
  readonly view: ServicesView;
  readonly app: App;
  readonly now: number;
  readonly wanted: number;
  /** Instances that are not being stopped. `instances: all` needs none on an unreachable agent, so those are omitted too. */
  readonly live: readonly Instance[];
  readonly ready: readonly Instance[];
  readonly outdated: number;
  readonly rollout: Rollout | undefined;
  readonly wait: LaunchQueueStatus | undefined;
}

/**
 * Computes an app's status. `isInDeployment` is true if a deployment lists the app, even if the app's own step has
 * finished.
 */
export function appStatusOf(view: ServicesView, app: App, now: number, isInDeployment = false): AppStatus {
  const snapshot = snapshotOf(view, app, now);
  const { outdated, ready, rollout } = snapshot;
  if (app.isDeleting) return { state: 'deleting', ready, outdated: 0, problem: undefined };
  const diagnosis = diagnoseCapacity(snapshot) ?? diagnoseDeployment(snapshot) ?? diagnoseWarnings(snapshot);
  const state = isInDeployment || isActive(rollout) ? 'deploying' : steadyStateOf(snapshot);
  return { state, ready, outdated, problem: diagnosis && toProblem('app', app.spec.id, diagnosis) };
}

/** Explains why some instances of the app are not ready, even if enough others are. Undefined if no cause is known. */
export function describeMissingInstances(view: ServicesView, app: App, now: number): string | undefined {
  return causeOfShortage(snapshotOf(view, app, now))?.slice(0, MAX_CAUSE_LENGTH);
}

function snapshotOf(view: ServicesView, app: App, now: number): AppSnapshot {
  const { id } = app.spec;
  const live = [...view.instancesOf(id).values()].filter(
    ({ phase }) => phase !== 'stopping' && !(phase === 'unreachable' && app.spec.allAgents === true),
  );
  const ready = live.filter((one) => one.isReady && one.phase === 'running' && !isInstanceStateUnknown(view, one, now));
  const rollout = view.rolloutOf(id);
  const isRollingOut = isActive(rollout);
  // An `instances: all` app updates the agents that its deployment skipped as soon as they are available.
  const isCatchingUp = app.spec.allAgents === true && (rollout === undefined || rollout.state === 'returned');
  const wanted = desiredInstancesOf(view, app.spec);
  const outdated = isRollingOut || isCatchingUp ? 0 : live.filter((instance) => isOutdated(instance, app)).length;
  return { view, app, now, wanted, live, ready, outdated, rollout, wait: view.waitOf(id) };
}

/** Whether a blocked rollout has lost its deployment and will never start. Such a rollout has a `reason`. */
function isAbandoned(rollout: Rollout | undefined): boolean {
  return rollout?.state === 'blocked' && rollout.reason !== undefined;
}

function isActive(rollout: Rollout | undefined): boolean {
  return rollout !== undefined && !hasRolloutEnded(rollout) && !isAbandoned(rollout);
}

function isOutdated({ phase, version }: Instance, { lastConfigChangeAt }: App): boolean {
  return phase !== 'replaced' && version !== lastConfigChangeAt;
}

function steadyStateOf({ app, outdated, ready, rollout, wait, wanted }: AppSnapshot): AppState {
  if (isAbandoned(rollout)) return 'outdated';
  if (wait !== undefined) return wait.delayLeftMs > FAILING_MS ? 'failing' : 'waiting';
  if (app.spec.instances === 0) return 'suspended';
  if (ready.length < wanted) return 'degraded';
  return outdated > 0 ? 'outdated' : 'running';
}

function diagnoseCapacity(snapshot: AppSnapshot): Diagnosis | undefined {
  const { app, ready, view, wait, wanted } = snapshot;
  const isFailing = wait !== undefined && wait.delayLeftMs > FAILING_MS;
  if (!isFailing && (ready.length >= wanted || isShortageExpected(snapshot))) return undefined;
  const since = missingOf(snapshot).reduce(
    (first, instance) => Math.min(first, missingSince(view, instance)),
    Number.POSITIVE_INFINITY,
  );
  const count = `${ready.length} of ${formatCountWithNoun(wanted, 'instance')} ready`;
  const details = { cause: causeOfShortage(snapshot), since: Number.isFinite(since) ? since : Date.parse(app.version) };
  if (ready.length === 0) return { code: 'down', summary: `is down: ${count}`, ...details };
  if (isFailing) return { code: 'failing', summary: `keeps failing: ${count}`, ...details };
  return { code: 'degraded', summary: `is degraded: ${count}`, ...details };
}

function missingOf({ live, ready }: AppSnapshot): readonly Instance[] {
  const counted = new Set(ready);
  return live.filter((instance) => !counted.has(instance));
}

function missingSince(view: ServicesView, { health, phaseSince, place }: Instance): number {
  const lastSuccessAt = health.find(({ isAlive }) => !isAlive)?.lastSuccessAt;
  return lastSuccessAt ?? (place && view.awaySinceOf(place.agentId)) ?? phaseSince;
}

/**
 * Whether a progressing deployment explains the missing instances. It never explains a previously running app having no
 * ready instance.
 */
function isShortageExpected({ app, live, now, ready, rollout, view, wait }: AppSnapshot): boolean {
  if (rollout === undefined || !isActive(rollout) || now - rollout.progressAt >= DEPLOYMENT_GRACE_MS) return false;
  if (ready.length === 0 && rollout.from !== undefined && rollout.instancesBefore > 0) return false;
  if (wait !== undefined && now - wait.since >= PLACEMENT_GRACE_MS) return false;
  if (live.some(({ phase }) => phase === 'unreachable')) return false;
  const failure = view.lastFailureOf(app.spec.id);
  return failure === undefined || failure.at < rollout.progressAt;
}

function volumeWaitText({ app, live, view }: AppSnapshot): string | undefined {
  const idle = new Set(live.filter(({ phase }) => phase !== 'running').map(({ id }) => id));
  for (const reservation of view.reservationsOf(app.spec.id)) {
    const { full, instanceId, isImporting, isOutdated, obstacle, place } = reservation;
    if (!idle.has(instanceId)) continue;
    const ofRestore = describeRestoreWait(reservation);
    if (ofRestore !== undefined) return ofRestore;
    if (isOutdated === true) return `its volumes on ${place.host} are the outdated copy of a move`;
    if (obstacle !== undefined)
      return `its volumes are on ${place.host}, which ${describeAgentObstacle(obstacle, full)}`;
    if (isImporting === true) return `an import into its volumes on ${place.host} has not finished`;
  }
  return undefined;
}

function resizeText({ app, view }: AppSnapshot): string | undefined {
  const reservation = view.reservationsOf(app.spec.id).find(({ resize }) => resize !== undefined);
  return reservation?.resize && describeResize(reservation, reservation.resize);
}

function heldInstanceText({ app, now, view }: AppSnapshot): string | undefined {
  const blocker = findHeldInstance(view, app, now);
  return blocker && describeRestartBlocker(blocker);
}

function causeOfShortage(snapshot: AppSnapshot): string | undefined {
  const { app, live, rollout, view, wait } = snapshot;
  const secret = findSecretAwaitedByApp(view, app);
  if (secret !== undefined) return describeUnavailableSecret(secret);
  const ofVolumes = volumeWaitText(snapshot) ?? (wait?.delayLeftMs === 0 ? resizeText(snapshot) : undefined);
  if (ofVolumes !== undefined) return ofVolumes;
  const unreachable = live.find(({ phase }) => phase === 'unreachable')?.place;
  if (unreachable !== undefined) return `${unreachable.host} is unreachable`;
  const away = missingOf(snapshot).find((instance) => isAgentDisconnected(view, instance))?.place;
  if (away !== undefined) return `its agent ${away.host} is not connected to the master`;
  if (rollout?.state === 'blocked') return rollout.reason ?? 'it is waiting for its dependencies';
  if (wait !== undefined)
    return wait.delayLeftMs > 0
      ? lastFailureText(snapshot)
      : (recentFailureText(snapshot) ?? placementText(wait, snapshot.app));
  return failedCheckText(live) ?? recentFailureText(snapshot);
}

function placementText({ fullAgents, offers }: LaunchQueueStatus, { spec }: App): string {
  if (fullAgents !== undefined) return `it does not fit on ${formatFullAgents(fullAgents)}`;
  return describeOfferRejections(offers.rejects, spec) ?? 'no agent has offered resources for it';
}

function failedCheckText(live: readonly Instance[]): string | undefined {
  const unready = live.filter(({ isReady, phase }) => phase === 'running' && !isReady);
  const failed = unready.map(findFailedCheck).find((one) => one !== undefined);
  return failed && `a ${failed.kind} check fails: ${failed.cause}`;
}

function lastFailureText({ app, view }: AppSnapshot): string | undefined {
  const failure = view.lastFailureOf(app.spec.id);
  return failure && (failure.message || failure.state);
}

/**
 * Describes the app's recent task failure, if any. Ignores failures of versions no longer in use, such as one that was
 * rolled back.
 */
function recentFailureText(snapshot: AppSnapshot): string | undefined {
  const { app, live, now, view } = snapshot;
  const failure = view.lastFailureOf(app.spec.id);
  if (failure === undefined || now - failure.at >= RECENT_FAILURE_MS) return undefined;
  const isInUse = failure.version === app.lastConfigChangeAt || live.some(({ version }) => version === failure.version);
  return isInUse ? lastFailureText(snapshot) : undefined;
}

function diagnoseDeployment(snapshot: AppSnapshot): Diagnosis | undefined {
  const { app, live, now, outdated, ready, rollout } = snapshot;
  const hasRecovered = outdated === 0 && ready.length >= snapshot.wanted;
  const isPausedByFailure = rollout?.state === 'paused' && rollout.reason !== undefined;
  if (rollout !== undefined && (isPausedByFailure || (rollout.state === 'failed' && !hasRecovered))) {
    const summary = isPausedByFailure ? 'has a failed deployment, which is paused' : 'has a failed deployment';
    return { code: 'deployment-failed', summary, cause: rollout.reason, since: rollout.progressAt };
  }
  const ofSecret = diagnoseUnavailableSecret(snapshot);
  if (ofSecret !== undefined) return ofSecret;
  if (outdated > 0 || isAbandoned(rollout)) {
    const summary = 'is outdated: its last deployment did not finish';
    return { code: 'outdated', summary, cause: rollout?.reason, since: Date.parse(app.version) };
  }
  const isMoving = rollout?.state === 'rolling' || rollout?.state === 'returning';
  if (rollout === undefined || !isMoving || now - rollout.progressAt < STALLED_MS) return undefined;
  const cause =
    resizeText(snapshot) ?? heldInstanceText(snapshot) ?? failedCheckText(live) ?? causeOfShortage(snapshot);
  return { code: 'stalled', summary: 'has a stalled deployment', cause, since: rollout.progressAt };
}

/** Reports an unavailable secret even while all instances run, because none of them could be replaced. */
function diagnoseUnavailableSecret({ app, view, wait }: AppSnapshot): Diagnosis | undefined {
  const secret = view.secrets.findUnavailable(app.spec);
  if (secret === undefined || secret.reason === 'unknown' || app.spec.instances === 0) return undefined;
  const details = { cause: describeUnavailableSecret(secret), since: wait?.since ?? Date.parse(app.version) };
  return { code: 'secret-unavailable', summary: 'cannot start new instances', ...details };
}

function diagnoseOutdatedSecret({ app, view }: AppSnapshot): Diagnosis | undefined {
  if (app.failedSecretUpdate === undefined || app.spec.instances === 0) return undefined;
  const behind = appSecretStatuses(view, app)?.find(({ update }) => update?.state === 'failed');
  if (behind === undefined) return undefined;
  const summary = `is behind on secret ${behind.name}`;
  return { code: 'secret-outdated', summary, cause: describeSecretUpdate(behind), since: Date.parse(app.version) };
}

function diagnoseWarnings(snapshot: AppSnapshot): Diagnosis | undefined {
  const { app, now, rollout, view, wait } = snapshot;
  if (wait !== undefined && wait.delayLeftMs === 0 && now - wait.since >= PLACEMENT_GRACE_MS) {
    const summary = `has ${formatCountWithNoun(wait.count, 'instance')} waiting for an agent`;
    return { code: 'unplaced', summary, cause: causeOfShortage(snapshot), since: wait.since };
  }
  const failure = view.lastFailureOf(app.spec.id);
  const cause = failure?.version === app.lastConfigChangeAt ? recentFailureText(snapshot) : undefined;
  if (failure !== undefined && cause !== undefined && app.spec.instances > 0)
    return { code: 'restarted', summary: 'had a task failure', cause, since: failure.at };
  const ofSecret = diagnoseOutdatedSecret(snapshot);
  if (ofSecret !== undefined) return ofSecret;
  if (rollout?.state !== 'returned' || now - rollout.progressAt >= RECENT_OUTCOME_MS) return undefined;
  return { code: 'rolled-back', summary: 'was rolled back', cause: rollout.reason, since: rollout.progressAt };
}

const FAILED_RUNS: Readonly<Partial<Record<Run['state'], string>>> = {
  failed: 'failed',
  'timed-out': 'timed out',
  missed: 'missed its last run',
};

/**
 * Returns the job's problem, if any. A run that only waits for its turn is no problem. A scheduled job's
 * failure is reported until a later run has another outcome. A job without an active schedule may never run again, so
 * its failure is reported for an hour.
 */
export function findJobProblem(
  { spec, version }: Job,
  jobs: Pick<JobsView, 'queue' | 'runsOf'>,
  secrets: SecretCatalogView,
  now: number,
): ServiceProblem | undefined {
  const runs = jobs.runsOf(spec.id);
  const isScheduled =
    spec.schedules.some(({ enabled }) => enabled) || (spec.dependencies !== undefined && !spec.suspended);
  const last = runs.find((run) => isRunFinished(run) && run.state !== 'skipped');
  const summary = last && FAILED_RUNS[last.state];
  if (last !== undefined && summary !== undefined) {
    const since = last.endedAt ?? last.dueAt;
    if (isScheduled || now - since < RECENT_OUTCOME_MS)
      return toProblem('job', spec.id, { code: 'run-failed', summary, cause: last.message, since });
  }
  const live = runs.filter((run) => !isRunFinished(run));
  const secret =
    findSecretAwaitedByRuns(secrets, live) ?? (isScheduled ? secrets.findUnavailable(spec.run) : undefined);
  if (secret !== undefined && secret.reason !== 'unknown') {
    const details = { cause: describeUnavailableSecret(secret), since: live[0]?.dueAt ?? Date.parse(version) };
    return toProblem('job', spec.id, { code: 'secret-unavailable', summary: 'cannot start runs', ...details });
  }
  for (const run of live) {
    const since = run.notBefore ?? run.dueAt;
    const queued = now - since >= PLACEMENT_GRACE_MS ? jobs.queue.find(run.id) : undefined;
    if (queued === undefined || !canNeverStart(queued)) continue;
    const details = { cause: `it ${describeWaitReason(queued)}`, since };
    return toProblem('job', spec.id, { code: 'unplaced', summary: 'has a run that cannot start', ...details });
  }
  // If a condition on another run has failed, that run's job has the problem.
  const newest = runs.find(isRunFinished);
  if (live.length === 0 || newest?.state !== 'skipped' || newest.blockedBy !== undefined) return undefined;
  const cause = 'an earlier run is still active';
  return toProblem('job', spec.id, { code: 'run-skipped', summary: 'skipped a run', cause, since: newest.dueAt });
}

export function toOrphanProblem({
  agentId,
  appId,
  host,
  instanceId,
  isPartial,
  since,
  volumes,
}: OrphanedReservation): ServiceProblem {
  const paths = volumes.map(({ containerPath }) => containerPath).join(', ');
  const cause = isPartial ? `the definition of ${appId} no longer names ${paths}` : 'no app knows its reservation';
  const id = `${appId}/${uuidOf(instanceId).slice(0, SHORT_UUID_LENGTH)}${isPartial ? `:${paths}` : ''}`;
  return { ...toProblem('volume', id, { code: 'orphaned', summary: `on ${host} is orphaned`, cause, since }), agentId };
}

function toProblem(kind: ServiceProblem['kind'], id: string, diagnosis: Diagnosis): ServiceProblem {
  const cause = diagnosis.cause?.replaceAll(/\s+/g, ' ').trim().slice(0, MAX_CAUSE_LENGTH) || undefined;
  return { kind, id, severity: SEVERITIES[diagnosis.code], ...diagnosis, cause };
}

/** Orders problems most urgent first, then by id. */
export function compareProblems(a: ServiceProblem, b: ServiceProblem): number {
  return URGENCY.indexOf(a.code) - URGENCY.indexOf(b.code) || (a.id < b.id ? -1 : Number(a.id !== b.id));
}
