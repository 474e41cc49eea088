/**
 * One request for every route and call of master, agent and services. Master and agent list their own routes and calls, so a new one gets a plain
 * request and changes the table. A unit test compares the list for the services with their route tables. Requests that pass authorization name
 * objects that do not exist, are dry runs, or change objects that the test restores.
 */
import * as agentNeeds from '../../src/daemon/agent/auth/call-permissions.js';
import * as masterNeeds from '../../src/daemon/master/auth/call-permissions.js';

/** The objects of one role that requests refer to. */
export interface Target {
  readonly role: string;
  readonly agentId: string;
  readonly member: { readonly name: string; readonly raft_address: string };
  /** The framework of apps and jobs. */
  readonly frameworkId: string;
  /** A framework that has only this role, and that no tested account owns. */
  readonly spareFrameworkId: string;
  readonly taskId: string;
  readonly containerId: string;
  /** Values for the placeholders in the paths of the services. */
  readonly ids: Readonly<Record<string, string>>;
}

export interface ProbeRequest {
  readonly method: string;
  readonly path: string;
  /** A string is sent as it is, anything else as JSON. */
  readonly body?: unknown;
  readonly headers?: Readonly<Record<string, string>>;
  /** The response is filtered instead of refused. The caller has access if it contains this text. */
  readonly shows?: string | undefined;
}

export interface Probe {
  readonly server: 'master' | 'agent' | 'services';
  readonly name: string;
  readonly request: (target: Target) => ProbeRequest;
  /** The objects that the test must recreate after the request succeeds. */
  readonly damages?: 'apps' | 'task' | 'job' | 'framework' | 'orphan' | 'project' | undefined;
}

type Payloads = (target: Target) => Readonly<Record<string, object | undefined>>;
type Markers = (target: Target) => Readonly<Record<string, string | undefined>>;

const NONE = { value: 'none' };
const MACHINES = [{ hostname: 'none' }];
const LOG_LEVEL = { level: 0, duration: { nanoseconds: 1 } };

function reserved(role: string, name = 'cpus') {
  const reservations = [{ type: 'DYNAMIC', role, principal: 'other' }];
  return { name, type: 'SCALAR', scalar: { value: 1 }, reservations };
}

function volume(role: string) {
  const disk = { persistence: { id: 'v', principal: 'other' }, volume: { container_path: 'v', mode: 'RW' } };
  return { ...reserved(role, 'disk'), disk };
}

function impossibleQuota(role: string) {
  return { role, guarantee: [{ name: 'cpus', type: 'SCALAR', scalar: { value: 1e6 } }] };
}

const masterCalls: Payloads = ({ agentId, role, spareFrameworkId }) => {
  const agent_id = { value: agentId };
  const quota_configs = [{ role, limits: { cpus: { value: 1000 } } }];
  return {
    SET_LOGGING_LEVEL: LOG_LEVEL,
    GET_METRICS: {},
    LIST_FILES: { path: '/master' },
    READ_FILE: { path: '/master/log', offset: 0, length: 1 },
    UPDATE_WEIGHTS: { weight_infos: [{ role, weight: 2 }] },
    RESERVE_RESOURCES: { agent_id, resources: [reserved(role)] },
    UNRESERVE_RESOURCES: { agent_id, resources: [reserved(role)] },
    CREATE_VOLUMES: { agent_id, volumes: [volume(role)] },
    DESTROY_VOLUMES: { agent_id, volumes: [volume(role)] },
    GROW_VOLUME: { agent_id, volume: volume(role), addition: reserved(role, 'disk') },
    SHRINK_VOLUME: { agent_id, volume: volume(role), subtract: { value: 0.5 } },
    UPDATE_MAINTENANCE_SCHEDULE: { schedule: {} },
    START_MAINTENANCE: { machines: MACHINES },
    STOP_MAINTENANCE: { machines: MACHINES },
    DRAIN_AGENT: { agent_id: NONE },
    DEACTIVATE_AGENT: { agent_id: NONE },
    REACTIVATE_AGENT: { agent_id: NONE },
    MARK_AGENT_GONE: { agent_id: NONE },
    UPDATE_QUOTA: { force: true, quota_configs },
    SET_QUOTA: { quota_request: impossibleQuota(role) },
    REMOVE_QUOTA: { role },
    TEARDOWN: { framework_id: { value: spareFrameworkId } },
  };
};

