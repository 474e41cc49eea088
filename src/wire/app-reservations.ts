/** Distinguishes the built-in scheduler and its reservations from other frameworks and theirs. */
import type * as mesos from './gen/mesos.js';

/** The reservation labels that name the framework and the instance. Marathon uses the same keys. */
export const FRAMEWORK_LABEL = 'marathon_framework_id';
export const INSTANCE_LABEL = 'marathon_task_id';
/** The reservation label with the index of the member for which it was made. It identifies an orphan. */
export const MEMBER_LABEL = 'mesoctl.member';

/** A framework label whose value is the persistence id of an app's volume that the framework wants to be offered. */
export const WANTED_VOLUME_LABEL = 'mesoctl.volume';

/** The built-in scheduler generates its framework id from this prefix and this many hexadecimal digits. */
export const FRAMEWORK_ID_PREFIX = 'services-';
export const FRAMEWORK_ID_DIGITS = 12;

const BUILT_IN_ID = new RegExp(`^${FRAMEWORK_ID_PREFIX}[0-9a-f]{${FRAMEWORK_ID_DIGITS}}$`);

/**
 * The only rule for recognizing the built-in scheduler. It holds for every release, and while the scheduler is
 * disconnected. The name would not do, because Marathon has the same one.
 */
export function isBuiltInFrameworkId(id: string): boolean {
  return BUILT_IN_ID.test(id);
}

/** Whether the built-in scheduler made the reservation, under its current framework id or an earlier one. */
export function isAppReservation(reservation: mesos.Resource_ReservationInfo | undefined): boolean {
  const labels = reservation?.labels?.labels;
  return labels?.some(({ key, value = '' }) => key === FRAMEWORK_LABEL && isBuiltInFrameworkId(value)) === true;
}

/**
 * Whether a volume in the problem list belongs to the project. The scheduler calls its volumes `/shop/db/INSTANCE` and
 * `/shop:data`, and agents use their persistence ids, `shop_db#data#UUID` and `shop#data#UUID`.
 */
export function isVolumeOfProject(id: string, project: string): boolean {
  return [`/${project}/`, `/${project}:`, `${project}_`, `${project}#`].some((prefix) => id.startsWith(prefix));
}
