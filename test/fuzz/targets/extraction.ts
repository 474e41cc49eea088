/** Runs an extraction in a private temporary directory, and checks that it changes nothing outside its target. */
import assert from 'node:assert/strict';
import { lstatSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { ArchiveFailure } from '../../../src/runtime/archive/archive-failure.js';
import { FetchFailure } from '../../../src/runtime/fetcher/fetch-failure.js';

/** The number of private directories above the target, and so the number of `..` that an archive may use. */
const MAX_CLIMBS = 4;

/** Rethrows an error, unless it is one of those that the readers declare. */
export function ignoreArchiveFailure(error: unknown): void {
  if (!(error instanceof ArchiveFailure || error instanceof FetchFailure)) throw error;
}

/**
 * Calls `extract` with a tree writer for an empty directory. Rejects if that throws an undeclared error, or changes a
 * directory above the target or the file `../file`.
 */
export async function checkExtraction<Tree extends { close(): void }>(
  openTree: (directory: string) => Tree,
  extract: (tree: Tree, directory: string) => Promise<unknown>,
): Promise<void> {
  const root = mkdtempSync(join(tmpdir(), 'mesoctl-fuzz-'));
  const ancestors = Array.from({ length: MAX_CLIMBS + 1 }, (_, depth) => join(root, 'd/'.repeat(depth)));
  const directory = join(root, 'd/'.repeat(MAX_CLIMBS), 'target');
  const neighbour = join(dirname(directory), 'file');
  const snapshot = () =>
    [...ancestors, neighbour].map((path) => {
      const { gid, mode, mtimeMs, nlink, uid } = lstatSync(path);
      return { gid, mode, mtimeMs, nlink, uid, content: path === neighbour ? readFileSync(path) : readdirSync(path) };
    });
  try {
    mkdirSync(directory, { recursive: true });
    writeFileSync(neighbour, 'outside');
    const before = snapshot();
    const tree = openTree(directory);
    await extract(confine(tree, dirname(directory)), directory)
      .catch(ignoreArchiveFailure)
      .finally(() => tree.close());
    assert.deepEqual(snapshot(), before, 'the extraction wrote outside its target directory');
  } finally {
    rmSync(root, { recursive: true });
  }
}

/**
 * Keeps even a broken tree writer inside the private directory, because the fuzzer may run as root. Absolute links are
 * redirected to `parent`, and the extraction stops before it could climb past the private directories.
 */
function confine<Tree extends object>(tree: Tree, parent: string): Tree {
  let climbs = 0;
  return new Proxy(tree, {
    get:
      (_, method) =>
      (...args: unknown[]) => {
        // A hard link to a symbolic link repeats its climbs from another directory.
        if (method === 'makeHardLink') climbs *= 2;
        for (const arg of args) if (typeof arg === 'string') climbs += arg.split('..').length - 1;
        if (climbs > MAX_CLIMBS) throw new ArchiveFailure('the archive could leave the private directory');
        if (method === 'makeLink' && String(args[1]).startsWith('/')) args[1] = parent + args[1];
        return Reflect.apply(Reflect.get(tree, method) as () => unknown, tree, args);
      },
  });
}
