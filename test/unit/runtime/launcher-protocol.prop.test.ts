import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { isRejection } from '../../../src/base/rejection.js';
import { describeLaunchFailure, launchError } from '../../../src/runtime/launcher/failure.js';
import { encodeLaunchPlan, type LaunchPlan } from '../../../src/runtime/launcher/launch-plan.js';
import { EventDecoder, encodeFrame, type LauncherEvent } from '../../../src/runtime/launcher/protocol.js';

const u32 = fc.integer({ min: 0, max: 0xffff_ffff });
const ready = Buffer.from([1, 0, 0, 0]);
const events = fc.array(
  fc.oneof(
    u32.map((token) => encodeFrame(0x83, token)),
    u32.map((token) => encodeFrame(0x85, token)),
    fc
      .tuple(u32, fc.string({ maxLength: 100 }))
      .map(([token, text]) => encodeFrame(0x84, token, Buffer.concat([Buffer.alloc(8, 1), Buffer.from(text)]))),
    fc.constant(encodeFrame(0x81, 0, ready)),
  ),
);

function decode(chunks: readonly Buffer[]): readonly LauncherEvent[] | undefined {
  const decoder = new EventDecoder();
  const all: LauncherEvent[] = [];
  for (const chunk of chunks) {
    const some = decoder.push(chunk);
    if (isRejection(some)) return undefined;
    all.push(...some);
  }
  return all;
}

describe('the launcher event decoder', () => {
  it('decodes the same events for any chunking', async () => {
    await fc.assert(
      fc.property(events, fc.array(fc.integer({ min: 1, max: 50 })), (frames, cuts) => {
        const stream = Buffer.concat(frames);
        const chunks: Buffer[] = [];
        let at = 0;
        for (const cut of cuts) {
          chunks.push(stream.subarray(at, at + cut));
          at = Math.min(stream.length, at + cut);
        }
        chunks.push(stream.subarray(at));
        expect(decode(chunks)).toEqual(decode([stream]));
        expect(decode([stream])).toHaveLength(frames.length);
      }),
    );
  });

  it('never throws on random bytes', async () => {
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 200 }), (bytes) => {
        decode([Buffer.from(bytes)]);
      }),
    );
  });

  it('rejects frames with an invalid length or type', () => {
    expect(decode([Buffer.from([0xff, 0xff, 0, 0, 0x83])])).toBeUndefined();
    expect(decode([encodeFrame(0x99, 1)])).toBeUndefined();
    expect(decode([encodeFrame(0x82, 1, Buffer.alloc(3))])).toBeUndefined();
  });
});

describe('a launch plan', () => {
  const plan: LaunchPlan = {
    containerId: 'id',
    bootId: 'boot',
    recordDir: '/r',
    sandboxDir: '/s',
    argv: ['a'],
    environment: {},
    cgroupWrites: [],
    cloneFlags: 0,
    mounts: [],
    rlimits: [],
    maxLogSizeBytes: 1,
    maxLogFiles: 1,
  };
  /** Field numbers and their bytes. */
  const fieldsOf = (bytes: Buffer): [number, Buffer][] => {
    const fields: [number, Buffer][] = [];
    for (let at = 0; at < bytes.length; at += 5 + bytes.readUInt32LE(at + 1))
      fields.push([bytes.readUInt8(at), bytes.subarray(at + 5, at + 5 + bytes.readUInt32LE(at + 1))]);
    return fields;
  };

  it('carries arguments and environment byte for byte', async () => {
    const text = fc.string({ unit: 'binary', maxLength: 50 }).filter((value) => !value.includes('\0'));
    const name = text.filter((value) => value !== '' && !value.includes('='));
    await fc.assert(
      fc.property(fc.array(text, { minLength: 1 }), fc.dictionary(name, text), (argv, environment) => {
        const fields = fieldsOf(encodeLaunchPlan({ ...plan, argv, environment }));
        const of = (field: number) =>
          fields.filter(([number]) => number === field).map(([, bytes]) => bytes.toString('hex'));
        expect(of(5)).toEqual(argv.map((arg) => Buffer.from(`${arg}\0`).toString('hex')));
        expect(of(6)).toEqual(
          Object.entries(environment).map(([name, value]) => Buffer.from(`${name}=${value}\0`).toString('hex')),
        );
      }),
    );
  });

  it('keeps all fields when it outgrows its initial buffer', () => {
    const argv = ['first', '日'.repeat(5_000), 'é'.repeat(5_000), 'x'.repeat(100_000), 'last'];
    const args = fieldsOf(encodeLaunchPlan({ ...plan, argv })).filter(([number]) => number === 5);
    expect(args.map(([, bytes]) => bytes.toString())).toEqual(argv.map((arg) => `${arg}\0`));
  });

  it('rejects NUL bytes, invalid variable names and oversized arguments', () => {
    expect(() => encodeLaunchPlan({ ...plan, environment: { A: 'x\0y' } })).toThrow(/NUL/);
    const mount = { source: '/a\0/b', target: '/c', type: '', flags: 0, data: '' };
    expect(() => encodeLaunchPlan({ ...plan, mounts: [mount] })).toThrow(/NUL/);
    for (const name of ['', '=', 'A=B'])
      expect(() => encodeLaunchPlan({ ...plan, environment: { [name]: 'x' } })).toThrow(
        /invalid environment variable name/,
      );
    expect(() => encodeLaunchPlan({ ...plan, argv: ['x'.repeat(5 << 20)] })).toThrow(/too large to execute/);
  });
});

describe('a launch failure', () => {
  it.each([
    ['./script.sh', true],
    ['bin/serve', true],
    ['/opt/bin/serve', false],
    ['python3', false],
  ])('mentions the empty sandbox only if the missing program has a relative path: %s', (detail, isMentioned) => {
    expect(describeLaunchFailure({ stage: 18, errno: 2, detail }).includes('empty sandbox')).toBe(isMentioned);
  });

  it('says what was tried and why it failed', () => {
    expect(describeLaunchFailure({ stage: 18, errno: 2, detail: '/bin/x' })).toBe(
      'cannot execute "/bin/x": ENOENT: no such file or directory',
    );
    expect(describeLaunchFailure({ stage: 19, errno: 0, detail: '' })).toBe(
      'cannot complete the launch: the container was killed before its command started',
    );
    expect(describeLaunchFailure({ stage: 77, errno: 9999, detail: 'x' })).toBe(
      'cannot complete launch stage 77 (x): errno 9999: unknown error',
    );
    expect(launchError('c', { stage: 17, errno: 13, detail: '/s' })).toMatchObject({
      code: 'LAUNCH_FAILED',
      details: { containerId: 'c', errno: 13 },
    });
  });
});
