/**
 * Loads the CommonJS files of the bundled program with V8's code cache. Each entry point, such as a command, has a cache
 * of the files that it loads. A process that had to compile a file writes the caches again, with the functions that it ran.
 */
import { existsSync, readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname, resolve, sep } from 'node:path';
import { pathToFileURL } from 'node:url';
import { Script } from 'node:vm';
import {
  type CacheDirectories,
  type CodeCache,
  checksumOf,
  findCacheDirectories,
  readCodeCache,
  writeCodeCache,
} from './code-cache.js';

type Load = (name: string) => unknown;
type Wrapped = (exports: object, require: Load, module: object, path: string, directory: string) => void;

interface Entry {
  readonly name: string;
  readonly cache: CodeCache;
  /** The files that were loaded between this entry point and the next, by their paths below dist/. */
  readonly compiled: Map<string, { readonly source: string; readonly script: Script }>;
}

const requireOther = createRequire(import.meta.url);

export class CachedCodeLoader {
  readonly #dist: string;
  readonly #directories: CacheDirectories;
  readonly #loaded = new Map<string, { readonly exports: object }>();
  /** The entry points so far. It is undefined once the caches have been saved. */
  #entries: Entry[] | undefined = [];
  #hasMissed = false;

  /** `env` names the cache directory of a user who does not own the program. */
  constructor(dist: string, env: NodeJS.ProcessEnv) {
    this.#dist = `${resolve(dist)}${sep}`;
    this.#directories = findCacheDirectories(this.#dist, env);
  }

  /** Runs an entry point once and returns its exports, like `require`, but without any search for the file. */
  load(path: string): unknown {
    const file = resolve(this.#dist, path);
    if (!this.#loaded.has(file)) {
      const name = file.slice(this.#dist.length).replaceAll(sep, '-').replace(/cjs$/, 'code');
      this.#entries?.push({ name, cache: readCodeCache(this.#directories, name), compiled: new Map() });
    }
    return this.#run(file);
  }

  /** Writes the caches if that improves them. Only the first call has an effect, and later files load without a cache. */
  save({ isComplete }: Pick<CodeCache, 'isComplete'>): void {
    const entries = this.#entries ?? [];
    this.#entries = undefined;
    if (!this.#hasMissed && !(isComplete && entries.some(({ cache }) => !cache.isComplete))) return;
    // A new command also runs functions of the files that all commands share, so every cache is written.
    for (const { cache, compiled, name } of entries)
      writeCodeCache(this.#directories, name, () => {
        // Files that only other flags load are kept, unless an upgrade has removed them.
        const files = new Map(cache.files.entries().filter(([path]) => existsSync(this.#dist + path)));
        for (const [path, { script, source }] of compiled) {
          const code = script.createCachedData();
          files.set(path, { code, checksum: checksumOf(source, code) });
        }
        return { isComplete, files };
      });
  }

  #run(path: string): unknown {
    const known = this.#loaded.get(path);
    if (known !== undefined) return known.exports;
    const directory = dirname(path);
    // A script cannot import an ES module itself, so the bundle calls `module.import` (tools/bundle.mjs).
    const module = { exports: {}, import: (name: string) => import(pathToFileURL(resolve(directory, name)).href) };
    this.#loaded.set(path, module);
    const load = (name: string) =>
      name.endsWith('.cjs') ? this.#run(resolveChunk(directory, name)) : requireOther(name);
    const run = this.#compile(path).runInThisContext() as Wrapped;
    run(module.exports, Object.assign(load, { resolve: requireOther.resolve }), module, path, directory);
    return module.exports;
  }

  #compile(filename: string): Script {
    const source = `(function (exports, require, module, __filename, __dirname) {${readFileSync(filename, 'utf8')}\n})`;
    const path = filename.slice(this.#dist.length);
    const entry = this.#entries?.at(-1);
    const cached = entry?.cache.files.get(path);
    const cachedData =
      cached !== undefined && cached.checksum === checksumOf(source, cached.code) ? cached.code : undefined;
    // V8 rejects the code of another version or of other flags, and then compiles the source.
    const script = new Script(source, { filename, cachedData });
    this.#hasMissed ||= script.cachedDataRejected !== false;
    entry?.compiled.set(path, { source, script });
    return script;
  }
}

/** A command makes hundreds of imports within one directory, for which `resolve` would take several milliseconds. */
function resolveChunk(directory: string, name: string): string {
  return name.startsWith('./chunk-') ? `${directory}${sep}${name.slice(2)}` : resolve(directory, name);
}
