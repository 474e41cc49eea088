// Types of common-js.mjs, for its test.
import type { Plugin } from 'esbuild';

interface Chunk {
  readonly path: string;
  readonly text: string;
}

export const lazyOclifImports: Plugin;
export function toCommonJs(chunks: readonly Chunk[]): Promise<Chunk[]>;
