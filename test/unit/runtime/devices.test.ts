/** Device rules and the eBPF filter compiled from them, run in a small interpreter. */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { isRejection } from '../../../src/base/rejection.js';
import { findAllowedDevices } from '../../../src/runtime/devices/allowed-devices.js';
import { compileDeviceRules } from '../../../src/runtime/devices/device-program.js';
import {
  DEFAULT_DEVICE_RULES,
  type DeviceRule,
  MAY_READ,
  MAY_WRITE,
} from '../../../src/runtime/devices/device-rules.js';
import { devices } from '../../../src/runtime/isolators/flag-kinds.js';

/** The values of BPF_DEVCG_ACC_* in linux/bpf.h, with which the kernel describes an access. */
const [KERNEL_MKNOD, KERNEL_READ, KERNEL_WRITE] = [1, 2, 4];

interface DeviceAccessRequest {
  readonly type: 'block' | 'char';
  readonly major: number;
  readonly minor: number;
  readonly access: number;
}

/**
 * Runs the filter and returns whether it allows the access. Supports only the eBPF instructions that the compiler
 * emits.
 */
function runFilter(program: Buffer, { access, major, minor, type }: DeviceAccessRequest): boolean {
  const context = [(access << 16) | (type === 'block' ? 1 : 2), major, minor];
  const registers = new Array<number>(11).fill(Number.NaN);
  registers[1] = -1;
  for (let at = 0; ; at++) {
    const bytes = program.subarray(8 * at, 8 * at + 8);
    const [code, pair, offset, value] = [bytes[0], bytes[1] ?? 0, bytes.readInt16LE(2), bytes.readInt32LE(4)];
    const [to, from] = [pair & 15, pair >> 4];
    const [left, right] = [registers[to] ?? Number.NaN, registers[from] ?? Number.NaN];
    if (code === 0x61) registers[to] = right === -1 ? (context[offset / 4] ?? Number.NaN) : Number.NaN;
    else if (code === 0x54) registers[to] = left & value;
    else if (code === 0x74) registers[to] = left >>> value;
    else if (code === 0xbc) registers[to] = right;
    else if (code === 0xb7) registers[to] = value;
    else if (code === 0x55) at += left === value ? 0 : offset;
    else if (code === 0x5d) at += left === right ? 0 : offset;
    else if (code === 0x95) return registers[0] === 1;
    else throw new Error(`instruction ${code}`);
  }
}

const type = fc.constantFrom('block' as const, 'char' as const);
const number = fc.integer({ min: 0, max: 3 });
const access = fc.integer({ min: 1, max: 7 });
const rule = fc.record({
  type,
  access,
  major: fc.option(number, { nil: undefined }),
  minor: fc.option(number, { nil: undefined }),
});

describe('the eBPF device filter', () => {
  /** As in cgroup v1, permissions add up only between rules that have the same numbers and wildcards. */
  function isAllowed(rules: readonly DeviceRule[], request: DeviceAccessRequest): boolean {
    const bits = [KERNEL_MKNOD, KERNEL_READ, KERNEL_WRITE].filter((bit) => (request.access & bit) !== 0);
    return [request.major, undefined].some((major) =>
      [request.minor, undefined].some((minor) => {
        const matching = rules.filter((one) => one.type === request.type && one.major === major && one.minor === minor);
        return bits.every((bit) => matching.some((one) => (one.access & bit) !== 0));
      }),
    );
  }

  it('allows an access exactly if the rules for one device pattern allow it', async () => {
    await fc.assert(
      fc.property(
        fc.array(rule, { maxLength: 6 }),
        fc.record({ type, major: number, minor: number, access }),
        (rules, request) => {
          expect(runFilter(compileDeviceRules(rules), request)).toBe(isAllowed(rules, request));
        },
      ),
    );
  });

  it('allows the standard devices by default, and mknod of others', () => {
    const program = compileDeviceRules(DEFAULT_DEVICE_RULES);
    const asked = { type: 'char', access: KERNEL_READ | KERNEL_WRITE } as const;
    expect(runFilter(program, { ...asked, major: 1, minor: 3 })).toBe(true);
    expect(runFilter(program, { ...asked, major: 136, minor: 77 })).toBe(true);
    expect(runFilter(program, { ...asked, major: 1, minor: 1 })).toBe(false);
    expect(runFilter(program, { ...asked, type: 'block', major: 8, minor: 0 })).toBe(false);
    expect(runFilter(program, { type: 'block', major: 8, minor: 0, access: KERNEL_MKNOD })).toBe(true);
  });

  it.each([
    [{}, true],
    [{ type: 'block' }, false],
    [{ major: 11 }, false],
    [{ minor: 230 }, false],
    [{ minor: undefined }, false],
  ] as const)('a read rule and a write rule that differ in %o allow O_RDWR: %s', (difference, expected) => {
    const device = { type: 'char', major: 10, minor: 229 } as const;
    const program = compileDeviceRules([
      { ...device, ...difference, access: MAY_READ },
      { ...device, access: MAY_WRITE },
    ]);
    expect(runFilter(program, { ...device, access: KERNEL_READ | KERNEL_WRITE })).toBe(expected);
  });
});

describe('--allowed-devices', () => {
  it('accepts the Mesos format', () => {
    const text = '{"allowed_devices": [{"device": {"path": "/dev/zero"}, "access": {"read": true, "mknod": true}}]}';
    const allowed = devices.parse(text);
    if (isRejection(allowed)) throw new Error(allowed.message);
    expect(findAllowedDevices(allowed)).toEqual([
      { path: '/dev/zero', rule: { type: 'char', major: 1, minor: 5, access: KERNEL_READ | KERNEL_MKNOD } },
    ]);
  });

  it('requires the path of an existing device', () => {
    const numbered =
      '{"allowed_devices": [{"device": {"number": {"major_number": 1, "minor_number": 5}}, "access": {}}]}';
    expect(devices.parse(numbered)).toMatchObject({ message: 'each device needs an absolute path' });
    expect(() => findAllowedDevices([{ device: { path: '/etc/passwd' }, access: {} }])).toThrow(
      /\/etc\/passwd is not a device/,
    );
  });

  it.each([
    [
      '{"allowed_device": [{"device": {"path": "/dev/zero"}, "access": {"read": true}}]}',
      'the key "allowed_devices" is missing',
    ],
    [
      '{"allowed_devices": [{"device": {"path": "/dev/zero"}, "access": {"reed": true}}]}',
      '/dev/zero must allow at least one of "read", "write" and "mknod"',
    ],
  ])('rejects a misspelled key: %s', (text, message) => {
    expect(devices.parse(text)).toMatchObject({ message });
  });
});
