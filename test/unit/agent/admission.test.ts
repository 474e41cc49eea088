import { describe, expect, it } from 'vitest';
import type { Logger } from '../../../src/base/system/logger.js';
import {
  type AgentIdentityDecision,
  type AgentIdentityOptions,
  decideAgentIdentity,
} from '../../../src/daemon/agent/shell/admission.js';
import { Resources } from '../../../src/offers/resources/resources.js';
import type { MachineCapacity } from '../../../src/runtime/fingerprint/capacity.js';
import { detectResources } from '../../../src/runtime/fingerprint/detect-resources.js';
import type * as mesos from '../../../src/wire/gen/mesos.js';

const GIB = 1024 ** 3;
const WHOLE: MachineCapacity = { onlineCpus: 16, memTotalBytes: 64 * GIB, workDirDiskBytes: 20 * GIB };
const DISK_MB = 15 * 1024;

function withLimits(cpus: number, gib: number): MachineCapacity {
  return { ...WHOLE, limits: { cpus: { value: cpus, source: 'a' }, memBytes: { value: gib * GIB, source: 'b' } } };
}

interface Start {
  readonly capacity: MachineCapacity;
  readonly flagText?: string;
  readonly defaultRole?: string;
}

async function describeMachine(
  start: Start,
  told?: Parameters<AgentIdentityOptions['describe']>[0],
): Promise<mesos.AgentInfo> {
  const found = await detectResources({ defaultRole: '*', ...start, advertised: told });
  if (!(found instanceof Resources)) throw new Error(found.message);
  return { hostname: 'h', port: 5051, resources: found.toWire() };
}

describe('resource detection after an agent restart', () => {
  const warnings: string[] = [];
  /** Admits an agent started with `second` on the checkpoint left by `first`, and returns what it offers. */
  async function comeBack(
    first: Start,
    second: Start,
    more: Partial<AgentIdentityOptions> & { reserved?: string } = {},
  ) {
    warnings.length = 0;
    const reserved = Resources.parse(more.reserved ?? '');
    const agentInfo = { ...(await describeMachine(first)), id: { value: 'a-1' } };
    const admission: AgentIdentityDecision = await decideAgentIdentity({
      config: { hostname: 'h', port: 5051 },
      state: {
        agent: { agent_info: agentInfo, boot_id: 'boot' },
        resources: reserved instanceof Resources ? reserved.toWire() : [],
      },
      bootId: 'boot',
      checkpointDir: '/w/checkpoint',
      logger: { warn: (_: unknown, text: string) => warnings.push(text) } as unknown as Logger,
      describe: (told) => describeMachine(second, told),
      ...more,
    });
    const offered = Resources.of(admission.agentInfo.resources ?? []);
    return {
      cpus: offered.scalar('cpus'),
      mem: offered.scalar('mem'),
      disk: offered.scalar('disk'),
      isNewAgent: admission.isNewAgent,
    };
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
    expect(warnings).toEqual([expect.stringMatching(/keeps offering .* drain .* delete \/w\/checkpoint,/)]);
  });

  it('keeps its resources when limits change, unless the reconfiguration policy is additive', async () => {
    const told = { cpus: 4, mem: 7 * 1024, disk: DISK_MB, isNewAgent: false };
    expect(await comeBack({ capacity: withLimits(4, 8) }, { capacity: withLimits(2, 8) })).toEqual(told);
    expect(await comeBack({ capacity: withLimits(4, 8) }, { capacity: withLimits(8, 8) })).toEqual(told);
    expect(warnings).toEqual([expect.stringContaining('--reconfiguration-policy additive')]);
    const config = { hostname: 'h', port: 5051, reconfigurationPolicy: 'additive' } as const;
    const more = await comeBack({ capacity: withLimits(4, 8) }, { capacity: withLimits(8, 8) }, { config });
    expect(more).toEqual({ ...told, cpus: 8 });
  });

  describe('with a resized disk', () => {
    const additive = { config: { hostname: 'h', port: 5051, reconfigurationPolicy: 'additive' } } as const;
    const rebooted = { bootId: 'next', reserved: 'disk(eng):100' };
    const full = { ...rebooted, reserved: `disk(eng):${DISK_MB}` };

    it.each<[string, number, number, object, object]>([
      ['keeps its size after growth', 2048, 16, {}, {}],
      ['keeps its size after shrinking', -6, 16, {}, {}],
      ['offers the growth if the policy is additive', 2048, 16, additive, { disk: DISK_MB + 2048 }],
      ['starts after shrinking if the policy is additive', -6, 16, additive, {}],
      ['offers added CPUs after shrinking if the policy is additive', -6, 32, additive, { cpus: 32 }],
      ['keeps the id of its volumes after growth and a reboot', 2048, 16, rebooted, {}],
      ['keeps the id of its volumes after shrinking and a reboot', -6, 16, rebooted, {}],
      ['covers its reservations as a new agent', -6, 32, full, { cpus: 32, isNewAgent: true }],
      [
        'takes the new size after a reboot without volumes',
        -6,
        16,
        { bootId: 'next' },
        { disk: DISK_MB - 6, isNewAgent: true },
      ],
    ])('%s', async (_title, addedMb, onlineCpus, options, changed) => {
      const capacity = { ...WHOLE, onlineCpus, workDirDiskBytes: 20 * GIB + addedMb * 1024 ** 2 };
      expect(await comeBack({ capacity: WHOLE }, { capacity }, options)).toEqual({ ...asWhole, ...changed });
    });
  });

  it.each<[string, Start]>([
    ['a smaller machine', { capacity: { ...WHOLE, onlineCpus: 8 } }],
    ['other --resources', { capacity: withLimits(1, 2), flagText: 'cpus:1' }],
    ['another disk size in --resources', { capacity: WHOLE, flagText: 'disk:100' }],
    ['another role', { capacity: withLimits(1, 2), defaultRole: 'eng' }],
  ])('refuses to start with %s', async (_what, second) => {
    await expect(comeBack({ capacity: WHOLE }, second)).rejects.toMatchObject({ code: 'REFUSED' });
  });

  it('registers as a new agent after a reboot, except if resources shrank and reservations exist', async () => {
    const limited = { capacity: withLimits(1, 2) };
    const boot = { bootId: 'next' };
    const reserved = { ...boot, reserved: 'cpus(eng):1' };
    expect(await comeBack({ capacity: WHOLE }, limited, boot)).toEqual({
      cpus: 1,
      mem: 1024,
      disk: DISK_MB,
      isNewAgent: true,
    });
    expect(await comeBack({ capacity: WHOLE }, limited, reserved)).toEqual(asWhole);
    const grown = { capacity: { ...WHOLE, onlineCpus: 32 } };
    expect(await comeBack({ capacity: WHOLE }, grown, reserved)).toEqual({ ...asWhole, cpus: 32, isNewAgent: true });
  });
});
