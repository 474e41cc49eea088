/** Applies a request to one app: creates, reconfigures, scales or deletes it. */

import { findLastHealthyVersion } from '../../records/app-versions.js';
import type { App, ChangeAuthorAndMessage, Rollout } from '../../records/apps.js';
import type { AppSpec } from '../../spec/app-spec.js';
import { volumeKindOf } from '../../spec/app-traits.js';
import { isDeepEqual, needsNewTasks } from '../../spec/configuration.js';
import { type ImageDigests, selectPins } from '../../spec/image-digests.js';
import { instanceCountOf } from '../../spec/rules/instance-count.js';
import { archiveApp } from '../apps/archive.js';
import { setCurrentAppVersion, storeApp } from '../apps/history.js';
import { recordInHistory } from '../events/record-events.js';
import { inheritSecretState, newerSecretVersions } from '../model/pinned-versions.js';
import type { DeploymentAction } from '../model/records.js';
import type { AppEntry } from '../state/app-entry.js';
import type { ServicesContext } from '../step/context.js';
import { hasRolloutEnded, setRollout } from './rollouts.js';

export interface AppChangeOutcome {
  readonly appId: string;
  readonly isNew: boolean;
  /** Undefined if the app is updated in place, without affecting tasks. */
  readonly action?: Exclude<DeploymentAction, 'StartApplication'> | undefined;
}

export interface AppChangeRequest {
  readonly appId: string;
  readonly spec: AppSpec | null;
  readonly keepsVolumes?: boolean | undefined;
  readonly restarts: boolean;
  readonly restores: string | undefined;
  readonly rollsBackOnCrashLoop?: true | undefined;
  /** The requested pinned image digests. `AppChange.imageDigests` describes the defaults. */
  readonly imageDigests: ImageDigests | undefined;
  readonly version: string;
  readonly by: ChangeAuthorAndMessage;
  readonly deploymentId: string;
  /** The app's rollout before this request cancelled any deployment. */
  readonly previous: Rollout | undefined;
}

type PlannedApp = Omit<AppChangeRequest, 'by' | 'deploymentId'>;

/** Applies the change. Returns undefined if the app already matches the request. */
export function changeApp(context: ServicesContext, wanted: AppChangeRequest): AppChangeOutcome | undefined {
  const { appId, spec } = wanted;
  const before = context.state.appEntry(appId);
  if (spec === null) return before && deleteApp(context, before, wanted);
  if (before === undefined) return createApp(context, wanted, spec);
  const isSettled = before.rollout === undefined || before.rollout.state === 'returned';
  const isSteady = isSettled && !before.app.isDeleting;
  const isUntouched = isSteady && !wanted.restarts && !changesPins(before.app, wanted.imageDigests);
  if (isUntouched && isDeepEqual(before.app.spec, spec)) return undefined;
  return updateApp(context, before, wanted, spec);
}

/** Whether `wanted` would change the app's pinned image digests. False if `wanted` is undefined. */
export function changesPins({ imageDigests, spec }: App, wanted: ImageDigests | undefined): boolean {
  return wanted !== undefined && !isDeepEqual(imageDigests, selectPins(spec, wanted));
}

/** Returns what `changeApp` would return for an app that the request changes, without changing it. */
export function predictOutcome(
  context: ServicesContext,
  appEntry: AppEntry | undefined,
  wanted: PlannedApp,
): AppChangeOutcome {
  const { appId, spec } = wanted;
  if (spec === null) return { appId, isNew: false, action: 'StopApplication' };
  if (appEntry === undefined) return { appId, isNew: true, action: 'ScaleApplication' };
  return { appId, isNew: false, action: planUpdate(context, appEntry, wanted, spec).action };
}