const extensionCalls: Payloads = ({ agentId, member, role, spareFrameworkId, taskId }) => {
  const namespace = 'permissions';
  const lease = { namespace, name: 'none' };
  return {
    WHY: { role },
    KILL_TASK: { task_id: { value: taskId }, dry_run: true },
    RESIZE_TASK: { task_id: { value: taskId }, cpus: 0.2, dry_run: true },
    FIND: { kind: 'TASKS', reference: taskId },
    LIST: { kind: 'TASKS', limit: 1000 },
    ADD_MEMBER: member,
    REMOVE_MEMBER: { name: 'none' },
    TRANSFER_LEADERSHIP: { name: 'none' },
    UPDATE: {
      type: 'UPDATE_QUOTA',
      update_quota: { force: true, quota_configs: [{ role, limits: { cpus: { value: 1000 } } }] },
    },
    CHECK: { type: 'DRAIN_AGENT', drain_agent: { agent_id: NONE } },
    FRAMEWORK_CALLS: { framework_id: { value: spareFrameworkId } },
    GET_TICKET: { agent_id: agentId },
    SET_USER: { name: 'none' },
    DELETE_USER: { name: 'none' },
    LIST_TOKENS: { user: 'other' },
    CREATE_TOKEN: { user: 'none' },
    DELETE_TOKEN: { id: 'none' },
    REVOKE_NODE: { node: 'none' },
    ROTATE_AUTHORITY: { finish: true },
    // Without a secret, the leader refuses this before it contacts the issuer.
    SET_SSO: { provider: { issuer: 'https://issuer.invalid', client_id: 'none' } },
    STORE_READ: { namespace, keys: ['k'] },
    STORE_WRITE: { namespace, changes: [{ key: 'k', value: '' }] },
    STORE_WATCH: { namespace, prefix: '' },
    LEASE_TAKE: { ...lease, holder: 'h', ttl_ms: 5000 },
    LEASE_RELEASE: { ...lease, token: 1 },
    REPORT_SYMPTOMS: { lease_token: 0 },
    LEASE_GET: lease,
    RECORD_CHANGES: { lease_token: 0 },
    GET_HISTORY: { since: 0 },
    // The secret does not exist, so nothing is added.
    ADD_RECEIVER: { name: 'none', role, format: 'slack', url_secret: 'none' },
    REMOVE_RECEIVER: { name: 'none', role },
    TEST_RECEIVER: { name: 'none', role },
    SET_SILENCE: { subject: { kind: 'project', id: 'none' }, role, seconds: 0 },
    SET_DESTINATION: { destination: 'none.invalid:1', allowed: false },
    SET_SCOPE: { framework_id: { value: spareFrameworkId }, scopes: [{ id: { role, name: 'none' } }] },
    CLAIM: {
      framework_id: { value: spareFrameworkId },
      role,
      resources: [{ name: 'none', type: 'SCALAR', scalar: { value: 1 } }],
    },
    RELEASE_CLAIM: { framework_id: { value: spareFrameworkId }, role },
    SET_RUN_LIMITS: { limits: { role, max_priority: 50 }, dry_run: true },
    SET_PREEMPTIBLE: { role, preemptible: true, dry_run: true },
    OWN_DRIVER_VOLUMES: { volumes: [{ name: `volume-${role}`, role }], dry_run: true },
    RESOLVE_IMAGE: { name: 'not an image', role },
    PUSH_IMAGE: {
      name: `image-${role}`,
      config: btoa(JSON.stringify({ rootfs: { diff_ids: [`sha256:${'0'.repeat(64)}`] } })),
      roles: [role],
    },
    PRUNE_IMAGES: {},
    SET_TEAM: { team: { name: 'none', policy: { networks: ['bridge'] } }, dry_run: true },
    DELETE_TEAM: { name: 'none' },
    SET_SECRET: { name: `secret-${role}`, value: '', dry_run: true },
    READ_SECRET: { name: `secret-${role}` },
    DELETE_SECRET: { name: `secret-${role}`, dry_run: true },
  };
};

