// Pins the realm and permission of each route, and the calls that need no permission, so that additions get reviewed.
import { afterEach, describe, expect, test } from 'vitest';
import { isRejection, reject } from '../../../src/base/rejection.js';
import * as agentNeeds from '../../../src/daemon/agent/auth/call-permissions.js';
import { AGENT_PROCESS_NAME } from '../../../src/daemon/agent/drivers/process-names.js';
import type { AgentHandlerContext } from '../../../src/daemon/agent/http/handler-context.js';
import { addAgentRoutes } from '../../../src/daemon/agent/http/routes.js';
import * as masterNeeds from '../../../src/daemon/master/auth/call-permissions.js';
import { canViewWholeCluster } from '../../../src/daemon/master/core/validation/authorization.js';
import type { MasterHandlerContext } from '../../../src/daemon/master/http/handler-context.js';
import { addMasterRoutes } from '../../../src/daemon/master/http/routes.js';
import { type RequiredPermission, type RouteAccess, UNFILTERED_UI_ACCESS } from '../../../src/http/auth/access.js';
import { AuthenticationFailure, type Authenticator } from '../../../src/http/auth/authenticator.js';
import { authorizeRoute } from '../../../src/http/auth/route-authorization.js';
import { Router } from '../../../src/http/router.js';
import type { Caller } from '../../../src/security/caller.js';
import { parseAcls } from '../../../src/security/rules/acls.js';
import type { Action } from '../../../src/security/rules/actions.js';
import type { Approver } from '../../../src/security/rules/approver.js';
import { createApprover } from '../../../src/security/rules/create-approver.js';
import { startServer, type TestRoute, type TestServer } from './fixture.js';

const site = { files: {}, verbosity: {} };
const master = new Router(['master']);
addMasterRoutes(master, site as MasterHandlerContext);
const agent = new Router([AGENT_PROCESS_NAME]);
addAgentRoutes(agent, site as AgentHandlerContext);

const COMMON_ROUTES = {
  '/api/mesoctl/v1': 'extension: by call',
  '/api/v1': 'readwrite: by call',
  '/files/debug': 'readonly: get_endpoints /files/debug',
  '/flags': 'readonly: view_flags',
  '/health': 'open',
  '/help': 'readonly: nothing',
  '/logging/toggle': 'readwrite: get_endpoints /logging/toggle',
  '/metrics': 'readonly: get_endpoints /metrics/snapshot',
  '/metrics/snapshot': 'readonly: get_endpoints /metrics/snapshot',
  '/state': 'readonly: filtered',
  '/system/stats.json': 'readonly: nothing',
  '/version': 'open',
};

test('every master route has the expected realm and permission', () => {
  expect(listed(master)).toEqual({
    ...COMMON_ROUTES,
    '/api/mesoctl/v1/ca': 'open',
    '/api/mesoctl/v1/join': 'open',
    '/api/mesoctl/v1/renew': 'open',
    '/api/mesoctl/v1/layers': 'extension: change_secrets',
    '/api/mesoctl/v1/replicas': 'open',
    '/api/mesoctl/v1/readings': 'open',
    '/v2': 'agents: own',
    '/api/mesoctl/v1/review': 'open',
    '/api/mesoctl/v1/sso': 'open',
    '/allocator/offer_constraints_debug': 'readonly: all of view_frameworks',
    '/api/mesoctl/v1/snapshot': 'extension: administer',
    '/api/v1/scheduler': 'scheduler: by call',
    '/create-volumes': 'readwrite: by object create_volumes',
    '/destroy-volumes': 'readwrite: by object destroy_volumes',
    '/files/browse': 'readonly: access_mesos_logs',
    '/files/download': 'readonly: access_mesos_logs',
    '/files/read': 'readonly: access_mesos_logs',
    '/frameworks': 'readonly: filtered',
    '/leader': 'open',
    '/machine/down': 'readwrite: by object start_maintenances',
    '/machine/up': 'readwrite: by object stop_maintenances',
    '/maintenance/schedule': 'readwrite: by object get_maintenance_schedules update_maintenance_schedules',
    '/maintenance/status': 'readonly: filtered',
    '/quota': 'readwrite: by object get_quotas update_quotas',
    '/ready': 'open',
    '/redirect': 'open',
    '/registrar(1)/registry': 'readonly: all of view_frameworks view_roles get_quotas get_maintenance_schedules',
    '/reserve': 'readwrite: by object reserve_resources',
    '/roles': 'readonly: filtered',
    '/slaves': 'readonly: filtered',
    '/state-summary': 'readonly: filtered',
    '/tasks': 'readonly: filtered',
    '/teardown': 'readwrite: by object teardown_frameworks',
    '/unreserve': 'readwrite: by object unreserve_resources',
    '/weights': 'readwrite: by object view_roles update_weights',
  });
});

