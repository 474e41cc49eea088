/**
 * Volume operations used by releases. Each copy of a shared volume is a disk-only reservation under an app id such as
 * "/shop:pgdata". The volumes to create are derived from the project's stored releases, and are not stored separately.
 */

import type { Obstacle } from '../../diagnosis/app-obstacle.js';
import { findReleaseVolumeObstacle } from '../../diagnosis/shared-volume-obstacle.js';
import type { ReleasePlan } from '../../records/projects.js';
import type { ProjectSpec } from '../../spec/project-spec.js';
import type { AppChangeResult } from '../protocol/protocol.js';
import { releaseReservation } from '../reservations/transitions.js';
import type { ServicesState } from '../state/services-state.js';
import { wantedSetsOf } from '../state/volume-sets.js';
import type { ServicesContext } from '../step/context.js';
import { anchorsOf, findReleaseConflicts, findShrunkVolume } from '../validation/shared-volume-changes.js';

/**
 * Validates the volumes of a new release, and returns a refusal if they conflict. Call it before storing the release. A
 * rollback may declare smaller sizes than exist.
 */
export function validateProjectVolumes(
  state: ServicesState,
  spec: ProjectSpec,
  action: ReleasePlan['action'],
): Extract<AppChangeResult, { readonly type: 'refused' }> | undefined {
  const why =
    [...findReleaseConflicts(state, spec, action)].find(Boolean) ??
    (action === 'deploy' ? findShrunkVolume(state, spec) : undefined);
  return why === undefined
    ? undefined
    : {
        type: 'refused',
        status: 409,
        message: `cannot ${action === 'rollback' ? 'roll back' : action} ${spec.name}: ${why}`,
      };
}

/** Starts to create and enlarge the volumes of the latest releases. Call it in the step in which a release begins or ends. */
export function declareProjectVolumes(context: ServicesContext): void {
  context.volumes.invalidateDemand();
}

/**
 * Returns what blocks the creation or growth of the project's volumes, or undefined once they exist. A lost or
 * unreachable volume counts as existing, so that its project can be stopped for an import.
 */
export function findAwaitedVolume(state: ServicesState, plan: ReleasePlan): Obstacle | undefined {
  return wantedSetsOf(plan)
    .map(({ apps, volumes }) => {
      const all = Array.from(volumes.keys(), (volume) => state.sharedVolumeOf(volume));
      return findReleaseVolumeObstacle(plan, all, volumes, anchorsOf(state, [], apps));
    })
    .find(Boolean);
}

/** Destroys the shared and per-instance volumes that the project has in this role, as soon as their tasks have exited. */
export function deleteProjectVolumes(
  context: ServicesContext,
  { name, role }: Pick<ProjectSpec, 'name' | 'role'>,
): void {
  for (const reservation of context.state.reservations.ofProject(name))
    if (reservation.role === role) releaseReservation(context, reservation);
}
