/**
 * Sends every route and call of master, agent and services as every level, bound to a role and unbound, to a real secured cluster. The result is the
 * permission table in docs/reference/permissions.md; UPDATE_GOLDEN=1 rewrites it.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import type { Agent, IncomingMessage } from 'node:http';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { createConnectionPool, startHttpRequest } from '../../src/net/dial.js';
import { CommandHost } from '../e2e/cli-process.js';
import { API_POLL, waitForServicesApi } from '../e2e/services-fixture.js';
import { until } from '../harness/process.mjs';
import { SecuredCluster } from '../harness/secured-cluster.js';
import { DEFINITIONS, listProbes, type Probe, type ProbeRequest, type Target } from './permission-probes.js';

const DOCS = join(import.meta.dirname, '../../docs/reference/permissions.md');
const TABLE = /(?<=<!-- permission table: generated -->\n)[\s\S]*?(?=<!-- end of permission table -->)/;
const ROLES = ['a', 'b'] as const;
const BOUND = { roles: { names: ['a'] } };
const ACCOUNTS = [
  { name: 'view', level: 'VIEW' },
  { name: 'view-bound', level: 'VIEW', ...BOUND },
  { name: 'deploy', level: 'VIEW', deploy: true },
  { name: 'deploy-bound', level: 'VIEW', deploy: true, ...BOUND },
  { name: 'operate', level: 'OPERATE' },
  { name: 'operate-bound', level: 'OPERATE', ...BOUND },
  { name: 'framework', level: 'FRAMEWORK' },
  { name: 'framework-bound', level: 'FRAMEWORK', ...BOUND },
  { name: 'admin', level: 'ADMIN' },
] as const;
/** These requests delete or overwrite data, return or delete a secret, or run a command in a container. */
const DENIED_TO_DEPLOY =
  /DESTROY_VOLUMES|destroy-volumes|SHRINK_VOLUME|volumes\/(import|restores|reservations)|DELETE .*ORPHAN|(READ|DELETE)_SECRET|(ADD|TEST)_RECEIVER|LAUNCH_\w*CONTAINER|ATTACH_CONTAINER_INPUT|MARK_AGENT_GONE/;
const CALLERS = ['anonymous', ...ACCOUNTS.map(({ name }) => name)];
/** These responses refuse a caller with another status than 401 or 403. */
const REFUSALS =
  /(App|Pod|Group|Job) '.*' does not exist|"message":"(project|app|job|run|volume) \S+ not found|has no orphaned reservation|No (app or )?project has the reservation|Job not found|Group \S+ has no version|DeploymentPlan|not found in tasks queue|Not authorized to register|does not match principal/;
/** Matches the response to a malformed probe. An existing quota is no fault of the probe, although its error has the same prefix. */
const BROKEN_PROBE =
  /Failed to (validate(?!.*already has a quota)|parse|convert)|Invalid JSON|Object is not valid|No endpoint at|The input stream ended/;

const commands = new CommandHost();
const connections = new Map<'master' | 'agent', Agent>();
const tokens = new Map<string, string>();
const tickets = new Map<string, string>();
const targets = new Map<string, Target>();
const ports = { master: 0, agent: 0, services: 0 };
let cluster: SecuredCluster;
let changes = 0;

function open(server: Probe['server'], caller: string, { body, headers, method, path }: ProbeRequest) {
  const authorization = (server === 'agent' ? tickets : tokens).get(caller);
  const text = typeof body === 'string' ? body : (JSON.stringify(body) ?? '');
  const request = startHttpRequest(
    { host: '127.0.0.1', port: ports[server] },
    {
      method,
      path,
      agent: connections.get(server === 'agent' ? 'agent' : 'master'),
      headers: {
        'content-type': 'application/json',
        'content-length': Buffer.byteLength(text),
        ...headers,
        ...(authorization && { authorization }),
      },
    },
  );
  return new Promise<IncomingMessage>((resolve, reject) => {
    request.on('error', reject).on('response', resolve).end(text);
  });
}