test('every agent route has the expected realm and permission', () => {
  expect(listed(agent)).toEqual({
    ...COMMON_ROUTES,
    '/api/v1/executor': 'executor: by call',
    '/api/v1/resource_provider': 'resource-provider: nothing',
    '/containerizer/debug': 'readonly: get_endpoints /containerizer/debug',
    '/containers': 'readonly: get_endpoints /containers',
    '/fetches': 'readonly: all of view_containers',
    '/files/browse': 'readonly: by object access_sandboxes access_mesos_logs',
    '/files/download': 'readonly: by object access_sandboxes access_mesos_logs',
    '/files/read': 'readonly: by object access_sandboxes access_mesos_logs',
    '/forward':
      'readwrite: by object launch_nested_container_sessions_under_parent_with_user launch_nested_container_sessions_as_user',
    '/monitor/statistics': 'readonly: get_endpoints /monitor/statistics',
    '/volumes': 'readonly: filtered',
    '/volumes/export': 'readwrite: by object access_sandboxes',
    '/volumes/file': 'readonly: by object access_sandboxes',
    '/volumes/import': 'readwrite: by object access_sandboxes create_volumes import_volumes destroy_volumes',
    '/volumes/usage': 'readonly: by object view_roles',
  });
});

/**
 * Any caller that the realm admits may make these calls, regardless of ACLs. All others need a permission or are
 * filtered.
 */
test('only the listed calls need no permission', () => {
  const free = [masterNeeds, agentNeeds].map((apis) =>
    Object.fromEntries(
      Object.entries(apis).map(([name, needs]) => [
        name,
        Object.entries(needs as Readonly<Record<string, RequiredPermission>>)
          .filter(([, permission]) => permission === 'nothing' || permission === 'own' || permission === 'own-change')
          .map(([type]) => type)
          .join(' '),
      ]),
    ),
  );
  const described = 'GET_HEALTH GET_VERSION GET_METRICS GET_LOGGING_LEVEL';
  expect(free).toEqual([
    {
      MASTER_CALL_PERMISSIONS: `UNKNOWN ${described} GET_MASTER`,
      SCHEDULER_CALL_PERMISSIONS:
        'UNKNOWN TEARDOWN DECLINE ACCEPT_INVERSE_OFFERS DECLINE_INVERSE_OFFERS REVIVE KILL SHUTDOWN ACKNOWLEDGE ' +
        'ACKNOWLEDGE_OPERATION_STATUS RECONCILE RECONCILE_OPERATIONS MESSAGE REQUEST SUPPRESS',
      MASTER_EXTENSION_CALL_PERMISSIONS:
        'UNKNOWN GET_INFO WHOAMI GET_TICKET STORE_READ STORE_WRITE STORE_WATCH LEASE_TAKE LEASE_RELEASE LEASE_GET ' +
        'RECORD_CHANGES SET_SCOPE CLAIM RELEASE_CLAIM REPORT_SYMPTOMS',
    },
    {
      OPERATOR_CALL_PERMISSIONS: `UNKNOWN ${described} GET_AGENT`,
      EXECUTOR_CALL_PERMISSIONS: 'UNKNOWN SUBSCRIBE UPDATE MESSAGE HEARTBEAT',
      EXTENSION_CALL_PERMISSIONS: 'UNKNOWN LIST_NETWORKS',
    },
  ]);
});

