/** Shares the build of a library between the test files of a run, and between runs while its sources are unchanged. */
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { cpSync, existsSync, mkdirSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { execa } from 'execa';
import { TEST_CACHE } from '../harness/conda.js';
import { projectRoot } from '../harness/process.mjs';

const KEEP_MS = 24 * 3600 * 1000;

/**
 * Resolves with a directory outside the checkout that `build` has filled. `inputs` are files and folders of the project,
 * among them the module that defines `build`. They are copied to `source` in that directory, except for ignored files.
 * `products` are the contents of the built files that `build` also reads.
 */
export async function buildOnce(
  name: string,
  inputs: readonly string[],
  build: (directory: string) => Promise<unknown>,
  products: readonly Buffer[] = [],
): Promise<string> {
  const files = await listFiles(inputs);
  const hash = createHash('sha256');
  for (const file of files) hash.update(`\0${file}\0`).update(readFileSync(join(projectRoot, file)));
  for (const product of products) hash.update(product);
  const parent = join(TEST_CACHE, 'builds', name);
  const directory = join(parent, hash.digest('hex').slice(0, 16));
  const marker = join(directory, '.built');
  mkdirSync(parent, { recursive: true });
  // The lock lasts until the stdin of `cat` closes, so a crash releases it too.
  const lock = execa('flock', [`${parent}.lock`, 'sh', '-c', 'echo; exec cat']);
  try {
    await Promise.race([lock, once(lock.stdout, 'data')]);
    if (existsSync(marker)) return directory;
    for (const old of readdirSync(parent).map((entry) => join(parent, entry)))
      if (old === directory || Date.now() - statSync(old).mtimeMs > KEEP_MS) rmSync(old, { recursive: true });
    for (const file of files) cpSync(join(projectRoot, file), join(directory, 'source', file));
    await build(directory);
    writeFileSync(marker, '');
    return directory;
  } finally {
    lock.stdin.end();
    await lock;
  }
}

async function listFiles(paths: readonly string[]): Promise<string[]> {
  const args = ['ls-files', '--cached', '--others', '--exclude-standard', '--', ...paths];
  const { stdout } = await execa('git', args, { cwd: projectRoot, lines: true });
  return stdout.filter((file) => existsSync(join(projectRoot, file))).sort();
}
