/** `mesoctl dev` as on the README's first line: exact output, exit statuses, and nothing left behind. */
import { spawnSync } from 'node:child_process';
import { chmodSync, existsSync, mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, afterEach, describe, expect, it, vi } from 'vitest';
import { findProcesses, mesoctlPath } from '../harness/process.mjs';
import { CliRun, mesoctl } from './cli-process.js';
import { ask, running, SLEEP } from './services-fixture.js';

const PREFIX = 'mesoctl-dev-';
const CGROUP_MOUNTS = ['/sys/fs/cgroup', '/sys/fs/cgroup/unified'];
/** In the environment of every process of a run, tasks included only if they inherit it. */
const MARK = `dev-test-${process.pid}`;

/** Tests in other files run `dev` at the same time: these have a directory of their own. */
const scratch = mkdtempSync(join(tmpdir(), 'dev-'));
chmodSync(scratch, 0o1777);
vi.stubEnv('TMPDIR', scratch);

const named = (dir: string) => (existsSync(dir) ? readdirSync(dir).filter((name) => name.startsWith(PREFIX)) : []);
const cgroupsBefore = CGROUP_MOUNTS.flatMap(named);

const schedulerPath = fileURLToPath(new URL('./faulted-scheduler.mjs', import.meta.url));
const NOBODY = 65534;

/** Whether somebody else than root can run this checkout. */
function othersCanRunIt(): boolean {
  return (
    spawnSync(process.execPath, ['-e', `require('node:fs').readFileSync(${JSON.stringify(mesoctlPath)})`], {
      uid: NOBODY,
      gid: NOBODY,
    }).status === 0
  );
}

afterEach(async () => {
  const ours = join(scratch, PREFIX);
  const mounts = readFileSync('/proc/mounts', 'utf8').split('\n');
  expect({
    directories: named(scratch),
    mounts: mounts.filter((line) => line.includes(ours)),
    processes: findProcesses(ours),
    marked: findProcesses(MARK),
  }).toEqual({ directories: [], mounts: [], processes: [], marked: [] });
  // Those of the others go when they end; nobody would remove one of ours any more.
  await expect.poll(() => CGROUP_MOUNTS.flatMap(named).filter((name) => !cgroupsBefore.includes(name))).toEqual([]);
});

afterAll(() => rmSync(scratch, { recursive: true, force: true }));

