/** Finds the offers and claims that keep resources idle while other work may need them. Pure. */

import { groupBy } from '../../../base/group-by.js';
import { formatResourceAmounts } from '../../../offers/explain/messages.js';
import { Resources } from '../../../offers/resources/resources.js';
import { isBuiltInFrameworkId } from '../../../wire/app-reservations.js';
import type { Symptom } from '../../../wire/gen/mesoctl-problems.js';
import { offerOverdueAt } from '../../../wire/overdue.js';
import type { MasterView, OfferView } from '../core/model/view.js';
import type { Observation } from './observation.js';

const IDLE_CLAIM_SECONDS = 120;

export function listOverdueOffers({ now, view }: Observation): OfferView[] {
  const overdue: OfferView[] = [];
  // Offers are ordered oldest first, so stop at the first offer that is not overdue.
  for (const offer of view.offers.values()) {
    const { expiresAtUnixMs, madeAtUnixMs } = offer;
    if (now < offerOverdueAt({ made_at: madeAtUnixMs / 1000, expires_at: expiresAtUnixMs && expiresAtUnixMs / 1000 }))
      break;
    overdue.push(offer);
  }
  return overdue;
}

/**
 * Whether one of a framework's offers delays another framework. On an agent whose CPUs are all in use or held for claims, the
 * tasks and claims do that instead. What is kept for the framework would reach no other one after a decline either.
 */
export function blocksOthers(view: MasterView, offers: readonly OfferView[]): boolean {
  const holds = groupBy(view.claimHolds(), ({ agentId }) => agentId);
  const [first] = offers;
  const kept = first === undefined ? [] : view.sharingOf(first.frameworkId).flatMap((state) => state.kept);
  const keptOn = new Set(kept.flatMap(({ agentId, isOffered }) => (isOffered ? agentId : [])));
  return offers.some((offer) => {
    const agent = view.agents.get(offer.agentId);
    if (agent === undefined || keptOn.has(agent.id) || !view.isOfferAwaited(offer)) return false;
    const claimed = Resources.sum(holds.get(offer.agentId)?.map(({ held }) => held) ?? []);
    return agent.allocated().quantityMilli('cpus') + claimed.quantityMilli('cpus') < agent.total.quantityMilli('cpus');
  });
}

/**
 * Returns a symptom for each claim that has held CPUs or GPUs for minutes while another framework takes offers. The
 * built-in scheduler does not count as one, because it reports its waiting work itself.
 */
export function listIdleClaims({ now, onsets, view }: Observation): Symptom[] {
  const takers = [...view.frameworks.values()].filter(
    ({ active, id, roles, suppressedRoles }) =>
      active && !isBuiltInFrameworkId(id) && roles.some((role) => !suppressedRoles.has(role)),
  );
  const current = (takers.length === 0 ? [] : view.claimHolds()).flatMap((hold) => {
    const { agentId, frameworkId, held, id = 0, role } = hold;
    const taker = takers.find((framework) => framework.id !== frameworkId);
    if (taker === undefined || held.scalar('cpus') + held.scalar('gpus') === 0) return [];
    const key = `idle-claim/${frameworkId}/${role}/${id}`;
    // A launch restarts the time, because the claim of a busy array always holds some remainder.
    let since = onsets.of(`${key}/${agentId}`, now);
    for (const task of view.agents.get(agentId)?.allocations.get(frameworkId)?.tasks.values() ?? [])
      if (task.resources.allocationRole === role) since = Math.max(since, (task.launchedAtUnixMs ?? 0) / 1000);
    return { ...hold, key, since };
  });
  // One agent's time opens the symptom, which then reports all that the claim holds.
  const overdue = new Set(current.flatMap(({ key, since }) => (now - since < IDLE_CLAIM_SECONDS ? [] : key)));
  const idle = current.filter(({ key }) => overdue.has(key));
  return Array.from(
    groupBy(idle, ({ key }) => key),
    ([id, holds]): Symptom => {
      const [{ name, role }] = holds;
      const amounts = formatResourceAmounts(Resources.sum(holds.map(({ held }) => held)));
      return {
        id,
        subject: { kind: 'role', id: role },
        code: 'idle-claim',
        severity: 'WARNING',
        title: `role ${role} keeps resources idle for ${name || 'a claim'}`,
        since: Math.min(...holds.map(({ since }) => since)),
        reason: `its claim holds ${amounts} until the rest is free, and other frameworks get them only within their fair share`,
        role,
        advice: {
          text: 'If another framework has waiting tasks, stop the work that made the claim, or give that framework a role with a guarantee.',
          commands: ['mesoctl offer claims'],
        },
      };
    },
  );
}
