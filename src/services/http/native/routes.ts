/** All routes of `/mesoctl/v2`, including the two that describe the API itself. */
import { readProductVersion } from '../../../base/system/product-version.js';
import type { InfoResource } from '../../api/resources.js';
import { jsonReply, type Reply } from '../reply.js';
import { CHANGE_ROUTES } from './change-routes.js';
import { LOG_ROUTE } from './logs.js';
import { buildOpenApi } from './openapi.js';
import { READ_ROUTES } from './read-routes.js';
import { defineRoute, type NativeRoute } from './route.js';

const INFO: InfoResource = {
  release: readProductVersion(),
  features: ['apps', 'pods', 'jobs', 'runs', 'volumes', 'logs', 'events', 'pools', 'rollback-plans'],
};

let description: Reply | undefined;

export const NATIVE_ROUTES: readonly NativeRoute[] = [
  defineRoute('getInfo', async ({ services }) =>
    jsonReply((await services.supportsReleases()) ? { ...INFO, features: [...INFO.features, 'releases'] } : INFO),
  ),
  defineRoute('getOpenApi', () => {
    description ??= jsonReply(buildOpenApi(NATIVE_ROUTES));
    return description;
  }),
  ...READ_ROUTES,
  LOG_ROUTE,
  ...CHANGE_ROUTES,
];
