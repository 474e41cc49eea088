/**
 * Bundles helper programs that tests start many times. With tsx they would be compiled at every start, in every thread.
 * A bundle is cached in dist/test/programs, where all workers and later runs share it. The next build removes the cache.
 */
import { createHash, randomUUID } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync, renameSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { dirname, join, relative, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { projectRoot } from './process.mjs';

const tests = join(projectRoot, 'test');
/** The cache is below dist/ because bundled modules find the product's workers relative to that folder. */
const cache = join(projectRoot, 'dist/test/programs');

/**
 * Returns the path of the bundled program. `moduleUrl` is the caller's `import.meta.url`. `names` are files in the same
 * folder, without their extension: first the program, then its workers.
 */
export async function compileProgram(moduleUrl: string, ...names: readonly [string, ...string[]]): Promise<string> {
  const folder = dirname(fileURLToPath(moduleUrl));
  const entries = names.map((name) => join(folder, `${name}.ts`));
  const prefix = join(cache, `${names[0]}-${digest(entries)}`);
  const outdir = findBundle(prefix) ?? (await createBundle(prefix, entries));
  return join(outdir, relative(tests, folder), `${names[0]}.js`);
}

/** Returns the folder of the cached bundle, or undefined if there is none or one of its source files has changed. */
function findBundle(prefix: string): string | undefined {
  if (!existsSync(`${prefix}.json`)) return undefined;
  const outdir = bundleFolder(prefix, JSON.parse(readFileSync(`${prefix}.json`, 'utf8')));
  return existsSync(outdir) ? outdir : undefined;
}

/** Several workers may bundle the same program at the same time, so each result is published by a rename. */
async function createBundle(prefix: string, entries: readonly string[]): Promise<string> {
  const { bundle } = await import('../../tools/bundle.mjs');
  const staging = join(cache, `staging-${randomUUID()}`);
  mkdirSync(staging, { recursive: true });
  try {
    const inputs = [...entries, ...(await bundle({ entries, outdir: staging, outbase: tests }))];
    const outdir = bundleFolder(prefix, inputs);
    try {
      renameSync(staging, outdir);
    } catch (error) {
      if (!existsSync(outdir)) throw error;
    }
    writeFileSync(`${staging}.json`, JSON.stringify(inputs));
    renameSync(`${staging}.json`, `${prefix}.json`);
    return outdir;
  } finally {
    rmSync(staging, { recursive: true, force: true });
  }
}

/** The name of the folder depends on the size and the modification time of each source file. */
function bundleFolder(prefix: string, inputs: readonly string[]): string {
  const versions = inputs.map((input) => {
    const stats = statSync(resolve(projectRoot, input), { throwIfNoEntry: false });
    return `${input} ${stats?.size} ${stats?.mtimeMs}`;
  });
  return `${prefix}-${digest(versions)}`;
}

function digest(lines: readonly string[]): string {
  return createHash('sha256').update(lines.join('\n')).digest('hex').slice(0, 12);
}
