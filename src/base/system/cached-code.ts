/**
 * Loads the CommonJS files of the bundled program with the V8 code cache that the build wrote next to them
 * (tools/code-cache.mjs). V8 rejects the cache of another version or of other flags, and then compiles the source.
 */
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname, resolve, sep } from 'node:path';
import { pathToFileURL } from 'node:url';
import { Script } from 'node:vm';

type Load = (name: string) => unknown;
type Wrapped = (exports: object, require: Load, module: object, path: string, directory: string) => void;

const requireOther = createRequire(import.meta.url);

const loaded = new Map<string, { readonly exports: object }>();
/** The compiled scripts by path. The build writes their code caches. */
export const scripts = new Map<string, Script>();

/** Runs a file once and returns its exports, like `require`, but without any search for the file. */
export function loadFile(path: string): unknown {
  const known = loaded.get(path);
  if (known !== undefined) return known.exports;
  const directory = dirname(path);
  // A script cannot import an ES module itself, so the bundle calls `module.import` (tools/bundle.mjs).
  const module = { exports: {}, import: (name: string) => import(pathToFileURL(resolve(directory, name)).href) };
  loaded.set(path, module);
  const load = (name: string) => (name.endsWith('.cjs') ? loadFile(resolveChunk(directory, name)) : requireOther(name));
  const run = compile(path).runInThisContext() as Wrapped;
  run(module.exports, Object.assign(load, { resolve: requireOther.resolve }), module, path, directory);
  return module.exports;
}

/** A command makes hundreds of imports within one directory, for which `resolve` would take several milliseconds. */
function resolveChunk(directory: string, name: string): string {
  return name.startsWith('./chunk-') ? `${directory}${sep}${name.slice(2)}` : resolve(directory, name);
}

/** Compiles a file without running it. */
export function compile(path: string): Script {
  const source = `(function (exports, require, module, __filename, __dirname) {${readFileSync(path, 'utf8')}\n})`;
  const script = new Script(source, { filename: path, cachedData: readCode(path) });
  scripts.set(path, script);
  return script;
}

function readCode(path: string): Buffer | undefined {
  try {
    return readFileSync(`${path}.code`);
  } catch {
    return undefined;
  }
}
