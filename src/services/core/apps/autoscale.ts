/**
 * Adjusts the instance counts of autoscaled apps to their CPU usage, by the rules of the Kubernetes Horizontal Pod Autoscaler.
 * It changes `spec.instances` of the current version in place, so scaling needs neither a version nor a deployment.
 */

import { formatCountWithNoun } from '../../../base/text/format.js';
import type { Load } from '../../../wire/gen/mesoctl-usage.js';
import { emptyLoad, MIN_USAGE_INTERVAL_MS, STEADY_AFTER_SECS } from '../../../wire/usage.js';
import { isRolloutActive } from '../../records/apps.js';
import { type Instance, taskIdOf } from '../../records/instances.js';
import type { AppSpec, Autoscale } from '../../spec/app-spec.js';
import { recordAppEvent, recordInHistory } from '../events/record-events.js';
import { isBeingReleased } from '../model/releases.js';
import type { AppEntry } from '../state/app-entry.js';
import type { ServicesContext } from '../step/context.js';

const TOLERANCE = 0.1;
const SHRINK_WINDOW_MS = 5 * 60_000;
const MAX_WARM_UP_MS = 5 * 60_000;
/** One usage report may add this many instances or double the count, whichever is more. */
const MIN_GROWTH_LIMIT = 4;
/** Keeps a rounding error from adding an instance. */
const EPSILON = 1e-9;

/** Adjusts the instance count of every autoscaled app. Call this once for each usage report. */
export function autoscaleApps(context: ServicesContext): void {
  for (const { isDeleting, spec } of context.state.apps.values()) {
    const appEntry = spec.autoscale && !isDeleting ? context.state.appEntry(spec.id) : undefined;
    if (appEntry !== undefined && spec.autoscale !== undefined) autoscaleApp(context, appEntry, spec.autoscale);
  }
}

function autoscaleApp(context: ServicesContext, appEntry: AppEntry, range: Autoscale): void {
  const { app } = appEntry;
  const { id, instances: count } = app.spec;
  const { unixMs } = context.now;
  const instances = [...appEntry.instances.values()];
  const overloaded = listOverloadedCpus(appEntry, range, unixMs);
  const isOverloaded = overloaded.length > 0;
  const reported = context.state.usage.get(id);
  // The report can still include tasks that have ended, perhaps without ever finishing their start.
  const ended = Math.max(
    0,
    (reported?.steady_instances ?? 0) - instances.filter((one) => !isYoung(one, unixMs)).length,
  );
  const isInflated = ended + instances.filter((one) => isInSlowStart(one, unixMs)).length > TOLERANCE * count;
  const load = isOverloaded ? withOverloaded(isInflated ? undefined : reported, overloaded, app.spec) : reported;
  // The backoff after an overload is no sign of a full cluster.
  const delayed = isOverloaded ? instances.filter(({ notBefore = 0 }) => notBefore > unixMs).length : 0;
  const waiting = appEntry.countWaiting(app.lastConfigChangeAt) - delayed;
  const blocker = findBlocker(context, appEntry, waiting, isOverloaded);
  if (blocker !== undefined || load === undefined || load.steady_requested_cpus <= 0) {
    const cause = load ? 'no instance has run for a minute yet' : 'no agent reports its CPU usage';
    appEntry.autoscaling = { version: app.version, reason: `The count is held, because ${blocker ?? cause}.` };
    return;
  }
  const placed = instances.filter(({ place }) => place !== undefined).length;
  const needed = recommendCount(load, range.cpu, count, placed);
  const wanted = Math.min(range.max, Math.max(range.min, needed));
  const atMs = context.now.monotonicMs;
  // Without recommendations for this version (after a blocked period, a change or a takeover), seed the scale-down window with
  // the current count.
  const known = appEntry.autoscaling?.version === app.version ? appEntry.autoscaling.recommendations : undefined;
  const higher = (known ?? [{ count, atMs }]).filter((one) => one.count > wanted && atMs - one.atMs < SHRINK_WINDOW_MS);
  const isWarmingUp = wanted > count && isInflated && !isOverloaded;
  const growth = waiting > 0 || isWarmingUp ? 0 : Math.max(count, MIN_GROWTH_LIMIT);
  const next = wanted > count ? Math.min(wanted, count + growth) : Math.min(count, higher[0]?.count ?? wanted);

  const usage = `CPU usage is ${Math.round((100 * load.steady_cpus) / load.steady_requested_cpus)}% of the request`;
  const killed = isOverloaded ? ', including those that failed their health checks under load' : '';
  let limit = '';
  if (next > wanted) limit = ` It shrinks to ${wanted} once the usage has been this low for 5 minutes.`;
  else if (next < wanted && waiting > 0) limit = ` It needs ${wanted}, but is waiting to place ${waiting}.`;
  else if (isWarmingUp) limit = ' It does not grow while that includes instances that are starting.';
  else if (needed !== wanted && next === wanted) limit = ` It is at its ${needed > next ? 'maximum' : 'minimum'}.`;
  appEntry.autoscaling = {
    version: app.version,
    reason: `${usage}, measured on ${formatCountWithNoun(load.steady_instances, 'instance')}${killed}.${limit}`,
    recommendations: [...higher, { count: wanted, atMs }],
  };
  if (next === count) return;
  context.state.setApp({ ...app, spec: { ...app.spec, instances: next } });
  context.changed.add(id);
  const message = `from ${count} to ${next}: ${usage}`;
  recordAppEvent(context, appEntry, { type: 'autoscaled', message });
  recordInHistory(context, appEntry, { isScaling: true, text: `autoscaled ${message}` });
}

