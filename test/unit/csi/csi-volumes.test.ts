/** CSI volumes as the agent uses them, tested against a fake node service. */
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import type { CsiPlugin } from '../../../src/csi/plugin-config.js';
import { ContainerStateStore } from '../../../src/runtime/state/container-state-store.js';
import { findUnsupportedTaskField } from '../../../src/runtime/validation/support.js';
import { CsiVolumes } from '../../../src/runtime/volumes/csi/csi-volumes.js';
import { parseStoredVolumes } from '../../../src/runtime/volumes/drivers/shared-mounts.js';
import type * as mesos from '../../../src/wire/gen/mesos.js';
import { until } from '../../harness/process.mjs';
import { FakeNodeService, fail, frame, type ReceivedCall, respond } from './fake-node-service.js';

const [ONE, TWO, THREE] = [1, 2, 3].map((n) => `00000000-0000-4000-8000-00000000000${n}`) as [string, string, string];
const CYCLE = ['Stage data', 'Publish data', 'Unpublish data', 'Unstage data'];
const WRITER = { access_mode: { mode: 'SINGLE_NODE_WRITER' } } as const;

function volumeOf(
  fields: Partial<mesos.Volume_Source_CSIVolume_StaticProvisioning> = {},
  mode: mesos.Volume['mode'] = 'RW',
): mesos.Volume {
  const static_provisioning = { volume_id: 'data', volume_capability: WRITER, ...fields };
  const csi_volume = { plugin_name: 'disks', static_provisioning };
  return { container_path: 'data', mode, source: { type: 'CSI_VOLUME', csi_volume } };
}

