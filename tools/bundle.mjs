// Bundles the program into a few files, so that commands and worker threads start faster. Each entry point has the same
// path under dist/ as under src/, and shared chunks are in dist/shared/.
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { fileURLToPath } from 'node:url';
import { build } from 'esbuild';
import { lazyOclifImports, toCommonJs, URL_OF_FILE } from './common-js.mjs';
import { inkPatches } from './ink/patches.mjs';

const root = join(dirname(fileURLToPath(import.meta.url)), '..');
const src = join(root, 'src');

/** Entry points that stay ES modules, because other code imports them or because they use top-level await. */
const MODULES = ['sdk/index.ts', 'client/index.ts', 'views/tui/create-ui.tsx', 'daemon/emulator/heap-worker.ts'];
/**
 * The CLI's entry points, which oclif loads by path. They are CommonJS, because only that can use the V8 code cache
 * (src/base/system/cached-code.ts).
 */
const PROGRAM = ['cli/main.ts', 'cli/help.ts', 'cli/unknown-command.ts', 'cli/tools/completion/main.ts'];

/** Defines the CommonJS globals in an ES module, for bundled packages. The `$` prefix avoids name collisions. */
const COMMON_JS = [
  `import { createRequire as $requireOf } from 'node:module';`,
  `import { dirname as $directoryOf } from 'node:path';`,
  `import { fileURLToPath as $pathOf } from 'node:url';`,
  'const require = $requireOf(import.meta.url);',
  'const __filename = $pathOf(import.meta.url);',
  'const __dirname = $directoryOf(__filename);',
].join('\n');

/**
 * Rewrites `import.meta.url` to the URL that the module would have unbundled, so that relative paths to workers and
 * package.json work. Also imports zod as a namespace, because its `z` export would keep the whole package in the bundle,
 * with all its translations.
 */
const sourceRewrites = {
  name: 'source rewrites',
  setup(builder) {
    builder.onLoad({ filter: /\.tsx?$/ }, ({ path }) => {
      if (!path.startsWith(src)) return undefined;
      const source = readFileSync(path, 'utf8').replace(`import { z } from 'zod'`, `import * as z from 'zod'`);
      const place = JSON.stringify(`/dist/${relative(src, path).replace(/\.tsx?$/, '.js')}`);
      const own = `(import.meta.url.slice(0, import.meta.url.lastIndexOf('/dist/')) + ${place})`;
      return { contents: source.replaceAll('import.meta.url', own), loader: path.endsWith('x') ? 'tsx' : 'ts' };
    });
  },
};

/**
 * Proxies for packages that are loaded on first use. The emoji tables of string-width cost a tenth of a short command's
 * run time, and ASCII output does not need them. Output without colour does not need chalk, and few clusters use
 * regular expressions in constraints.
 */
const LAZY_PACKAGES = {
  'string-width': `export default (text) => require('string-width').default(text);`,
  chalk: `export function Chalk(options) { return new (require('chalk').Chalk)(options); }`,
  re2js: `export const RE2JS = new Proxy({}, { get: (_, key) => require('re2js').RE2JS[key] });`,
};
const lazyPackages = {
  name: 'lazy packages',
  setup(builder) {
    const namespace = 'late';
    const filter = new RegExp(`^(${Object.keys(LAZY_PACKAGES).join('|')})$`);
    // The Ink host configures the chalk instance that Ink loads.
    const isLazyIn = (importer) => importer.startsWith(src) && !importer.endsWith('ink-host.tsx');
    builder.onResolve({ filter }, ({ path, kind, importer }) =>
      kind === 'import-statement' && isLazyIn(importer) ? { path, namespace } : undefined,
    );
    builder.onLoad({ filter: /./, namespace }, ({ path }) => ({ contents: LAZY_PACKAGES[path], resolveDir: root }));
  },
};

/** Rejects dynamic imports of packages, because a bundled CommonJS package would have no named exports. */
const staticPackages = {
  name: 'static packages',
  setup(builder) {
    builder.onResolve({ filter: /^[^./]/ }, ({ path, kind, importer }) => {
      if (kind !== 'dynamic-import' || path.startsWith('node:') || !importer.startsWith(src)) return undefined;
      return {
        errors: [
          {
            text: `import("${path}") has no named exports once bundled. Import a module that re-exports only what is needed, like src/base/text/yaml.ts`,
          },
        ],
      };
    });
  },
};

/**
 * Ink uses top-level await, so this module cannot be CommonJS. A chunk in dist/shared/ imports it through
 * src/base/system/cached-code.ts.
 */
const TOP_UI = '../views/tui/create-ui.js';
const topUiApart = {
  name: 'separate bundle for the UI of top',
  setup(builder) {
    builder.onResolve({ filter: /\/create-ui\.js$/ }, () => ({ path: TOP_UI, external: true }));
  },
};

