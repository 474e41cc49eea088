/**
 * Stores many small byte strings outside the JavaScript heap. They share slabs, because a buffer for each would cost
 * more heap than its content.
 *
 * Written bytes are never overwritten, and the garbage collector frees the slabs, so a released block stays readable.
 * When a third of a full slab has been released, the remaining blocks move, so that they do not keep the slab alive.
 */
const MAX_SLAB_BYTES = 32 * 1024;
const MIN_LIVE_FRACTION = 2 / 3;
const NO_BYTES = new Uint8Array(0);
const RELEASED = -1;

class Slab {
  readonly bytes: Buffer;
  /** The blocks in the order of writing. A block clears its slot when it leaves. */
  readonly blocks: (ArenaBlock | undefined)[] = [];
  writtenBytes = 0;
  liveBytes = 0;

  constructor(
    readonly arena: ByteArena,
    size: number,
  ) {
    this.bytes = Buffer.allocUnsafeSlow(size);
  }

  compactIfSparse(): void {
    if (this === this.arena.openSlab || this.liveBytes >= this.writtenBytes * MIN_LIVE_FRACTION) return;
    for (const block of this.blocks.splice(0)) block?.rewrite();
  }
}

export class ByteArena {
  /** The slab that receives all writes. */
  openSlab = new Slab(this, 0);

  /** Slabs start small and double, because most arenas hold only a few blocks. */
  slabFor(length: number): Slab {
    const { bytes, writtenBytes } = this.openSlab;
    if (writtenBytes + length > bytes.length)
      this.openSlab = new Slab(this, Math.max(length, Math.min(2 * bytes.length, MAX_SLAB_BYTES)));
    return this.openSlab;
  }
}

/** A byte string in an arena. It is empty at first. */
export class ArenaBlock {
  #slab: Slab;
  #slot = RELEASED;
  #offset = 0;
  #length = 0;

  constructor(arena: ByteArena) {
    this.#slab = arena.openSlab;
  }

  get length(): number {
    return this.#length;
  }

  /** Returns a view of the bytes from index `from` on. */
  read(from = 0): Uint8Array {
    return this.#slab.bytes.subarray(this.#offset + from, this.#offset + this.#length);
  }

  /** Moves the first `prefixLength` bytes to the open slab, and appends `suffix` to them. */
  rewrite(prefixLength = this.#length, suffix: Uint8Array = NO_BYTES): void {
    const source = this.#slab;
    const previouslyOpen = source.arena.openSlab;
    const length = prefixLength + suffix.length;
    const target = source.arena.slabFor(length);
    if (prefixLength > 0)
      source.bytes.copy(target.bytes, target.writtenBytes, this.#offset, this.#offset + prefixLength);
    target.bytes.set(suffix, target.writtenBytes + prefixLength);
    this.#leaveSlab();
    this.#slab = target;
    this.#slot = target.blocks.push(this) - 1;
    this.#offset = target.writtenBytes;
    this.#length = length;
    target.writtenBytes += length;
    target.liveBytes += length;
    source.compactIfSparse();
    previouslyOpen.compactIfSparse();
  }

  /** Appends bytes, in place if the block is the last one in the open slab. */
  append(suffix: Uint8Array): void {
    const slab = this.#slab;
    const isLast = slab === slab.arena.openSlab && slab.blocks.at(-1) === this;
    if (!isLast || slab.writtenBytes + suffix.length > slab.bytes.length) {
      this.rewrite(this.#length, suffix);
      return;
    }
    slab.bytes.set(suffix, slab.writtenBytes);
    this.#length += suffix.length;
    slab.writtenBytes += suffix.length;
    slab.liveBytes += suffix.length;
  }

  /** Lets the arena reclaim the block's space. Blocks need no release if the whole arena is dropped. */
  release(): void {
    this.#leaveSlab();
    this.#slab.compactIfSparse();
  }

  /** Reverts `release`. */
  retain(): void {
    if (this.#slot === RELEASED) this.rewrite();
  }

  #leaveSlab(): void {
    if (this.#slot === RELEASED) return;
    const slab = this.#slab;
    // A slab that is being compacted has already dropped its list.
    if (slab.blocks.length > 0) slab.blocks[this.#slot] = undefined;
    slab.liveBytes -= this.#length;
    this.#slot = RELEASED;
  }
}
