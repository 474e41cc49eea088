/**
 * Reconciles every changed app and applies the decisions, then advances rollouts and deployments. Stops when nothing is
 * left or the step's budget is used up.
 */

import type { AppSpec } from '../../spec/app-spec.js';
import { effectiveRolloutPolicy, effectiveUnreachableStrategy, isResidentApp } from '../../spec/app-traits.js';
import { isDeepEqual } from '../../spec/configuration.js';
import { projectNameOf } from '../../spec/project-spec.js';
import { reconcileSecrets } from '../changes/secret-updates.js';
import { withDefaultSpread } from '../decisions/default-spread.js';
import { phaseOf } from '../decisions/phases.js';
import { reconcileApp } from '../decisions/reconcile-app.js';
import { recordInstanceEvent } from '../events/record-events.js';
import { queueInstance, removeInstance, stopInstance } from '../instances/instances.js';
import type { KillReason, ReconcileDecision } from '../model/records.js';
import { isStoppedForJob } from '../model/releases.js';
import { advanceDeployment, removeApp } from '../rollouts/deployments.js';
import { isReplacementStop, reviewIngressWaits, withoutBlockedStops } from '../rollouts/ingress-blockers.js';
import { advanceRollout } from '../rollouts/rollouts.js';
import type { AppEntry } from '../state/app-entry.js';
import { updateReadiness } from '../status/health.js';
import { syncLeaderProbes } from '../status/leader-check.js';
import { startUnreachableTimers } from '../status/status-updates.js';
import type { ServicesContext } from '../step/context.js';
import { keepOldestHomes, withRoomAtHome } from '../volumes/host-paths.js';
import { recordHomes } from '../volumes/record-homes.js';
import { queueResidentInstances, scaleDownByData, syncResidentInstances } from '../volumes/residents.js';
import { withSafeFallback } from '../volumes/safe-fallback.js';
import { changeVolumeKind } from '../volumes/volume-kinds.js';
import { withoutUnsafeStops } from './irreplaceable-instances.js';
import { reconcileAllAgentsApp } from './reconcile-all-agents.js';
import { deferSecondWriters } from './single-writer.js';

/** Maximum number of launches, and of kills, in one reconciliation of an app. */
const MAX_ACTIONS_PER_APP = 500;
/** The share of a step's budget that a secret update uses. It rewrites the app's history, and may concern thousands of apps. */
const SECRET_UPDATE_COST = 20;
/** How often a rollout checks whether a running task has ended its crash loop, which no event reports. */
const RECOVERY_CHECK_MS = 1_000;

type Launches = ReconcileDecision['launch'];

const STOP_MESSAGES: Readonly<Record<KillReason, string>> = {
  deleted: 'the app is being deleted',
  surplus: 'the app has more instances than it needs',
  rollout: 'a deployment replaces it',
  maintenance: 'its agent is being drained or enters maintenance',
};

/** Reconciles changed apps within `budget`. Returns whether any remain. */
export function reconcileChangedApps(context: ServicesContext, budget: number): boolean {
  let left = budget;
  do {
    for (const appId of context.changed) {
      if (left <= 0) return true;
      context.changed.delete(appId);
      context.projectChanged(projectNameOf(appId));
      left -= 1 + reconcileOne(context, appId);
    }
    checkDeployments(context);
  } while (context.changed.size > 0);
  return false;
}

/**
 * Reconciles one app and returns the budget used, one unit per instance queued or stopped. The app is reconciled again if work remains.
 */
