/**
 * Pins secret versions, and deploys newer ones. The decision compares stored state with the masters' list, and the new
 * versions are stored in the same write as their deployment, so a takeover neither skips nor repeats an update.
 */

import { describeSecretChanges } from '../../api/messages/secret-messages.js';
import { LOOP_FAILURES } from '../../diagnosis/failure-streak.js';
import type { ChangeAuthorAndMessage, Rollout } from '../../records/apps.js';
import { GRACE_MS } from '../../records/grace-periods.js';
import { haveSameTasks, isDeepEqual } from '../../spec/configuration.js';
import { storeApp } from '../apps/history.js';
import { publishEvent } from '../events/publish.js';
import { dueSecretVersions, isSecretUpdateBlocked, restartsOnSecretChange } from '../model/pinned-versions.js';
import type { Deployment } from '../model/records.js';
import { pullOnlySecretsOf, type SecretListChange, secretsNamedBy } from '../model/secret-catalog.js';
import { changeApp } from '../rollouts/change-app.js';
import { beginRollout, hasRolloutEnded, setRollout } from '../rollouts/rollouts.js';
import type { AppEntry } from '../state/app-entry.js';
import type { ServicesContext } from '../step/context.js';
import { beginRestartDeployment } from './changes.js';

/** Applies a change of the masters' list, and marks the apps that it concerns. They are reconciled within the step budget. */
export function handleSecretListChange(context: ServicesContext, change: SecretListChange): void {
  const { state } = context;
  state.secrets.apply(change);
  const names = new Set([...change.changed.map(({ name }) => name), ...change.removed]);
  for (const [appId, user] of state.secretUsers) {
    if (!change.isWhole && !user.names.some((name) => names.has(name))) continue;
    user.hasNewChange = true;
    context.changed.add(appId);
  }
  context.options.jobs?.secretsChanged(context.jobsHost);
}

/** Runs before each reconciliation of an app. Returns true if it changed the app, which is then marked for another one. */
export function reconcileSecrets(context: ServicesContext, appEntry: AppEntry): boolean {
  const { state } = context;
  const { isDeleting, secretVersions, spec } = appEntry.app;
  const before = state.secretUsers.get(spec.id);
  context.timers.cancel(before?.stallTimer);
  if (before?.hasNewChange === true) publishEvent(context, 'app_secrets_changed_event', { appId: spec.id }, true);
  const names = isDeleting ? [] : secretNamesOf(appEntry);
  if (names.length === 0) {
    state.secretUsers.delete(spec.id);
    return false;
  }
  context.watchSecrets();
  const isWaiting = state.secrets.findUnavailable(spec) !== undefined;
  // The master refuses launches that race with a deletion. Those failures say nothing about the app.
  if (before?.isWaiting === true && !isWaiting) appEntry.launchBackoff.reset();
  // Without a deployment, nothing else ends the backoff that a wrong value has caused.
  const takesNewest = !restartsOnSecretChange(spec) || pullOnlySecretsOf(spec).size > 0;
  if (before?.hasNewChange === true && takesNewest) appEntry.launchBackoff.reset();
  state.secretUsers.set(spec.id, { names, isWaiting });
  return secretVersions === undefined ? pinVersions(context, appEntry) : deployDueVersions(context, appEntry);
}

/** Returns the secrets of every configuration from which the app may launch a task. */
function secretNamesOf(appEntry: AppEntry): readonly string[] {
  const { app, instanceIndex, rollout } = appEntry;
  const names: string[] = [];
  for (const version of new Set([app.lastConfigChangeAt, rollout?.from, ...instanceIndex.configIds()])) {
    const spec = version === undefined ? undefined : appEntry.appOf(version)?.spec;
    if (spec !== undefined) for (const { name } of secretsNamedBy(spec)) names.push(name);
  }
  return names;
}

/** Pins the versions of a configuration that was created while one of its secrets was unavailable. */
function pinVersions(context: ServicesContext, appEntry: AppEntry): boolean {
  const { app, instances } = appEntry;
  const newest = context.state.secrets.newestVersionsFor(app.spec);
  if (newest === undefined) return false;
  // A configuration that was superseded before it was pinned, and is current again, may have launched tasks meanwhile.
  const outdated = [...instances.values()]
    .map(({ place, configId }) => (configId === app.lastConfigChangeAt ? place?.secretVersions : undefined))
    .find((versions) => versions !== undefined && !isDeepEqual(versions, newest));
  storeApp(context, context.state.setApp({ ...app, secretVersions: outdated ?? newest }));
  context.changed.add(app.spec.id);
  return true;
}

/**
 * Starts the update that is due, or leaves it queued behind the app's deployment. A deployment that is stuck gets the
 * update instead: it may never end, possibly because of the old value.
 */
