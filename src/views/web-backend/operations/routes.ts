/** Serves the page that lists routes. */

import { routeStateOf } from '../../../services/records/routes.js';
import type { RouteListRow } from '../../web/operations-protocol.js';
import type { BrowserClientContext, BrowserSubscription } from '../subscriptions/subscription.js';
import { createListSubscription, findScheduler, withDeadline } from './cluster-access.js';

export function subscribeToRoutes(context: BrowserClientContext, text: string): BrowserSubscription {
  const request = { part: 'routes', text } as const;
  return createListSubscription<RouteListRow>(
    context,
    { request, searchable: ['key', 'app', 'servedBy'] },
    async () => {
      const services = await findScheduler(context);
      if (services === undefined) return [];
      const { routes } = await withDeadline((signal) => services.routes(signal));
      return routes.map((route) => ({
        key: route.key,
        severity: routeStateOf(route) === 'ok' && !route.isFailing ? 'normal' : 'bad',
        app: route.app,
        traffic: route.traffic,
        url: route.urls[0],
        ready: route.backends.length,
        servedBy: route.servedBy.join(', '),
        problem: route.problems.map(({ message, remedy }) => `${message} ${remedy}`).join(' '),
      }));
    },
  );
}
