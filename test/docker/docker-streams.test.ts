/** Exec, terminals, stdin and health checks of tasks in real Docker containers, through the CLI. */
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import type { HostCommandResult } from '../harness/fake-host.js';
import { until } from '../harness/process.mjs';
import { endAllPrograms, PtyProgram } from '../harness/pty.js';
import { DockerCluster } from './docker-cluster.js';

describe('a task in a Docker container', () => {
  let docker: DockerCluster;

  beforeAll(async () => {
    docker = await DockerCluster.start();
    await docker.addAgent('docker');
  });
  afterEach(endAllPrograms);
  afterAll(() => docker?.stop());

  const task = (verb: string, args: readonly string[], input?: string): HostCommandResult =>
    docker.host.try(process.execPath, docker.words('task', verb, ...args), input);

  function inTerminal(verb: string, ...args: readonly string[]): PtyProgram {
    const [command = '', ...before] = docker.host.launcher;
    return new PtyProgram({ command, args: [...before, process.execPath, ...docker.words('task', verb, ...args)] });
  }

  const image = () => ['--runtime', 'docker', '--image', docker.engine.image];

  function start(name: string, ...args: readonly string[]): void {
    const { status, stderr } = task('launch', [...image(), '-d', '--name', name, ...args]);
    expect({ status, stderr }).toMatchObject({ status: 0 });
  }

  it('supports task exec with stdin, another user and a terminal', async () => {
    start('web', '--env', 'COLOUR=red', '--', 'sleep', '1000');
    const script = 'echo $COLOUR; cat; echo oops >&2; exit 42';
    const ran = task('exec', ['-i', 'web', '--', 'sh', '-c', script], 'piped in\n');
    expect(ran).toEqual({ status: 42, stdout: 'red\npiped in\n', stderr: 'oops\n' });
    expect(task('exec', ['--user', '7:8', 'web', '--', 'echo $(id -u) $(id -g)']).stdout).toBe('7 8\n');
    const words = expect.stringContaining('/no/such/program: no such file');
    expect(task('exec', ['web', '--', '/no/such/program'])).toMatchObject({ status: 126, stdout: words });

    const shell = inTerminal('exec', '-it', 'web', '--', 'sh');
    await shell.waitForText('#');
    shell.type('stty size; exit 5\r');
    expect((await shell.exited).code).toBe(5);
    expect(shell.raw).toContain('24 80');
  });

  it('shows its complete terminal output with task launch -it', async () => {
    const launched = inTerminal('launch', ...image(), '-it', '--', 'echo first; read word; echo got $word; exit 4');
    await launched.waitForText('first');
    launched.type('it\r');
    expect((await launched.exited).code).toBe(4);
    expect(launched.raw).toBe('first\r\nit\r\ngot it\r\n');
  });

  it('has a terminal that can be attached again', async () => {
    start('shell', '-t', '--', 'sh');
    const first = inTerminal('attach', 'shell');
    await first.waitForText('#');
    first.type('WORD=remembered\r');
    await first.waitForText('WORD=remembered');
    await endAllPrograms();
    const second = inTerminal('attach', 'shell');
    second.type('echo $WORD; exit 6\r');
    expect((await second.exited).code).toBe(6);
    expect(second.raw).toContain('\r\nremembered\r\n');
  });

  it('receives piped stdin up to EOF', () => {
    const ran = task('launch', [...image(), '-i', '--', 'sort'], 'b\na\n');
    expect(ran).toMatchObject({ status: 0, stdout: 'a\nb\n' });
  });

  it('passes HTTP health checks on its own loopback address, and command health checks', async () => {
    const checks = ['--health-interval', '200ms', '--health-start-period', '20s'];
    const server = 'echo hello >/tmp/index.html; exec httpd -f -p 127.0.0.1:80 -h /tmp';
    start('port', '--network', 'none', ...checks, '--health-http', '80/', '--', server);
    start('command', ...checks, '--health-cmd', 'test -e /tmp/ready', '--', 'touch /tmp/ready; exec sleep 1000');
    for (const name of ['port', 'command'])
      await until(`${name} is healthy`, () => JSON.parse(task('show', ['--json', name]).stdout).healthy === true, {
        explain: () => task('show', [name]).stdout,
      });
  });
});