function deployDueVersions(context: ServicesContext, appEntry: AppEntry): boolean {
  const { state } = context;
  const { app, rollout } = appEntry;
  const { id } = app.spec;
  const by = dueUpdateOf(context, appEntry);
  if (by === undefined || isSecretUpdateBlocked(state.versionsOf(id), rollout)) return false;
  if (rollout !== undefined && !hasRolloutEnded(rollout)) return updateStuckRollout(context, appEntry, rollout);
  // Wait until the current definition is stable. Otherwise, rolling back a failed secret update would also undo that
  // definition.
  if (appEntry.stability?.configId === app.lastConfigChangeAt) return false;
  const deployment = state.deployments.get(state.lockOf(id) ?? '');
  if (deployment !== undefined)
    return isStalledByOtherApps(context, id, deployment) && addDueSecretUpdate(context, appEntry, deployment.id);
  // `--force` applies only to the change that had it.
  appEntry.forcedAt = undefined;
  beginRestartDeployment(context, app, by);
  if (rollout !== undefined) storeApp(context, state.setApp({ ...appEntry.app, precedingRollout: rollout }));
  return true;
}

/** Returns the history message of the update that is due, or undefined if there is none. */
function dueUpdateOf({ state }: ServicesContext, appEntry: AppEntry): ChangeAuthorAndMessage | undefined {
  const { app, rollout } = appEntry;
  const isActive = rollout?.state === 'rolling' || rollout?.state === 'paused';
  const due = dueSecretVersions(state.secrets, app, isActive && isFailing(appEntry, rollout));
  return due && { message: describeSecretChanges(app.secretVersions, due) };
}

/**
 * Rolls out the due versions within an existing deployment, and returns false if none are due. Replacing the deployment
 * would cancel the rollouts of its other apps.
 */
export function addDueSecretUpdate(context: ServicesContext, appEntry: AppEntry, deploymentId: string): boolean {
  const { app, rollout: previous } = appEntry;
  const by = dueUpdateOf(context, appEntry);
  if (by === undefined) return false;
  const restart = {
    appId: app.spec.id,
    spec: app.spec,
    restarts: true,
    restores: undefined,
    imageDigests: app.imageDigests,
    rollsBackOnCrashLoop: app.rollsBackOnCrashLoop,
  };
  changeApp(context, { ...restart, version: context.newVersion(), by, deploymentId, previous });
  if (appEntry.rollout !== undefined) beginRollout(context, appEntry, appEntry.rollout);
  return true;
}

function updateStuckRollout(context: ServicesContext, appEntry: AppEntry, rollout: Rollout): boolean {
  const { appId, deploymentId, progressAt, state } = rollout;
  if (state === 'blocked') return false;
  const isStuck =
    isFailing(appEntry, rollout) || isObsoleteSecretUpdate(appEntry, rollout) || checkStall(context, appId, progressAt);
  if (!isStuck) return false;
  if (state !== 'returning') return addDueSecretUpdate(context, appEntry, deploymentId);
  // A deployment that is rolling back must not end as a success. It fails, and the update follows in its own.
  setRollout(context, appEntry, { ...rollout, state: 'failed' });
  return true;
}

function isStalledByOtherApps(context: ServicesContext, appId: string, { step, steps }: Deployment): boolean {
  const rollouts = (steps[step] ?? []).flatMap(({ app }) => context.state.rolloutOf(app) ?? []);
  // Without an active rollout, or with a failed one, the deployment is about to advance or end.
  const isChanging = rollouts.length === 0 || rollouts.some(hasRolloutEnded);
  const progressAt = rollouts.reduce((latest, it) => Math.max(latest, it.progressAt), 0);
  return checkStall(context, appId, isChanging ? context.now.unixMs : progressAt);
}

/** Returns whether `GRACE_MS.stalled` has passed since `progressAt`. If not, schedules a reconciliation of the app for then. */
function checkStall(context: ServicesContext, appId: string, progressAt: number): boolean {
  const leftMs = Math.floor(progressAt + GRACE_MS.stalled - context.now.unixMs);
  const user = context.state.secretUsers.get(appId);
  if (leftMs > 0 && user !== undefined) user.stallTimer = context.after(leftMs, () => context.changed.add(appId));
  return leftMs <= 0;
}

function isFailing({ launchBackoff, requestFailure }: AppEntry, { reason, state, to }: Rollout): boolean {
  if (requestFailure !== undefined) return true;
  const { failures, unhealthy } = launchBackoff.attemptsOf(to);
  return (state === 'paused' && reason !== undefined) || failures + unhealthy >= LOOP_FAILURES;
}

/** Whether the rollout changes only secret versions, and has no ready instance with them yet. */
function isObsoleteSecretUpdate(appEntry: AppEntry, { from, state, to }: Rollout): boolean {
  const { app, instanceIndex } = appEntry;
  const before = from === undefined ? undefined : appEntry.appOf(from);
  const { ready, unconfirmed } = instanceIndex.of(to);
  if (state !== 'rolling' || before === undefined || ready.size + unconfirmed.size > 0) return false;
  return !isDeepEqual(before.secretVersions, app.secretVersions) && haveSameTasks(before, app);
}
