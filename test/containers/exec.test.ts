/** `mesoctl task exec` in a running task, both as a shell on a real terminal and as a filter in a pipe. */
import { execFileSync, spawn } from 'node:child_process';
import { createHash } from 'node:crypto';
import { readlinkSync } from 'node:fs';
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import { Framework, findMarked, processesOf, startAgentCluster, type Task } from '../e2e/agent-fixture.js';
import { type CliResult, CliRun } from '../e2e/cli-process.js';
import type { Cluster } from '../harness/cluster.mjs';
import { isLong } from '../harness/long.js';
import { mesoctlPath, until } from '../harness/process.mjs';
import { endAllPrograms, PtyProgram } from '../harness/pty.js';

/** Returns a unique `sleep` argument that identifies the process among those of other tests on this machine. */
const uniqueSeconds = () => `300.${Math.floor(Math.random() * 1e9)}`;

describe('task exec', () => {
  let cluster: Cluster;
  let framework: Framework;
  let task: Task;

  beforeAll(async () => {
    cluster = await startAgentCluster();
    framework = await Framework.subscribe(cluster);
    const command = {
      value: 'echo ready; exec sleep 1000',
      environment: { variables: [{ name: 'COLOUR', value: 'red' }] },
    };
    task = await framework.start(command, { id: 'web.1' });
    await task.reaches('TASK_RUNNING');
    await task.prints('ready');
  });
  afterEach(endAllPrograms);
  afterAll(() => cluster?.stop());

  const args = (...words: readonly string[]) => ['task', 'exec', '--master', cluster.master.address, ...words];
  const run = (words: readonly string[], input?: string): Promise<CliResult> =>
    new CliRun(args(...words), {}, undefined, input).done;
  const inTerminal = (...words: readonly string[]) =>
    new PtyProgram({ command: process.execPath, args: [mesoctlPath, ...args(...words)] });

  it("runs a command in the task's sandbox, environment and pid namespace, and returns its status", async () => {
    const script = 'pwd; echo $COLOUR $MESOS_TASK_ID; readlink /proc/self/ns/pid; echo oops >&2; exit 42';
    const { status, stderr, stdout } = await run(['web.1', '--', 'sh', '-c', script]);
    expect(stdout).toBe(`${task.sandbox}\nred web.1\n${readlinkSync(`/proc/${processesOf(task).init}/ns/pid`)}\n`);
    expect([status, stderr]).toEqual([42, 'oops\n']);
  });

  it('forwards piped stdin unchanged up to EOF', async () => {
    expect(await run(['-i', 'web.1', '--', 'sort'], 'b\na\n')).toMatchObject({ status: 0, stdout: 'a\nb\n' });
    expect(await run(['web.1', '--', 'cat'])).toMatchObject({ status: 0, stdout: '' });
    const bytes = Buffer.from(Array.from({ length: 1 << 20 }, (_, at) => (at * 31 + (at >> 8)) & 0xff));
    const mb = isLong ? 100 : 16;
    const sent = createHash('sha256');
    const received = createHash('sha256');
    const child = spawn(process.execPath, [mesoctlPath, ...args('-i', 'web.1', '--', 'cat')], { stdio: 'pipe' });
    const ended = new Promise((resolve) => child.on('close', resolve));
    child.stdout.on('data', (chunk: Buffer) => received.update(chunk));
    for (let i = 0; i < mb; i++) {
      sent.update(bytes);
      if (!child.stdin.write(bytes)) await new Promise((resolve) => child.stdin.once('drain', resolve));
    }
    child.stdin.end();
    expect(await ended).toBe(0);
    expect(received.digest('hex')).toBe(sent.digest('hex'));
  });

  it('reports an unusable command and an unknown or terminal task with distinct exit statuses', async () => {
    expect(await run(['web.1', '--', 'no-such-program'])).toMatchObject({
      status: 127,
      stderr: expect.stringContaining('no-such-program'),
    });
    expect(await run(['web.1', '--', '/etc/passwd'])).toMatchObject({ status: 126 });
    expect(await run(['web.1'])).toMatchObject({ status: 2, stderr: expect.stringContaining('-- sh') });
    expect(await run(['nobody', '--', 'true'])).toMatchObject({ status: 3 });
    const { task: over } = await framework.run('true', { id: 'over.1' });
    expect(await run([over.id, '--', 'true'])).toMatchObject({
      status: 6,
      stderr: expect.stringContaining('FINISHED'),
    });
  });

  it('warns of the background processes that are killed when the command exits, and keeps its status', async () => {
    const sleep = `nohup setsid sleep ${uniqueSeconds()} >/dev/null 2>&1 &`;
    expect(await run(['web.1', '--', 'sh', '-c', `${sleep} ${sleep} echo oops >&2; exit 4`])).toMatchObject({
      status: 4,
      stdout: '',
      stderr: expect.stringMatching(/^oops\nmesoctl: killed 2 background processes when the command exited.*\n$/),
    });
    expect(await run(['web.1', '--', 'sh', '-c', 'true & wait'])).toMatchObject({ status: 0, stderr: '' });
  });

  it("keeps that warning out of the session's own output", async () => {
    // With a terminal, all of the session's output arrives on stdout.
    const script = `trap '' HUP; sleep ${uniqueSeconds()} >/dev/null 2>&1 & echo done`;
    expect(await run(['-t', 'web.1', '--', 'sh', '-c', script])).toMatchObject({
      status: 0,
      stdout: 'done\r\n',
      stderr: expect.stringMatching(/^mesoctl: killed 1 background process when/),
    });
  });

  it('kills the command when stdout is closed', async () => {
    const mark = `${Math.floor(Math.random() * 1e9)}`;
    const line = `"${process.execPath}" "${mesoctlPath}" ${args('web.1', '--', 'yes', mark).join(' ')} | head -1`;
    expect(execFileSync('sh', ['-c', line], { encoding: 'utf8' })).toBe(`${mark}\n`);
    await until('the process has exited', () => findMarked(`yes\0${mark}`).length === 0);
  });

  it('forwards SIGINT to the command without a terminal', async () => {
    const script = 'trap "echo bye; exit 3" INT; echo ready; while :; do sleep 0.01; done';
    const cli = new CliRun(args('web.1', '--', 'sh', '-c', script));
    await cli.shows('stdout', 'ready');
    cli.child.kill('SIGINT');
    expect(await cli.done).toMatchObject({ status: 3, stdout: 'ready\nbye\n' });
  });

  it('runs an interactive shell with resizing, Ctrl-C and its exit status', async () => {
    const shell = inTerminal('-it', 'web.1', '--', 'sh');
    await shell.waitForText('# ');
    shell.type('tty; stty size; echo $TERM $LC_CTYPE\r');
    await shell.waitForText('24 80');
    await shell.waitForText('xterm-256color C.UTF-8');
    shell.type("stty raw; printf 'one\\ntwo'; stty -raw; echo\r");
    await shell.waitFor('a line begins where the program wants it', (screen) => /^one\n {3}two$/m.test(screen));
    shell.resize(101, 33);
    await until('the new terminal size is printed', async () => {
      shell.type('stty size\r');
      await new Promise((resolve) => setTimeout(resolve, 50));
      return (await shell.screen()).includes('33 101');
    });
    const mark = uniqueSeconds();
    shell.type(`sleep ${mark}; echo "after $?"\r`);
    await until('the sleep command is running', () => findMarked(`sleep\0${mark}`).length === 1);
    shell.type('\u0003');
    await until('the process has exited', () => findMarked(`sleep\0${mark}`).length === 0);
    shell.type('exit 9\r');
    expect((await shell.exited).code).toBe(9);
  });

  it('exits with 130 on Ctrl-C with -t but without -i', async () => {
    const watch = inTerminal('-t', 'web.1', '--', 'sh', '-c', 'echo ready; exec sleep 1000');
    await watch.waitForText('ready');
    watch.type('\u0003');
    expect((await watch.exited).code).toBe(130);
  });

  it('detaches on Ctrl-p Ctrl-q and restores the terminal settings', async () => {
    const line = `stty -g; "${process.execPath}" "${mesoctlPath}" ${args('-it', 'web.1', '--', 'sh').join(' ')}; echo "left $?"; stty -g; echo "the shell"; read -r last`;
    const shell = new PtyProgram({ command: 'sh', args: ['-c', line], columns: 200 });
    await shell.waitForText('# ');
    shell.type('\u0010');
    shell.type('\u0011');
    const screen = await shell.waitForText('the shell');
    expect(screen).toContain('left 0');
    const settings = screen.split('\n').filter((each) => /^[0-9a-f]+:[0-9a-f]+:/.test(each.trim()));
    expect(settings[0]?.trim()).toBe(settings[1]?.trim());
  });

  it('opens a shell from top with "e", and returns to top when the shell or the task exits', async () => {
    const over = await framework.start('echo ready; exec sleep 1000', { id: 'over.2' });
    await over.reaches('TASK_RUNNING');
    const screens = ['top', '--master', cluster.master.address, '--screen', 'tasks'];
    const top = new PtyProgram({ command: process.execPath, args: [mesoctlPath, ...screens] });
    const open = async (id: string) => {
      top.type(`/${id}\r`);
      await top.waitFor(`${id} is selected`, (screen) => new RegExp(`^.>${id} `, 'm').test(screen));
      top.type('e');
      await top.waitForText(`mesoctl: opening a shell in ${id}`);
      // The prompt of the previous shell may still be visible.
      top.type('echo "at $MESOS_TASK_ID"\r');
      await until('the shell responds', () => top.raw.includes(`at ${id}`));
      expect(top.emulator.isAlternate).toBe(false);
    };
    await top.waitForText('* live');
    await open('web.1');
    top.resize(90, 30);
    await until('the new terminal size is printed', async () => {
      top.type('echo "$MESOS_TASK_ID has $(stty size)"\r');
      await new Promise((resolve) => setTimeout(resolve, 50));
      return top.raw.includes('web.1 has 30 90');
    });
    top.type('exit 3\r');
    const screen = await top.waitForText('The shell in web.1 exited with status 3.');
    expect(screen).toMatch(/^.>web\.1 .*RUNNING/m);
    expect([top.emulator.isAlternate, screen.split('\n')[0]?.length]).toEqual([true, 90]);
    top.type('\u001b');
    await top.waitForText('filter: -');
    await open('over.2');
    await over.kill(0);
    await over.ended();
    await top.waitForText('over.2 terminated (KILLED)');
    top.type('e');
    await top.waitForText('over.2 has already terminated: KILLED.');
    top.type('q');
    expect((await top.exited).code).toBe(0);
  });

  it('runs ten concurrent sessions, which are all killed with their task', async () => {
    const mark = uniqueSeconds();
    const other = await framework.start('echo ready; exec sleep 1000', { id: 'other.1' });
    await other.reaches('TASK_RUNNING');
    const runs = Array.from(
      { length: 10 },
      (_, i) => new CliRun(args('other.1', '--', 'sh', '-c', `echo ${i}; cat /dev/zero | sleep ${mark}`)),
    );
    for (const [i, each] of runs.entries()) await each.shows('stdout', `${i}\n`);
    await other.kill(0);
    await other.ended();
    for (const each of runs)
      expect(await each.done).toMatchObject({ status: 137, stderr: expect.stringContaining('other.1 terminated') });
    expect(findMarked(`sleep\0${mark}`)).toEqual([]);
  });
});
