/**
 * Mutation testing: copies source files and replaces text in the copy, to plant a bug that a test must detect. The real
 * sources need no hooks. Text that no longer matches is an error, so a planted bug cannot vanish silently.
 */
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { transformSync } from 'esbuild';

const SOURCES = fileURLToPath(new URL('../../src', import.meta.url));

export interface SourceChange {
  /** The path relative to src/. */
  readonly file: string;
  readonly from: string;
  readonly to: string;
}

export interface PlantedSources {
  /** Loads a module of the copy by its path relative to src/, such as "raft/core/raft-core.js". */
  load(file: string): Promise<unknown>;
  /** Deletes the copy. */
  remove(): void;
}

/** Returns the new text of each changed file, by its path relative to src/. */
export function applyChanges(changes: readonly SourceChange[]): ReadonlyMap<string, string> {
  const changed = new Map<string, string>();
  for (const { file, from, to } of changes) {
    const text = changed.get(join(file)) ?? readFileSync(join(SOURCES, file), 'utf8');
    if (text.split(from).length !== 2) throw new Error(`${file} must contain this text exactly once: ${from}`);
    changed.set(join(file), text.replace(from, to));
  }
  return changed;
}

export function plantIn(...changes: readonly SourceChange[]): PlantedSources {
  const changed = applyChanges(changes);
  const read = (file: string) => changed.get(join(file)) ?? readFileSync(join(SOURCES, file), 'utf8');
  const target = mkdtempSync(join(tmpdir(), 'mesoctl-planted-'));
  writeFileSync(join(target, 'package.json'), '{"type":"commonjs"}');
  symlinkSync(join(SOURCES, '..', 'node_modules'), join(target, 'node_modules'));
  const copyWithImports = (file: string): void => {
    const path = join(target, file);
    if (existsSync(path)) return;
    const code = compile(read(file.replace(/\.js$/, '.ts')));
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, code);
    for (const [, imported = ''] of code.matchAll(/\brequire\("(\.[^"]+)"\)/g))
      copyWithImports(join(dirname(file), imported));
  };
  return {
    async load(file) {
      copyWithImports(file);
      return createRequire(import.meta.url)(join(target, file));
    },
    remove: () => rmSync(target, { recursive: true, force: true }),
  };
}

/** Compiled code by source text. The copies share all unchanged files. */
const compiled = new Map<string, string>();

function compile(source: string): string {
  const code = compiled.get(source) ?? transformSync(source, { loader: 'ts', format: 'cjs', target: 'node26' }).code;
  compiled.set(source, code);
  return code;
}
