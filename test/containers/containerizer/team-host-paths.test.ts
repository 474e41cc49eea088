/** A host path that a team may only read stays read-only when the host mounts something below it later. */
import { execFileSync } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { chmodSync, mkdirSync, mkdtempSync, readdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import type { ContainerSpec } from '../../../src/runtime/containerizer.js';
import type * as mesos from '../../../src/wire/gen/mesos.js';
import { ACCOUNTING, Agent, NAMESPACES } from './fixture.js';
import { makeLayers, rootOf } from './image-layers.js';

const ALL = [...ACCOUNTING, ...NAMESPACES];
const KINDS = [
  { name: 'without an image', isolation: ALL, hasImage: false },
  { name: 'without an image, in a user namespace', isolation: [...ALL, 'namespaces/user'], hasImage: false },
  { name: 'with an image', isolation: ALL, hasImage: true },
  { name: 'with an image, in a user namespace', isolation: [...ALL, 'namespaces/user'], hasImage: true },
];
const USER = 'nobody';

describe.each(KINDS)("a team's host paths $name", ({ hasImage, isolation }) => {
  let agent: Agent;
  let dir: string;

  const host = (path: string) => join(dir, 'host', path);
  const mountAt = (path: string) => execFileSync('mount', ['-t', 'tmpfs', '-o', 'mode=777', 'none', path]);
  const volume = (path: string, container_path: string, mode: mesos.Volume_Mode = 'RO'): mesos.Volume => ({
    host_path: host(path),
    container_path,
    mode,
  });

  function makeLayer(): string {
    const [layer] = makeLayers(mkdtempSync(join(dir, 'image-')));
    writeFileSync(join(layer, 'etc/passwd'), 'root:x:0:0::/root:/bin/sh\n');
    writeFileSync(join(layer, 'etc/group'), 'root:x:0:\n');
    return layer;
  }

  beforeEach(async () => {
    dir = mkdtempSync('/var/tmp/mesoctl-team-paths-');
    chmodSync(dir, 0o755);
    mkdirSync(host(''));
    mountAt(host(''));
    // systemd makes all host mounts shared.
    execFileSync('mount', ['--make-shared', host('')]);
    for (const path of ['ro/late', 'ro/early', 'ro/out/late', 'rw/late', 'cover'])
      mkdirSync(host(path), { recursive: true });
    mountAt(host('ro/early'));
    writeFileSync(host('ro/early/file'), '');
    symlinkSync(host('ro'), host('rw/link'));
    agent = await Agent.open({ isolation });
  });
  afterEach(async () => {
    await agent.dispose();
    execFileSync('umount', ['--lazy', host('')]);
    rmSync(dir, { recursive: true, force: true });
  });

  /** Starts a task, mounts a file system at each `late` directory of the host, and returns a way to run commands in the task. */
  async function startBeforeMounts(volumes: mesos.Volume[], more: Partial<ContainerSpec> = {}) {
    const host_paths = [
      { path: host('ro') },
      ...['rw', 'ro/out'].map((path) => ({ path: host(path), writable: true })),
    ];
    const common = {
      team: { name: 'lab', policy: { host_user: USER, host_paths } },
      user: USER,
      ...(hasImage && { environment: { PATH: '/bin' } }),
    };
    const task = await agent.shell('echo ready; exec sleep 600', {
      ...common,
      ...(hasImage && { root: rootOf(dir, [makeLayer()]) }),
      containerInfo: { type: 'MESOS', volumes },
      ...more,
    });
    await agent.printed(task, 'ready');
    for (const path of ['ro/late', 'ro/out/late', 'rw/late']) mountAt(host(path));
    return (script: string) => agent.run(script, { ...common, joins: task.containerId });
  }

  it('stay read-only at every mount point, through a link, and with a requested propagation', async () => {
    const absolute = hasImage ? ['/data'] : [host('cover'), host('ro')];
    const host_path = { path: host('ro'), mount_propagation: { mode: 'HOST_TO_CONTAINER' as const } };
    const exec = await startBeforeMounts([
      ...['relative', ...absolute].map((path) => volume('ro', path)),
      volume('rw/link', 'linked'),
      { container_path: 'propagated', mode: 'RO', source: { type: 'HOST_PATH', host_path } },
    ]);
    const paths = ['relative', 'linked', 'propagated', ...absolute];
    const { stderr, stdout } = await exec(paths.map((path) => `ls ${path}/early; touch ${path}/late/x`).join(';'));
    expect(readdirSync(host('ro/late'))).toEqual([]);
    expect(stderr.match(/Read-only file system/g)).toHaveLength(paths.length);
    expect(stdout).toBe('file\n'.repeat(paths.length));
  });

  it('stay read-only in a task of a pod', async () => {
    const within = { containerId: randomUUID(), size: { requests: { cpus: 0.1, memMb: 64, diskMb: 0 }, limits: {} } };
    const exec = await startBeforeMounts([volume('ro', 'data')], { within });
    expect((await exec('touch data/late/x')).stderr).toContain('Read-only file system');
  });

  if (hasImage)
    it('stay read-only inside a writable volume', async () => {
      mkdirSync(host('rw/inner'));
      const unset = { user: undefined, addedGroups: [], rlimits: [], shmSizeBytes: undefined, volumePaths: [] };
      const docker = { ...unset, process: { mode: 'under-init' as const, stopSignal: 15 } };
      const exec = await startBeforeMounts([volume('rw', '/a', 'RW'), volume('ro', '/a/inner')], { docker });
      const { stderr } = await exec('touch /a/late/x /a/inner/late/x');
      expect(stderr).toBe('touch: /a/inner/late/x: Read-only file system\n');
    });

  it('receive later mounts where the team may write, also in a read-only volume', async () => {
    const exec = await startBeforeMounts([volume('rw', 'a', 'RW'), volume('rw', 'b'), volume('ro/out', 'c', 'RW')]);
    const { stderr, stdout } = await exec('touch a/late/x c/late/y; ls b/late');
    expect([stdout, stderr, readdirSync(host('ro/out/late'))]).toEqual(['x\n', '', ['y']]);
  });

  it('stay read-only when the host mounts over the path itself', async () => {
    const path = hasImage ? '/data' : host('ro');
    const exec = await startBeforeMounts([volume('ro', path)]);
    mountAt(host('ro'));
    expect((await exec(`touch ${path}/x`)).stderr).toContain('Read-only file system');
  });
});
