/** Backs up, restores, moves, rescues and deletes volumes with `mesoctl volume`, on one cluster with two agents. */
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { type ClientRequest, request } from 'node:http';
import { join } from 'node:path';
import { execa } from 'execa';
import { afterAll, beforeAll, expect } from 'vitest';
import { assertPresent } from '../../src/base/assert.js';
import { OperatorClient } from '../../src/client/operator-client.js';
import { encodeTarHeader } from '../../src/runtime/archive/tar-writer.js';
import { FRAMEWORK_ID_DIGITS, FRAMEWORK_ID_PREFIX } from '../../src/wire/app-reservations.js';
import type * as mesos from '../../src/wire/gen/mesos.js';
import { CommandHost } from '../e2e/cli-process.js';
import { API_POLL, requestApi, type ServicesCluster, startServicesCluster } from '../e2e/services-fixture.js';
import type { Daemon } from '../harness/cluster.mjs';
import { mesoctlPath, until } from '../harness/process.mjs';
import { schemaErrors } from '../harness/schemas.js';
import { createSteps } from '../harness/steps.js';
import { tar } from '../unit/fetcher/archives.js';

interface Volume {
  readonly name: string;
  readonly id: string;
  readonly agent_id: string;
  readonly state: string;
  readonly directory: string;
}

const step = createSteps();
const commands = new CommandHost();
let cluster: ServicesCluster;
let operator: OperatorClient;
let first: Volume;
let otherAgentId: string;

const env = () => ({ MESOCTL_MASTER: cluster.master.address });
const run = (...args: string[]) => commands.run(['volume', ...args], env());
const path = (name: string) => join(cluster.scratchDir, name);
const api = (route: string, body?: object, method?: string) => requestApi(cluster.apis[0] ?? '', route, body, method);
const read = ({ directory }: Volume, name: string) => readFileSync(join(directory, name), 'utf8');
const show = (reference: string) => json<Volume>('show', reference);
const list = (...args: string[]) => json<Volume[]>('list', ...args);
const refusal = (status: number, text: string) => ({ status, stderr: expect.stringContaining(text) });
const agentOf = ({ directory }: Volume): Daemon =>
  assertPresent(
    cluster.agents.find(({ workDir }) => directory.startsWith(`${workDir}/`)),
    'an agent has the volume',
  );
const stagedOn = ({ workDir }: Daemon) => readdirSync(join(workDir, 'volumes/imports'));

async function json<T>(verb: string, ...args: string[]): Promise<T> {
  const { status, stderr, stdout } = await run(verb, ...args, '--json');
  expect(status, stderr).toBe(0);
  expect(schemaErrors(`volume-${verb === 'delete' ? 'list' : verb}`, JSON.parse(stdout))).toEqual([]);
  return JSON.parse(stdout);
}

function untilStates(reference: string, ...states: string[]): Promise<unknown> {
  const matches = async () =>
    (await list(reference))
      .map(({ state }) => state)
      .sort()
      .join() === states.join();
  return until(`the volumes of ${reference} are [${states}]`, matches, API_POLL);
}

/** The task copies the file `value` to `seen`, which shows the data that it started with. */
function createApp(id: string, instances: number, names: readonly string[]): Promise<unknown> {
  const volumes = names.map((containerPath) => ({ containerPath, mode: 'RW', persistent: { size: 10 } }));
  const cmd = 'cat data/value >data/tmp; mv data/tmp data/seen; exec sleep 1000';
  return api('/v2/apps', { id, cmd, instances, cpus: 0.01, mem: 32, container: { type: 'MESOS', volumes } });
}

const scale = (instances: number) => api('/v2/apps/db?force=true', { instances }, 'PUT');

function untilSeen(volume: Volume, value: string): Promise<unknown> {
  return until(
    `a task has read "${value}"`,
    () => existsSync(join(volume.directory, 'seen')) && read(volume, 'seen') === value,
  );
}

