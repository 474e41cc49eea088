/**
 * What releases need from volumes. Each copy of a shared volume is a reservation that holds only disk, under an app id
 * such as "/shop:pgdata". The volumes to create follow from the project's stored releases, so nothing else is stored.
 */

import type { Obstacle } from '../../plan/app-obstacle.js';
import { findCreationObstacle } from '../../plan/shared-volume-obstacle.js';
import type { ProjectSpec } from '../../spec/project-spec.js';
import type { AppChangeResult } from '../protocol/protocol.js';
import type { ServicesState } from '../state/services-state.js';
import { volumeSetsOf } from '../state/volume-sets.js';
import type { ServicesContext } from '../step/context.js';
import { findReleaseConflicts, findShrunkVolume } from '../validation/shared-volume-changes.js';
import { releaseReservation } from './reservations.js';

/** Returns the refusal of a new release, if any. Call it before storing that. A rollback may name smaller sizes. */
export function validateProjectVolumes(
  state: ServicesState,
  spec: ProjectSpec,
  isRollback = false,
): Extract<AppChangeResult, { readonly type: 'refused' }> | undefined {
  const why =
    [...findReleaseConflicts(state, spec)].find(Boolean) ?? (isRollback ? undefined : findShrunkVolume(state, spec));
  return why === undefined
    ? undefined
    : { type: 'refused', status: 409, message: `cannot deploy ${spec.name}: ${why}` };
}

/** Starts to create and enlarge the volumes of the latest releases. Call it in the step in which a release begins or ends. */
export function declareProjectVolumes(context: ServicesContext): void {
  context.volumes.invalidateDemand();
}

/**
 * Returns what the creation or growth of the project's volumes waits for, or undefined once they exist. A volume that is lost or out of
 * reach counts as existing, so that its project can be stopped for an import.
 */
export function findAwaitedVolume(
  view: Pick<ServicesState, 'sharedVolumeOf'>,
  spec: ProjectSpec,
): Obstacle | undefined {
  return volumeSetsOf(spec)
    .flatMap(({ volumes }) => [...volumes])
    .map(([volume, size]) => findCreationObstacle(view.sharedVolumeOf(volume), size))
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
