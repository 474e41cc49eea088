/** A container with its own root file system: what it contains, and that nothing of the host is visible. */
import { execFileSync, spawnSync } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import {
  accessSync,
  chmodSync,
  constants,
  copyFileSync,
  cpSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import type { ContainerSpec } from '../../../src/runtime/containerizer.js';
import type { ContainerRootfs } from '../../../src/runtime/launcher/launch-plan.js';
import { getSupervisorPath } from '../../../src/runtime/supervisor-path.js';
import { ACCOUNTING, Agent, NAMESPACES } from './fixture.js';
import { makeLayers, rootOf } from './image-layers.js';

const ALL = [...ACCOUNTING, ...NAMESPACES, 'namespaces/cgroup'];
const VARIANTS = [
  { name: 'the default namespaces', isolation: ALL },
  { name: 'a user namespace', isolation: [...ALL, 'namespaces/user'] },
];
const NOBODY = 'nobody';

describe.each(VARIANTS)('a container with its own root file system and $name', ({ isolation }) => {
  let agent: Agent;
  let dir: string;
  let layers: readonly string[];
  beforeAll(() => {
    // Avoid the default temporary directory, whose file system may not support overlayfs.
    dir = mkdtempSync('/var/tmp/mesoctl-image-');
    layers = makeLayers(dir);
    setAttribute(join(layers[1] ?? '', 'old'), 'trusted.overlay.opaque', 'y');
  });
  afterAll(() => rmSync(dir, { recursive: true, force: true }));
  beforeEach(async () => {
    agent = await Agent.open({ isolation });
  });
  afterEach(() => agent.dispose());

  async function run(script: string, more: Partial<ContainerSpec> = {}) {
    const spec = { root: rootOf(dir, layers), environment: { PATH: '/bin' }, ...more };
    const { termination, stderr, stdout } = await agent.run(script, spec);
    return { status: (termination.waitStatus ?? 0) >> 8, stdout, stderr };
  }

  /** Returns a root with an additional top layer, which `make` fills. */
  function layerOf(make: (layer: string) => void): ContainerRootfs {
    const layer = mkdtempSync(join(dir, 'layer-'));
    chmodSync(layer, 0o755);
    make(layer);
    return rootOf(dir, [...layers, layer]);
  }

  it('sees its merged layers, with upper layers taking precedence', async () => {
    const root = 'bin dev etc mnt old proc sys tmp'.replaceAll(' ', '\n');
    expect(await run('cat /etc/release; ls /; ls /old')).toEqual({ status: 0, stdout: `two\n${root}\n`, stderr: '' });
  });

  it("descends from a process whose /proc/self/exe is read-only, because that is the host's file", () => {
    expect(() => accessSync(`/proc/${agent.containerizer.launcherPid}/exe`, constants.W_OK)).toThrow('EROFS');
  });

  it('writes only to its own writable layer', async () => {
    const root = rootOf(dir, layers);
    expect((await run('rm -r /bin/ls /old; echo three > /etc/release; cat /etc/release', { root })).stdout).toBe(
      'three\n',
    );
    expect(readFileSync(join(root.changesDir ?? '', 'upper/etc/release'), 'utf8')).toBe('three\n');
    expect((await run('ls -d /old; cat /etc/release')).stdout).toBe('/old\ntwo\n');
  });

  it('can reuse the root directory of a launch that was rolled back', async () => {
    const spec = { root: rootOf(dir, layers), environment: { PATH: '/bin' } };
    const starting = () => Promise.reject(new Error('the disk is full'));
    await expect(agent.launch(['sh', '-c', 'rm /etc/release'], spec, starting)).rejects.toThrow('the disk is full');
    expect((await run('cat /etc/release', spec)).stdout).toBe('two\n');
  });

  it('starts in its sandbox, which is shared with the host', async () => {
    const spec = { root: rootOf(dir, layers), environment: { PATH: '/bin' } };
    const { process, stdout } = await agent.run('readlink /proc/self/cwd; echo b > b', spec);
    expect(stdout).toBe('/mnt/mesos/sandbox\n');
    expect(readFileSync(join(process.checkpoint.sandboxDir, 'b'), 'utf8')).toBe('b\n');
  });

  it('starts in the requested working directory, which is created if the image lacks it', async () => {
    const root = layerOf((layer) => symlinkSync('/old', join(layer, 'app')));
    expect((await run('readlink /proc/self/cwd', { root, workingDir: '/app' })).stdout).toBe('/old\n');
    expect((await run('readlink /proc/self/cwd', { workingDir: 'a/b/../c/' })).stdout).toBe('/a/c\n');
  });

  it('sees no mounts, devices or files of the host', async () => {
    const { stdout } = await run('cat /proc/self/mountinfo; echo; ls /dev; echo; ls / /..');
    const [mounts = '', devices = '', files = ''] = stdout.split('\n\n');
    const places = mounts.split('\n').map((line) => line.split(' ')[4] ?? '');
    expect(places.filter((place) => !/^\/(dev|proc|sys)(\/|$)/.test(place))).toEqual(['/', '/mnt/mesos/sandbox']);
    expect(mounts).not.toContain(dir);
    const known = 'fd full mqueue null ptmx pts random shm stderr stdin stdout tty urandom zero'.split(' ');
    expect(devices.split('\n').filter((name) => !known.includes(name))).toEqual([]);
    expect(files).not.toContain('home');
    expect(mounts).not.toMatch(/ - (debugfs|tracefs|securityfs) /);
    expect(readFileSync('/proc/self/mountinfo', 'utf8')).not.toContain(dir);
  });

  it('sees its cgroup at /sys/fs/cgroup, and cannot write to it or to /proc/sys', async () => {
    const { stdout } = await run(
      'ls /sys/fs/cgroup/cgroup.events; for f in /proc/sys/kernel/domainname /sys/fs/cgroup/cgroup.freeze; do echo 0 > $f; done 2>&1; cat /proc/timer_list',
    );
    expect(stdout).toMatch(/^\/sys\/fs\/cgroup\/cgroup.events\n(.*Read-only file system\n){2}$/);
  });

  it("gets the host's resolv.conf and hosts file, plus its own hostname", async () => {
    const root = layerOf((layer) => {
      mkdirSync(join(layer, 'etc'));
      symlinkSync('/proc/1/root/etc/shadow', join(layer, 'etc/hosts'));
      symlinkSync('../run/systemd/resolve/stub-resolv.conf', join(layer, 'etc/resolv.conf'));
    });
    const { stdout } = await run('hostname; cat /etc/hostname /etc/resolv.conf /etc/hosts', {
      root,
      hostname: 'web-1',
    });
    const [hosts, resolver] = ['/etc/hosts', '/etc/resolv.conf'].map((path) => readFileSync(path, 'utf8'));
    expect(stdout).toBe(`web-1\nweb-1\n${resolver}${hosts}127.0.1.1\tweb-1\n`);
  });

  it("resolves the image's symlinks inside its root", async () => {
    const outside = join(dir, 'outside');
    mkdirSync(outside, { recursive: true });
    const root = layerOf((layer) => {
      for (const name of ['dev', 'sys', 'mnt']) {
        mkdirSync(join(layer, outside, name), { recursive: true });
        symlinkSync(`../../../../..${outside}/${name}`, join(layer, name));
      }
      symlinkSync(outside, join(layer, 'etc'));
      symlinkSync('old', join(layer, 'proc'));
    });
    const { stdout } = await run(`cat /old/self/comm; ls ${outside} ${outside}/mnt/mesos; readlink /proc/self/cwd`, {
      root,
    });
    const found = ['dev', 'hostname', 'hosts', 'mnt', 'resolv.conf', 'sys'].join('\n');
    expect(stdout).toBe(`cat\n${outside}:\n${found}\n\n${outside}/mnt/mesos:\nsandbox\n${outside}/mnt/mesos/sandbox\n`);
    expect(readdirSync(outside)).toEqual([]);
  });

  it('fails with the path when a mount point is blocked by a file or a layer is missing', async () => {
    const root = layerOf((layer) => writeFileSync(join(layer, 'mnt'), ''));
    await expect(run('true', { root })).rejects.toThrow(
      'cannot set up the root file system (/mnt/mesos/sandbox): ENOTDIR: not a directory',
    );
    const missing = rootOf(dir, [...layers, join(dir, 'missing')]);
    await expect(run('true', { root: missing })).rejects.toThrow(`(${dir}/missing): ENOENT: no such file or directory`);
    expect(agent.cgroups()).toEqual([]);
  });

  it('names a program that is missing from the image', async () => {
    const spec = { root: rootOf(dir, layers), environment: { PATH: '/bin' } };
    await expect(agent.launch(['python3'], spec)).rejects.toThrow('cannot execute "python3": ENOENT');
  });

  it('supports 127 layers', async () => {
    const many = Array.from({ length: 125 }, (_, index) => {
      const layer = join(dir, `many-${index}`);
      mkdirSync(layer, { recursive: true });
      writeFileSync(join(layer, `${index}`), '');
      writeFileSync(join(layer, 'last'), `${index}\n`);
      return layer;
    });
    const { stdout } = await run('ls /0 /61 /62 /63 /64 /124; cat /last /etc/release', {
      root: rootOf(dir, [...layers, ...many]),
    });
    expect(stdout).toBe('/0\n/124\n/61\n/62\n/63\n/64\n124\ntwo\n');
  });

  it('can use a single writable directory as its root', async () => {
    const own = join(dir, `own-${randomUUID()}`);
    cpSync(layers[0] ?? '', own, { recursive: true, verbatimSymlinks: true });
    expect((await run('cat /etc/release; echo four > /etc/release', { root: { layers: [own] } })).stdout).toBe('one\n');
    expect(readFileSync(join(own, 'etc/release'), 'utf8')).toBe('four\n');
  });

  it('gains no privileges from setuid programs or device nodes in the image', async () => {
    const root = layerOf((layer) => {
      // A setuid program that attempts a privileged operation. The image has no libraries for a sanitized supervisor.
      copyFileSync(process.env.MESOCTL_TEST_STATIC_SUPERVISOR ?? getSupervisorPath(), join(layer, 'nodes'));
      chmodSync(join(layer, 'nodes'), 0o4755);
      execFileSync('mknod', ['-m', '666', join(layer, 'zero'), 'c', '1', '5']);
    });
    const script = `cat < /zero; id -u; printf 'mknod\\0/mnt/mesos/sandbox/n\\00020666\\0001\\0005\\0' | /nodes --nodes`;
    expect(await run(script, { root, user: NOBODY })).toEqual({
      status: 0,
      stdout: '65534\n1\n',
      stderr: "sh: can't open /zero: Permission denied\n",
    });
  });

  it('limits the capabilities of root, also in exec processes', async () => {
    const attempts =
      'grep -E "Cap(Eff|Bnd|Inh)" /proc/self/status; mknod /dev/disk b 8 0; mount -t tmpfs none /tmp; ls /proc/1/root';
    const task = await agent.shell(`(${attempts}) 2>&1; echo ready; sleep 1000`, {
      root: rootOf(dir, layers),
      environment: { PATH: '/bin' },
    });
    await agent.printed(task, 'ready');
    const denied = 'Operation not permitted';
    const expected = [
      'CapInh:\t0000000000000000',
      'CapEff:\t00000000a00425fb',
      'CapBnd:\t00000000a00425fb',
      `mknod: /dev/disk: ${denied}`,
      'mount: permission denied (are you root?)',
      'ls: /proc/1/root: Permission denied',
    ].join('\n');
    expect(agent.log(task, 'stdout')).toBe(`${expected}\nready\n`);
    const joined = await agent.run(`(${attempts}) 2>&1`, { joins: task.containerId, environment: { PATH: '/bin' } });
    expect(joined.stdout).toBe(`${expected}\n`);
  });

  it('has a private /dev/pts', async () => {
    const streams = { terminal: { rows: 24, columns: 80 }, isDetachable: true };
    expect((await run('tty; stty size; ls /dev/pts', { streams })).stdout).toBe(
      '/dev/pts/0\r\n24 80\r\n0     ptmx\r\n',
    );
  });

  it('shares its root with exec processes, also after an agent restart', async () => {
    const spec = { root: rootOf(dir, layers), environment: { PATH: '/bin' }, user: NOBODY };
    const task = await agent.shell('echo ready; sleep 1000', spec);
    await agent.printed(task, 'ready');
    const joining = { joins: task.containerId, environment: { PATH: '/bin' } };
    const script = 'readlink /proc/self/cwd; cat /etc/release; ls -d /old';
    expect((await agent.run(script, joining)).stdout).toBe('/mnt/mesos/sandbox\ntwo\n/old\n');
    await agent.containerizer.close();
    await agent.reopen({ isolation });
    await agent.containerizer.recover([task.checkpoint]);
    expect((await agent.run(script, { ...joining, workingDir: '/etc' })).stdout).toContain('/etc\ntwo\n');
    await agent.containerizer.destroy(task.containerId);
    await agent.ended(task.containerId);
  });

  it("runs nested containers with their own root or with the host's", async () => {
    const outer = await agent.shell('mkdir inner; echo ready; sleep 1000', {
      root: rootOf(dir, layers),
      environment: { PATH: '/bin' },
    });
    await agent.printed(outer, 'ready');
    const within = { containerId: outer.containerId };
    const sandboxDir = join(outer.checkpoint.sandboxDir, 'inner');
    const script = 'cat /etc/release; echo said > /mnt/mesos/sandbox/word';
    expect((await run(script, { within, sandboxDir })).stdout).toBe('two\n');
    expect((await run('cat word; ls -d /home', { within, sandboxDir, root: undefined })).stdout).toBe(
      'two\nsaid\n/home\n',
    );
    await agent.containerizer.destroy(outer.containerId);
    await agent.ended(outer.containerId);
  });

  it('mounts volumes at any path except its root', async () => {
    const volumes = ['/data', '/etc/a/b', '/mnt/mesos/sandbox/c', 'd'].map((container_path, index) => {
      return { container_path, host_path: 'store', mode: index === 1 ? ('RO' as const) : ('RW' as const) };
    });
    const containerInfo = { type: 'MESOS' as const, volumes };
    const script = 'echo one > /data/file; cat /etc/a/b/file c/file d/file store/file; touch /etc/a/b/new';
    const { stderr, stdout } = await run(script, { containerInfo });
    expect(stdout).toBe('one\n'.repeat(4));
    expect(stderr).toBe('touch: /etc/a/b/new: Read-only file system\n');
    const whole = { type: 'MESOS' as const, volumes: [{ container_path: '/.', host_path: 'a', mode: 'RW' as const }] };
    await expect(run('true', { containerInfo: whole })).rejects.toThrow("'/.' must not be the root directory");
  });

  it('gets no setup files in its volumes, whatever symlinks the image has', async () => {
    const root = layerOf((layer) => {
      mkdirSync(join(layer, 'data'));
      symlinkSync('/data', join(layer, 'etc'));
    });
    const volumes = [{ container_path: '/data', host_path: 'store', mode: 'RW' as const }];
    const containerInfo = { type: 'MESOS' as const, volumes };
    expect(await run('true', { root, containerInfo, workingDir: '/data/sub' }).catch(String)).toContain(
      'cannot enter the working directory /data/sub: ENOENT',
    );
    expect((await run('ls /etc/ store', { root, containerInfo })).stdout).toBe('/etc/:\n\nstore:\n');
  });

  it('shares a PARENT sandbox volume with the other tasks of its group', async () => {
    const outer = randomUUID();
    const size = { requests: { cpus: 0.2, memMb: 64, diskMb: 0 }, limits: {} };
    const source = { type: 'SANDBOX_PATH' as const, sandbox_path: { type: 'PARENT' as const, path: 'common' } };
    const volumes = [{ container_path: 'ours', mode: 'RW' as const, source }];
    const member = (root: ContainerRootfs | undefined): Partial<ContainerSpec> => {
      const containerId = randomUUID();
      const sandboxDir = join(agent.dir, 'sandboxes', outer, 'containers', containerId);
      mkdirSync(sandboxDir, { recursive: true });
      return {
        containerId,
        sandboxDir,
        root,
        within: { containerId: outer, size },
        containerInfo: { type: 'MESOS', volumes },
      };
    };
    const reader = await agent.shell('until [ -s ours/word ]; do sleep 0.01; done; cat ours/word', member(undefined));
    await run('echo said > /mnt/mesos/sandbox/ours/word', member(rootOf(dir, layers)));
    await agent.ended(reader.containerId);
    expect(agent.log(reader, 'stdout')).toBe('said\n');
  });
});

function setAttribute(path: string, name: string, value: string): void {
  const input = ['xattr', path, name, Buffer.from(value).toString('hex'), ''].join('\0');
  expect(spawnSync(getSupervisorPath(), ['--nodes'], { input, encoding: 'utf8' }).stdout).toBe('0\n');
}
