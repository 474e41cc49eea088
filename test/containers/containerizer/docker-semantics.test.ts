/** Images with Docker semantics in real containers: users, process 1, stop signals and volumes, for root and for an ordinary host user. */

import {
  chmodSync,
  chownSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import type { ContainerSpec, DockerSemanticsSpec } from '../../../src/runtime/containerizer.js';
import { dockerUlimitToRlimit } from '../../../src/runtime/isolators/posix/posix-rlimits.js';
import type { ContainerStreams } from '../../../src/runtime/streams/container-streams.js';
import { secretValue, secretVolume } from '../../harness/secret-messages.js';
import { ACCOUNTING, Agent, NAMESPACES } from './fixture.js';
import { makeLayers, rootOf } from './image-layers.js';

const [SIGUSR1, SIGTERM] = [10, 15];
const [APP, NOBODY] = [1234, 65_534];
const IDLE = 'while :; do sleep 1000 & wait; done';
const WHO = 'echo $(id -u) $(id -G) $HOME $HOSTNAME $PWD';

let agent: Agent;
let dir: string;
let layer: string;
const agentOptions = () => ({ isolation: [...ACCOUNTING, ...NAMESPACES, 'namespaces/cgroup'], imageDirs: [layer] });

beforeAll(async () => {
  dir = mkdtempSync('/var/tmp/mesoctl-image-');
  chmodSync(dir, 0o755);
  [layer] = makeLayers(dir);
  writeFileSync(join(layer, 'etc/passwd'), `root:x:0:0::/root:/bin/sh\napp:x:${APP}:50::/home/app:/bin/sh\n`);
  writeFileSync(join(layer, 'etc/group'), 'root:x:0:\nstaff:x:50:\nssl:x:60:app\n');
  mkdirSync(join(layer, 'data/sub'), { recursive: true });
  writeFileSync(join(layer, 'data/sub/seed'), 'from the image\n');
  symlinkSync('sub/seed', join(layer, 'data/link'));
  for (const path of ['data', 'data/sub', 'data/sub/seed']) chownSync(join(layer, path), APP, 50);
  chmodSync(join(layer, 'data'), 0o710);
  agent = await Agent.open(agentOptions());
});
afterAll(async () => {
  await agent?.dispose();
  rmSync(dir, { recursive: true, force: true });
});

function imageSpec(user: string, docker: Partial<DockerSemanticsSpec> = {}): Partial<ContainerSpec> {
  const defaults = { user: undefined, addedGroups: [], rlimits: [], shmSizeBytes: undefined, volumePaths: [] };
  return {
    user,
    root: rootOf(dir, [layer]),
    workingDir: '/',
    hostname: 'box',
    docker: { ...defaults, process: { mode: 'pid-1', stopSignal: SIGTERM }, ...docker },
  };
}

function newVolume(containerPath = '/data') {
  const source = mkdtempSync(join(dir, 'volume-'));
  return { source, volumes: [{ source, containerPath, readOnly: false }] };
}

function hostVolume(host_path: string): Partial<ContainerSpec> {
  return { containerInfo: { type: 'MESOS', volumes: [{ host_path, container_path: '/host', mode: 'RW' }] } };
}

async function outputOf(script: string, spec: Partial<ContainerSpec>): Promise<string> {
  const { stderr, stdout } = await agent.run(script, spec);
  return stdout + stderr;
}

describe.each(['root', 'nobody'])('an image with Docker semantics and the host user %s', (hostUser) => {
  it('has files in a read-only tmpfs, even with a writable host volume, in which it creates nothing', async () => {
    const host_path = mkdtempSync(join(dir, 'host-'));
    const volumes = [
      { host_path, container_path: '/host', mode: 'RW' as const },
      secretVolume('/data/a/b', secretValue('mine')),
    ];
    const spec = imageSpec(hostUser, { tmpfs: [['/data', { readOnly: true }]] });
    const output = await outputOf('find /data -type f; cat /data/a/b', {
      ...spec,
      containerInfo: { type: 'MESOS', volumes },
    });
    expect([output, readdirSync(host_path)]).toEqual(['/data/a/b\nmine', []]);
  });

  const spec = (docker?: Partial<DockerSemanticsSpec>) => imageSpec(hostUser, docker);

  it("gives secret files to the image's user, also inside a volume that the image populates", async () => {
    const volumes = ['/data/sub/key', '/run/secrets/key'].map((path) => secretVolume(path, secretValue('xyzzy\n')));
    const own = {
      ...spec({ user: 'app' }),
      volumes: newVolume().volumes,
      containerInfo: { type: 'MESOS' as const, volumes },
    };
    const script = "cat /data/sub/key /data/sub/seed; stat -c '%a %u %g' /run/secrets/key";
    expect(await outputOf(script, own)).toBe(`xyzzy\nfrom the image\n400 ${APP} 50\n`);
  });

  it('runs as root with limited capabilities, or as a user of the image', async () => {
    expect(await outputOf(`${WHO}; grep CapEff /proc/self/status`, spec())).toBe(
      '0 0 /root box /\nCapEff:\t00000000a00425fb\n',
    );
    expect(await outputOf(WHO, spec({ user: 'app' }))).toBe('1234 50 60 /home/app box /\n');
    await expect(agent.run('', spec({ user: 'daemon' }))).rejects.toThrow('"daemon" does not exist in the image');
  });

  it('loses dropped capabilities without linux/capabilities, and still switches to its user', async () => {
    const droppedCapabilities = ['CHOWN', 'SETGID', 'SETUID'] as const;
    const script = "grep -E 'Cap(Eff|Bnd)' /proc/self/status | cut -f2";
    expect(await outputOf(script, spec({ droppedCapabilities }))).toBe('00000000a004253a\n00000000a004253a\n');
    expect(await outputOf(script, spec({ droppedCapabilities, user: 'app' }))).toBe(
      '0000000000000000\n00000000a004253a\n',
    );
  });

  it('is process 1 and reports its exit status', async () => {
    const { stdout, termination } = await agent.run('echo $$; exit 7', spec());
    expect([stdout, termination.waitStatus]).toEqual(['1\n', 7 << 8]);
  });

  it.each(['pid-1', 'under-init', 'shell'] as const)(
    'logs to /proc/1/fd/1 after dropping privileges (%s)',
    async (mode) => {
      const script = 'exec busybox su app -c "id -u > /proc/1/fd/1; echo two > /dev/stdout"';
      expect(await outputOf(script, spec({ process: { mode, stopSignal: SIGTERM } }))).toBe('1234\ntwo\n');
    },
  );

  it.each(['pid-1', 'under-init'] as const)('gets its stop signal in the first process only (%s)', async (mode) => {
    // The worker's status shows which signal ended it.
    const script = `sleep 1000 & w=$!; trap 'kill -9 $w; wait $w; exit $?' USR1; echo ready; ${IDLE}`;
    const task = await agent.shell(script, spec({ process: { mode, stopSignal: SIGUSR1 } }));
    await agent.printed(task, 'ready');
    await agent.containerizer.signal(task.containerId, SIGTERM);
    expect((await agent.ended(task.containerId)).waitStatus).toBe((128 + 9) << 8);
  });

  it('does not inherit the processes of an exec that exits, is destroyed, is abandoned or outlives the agent', async () => {
    // Process 1 never waits, so each orphan that it inherits stays as a zombie.
    const task = await agent.shell('echo ready; exec sleep 1000', spec());
    await agent.printed(task, 'ready');
    const exec = { joins: task.containerId, user: hostUser, workingDir: '/' };
    const script = 'sleep 1000 & echo started; wait';
    const countZombies = () => outputOf('cat /proc/[0-9]*/stat | grep -c ") Z 1 "', exec);
    await agent.run('sleep 1000 & exit 0', exec);
    expect(await countZombies()).toBe('0\n');

    const destroyed = await agent.shell(script, exec);
    await agent.printed(destroyed, 'started');
    await agent.containerizer.destroy(destroyed.containerId);
    await agent.ended(destroyed.containerId);
    expect(await countZombies()).toBe('0\n');

    let streams: ContainerStreams | undefined;
    const abandoned = await agent.launch(
      ['sh', '-c', script],
      { ...exec, streams: { isDetachable: false } },
      async (it) => {
        streams = await agent.containerizer.attach(it.containerId);
      },
    );
    await streams?.read().next();
    streams?.close();
    await agent.ended(abandoned.containerId);
    expect(await countZombies()).toBe('0\n');

    const surviving = agent.spec(['sh', '-c', script], exec);
    await agent.printed(await agent.containerizer.launch(surviving, () => Promise.resolve()), 'started');
    await agent.containerizer.close();
    await agent.reopen(agentOptions());
    await agent.containerizer.recover([task.checkpoint]);
    expect(await countZombies()).toBe('0\n');
    await agent.containerizer.destroy(task.containerId);
    await agent.ended(task.containerId);
  });

  it('keeps its user for exec, and its stop signal, over a restart of the agent', async () => {
    const task = await agent.shell(
      `trap 'exit 3' USR1; echo ready; ${IDLE}`,
      spec({ user: 'app', process: { mode: 'pid-1', stopSignal: SIGUSR1 } }),
    );
    await agent.printed(task, 'ready');
    await agent.containerizer.close();
    await agent.reopen(agentOptions());
    await agent.containerizer.recover([task.checkpoint]);
    const exec = { joins: task.containerId, user: hostUser, workingDir: '/' };
    expect(await outputOf(WHO, exec)).toBe('1234 50 60 /home/app box /\n');
    expect(await outputOf(`${WHO}; touch /mnt/mesos/sandbox/made`, { ...exec, execUser: 'root' })).toBe(
      '0 0 /root box /\n',
    );
    expect(statSync(join(task.checkpoint.sandboxDir, 'made')).uid).toBe(hostUser === 'root' ? 0 : NOBODY);
    await agent.containerizer.signal(task.containerId, SIGTERM);
    expect((await agent.ended(task.containerId)).waitStatus).toBe(3 << 8);
  });

  it('fills a new volume from the image, and leaves a used one alone', async () => {
    const { volumes } = newVolume();
    const script =
      'stat -c %u:%g:%a /data; ls -A /data; cat /data/link; echo changed > /data/link; busybox chown 7 /data';
    expect(await outputOf(script, { ...spec(), volumes })).toBe('1234:50:710\nlink\nsub\nfrom the image\n');
    expect(await outputOf(script, { ...spec(), volumes })).toBe('7:50:710\nlink\nsub\nchanged\n');
  });

  it('fills a read-only volume', async () => {
    const volumes = [{ source: newVolume().source, containerPath: '/data', readOnly: true }];
    expect(await outputOf('cat /data/link; touch /data/new', { ...spec(), volumes })).toMatch(
      /^from the image\n.*Read-only/,
    );
  });

  it('mounts one volume inside another, whatever their order', async () => {
    const [inner, outer] = [newVolume(), newVolume()];
    const container = (name: string, container_path: string) => ({
      host_path: name,
      container_path,
      mode: 'RW' as const,
    });
    const output = await outputOf('touch /srv/a/b/made; stat -c %u:%a /srv', {
      ...spec(),
      volumes: [inner, outer].map(({ source }, i) => ({ source, containerPath: `v${i}`, readOnly: false })),
      containerInfo: { type: 'MESOS', volumes: [container('v0', '/srv/a/b'), container('v1', '/srv')] },
    });
    expect([output, readdirSync(inner.source)]).toEqual(['0:755\n', ['made']]);
  });

  it('keeps the owner of an empty volume at a path that the image lacks', async () => {
    const { volumes } = newVolume('/shared');
    await agent.run('busybox chown 7 /shared', { ...spec(), volumes });
    expect(await outputOf('stat -c %u /shared', { ...spec(), volumes })).toBe('7\n');
  });

  it('creates the directory of a VOLUME that no layer has', async () => {
    expect(await outputOf('stat -c %u:%a /var/new', spec({ volumePaths: ['/var/new'] }))).toBe('0:755\n');
  });

  it("gives a new volume in the sandbox to the image's user", async () => {
    const { volumes } = newVolume('data');
    expect(await outputOf('stat -c %u /mnt/mesos/sandbox/data', { ...spec({ user: 'app' }), volumes })).toBe('1234\n');
  });
});

describe('an image with Docker semantics', () => {
  it('completes a volume whose filling was interrupted', async () => {
    const { source, volumes } = newVolume();
    mkdirSync(join(source, 'sub'));
    for (const name of ['.mesoctl-populating', 'sub/seed']) writeFileSync(join(source, name), '');
    await agent.run('', { ...imageSpec('root'), volumes });
    expect([readdirSync(source), readFileSync(join(source, 'link'), 'utf8')]).toEqual([
      ['link', 'sub'],
      'from the image\n',
    ]);
  });

  it('has 64 MB in /dev/shm unless it sets a size', async () => {
    expect(await outputOf('grep /dev/shm /proc/mounts', imageSpec('root'))).toContain('size=65536k');
    expect(await outputOf('grep /dev/shm /proc/mounts', imageSpec('root', { shmSizeBytes: 1 << 20 }))).toContain(
      'size=1024k',
    );
  });

  it('creates a missing host path only where its host user could', async () => {
    const parent = mkdtempSync(join(dir, 'host-'));
    chmodSync(parent, 0o755);
    const run = (user: string) =>
      agent.run('touch /host/made', { ...imageSpec(user), ...hostVolume(join(parent, user, 'new')) });
    await run('root');
    await expect(run('nobody')).rejects.toThrow('its user does not own');
    chownSync(parent, NOBODY, NOBODY);
    await run('nobody');
    expect(['root', 'nobody'].map((user) => statSync(join(parent, user, 'new/made')).uid)).toEqual([0, NOBODY]);
  });

  it('creates a mount point in a host volume only for the host user root', async () => {
    const parent = mkdtempSync(join(dir, 'host-'));
    const run = (user: string) =>
      agent.run('', { ...imageSpec(user), ...hostVolume(parent), volumes: newVolume(`/host/${user}`).volumes });
    await run('root');
    await expect(run('nobody')).rejects.toThrow('/host/nobody');
    expect(readdirSync(parent)).toEqual(['root']);
  });

  it('has no more rights on the host than an ordinary host user', async () => {
    const { source, volumes } = newVolume();
    const closed = mkdtempSync(join(dir, 'host-'));
    await agent.run('touch /host/made /data/made', { ...imageSpec('nobody'), ...hostVolume(closed), volumes });
    expect(existsSync(join(closed, 'made'))).toBe(false);
    expect([statSync(join(source, 'made')).uid, statSync(source).uid]).toEqual([NOBODY, 0x8024_0000 + APP]);
    await expect(agent.run('', { ...imageSpec('nobody'), ...hostVolume(join(layer, 'bin')) })).rejects.toThrow(
      'is hidden from tasks',
    );
  });
});

it("caps ulimits at the agent's hard limits in a user namespace, and warns of each", async () => {
  const mapped = await Agent.open({ ...agentOptions(), isolation: [...agentOptions().isolation, 'namespaces/user'] });
  onTestFinished(() => mapped.dispose());
  const rlimits = [
    { Name: 'memlock', Soft: -1, Hard: -1 },
    { Name: 'nofile', Soft: 2000, Hard: -1 },
    { Name: 'core', Soft: 0, Hard: 0 },
  ].map(dockerUlimitToRlimit);
  const own = readFileSync('/proc/self/limits', 'utf8');
  const [memlock, nofile] = ['locked memory', 'open files'].map((name) => own.match(`${name} +\\S+ +(\\S+)`)?.[1]);
  const { stderr, stdout } = await mapped.run('cat /proc/self/limits', imageSpec('root', { rlimits }));
  expect(stdout).toMatch(new RegExp(`open files +2000 +${nofile} .*locked memory +${memlock} +${memlock} `, 's'));
  expect(stderr.match(/Limit\w+/g)).toEqual([...(memlock === 'unlimited' ? [] : ['LimitMEMLOCK']), 'LimitNOFILE']);
});