describe('route-level authorization', () => {
  let started: TestServer | undefined;
  afterEach(async () => started?.server.close(0));

  const ann: Caller = { proof: 'token', principal: 'ann', level: 'view' };
  /** Returns an authenticator that accepts `Authorization: ann`, asynchronously if `isSlow` is set. */
  const authenticator = (isSlow: boolean): Authenticator => ({
    authenticate({ request }, realm) {
      const proven =
        request.headers.authorization === 'ann'
          ? ann
          : new AuthenticationFailure(reject('unauthenticated', '401 Unauthorized.'), {
              'WWW-Authenticate': `Basic realm="${realm}"`,
            });
      return isSlow ? new Promise((resolve) => setImmediate(() => resolve(proven))) : proven;
    },
  });
  const approver = (...allowed: Action[]): Approver => ({
    approves: (_caller, action) => allowed.includes(action),
    approvesAll: (_caller, action) => allowed.includes(action),
  });
  const route = (access: RouteAccess): TestRoute => ({
    methods: ['GET'],
    access,
    handle: (exchange) => exchange.sendJson(JSON.stringify(exchange.caller)),
  });

  test.each([false, true])('authenticates before checking the method (asynchronously: %s)', async (isSlow) => {
    const routes = {
      '/open': route({ realm: 'open', permission: 'nothing' }),
      '/state': route({ realm: 'readonly', permission: 'filtered' }),
    };
    started = await startServer(routes, {}, { authenticator: authenticator(isSlow), approver: approver() });
    const { url } = started;
    const as = { headers: { authorization: 'ann' } };
    const refused = await fetch(`${url}/state`);
    expect([refused.status, await refused.text()]).toEqual([401, '401 Unauthorized.']);
    expect(refused.headers.get('www-authenticate')).toBe('Basic realm="readonly"');
    expect((await fetch(`${url}/state`, { method: 'DELETE' })).status).toBe(401);
    expect((await fetch(`${url}/state`, { method: 'DELETE', ...as })).status).toBe(405);
    expect(await (await fetch(`${url}/state`, as)).json()).toEqual(ann);
    expect((await fetch(`${url}/nowhere`)).status).toBe(404);
    expect(await (await fetch(`${url}/open`, { headers: { authorization: 'nonsense' } })).json()).toEqual({
      proof: 'none',
    });
  });

  test('denies Mesos actions with the Mesos message, and others with an explanation', async () => {
    const routes = {
      '/flags': route({ realm: 'readonly', permission: { at: 'route', action: 'view_flags' } }),
      '/all': route({ realm: 'readonly', permission: { at: 'route', allOf: ['view_tasks', 'view_roles'] } }),
      '/snapshot': route({ realm: 'readwrite', permission: { at: 'route', action: 'administer' } }),
      '/tasks': route({ realm: 'readonly', permission: { at: 'route', allOf: ['view_tasks'] } }),
    };
    started = await startServer(routes, {}, { authenticator: authenticator(false), approver: approver('view_tasks') });
    const ask = async (path: string) => {
      const answer = await fetch(`${started?.url}${path}`, { headers: { authorization: 'ann' } });
      return `${answer.status} ${answer.status === 200 ? '' : await answer.text()}`;
    };
    expect(await ask('/flags')).toBe('403 403 Forbidden.');
    expect(await ask('/all')).toBe('403 403 Forbidden.');
    expect(await ask('/snapshot')).toBe('403 ann (view) may not call /snapshot: requires level admin');
    expect(await ask('/tasks')).toBe('200 ');
  });
});

function listed(router: Router): Readonly<Record<string, string>> {
  return Object.fromEntries(
    router.paths().map((path) => {
      const { realm, permission } = (router.find(path) as { readonly route: { readonly access: RouteAccess } }).route
        .access;
      return [path, realm === 'open' ? realm : `${realm}: ${describePermission(permission)}`];
    }),
  );
}

function describePermission(permission: RequiredPermission): string {
  if (typeof permission === 'string') return permission.replace('-', ' ');
  if (permission.at === 'object') return `by object ${permission.actions.join(' ')}`;
  return 'allOf' in permission
    ? `all of ${permission.allOf.join(' ')}`
    : [permission.action, permission.path].filter(Boolean).join(' ');
}

test('the unfiltered web UI requires permission to view everything', () => {
  const refusalTo = (acls: object) => {
    const read = parseAcls(acls);
    if (isRejection(read)) throw new Error(read.message);
    const approver = createApprover({ acls: read, hasAccounts: true });
    const caller: Caller = { proof: 'token', principal: 'vic', level: 'view' };
    const refused = authorizeRoute(UNFILTERED_UI_ACCESS.permission, { caller, approver, operation: '/ui/socket' });
    return [canViewWholeCluster(approver, caller), refused?.message];
  };
  expect(refusalTo({})).toEqual([true, undefined]);
  const nobody = { principals: { type: 'NONE' } };
  for (const hidden of [
    { get_quotas: [{ ...nobody, roles: { type: 'ANY' } }] },
    { get_maintenance_schedules: [{ ...nobody, machines: { type: 'ANY' } }] },
    { view_tasks: [{ ...nobody, users: { values: ['root'] } }] },
  ])
    expect(refusalTo(hidden)).toEqual([false, '403 Forbidden.']);
});
