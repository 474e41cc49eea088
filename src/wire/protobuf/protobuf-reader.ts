/**
 * Reads protobuf wire primitives from untrusted bytes, without a schema. Throws only `WireDecodeError`: on truncation,
 * overlong varints, bad wire types, invalid UTF-8 and excessive nesting.
 *
 * Invariant: `position <= end <= buffer.length`, where `end` is the end of the innermost message being read.
 */
import { WireDecodeError } from '../decode-error.js';
import { canonicalInt64, type Int64 } from '../int64.js';
import { MAX_CACHED_TEXT_LENGTH, TextCache } from '../text-cache.js';

/** The conventional recursion limit of protobuf implementations. */
const MAX_DEPTH = 100;
/** Up to this length, copying byte by byte is faster than creating a view. */
const SHORT_BYTES = 64;
const TWO_32 = 0x1_0000_0000;
const MAX_SAFE_HIGH = 0x1f_ffff;
const MIN_SAFE_HIGH = -0x20_0000;

const texts = new TextCache();
const strictUtf8 = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });

export class ProtobufReader {
  readonly #buffer: Buffer;
  readonly #view: DataView;
  readonly #sharesInput: boolean;
  readonly #gathered: unknown[] = [];
  #gatheredCount = 0;
  #depth = 0;
  /** Low and high 32 bits of the last varint read, unsigned. */
  #low = 0;
  #high = 0;
  position = 0;
  end: number;
  /** Set by a decoder that finds a required field missing; see required.ts. */
  incomplete = false;

  constructor(bytes: Uint8Array, sharesInput = false) {
    this.#sharesInput = sharesInput;
    this.#buffer = Buffer.isBuffer(bytes) ? bytes : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
    this.#view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
    this.end = bytes.length;
  }

  /** Enters a length-prefixed message; returns the `end` to hand to `leave`. */
  enter(): number {
    const outer = this.end;
    const length = this.length();
    this.#deeper();
    this.end = this.position + length;
    return outer;
  }

  leave(outer: number): void {
    this.#depth -= 1;
    this.end = outer;
  }

  #deeper(): void {
    this.#depth += 1;
    if (this.#depth > MAX_DEPTH) throw new WireDecodeError(`nested more than ${MAX_DEPTH} levels deep`);
  }

  /** Reads a length prefix and checks it against the remaining input. */
  length(): number {
    const length = this.#unsigned();
    if (length > this.end - this.position) throw truncated();
    return length;
  }

  /** Reads a varint without discarding its high bits. The result is exact below 2^53. */
  #unsigned(): number {
    const first = this.position < this.end ? (this.#buffer[this.position] as number) : 0x80;
    if (first < 0x80) {
      this.position += 1;
      return first;
    }
    this.#varint();
    return this.#high === 0 ? this.#low : this.#high * TWO_32 + this.#low;
  }

  /** Reads a varint and returns its low 32 bits, unsigned. */
  uint32(): number {
    const value = this.#unsigned();
    return value < TWO_32 ? value : this.#low;
  }

  int32(): number {
    return this.uint32() | 0;
  }

  sint32(): number {
    const value = this.uint32();
    return (value >>> 1) ^ -(value & 1);
  }

  bool(): boolean {
    this.#varint();
    return this.#low !== 0 || this.#high !== 0;
  }

