/** Index of all reservations, including those of deleted apps. Records are immutable. */

import { deleteFromGroup } from '../../../base/group-by.js';
import type { SchedulerAgent } from '../../placement/scheduler-agent.js';
import { uuidOf } from '../../records/instance-id.js';
import type { AgentObstacle, Reservation } from '../../records/reservations.js';
import { MAINTENANCE_LEAD_MS } from '../model/records.js';
import { hasCurrentData, needsUnreserve, reservationUseOf } from './reservation-states.js';

const NONE: ReadonlyMap<string, Reservation> = new Map();

/** Returns why the agent cannot run tasks now, if anything. `agent` is undefined if the master does not list it. */
export function agentBlockingReason(agent: SchedulerAgent | undefined, unixMs: number): AgentObstacle | undefined {
  if (agent === undefined) return 'absent';
  if (agent.isAway === true) return 'away';
  if (agent.isDraining) return 'draining';
  return agent.unavailableAt !== undefined && agent.unavailableAt - MAINTENANCE_LEAD_MS <= unixMs
    ? 'maintenance'
    : undefined;
}

export class ReservationIndex {
  /** Reservations by instance UUID, because operation ids are too short for the whole instance id. */
  readonly #all = new Map<string, Reservation>();
  readonly #byApp = new Map<string, Map<string, Reservation>>();
  readonly #byProject = new Map<string, Map<string, Reservation>>();

  get size(): number {
    return this.#all.size;
  }

  all(): Iterable<Reservation> {
    return this.#all.values();
  }

  get(instanceId: string): Reservation | undefined {
    const found = this.#all.get(uuidOf(instanceId));
    return found?.instanceId === instanceId ? found : undefined;
  }

  byUuid(uuid: string): Reservation | undefined {
    return this.#all.get(uuid);
  }

  of(appId: string): readonly Reservation[] {
    return [...(this.#byApp.get(appId) ?? NONE).values()].filter((one) => reservationUseOf(one) !== 'kept');
  }

  keptFor(appId: string): readonly Reservation[] {
    return [...(this.#byApp.get(appId) ?? NONE).values()].filter((one) => reservationUseOf(one) === 'kept');
  }

  /** Returns the copies of the project's shared volumes, and the reservations of its present and former apps. */
  ofProject(name: string): readonly Reservation[] {
    return [...(this.#byProject.get(name) ?? NONE).values()];
  }

  /** Returns the copy of a shared volume that holds the current data, even if that copy is lost. */
  currentCopyOf(volume: string): Reservation | undefined {
    return this.of(`/${volume}`).find((one) => hasCurrentData(one) && !needsUnreserve(one));
  }

  set(reservation: Reservation): void {
    const { appId, instanceId } = reservation;
    this.#all.set(uuidOf(instanceId), reservation);
    for (const [index, key] of this.#groupsOf(appId))
      index.set(key, (index.get(key) ?? new Map<string, Reservation>()).set(instanceId, reservation));
  }

  delete({ appId, instanceId }: Reservation): void {
    this.#all.delete(uuidOf(instanceId));
    for (const [index, key] of this.#groupsOf(appId)) {
      deleteFromGroup(index, key, instanceId);
    }
  }

  /** Yields an [index, key] pair for each index that lists the app's reservations. */
  *#groupsOf(appId: string) {
    yield [this.#byApp, appId] as const;
    const project = /^\/([^/:]+)[/:]/.exec(appId)?.[1];
    if (project !== undefined) yield [this.#byProject, project] as const;
  }
}
