/**
 * A rootless agent, run as the user `nobody`. Its containers live in a user namespace and are tracked by their pid
 * namespace.
 */
import { execFileSync, spawn } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { chmodSync, chownSync, cpSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { AGENT_PROGRAM } from './agent-program.js';
import { until } from './fixture.js';
import { makeLayers, rootOf } from './image-layers.js';

const NOBODY = 65534;

describe('an agent without root', () => {
  let dir: string;
  beforeEach(() => {
    dir = mkdtempSync(join(tmpdir(), 'mesoctl-rootless-'));
    chownSync(dir, NOBODY, NOBODY);
    chmodSync(dir, 0o755);
  });
  afterEach(() => rmSync(dir, { recursive: true, force: true }));

  function start(isolation: readonly string[]) {
    const settings = JSON.stringify({ dir, cgroupsRoot: 'mesoctl-rootless', isolation });
    const child = spawn(process.execPath, [AGENT_PROGRAM, settings], {
      stdio: ['pipe', 'pipe', 'pipe'],
      uid: NOBODY,
      gid: NOBODY,
      env: { ...process.env, HOME: dir, TMPDIR: dir },
    });
    const events: { event: string; message?: string; termination?: { containerId: string; waitStatus: number } }[] = [];
    let stderr = '';
    child.stderr.on('data', (chunk) => {
      stderr += String(chunk);
    });
    createInterface({ input: child.stdout }).on('line', (line) => events.push(JSON.parse(line)));
    return { child, events, stderr: () => stderr };
  }

  function spec(script: string, user?: string) {
    const containerId = randomUUID();
    return {
      containerId,
      argv: ['sh', '-c', script],
      environment: { PATH: '/usr/bin:/bin' },
      sandboxDir: join(dir, 'sandboxes', containerId),
      requests: { cpus: 0.1, memMb: 32, diskMb: 0 },
      limits: {},
      user,
    };
  }

  it('runs unprivileged tasks in their own namespaces, and rejects tasks of root', async () => {
    const agent = start([
      'posix/cpu',
      'posix/mem',
      'namespaces/user',
      'namespaces/pid',
      'namespaces/mnt',
      'namespaces/ipc',
      'namespaces/uts',
    ]);
    const seen = spec(
      `id -u; grep CapEff /proc/self/status; ps -e -o comm=; umount ${dir}/runtime 2>&1; ls ${dir}/runtime; setsid sleep 1000 & exit 9`,
    );
    agent.child.stdin.write(`${JSON.stringify({ do: 'launch', spec: seen })}\n`);
    agent.child.stdin.write(`${JSON.stringify({ do: 'launch', spec: spec('true', 'root') })}\n`);
    const end = await until(
      'the task has terminated',
      () => agent.events.find((each) => each.event === 'terminated')?.termination,
    );
    expect(end.waitStatus).toBe(9 << 8);
    const stdout = readFileSync(join(seen.sandboxDir, 'stdout'), 'utf8');
    expect(stdout).toMatch(/^65534\nCapEff:\t0{16}\nmesoctl-init\nsh\nps\n/);
    expect(stdout).toMatch(/umount: .*\n$/);
    const refused = await until('the launch is rejected', () => agent.events.find((each) => each.event === 'failed'));
    expect(refused.message).toContain('cannot run a task as user 0');
    agent.child.stdin.end();
    await until('the agent has exited', () => agent.child.exitCode !== null);
  });

  it('runs the tasks of a group, which share a directory', async () => {
    const agent = start(['posix/cpu', 'posix/mem', 'namespaces/user', 'namespaces/pid', 'namespaces/mnt']);
    const outerId = randomUUID();
    const size = { requests: { cpus: 0.2, memMb: 64, diskMb: 0 }, limits: {} };
    const source = { type: 'SANDBOX_PATH', sandbox_path: { type: 'PARENT', path: 'common' } };
    const volumes = [{ container_path: 'ours', mode: 'RW', source }];
    for (const script of ['echo said > ours/word', 'until [ -e ours/word ]; do sleep 0.01; done; exit 6']) {
      const alone = spec(script);
      const sandboxDir = join(dir, 'sandboxes', outerId, 'containers', alone.containerId);
      const member = { within: { containerId: outerId, size }, containerInfo: { type: 'MESOS', volumes }, sandboxDir };
      agent.child.stdin.write(`${JSON.stringify({ do: 'launch', spec: { ...alone, ...member } })}\n`);
    }
    const ends = () => agent.events.flatMap(({ termination }) => termination?.waitStatus ?? []);
    await until('both tasks have exited', () => ends().length === 2);
    expect(ends().sort()).toEqual([0, 6 << 8]);
    agent.child.stdin.end();
    await until('the agent has exited', () => agent.child.exitCode !== null);
  });

  it('runs tasks in images whose files it owns', async () => {
    const agent = start([
      'posix/cpu',
      'posix/mem',
      'namespaces/user',
      'namespaces/pid',
      'namespaces/mnt',
      'namespaces/ipc',
    ]);
    const layers = makeLayers(dir);
    const own = join(dir, 'own');
    cpSync(layers[0], own, { recursive: true, verbatimSymlinks: true });
    const roots = [rootOf(dir, layers), { layers: [own] }];
    execFileSync('chown', ['-R', `${NOBODY}:${NOBODY}`, dir]);
    const script =
      'cat /etc/release; echo three > /etc/release; id -u; readlink /proc/self/cwd; ls /dev/pts /sys/fs/cgroup';
    const specs = roots.map((root) => ({ ...spec(script), root, environment: { PATH: '/bin' } }));
    for (const each of specs) agent.child.stdin.write(`${JSON.stringify({ do: 'launch', spec: each })}\n`);
    const ends = () => agent.events.flatMap(({ message, termination }) => message ?? termination?.waitStatus ?? []);
    await until('both tasks have exited', () => ends().length === 2);
    expect(ends()).toEqual([0, 0]);
    const rest = `${NOBODY}\n/mnt/mesos/sandbox\n/dev/pts:\nptmx\n\n/sys/fs/cgroup:\n`;
    expect(specs.map(({ sandboxDir }) => readFileSync(join(sandboxDir, 'stdout'), 'utf8'))).toEqual([
      `two\n${rest}`,
      `one\n${rest}`,
    ]);
    agent.child.stdin.end();
    await until('the agent has exited', () => agent.child.exitCode !== null);
  });

  it("runs images with Docker semantics as their user, or else with the agent's uid", async () => {
    const agent = start(['posix/cpu', 'posix/mem', 'namespaces/user', 'namespaces/pid', 'namespaces/mnt']);
    const [layer] = makeLayers(dir);
    const specs = [undefined, '1234', 'root'].map((user) => ({
      ...spec(
        'busybox rmdir /tmp && mkdir /tmp && touch /old/new && echo $$ $(id -u) $(ls /old) > /proc/1/fd/1',
        'root',
      ),
      root: rootOf(dir, [layer]),
      volumes: [{ source: mkdtempSync(join(dir, 'volume-')), containerPath: '/old', readOnly: false }],
      docker: { user, process: { mode: 'pid-1', stopSignal: 15 }, addedGroups: [], rlimits: [] },
    }));
    execFileSync('chown', ['-R', `${NOBODY}:${NOBODY}`, dir]);
    for (const each of specs) agent.child.stdin.write(`${JSON.stringify({ do: 'launch', spec: each })}\n`);
    const ends = () => agent.events.flatMap(({ message, termination }) => message ?? termination?.waitStatus ?? []);
    await until('all containers have terminated', () => ends().length === specs.length);
    agent.child.stdin.end();
    await until('the agent has exited', () => agent.child.exitCode !== null);
    expect(ends()).toEqual([0, 0, 0]);
    expect(specs.map(({ sandboxDir }) => readFileSync(join(sandboxDir, 'stdout'), 'utf8'))).toEqual(
      [NOBODY, 1234, 0].map((uid) => `1 ${uid} file new\n`),
    );
  });

  it('gives an image a read-only root and a tmpfs that belongs to its only user', async () => {
    const agent = start(['posix/cpu', 'posix/mem', 'namespaces/user', 'namespaces/pid', 'namespaces/mnt']);
    const settings = { isReadOnly: true, tmpfs: [['/cache', { mode: '700', uid: 5 }]] };
    const own = {
      ...spec('touch /cache/new /new 2>&1; ls /cache', 'root'),
      root: rootOf(dir, [makeLayers(dir)[0]]),
      docker: { user: '1234', process: { mode: 'pid-1', stopSignal: 15 }, addedGroups: [], rlimits: [], ...settings },
    };
    execFileSync('chown', ['-R', `${NOBODY}:${NOBODY}`, dir]);
    agent.child.stdin.write(`${JSON.stringify({ do: 'launch', spec: own })}\n`);
    const ends = () => agent.events.flatMap(({ message, termination }) => message ?? termination?.waitStatus ?? []);
    await until('the container has terminated', () => ends().length === 1);
    agent.child.stdin.end();
    await until('the agent has exited', () => agent.child.exitCode !== null);
    expect(ends()).toEqual([0]);
    expect(readFileSync(join(own.sandboxDir, 'stdout'), 'utf8')).toBe('touch: /new: Read-only file system\nnew\n');
  });

  it('exits with an error if it has namespace isolators without namespaces/user', async () => {
    const agent = start(['namespaces/pid', 'namespaces/mnt']);
    await until('the agent has exited', () => agent.child.exitCode !== null);
    expect(agent.stderr()).toMatch(/without root also requires namespaces\/user/);
  });
});
