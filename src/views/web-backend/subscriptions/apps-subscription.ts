/** Subscriptions for the app list and for one app with its instances. */

import { followAppLog } from '../../control/app-log.js';
import { ServiceDetailLoader } from '../../control/service-loader.js';
import { openableUrlOf } from '../../fields/details/app.js';
import { appRow } from '../../fields/services/app-rows.js';
import { appDetail } from '../../fields/services/service-details.js';
import type {
  AppLogSubscriptionRequest,
  AppPayload,
  AppSubscriptionRequest,
  AppsPayload,
  AppsSubscriptionRequest,
} from '../../web/apps-protocol.js';
import type { LogPayload } from '../../web/protocol.js';
import { MAX_TABLE_ROWS } from '../../web/protocol.js';
import { createAsyncSubscription } from './async-subscription.js';
import { createServicesSubscription, FrameworkIdCache, NO_WORKLOAD } from './services-subscription.js';
import type { BrowserClientContext, BrowserSubscription } from './subscription.js';
import { reuseEqualItems } from './subscription-diff.js';
import { toLogPayload } from './task-subscriptions.js';

const NO_APPS: AppsPayload = { services: 'here', error: '', total: 0, complete: 0, fitting: 0, rows: [] };

export function subscribeToApps(
  context: BrowserClientContext,
  { count, text }: AppsSubscriptionRequest,
): BrowserSubscription {
  return createServicesSubscription<AppsPayload>(context, NO_APPS, async ({ before, services, signal }) => {
    const { apps, ...counts } = await services.firstApps(Math.min(count, MAX_TABLE_ROWS), text, signal);
    return { ...NO_APPS, ...counts, rows: reuseEqualItems(before?.rows ?? [], apps.map(appRow)) };
  });
}

const NO_APP: AppPayload = {
  services: 'here',
  error: '',
  row: null,
  ...NO_WORKLOAD,
  logTasks: [],
  rollout: null,
  trafficHistory: null,
  isLocked: false,
  versions: [],
  instanceCount: 0,
  urls: [],
  rows: [],
};

export function subscribeToApp(
  context: BrowserClientContext,
  { app: id }: AppSubscriptionRequest,
): BrowserSubscription {
  const framework = new FrameworkIdCache();
  const loader = new ServiceDetailLoader(context);
  return createServicesSubscription<AppPayload>(context, NO_APP, async ({ before, services, signal }) => {
    const report = await services.app(id, signal);
    if (report === undefined) return NO_APP;
    const detail = appDetail(report, await framework.of(services, signal), await loader.app(services, report, signal));
    const rows = reuseEqualItems(before?.rows ?? [], detail.rows.slice(0, MAX_TABLE_ROWS));
    const urls = report.routes?.flatMap((route) => openableUrlOf(route) ?? []) ?? [];
    return { ...NO_APP, ...detail, instanceCount: detail.rows.length, rows, urls: [...new Set(urls)] };
  });
}

/** Follows the logs of an app's tasks. A change of `tasks` keeps the lines that were already read. */
export function subscribeToAppLog(
  context: BrowserClientContext,
  first: AppLogSubscriptionRequest,
): BrowserSubscription {
  const { app, file } = first;
  let { tasks } = first;
  return {
    ...createAsyncSubscription<LogPayload>((publish, signal) =>
      followAppLog(context, { tasks: () => tasks, file }, (state) => publish(toLogPayload(state)), signal),
    ),
    change(request) {
      if (request.part !== 'appLog' || request.app !== app || request.file !== file) return false;
      tasks = request.tasks;
      return true;
    },
  };
}
