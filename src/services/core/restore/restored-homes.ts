/** Answers where an app with host paths was last seen. After a snapshot restore, its stored homes may be outdated. */

import type { Instance } from '../../records/instances.js';
import type { Project } from '../../records/projects.js';
import type { ServicesView } from '../model/view.js';
import { type Home, locate, placesOf, subtract } from '../state/homes.js';
import type { ServicesState } from '../state/services-state.js';

export interface SightedHomes {
  readonly homes: readonly Home[];
  /** The homes on which no task had been seen before a forgotten one. */
  readonly found: readonly Home[];
}

/** After a snapshot restore, adds the agents of forgotten tasks to the homes, and marks each home on which a task is seen. */
export function addSightings(
  state: ServicesState,
  appId: string,
  homes: readonly Home[],
  running: readonly Instance[],
): SightedHomes {
  const { restoredAt } = state.restoreRecord;
  if (restoredAt === undefined) return { homes, found: [] };
  const forgotten = state.restoreRecord.tasksOf(appId);
  // An instance from the snapshot is only assumed to be running until it has a status.
  const confirmed = placesOf(running.filter(({ task }) => task !== undefined));
  const seen = new Map(forgotten.map(({ agentId, seenAfter }) => [agentId, seenAfter]));
  for (const { agentId } of confirmed) seen.set(agentId, restoredAt);
  // The list of agents may arrive after the tasks.
  const places = forgotten.map(({ agentId }) => locate(state, { agentId, host: agentId }));
  const marked = [...homes, ...subtract(places, homes)].map((home) => {
    const sighted = { ...home, seenAfter: seen.get(home.agentId) };
    return wasSeenLater(sighted, home) ? sighted : home;
  });
  const known = homes.filter(({ seenAfter }) => seenAfter === restoredAt);
  return { homes: marked, found: subtract(places, known) };
}

/** Whether a task was seen on `home` after a later restore than on `other`. */
export function wasSeenLater(home: Home, other: Home): boolean {
  return (home.seenAfter ?? 0) > (other.seenAfter ?? 0);
}

/** Whether the project awaits its first start after a snapshot restore, and no task has shown where the app last ran. */
export function isUnlocated(view: ServicesView, project: Project, id: string): boolean {
  const { restore } = project[0];
  if (restore === undefined || view.hasForgottenTask(id)) return false;
  if (project.some(({ number, state, plan }) => number > restore.release && state === 'succeeded' && !plan.isStopped))
    return false;
  return restore.release > 0 && !view.hostPathHomesOf(id)?.agents.some(({ seenAfter }) => seenAfter === restore.at);
}
