/**
 * Splits an object tree into chunks for transfer between threads. A message is deserialized in one blocking step, and
 * the event loop drains all queued messages together, so chunks are small and sent on request. Values are sent as JSON
 * where possible, which is four times faster than structured cloning.
 */

export interface Piece {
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
const TEXT_OF_ONE = 256;

/** Splits a tree into chunks of about `most` values. Strings are never split. */
export function* cut(whole: object, most: number): Generator<Piece> {
  const large = new Set<unknown>();
  weigh(whole, (value, weight) => {
    if (weight > most) large.add(value);
  });
  const waiting = [whole];
  for (const [into, tree] of waiting.entries()) {
    let piece = emptyPiece(into, tree);
    let weight = 0;
    for (const [key, value] of Object.entries(tree)) {
      if (weight >= most) {
        yield packed(piece);
        piece = emptyPiece(into, tree);
        weight = 0;
      }
      piece.keys?.push(key);
      if (large.has(value)) {
        piece.opened.push(piece.values.length);
        waiting.push(value as object);
        piece.values.push(Array.isArray(value) ? [] : {});
        weight += 1;
      } else {
        piece.values.push(value);
        weight += weigh(value);
      }
    }
    yield packed(piece);
  }
}

/** Rebuilds a tree from its chunks. */
export class Assembly {
  readonly whole: object = {};
  readonly #opened: object[] = [this.whole];

  add({ into, keys, values: given, opened }: Piece): void {
    const values: readonly unknown[] = typeof given === 'string' ? JSON.parse(given) : given;
    const tree = this.#opened[into];
    for (const place of opened) this.#opened.push(values[place] as object);
    if (Array.isArray(tree)) for (const value of values) tree.push(value);
    else
      keys?.forEach((key, at) => {
        // Plain assignment would mishandle a key named __proto__.
        Object.defineProperty(tree, key, { value: values[at], enumerable: true, configurable: true, writable: true });
      });
  }
}

function emptyPiece(into: number, tree: object) {
  const keys: string[] | undefined = Array.isArray(tree) ? undefined : [];
  return { into, keys, values: [] as unknown[], opened: [] as number[] };
}

function packed(piece: Piece): Piece {
  return isJson(piece.values) ? { ...piece, values: JSON.stringify(piece.values) } : piece;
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
  if (typeof value === 'string') return 1 + value.length / TEXT_OF_ONE;
  if (typeof value !== 'object' || value === null) return 1;
  if (ArrayBuffer.isView(value)) return 1 + value.byteLength / TEXT_OF_ONE;
  let weight = 1;
  if (Array.isArray(value)) for (const child of value) weight += weigh(child, visit);
  else for (const key in value) weight += weigh((value as Readonly<Record<string, unknown>>)[key], visit);
  visit?.(value, weight);
  return weight;
}
