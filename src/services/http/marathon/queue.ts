/** `/v2/queue`: apps that are waiting for offers, and why recent offers did not match. */

import type * as mesos from '../../../wire/gen/mesos.js';
import type { ServicesView } from '../../core/model/view.js';
import type { UnusedOffer } from '../../placement/placement.js';
import type { App } from '../../records/apps.js';
import type { LaunchQueueStatus, OfferRejectionCount } from '../../records/queues.js';
import type { ApiRequest } from '../api-request.js';
import { change, replyToChangeResult } from '../change.js';
import { ErrorReply, jsonReply, type Reply } from '../reply.js';
import { formatIsoTimestamp, formatOptionalIsoTimestamp } from '../times.js';
import { writeAppVersion } from './app-json-cache.js';
import { listAppsAndPods } from './app-list.js';
import { findAppOrPod } from './apps.js';

export function showQueue({ query, permissions, services }: ApiRequest): Reply {
  const hasOffers = query.getAll('embed').includes('lastUnusedOffers');
  const isSeen = ({ offer }: UnusedOffer) => permissions.maySee({ role: offer.allocation_info?.role ?? '*' });
  const queue = listAppsAndPods(services.view).flatMap((app) => {
    const wait = services.view.waitOf(app.spec.id);
    if (wait === undefined || !permissions.maySee(app.spec)) return [];
    return [
      write(services.view, app, wait, hasOffers ? services.view.unusedOffersOf(app.spec.id).filter(isSeen) : undefined),
    ];
  });
  return jsonReply({ queue });
}

export function resetDelay(request: ApiRequest, id: string): Promise<Reply> {
  return change(
    request,
    (view) => {
      const app = findAppOrPod(request, id);
      if (app === undefined || view.waitOf(id) === undefined)
        return new ErrorReply(404, `Application ${id} not found in tasks queue.`);
      return { type: 'reset-delay', appId: id };
    },
    (answer) => (answer.type === 'done' ? { status: 204 } : replyToChangeResult(answer)),
  );
}

function write(
  view: ServicesView,
  app: App,
  { count, delayLeftMs, offers, since }: LaunchQueueStatus,
  unused: readonly UnusedOffer[] | undefined,
): object {
  const rejects = offers.rejects.map(({ declined, processed, reason }: OfferRejectionCount) => ({
    reason,
    declined,
    processed,
  }));
  return {
    count,
    delay: { timeLeftSeconds: Math.ceil(delayLeftMs / 1000), overdue: delayLeftMs <= 0 },
    since: formatIsoTimestamp(since),
    processedOffersSummary: {
      processedOffersCount: offers.processed,
      unusedOffersCount: offers.unused,
      lastUnusedOfferAt: formatOptionalIsoTimestamp(offers.lastUnusedAt),
      lastUsedOfferAt: formatOptionalIsoTimestamp(offers.lastUsedAt),
      rejectSummaryLastOffers: rejects,
      rejectSummaryLaunchAttempt: rejects,
    },
    lastUnusedOffers: unused?.map(writeUnusedOffer),
    // Omit the default role, because strict clients do not know this field.
    ...(app.spec.role === '*' ? {} : { role: app.spec.role }),
    // Strict clients also reject `pod` and require `app`, so a pod is shown as its equivalent app.
    app: writeAppVersion(view, app),
  };
}

/** Serializes an unmatched offer in Marathon's format. */
function writeUnusedOffer({ at, offer, reason }: UnusedOffer): object {
  const { agent_id, attributes = [], hostname, id, resources = [] } = offer;
  return {
    offer: {
      id: id.value,
      hostname,
      agentId: agent_id.value,
      resources: resources.map((one) => ({
        name: one.name,
        role: one.reservations?.at(-1)?.role ?? '*',
        ...writeValue(one),
      })),
      attributes: attributes.map((one) => ({ name: one.name, text: one.text?.value, ...writeValue(one) })),
    },
    reason: [reason],
    timestamp: formatIsoTimestamp(at),
  };
}

function writeValue({ ranges, scalar, set }: mesos.Resource | mesos.Attribute): object {
  return {
    scalar: scalar?.value,
    ranges: ranges?.range?.map(({ begin, end }) => ({ begin: Number(begin), end: Number(end) })),
    set: set?.item,
  };
}