function deleteApp(
  context: ServicesContext,
  appEntry: AppEntry,
  { by, keepsVolumes, version }: AppChangeRequest,
): AppChangeOutcome {
  if (!appEntry.app.isDeleting) {
    archiveApp(context, appEntry, version);
    recordInHistory(context, appEntry, { author: by?.principal, text: 'deleted' });
  }
  const app = { ...appEntry.app, isDeleting: true, ...(keepsVolumes === true && { keepsVolumes }) };
  appEntry.rollout = undefined;
  context.state.setApp(app);
  context.changed.add(app.spec.id);
  storeApp(context, appEntry);
  return { appId: app.spec.id, isNew: false, action: 'StopApplication' };
}

function createApp(
  context: ServicesContext,
  { appId, version, by, deploymentId, imageDigests, rollsBackOnCrashLoop }: AppChangeRequest,
  spec: AppSpec,
): AppChangeOutcome {
  const app = { spec, version, lastScalingAt: version, lastConfigChangeAt: version, isDeleting: false, by };
  const secretVersions = context.state.secrets.newestVersionsFor(spec);
  const appEntry = setCurrentAppVersion(context, {
    ...app,
    createdAt: version,
    isUnproven: true,
    rollsBackOnCrashLoop,
    secretVersions,
    imageDigests: selectPins(spec, imageDigests),
  });
  setRollout(context, appEntry, {
    appId,
    deploymentId,
    to: version,
    instancesBefore: 0,
    state: 'blocked',
    progressAt: context.now.unixMs,
  });
  return { appId, isNew: true, action: 'ScaleApplication' };
}

function planUpdate(context: ServicesContext, appEntry: AppEntry, wanted: PlannedApp, spec: AppSpec) {
  const { app: before } = appEntry;
  const unfinished = wanted.previous?.state === 'returned' ? undefined : wanted.previous;
  const configuration = wanted.restarts ? wanted.version : configurationOf(context, appEntry, spec, wanted);
  const isScaled = instanceCountOf(before.spec) !== instanceCountOf(spec) || before.isDeleting;
  const isReconfigured = configuration !== before.lastConfigChangeAt;
  const replacesTasks = isReconfigured || unfinished !== undefined;
  let action: AppChangeOutcome['action'];
  if (replacesTasks && spec.instances > 0) action = 'RestartApplication';
  else if (replacesTasks || isScaled) action = 'ScaleApplication';
  return { action, configuration, isReconfigured, isScaled, unfinished };
}

function updateApp(
  context: ServicesContext,
  appEntry: AppEntry,
  wanted: AppChangeRequest,
  spec: AppSpec,
): AppChangeOutcome {
  const { appId, version, by, deploymentId } = wanted;
  const { app: before } = appEntry;
  const { action, configuration, isReconfigured, isScaled, unfinished } = planUpdate(context, appEntry, wanted, spec);
  const healthy = findLastHealthyVersion([before, ...appEntry.older])?.lastConfigChangeAt;
  const existing = appEntry.appOf(configuration);
  // A held rollout to a fixed number keeps as many old instances as `instances: all` had.
  const agentsBefore = spec.allAgents === true ? undefined : appEntry.slots?.size;
  const after: App = {
    spec,
    version,
    createdAt: before.isDeleting ? version : before.createdAt,
    lastScalingAt: isScaled ? version : before.lastScalingAt,
    lastConfigChangeAt: configuration,
    isDeleting: false,
    isUnproven: configuration !== healthy,
    rollsBackOnCrashLoop: (isReconfigured ? wanted : before).rollsBackOnCrashLoop,
    imageDigests: existing === undefined ? pinsOfNewConfiguration(before, wanted, spec) : existing.imageDigests,
    ...(existing === undefined
      ? { secretVersions: context.state.secrets.newestVersionsFor(spec) }
      : inheritSecretState([before, ...appEntry.older], existing, unfinished?.reason ?? 'reverted')),
    by,
  };
  setCurrentAppVersion(context, after);
  if (action === undefined) {
    appEntry.rollout = undefined;
    storeApp(context, appEntry);
    return { appId, isNew: false };
  }
  const from = healthy ?? servingConfigurationOf(appEntry, configuration) ?? before.lastConfigChangeAt;
  // A change that keeps the configuration, such as scaling, neither promotes nor resumes the update that it interrupts.
  const continued = isReconfigured || spec.instances === 0 ? undefined : unfinished;
  // An app that switches between own, shared and no persistent volumes has no configuration to roll back to.
  const changesKind = volumeKindOf(spec) !== volumeKindOf(before.spec);
  setRollout(context, appEntry, {
    appId,
    deploymentId,
    from: changesKind ? undefined : from,
    to: configuration,
    instancesBefore: changesKind ? 0 : (agentsBefore ?? oldInstancesOf(before, after, unfinished)),
    state: 'blocked',
    isPromoted: needsCanary(appEntry, after, from)
      ? continued === undefined
        ? false
        : continued.isPromoted
      : undefined,
    pausedFrom: continued?.state === 'paused' ? 'rolling' : undefined,
    progressAt: context.now.unixMs,
  });
  return { appId, isNew: false, action };
}

