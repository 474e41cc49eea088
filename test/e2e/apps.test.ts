/** Tests the exact output of the `app` commands that a new user runs first, in a pipe and on a terminal. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { OperatorClient } from '../../src/client/operator-client.js';
import { lookUpSchedulerAddress } from '../../src/services/api/connection/find-services.js';
import { followRoutes } from '../../src/services/api/connection/follow-routes.js';
import { type Cluster, startCluster } from '../harness/cluster.mjs';
import { mesoctlPath, until } from '../harness/process.mjs';
import { PtyProgram } from '../harness/pty.js';
import { schemaErrors } from '../harness/schemas.js';
import { CliRun, CommandHost } from './cli-process.js';
import { waitForScheduler } from './services-fixture.js';

const HELLO = `id: hello
cmd: python3 -m http.server $PORT
cpus: 0.1
mem: 512
ports: {http: 0}
`;

const commands = new CommandHost();
const mesoctl = commands.run;
afterAll(commands.stop);

let cluster: Cluster;
let directory: string;
let env: Record<string, string>;

beforeAll(async () => {
  directory = mkdtempSync(join(tmpdir(), 'mesoctl-apps-'));
  cluster = await startCluster({
    agents: 3,
    master: { args: ['--services'] },
    agent: { resources: 'cpus:32;mem:8192;disk:1000;ports:[31000-31999]' },
    agentOptions: [17, 18, 19].map((number) => ({ args: ['--hostname', `node-${number}`] })),
  });
  env = { MESOCTL_MASTER: cluster.master.address };
  await waitForScheduler(cluster.master);
});

afterAll(async () => {
  await cluster?.stop();
  rmSync(directory, { recursive: true, force: true });
});

function fileOf(name: string, text: string): string {
  const path = join(directory, name);
  writeFileSync(path, text);
  return path;
}

/** Replaces durations, hostnames and ports, which vary between runs, with placeholders. */
function normalizeOutput(text: string): string {
  return text
    .replaceAll(/\((\d+ms|[\d.]+s)\)/g, '(TIME)')
    .replaceAll(/node-1[789]/g, 'NODE')
    .replaceAll(/NODE:31\d{3}/g, 'NODE:PORT');
}

describe('basic app commands', () => {
  test('run, scale, update and delete an app with piped output', async () => {
    const run = async (...args: string[]) => {
      const { status, stderr, stdout } = await mesoctl(['app', ...args], env);
      return { status, stderr: normalizeOutput(stderr), stdout: normalizeOutput(stdout) };
    };
    expect(await run('run', 'hello', '--port', 'http', '--', 'python3 -m http.server $PORT')).toEqual({
      status: 0,
      stderr: 'hello is running on NODE (TIME). Logs: mesoctl app logs -f hello\n',
      stdout: 'http://NODE:PORT\n',
    });
    expect(await run('scale', 'hello', '3')).toEqual({
      status: 0,
      stderr: 'hello: 3 of 3 ready (TIME)\n',
      stdout: '',
    });
    const list = await run('list');
    expect(list.stdout.replaceAll(/ +/g, ' ')).toMatch(
      /^APP STATE READY CPU MEM ADDRESS AGE VERDICT CPU USED MEM USED\nhello running 3\/3 0\.3 768M NODE:PORT \d+s ready (- -|[\d.]+ \d+M)\n$/,
    );
    const patient = { MESOCTL_COMPLETION_TIMEOUT: '20secs', XDG_CACHE_HOME: directory };
    const tab = await new CliRun(['__complete', 'zsh', 'app', 'show', 'h'], { ...env, ...patient }).done;
    expect(tab.stdout).toContain('hello');
    expect(await run('deploy', fileOf('hello.yaml', HELLO))).toEqual({
      status: 0,
      stderr: [
        'hello: mem 256 -> 512. Restarts 3 instances, new ones first.',
        'hello: warning: this update has neither a health check nor "rollout.min_healthy", so even a broken instance counts as ready as soon as it starts. Add one of them',
        'hello: done, 3 of 3 ready (TIME). Roll back: mesoctl app rollback hello\n',
      ].join('\n'),
      stdout: '',
    });
    const { stdout: definition } = await run('show', 'hello', '--definition');
    expect(definition).toMatch(/^kind: app\nname: hello\n.*^mem: 512M$/ms);
    expect((await run('deploy', fileOf('stored.yaml', definition))).stderr).toBe('hello: no changes.\n');
    expect(await run('run', 'hello', '--', 'true')).toMatchObject({
      status: 6,
      stderr: expect.stringContaining('Error: app "hello" already exists'),
    });
    expect(await run('delete', 'hello')).toEqual({
      status: 0,
      stderr: 'hello is deleted, 3 instances stopped.\n',
      stdout: '',
    });
  });

  test('report a missing program after three failed starts', async () => {
    const { status, stderr } = await mesoctl(['app', 'run', 'bad', '--', './nope'], env);
    expect(stderr.replace(/agent show \S+/, 'agent show NODE')).toBe(
      [
        'Error: bad failed to start 3 times: ./nope: no such file or directory. By default a task starts in an empty sandbox on its agent, not in your directory: use an absolute path on the agent. The scheduler will keep restarting the app.',
        'Try: mesoctl why app bad   or   mesoctl app set bad --force -- COMMAND    TASK_FAILED 1\n',
      ].join('\n'),
    );
    expect(status).toBe(1);
    expect((await mesoctl(['app', 'delete', 'bad'], env)).status).toBe(0);
  });

  test('print the same text on a terminal and clear the progress display', async () => {
    const args = ['app', 'run', 'shown', '--port', 'http', '--', 'python3 -m http.server $PORT'];
    const terminal = new PtyProgram({ command: process.execPath, args: [mesoctlPath, ...args], columns: 120, env });
    expect(await terminal.exited).toMatchObject({ code: 0 });
    const lines = (await terminal.waitForText('http://'))
      .split('\n')
      .map((line) => normalizeOutput(line.trimEnd()))
      .filter((line) => line !== '');
    expect(lines).toEqual(['shown is running on NODE (TIME). Logs: mesoctl app logs -f shown', 'http://NODE:PORT']);
    expect((await mesoctl(['app', 'delete', 'shown'], env)).status).toBe(0);
  });
});

