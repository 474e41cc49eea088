import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { compileFilter, type SeccompTarget } from '../../../src/runtime/seccomp/filter.js';
import { parseProfile, SECCOMP_ACTION_CODES, type SeccompArgCondition } from '../../../src/runtime/seccomp/profile.js';
import { TEAM_PROFILE } from '../../../src/runtime/seccomp/team-profile.js';
import { ALL_CAPABILITIES } from '../../../src/wire/capability-sets.js';

const CALLS = ['read', 'write', 'open', 'close', 'clone', 'personality', 'socket', 'execve'];
const MACHINE: SeccompTarget = {
  architecture: 0xc000_003e,
  architectureNames: ['amd64'],
  foreignFrom: 0x4000_0000,
  kernel: [5, 15],
  calls: new Map(CALLS.map((name, index) => [name, 3 * index + (index % 2)])),
};
const ALLOW = SECCOMP_ACTION_CODES.SCMP_ACT_ALLOW;
const KILL = SECCOMP_ACTION_CODES.SCMP_ACT_KILL_PROCESS;
const [EPERM, ENOSYS] = [0x0005_0001, 0x0005_0026];

interface Call {
  readonly number: number;
  readonly architecture?: number;
  readonly args?: readonly bigint[];
}

/** Interprets the BPF filter and returns the action that the kernel would take. */
function run(filter: Buffer, { architecture = MACHINE.architecture, args = [], number }: Call): number {
  const data = Buffer.alloc(64);
  data.writeUInt32LE(number, 0);
  data.writeUInt32LE(architecture, 4);
  for (const [index, value] of args.entries()) data.writeBigUInt64LE(value, 16 + 8 * index);
  let held = 0;
  for (let at = 0; ; at++) {
    const [code, value] = [filter.readUInt16LE(8 * at), filter.readUInt32LE(8 * at + 4)];
    const go = (holds: boolean) => {
      at += filter.readUInt8(8 * at + (holds ? 2 : 3));
    };
    if (code === 0x06) return value;
    else if (code === 0x20) held = data.readUInt32LE(value);
    else if (code === 0x54) held = (held & value) >>> 0;
    else if (code === 0x05) at += value;
    else if (code === 0x15) go(held === value);
    else if (code === 0x25) go(held > value);
    else if (code === 0x35) go(held >= value);
    else throw new Error(`no such instruction: ${code}`);
  }
}

/** Compiles a profile, adding a rule that allows `execve`. */
function compile(
  { syscalls = [], ...profile }: { readonly defaultAction: string; readonly syscalls?: readonly object[] },
  bounding = ALL_CAPABILITIES,
  machine = MACHINE,
): Buffer {
  const text = JSON.stringify({ ...profile, syscalls: [...syscalls, allow(['execve'])] });
  return compileFilter(parseProfile(text), machine, bounding);
}

const numberOf = (name: string) => MACHINE.calls.get(name) ?? -1;
const allow = (names: readonly string[], more: object = {}) => ({ names, action: 'SCMP_ACT_ALLOW', ...more });
const refuse = (names: readonly string[], more: object = {}) => ({ names, action: 'SCMP_ACT_ERRNO', ...more });

function holds({ operator, other, value }: SeccompArgCondition, given: bigint): boolean {
  const results = {
    NE: given !== value,
    LT: given < value,
    LE: given <= value,
    EQ: given === value,
    GE: given >= value,
    GT: given > value,
    MASKED_EQ: (given & value) === (other & value),
  };
  return results[operator];
}

