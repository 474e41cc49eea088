/** Handles the events that are specific to legacy scheduler drivers. See docs/drivers.md. */
import { stopOffering } from '../frameworks/lifecycle.js';
import { DOUBTED_OFFER_MS } from '../limits.js';
import { rescindOffer } from '../offers/offer-book.js';
import type { ConnectionId } from '../protocol.js';
import type { Context } from '../step/context.js';
import { tell } from '../tell/tell.js';

/**
 * Deactivates a framework and rescinds its offers. Its tasks keep running, and no failover timer runs while the driver
 * stays connected.
 */
export function handleDeactivated(context: Context, connectionId: ConnectionId): void {
  context.counters.add('messages_deactivate_framework');
  const framework = context.state.frameworksByStream.get(connectionId);
  if (framework === undefined || framework.deactivated) return;
  framework.deactivated = true;
  stopOffering(context, framework);
  context.outbox.log('info', 'framework deactivated', { frameworkId: framework.id });
  tell(context, { type: 'framework-changed', framework, reason: 'CHANGED' });
}

/**
 * After possible message loss, rescinds the offers that stay unanswered. Status updates need no handling, because
 * agents retry them.
 */
export function handleGap(context: Context, connectionId: ConnectionId): void {
  const framework = context.state.frameworksByStream.get(connectionId);
  if (framework === undefined || framework.offers.size === 0) return;
  const doubted = [...framework.offers.values()];
  context.after(DOUBTED_OFFER_MS, () => {
    for (const offer of doubted) if (framework.offers.has(offer.id)) rescindOffer(context, offer);
  });
}
