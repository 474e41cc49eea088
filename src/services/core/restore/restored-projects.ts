/** Holds the apps of a project whose images or mounts may be older than their data after a snapshot restore. */

import type { App } from '../../records/apps.js';
import type { Project, Release } from '../../records/projects.js';
import { isDeepEqual } from '../../spec/configuration.js';
import { holdsData, listMounts } from '../../spec/mounts.js';
import { projectNameOf, type ServiceSpec } from '../../spec/project-spec.js';
import { choosesImages, findService, hasImages, imagesOfService } from '../model/releases.js';
import type { ServicesView } from '../model/view.js';
import type { ServicesContext } from '../step/context.js';

/**
 * After a snapshot restore, returns the latest release with its apps that have data listed as unverified. An app leaves
 * that list once all its tasks are reported running. Returns the same release if nothing changes.
 */
export function withUnverifiedApps(
  context: ServicesContext,
  latest: Release,
  listAppsWithData: () => readonly string[],
): Release {
  const at = context.state.restoreRecord.restoredAt;
  if (at === undefined) return latest;
  const restore =
    latest.restore?.at === at ? latest.restore : { at, release: latest.number, unverified: listAppsWithData() };
  const unverified = restore.unverified.filter((id) => !isRunning(context, id));
  if (restore === latest.restore && unverified.length === restore.unverified.length) return latest;
  return { ...latest, restore: { ...restore, unverified } };
}

/** Returns the fields that a new release inherits. A project that is created after a restore has no unverified apps. */
export function inheritRestoreFields(
  { state }: ServicesContext,
  previous: Release | undefined,
): Pick<Release, 'restore'> {
  const at = state.restoreRecord.restoredAt;
  return { restore: previous?.restore ?? (at === undefined ? undefined : { at, release: 0, unverified: [] }) };
}

/** Whether the cluster was restored from a snapshot before or during the release. */
export function followsRestore({ restore }: Release): boolean {
  return restore !== undefined;
}

/** Whether the operator has chosen the images of one of the project's releases since the restore that a new release follows. */
export function hasChosenImagesSinceRestore(project: Project | undefined, { restore }: Release): boolean {
  return project?.some(({ number, plan }) => number > (restore?.release ?? 0) && choosesImages(plan)) === true;
}

/**
 * Whether a snapshot restore blocks this configuration's tasks, because its images may be older than the data in its
 * volumes, or its volumes may have been abandoned since.
 */
export function isHeldByRestore({ projects }: Pick<ServicesView, 'projects'>, { imageDigests, spec }: App): boolean {
  const project = projects.get(projectNameOf(spec.id) ?? '');
  const restore = project?.[0].restore;
  if (project === undefined || !restore?.unverified.includes(spec.id)) return false;
  const images = imagesOfService({ kind: 'app', spec, imageDigests: imageDigests ?? {}, needs: {} });
  const dataMountsOf = (one: ServiceSpec['spec']) => listMounts(one).filter(holdsData);
  return !project.some(({ number, plan }) => {
    const service = findService(plan.spec, spec.id);
    if (number <= restore.release || !choosesImages(plan) || service === undefined) return false;
    return hasImages(service, images) && isDeepEqual(dataMountsOf(service.spec), dataMountsOf(spec));
  });
}

export function isAppHeld({ state }: ServicesContext, id: string): boolean {
  const app = state.apps.get(id);
  return app !== undefined && isHeldByRestore(state, app);
}

/**
 * Whether the app has instances and all are reported running. A snapshot contains no task statuses, so a running status
 * proves that no upgrade has replaced the task since.
 */
function isRunning({ state }: ServicesContext, id: string): boolean {
  const instances = [...state.instancesOf(id).values()];
  return instances.length > 0 && instances.every(({ task }) => task?.state === 'TASK_RUNNING');
}
