/** Suggests the keys or values that the JSON Schema allows at the cursor. */
import { type Document, isPair, isSeq, parseAllDocuments, visit } from '../../../../base/text/yaml.js';
import {
  childOf,
  findDocumentSchema,
  findSchemasAt,
  type KeyPath,
  listKeys,
  listValues,
  type SchemaName,
} from './definition-schema.js';
import { MAX_PARSED_CHARS, toPlainValue } from './yaml-limits.js';

export interface Suggestion {
  readonly label: string;
  /** The text that replaces the word at the cursor. */
  readonly apply: string;
  readonly description?: string | undefined;
}

/** Stands in for the word at the cursor, so that the parser reports its place in the document. */
const MARKER = 'mesoctl-cursor';

/** Returns the suggestions for the word from offset `from` to `to`, which may be empty. */
export function completeKeys(text: string, from: number, to: number, name: SchemaName): readonly Suggestion[] {
  if (text.length > MAX_PARSED_CHARS) return [];
  const [before, after] = [text.slice(0, from), text.slice(to)];
  const hasColon = after.startsWith(':');
  const startsLine = /^[ -]*$/.test(before.slice(before.lastIndexOf('\n') + 1));
  const marked = `${before}${MARKER}${startsLine && !hasColon ? ': ' : ''}${after}`;
  return [...parseAllDocuments(marked, { merge: true, uniqueKeys: false })].flatMap((document) => {
    const cursor = findMarker(document);
    const value = cursor && toPlainValue(document);
    const schema = findDocumentSchema(value, name);
    if (cursor === undefined || schema === undefined) return [];
    const { isKey, path } = cursor;
    if (!isKey) {
      // The kind selects the schema, so the marker in its place would select none.
      const values = path.join() === 'kind' ? [name] : listValues(findSchemasAt(schema, value, path));
      return values.map((label): Suggestion => ({ label, apply: label }));
    }
    const siblings = path.reduce(childOf, value);
    return [...listKeys(findSchemasAt(schema, value, path))]
      .filter(([key]) => childOf(siblings, key) === undefined)
      .map(([label, description]) => ({ label, apply: hasColon ? label : `${label}: `, description }));
  });
}

/** Returns the path of the map whose key is the marker, or of the value that is the marker. */
function findMarker(document: Document): { readonly isKey: boolean; readonly path: KeyPath } | undefined {
  let found: ReturnType<typeof findMarker>;
  visit(document, {
    Scalar(side, scalar, ancestors) {
      if (scalar.value !== MARKER) return;
      const steps = ancestors.flatMap((node, index) => {
        if (isSeq(node)) return String(node.items.indexOf(ancestors[index + 1] ?? scalar));
        return isPair(node) ? String(node.key) : [];
      });
      found = side === 'key' ? { isKey: true, path: steps.slice(0, -1) } : { isKey: false, path: steps };
    },
  });
  return found;
}