function frameworkInfo(role: string) {
  return { name: 'probe', user: 'nobody', roles: [role], capabilities: [{ type: 'MULTI_ROLE' }] };
}

const UUID = Buffer.alloc(16, 1).toString('base64');

const schedulerCalls: Payloads = ({ role, spareFrameworkId }) => ({
  SUBSCRIBE: { framework_info: frameworkInfo(role), suppressed_roles: [role] },
  ACCEPT: { offer_ids: [NONE] },
  DECLINE: { offer_ids: [NONE] },
  ACCEPT_INVERSE_OFFERS: { inverse_offer_ids: [NONE] },
  DECLINE_INVERSE_OFFERS: { inverse_offer_ids: [NONE] },
  KILL: { task_id: NONE },
  SHUTDOWN: { executor_id: NONE, agent_id: NONE },
  ACKNOWLEDGE: { agent_id: NONE, task_id: NONE, uuid: UUID },
  ACKNOWLEDGE_OPERATION_STATUS: { agent_id: NONE, operation_id: NONE, uuid: UUID },
  RECONCILE: {},
  RECONCILE_OPERATIONS: {},
  MESSAGE: { agent_id: NONE, executor_id: NONE, data: '' },
  REQUEST: {},
  UPDATE_FRAMEWORK: { framework_info: { ...frameworkInfo(role), id: { value: spareFrameworkId } } },
});

function sandboxOf({ frameworkId, taskId }: Target): string {
  return `/frameworks/${frameworkId}/executors/${taskId}/runs/latest`;
}

const agentCalls: Payloads = (target) => {
  const nested = (value: string) => ({ container_id: { value, parent: { value: target.containerId } } });
  const command = { value: 'true' };
  const provider = { type: 'none', name: 'none' };
  return {
    SET_LOGGING_LEVEL: LOG_LEVEL,
    GET_METRICS: {},
    LIST_FILES: { path: sandboxOf(target) },
    READ_FILE: { path: `${sandboxOf(target)}/stdout`, offset: 0 },
    LAUNCH_NESTED_CONTAINER: { ...nested('one'), command },
    LAUNCH_NESTED_CONTAINER_SESSION: { ...nested('one'), command },
    LAUNCH_CONTAINER: { ...nested('one'), command },
    WAIT_NESTED_CONTAINER: nested('none'),
    KILL_NESTED_CONTAINER: nested('none'),
    REMOVE_NESTED_CONTAINER: nested('none'),
    WAIT_CONTAINER: nested('none'),
    KILL_CONTAINER: nested('none'),
    REMOVE_CONTAINER: nested('none'),
    ATTACH_CONTAINER_INPUT: { type: 'CONTAINER_ID', ...nested('none') },
    ATTACH_CONTAINER_OUTPUT: nested('none'),
    ADD_RESOURCE_PROVIDER_CONFIG: { info: provider },
    UPDATE_RESOURCE_PROVIDER_CONFIG: { info: provider },
    REMOVE_RESOURCE_PROVIDER_CONFIG: provider,
    MARK_RESOURCE_PROVIDER_GONE: { resource_provider_id: NONE },
    // The agent refuses this name before it contacts a registry.
    PULL_IMAGE: { name: 'Not A Name' },
    LIST_SANDBOXES: { framework_id: { value: target.frameworkId } },
    GET_LOG_OFFSET: { path: `${sandboxOf(target)}/stdout`, since: 0 },
    READ_OUTPUT: { path: `${sandboxOf(target)}/stdout`, offset: 0 },
    CONTAINER_USAGE: { container_id: { value: target.containerId } },
  };
};

const executorCalls: Payloads = ({ taskId }) => ({
  SUBSCRIBE: {},
  UPDATE: { status: { task_id: { value: taskId }, state: 'TASK_RUNNING', source: 'SOURCE_EXECUTOR', uuid: UUID } },
  MESSAGE: { data: '' },
});

