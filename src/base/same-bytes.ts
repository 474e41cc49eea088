/**
 * Whether both values are byte arrays with equal contents. Uses a plain loop because V8 never inlines `every` on typed
 * arrays, and an agent compares each status update with 64 UUIDs.
 */
export function sameBytes(left: unknown, right: unknown): boolean {
  if (!(left instanceof Uint8Array && right instanceof Uint8Array) || left.length !== right.length) return false;
  for (let at = 0; at < left.length; at++) if (left[at] !== right[at]) return false;
  return true;
}