/** Reads only the first record of a scheduler's stream, and nothing of other streams. */
async function send(server: Probe['server'], caller: string, request: ProbeRequest) {
  const response = await open(server, caller, request);
  const status = response.statusCode ?? 0;
  const isStream = response.headers['content-length'] === undefined && request.shows === undefined;
  let text = '';
  if (isStream && !request.path.endsWith('/scheduler')) response.destroy();
  else
    for await (const chunk of response) {
      text += chunk;
      if (isStream) break;
    }
  return { status, text };
}

/** Sends a request as an account that is not among the tested ones, and returns the JSON of its response. */
async function prepare(server: Probe['server'], method: string, path: string, body?: unknown) {
  const { status, text } = await send(server, 'other', { method, path, body });
  if (status >= 300) throw new Error(`${method} ${path} failed: ${status} ${text}`);
  // A stream starts with the length of its first record.
  const [head = '', length] = /^(\d+)\n/.exec(text) ?? [];
  return JSON.parse((length === undefined ? text : text.slice(head.length, head.length + Number(length))) || '{}');
}

const RESTORE: Readonly<Record<NonNullable<Probe['damages']>, (role: string) => Promise<Partial<Target>>>> = {
  async apps(role) {
    const pod = await prepare('services', 'PUT', `/v2/pods/${role}/pod?force=true`, DEFINITIONS.pod(role));
    const definition = { ...DEFINITIONS.app(role), instances: 1, env: { CHANGE: String(++changes) } };
    const app = await prepare('services', 'PUT', `/v2/apps/${role}/app?force=true`, definition);
    return { ids: { VERSION: app.version, DEPLOYMENT: app.deploymentId, POD_VERSION: pod.version } };
  },
  async task(role) {
    const isNew = ({ id, state }: { id: string; state: string }) =>
      state === 'TASK_RUNNING' && id !== targetOf(role).taskId;
    const find = async () => (await prepare('services', 'GET', `/v2/apps/running-${role}/tasks`)).tasks.find(isNew);
    const { id: taskId } = await until(`a new task of role ${role}`, find, API_POLL);
    const { tasks } = await prepare('master', 'GET', `/tasks?task_id=${taskId}`);
    return {
      taskId,
      ids: { RUNNING_TASK: taskId, LOG: `log of ${role}` },
      containerId: tasks[0].statuses.at(-1).container_status.container_id.value,
    };
  },
  async job(role) {
    await prepare('services', 'PUT', `/mesoctl/v1/jobs/job-${role}`, DEFINITIONS.job(role));
    return { ids: { RUN: (await prepare('services', 'POST', `/mesoctl/v1/jobs/job-${role}/runs`, {})).id } };
  },
  async project(role) {
    const project = {
      kind: 'project',
      name: `project-${role}`,
      role,
      services: { app: { cmd: 'true', instances: 0 } },
      volumes: { data: '1M' },
    };
    await prepare('services', 'POST', '/mesoctl/v2/apply', { documents: [project] });
    const isCreated = ({ appId, state }: { appId: string; state: string }) =>
      appId === `/${project.name}:data` && state === 'spare';
    const find = async () => (await prepare('services', 'GET', '/mesoctl/v1/volumes')).volumes.find(isCreated);
    const { id, instanceId } = await until(`the volume of ${project.name}`, find, API_POLL);
    return { ids: { PROJECT: project.name, PROJECT_VOLUME: instanceId, PERSISTENCE_ID: id } };
  },
  async orphan(role) {
    const { agentId, frameworkId } = targetOf(role);
    const id = `orphan.instance-${crypto.randomUUID()}`;
    const labels = [
      { key: 'marathon_framework_id', value: frameworkId },
      { key: 'marathon_task_id', value: id },
    ];
    const reservations = [{ type: 'DYNAMIC', role, principal: 'other', labels: { labels } }];
    const resource = { name: 'disk', type: 'SCALAR', scalar: { value: 1 }, reservations };
    const disk = { persistence: { id, principal: 'other' }, volume: { container_path: 'v', mode: 'RW' } };
    const call = (type: string, fields: object) =>
      prepare('master', 'POST', '/api/v1', { type, [type.toLowerCase()]: { agent_id: { value: agentId }, ...fields } });
    await call('RESERVE_RESOURCES', { resources: [resource] });
    await call('CREATE_VOLUMES', { volumes: [{ ...resource, disk }] });
    for (const [server, path] of [
      ['agent', '/volumes'],
      ['services', '/mesoctl/v1/volumes'],
    ] as const)
      await until(
        `${path} lists ${id}`,
        async () => JSON.stringify(await prepare(server, 'GET', path)).includes(id),
        API_POLL,
      );
    return { ids: { AGENT: agentId, ORPHAN: id } };
  },
  async framework(role) {
    const framework_info = { ...DEFINITIONS.framework(role), failover_timeout: 3600 };
    const call = { type: 'SUBSCRIBE', subscribe: { framework_info, suppressed_roles: [role] } };
    const { subscribed } = await prepare('master', 'POST', '/api/v1/scheduler', call);
    return { spareFrameworkId: subscribed.framework_id.value };
  },
};