const markers: Markers = ({ containerId, role, spareFrameworkId, taskId }) => ({
  LIST_SANDBOXES: taskId,
  ...Object.fromEntries(
    ['GET_STATE', 'GET_TASKS', 'FIND', 'LIST', '/state', '/tasks', '/frameworks'].map((name) => [name, taskId]),
  ),
  ...Object.fromEntries(['GET_ROLES', '/roles'].map((name) => [name, `"${role}"`])),
  ...Object.fromEntries(['LIST_SECRETS', 'READ_SECRET', 'DELETE_SECRET'].map((name) => [name, `"secret-${role}"`])),
  GET_FRAMEWORKS: `"${role}"`,
  GET_HISTORY: `"secret-${role}"`,
  GET_CONTAINERS: containerId,
  '/containers': containerId,
  '/monitor/statistics': taskId,
  '/state-summary': spareFrameworkId,
  FRAMEWORK_CALLS: 'SUBSCRIBE',
});

/** Only the master has metrics of single roles. */
function markerOf(server: Probe['server'], name: string, target: Target): string | undefined {
  if (server === 'master' && name === '/metrics') return `role="${target.role}"`;
  const isSnapshot = name === '/metrics/snapshot' || name === 'GET_METRICS';
  return server === 'master' && isSnapshot ? `/roles/${target.role}/` : markers(target)[name];
}

interface Api {
  readonly server: Probe['server'];
  readonly path: string;
  readonly needs: object;
  readonly payloads: Payloads;
  /** Distinguishes the calls of this API from those of the operator API. */
  readonly prefix?: string;
  readonly envelope?: (target: Target, type: string) => object;
}

function probesOfCalls({ envelope, needs, path, payloads, prefix = '', server }: Api): Probe[] {
  const types = Object.keys(needs).filter((type) => type !== 'UNKNOWN');
  return types.map((type) => ({
    server,
    name: `${prefix}${type}`,
    damages: type === 'TEARDOWN' ? 'framework' : undefined,
    request: (target) => {
      const call = { type, [type.toLowerCase()]: payloads(target)[type], ...envelope?.(target, type) };
      if (type !== 'ATTACH_CONTAINER_INPUT')
        return { method: 'POST', path, body: call, shows: markerOf(server, type, target) };
      const record = JSON.stringify(call);
      const headers = { 'content-type': 'application/recordio', 'message-content-type': 'application/json' };
      return { method: 'POST', path, body: `${record.length}\n${record}`, headers };
    },
  }));
}

function form(fields: Readonly<Record<string, unknown>>): Partial<ProbeRequest> {
  const pairs = Object.entries(fields).map(([name, value]): [string, string] => [
    name,
    typeof value === 'string' ? value : JSON.stringify(value),
  ]);
  const headers = { 'content-type': 'application/x-www-form-urlencoded' };
  return { body: String(new URLSearchParams(pairs)), headers };
}

function routeDetails(server: Probe['server'], name: string, target: Target): Partial<ProbeRequest> | undefined {
  const { agentId: slaveId, frameworkId, role, spareFrameworkId, taskId } = target;
  const file = /^GET (\/files\/(?:browse|read|download).*)/.exec(name)?.[1];
  const ofAgent = `${sandboxOf(target)}${file?.includes('browse') ? '' : '/stdout'}`;
  if (file !== undefined) return { path: `${file}?path=${server === 'agent' ? ofAgent : '/master/log'}` };
  // No daemon has this address, so a caller that may use the relay gets 404.
  if (name.endsWith(' /relay')) return { headers: { 'Mesoctl-Relay-To': '127.0.0.1:1/health' } };
  const details: Readonly<Record<string, Partial<ProbeRequest>>> = {
    'GET /ui/download': { path: `/ui/download?task=${frameworkId}/${taskId}&path=stdout`, shows: `log of ${role}` },
    'GET /forward': { path: `/forward?container_id=${target.containerId}&port=80` },
    'GET /volumes': { shows: target.ids.ORPHAN },
    'GET /volumes/usage': { path: `/volumes/usage?role=${role}&id=none` },
    'GET /volumes/file': { path: `/volumes/file?role=${role}&id=none&path=x` },
    'POST /volumes/export': { path: `/volumes/export?role=${role}&id=none` },
    'PUT /volumes/import': { path: `/volumes/import?role=${role}&id=none&replace=true` },
    'PUT /weights': { body: [{ role, weight: 2 }] },
    'POST /quota': { body: impossibleQuota(role) },
    'DELETE /quota': { path: `/quota/${role}` },
    'POST /machine/down': { body: MACHINES },
    'POST /machine/up': { body: MACHINES },
    'POST /reserve': form({ slaveId, resources: [reserved(role)] }),
    'POST /unreserve': form({ slaveId, resources: [reserved(role)] }),
    'POST /create-volumes': form({ slaveId, volumes: [volume(role)] }),
    'POST /destroy-volumes': form({ slaveId, volumes: [volume(role)] }),
    'POST /teardown': form({ frameworkId: spareFrameworkId }),
  };
  return details[name];
}

