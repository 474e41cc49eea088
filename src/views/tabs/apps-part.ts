/** Subscriptions for the app list and for one app with its instances. */

import { appDetail, appRow } from '../facts/app-rows.js';
import type { AppPart, AppRequest, AppsPart, AppsRequest } from '../web/apps-protocol.js';
import { MOST_ROWS } from '../web/protocol.js';
import { FrameworkName, servicesPart } from './ask-services.js';
import type { LivePart, TabWorld } from './live-part.js';
import { keepEqual } from './part-changes.js';

const NO_APPS: AppsPart = { services: 'here', error: '', total: 0, complete: 0, fitting: 0, rows: [] };

export function appsPart(world: TabWorld, { count, text }: AppsRequest): LivePart {
  return servicesPart<AppsPart>(world, NO_APPS, async ({ before, services, signal }) => {
    const { apps, ...counts } = await services.firstApps(Math.min(count, MOST_ROWS), text, signal);
    return { ...NO_APPS, ...counts, rows: keepEqual(before?.rows ?? [], apps.map(appRow)) };
  });
}

const NO_APP: AppPart = {
  services: 'here',
  error: '',
  row: null,
  role: '',
  program: '',
  addresses: [],
  rollout: null,
  isLocked: false,
  versions: [],
  instanceCount: 0,
  rows: [],
};

export function appPart(world: TabWorld, { app: id }: AppRequest): LivePart {
  const framework = new FrameworkName();
  return servicesPart<AppPart>(world, NO_APP, async ({ before, services, signal }) => {
    const report = await services.app(id, signal);
    if (report === undefined) return NO_APP;
    const detail = appDetail(report, await framework.of(services, signal));
    const rows = keepEqual(before?.rows ?? [], detail.rows.slice(0, MOST_ROWS));
    return { ...NO_APP, ...detail, instanceCount: detail.rows.length, rows };
  });
}
