// A Vite plugin that lets Node load src/ natively in tests. Vitest's module runner would transform 2,000 modules for each
// project, evaluate them in each worker, and turn every use of an import into a getter call.
import { readdirSync, readFileSync, rmSync } from 'node:fs';
import { mkdtemp, writeFile } from 'node:fs/promises';
import { dirname, join, relative, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { build } from 'esbuild';

const root = join(import.meta.dirname, '../..');
const sources = join(root, 'src/');

/** Vitest leaves modules below node_modules to Node, and packages resolve from there as they do from src/. */
const PREFIX = join(root, 'node_modules/.mesoctl-sources-');

/**
 * A module finds its worker threads and helper processes relative to `import.meta.url`. It gets its URL in dist/, as in the
 * real program (tools/bundle.mjs), because a worker that starts from TypeScript costs more than a second of CPU time.
 */
const urlsInDist = {
  name: 'urls-in-dist',
  setup(builder) {
    builder.onLoad({ filter: /\.ts$/ }, ({ path }) => {
      const url = pathToFileURL(join(root, 'dist', relative(sources, path).replace(/\.ts$/, '.js')));
      return {
        contents: readFileSync(path, 'utf8').replaceAll('import.meta.url', () => JSON.stringify(url)),
        loader: 'ts',
      };
    });
  },
};

/** Compiles each module separately, into a folder that lives as long as this process. Resolves with the folder. */
async function compile() {
  const outdir = await mkdtemp(PREFIX);
  process.on('exit', () => rmSync(outdir, { recursive: true, force: true }));
  const names = readdirSync(sources, { recursive: true }).filter((name) => /(?<!\.d)\.tsx?$/.test(name));
  await build({
    entryPoints: names.map((name) => join(sources, name)),
    outbase: sources,
    outdir,
    format: 'esm',
    target: 'node20',
    jsx: 'automatic',
    sourcemap: 'inline',
    sourcesContent: false,
    plugins: [urlsInDist],
  });
  await writeFile(join(outdir, 'package.json'), '{"type":"module"}');
  return outdir;
}

let compiled;

export const compiledSources = {
  name: 'compiled-sources',
  enforce: 'pre',
  async resolveId(specifier, importer) {
    if (importer === undefined || !specifier.startsWith('.') || !specifier.endsWith('.js')) return undefined;
    const path = resolve(dirname(importer), specifier);
    if (!path.startsWith(sources)) return undefined;
    compiled ??= compile();
    return join(await compiled, relative(sources, path));
  },
};
