import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { type AgentIdentityOptions, decideAgentIdentity } from '../../../src/daemon/agent/shell/admission.js';
import { detectAgentInfo } from '../../../src/daemon/agent/shell/agent-info.js';
import { requireCheckpointedResourcesFit } from '../../../src/daemon/agent/shell/checkpointed-resources.js';
import { loadAgentConfig } from '../../../src/daemon/config/load-config.js';
import { Resources } from '../../../src/offers/resources/resources.js';
import type { MachineCapacity } from '../../../src/runtime/fingerprint/capacity.js';

const GIB = 1024 ** 3;
const WHOLE: MachineCapacity = { onlineCpus: 16, memTotalBytes: 64 * GIB, workDirDiskBytes: 20 * GIB };
const DISK_MB = 15 * 1024;

function withLimits(cpus: number, gib: number): MachineCapacity {
  return { ...WHOLE, limits: { cpus: { value: cpus, source: 'a' }, memBytes: { value: gib * GIB, source: 'b' } } };
}

interface Start {
  readonly capacity: MachineCapacity;
  readonly flags?: Readonly<Record<string, string>>;
}

interface Restart {
  readonly bootId?: string;
  /** The amounts that are dynamically reserved. */
  readonly reserved?: Readonly<Record<string, number>>;
}

const ADDITIVE = { 'reconfiguration-policy': 'additive' };
const GPU = { isolation: 'auto,cgroups/devices,gpu/nvidia' };
const REBOOTED = { bootId: 'next' };