function targetOf(role: string): Target {
  return targets.get(role) as Target;
}

async function restore(role: string, what: NonNullable<Probe['damages']>): Promise<void> {
  const restored = await RESTORE[what](role);
  targets.set(role, { ...targetOf(role), ...restored, ids: { ...targetOf(role).ids, ...restored.ids } });
}

beforeAll(async () => {
  cluster = await SecuredCluster.start({ masterArgs: ['--services', '--services-port', '0'] });
  for (const role of ['master', 'agent'] as const)
    connections.set(role, createConnectionPool(4, { authorities: cluster.authorities, role }));
  ports.master = cluster.master.port;
  ports.agent = cluster.daemons.agents[0]?.port ?? 0;
  ports.services = Number(new URL(await waitForServicesApi(cluster.master)).port);
  for (const account of [
    ...ACCOUNTS,
    { name: 'other', level: 'ADMIN' } as const,
    { name: 'ann', level: 'OPERATE', ...BOUND } as const,
  ])
    tokens.set(account.name, (await cluster.accessOf(account)).authorization?.() ?? '');
  const frameworkId = await until(
    'the framework of the services',
    async () => (await prepare('services', 'GET', '/v2/info').catch(() => ({}))).frameworkId,
    API_POLL,
  );
  const agentId = (await prepare('master', 'GET', '/slaves')).slaves[0].id;
  const { members } = (await prepare('master', 'POST', '/api/mesoctl/v1', { type: 'MEMBERS' })).members;
  const member = { name: members[0].name, raft_address: members[0].raft_address };
  for (const name of tokens.keys()) {
    const body = { type: 'GET_TICKET', get_ticket: { agent_id: agentId } };
    const { text } = await send('master', name, { method: 'POST', path: '/api/mesoctl/v1', body });
    tickets.set(name, `Bearer ${JSON.parse(text).ticket.ticket}`);
  }
  for (const role of ROLES) {
    const running = {
      id: `/running-${role}`,
      role,
      cmd: `echo log of ${role}; sleep 1000`,
      cpus: 0.1,
      backoffSeconds: 0,
    };
    await prepare('services', 'POST', '/v2/apps', running);
    const set_secret = { name: `secret-${role}`, value: '', roles: [role] };
    await prepare('master', 'POST', '/api/mesoctl/v1', { type: 'SET_SECRET', set_secret });
    const ids = { APP: `${role}/app`, POD: `${role}/pod`, GROUP: role, JOB: `job-${role}`, TASK: 'none.instance-0' };
    const unknownYet = { taskId: '', containerId: '', spareFrameworkId: '' };
    targets.set(role, { ...unknownYet, role, agentId, member, frameworkId, ids: { ...ids, RUNNING: running.id } });
    for (const what of ['apps', 'task', 'job', 'framework', 'orphan', 'project'] as const) await restore(role, what);
  }
  await prepare('master', 'POST', '/api/mesoctl/v1', {
    type: 'STORE_WRITE',
    store_write: { namespace: 'permissions', changes: [{ key: 'k', value: '' }] },
  });
});

afterAll(async () => {
  for (const pool of connections.values()) pool.destroy();
  await commands.stop();
  await cluster?.stop();
});

