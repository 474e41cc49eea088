/** The interface of a fuzz target, and helpers that several targets share. */

export interface FuzzTarget {
  /** Paths relative to src/, or their prefixes. The coverage of these modules guides the fuzzer. */
  readonly sources: readonly string[];
  /** Latin-1 tokens that the fuzzer inserts, because coverage does not show what a regular expression or a table wants. */
  readonly dictionary: readonly string[];
  /** Returns the initial corpus. */
  seeds(): readonly Buffer[];
  /** Throws or rejects if the reader mishandles `input`. */
  check(input: Buffer): void | Promise<void>;
}

export const TARGET_NAMES = ['protobuf', 'json', 'recordio', 'http', 'tar', 'zip', 'der'] as const;
export type TargetName = (typeof TARGET_NAMES)[number];

export async function loadTarget(name: TargetName): Promise<FuzzTarget> {
  return (await import(`./targets/${name}.ts`)).target;
}

/** Splits `bytes` into chunks of `size` bytes, or returns one chunk if `size` is 0. */
export function splitIntoChunks(bytes: Buffer, size: number): readonly Buffer[] {
  if (size === 0) return [bytes];
  return Array.from({ length: Math.ceil(bytes.length / size) }, (_, i) => bytes.subarray(i * size, (i + 1) * size));
}
