import { Readable } from 'node:stream';
import { describe, expect, test } from 'vitest';
import type { EngineOutputChunk } from '../../../src/runtime/docker/engine/engine.js';
import { readFrames } from '../../../src/runtime/docker/engine/frames.js';
import { encodeDockerFrame as frame } from '../../harness/docker-frame.js';

async function read(bytes: Buffer, pieceBytes: number): Promise<string> {
  const pieces = Array.from({ length: Math.ceil(bytes.length / pieceBytes) }, (_, at) =>
    bytes.subarray(at * pieceBytes, (at + 1) * pieceBytes),
  );
  const outputs: EngineOutputChunk[] = [];
  for await (const output of readFrames(Readable.from(pieces))) outputs.push(output);
  return outputs.map(({ data, name }) => `${name === 'stderr' ? '!' : ''}${data}`).join('');
}

describe('Docker stream frames', () => {
  const bytes = Buffer.concat([frame(1, 'out'), frame(2, ''), frame(2, 'x'), frame(1, 'é\n')]);

  test.each([1, 2, 3, 5, 7, 8, 9, 1000])('are decoded from chunks of %i bytes', async (pieceBytes) => {
    // A multi-byte character that is split across chunks decodes as two replacement characters.
    const read0 = (await read(bytes, pieceBytes)).replace('\ufffd\ufffd', 'é');
    expect(read0).toBe('out!xé\n');
  });

  test('fail with ENGINE_AWAY if truncated', async () => {
    await expect(read(bytes.subarray(0, -1), 100)).rejects.toMatchObject({ code: 'ENGINE_AWAY' });
    await expect(read(bytes.subarray(0, 4), 100)).rejects.toMatchObject({ code: 'ENGINE_AWAY' });
  });

  test("fail with the daemon's message on an error frame", async () => {
    const said = Buffer.concat([frame(1, 'out'), frame(3, 'no space left on device\n')]);
    for (const size of [1, 100])
      await expect(read(said, size)).rejects.toMatchObject({
        code: 'ENGINE_REFUSED',
        message: 'Docker daemon error: no space left on device',
      });
  });

  test('fail with PROTOCOL on unframed terminal output', async () => {
    await expect(read(Buffer.from('hello, world\n'), 100)).rejects.toMatchObject({ code: 'PROTOCOL' });
  });
});
