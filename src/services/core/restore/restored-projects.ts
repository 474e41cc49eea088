/** Tracks the apps whose images or mounts may be older than their data after a snapshot restore. `isHeldByRestore` keeps them from starting. */

import type { Release } from '../../records/projects.js';
import { findService, isHeldByRestore } from '../model/releases.js';
import { deployedServiceOf } from '../state/projects.js';
import type { ServicesContext } from '../step/context.js';
import { writableVolumesOf } from '../projects/data-risk.js';
import { storeRelease } from '../projects/store-release.js';

/**
 * After a snapshot restore, records the project's apps that have data as unverified. Removes an app from that list once
 * all its tasks are reported running.
 */
export function reviewRestore(context: ServicesContext, name: string): void {
  const at = context.origin.restoredAt;
  const latest = context.state.projects.get(name)?.[0];
  if (at === undefined || latest === undefined) return;
  const restore =
    latest.restore?.at === at
      ? latest.restore
      : { at, release: latest.number, unverified: appsWithData(context, latest) };
  const unverified = restore.unverified.filter((id) => !isRunning(context, id));
  if (restore === latest.restore && unverified.length === restore.unverified.length) return;
  storeRelease(context, { ...latest, restore: { ...restore, unverified } });
}

export function isAppHeld({ state }: ServicesContext, id: string): boolean {
  const app = state.apps.get(id);
  return app !== undefined && isHeldByRestore(state, app);
}

function appsWithData({ jobs, state }: ServicesContext, { plan, steps }: Release): readonly string[] {
  return Object.keys(steps).filter((id) =>
    [deployedServiceOf(state, jobs, id), findService(plan.spec, id), plan.before?.[id]].some(
      (one) => one && writableVolumesOf(one, plan.spec).length > 0,
    ),
  );
}

/**
 * Whether the app has instances and all are reported running. A snapshot contains no task statuses, so a running status
 * proves that no upgrade has replaced the task since.
 */
function isRunning({ state }: ServicesContext, id: string): boolean {
  const instances = [...state.instancesOf(id).values()];
  return instances.length > 0 && instances.every(({ task }) => task?.state === 'TASK_RUNNING');
}
