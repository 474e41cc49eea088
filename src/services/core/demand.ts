/** Builds the input of a placement pass from the instances that are waiting for offers. */

import { hasCounted } from '../placement/counted-constraints.js';
import type { Demand, WaitingTask } from '../placement/placement.js';
import type { AppSpec } from '../spec/app-spec.js';
import { hasPersistentVolumes } from '../spec/app-traits.js';
import type { AppBook } from './app-book.js';
import type { Books } from './books.js';
import type { Standing, Standings } from './census.js';
import { type Instance, type Place, taskIdOf } from './model.js';
import { isKept } from './reservation-book.js';
import { homesOf } from './residents.js';
import type { Wish } from './role-demand.js';

const PLACED: readonly Standing[] = ['coming', 'up', 'ready', 'unheard', 'silent'];
const DEPARTING: readonly Standing[] = ['leaving', 'stopping'];

export interface DemandOptions {
  readonly books: Books;
  readonly monotonicMs: number;
  /** Maximum number of waiting instances to include per configuration. */
  readonly most: number;
  readonly spreadOver: Demand['spreadOver'];
}

export function demandsOf(book: AppBook, { books, monotonicMs, most, spreadOver }: DemandOptions): readonly Demand[] {
  const demands = wantedOf(book, monotonicMs).map(({ spec, version }): Demand => {
    const standings = book.census.of(version);
    return {
      id: spec.id,
      spec,
      version,
      waiting: waitingOf(standings.waiting, most),
      placed: placesOf(standings, PLACED),
      departing: placesOf(standings, DEPARTING),
      spreadOver,
      underWay: standings.coming.size,
      enforcesRole: books.groups.get(`/${spec.id.split('/')[1]}`)?.enforceRole === true,
      ...(hasPersistentVolumes(spec) ? ofResidents(books, book, standings.waiting) : {}),
    };
  });
  return hasPersistentVolumes(book.app.spec) ? withOneMaker(demands) : demands;
}

/**
 * Lets only the newest configuration create volumes. Demands in one pass do not see each other's placements, and a
 * volume that violates a constraint cannot be moved.
 */
function withOneMaker(demands: readonly Demand[]): readonly Demand[] {
  const versions = demands.filter(({ waiting }) => waiting.length > 0).map(({ version }) => version);
  const newest = versions.sort().at(-1);
  return demands.map((demand) => (demand.version === newest ? demand : { ...demand, waiting: [] }));
}

/**
 * Returns the demand fields of an app with persistent volumes. All waiting instances are included, so those bound to a
 * disconnected agent do not block the rest.
 */
function ofResidents(books: Books, book: AppBook, instances: ReadonlyMap<string, Instance>): Partial<Demand> {
  const tasks = waitingOf(instances, instances.size);
  return {
    waiting: tasks.filter(({ instanceId }) => books.reservations.get(instanceId) === undefined),
    returning: tasks.flatMap((task) => {
      const reservation = books.reservations.get(task.instanceId);
      return reservation !== undefined && isKept(reservation) ? [{ ...task, home: reservation.place }] : [];
    }),
    placed: homesOf(books, book),
    departing: [],
    shunned: book.shunned,
  };
}

export function wishOf(book: AppBook, monotonicMs: number): Wish {
  const wanted = wantedOf(book, monotonicMs);
  const roles = [...new Set(wanted.map(({ spec }) => spec.role))];
  return { roles, key: [book.waits, ...wanted.map((one) => keyOf(book, one))].join(' ') };
}

/** When a task stops or ends, a counted constraint may allow an agent whose offer was declined. The key changes then, which requests new offers. */
function keyOf({ census }: AppBook, { spec, version }: Wanted): string {
  if (!hasCounted(spec.constraints)) return version;
  const standings = census.of(version);
  const count = (group: readonly Standing[]) => group.reduce((sum, standing) => sum + standings[standing].size, 0);
  return [version, spec.instances, count(PLACED), count(DEPARTING)].join('/');
}

interface Wanted {
  readonly version: string;
  readonly spec: AppSpec;
}

/** Returns the configurations that have waiting instances and are not in backoff. */
function wantedOf(book: AppBook, monotonicMs: number): readonly Wanted[] {
  const wanted: Wanted[] = [];
  for (const version of book.census.versions()) {
    if (book.census.of(version).waiting.size === 0 || book.delays.leftMs(version, monotonicMs) > 0) continue;
    const spec = book.appOf(version)?.spec;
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

function placesOf(standings: Standings, group: readonly Standing[]): readonly Place[] {
  const places: Place[] = [];
  for (const standing of group)
    for (const { place } of standings[standing].values()) if (place !== undefined) places.push(place);
  return places;
}
