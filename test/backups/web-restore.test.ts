/** A team lists, makes and restores backups through the web UI's requests. restic runs only in tasks. */
import { chmodSync, existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { afterAll, beforeAll, expect, vi } from 'vitest';
import type { VolumesReport } from '../../src/services/api/reports.js';
import { toVolumeRows, type VolumeRow } from '../../src/views/fields/services/volume-rows.js';
import type { BackupRequest, VolumeOperation } from '../../src/views/web/backups-protocol.js';
import { BACKUP_PLAN_VARIABLE, BACKUP_READ_VARIABLE } from '../../src/wire/backup-task.js';
import type { AgentVolume } from '../../src/wire/volume-transfer.js';
import { CommandHost } from '../e2e/cli-process.js';
import type { Daemon } from '../harness/cluster.mjs';
import { until } from '../harness/process.mjs';
import { type S3Server, startS3Server } from '../harness/s3-server.js';
import { createSteps } from '../harness/steps.js';
import { type AccountName, SecuredWeb } from '../web/secured-web.js';

vi.setConfig({ testTimeout: 600_000, hookTimeout: 600_000 });

const WAIT = { deadlineMs: 300_000, pollMs: 500 };
const HOSTILE = '<img src=x onerror=alert(1)>; $(id)';
const VOLUMES = ['data', 'wal'];

const step = createSteps();
const web = new SecuredWeb();
const commands = new CommandHost();
const dir = mkdtempSync(`${tmpdir()}/mesoctl-web-restore-`);
/** Ends a dump with an error if the file `cut` lists its archive, and does not end it while `hold` does. A backup waits while `hold-backup` exists. */
const AGENT_RESTIC = `#!/bin/sh
while [ "$2" = backup ] && [ -e ${dir}/hold-backup ]; do sleep 1; done
/usr/bin/restic "$@" || exit
[ "$2" = dump ] || exit 0
while grep -qsx -- "$5" ${dir}/hold; do sleep 1; done
if grep -qsx -- "$5" ${dir}/cut; then echo 'the pack is damaged' >&2; exit 1; fi
`;
const agents: Daemon[] = [];
let s3: S3Server;
let backup: string;

async function run(account: AccountName, ...args: string[]): Promise<string> {
  writeFileSync(`${dir}/${account}`, web.accessOf(account).authorization?.()?.replace('Bearer ', '') ?? '', {
    mode: 0o600,
  });
  const { status, stderr, stdout } = await commands.run(args, {
    MESOCTL_MASTER: web.cluster.addresses,
    MESOCTL_CA_FILE: `${dir}/ca.pem`,
    MESOCTL_TOKEN_FILE: `${dir}/${account}`,
  });
  expect(status, `${args.join(' ')}\n${stdout}${stderr}`).toBe(0);
  return stdout;
}

function write(name: string, text: string): string {
  writeFileSync(`${dir}/${name}`, text);
  return `${dir}/${name}`;
}

async function addAgent(): Promise<void> {
  const launcher = ['env', `PATH=${dir}:${process.env.PATH}`];
  const resources = 'cpus:8;mem:4096;disk:1024;ports:[31000-32000]';
  agents.push(
    await web.cluster.daemons.addAgent({ resources, launcher, args: ['--token-file', web.cluster.tokenFile] }),
  );
}

async function deploy(account: AccountName, name: string): Promise<void> {
  await run(account, 'secret', 'set', `${name}/backup`, '--file', write('secret.env', s3.envFile()));
  const project = {
    kind: 'project',
    name,
    backup: { secret: `${name}/backup`, max_pause: '2m' },
    release: { stable_for: '1s' },
    volumes: { data: { size: '10M' }, wal: { size: '10M' } },
    services: {
      db: { cmd: 'exec sleep 9999', network: 'host', volumes: { data: { name: 'data' }, wal: { name: 'wal' } } },
    },
  };
  await run(account, 'project', 'deploy', '-f', write('project.yaml', JSON.stringify(project)), '--timeout', '5m');
}

const askScheduler = async (path: string) => JSON.parse((await web.askScheduler('ada', `/mesoctl/v1/${path}`)).text);
const volumesOf = async (project: string) =>
  ((await askScheduler('volumes')) as VolumesReport).volumes.filter(
    ({ appId, state }) => appId.startsWith(`/${project}:`) && state !== 'lost',
  );
const agentIdOf = async (project: string) => (await volumesOf(project))[0]?.agentId ?? '';
const readJobIds = async (): Promise<string[]> =>
  (await askScheduler('jobs')).jobs
    .map(({ spec }: { spec: { id: string } }) => spec.id)
    .filter((id: string) => !id.includes('.backup-'));

async function filesOf(project: string): Promise<string[]> {
  return (await volumesOf(project)).flatMap(({ id, role }) =>
    agents
      .filter(({ running }) => running)
      .map(({ workDir }) => `${workDir}/volumes/roles/${role}/${id}`)
      .filter(existsSync)
      .map((path) => `${path}/rows`),
  );
}

const readRows = async () => (await filesOf('shop')).map((path) => readFileSync(path, 'utf8'));
async function writeRows(text: string): Promise<void> {
  await run('sam', 'app', 'exec', 'shop/db', '--', 'sh', '-c', `echo -n ${text} | tee data/rows wal/rows`);
}

/** Each request has its own connection, which closes with the response. The operation therefore outlives its tab. */
async function finish(
  account: AccountName,
  request: Extract<BackupRequest, { ask: 'backUpVolume' | 'restoreBackup' }>,
) {
  const { id } = await web.value(account, request);
  return until<VolumeOperation>(
    'the operation has ended',
    async () => {
      const { operation } = await web.value(account, { ask: 'volumeOperation', volume: request.volume });
      return operation?.id === id && operation.state !== 'running' ? operation : undefined;
    },
    WAIT,
  );
}

/** Confirms the plan as the dialog does. */
async function restore(
  choice: { volume: string; agent?: string; backup?: string },
  restarts = true,
): Promise<VolumeOperation> {
  const { items, leftStopped, mustStop } = await web.value('sam', { ask: 'planRestore', backup, ...choice });
  const stop = mustStop.map(({ name }) => name);
  const start = restarts ? [...stop, ...leftStopped.map(({ name }) => name)] : [];
  return finish('sam', { ask: 'restoreBackup', backup, items, start, stop, ...choice });
}

const isShopStopped = async () =>
  Boolean(JSON.parse((await web.askScheduler('sam', '/mesoctl/v2/projects/shop')).text).stopped);
const untilShopRuns = () =>
  until('shop runs', async () => (await volumesOf('shop')).every(({ state }) => state === 'in-use'), WAIT);

beforeAll(async () => {
  chmodSync(dir, 0o755);
  write('restic', AGENT_RESTIC);
  chmodSync(`${dir}/restic`, 0o755);
  s3 = await startS3Server();
  // The masters find only a restic that leaves a mark.
  mkdirSync(`${dir}/masters`);
  write('masters/restic', `#!/bin/sh\ntouch ${dir}/master-ran-restic; exit 1\n`);
  chmodSync(`${dir}/masters/restic`, 0o755);
  await web.start({ services: true, daemon: { launcher: ['env', `PATH=${dir}/masters:${process.env.PATH}`] } });
  write('ca.pem', web.cluster.authorities.join(''));
  await addAgent();
  await deploy('sam', 'shop');
  await deploy('bob', 'blog');
  await writeRows('saved');
});

afterAll(async () => {
  await commands.stop();
  await web.stop();
  await s3?.stop();
  rmSync(dir, { recursive: true });
});

step('reports a missing repository, and creates it with the first backup', async () => {
  const before = await web.value('sam', { ask: 'listBackups', volume: 'shop:data' });
  expect(before).toMatchObject({ backups: [], missingRepository: expect.stringContaining('restic snapshots failed') });
  expect((await volumesOf('shop')).map((one) => one.backup?.lastAt)).toEqual([undefined, undefined]);
  const failed = await finish('sam', { ask: 'backUpVolume', volume: 'shop:data' });
  expect(failed).toMatchObject({ state: 'failed', error: expect.stringContaining('--init') });
  const saved = await finish('sam', { ask: 'backUpVolume', volume: 'shop:data', init: true });
  expect(saved).toMatchObject({ state: 'succeeded', command: 'mesoctl volume backup shop:data --init' });
  const { backups } = await web.value('sam', { ask: 'listBackups', volume: 'shop' });
  expect(backups.map(({ volume }) => volume).sort()).toEqual(VOLUMES);
  backup = backups[0]?.id ?? '';
  expect(saved.lines).toContain(`Backup ${backup} is complete.`);
  expect(await readJobIds()).toEqual([]);
  await writeRows('later');
});

step('refuses a viewer and another team', async () => {
  const { items } = await web.value('sam', { ask: 'planRestore', volume: 'shop', backup });
  const requests = [
    { ask: 'listBackups', volume: 'shop' },
    { ask: 'backUpVolume', volume: 'shop' },
    { ask: 'planRestore', volume: 'shop', backup },
    { ask: 'restoreBackup', volume: 'shop', backup, items, stop: ['shop'] },
  ] as const;
  for (const request of requests) {
    expect((await web.request('vic', request)).error?.code, request.ask).toBe('NOT_ALLOWED');
    expect((await web.request('bob', request)).error?.code, request.ask).toBe('NOT_FOUND');
  }
  expect(await web.value('bob', { ask: 'volumeOperation', volume: 'shop:data' })).toEqual({});
  const direct = await web.askScheduler('bob', '/mesoctl/v1/volumes/backup-reads/shop:data', { agentId: 'any' });
  expect(direct.status).toBe(404);
  // The teams share the repository.
  const foreign = await web.request('bob', { ask: 'planRestore', volume: 'blog', backup });
  expect(foreign.error?.message).toContain('has no complete backup');
});

step('refuses a job of its own that reads backups', async () => {
  const env = { [BACKUP_PLAN_VARIABLE]: '{"volumes":[]}', [BACKUP_READ_VARIABLE]: '{}' };
  const document = { kind: 'job', name: 'blog-own', cmd: 'true', env };
  const { status, text } = await web.askScheduler('bob', '/mesoctl/v2/runs', { document });
  expect([status, text]).toEqual([409, expect.stringContaining('only the scheduler')]);
});

step('treats hostile names as text', async () => {
  const { error } = await web.request('sam', { ask: 'planRestore', volume: 'shop', backup: HOSTILE });
  expect(error).toMatchObject({ code: 'NOT_FOUND', message: expect.stringContaining(HOSTILE) });
  expect((await web.request('sam', { ask: 'listBackups', volume: HOSTILE })).error?.code).toBe('NOT_FOUND');
  const path = '/mesoctl/v1/volumes/backup-reads/shop:data';
  expect((await web.askScheduler('sam', path, { agentId: 'any', snapshotId: HOSTILE })).status).toBe(422);
});

step('refuses volumes in use, and a plan that has changed', async () => {
  const { items, ...plan } = await web.value('sam', { ask: 'planRestore', volume: 'shop', backup });
  expect(plan).toMatchObject({
    mustStop: [{ kind: 'project', name: 'shop' }],
    needsAgent: false,
    command: `mesoctl volume restore shop ${backup} --replace`,
  });
  const request = { ask: 'restoreBackup', volume: 'shop', backup, items } as const;
  expect((await web.request('sam', request)).error?.message).toContain('is in use');
  expect((await web.request('sam', { ...request, items: items.slice(1) })).error?.message).toContain('has changed');
  expect(await readRows()).toEqual(['later', 'later']);
});

step('stops nothing for a restore onto a deactivated agent', async () => {
  const agentId = await agentIdOf('shop');
  await addAgent();
  await run('ada', 'agent', 'deactivate', agentId);
  const { items, needsAgent } = await web.value('sam', { ask: 'planRestore', volume: 'shop', backup });
  expect(needsAgent).toBe(true);
  const { error } = await web.request('sam', { ask: 'restoreBackup', volume: 'shop', backup, items, stop: ['shop'] });
  expect(error?.message).toContain('choose another agent');
  expect(await isShopStopped()).toBe(false);
  await run('ada', 'agent', 'reactivate', agentId);
});

step('changes nothing and starts the project again if restic fails during the first volume', async () => {
  write('cut', '/data.tar\n/wal.tar\n');
  expect(await restore({ volume: 'shop' })).toMatchObject({
    state: 'failed',
    error: expect.stringContaining('damaged'),
    started: [{ name: 'shop' }],
  });
  await untilShopRuns();
  expect(await readRows()).toEqual(['later', 'later']);
  expect((await volumesOf('shop')).filter(({ isUnrestored }) => isUnrestored)).toEqual([]);
});

step('marks the restore as unfinished if restic fails during the second volume', async () => {
  write('cut', '/wal.tar\n');
  const { lines, state } = await restore({ volume: 'shop' });
  expect([state, lines.at(-1)]).toEqual(['failed', expect.stringContaining('The restore is unfinished')]);
  expect((await volumesOf('shop')).flatMap(({ isUnrestored, name }) => (isUnrestored ? name : []))).toEqual(['wal']);
  expect(await isShopStopped()).toBe(true);
  const { leftStopped } = await web.value('sam', { ask: 'planRestore', volume: 'shop', backup });
  expect(leftStopped).toEqual([{ kind: 'project', name: 'shop' }]);
});

step('keeps the marks if the master dies during a restore', async () => {
  rmSync(`${dir}/cut`);
  write('hold', '/wal.tar\n');
  const { items } = await web.value('sam', { ask: 'planRestore', volume: 'shop', backup });
  await web.value('sam', { ask: 'restoreBackup', volume: 'shop', backup, items });
  const [agent] = agents as [Daemon];
  // The agent revokes a ticket within seconds unless it belongs to an account.
  const { ticket } = await web.cluster
    .operator(web.accessOf('ada'))
    .callExtension({ type: 'GET_TICKET', get_ticket: { agent_id: await agentIdOf('shop') } });
  const authorization = `Bearer ${ticket?.ticket}`;
  const wal = (await volumesOf('shop')).find(({ name }) => name === 'wal');
  const isImporting = async () => {
    const { volumes } = JSON.parse((await web.cluster.ask(agent, '/volumes', { authorization })).text);
    return volumes.some(({ id, used_by }: AgentVolume) => id === wal?.id && used_by !== undefined);
  };
  await until('the second import runs', isImporting, WAIT);
  await web.cluster.master.kill();
  await until('the agent has abandoned the import', async () => !(await isImporting()), WAIT);
  rmSync(`${dir}/hold`);
  await web.cluster.master.restart();
  const volumes = await until('the scheduler is back', () => volumesOf('shop').catch(() => undefined), WAIT);
  expect(volumes.flatMap(({ isUnrestored, name }) => (isUnrestored ? name : []))).toEqual(['wal']);
  expect((await readRows()).sort()).toEqual(['later', 'saved']);
  const isActive = async () =>
    JSON.parse(await run('ada', 'agent', 'list', '--json')).every(
      ({ state }: { state: string }) => state.toLowerCase() === 'active',
    );
  await until('the agents are back', isActive, WAIT);
});

step('restores the rows, and counts no read as a backup', async () => {
  expect(await restore({ volume: 'shop' })).toMatchObject({ state: 'succeeded' });
  expect(await readRows()).toEqual(['saved', 'saved']);
  await run('sam', 'project', 'start', 'shop');
  expect(await run('sam', 'app', 'exec', 'shop/db', '--', 'cat', 'data/rows')).toBe('saved');
  expect(JSON.parse(await run('sam', 'volume', 'backups', 'shop', '--json'))).toHaveLength(VOLUMES.length);
  const { problems } = await askScheduler('problems');
  expect(problems.filter(({ id }: { id: string }) => /^\/?shop/.test(id))).toEqual([]);
});

step("refuses a viewer's backup while a run of the backup job is unfinished", async () => {
  const job = (await volumesOf('shop'))[0]?.backup?.jobId ?? '';
  const before = await web.value('sam', { ask: 'volumeOperation', volume: 'shop:data' });
  write('hold-backup', '');
  await web.value('sam', { ask: 'changeJob', job, change: { action: 'run' } });
  expect((await web.request('vic', { ask: 'backUpVolume', volume: 'shop:data' })).error?.code).toBe('NOT_ALLOWED');
  expect(await web.value('sam', { ask: 'volumeOperation', volume: 'shop:data' })).toEqual(before);
  rmSync(`${dir}/hold-backup`);
  expect(await finish('sam', { ask: 'backUpVolume', volume: 'shop:data' })).toMatchObject({ state: 'succeeded' });
});

step("restores one instance's volume from its own backup or another's, and scales the app back", async () => {
  const app = {
    kind: 'app',
    name: 'shop-shards',
    cmd: 'test -e data/rows || echo -n $MESOS_TASK_ID > data/rows; exec sleep 9999',
    network: 'host',
    instances: 2,
    volumes: { data: '10M' },
    backup: { secret: 'shop/backup', max_pause: '2m' },
  };
  const applied = await web.askScheduler('sam', '/mesoctl/v2/apply', { documents: [app] });
  expect(applied.status, applied.text).toBeLessThan(300);
  const readApp = async () => JSON.parse((await web.askScheduler('sam', '/v2/apps/shop-shards')).text).app;
  const untilRunning = () =>
    until(
      'both instances run',
      () => readApp().then((one) => one.tasksRunning === 2 && one.deployments.length === 0),
      WAIT,
    );
  await untilRunning();
  const rows = toVolumeRows((await askScheduler('volumes')).volumes).filter(({ appId }) => appId === '/shop-shards');
  const [{ reference: volume }] = rows as [VolumeRow];
  const paths = () =>
    rows.flatMap(({ id, role }) =>
      agents.map(({ workDir }) => `${workDir}/volumes/roles/${role}/${id}/rows`).filter(existsSync),
    );
  const read = () => paths().map((path) => readFileSync(path, 'utf8'));
  await until('both have written', () => read().filter(Boolean).length === 2, WAIT);
  const [first, second] = read();
  expect(await finish('sam', { ask: 'backUpVolume', volume: 'shop-shards' })).toMatchObject({ state: 'succeeded' });
  const { backups } = await web.value('sam', { ask: 'listBackups', volume });
  const own = backups.find(({ instance }) => volume.endsWith(instance)) ?? expect.unreachable();
  const other = backups.find((one) => one !== own) ?? expect.unreachable();
  const planFor = (id: string) => web.value('sam', { ask: 'planRestore', volume, backup: id });
  expect((await planFor(own.id)).items).toEqual([expect.not.stringContaining('another instance')]);
  expect((await planFor(other.id)).items).toEqual([expect.stringContaining(`of another instance, ${other.instance}`)]);

  const users = [{ kind: 'app', name: 'shop-shards', instances: 2 }];
  expect(await restore({ volume, backup: other.id })).toMatchObject({
    state: 'succeeded',
    started: users,
    stopped: [],
  });
  expect(read()).toEqual([second, second]);
  await untilRunning();

  expect(await restore({ volume, backup: own.id }, false)).toMatchObject({ state: 'succeeded', stopped: users });
  expect(read()).toEqual([first, second]);
  const start = { ask: 'startVolumeUsers', volume } as const;
  expect((await web.request('vic', start)).error?.code).toBe('NOT_ALLOWED');
  expect((await web.request('bob', start)).error?.code).toBe('NOT_FOUND');
  expect((await web.request('sam', { ...start, volume: HOSTILE })).error?.code).toBe('NOT_FOUND');
  expect((await readApp()).instances).toBe(0);
  await web.value('sam', start);
  await untilRunning();
  expect((await web.value('sam', { ask: 'volumeOperation', volume })).operation?.stopped).toEqual([]);
});

step("limits an account's listings, apart from its restores and from other accounts", async () => {
  const read = async (account: AccountName, more = {}) => {
    const path = '/mesoctl/v1/volumes/backup-reads/blog:data';
    const { status, text } = await web.askScheduler(account, path, { agentId: 'absent', ...more });
    return { status, job: JSON.parse(text).jobId as string | undefined };
  };
  const reads = await Promise.all([1, 2, 3].map(() => read('bob')));
  reads.push(
    await read('bob'),
    await read('bob'),
    await read('bob', { snapshotId: 'a'.repeat(64) }),
    await read('ada'),
  );
  expect(reads.map(({ status }) => status)).toEqual([200, 200, 200, 200, 409, 200, 200]);
  for (const { job } of reads) if (job) await web.value('ada', { ask: 'changeJob', job, change: { action: 'delete' } });
});

step('restores on another agent after the machine is lost', async () => {
  const [{ agentId: lost = '', host = '' } = {}] = await volumesOf('shop');
  await run('ada', 'agent', 'gone', lost, '--confirm', host);
  await until('the volumes are lost', async () => (await volumesOf('shop')).length === 0, WAIT);
  expect(await web.value('sam', { ask: 'planRestore', volume: 'shop', backup })).toMatchObject({ needsAgent: true });
  const listed: { id: string }[] = JSON.parse(await run('ada', 'agent', 'list', '--json'));
  const agent = listed.find(({ id }) => id !== lost)?.id ?? '';
  expect(await restore({ volume: 'shop', agent })).toMatchObject({ state: 'succeeded' });
  expect(await readRows()).toEqual(['saved', 'saved']);
});

step('leaves no job behind, and has run no restic in a master', async () => {
  // The job of the master that died has to reach the end of its lease.
  await until('only backup jobs are left', async () => (await readJobIds()).length === 0, WAIT);
  expect(existsSync(`${dir}/master-ran-restic`)).toBe(false);
});