/** Sends an archive without its end marker, and leaves the request open. */
async function startImport(volume: Volume, value: string): Promise<ClientRequest> {
  const query = new URLSearchParams({ role: 'marathon', id: volume.id, replace: 'true' });
  const upload = request(`${agentOf(volume).url}/volumes/import?${query}`, {
    method: 'PUT',
    headers: { Expect: '100-continue' },
  });
  await once(
    upload.on('error', () => undefined),
    'continue',
  );
  upload.write(tar([{ path: 'value', data: value }], { end: false }));
  return upload;
}

async function createVolume(id: string, labels: Record<string, string>): Promise<void> {
  const agent_id = { value: otherAgentId };
  const reservation = {
    type: 'DYNAMIC',
    role: 'marathon',
    labels: { labels: Object.entries(labels).map(([key, value]) => ({ key, value })) },
  } as const;
  const resource: mesos.Resource = { name: 'disk', type: 'SCALAR', scalar: { value: 5 }, reservations: [reservation] };
  const disk = { persistence: { id }, volume: { container_path: 'data', mode: 'RW' } } as const;
  await operator.call({ type: 'RESERVE_RESOURCES', reserve_resources: { agent_id, resources: [resource] } });
  await operator.call({ type: 'CREATE_VOLUMES', create_volumes: { agent_id, volumes: [{ ...resource, disk }] } });
  await until(`${id} exists`, async () => (await list(id)).length > 0 && (await show(id)).directory !== null, API_POLL);
}

beforeAll(async () => {
  cluster = await startServicesCluster({ agents: 2 });
  operator = new OperatorClient({ masters: [{ host: cluster.master.ip, port: cluster.master.port }] });
  await createApp('/db', 1, ['data']);
  await untilStates('db', 'in-use');
  first = await show('db');
  await untilSeen(first, '');
  const ids = (await operator.getAgents()).map(({ agent_info }) => agent_info.id?.value);
  otherAgentId = ids.find((id) => id !== first.agent_id) ?? '';
}, 180_000);

afterAll(async () => {
  operator?.close();
  await commands.stop();
  await cluster?.stop();
});

step('shows a volume that a task uses, and refuses to export or delete it', async () => {
  expect((await run('list')).stdout).toMatch(
    /^APP +INSTANCE +HOST +PATH +SIZE +STATE +ROLE +BACKUP\ndb +\w{8} +\S+ +data +10M +in-use +marathon +-\n$/,
  );
  expect((await run('show', 'db')).stdout).toMatch(/^USED +\d.*%\)\nLAST WRITTEN +\d.*\nIN USE BY +task db\./m);
  expect(await run('export', 'db', path('db.tgz'))).toMatchObject(refusal(6, 'mesoctl app scale db 0'));
  expect(await run('delete', 'db', '--confirm', 'db')).toMatchObject(refusal(6, 'is in use'));
  const direct = await fetch(`${agentOf(first).url}/volumes/export?role=marathon&id=${encodeURIComponent(first.id)}`, {
    method: 'POST',
  });
  expect([direct.status, existsSync(path('db.tgz'))]).toEqual([409, false]);
});

step('backs up a stopped instance, and replaces its files only on request', async () => {
  await scale(0);
  await untilStates('db', 'spare');
  writeFileSync(join(first.directory, 'value'), 'backup');
  await json('export', 'db', path('db.tgz'));
  expect(statSync(path('db.tgz')).mode & 0o777).toBe(0o600);
  expect(String(execFileSync('tar', ['-xzOf', path('db.tgz'), './value']))).toBe('backup');
  expect(await run('export', 'db', path('db.tgz'))).toMatchObject(refusal(6, '--force'));
  writeFileSync(join(first.directory, 'later'), '');
  expect(await run('import', 'db', path('db.tgz'))).toMatchObject(refusal(6, '--replace'));
  await json('import', 'db', path('db.tgz'), '--replace');
  expect(readdirSync(first.directory).sort()).toEqual(['seen', 'value']);
});

