/**
 * The default protection of an update: a version that enters a crash loop before it was ever stable is rolled back,
 * unless that would risk data. This module decides; `rollouts.ts` performs the rollback.
 */

import { describeLoop } from '../../diagnosis/failure-streak.js';
import { findLastHealthyVersion } from '../../records/app-versions.js';
import type { App, ChangeFailure } from '../../records/apps.js';
import { effectiveRolloutPolicy, volumeKindOf } from '../../spec/app-traits.js';
import { isDeepEqual } from '../../spec/configuration.js';
import { holdsData, listMounts } from '../../spec/mounts.js';
import { hasImages, imagesOfService, projectUndoOf } from '../model/releases.js';
import type { AppEntry } from '../state/app-entry.js';
import { findOwningProject } from '../state/projects.js';
import type { ServicesContext } from '../step/context.js';

interface DueRollback {
  readonly target: App;
  readonly failure: ChangeFailure & { readonly reason: string };
  /** Why the rollback must not take place, as a clause. */
  readonly blocker: string | undefined;
}

/** Returns the rollback that a crash loop of the app's current version calls for, if any. */
export function findCrashLoopRollback(context: ServicesContext, appEntry: AppEntry): DueRollback | undefined {
  const { app, instanceIndex, older, rollout } = appEntry;
  const { spec } = app;
  if (app.rollsBackOnCrashLoop !== true || app.isUnproven !== true || app.isDeleting) return undefined;
  if (rollout !== undefined && rollout.state !== 'rolling' && rollout.state !== 'awaiting') return undefined;
  if (effectiveRolloutPolicy(spec).onFailure !== 'none' || spec.rollout?.keepsFailedVersion === true) return undefined;
  const streak = instanceIndex.findCrashLoop(app.lastConfigChangeAt, context.now.unixMs)?.failures;
  const target = streak && findLastHealthyVersion(older);
  if (streak === undefined || target === undefined) return undefined;
  // A release decides for its services, and launches without their secret say nothing about the version.
  if (projectUndoOf(context.state, app) !== undefined || context.state.secrets.findUnavailable(spec)) return undefined;
  const { code, count, message, taskId } = streak;
  if (code === 'run-failed') return undefined;
  const reason = `the new version ${describeLoop(code, count)}`;
  const failure = { code, reason, message, taskId, isDefaultRollback: true } as const;
  return { target, failure, blocker: findBlocker(context, appEntry, target, code) };
}

function findBlocker(context: ServicesContext, appEntry: AppEntry, target: App, code: ChangeFailure['code']) {
  const { spec } = appEntry.app;
  const isAtRisk =
    volumeKindOf(target.spec) !== volumeKindOf(spec) ||
    (findOwningProject(context.state, spec) === undefined && mayHaveChangedData(appEntry, target, code)) ||
    context.findRollbackRisk(target) !== undefined;
  if (isAtRisk) return 'the previous version might not be able to use the data as it is now';
  const secret = context.state.secrets.findUnavailable(target.spec);
  return secret && `the previous version needs the unavailable secret ${secret.name}`;
}

/**
 * Whether a version after `target` may have run another image on its data, or written to other volumes. This is the
 * rule of projects (`projects/data-risk.ts`), for an app that has only its history as evidence.
 */
function mayHaveChangedData(appEntry: AppEntry, target: App, code: ChangeFailure['code']): boolean {
  const { app, launchBackoff, older } = appEntry;
  const dataOf = ({ spec }: App) =>
    listMounts(spec).flatMap((one) => (one.isWritable && holdsData(one) ? [[one.path, one.name, one.subpath]] : []));
  const serviceOf = ({ imageDigests = {}, spec }: App) => ({ kind: 'app', spec, imageDigests, needs: {} }) as const;
  const hasNeverRun = ({ failure, lastConfigChangeAt }: App) =>
    lastConfigChangeAt === app.lastConfigChangeAt
      ? isLaunchFailure(code) && !launchBackoff.attemptsOf(lastConfigChangeAt).hasRun
      : isLaunchFailure(failure?.code);
  return [app, ...older.slice(0, older.indexOf(target))].some(
    (version) =>
      dataOf(version).length > 0 &&
      !hasNeverRun(version) &&
      !(
        isDeepEqual(dataOf(version), dataOf(target)) &&
        hasImages(serviceOf(target), imagesOfService(serviceOf(version)))
      ),
  );
}

function isLaunchFailure(code: ChangeFailure['code'] | undefined): boolean {
  return code === 'image-unavailable' || code === 'launch-failed';
}
