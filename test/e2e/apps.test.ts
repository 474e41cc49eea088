/** Apps from the command line, as the first hour of a user goes: in a pipe and on a terminal, word by word. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { type Cluster, startCluster } from '../harness/cluster.mjs';
import { mesoctlPath, until } from '../harness/process.mjs';
import { PtyProgram } from '../harness/pty.js';
import { schemaErrors } from '../harness/schemas.js';
import { SecuredCluster } from '../harness/secured-cluster.js';
import { CliRun, mesoctl } from './cli-process.js';

const HELLO = `id: hello
cmd: python3 -m http.server $PORT
cpus: 0.1
mem: 512
ports: {http: 0}
`;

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
  await until('services answer', async () => (await mesoctl(['app', 'list'], env)).status === 0, {
    explain: () => cluster.logs(),
  });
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

/** What differs from run to run. */
function words(text: string): string {
  return text
    .replaceAll(/\((\d+ms|[\d.]+s)\)/g, '(TIME)')
    .replaceAll(/node-1[789]/g, 'NODE')
    .replaceAll(/NODE:31\d{3}/g, 'NODE:PORT');
}

describe('the first hour', () => {
  test('an app runs, grows, changes and goes, in a pipe', async () => {
    const run = async (...args: string[]) => {
      const { status, stderr, stdout } = await mesoctl(['app', ...args], env);
      return { status, stderr: words(stderr), stdout: words(stdout) };
    };
    expect(await run('run', 'hello', '--port', 'http', '--', 'python3 -m http.server $PORT')).toEqual({
      status: 0,
      stderr: 'hello runs on NODE (TIME). Logs: mesoctl app logs -f hello\n',
      stdout: 'http://NODE:PORT\n',
    });
    expect(await run('scale', 'hello', '3')).toEqual({
      status: 0,
      stderr: 'hello: 3 of 3 ready (TIME)\n',
      stdout: '',
    });
    const list = await run('list');
    expect(list.stdout.replaceAll(/ +/g, ' ')).toMatch(
      /^APP STATE READY CPU MEM ADDRESS AGE\nhello running 3\/3 0\.3 768M NODE:PORT \d+s\n$/,
    );
    const patient = { MESOCTL_COMPLETION_TIMEOUT: '20secs', XDG_CACHE_HOME: directory };
    const tab = await mesoctl(['__complete', 'zsh', 'app', 'show', 'h'], { ...env, ...patient });
    expect(tab.stdout).toContain('hello');
    expect(await run('deploy', fileOf('hello.yaml', HELLO))).toEqual({
      status: 0,
      stderr: [
        'hello: mem 256 -> 512. Restarts 3 instances, new ones first.',
        'hello: done, 3 of 3 ready (TIME). Back: mesoctl app rollback hello\n',
      ].join('\n'),
      stdout: '',
    });
    expect(await run('run', 'hello', '--', 'true')).toMatchObject({
      status: 6,
      stderr: expect.stringContaining('Error: there is an app "hello" already'),
    });
    expect(await run('delete', 'hello')).toEqual({
      status: 0,
      stderr: 'hello is deleted, 3 instances ended.\n',
      stdout: '',
    });
  });

  test('a program that is not there is given up after three starts', async () => {
    const { status, stderr } = await mesoctl(['app', 'run', 'bad', '--', './nope'], env);
    expect(stderr).toBe(
      [
        'Error: bad was started 3 times and never ran: ./nope: no such file or directory.',
        'Try: mesoctl app delete bad    TASK_FAILED 1\n',
      ].join('\n'),
    );
    expect(status).toBe(1);
    expect((await mesoctl(['app', 'delete', 'bad'], env)).status).toBe(0);
  });

  test('what fits nowhere waits, and says why', async () => {
    const { status, stderr } = await mesoctl(
      ['app', 'run', 'big', '--cpus', '64', '--timeout', '10s', '--', './sim'],
      env,
    );
    expect(stderr).toBe(
      [
        'big waits for an agent that fits: 3 agents have too few cpus, the largest 32.',
        'Error: big was not placed within 10s. It stays queued.',
        'Try: mesoctl why app big   or   mesoctl app delete big    NO_FIT 7\n',
      ].join('\n'),
    );
    expect(status).toBe(7);
    const why = await mesoctl(['why', 'app', 'big'], env);
    expect(why.stdout).toMatch(/^1 instance of big waits for an agent\. .*too small/);
    const record = JSON.parse((await mesoctl(['why', 'app', 'big', '--json'], env)).stdout);
    expect(schemaErrors('why', record)).toEqual([]);
    expect((await mesoctl(['app', 'delete', 'big'], env)).status).toBe(0);
  });

  test('on a terminal the same words stay, and nothing of the progress', async () => {
    const args = ['app', 'run', 'shown', '--port', 'http', '--', 'python3 -m http.server $PORT'];
    const terminal = new PtyProgram({ command: process.execPath, args: [mesoctlPath, ...args], columns: 120, env });
    expect(await terminal.exited).toMatchObject({ code: 0 });
    const lines = (await terminal.waitForText('http://'))
      .split('\n')
      .map((line) => words(line.trimEnd()))
      .filter((line) => line !== '');
    expect(lines).toEqual(['shown runs on NODE (TIME). Logs: mesoctl app logs -f shown', 'http://NODE:PORT']);
    expect((await mesoctl(['app', 'delete', 'shown'], env)).status).toBe(0);
  });
});

