/**
 * Collects object references from the arguments. `-` reads them from stdin, one per line, because an ID may contain
 * spaces and its parts may be other IDs. References from stdin must match exactly; only typed ones may be partial.
 */
import { MesoError } from '../../../base/error.js';
import { decodeTextOrThrow } from '../../../base/system/read-text.js';
import { splitList } from '../../../base/text/split-list.js';

export interface EntityReferenceArg {
  readonly text: string;
  /** True for a reference from stdin, which must not match as a prefix or suffix. */
  readonly isWhole: boolean;
}

const MAX_STDIN_BYTES = 16 * 1024 * 1024;

/** Expands `-` to the lines of stdin and removes duplicates, preserving order. */
export async function expandStdinReferences(
  words: readonly string[],
  stdin: AsyncIterable<Buffer | string>,
): Promise<readonly EntityReferenceArg[]> {
  const expanded = new Map<string, EntityReferenceArg>();
  for (const word of words) {
    const texts = word === '-' ? await readLines(stdin) : [word];
    for (const text of texts)
      expanded.set(text, { text, isWhole: word === '-' || expanded.get(text)?.isWhole === true });
  }
  return [...expanded.values()];
}

async function readLines(stdin: AsyncIterable<Buffer | string>): Promise<readonly string[]> {
  const chunks: Buffer[] = [];
  let size = 0;
  for await (const chunk of stdin) {
    const bytes = Buffer.from(chunk);
    size += bytes.length;
    if (size > MAX_STDIN_BYTES)
      throw new MesoError('BAD_INPUT', `the list of IDs on stdin exceeds ${MAX_STDIN_BYTES / 2 ** 20} MB`);
    chunks.push(bytes);
  }
  return splitList(decodeTextOrThrow(Buffer.concat(chunks)), /\n/);
}