describe('a seccomp filter', () => {
  it('allows listed calls, returns EPERM for others and ENOSYS for newer ones', () => {
    const filter = compile({
      defaultAction: 'SCMP_ACT_ERRNO',
      syscalls: [allow(['read', 'arm_fadvise64_64'])],
    });
    expect(CALLS.map((name) => run(filter, { number: numberOf(name) }) === ALLOW)).toEqual(
      CALLS.map((name) => name === 'read' || name === 'execve'),
    );
    expect([1, 423].map((number) => run(filter, { number }))).toEqual([EPERM, EPERM]);
    expect([424, 0x3fff_ffff, 0xffff_ffff].map((number) => run(filter, { number }))).toEqual([ENOSYS, ENOSYS, ENOSYS]);
  });

  it('kills a process that makes a system call of another architecture', () => {
    const filter = compile({ defaultAction: 'SCMP_ACT_ALLOW' });
    expect(run(filter, { number: 1 })).toBe(ALLOW);
    expect(run(filter, { number: 1, architecture: 0x4000_0003 })).toBe(KILL);
    expect(run(filter, { number: 0x4000_0001 })).toBe(KILL);
  });

  it('stays short by merging adjacent calls into ranges', () => {
    const calls = new Map(Array.from({ length: 400 }, (_, number) => [`call${number}`, number]));
    const names = [...calls.keys()].filter((_, index) => index % 40 !== 0);
    const filter = compile({ defaultAction: 'SCMP_ACT_ERRNO', syscalls: [allow(names)] }, ALL_CAPABILITIES, {
      ...MACHINE,
      calls: new Map([...calls, ['execve', 430]]),
    });
    expect(filter.length / 8).toBeLessThan(60);
    for (const [name, number] of calls) expect(run(filter, { number })).toBe(names.includes(name) ? ALLOW : EPERM);
  });

  it('is correct when it needs long jumps', () => {
    const calls = new Map(Array.from({ length: 420 }, (_, number) => [`call${number}`, number]));
    const names = [...calls.keys()].filter((_, index) => index % 2 === 0);
    const filter = compile({ defaultAction: 'SCMP_ACT_ERRNO', syscalls: [allow(names)] }, ALL_CAPABILITIES, {
      ...MACHINE,
      calls: new Map([...calls, ['execve', 430]]),
    });
    for (const number of calls.values()) expect(run(filter, { number })).toBe(number % 2 === 0 ? ALLOW : EPERM);
  });

  it('applies includes and excludes by capability, architecture and kernel version', () => {
    const rules = [
      allow(['read'], { includes: { caps: ['CAP_SYS_ADMIN'] } }),
      allow(['write'], { excludes: { caps: ['CAP_SYS_ADMIN'] } }),
      allow(['open'], { includes: { arches: ['amd64', 'x32'] } }),
      allow(['close'], { includes: { arches: ['arm64'] } }),
      allow(['clone'], { includes: { minKernel: '5.15' } }),
      allow(['socket'], { includes: { minKernel: '6.1' } }),
      allow(['personality'], { excludes: { arches: ['amd64'] } }),
    ];
    const allowed = (bounding: bigint) => {
      const filter = compile({ defaultAction: 'SCMP_ACT_ERRNO', syscalls: rules }, bounding);
      return CALLS.filter((name) => run(filter, { number: numberOf(name) }) === ALLOW);
    };
    expect(allowed(ALL_CAPABILITIES)).toEqual(['read', 'open', 'clone', 'execve']);
    expect(allowed(0n)).toEqual(['write', 'open', 'clone', 'execve']);
  });

  it('prefers the more specific rule, then the stricter one, in any order', () => {
    const args = [{ index: 0, value: 7, op: 'SCMP_CMP_EQ' }];
    const rules = [
      allow(['open']),
      refuse(['open'], { args, errnoRet: 13 }),
      allow(['read', 'open'], { args }),
      refuse(['read']),
    ];
    for (const syscalls of [rules, [...rules].reverse()]) {
      const filter = compile({ defaultAction: 'SCMP_ACT_KILL', syscalls });
      const [open, read] = [numberOf('open'), numberOf('read')];
      expect(run(filter, { number: open })).toBe(ALLOW);
      expect(run(filter, { number: open, args: [7n] })).toBe(0x0005_000d);
      expect(run(filter, { number: read })).toBe(EPERM);
      expect(run(filter, { number: read, args: [7n] })).toBe(ALLOW);
    }
  });

  it('compares arguments of 64 bits', async () => {
    const value = fc.oneof(
      fc.bigInt({ min: 0n, max: ALL_CAPABILITIES }),
      fc.bigInt({ min: 0n, max: 3n }),
      fc.bigInt({ min: 0xffff_fffen, max: 0x1_0000_0001n }),
    );
    const condition = fc.record({
      index: fc.constant(0),
      operator: fc.constantFrom('NE', 'LT', 'LE', 'EQ', 'GE', 'GT', 'MASKED_EQ' as const),
      value,
      other: value,
    });
    const calls = fc.tuple(condition, condition, value, value);
    await fc.assert(
      fc.property(calls, ([first, second, one, two]) => {
        const conditions = [first, { ...second, index: 3 }] as readonly SeccompArgCondition[];
        const circumstances = { capabilities: 0n, architectures: [] };
        const rule = { names: ['open'], action: ALLOW, conditions, includes: circumstances, excludes: circumstances };
        const start = { ...rule, names: ['execve'], conditions: [] };
        const filter = compileFilter({ defaultAction: EPERM, rules: [rule, start] }, MACHINE, 0n);
        const isAllowed = conditions.every((each, index) => holds(each, index === 0 ? one : two));
        expect(run(filter, { number: numberOf('open'), args: [one, 9n, 9n, two] })).toBe(isAllowed ? ALLOW : EPERM);
      }),
      { numRuns: 500 },
    );
  });

  it('fails to compile if execve is not allowed', () => {
    const profile = parseProfile('{"defaultAction": "SCMP_ACT_ERRNO"}');
    expect(() => compileFilter(profile, MACHINE, 0n)).toThrow(/profile must allow execve/);
  });

  it('fails to compile if it would have to deny an unknown system call', () => {
    const profile = { defaultAction: 'SCMP_ACT_ALLOW', syscalls: [refuse(['opeen'])] };
    expect(() => compile(profile)).toThrow(/denies the unknown system call "opeen"/);
    expect(() => compile({ ...profile, syscalls: [refuse(['create_module'])] })).not.toThrow();
  });
});