/** Importing a built-in module evaluates all its lazy exports, so node:fs would load streams and promises. `require` does not. */
const requiredBuiltins = {
  name: 'required builtins',
  setup(builder) {
    const namespace = 'builtin';
    builder.onResolve({ filter: /^node:/ }, ({ path, kind }) =>
      kind === 'import-statement' ? { path, namespace } : undefined,
    );
    builder.onLoad({ filter: /./, namespace }, ({ path }) => ({ contents: `module.exports = require('${path}');` }));
  },
};

const COMMON = {
  bundle: true,
  splitting: true,
  platform: 'node',
  format: 'esm',
  target: 'node26',
  // Selects React's production build.
  define: { 'process.env.NODE_ENV': '"production"' },
  // Not bundled: the native addon, compilers that oclif probes for, and ink's developer tools.
  external: ['better-sqlite3', 'typescript', 'tsx', 'ts-node', 'react-devtools-core'],
  logLevel: 'warning',
  absWorkingDir: root,
  metafile: true,
};

const sources = readdirSync(src, { recursive: true })
  .filter((name) => /\.tsx?$/.test(name))
  .sort();

const programEntries = [...PROGRAM, ...sources.filter((name) => name.startsWith('commands/'))].map((name) =>
  join(src, name),
);

/** The workers that are bundled as CommonJS, by their paths below src/ and dist/ without an extension. */
const WORKERS = sources
  .filter((name) => name.endsWith('-worker.ts') && !MODULES.includes(name))
  .map((name) => name.slice(0, -'.ts'.length));

/**
 * Bundles the program, or only `entries` as ES modules, into `outdir`, which must be within a dist/ directory. Resolves
 * with the input files.
 */
export async function bundle({ entries, outdir = join(root, 'dist'), outbase = src } = {}) {
  const results = await Promise.all([
    build({
      ...COMMON,
      entryPoints: entries ?? MODULES.map((name) => join(src, name)),
      outbase,
      outdir,
      chunkNames: 'shared/[name]-[hash]',
      banner: { js: COMMON_JS },
      plugins: [staticPackages, sourceRewrites, lazyPackages, inkPatches],
    }),
    ...(entries === undefined
      ? [
          bundleProgram(outdir),
          bundleSingleFiles(outdir, ['cli/start'], { hasDynamicImport: true }),
          bundleSingleFiles(outdir, WORKERS, { hasDynamicImport: false }),
          bundleWorkerLoaders(outdir),
        ]
      : []),
  ]);
  const outputs = results.flatMap(({ metafile }) => Object.values(metafile.outputs));
  return outputs.flatMap(({ inputs }) => Object.keys(inputs).filter((name) => inputs[name].bytesInOutput > 0));
}

/**
 * esbuild supports code splitting only for ES modules, so the chunks are built as such and then converted to CommonJS.
 */
async function bundleProgram(outdir) {
  const result = await build({
    ...COMMON,
    entryPoints: programEntries,
    outbase: src,
    outdir,
    chunkNames: 'shared/[name]-[hash]',
    outExtension: { '.js': '.cjs' },
    write: false,
    plugins: [staticPackages, sourceRewrites, lazyPackages, lazyOclifImports, topUiApart],
  });
  const chunks = result.outputFiles.map(({ path, text }) => ({
    path,
    text: text.replaceAll(`import("${TOP_UI}")`, `module.import("${TOP_UI}")`),
  }));
  for (const file of await toCommonJs(chunks)) writeAsAscii(file);
  return result;
}

/**
 * Bundles each of `names` as one CommonJS file. Only a file that Node loads itself can use `import()`, which the loader of
 * the command line needs for the UI of `top`.
 */
async function bundleSingleFiles(outdir, names, { hasDynamicImport }) {
  const result = await build({
    ...COMMON,
    splitting: false,
    entryPoints: names.map((out) => ({ in: join(src, `${out}.ts`), out })),
    outdir,
    format: 'cjs',
    outExtension: { '.js': '.cjs' },
    supported: { 'dynamic-import': hasDynamicImport },
    define: { ...COMMON.define, 'import.meta.url': '$url' },
    banner: { js: `'use strict';\n${URL_OF_FILE}` },
    write: false,
    plugins: [staticPackages, sourceRewrites, lazyPackages],
  });
  for (const file of result.outputFiles) writeAsAscii(file);
  return result;
}

/** The ES modules that load the workers. They share no chunks, because each file delays the start. */
function bundleWorkerLoaders(outdir) {
  return build({
    ...COMMON,
    splitting: false,
    entryPoints: WORKERS.map((out) => ({ in: join(src, 'base/system/worker-entry.ts'), out })),
    outdir,
    banner: { js: COMMON_JS },
    plugins: [requiredBuiltins],
  });
}

/**
 * Escapes the characters that esbuild leaves in comments and regular expressions. V8 keeps every source in memory, and a
 * single one of them can double its size.
 */
function writeAsAscii({ path, text }) {
  const toEscape = (char) => `\\u${char.charCodeAt(0).toString(16).padStart(4, '0')}`;
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, text.replaceAll(/[\u0080-\uffff]/g, toEscape));
}
