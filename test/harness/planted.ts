/**
 * A copy of some sources with some texts changed: a bug that a test has to find. The sources themselves know nothing of it. A text that is not
 * there (any more) is an error, so no bug can silently vanish.
 */
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { transformSync } from 'esbuild';

export interface SourceChange {
  /** Below src. */
  readonly file: string;
  readonly from: string;
  readonly to: string;
}

export interface PlantedSources {
  /** A module of the copy, by its name below src: "raft/core/raft-core.js". */
  load(file: string): Promise<unknown>;
  /** Deletes the copy. */
  remove(): void;
}

/** `folders`, below src, without those in them. */
export function plantIn(folders: readonly string[], ...changes: readonly SourceChange[]): PlantedSources {
  const target = mkdtempSync(join(tmpdir(), 'mesoctl-planted-'));
  const remove = () => rmSync(target, { recursive: true, force: true });
  try {
    copyChanged(folders, changes, target);
  } catch (error) {
    remove();
    throw error;
  }
  return { load: async (file) => createRequire(import.meta.url)(join(target, file)), remove };
}

/** Compiled code by source text. The copies share all unchanged files. */
const compiled = new Map<string, string>();

function compile(source: string): string {
  const code = compiled.get(source) ?? transformSync(source, { loader: 'ts', format: 'cjs', target: 'node20' }).code;
  compiled.set(source, code);
  return code;
}

function copyChanged(folders: readonly string[], changes: readonly SourceChange[], target: string): void {
  const root = fileURLToPath(new URL('../../src', import.meta.url));
  writeFileSync(join(target, 'package.json'), '{"type":"commonjs"}');
  symlinkSync(join(root, '..', 'node_modules'), join(target, 'node_modules'));
  const pending = new Set(changes);
  for (const folder of folders) {
    mkdirSync(join(target, folder), { recursive: true });
    for (const name of readdirSync(join(root, folder))) {
      if (!name.endsWith('.ts')) continue;
      let source = readFileSync(join(root, folder, name), 'utf8');
      for (const change of changes.filter(({ file }) => join(folder, name) === join(file))) {
        if (source.split(change.from).length !== 2) throw new Error(`${name} does not hold once: ${change.from}`);
        source = source.replace(change.from, change.to);
        pending.delete(change);
      }
      writeFileSync(join(target, folder, name.replace(/\.ts$/, '.js')), compile(source));
    }
  }
  const [missing] = pending;
  if (missing !== undefined) throw new Error(`there is no ${missing.file}`);
}