async function isAllowed(probe: Probe, caller: string, role: string, broken: Set<string>): Promise<boolean> {
  const request = probe.request(targetOf(role));
  const { status, text } = await send(probe.server, caller, request);
  if (status >= 400 && BROKEN_PROBE.test(text) && !REFUSALS.test(text))
    broken.add(`${probe.server} ${probe.name}: ${text}`);
  const isRefused = status === 401 || status === 403 || (request.shows === undefined && REFUSALS.test(text));
  const allowed = !isRefused && (request.shows === undefined || text.includes(request.shows));
  if (allowed && status < 300 && probe.damages !== undefined) await restore(role, probe.damages);
  return allowed;
}

function formatTable(rows: ReadonlyMap<Probe, readonly string[]>): string {
  const sections = (['master', 'agent', 'services'] as const).map((server) => {
    const groups = new Map<string, string[]>();
    for (const [probe, cells] of rows)
      if (probe.server === server)
        groups.set(cells.join(' | '), [...(groups.get(cells.join(' | ')) ?? []), `\`${probe.name}\``]);
    const lines = Array.from(groups, ([cells, names]) => `| ${names.join(', ')} | ${cells} |`);
    const callers = CALLERS.map((name) => name.replace('-bound', ', restricted'));
    const head = `| ${server === 'services' ? 'built-in scheduler' : server} | ${callers.join(' | ')} |`;
    return [head, `|${'---|'.repeat(CALLERS.length + 1)}`, ...lines].join('\n');
  });
  return `\n${sections.join('\n\n')}\n\n`;
}

test('every route and call allows what the table in the manual says', { timeout: 300_000 }, async () => {
  const rows = new Map<Probe, string[]>();
  const broken = new Set<string>();
  const helpOf = async (server: Probe['server']) =>
    (await send(server, 'other', { method: 'GET', path: '/help' })).text;
  for (const probe of listProbes({ master: await helpOf('master'), agent: await helpOf('agent') })) {
    const cells: string[] = [];
    for (const caller of CALLERS) {
      const own = await isAllowed(probe, caller, 'a', broken);
      const other = caller.endsWith('-bound') ? await isAllowed(probe, caller, 'b', broken) : own;
      cells.push(own ? (other ? 'yes' : 'own roles') : other ? 'OTHER ROLES ONLY' : '-');
    }
    rows.set(probe, cells);
  }
  const docs = readFileSync(DOCS, 'utf8');
  const table = formatTable(rows);
  if (process.env.UPDATE_GOLDEN === '1')
    writeFileSync(
      DOCS,
      docs.replace(TABLE, () => table),
    );
  else expect(TABLE.exec(docs)?.[0]).toBe(table);
  expect([...broken]).toEqual([]);

  // These rules hold whatever the table says, so that rewriting it cannot hide a fault.
  const violations = [...rows].flatMap(([{ damages, name, server }, cells]) => {
    const cellOf = (caller: string) => cells[CALLERS.indexOf(caller)];
    const isOpen = cellOf('anonymous') === 'yes';
    const mayChange = ['anonymous', 'view', 'view-bound', 'framework', 'framework-bound'].some(
      (one) => cellOf(one) !== '-',
    );
    const isWrong =
      cells.includes('OTHER ROLES ONLY') ||
      (DENIED_TO_DEPLOY.test(name) && (cellOf('deploy') !== '-' || cellOf('deploy-bound') !== '-')) ||
      (damages !== undefined && (mayChange || (cellOf('operate-bound') === 'yes' && name !== 'DELETE /v2/leader'))) ||
      (server === 'services' && !isOpen && cellOf('framework') !== '-');
    return isWrong ? [`${server} ${name}: ${cells.join(', ')}`] : [];
  });
  expect(violations).toEqual([]);
});

