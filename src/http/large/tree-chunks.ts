/**
 * Splits an object tree into chunks for transfer between threads. A message is deserialized in one blocking step, and
 * the event loop drains all queued messages together, so chunks are small and sent on request. Values are sent as JSON
 * where possible, which is four times faster than structured cloning.
 */

export interface TreeChunk {
  /** Index of the target object or array, in the order in which they were opened. 0 is the root. */
  readonly into: number;
  /** Property names of the values. Undefined for an array, to which the values are appended. */
  readonly keys: readonly string[] | undefined;
  /** The values, or their JSON text. */
  readonly values: readonly unknown[] | string;
  /** Indexes in `values` of empty objects and arrays that later chunks fill. */
  readonly opened: readonly number[];
}

/** Number of characters or bytes that weigh as much as one value. */
const CHARS_PER_VALUE = 256;

/** Splits a tree into chunks of about `maxValues` values. Strings are never split. */
export function* splitTree(whole: object, maxValues: number): Generator<TreeChunk> {
  const large = new Set<unknown>();
  weigh(whole, (value, weight) => {
    if (weight > maxValues) large.add(value);
  });
  const waiting = [whole];
  for (const [into, tree] of waiting.entries()) {
    let chunk = emptyChunk(into, tree);
    let weight = 0;
    for (const [key, value] of Object.entries(tree)) {
      if (weight >= maxValues) {
        yield packed(chunk);
        chunk = emptyChunk(into, tree);
        weight = 0;
      }
      chunk.keys?.push(key);
      if (large.has(value)) {
        chunk.opened.push(chunk.values.length);
        waiting.push(value as object);
        chunk.values.push(Array.isArray(value) ? [] : {});
        weight += 1;
      } else {
        chunk.values.push(value);
        weight += weigh(value);
      }
    }
    yield packed(chunk);
  }
}

/** Rebuilds a tree from its chunks. */
export class TreeAssembler {
  readonly whole: object = {};
  readonly #opened: object[] = [this.whole];

  add({ into, keys, values: given, opened }: TreeChunk): void {
    const values: readonly unknown[] = typeof given === 'string' ? JSON.parse(given) : given;
    const tree = this.#opened[into];
    for (const index of opened) this.#opened.push(values[index] as object);
    if (Array.isArray(tree)) for (const value of values) tree.push(value);
    else
      keys?.forEach((key, at) => {
        // Plain assignment would mishandle a key named __proto__.
        Object.defineProperty(tree, key, { value: values[at], enumerable: true, configurable: true, writable: true });
      });
  }
}

function emptyChunk(into: number, tree: object) {
  const keys: string[] | undefined = Array.isArray(tree) ? undefined : [];
  return { into, keys, values: [] as unknown[], opened: [] as number[] };
}

function packed(chunk: TreeChunk): TreeChunk {
  return isJson(chunk.values) ? { ...chunk, values: JSON.stringify(chunk.values) } : chunk;
}

/** Whether the value survives a JSON round trip. */
function isJson(value: unknown): boolean {
  if (typeof value === 'number') return Number.isFinite(value) && !Object.is(value, -0);
  if (typeof value !== 'object') return typeof value === 'string' || typeof value === 'boolean';
  if (Array.isArray(value)) return value.every(isJson);
  if (ArrayBuffer.isView(value)) return false;
  for (const key in value) if (!isJson((value as Readonly<Record<string, unknown>>)[key])) return false;
  return true;
}

/** Returns the weight of a tree in values. `visit` is called for each object and array, children first. */
function weigh(value: unknown, visit?: (value: object, weight: number) => void): number {
  if (typeof value === 'string') return 1 + value.length / CHARS_PER_VALUE;
  if (typeof value !== 'object' || value === null) return 1;
  if (ArrayBuffer.isView(value)) return 1 + value.byteLength / CHARS_PER_VALUE;
  let weight = 1;
  if (Array.isArray(value)) for (const child of value) weight += weigh(child, visit);
  else for (const key in value) weight += weigh((value as Readonly<Record<string, unknown>>)[key], visit);
  visit?.(value, weight);
  return weight;
}
