/** Reads binary input with a size limit, so that an endless source such as /dev/zero cannot exhaust memory. */
import { closeSync, openSync, readSync } from 'node:fs';

/** Reads a stream to its end. Returns undefined as soon as it exceeds `maxBytes`. */
export async function readStreamUpTo(input: AsyncIterable<Uint8Array>, maxBytes: number): Promise<Buffer | undefined> {
  const parts: Uint8Array[] = [];
  let size = 0;
  for await (const part of input) {
    size += part.length;
    if (size > maxBytes) return undefined;
    parts.push(part);
  }
  return Buffer.concat(parts);
}

/** Reads a file, pipe or device. Returns undefined as soon as it exceeds `maxBytes`. Throws file system errors. */
export function readFileUpTo(path: string, maxBytes: number): Buffer | undefined {
  const buffer = Buffer.allocUnsafe(maxBytes + 1);
  const file = openSync(path, 'r');
  try {
    for (let size = 0; size <= maxBytes;) {
      const count = readSync(file, buffer.subarray(size));
      if (count === 0) return buffer.subarray(0, size);
      size += count;
    }
    return undefined;
  } finally {
    closeSync(file);
  }
}
