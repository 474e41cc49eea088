/** Handles the events that are specific to legacy scheduler drivers. See docs/reference/drivers.md. */

import { publishChange } from '../events/publish.js';
import { stopOffering } from '../frameworks/lifecycle.js';
import { UNCONFIRMED_OFFER_TIMEOUT_MS } from '../limits.js';
import { rescindOffer } from '../offers/outstanding-offers.js';
import type { ConnectionId } from '../protocol.js';
import type { Context } from '../step/context.js';

/**
 * Deactivates a framework and rescinds its offers. Its tasks keep running, and no failover timer runs while the driver
 * stays connected.
 */
export function handleDriverDeactivated(context: Context, connectionId: ConnectionId): void {
  context.counters.add('messages_deactivate_framework');
  const framework = context.state.frameworksByStream.get(connectionId);
  if (framework === undefined || framework.deactivated) return;
  framework.deactivated = true;
  stopOffering(context, framework);
  context.outbox.log('info', 'framework deactivated', { frameworkId: framework.id });
  publishChange(context, { type: 'framework-changed', framework, reason: 'CHANGED' });
}

/**
 * After possible message loss, rescinds the offers that stay unanswered. Status updates need no handling, because
 * agents retry them.
 */
export function handleDriverMessageLoss(context: Context, connectionId: ConnectionId): void {
  const framework = context.state.frameworksByStream.get(connectionId);
  if (framework === undefined || framework.offers.size === 0) return;
  const unconfirmed = [...framework.offers.values()];
  context.after(UNCONFIRMED_OFFER_TIMEOUT_MS, () => {
    for (const offer of unconfirmed) if (framework.offers.has(offer.id)) rescindOffer(context, offer);
  });
}
