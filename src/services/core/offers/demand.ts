/** Builds the input of a placement pass from the instances that are waiting for offers. */

import { hasCountedConstraints } from '../../placement/counted-constraints.js';
import type { PlacementDemand, WaitingTask } from '../../placement/placement.js';
import type { AppSpec } from '../../spec/app-spec.js';
import { hasPersistentVolumes } from '../../spec/app-traits.js';
import { type Instance, type InstancePlacement, taskIdOf } from '../model.js';
import type { AppEntry } from '../state/app-entry.js';
import type { InstanceStatus, InstancesByStatus } from '../state/instance-index.js';
import { isReservationRetained } from '../state/reservation-index.js';
import type { ServicesState } from '../state/services-state.js';
import { reservationPlacementsOf } from '../volumes/residents.js';
import type { OfferDemand } from './role-demand.js';

const PLACED: readonly InstanceStatus[] = ['coming', 'up', 'ready', 'unheard', 'silent'];
const DEPARTING: readonly InstanceStatus[] = ['leaving', 'stopping'];

export interface DemandOptions {
  readonly books: ServicesState;
  readonly monotonicMs: number;
  /** Maximum number of waiting instances to include per configuration. */
  readonly most: number;
  readonly spreadOver: PlacementDemand['spreadOver'];
}

export function appDemandsOf(
  appEntry: AppEntry,
  { books, monotonicMs, most, spreadOver }: DemandOptions,
): readonly PlacementDemand[] {
  const demands = wantedOf(appEntry, monotonicMs).map(({ spec, version }): PlacementDemand => {
    const standings = appEntry.census.of(version);
    return {
      id: spec.id,
      spec,
      version,
      waiting: waitingOf(standings.waiting, most),
      placed: placementsOf(standings, PLACED),
      departing: placementsOf(standings, DEPARTING),
      spreadOver,
      underWay: standings.coming.size,
      enforcesRole: books.groups.get(`/${spec.id.split('/')[1]}`)?.enforceRole === true,
      ...(hasPersistentVolumes(spec) ? residentDemandOf(books, appEntry, standings.waiting) : {}),
    };
  });
  return hasPersistentVolumes(appEntry.app.spec) ? withOneVolumeCreator(demands) : demands;
}

/**
 * Lets only the newest configuration create volumes. Demands in one pass do not see each other's placements, and a
 * volume that violates a constraint cannot be moved.
 */
function withOneVolumeCreator(demands: readonly PlacementDemand[]): readonly PlacementDemand[] {
  const versions = demands.filter(({ waiting }) => waiting.length > 0).map(({ version }) => version);
  const newest = versions.sort().at(-1);
  return demands.map((demand) => (demand.version === newest ? demand : { ...demand, waiting: [] }));
}

/**
 * Returns the demand fields of an app with persistent volumes. All waiting instances are included, so those bound to a
 * disconnected agent do not block the rest.
 */
function residentDemandOf(
  books: ServicesState,
  appEntry: AppEntry,
  instances: ReadonlyMap<string, Instance>,
): Partial<PlacementDemand> {
  const tasks = waitingOf(instances, instances.size);
  return {
    waiting: tasks.filter(({ instanceId }) => books.reservations.get(instanceId) === undefined),
    returning: tasks.flatMap((task) => {
      const reservation = books.reservations.get(task.instanceId);
      return reservation !== undefined && isReservationRetained(reservation)
        ? [{ ...task, home: reservation.place }]
        : [];
    }),
    placed: reservationPlacementsOf(books, appEntry),
    departing: [],
    shunned: appEntry.shunned,
  };
}

export function roleDemandOf(appEntry: AppEntry, monotonicMs: number): OfferDemand {
  const wanted = wantedOf(appEntry, monotonicMs);
  const roles = [...new Set(wanted.map(({ spec }) => spec.role))];
  return { roles, key: [appEntry.waits, ...wanted.map((one) => keyOf(appEntry, one))].join(' ') };
}

/** When a task stops or ends, a counted constraint may allow an agent whose offer was declined. The key changes then, which requests new offers. */
function keyOf({ census }: AppEntry, { spec, version }: Wanted): string {
  if (!hasCountedConstraints(spec.constraints)) return version;
  const standings = census.of(version);
  const count = (group: readonly InstanceStatus[]) =>
    group.reduce((sum, standing) => sum + standings[standing].size, 0);
  return [version, spec.instances, count(PLACED), count(DEPARTING)].join('/');
}

interface Wanted {
  readonly version: string;
  readonly spec: AppSpec;
}

/** Returns the configurations that have waiting instances and are not in backoff. */
function wantedOf(appEntry: AppEntry, monotonicMs: number): readonly Wanted[] {
  const wanted: Wanted[] = [];
  for (const version of appEntry.census.versions()) {
    if (appEntry.census.of(version).waiting.size === 0 || appEntry.delays.leftMs(version, monotonicMs) > 0) continue;
    const spec = appEntry.appOf(version)?.spec;
    if (spec !== undefined) wanted.push({ version, spec });
  }
  return wanted;
}

function waitingOf(instances: ReadonlyMap<string, Instance>, most: number): readonly WaitingTask[] {
  const waiting: WaitingTask[] = [];
  for (const instance of instances.values()) {
    if (waiting.length === most) break;
    waiting.push({
      taskId: taskIdOf(instance),
      instanceId: instance.id,
      since: instance.phaseSince,
      isReplacement: instance.isReplacement === true,
    });
  }
  return waiting;
}

function placementsOf(standings: InstancesByStatus, group: readonly InstanceStatus[]): readonly InstancePlacement[] {
  const places: InstancePlacement[] = [];
  for (const standing of group)
    for (const { place } of standings[standing].values()) if (place !== undefined) places.push(place);
  return places;
}
