/** Stream writes that respect back-pressure. */
import type { Writable } from 'node:stream';

/** Writes `data` and resolves when the stream can accept more or has closed. */
export async function writeWithBackPressure(stream: Writable, data: Uint8Array | object): Promise<void> {
  if (stream.write(data)) return;
  await new Promise<void>((resolve) => {
    const settle = () => {
      stream.off('drain', settle).off('close', settle);
      resolve();
    };
    stream.on('drain', settle).on('close', settle);
  });
}