function reconcileOne(context: ServicesContext, appId: string): number {
  const appEntry = context.state.appEntry(appId);
  if (appEntry === undefined) {
    context.offerManager.appChanged(context, appId);
    return 0;
  }
  if (reconcileSecrets(context, appEntry)) return SECRET_UPDATE_COST;
  applyTimerSettings(context, appEntry);
  recordHomes(context, appEntry);
  const transition = changeVolumeKind(context, appEntry);
  const isResident = transition === undefined && isResidentApp(appEntry.app.spec);
  if (isResident) syncResidentInstances(context, appEntry);
  const reservations = isResident ? context.state.reservations : undefined;
  const { instanceIndex } = appEntry;
  const app = { ...appEntry.app, spec: withDefaultSpread(context.state, appEntry.app.spec) };
  const looping = appEntry.rollout && instanceIndex.findCrashLoop(app.lastConfigChangeAt, context.now.unixMs);
  const planned = phaseOf(appEntry, context.state.secrets, looping !== undefined);
  const phase = withRoomAtHome(appEntry, withSafeFallback(context, appEntry, planned));
  const { launch, end } =
    transition ??
    (isResident ? scaleDownByData(context, appEntry) : undefined) ??
    (appEntry.slots === undefined
      ? withoutUnsafeStops(context, appEntry, (irreplaceableIds) =>
          reconcileApp({ app, phase, instanceIndex, irreplaceableIds, reservations }, MAX_ACTIONS_PER_APP),
        )
      : reconcileAllAgentsApp(context, appEntry, appEntry.slots, MAX_ACTIONS_PER_APP));
  const { blocker, stops } = withoutBlockedStops(context, appEntry, keepOldestHomes(appEntry, end));
  for (const { instance, why } of stops) {
    // Removing an unreachable instance only deletes its record, and its task may still use the job's volume.
    if (instance.phase === 'unreachable' && isStoppedForJob(context.state, app.spec.id)) continue;
    recordInstanceEvent(context, instance, 'stopped', STOP_MESSAGES[why]);
    if (instance.phase === 'waiting') removeInstance(context, appEntry, instance, 'Killed');
    else
      stopInstance(
        context,
        appEntry,
        { ...instance, isRetired: true },
        isReplacementStop(why) ? 'replacement' : 'graceful',
      );
  }
  reviewIngressWaits(context, appEntry, blocker);
  syncLeaderProbes(context, appEntry);
  const allowed = deferSecondWriters(context, appEntry, launch);
  // Apps whose instances are bound to agents have no per-pass queue limit, so that one agent's instances cannot block
  // another's.
  const { backlog, due } = splitBacklog(context, appEntry, allowed, isResident || appEntry.slots !== undefined);
  appEntry.backlog = backlog;
  const added = isResident ? queueResidentInstances(context, appEntry, due) : addAll(context, appEntry, due);
  if (appEntry.app.isDeleting && appEntry.instances.size === 0) removeApp(context, appId);
  else advanceRollout(context, appEntry);
  if (looping?.hasBeenReady === true) context.reconcileLater(appEntry, RECOVERY_CHECK_MS);
  if (isResident) context.volumes.resizer.review(context, appEntry);
  if ((app.spec.volumeClasses ?? app.spec.sharedVolumes) !== undefined) context.volumes.storage.invalidate();
  const done = end.length + added;
  if (done === 0 && backlog.length === 0) appEntry.losses = 0;
  context.offerManager.appChanged(context, appId);
  return done;
}

/**
 * Splits launches into those to queue now and the backlog. A queue with too few instances for one placement pass is
 * refilled with enough for two; `isBound` lifts this limit. At most `MAX_ACTIONS_PER_APP` are queued per launch.
 */
function splitBacklog(context: ServicesContext, appEntry: AppEntry, launches: Launches, isBound: boolean) {
  const perPass = isBound ? Number.POSITIVE_INFINITY : context.offerManager.instancesPerPass(context);
  const due: Launches[number][] = [];
  const backlog: Launches[number][] = [];
  for (const { agentId, configId, count } of launches) {
    const queued = appEntry.instanceIndex.of(configId).waiting.size;
    const added = queued >= perPass ? 0 : Math.min(count, MAX_ACTIONS_PER_APP, 2 * perPass - queued);
    if (added > 0) due.push({ agentId, configId, count: added });
    if (added < count) backlog.push({ configId, count: count - added });
  }
  return { due, backlog };
}

function addAll(context: ServicesContext, appEntry: AppEntry, launch: Launches): number {
  for (const { agentId, configId, count } of launch)
    for (let i = 0; i < count; i++) queueInstance(context, appEntry, configId, undefined, agentId);
  return launch.reduce((sum, { count }) => sum + count, 0);
}

function checkDeployments(context: ServicesContext): void {
  for (const { deploymentId } of context.endedRollouts.splice(0)) context.checked.add(deploymentId);
  for (const id of context.checked) {
    context.checked.delete(id);
    advanceDeployment(context, id);
  }
}

/**
 * Applies settings that change in place to the timers that are already running. Otherwise a corrected value would
 * affect only later events.
 */
function applyTimerSettings(context: ServicesContext, appEntry: AppEntry): void {
  const { spec, lastConfigChangeAt } = appEntry.app;
  const before = appEntry.timerSettings;
  if (before === spec) return;
  appEntry.timerSettings = spec;
  if (!isDeepEqual(backOffOf(before), backOffOf(spec))) appEntry.launchBackoff.reset();
  if (!isDeepEqual(effectiveUnreachableStrategy(before), effectiveUnreachableStrategy(spec)))
    for (const instance of [...appEntry.instances.values()])
      if (instance.phase === 'unreachable' || instance.phase === 'replaced')
        startUnreachableTimers(context, appEntry, instance);
  if (effectiveRolloutPolicy(before).minHealthySeconds === effectiveRolloutPolicy(spec).minHealthySeconds) return;
  for (const instance of [...appEntry.instanceIndex.of(lastConfigChangeAt).unready.values()]) {
    if (!context.hasInstanceTimer(instance.id)) continue;
    context.cancelInstanceTimer(instance.id);
    updateReadiness(context, appEntry, instance);
  }
}

function backOffOf({ backoffSeconds, backoffFactor, maxLaunchDelaySeconds }: AppSpec): readonly number[] {
  return [backoffSeconds, backoffFactor, maxLaunchDelaySeconds];
}
