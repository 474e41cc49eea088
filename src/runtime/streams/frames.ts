/**
 * Frames between agent and supervisor that carry a program's standard streams (supervisor/streams.h; change both together). Pure.
 *   u8 type | u32 length of what follows, little-endian | payload
 */
const HEADER_BYTES = 5;
const REQUEST = { input: 1, window: 2 } as const;
const STDERR = 2;

export interface WindowSize {
  readonly rows: number;
  readonly columns: number;
}

/** A chunk of program output. All terminal output is reported as `stdout`. */
export interface ContainerOutput {
  readonly name: 'stdout' | 'stderr';
  readonly data: Buffer;
}

/** Encodes a stdin frame. Empty data means EOF. */
export function encodeStdinFrame(data: Uint8Array): Buffer {
  const frame = Buffer.allocUnsafe(HEADER_BYTES + data.length);
  frame.writeUInt8(REQUEST.input, 0);
  frame.writeUInt32LE(data.length, 1);
  frame.set(data, HEADER_BYTES);
  return frame;
}

export function encodeResizeFrame(size: WindowSize): Buffer {
  const frame = Buffer.alloc(HEADER_BYTES + 4);
  frame.writeUInt8(REQUEST.window, 0);
  frame.writeUInt32LE(4, 1);
  frame.writeUInt16LE(clampTerminalDimension(size.rows), HEADER_BYTES);
  frame.writeUInt16LE(clampTerminalDimension(size.columns), HEADER_BYTES + 2);
  return frame;
}

/** Clamps a terminal dimension to the kernel's 16 bits. */
export function clampTerminalDimension(cells: number): number {
  return Math.max(0, Math.min(0xffff, Math.trunc(cells)));
}

/** Decodes output frames without copying. Partial frames are emitted immediately. */
export class OutputDecoder {
  readonly #header = Buffer.alloc(HEADER_BYTES);
  #headerBytes = 0;
  #expected = 0;

  *push(chunk: Buffer): Iterable<ContainerOutput> {
    for (let at = 0; at < chunk.length;) {
      if (this.#expected === 0) {
        const taken = chunk.copy(this.#header, this.#headerBytes, at, at + HEADER_BYTES - this.#headerBytes);
        at += taken;
        this.#headerBytes += taken;
        if (this.#headerBytes < HEADER_BYTES) return;
        this.#headerBytes = 0;
        this.#expected = this.#header.readUInt32LE(1);
      }
      const data = chunk.subarray(at, at + this.#expected);
      at += data.length;
      this.#expected -= data.length;
      if (data.length > 0) yield { name: this.#header[0] === STDERR ? 'stderr' : 'stdout', data };
    }
  }
}
