// Types of common-js.mjs, for its test.
interface Chunk {
  readonly path: string;
  readonly text: string;
}

export function toCommonJs(chunks: readonly Chunk[]): Promise<Chunk[]>;
