/** A source of random numbers. It is injected into cores so that tests can seed it. */
export interface Random {
  /** Returns a uniformly distributed number in [0, 1). */
  next(): number;
}

/** Creates a deterministic generator. Use it for shuffles and backoff, never for secrets. */
export function seededRandom(seed: number): Random {
  const start = seed | 0;
  let position = 0;
  return { next: () => toUnitInterval(randomInt32At(start, ++position)) };
}

/**
 * Returns the number at `position` of the mulberry32 sequence for `seed`, in O(1). The result is signed, because V8
 * stores larger integers on the heap.
 */
export function randomInt32At(seed: number, position: number): number {
  const state = (seed + Math.imul(position, 0x6d2b79f5)) | 0;
  let mixed = Math.imul(state ^ (state >>> 15), state | 1);
  mixed ^= mixed + Math.imul(mixed ^ (mixed >>> 7), mixed | 61);
  return mixed ^ (mixed >>> 14);
}

/** Maps 32 random bits to [0, 1). */
export function toUnitInterval(bits: number): number {
  return (bits >>> 0) / 2 ** 32;
}

/** Generates a version 4 UUID (RFC 9562, section 5.4) as 16 bytes. */
export function randomUuidBytes(random: Random): Uint8Array {
  const bytes = new Uint8Array(16);
  for (let i = 0; i < 16; i++) bytes[i] = Math.floor(random.next() * 256);
  bytes[6] = ((bytes[6] ?? 0) & 0x0f) | 0x40;
  bytes[8] = ((bytes[8] ?? 0) & 0x3f) | 0x80;
  return bytes;
}

/** Formats 16 bytes as a lowercase hexadecimal UUID (8-4-4-4-12). */
export function formatUuid(bytes: Uint8Array): string {
  const hex = Array.from(bytes, (byte) => byte.toString(16).padStart(2, '0')).join('');
  return `${hex.slice(0, 8)}-${hex.slice(8, 12)}-${hex.slice(12, 16)}-${hex.slice(16, 20)}-${hex.slice(20)}`;
}

/** Shuffles in place (Fisher and Yates). */
export function shuffle<T>(items: T[], random: Random): T[] {
  for (let i = items.length - 1; i > 0; i--) {
    const j = Math.floor(random.next() * (i + 1));
    const held = items[i] as T;
    items[i] = items[j] as T;
    items[j] = held;
  }
  return items;
}
