/** A one-character marker for each severity, so that severity is readable without colour. */
import type { Severity } from '../rows.js';

const GLYPHS: { readonly [S in Severity]: string } = { bad: '!', unknown: '?', waiting: '~', normal: ' ' };

export function severityGlyph(severity: Severity): string {
  return GLYPHS[severity];
}
