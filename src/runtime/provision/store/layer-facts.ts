/**
 * A layer in the store: `<hex of its diff id>/tree` is what an overlay takes, `facts.json` what no call of Node's tells of it. An image
 * controls the size of the latter, so the agent's own process reads it only up to a limit.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { readFile, stat } from 'node:fs/promises';
import { join } from 'node:path';

const MAX_BYTES_IN_AGENT = 32 << 20;

export interface FileAttribute {
  readonly path: string;
  readonly name: string;
  readonly value: string;
}

export interface Ownership {
  readonly mode: number;
  readonly uid: number;
  readonly gid: number;
}

/** A directory of a container from its beginning on. */
export interface PlacedDirectory extends Ownership {
  readonly path: string;
}

/** Paths and values may be any bytes (raw-name.ts). */
export interface LayerFacts {
  /** Of its files. */
  readonly bytes: number;
  /** Directories that it says nothing of but what is in them; '' is its `/`. */
  readonly implied: readonly string[];
  /** Directories that hide what lies below them in other layers. */
  readonly opaque: readonly string[];
  readonly attributes: readonly FileAttribute[];
}

export function layerDir(layersDir: string, diffId: string): string {
  return join(layersDir, diffId.replace('sha256:', ''));
}

/** A system that lies in a directory of the machine is a layer by itself. */
export function treeOf(layersDir: string, diffId: string): string {
  if (diffId.startsWith('/')) return diffId;
  return join(layerDir(layersDir, diffId), 'tree');
}

export function readLayerFacts(layersDir: string, diffId: string): LayerFacts {
  return JSON.parse(readFileSync(join(layerDir(layersDir, diffId), 'facts.json'), 'utf8')) as LayerFacts;
}

/** Returns `LayerFacts.opaque` for the layer whose files are in `tree`. */
export async function readOpaqueDirectories(tree: string): Promise<readonly string[]> {
  const path = join(tree, '../facts.json');
  if ((await stat(path)).size > MAX_BYTES_IN_AGENT) throw new Error('a layer has too much metadata');
  return (JSON.parse(await readFile(path, 'utf8')) as LayerFacts).opaque;
}

export function writeLayerFacts(directory: string, facts: LayerFacts): void {
  writeFileSync(join(directory, 'facts.json'), JSON.stringify(facts));
}