  uint64(): Int64 {
    this.#varint();
    const high = this.#high;
    if (high <= MAX_SAFE_HIGH) return high * TWO_32 + this.#low;
    return (BigInt(high) << 32n) | BigInt(this.#low);
  }

  int64(): Int64 {
    this.#varint();
    const high = this.#high | 0;
    if (high <= MAX_SAFE_HIGH && high > MIN_SAFE_HIGH) return high * TWO_32 + this.#low;
    return canonicalInt64((BigInt(high) << 32n) | BigInt(this.#low));
  }

  sint64(): Int64 {
    const value = BigInt(this.uint64());
    return canonicalInt64((value >> 1n) ^ -(value & 1n));
  }

  double(): number {
    return this.#view.getFloat64(this.#take(8), true);
  }

  float(): number {
    return this.#view.getFloat32(this.#take(4), true);
  }

  string(): string {
    const length = this.length();
    const from = this.#take(length);
    if (length === 0) return '';
    const buffer = this.#buffer;
    if (length <= MAX_CACHED_TEXT_LENGTH) {
      const text = texts.find(buffer, this.#view, from, from + length);
      if (text !== undefined) return text;
    }
    try {
      return strictUtf8.decode(buffer.subarray(from, from + length));
    } catch {
      throw new WireDecodeError('text is not valid UTF-8');
    }
  }

  /** Returns a copy unless `sharesInput` is set, because a view would keep the whole input alive. */
  bytes(): Uint8Array {
    const length = this.length();
    const from = this.#take(length);
    const buffer = this.#buffer;
    if (this.#sharesInput) return buffer.subarray(from, from + length);
    if (length > SHORT_BYTES) return new Uint8Array(buffer.subarray(from, from + length));
    const copy = new Uint8Array(length);
    for (let index = 0; index < length; index += 1) copy[index] = buffer[from + index] as number;
    return copy;
  }

  /** Skips an unknown field. */
  skip(tag: number): void {
    if (tag >>> 3 === 0) throw new WireDecodeError('invalid field number 0');
    switch (tag & 7) {
      case 0:
        this.#varint();
        break;
      case 1:
        this.#take(8);
        break;
      case 2:
        this.#take(this.length());
        break;
      case 3:
        this.#skipGroup(tag);
        break;
      case 5:
        this.#take(4);
        break;
      default:
        throw new WireDecodeError(`unexpected wire type ${tag & 7}`);
    }
  }

  #skipGroup(start: number): void {
    this.#deeper();
    while (this.position < this.end) {
      const tag = this.tag();
      if (tag === start + 1) {
        this.#depth -= 1;
        return;
      }
      this.skip(tag);
    }
    throw truncated();
  }

  /** Reads a field tag, a varint that must fit in 32 bits. */
  tag(): number {
    const tag = this.#unsigned();
    if (tag >= TWO_32) throw new WireDecodeError('field number is too large');
    return tag;
  }

  /** Consumes the next tag if it equals `tag`, and returns whether it did. */
  nextIs(tag: number): boolean {
    if (this.position >= this.end) return false;
    const start = this.position;
    if (this.tag() === tag) return true;
    this.position = start;
    return false;
  }

  /** Returns the height of the element stack, which nested lists share. */
  mark(): number {
    return this.#gatheredCount;
  }

  gather(item: unknown): void {
    this.#gathered[this.#gatheredCount] = item;
    this.#gatheredCount += 1;
  }

  /** Pops and returns the elements gathered since `mark`. */
  release(mark: number): unknown[] {
    const items = this.#gathered.slice(mark, this.#gatheredCount);
    this.#gatheredCount = mark;
    return items;
  }

  #take(bytes: number): number {
    const from = this.position;
    if (bytes > this.end - from) throw truncated();
    this.position = from + bytes;
    return from;
  }

  #varint(): void {
    const buffer = this.#buffer;
    const limit = Math.min(this.end, this.position + 10);
    let low = 0;
    let high = 0;
    let shift = 0;
    for (let at = this.position; at < limit; at += 1) {
      const byte = buffer[at] as number;
      if (shift < 28) low |= (byte & 0x7f) << shift;
      else if (shift === 28) {
        low |= (byte & 0x7f) << 28;
        high = (byte & 0x7f) >>> 4;
      } else high |= (byte & 0x7f) << (shift - 32);
      if (byte < 0x80) {
        this.position = at + 1;
        this.#low = low >>> 0;
        this.#high = high >>> 0;
        return;
      }
      shift += 7;
    }
    throw limit === this.end && limit - this.position < 10
      ? truncated()
      : new WireDecodeError('varint is longer than 10 bytes');
  }
}

function truncated(): WireDecodeError {
  return new WireDecodeError('message is truncated');
}
