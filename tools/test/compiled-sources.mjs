// A Vite plugin that lets Node load src/ natively in tests. Vitest's module runner would transform 2,000 modules for each
// project, evaluate them in each worker, and turn every use of an import into a getter call.
import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join, relative, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { transform, version } from 'esbuild';

const root = join(import.meta.dirname, '../..');
const sources = join(root, 'src/');

/** Vitest leaves modules below node_modules to Node, and packages resolve from there as they do from src/. */
const OUTDIR = join(root, 'node_modules/.mesoctl-sources-compiled');

const OPTIONS = {
  format: 'esm',
  target: 'node26',
  jsx: 'automatic',
  sourcemap: 'inline',
  sourcesContent: false,
  tsconfigRaw: readFileSync(join(root, 'tsconfig.json'), 'utf8'),
};

/** Another test run may be reading the file. */
function writeAtomically(path, text) {
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(`${path}.${process.pid}`, text);
  renameSync(`${path}.${process.pid}`, path);
}

/** Compiles one module, unless the first line of its output has the hash of the same input. Resolves with the output's name. */
async function compileModule(name) {
  const outputName = name.replace(/\.tsx?$/, '.js');
  const [sourcefile, output] = [join(sources, name), join(OUTDIR, outputName)];
  // A module finds its worker threads and helper processes relative to `import.meta.url`. It gets its URL in dist/, as in the
  // real program (tools/bundle.mjs), because a worker that starts from TypeScript costs more than a second of CPU time.
  const url = JSON.stringify(pathToFileURL(join(root, 'dist', outputName)));
  const source = readFileSync(sourcefile, 'utf8').replaceAll('import.meta.url', () => url);
  const options = { ...OPTIONS, sourcefile, loader: name.endsWith('.tsx') ? 'tsx' : 'ts' };
  const banner = `// ${createHash('sha256')
    .update(JSON.stringify([version, options]))
    .update(source)
    .digest('hex')}`;
  if (!existsSync(output) || !readFileSync(output, 'latin1').startsWith(banner))
    writeAtomically(output, (await transform(source, { ...options, banner })).code);
  return outputName;
}

/** Brings OUTDIR up to date with src/. */
async function compile() {
  const names = readdirSync(sources, { recursive: true }).filter((name) => /(?<!\.d)\.tsx?$/.test(name));
  const outputs = new Set(await Promise.all(names.map(compileModule)));
  for (const name of readdirSync(OUTDIR, { recursive: true }))
    if (name.endsWith('.js') && !outputs.has(name)) rmSync(join(OUTDIR, name), { force: true });
  writeAtomically(join(OUTDIR, 'package.json'), '{"type":"module"}');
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
    await compiled;
    return join(OUTDIR, relative(sources, path));
  },
};
