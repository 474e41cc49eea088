/** Reads exact byte counts from a stream. Only the current chunk and the requested bytes are held in memory. */
import { ArchiveFailure } from './archive-failure.js';

export type ByteStream = AsyncIterable<Buffer> & {
  /** Skips the next `length` bytes of the source without reading them. */
  skip?(length: number): void;
};

export class ByteReader {
  readonly #chunks: AsyncIterator<Buffer>;
  #chunk: Buffer = Buffer.alloc(0);
  #position = 0;

  constructor(private readonly source: ByteStream) {
    this.#chunks = source[Symbol.asyncIterator]();
  }

  /** Number of bytes read or skipped so far. */
  get position(): number {
    return this.#position;
  }

  async isAtEnd(): Promise<boolean> {
    return !(await this.#refill());
  }

  /** Returns exactly `length` bytes. Unlike `take`, it treats the end of the stream as an error. */
  async require(length: number): Promise<Buffer> {
    const bytes = length === 0 ? Buffer.alloc(0) : await this.take(length);
    if (bytes === undefined) throw new ArchiveFailure('the archive is truncated');
    return bytes;
  }

  /** Returns exactly `length` bytes, or undefined at the end of the stream. The caller must limit `length`. */
  async take(length: number): Promise<Buffer | undefined> {
    if (this.#chunk.length === 0 && !(await this.#refill())) return undefined;
    if (this.#chunk.length >= length) return this.#consume(length);
    const chunks: Buffer[] = [];
    for await (const chunk of this.stream(length)) chunks.push(chunk);
    return Buffer.concat(chunks);
  }

  /** Streams the next `length` bytes. The caller must consume all of them. */
  async *stream(length: number): AsyncGenerator<Buffer> {
    for (let missing = length; missing > 0;) {
      if (this.#chunk.length === 0 && !(await this.#refill())) throw new ArchiveFailure('the archive is truncated');
      const chunk = this.#consume(Math.min(missing, this.#chunk.length));
      missing -= chunk.length;
      yield chunk;
    }
  }

  async skip(length: number): Promise<void> {
    const unread = length - this.#consume(Math.min(length, this.#chunk.length)).length;
    if (this.source.skip === undefined) for await (const _ of this.stream(unread));
    else {
      this.source.skip(unread);
      this.#position += unread;
    }
  }

  /** Discards the rest of the stream, up to about `maxBytes` bytes. A decompressor verifies integrity only at the end. */
  async finish(maxBytes: number): Promise<void> {
    for (let read = 0; read < maxBytes && (await this.#refill());) read += this.#consume(this.#chunk.length).length;
  }

  /**
   * Consumes trailing zero bytes. Returns true at the end of the stream, or false as soon as it finds a non-zero byte.
   */
  async skipZeros(): Promise<boolean> {
    while (await this.#refill()) if (this.#consume(this.#chunk.length).some((byte) => byte !== 0)) return false;
    return true;
  }

  /** Closes the source stream. */
  async close(): Promise<void> {
    await this.#chunks.return?.();
  }

  #consume(length: number): Buffer {
    const chunk = this.#chunk.subarray(0, length);
    this.#chunk = this.#chunk.subarray(length);
    this.#position += length;
    return chunk;
  }

  async #refill(): Promise<boolean> {
    while (this.#chunk.length === 0) {
      const { done, value } = await this.#chunks.next();
      if (done === true) return false;
      this.#chunk = value;
    }
    return true;
  }
}
