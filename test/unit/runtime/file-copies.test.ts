/** Where the agent stores the writable files of a container. */
import { appendFileSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import type { ContainerSpec } from '../../../src/runtime/containerizer.js';
import { SandboxMeter } from '../../../src/runtime/disk/disk-meter.js';
import type { WatchedGroup } from '../../../src/runtime/monitoring/watched-containers.js';
import { SecretFiles } from '../../../src/runtime/volumes/secret-files.js';
import { secretValue, secretVolume } from '../../harness/secret-messages.js';

const MB = 2 ** 20;

test('a writable file counts against the disk quota, and a retried launch gets a new copy', async () => {
  const dir = mkdtempSync(join(tmpdir(), 'mesoctl-copies-'));
  const meter = new SandboxMeter(join(dir, 'roots'));
  onTestFinished(() => meter.close().then(() => rmSync(dir, { recursive: true })));
  const files = new SecretFiles(join(dir, 'runtime'), join(dir, 'copies'));
  const spec: Partial<ContainerSpec> = {
    containerId: 'c',
    root: { layers: [], changesDir: join(dir, 'roots/c') },
    containerInfo: { type: 'MESOS', volumes: [secretVolume('/log', secretValue('start'))] },
    fileModes: new Map([['/log', 0o644]]),
    fileOptions: new Map([['/log', { on_disk: true }]]),
  };
  const launch = async () => [...(await files.writeAll(spec as ContainerSpec, () => undefined)).values()].join();
  appendFileSync(await launch(), Buffer.alloc(MB, 'x'));
  await files.remove('c');
  const group = { containerId: 'c', sandboxDir: join(dir, 'sandbox'), members: [{ containerId: 'c' }] };
  expect(await meter.measure(group as unknown as WatchedGroup)).toBeGreaterThan(MB);
  expect(readFileSync(await launch(), 'utf8')).toBe('start');
});
