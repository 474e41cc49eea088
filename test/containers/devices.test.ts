/** Device access of tasks, as configured by agent flags. */
import { execFileSync } from 'node:child_process';
import { chmodSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { evaluateIsolators, probeIsolationSupport } from '../../src/runtime/isolators/requirements.js';
import { Framework } from '../e2e/agent-fixture.js';
import { type Cluster, startCluster } from '../harness/cluster.mjs';

const findings = evaluateIsolators(await probeIsolationSupport());
const missingFeature = findings.find(({ isolator }) => isolator === 'cgroups/devices')?.missing;
// The prerequisites of the tier cannot express that the kernel must support device filters for cgroups.
const canRun = missingFeature === undefined;

describe.skipIf(!canRun)('devices of tasks (needs cgroup device filters)', () => {
  const dir = canRun ? mkdtempSync('/var/tmp/mesoctl-devices-') : '';
  const [allowed, other] = [join(dir, 'fuse'), join(dir, 'loop')];
  let cluster: Cluster;

  beforeAll(async () => {
    chmodSync(dir, 0o755);
    execFileSync('mknod', ['-m', '666', allowed, 'c', '10', '229']);
    execFileSync('mknod', ['-m', '666', other, 'c', '10', '237']);
    const devices = [{ device: { path: allowed }, access: { read: true, write: true } }];
    writeFileSync(join(dir, 'devices.json'), JSON.stringify({ allowed_devices: devices }));
    const isolation = 'posix/cpu,posix/mem,namespaces/pid,namespaces/mnt,cgroups/devices';
    const args = [`--allowed-devices=file://${join(dir, 'devices.json')}`];
    cluster = await startCluster({ agents: 1, agent: { resources: 'cpus:8;mem:4096', isolation, args } });
  });
  afterAll(async () => {
    await cluster?.stop();
    rmSync(dir, { recursive: true });
  });

  it('are limited to the defaults and those in --allowed-devices', async () => {
    const framework = await Framework.subscribe(cluster);
    const tries = [allowed, other, '/dev/null'].map((path) => `(: <>${path}) 2>&1 | grep -q permitted; echo $?`);
    const task = await framework.start({ value: `${tries.join('; ')}; sleep 1000` });
    await task.prints('1\n0\n1\n');
    expect(task.stdout).toBe('1\n0\n1\n');
    await task.kill();
  });
});
