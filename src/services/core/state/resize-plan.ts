/**
 * Decides how a reservation must change to match its app. The plan is derived from the inventory each time, so a
 * takeover, a rollback and a second change need no special handling. Pure.
 */
import type * as mesos from '../../../wire/gen/mesos.js';
import {
  fitsReservation,
  type ReservationContents,
  type ReservationSizing,
  type Shortfall,
  type Surplus,
  shortfallOf,
  surplusOf,
  volumeGrowthOf,
} from '../../placement/reservation-sizing.js';
import { findLastHealthyVersion } from '../../records/app-versions.js';
import type { Reservation, ResizeObstacle } from '../../records/reservations.js';
import type { AppSpec } from '../../spec/app-spec.js';
import type { AppEntry } from './app-entry.js';
import { reservationUseOf } from './reservation-states.js';

export interface ResizePlan {
  readonly shortfall?: Shortfall | undefined;
  /** Why no offer can cover the shortfall. */
  readonly obstacle?: ResizeObstacle | undefined;
  /** The definition to whose sizes the volumes can grow now. */
  readonly growTo?: AppSpec | undefined;
  readonly surplus?: Surplus | undefined;
}

/** Returns the definitions that may run on the reservation: the app's, its instance's, and that of a possible rollback. */
export function runnableSpecsOf(appEntry: AppEntry, instanceId: string): readonly AppSpec[] {
  const { app, instances, older, rollout } = appEntry;
  // A rollback is never rolled back.
  const from = rollout?.state === 'returning' || rollout?.state === 'returned' ? undefined : rollout?.from;
  const healthy = app.isUnproven === true ? findLastHealthyVersion([app, ...older])?.lastConfigChangeAt : undefined;
  const configIds = new Set([app.lastConfigChangeAt, instances.get(instanceId)?.configId, from, healthy]);
  return [...configIds].flatMap((configId) => (configId === undefined ? [] : (appEntry.appOf(configId)?.spec ?? [])));
}

export function sizingOf(
  appEntry: AppEntry,
  reservation: Reservation,
  contents: ReservationContents,
): ReservationSizing {
  const specs = runnableSpecsOf(appEntry, reservation.instanceId);
  const unlistedVolumes = countUnlistedVolumes(reservation, contents);
  return { contents, lastPorts: reservation.place.ports, specs, unlistedVolumes };
}

/** Returns the number of the reservation's network volumes that have yet to be created from its plain disk space. */
export function countUnlistedVolumes({ networkVolumes = [] }: Reservation, { volumes }: ReservationContents): number {
  return networkVolumes.filter(({ isReleased, name }) => !isReleased && !volumes.has(name)).length;
}

/** Plans the changes of a reservation. `principal` is the framework's. */
export function planResize(
  appEntry: AppEntry,
  reservation: Reservation,
  contents: ReservationContents,
  principal: string | undefined,
): ResizePlan {
  const sizing = sizingOf(appEntry, reservation, contents);
  const surplus = surplusOf(sizing);
  const target = targetOf(appEntry, reservation, sizing);
  if (target === undefined) return { surplus };
  const shortfall = shortfallOf(target, sizing);
  const growth = volumeGrowthOf(target, contents);
  if (shortfall !== undefined) {
    // Creating such a volume again would start the instance on an empty directory.
    const vanished = shortfall.newVolumes.find(({ containerPath }) =>
      reservation.place.volumes?.some((used) => used.containerPath === containerPath),
    );
    if (vanished !== undefined)
      return { shortfall, obstacle: { kind: 'volume-missing', volume: vanished.containerPath } };
    const [obstacle] = growth.flatMap(
      ({ containerPath, volume }) => growthObstacleOf(containerPath, volume, principal) ?? [],
    );
    return { shortfall, obstacle, surplus };
  }
  const instance = appEntry.instances.get(reservation.instanceId);
  const isIdle =
    instance === undefined || (instance.phase === 'waiting' && appEntry.appOf(instance.configId)?.spec === target);
  return { surplus, growTo: isIdle && growth.length > 0 ? target : undefined };
}

/** Returns the definition for which resources are to be added, if any. */
function targetOf(appEntry: AppEntry, reservation: Reservation, sizing: ReservationSizing): AppSpec | undefined {
  const { app, instances, rollout } = appEntry;
  if (app.isDeleting) return undefined;
  // Spares must not compete with running instances. Those of a stopped app grow, so that data can be imported into them.
  if (reservationUseOf(reservation) !== 'active')
    return app.spec.instances === 0 && rollout === undefined ? app.spec : undefined;
  const instance = instances.get(reservation.instanceId);
  const own = instance?.phase === 'waiting' ? appEntry.appOf(instance.configId)?.spec : undefined;
  if (own !== undefined && !fitsReservation(own, sizing)) return own;
  return rollout === undefined || rollout.state === 'rolling' || rollout.state === 'returning' ? app.spec : undefined;
}

function growthObstacleOf(
  volume: string,
  { disk, reservations }: mesos.Resource,
  principal: string | undefined,
): ResizeObstacle | undefined {
  if (disk?.source?.type === 'MOUNT') return { kind: 'mount-disk', volume };
  // The addition needs the volume's reservation, and the master accepts only reservations with the framework's principal.
  const isForeign = principal !== undefined && reservations?.at(-1)?.principal !== principal;
  return isForeign ? { kind: 'other-principal', volume } : undefined;
}
