/**
 * Validates a change of an app against the volumes that exist. The previous definition is not enough for that, because
 * a volume that has not grown yet may still be set to a smaller size. Pure.
 */

import type { AppSpec } from '../../spec/app-spec.js';
import { hasPersistentVolumes, persistentVolumesOf } from '../../spec/app-traits.js';
import { needsNewTasks } from '../../spec/configuration.js';
import { projectNameOf } from '../../spec/project-spec.js';
import { validateResidentChange } from '../../spec/rules/resident-rules.js';
import { SpecErrors } from '../../spec/spec-errors.js';
import type { AppChange, AppChangeResult } from '../protocol/protocol.js';
import { isReservationRetained } from '../state/reservation-index.js';
import type { ServicesState } from '../state/services-state.js';
import { findMountConflict } from './shared-volume-changes.js';

type Volume = ReturnType<typeof persistentVolumesOf>[number];

const MOVE_DATA = 'move the data to a new app with "mesoctl volume export" and "mesoctl volume import"';

/** Returns the refusal, if any. Request validation skips rollbacks and apps that are being deleted, so its rules are repeated. */
export function validateResidentAppChange(
  state: ServicesState,
  { at = [], id, isRollback, keepsVolumes, restores, spec }: AppChange,
): AppChangeResult | undefined {
  const before = state.apps.get(id);
  if (spec === null) return undefined;
  const isRestored = isRollback === true || restores !== undefined;
  // Skip the mount check if the change replaces no tasks. Scaling must work while a volume is being moved, and after
  // the project's volume declarations have changed.
  const isSame = before !== undefined && !needsNewTasks(before.spec, spec);
  const unmountable = keepsVolumes === true || isRestored || isSame ? undefined : findMountConflict(state, spec);
  if (unmountable !== undefined) return { type: 'refused', status: 409, message: `${id}: ${unmountable}` };
  if (before === undefined) return undefined;
  const isService = keepsVolumes === true || state.projects.has(projectNameOf(id) ?? '');
  const [error] = validateResidentChange(spec, before.spec, isService);
  const conflict =
    error === undefined
      ? ((isService ? undefined : findInstanceWithoutVolumes(state, spec, before.spec)) ??
        findVolumeBeingDeleted(state, spec))
      : `${error.at.join('.')}: ${error.why}`;
  // A rollback changes only the definition. Its tasks use the volumes at their current size.
  const isNamed = (volume: Volume) =>
    persistentVolumesOf(spec).some((one) => one.containerPath === volume.containerPath);
  const volumes = isRestored ? [] : persistentVolumesOf(before.spec).filter((one) => !isService || isNamed(one));
  const why = conflict ?? volumes.map((volume) => validateVolumeChange(state, spec, volume)).find(Boolean);
  if (why === undefined) return undefined;
  const message = before.isDeleting
    ? `${id} is still being deleted, and its reservations do not match the new definition: wait until the deletion has finished`
    : `${id}: ${why}`;
  if (before.isDeleting || conflict !== undefined) return { type: 'refused', status: 409, message };
  const field = spec.pod === undefined ? ['container', 'volumes'] : ['volumes'];
  const errors = new SpecErrors('rule', [{ at: [...at, ...field], why: message }]);
  return { type: 'refused', status: 422, message, errors };
}

/** Instances with and without reservations never coexist in one app. */
function findInstanceWithoutVolumes(state: ServicesState, spec: AppSpec, before: AppSpec): string | undefined {
  if (hasPersistentVolumes(before) || !hasPersistentVolumes(spec) || state.instancesOf(spec.id).size === 0)
    return undefined;
  return 'the first persistent volume cannot be added while instances are still stopping: wait until they have exited';
}

function findVolumeBeingDeleted({ reservations }: ServicesState, spec: AppSpec): string | undefined {
  const released = reservations
    .of(spec.id)
    .filter(isReservationRetained)
    .flatMap(({ releasedVolumes = [] }) => releasedVolumes);
  const volume = persistentVolumesOf(spec).find(({ containerPath }) => released.includes(containerPath));
  return volume && `an earlier volume "${volume.containerPath}" is still being deleted: wait, or choose another name`;
}

function validateVolumeChange(state: ServicesState, spec: AppSpec, before: Volume): string | undefined {
  const { containerPath: path, persistent } = before;
  const size = largestSizeOf(state, spec.id, before);
  if (size === 0) return undefined;
  const after = persistentVolumesOf(spec).find(({ containerPath }) => containerPath === path)?.persistent;
  if (after === undefined)
    return `cannot remove or rename the persistent volume "${path}": keep it in the definition, or ${MOVE_DATA}`;
  if (after.type !== persistent.type || after.profileName !== persistent.profileName)
    return `cannot change the disk type of the persistent volume "${path}": ${MOVE_DATA}`;
  // The size of a MOUNT volume is only the minimum for choosing its disk.
  if (after.type === 'mount' || after.size >= Math.min(size, persistent.size)) return undefined;
  return `cannot shrink the persistent volume "${path}" from ${size} MB to ${after.size} MB: keep its size, or ${MOVE_DATA}`;
}

/** Returns the volume's largest size among the app's instances, in MB, or 0 if none has it. */
function largestSizeOf(
  { inventory, reservations }: ServicesState,
  appId: string,
  { containerPath, persistent }: Volume,
): number {
  const sizes = reservations
    .of(appId)
    .filter(isReservationRetained)
    .map((reservation) => {
      const entry = inventory.of(reservation);
      return entry === undefined ? persistent.size : (entry.contents.volumes.get(containerPath)?.scalar?.value ?? 0);
    });
  return Math.max(0, ...sizes);
}
