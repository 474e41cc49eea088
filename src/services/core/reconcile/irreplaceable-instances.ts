/**
 * Keeps the reconciler from stopping an instance whose replacement could not start, because its agent accepts no task or
 * its reservation is too small. The rule does not depend on the state of a rollout.
 */

import type { Instance } from '../../records/instances.js';
import { findRestartBlocker } from '../decisions/restart-blockers.js';
import { createAgeComparator } from '../decisions/victims.js';
import type { ReconcileDecision } from '../model/records.js';
import type { AppEntry } from '../state/app-entry.js';
import type { ServicesContext } from '../step/context.js';
import { awaitsResize } from '../volumes/resize-rollout.js';
import { limitMemberStops } from './member-stops.js';

type Reconcile = (irreplaceableIds?: ReadonlySet<string>) => ReconcileDecision;

/** Calls `reconcile`, and returns its decision without the stops that must wait. */
export function withoutUnsafeStops(
  context: ServicesContext,
  appEntry: AppEntry,
  reconcile: Reconcile,
): ReconcileDecision {
  const { end, launch } = keepIrreplaceable(context, appEntry, reconcile);
  return { launch, end: limitMemberStops(context, appEntry, end, (one) => isIrreplaceable(context, appEntry, one)) };
}

/**
 * Calls `reconcile`. If its decision would stop an instance whose replacement could not start, calls it again with the
 * ids of the instances that must keep running.
 */
function keepIrreplaceable(context: ServicesContext, appEntry: AppEntry, reconcile: Reconcile): ReconcileDecision {
  const decision = reconcile();
  if (!decision.end.some((stop) => needsReplacement(stop) && isIrreplaceable(context, appEntry, stop.instance)))
    return decision;
  const irreplaceableIds = findIrreplaceableIds(context, appEntry);
  context.awaitingAgents.add(appEntry.app.spec.id);
  const { end, launch } = reconcile(irreplaceableIds);
  return { launch, end: end.filter((stop) => !(needsReplacement(stop) && irreplaceableIds.has(stop.instance.id))) };
}

function needsReplacement({ why }: ReconcileDecision['end'][number]): boolean {
  return why === 'rollout' || why === 'maintenance';
}

function isIrreplaceable(context: ServicesContext, appEntry: AppEntry, instance: Instance): boolean {
  return (
    findRestartBlocker(context.state, appEntry.app, instance, context.now.unixMs) !== undefined ||
    awaitsResize(context, appEntry, instance)
  );
}

/**
 * Returns the ids of the instances that must keep running because no replacement could start. Omits those above the
 * desired count, which need no replacement, so that a scale-down does not wait.
 */
function findIrreplaceableIds(context: ServicesContext, appEntry: AppEntry): ReadonlySet<string> {
  const { lastConfigChangeAt, spec } = appEntry.app;
  const isCurrent = ({ configId }: Instance) => configId === lastConfigChangeAt;
  const irreplaceable: Instance[] = [];
  let wanted = spec.instances;
  for (const instance of appEntry.instances.values()) {
    const hasAgent = (instance.place ?? context.state.reservations.get(instance.id)) !== undefined;
    if (!hasAgent || instance.phase === 'stopping') continue;
    if (isIrreplaceable(context, appEntry, instance)) irreplaceable.push(instance);
    else if (isCurrent(instance)) wanted--;
  }
  const byKillOrder = createAgeComparator(spec.killSelection);
  irreplaceable.sort((a, b) => Number(isCurrent(b)) - Number(isCurrent(a)) || byKillOrder(b, a));
  return new Set(irreplaceable.slice(0, Math.max(0, wanted)).map(({ id }) => id));
}
