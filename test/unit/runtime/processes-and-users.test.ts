import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { systemClock } from '../../../src/base/system/clock.js';
import {
  descendantsOf,
  findDescendants,
  isNamespaceInit,
  isSameProcess,
  type ProcessStat,
  parseProcessStat,
  readProcessStat,
} from '../../../src/runtime/process/process-tree.js';
import { runCommand } from '../../../src/runtime/process/run-command.js';
import { findPasswdEntry, findSupplementaryGids } from '../../../src/runtime/users/account-files.js';
import { Users } from '../../../src/runtime/users/users.js';

const SOURCES = join(import.meta.dirname, '../../../src');

describe('processes', () => {
  it('parses a stat line with spaces and parentheses in the program name', () => {
    const fields = ['S', '42', ...Array.from({ length: 30 }, (_, i) => String(i + 100))];
    expect(parseProcessStat(`7 (a) b (c) ${fields.join(' ')}\n`)).toEqual({
      state: 'S',
      parentPid: 42,
      userTicks: 109,
      systemTicks: 110,
      startTicks: 117,
      residentPages: 119,
    });
    expect(parseProcessStat('7 (x) S 1')).toBeUndefined();
    expect(parseProcessStat('')).toBeUndefined();
  });

  it('identifies a process by pid and start time', async () => {
    const self = await readProcessStat(process.pid);
    expect(await isSameProcess(process.pid, self?.startTicks ?? 0)).toBe(true);
    expect(await isSameProcess(process.pid, (self?.startTicks ?? 0) + 1)).toBe(false);
    expect(await readProcessStat(2 ** 22 + 1)).toBeUndefined();
    expect(await isNamespaceInit(process.pid)).toBe(false);
  });

  it('finds descendants, including those started by a thread', async () => {
    const thread = "require('child_process').spawn('sleep', ['100'], { stdio: 'inherit' }); console.log('started')";
    const script = `new (require('worker_threads').Worker)(${JSON.stringify(thread)}, { eval: true })`;
    const child = spawn(process.execPath, ['-e', script], { stdio: ['ignore', 'pipe', 'ignore'] });
    await once(child.stdout, 'data');
    expect([...(await findDescendants(process.pid)).keys()]).toContain(child.pid);
    const found = [...(await findDescendants(child.pid ?? 0)).keys()];
    expect(found).toHaveLength(1);
    for (const pid of found) process.kill(pid);
    child.kill();
    await once(child, 'exit');
    expect(await findDescendants(child.pid ?? 0)).toEqual(new Map());
  });

  it('finds processes that started during an earlier scan', async () => {
    let isLooking = true;
    const earlier = findDescendants(process.pid).then(() => {
      isLooking = false;
    });
    const asked: { readonly child: ChildProcess; readonly found: ReturnType<typeof findDescendants> }[] = [];
    for (; isLooking; await nextTurn())
      asked.push({ child: spawn('sleep', ['100'], { stdio: 'ignore' }), found: findDescendants(process.pid) });
    await earlier;
    const found = await Promise.all(asked.map(async (each) => (await each.found).has(each.child.pid ?? 0)));
    for (const { child } of asked) child.kill();
    expect(found).toEqual(asked.map(() => true));
  });

  it('builds the process tree from any order, and tolerates cycles', () => {
    const childOf = (parentPid: number): ProcessStat => ({
      parentPid,
      state: 'S',
      startTicks: 0,
      userTicks: 0,
      systemTicks: 0,
      residentPages: 0,
    });
    const processes = new Map([
      [3, childOf(9)],
      [9, childOf(5)],
      [5, childOf(1)],
      [6, childOf(1)],
      [7, childOf(8)],
      [8, childOf(7)],
    ]);
    expect([...descendantsOf(5, processes).keys()].sort()).toEqual([3, 9]);
    expect([...descendantsOf(7, processes).keys()].sort()).toEqual([7, 8]);
    expect(descendantsOf(4, processes).size).toBe(0);
  });
});

describe('users', () => {
  const passwd = 'root:x:0:0:root:/root:/bin/sh\nalice:x:1000:1001:::\n1000x:x:5:5:::\nbroken\n';
  const group = 'root:x:0:\nusers:x:100:bob,alice\nwheel:x:10:alice\nempty:x:11:\nnot:x:12:malice\n';

  it('finds entries by name and by number, and groups by member', () => {
    expect(findPasswdEntry(passwd, 'alice')).toEqual({ name: 'alice', uid: 1000, gid: 1001 });
    expect(findPasswdEntry(passwd, '1000')).toEqual({ name: 'alice', uid: 1000, gid: 1001 });
    expect(findPasswdEntry(passwd, 'broken')).toBeUndefined();
    expect(findSupplementaryGids(group, 'alice')).toEqual([100, 10]);
    expect(findSupplementaryGids(group, 'bob')).toEqual([100]);
  });

  it('resolves users of this machine, bare numbers, and refuses others', async () => {
    const users = new Users(systemClock);
    expect(await users.resolve('root')).toMatchObject({ uid: 0, gid: 0 });
    expect(await users.resolve('54321')).toEqual({ uid: 54321, gid: 54321, groups: [], hasNoAccount: true });
    for (const user of ['no-such-user', '99999999999', '-1', '4294967295', '--help'])
      await expect(users.resolve(user)).rejects.toMatchObject({ code: 'LAUNCH_FAILED' });
  });
});

