/** false unless both are bytes. A plain loop: `every` of a typed array is never inlined, and an agent holds each update against 64 uuids. */
export function sameBytes(left: unknown, right: unknown): boolean {
  if (!(left instanceof Uint8Array && right instanceof Uint8Array) || left.length !== right.length) return false;
  for (let at = 0; at < left.length; at++) if (left[at] !== right[at]) return false;
  return true;
}