test('reports an unknown key with line, column and a suggestion before contacting the master', async () => {
  const path = fileOf('bad.yaml', 'id: web\ncmd: ./serve\nmemory: 64\n');
  const { status, stderr } = await mesoctl(['app', 'deploy', path], { MESOCTL_MASTER: '127.0.0.1:1' });
  expect(stderr).toContain('bad.yaml line 3, column 1: unknown key "memory". Did you mean "mem"?');
  expect(status).toBe(2);
});

test('app logs prefixes each line with its instance, and follows new instances', async () => {
  const args = ['app', 'run', 'chat', '-n', '2', '--', 'echo oops >&2; echo hello; sleep 1000'];
  expect((await mesoctl(args, env)).status).toBe(0);
  const follower = new CliRun(['app', 'logs', '-f', 'chat', '--stdout'], env);
  onTestFinished(() => void follower.child.kill('SIGKILL'));
  const countFollowed = () => new Set(follower.stdout.match(/^\S+(?= \| hello)/gm)).size;
  await until('both instances have written', () => countFollowed() === 2);
  const { stdout } = await mesoctl(['app', 'logs', 'chat'], env);
  expect(stdout.split('\n').filter((line) => / \| hello$/.test(line))).toHaveLength(2);
  const shown = JSON.parse((await mesoctl(['app', 'show', 'chat', '--json'], env)).stdout);
  expect(schemaErrors('app-show', shown)).toEqual([]);
  const uuid = String(shown.instances[0].id).split('instance-')[1]?.slice(0, 6);
  expect(await mesoctl(['app', 'logs', `chat/${uuid}`], env)).toMatchObject({ stdout: 'hello\n', stderr: 'oops\n' });

  expect((await mesoctl(['app', 'restart', 'chat'], env)).status).toBe(0);
  await until('new instances are followed', () => countFollowed() === 4);
  follower.child.kill('SIGINT');
  expect((await follower.done).status).toBe(130);
  expect((await mesoctl(['app', 'delete', 'chat'], env)).status).toBe(0);
});

