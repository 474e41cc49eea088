/** Prepares untrusted text for display in tables. */
import { replaceBidiControls } from '../../../base/text/bidi.js';

/** Maximum text length in a cell. The entity's detail page shows the full text. */
const MAX_CHARS = 200;

/** Truncates text for a cell, and replaces bidirectional control characters, which could reorder adjacent text. */
export function sanitizeTableText(text: string): string {
  const cut = text.length > MAX_CHARS ? `${text.slice(0, MAX_CHARS)}…` : text;
  // Use the same replacement character as `top`.
  return replaceBidiControls(cut, '?');
}
