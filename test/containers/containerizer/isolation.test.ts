/** What a task can see and access on this machine: namespaces, /proc, mounts, cgroups and rlimits. */
import { existsSync, mkdtempSync, readFileSync, readlinkSync, rmSync, writeFileSync } from 'node:fs';
import { hostname, tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, describe, expect, it, onTestFinished } from 'vitest';
import { parseCgroupMountinfo } from '../../../src/runtime/cgroups/hierarchy.js';
import type { LinuxContainerizerOptions } from '../../../src/runtime/linux/linux-containerizer-options.js';
import { ACCOUNTING, Agent, NAMESPACES } from './fixture.js';

describe('isolation', () => {
  let agent: Agent;
  afterEach(() => agent.dispose());

  async function open(options: Partial<LinuxContainerizerOptions> = {}): Promise<void> {
    agent = await Agent.open({ isolation: [...ACCOUNTING, ...NAMESPACES, 'namespaces/cgroup'], ...options });
  }

  it('gives each container its own namespaces, except for network and user', async () => {
    await open();
    const names = ['pid', 'mnt', 'ipc', 'uts', 'cgroup', 'net', 'user'];
    const [first, second] = [await agent.shell('sleep 100'), await agent.shell('sleep 100')];
    const linksOf = (pid: number | 'self') => names.map((name) => readlinkSync(`/proc/${pid}/ns/${name}`));
    const [ours, one, other] = [linksOf('self'), linksOf(first.pid), linksOf(second.pid)];
    const own = [true, true, true, true, true, false, false];
    expect(one.map((link, i) => link !== ours[i])).toEqual(own);
    expect(one.map((link, i) => link !== other[i])).toEqual(own);
  });

  it('shows only the processes of the container', async () => {
    await open();
    const { stdout } = await agent.run('ps -e -o pid=,comm=');
    expect(
      stdout
        .trim()
        .split('\n')
        .map((line) => line.trim().split(/\s+/)[1]),
    ).toEqual(['mesoctl-init', 'sh', 'ps']);
  });

  it("does not change the host's mounts", async () => {
    await open();
    // Test files that run at the same time mount and unmount file systems in their own folders.
    const isOfOtherTest = (line: string) => line.includes('mesoctl') && !line.includes(agent.dir);
    const hostMounts = () =>
      readFileSync('/proc/self/mountinfo', 'utf8')
        .split('\n')
        .filter((line) => !isOfOtherTest(line));
    const before = hostMounts();
    const { termination } = await agent.run('mkdir m && mount -t tmpfs none m && touch m/inside');
    expect(termination.waitStatus).toBe(0);
    expect(hostMounts()).toEqual(before);
  });

  it('hides the directories of the agent', async () => {
    const hidden = mkdtempSync(join(tmpdir(), 'mesoctl-hidden-'));
    onTestFinished(() => rmSync(hidden, { recursive: true }));
    writeFileSync(join(hidden, 'secret'), 'x');
    await open({ maskedDirs: [hidden] });
    const { stdout } = await agent.run(
      `ls ${agent.dir}/runtime ${hidden}; touch ${agent.dir}/runtime/x ${hidden}/x 2>&1; true`,
    );
    expect(stdout).not.toContain('containers');
    expect(stdout).not.toContain('secret');
    expect(stdout.match(/Read-only file system/g)).toHaveLength(2);
    await expect(agent.launch(['true'], { sandboxDir: join(hidden, 'sandbox') })).rejects.toMatchObject({
      code: 'LAUNCH_FAILED',
      message: expect.stringContaining('hidden'),
    });
  });

  it('keeps a task that is not root away from the runtime directory even without a mount namespace', async () => {
    await open({ isolation: [...ACCOUNTING] });
    const { termination } = await agent.run(`ls ${agent.dir}/runtime`, { user: 'nobody' });
    expect(termination.waitStatus).not.toBe(0);
  });

  it("uses the host's name or the requested one, and cannot change the host's name", async () => {
    await open();
    expect((await agent.run('hostname')).stdout).toBe(`${hostname()}\n`);
    expect((await agent.run('hostname', { hostname: 'other' })).stdout).toBe('other\n');
    expect((await agent.run('hostname', { containerInfo: { type: 'MESOS', hostname: 'third' } })).stdout).toBe(
      'third\n',
    );
    await agent.run('hostname changed');
    expect(hostname()).not.toBe('changed');
    await expect(agent.run('true', { hostname: 'x'.repeat(65) })).rejects.toMatchObject({ code: 'LAUNCH_FAILED' });
  });

  it('refuses a host name where there is no uts namespace', async () => {
    await open({ isolation: [...ACCOUNTING] });
    await expect(agent.run('true', { hostname: 'other' })).rejects.toMatchObject({
      message: expect.stringContaining('container.hostname'),
    });
  });

  it('gives a container a private /dev/shm', async () => {
    await open();
    const name = `mesoctl-${process.pid}`;
    expect((await agent.run(`touch /dev/shm/${name}; ls /dev/shm`)).stdout).toBe(`${name}\n`);
    expect(existsSync(`/dev/shm/${name}`)).toBe(false);
  });

  it('shows a container its own cgroup as a read-only root', async () => {
    await open();
    const mount = /^\S+ \S+ \S+ \S+ (\S+) .* - cgroup2 /m.exec(readFileSync('/proc/self/mountinfo', 'utf8'))?.[1] ?? '';
    const { stdout } = await agent.run(
      `grep ^0: /proc/self/cgroup; wc -l < ${mount}/cgroup.procs; touch ${mount}/x 2>&1; mkdir ${mount}/y 2>&1`,
    );
    expect(stdout.split('\n').slice(0, 1)).toEqual(['0::/']);
    expect(Number(stdout.split('\n')[1])).toBeGreaterThanOrEqual(2);
    expect(stdout.match(/Read-only file system/g)).toHaveLength(2);
  });

  it('hides cgroup v1 mounts rooted outside the cgroup namespace, which would crash a JVM', async () => {
    await open();
    const { stdout } = await agent.run('cat /proc/self/mountinfo');
    const mounts = parseCgroupMountinfo(stdout);
    expect(mounts).not.toEqual([]);
    expect(mounts.filter(({ root, version }) => version === 1 && root !== '/')).toEqual([]);
  });

  it("puts the task in its container's cgroup, and the supervisor in a separate one", async () => {
    await open();
    const launched = await agent.shell('sleep 100');
    const pathOf = (pid: number) => /^0::(.*)$/m.exec(readFileSync(`/proc/${pid}/cgroup`, 'utf8'))?.[1];
    expect(pathOf(launched.pid)).toBe(`/${agent.cgroupsRoot}/${launched.containerId}`);
    expect(pathOf(launched.checkpoint.supervisorPid)).toBe(`/${agent.cgroupsRoot}/supervisors`);
    expect(pathOf(process.pid)).not.toContain(agent.cgroupsRoot);
  });

  it('sets resource limits that the task asks for', async () => {
    await open({ isolation: [...ACCOUNTING, 'posix/rlimits'] });
    const rlimits = [
      { type: 'RLMT_NOFILE' as const, soft: 64, hard: 128 },
      { type: 'RLMT_CORE' as const, soft: 0, hard: 0 },
    ];
    const containerInfo = { type: 'MESOS' as const, rlimit_info: { rlimits } };
    expect((await agent.run('ulimit -Sn; ulimit -Hn; ulimit -c', { containerInfo })).stdout).toBe('64\n128\n0\n');
    const unlimited = { type: 'MESOS' as const, rlimit_info: { rlimits: [{ type: 'RLMT_NOFILE' as const }] } };
    await expect(agent.run('true', { containerInfo: unlimited })).rejects.toThrow(
      "cannot set the resource limit NOFILE: it exceeds the agent's hard limit",
    );
    const halved = { type: 'MESOS' as const, rlimit_info: { rlimits: [{ type: 'RLMT_CPU' as const, soft: 1 }] } };
    await expect(agent.run('true', { containerInfo: halved })).rejects.toMatchObject({
      message: expect.stringContaining('RLMT_CPU'),
    });
  });

  it('rejects rlimits without the posix/rlimits isolator', async () => {
    await open();
    const containerInfo = { type: 'MESOS' as const, rlimit_info: { rlimits: [] } };
    await expect(agent.run('true', { containerInfo })).rejects.toMatchObject({
      message: expect.stringContaining('rlimit_info'),
    });
  });

  it('takes away the privileges of root in a user namespace', async () => {
    await open({ isolation: [...ACCOUNTING, ...NAMESPACES, 'namespaces/user'] });
    const { stdout } = await agent.run(
      'id -u; cat /proc/self/uid_map; hostname inside && hostname; mknod d c 1 3 2>&1',
    );
    expect(stdout).toMatch(/^0\n\s+0\s+1879048192\s+65536\n/);
    // The task may not change the hostname either, although no other process sees this UTS namespace.
    expect(stdout.match(/Operation not permitted/g)).toHaveLength(1);
    const nobody = await agent.run('id -u; id -G', { user: 'nobody' });
    expect(nobody.stdout).toBe('65534\n65534\n');
  });

  it('does not switch users when switchUser is off', async () => {
    await open({ switchUser: false });
    expect((await agent.run('id -u', { user: 'nobody' })).stdout).toBe('0\n');
  });

  it('names the isolators that this machine lacks, and suggests an --isolation value', async ({ skip }) => {
    await open();
    const controllers =
      agent.cgroupDir === undefined ? '' : readFileSync(join(agent.cgroupDir, 'cgroup.controllers'), 'utf8');
    skip(/cpu.*memory.*pids/.test(controllers), 'this machine has every controller');
    await expect(Agent.open({ isolation: undefined })).rejects.toMatchObject({
      code: 'ISOLATION_MISSING',
      message: expect.stringContaining('cgroups/mem: the memory controller is not on the cgroup v2 tree'),
      suggestions: [expect.stringMatching(/^--isolation=.*posix\/cpu,posix\/mem.*namespaces\/pid/), 'mesoctl doctor'],
    });
  });

  it.each([
    { isolation: ['cgroups/nonsense'], message: /unknown isolator "cgroups\/nonsense"; supported isolators:/ },
    { isolation: ['posix/cpu', 'process'], message: /lists "posix\/cpu" twice/ },
    { isolation: ['appc/runtime'], message: /the Mesos isolator "appc\/runtime" is not supported/ },
    { isolation: ['gpu/nvidia'], message: /gpu\/nvidia requires cgroups\/devices/ },
    { isolation: ['namespaces/pid'], message: /namespaces\/pid requires namespaces\/mnt/ },
  ])('refuses --isolation=$isolation', async ({ isolation, message }) => {
    await open();
    await expect(Agent.open({ isolation })).rejects.toMatchObject({
      code: 'BAD_INPUT',
      message: expect.stringMatching(message),
    });
  });

  it('rejects an invalid cgroups root, and isolation that cannot track processes', async () => {
    await open();
    for (const cgroupsRoot of ['', '/', '../x', 'a/../b'])
      await expect(Agent.open({ cgroupsRoot })).rejects.toMatchObject({ code: 'BAD_INPUT' });
    await expect(Agent.open({ cgroupMount: null, isolation: [...ACCOUNTING] })).rejects.toMatchObject({
      code: 'ISOLATION_MISSING',
      message: expect.stringContaining('cannot track container processes'),
    });
  });
});
