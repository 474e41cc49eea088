/** Every path of the agent's HTTP server, with and without `/slave(1)`. See docs/protocol.md#older-endpoints. */
import { reject } from '../../../base/rejection.js';
import { type Access, byObject, endpoint, FILTERED, seesAll } from '../../../http/access.js';
import type { Router } from '../../../http/router.js';
import { addDaemonRoutes } from '../../http/about-daemon.js';
import { addFileRoutes } from '../../http/files.js';
import { callRoute } from '../../http/handle-call.js';
import { addVerbosityRoute } from '../../http/verbosity.js';
import { createExecutorApi } from './executor-api.js';
import { createAgentExtensionApi } from './extension-api.js';
import { describeFetches } from './fetches.js';
import { handleContainers, handlePending, handleState, handleStatistics } from './legacy-endpoints.js';
import { createAgentRoute } from './operator-api.js';
import type { AgentHandler, AgentSite } from './site.js';

const READ_ROUTES: Readonly<Record<string, readonly [access: Access, handler: AgentHandler]>> = {
  '/state': [FILTERED, handleState],
  '/containers': [endpoint('/containers'), handleContainers],
  '/monitor/statistics': [endpoint('/monitor/statistics'), handleStatistics],
  '/containerizer/debug': [endpoint('/containerizer/debug'), handlePending],
  '/fetches': [
    { realm: 'readonly', need: seesAll('view_containers') },
    (site, exchange) => exchange.sendJson(JSON.stringify(describeFetches(site))),
  ],
};

/**
 * Error messages for unimplemented Mesos APIs, by path. Without these routes, their calls would reach `/api/v1` and be
 * rejected as invalid.
 */
const MISSING_APIS: Readonly<Record<string, string>> = {
  '/api/v1/resource_provider': 'This agent does not support resource providers',
};

export function addAgentRoutes(router: Router, site: AgentSite): void {
  for (const [path, message] of Object.entries(MISSING_APIS))
    router.add(path, {
      methods: ['POST'],
      access: { realm: 'resource-provider', need: 'nothing' },
      handle: (exchange) => exchange.reject(reject('unimplemented', message)),
    });
  addDaemonRoutes(router, site);
  addFileRoutes(
    router,
    { files: site.files, judge: (exchange) => site.judgeFiles(exchange) },
    { realm: 'readonly', need: byObject('access_sandboxes', 'access_mesos_logs') },
  );
  addVerbosityRoute(router, site.verbosity);
  router.add('/api/v1', createAgentRoute(site));
  router.add('/api/mesoctl/v1', callRoute(createAgentExtensionApi(site)));
  router.add('/api/v1/executor', callRoute(createExecutorApi(site)));
  for (const [path, [access, handler]] of Object.entries(READ_ROUTES))
    router.add(path, {
      methods: ['GET', 'POST'],
      methodCheck: 'none',
      access,
      handle: (exchange) => handler(site, exchange),
    });
}
