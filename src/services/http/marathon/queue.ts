/** What waits for offers, and what was wrong with those that came. */
import type { App } from '../../core/model.js';
import type { Reject, Wait } from '../../core/view.js';
import type { ApiRequest } from '../api-request.js';
import { json, Refusal, type Reply } from '../reply.js';
import { appsAndPodsOf } from './app-list.js';
import { writeVersion } from './app-texts.js';
import { findAppOrPod } from './apps.js';
import { change, replyTo } from './change.js';
import { maybeTimestamp, timestamp } from './times.js';

export function showQueue({ query, rights, services }: ApiRequest): Reply {
  const hasOffers = query.getAll('embed').includes('lastUnusedOffers');
  const queue = appsAndPodsOf(services.view).flatMap((app) => {
    const wait = services.view.waitOf(app.spec.id);
    return wait === undefined || !rights.maySee(app.spec) ? [] : [write(app, wait, hasOffers)];
  });
  return json({ queue });
}

export function resetDelay(request: ApiRequest, id: string): Promise<Reply> {
  return change(
    request,
    (view) => {
      const app = findAppOrPod(request, id);
      if (app === undefined || view.waitOf(id) === undefined)
        return new Refusal(404, `Application ${id} not found in tasks queue.`);
      return request.refusalFor(app.spec) ?? { type: 'reset-delay', appId: id };
    },
    (answer) => (answer.type === 'done' ? { status: 204 } : replyTo(answer)),
  );
}

function write(app: App, { count, delayLeftMs, offers, since }: Wait, hasOffers: boolean): object {
  const rejects = offers.rejects.map(({ declined, processed, reason }: Reject) => ({ reason, declined, processed }));
  return {
    count,
    delay: { timeLeftSeconds: Math.ceil(delayLeftMs / 1000), overdue: delayLeftMs <= 0 },
    since: timestamp(since),
    processedOffersSummary: {
      processedOffersCount: offers.processed,
      unusedOffersCount: offers.unused,
      lastUnusedOfferAt: maybeTimestamp(offers.lastUnusedAt),
      lastUsedOfferAt: maybeTimestamp(offers.lastUsedAt),
      rejectSummaryLastOffers: rejects,
      rejectSummaryLaunchAttempt: rejects,
    },
    ...(hasOffers ? { lastUnusedOffers: [] } : {}),
    // Strict clients know no such key of an entry where it is the usual one.
    ...(app.spec.role === '*' ? {} : { role: app.spec.role }),
    // Nor `pod`, and they end where `app` is missing: a pod is shown as the app that needs the same.
    app: writeVersion(app),
  };
}
