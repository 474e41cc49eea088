/**
 * A compact input form of the archive targets: each entry is a newline, a tar type flag, the path, a space and the link
 * target. Mutations of a real archive seldom change a name without breaking an offset.
 */

export interface ListedEntry {
  readonly type: string;
  readonly path: string;
  readonly linkPath: string;
}

const MAX_ENTRIES = 12;
/** Most non-ASCII bytes stand for one of these, so that a random byte often makes entries refer to each other. */
const TOKENS = ['..', '../', '/', 'app', 'lib', 'out', 'file', ' ', '\n0', '\n1', '\n2', '\n5'];

export const ENTRY_LIST_SEEDS = [
  '\n2lib .\n0lib/file',
  '\n5app\n2lib app\n5lib/d\n0lib/file',
  '\n0app/file\n2app/link ../app\n1other app/link/file',
  '\n2link /file\n0link',
  '\n2out ..\n0app/file',
  '\n2out /\n2lib app\n5app\n0lib/file',
  '\n0app/file\n0app/.wh..wh..opq\n0.wh.old\n0app',
].map((list) => Buffer.from(list));

/** Returns the entries with Latin-1 names, or undefined if the input does not start with a newline. */
export function parseEntryList(input: Buffer): readonly ListedEntry[] | undefined {
  if (input.indexOf('\n') !== 0) return undefined;
  const text = input
    .toString('latin1', 1)
    .replace(/[\x80-\xef]/g, (char) => TOKENS[char.charCodeAt(0) % TOKENS.length] ?? '');
  const lines = text.split('\n', MAX_ENTRIES);
  return lines.map((line) => {
    const [path = '', linkPath = ''] = line.slice(1).split(' ');
    return { type: line.charAt(0), path, linkPath };
  });
}
