/** Collects the inputs of an app's verdict from the scheduler's state. Pure; times are Unix ms. */

import { type AppFacts, isLiveInstance, isReadyInstance } from '../../diagnosis/app-obstacle.js';
import { type AppAssessment, assessApp } from '../../diagnosis/assess-app.js';
import { isInCrashLoop } from '../../diagnosis/failure-streak.js';
import { type App, isRolloutActive } from '../../records/apps.js';
import type { Instance } from '../../records/instances.js';
import { sharedVolumesOf } from '../../spec/shared-volumes.js';
import { isAgentDisconnected, isInstanceStateUnknown } from '../decisions/absent-agents.js';
import { findAwaitedWriter } from '../decisions/driver-writers.js';
import { findAwaitedMember } from '../decisions/missing-member.js';
import { findBlockedRestart } from '../decisions/restart-blockers.js';
import { projectUndoOf, stopForJobOf } from '../model/releases.js';
import { desiredInstancesOf, type ServicesView } from '../model/view.js';
import { isHeldByRestore } from '../restore/restored-projects.js';
import { requestFailureOf } from '../rollouts/check-requests.js';
import { findAwaitedApp } from '../rollouts/deployments.js';
import { backupSettingsOf } from '../state/backup-jobs.js';
import { findClassWithoutAgents } from '../state/network-groups.js';
import { summarizeInstances } from './instance-summary.js';
import { findSecretAwaitedByApp } from './secret-reports.js';

export function assessmentOf(view: ServicesView, app: App, now: number): AppAssessment {
  return assessApp(appFactsOf(view, app, now), now);
}

export function appFactsOf(view: ServicesView, app: App, now: number): AppFacts {
  const { isDeleting, lastConfigChangeAt, spec } = app;
  const { listed, omitted } = summarizeInstances(view, spec.id, now);
  const omittedReady = [...omitted.values()].reduce((sum, count) => sum + count, 0);
  const omittedOutdated = omittedReady - (omitted.get(lastConfigChangeAt) ?? 0);
  const instances = listed
    .filter((instance) => isLiveInstance(spec, instance))
    .map((instance) => asReported(view, instance, now));
  const rollout = view.rolloutOf(spec.id);
  // Do not report outdated instances while an `instances: all` app is catching up: it updates the agents that its
  // deployment skipped as soon as they are available.
  const isCatchingUp = spec.allAgents === true && (rollout === undefined || rollout.state === 'returned');
  const isOutdated = ({ phase, configId }: Instance) => phase !== 'replaced' && configId !== lastConfigChangeAt;
  const lastFailure = view.lastFailureOf(spec.id);
  const wanted = desiredInstancesOf(view, spec);
  const stopping = instances.length + omittedReady < wanted ? listed.filter(({ phase }) => phase === 'stopping') : [];
  return {
    spec,
    isDeleting,
    isUnproven: app.isUnproven === true,
    isFirstVersion: (app.number ?? view.versionsOf(spec.id).length) === 1,
    orphanedCopy: view.orphanedCopyOf(app.spec),
    unservedClass: findClassWithoutAgents(view, spec),
    backup: backupSettingsOf(view, spec),
    isHeldByRestore: isHeldByRestore(view, app),
    stopForJob: stopForJobOf(view, app),
    awaitedAppId: rollout?.state === 'blocked' ? findAwaitedApp(view, rollout.deploymentId) : undefined,
    awaitedIngress: spec.routes && view.ingressBlockers.get(spec.id)?.ingress,
    awaitedMember: findAwaitedMember(view, app, now),
    awaitedWriter: findAwaitedWriter(view, spec),
    projectUndo: projectUndoOf(view, app),
    deployments: deploymentsOf(view, spec.id),
    instances,
    stopping: stopping.map((instance) => asReported(view, instance, now)),
    wanted,
    ready: instances.filter(isReadyInstance).length + omittedReady,
    outdated: isRolloutActive(rollout) || isCatchingUp ? 0 : instances.filter(isOutdated).length + omittedOutdated,
    rollout,
    wait: view.waitOf(spec.id),
    lastFailure,
    leaderVacancy: spec.leader && view.leaderVacancyOf(spec.id),
    requestFailure: spec.routes && requestFailureOf(view, app),
    awaitedSecret: findSecretAwaitedByApp(view, app),
    heldInstance: findBlockedRestart(
      view,
      app,
      now,
      omittedOutdated > 0 && isRolloutActive(rollout) ? undefined : listed,
    ),
    updateBlocker: spec.allAgents && view.updateBlockerOf(spec.id),
    rollbackBlocker: app.rollsBackOnCrashLoop && view.rollbackBlockerOf(spec.id),
    reservations: view.reservationsOf(spec.id),
    sharedVolumes: sharedVolumesOf(spec).map((volume) => view.sharedVolumeOf(volume)),
  };
}

/** Returns the number of instances of one configuration that reports show as ready. */
export function countReadyInstances(view: ServicesView, appId: string, configId: string, now: number): number {
  const { listed, omitted } = summarizeInstances(view, appId, now);
  const ready = listed.filter((one) => one.configId === configId && isReadyInstance(asReported(view, one, now)));
  return ready.length + (omitted.get(configId) ?? 0);
}

/**
 * Returns the id of the deployment that locks the app, as a list of at most one element for reports. The lock remains
 * after the app's own step has finished.
 */
export function deploymentsOf(view: ServicesView, appId: string): readonly string[] {
  const lock = view.lockOf(appId);
  return lock === undefined ? [] : [lock];
}

/** Returns the instance as reports show it. It is not ready while its state is unknown, or between the crashes of a loop. */
export function asReported(view: ServicesView, instance: Instance, now: number): AppFacts['instances'][number] {
  const reported = isAgentDisconnected(view, instance) ? { ...instance, isAgentAway: true as const } : instance;
  if (!instance.isReady) return reported;
  // While the state is unknown, the last successful check is stale, so report the instance as neither ready nor
  // healthy.
  if (isInstanceStateUnknown(view, instance, now)) return { ...reported, isReady: false, isHealthy: undefined };
  return isInCrashLoop(instance, now) ? { ...reported, isReady: false } : reported;
}
