/**
 * LXC containers, run by Debian's lxc on a root file system that the test builds: either a single command or a system
 * with its own init.
 */

import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import type { ContainerProcess, ContainerSpec } from '../../../src/runtime/containerizer.js';
import type * as mesos from '../../../src/wire/gen/mesos.js';
import { filesContaining, secretValue, secretVolume } from '../../harness/secret-messages.js';
import { HALTED, makeSystemRoot } from '../../harness/system-root.js';
import { ACCOUNTING, Agent, findProcesses, NAMESPACES } from './fixture.js';
import { rootOf } from './image-layers.js';
import { networks } from './isolated-network.js';

const ISOLATION = [...ACCOUNTING, ...NAMESPACES, 'namespaces/cgroup'];
const NAMESPACE_IDS = 'for one in mnt pid ipc uts net cgroup; do readlink /proc/self/ns/$one; done';
const SIGTERM = 15;

describe('an LXC container', () => {
  let agent: Agent;
  let dir: string;
  let layers: readonly string[];
  beforeAll(() => {
    dir = mkdtempSync('/var/tmp/mesoctl-lxc-');
    layers = [join(dir, 'system')];
    makeSystemRoot(join(dir, 'system'));
  });
  afterAll(() => rmSync(dir, { recursive: true, force: true }));
  beforeEach(async () => {
    agent = await Agent.open({ isolation: ISOLATION, networks });
  });
  afterEach(() => agent.dispose());

  function lxc(more: Partial<ContainerSpec> = {}, info: Partial<mesos.ContainerInfo> = {}): Partial<ContainerSpec> {
    const docker = { image: 'system', parameters: [{ key: 'runtime', value: 'lxc' }] };
    const containerInfo: mesos.ContainerInfo = { type: 'DOCKER', docker, network_infos: [{ name: 'lonely' }], ...info };
    return { root: rootOf(dir, layers), environment: { PATH: '/bin' }, containerInfo, ...more };
  }

  async function run(script: string, more?: Partial<ContainerSpec>, info?: Partial<mesos.ContainerInfo>) {
    const { termination, stderr, stdout } = await agent.run(script, lxc(more, info));
    return { status: termination.waitStatus, stdout, stderr };
  }

  async function startSystem(root = rootOf(dir, layers)): Promise<ContainerProcess> {
    const system = await agent.launch(['/sbin/init'], lxc({ root, hostname: 'web-1' }));
    await agent.printed(system, 'web-1');
    return system;
  }

  it('runs a command in its image with its environment, and reports the exit status', async () => {
    const environment = { PATH: '/bin', QUOTED: ` a "b" # 'c' ` };
    const result = await run('pwd; echo "$QUOTED"; echo wrong >&2; exit 7', { environment });
    expect(result).toEqual({ status: 7 << 8, stdout: `/mnt/mesos/sandbox\n a "b" # 'c' \n`, stderr: 'wrong\n' });
  });

  it('has secret files below /run, and writes no variable to the disk', async () => {
    const volumes = [secretVolume('/run/secrets/key', secretValue('file'))];
    const spec = lxc({ hostname: 'web-1', environment: { PATH: '/bin', PW: 'xyzzy' } }, { volumes });
    const system = await agent.launch(['/sbin/init'], spec);
    await agent.printed(system, 'web-1');
    expect((await agent.run('cat /run/secrets/key', { joins: system.containerId })).stdout).toBe('file');
    expect(filesContaining(dir, 'xyzzy')).toEqual([]);
  });

  it('rejects a variable with a carriage return, at which LXC would split the line', async () => {
    await expect(run('echo "$PW"', { environment: { PATH: '/bin', PW: 'a\rb' } })).rejects.toThrow('line break in PW');
  });

  it("applies the agent's capability limits and no_new_privs, also to exec processes", async () => {
    await agent.dispose();
    const walls = ['cgroups/devices', 'linux/capabilities', 'linux/nnp', 'linux/seccomp'];
    agent = await Agent.open({
      isolation: [...ISOLATION, ...walls],
      networks,
      boundingCapabilities: ['KILL', 'SYS_ADMIN'],
    });
    const show = "grep -E '^(CapBnd|NoNewPrivs)' /proc/self/status";
    const held = 'CapBnd:\t0000000000000020\nNoNewPrivs:\t1\n';
    const host = await agent.shell(`${show}; sleep 100`, lxc());
    await agent.printed(host, 'NoNewPrivs');
    const { stdout } = await agent.run(show, { joins: host.containerId });
    expect([stdout, agent.log(host, 'stdout')]).toEqual([held, held]);
  });

  it("has no capabilities when the agent's bounding set leaves none", async () => {
    await agent.dispose();
    const isolation = [...ISOLATION, 'linux/capabilities'];
    agent = await Agent.open({ isolation, networks, boundingCapabilities: ['SYS_ADMIN'] });
    const { stdout } = await run("grep -E '^CapBnd' /proc/self/status");
    expect(stdout).toBe('CapBnd:\t0000000000000000\n');
  });

  it('exits with 127 and names a program that is missing from the image', async () => {
    const { containerId, checkpoint } = await agent.launch(['/bin/nothing'], lxc());
    expect((await agent.ended(containerId)).waitStatus).toBe(127 << 8);
    expect(readFileSync(join(checkpoint.sandboxDir, 'stderr'), 'utf8')).toContain('/bin/nothing: not found');
  });

  it('boots a system that supports exec, survives an agent restart and shuts down through its init', async () => {
    const system = await startSystem();
    const look = () => agent.run(`${NAMESPACE_IDS}; cat /proc/1/comm; pwd`, { joins: system.containerId });
    const { stdout } = await look();
    expect(stdout).toMatch(/\ninit\n\/mnt\/mesos\/sandbox\n$/);
    await agent.containerizer.close();
    await agent.reopen({ isolation: ISOLATION, networks });
    const [found] = await agent.containerizer.recover([system.checkpoint]);
    expect(found?.state).toBe('running');
    expect((await look()).stdout).toBe(stdout);
    await agent.containerizer.signal(system.containerId, SIGTERM);
    expect((await agent.ended(system.containerId)).waitStatus).toBe(0);
    expect(agent.log(system, 'stdout')).toContain(HALTED);
  });

  it('gives a command time to clean up after SIGTERM', async () => {
    const script = 'trap "sleep 1.5; echo saved; exit 3" TERM; echo ready; while :; do sleep 0.05; done';
    const task = await agent.shell(script, lxc());
    await agent.printed(task, 'ready');
    await agent.containerizer.signal(task.containerId, SIGTERM);
    expect((await agent.ended(task.containerId)).waitStatus).toBe(3 << 8);
    expect(agent.log(task, 'stdout')).toBe('ready\nsaved\n');
  });

  it('leaves no processes or cgroups when it is destroyed', async () => {
    const system = await startSystem();
    const joined = await agent.launch(['/bin/sleep', '1001'], { joins: system.containerId });
    expect(findProcesses(system.containerId).length).toBeGreaterThan(0);
    await agent.containerizer.destroy(system.containerId);
    expect((await agent.ended(system.containerId)).waitStatus).toBe(9);
    expect((await agent.ended(joined.containerId)).waitStatus).toBe(9);
    expect(findProcesses(system.containerId)).toEqual([]);
    expect(agent.cgroups()).toEqual([]);
  });

  it('cannot mount, create devices, or change host settings or its own limits', async () => {
    const tries = [
      'mount -t tmpfs none /tmp',
      'mknod /tmp/disk b 254 0',
      'echo x > /proc/sys/kernel/domainname',
      'echo x > /sys/kernel/mm/ksm/run',
      'echo 0 > /sys/fs/cgroup/../cgroup.max.depth',
      'cat /machine/proc/1/environ',
      'echo 1 > /machine/sys/fs/cgroup/cgroup.max.depth',
      'cat < /machine/dev/zero',
    ];
    const volumes: mesos.Volume[] = [{ host_path: '/', container_path: '/machine', mode: 'RW' }];
    const script = tries.map((one) => `(${one}) > /dev/null 2>&1 && echo '${one}'`).join('; ');
    expect((await run(`${script}; ls /machine/etc/hostname`, {}, { volumes })).stdout).toBe('/machine/etc/hostname\n');
  });

  it('mounts volumes at the requested paths', async () => {
    const shown = join(dir, 'shown');
    mkdirSync(shown, { recursive: true });
    writeFileSync(join(shown, 'file'), 'from the machine\n');
    const volumes: mesos.Volume[] = [
      { host_path: shown, container_path: '/srv/data', mode: 'RO' },
      { host_path: 'own', container_path: '/srv/own', mode: 'RW' },
    ];
    const result = await run(
      'cat /srv/data/file; touch /srv/data/x; echo mine > /srv/own/file; cat own/file',
      {},
      { volumes },
    );
    expect(result).toMatchObject({ stdout: 'from the machine\nmine\n', stderr: expect.stringContaining('Read-only') });
  });

  it('runs commands as the user of the task, and systems only for root', async () => {
    expect((await run('id -u; ps | grep -c init', { user: 'nobody' })).stdout).toMatch(/^65534\n/);
    await expect(agent.launch(['/sbin/init'], lxc({ user: 'nobody' }))).rejects.toThrow(
      'an init system must run as root',
    );
  });

  it('cannot use a directory as its image if its user cannot reach that', async () => {
    const docker = { image: join(dir, 'system'), parameters: [{ key: 'runtime', value: 'lxc' }] };
    await expect(run('true', { user: 'nobody' }, { docker })).rejects.toThrow(`cannot search ${dir}`);
    expect((await run('true', {}, { docker })).status).toBe(0);
  });

  it('creates nothing outside its root when the image has symlinks that point there', async () => {
    const outside = join(dir, 'outside');
    const names = ['dev', 'proc', 'sys', 'run', 'mnt'];
    for (const name of names) mkdirSync(join(outside, name), { recursive: true });
    const layer = mkdtempSync(join(dir, 'layer-'));
    for (const name of names) symlinkSync(`${outside}/${name}`, join(layer, name));
    const root = rootOf(dir, [...layers, layer]);
    expect((await run('ls /mnt/', { root })).stdout).toBe('mesos\n');
    await startSystem(root);
    for (const name of names) expect(readdirSync(join(outside, name))).toEqual([]);
  });
});