/** `help` is the server's response to `GET /help`. Documents take POST as a synonym of GET, and are probed once. */
function probesOfRoutes(server: Probe['server'], help: string): Probe[] {
  return Array.from(help.matchAll(/^(\S+) \((.*)\)$/gm)).flatMap(([, path = '', list = '']) => {
    if (APIS.some((api) => api.server === server && api.path === path)) return [];
    const isDocument = list === 'GET, POST' && !['/maintenance/schedule', '/api/mesoctl/v1/sso'].includes(path);
    return (isDocument ? ['GET'] : list.split(', ')).map((method): Probe => {
      const name = `${method} ${path}`;
      const body = method === 'GET' || method === 'DELETE' ? undefined : {};
      return {
        server,
        name,
        damages: path === '/teardown' ? 'framework' : undefined,
        request: (target) => ({
          method,
          path,
          body,
          shows: markerOf(server, path, target),
          ...routeDetails(server, name, target),
        }),
      };
    });
  });
}

export const DEFINITIONS = {
  /** No agent is large enough for it, so it always has a deployment and a queue entry. */
  app: (role: string) => ({ id: `/${role}/app`, role, cmd: 'true', cpus: 999 }),
  pod: (role: string) => ({
    id: `/${role}/pod`,
    role,
    scaling: { kind: 'fixed', instances: 0 },
    containers: [{ name: 'c', exec: { command: { shell: 'true' } }, resources: { cpus: 0.1, mem: 32 } }],
  }),
  job: (role: string) => ({ id: `job-${role}`, run: { role, cmd: 'true', cpus: 999 }, schedules: [SCHEDULE] }),
  framework: frameworkInfo,
};

const SCHEDULE = { id: 'yearly', cron: '0 0 29 2 *', concurrencyPolicy: 'ALLOW' };

type Body = (target: Target) => unknown;
const app: Body = ({ role }) => DEFINITIONS.app(role);
const apps: Body = (target) => [app(target)];
const documents: Body = (target) => ({ documents: [app(target)], force: true });
const pod: Body = ({ role }) => DEFINITIONS.pod(role);
const job: Body = ({ role }) => DEFINITIONS.job(role);
const schedule: Body = () => SCHEDULE;

