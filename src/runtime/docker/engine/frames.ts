/**
 * Decodes Docker's multiplexed output of programs without a terminal. Each frame is:
 * u8 stream | 3 zero bytes | u32 payload length, big-endian | payload
 */
import { MesoError } from '../../../base/error.js';
import type { EngineOutputChunk } from './engine.js';

const HEADER_BYTES = 8;
const MAX_STREAM = 3;
const STDERR = 2;
/** The stream number of Docker's own error messages. */
const ENGINE_ERROR = 3;
const MAX_ERROR_BYTES = 4096;

/** Demultiplexes a byte stream in order. Partial payloads are yielded at once, without copying. */
export class FrameDecoder {
  readonly #header = Buffer.alloc(HEADER_BYTES);
  #headerBytes = 0;
  #expected = 0;
  #error: Buffer | undefined;

  /** Decodes a chunk. Throws PROTOCOL for an invalid header, and ENGINE_REFUSED for an error frame. */
  *push(chunk: Buffer): Iterable<EngineOutputChunk> {
    for (let at = 0; at < chunk.length;) {
      if (this.#expected === 0) {
        const taken = chunk.copy(this.#header, this.#headerBytes, at, at + HEADER_BYTES - this.#headerBytes);
        at += taken;
        this.#headerBytes += taken;
        if (this.#headerBytes < HEADER_BYTES) return;
        this.#begin();
      }
      const data = chunk.subarray(at, at + this.#expected);
      at += data.length;
      this.#expected -= data.length;
      if (this.#error !== undefined) this.#appendError(data);
      else if (data.length > 0) yield { name: this.#header[0] === STDERR ? 'stderr' : 'stdout', data };
    }
  }

  /** Whether the decoder is at a frame boundary. */
  get isComplete(): boolean {
    return this.#headerBytes === 0 && this.#expected === 0;
  }

  #begin(): void {
    const [stream = 0, ...padding] = this.#header.subarray(0, 4);
    if (stream > MAX_STREAM || padding.some((byte) => byte !== 0))
      throw new MesoError('PROTOCOL', 'the Docker daemon sent an invalid frame header');
    this.#headerBytes = 0;
    this.#expected = this.#header.readUInt32BE(4);
    if (stream === ENGINE_ERROR) this.#error = Buffer.alloc(0);
  }

  #appendError(data: Buffer): void {
    const output = Buffer.concat([this.#error ?? Buffer.alloc(0), data]).subarray(0, MAX_ERROR_BYTES);
    this.#error = output;
    if (this.#expected === 0) throw new MesoError('ENGINE_REFUSED', `Docker daemon error: ${output.toString().trim()}`);
  }
}

/** Demultiplexes the output stream of a container or exec process that has no terminal. */
export async function* readFrames(stream: AsyncIterable<Buffer>): AsyncIterable<EngineOutputChunk> {
  const decoder = new FrameDecoder();
  for await (const chunk of stream) yield* decoder.push(chunk);
  if (!decoder.isComplete)
    throw new MesoError('ENGINE_AWAY', 'the Docker daemon closed the stream in the middle of a frame');
}
