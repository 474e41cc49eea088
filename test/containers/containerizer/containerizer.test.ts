/**
 * The containerizer contract (src/runtime/containerizer.ts), run with each process tracking method that this machine
 * supports.
 */
import {
  chmodSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setImmediate as turn } from 'node:timers/promises';
import { afterEach, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { assertPresent } from '../../../src/base/assert.js';
import type { ContainerCheckpoint } from '../../../src/runtime/containerizer.js';
import { ACCOUNTING, Agent, findProcesses, isAlive, NAMESPACES, openDescriptors, until } from './fixture.js';

const VARIANTS = [
  { name: 'cgroup and namespaces', isolation: [...ACCOUNTING, ...NAMESPACES, 'namespaces/cgroup'] },
  { name: 'cgroup only', isolation: [...ACCOUNTING] },
  { name: 'pid namespace only', isolation: [...ACCOUNTING, ...NAMESPACES], cgroupMount: null },
  { name: 'user namespace as root', isolation: [...ACCOUNTING, ...NAMESPACES, 'namespaces/cgroup', 'namespaces/user'] },
];

/** Process states of a stopped task: stopped, zombie, or waiting in vfork for a stopped child. */
const STOPPED_STATES = 'TZD';
const WAIT_FOR_GO = 'while [ ! -e go ]; do sleep 0.01; done';
/**
 * Safety prefix for fork bombs: exits unless the process limit is in effect. dash lacks this option and would continue
 * without a limit.
 */
const REQUIRE_PROCESS_LIMIT = 'ulimit -u 60 && [ "$(ulimit -u)" = 60 ] && [ "$(id -u)" != 0 ] || exit 99';

describe.each(VARIANTS)('containerizer, $name', ({ isolation, cgroupMount }) => {
  let agent: Agent;
  beforeEach(async () => {
    agent = await Agent.open({ isolation, cgroupMount });
  });
  afterEach(() => agent.dispose());

  it('reports the active isolators', () => {
    expect([...agent.containerizer.isolation].sort()).toEqual([...isolation].sort());
  });

  it('runs a program in its sandbox with exactly its environment, and reports its exit once', async () => {
    const { termination, stdout, stderr, process } = await agent.run('env; pwd; echo problem >&2; exit 3', {
      environment: { PATH: '/usr/bin:/bin', GREETING: 'a b\nc' },
    });
    expect(termination.waitStatus).toBe(3 << 8);
    expect(stdout).toContain('GREETING=a b\nc\n');
    expect(stdout).toContain(`${process.checkpoint.sandboxDir}\n`);
    expect(
      stdout
        .split('\n')
        .filter((line) => line.includes('='))
        .every((line) => /^(PATH|GREETING|PWD|SHLVL|_|OLDPWD)=/.test(line)),
    ).toBe(true);
    expect(stderr).toBe('problem\n');
    expect(termination.finishedAtMs).toBeGreaterThanOrEqual(termination.startedAtMs ?? Number.POSITIVE_INFINITY);
    expect(termination.maxRssKb).toBeGreaterThan(100);
    expect(agent.reported).toEqual([process.containerId]);
    expect(agent.cgroups()).toEqual([]);
  });

  it.each([
    ['exit 0', 0],
    ['exit 137', 137 << 8],
    ['kill -9 $$', 9],
    ['kill -15 $$', 15],
    ['ulimit -c 0; kill -6 $$', 6],
  ])('keeps the raw wait status of "%s"', async (script, waitStatus) => {
    expect((await agent.run(script)).termination.waitStatus).toBe(waitStatus);
  });

  it('passes a custom argv[0] when the program is given separately', async () => {
    const started = await agent.launch(['another name', '-c', 'echo "$0"; tr "\\0" "|" </proc/$$/cmdline'], {
      program: 'sh',
    });
    expect((await agent.ended(started.containerId)).waitStatus).toBe(0);
    expect(agent.log(started, 'stdout')).toMatch(/^another name\nanother name\|-c\|/);
  });

  it('gives a task default signals, an empty mask, /dev/null as stdin and no other descriptor', async () => {
    const { stdout } = await agent.run('grep -E "^Sig(Blk|Ign)" /proc/self/status; ls /proc/self/fd; cat');
    expect(stdout).toBe(`SigBlk:\t${'0'.repeat(16)}\nSigIgn:\t${'0'.repeat(16)}\n0\n1\n2\n3\n`);
  });

  it('does not run the task as pid 1, and reaps its orphans', async () => {
    const { stdout } = await agent.run(
      'echo $$; (sh -c "sleep 0.01 & exit" &) ; sleep 0.2; ps -e -o stat= | grep -c Z',
    );
    expect(Number(stdout.split('\n')[0])).toBeGreaterThan(1);
    if (isolation.includes('namespaces/pid')) expect(stdout.trim().split('\n').at(-1)).toBe('0');
  });

  it("runs as the task's user and group, in a sandbox owned by that user", async () => {
    const { stdout, process, termination } = await agent.run(
      'id -u; id -g; echo ok > file; echo again > /dev/stdout; stat -c %u .',
      {
        user: 'nobody',
      },
    );
    expect(termination.waitStatus).toBe(0);
    expect(stdout).toBe('65534\n65534\nagain\n65534\n');
    const { uid, mode } = statSync(process.checkpoint.sandboxDir);
    expect([uid, mode & 0o777]).toEqual([65534, 0o750]);
    expect(statSync(join(process.checkpoint.sandboxDir, 'stdout')).uid).toBe(65534);
  });

  it.each([
    { argv: ['/no/such/program'], message: /execute "\/no\/such\/program": ENOENT/ },
    { argv: ['no-such-program'], message: /execute "no-such-program": ENOENT/ },
    { argv: ['/etc/passwd'], message: /EACCES/ },
    { argv: ['sh', '-c', 'true'], user: 'no-such-user', message: /user "no-such-user" does not exist/ },
    { argv: ['true', 'a\0b'], message: /NUL/ },
    { argv: ['true', 'x'.repeat(3 << 20)], message: /E2BIG/ },
    { argv: ['true', 'x'.repeat(5 << 20)], message: /too large to execute/ },
    { argv: [], message: /no command to run/ },
    { argv: ['true'], containerId: '../escape', message: /invalid container ID/ },
    { argv: ['true'], sandboxDir: '/etc/passwd/sandbox', message: /create the sandbox/ },
    { argv: ['true'], containerInfo: { type: 'DOCKER' as const }, message: /container\.docker/ },
  ])('rejects an invalid launch and cleans up: $message', async ({ argv, message, ...more }) => {
    await expect(agent.launch(argv, more)).rejects.toMatchObject({
      code: 'LAUNCH_FAILED',
      message: expect.stringMatching(message),
    });
    expect(agent.cgroups()).toEqual([]);
    expect(readdirSync(join(agent.dir, 'runtime/containers'))).toEqual([]);
    if (more.containerId === undefined) expect(findProcesses(agent.dir)).toEqual([]);
    expect(agent.reported).toEqual([]);
    expect((await agent.run('exit 4')).termination.waitStatus).toBe(4 << 8);
  });

  it('runs scripts without a shebang, and explains a wrong architecture or a missing interpreter', async () => {
    const dir = mkdtempSync(join(tmpdir(), 'mesoctl-programs-'));
    onTestFinished(() => rmSync(dir, { recursive: true }));
    chmodSync(dir, 0o755);
    const foreign = Buffer.from(readFileSync(process.execPath).subarray(0, 4096));
    // An ELF machine type that no architecture uses.
    foreign.writeUInt16LE(0xfffe, 18);
    const texts = { plain: 'echo "$@" > "$PWD/said"\n', dos: '#!/bin/sh\r\ntrue\r\n', foreign };
    for (const [name, text] of Object.entries(texts)) writeFileSync(join(dir, name), text, { mode: 0o755 });
    const environment = { PATH: `${dir}:/no/such:${process.env.PATH}` };
    const ran = agent.spec(['plain', 'a b', 'c'], { environment });
    await agent.containerizer.launch(ran, () => Promise.resolve());
    await agent.ended(ran.containerId);
    expect(readFileSync(join(ran.sandboxDir, 'said'), 'utf8')).toBe('a b c\n');
    const refusal = (program: string) =>
      agent.launch([program], { environment }).catch((error: Error) => error.message);
    for (const program of ['foreign', join(dir, 'foreign')])
      expect(await refusal(program)).toBe(
        `cannot execute "${program}": exec format error: the binary is built for another architecture`,
      );
    expect(await refusal('dos')).toMatch(/^cannot execute "dos": its interpreter or dynamic loader was not found/);
  });

  it('does not start the task before it is checkpointed', async () => {
    const spec = agent.spec(['sh', '-c', 'echo ran > mark']);
    let checkpoint: ContainerCheckpoint | undefined;
    await agent.containerizer.launch(spec, async (given) => {
      checkpoint = given;
      for (let i = 0; i < 50; i++) await turn();
      expect(existsSync(join(spec.sandboxDir, 'mark'))).toBe(false);
      expect(isAlive(given.supervisorPid)).toBe(true);
    });
    await agent.ended(spec.containerId);
    expect(existsSync(join(spec.sandboxDir, 'mark'))).toBe(true);
    expect(checkpoint).toMatchObject({ containerId: spec.containerId, sandboxDir: spec.sandboxDir });
  });

  it('undoes the launch when the checkpoint fails', async () => {
    const spec = agent.spec(['sh', '-c', 'echo ran > mark']);
    const disk = new Error('disk is full');
    await expect(agent.containerizer.launch(spec, () => Promise.reject(disk))).rejects.toMatchObject({
      code: 'LAUNCH_FAILED',
      cause: disk,
    });
    expect(existsSync(join(spec.sandboxDir, 'mark'))).toBe(false);
    expect(agent.cgroups()).toEqual([]);
    expect(readdirSync(join(agent.dir, 'runtime/containers'))).toEqual([]);
  });

  it('undoes the launch when the container is destroyed meanwhile', async () => {
    const spec = agent.spec(['sh', '-c', 'echo ran > mark']);
    const launch = agent.containerizer.launch(spec, () => agent.containerizer.destroy(spec.containerId));
    await expect(launch).rejects.toMatchObject({ code: 'LAUNCH_FAILED' });
    expect(existsSync(join(spec.sandboxDir, 'mark'))).toBe(false);
    expect(agent.cgroups()).toEqual([]);
  });

  it('refuses a second container with the same id', async () => {
    const first = await agent.shell('sleep 100');
    await expect(agent.launch(['true'], { containerId: first.containerId })).rejects.toMatchObject({
      code: 'LAUNCH_FAILED',
    });
    expect(isAlive(first.pid)).toBe(true);
  });

  it('signals every process of the task but not init', async () => {
    const script =
      'trap "echo outer; wait; exit 7" TERM; sh -c \'trap "echo inner; exit 0" TERM; echo ready; while :; do sleep 0.05; done\' & while :; do wait; done';
    const launched = await agent.shell(script);
    await agent.printed(launched, 'ready');
    await agent.containerizer.signal(launched.containerId, 15);
    const termination = await agent.ended(launched.containerId);
    expect(termination.waitStatus).toBe(7 << 8);
    expect(agent.log(launched, 'stdout').split('\n').sort()).toEqual(['', 'inner', 'outer', 'ready']);
  });

  it.each([
    ['a shell with further commands', 'sh $APP; echo x'],
    ['a pipe', 'sh $APP | cat'],
    ['a separate session', 'setsid sh $APP & wait'],
  ])('lets a child clean up after SIGTERM has killed the main process: %s', async (_, script) => {
    const app = join(agent.dir, 'app.sh');
    writeFileSync(app, `trap 'mkdir cleaning; ${WAIT_FOR_GO}; mkdir cleaned; exit' TERM; mkdir ready; ${WAIT_FOR_GO}`);
    const launched = await agent.shell(script, { environment: { PATH: '/usr/bin:/bin', APP: app } });
    const made = (name: string) => until(name, () => existsSync(join(launched.checkpoint.sandboxDir, name)));
    await made('ready');
    const [shell = 0] = findChildren(launched.pid);
    await agent.containerizer.signal(launched.containerId, 15);
    await made('cleaning');
    await until('the shell has died', () => !isAlive(shell));
    mkdirSync(join(launched.checkpoint.sandboxDir, 'go'));
    expect((await agent.ended(launched.containerId)).waitStatus).toBe(15);
    await made('cleaned');
  });

  it("reports the main process's status when a lingering child is destroyed", async () => {
    const launched = await agent.shell(`sh -c 'trap "" TERM; mkdir ready; ${WAIT_FOR_GO}'; echo x`);
    await until('the process is running', () => existsSync(join(launched.checkpoint.sandboxDir, 'ready')));
    const [shell = 0] = findChildren(launched.pid);
    await agent.containerizer.signal(launched.containerId, 15);
    // Init has reported the exit once it sleeps again. If it were killed earlier, the status would be lost.
    const isTold = () => /\) S/.test(readFileSync(`/proc/${launched.pid}/stat`, 'utf8'));
    await until('init reports that the shell has died', () => !existsSync(`/proc/${shell}`) && isTold());
    const destroyedAtMs = Date.now();
    await agent.containerizer.destroy(launched.containerId);
    const { waitStatus, finishedAtMs } = await agent.ended(launched.containerId);
    expect(waitStatus).toBe(15);
    expect(finishedAtMs).toBeGreaterThanOrEqual(destroyedAtMs);
  });

  it('counts and signals processes that a thread of the task has started', async () => {
    const seconds = `1000.${process.pid}${agent.cgroupsRoot.replaceAll(/\D/g, '')}`;
    const thread = `require('child_process').spawn('sleep', ['${seconds}'])`;
    const script = `new (require('worker_threads').Worker)(${JSON.stringify(thread)}, { eval: true })`;
    const launched = await agent.launch([process.execPath, '-e', script]);
    const [sleeper = 0] = await until('the sleep process is running', () => {
      const found = findProcesses(`sleep\0${seconds}`);
      return found.length > 0 && found;
    });
    // With a cgroup, the process count includes init.
    const others = cgroupMount === null ? 1 : 2;
    expect((await agent.containerizer.usage(launched.containerId))?.processes).toBe(1 + others);
    await agent.containerizer.signal(launched.containerId, 19);
    await until('the process is stopped', () => /\) T/.test(readFileSync(`/proc/${sleeper}/stat`, 'utf8')));
    await agent.containerizer.signal(launched.containerId, 18);
  });

  it('signals the remaining processes after EPERM for one, and reports the error', async () => {
    const launched = await agent.shell('sleep 1000 & sleep 1000 & echo ready; wait');
    await agent.printed(launched, 'ready');
    const send = process.kill.bind(process);
    const stopped: number[] = [];
    const spy = vi.spyOn(process, 'kill').mockImplementation((pid, signal) => {
      if (signal !== 19) return send(pid, signal);
      stopped.push(pid);
      if (stopped.length === 1) throw Object.assign(new Error('not allowed'), { code: 'EPERM' });
      return true;
    });
    try {
      await expect(agent.containerizer.signal(launched.containerId, 19)).rejects.toThrow('not allowed');
    } finally {
      spy.mockRestore();
    }
    expect(stopped).toHaveLength(3);
  });

  it('stops and continues a task', async () => {
    const launched = await agent.shell('echo ready; while :; do sleep 0.01; done');
    await agent.printed(launched, 'ready');
    const stopped = async () =>
      (await agent.containerizer.signal(launched.containerId, 19)) ??
      findStates(launched.pid).every((state) => STOPPED_STATES.includes(state));
    expect(await until('all processes are stopped', stopped)).toBe(true);
    await agent.containerizer.signal(launched.containerId, 18);
    await until('the processes have resumed', () =>
      findStates(launched.pid).some((state) => !STOPPED_STATES.includes(state)),
    );
    await agent.containerizer.destroy(launched.containerId);
    expect((await agent.ended(launched.containerId)).waitStatus).toBe(9);
  });

  it('destroys double forks, new sessions and processes that ignore signals', async () => {
    const mark = `mark-${Math.random()}`;
    const launched = await agent.shell(
      `trap "" TERM INT HUP; for i in 1 2 3; do setsid sh -c "(sh -c 'trap \\"\\" TERM; while :; do sleep 0.05; done # ${mark}' &)" & done; echo ready; sleep 100`,
    );
    await agent.printed(launched, 'ready');
    await until('all processes are running', () => findProcesses(mark).length >= 3);
    await agent.containerizer.destroy(launched.containerId);
    expect((await agent.ended(launched.containerId)).waitStatus).toBe(9);
    expect(findProcesses(mark)).toEqual([]);
    expect(agent.cgroups()).toEqual([]);
  });

  it('kills leftover processes before it reports the termination', async () => {
    const mark = `mark-${Math.random()}`;
    const { termination } = await agent.run(
      `setsid sh -c 'while :; do sleep 0.05; done # ${mark}' & sleep 0.1; exit 5`,
    );
    expect(termination.waitStatus).toBe(5 << 8);
    expect(findProcesses(mark)).toEqual([]);
  });

  it('keeps the exit status through a fork bomb', async () => {
    const launched = await agent.launch(
      ['bash', '-c', `${REQUIRE_PROCESS_LIMIT}; b() { b | b & b; }; b & while [ $SECONDS -lt 1 ]; do :; done; exit 6`],
      {
        user: '64123',
      },
    );
    expect((await agent.ended(launched.containerId)).waitStatus).toBe(6 << 8);
    expect(findUserProcesses(64123)).toEqual([]);
  });

  it('destroys a fork bomb', async () => {
    const launched = await agent.launch(['bash', '-c', `${REQUIRE_PROCESS_LIMIT}; b() { b | b & b; }; b`], {
      user: '64124',
    });
    await until('the fork bomb is running', () => findUserProcesses(64124).length > 20);
    await agent.containerizer.destroy(launched.containerId);
    expect((await agent.ended(launched.containerId)).waitStatus).toBe(9);
    expect(findUserProcesses(64124)).toEqual([]);
  });

  it('ignores containers that it does not know', async () => {
    const unknown = '00000000-0000-4000-8000-000000000000';
    await agent.containerizer.signal(unknown, 15);
    await agent.containerizer.destroy(unknown);
    expect(await agent.containerizer.usage(unknown)).toBeUndefined();
    expect(await agent.containerizer.status(unknown)).toBeUndefined();
  });

  it('reports usage and status while the container runs, and no usage afterwards', async () => {
    const launched = await agent.shell('i=0; while [ $i -lt 20000 ]; do i=$((i+1)); done; echo busy; sleep 100');
    await agent.printed(launched, 'busy');
    const read = () => agent.containerizer.usage(launched.containerId);
    // The busy loop has finished, but with tick-based accounting its CPU time may appear slightly later.
    await until('CPU time is reported', async () => {
      const { cpus_user_time_secs: user = 0, cpus_system_time_secs: system = 0 } = (await read()) ?? {};
      return user + system > 0;
    });
    const usage = await read();
    expect(Number(usage?.mem_rss_bytes)).toBeGreaterThan(100_000);
    const allowed = { cpus_soft_limit: 0.1, mem_soft_limit_bytes: 32 << 20, mem_limit_bytes: 32 << 20 };
    expect(usage).toMatchObject(allowed);
    expect(usage).not.toHaveProperty('cpus_limit');
    expect(await agent.containerizer.status(launched.containerId)).toEqual({
      container_id: { value: launched.containerId },
      executor_pid: launched.pid,
    });
    await agent.containerizer.destroy(launched.containerId);
    await agent.ended(launched.containerId);
    expect(await agent.containerizer.usage(launched.containerId)).toBeUndefined();
  });

  it('reports the same limits after an agent restart', async () => {
    const resources = { requests: { cpus: 0.2, memMb: 48, diskMb: 0 }, limits: {} };
    const launched = await agent.shell('sleep 100', resources);
    await agent.containerizer.close();
    await agent.reopen({ isolation, cgroupMount });
    await agent.containerizer.recover([{ ...launched.checkpoint, resources }]);
    const allowed = { cpus_soft_limit: 0.2, mem_soft_limit_bytes: 48 << 20, mem_limit_bytes: 48 << 20 };
    expect(await agent.containerizer.usage(launched.containerId)).toMatchObject(allowed);
  });

  it('reports signal 9 and kills all processes when the supervisor is killed', async () => {
    const mark = `mark-${Math.random()}`;
    const launched = await agent.shell(
      `setsid sh -c 'while :; do sleep 0.05; done # ${mark}' & while :; do sleep 0.05; done`,
    );
    await until('all processes are running', () => findProcesses(mark).length > 0);
    process.kill(launched.checkpoint.supervisorPid, 'SIGKILL');
    expect(await agent.ended(launched.containerId)).toMatchObject({ waitStatus: 9 });
    await until('all processes have exited', () => findProcesses(mark).length === 0);
    expect(agent.cgroups()).toEqual([]);
  });

  it('restarts a killed launcher, and keeps containers running', async () => {
    const launched = await agent.shell('while [ ! -e stop ]; do sleep 0.02; done; exit 8');
    const launcherPid = agent.containerizer.launcherPid ?? 0;
    process.kill(launcherPid, 'SIGKILL');
    await until('a new launcher is running', () => (agent.containerizer.launcherPid ?? launcherPid) !== launcherPid);
    expect((await agent.run('exit 2')).termination.waitStatus).toBe(2 << 8);
    expect(isAlive(launched.pid)).toBe(true);
    await agent.run(`touch ${launched.checkpoint.sandboxDir}/stop`);
    expect((await agent.ended(launched.containerId)).waitStatus).toBe(8 << 8);
    expect(agent.reported.filter((id) => id === launched.containerId)).toHaveLength(1);
  });

  it('retries with a new launcher when the launcher dies before the program starts', async () => {
    for (let i = 0; i < 5; i++) {
      process.kill(agent.containerizer.launcherPid ?? 0, 'SIGKILL');
      const { termination, stdout } = await agent.run('echo once; exit 3');
      expect([termination.waitStatus, stdout]).toEqual([3 << 8, 'once\n']);
      await until('a new launcher is running', () => agent.containerizer.launcherPid !== undefined);
    }
    expect(agent.cgroups()).toEqual([]);
  });

  it('reports that the program never ran when the launcher dies before "go", and cleans up', async () => {
    const spec = agent.spec(['sh', '-c', 'echo ran > mark; sleep 100']);
    await agent.containerizer.launch(spec, () => {
      process.kill(agent.containerizer.launcherPid ?? 0, 'SIGKILL');
      return Promise.resolve();
    });
    expect(await agent.ended(spec.containerId)).toEqual({
      containerId: spec.containerId,
      finishedAtMs: expect.any(Number),
    });
    expect(existsSync(join(spec.sandboxDir, 'mark'))).toBe(false);
    expect(agent.cgroups()).toEqual([]);
    expect((await agent.run('exit 1')).termination.waitStatus).toBe(1 << 8);
  });

  it('fails a mustBegin launch when the launcher dies before "go", and cleans up', async () => {
    const spec = { ...agent.spec(['sleep', '100']), requiresConfirmedStart: true };
    const launch = agent.containerizer.launch(spec, () => {
      process.kill(agent.containerizer.launcherPid ?? 0, 'SIGKILL');
      return Promise.resolve();
    });
    await expect(launch).rejects.toMatchObject({ code: 'LAUNCH_FAILED' });
    expect(agent.cgroups()).toEqual([]);
    expect(readdirSync(join(agent.dir, 'runtime/containers'))).toEqual([]);
  });

  it('keeps a program running when the launcher dies before it reports the start', async () => {
    const spec = agent.spec(['sh', '-c', 'while [ ! -e stop ]; do sleep 0.02; done; exit 8']);
    const launch = agent.containerizer.launch(spec, async ({ initPid }) => {
      // Stop init, so that it cannot read "go" until the launcher is dead.
      const waiting = assertPresent(initPid, 'a starting container must have an init');
      process.kill(waiting, 'SIGSTOP');
      setTimeout(() => {
        process.kill(agent.containerizer.launcherPid ?? 0, 'SIGKILL');
        process.kill(waiting, 'SIGCONT');
      }, 100);
    });
    await launch;
    writeFileSync(join(spec.sandboxDir, 'stop'), '');
    expect((await agent.ended(spec.containerId)).waitStatus).toBe(8 << 8);
  });

  it('leaks no file descriptors, cgroups or launcher memory over many containers', async () => {
    await agent.run('true');
    const launcherPid = agent.containerizer.launcherPid ?? 0;
    const before = [openDescriptors('self'), openDescriptors(launcherPid)];
    for (let i = 0; i < 30; i++) await agent.run(i % 3 === 0 ? 'exit 1' : 'true');
    for (let i = 0; i < 10; i++) await agent.launch(['/no/such/program']).catch(() => undefined);
    await until(
      'the file descriptor count is back at its baseline',
      () => openDescriptors(launcherPid) <= (before[1] ?? 0),
    );
    expect(openDescriptors('self')).toBeLessThanOrEqual((before[0] ?? 0) + 2);
    expect(agent.cgroups()).toEqual([]);
    expect(readFileSync(`/proc/${launcherPid}/status`, 'utf8')).toMatch(/VmRSS:\s+\d{1,4} kB/);
  });

  it("keeps the supervisor's RSS below 1,200 kB", async ({ skip }) => {
    skip(process.env.MESOCTL_TEST_STATIC_SUPERVISOR !== undefined, 'the sanitizers use several megabytes themselves');
    const launched = await agent.shell('echo ready; sleep 100', {
      environment: { PATH: '/usr/bin:/bin', BIG: 'x'.repeat(100_000) },
    });
    await agent.printed(launched, 'ready');
    const rss = /VmRSS:\s+(\d+) kB/.exec(
      readFileSync(`/proc/${launched.checkpoint.supervisorPid}/status`, 'utf8'),
    )?.[1];
    expect(Number(rss)).toBeLessThan(1200);
  });
});

function findChildren(pid: number): readonly number[] {
  return readFileSync(`/proc/${pid}/task/${pid}/children`, 'utf8')
    .split(' ')
    .filter((each) => each !== '')
    .map(Number);
}

/** States of all descendants of `pid`. */
function findStates(pid: number): readonly string[] {
  return findChildren(pid).flatMap((child) => {
    try {
      return [readFileSync(`/proc/${child}/stat`, 'utf8').split(') ').at(-1)?.charAt(0) ?? '', ...findStates(child)];
    } catch {
      return [];
    }
  });
}

function findUserProcesses(uid: number): readonly string[] {
  return readdirSync('/proc').filter((name) => {
    if (!/^\d+$/.test(name)) return false;
    try {
      return new RegExp(`^Uid:\\t${uid}\\t`, 'm').test(readFileSync(`/proc/${name}/status`, 'utf8'));
    } catch {
      return false;
    }
  });
}