/** Each entry is the request line, then its body or the placeholder that a filtered response contains. */
const SERVICES: readonly (readonly [name: string, detail?: Body | string])[] = [
  ...[
    '/',
    '/ping',
    '/ready',
    '/metrics',
    '/metrics/prometheus',
    '/v2/info',
    '/v2/plugins',
    '/v2/leader',
    '/info',
    '/leader',
    '/v1/metrics',
  ].map((path) => [`GET ${path}`] as const),
  ...['/v2/events', '/mesoctl/v1/events', '/mesoctl/v1/names'].map((path) => [`GET ${path}`] as const),
  ['DELETE /v2/leader'],
  ['GET /v2/apps', 'APP'],
  ['GET /v2/apps/*', 'APP'],
  ['GET /v2/apps/APP'],
  ['GET /v2/apps/APP/tasks'],
  ['GET /v2/apps/APP/versions'],
  ['GET /v2/apps/APP/versions/VERSION'],
  ['POST /v2/apps', ({ role }) => ({ ...DEFINITIONS.app(role), id: `/${role}/new`, instances: 0 })],
  ['PUT /v2/apps', apps],
  ['PATCH /v2/apps', apps],
  ['PUT /v2/apps/APP', app],
  ['PATCH /v2/apps/APP', app],
  ['POST /v2/apps/APP/restart'],
  ['DELETE /v2/apps/APP/tasks'],
  ['DELETE /v2/apps/APP/tasks/TASK'],
  ['DELETE /v2/apps/APP'],
  ['GET /v2/groups/GROUP'],
  ['GET /v2/groups/GROUP/apps', 'APP'],
  ['GET /v2/groups/GROUP/versions'],
  ['GET /v2/groups/GROUP/versions/VERSION'],
  ['PUT /v2/groups/GROUP/versions/VERSION'],
  ['POST /v2/groups/GROUP', () => ({ id: 'new' })],
  ['PUT /v2/groups/GROUP', () => ({ scaleBy: 1 })],
  ['PATCH /v2/groups/GROUP', () => ({ enforceRole: false })],
  ['DELETE /v2/groups/GROUP'],
  ['GET /v2/pods', 'POD'],
  ['GET /v2/pods/::status', 'POD'],
  ['GET /v2/pods/POD'],
  ['GET /v2/pods/POD::status'],
  ['GET /v2/pods/POD::versions'],
  ['GET /v2/pods/POD::versions/POD_VERSION'],
  ['POST /v2/pods', ({ role }) => ({ ...DEFINITIONS.pod(role), id: `/${role}/new-pod` })],
  ['PUT /v2/pods/POD', pod],
  ['DELETE /v2/pods/POD::instances', () => []],
  ['DELETE /v2/pods/POD::instances/TASK'],
  ['DELETE /v2/pods/POD'],
  ['GET /v2/tasks', 'RUNNING'],
  ['GET /v2/deployments', 'APP'],
  ['DELETE /v2/deployments/DEPLOYMENT'],
  ['GET /v2/queue', 'APP'],
  ['DELETE /v2/queue/APP/delay'],
  ['GET /mesoctl/v1/apps', 'APP'],
  ['GET /mesoctl/v1/needs', 'APP'],
  ['GET /mesoctl/v1/apps/APP'],
  ['GET /mesoctl/v1/histories/APP'],
  ['GET /mesoctl/v1/problems'],
  ['GET /mesoctl/v1/routes'],
  ['POST /mesoctl/v1/routes/reports', () => ({ ingress: 'probe', samples: [] })],
  ['DELETE /mesoctl/v1/ingresses/NAME'],
  ['GET /mesoctl/v1/secret-uses'],
  ['GET /mesoctl/v1/image-uses'],
  ['GET /mesoctl/v1/deletions'],
  ['GET /mesoctl/v1/search'],
  ['GET /mesoctl/v1/archived-jobs'],
  ['GET /mesoctl/v1/defaults'],
  ['GET /mesoctl/v1/features'],
  ['GET /mesoctl/v1/features/used'],
  ['POST /mesoctl/v1/rollouts/APP', () => ({ action: 'promote' })],
  ['GET /mesoctl/v1/evacuations/AGENT'],
  ['POST /mesoctl/v1/evacuations/AGENT', () => ({ action: 'move' })],
  ['POST /mesoctl/v1/power-offs/AGENT'],
  ['POST /mesoctl/v1/storage-tests/PROJECT_VOLUME', () => ({ action: 'record', fences: false })],
  ['GET /mesoctl/v1/jobs', 'JOB'],
  ['GET /mesoctl/v1/jobs/JOB'],
  ['PUT /mesoctl/v1/jobs/JOB', job],
  ['POST /mesoctl/v1/jobs/JOB/runs'],
  ['POST /mesoctl/v1/jobs/JOB/runs/RUN/retry'],
  ['GET /mesoctl/v1/jobs/JOB/runs/RUN/members'],
  ['GET /mesoctl/v1/queue', 'JOB'],
  ['POST /mesoctl/v1/jobs/JOB/priority', () => ({ priority: 60 })],
  ['POST /mesoctl/v1/jobs/JOB/suspend'],
  ['POST /mesoctl/v1/jobs/JOB/resume'],
  ['GET /mesoctl/v1/volumes', 'ORPHAN'],
  ['POST /mesoctl/v1/volumes/reservations/APP', () => ({ agentId: 'none' })],
  ['DELETE /mesoctl/v1/volumes/reservations/PROJECT_VOLUME'],
  ['POST /mesoctl/v1/volumes/imports/APP', () => ({ instanceId: 'none' })],
  ['POST /mesoctl/v1/volumes/restores', ({ ids }) => ({ ids: [ids.PERSISTENCE_ID], isUnrestored: false })],
  ['POST /mesoctl/v1/volumes/dismissals/PROJECT_VOLUME', ({ ids }) => ({ volumeId: ids.PERSISTENCE_ID })],
  ['POST /mesoctl/v1/volumes/adoptions/PROJECT_VOLUME', () => ({ name: 'none', providerId: 'none' })],
  ['POST /mesoctl/v1/volumes/backup-reads/APP', () => ({ agentId: 'none' })],
  ['POST /mesoctl/v1/volumes/pauses/APP', () => ({ maxPause: '1s' })],
  ['POST /mesoctl/v1/volumes/sizes/APP', () => ({ size: 64 })],
  ['DELETE /mesoctl/v1/volumes/orphans/AGENT/ORPHAN'],
  ['PUT /mesoctl/v1/dry-run/apps', apps],
  ['PUT /mesoctl/v1/dry-run/jobs/JOB', job],
  ['GET /mesoctl/v2/info'],
  ['GET /mesoctl/v2/openapi.json'],
  ['POST /mesoctl/v2/plan', documents],
  ['POST /mesoctl/v2/apply', documents],
  ['POST /mesoctl/v2/actions', ({ ids }) => ({ kind: 'app', name: ids.APP, action: 'restart', force: true })],
  ['POST /mesoctl/v2/runs', ({ ids }) => ({ job: ids.JOB })],
  ['GET /mesoctl/v2/projects', 'PROJECT'],
  ['GET /mesoctl/v2/projects/PROJECT'],
  ['GET /mesoctl/v2/releases/PROJECT'],
  ['GET /mesoctl/v2/releases/PROJECT/1'],
  ['GET /mesoctl/v2/apps', 'APP'],
  ['GET /mesoctl/v2/apps/APP'],
  ['GET /mesoctl/v2/jobs', 'JOB'],
  ['GET /mesoctl/v2/jobs/JOB'],
  ['GET /mesoctl/v2/runs', 'JOB'],
  ['GET /mesoctl/v2/runs/RUN'],
  ['GET /mesoctl/v2/volumes', 'ORPHAN'],
  ['GET /mesoctl/v2/volumes/ORPHAN'],
  ['GET /mesoctl/v2/storage-classes'],
  ['GET /mesoctl/v2/storage-classes/CLASS'],
  ['GET /mesoctl/v2/logs/RUNNING_TASK', 'LOG'],
  ['GET /mesoctl/v2/events', 'APP'],
  ['DELETE /mesoctl/v2/projects/PROJECT'],
  ['DELETE /mesoctl/v2/apps/APP'],
  ['DELETE /mesoctl/v2/jobs/JOB'],
  ['DELETE /mesoctl/v2/volumes/ORPHAN'],
  ['POST /mesoctl/v2/storage-classes', () => ({ name: 'probe', plugin: 'csi.example.com' })],
  ['DELETE /mesoctl/v2/storage-classes/CLASS'],
  ['GET /v1/jobs', 'JOB'],
  ['GET /v1/queue', 'JOB'],
  ['GET /v1/jobs/JOB'],
  ['GET /v1/jobs/JOB/schedules'],
  ['GET /v1/jobs/JOB/schedules/yearly'],
  ['GET /v1/jobs/JOB/runs'],
  ['GET /v1/jobs/JOB/runs/RUN'],
  ['POST /v1/jobs', job],
  ['PUT /v1/jobs/JOB', job],
  ['POST /v0/scheduled-jobs', job],
  ['PUT /v0/scheduled-jobs/JOB', job],
  ['POST /v1/jobs/JOB/schedules', schedule],
  ['PUT /v1/jobs/JOB/schedules/yearly', schedule],
  ['DELETE /v1/jobs/JOB/schedules/yearly'],
  ['POST /v1/jobs/JOB/runs'],
  ['POST /v1/jobs/JOB/runs/RUN/actions/stop'],
  ['DELETE /v1/jobs/JOB'],
];

