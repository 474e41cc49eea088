/** The test plugin follows the CSI specification, so it cannot share a mistake with the client in mesoctl. */
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { execa } from 'execa';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { CSI_SANITY } from './install-csi.js';
import { CAPABILITY, mountsBelow, type Plugin, Provider } from './provider.js';

let provider: Provider;

beforeEach(() => {
  provider = new Provider();
});
afterEach(() => provider.stop());

test.for([
  ['with', true],
  ['without', false],
] as const)('csi-sanity passes against the test plugin %s staging', async ([, hasStaging]) => {
  const plugin = await provider.startPlugin('a1', { hasStaging });
  const report = join(provider.dir, 'report.json');
  const { exitCode, all } = await execa(
    CSI_SANITY,
    [
      ...['--csi.endpoint', plugin.socket, '--csi.testvolumesize', String(300 * 2 ** 20)],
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
  expect(passed.includes('should fail when no staging target path is provided')).toBe(hasStaging);
  expect(mountsBelow(provider.dir)).toEqual([]);
  expect(provider.connectedDisks()).toEqual([]);
});

test('a detach cuts off a node that still has the disk mounted, and the next node reads its earlier writes', async () => {
  const mountOn = async (plugin: Plugin) => {
    const path = join(provider.dir, plugin.nodeId);
    mkdirSync(path);
    await plugin.attach('disk');
    // Both nodes share a kernel, which would refuse a second XFS with the same UUID.
    const capability = { ...CAPABILITY, mount: { mount_flags: ['nouuid'] } };
    const request = { volume_id: 'disk', staging_target_path: path, volume_capability: capability };
    await plugin.call('Node', 'NodeStageVolume', request);
    return join(path, 'file');
  };
  const first = await mountOn(await provider.startPlugin('a1'));
  writeFileSync(first, 'before', { flush: true });
  const second = await mountOn(await provider.startPlugin('a2'));
  expect(() => writeFileSync(first, 'after', { flush: true })).toThrow('EIO');
  expect(readFileSync(second, 'utf8')).toBe('before');
  expect(provider.connectedDisks()).toHaveLength(2);
});