test('a change with a canary waits for somebody, who goes on or back', async () => {
  const deploy = async (command: string, rollout: string) => {
    const text = `id: careful\ncmd: ${command}\ninstances: 2\ncpus: 0.1\nrollout: {${rollout}}\n`;
    return mesoctl(['app', 'deploy', fileOf('careful.yaml', text)], env);
  };
  const step = async (...args: readonly string[]) => {
    const { status, stderr } = await mesoctl(['app', ...args, 'careful'], env);
    return `${status} ${words(stderr)}`;
  };
  const canary = 'canary: 1, min_healthy: 0s';
  const awaits =
    'careful: 1 new instance is ready beside the old ones. Go on: mesoctl app promote careful. Back: mesoctl app abort careful\n';
  expect((await deploy('sleep 1000', canary)).status).toBe(0);
  expect(await deploy('sleep 2000', canary)).toMatchObject({ status: 0, stderr: expect.stringContaining(awaits) });
  expect(await step('promote')).toBe('0 careful: 2 of 2 ready (TIME)\n');
  expect(await step('promote')).toContain('6 Error: /careful has no rollout to promote');
  expect(await deploy('sleep 3000', canary)).toMatchObject({ status: 0, stderr: expect.stringContaining(awaits) });
  expect(await step('pause')).toContain('0 careful: the change is paused. Go on: mesoctl app resume careful.');
  expect(await step('resume')).toBe(`0 ${awaits}`);
  expect(await step('abort')).toBe('0 careful: 2 of 2 ready (TIME)\n');
  const failed = await deploy('exit 7', 'on_failure: rollback, deadline: 3s');
  expect(failed.stderr).toContain(
    'careful: the change failed, and the old version is back: nothing new was ready within 3s.',
  );
  expect(failed.status).toBe(1);
  const { stdout } = await mesoctl(['app', 'show', 'careful', '--json'], env);
  expect(JSON.parse(stdout)).toMatchObject({ ready: 2, rollout: 'returned' });
  expect(await step('delete')).toBe('0 careful is deleted, 2 instances ended.\n');
});

test('what the limit of a role forbids waits, and the limit is named', async () => {
  expect((await mesoctl(['quota', 'set', 'prod', '--limit', 'cpus=1'], env)).status).toBe(0);
  const flags = ['--role', 'prod', '-n', '3', '--cpus', '0.5', '--timeout', '10s'];
  const { status, stderr } = await mesoctl(['app', 'run', 'prod/web', ...flags, '--', 'sleep 1000'], env);
  expect(stderr).toContain('the quota limit of role prod');
  expect(stderr).toContain('prod/web was not ready within 10s: 2 of 3 instances');
  expect(status).toBe(7);
  expect((await mesoctl(['app', 'delete', 'prod/web'], env)).status).toBe(0);
  expect((await mesoctl(['quota', 'remove', 'prod'], env)).status).toBe(0);
});

