// Container output frames decode the same wherever the stream is split.
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { type ContainerOutput, OutputDecoder } from '../../../src/runtime/streams/frames.js';

function frame(type: number, data: Uint8Array): Buffer {
  const header = Buffer.alloc(5);
  header.writeUInt8(type, 0);
  header.writeUInt32LE(data.length, 1);
  return Buffer.concat([header, data]);
}

/** Merges adjacent chunks of the same stream. */
function joined(outputs: readonly ContainerOutput[]): readonly (readonly [string, string])[] {
  const all: [string, string][] = [];
  for (const { data, name } of outputs) {
    const last = all.at(-1);
    if (last?.[0] === name) last[1] += data.toString('hex');
    else all.push([name, data.toString('hex')]);
  }
  return all;
}

it('any chunking gives the same output', async () => {
  const written = fc.array(fc.tuple(fc.constantFrom(1, 2), fc.uint8Array({ maxLength: 30 })), { maxLength: 10 });
  await fc.assert(
    fc.property(written, fc.array(fc.integer({ min: 1, max: 12 }), { minLength: 1 }), (frames, sizes) => {
      const bytes = Buffer.concat(frames.map(([type, data]) => frame(type, data)));
      const decoder = new OutputDecoder();
      const outputs: ContainerOutput[] = [];
      for (let at = 0, i = 0; at < bytes.length; i++) {
        const size = sizes[i % sizes.length];
        outputs.push(...decoder.push(bytes.subarray(at, at + size)));
        at += size;
      }
      const whole = [...new OutputDecoder().push(bytes)];
      const expected = frames
        .filter(([, data]) => data.length > 0)
        .map(([type, data]) => ({
          name: type === 1 ? ('stdout' as const) : ('stderr' as const),
          data: Buffer.from(data),
        }));
      expect(joined(outputs)).toEqual(joined(expected));
      expect(joined(whole)).toEqual(joined(expected));
    }),
  );
});