step('warns when a move, an overwrite or a deletion drops the writes since an export', async () => {
  const scaleTo = async (instances: number) => {
    await api('/v2/apps/late?force=true', { instances }, 'PUT');
    await untilStates('late', instances === 0 ? 'spare' : 'in-use');
  };
  await createApp('/late', 1, ['data']);
  await untilStates('late', 'in-use');
  await scaleTo(0);
  const old = await show('late');
  await json('export', 'late', path('late.tgz'));
  const importWith = async (...flags: string[]) => (await run('import', 'late', path('late.tgz'), ...flags)).stderr;
  // The instance starts again only if the import clears this mark.
  expect((await api('/mesoctl/v1/volumes/restores', { ids: [old.id], isUnrestored: true })).ok).toBe(true);
  expect(await importWith('--replace')).not.toContain('Warning');
  for (const instances of [1, 0]) await scaleTo(instances);
  expect(await importWith('--replace')).toMatch(/was used after the export.*were overwritten/);
  for (const instances of [1, 0]) await scaleTo(instances);
  const moved = await importWith('--agent', old.agent_id === otherAgentId ? first.agent_id : otherAgentId);
  expect(moved).toContain('was used after the export, and has the only copy');
  expect(moved).not.toContain('volume delete');
  expect((await run('delete', old.name, '--confirm', 'late')).stderr).toContain('writes that no other volume has');
  await api('/v2/apps/late?force=true', {}, 'DELETE');
  await until('late has no volumes', async () => (await list()).length === 1, API_POLL);
});

step('gives a single task only the volume that it names, and names that task while the instance waits', async () => {
  const launch = async (name: string, ...more: mesos.Resource[]) => {
    const resources = Object.entries({ cpus: 0.01, mem: 32 }).map(([key, value]) => ({
      name: key,
      type: 'SCALAR',
      scalar: { value },
    }));
    const task = { name, task_id: { value: name }, agent_id: { value: '' }, command: { value: 'sleep 1000' } };
    writeFileSync(path('task.json'), JSON.stringify({ ...task, resources: [...resources, ...more] }));
    return commands.run(['task', 'launch', '-d', '--role', 'marathon', '--file', path('task.json')], env());
  };
  const { status, stderr, stdout } = await launch('inspect', {
    name: 'disk',
    type: 'SCALAR',
    scalar: { value: 10 },
    reservations: [{ type: 'DYNAMIC', role: 'marathon' }],
    disk: { persistence: { id: first.id }, volume: { container_path: 'data', mode: 'RW' } },
  });
  expect(status, stderr).toBe(0);
  const id = stdout.trim();
  const { resources = [] } = (await operator.getTasks()).tasks?.find(({ task_id }) => task_id.value === id) ?? {};
  expect(resources.filter(({ reservations }) => reservations?.length).map(({ name }) => name)).toEqual(['disk']);
  await scale(1);
  const isWaiting = async () => (await (await api('/mesoctl/v2/apps/db')).json()).verdict.code === 'volume-unavailable';
  await until('db waits for its volume', isWaiting, API_POLL);
  expect(JSON.parse((await commands.run(['why', 'app', 'db', '--json'], env())).stdout)).toMatchObject({
    summary: expect.stringContaining(`Task ${id} of framework "mesoctl task launch inspect" occupies its reservation`),
    commands: [`mesoctl task kill ${id}`],
  });
  expect(await commands.run(['task', 'kill', id, '--yes'], env())).toMatchObject({ status: 0 });
  await untilSeen(first, 'backup');
  await scale(0);
  await untilStates('db', 'spare');
  writeFileSync(join(first.directory, 'seen'), '');
});

