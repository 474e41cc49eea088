/**
 * Packs byte arrays for sending between threads. `postMessage` clones the entire backing buffer of every view, so views
 * are first copied into one buffer, which is then transferred.
 */
import type { Entry } from '../core/protocol.js';

const EMPTY = new Uint8Array(0);

/** Returns copies of the entries whose data shares one transferable buffer. */
export function packEntriesForTransfer(entries: readonly Entry[]): {
  readonly entries: readonly Entry[];
  readonly buffer: ArrayBuffer;
} {
  const { views, buffer } = packIntoOneBuffer(entries.map(({ body }) => (body.kind === 'data' ? body.data : EMPTY)));
  const gathered = entries.map((entry, at): Entry => {
    if (entry.body.kind !== 'data') return entry;
    return { index: entry.index, term: entry.term, body: { kind: 'data', data: views[at] as Uint8Array } };
  });
  return { entries: gathered, buffer };
}

/** Copies `parts` into one transferable buffer and returns a view of each. */
export function packIntoOneBuffer(parts: readonly Uint8Array[]): {
  readonly views: readonly Uint8Array[];
  readonly buffer: ArrayBuffer;
} {
  const all = new Uint8Array(parts.reduce((sum, part) => sum + part.length, 0));
  let at = 0;
  const views = parts.map((part) => {
    all.set(part, at);
    at += part.length;
    return all.subarray(at - part.length, at);
  });
  return { views, buffer: all.buffer };
}

/**
 * Returns the transfer list for `bytes`: its buffer if the view covers all of it. Otherwise the list is empty and the
 * data is cloned.
 */
export function toTransferList(bytes: Uint8Array): ArrayBuffer[] {
  const { buffer } = bytes;
  return buffer instanceof ArrayBuffer && buffer.byteLength === bytes.byteLength ? [buffer] : [];
}
