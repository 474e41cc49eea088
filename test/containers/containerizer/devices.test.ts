/** Access of containers to host devices, which the kernel enforces per cgroup. */
import { execFileSync } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import type { ContainerSpec } from '../../../src/runtime/containerizer.js';
import { evaluateIsolators, probeIsolationSupport } from '../../../src/runtime/isolators/requirements.js';
import { makeNvidiaTree, uuidOf } from '../../harness/nvidia-tree.js';
import { AgentProcess } from './agent-driver.js';
import { ACCOUNTING, Agent, NAMESPACES } from './fixture.js';
import { makeLayers, rootOf } from './image-layers.js';

const findings = evaluateIsolators(await probeIsolationSupport());
const missingFeature = findings.find(({ isolator }) => isolator === 'cgroups/devices')?.missing;
// The prerequisites of the tier cannot express that the kernel must support device filters for cgroups.
const canRun = missingFeature === undefined;

/** The FUSE device. If access is allowed, opening it fails at worst with a missing-driver error. */
const FUSE_DEVICE = ['c', '10', '229'];
const REFUSED = 'Operation not permitted';

describe.skipIf(!canRun)('GPUs of containers (needs cgroup device filters)', () => {
  let agent: Agent;
  let dir: string;
  const isolation = [...ACCOUNTING, ...NAMESPACES, 'cgroups/devices', 'gpu/nvidia'];
  const asking = (gpus: number) => ({ requests: { cpus: 0.1, memMb: 32, diskMb: 0, gpus } });
  beforeEach(async () => {
    dir = mkdtempSync('/var/tmp/mesoctl-gpus-');
    makeNvidiaTree(dir, 2, true);
    agent = await Agent.open({ isolation, nvidiaRoot: dir });
  });
  afterEach(async () => {
    await agent.dispose();
    rmSync(dir, { recursive: true });
  });

  /** A script that prints the GPUs that the kernel lets it open, then NVIDIA_VISIBLE_DEVICES. */
  const show = `for i in 0 1; do (: <>${'$'}TREE/dev/nvidia$i) 2>&1 | grep -q '${REFUSED}' || echo $i; done; echo $NVIDIA_VISIBLE_DEVICES`;
  const run = async (gpus: number, more: Partial<ContainerSpec> = {}) => {
    const environment = { PATH: '/usr/bin:/bin', TREE: dir };
    return (await agent.run(show, { environment, ...asking(gpus), ...more })).stdout.trim();
  };

  it('stay allocated to one container across an agent restart, until it terminates', async () => {
    expect(await run(0)).toBe('');
    expect(await run(2)).toBe(`0\n1\n${uuidOf(0)},${uuidOf(1)}`);
    const first = await agent.shell('sleep 1000', asking(1));
    expect(await run(1)).toBe(`1\n${uuidOf(1)}`);
    await agent.containerizer.close();
    await agent.reopen({ isolation, nvidiaRoot: dir });
    await agent.containerizer.recover([first.checkpoint]);
    expect(await run(1)).toBe(`1\n${uuidOf(1)}`);
    await expect(agent.shell('true', asking(2))).rejects.toThrow('not enough GPUs: 2 requested, 1 free');
    await agent.containerizer.destroy(first.containerId);
    await agent.ended(first.containerId);
    expect(await run(1)).toBe(`0\n${uuidOf(0)}`);
  });

  it('are separate for the tasks of a group, and shared with nested containers', async () => {
    const { requests } = asking(2);
    const group = { containerId: randomUUID(), size: { requests, limits: {} } };
    const host = await agent.shell('sleep 1000', { ...asking(1), within: group });
    expect(await run(1, { within: group })).toBe(`1\n${uuidOf(1)}`);
    const sandboxDir = join(host.checkpoint.sandboxDir, 'inner');
    mkdirSync(sandboxDir);
    expect(await run(0, { within: { containerId: host.containerId }, sandboxDir })).toBe(`0\n${uuidOf(0)}`);
  });

  it('stay with a running task after an agent kill, and are released from one that never started', async () => {
    const settings = {
      dir: join(dir, 'agent'),
      cgroupsRoot: `${agent.cgroupsRoot}-killed`,
      isolation,
      nvidiaRoot: dir,
    };
    const specOf = (script: string) => {
      const containerId = randomUUID();
      const sandboxDir = join(dir, 'agent/sandboxes', containerId);
      const environment = { PATH: '/usr/bin:/bin', TREE: dir };
      return { containerId, argv: ['sh', '-c', script], environment, sandboxDir, limits: {}, ...asking(1) };
    };
    const first = new AgentProcess(settings);
    first.send({ do: 'launch', spec: specOf('sleep 1000') });
    const { checkpoint } = await first.wait('starting');
    await first.wait('launched');
    first.send({ do: 'launch', spec: specOf('sleep 1000'), hang: true });
    await first.wait('starting', 2);
    await first.kill();
    const next = new AgentProcess(settings);
    if (checkpoint === undefined) throw new Error('nothing to recover');
    next.send({ do: 'recover', checkpoints: [checkpoint] });
    await next.wait('recovered');
    const last = specOf(show);
    next.send({ do: 'launch', spec: last });
    await next.wait('terminated');
    expect(readFileSync(join(last.sandboxDir, 'stdout'), 'utf8')).toBe(`1\n${uuidOf(1)}\n`);
    next.send({ do: 'destroy', containerId: checkpoint.containerId });
    await next.wait('terminated', 2);
    await next.stop();
  });

  it('appear in an image together with the driver files', async () => {
    const spec = { ...asking(1), root: rootOf(dir, makeLayers(dir)), environment: { PATH: '/bin' } };
    const { stdout } = await agent.run('ls /dev; cat /usr/local/nvidia/lib64/libcuda.so.1; nvidia-smi', spec);
    expect(stdout.split('\n').filter((line) => /nvidia|driver|GPU/.test(line))).toEqual([
      'nvidia-uvm',
      'nvidia0',
      'nvidiactl',
      'the driver',
      'GPU',
    ]);
  });

  it('have private device nodes in an image', async () => {
    const spec = { ...asking(1), root: rootOf(dir, makeLayers(dir)), environment: { PATH: '/bin' } };
    const { stdout } = await agent.run('busybox chown 999 /dev/nvidia*; stat -c "%u %t:%T" /dev/nvidia*', spec);
    expect(stdout).toBe('999 c3:fe\n999 c3:0\n999 c3:ff\n');
    const owners = ['nvidia-uvm', 'nvidia0', 'nvidiactl'].map((name) => statSync(join(dir, 'dev', name)).uid);
    expect(owners).toEqual([0, 0, 0]);
  });
});