step('keeps the data after an oversized import, a disconnect and an agent crash', async () => {
  const agent = agentOf(first);
  const huge = { type: '0', path: 'value', linkPath: '', size: 1e14, mode: 0, uid: 0, gid: 0, mtimeNs: 0n };
  writeFileSync(path('big.tar'), Buffer.concat([encodeTarHeader(huge), Buffer.alloc(11 << 20)]));
  expect(await run('import', 'db', path('big.tar'), '--replace')).toMatchObject(refusal(6, 'enlarge the volume'));
  const isIdle = async () =>
    stagedOn(agent).length === 0 && !(await (await fetch(`${agent.url}/volumes`)).text()).includes('used_by');
  (await startImport(first, 'disconnected')).destroy();
  await until('the import is discarded', isIdle, API_POLL);
  await startImport(first, 'crashed');
  await agent.kill();
  expect(stagedOn(agent)).toHaveLength(1);
  await agent.restart();
  await until('the import is discarded', isIdle, API_POLL);
  expect(read(first, 'value')).toBe('backup');
});

step('holds a task back until an import has finished', async () => {
  const upload = await startImport(first, 'restored');
  expect(await run('export', 'db', path('second.tar'))).toMatchObject(refusal(6, 'in use by a running import'));
  await scale(1);
  await until(
    'the task waits',
    async () => (await (await api('/mesoctl/v1/apps/db')).text()).includes('Waiting for the export or import'),
    API_POLL,
  );
  upload.end(tar([]));
  await untilSeen(first, 'restored');
  await scale(0);
  await untilStates('db', 'spare');
});

step('frees the new reservation after a failed move', async () => {
  writeFileSync(path('cut.tar'), tar([{ path: 'value', data: 'cut' }], { end: false }));
  expect(await run('import', 'db', path('cut.tar'), '--agent', otherAgentId)).toMatchObject(refusal(6, 'truncated'));
  await untilStates('db', 'spare');
});

step('moves an instance through a pipe, and deletes the old copy after confirmation', async () => {
  writeFileSync(join(first.directory, 'value'), 'moved');
  const script = `"$@" volume export db | "$@" volume import db --agent ${otherAgentId}`;
  const { stderr } = await execa('sh', ['-c', script, 'sh', process.execPath, mesoctlPath], { env: env() });
  expect(stderr).toContain(`mesoctl volume delete ${first.name}`);
  await scale(1);
  await untilSeen(await json<Volume>('show', 'db', '--agent', otherAgentId), 'moved');
  expect(await run('delete', 'db', '--confirm', 'db')).toMatchObject(refusal(3, 'matches 2 volumes'));
  expect(await run('delete', first.name)).toMatchObject(refusal(2, 'nothing was changed'));
  const cancelled = once(await startImport(first, 'too late'), 'response');
  await json('delete', first.name, '--confirm', 'db');
  expect(await cancelled).toMatchObject([{ statusCode: 409 }]);
  await untilStates('db', 'in-use');
  expect(existsSync(first.directory)).toBe(false);
});

step('rescues an orphan into a new app with two volumes, and deletes the orphan', async () => {
  // The scheduler would free a reservation with its current framework id before the volume is created.
  await createVolume('old-data', {
    marathon_framework_id: FRAMEWORK_ID_PREFIX + '0'.repeat(FRAMEWORK_ID_DIGITS),
    marathon_task_id: `old.instance-${crypto.randomUUID()}`,
  });
  expect(await list('--orphaned')).toMatchObject([{ app: '/old', size_mb: 5 }]);
  const orphan = await show('old');
  writeFileSync(join(orphan.directory, 'value'), 'rescued');
  await json('export', 'old', path('old.tar'));
  await createApp('/new', 0, ['data', 'log']);
  const source = [path('old.tar'), '--agent', first.agent_id];
  expect(await run('import', 'new', ...source)).toMatchObject(refusal(3, 'new:log'));
  expect(await json('import', 'new:data', ...source)).toMatchObject({ volume: { state: 'importing' } });
  expect(await json('import', 'new:log', ...source, '--finish')).toMatchObject({ volume: { state: 'spare' } });
  expect(read(await show('new:data'), 'value')).toBe('rescued');
  expect(await run('delete', 'new:log', '--confirm', 'new')).toMatchObject(refusal(6, 'deleted together'));
  await json('delete', 'old', '--confirm', 'old');
  await until('the orphan is deleted', () => !existsSync(orphan.directory));
});

