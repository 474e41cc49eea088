/** What the containers of a team can and cannot do. The team `store` has few grants, and `lax` has the relaxing keys. */
import { execFileSync } from 'node:child_process';
import {
  chownSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { createServer } from 'node:https';
import { join } from 'node:path';
import { connect } from 'node:tls';
import { beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { SchedulerClient } from '../../src/client/index.js';
import type * as api from '../../src/wire/gen/mesoctl-api.js';
import type * as mesos from '../../src/wire/gen/mesos.js';
import { savedFiles } from '../contract/images/saved-image.js';
import { CLIENTS } from '../failover/network.js';
import { commandTask, FakeDriver } from '../harness/fake-driver.js';
import { identityOf, newAuthority } from '../harness/identities.js';
import { isLong } from '../harness/long.js';
import { allowedProgram, type Program, TEAM_GRANTS, VIOLATIONS } from '../harness/team-violations.js';
import { busyboxLayer, installedLayer } from '../images/layers.js';
import { buildServerImages, postgresHome } from '../images/server-images.js';
import { tar } from '../unit/fetcher/archives.js';
import { IMAGE, PORTS } from './cluster.js';
import { sendHttps } from './https.js';
import type { TeamCluster } from './team-cluster.js';

/** Prints the effective uid of a setuid program, and whether a user namespace can be created. */
const PROBE = 'echo $(/setuid/id -u) $(unshare -U echo unshared 2>/dev/null || echo denied)';
const CONFINED = '1000 denied\n';
const SMALL = ['--cpus', '0.1', '--mem', '128'];
const REFUSALS = VIOLATIONS.map(([key]) => expect.stringContaining(key));

interface AppTask {
  readonly id: string;
  readonly slaveId: string;
  readonly ports: readonly number[];
}

let cluster: TeamCluster;
let hostUser: string;
let passwdBefore: string;

export function declarePolicySteps(getCluster: () => TeamCluster): void {
  beforeAll(async () => {
    cluster = getCluster();
    await setUp();
    return async () => {
      await toServices('admin', '/v2/groups/store?force=true', undefined, 'DELETE');
    };
  }, 600_000);
  describe('programs', { timeout: 600_000 }, declareProgramTests);
  if (isLong) describe('more programs', { timeout: 600_000 }, declareLongProgramTests);
  describe('refusals', { timeout: 600_000 }, declareRefusalTests);
  describe('on the agent', { timeout: 600_000 }, declareAgentTests);
}

async function setUp(): Promise<void> {
  passwdBefore = readFileSync('/etc/passwd', 'utf8');
  const servers = buildServerImages();
  for (const name of readdirSync(servers)) symlinkSync(join(servers, name), cluster.path('images', name));
  const setuid = tar([{ path: 'setuid/id', data: readFileSync('/usr/bin/id'), mode: 0o4755 }]);
  const layers = [busyboxLayer(), installedLayer({ binaries: ['/usr/bin/id'] }), setuid];
  writeFileSync(
    cluster.path('images/probe.tar'),
    tar(savedFiles({ 'probe:latest': { layers, config: { User: '1000' } } })),
  );
  const host_paths = [...(TEAM_GRANTS.host_paths ?? []), { path: cluster.path('granted'), writable: true }];
  const policy = await cluster.setTeam('store', {
    members: { operate: ['sam'] },
    policy: { ...TEAM_GRANTS, host_paths },
  });
  hostUser = policy.host_user ?? '';
  await cluster.setTeam('lax', { policy: { setuid: true, seccomp: 'unconfined' } });
  // The team's user owns both directories, so only the policy keeps it out of `etc`.
  for (const name of ['granted', 'etc']) {
    mkdirSync(cluster.path(name));
    chownSync(cluster.path(name), Number(hostUser), Number(hostUser));
    writeFileSync(cluster.path(name, 'file'), `${name}\n`);
  }
  symlinkSync(cluster.path('etc'), cluster.path('granted/link'));
  await deploy('probe', {
    cmd: `${PROBE} >/tmp/task; exec sleep 3600`,
    health: { cmd: `${PROBE} >/tmp/new && mv /tmp/new /tmp/check`, interval: '5s', timeout: '1m' },
  });
}

async function toServices(user: string, path: string, body?: object, method?: string) {
  return cluster.request(user, cluster.urlOf(await cluster.scheduler(), 'services', path), { body, method });
}

/** Deploys an image on a1 as a member, without naming a role, a user or a network. */
async function deploy(image: string, keys: object): Promise<AppTask> {
  const rollout = { min_healthy: '0s' };
  await cluster.deploy('sam', { kind: 'app', name: `store/${image}`, image, where: { node: 'a1' }, rollout, ...keys });
  return taskOf(image);
}

function taskOf(name: string): Promise<AppTask> {
  return cluster.until(
    `${name} has a task`,
    async () => (await toServices('sam', `/v2/apps/store/${name}`)).json<{ app: { tasks: AppTask[] } }>().app.tasks[0],
  );
}

async function expectFileServer(image: string, port: number): Promise<void> {
  const { ports } = await deploy(image, { ports: [port] });
  const url = `http://${cluster.network.ipOf('a1')}:${ports[0]}/upload`;
  await cluster.until(`${image} listens`, () => sendHttps(url, {}));
  expect(await sendHttps(url, { method: 'PUT', body: { image } })).toMatchObject({ status: 201 });
  expect((await sendHttps(url, {})).json()).toEqual({ image });
}

function declareProgramTests(): void {
  test('a new team runs PostgreSQL with a volume and nginx, and the agents get no account', async () => {
    const { ports } = await deploy('postgres', { ports: [5432], volumes: { '/var/lib/postgresql': { size: '100M' } } });
    const url = `postgres://postgres@${cluster.network.ipOf('a1')}:${ports[0]}/postgres?connect_timeout=10`;
    const psql = (sql: string) =>
      execFileSync(join(postgresHome(), 'bin/psql'), ['-XAtqc', sql, url], { stdio: 'pipe' }).toString();
    await cluster.until('PostgreSQL accepts connections', () => psql('select 1'));
    expect(psql('create table t as select generate_series(1, 9); select count(*) from t')).toBe('9\n');
    await expectFileServer('nginx', 80);
    expect(readFileSync('/etc/passwd', 'utf8')).toBe(passwdBefore);
  });

  test("a job and a pod get the team's user, network and filter", async () => {
    const cmd = (file: string) =>
      `(grep Seccomp: /proc/self/status; ls /sys/class/net) >/out/new && mv /out/new /out/${file}`;
    await cluster.output(
      'sam',
      'job',
      'run',
      'store-report',
      '--image',
      IMAGE,
      '-v',
      `${cluster.path('granted')}:/out`,
      '--',
      cmd('job'),
    );
    const volumes = { '/out': { host: cluster.path('granted') } };
    const containers = { main: { image: IMAGE, mem: '32M', cmd: `${cmd('pod')}; exec sleep 3600`, volumes } };
    await cluster.deploy('sam', { kind: 'pod', name: 'store/pod', containers });
    for (const path of ['job', 'pod'].map((name) => cluster.path('granted', name))) {
      expect(await cluster.until(`${path} exists`, () => readFileSync(path, 'utf8'))).toMatch(/^Seccomp:\t2\n.*eth0/s);
      expect(statSync(path).uid).toBe(Number(hostUser));
    }
  });
}

function declareLongProgramTests(): void {
  test('a JVM, Gunicorn and Redis run under the default profile', async () => {
    await expectFileServer('jvm', 8080);
    await expectFileServer('gunicorn', 8000);
    const { ports } = await deploy('redis', { ports: [6379] });
    const args = ['-h', cluster.network.ipOf('a1'), '-p', String(ports[0]), 'save'];
    expect(
      await cluster.until('Redis saves', () => execFileSync('redis-cli', args, { stdio: 'pipe' }).toString()),
    ).toBe('OK\n');
  });

  test('Node runs under the default profile, and Chromium does without its own sandbox', async () => {
    const run = (line: string) =>
      cluster.run('admin', ['task', 'launch', '--role', 'tools', '--cpus', '0.1', '--mem', '600', '--', line]);
    await cluster.setTeam('tools', { policy: { without_image: true } });
    const script = `http.createServer((_, r) => r.end(child_process.execSync('echo served'))).listen(8000, async () => {
      await fs.promises.writeFile('out', await (await fetch('http://127.0.0.1:8000')).text()); os.networkInterfaces(); process.exit(); })`;
    expect(await run(`${process.execPath} -e "${script}" && cat out`)).toMatchObject({ status: 0, stdout: 'served\n' });
    const render = `HOME=$PWD chromium-headless-shell --dump-dom 'data:text/html,<script>document.write(6*7)</script>'`;
    const rendered = { status: 0, stdout: expect.stringContaining('<body>42') };
    expect(await run(`${render} --no-sandbox`)).toMatchObject(rendered);
    expect((await run(render)).stderr).toContain('No usable sandbox');
    await cluster.setTeam('tools', { policy: { without_image: true, seccomp: 'unconfined' } });
    expect(await run(render)).toMatchObject(rendered);
  });
}

/** Returns a function that sends a call about a container nested in the probe's task, as a member. */
async function connectToProbe() {
  const task = await taskOf('probe');
  const { ticket } = (
    await cluster.call('sam', { type: 'GET_TICKET', get_ticket: { agent_id: task.slaveId } })
  ).json<api.Response>();
  const send = (body: object) =>
    cluster.request(undefined, cluster.urlOf('a1', 'agent', '/api/v1'), { body, token: ticket?.ticket });
  const { containers } = (await send({ type: 'GET_CONTAINERS' })).json<{
    get_containers: { containers: { executor_id: mesos.ExecutorID; container_id: mesos.ContainerID }[] };
  }>().get_containers;
  const parent = containers.find(({ executor_id }) => executor_id.value === task.id)?.container_id;
  return (type: string, value: string, fields: Program & { readonly container_id?: mesos.ContainerID } = {}) =>
    send({ type, [type.toLowerCase()]: { container_id: { value, parent }, ...fields } });
}

function declareRefusalTests(): void {
  const tasksOn = (offer: mesos.Offer) =>
    VIOLATIONS.map(([, program], i) => ({ ...commandTask(offer, String(i), ''), ...program }));
  /** The account is bound to nothing, so only the role confines its frameworks. */
  const createFramework = async (name: string) => ({
    token: (await cluster.output('admin', 'user', 'create', name, '--level', 'framework', '--driver')).trim(),
    info: { name, principal: name, role: 'store', user: hostUser },
    address: `${cluster.network.ipOf(await cluster.leader())}:${PORTS.master}`,
    ca: readFileSync(cluster.caFile, 'utf8'),
  });
  const inImage = (keys: object) => ({ container: { type: 'MESOS', docker: { image: IMAGE }, ...keys } });
  const external = { name: 'other', provider: 'dvdi', options: { 'dvdi/driver': 'absent' } };

  test.each([
    ['"host_user"', { user: 'root' }],
    ['"without_image"', { container: undefined }],
    ['"networks"', { networks: [{ mode: 'host' }] }],
    ['"host_paths"', inImage({ volumes: [{ containerPath: '/v', hostPath: '/absent', mode: 'RO' }] })],
    ['"host_paths"', { fetch: [{ uri: 'file:///absent/file' }] }],
    ['"driver_volumes"', inImage({ volumes: [{ containerPath: '/v', mode: 'RW', external }] })],
    ['"seccomp"', inImage({ linuxInfo: { seccomp: { unconfined: true } } })],
    ['ipc_mode', inImage({ linuxInfo: { ipcInfo: { mode: 'SHARE_PARENT' } } })],
    [
      'cap_add',
      {
        imageSemantics: 'docker',
        ...inImage({ docker: { image: IMAGE, parameters: [{ key: 'cap-add', value: 'NET_ADMIN' }] } }),
      },
    ],
    ['Docker Engine', { hostUser: 'root', ...inImage({ type: 'DOCKER' }) }],
  ])('an app of a member or an administrator is refused, naming %s', async (key, keys) => {
    for (const user of ['sam', 'admin']) {
      const { json, status } = await toServices(user, '/v2/apps', {
        id: '/store/bad',
        role: 'store',
        cmd: 'true',
        ...inImage({}),
        ...keys,
      });
      expect([status, json()]).toMatchObject([403, { message: expect.stringContaining(key) }]);
    }
  });

  test("task launch does not replace an explicit host network with the team's", async () => {
    const { stderr } = await cluster.run('sam', [
      'task',
      'launch',
      ...SMALL,
      '--image',
      IMAGE,
      '--network',
      'host',
      '--',
      'true',
    ]);
    expect(stderr).toContain('"networks"');
  });

  test('a v1 framework gets TASK_ERROR for each forbidden setting', async () => {
    const { address, ca, info, token } = await createFramework('store-v1');
    const client = new SchedulerClient({
      masters: address,
      framework: info,
      access: { authorities: [ca], authorization: () => `Bearer ${token}` },
    });
    onTestFinished(() => client.close());
    const updates: mesos.TaskStatus[] = [];
    let offer: mesos.Offer | undefined;
    for await (const event of client.events()) {
      if (event.type === 'OFFERS' && offer === undefined) {
        [offer] = event.offers;
        if (offer !== undefined) await client.launch([offer.id], tasksOn(offer));
      }
      if (event.type === 'UPDATE' && updates.push(event.status) === VIOLATIONS.length) break;
    }
    expect(updates).toMatchObject(REFUSALS.map((message) => ({ state: 'TASK_ERROR', message })));
  });

  test('an old driver gets TASK_ERROR for each forbidden setting', async () => {
    const { address, ca, info, token } = await createFramework('store-v0');
    const { certificate: cert, key } = identityOf(newAuthority(), 'agent');
    const driver = await FakeDriver.start(address, {
      info,
      ip: cluster.network.ipOf(CLIENTS),
      dial: (host, port) => connect({ host, port, ca }),
      createServer: () => createServer({ cert, key }),
    });
    onTestFinished(() => driver.close());
    expect(await driver.authenticate(info.principal, token)).toBe('Completed');
    const offer = await (await driver.register()).offer();
    driver.launch([offer], tasksOn(offer));
    const updates = await Promise.all(VIOLATIONS.map((_, i) => driver.update(String(i), 'TASK_ERROR')));
    expect(updates.map(({ update }) => update.status.message)).toEqual(REFUSALS);
  });

  test('a restarted agent refuses each forbidden setting of a nested container, and any standalone container', async () => {
    await cluster.daemon('a1').kill();
    await cluster.daemon('a1').restart();
    const call = await cluster.until('the agent has recovered', connectToProbe);
    for (const [key, program] of VIOLATIONS)
      expect(await call('LAUNCH_NESTED_CONTAINER', 'bad', program)).toMatchObject({
        status: 403,
        text: expect.stringContaining(key),
      });
    const standalone = { ...allowedProgram({}, { user: hostUser }), container_id: { value: 'standalone' } };
    expect(await call('LAUNCH_CONTAINER', '', standalone)).toMatchObject({ status: 403 });
  });
}

function declareAgentTests(): void {
  const launch = (...args: readonly string[]) =>
    cluster.run('sam', ['task', 'launch', ...SMALL, '--image', IMAGE, ...args]);

  test('a granted host path can be mounted and fetched, but not a link that leaves it', async () => {
    const [granted, link] = [cluster.path('granted'), cluster.path('granted/link')];
    const allowed = await launch(
      '-v',
      `${granted}:/v`,
      '--uri',
      `${granted}/file`,
      '--',
      'cat /v/file $MESOS_SANDBOX/file',
    );
    expect(allowed).toMatchObject({ status: 0, stdout: 'granted\ngranted\n' });
    for (const flags of [
      ['-v', `${link}:/v:ro`],
      ['-v', `${link}/new:/v`],
      ['--uri', `${link}/file`],
    ])
      expect(await launch(...flags, '--', 'echo ran')).toMatchObject({
        stdout: '',
        stderr: expect.stringContaining('"host_paths"'),
      });
    expect(existsSync(cluster.path('etc/new'))).toBe(false);
  });

  test('unshare and a setuid program gain nothing in a task, a check or exec', async () => {
    const output = await cluster.output(
      'sam',
      'app',
      'exec',
      '/store/probe',
      '--',
      'sh',
      '-c',
      `cat /tmp/task /tmp/check; ${PROBE}`,
    );
    expect(output).toBe(CONFINED.repeat(3));
  });

  test('both work with the keys setuid and seccomp', async () => {
    expect(
      await cluster.output('admin', 'task', 'launch', ...SMALL, '--role', 'lax', '--image', 'probe', '--', PROBE),
    ).toBe('0 unshared\n');
  });

  test('a nested container is confined like its parent', async () => {
    const call = await connectToProbe();
    const value = `[ $(id -u) = ${hostUser} ] && grep -q 'NoNewPrivs:.1' /proc/self/status && ! unshare -U true`;
    expect(
      await call('LAUNCH_NESTED_CONTAINER', 'good', allowedProgram({ network_infos: [] }, { value })),
    ).toMatchObject({ status: 200 });
    expect((await call('WAIT_NESTED_CONTAINER', 'good')).json()).toMatchObject({
      wait_nested_container: { exit_status: 0 },
    });
  });

  test('an agent refuses an allocated number that a local user has', async () => {
    const { host_user: id } = await cluster.setTeam('clash');
    writeFileSync(cluster.path('passwd'), `${passwdBefore}local:x:${id}:${id}::/:/bin/false\n`);
    // The mount is private to this process and its children.
    execFileSync('mount', ['--bind', cluster.path('passwd'), '/etc/passwd']);
    onTestFinished(() => void execFileSync('umount', ['--lazy', '/etc/passwd']));
    const { stderr } = await cluster.run('admin', [
      'task',
      'launch',
      ...SMALL,
      '--role',
      'clash',
      '--image',
      IMAGE,
      '--',
      'true',
    ]);
    expect(stderr).toContain('a user of this machine has that id');
  });
}
