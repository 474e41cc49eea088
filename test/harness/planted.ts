/**
 * A copy of some sources with one text changed: a bug that a test has to find. The sources themselves know nothing of it. A text that is not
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
export function plantIn(folders: readonly string[], change: SourceChange): PlantedSources {
  const target = mkdtempSync(join(tmpdir(), 'mesoctl-planted-'));
  const remove = () => rmSync(target, { recursive: true, force: true });
  try {
    copyChanged(folders, change, target);
  } catch (error) {
    remove();
    throw error;
  }
  return { load: async (file) => createRequire(import.meta.url)(join(target, file)), remove };
}

/** Compiled code by source text. All copies share every file but one. */
const compiled = new Map<string, string>();

function compile(source: string): string {
  const code = compiled.get(source) ?? transformSync(source, { loader: 'ts', format: 'cjs', target: 'node20' }).code;
  compiled.set(source, code);
  return code;
}

function copyChanged(folders: readonly string[], change: SourceChange, target: string): void {
  const root = fileURLToPath(new URL('../../src', import.meta.url));
  writeFileSync(join(target, 'package.json'), '{"type":"commonjs"}');
  symlinkSync(join(root, '..', 'node_modules'), join(target, 'node_modules'));
  let isChanged = false;
  for (const folder of folders) {
    mkdirSync(join(target, folder), { recursive: true });
    for (const name of readdirSync(join(root, folder))) {
      if (!name.endsWith('.ts')) continue;
      let source = readFileSync(join(root, folder, name), 'utf8');
      if (join(folder, name) === join(change.file)) {
        if (source.split(change.from).length !== 2) throw new Error(`${name} does not hold once: ${change.from}`);
        source = source.replace(change.from, change.to);
        isChanged = true;
      }
      writeFileSync(join(target, folder, name.replace(/\.ts$/, '.js')), compile(source));
    }
  }
  if (!isChanged) throw new Error(`there is no ${change.file}`);
}