describe('CSI volumes', () => {
  let dir: string;
  let service: FakeNodeService;
  let volumes: CsiVolumes;
  beforeEach(async () => {
    dir = fs.realpathSync(fs.mkdtempSync(join(tmpdir(), 'mesoctl-csi-')));
    service = new FakeNodeService();
    await service.listen(join(dir, 'csi.sock'));
    restart();
  });
  afterEach(async () => {
    volumes.close();
    await service.close();
    fs.rmSync(dir, { recursive: true });
  });

  /** Creates a new instance on the same state directory, as after an agent restart. */
  function restart(settings: Partial<CsiPlugin> = {}): void {
    volumes?.close();
    const log = () => undefined;
    const logger = { debug: log, info: log, warn: log, error: log, child: () => logger };
    const plugin = {
      type: 'disks',
      file: 'f',
      nodeSocket: join(dir, 'csi.sock'),
      targetPathExists: false,
      ...settings,
    };
    volumes = new CsiVolumes({
      config: { plugins: new Map([[plugin.type, plugin]]), errors: [] },
      directory: join(dir, 'csi'),
      stateStore: new ContainerStateStore(join(dir, 'state')).section('csi-volume', parseStoredVolumes),
      logger,
      repeats: { count: 2, delayMs: 1 },
      readMountTable: async () => service.mountTable,
    });
  }

  const stored = () => new ContainerStateStore(join(dir, 'state')).containers();
  const requestOf = (name: string) => service.calls.findLast((call) => call.name === name)?.request;
  async function provide(containerId: string, volume = volumeOf(), signal?: AbortSignal): Promise<string> {
    return (await volumes.provide(containerId, [volumes.parse(volume)], signal))[0] ?? '';
  }
  function interceptOnce(name: string, handle: (call: ReceivedCall) => unknown): void {
    service.intercept = (call) => {
      if (call.name !== name) return false;
      service.intercept = () => false;
      handle(call);
      return true;
    };
  }

  it('are mounted once for all users, and unmounted by the last one after an agent restart', async () => {
    const [first, second] = await Promise.all([provide(ONE), provide(TWO)]);
    expect([first, second]).toEqual([requestOf('NodePublishVolume').target_path, first]);
    expect(fs.statSync(dirname(first)).mode & 0o777).toBe(0o700);
    restart({ targetPathRoot: join(dir, 'elsewhere') });
    await volumes.release(ONE);
    expect(await provide(THREE)).toBe(first);
    await volumes.release(TWO);
    expect(service.changes).toEqual(CYCLE.slice(0, 2));
    await volumes.release(THREE);
    expect(service.changes).toEqual(CYCLE);
    expect([stored(), [...service.mounts], fs.readdirSync(join(dir, 'csi/disks'))]).toEqual([[], [], []]);
  });

  it('are dropped from the mount namespaces of other containers only', async () => {
    await provide(ONE);
    expect(volumes.listOtherMountPoints(ONE)).toEqual([]);
    expect(new Set(volumes.listOtherMountPoints(TWO))).toEqual(service.mounts);
  });

  it('are recorded before the first call, without secrets, mount flags or context', async () => {
    let before: readonly string[] = [];
    interceptOnce('NodeStageVolume', (call) => {
      before = stored();
      service.handle(call);
    });
    const secret = (text: string) => ({ key: { value: { data: Buffer.from(text) } } });
    const mount = { fs_type: 'xfs', mount_flags: ['hidden-flag'] };
    const fields = { volume_capability: { ...WRITER, mount }, volume_context: { share: 'hidden-share' } };
    await provide(
      ONE,
      volumeOf({ ...fields, node_stage_secrets: secret('hidden-1'), node_publish_secrets: secret('hidden-2') }),
    );
    expect(before).toEqual([ONE]);
    const { staging_target_path, ...stage } = requestOf('NodeStageVolume');
    expect(stage).toMatchObject({ ...fields, secrets: { key: 'hidden-1' } });
    const publish = { ...fields, staging_target_path, readonly: false, secrets: { key: 'hidden-2' } };
    expect(requestOf('NodePublishVolume')).toMatchObject(publish);
    expect(fs.readFileSync(join(dir, `state/${ONE}.csi-volume.json`), 'utf8')).not.toContain('hidden');
  });

  it("follow the plugin's capabilities, target_path_root and target_path_exists", async () => {
    service.stages = false;
    restart({ targetPathRoot: join(dir, 'root'), targetPathExists: true });
    let existed = false;
    interceptOnce('NodePublishVolume', (call) => {
      existed = fs.existsSync(call.request.target_path);
      service.handle(call);
    });
    expect(dirname(dirname(await provide(ONE)))).toBe(join(dir, 'root'));
    await volumes.release(ONE);
    expect([existed, requestOf('NodePublishVolume').staging_target_path]).toEqual([true, undefined]);
    expect(service.changes).toEqual(['Publish data', 'Unpublish data']);
  });

  it.each(['../../x', 'a b\n\0#ü', 'x'.repeat(5000)])('get a short path for any ID (%#)', async (volume_id) => {
    expect((await provide(ONE, volumeOf({ volume_id }))).slice(dir.length)).toMatch(/^\/csi\/disks\/\w{24}\/target$/);
    expect(requestOf('NodePublishVolume').volume_id).toBe(volume_id);
  });

  it('refuse other settings while in use, even after a restart, and accept them afterwards', async () => {
    const other = volumeOf({ volume_context: { share: 'other' } });
    await provide(ONE);
    await provide(TWO);
    restart();
    await volumes.release(ONE);
    await expect(provide(THREE, other)).rejects.toThrow('another task on this agent uses it with a different');
    await volumes.release(THREE);
    expect(service.mounts.size).toBe(2);
    await Promise.all([volumes.release(TWO), provide(THREE, other)]);
    expect(service.changes).toEqual([...CYCLE, ...CYCLE.slice(0, 2)]);
  });

  it('let a reader join a writer, but not a writer join a reader', async () => {
    await provide(ONE, volumeOf({}, 'RO'));
    expect(requestOf('NodePublishVolume').readonly).toBe(true);
    await expect(provide(TWO)).rejects.toThrow('it is mounted read-only for another task');
    await Promise.all([volumes.release(ONE), volumes.release(TWO)]);
    await provide(ONE);
    await provide(TWO, volumeOf({}, 'RO'));
    await volumes.release(ONE);
    await provide(THREE);
    expect(service.changes).toEqual([...CYCLE, ...CYCLE.slice(0, 2)]);
  });

  it('refuse invalid requests before any call', async () => {
    const reader = { volume_capability: { access_mode: { mode: 'MULTI_NODE_READER_ONLY' } } } as const;
    await expect(provide(ONE, volumeOf(reader))).rejects.toThrow('MULTI_NODE_READER_ONLY forbids writing');
    const unresolved = volumeOf({ node_stage_secrets: { key: { reference: { name: 'n' } } } });
    await expect(provide(ONE, unresolved)).rejects.toThrow("the secret 'key' has no value");
    const twice = [volumes.parse(volumeOf()), volumes.parse(volumeOf())];
    await expect(volumes.provide(ONE, twice)).rejects.toThrow('is requested twice');
    restart({ type: 'other' });
    await expect(provide(ONE)).rejects.toThrow('this agent has no such plugin');
    expect([service.calls, stored()]).toEqual([[], []]);
  });

  it('repeat a call that has no response, but not one that the plugin rejected', async () => {
    interceptOnce('NodeStageVolume', ({ stream }) => stream.session?.destroy());
    await provide(ONE);
    await volumes.release(ONE);
    expect(service.changes.splice(0)).toEqual(['Stage data', ...CYCLE]);
    service.calls.length = 0;
    service.intercept = ({ name, stream }) => /ublishVolume$/.test(name) && fail(stream, 3, 'bad flag');
    await expect(provide(ONE)).rejects.toThrow(
      `cannot mount the CSI volume 'data' of the plugin 'disks': NodePublishVolume failed with INVALID_ARGUMENT: "bad flag"`,
    );
    await volumes.release(ONE);
    expect([service.changes, [...service.mounts], stored()]).toEqual([CYCLE, [], []]);
  });

  it.each([
    [14, 3],
    [4, 2],
  ])('give up a call that keeps failing with status %i after %i attempts', async (status, attempts) => {
    service.intercept = ({ name, stream }) => name === 'NodeStageVolume' && fail(stream, status, 'later');
    await expect(provide(ONE)).rejects.toThrow('"later"');
    expect(service.changes).toHaveLength(attempts);
  });

  it('leave no record if the plugin is down or does not know the volume', async () => {
    service.intercept = ({ request, stream }) => request.volume_id !== undefined && fail(stream, 5, 'no such disk');
    await expect(provide(ONE)).rejects.toThrow('NOT_FOUND');
    await volumes.release(ONE);
    await service.close();
    await expect(provide(TWO)).rejects.toThrow("cannot connect to the plugin's socket");
    await volumes.release(TWO);
    expect(stored()).toEqual([]);
  });

  it('fail if the mount is not visible, instead of writing to the local disk', async () => {
    interceptOnce('NodePublishVolume', ({ request, stream }) => {
      fs.mkdirSync(request.target_path);
      respond(stream, frame(Buffer.alloc(0)));
    });
    await expect(provide(ONE)).rejects.toThrow('the agent sees no mount after NodePublishVolume');
  });

  it('fail if the plugin publishes the staging directory without having mounted anything there', async () => {
    interceptOnce('NodeStageVolume', ({ request, stream }) => {
      service.mountRoot = request.staging_target_path;
      respond(stream, frame(Buffer.alloc(0)));
    });
    await expect(provide(ONE)).rejects.toThrow('published an empty directory of the local disk');
  });

  it('fail if the mounted file system is not usable', async () => {
    fs.rmdirSync(await provide(ONE));
    await expect(provide(TWO)).rejects.toThrow('its file system is not usable');
  });

  it('are published again for a new user if the mount has disappeared', async () => {
    await provide(ONE);
    service.mounts.clear();
    await provide(TWO);
    expect(service.changes).toEqual([...CYCLE.slice(0, 2), ...CYCLE.slice(0, 2)]);
  });

  it('delay neither a kill nor another volume while a call hangs, and have one call in flight', async () => {
    let hanging: ReceivedCall | undefined;
    interceptOnce('NodeStageVolume', (call) => {
      hanging = call;
    });
    const kill = new AbortController();
    const launch = provide(ONE, volumeOf(), kill.signal);
    await until('the call arrives', () => hanging !== undefined);
    kill.abort(new Error('killed'));
    await expect(launch).rejects.toThrow('killed');
    await expect(provide(THREE, volumeOf(), kill.signal)).rejects.toThrow('killed');
    const released = [volumes.release(ONE), volumes.release(THREE)];
    await provide(TWO, volumeOf({ volume_id: 'other' }));
    expect(service.changes).toEqual(['Stage data', 'Stage other', 'Publish other']);
    service.handle(hanging as ReceivedCall);
    await Promise.all(released);
    await until('the records are deleted', () => stored().length === 1);
    expect(service.changes.slice(3)).toEqual(['Unpublish data', 'Unstage data']);
  });

  it('keep their record and files while the target stays mounted, and finish the unmount before the next mount', async () => {
    const file = join(await provide(ONE), 'file');
    fs.writeFileSync(file, 'data');
    service.intercept = ({ name, stream }) => name === 'NodeUnpublishVolume' && respond(stream, frame(Buffer.alloc(0)));
    volumes.close();
    await volumes.release(ONE);
    await expect(provide(TWO)).rejects.toThrow('cannot undo an earlier mount: the plugin left');
    expect(service.changes).not.toContain('Unstage data');
    expect(stored()).toContain(ONE);
    service.intercept = () => false;
    await provide(THREE);
    expect(service.changes.slice(-4)).toEqual([...CYCLE.slice(2), ...CYCLE.slice(0, 2)]);
    expect(fs.readFileSync(file, 'utf8')).toBe('data');
  });

  it('are released after a reboot, once the plugin has started', async () => {
    await provide(ONE);
    service.mounts.clear();
    await service.close();
    restart();
    await volumes.release(ONE);
    expect(stored()).toEqual([ONE]);
    await service.listen(join(dir, 'csi.sock'));
    await until('the record is deleted', () => stored().length === 0);
    expect(service.changes).toEqual(CYCLE);
  });

  it.runIf(process.getuid?.() === 0)('belong to the user of the first task that writes', async () => {
    const use = async (containerId: string, uid: number, mode: 'RO' | 'RW') => {
      const [directory = ''] = await volumes.provide(containerId, [
        volumes.parse(volumeOf({}, mode), { uid, gid: uid }),
      ]);
      return fs.statSync(directory).uid;
    };
    expect(await use(ONE, 1001, 'RO')).toBe(0);
    await volumes.release(ONE);
    expect([await use(TWO, 1002, 'RW'), await use(THREE, 1003, 'RW')]).toEqual([1002, 1002]);
  });
});

it('block access and CSI volumes in Docker containers are unsupported', () => {
  const fieldOf = (type: 'DOCKER' | 'MESOS', volume: mesos.Volume) =>
    findUnsupportedTaskField({ container: { type, docker: { image: 'i' }, volumes: [volume] } } as mesos.TaskInfo);
  expect(fieldOf('MESOS', volumeOf())).toBeUndefined();
  expect(fieldOf('MESOS', volumeOf({ volume_capability: { ...WRITER, block: {} } }))).toContain('block access');
  // The masters require the root permission only for a source with this type.
  const untyped = { ...volumeOf(), source: { csi_volume: volumeOf().source?.csi_volume } };
  expect(fieldOf('MESOS', untyped)).toContain('type UNKNOWN');
  expect(fieldOf('DOCKER', volumeOf())).toContain('csi_volume in a container of type DOCKER');
});
