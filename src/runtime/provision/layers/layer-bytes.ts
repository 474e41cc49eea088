/** Decompresses a layer stream while counting its bytes and hashing both the compressed and the uncompressed data. */
import type { ByteStream } from '../../archive/byte-reader.js';
import { decompress, detectCompression } from '../../archive/compression.js';
import { DigestHasher } from '../digest.js';
import { ImageFailure, type LayerDescriptor } from '../image-source.js';
import { ThreadedHasher } from './threaded-hasher.js';

/** Minimum layer size for hashing on another thread. Below it, starting the thread takes as long as hashing. */
const MIN_BYTES_FOR_THREAD = 8 << 20;
/**
 * Size of the batches passed to the decompressor. Network chunks (at most 64 KiB) are batched because each write costs
 * a round trip to the decompressor's thread.
 */
const BATCH_BYTES = 256 << 10;

export class VerifyingLayerStream {
  /** Hashes the compressed bytes. Undefined for an uncompressed layer, whose two digests are the same. */
  #packed: DigestHasher | undefined = new DigestHasher();
  readonly #plain: DigestHasher | ThreadedHasher;

  constructor(
    private readonly layer: LayerDescriptor,
    private readonly onBytes: (count: number) => void,
  ) {
    this.#plain = (layer.size ?? 0) < MIN_BYTES_FOR_THREAD ? new DigestHasher() : new ThreadedHasher();
  }

  /** Streams the uncompressed tar. Throws ImageFailure if the blob exceeds its declared size. */
  async *plain(source: ByteStream): AsyncGenerator<Buffer> {
    const packed = batched(this.#counted(source));
    const head = (await packed.next()).value ?? Buffer.alloc(0);
    const compression = detectCompression(head);
    if (compression === undefined) this.#packed = undefined;
    for await (const chunk of decompress(joined(head, packed), compression)) {
      await this.#plain.add(chunk);
      yield chunk;
    }
  }

  /** Verifies both digests after the stream is consumed. Throws ImageFailure. */
  async check(): Promise<void> {
    const { diffId, digest } = this.layer;
    const plain = await this.#plain.take();
    const packed = this.#packed?.take() ?? plain;
    if (digest !== undefined && packed !== digest)
      throw new ImageFailure(`has a layer digest mismatch: expected ${digest}, got ${packed}`);
    if (plain !== diffId) throw new ImageFailure(`has a layer diff ID mismatch: expected ${diffId}, got ${plain}`);
  }

  async close(): Promise<void> {
    if (this.#plain instanceof ThreadedHasher) await this.#plain.close();
  }

  async *#counted(source: ByteStream): AsyncGenerator<Buffer> {
    const { digest, size = Number.POSITIVE_INFINITY } = this.layer;
    let total = 0;
    for await (const chunk of source) {
      total += chunk.length;
      if (total > size)
        throw new ImageFailure(`has a layer ${digest ?? ''} that exceeds its declared size of ${size} bytes`);
      this.#packed?.add(chunk);
      this.onBytes(chunk.length);
      yield chunk;
    }
  }
}

async function* batched(source: ByteStream): AsyncGenerator<Buffer, undefined> {
  const chunks: Buffer[] = [];
  let length = 0;
  for await (const chunk of source) {
    chunks.push(chunk);
    length += chunk.length;
    if (length < BATCH_BYTES) continue;
    yield Buffer.concat(chunks.splice(0));
    length = 0;
  }
  if (length > 0) yield Buffer.concat(chunks);
}

async function* joined(head: Buffer, rest: ByteStream): AsyncGenerator<Buffer> {
  yield head;
  yield* rest;
}
