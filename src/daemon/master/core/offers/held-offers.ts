/**
 * Rescinds offers that a framework holds for too long (--rescind-held-offers-after). Mesos has no equivalent. The
 * feature is off by default except for teams, because some frameworks hold offers deliberately. An old offer is
 * rescinded only if the allocator would give its resources to a framework that has no offers. The holder then gets a
 * decline filter as long as the timeout, so the waiting framework is served first. Tasks are never affected.
 */
import { teamOf } from '../../../../security/rules/teams.js';
import { isBuiltInFrameworkId } from '../../../../wire/app-reservations.js';
import type { OfferRecord } from '../model/offer.js';
import type { Context } from '../step/context.js';
import { rescindOffer } from './outstanding-offers.js';

/**
 * The default of --rescind-held-offers-after for teams. An offer contains all free ports of its agent regardless of
 * quota, so a team that holds an offer blocks other teams on that agent.
 */
const TEAM_DEFAULT_MS = 30_000;

/** Starts the periodic check for a new offer. `removeOffer` cancels it. */
export function watchHeldOffer(context: Context, offer: OfferRecord): void {
  const afterMs =
    context.config.rescindHeldOffersAfterMs ?? (isHeldByTeam(context, offer) ? TEAM_DEFAULT_MS : undefined);
  if (afterMs === undefined) return;
  offer.holdCheckAtUnixMs = context.now.unixMs + afterMs;
  offer.holdCheck = context.after(afterMs, () => {
    if (context.allocator.isAwaited(offer, context.now.monotonicMs))
      rescindOffer(context, offer, { outcome: 'RESCINDED' }, context.now.monotonicMs + afterMs);
    else watchHeldOffer(context, offer);
  });
}

function isHeldByTeam({ teams }: Context, { frameworkId, role }: OfferRecord): boolean {
  return teamOf(teams, role) !== undefined && !isBuiltInFrameworkId(frameworkId);
}