test('Ctrl-C stops watching only, and says so', async () => {
  const path = fileOf('huge.yaml', 'id: huge\ncmd: sleep 1000\ncpus: 64\n');
  const run = new CliRun(['app', 'deploy', path], env);
  await run.shows('stderr', 'huge waits for an agent that fits');
  run.child.kill('SIGINT');
  const { status, stderr } = await run.done;
  expect(stderr).toMatch(/^huge: new, 1 instance\.\n.*\nhuge goes on without you\. See: mesoctl app show huge\n$/);
  expect(status).toBe(130);
  const again = new CliRun(['app', 'deploy', path], env);
  await again.shows('stderr', 'huge: nothing changes.\nhuge waits for an agent that fits');
  again.child.kill('SIGINT');
  expect((await again.done).status).toBe(130);
  const { stdout } = await mesoctl(['app', 'list', '--json'], env);
  expect(JSON.parse(stdout)).toMatchObject([{ id: '/huge', state: 'deploying', ready: 0 }]);
  expect(schemaErrors('app-list', JSON.parse(stdout))).toEqual([]);
  expect((await mesoctl(['app', 'delete', 'huge'], env)).status).toBe(0);
});

test('an unknown key is told with line, column and the nearest name, before anything is asked', async () => {
  const path = fileOf('bad.yaml', 'id: web\ncmd: ./serve\nmemory: 64\n');
  const { status, stderr } = await mesoctl(['app', 'deploy', path], { MESOCTL_MASTER: '127.0.0.1:1' });
  expect(stderr).toContain('bad.yaml line 3, column 1: there is no "memory" here. Did you mean "mem"?');
  expect(status).toBe(2);
});

test('logs are those of all instances, each line with its own, and follow new ones', async () => {
  const args = ['app', 'run', 'chat', '-n', '2', '--', 'echo hello; echo oops >&2; sleep 1000'];
  expect((await mesoctl(args, env)).status).toBe(0);
  await until('both have written', async () => {
    const { stdout } = await mesoctl(['app', 'logs', 'chat'], env);
    return stdout.split('\n').filter((line) => / \| hello$/.test(line)).length === 2;
  });
  const shown = JSON.parse((await mesoctl(['app', 'show', 'chat', '--json'], env)).stdout);
  expect(schemaErrors('app-show', shown)).toEqual([]);
  const uuid = String(shown.instances[0].id).split('instance-')[1]?.slice(0, 6);
  expect(await mesoctl(['app', 'logs', `chat/${uuid}`], env)).toMatchObject({ stdout: 'hello\n', stderr: 'oops\n' });

  const follower = new CliRun(['app', 'logs', '-f', 'chat', '--stdout'], env);
  await follower.shows('stdout', '| hello');
  expect((await mesoctl(['app', 'restart', 'chat'], env)).status).toBe(0);
  await until('new instances are followed', () => new Set(follower.stdout.match(/^\S+(?= \| hello)/gm)).size === 4);
  follower.child.kill('SIGINT');
  expect((await follower.done).status).toBe(130);
  expect((await mesoctl(['app', 'delete', 'chat'], env)).status).toBe(0);
});

test('in a secured cluster whoever owns a master runs them, and sees what they do', async () => {
  const secured = await SecuredCluster.start({ masterArgs: ['--services', '--services-port', '0'] });
  try {
    const { master } = secured;
    const socket = join(master.workDir, 'security/admin.sock');
    const asOwner = { MESOCTL_MASTER: master.address, MESOCTL_ADMIN_SOCKET: socket };
    await until('services answer', async () => (await mesoctl(['app', 'list'], asOwner)).status === 0, {
      explain: async () => (await mesoctl(['app', 'list'], asOwner)).stderr,
    });
    const run = await mesoctl(['app', 'run', 'safe', '--', 'echo in; sleep 1000'], asOwner);
    expect(run).toMatchObject({ status: 0, stderr: expect.stringContaining('safe runs on ') });
    expect((await mesoctl(['app', 'delete', 'safe'], asOwner)).status).toBe(0);
  } finally {
    await secured.stop();
  }
});
