/** The test plugin follows the CSI specification, so it cannot share a mistake with the client in mesoctl. */
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { execa } from 'execa';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { until } from '../harness/process.mjs';
import { CSI_SANITY } from './install-csi.js';
import { ANY_VOLUME, CAPABILITY, mountsBelow, type Plugin, Provider } from './provider.js';

let provider: Provider;

beforeEach(() => {
  provider = new Provider();
});
afterEach(() => provider.stop());

test.for([
  ['with', true],
  ['without', false],
] as const)('csi-sanity passes against the test plugin %s staging', async ([, hasStaging]) => {
  const plugin = await provider.startPlugin('a1', { hasStaging, maxVolumes: 3 });
  const report = join(provider.dir, 'report.json');
  const { exitCode, all } = await execa(
    CSI_SANITY,
    [
      ...['--csi.endpoint', plugin.socket, '--csi.testvolumesize', String(300 * 2 ** 20)],
      ...['--csi.testnodevolumeattachlimit', '--csi.testvolumeexpandsize', String(400 * 2 ** 20)],
      ...['--csi.mountdir', join(provider.dir, 'target'), '--csi.stagingdir', join(provider.dir, 'staging')],
      ...['--ginkgo.no-color', '--ginkgo.seed', '1', '--ginkgo.json-report', report],
    ],
    { all: true, reject: false },
  );
  expect(exitCode, all).toBe(0);
  // The suite skips whatever a plugin does not advertise.
  const specs: { State: string; LeafNodeText: string }[] = JSON.parse(readFileSync(report, 'utf8'))[0].SpecReports;
  const passed = specs.filter((spec) => spec.State === 'passed').map((spec) => spec.LeafNodeText);
  expect(passed).toEqual(expect.arrayContaining(['should work', 'should be idempotent', 'should remove target path']));
  expect(passed).toContain('should work if node-expand is called after node-publish');
  expect(passed.includes('should fail when no staging target path is provided')).toBe(hasStaging);
  expect(mountsBelow(provider.dir)).toEqual([]);
  expect(provider.connectedDisks()).toEqual([]);
});

/** Attaches and stages a disk, and returns the path of a file on it. */
async function mountOn(plugin: Plugin): Promise<string> {
  const path = join(provider.dir, plugin.nodeId);
  mkdirSync(path);
  await plugin.attach('disk');
  const request = { volume_id: 'disk', staging_target_path: path, volume_capability: CAPABILITY };
  await plugin.call('Node', 'NodeStageVolume', request);
  return join(path, 'file');
}

test('a detach cuts off a node that still has the disk mounted, and the next node reads its earlier writes', async () => {
  const first = await mountOn(await provider.startPlugin('a1'));
  writeFileSync(first, 'before', { flush: true });
  const second = await mountOn(await provider.startPlugin('a2'));
  expect(() => writeFileSync(first, 'after', { flush: true })).toThrow('EIO');
  expect(readFileSync(second, 'utf8')).toBe('before');
  expect(provider.connectedDisks()).toHaveLength(2);
  expect(provider.disks.writersOf('disk')).toEqual(['a2']);
  expect(provider.eventsUnderWriters()).toMatchObject([{ action: 'detach', nodeId: 'a1', writers: ['a1'] }]);
});

test('a disk that does not fence keeps its writer after a detach, and the storage records the next attach', async () => {
  const [a1, a2] = [await provider.startPlugin('a1'), await provider.startPlugin('a2')];
  const request = { name: 'disk', volume_capabilities: [CAPABILITY], parameters: { fences: 'false' } };
  await a1.call('Controller', 'CreateVolume', request);
  const file = await mountOn(a1);
  await a2.attach('disk');
  writeFileSync(file, 'after', { flush: true });
  expect(provider.eventsUnderWriters()).toMatchObject([
    { action: 'detach', nodeId: 'a1', writers: ['a1'] },
    { action: 'attach', nodeId: 'a2', writers: ['a1'] },
  ]);
});

test('a switch mounts an empty disk instead of the volume', async () => {
  const [a1, a2] = [await provider.startPlugin('a1'), await provider.startPlugin('a2')];
  writeFileSync(await mountOn(a1), 'data', { flush: true });
  await a1.call('Node', 'NodeUnstageVolume', { volume_id: 'disk', staging_target_path: join(provider.dir, 'a1') });
  a2.setSwitches(ANY_VOLUME, { NodeStageVolume: { mountsEmptyDisk: true } });
  expect(existsSync(await mountOn(a2))).toBe(false);
  await a2.call('Node', 'NodeUnstageVolume', { volume_id: 'disk', staging_target_path: join(provider.dir, 'a2') });
  expect(provider.eventsUnderWriters()).toEqual([]);
});

test.for([
  ['hangs', []],
  ['hangsAfter', ['disk']],
] as const)('the switch %s delays a call until it is removed', async ([name, disks]) => {
  const plugin = await provider.startPlugin('storage', { service: 'controller' });
  plugin.setSwitches(ANY_VOLUME, { CreateVolume: { [name]: true } });
  const call = plugin.call('Controller', 'CreateVolume', { name: 'disk', volume_capabilities: [CAPABILITY] });
  await until('the call hangs', () => plugin.entries().some(({ isHanging }) => isHanging));
  expect(provider.disks.list()).toEqual(disks);
  plugin.setSwitches(ANY_VOLUME, {});
  expect(await call).toMatchObject({ volume: { volume_id: 'disk' } });
});
