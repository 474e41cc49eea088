/**
 * Reads a copy of test/fixtures/state-COMMIT. The recording script saves what these functions return with the release, and
 * released-state.test.ts compares that with what they return today. Results are plain JSON and do not depend on the date.
 * Internal objects are read field by field, so that a field whose stored key is no longer found comes back as missing.
 */
import { chmodSync, cpSync, existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { systemClock } from '../../src/base/system/clock.js';
import { loadOrCreateExecutorJwtKey } from '../../src/daemon/agent/auth/executor-key.js';
import { checkpointDirectory } from '../../src/daemon/agent/checkpoint/location.js';
import { SqliteCheckpointStore } from '../../src/daemon/agent/checkpoint/sqlite-store.js';
import { ImageRoots } from '../../src/daemon/agent/images/image-roots.js';
import { readKeys } from '../../src/daemon/auth/nodes/key-files.js';
import { readSecurityFile } from '../../src/daemon/auth/nodes/security-file.js';
import { servicesMarkerPath } from '../../src/daemon/master/services-choice.js';
import { PrivatePortStore } from '../../src/runtime/network/private-port-store.js';
import { ScopeStore } from '../../src/runtime/network/scope-store.js';
import { ImageList } from '../../src/runtime/provision/store/image-list.js';
import { ImageUses } from '../../src/runtime/provision/store/image-uses.js';
import { readLayerMetadata } from '../../src/runtime/provision/store/layer-metadata.js';
import type { Trash } from '../../src/runtime/provision/store/trash.js';
import { ContainerStateStore } from '../../src/runtime/state/container-state-store.js';
import type { Json } from '../harness/api.mjs';
import { type Daemon, startMaster } from '../harness/cluster.mjs';
import { projectRoot } from '../harness/process.mjs';
import { silentLogger } from '../unit/http/fixture.js';
import { ClusterClient, runCommand } from './cluster-client.js';
import { LOGINS_FILE, readDatedState } from './dated-state.js';
import { SERVICES_ARGS } from './services-workload.js';
import { withRegistry } from './stored-registry.js';

/** The password of the account `ann`. */
export const TEST_PASSWORD = 'throwaway test password';
export const DOMAIN = JSON.stringify({ fault_domain: { region: { name: 'europe' }, zone: { name: 'a' } } });
/** Tokens with a shorter lifetime expire during the life of the fixture. */
const LONG_LIVED_SECONDS = 50 * 365 * 86_400;
export const IMAGE_STORE = 'agent/images';
export const IMAGE_ROOTS = 'agent/image-roots.json';
export const LOST_INGRESS = 'edge-1';

export function fixtureDirectory(commit: string): string {
  return join(projectRoot, `test/fixtures/state-${commit}`);
}

/** Returns the contents of an `--env-file` for the repository in a fixture. */
export function resticSettings(directory: string): string {
  return `RESTIC_REPOSITORY=${directory}/backup/restic\nRESTIC_PASSWORD=throwaway-test-password\n`;
}

/** Whether the fixture has what record-teams.ts adds. */
function hasTeams(copy: string): boolean {
  return existsSync(join(copy, LOGINS_FILE));
}

/** Whether the fixture has what record-leases.ts adds. The same release began to store the image roots. */
function hasLeases(copy: string): boolean {
  return existsSync(join(copy, IMAGE_ROOTS));
}

/** Returns a temporary copy. Git does not keep file modes, and the daemons reject keys that other users can read. */
export function copyFixture(commit: string): string {
  const copy = mkdtempSync(join(tmpdir(), 'mesoctl-test-'));
  cpSync(fixtureDirectory(commit), copy, { recursive: true });
  for (const entry of readdirSync(copy, { recursive: true, withFileTypes: true }))
    chmodSync(join(entry.parentPath, entry.name), entry.isDirectory() ? 0o700 : 0o600);
  return copy;
}

/** Call it before `startStoredMaster`, which changes the registry. */
export async function readFiles(copy: string, binPath: string): Promise<Json> {
  return toJson({
    registry: {
      ...readRegistry(join(copy, 'master')),
      hasServices: existsSync(servicesMarkerPath(join(copy, 'master'))),
    },
    keys: readKeyFiles(copy),
    checkpoint: await readCheckpoint(join(copy, 'agent')),
    containers: readContainers(join(copy, 'agent')),
    scopes: readScopes(join(copy, 'agent')),
    images: await readImages(join(copy, IMAGE_STORE)),
    imageNeeds: await readImageNeeds(join(copy, IMAGE_ROOTS)),
    contexts: await readContexts(copy, binPath),
    snapshot: await restoreSnapshot(copy, binPath),
    privatePorts: readPrivatePorts(join(copy, 'agent')),
    ...(hasTeams(copy) && (await readDatedState(copy))),
  });
}

function readRegistry(workDir: string): Json {
  return withRegistry(workDir, (machine, store) => {
    const { identity, stored } = store.load();
    const state = machine.readState();
    const { agents, unreachable, gone, tombstones, weights, deactivated, machines, schedule, quotas } = state;
    return toJson({
      raft: [
        identity.memberId,
        Object.values(identity.bootstrapState),
        stored.hardState.term,
        stored.base.configuration.voters,
      ],
      ...{ agents, unreachable, gone, tombstones, weights, deactivated, machines, schedule, quotas },
      frameworks: Array.from(state.frameworks, ([id, { info, disconnectedAt }]) => ({ id, info, disconnectedAt })),
      minimumCapabilities: state.minimumCapabilities,
    });
  });
}

function readKeyFiles(copy: string): Json {
  const [master, agent] = ['master', 'agent'].map((name) => {
    const { certificate, key, authorities, authority, vouchers } = readKeys(join(copy, name)) ?? {};
    return { certificate, key, authorities, vouchers, signer: [authority?.certificate, authority?.key] };
  });
  const { authority, authorities } = readSecurityFile(join(copy, 'backup/cluster.pem'));
  return { master, agent, exported: { authorities, signer: [authority.certificate, authority.key] } };
}

async function readCheckpoint(workDir: string): Promise<Json> {
  const directory = checkpointDirectory(workDir);
  const store = new SqliteCheckpointStore(directory);
  try {
    const { agent, frameworks, executors, tasks, updates, containers, resources, operations } = await store.load();
    const executorKey = await loadOrCreateExecutorJwtKey(undefined, directory);
    return { agent, frameworks, executors, tasks, updates, containers, resources, operations, executorKey };
  } finally {
    await store.close();
  }
}

/** The names of the parts are pinned here, and their content by stored-keys.ts. */
function readContainers(workDir: string): Json {
  const files = new ContainerStateStore(join(checkpointDirectory(workDir), 'containers'));
  const parts = ['environment', 'network', 'network-guest'];
  return Object.fromEntries(parts.map((name) => [name, files.section(name, (content) => content).all()]));
}

function readScopes(workDir: string): Json {
  const directory = join(checkpointDirectory(workDir), 'scopes');
  const store = new ScopeStore(directory, silentLogger);
  store.load();
  const keys = existsSync(directory) ? readdirSync(directory) : [];
  return Object.fromEntries(keys.map((key) => [key, store.servicesOf(key)]));
}

function readPrivatePorts(workDir: string): Json {
  const store = new PrivatePortStore(join(checkpointDirectory(workDir), 'private-ports.json'), silentLogger);
  store.load();
  return store.rules;
}

async function readImages(storeDir: string): Promise<Json> {
  const [layersDir, usesDir, changesDir] = ['layers', 'uses', 'changes'].map((name) => join(storeDir, name)) as [
    string,
    string,
    string,
  ];
  const list = new ImageList(storeDir);
  await list.load('another boot');
  const images = list
    .all()
    .map(({ names, digest, layers, bytes, directories, createdAtMs, pulledAtMs, lastUsedAtMs, runtime }) => ({
      ...{ names, digest, bytes, createdAtMs, pulledAtMs, lastUsedAtMs },
      runtime: [runtime.entrypoint, runtime.cmd, runtime.environment, runtime.workingDir],
      directories: directories.map(({ path, mode, uid, gid }) => ({ path, mode, uid, gid })),
      layers: layers.map((diffId) => {
        const { bytes, implied, opaque, attributes } = readLayerMetadata(layersDir, diffId);
        return { diffId, bytes, implied, opaque, attributes };
      }),
    }));
  mkdirSync(changesDir);
  const containerIds = readdirSync(usesDir)
    .sort()
    .map((file) => file.replace(/\.json$/, ''));
  const uses = new ImageUses({ usesDir, layersDir, changesDir, trash: {} as Trash });
  await uses.recover(new Set(containerIds));
  const containers = containerIds.map((id) => {
    const use = uses.find(id);
    return {
      id,
      name: use?.name,
      digest: use?.digest,
      layers: use?.root.layers.map((path) => path.replace(storeDir, '')),
    };
  });
  return { images, containers };
}

async function readImageNeeds(file: string): Promise<Json> {
  const unknown = () => undefined;
  const roots = new ImageRoots({ file, clock: systemClock, logger: silentLogger, view: unknown, digestOf: unknown });
  await roots.load();
  return roots.findNeeds();
}

async function readContexts(copy: string, binPath: string): Promise<Json> {
  const env = { XDG_CONFIG_HOME: join(copy, 'client') };
  return JSON.parse((await runCommand(binPath, ['context', 'list', '--json'], { env })).replaceAll(copy, ''));
}

async function restoreSnapshot(copy: string, binPath: string): Promise<Json> {
  const workDir = join(copy, 'restored');
  const target = ['--work-dir', workDir, '--name', 'm1', '--raft-address', '127.0.0.1:5060', '--confirm', 'm1'];
  await runCommand(binPath, ['master', 'snapshot', 'restore', join(copy, 'backup/registry.snapshot'), ...target]);
  const { agents, weights, quotas, schedule } = readRegistry(workDir);
  return { agents, weights, quotas, schedule, hasServices: existsSync(servicesMarkerPath(workDir)) };
}

/** No agent runs, so the master and the services report only what they have read from the work directory. */
export function startStoredMaster(copy: string, binPath: string): Promise<Daemon> {
  const args = ['--name', 'm1', '--hostname', 'localhost', '--ip', '127.0.0.1', '--domain', DOMAIN, ...SERVICES_ARGS];
  // The wall clock stands at the end of the recording. Otherwise the services would drop the outcomes of an array after a week,
  // and stop reporting instances as ready after 15 s without their agent.
  const { time } = JSON.parse(readFileSync(join(copy, 'master/audit.log'), 'utf8').trim().split('\n').at(-1) ?? '');
  const env = { STOPPED_CLOCK_MS: String(new Date(time).getTime() + 60_000) };
  const nodeArgs = ['--require', join(projectRoot, 'test/upgrade/stopped-clock.cjs')];
  return startMaster({ scratchDir: copy, binPath, args, env, nodeArgs });
}

/** Uses the CA and the token that `mesoctl login` stored. */
export async function readMaster(copy: string, master: Daemon): Promise<Json> {
  const config = join(copy, 'client/mesoctl');
  const fileOf = (key: string) =>
    join(config, new RegExp(`${key}: (.+)`).exec(readFileSync(join(config, 'config.yaml'), 'utf8'))?.[1] ?? '');
  const client = new ClusterClient(
    { masters: [master], logs: () => master.log() },
    { caFile: fileOf(' ca'), tokenFile: fileOf('token_file'), mayHaveExpired: true },
  );
  // Until then, the lease names the port of the recorded cluster.
  const log = join(copy, 'master.log');
  await client.until('the services take over', () => readFileSync(log, 'utf8').includes('"records":'));
  await client.untilServicesRespond();
  return toJson({
    accounts: await readAccounts(client, master),
    operator: await readOperatorSettings(client, master),
    secrets: await readSecrets(client, master),
    ...(await readServices(client)),
    ...(hasTeams(copy) && (await readTeamsAndProjects(client, master))),
    ...(hasLeases(copy) && { ...(await readNativeDocuments(client)), ingresses: await readLostIngress(client) }),
  });
}

async function readAccounts(client: ClusterClient, master: Daemon): Promise<Json> {
  const { nodes } = await client.callExtension(master, 'LIST_NODES');
  const signIn = await client.request(master, 'POST', '/api/mesoctl/v1/login', {
    body: { user: 'ann', password: TEST_PASSWORD },
  });
  return {
    whoami: (await client.callExtension(master, 'WHOAMI')).whoami,
    // dated-state.ts reads the accounts of single sign-on.
    users: (await client.callExtension(master, 'LIST_USERS')).users.filter(({ external }: Json) => !external),
    tokens: (await client.callExtension(master, 'LIST_TOKENS', {})).tokens.filter(
      ({ created_at, expires_at = Number.POSITIVE_INFINITY }: Json) => expires_at - created_at > LONG_LIVED_SECONDS,
    ),
    passwordLogin: signIn.status,
    authorities: nodes.authorities,
    // The master renews its own certificate once that is old.
    nodes: nodes.nodes.map((node: Json) => (node.role === 'MASTER' ? { role: node.role, id: node.id } : node)),
  };
}

/** Decrypts every retained version. */
async function readSecrets(client: ClusterClient, master: Daemon): Promise<Json> {
  const { secrets = [] } = await client.callExtension(master, 'LIST_SECRETS', {});
  const read = async (name: string, version: number) =>
    (await client.callExtension(master, 'READ_SECRET', { name, version })).secret_value;
  const values = secrets.flatMap(({ name, versions }: Json) =>
    versions.map(({ version }: Json) => read(name, version)),
  );
  return { list: secrets, values: await Promise.all(values) };
}

async function readOperatorSettings(client: ClusterClient, master: Daemon): Promise<Json> {
  const { entries } = (await client.callExtension(master, 'STORE_READ', { namespace: 'chronos' })).store_entries;
  return {
    weights: await client.call(master, 'GET_WEIGHTS'),
    quota: await client.call(master, 'GET_QUOTA'),
    schedule: await client.call(master, 'GET_MAINTENANCE_SCHEDULE'),
    machines: await client.call(master, 'GET_MAINTENANCE_STATUS'),
    agents: await client.call(master, 'GET_AGENTS'),
    store: entries,
  };
}

async function readTeamsAndProjects(client: ClusterClient, master: Daemon): Promise<Json> {
  const call = (type: string, payload?: Json) => client.callExtension(master, type, payload);
  const { provider, ci_audience } = (await call('GET_SSO')).sso;
  const { receivers, destinations } = (await call('LIST_RECEIVERS')).notifications;
  const paths = ['projects', 'releases/notes', 'releases/notes/2', 'releases/blog/1', 'volumes'];
  const read = async (path: string) => [path, await client.services('GET', `/mesoctl/v2/${path}`)];
  return {
    teams: await call('LIST_TEAMS'),
    sso: { provider, ci_audience },
    notifications: { destinations, receivers: receivers.map((one: Json) => ({ ...one, delivery: undefined })) },
    pushedImages: { ...(await call('LIST_IMAGES', {})), ...(await client.services('GET', '/mesoctl/v1/image-uses')) },
    projects: Object.fromEntries(await Promise.all(paths.map(read))),
  };
}

/** Reads what only the native API shows: a project's definition and releases, and the leases, which a renewal returns. */
async function readNativeDocuments(client: ClusterClient): Promise<Json> {
  const read = (path: string) => client.services('GET', `/mesoctl/v2/${path}`);
  const renew = (kind: string, name: string) =>
    client.services('POST', '/mesoctl/v2/actions', { kind, name, action: 'renew' });
  const [leasedRun] = (await read('runs?job=leased-run')).items;
  return {
    ledger: [(await read('projects/ledger')).definition, await read('releases/ledger')],
    leases: [await renew('job', 'leased'), await renew('run', leasedRun.id)],
  };
}

/** The API returns no record of a lost ingress, but counts those that it forgets. */
function readLostIngress(client: ClusterClient): Promise<Json> {
  return client.services('DELETE', `/mesoctl/v1/ingresses/${LOST_INGRESS}`);
}

async function readServices(client: ClusterClient): Promise<Json> {
  const endpoint = await client.findServices();
  const read = (path: string) => client.json(endpoint, 'GET', path);
  const readAll = async (paths: readonly string[]) =>
    Object.fromEntries(await Promise.all(paths.map(async (path) => [path, await read(path)])));
  const appIds: readonly string[] = (await read('/mesoctl/v1/apps')).apps.map(({ id }: Json) => id);
  const { jobs } = await read('/mesoctl/v1/jobs');
  const jobIds: readonly string[] = jobs.map(({ spec }: Json) => spec.id);
  const embed = 'embed=activeRuns&embed=schedules&embed=history';
  return {
    frameworkId: (await read('/v2/info')).frameworkId,
    apps: await readAll([...appIds.flatMap((id) => [`/mesoctl/v1/apps${id}`, `/mesoctl/v1/histories${id}`])]),
    marathon: await readAll([
      '/v2/apps',
      '/v2/pods',
      '/v2/pods/::status',
      '/v2/tasks',
      '/v2/groups/team',
      '/v2/deployments',
    ]),
    extensions: await readAll(
      ['routes', 'volumes', 'secret-uses', 'features/used'].map((path) => `/mesoctl/v1/${path}`),
    ),
    members: await readAll(
      jobs.flatMap(({ spec, runs }: Json) =>
        spec.run.array === undefined
          ? []
          : runs.map(({ id }: Json) => `/mesoctl/v1/jobs/${spec.id}/runs/${id}/members`),
      ),
    ),
    // The runs of the job with an enabled schedule depend on the date.
    scheduledJob: (await read('/mesoctl/v1/jobs/scheduled')).spec,
    jobs: await readAll(
      jobIds.filter((id) => id !== 'scheduled').flatMap((id) => [`/mesoctl/v1/jobs/${id}`, `/v1/jobs/${id}?${embed}`]),
    ),
  };
}

function toJson(value: unknown): Json {
  const text = JSON.stringify(value, function (this: Json, key, converted) {
    const original = this[key];
    // The services compute the first from the current date, and reset the second when they take over.
    if (key === 'nextRunAt' || key === 'progressAt') return undefined;
    // These two are not stored. They are derived from the other fields, and their wording may change.
    if (key === 'verdict' || key === 'autoscaling') return undefined;
    if (typeof original === 'bigint') return String(original);
    if (original instanceof Uint8Array) return Buffer.from(original).toString('base64');
    return typeof original === 'object' && original?.[Symbol.iterator] !== undefined ? [...original] : converted;
  });
  return JSON.parse(text);
}
