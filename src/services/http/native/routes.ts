/** The route table of `/mesoctl/v2`, and the two routes that describe it. */
import { z } from 'zod';
import { readProductVersion } from '../../../base/system/product-version.js';
import { type InfoResource, infoResource } from '../../api/resources.js';
import { jsonReply, type Reply } from '../reply.js';
import { CHANGE_ROUTES } from './change-routes.js';
import { LOG_ROUTE } from './logs.js';
import { buildOpenApi } from './openapi.js';
import { READ_ROUTES } from './read-routes.js';
import type { NativeRoute } from './route.js';

const INFO: InfoResource = {
  release: readProductVersion(),
  features: ['apps', 'pods', 'jobs', 'runs', 'volumes', 'logs', 'events', 'pools'],
};

let description: Reply | undefined;

export const NATIVE_ROUTES: readonly NativeRoute[] = [
  {
    method: 'get',
    path: 'info',
    operationId: 'getInfo',
    summary: "Returns the scheduler's release and features.",
    response: infoResource,
    handle: async ({ services }) =>
      jsonReply((await services.supportsReleases()) ? { ...INFO, features: [...INFO.features, 'releases'] } : INFO),
  },
  {
    method: 'get',
    path: 'openapi.json',
    operationId: 'getOpenApi',
    summary: 'Returns this description.',
    response: z.record(z.string(), z.unknown()).meta({ id: 'OpenApi', description: 'An OpenAPI 3.1 document.' }),
    handle: () => {
      description ??= jsonReply(buildOpenApi(NATIVE_ROUTES));
      return description;
    },
  },
  ...READ_ROUTES,
  LOG_ROUTE,
  ...CHANGE_ROUTES,
];
