/**
 * Writes large response bodies from shared parts, with backpressure. The parts are never copied as a whole, so a slow
 * client only retains them. A minimum read speed limits how long it can do so.
 */
import type { ServerResponse } from 'node:http';
import { constants, createGzip, type Gzip } from 'node:zlib';
import type { HttpLimits } from './http-limits.js';

/** Bytes copied per event-loop tick: enough to amortize the tick, and done in under a millisecond. */
const BATCH_BYTES = 256 * 1024;
const GZIP_CHUNK_BYTES = 128 * 1024;
const NOT_ASCII = /[^\0-\x7f]/;

/**
 * Bytes stored as Latin-1 strings. Hundreds of thousands of small strings are cheap, while as many Buffers would have
 * more overhead than content and would trigger full garbage collections.
 */
export class BodyPart {
  constructor(
    readonly texts: readonly string[],
    readonly length: number,
  ) {}

  static of(content: string | Uint8Array): BodyPart {
    const text = toLatin1Bytes(content);
    return new BodyPart([text], text.length);
  }

  /** Returns this part without its first byte, skipping leading empty strings. */
  withoutFirstByte(): BodyPart {
    const [first = '', ...others] = this.texts.filter((text) => text !== '');
    return new BodyPart([first.slice(1), ...others], this.length - 1);
  }
}

/**
 * A body part that is generated while it is sent, because it may not fit into memory. It can be sent only once, and
 * cannot be concatenated with other parts.
 */
export class LazyBodyPart extends BodyPart {
  constructor(
    readonly latin1Texts: Iterable<string>,
    estimatedLength: number,
  ) {
    super([], estimatedLength);
  }
}

export function hasLazyPart(parts: readonly BodyPart[]): boolean {
  return parts.some((part) => part instanceof LazyBodyPart);
}

/** Converts bytes, or the UTF-8 encoding of a string, to a Latin-1 string. */
export function toLatin1Bytes(content: string | Uint8Array): string {
  if (typeof content !== 'string')
    return Buffer.from(content.buffer, content.byteOffset, content.byteLength).toString('latin1');
  return NOT_ASCII.test(content) ? Buffer.from(content).toString('latin1') : content;
}

export function byteLengthOfParts(parts: readonly BodyPart[]): number {
  let bytes = 0;
  for (const part of parts) bytes += part.length;
  return bytes;
}

export function joinParts(parts: readonly BodyPart[]): Buffer {
  const whole = Buffer.allocUnsafe(byteLengthOfParts(parts));
  let at = 0;
  for (const part of parts) at = copyPart(part, whole, at);
  return whole;
}

/** Like `joinParts`, but spread over event-loop ticks. A small body completes synchronously. */
export function joinPartsIncrementally(parts: readonly BodyPart[], then: (whole: Buffer) => void): void {
  const whole = Buffer.allocUnsafe(byteLengthOfParts(parts));
  let next = 0;
  let at = 0;
  const copyBatch = () => {
    const enough = at + BATCH_BYTES;
    for (let part = parts[next]; part !== undefined && at < enough; part = parts[++next])
      at = copyPart(part, whole, at);
    if (next === parts.length) then(whole);
    else setImmediate(copyBatch);
  };
  copyBatch();
}

function copyPart({ texts }: BodyPart, to: Buffer, from: number): number {
  let at = from;
  for (const text of texts) at += to.write(text, at, 'latin1');
  return at;
}

/** Writes the parts, gzipped if `isGzipped`. Resolves when all are written or the client has disconnected. */
export async function writeParts(
  response: ServerResponse,
  parts: readonly BodyPart[],
  { isGzipped, limits }: { readonly isGzipped: boolean; readonly limits: HttpLimits },
): Promise<void> {
  const deadlineMs = limits.responseStallMs + byteLengthOfParts(parts) / limits.minResponseSpeed;
  const timer = setTimeout(() => response.destroy(), deadlineMs);
  response.once('close', () => clearTimeout(timer));
  if (isGzipped) await writeGzipped(response, parts);
  else await feed(response, parts);
}

/** Compresses in the thread pool, with backpressure from the client. */
async function writeGzipped(response: ServerResponse, parts: readonly BodyPart[]): Promise<void> {
  const gzip = createGzip({ level: constants.Z_BEST_SPEED, chunkSize: GZIP_CHUNK_BYTES });
  response.once('close', () => gzip.destroy());
  const fed = feed(gzip, parts).then(() => gzip.end());
  for await (const chunk of gzip as AsyncIterable<Buffer>) await writeAndYield(response, chunk);
  await fed;
}

/** Streams the parts through one buffer, which is refilled after each write completes. */
async function feed(sink: ServerResponse | Gzip, parts: readonly BodyPart[]): Promise<void> {
  const buffer = Buffer.allocUnsafeSlow(Math.min(BATCH_BYTES, byteLengthOfParts(parts)));
  let filled = 0;
  for (const part of parts)
    for (const text of part instanceof LazyBodyPart ? part.latin1Texts : part.texts) {
      for (let from = 0; from < text.length;) {
        const written = buffer.write(from === 0 ? text : text.slice(from), filled, 'latin1');
        filled += written;
        from += written;
        if (filled < buffer.length) continue;
        await writeAndYield(sink, buffer);
        if (sink.destroyed) return;
        filled = 0;
      }
    }
  if (filled > 0) await writeAndYield(sink, buffer.subarray(0, filled));
}

/**
 * Writes `bytes` and resolves when the buffer can be reused. It always yields a tick, so that a fast client cannot
 * monopolize the event loop.
 */
function writeAndYield(sink: ServerResponse | Gzip, bytes: Buffer): Promise<void> {
  return new Promise((resolve) => {
    sink.write(bytes, () => setImmediate(resolve));
  });
}
