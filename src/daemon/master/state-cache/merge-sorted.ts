/** K-way merge of sorted runs. */

/** The index of a run and a position in it. Valid only until the iterator advances. */
export interface MergePosition {
  readonly run: number;
  readonly place: number;
}

interface Cursor extends MergePosition {
  readonly keys: ArrayLike<number>;
  place: number;
  key: number;
}

/** Yields positions in ascending key order, with ties going to the earlier run. O(log runs) per item. */
export function* mergeSortedRuns(runs: readonly ArrayLike<number>[]): Generator<MergePosition, void, void> {
  const heap = runs.flatMap((keys, run) => (keys.length === 0 ? [] : [{ run, keys, place: 0, key: keys[0] ?? 0 }]));
  for (let at = (heap.length >> 1) - 1; at >= 0; at--) sink(heap, at);
  for (let first = heap[0]; first !== undefined; first = heap[0]) {
    yield first;
    const key = first.keys[++first.place];
    if (key === undefined) {
      const last = heap.pop();
      if (last === undefined || last === first) return;
      heap[0] = last;
    } else first.key = key;
    sink(heap, 0);
  }
}

/** Sifts the heap entry at `from` down. */
function sink(heap: Cursor[], from: number): void {
  const sinking = heap[from];
  if (sinking === undefined) return;
  let at = from;
  for (;;) {
    const left = heap[2 * at + 1];
    const right = heap[2 * at + 2];
    if (left === undefined) break;
    const isRight = right !== undefined && precedes(right, left);
    const child = isRight ? right : left;
    if (!precedes(child, sinking)) break;
    heap[at] = child;
    at = 2 * at + (isRight ? 2 : 1);
  }
  heap[at] = sinking;
}

function precedes(one: Cursor, other: Cursor): boolean {
  return one.key < other.key || (one.key === other.key && one.run < other.run);
}