step("lists, fills and deletes another framework's volume", async () => {
  await createVolume('kafka-0', { broker: '0' });
  expect(await list()).toContainEqual(expect.objectContaining({ name: 'kafka-0', app: null, state: 'unused' }));
  await json('import', 'kafka-0', path('db.tgz'));
  expect(read(await show('kafka-0'), 'value')).toBe('backup');
  await json('delete', 'kafka-0', '--confirm', 'kafka-0');
  await untilStates('kafka-0');
});

step('restores a backup on another agent when the old one is gone', async () => {
  await scale(0);
  await untilStates('db', 'spare');
  await operator.call({ type: 'MARK_AGENT_GONE', mark_agent_gone: { agent_id: { value: otherAgentId } } });
  await untilStates('db', 'lost');
  expect(await run('import', 'db', path('db.tgz'))).toMatchObject(refusal(5, '--agent AGENT'));
  await json('import', 'db', path('db.tgz'), '--agent', first.agent_id);
  await scale(1);
  await untilSeen(await show('db'), 'backup');
});

step('advises a plain restart to an agent that was marked gone, which brings its volumes back', async () => {
  const agent = assertPresent(
    cluster.agents.find((one) => one !== agentOf(first)),
    'there is another agent',
  );
  await agent.exited;
  expect(agent.log()).toContain('restart it with the same --work-dir');
  expect(agent.log()).not.toContain('empty --work-dir');
  await agent.restart();
  await untilStates('db', 'in-use', 'outdated');
});

step('starts no task on the old copy after a restore of a snapshot from before a move', async () => {
  const cli = (...args: string[]) => commands.run(args, env());
  const stateOf = async (state: string) =>
    assertPresent(
      (await list('db')).find((one) => one.state === state),
      state,
    );
  const [current, outdated] = [await stateOf('in-use'), await stateOf('outdated')];
  expect(await cli('master', 'snapshot', 'save', path('before.snapshot'))).toMatchObject({ status: 0 });
  await json('delete', outdated.name, '--confirm', 'db');
  await scale(0);
  await untilStates('db', 'spare');
  writeFileSync(path('newer.tar'), tar([{ path: 'value', data: 'newer' }]));
  await json('import', 'db', path('newer.tar'), '--agent', outdated.agent_id);
  await scale(1);
  const moved = await show('db');
  await untilSeen(moved, 'newer');

  const { master } = cluster;
  await master.stop();
  rmSync(join(master.workDir, 'registry'), { recursive: true });
  const identity = ['--name', 'm1', '--confirm', 'm1', '--raft-address', String(master.ready.raftAddress)];
  const restored = await cli(
    'master',
    'snapshot',
    'restore',
    path('before.snapshot'),
    '--work-dir',
    master.workDir,
    ...identity,
  );
  expect(restored.status, restored.stderr).toBe(0);
  await master.restart(['--name', 'm1']);
  const advice = `mesoctl volume import ${current.name} ${moved.name.slice(-8)}-data.tar --replace`;
  await until('why app names the newer copy', async () => (await cli('why', 'app', 'db')).stdout.includes(advice), {
    ...API_POLL,
    deadlineMs: 90_000,
  });
  await untilStates('db', 'orphaned', 'waiting');

  await until(
    'the task on the orphan has exited',
    async () => (await run('export', moved.name, path('rescued.tar'))).status === 0,
    API_POLL,
  );
  await json('import', current.name, path('rescued.tar'), '--replace');
  await untilStates('db', 'in-use', 'orphaned');
  expect(read(await show(current.name), 'value')).toBe('newer');
});