describe('commands', () => {
  it('returns any exit status, with output and input', async () => {
    const result = await runCommand('sh', ['-c', 'cat; echo $A >&2; exit 3'], {
      timeoutMs: 5000,
      input: 'in',
      environment: { A: 'b', PATH: '/bin:/usr/bin' },
    });
    expect(result).toMatchObject({ exitStatus: 3, stdout: 'in', stderr: 'b\n' });
    expect(await runCommand('sh', ['-c', 'kill -9 $$'], { timeoutMs: 5000 })).toMatchObject({
      exitStatus: undefined,
      signal: 'SIGKILL',
    });
  });

  it("passes on none of this process's variables, and finds system programs whatever its PATH", async () => {
    onTestFinished(() => void vi.unstubAllEnvs());
    vi.stubEnv('MESOS_TOKEN', 'join');
    vi.stubEnv('PATH', '/opt/node/bin');
    const { stdout } = await runCommand('env', [], { timeoutMs: 30_000 });
    expect(stdout).toMatch(/^PATH=\/opt\/node\/bin:.*\nLC_ALL=C\n$/);
  });

  it('reports EMFILE as an error without crashing', () => {
    const script = `
      import { openSync } from 'node:fs';
      import { systemClock } from ${JSON.stringify(join(SOURCES, 'base/system/clock.ts'))};
      import { runCommand } from ${JSON.stringify(join(SOURCES, 'runtime/process/run-command.ts'))};
      import { Users } from ${JSON.stringify(join(SOURCES, 'runtime/users/users.ts'))};
      const openAll = () => { try { for (;;) openSync('/dev/null', 'r'); } catch {} };
      openAll();
      // What was being read when the program began is closed by now.
      await new Promise((resolve) => setTimeout(resolve, 200));
      openAll();
      const told = [runCommand('id', [], { timeoutMs: 5000 }), new Users(systemClock).resolve('root')];
      for (const { reason } of await Promise.allSettled(told)) console.log(reason.code, reason.message);
    `;
    const node = [process.execPath, '--import', 'tsx', '--input-type=module', '-e', script];
    const told = execFileSync('sh', ['-c', 'ulimit -n 256; exec "$@"', 'sh', ...node], { encoding: 'utf8' });
    expect(told).toMatch(/^OVERLOADED cannot run id: .*EMFILE.*\nLAUNCH_FAILED cannot look up users: EMFILE/);
  }, 60_000);

  it('reports a missing program, a timeout and excessive output', async () => {
    await expect(runCommand('/no/such/program', [], { timeoutMs: 5000 })).rejects.toMatchObject({ code: 'NOT_FOUND' });
    await expect(runCommand('sleep', ['100'], { timeoutMs: 50 })).rejects.toMatchObject({ code: 'TIMEOUT' });
    await expect(runCommand('cat', ['/dev/zero'], { timeoutMs: 5000, maxOutputBytes: 1000 })).rejects.toMatchObject({
      code: 'PROTOCOL',
    });
  });

  it('does not wait for background processes, and kills them on timeout', async () => {
    const ofOthers = 'sleep 100 & echo $!';
    // A background process survives a normal exit, but not a timeout.
    const { exitStatus, stdout } = await runCommand('sh', ['-c', ofOthers], { timeoutMs: 30_000 });
    expect(exitStatus).toBe(0);
    process.kill(Number(stdout), 'SIGKILL');

    const directory = mkdtempSync(join(tmpdir(), 'mesoctl-command-'));
    try {
      const late = runCommand('sh', ['-c', `(${ofOthers}) > ${directory}/pid; sleep 100`], { timeoutMs: 500 });
      await expect(late).rejects.toMatchObject({ code: 'TIMEOUT' });
      const pid = Number(readFileSync(join(directory, 'pid'), 'utf8'));
      await expect.poll(async () => (await readProcessStat(pid))?.state ?? 'Z').toBe('Z');
    } finally {
      rmSync(directory, { recursive: true });
    }
  }, 60_000);
});