describe('mesoctl dev', () => {
  it('runs the command of the README: its output on stdout, ours on stderr', async () => {
    const { status, stdout, stderr } = await mesoctl(['dev', '--', 'sh', '-c', 'echo hello from $(hostname)']);
    expect(status).toBe(0);
    expect(stdout).toMatch(/^hello from \S+\n$/);
    expect(stderr).toMatch(/^mesoctl: isolation /);
    for (const line of stderr.trimEnd().split('\n')) expect(line).toMatch(/^mesoctl: /);
  });

  it('needs a place that can be written', async () => {
    const { status, stderr } = await mesoctl(['dev', '--', 'true'], { TMPDIR: '/no/such/dir' });
    expect({ status, stderr }).toEqual({ status: 2, stderr: expect.stringContaining('Try: TMPDIR=DIR mesoctl dev') });
  });

  it.each([
    ['exit 7', 7],
    ['kill -TERM $$', 143],
    ['true', 0],
  ])('%s gives %i', async (script, status) => {
    expect(await mesoctl(['dev', '--', 'sh', '-c', script])).toMatchObject({ status, stdout: '' });
  });

  it('takes processes that the task left behind with it', async () => {
    const { status } = await mesoctl(['dev', '--', 'sh', '-c', `(setsid sh -c 'sleep 1000; echo ${MARK}' &) ; true`]);
    expect(status).toBe(0);
  });

  it('Ctrl-C ends task and cluster', async () => {
    const run = new CliRun(['dev', '--', 'sh', '-c', 'echo ready; sleep 1000']);
    await run.shows('stdout', 'ready');
    run.child.kill('SIGINT');
    expect(await run.done).toMatchObject({ status: 130, stdout: 'ready\n' });
  });

  it('a task that ignores SIGTERM does not outlive a second Ctrl-C', async () => {
    const run = new CliRun(['dev', '--', 'sh', '-c', `trap '' TERM; echo ready; while :; do sleep 1; done; ${MARK}`]);
    await run.shows('stdout', 'ready');
    run.child.kill('SIGTERM');
    await run.shows('stderr', 'ending');
    run.child.kill('SIGTERM');
    expect(await run.done).toMatchObject({ status: 143 });
  });

  it('stays up for other commands until Ctrl-C, with several agents', async () => {
    const dev = new CliRun(['dev', '--agents', '2', '--port', '0']);
    await dev.shows('stderr', 'try: ');
    const master = /--master (\S+)/.exec(dev.stderr)?.[1] ?? '';
    const state = await mesoctl(['task', 'launch', '--master', master, '--', 'echo', 'from outside']);
    expect(state).toMatchObject({ status: 0, stdout: 'from outside\n', stderr: '' });
    dev.child.kill('SIGINT');
    const { status, stdout, stderr } = await dev.done;
    expect(status).toBe(130);
    expect(stdout).toBe('');
    expect(stderr).toContain('2 agents');
  });

  it('ends apps and their scheduler with it, and starts none elsewhere meanwhile', async () => {
    const dev = new CliRun(['dev', '--agents', '2', '--port', '0']);
    await dev.shows('stderr', 'apps and jobs ');
    const api = /apps and jobs (\S+)\/v2\/apps/.exec(dev.stderr)?.[1] ?? '';
    await ask(api, '/v2/apps', { ...SLEEP, id: '/web', instances: 4, env: { MARK } });
    await running(api, '/web', 4);
    // Apps and jobs of root's cluster run as nobody.
    const master = /--master (\S+)/.exec(dev.stderr)?.[1] ?? '';
    const listed = await mesoctl(['job', 'run', 'look', '--master', master, '--', 'ls "$MESOS_SANDBOX"']);
    expect(findProcesses(MARK).length).toBeGreaterThanOrEqual(4);
    dev.child.kill('SIGINT');
    expect((await dev.done).status).toBe(130);
    expect(listed).toMatchObject({ status: 0, stdout: expect.stringContaining('stdout\n') });
  });

  it('runs a local command beside the cluster, with its address, input and exit status', async () => {
    const script = 'echo $MESOS_MASTER $A; curl -s --fail $MESOS_MASTER/health || exit 9; exit 7';
    const { status, stdout } = await mesoctl(['dev', '--local', '--env', 'A=b', '--', script]);
    expect({ status, stdout }).toEqual({ status: 7, stdout: expect.stringMatching(/^127\.0\.0\.1:\d+ b\n$/) });
  });

  it.each([
    [['--local'], 2, 'nothing to run'],
    [['--local', '--mem', '1G', '--', 'true'], 2, '--mem: only for tasks'],
    [['--fault', 'disk@1s', '--', 'true'], 2, 'is not one of leader, agent, rescind'],
    [['--local', '--', '/no/such/test'], 127, 'cannot run /no/such/test'],
    [['--local', '--', '/etc/passwd'], 126, 'cannot run /etc/passwd'],
  ])('%j exits with %i', async (args, status, problem) => {
    expect(await mesoctl(['dev', ...args])).toMatchObject({ status, stderr: expect.stringContaining(problem) });
  });

  it('passes a signal on to a local command, and cleans up after agents that are away', async () => {
    const script = 'trap "exit 5" TERM; echo ready; while :; do sleep 0.1; done';
    const dev = new CliRun(['dev', '--fault', 'agent@0s,leader@1h', '--local', '--', 'sh', '-c', script]);
    await dev.shows('stdout', 'ready');
    await dev.shows('stderr', 'is killed');
    dev.child.kill('SIGTERM');
    const { status, stderr } = await dev.done;
    expect(status).toBe(5);
    expect(stderr).toContain('it is over, before leader@1h');
  });

  it('lets a scheduler meet a new leader, a lost agent and offers that are taken back', async () => {
    const faults = ['--agents', '2', '--fault', 'rescind@1s,leader@3s,agent@6s'];
    const dev = new CliRun(['dev', ...faults, '--local', '--', process.execPath, schedulerPath]);
    const { status, stderr, stdout } = await dev.done;
    expect(status, `${stdout}\n${stderr}`).toBe(0);
    const inOrder = (...heard: readonly string[]) => new RegExp(heard.join('\\n(.*\\n)*'));
    expect(stdout).toMatch(inOrder('RESCIND', 'DISCONNECTED', 'SUBSCRIBED', 'TASK_UNREACHABLE', 'TASK_RUNNING'));
    // Whether it ran before the first fault is the machine's affair.
    expect(stdout).toMatch(inOrder('TASK_RUNNING', 'TASK_UNREACHABLE'));
    for (const line of [
      'all offers were rescinded',
      'the leading master is killed',
      'a new master leads',
      'is killed; its tasks',
    ])
      expect(stderr).toMatch(new RegExp(`^mesoctl: after \\d.*: .*${line}`, 'm'));
  }, 60_000);

  const whyNotNobody =
    process.getuid?.() !== 0
      ? 'only root can become somebody else'
      : othersCanRunIt()
        ? undefined
        : 'others cannot read this checkout';
  it.skipIf(whyNotNobody !== undefined)(
    `works without root, and says what is reduced${whyNotNobody === undefined ? '' : ` (skipped: ${whyNotNobody})`}`,
    async () => {
      const script = 'id -u; echo $$ $(ls -d /proc/[0-9]* | wc -l); exit 9';
      const { status, stdout, stderr } = await new CliRun(['dev', '--', 'sh', '-c', script], { HOME: '/' }, NOBODY)
        .done;
      const [uid, processes = ''] = stdout.split('\n');
      expect(status).toBe(9);
      expect(uid).toBe(String(NOBODY));
      expect(stderr).toContain('reduced: without ');
      // Where user namespaces are allowed, the task has its own pid namespace.
      if (stderr.includes('namespaces/pid,')) expect(Number(processes.split(' ')[1])).toBeLessThan(20);
    },
  );

  it('is not changed by MESOS_ variables', async () => {
    const env = { MESOS_WORK_DIR: '/nonexistent', MESOS_RESOURCES: 'cpus:0.001', MESOCTL_MASTER: '127.0.0.1:1' };
    expect(await mesoctl(['dev', '--', 'echo', 'hi'], env)).toMatchObject({ status: 0, stdout: 'hi\n' });
  });

  it('says which port is taken', async () => {
    const first = new CliRun(['dev', '--port', '0']);
    await first.shows('stderr', 'try: ');
    const port = /--master \S+:(\d+)/.exec(first.stderr)?.[1] ?? '';
    const second = await mesoctl(['dev', '--port', port]);
    expect(second.status).toBe(1);
    expect(second.stderr).toContain('PORT_IN_USE 1');
    first.child.kill('SIGTERM');
    expect((await first.done).status).toBe(143);
  });
});
