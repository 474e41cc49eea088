/** Prepares untrusted text for display in tables. */
import { replaceTurning } from '../../../base/text/turning.js';

/** Maximum text length in a cell. The entity's detail page shows the full text. */
const MOST_CHARS = 200;

/** Truncates text for a cell, and replaces bidirectional control characters, which could reorder adjacent text. */
export function inTable(text: string): string {
  const cut = text.length > MOST_CHARS ? `${text.slice(0, MOST_CHARS)}…` : text;
  // Use the same replacement character as `top`.
  return replaceTurning(cut, '?');
}
