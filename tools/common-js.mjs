// Converts the chunks of the program from ES modules to CommonJS, and defers the loading of modules that few runs use.
import { readFileSync } from 'node:fs';
import { basename } from 'node:path';
import { transform } from 'esbuild';

export const URL_OF_FILE = `const $url = require('node:url').pathToFileURL(__filename).href;`;

const CHUNK_IMPORT = /^import \{([^}]*)\} from "(\.[^"]+\.cjs)";$/gm;
const EXPORTS = /^export \{([^}]*)\};$/m;
/** Built-in modules that take milliseconds to load, and that a short command without TLS does not use. */
const SLOW_BUILTIN = /^var (\w+) = (require\("node:(?:child_process|crypto|dns|https|readline|tls|zlib)[\w/]*"\));$/gm;
/** Any package or built-in module that a file of oclif imports. Most serve only help, errors or plugin discovery. */
const OCLIF_IMPORT = /^const (\w+_\d) = (require\("[^."][^"]*"\)|__importDefault\(require\("[^."][^"]*"\)\));$/gm;
/** Declares variable $1 as a proxy that replaces itself with the module $2 when a property is first read. */
const LAZY_DECLARATION = 'var $1 = new Proxy({}, { get: (_, key) => ($1 = $2)[key] });';

const OCLIF_FOLDER = /^.*@oclif[\\/]core[\\/]lib[\\/]/;
/** Pairs of original and replacement text, by file in oclif's lib folder. */
const OCLIF_PATCHES = {
  // The version check loads semver, and then gives up because the bundle lacks oclif's package.json.
  'index.js': [['\ncheckNodeVersion();\n', '\n']],
  // The help class has no themes, and looking for the user's theme file would start Node's thread pool.
  'config/config.js': [['this.theme = await this.loadTheme();', '']],
  // Detecting WSL loads child_process and reads /proc, only to name the platform in --version.
  'util/os.js': [[`(await import('wsl-utils')).isWsl`, 'process.env.WSL_DISTRO_NAME']],
};

/** Returns the patched text of a file in oclif's lib folder. Throws if a patch does not match. */
function patchOclifFile(name, text) {
  let patched = text;
  for (const [original, replacement] of OCLIF_PATCHES[name] ?? []) {
    if (!patched.includes(original)) throw oclifPatchError(`${name} does not contain "${original.trim()}"`);
    patched = patched.replace(original, () => replacement);
  }
  return patched.replaceAll(OCLIF_IMPORT, LAZY_DECLARATION);
}

function oclifPatchError(cause) {
  return new Error(`cannot patch oclif: ${cause}. Update tools/common-js.mjs`);
}

/** If an upgrade of oclif changes or moves what is patched, the build fails. */
export const lazyOclifImports = {
  name: 'lazy imports of oclif',
  setup(builder) {
    const loaded = new Set();
    let hasLazyImport = false;
    builder.onLoad({ filter: new RegExp(`${OCLIF_FOLDER.source}.*\\.js$`) }, ({ path }) => {
      const name = path.replace(OCLIF_FOLDER, '').replaceAll('\\', '/');
      const text = readFileSync(path, 'utf8');
      loaded.add(name);
      hasLazyImport ||= text.search(OCLIF_IMPORT) >= 0;
      return { contents: patchOclifFile(name, text) };
    });
    builder.onEnd(({ errors }) => {
      if (errors.length > 0) return;
      const missing = Object.keys(OCLIF_PATCHES).find((name) => !loaded.has(name));
      if (missing !== undefined) throw oclifPatchError(`${missing} is not in the bundle`);
      if (!hasLazyImport) throw oclifPatchError('no import has the expected form');
    });
  },
};

/** Converts all the chunks of one build, each given as `{ path, text }`. */
export function toCommonJs(chunks) {
  const live = new Set(chunks.filter(({ text }) => needsLiveExports(text)).map(({ path }) => basename(path)));
  return Promise.all(
    chunks.map(async ({ path, text }) => {
      const linked = importByValue(needsLiveExports(text) ? text : exportByValue(text), live);
      const { code } = await transform(linked, {
        format: 'cjs',
        platform: 'node',
        target: 'node26',
        supported: { 'dynamic-import': false },
        define: { 'import.meta.url': '$url' },
        banner: text.includes('import.meta.url') ? URL_OF_FILE : '',
        logOverride: { 'assign-to-constant': 'error' },
      });
      return { path, text: code.replaceAll(SLOW_BUILTIN, LAZY_DECLARATION) };
    }),
  );
}

/**
 * Exports plain values. esbuild would emulate live bindings, which costs two getters for each export and two calls for each
 * use. The exported variables become constants, so that the build fails if one of them is reassigned.
 */
function exportByValue(text) {
  const exported = exportsOf(text);
  const locals = new Set(exported.values());
  const properties = [...exported].map(([name, local]) => `${name}: ${local}`);
  return text
    .replaceAll(/^var ([\w$]+) =/gm, (declaration, name) => (locals.has(name) ? `const ${name} =` : declaration))
    .replace(EXPORTS, () => `module.exports = { __esModule: true, ${properties.join(', ')} };`);
}

function importByValue(text, liveChunks) {
  return text.replaceAll(CHUNK_IMPORT, (statement, list, path) =>
    liveChunks.has(basename(path)) ? statement : `const {${list.replaceAll(' as ', ': ')}} = require("${path}");`,
  );
}

/** Whether the chunk exports a variable without an initializer, as a module that is initialized on first use does. */
function needsLiveExports(text) {
  const locals = new Set(exportsOf(text).values());
  return [...text.matchAll(/^var ([\w$, ]+);$/gm)].some(([, names]) =>
    names.split(', ').some((name) => locals.has(name)),
  );
}

/** Returns the local names of the chunk's exports, by exported name. */
function exportsOf(text) {
  const specifiers = (EXPORTS.exec(text)?.[1] ?? '').matchAll(/([\w$]+)(?: as ([\w$]+))?/g);
  return new Map(Array.from(specifiers, ([, local, name = local]) => [name, local]));
}
