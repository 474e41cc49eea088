/** Stores which apps of a project a snapshot restore holds. `restore/restored-projects.ts` has the rules. */

import type { Release } from '../../records/projects.js';
import { findService } from '../model/releases.js';
import { withUnverifiedApps } from '../restore/restored-projects.js';
import { deployedServiceOf } from '../state/projects.js';
import type { ServicesContext } from '../step/context.js';
import { writableVolumesOf } from './data-risk.js';
import { storeRelease } from './store-release.js';

export function reviewRestore(context: ServicesContext, name: string): void {
  const latest = context.state.projects.get(name)?.[0];
  if (latest === undefined) return;
  const reviewed = withUnverifiedApps(context, latest, () => appsWithData(context, latest));
  if (reviewed !== latest) storeRelease(context, reviewed);
}

function appsWithData({ jobs, state }: ServicesContext, { plan, steps }: Release): readonly string[] {
  return Object.keys(steps).filter((id) =>
    [deployedServiceOf(state, jobs, id), findService(plan.spec, id), plan.before?.[id]].some(
      (one) => one && writableVolumesOf(one, plan.spec).length > 0,
    ),
  );
}
