/** Collects, for each reader, the apps whose definition or backends may have changed since it last asked. */
import type { Instance } from '../../records/instances.js';
import type { BackendWatch, ServicesView } from '../model/view.js';

interface Pending {
  appIds: Set<string>;
  readonly agentIds: Set<string>;
  /** The value at the last call. It is undefined before the first, which therefore returns all apps. */
  isProberCutOff?: boolean;
}

export class BackendChanges {
  readonly #readers: Pending[] = [];

  watch(view: ServicesView): BackendWatch {
    const pending: Pending = { appIds: new Set(), agentIds: new Set() };
    this.#readers.push(pending);
    return { take: (watchedApps) => take(view, pending, watchedApps) };
  }

  appChanged(appId: string): void {
    for (const { appIds } of this.#readers) appIds.add(appId);
  }

  /** Ignores the most frequent change: a ready instance passes another check. */
  instanceChanged(before: Instance | undefined, { appId, isLeader, isReady, phase, task }: Instance): void {
    const isSame = before?.phase === phase && before.task === task && before.isLeader === isLeader;
    if (!isReady || !isSame || !before.isReady) this.appChanged(appId);
  }

  agentChanged(agentId: string): void {
    for (const { agentIds } of this.#readers) agentIds.add(agentId);
  }
}

function take(view: ServicesView, pending: Pending, watchedApps: Iterable<string>): ReadonlySet<string> {
  const { agentIds, appIds } = pending;
  if (pending.isProberCutOff !== view.isProberCutOff) for (const id of view.apps.keys()) appIds.add(id);
  // Agents change rarely and in bursts, so one scan for all of them is cheaper than an index of instances by agent.
  if (agentIds.size > 0) for (const id of watchedApps) if (runsOn(view, id, agentIds)) appIds.add(id);
  pending.isProberCutOff = view.isProberCutOff;
  pending.appIds = new Set();
  agentIds.clear();
  return appIds;
}

function runsOn(view: ServicesView, appId: string, agentIds: ReadonlySet<string>): boolean {
  for (const { place } of view.instancesOf(appId).values()) if (place && agentIds.has(place.agentId)) return true;
  return false;
}