describe.skipIf(!canRun)('devices of containers (needs cgroup device filters)', () => {
  let agent: Agent;
  let dir: string;
  let fuse: string;
  beforeEach(() => {
    dir = mkdtempSync('/var/tmp/mesoctl-devices-');
    fuse = join(dir, 'fuse');
    execFileSync('mknod', [fuse, ...FUSE_DEVICE]);
  });
  afterEach(async () => {
    await agent.dispose();
    rmSync(dir, { recursive: true });
  });

  const open = (path: string) => `(: <>${path}) 2>&1; (: <>/dev/null) 2>&1`;

  it('are limited to the defaults with cgroups/devices, even for root', async () => {
    agent = await Agent.open({ isolation: [...ACCOUNTING, ...NAMESPACES] });
    expect((await agent.run(open(fuse))).stdout).not.toContain(REFUSED);
    await agent.dispose();
    agent = await Agent.open({ isolation: [...ACCOUNTING, ...NAMESPACES, 'cgroups/devices'] });
    const { process, stdout } = await agent.run(`mknod own ${FUSE_DEVICE.join(' ')}; ${open('own')}; ${open(fuse)}`);
    expect(stdout.match(new RegExp(REFUSED, 'g'))).toHaveLength(2);
    // The same filter applies to an exec process.
    const host = await agent.shell('sleep 1000');
    const guest = await agent.run(open(fuse), { joins: host.containerId });
    expect(guest.stdout).toContain(REFUSED);
    expect(agent.cgroups()).not.toContain(process.containerId);
  });

  it('stay restricted while no agent runs', async () => {
    const isolation = [...ACCOUNTING, ...NAMESPACES, 'cgroups/devices'];
    agent = await Agent.open({ isolation });
    const host = await agent.shell(`until [ -e closed ]; do sleep 0.02; done; ${open(fuse)}; echo tried; sleep 1000`);
    await agent.containerizer.close();
    writeFileSync(join(host.checkpoint.sandboxDir, 'closed'), '');
    await agent.printed(host, 'tried');
    expect(agent.log(host, 'stdout')).toContain(REFUSED);
    await agent.reopen({ isolation });
    await agent.containerizer.recover([host.checkpoint]);
  });

  it('include those that the operator allows, which also appear in an image', async () => {
    const allowedDevices = [{ device: { path: fuse }, access: { read: true, write: true } }];
    agent = await Agent.open({
      isolation: [...ACCOUNTING, ...NAMESPACES, 'cgroups/devices', 'linux/devices'],
      allowedDevices,
    });
    expect((await agent.run(open(fuse))).stdout).not.toContain(REFUSED);
    const root = rootOf(dir, makeLayers(dir));
    const { stdout } = await agent.run(`test -c ${fuse} && echo there; ${open(fuse)}`, {
      root,
      environment: { PATH: '/bin' },
    });
    expect(stdout).toContain('there');
    expect(stdout).not.toContain(REFUSED);
  });
});
