/** Summaries of an app's instances that are cached until the app changes, so that reading an idle app scans nothing. */

import { currentStreakOf } from '../../diagnosis/failure-streak.js';
import type { App } from '../../records/apps.js';
import { GRACE_MS } from '../../records/grace-periods.js';
import type { Instance } from '../../records/instances.js';
import { isAgentDisconnected } from '../decisions/absent-agents.js';
import { desiredInstancesOf, type ServicesView } from '../model/view.js';

/**
 * Maximum number of settled instances that a summary lists per configuration. Results are cached only for apps with
 * more instances than this.
 */
export const SAMPLE_SIZE = 20;

/**
 * Memoizes `compute` per app until the app or the set of disconnected agents changes. The `rest` arguments are not part
 * of the cache key.
 */
export function cacheByRevision<Value, Rest extends unknown[]>(
  compute: (view: ServicesView, appId: string, ...rest: Rest) => Value,
): typeof compute {
  const cache = new WeakMap<object, { readonly revision: number; readonly value: Value }>();
  return (view, appId, ...rest) => {
    const instances = view.instancesOf(appId);
    // Both counters only increase, so their sum changes whenever either does.
    const revision = instances.size > SAMPLE_SIZE ? view.revisionOf(appId) + view.awayRevision : undefined;
    const known = cache.get(instances);
    if (known !== undefined && known.revision === revision) return known.value;
    const value = compute(view, appId, ...rest);
    if (revision === undefined) cache.delete(instances);
    else cache.set(instances, { revision, value });
    return value;
  };
}

interface InstanceSummary {
  /** All unsettled instances plus a sample of the settled ones (see `isSettled`), in creation order. */
  readonly listed: readonly Instance[];
  /** The number of settled instances that are not listed, by configuration. */
  readonly omitted: ReadonlyMap<string, number>;
}

export const summarizeInstances = cacheByRevision((view, appId, now: number): InstanceSummary => {
  const listed: Instance[] = [];
  const omitted = new Map<string, number>();
  for (const instance of view.instancesOf(appId).values()) {
    if (isSettled(view, instance, now)) {
      const count = (omitted.get(instance.configId) ?? -SAMPLE_SIZE) + 1;
      omitted.set(instance.configId, count);
      if (count > 0) continue;
    }
    listed.push(instance);
  }
  for (const [configId, count] of omitted) if (count <= 0) omitted.delete(configId);
  return { listed, omitted };
});

/**
 * Whether the app has no rollout and no recent failure, and has all its instances, each settled and up to date, and
 * any leader that it needs. Its instances then cause no problem.
 */
export function isAppSteady(view: ServicesView, { lastConfigChangeAt, spec }: App, now: number): boolean {
  const { id } = spec;
  if (view.rolloutOf(id) !== undefined || view.instancesOf(id).size < desiredInstancesOf(view, spec)) return false;
  if (spec.leader && view.leaderVacancyOf(id)) return false;
  const failure = view.lastFailureOf(id);
  if (failure !== undefined && now - failure.at < GRACE_MS.recentFailure) return false;
  const isCurrent = (one: Instance) => one.configId === lastConfigChangeAt && isSettled(view, one, now);
  return view.waitOf(id) === undefined && summarizeInstances(view, id, now).listed.every(isCurrent);
}

/**
 * Whether the instance is running and ready, with no failed check, failure streak or disconnected agent. A true result
 * stays valid until the state changes, so it can be cached.
 */
function isSettled(view: ServicesView, instance: Instance, now: number): boolean {
  const { isHealthy, isReady, phase } = instance;
  if (phase !== 'running' || !isReady || isHealthy === false) return false;
  return currentStreakOf(instance, now) === undefined && !isAgentDisconnected(view, instance);
}
