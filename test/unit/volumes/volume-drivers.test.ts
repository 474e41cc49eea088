/** Docker volume drivers as the agent uses them, tested against a fake plugin. */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { ContainerStateStore } from '../../../src/runtime/state/container-state-store.js';
import { driverNames } from '../../../src/runtime/volumes/drivers/find-driver.js';
import { parseStoredVolumes } from '../../../src/runtime/volumes/drivers/shared-mounts.js';
import { VolumeDrivers } from '../../../src/runtime/volumes/drivers/volume-drivers.js';
import { VolumePlugin } from '../../harness/volume-plugin.js';

const ONE = '00000000-0000-4000-8000-000000000001';
const OTHER = '00000000-0000-4000-8000-000000000002';
const TIMEOUTS = { shortMs: 60_000, longMs: 60_000, unreachableMs: 0 };

describe('driver volumes', () => {
  let dir: string;
  let plugin: VolumePlugin;
  let drivers: VolumeDrivers;
  let logged: string[];
  beforeEach(async () => {
    dir = mkdtempSync(join(tmpdir(), 'mesoctl-drivers-'));
    plugin = new VolumePlugin(join(dir, 'data'));
    await plugin.listen(join(dir, 'plugins', 'disks.sock'));
    logged = [];
    drivers = open();
  });
  afterEach(async () => {
    drivers.close();
    await plugin.close();
    rmSync(dir, { recursive: true, force: true });
  });

  /** Creates a new instance on the same state directory, as after an agent restart. */
  function open(timeouts = TIMEOUTS): VolumeDrivers {
    const log = (fields: object, message: string) => void logged.push(`${message} ${JSON.stringify(fields)}`);
    const logger = { debug: log, info: log, warn: log, error: log, child: () => logger };
    return new VolumeDrivers({
      directories: [join(dir, 'plugins'), join(dir, 'specs')],
      stateStore: new ContainerStateStore(join(dir, 'memory')).section('docker-volume', parseStoredVolumes),
      logger,
      timeouts,
    });
  }

  function kept(): readonly string[] {
    return new ContainerStateStore(join(dir, 'memory')).containers();
  }

  const wanted = (name: string, options = {}, driver = 'disks') => ({ driver, name, options });
  const provide = (containerId: string, ...names: readonly string[]) =>
    drivers.provide(
      containerId,
      names.map((name) => wanted(name)),
    );

  it('are created with their options, mounted and unmounted', async () => {
    const directories = await drivers.provide(ONE, [wanted('data', { size: '1G' }), wanted('more')]);
    expect(directories).toEqual([join(dir, 'data/data'), join(dir, 'data/more')]);
    expect(plugin.volumes.get('data')?.options).toEqual({ size: '1G' });
    expect(plugin.volumes.get('data')?.mounts.size).toBe(1);
    expect(kept()).toEqual([ONE]);
    await drivers.release(ONE);
    expect(plugin.volumes.get('data')?.mounts.size).toBe(0);
    expect(plugin.volumes.get('more')?.mounts.size).toBe(0);
    expect(kept()).toEqual([]);
    await provide(OTHER, 'data');
    expect(plugin.changes.filter((change) => change.startsWith('Create data'))).toHaveLength(1);
  });

  it('are mounted once for all concurrent users', async () => {
    await Promise.all([provide(ONE, 'data'), provide(OTHER, 'data')]);
    await drivers.release(ONE);
    expect(plugin.changes).toEqual(['Create data', 'Mount data']);
    expect(kept()).toEqual([OTHER]);
    // A request that races with the last release must end up with a mounted volume.
    await Promise.all([drivers.release(OTHER), provide(ONE, 'data')]);
    expect(plugin.volumes.get('data')?.mounts.size).toBe(1);
    await drivers.release(ONE);
    expect(plugin.volumes.get('data')?.mounts.size).toBe(0);
  });

  it('keep track of their users across an agent restart', async () => {
    await provide(ONE, 'data');
    await provide(OTHER, 'data', 'own');
    drivers = open();
    await drivers.release(OTHER);
    expect(plugin.volumes.get('own')?.mounts.size).toBe(0);
    expect(await provide(OTHER, 'data')).toEqual([join(dir, 'data/data')]);
    expect(plugin.changes.filter((change) => change === 'Mount data')).toHaveLength(1);
    await drivers.release(OTHER);
    await drivers.release(ONE);
    expect(plugin.volumes.get('data')?.mounts.size).toBe(0);
  });

  it('are unmounted by the next agent after a crash during Mount', async () => {
    drivers = open({ ...TIMEOUTS, longMs: 300 });
    plugin.misbehave = ({ name }) => name === 'Mount';
    const mounting = provide(ONE, 'data').catch((error: Error) => error.message);
    while (plugin.calls.at(-1)?.name !== 'Mount') await delay(1);
    plugin.misbehave = () => false;
    const next = open();
    await next.release(ONE);
    expect(plugin.changes.at(-1)).toBe('Unmount data');
    expect(await mounting).toBe(
      "cannot mount the volume 'data' of the driver 'disks': VolumeDriver.Mount timed out after 0.3s",
    );
    next.close();
  });

  it('are not unmounted if the driver rejected the mount', async () => {
    plugin.misbehave = ({ name }, response) => {
      if (name !== 'Mount') return false;
      response.end(JSON.stringify({ Err: 'the disk is attached to another machine' }));
      return true;
    };
    await expect(provide(ONE, 'data')).rejects.toThrow(/^cannot mount .*: the disk is attached to another machine/);
    await drivers.release(ONE);
    expect(plugin.changes).toEqual(['Create data', 'Mount data']);
    expect(kept()).toEqual([]);
  });

  it('have a failed unmount retried until it succeeds or they are used again', async () => {
    await provide(ONE, 'data');
    plugin.misbehave = ({ name }, response) => {
      if (name !== 'Unmount') return false;
      response.writeHead(500).end('busy');
      return true;
    };
    await drivers.release(ONE);
    expect(kept()).toEqual([ONE]);
    expect(logged.join()).toContain('VolumeDriver.Unmount returned status 500: busy');
    await provide(OTHER, 'data');
    expect(plugin.volumes.get('data')?.mounts.size).toBe(1);
    await drivers.release(ONE);
    expect(kept()).toEqual([OTHER]);
    await drivers.release(OTHER);
    plugin.misbehave = () => false;
    while (kept().length > 0) await delay(20);
    expect(plugin.volumes.get('data')?.mounts.size).toBe(0);
  });

  it('are rejected if a container lists one twice', async () => {
    await expect(provide(ONE, 'data', 'data')).rejects.toThrow(
      "the volume 'data' of the driver 'disks' is requested twice",
    );
    expect(plugin.calls).toEqual([]);
  });

  it('find their driver by a socket, a .spec file or a .json file', async () => {
    const specs = join(dir, 'specs');
    mkdirSync(specs);
    const remote = new VolumePlugin(join(dir, 'remote'));
    const port = await remote.listen(0);
    writeFileSync(join(specs, 'remote.spec'), `tcp://127.0.0.1:${port}\n`);
    writeFileSync(join(specs, 'local.json'), JSON.stringify({ Addr: `unix://${join(dir, 'plugins', 'disks.sock')}` }));
    writeFileSync(join(specs, 'secure.json'), JSON.stringify({ Addr: 'https://127.0.0.1:1', TLSConfig: {} }));
    writeFileSync(join(specs, 'odd.spec'), 'gopher');
    expect(await driverNames([join(dir, 'plugins'), specs, join(dir, 'none')])).toEqual([
      'disks',
      'local',
      'odd',
      'remote',
      'secure',
    ]);
    expect(await drivers.provide(ONE, [wanted('a', {}, 'remote'), wanted('b', {}, 'local')])).toEqual([
      join(dir, 'remote/a'),
      join(dir, 'data/b'),
    ]);
    await drivers.release(ONE);
    await remote.close();
    const complaint = (driver: string) =>
      drivers
        .provide(ONE, [wanted('a', {}, driver)])
        .then(String, (error: Error) => error.message.split(': ').slice(1).join(': '));
    expect(await complaint('secure')).toBe(`${specs}/secure.json requires TLS, which is not supported`);
    expect(await complaint('odd')).toContain('use unix:///PATH or tcp://HOST:PORT');
    expect(await complaint('none')).toContain('; available drivers: disks, local, odd, remote, secure');
    expect(await complaint('../plugins/disks')).toContain('invalid driver name');
    expect(await complaint('remote')).toBe(`cannot reach the driver at 127.0.0.1:${port}: connection refused`);
  });

  it('wait briefly for a restarting driver', async () => {
    drivers = open({ ...TIMEOUTS, unreachableMs: 5000 });
    const providing = drivers.provide(ONE, [wanted('data', {}, 'later')]);
    await delay(20);
    const later = new VolumePlugin(join(dir, 'later'));
    await later.listen(join(dir, 'plugins/later/later.sock'));
    expect(await providing).toEqual([join(dir, 'later/data')]);
    await drivers.release(ONE);
    await later.close();
  });

  it('report invalid driver responses', async () => {
    const complaint = async (answer: string, call: string) => {
      plugin.misbehave = ({ name }, response) => name === call && response.end(answer) !== undefined;
      const said = await provide(ONE, 'data').then(
        String,
        (error: Error) => error.message.split("driver 'disks': ")[1],
      );
      plugin.misbehave = () => false;
      await drivers.release(ONE);
      return said;
    };
    expect(await complaint('{"Implements":["NetworkDriver"]}', 'Plugin.Activate')).toBe(
      'the plugin is not a volume driver: it implements ["NetworkDriver"]',
    );
    expect(await complaint('well', 'Mount')).toBe('the response to VolumeDriver.Mount is not a JSON object: well');
    expect(await complaint(' '.repeat(2 << 20), 'Mount')).toBe("the driver's response exceeds 1048576 bytes");
    plugin.volumes.clear();
    expect(await complaint('{"Mountpoint":"data"}', 'Mount')).toBe(join(dir, 'data/data'));
  });

  it('are treated as unmounted if the driver has no such mount, as after a reboot', async () => {
    await provide(ONE, 'data');
    plugin.volumes.get('data')?.mounts.clear();
    await drivers.release(ONE);
    while (kept().length > 0) await delay(20);
    expect(plugin.changes.filter((change) => change === 'Unmount data')).toHaveLength(3);
    expect(logged.at(-1)).toContain('treating a volume as unmounted: nothing is mounted at its path');
  });
});
