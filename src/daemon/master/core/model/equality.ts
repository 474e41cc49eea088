/** Deep equality of protobuf messages. Absent and undefined fields are equal, and bytes are compared by content. */
import { sameBytes } from '../../../../base/same-bytes.js';

type Fields = Readonly<Record<string, unknown>>;
type ListComparison = (a: unknown, b: unknown) => boolean;

/** Compares two messages deeply. List order matters unless `compareLists` ignores it. */
export function sameMessage(a: unknown, b: unknown, compareLists: ListComparison = sameList): boolean {
  if (a === b) return true;
  if (typeof a !== 'object' || typeof b !== 'object' || a === null || b === null) return false;
  if (a instanceof Uint8Array || b instanceof Uint8Array) return sameBytes(a, b);
  if (Array.isArray(a) || Array.isArray(b)) return compareLists(a, b);
  return sameFields(a as Fields, b as Fields, compareLists);
}

/**
 * Compares the set fields of two objects. Allocates no key arrays, because it runs for every task that an agent
 * reports.
 */
function sameFields(a: Fields, b: Fields, compareLists: ListComparison): boolean {
  let unmatched = 0;
  for (const key in b) if (isSet(b[key])) unmatched++;
  for (const key in a) {
    if (!isSet(a[key])) continue;
    if (!sameMessage(a[key], b[key], compareLists)) return false;
    unmatched--;
  }
  return unmatched === 0;
}

function isSet(value: unknown): boolean {
  return value !== undefined && !(Array.isArray(value) && value.length === 0);
}

function sameList(a: unknown, b: unknown): boolean {
  return Array.isArray(a) && Array.isArray(b) && a.length === b.length && a.every((item, i) => sameMessage(item, b[i]));
}

/** Like `sameMessage`, but ignores list order, because clients often build lists from maps. */
export function sameInAnyOrder(a: unknown, b: unknown): boolean {
  return sameMessage(a, b, sameItems);
}

function sameItems(a: unknown, b: unknown): boolean {
  if (!Array.isArray(a) || !Array.isArray(b) || a.length !== b.length) return false;
  const left = [...b];
  return a.every((item) => {
    const at = left.findIndex((other) => sameInAnyOrder(item, other));
    if (at >= 0) left.splice(at, 1);
    return at >= 0;
  });
}
