/** The `yaml` package, which is loaded only by commands that read or write YAML. */
import { Document, isScalar, isSeq, type ToStringOptions, visit } from 'yaml';
import { escapeControls } from './sanitize.js';

export {
  type Document,
  isAlias,
  isMap,
  isPair,
  isScalar,
  isSeq,
  Lexer,
  LineCounter,
  type Node,
  Pair,
  parseAllDocuments,
  parseDocument,
  Scalar,
  visit,
  YAMLMap,
  YAMLSeq,
} from 'yaml';

/**
 * Serializes `value` as YAML. Control and bidirectional characters are escaped in double quotes, so the text is safe on
 * a terminal and parses to the same value.
 */
export function stringify(value: unknown, options: ToStringOptions = {}): string {
  const document = new Document(value);
  visit(document, {
    // A list in a list, such as a constraint, is easier to read as `- [ rack, IS, a ]` than as `- - rack`.
    Seq(_key, list, ancestors) {
      if (isSeq(ancestors.at(-1)) && list.items.every(isScalar)) list.flow = true;
    },
  });
  return stringifyDocument(document, options);
}

/** Like `stringify`, for a parsed document, whose comments and styles are kept. */
export function stringifyDocument(document: Document, options: ToStringOptions = {}): string {
  visit(document, {
    Scalar(_key, scalar) {
      if (typeof scalar.value === 'string' && escapeInvisible(scalar.value) !== scalar.value)
        scalar.type = 'QUOTE_DOUBLE';
    },
  });
  return escapeInvisible(document.toString(options));
}

/** Also escapes non-breaking spaces, which the reader of definitions would take for ordinary ones. */
function escapeInvisible(text: string): string {
  return escapeControls(text).replaceAll('\u00A0', '\\u00a0');
}
