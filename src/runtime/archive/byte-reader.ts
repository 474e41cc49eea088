/** Reads a stream in pieces of the size that its format asks for. Holds one chunk of it, and the piece that is asked for. */
import { ArchiveFailure } from './archive-failure.js';

export type Bytes = AsyncIterable<Buffer> & {
  /** Leaves out so many of the bytes that did not come yet, without reading them. */
  skip?(length: number): void;
};

export class ByteReader {
  readonly #chunks: AsyncIterator<Buffer>;
  #chunk: Buffer = Buffer.alloc(0);
  #position = 0;

  constructor(private readonly source: Bytes) {
    this.#chunks = source[Symbol.asyncIterator]();
  }

  /** How many bytes were taken or skipped. */
  get position(): number {
    return this.#position;
  }

  async isAtEnd(): Promise<boolean> {
    return !(await this.#more());
  }

  /** Returns exactly `length` bytes. Unlike `take`, it treats the end of the stream as an error. */
  async require(length: number): Promise<Buffer> {
    const bytes = length === 0 ? Buffer.alloc(0) : await this.take(length);
    if (bytes === undefined) throw new ArchiveFailure('the archive is cut off');
    return bytes;
  }

  /** Exactly `length` bytes; undefined: the stream is over. The caller bounds `length`. */
  async take(length: number): Promise<Buffer | undefined> {
    if (this.#chunk.length === 0 && !(await this.#more())) return undefined;
    if (this.#chunk.length >= length) return this.#cut(length);
    const pieces: Buffer[] = [];
    for await (const piece of this.stream(length)) pieces.push(piece);
    return Buffer.concat(pieces);
  }

  /** The next `length` bytes as they come. Must be read to its end. */
  async *stream(length: number): AsyncGenerator<Buffer> {
    for (let missing = length; missing > 0; ) {
      if (this.#chunk.length === 0 && !(await this.#more())) throw new ArchiveFailure('the archive is cut off');
      const piece = this.#cut(Math.min(missing, this.#chunk.length));
      missing -= piece.length;
      yield piece;
    }
  }

  async skip(length: number): Promise<void> {
    const unread = length - this.#cut(Math.min(length, this.#chunk.length)).length;
    if (this.source.skip === undefined) for await (const _ of this.stream(unread));
    else {
      this.source.skip(unread);
      this.#position += unread;
    }
  }

  /** Reads what is left, but for `most` bytes only: whether a packed stream was whole is known at its end. */
  async finish(most: number): Promise<void> {
    for (let read = 0; read < most && (await this.#more()); ) read += this.#cut(this.#chunk.length).length;
  }

  /** Lets go of the stream. */
  async close(): Promise<void> {
    await this.#chunks.return?.();
  }

  #cut(length: number): Buffer {
    const piece = this.#chunk.subarray(0, length);
    this.#chunk = this.#chunk.subarray(length);
    this.#position += length;
    return piece;
  }

  async #more(): Promise<boolean> {
    while (this.#chunk.length === 0) {
      const { done, value } = await this.#chunks.next();
      if (done === true) return false;
      this.#chunk = value;
    }
    return true;
  }
}
