/**
 * Enforces that the reconciler stops a member only while all the others are ready, and the leader last. Every update,
 * restart and rollback is a stop of the reconciler, so the rule needs no knowledge of rollouts.
 */

import type { Instance } from '../../records/instances.js';
import { findMissingMember, isExemptMember, listOutdatedMembers } from '../decisions/missing-member.js';
import type { ReconcileDecision } from '../model/records.js';
import type { AppEntry } from '../state/app-entry.js';
import type { ServicesContext } from '../step/context.js';

type Stops = ReconcileDecision['end'];

/** How often a waiting app checks for the changes that cause no reconciliation: the end of a crash loop, or a first failed check. */
const RECOVERY_CHECK_MS = 1_000;

/** Returns the stops that may proceed. `isIrreplaceable` says whether an instance's replacement could not start. */
export function limitMemberStops(
  context: ServicesContext,
  appEntry: AppEntry,
  stops: Stops,
  isIrreplaceable: (instance: Instance) => boolean,
): Stops {
  const { now, state } = context;
  const { app, instances } = appEntry;
  const [first] = stops;
  if (app.spec.hasMembers !== true || app.isDeleting || first === undefined) return stops;
  let surplus = [...instances.values()].filter(({ phase }) => phase !== 'stopping').length - app.spec.instances;
  const unrestricted = stops.filter(
    ({ instance, why }) => (why === 'surplus' && surplus-- > 0) || isExemptMember(instance),
  );
  // Each stop causes another reconciliation, which decides on the rest.
  if (unrestricted.length > 0) return unrestricted;
  // The reconciler chooses within one configuration, but the leader must also wait for those of other configurations.
  const outdated = first.why === 'rollout' ? listOutdatedMembers(state, app) : [];
  // A leader that fails its health check goes first, because no other member may stop meanwhile.
  const mustGoLast = (one: Instance) => one.isLeader && one.isHealthy !== false && outdated.length > 1;
  const next = [first.instance, ...outdated]
    .filter((one) => one.phase === 'running' && one.task !== undefined && !mustGoLast(one))
    .find((one) => !isIrreplaceable(one) && findMissingMember(state, app, [one], now.unixMs) === undefined);
  if (next !== undefined) return [{ instance: next, why: first.why }];
  context.awaitingAgents.add(app.spec.id);
  const mayChange = ({ failures, isHealthy, isLeader, isReady, phase }: Instance) =>
    isReady ? failures !== undefined : isLeader === true && phase === 'running' && isHealthy === undefined;
  if ([...instances.values()].some(mayChange)) context.reconcileLater(appEntry, RECOVERY_CHECK_MS);
  return [];
}
