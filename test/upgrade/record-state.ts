/**
 * Writes test/fixtures/state-COMMIT: the files that a secured cluster of the release stores, and what the release reads back
 * from them. Run as root: node --import tsx test/upgrade/record-state.ts COMMIT. See test/fixtures/README.md.
 */
import { spawnSync } from 'node:child_process';
import { cpSync, lstatSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import Sqlite from 'better-sqlite3';
import { savedFiles } from '../contract/images/saved-image.js';
import type { Json } from '../harness/api.mjs';
import { type Cluster, startCluster } from '../harness/cluster.mjs';
import { projectRoot, sweep } from '../harness/process.mjs';
import { PROVIDER_CA } from '../multihost/sso/provider.js';
import { tar } from '../unit/fetcher/archives.js';
import { ADMIN, ClusterClient, runCommand } from './cluster-client.js';
import { deployFullDefinitions } from './full-definitions.js';
import { OldFramework } from './old-framework.js';
import { addLeasesAndIngress } from './record-leases.js';
import { addProjectsAndBatchWork } from './record-projects.js';
import { addTeamsAndReleases, causeProblem } from './record-teams.js';
import { checkOutRelease, releaseOf } from './released.js';
import { SERVICES_ARGS, ServicesWorkload } from './services-workload.js';
import { readStoredKeys } from './stored-keys.js';
import {
  copyFixture,
  DOMAIN,
  fixtureDirectory,
  IMAGE_ROOTS,
  IMAGE_STORE,
  readFiles,
  readMaster,
  startStoredMaster,
  TEST_PASSWORD,
} from './stored-state.js';

const CENTURY_SECONDS = 100 * 365 * 86_400;
const SMALL = { cpus: 0.1, mem: 32, user: 'root' };
const SLEEP = 'exec sleep 100000';
const IMAGE = 'shop/tool:1';
/** What is copied into the fixture, relative to the cluster's directory. */
const STORED = ['master', 'agent/checkpoint', 'agent/security', IMAGE_STORE, 'client', 'backup'];
/** Lock files, reserved disk space and unpacked layers have no keys. */
const NOT_STORED = /\/(tree|trash|staging|[^/]*(lock|pid|-shm|-room))$/;

// Its own network and host name keep the bridge off this machine, and this machine's name out of the fixture.
if (process.env.MESOCTL_TEST_RECORDING !== '1') {
  const script = 'ip link set lo up && hostname localhost && MESOCTL_TEST_RECORDING=1 exec "$@"';
  const self = [process.execPath, ...process.execArgv, ...process.argv.slice(1)];
  process.exit(
    spawnSync('unshare', ['--net', '--uts', '--mount', 'sh', '-c', script, 'sh', ...self], { stdio: 'inherit' })
      .status ?? 1,
  );
}

const release = await checkOutRelease(releaseOf(process.argv[2]));
const { binPath, commit, dir: releaseDir, hasLeases, hasSecrets, hasTeams } = release;
if (spawnSync('git', ['diff', '--quiet', commit, '--', 'src', ':!*.md'], { cwd: projectRoot }).status !== 0)
  throw new Error(`src/ differs from ${commit}. The fixture must be read back by the release's own code`);

async function addAgents(cluster: Cluster, client: ClusterClient): Promise<Readonly<Record<string, Json>>> {
  const { scratchDir, master } = cluster;
  const tokenFile = join(scratchDir, 'join.token');
  const { created_token } = await client.callExtension(master, 'CREATE_TOKEN', {
    join: 'AGENT',
    ttl_seconds: CENTURY_SECONDS,
    uses: 10,
  });
  writeFileSync(tokenFile, created_token.secret, { mode: 0o600 });
  const registry = writeImageArchive(scratchDir);
  const add = (name: string, hostname: string, resources: string, ...args: string[]) =>
    cluster.addAgent({ binPath, name, resources, args: ['--token-file', tokenFile, '--hostname', hostname, ...args] });
  await Promise.all([
    add(
      'agent',
      'localhost',
      'cpus:8;mem:4096;disk:4096;ports:[31000-31099]',
      '--attributes',
      'rack:r1',
      '--domain',
      DOMAIN,
      '--docker-registry',
      registry,
    ),
    add('second', '127.0.0.4', 'cpus:0.2;mem:64;disk:32', '--attributes', 'disk:new'),
    add('drained', '127.0.0.2', 'cpus:0.01;mem:1;disk:1'),
    add('gone', '127.0.0.3', 'cpus:0.01;mem:1;disk:1'),
  ]);
  return client.until('all agents are registered', async () => {
    const { agents } = await client.call(master, 'GET_AGENTS');
    return (
      agents.length === 4 &&
      Object.fromEntries(agents.map(({ agent_info }: Json) => [agent_info.hostname, agent_info.id]))
    );
  });
}

/** Returns a directory for `--docker-registry`. The upper layer has an implied and an opaque directory. */
function writeImageArchive(scratchDir: string): string {
  const layers = [
    tar([
      { path: 'bin/busybox', data: readFileSync('/bin/busybox'), mode: 0o755 },
      { path: 'srv/old', data: 'old' },
    ]),
    tar([
      { path: 'srv/.wh..wh..opq', data: '' },
      { path: 'srv/new', data: 'new' },
    ]),
  ];
  const config = { Entrypoint: ['/bin/busybox'], Cmd: ['sleep', '100000'], Env: ['MODE=image'], WorkingDir: '/srv' };
  const file = join(scratchDir, 'registry', `${IMAGE}.tar`);
  mkdirSync(dirname(file), { recursive: true });
  writeFileSync(file, tar(savedFiles({ [IMAGE]: { layers, config } })));
  return join(scratchDir, 'registry');
}

/** Leaves a retired CA and a cross-signed one. An unfinished rotation would finish automatically after 30 days. */
async function rotateCa({ master }: Cluster, client: ClusterClient): Promise<void> {
  await client.run(binPath, ['security', 'rotate', '--wait']);
  await client.callExtension(master, 'ROTATE_AUTHORITY', { finish: true });
  // Without a restart, the services keep presenting a ticket of the retired CA for minutes.
  await master.restart();
  await client.leader();
}

async function addAccounts({ master }: Cluster, client: ClusterClient, agentId: Json): Promise<string> {
  const call = (type: string, payload: Json) => client.callExtension(master, type, payload);
  const limits = { roles: { names: ['shop', 'eng/%'] }, run_as: { names: ['www-data'] } };
  await call('SET_USER', { name: 'ann', create: true, level: 'OPERATE', password: TEST_PASSWORD, ...limits });
  await call('SET_USER', { name: 'chronos', create: true, level: 'FRAMEWORK' });
  await call('CREATE_TOKEN', { user: 'chronos', driver: true, ttl_seconds: CENTURY_SECONDS });
  await call('CREATE_TOKEN', { join: 'AGENT', replaces_agent: agentId.value, ttl_seconds: CENTURY_SECONDS });
  await client.json(master, 'POST', '/api/mesoctl/v1/login', { body: { user: 'ann', password: TEST_PASSWORD } });
  return (await call('CREATE_TOKEN', { user: ADMIN, ttl_seconds: 0 })).created_token.secret;
}

async function addOperatorSettings({ master }: Cluster, client: ClusterClient, agentIds: Json): Promise<void> {
  const call = (type: string, payload: Json) => client.call(master, type, payload);
  const machines = ['127.0.0.8', '127.0.0.9'].map((hostname) => ({ hostname, ip: '127.0.0.1' }));
  const unavailability = { start: { nanoseconds: 4e18 }, duration: { nanoseconds: 3.6e12 } };
  await call('UPDATE_WEIGHTS', { weight_infos: [{ role: 'shop', weight: 2.5 }] });
  await call('UPDATE_QUOTA', {
    quota_configs: [{ role: 'eng', guarantees: { cpus: { value: 1 } }, limits: { cpus: { value: 3 } } }],
  });
  await call('UPDATE_MAINTENANCE_SCHEDULE', { schedule: { windows: [{ machine_ids: machines, unavailability }] } });
  await call('START_MAINTENANCE', { machines: machines.slice(1) });
  await call('DRAIN_AGENT', { agent_id: agentIds['127.0.0.2'], max_grace_period: { seconds: 5 } });
  // It gets no tasks until a volume is moved to it.
  await call('DEACTIVATE_AGENT', { agent_id: agentIds['127.0.0.4'] });
  await call('MARK_AGENT_GONE', { agent_id: agentIds['127.0.0.3'] });
  const changes = [{ key: 'job/report', value: Buffer.from('nightly').toString('base64') }];
  await client.callExtension(master, 'STORE_WRITE', { namespace: 'chronos', changes });
}

/** Leaves a volume, a running task, a status update that is not acknowledged, and a disconnected and a removed framework. */
async function addFrameworks(client: ClusterClient, agentId: string): Promise<void> {
  const launch = ['task', 'launch', '--cpus', '0.1', '--mem', '32'];
  await client.run(binPath, [...launch, '--', 'true']);
  await client.run(binPath, [
    ...launch,
    '--detach',
    '--image',
    IMAGE,
    '--network',
    'bridge',
    '--publish',
    '80',
    '--env',
    'MODE=task',
  ]);
  const framework = await OldFramework.start(releaseDir, client);
  try {
    await framework.launch(agentId, 'with-volume', { hasVolume: true });
    await framework.launch(agentId, 'killed', { hasVolume: false });
  } finally {
    await framework.close();
  }
  await client.run(binPath, ['task', 'kill', 'killed', '--yes', '--no-wait']);
}

async function addServices(client: ClusterClient): Promise<void> {
  const note = { 'Mesoctl-Message': 'recorded for a fixture' };
  const send = (method: string, path: string, body: Json = {}) => client.services(method, path, body, note);
  const reach = (path: string, isReached: (document: Json) => boolean) =>
    client.until(`${path} reaches its state`, async () => {
      const document = await client.services('GET', `/mesoctl/v1/${path}`);
      if (!isReached(document)) throw new Error(JSON.stringify(document));
      return document;
    });
  const isRunning = ({ state }: Json) => state === 'running';
  await ServicesWorkload.deploy(client);
  await deployFullDefinitions(client);
  for (const mem of [64, 96, 128]) await send('PATCH', '/v2/apps/full/host?force=true', { mem });

  // A canary that is paused, besides the canary of the workload that waits for promotion.
  const rollout = { canary: 1, minHealthySeconds: 0, deadlineSeconds: CENTURY_SECONDS };
  await send('POST', '/v2/apps', {
    ...SMALL,
    id: '/paused',
    cmd: SLEEP,
    constraints: [['rack', 'MAX_PER', '5']],
    rollout,
  });
  await reach('apps/paused', isRunning);
  await send('PATCH', '/v2/apps/paused', { env: { VERSION: '2' } });
  await reach('apps/paused', (app) => app.rollout?.state === 'awaiting');
  await send('POST', '/mesoctl/v1/rollouts/paused', { action: 'pause' });

  // A spare volume.
  await send('PATCH', '/v2/apps/shop/db', { instances: 2 });
  await reach('apps/shop/db', (app) => isRunning(app) && app.ready === 2);
  await send('PATCH', '/v2/apps/shop/db', { instances: 1 });
  await reach('apps/shop/db', (app) => isRunning(app) && app.instances.length === 1);

  // A pod in a bridge network, with a volume and a container that has finished.
  const container = (name: string, shell: string) => ({
    name,
    exec: { command: { shell } },
    resources: { cpus: 0.1, mem: 32 },
  });
  const containers = [
    { ...container('main', SLEEP), volumeMounts: [{ name: 'data', mountPath: 'data' }] },
    container('setup', 'true'),
  ];
  const volumes = [{ name: 'data', persistent: { size: 16 } }];
  await send('POST', '/v2/pods', {
    id: '/bridged',
    user: 'root',
    networks: [{ mode: 'container/bridge' }],
    containers,
    volumes,
  });
  await reach('apps/bridged', (app) => isRunning(app) && app.instances[0]?.ends?.length === 1);

  await send('PUT', '/mesoctl/v1/jobs/finished', { id: 'finished', run: { ...SMALL, cmd: 'exit 3' } });
  await send('POST', '/mesoctl/v1/jobs/finished/runs');
  await reach('jobs/finished', ({ runs }) => runs[0].state === 'failed');
  await send('POST', '/mesoctl/v1/jobs/finished/runs', { args: ['true'], env: { MODE: 'once' } });
  await reach('jobs/finished', ({ runs }) => runs[0].state === 'succeeded');
  await send('POST', '/mesoctl/v1/jobs/finished/runs', { args: ['sleep', '100000'] });
  const { runs } = await reach('jobs/finished', (job) => job.runs[0].state === 'running');
  await send('POST', `/v1/jobs/finished/runs/${runs[0].id}/actions/stop`);
  await reach('jobs/finished', (job) => job.runs[0].state === 'stopped');

  // Only this job has an enabled schedule. It fits on no agent, and stored-state.ts ignores its runs.
  await send('POST', '/mesoctl/v1/jobs/report/suspend');
  await send('PUT', '/mesoctl/v1/jobs/scheduled', {
    id: 'scheduled',
    run: { cmd: 'true', cpus: 1000 },
    schedule: { cron: '0 2 29 2 *' },
  });
}

async function addContexts({ master, scratchDir }: Cluster, token: string): Promise<void> {
  const env = { XDG_CONFIG_HOME: join(scratchDir, 'client') };
  const ca = join(master.workDir, 'security/ca.pem');
  await runCommand(binPath, ['context', 'add', 'lab', '--master', master.address, '--use'], { env });
  await runCommand(binPath, ['login', '--ca', ca, '--token-file', '-'], { env, stdin: token });
  const guards = ['--readonly', '--ask-name', '--bar', 'red'];
  await runCommand(binPath, ['context', 'add', 'prod', '--master', '127.0.0.1:1,127.0.0.1:2', ...guards], { env });
}

async function addBackups({ master, scratchDir }: Cluster, client: ClusterClient): Promise<void> {
  const backup = join(scratchDir, 'backup');
  mkdirSync(backup, { recursive: true });
  await runCommand(binPath, ['security', 'export', '--work-dir', master.workDir, '--out', join(backup, 'cluster.pem')]);
  await client.run(binPath, ['master', 'snapshot', 'save', join(backup, 'registry.snapshot')]);
}

async function recordFiles(fixture: string): Promise<void> {
  const args = [
    '--security',
    'required',
    '--name',
    'm1',
    '--hostname',
    'localhost',
    '--domain',
    DOMAIN,
    ...SERVICES_ARGS,
  ];
  const providerCa = join(tmpdir(), `mesoctl-provider-${process.pid}.pem`);
  writeFileSync(providerCa, PROVIDER_CA.certificate);
  const cluster = await startCluster({
    agents: 0,
    master: { binPath, args, env: { SSL_CERT_FILE: providerCa }, deadlineMs: 300_000 },
    agent: { deadlineMs: 300_000 },
  });
  try {
    const client = await ClusterClient.createAdmin(cluster);
    await rotateCa(cluster, client);
    const agentIds = await addAgents(cluster, client);
    const token = await addAccounts(cluster, client, agentIds.localhost);
    await addOperatorSettings(cluster, client, agentIds);
    if (hasTeams) await causeProblem(client);
    await addContexts(cluster, token);
    await addFrameworks(client, agentIds.localhost.value);
    await addServices(client);
    const recording = { binPath, scratchDir: cluster.scratchDir, image: IMAGE };
    if (hasSecrets) await addProjectsAndBatchWork(client, recording);
    if (hasTeams) await addTeamsAndReleases(client, recording);
    if (hasLeases) await addLeasesAndIngress(client, recording);
    await addBackups(cluster, client);
    // Until it is flushed, an image is valid only in the boot that pulled it.
    const images = join(cluster.scratchDir, IMAGE_STORE, 'images.json');
    await client.until('the image store is flushed', () => !readFileSync(images, 'utf8').includes('unflushedIn'));
    // An orderly shutdown would record that the services disconnected, and their failover timeout would pass in a year.
    await cluster.master.kill();
    await Promise.all(cluster.agents.map((agent) => agent.stop()));
    rmSync(fixture, { recursive: true, force: true });
    const filter = (path: string) =>
      !NOT_STORED.test(path) && (lstatSync(path).isFile() || lstatSync(path).isDirectory());
    for (const path of hasLeases ? [...STORED, IMAGE_ROOTS] : STORED)
      cpSync(join(cluster.scratchDir, path), join(fixture, path), { recursive: true, filter });
  } finally {
    // The network namespaces of the bridged containers are mounted there.
    spawnSync('umount', ['--recursive', '--lazy', join(cluster.scratchDir, 'agent/runtime/networks')]);
    await cluster.stop();
    rmSync(providerCa);
  }
}

/** The agent reserves megabytes of disk space as free pages, and reserves them again at every start. */
function shrinkDatabases(fixture: string): void {
  const database = new Sqlite(join(fixture, 'agent/checkpoint/agent.sqlite'));
  database.exec('VACUUM');
  database.close();
  // Closing the database moves the killed master's write-ahead log into it.
  const registry = new Sqlite(join(fixture, 'master/registry/registry.sqlite'));
  registry.pragma('wal_checkpoint(TRUNCATE)');
  registry.close();
}

async function recordReport(fixture: string): Promise<void> {
  const copy = copyFixture(commit);
  try {
    const files = await readFiles(copy, binPath);
    const master = await startStoredMaster(copy, binPath);
    const report = { ...files, ...(await readMaster(copy, master).finally(() => master.stop())) };
    writeFileSync(join(fixture, 'reported.json'), `${JSON.stringify(report, undefined, 1)}\n`);
    writeFileSync(join(fixture, 'stored-keys.json'), `${JSON.stringify(readStoredKeys(), undefined, 1)}\n`);
  } finally {
    await sweep(copy);
  }
}

if (!process.argv.includes('--report-only')) await recordFiles(fixtureDirectory(commit));
shrinkDatabases(fixtureDirectory(commit));
await recordReport(fixtureDirectory(commit));