/**
 * Returns the image digests of a new configuration. If the request has none, the previous ones are inherited, except
 * for images that are always pulled.
 */
function pinsOfNewConfiguration(before: App, { imageDigests }: PlannedApp, spec: AppSpec): ImageDigests | undefined {
  if (imageDigests !== undefined || before.isDeleting) return selectPins(spec, imageDigests);
  return selectPins(spec, before.imageDigests, { omitsAlwaysPulled: true });
}

/**
 * Returns the configuration version for `spec`. An existing configuration is reused if it matches, so that a rollback
 * keeps the tasks that still run it. An earlier one with outdated secrets is reused only if the change names it.
 */
function configurationOf(
  { state }: ServicesContext,
  appEntry: AppEntry,
  spec: AppSpec,
  { imageDigests, restores, version }: PlannedApp,
): string {
  const known = [
    restores ?? appEntry.app.lastConfigChangeAt,
    appEntry.app.lastConfigChangeAt,
    ...appEntry.instanceIndex.configIds(),
  ];
  const isIt = (candidate: string): boolean => {
    const app = appEntry.appOf(candidate);
    if (app === undefined || needsNewTasks(app.spec, spec) || changesPins(app, imageDigests)) return false;
    return app === appEntry.app || candidate === restores || newerSecretVersions(state.secrets, app) === undefined;
  };
  return known.find(isIt) ?? version;
}

/**
 * Returns the configuration other than `target` that has the most ready instances. An app can serve requests without
 * ever having been fully ready.
 */
function servingConfigurationOf({ instanceIndex }: AppEntry, target: string): string | undefined {
  const readyIn = (configId: string): number => instanceIndex.of(configId).ready.size;
  const serving = [...instanceIndex.configIds()].filter((configId) => configId !== target && readyIn(configId) > 0);
  return serving.sort((a, b) => readyIn(b) - readyIn(a) || (a < b ? 1 : -1))[0];
}

/**
 * Whether the rollout has a canary phase. That requires instances of another configuration, and a rollback to the
 * healthy configuration skips it.
 */
function needsCanary({ instanceIndex }: AppEntry, { spec, lastConfigChangeAt }: App, from: string): boolean {
  if ((spec.rollout?.canary ?? 0) === 0 || spec.instances === 0 || lastConfigChangeAt === from) return false;
  return [...instanceIndex.configIds()].some((configId) => configId !== lastConfigChangeAt);
}

/**
 * Returns the number of old instances to run while the rollout is held. An instance count submitted with a new
 * configuration applies only to that configuration.
 */
function oldInstancesOf(before: App, after: App, unfinished: Rollout | undefined): number {
  if (before.isDeleting) return 0;
  if (unfinished === undefined) return before.spec.instances;
  const isCanary = unfinished.isPromoted === false;
  const isOnlyScaled =
    after.lastConfigChangeAt === before.lastConfigChangeAt && after.spec.instances !== before.spec.instances;
  if (isOnlyScaled && (isCanary || unfinished.state === 'paused')) return after.spec.instances;
  const isHalted = unfinished.state === 'blocked' || (isCanary && !hasRolloutEnded(unfinished));
  return isHalted ? unfinished.instancesBefore : before.spec.instances;
}