/**
 * These routes skip the items of other roles instead of refusing the request, and their probes name no item that exists.
 * test/multihost/outcomes.test.ts and lost-ingress.test.ts check that a team cannot affect another through them.
 */
const AUTHORIZED_BY_ITEM = ['POST /mesoctl/v1/routes/reports', 'DELETE /mesoctl/v1/ingresses/NAME'];

export function probesOfServices(): Probe[] {
  const probes = SERVICES.map(([name, detail]): Probe => {
    const [method = '', template = ''] = name.split(' ');
    const isChange = method !== 'GET';
    return {
      server: 'services',
      name,
      damages:
        isChange && !AUTHORIZED_BY_ITEM.includes(name)
          ? ((['job', 'orphan', 'project'] as const).find((kind) => template.toLowerCase().includes(kind)) ?? 'apps')
          : undefined,
      request: (target) => ({
        method,
        path:
          template.replaceAll(/[A-Z_]{3,}/g, (placeholder) => target.ids[placeholder] ?? placeholder) +
          (isChange && !template.startsWith('/mesoctl/v2/') ? '?force=true' : ''),
        body: typeof detail === 'function' ? detail(target) : isChange && method !== 'DELETE' ? {} : undefined,
        shows: typeof detail === 'string' ? target.ids[detail] : undefined,
      }),
    };
  });
  // This request kills the running tasks that the other probes refer to, so it comes last.
  const killTasks: Probe = {
    server: 'services',
    name: 'POST /v2/tasks/delete',
    damages: 'task',
    request: ({ taskId }) => ({ method: 'POST', path: '/v2/tasks/delete', body: { ids: [taskId] }, shows: taskId }),
  };
  return [...probes, killTasks];
}

