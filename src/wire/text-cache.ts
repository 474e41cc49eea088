/**
 * Interns short ASCII strings during decoding, because ids, roles and resource names repeat millions of times in
 * reregistrations. The cache is direct-mapped, so its size is fixed and a collision costs only a decode. Results depend
 * only on the input bytes.
 */
const SLOT_BITS = 12;
/** Maximum length of a cached string. It covers the task ids of apps, and longer strings rarely repeat. */
export const MAX_CACHED_TEXT_LENGTH = 95;
const WORDS_PER_SLOT = (MAX_CACHED_TEXT_LENGTH + 1) / 4;
/** 2^32 divided by the golden ratio, which spreads every input bit over the high bits of a product. */
const HASH_FACTOR = 0x9e37_79b1 | 0;

export class TextCache {
  readonly #texts = new Array<string>(2 ** SLOT_BITS).fill('');
  /**
   * The bytes of each cached string, as 32-bit words. Comparing words is several times faster than using `charCodeAt`.
   */
  readonly #words = new Int32Array(2 ** SLOT_BITS * WORDS_PER_SLOT);
  readonly #wanted = new Int32Array(WORDS_PER_SLOT);

  /** The text of `bytes[from, to)`; undefined when it is not ASCII. At most MAX_CACHED_TEXT_LENGTH bytes. */
  find(bytes: Buffer, view: DataView, from: number, to: number): string | undefined {
    const wanted = this.#wanted;
    const words = this.#words;
    // Pack the length and the leading `length % 4` bytes into the first word.
    let first = 0;
    let at = from;
    for (; (to - at) % 4 !== 0; at += 1) first = (first << 8) | (bytes[at] as number);
    first |= (to - from) << 24;
    wanted[0] = first;
    let count = 1;
    let seen = first;
    let hash = Math.imul(first, HASH_FACTOR);
    for (; at < to; at += 4) {
      const word = view.getInt32(at, true);
      wanted[count++] = word;
      seen |= word;
      hash = Math.imul(hash ^ (hash >>> 15) ^ word, HASH_FACTOR);
    }
    if ((seen & 0x8080_8080) !== 0) return undefined;
    const slot = hash >>> (32 - SLOT_BITS);
    const start = slot * WORDS_PER_SLOT;
    let index = 0;
    while (index < count && words[start + index] === wanted[index]) index += 1;
    if (index < count) this.#texts[slot] = bytes.toString('latin1', from, to);
    for (; index < count; index += 1) words[start + index] = wanted[index] as number;
    return this.#texts[slot];
  }
}