function findBlocker(
  { state }: ServicesContext,
  { app, instanceIndex, rollout }: AppEntry,
  waiting: number,
  isOverloaded: boolean,
) {
  if (app.spec.instances === 0) return 'the app is stopped';
  if (!state.framework.isConnected) return 'the scheduler is not connected to a master';
  // Allow autoscaling during a rolling update (except for its canary phase) if instances await placement. The app can
  // then only shrink, which may free resources that the rollout needs.
  if (waiting > 0 && rollout?.state === 'rolling' && rollout.isPromoted !== false) return undefined;
  // An overload keeps a deployment from finishing, and without old instances there is nothing else to take the load.
  const isAdvancing = rollout === undefined || rollout.state === 'rolling' || rollout.state === 'returning';
  const isUniform = rollout?.isPromoted !== false && instanceIndex.configCount === 1;
  if (isOverloaded && isAdvancing && isUniform) return undefined;
  if (isRolloutActive(rollout) || state.lockOf(app.spec.id) !== undefined || isBeingReleased(state, app))
    return 'a deployment is in progress';
  // Suspend autoscaling after an unfinished deployment, because added instances would run the failed version.
  const isOutdated = (id: string) => id !== app.lastConfigChangeAt && instanceIndex.of(id).ready.size > 0;
  return rollout?.state === 'blocked' || [...instanceIndex.configIds()].some(isOutdated)
    ? 'its last deployment did not finish'
    : undefined;
}

/**
 * Whether the instance's startup CPU usage may still inflate the measured load, which lags by up to three reports.
 * Scaling up in response would only add more startup load.
 */
function isInSlowStart(instance: Instance, nowMs: number): boolean {
  const { hasBeenReady, health, task } = instance;
  if (isYoung(instance, nowMs) || nowMs - (task?.startedAt ?? nowMs) > MAX_WARM_UP_MS) return false;
  return !hasBeenReady || health.some(({ firstSuccessAt = 0 }) => nowMs - firstSuccessAt < 3 * MIN_USAGE_INTERVAL_MS);
}

function isYoung({ task }: Instance, nowMs: number): boolean {
  return nowMs - (task?.startedAt ?? nowMs) < 1000 * STEADY_AFTER_SECS;
}

/**
 * Returns the cores of each task that was killed as unhealthy while above the target, and whose replacement cannot be
 * measured yet. Forgets the tasks that can no longer count.
 */
function listOverloadedCpus({ app, instances, killUsage }: AppEntry, { cpu }: Autoscale, nowMs: number): number[] {
  if (killUsage.isEmpty) return [];
  const current = [...instances.values()].filter(({ configId }) => configId === app.lastConfigChangeAt);
  const unmeasured = current.filter((one) => isYoung(one, nowMs) || isInSlowStart(one, nowMs));
  const predecessors = unmeasured.flatMap(({ failures }) => (failures?.code === 'unhealthy' ? failures.taskId : []));
  killUsage.retainOnly([...predecessors, ...current.map((one) => taskIdOf(one))]);
  const killed = predecessors.map((id) => killUsage.cpusOf(id)).filter((cpus) => cpus > cpu * app.spec.cpus);
  if (killed.length === 0) return [];
  // Other young instances fail checks too, but recover in between or are spared by the guard against mass kills.
  const faltering = unmeasured.filter((one) => one.failures === undefined && hasFailedSincePassing(one));
  const lowest = killed.reduce((a, b) => Math.min(a, b));
  return [...killed, ...faltering.map(() => lowest)];
}

function hasFailedSincePassing({ health }: Instance): boolean {
  return health.some(({ firstSuccessAt, lastFailureAt = 0 }) => lastFailureAt > (firstSuccessAt ?? lastFailureAt));
}

function withOverloaded(reported: Load | undefined, overloaded: readonly number[], { cpus }: AppSpec): Load {
  const load = reported ?? emptyLoad();
  return {
    ...load,
    steady_instances: load.steady_instances + overloaded.length,
    steady_cpus: overloaded.reduce((sum, used) => sum + used, load.steady_cpus),
    steady_requested_cpus: load.steady_requested_cpus + overloaded.length * cpus,
  };
}

/**
 * Returns the instance count at which CPU usage would meet the target. Recently started and unmeasured instances count
 * as idle when scaling up, and as fully busy when scaling down. Unplaced instances always count as idle, because
 * otherwise an app that has outgrown its quota would never shrink.
 */
function recommendCount(load: Load, target: number, count: number, placed: number): number {
  const utilization = load.steady_cpus / load.steady_requested_cpus;
  // Cap the measured instances at `count`, so that those being replaced or stopped do not cause a scale-up.
  const atLeast = (utilization * Math.min(load.steady_instances, count)) / target;
  if (atLeast - EPSILON > count * (1 + TOLERANCE)) return Math.ceil(atLeast - EPSILON);
  const unmeasured = Math.max(0, Math.min(count, placed) - load.steady_instances);
  const atMost = (utilization * load.steady_instances + unmeasured) / target;
  return utilization < target && atMost + EPSILON < count * (1 - TOLERANCE) ? Math.ceil(atMost - EPSILON) : count;
}