const APIS: readonly Api[] = [
  { server: 'master', path: '/api/v1', needs: masterNeeds.MASTER_CALL_PERMISSIONS, payloads: masterCalls },
  {
    server: 'master',
    path: '/api/mesoctl/v1',
    needs: masterNeeds.MASTER_EXTENSION_CALL_PERMISSIONS,
    payloads: extensionCalls,
    prefix: 'mesoctl:',
  },
  {
    server: 'master',
    path: '/api/v1/scheduler',
    needs: masterNeeds.SCHEDULER_CALL_PERMISSIONS,
    payloads: schedulerCalls,
    prefix: 'scheduler:',
    envelope: ({ spareFrameworkId }, type) =>
      type === 'SUBSCRIBE' ? {} : { framework_id: { value: spareFrameworkId } },
  },
  { server: 'agent', path: '/api/v1', needs: agentNeeds.OPERATOR_CALL_PERMISSIONS, payloads: agentCalls },
  {
    server: 'agent',
    path: '/api/mesoctl/v1',
    needs: agentNeeds.EXTENSION_CALL_PERMISSIONS,
    payloads: agentCalls,
    prefix: 'mesoctl:',
  },
  {
    server: 'agent',
    path: '/api/v1/executor',
    needs: agentNeeds.EXECUTOR_CALL_PERMISSIONS,
    payloads: executorCalls,
    prefix: 'executor:',
    envelope: ({ frameworkId, taskId }) => ({ framework_id: { value: frameworkId }, executor_id: { value: taskId } }),
  },
];

/** `help` has the responses of master and agent to `GET /help`. */
export function listProbes(help: { readonly master: string; readonly agent: string }): readonly Probe[] {
  return [
    ...probesOfRoutes('master', help.master),
    ...probesOfRoutes('agent', help.agent),
    ...APIS.flatMap(probesOfCalls),
    ...probesOfServices(),
  ];
}