test("a bound account runs an app and reads its logs, but not another team's after their app is gone", async () => {
  const tokenFile = join(cluster.daemons.scratchDir, 'ann.token');
  writeFileSync(tokenFile, tokens.get('ann')?.replace('Bearer ', '') ?? '', { mode: 0o600 });
  const caFile = join(cluster.master.workDir, 'security/ca.pem');
  const env = { MESOCTL_MASTER: cluster.addresses, MESOCTL_TOKEN_FILE: tokenFile, MESOCTL_CA_FILE: caFile };
  const run = await commands.run(['app', 'run', 'mine', '--', 'echo my log; sleep 1000'], env);
  expect(run).toMatchObject({ status: 0 });
  expect(await commands.run(['app', 'logs', 'mine'], env)).toMatchObject({ stdout: expect.stringContaining('my log') });
  const since = await commands.run(['app', 'logs', 'mine', '--since', '1h'], env);
  expect(since).toMatchObject({ status: 0, stdout: expect.stringContaining('my log') });

  const file = join(cluster.daemons.scratchDir, 'definitions.json');
  const deploy = (definitions: object, ...flags: string[]) => {
    writeFileSync(file, JSON.stringify(definitions));
    return commands.run(['app', 'deploy', file, ...flags], env);
  };
  const [app, job] = [
    { id: 'idle', cmd: 'true', instances: 0 },
    { id: 'idle-job', run: { cmd: 'true' } },
  ];
  const refused = { status: 4, stderr: expect.stringContaining('may not use role b') };
  expect(await deploy({ ...app, role: 'b' }, '--dry-run')).toMatchObject(refused);
  expect(await deploy({ ...job, run: { ...job.run, role: 'b' } }, '--dry-run')).toMatchObject(refused);
  expect(await deploy([app, job], '--dry-run')).toMatchObject({ status: 0 });
  expect(await deploy([app, job])).toMatchObject({ status: 0, stderr: expect.stringContaining('idle-job: new job') });
  expect((await deploy([app, job])).stderr).toBe('idle: no changes.\nidle-job: no changes.\n');

  const { frameworkId, taskId } = targetOf('b');
  expect(await commands.run(['framework', 'teardown', frameworkId, '--dry-run'], env)).toMatchObject({ status: 4 });
  for (const path of [
    '/v2/apps/running-b',
    '/v2/groups/b?force=true',
    '/v1/jobs/job-b?stopCurrentJobRuns=true',
    '/mesoctl/v2/projects/project-b?volumes=true',
  ])
    await prepare('services', 'DELETE', path);
  await until(
    'the framework has dropped role b',
    async () =>
      !(await prepare('master', 'GET', `/frameworks?framework_id=${frameworkId}`)).frameworks[0].roles.includes('b'),
    API_POLL,
  );
  const path = `/files/read?offset=0&path=/frameworks/${frameworkId}/executors/${taskId}/runs/latest/stdout`;
  expect((await send('agent', 'operate', { method: 'GET', path })).status).toBe(200);
  expect((await send('agent', 'ann', { method: 'GET', path })).status).toBe(403);
  for (const server of ['master', 'agent'] as const)
    expect((await send(server, 'ann', { method: 'GET', path: '/state', shows: '' })).text).not.toContain('running-b');
});

test("a deleted account loses its requests, streams and sessions, and the master's audit log names it", async () => {
  const stream = await open('services', 'ann', { method: 'GET', path: '/v2/events' });
  const container_id = { value: 'shell', parent: { value: targetOf('a').containerId } };
  const type = 'LAUNCH_NESTED_CONTAINER_SESSION';
  const body = { type, launch_nested_container_session: { container_id, command: { value: 'sleep 1000' } } };
  const session = await open('agent', 'ann', { method: 'POST', path: '/api/v1', body });
  expect(session.statusCode).toBe(200);
  const closed = [stream, session].map(
    (response) => new Promise((resolve) => response.on('error', resolve).on('close', resolve).resume()),
  );
  await cluster.administer({ type: 'DELETE_USER', delete_user: { name: 'ann' } });
  expect((await send('services', 'ann', { method: 'DELETE', path: '/v2/apps/mine' })).status).toBe(401);
  await Promise.all(closed);
  expect((await send('agent', 'ann', { method: 'GET', path: '/state' })).status).toBe(401);
  expect((await send('agent', 'operate-bound', { method: 'GET', path: '/state' })).status).toBe(200);
  const lines = readFileSync(join(cluster.master.workDir, 'audit.log'), 'utf8').split('\n');
  expect(lines.filter((line) => line.includes('"principal":"ann"') && line.includes('"object":"/mine"'))).toHaveLength(
    1,
  );
});