describe('resource detection after an agent restart', () => {
  const warnings: string[] = [];

  async function start({ capacity, flags }: Start, state: AgentIdentityOptions['state'], bootId: string) {
    const { config } = loadAgentConfig({ flags: { master: '127.0.0.1:5050', 'work-dir': '/', ...flags }, env: {} });
    const address = { ip: '127.0.0.1', hostname: 'h', port: 5051 };
    const decision = await decideAgentIdentity({
      config,
      state,
      capacity,
      bootId,
      checkpointDir: '/w/checkpoint',
      logger: { warn: (_: unknown, text?: string) => void warnings.push(text ?? '') },
      describe: (amounts) => detectAgentInfo(config, address, amounts, state.agent !== undefined),
    });
    requireCheckpointedResourcesFit(decision.agentInfo.resources ?? [], state.resources, '/w/checkpoint');
    return decision;
  }

  /** Admits an agent started with `second` on the checkpoint left by `first`, and returns what it offers. */
  async function comeBack(first: Start, second: Start, { bootId = 'boot', reserved = {} }: Restart = {}) {
    const agent_info = { ...(await start(first, { resources: [] }, 'boot')).agentInfo, id: { value: 'a-1' } };
    const reservations = [{ type: 'DYNAMIC' as const, role: 'eng' }];
    const resources = Object.entries(reserved).map(([name, value]) => ({
      name,
      type: 'SCALAR' as const,
      scalar: { value },
      reservations,
    }));
    warnings.length = 0;
    const { agentInfo, isNewAgent } = await start(
      second,
      { agent: { agent_info, boot_id: 'boot' }, resources },
      bootId,
    );
    return { ...Object.fromEntries(Resources.of(agentInfo.resources ?? []).scalars()), isNewAgent };
  }
  const asWhole = { cpus: 16, mem: 63 * 1024, disk: DISK_MB, isNewAgent: false };

  it('offers the same resources without warnings on an unchanged host', async () => {
    expect(await comeBack({ capacity: withLimits(1, 2) }, { capacity: withLimits(1, 2) })).toEqual({
      cpus: 1,
      mem: 1024,
      disk: DISK_MB,
      isNewAgent: false,
    });
    expect(warnings).toEqual([]);
  });

  it('keeps the resources of a version that ignored cgroup limits, and warns how to change them', async () => {
    expect(await comeBack({ capacity: WHOLE }, { capacity: withLimits(1, 2) })).toEqual(asWhole);
    expect(warnings).toEqual([expect.stringMatching(/keeps offering .* until the next reboot/)]);
  });

  it('keeps its resources when limits change, unless the reconfiguration policy is additive', async () => {
    const told = { cpus: 4, mem: 7 * 1024, disk: DISK_MB, isNewAgent: false };
    expect(await comeBack({ capacity: withLimits(4, 8) }, { capacity: withLimits(2, 8) })).toEqual(told);
    expect(await comeBack({ capacity: withLimits(4, 8) }, { capacity: withLimits(8, 8) })).toEqual(told);
    expect(warnings).toEqual([expect.stringContaining('--reconfiguration-policy additive')]);
    const more = await comeBack({ capacity: withLimits(4, 8) }, { capacity: withLimits(8, 8), flags: ADDITIVE });
    expect(more).toEqual({ ...told, cpus: 8 });
  });

  const disk = (addedMb: number) => ({ workDirDiskBytes: 20 * GIB + addedMb * 1024 ** 2 });
  const lessMem = { memTotalBytes: 64 * GIB - 6 * 1024 ** 2 };

  it.each<[string, MachineCapacity, Restart & Pick<Start, 'flags'>, object]>([
    ['keeps its disk size after growth', disk(2048), {}, {}],
    ['keeps its disk size after shrinking', disk(-6), {}, {}],
    ['offers a larger disk if the policy is additive', disk(2048), { flags: ADDITIVE }, { disk: DISK_MB + 2048 }],
    ['offers added CPUs beside a smaller disk', { ...disk(-6), onlineCpus: 32 }, { flags: ADDITIVE }, { cpus: 32 }],
    ['offers fewer CPUs if some went offline', { onlineCpus: 8 }, {}, { cpus: 8 }],
    ['takes a larger disk after a reboot', disk(2048), REBOOTED, { disk: DISK_MB + 2048 }],
    ['takes less memory after a kernel update', lessMem, REBOOTED, { mem: 63 * 1024 - 6 }],
    ['takes new cgroup limits after a reboot', withLimits(1, 2), REBOOTED, { cpus: 1, mem: 1024 }],
    ['takes the CPUs of a resized machine', { onlineCpus: 32 }, { ...REBOOTED, reserved: { cpus: 1 } }, { cpus: 32 }],
    ['covers a reserved disk', disk(-6), { ...REBOOTED, reserved: { disk: DISK_MB } }, {}],
    ['covers reserved memory', lessMem, { ...REBOOTED, reserved: { mem: 63 * 1024 } }, {}],
  ])('keeps its id and %s', async (_title, change, { flags = {}, ...restart }, changed) => {
    const second = { capacity: { ...WHOLE, ...change }, flags };
    expect(await comeBack({ capacity: WHOLE }, second, restart)).toEqual({ ...asWhole, ...changed });
  });

  it('keeps its id whatever it measures', async () => {
    const count = fc.integer({ min: 1, max: 8 });
    const machine = fc.record({
      onlineCpus: count,
      memTotalBytes: count.map((gib) => gib * GIB),
      workDirDiskBytes: count.map((gib) => gib * GIB),
      gpus: count,
    });
    const flags = fc.constantFrom(GPU, { ...GPU, ...ADDITIVE }, { ...GPU, resources: 'gpus:1;mem:100' });
    const restarts = fc.record({ first: machine, second: machine, flags, bootId: fc.constantFrom('boot', 'next') });
    await fc.assert(
      fc.property(restarts, fc.boolean(), async ({ bootId, first, flags, second }, isReserved) => {
        const all = { cpus: first.onlineCpus, gpus: 1, disk: first.workDirDiskBytes / 2 ** 21 };
        const reserved: Record<string, number> = isReserved ? all : {};
        const offered = await comeBack({ capacity: first, flags }, { capacity: second, flags }, { bootId, reserved });
        expect(offered.isNewAgent).toBe(false);
      }),
    );
  });

  describe('with GPUs', () => {
    const withGpus = (gpus: number, flags = {}) => ({ capacity: { ...WHOLE, gpus }, flags: { ...GPU, ...flags } });
    const first = { 'nvidia-gpu-devices': '0' };
    const listed = { resources: 'gpus:2' };

    it.each<[string, Start, Start, number | undefined]>([
      ['an excluded one', withGpus(2), withGpus(1, first), 1],
      ['a restored one', withGpus(1, first), withGpus(2), 2],
      ['a broken one that --resources lists', withGpus(2, listed), withGpus(1, listed), 1],
      ['a lower count in --resources', withGpus(2, listed), withGpus(1, { ...first, resources: 'gpus:1' }), 1],
      ['a new isolator', { capacity: WHOLE }, withGpus(2), 2],
      ['no isolator', withGpus(2), { capacity: WHOLE }, undefined],
    ])('keeps its id after %s', async (_what, before, after, gpus) => {
      expect(await comeBack(before, after)).toEqual({ ...asWhole, gpus });
    });

    it('refuses to exclude a reserved one, but starts with a warning if it breaks', async () => {
      const restart = { reserved: { gpus: 2 } };
      await expect(comeBack(withGpus(2), withGpus(1, first), restart)).rejects.toMatchObject({ code: 'REFUSED' });
      expect(await comeBack(withGpus(2), withGpus(1), restart)).toEqual({ ...asWhole, gpus: 2 });
      expect(warnings).toEqual([expect.stringContaining("exceed the machine's gpus")]);
    });

    it('refuses another role for them, and too many on its first start', async () => {
      const reserving = withGpus(2, { resources: 'gpus(ml):2' });
      await expect(comeBack(withGpus(2), reserving)).rejects.toMatchObject({ code: 'REFUSED' });
      await expect(start(withGpus(1, listed), { resources: [] }, 'boot')).rejects.toMatchObject({ code: 'BAD_INPUT' });
    });
  });

  it.each<[string, Record<string, string>]>([
    ['other --resources', { resources: 'cpus:1' }],
    ['another disk size in --resources', { resources: 'disk:100' }],
    ['another role', { 'default-role': 'eng' }],
  ])('refuses to start with %s, and is a new agent after a reboot', async (_what, flags) => {
    const second = { capacity: WHOLE, flags };
    await expect(comeBack({ capacity: WHOLE }, second)).rejects.toMatchObject({ code: 'REFUSED' });
    expect(await comeBack({ capacity: WHOLE }, second, REBOOTED)).toMatchObject({ isNewAgent: true });
  });
});
