/** Decodes file chunks as text, and formats file modes as `ls` does. Pure. */

/**
 * Decodes a chunk that was read at `offset`. `next` is the offset for the next read, which includes any incomplete
 * trailing character. `text` is null for binary data.
 */
export function decodeTextChunk(
  data: Uint8Array,
  offset: number,
): { readonly next: number; readonly text: string | null } {
  if (data.includes(0)) return { next: offset + data.length, text: null };
  const end = data.length - incompleteTrailingBytes(data);
  return { next: offset + end, text: new TextDecoder().decode(data.subarray(0, end)) };
}

/** Returns the number of trailing bytes that form an incomplete UTF-8 character. */
function incompleteTrailingBytes(data: Uint8Array): number {
  for (let back = 1; back <= Math.min(3, data.length - 1); back++) {
    const byte = data[data.length - back] ?? 0;
    if (byte < 0x80) return 0;
    if (byte < 0xc0) continue;
    const length = byte >= 0xf0 ? 4 : byte >= 0xe0 ? 3 : 2;
    return length > back ? back : 0;
  }
  return 0;
}

const KINDS: ReadonlyMap<number, string> = new Map([
  [0o040000, 'd'],
  [0o120000, 'l'],
  [0o010000, 'p'],
  [0o140000, 's'],
]);

/** Formats a file mode, such as `drwxr-xr-x`. */
export function formatFileMode(mode: number): string {
  const bits = [...'rwxrwxrwx'].map((letter, index) => ((mode >> (8 - index)) & 1 ? letter : '-'));
  return `${KINDS.get(mode & 0o170000) ?? '-'}${bits.join('')}`;
}