// These commands mostly wait for the explanation, which is printed after three seconds, or for their timeout.
describe.concurrent('an app that cannot be placed', () => {
  test('an app that fits on no agent stays queued, and the reason is printed', async () => {
    const { status, stderr } = await mesoctl(
      ['app', 'run', 'big', '--cpus', '64', '--timeout', '10s', '--', './sim'],
      env,
    );
    expect(stderr).toMatch(/^.*big.* too small.*\n/);
    expect(stderr).toContain('\nError: big was not placed within 10s. It stays queued.\n');
    expect(stderr).toMatch(/\nTry: mesoctl why app big .* NO_FIT 7\n$/);
    expect(status).toBe(7);
    const why = await mesoctl(['why', 'app', 'big'], env);
    expect(why.stdout).toMatch(/^big is deploying, with 0 of 1 instance ready: .*too small/);
    const record = JSON.parse((await mesoctl(['why', 'app', 'big', '--json'], env)).stdout);
    expect(schemaErrors('why', record)).toEqual([]);
    expect(record.verdict).toMatchObject({ state: 'pending', code: 'unplaced' });
    expect((await mesoctl(['app', 'list'], env)).stdout).toMatch(/^big .* unplaced +- +-$/m);
    expect((await mesoctl(['app', 'delete', 'big'], env)).status).toBe(0);
  });

  test('instances above the quota limit of their role wait, and the limit is named', async () => {
    expect((await mesoctl(['quota', 'set', 'prod', '--limit', 'cpus=1'], env)).status).toBe(0);
    const flags = ['--role', 'prod', '-n', '3', '--cpus', '0.5', '--timeout', '10s'];
    const { status, stderr } = await mesoctl(['app', 'run', 'prod/web', ...flags, '--', 'sleep 1000'], env);
    expect(stderr).toContain('the quota limit of role prod');
    expect(stderr).toMatch(/prod\/web was not ready within 10s.*\n.*2 of 3 instances/);
    expect(status).toBe(7);
    expect((await mesoctl(['app', 'delete', 'prod/web'], env)).status).toBe(0);
    expect((await mesoctl(['quota', 'remove', 'prod'], env)).status).toBe(0);
  });

  test('Ctrl-C stops only the command, and the deployment continues', async () => {
    const path = fileOf('huge.yaml', 'id: huge\ncmd: sleep 1000\ncpus: 64\n');
    const run = new CliRun(['app', 'deploy', path], env);
    await run.shows('stderr', 'too small');
    run.child.kill('SIGINT');
    const { status, stderr } = await run.done;
    expect(stderr).toMatch(
      /^huge: new, 1 instance\.\n.*\nhuge: the deployment continues in the background\. See: mesoctl app show huge\n$/,
    );
    expect(status).toBe(130);
    const again = new CliRun(['app', 'deploy', path], env);
    await again.shows('stderr', 'huge: no changes.\n');
    await again.shows('stderr', 'too small');
    again.child.kill('SIGINT');
    expect((await again.done).status).toBe(130);
    const { stdout } = await mesoctl(['app', 'list', '--json'], env);
    const listed = JSON.parse(stdout).filter(({ id }: { id: string }) => id === '/huge');
    expect(listed).toMatchObject([{ id: '/huge', state: 'deploying', ready: 0 }]);
    expect(schemaErrors('app-list', JSON.parse(stdout))).toEqual([]);
    expect((await mesoctl(['app', 'delete', 'huge'], env)).status).toBe(0);
  });
});

test('routes are printed, listed and explained, and their backends answer', async () => {
  const run = (...args: string[]) => mesoctl(args, env);
  const serve = ['--port', 'http', '--', 'python3 -m http.server $PORT'];
  const first = await run('app', 'run', 'shop', '--route', 'http://shop.test', ...serve);
  expect(first.stderr).toContain('shop: warning: http://shop.test: No ingress is connected');
  expect(normalizeOutput(first.stdout)).toBe('http://NODE:PORT\n');
  expect((await run('route', 'list')).stderr).toContain('mesoctl ingress start');

  const stop = new AbortController();
  onTestFinished(() => stop.abort());
  const client = new OperatorClient({ masters: [{ host: '127.0.0.1', port: cluster.master.port }] });
  const ingress = { name: 'edge', httpPort: 8080, listen: [], certificates: [] };
  const lookUpAddress = (signal: AbortSignal) => lookUpSchedulerAddress(client, signal);
  await followRoutes({ lookUpAddress, ingress, onError: () => undefined }, stop.signal).next();
  expect((await run('route', 'list')).stdout.replaceAll(/ +/g, ' ')).toBe(
    'ROUTE APP READY SERVED BY\nhttp://shop.test shop 1 edge\n',
  );
  const listed = JSON.parse((await run('route', 'list', '--json')).stdout);
  expect(schemaErrors('route-list', listed)).toEqual([]);
  const [backend] = listed[0].backends;
  expect(new URL(`http://${backend}`).port).toBe(new URL(first.stdout).port);
  const serverName = async () => (await fetch(`http://${backend}`)).headers.get('server');
  await expect.poll(serverName, { timeout: 20_000 }).toContain('SimpleHTTP');

  const api = ['app', 'run', 'api', '--instances', '0', '--route', 'http://shop.test/api'];
  expect((await run(...api, '--role', 'other', ...serve)).stderr).toContain(
    'the host shop.test belongs to another role',
  );
  expect((await run(...api, ...serve)).stdout).toBe('http://shop.test:8080/api\n');
  expect((await run('why', 'route', 'http://shop.test/api/v1')).stdout).toContain(
    'the route http://shop.test/api of api. No instance runs, so requests get 503. api is scaled to 0 instances.',
  );
  const why = JSON.parse((await run('why', 'route', 'shop.test/apix', '--json')).stdout);
  expect(why.subject).toEqual({ kind: 'route', id: 'http://shop.test', state: 'ok' });
  expect(schemaErrors('why', why)).toEqual([]);
});
