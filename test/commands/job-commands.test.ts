/** The `job` commands: immediate runs, schedules, and the reports about runs. */
import { once } from 'node:events';
import { chmodSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { type AddressInfo, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { Run } from '../../src/services/records/jobs.js';
import { CliRun, CommandHost } from '../e2e/cli-process.js';
import { API_POLL, killServices, lastApiOf, requestApi, waitForScheduler } from '../e2e/services-fixture.js';
import { type Cluster, startCluster } from '../harness/cluster.mjs';
import { until } from '../harness/process.mjs';
import { schemaErrors } from '../harness/schemas.js';

const commands = new CommandHost({ env: { TZ: 'UTC' } });
const mesoctl = commands.run;
afterAll(commands.stop);

let api: string;
let cluster: Cluster;
let directory: string;
let env: Record<string, string>;

beforeAll(async () => {
  directory = mkdtempSync(join(tmpdir(), 'mesoctl-jobs-'));
  // Under a root master, jobs run as the user `nobody`, which needs access to this directory.
  chmodSync(directory, 0o755);
  const agent = { args: ['--max-log-size', '64KB', '--max-log-files', '1', '--docker-registry', directory] };
  cluster = await startCluster({ agents: 1, agent, master: { args: ['--services'] } });
  env = { MESOCTL_MASTER: cluster.master.address, TZ: 'UTC' };
  api = await waitForScheduler(cluster.master);
});

afterAll(async () => {
  await cluster?.stop();
  rmSync(directory, { recursive: true, force: true });
});

const job = (...args: string[]) => mesoctl(['job', ...args], env);

test('why with a name but no kind suggests the kind that has the name, and keeps the flags', async () => {
  await job('schedule', 'nightly', '--cron', '0 3 * * *', '--', 'true');
  await mesoctl(['app', 'run', 'unplaced', '--cpus', '999', '--detach', '--', 'true'], env);
  await mesoctl(['task', 'launch', '--name', 'solo', '--', 'true'], env);
  const suggestionsFor = async (name: string) => {
    const { status, stderr } = await mesoctl(['why', name, '--json'], env);
    expect([status, JSON.parse(stderr).error.code]).toEqual([2, 'USAGE']);
    return JSON.parse(stderr).error.try;
  };
  expect(await suggestionsFor('nightly')).toEqual(['mesoctl why job nightly --json']);
  expect(await suggestionsFor('unplaced')).toEqual(['mesoctl why app unplaced --json']);
  expect(await suggestionsFor('solo')).toEqual(['mesoctl why task solo --json']);
  expect(await suggestionsFor('absent')).toHaveLength(4);
  await job('delete', 'nightly', '--yes');
  await mesoctl(['app', 'delete', 'unplaced', '--yes'], env);
});

test.each([
  ['task list', 'agent', 1],
  ['app list', 'agent', 2],
  ['app list', 'scheduler', 3],
  ['task launch -- true', 'agent', 2],
  ['task launch -- true', 'scheduler', 3],
] as const)('%s says that the port of the %s is not that of a master', async (line, server, status) => {
  const address = new URL(server === 'agent' ? (cluster.agents[0]?.url ?? '') : api).host;
  expect(await mesoctl(line.split(' '), { MESOCTL_MASTER: address })).toMatchObject({
    status,
    stderr: expect.stringMatching(`^Error: ${address} is not a master: .*\nTry: .*--master HOST:PORT`),
  });
});

test('a server that does not speak HTTP is described as such, and not by the error of the parser', async () => {
  const server = createServer((socket) => socket.on('error', () => undefined).end('12\nnot a header'));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const address = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  const { status, stderr } = await mesoctl(['task', 'list'], { MESOCTL_MASTER: address }).finally(() => server.close());
  expect([status, stderr]).toEqual([5, expect.stringContaining(`${address} (not an HTTP server; it may be`)]);
});

test('job run returns the output and exit status of the command, and the run stays in the history', async () => {
  expect(await job('run', 'once', '--', 'sh', '-c', 'echo done; exit 3')).toMatchObject({
    status: 3,
    stdout: 'done\n',
    stderr: '',
  });
  expect(await job('run', 'once', '--env', 'WORD=again', '--', 'echo $WORD; kill -9 $$')).toMatchObject({
    status: 137,
    stdout: 'again\n',
  });
  const shown = JSON.parse((await job('show', 'once', '--json')).stdout);
  expect(shown.runs.map((run: { exit_status: number }) => run.exit_status)).toEqual([137, 3]);
  expect(schemaErrors('job-show', shown)).toEqual([]);
  expect((await job('logs', `once/${shown.runs[1].id}`)).stdout).toBe('done\n');
  expect(await job('run', 'once', '--env', 'NOWHERE')).toMatchObject({
    status: 2,
    stderr: expect.stringContaining('"NOWHERE" is not set in the environment'),
  });
  expect((await mesoctl(['why', 'job', 'once'], env)).stdout).toMatch(/^once failed: .* That was \d+s ago\./);
  expect(await job('delete', 'once')).toMatchObject({ status: 0, stderr: 'once is deleted.\n' });
  expect(await job('run', 'once')).toMatchObject({ status: 3 });
});

test.each([
  ['job run', ['job', 'run', 'dump']],
  ['task launch', ['task', 'launch']],
  ['task launch -i', ['task', 'launch', '-i']],
  ['task launch -t', ['task', 'launch', '-t']],
])('%s prints all of an output that is much larger than the logs', async (_, command) => {
  const script = 'head -c 1000000 /dev/zero; head -c 500000 /dev/zero >&2';
  const { status, stderr, stdout } = await new CliRun([...command, '--', script], env).done;
  const lengths = command.includes('-t') ? [1_500_000, 0] : [1_000_000, 500_000];
  expect([status, stdout.length, stderr.length]).toEqual([0, ...lengths]);
  if (command[0] === 'job') await job('delete', 'dump');
});

test('job run exits with 125 if the command succeeds and some of its output is lost', async () => {
  expect(await job('run', 'lossy', '--', 'rm stdout; echo gone')).toMatchObject({
    status: 125,
    stderr: expect.stringContaining('OUTPUT_LOST'),
  });
  await job('delete', 'lossy');
});

test('job run reports a missing program in one sentence', async () => {
  expect(await job('run', 'bad', '--', './nope')).toMatchObject({
    status: 1,
    stderr:
      'Error: bad failed: ./nope: no such file or directory. By default a task starts in an empty sandbox on its agent, not in your directory: use an absolute path on the agent.\nTry: mesoctl job show bad    TASK_FAILED 1\n',
  });
});

test('a run continues after the command is interrupted', async () => {
  const gate = join(directory, 'gate');
  const run = new CliRun(
    ['job', 'run', 'slow', '--', `echo begun; until [ -e ${gate} ]; do sleep 0.1; done; echo ended`],
    env,
  );
  await run.shows('stdout', 'begun');
  run.child.kill('SIGINT');
  const { status, stderr } = await run.done;
  expect(stderr).toContain('slow continues in the background. See: mesoctl job show slow');
  expect(status).toBe(130);
  writeFileSync(gate, '');
  await until(
    'the run succeeds',
    async () => {
      const { runs } = (await (await requestApi(api, '/mesoctl/v1/jobs/slow')).json()) as {
        readonly runs: readonly Run[];
      };
      return runs[0]?.state === 'succeeded';
    },
    API_POLL,
  );
  const listed = JSON.parse((await job('list', '--json')).stdout).find(({ id }: { id: string }) => id === 'slow');
  expect(listed.last_run.state).toBe('succeeded');
  expect((await job('logs', 'slow')).stdout).toBe('begun\nended\n');
});

test('job schedule prints the next start times, and keeps settings that are not given', async () => {
  const first = await job('schedule', 'report', '--cron', '0 2 * * *', '--timezone', 'Asia/Tokyo', '--', './report');
  expect(first).toMatchObject({ status: 0, stderr: 'report is scheduled, next at:\n' });
  expect(first.stdout).toMatch(/^(\d{4}-\d\d-\d\d 02:00:00 \+09:00\n){3}$/);
  const second = await job('schedule', 'report', '--cron', '0 3 * * *', '--json');
  expect(schemaErrors('job-schedule', JSON.parse(second.stdout))).toEqual([]);
  const list = JSON.parse((await job('list', '--json')).stdout);
  expect(schemaErrors('job-list', list)).toEqual([]);
  expect(list.find(({ id }: { id: string }) => id === 'report').schedules).toEqual([
    { cron: '0 3 * * *', timezone: 'Asia/Tokyo', enabled: true },
  ]);
  expect(await job('schedule', 'report', '--cron', '0 0 31 2 *')).toMatchObject({ status: 2 });
});

test('job stop stops runs, and job retry reuses their command and environment', async () => {
  const command = 'echo $WORD; sleep 1000';
  expect(await job('run', 'long', '--', 'true')).toMatchObject({ status: 0 });
  expect(await job('retry', 'long')).toMatchObject({ status: 6, stderr: expect.stringContaining('has not failed') });
  const first = JSON.parse((await job('run', 'long', '-d', '--json', '--env', 'WORD=a', '--', command)).stdout);
  expect(schemaErrors('job-run', first)).toEqual([]);
  expect(await job('stop', `long/${first.id}`)).toMatchObject({ status: 0, stderr: `${first.id} was stopped.\n` });

  const retry = new CliRun(['job', 'retry', 'long'], env);
  await retry.shows('stdout', 'a\n');
  expect(await job('retry', `long/${first.id}`, '--detach')).toMatchObject({ status: 0 });
  expect(await job('stop', 'long')).toMatchObject({
    status: 2,
    stderr: expect.stringContaining('Stop 2 runs of long?'),
  });
  const stopped = JSON.parse((await job('stop', 'long', '--yes', '--json')).stdout);
  expect(stopped).toMatchObject([{ state: 'stopped' }, { state: 'stopped' }]);
  expect(schemaErrors('job-stop', stopped)).toEqual([]);
  expect((await retry.done).status).not.toBe(0);
  expect(await job('stop', 'long')).toMatchObject({ status: 0, stderr: 'long has no active runs.\n' });
});

test('a job is suspended and resumed', async () => {
  await job('schedule', 'yearly', '--cron', '0 0 29 2 *', '--', 'true');
  const suspended = JSON.parse((await job('suspend', 'yearly', '--json')).stdout);
  expect(suspended).toMatchObject({ next_at: null, schedules: [{ enabled: false }] });
  expect(schemaErrors('job-switch', suspended)).toEqual([]);
  expect((await job('schedule', 'yearly', '--cron', '0 1 29 2 *')).stderr).toMatch(/^yearly stays suspended\./);
  expect((await job('resume', 'yearly')).stderr).toMatch(/^yearly is scheduled, next at \d{4}-02-29 01:00:00 /);
});

test('app deploy accepts job files and validates their schedules', async () => {
  const path = join(directory, 'report.yaml');
  writeFileSync(
    path,
    'id: nightly\nrun: {cmd: ./report, timeout: 2h}\nschedule: {cron: "0 2 * * *", overlap: forbid}\n',
  );
  expect((await mesoctl(['app', 'deploy', path], env)).stderr).toMatch(
    /^nightly: new job, next at .* 02:00:00 \+00:00\.\n$/,
  );
  expect((await mesoctl(['app', 'deploy', path], env)).stderr).toMatch(/^nightly: no changes, next at /);
  const tryWith = (cron: string) => {
    writeFileSync(path, `id: nightly\nrun: {cmd: ./report}\nschedule: {cron: "${cron}"}\n`);
    return mesoctl(['app', 'deploy', path, '--dry-run'], env);
  };
  expect((await tryWith('0 3 * * *')).stderr).toMatch(/^nightly: changed job, next at .* 03:00:00 /);
  expect(await tryWith('0 0 31 2 *')).toMatchObject({
    status: 2,
    stderr: expect.stringMatching(/report\.yaml line \d+, column \d+: .*"0 0 31 2 \*" matches no future time/),
  });
  writeFileSync(path, 'id: nightly\nrun: {cmd: ./report}\nschedules: [{cron: "0 9 1-7 * 1", timezone: GMT+2}]\n');
  expect((await mesoctl(['app', 'deploy', path, '--dry-run'], env)).stderr).toMatch(
    / 09:00:00 \+02:00\.\nnightly: warning: .*Metronome requires both/,
  );
});

test('job run keeps following a run when the services process restarts on another port', async () => {
  const run = new CliRun(['job', 'run', 'watched', '--', 'echo begun; sleep 1000'], env);
  await run.shows('stdout', 'begun\n');
  await killServices(cluster.master);
  await until('the new process listens', () => lastApiOf(cluster.master) !== api, { explain: () => cluster.logs() });
  api = await waitForScheduler(cluster.master);
  expect(await job('stop', 'watched')).toMatchObject({ status: 0 });
  expect((await run.done).status).toBe(143);
});

test('a graph of Chronos jobs in any order is converted, deployed, run and deleted', async () => {
  const [chronos, converted] = [join(directory, 'chronos.json'), join(directory, 'converted.yaml')];
  const load = { name: 'Load_All', command: 'true', disk: 1, parents: ['extract'] };
  const extract = { name: 'extract', command: 'true', disk: 1, schedule: 'R/2090-01-01T03:00:00Z/P1D' };
  const app = (...args: string[]) => mesoctl(['app', ...args], env);
  writeFileSync(chronos, JSON.stringify([load]));
  expect(await app('deploy', chronos, '--dry-run')).toMatchObject({
    status: 2,
    stderr: expect.stringContaining('cannot depend on job "extract"'),
  });
  writeFileSync(chronos, JSON.stringify([load, extract]));
  writeFileSync(converted, (await app('convert', chronos)).stdout);
  for (const flags of [['--dry-run'], []])
    expect(await app('deploy', converted, ...flags)).toMatchObject({
      status: 0,
      stderr: expect.stringMatching(/extract: new job, next at .*2090.*\nload-all: new job, runs after extract/),
    });
  expect((await app('import', chronos)).stderr).toContain('2 unchanged');
  await job('run', 'extract');
  await until(
    'the child has run',
    async () => (await job('show', 'load-all', '--json')).stdout.includes('"succeeded"'),
    API_POLL,
  );
  expect(await job('delete', 'extract')).toMatchObject({ status: 6, stderr: expect.stringContaining('load-all') });
  expect((await job('delete', 'extract', 'load-all', '--yes')).status).toBe(0);
});

test('a command prints the warnings of the scheduler about its change once', async () => {
  const path = join(directory, 'warned.yaml');
  writeFileSync(path, 'id: web\nimage: nginx\ninstances: 0\n---\nid: b/api\ncmd: serve\ninstances: 0\n');
  const asRoot = /^mesoctl: warning: \/web: an image without a user runs as the host's root/gm;
  for (const flags of [['--dry-run'], []])
    expect((await mesoctl(['app', 'deploy', path, ...flags], env)).stderr.match(asRoot)).toHaveLength(1);
  expect((await mesoctl(['app', 'deploy', path], env)).stderr).not.toContain('warning');
  expect(await mesoctl(['app', 'run', 'api-b', '-d', '-n', '0', '--', 'serve'], env)).toMatchObject({
    status: 0,
    stderr: expect.stringContaining('mesoctl: warning: /api-b is not published in DNS while /b/api uses the name'),
  });
});

// This test adds an agent, so it comes last.
test('job run and job retry follow a queued run to its end, unless --timeout is given', async () => {
  const queued = ['--cpus', '500', '--', 'echo placed'];
  const stopped = (await job('run', 'retried', '-d', ...queued)).stdout.trim();
  await job('stop', 'retried');
  const preload = {
    ...env,
    NODE_OPTIONS: `--require ${JSON.stringify(join(import.meta.dirname, 'skip-long-timers.cjs'))}`,
  };
  const runs = [
    ['run', 'limited', '--timeout', '5mins', ...queued],
    ['run', 'patient', ...queued],
    ['retry', `retried/${stopped}`],
  ].map((args) => new CliRun(['job', ...args], preload));
  // The first line of progress shows that the command is following its run.
  for (const run of runs) await run.shows('stderr', '500 cpus');
  for (const { child } of runs) child.kill('SIGUSR2');
  const [limited, ...unlimited] = runs;
  expect(await limited?.done).toMatchObject({ status: 7, stdout: '' });
  await cluster.addAgent({ resources: 'cpus:2000;mem:1024;disk:1000' });
  for (const run of unlimited) expect(await run.done).toMatchObject({ status: 0, stdout: 'placed\n' });
});
