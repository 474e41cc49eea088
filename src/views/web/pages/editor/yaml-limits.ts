/** Limits the work that the browser does on each keystroke in a definition. */
import type { Document } from '../../../../base/text/yaml.js';

/** A longer text can still be edited and deployed, but it gets no form, checks or completion. */
export const MAX_PARSED_CHARS = 200_000;

/** Returns a document's value, or undefined if its aliases are unresolved or expand too far. */
export function toPlainValue(document: Document): unknown {
  try {
    const value: unknown = document.toJS();
    // An alias inside its own anchor makes a cycle, for which this throws.
    JSON.stringify(value);
    return value;
  } catch {
    return undefined;
  }
}
