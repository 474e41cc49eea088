/**
 * The CLI against real daemons: live output, exit statuses, Ctrl-C, `--detach`, tasks that fit no agent, and
 * unreachable masters.
 */

import { spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { OperatorClient } from '../../src/client/operator-client.js';
import { CliRun, CommandHost, mesoctl } from '../e2e/cli-process.js';
import { type Cluster, startCluster } from '../harness/cluster.mjs';
import { findProcesses, isAlive, mesoctlPath, projectRoot, until } from '../harness/process.mjs';

const commands = new CommandHost();
afterAll(commands.stop);

describe('the CLI without a cluster', () => {
  it('help without arguments starts with the four basic commands', async () => {
    const { status, stdout, stderr } = await mesoctl([]);
    expect(status).toBe(0);
    expect(stderr).toBe('');
    const lines = stdout.trimEnd().split('\n');
    expect(lines.slice(2, 7).map((line) => line.trim().split('  ')[0])).toEqual([
      'BASIC COMMANDS',
      'master start',
      'agent join',
      'task launch',
      'top',
    ]);
    expect((await commands.run(['--help'])).stdout).toBe(stdout);
  });

  it.each([['master', 'start'], ['agent', 'join'], ['task', 'launch'], ['dev'], ['doctor']])(
    'help of %s %s has examples first',
    async (...words) => {
      for (const flag of ['--help', '-h']) {
        const { status, stdout } = await commands.run([...words, flag]);
        expect(status).toBe(0);
        expect(stdout.indexOf('EXAMPLES')).toBeGreaterThan(0);
        expect(stdout.indexOf('EXAMPLES')).toBeLessThan(stdout.indexOf('USAGE'));
      }
    },
  );

  it('help fits 80 columns and describes each topic', async () => {
    const { stdout } = await commands.run([]);
    expect(stdout.split('\n').filter((line) => line.length > 80)).toEqual([]);
    expect(stdout).toMatch(/\n {2}task +single processes/);
  });

  it.each([[['doctor']], [['task', 'launch', '--help']], [['completion', 'bash']]])(
    '%j reports a full disk in one line when stdout cannot be written',
    (args) => {
      const { status, stderr } = spawnSync('sh', ['-c', 'exec "$@" > /dev/full', 'sh', mesoctlPath, ...args], {
        encoding: 'utf8',
      });
      expect({ status, stderr }).toEqual({
        status: 1,
        stderr: expect.stringMatching(/^Error: .* no space left on device/),
      });
      expect(stderr.trimEnd().split('\n')).toHaveLength(1);
    },
  );

  it.each([
    [['task'], 'COMMANDS\n  task launch'],
    [['help', 'task'], 'COMMANDS\n  task launch'],
    [['help', 'flags'], '  --master HOST:PORT,...'],
    [['help', 'exit-codes'], '\n  5         no leader is reachable'],
    [['help', 'environment'], '\n  MESOCTL_MASTER '],
    [['help', 'task', 'launch'], 'USAGE  mesoctl task launch'],
    [['help', 'apps/secrets'], '    $ mesoctl app deploy'],
    [['help', 'roll', 'back'], '  mesoctl help apps/update '],
  ])('%j prints help', async (args, text) => {
    const { status, stdout, stderr } = await commands.run(args);
    expect({ status, stderr }).toEqual({ status: 0, stderr: '' });
    expect(stdout).toContain(text);
  });

  it.each([
    [['task', 'launsh', '--', 'x'], 'unknown command "task launsh". Did you mean "task launch"?', 'task launch'],
    [['tsk', 'launch'], 'unknown command "tsk". Did you mean "task launch"?', 'task launch'],
    [['help', 'tsk'], 'unknown command "tsk". Did you mean "task"?', 'task'],
    [['help', 'task', 'lanch'], 'unknown command "task lanch". Did you mean "task launch"?', 'task launch'],
    [['task', 'frobnicate'], 'unknown command "task frobnicate"', 'task'],
    [['frobnicate'], 'unknown command "frobnicate"', undefined],
    [['doctor', 'now'], 'unexpected argument: now', 'doctor'],
    [['why', '--cpu', '2'], 'unknown flag --cpu. Did you mean --cpus?', 'why'],
    [['task', 'list', '--watch=no'], '--watch=no: --watch accepts only true or false', 'task list'],
  ])('%j prints a usage error with a hint, and does not prompt', async (args, message, help) => {
    const { status, stdout, stderr } = await commands.run(args);
    expect(status).toBe(2);
    expect(stdout).toBe('');
    expect(stderr).toBe(`Error: ${message}\nTry: mesoctl ${help === undefined ? '' : `${help} `}--help    USAGE 2\n`);
  });

  it.each([
    [['task', 'show'], 2, 'TASK is missing'],
    [['agent', 'drain', '--yes'], 2, 'AGENT is missing'],
    [['simulate', '--agents', '1', '--duration', '1m'], 0, ''],
  ])('%j does not take missing arguments from stdin', async (args, status, message) => {
    const run = await new CliRun(args, { MESOCTL_MASTER: '127.0.0.1:1' }, undefined, 'node-17\n').done;
    expect(run).toMatchObject({ status, stderr: expect.stringContaining(message) });
  });

  it.each([
    [['run', 'date', '-u'], 'unexpected argument: date', 'mesoctl task launch -- date -u'],
    [['-c', 'prod', 'run', 'ls', '-la'], 'unexpected argument: ls', 'mesoctl task launch -c prod -- ls -la'],
    [['dev', 'now'], 'unexpected argument: now', 'mesoctl dev -- now'],
    [['app', 'deploy', '-f', 'web.yaml'], 'unknown flag -f', 'mesoctl app deploy web.yaml'],
    [['project', 'deploy', 'a.yaml'], 'unexpected argument: a.yaml', 'mesoctl project deploy -f a.yaml'],
    [['why', 'ap', 'web'], '"ap" is not a kind of object', 'mesoctl why app web'],
    [
      ['exec', '-it', 'web', 'sh'],
      'expected the task, followed by -- and the command',
      'mesoctl task exec -it web -- sh',
    ],
    [['exec', 'web', 'ls'], 'expected the task, followed by -- and the command', 'mesoctl task exec web -- ls'],
    [['delete', 'web'], 'unknown command "delete"', 'mesoctl task kill TASK'],
    [['stop'], 'no task specified', 'mesoctl task kill'],
  ])('%j suggests the correct command', async (args, message, help) => {
    const { status, stdout, stderr } = await commands.run(args);
    expect([status, stdout]).toEqual([2, '']);
    expect(stderr).toContain(`Error: ${message}`);
    expect(stderr).toContain(`Try: ${help}`);
  });

  it.each([
    [['nonsense']],
    [['task', 'launsh']],
    [['task', 'launch', '--nonsense', '--', 'x']],
    [['task', 'launch', '--cpus', 'x', '--', 'x']],
    [['task', 'launch']],
    [['master', 'start', '--agent-ping-timeout', '1ms']],
    [['agent', 'join']],
    [['dev', '--agents', '0', '--', 'x']],
    [['help', '--nonsense']],
  ])('%j is a usage error: exit 2, stdout empty', async (args) => {
    const { status, stdout, stderr } = await commands.run(args);
    expect(status).toBe(2);
    expect(stdout).toBe('');
    expect(stderr).toMatch(/^Error: /);
    expect(stderr).toMatch(/(USAGE|BAD_INPUT) 2\n$/);
  });

  it('task launch reports a refused connection in one line and exits with 5', async () => {
    const { status, stdout, stderr } = await mesoctl(['task', 'launch', '--master', '127.0.0.1:1', '--', 'true']);
    expect(status).toBe(5);
    expect(stdout).toBe('');
    expect(stderr.split('\n').filter((line) => line.startsWith('Error:'))).toEqual([
      'Error: cannot reach any master. Tried 127.0.0.1:1 (refused).',
    ]);
    expect(stderr).toContain('NO_MASTER 5');
  });

  it('the launcher hides NODE_EXTRA_CA_CERTS during Node startup and restores it afterwards', () => {
    const dir = mkdtempSync(join(tmpdir(), 'mesoctl-certificates-'));
    const spy = join(dir, 'spy.cjs');
    writeFileSync(
      spy,
      `const atFirst = process.env.NODE_EXTRA_CA_CERTS;
      process.on('exit', () => console.error(JSON.stringify([atFirst ?? 'none', process.env.NODE_EXTRA_CA_CERTS])));`,
    );
    const env = {
      PATH: process.env.PATH,
      NODE_EXTRA_CA_CERTS: '/their/certificates',
      NODE_OPTIONS: `--require ${spy}`,
    };
    const { stderr } = spawnSync(mesoctlPath, ['--version'], { env, encoding: 'utf8' });
    rmSync(dir, { recursive: true });
    expect(JSON.parse(stderr)).toEqual(['none', '/their/certificates']);
  });

  it('doctor prints its report as JSON and as text', async () => {
    const { stdout, stderr } = await mesoctl(['doctor', '--json']);
    expect(stderr).toBe('');
    const report = JSON.parse(stdout);
    expect(report.rows.map((row: { name: string }) => row.name)).toEqual(
      expect.arrayContaining(['cgroups/mem', 'namespaces/pid', 'tracking']),
    );
    expect((await mesoctl(['doctor'])).stdout).toContain('namespaces/pid');
  });
});

describe('task launch', () => {
  let cluster: Cluster;
  let scratch: string;

  beforeAll(async () => {
    scratch = mkdtempSync(join(tmpdir(), 'mesoctl-cli-'));
    cluster = await startCluster({
      agents: 1,
      master: { args: ['--allocation-interval', '100ms'] },
      agent: {
        resources: 'cpus:2;mem:1024;disk:1024',
        args: ['--max-log-size', '64KB', '--max-log-files', '50'],
      },
    });
  });
  afterAll(async () => {
    await cluster?.stop();
    rmSync(scratch, { recursive: true, force: true });
  });

  const launch = (...args: string[]) =>
    commands.run(['task', 'launch', ...args], { MESOCTL_MASTER: cluster.master.address });
  const launching = (...args: string[]) =>
    new CliRun(['task', 'launch', ...args], { MESOCTL_MASTER: cluster.master.address });

  it('passes on stdout, stderr and the exit status, and nothing else', async () => {
    expect(await launching('--', 'sh', '-c', 'echo out; echo err >&2; exit 3').done).toMatchObject({
      status: 3,
      stdout: 'out\n',
      stderr: 'err\n',
    });
    expect(await launch('--', 'echo one | tr a-z A-Z')).toMatchObject({ status: 0, stdout: 'ONE\n', stderr: '' });
    expect(await launch('--env', 'GREETING=hello world', '--', 'sh', '-c', 'printf %s "$GREETING"')).toMatchObject({
      stdout: 'hello world',
    });
  });

  it('shows output while the task runs', async () => {
    const gate = join(scratch, 'gate');
    const run = launching('--', 'sh', '-c', `echo first; while [ ! -e ${gate} ]; do sleep 0.05; done; echo second`);
    await run.shows('stdout', 'first\n');
    expect(run.stdout).toBe('first\n');
    writeFileSync(gate, '');
    expect(await run.done).toMatchObject({ status: 0, stdout: 'first\nsecond\n' });
  });

  it('loses no output across log rotations or at exit', async () => {
    const { status, stdout } = await launching('--', 'sh', '-c', 'seq 1 100000; printf end').done;
    expect(status).toBe(0);
    const expected = `${Array.from({ length: 100_000 }, (_, i) => `${i + 1}\n`).join('')}end`;
    expect(stdout.length).toBe(expected.length);
    expect(stdout === expected).toBe(true);
  });

  it.each([
    ['SIGKILL', 'kill -KILL $$', 137],
    ['SIGSEGV', 'kill -SEGV $$', 139],
  ])('exits with 128 plus the signal number for %s', async (_, script, status) => {
    expect(await launch('--', 'sh', '-c', script)).toMatchObject({ status });
  });

  it('exits with 125 and names the program when it cannot be run', async () => {
    const { status, stdout, stderr } = await launch('--', 'no-such-program-anywhere');
    expect(status).toBe(125);
    expect(stdout).toBe('');
    expect(stderr).toContain('no-such-program-anywhere');
    expect(stderr).toContain('LAUNCH_FAILED 125');
  });

  it('Ctrl-C kills the task and waits for it', async () => {
    const pidFile = join(scratch, 'trapped');
    const script = `trap 'echo ending; exit 0' TERM; echo > ${pidFile}; echo ready; while :; do sleep 0.05; done`;
    const run = launching('--name', 'trapped', '--', 'sh', '-c', script);
    await run.shows('stdout', 'ready');
    run.child.kill('SIGINT');
    const { status, stdout } = await run.done;
    expect(status).toBe(130);
    expect(stdout).toBe('ready\nending\n');
    expect(findProcesses(pidFile)).toEqual([]);
  });

  it('exits on a second Ctrl-C without waiting for the task', async () => {
    const run = launching('--', 'sh', '-c', `trap '' TERM; echo ready; sleep 100; echo ${scratch}`);
    await run.shows('stdout', 'ready');
    run.child.kill('SIGINT');
    await run.shows('stderr', 'stopping');
    run.child.kill('SIGINT');
    expect(await run.done).toMatchObject({ status: 130 });
    expect(run.stderr).toContain('exiting');
  });

  it('kills the task and exits with 141 when stdout is closed', async () => {
    const run = launching('--', 'sh', '-c', `while :; do echo ${scratch}/unread; sleep 0.01; done`);
    await run.shows('stdout', 'unread');
    run.child.stdout?.destroy();
    expect(await run.done).toMatchObject({ status: 141 });
    expect(findProcesses(`${scratch}/unread`)).toEqual([]);
  });

  it('kills the task and reports the error when stdout is on a full disk', () => {
    const words = ['task', 'launch', '--', 'sh', '-c', `while :; do echo ${scratch}/full; sleep 0.01; done`];
    const { status, stderr } = spawnSync('sh', ['-c', 'exec "$@" > /dev/full', 'sh', mesoctlPath, ...words], {
      encoding: 'utf8',
      env: { ...process.env, MESOCTL_MASTER: cluster.master.address },
    });
    expect({ status, stderr }).toEqual({ status: 141, stderr: expect.stringContaining('no space left on device') });
    expect(findProcesses(`${scratch}/full`)).toEqual([]);
  });

  // A launch explains its wait only after 5 s, so these two tests wait at the same time.
  it.concurrent('explains after 5 s why no agent fits, and exits with 7 at --timeout', async () => {
    const { status, stdout, stderr } = await launch('--cpus', '64', '--timeout', '7secs', '--', 'true');
    expect(status).toBe(7);
    expect(stdout).toBe('');
    expect(stderr).toMatch(/^mesoctl: true has waited 5s and fits no agent: requested cpus 64, mem 256M\./);
    expect(stderr).toMatch(/too small even when idle: .* has 2 of the 64 cpus needed/);
    expect(stderr).toContain('NO_FIT 7');
  });

  it.concurrent('waits for resources that are in use', async () => {
    const gate = join(scratch, 'in-use');
    const first = launching('--cpus', '2', '--', 'sh', '-c', `echo ready; while [ ! -e ${gate} ]; do sleep 0.05; done`);
    await first.shows('stdout', 'ready');
    const second = launching('--cpus', '2', '--', 'echo', 'mine');
    await second.shows('stderr', 'is in use');
    writeFileSync(gate, '');
    expect(await first.done).toMatchObject({ status: 0 });
    expect(await second.done).toMatchObject({ status: 0, stdout: 'mine\n' });
  });

  it('leaves no framework behind', async () => {
    const client = new OperatorClient({ masters: cluster.master.address });
    await launch('--name', 'gone', '--', 'true');
    const { frameworks = [], completed_frameworks = [] } = await client.getFrameworks();
    client.close();
    expect(frameworks.filter(({ framework_info }) => framework_info.name.endsWith(' gone'))).toEqual([]);
    expect(completed_frameworks.some(({ framework_info }) => framework_info.name.endsWith(' gone'))).toBe(true);
  });

  it('--detach prints the id and leaves the task running', async () => {
    const done = join(scratch, 'detached');
    const { status, stdout, stderr } = await launching(
      '--detach',
      '--json',
      '--',
      'sh',
      '-c',
      `while [ ! -e ${done}.gate ]; do sleep 0.05; done; echo > ${done}`,
    ).done;
    expect(status).toBe(0);
    expect(stderr).toBe('');
    const place = JSON.parse(stdout);
    expect(place).toMatchObject({
      taskId: expect.stringMatching(/^sh\.[0-9a-f]{8}$/),
      agent: { port: cluster.agents[0]?.port },
    });
    writeFileSync(`${done}.gate`, '');
    await until('the detached task exits', () => {
      try {
        return readFileSync(done, 'utf8') === '\n';
      } catch {
        return false;
      }
    });
  });

  it('task kill terminates both detached and attached tasks', async () => {
    const { stdout } = await launch(
      '--detach',
      '--name',
      'server',
      '--',
      'sh',
      '-c',
      `: ${scratch}/server; sleep 1000`,
    );
    const taskId = stdout.trim();
    const kill = (...args: string[]) =>
      commands.run(['task', 'kill', ...args], { MESOCTL_MASTER: cluster.master.address });
    expect(await kill('no-such-task')).toMatchObject({ status: 3 });
    const attached = launching('--name', 'attached', '--', 'sh', '-c', 'echo ready; sleep 1000');
    await attached.shows('stdout', 'ready');
    expect(await kill('attached')).toMatchObject({ status: 0 });
    expect(await attached.done).toMatchObject({ status: 143, stdout: 'ready\n' });
    const part = taskId.slice(0, -2);
    expect(await kill(part)).toMatchObject({
      status: 2,
      stderr: expect.stringContaining(`only partially matches ${taskId}`),
    });
    expect(await kill(part, '--yes')).toMatchObject({
      status: 0,
      stdout: `${taskId} terminated: KILLED\n`,
    });
    expect(findProcesses(`${scratch}/server`)).toEqual([]);
    expect(await kill(taskId)).toMatchObject({ status: 0, stdout: `${taskId} had already terminated: KILLED\n` });
    const client = new OperatorClient({ masters: cluster.master.address });
    const { frameworks = [] } = await client.getFrameworks();
    client.close();
    expect(frameworks.filter(({ framework_info }) => framework_info.name.endsWith(' server'))).toEqual([]);
  });

  it('the example framework runs its tasks on the same cluster', async () => {
    const example = spawnSync(
      process.execPath,
      [
        '--import',
        'tsx',
        join(projectRoot, 'examples/run-tasks.ts'),
        cluster.master.address,
        '8',
        'case $MESOS_TASK_ID in *3) exit 3;; esac',
      ],
      { cwd: projectRoot, encoding: 'utf8', timeout: 60_000 },
    );
    expect(example.stderr).toBe('');
    expect(example.status).toBe(0);
    expect(example.stdout).toContain('task-3  TASK_FAILED  exit 3');
    expect(example.stdout).toMatch(/7 of 8 tasks finished\n$/);
  });

  it('keeps following the task across a master restart', async () => {
    const gate = join(scratch, 'restart');
    const run = launching(
      '--',
      'sh',
      '-c',
      `echo before; while [ ! -e ${gate} ]; do sleep 0.05; done; echo after; exit 5`,
    );
    await run.shows('stdout', 'before');
    await cluster.master.kill();
    await run.shows('stderr', 'retrying');
    await cluster.master.restart();
    writeFileSync(gate, '');
    expect(await run.done).toMatchObject({ status: 5, stdout: 'before\nafter\n' });
    expect(isAlive(cluster.agents[0]?.pid ?? 0)).toBe(true);
  });
});