describe('a seccomp profile', () => {
  it.each([
    ['', /input is empty/],
    ['[]', /must be a JSON object/],
    ['{}', /defaultAction must be one of SCMP_ACT_KILL_PROCESS/],
    ['{"defaultAction": "SCMP_ACT_NOTIFY"}', /defaultAction must be/],
    ['{"defaultAction": "toString"}', /defaultAction must be/],
    ['{"defaultAction": "SCMP_ACT_ERRNO", "defaultErrnoRet": 5000}', /invalid errnoRet/],
    ['{"defaultAction": "SCMP_ACT_ALLOW", "syscalls": {}}', /syscalls must be a list/],
    ['{"defaultAction": "SCMP_ACT_ALLOW", "syscalls": [{"names": []}]}', /syscalls\[0\]\.names must name/],
    [rule('"args": [{"index": 6, "value": 1, "op": "SCMP_CMP_EQ"}]'), /args\[0\]\.index must be from 0 to 5/],
    [rule('"args": [{"index": 0, "value": -1, "op": "SCMP_CMP_EQ"}]'), /value must be an unsigned 64-bit integer/],
    [rule('"args": [{"index": 0, "value": 1, "op": "="}]'), /op must be one of/],
    [
      rule('"args": [{"index": 0, "value": 1, "op": "SCMP_CMP_GT"}, {"index": 0, "value": 9, "op": "SCMP_CMP_LT"}]'),
      /two conditions on one argument/,
    ],
    [rule('"includes": {"caps": ["CAP_MAGIC"]}'), /unknown capability "CAP_MAGIC"/],
    [rule('"includes": {"minKernel": "new"}'), /minKernel must be a version/],
  ])('is refused: %s', (text, message) => {
    expect(() => parseProfile(text)).toThrow(message);
  });

  function rule(more: string): string {
    return `{"defaultAction": "SCMP_ACT_ALLOW", "syscalls": [{"names": ["open"], "action": "SCMP_ACT_ERRNO", ${more}}]}`;
  }

  it('may use the old or the new Docker format', () => {
    const { rules } = parseProfile(
      JSON.stringify({
        defaultAction: 'SCMP_ACT_ERRNO',
        defaultErrnoRet: 38,
        archMap: [{ architecture: 'SCMP_ARCH_X86_64', subArchitectures: ['SCMP_ARCH_X86'] }],
        syscalls: [
          { name: 'read', action: 'SCMP_ACT_ALLOW', args: null },
          { names: ['clone3'], action: 'SCMP_ACT_ERRNO', errnoRet: 38, comment: 'why', includes: {}, excludes: {} },
        ],
      }),
    );
    expect(rules.map(({ action, names }) => [names[0], action])).toEqual([
      ['read', ALLOW],
      ['clone3', ENOSYS],
    ]);
  });
});

describe('the built-in profile of teams', () => {
  const denied = [
    'setns',
    'mount',
    'fsopen',
    'keyctl',
    'add_key',
    'bpf',
    'io_uring_setup',
    'userfaultfd',
    'perf_event_open',
  ];
  const names = [...CALLS, ...denied, 'unshare', 'clone3'];
  const filter = compileFilter(
    TEAM_PROFILE,
    { ...MACHINE, calls: new Map(names.map((name, i) => [name, i])) },
    ALL_CAPABILITIES,
  );
  const call = (name: string, ...args: bigint[]) => run(filter, { number: names.indexOf(name), args });

  it.each(denied)('denies %s', (name) => {
    expect(call(name)).toBe(EPERM);
  });

  it('allows threads and processes, but no new namespace', () => {
    const [thread, child] = [0x003d_0f00n, 0x0120_0011n];
    expect([call('clone', thread), call('clone', child), call('clone3')]).toEqual([ALLOW, ALLOW, ENOSYS]);
    for (const bit of [7n, 17n, 25n, 26n, 27n, 28n, 29n, 30n])
      expect([call('clone', child | (1n << bit)), call('unshare', 1n << bit)]).toEqual([EPERM, EPERM]);
  });

  it('allows only Unix, IP and a few netlink sockets', () => {
    const numbers = Array.from({ length: 50 }, (_, i) => BigInt(i));
    expect(numbers.filter((family) => call('socket', family) === ALLOW)).toEqual([1n, 2n, 10n, 16n]);
    expect(numbers.filter((protocol) => call('socket', 16n, 3n, protocol) === ALLOW)).toEqual([0n, 4n, 15n]);
  });
});
