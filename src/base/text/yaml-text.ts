/** Parses hand-written or pasted YAML and JSON, and reports errors with their line and column. */

import { MesoError } from '../error.js';
import { withPosition } from './source-position.js';
import {
  type Document,
  isMap,
  isPair,
  isScalar,
  Lexer,
  LineCounter,
  parseAllDocuments,
  parseDocument,
  visit,
} from './yaml.js';
import { type ExpandedSize, resolveAliases } from './yaml-aliases.js';

export interface ParsedYamlDocument {
  readonly document: Document;
  readonly lines: LineCounter;
}

/** Keeps excerpts out of the parser's messages, and stops it from emitting Node warnings. */
const QUIET = { logLevel: 'error', prettyErrors: false } as const;

/** Parses one document and resolves its aliases. `file` names the source in BAD_INPUT errors. */
export function parseYamlDocument(text: string, file: string): ParsedYamlDocument {
  // Text copied from web pages and chats contains non-breaking spaces, which YAML does not treat as whitespace.
  const written = parseYamlForEditing(text.replaceAll('\u00A0', ' '), file, { uniqueKeys: false });
  resolveIn([written.document], { file, lines: written.lines });
  return written;
}

/** Parses all non-empty documents, with `<<` merge keys enabled and aliases resolved, which may add `maxAdded`. Throws BAD_INPUT. */
export function parseYamlDocuments(text: string, file: string, maxAdded?: ExpandedSize): readonly ParsedYamlDocument[] {
  // Files joined with `cat` may each have a byte order mark, which the parser would treat as content.
  const unmarked = text.replaceAll('\n\uFEFF', '\n');
  const { documents, lines } = parseKeepingFileContents(unmarked);
  for (const document of documents)
    for (const { message, pos } of document.errors)
      throw findForeignSyntax({ document, lines }, file) ?? yamlErrorAtOffset({ file, lines }, pos[0], message);
  resolveIn(documents, { file, lines }, maxAdded);
  const isEmpty = ({ contents }: Document) => contents === null || (isScalar(contents) && contents.value === null);
  return documents.filter((document) => !isEmpty(document)).map((document) => ({ document, lines }));
}

/** Whether the text has more than `max` tokens. Counting them costs far less than parsing. A multi-line string is one token. */
export function exceedsYamlTokens(text: string, max: number): boolean {
  let count = 0;
  for (const _token of new Lexer().lex(text.replaceAll('\u00A0', ' '))) if (++count > max) return true;
  return false;
}

/** Reads non-breaking spaces as spaces, except in the `content` of a definition's `files` and in Compose values, which must keep every character. */
function parseKeepingFileContents(text: string) {
  const parse = (source: string) => {
    const lines = new LineCounter();
    const options = { lineCounter: lines, merge: true, uniqueKeys: false, ...QUIET };
    return { documents: [...parseAllDocuments(source, options)], lines };
  };
  const spaced = text.replaceAll('\u00A0', ' ');
  const parsed = parse(spaced);
  if (spaced === text) return parsed;
  const hasKey = (pair: unknown, key: string) => isPair(pair) && isScalar(pair.key) && pair.key.value === key;
  let restored = '';
  for (const document of parsed.documents)
    visit(document, {
      Scalar(side, { range }, ancestors) {
        const isFileContent = hasKey(ancestors.at(-1), 'content') && ancestors.some((one) => hasKey(one, 'files'));
        const isComposeValue = ['services', 'configs'].some((key) => hasKey(ancestors[2], key));
        if (range && side !== 'key' && (isFileContent || isComposeValue))
          restored += spaced.slice(restored.length, range[0]) + text.slice(range[0], range[1]);
      },
    });
  if (restored === '') return parsed;
  const exact = parse(restored + spaced.slice(restored.length));
  // Errors mean that the content is indented with non-breaking spaces, so it was pasted from a web page.
  return exact.documents.every(({ errors }) => errors.length === 0) ? exact : parsed;
}

/** Parses a document without normalizing it, so that it can be written back. `merge` enables `<<` merge keys. */
export function parseYamlForEditing(
  text: string,
  file: string,
  { merge = false, uniqueKeys = true } = {},
): ParsedYamlDocument {
  const lines = new LineCounter();
  const document = parseDocument(text, { lineCounter: lines, merge, uniqueKeys, ...QUIET });
  const [error] = document.errors;
  if (error === undefined) return { document, lines };
  const why = error.code === 'MULTIPLE_DOCS' ? 'expected a single YAML document' : error.message;
  throw findForeignSyntax({ document, lines }, file) ?? yamlErrorAtOffset({ file, lines }, error.pos[0], why);
}

/**
 * Returns an error for the first unquoted `{{ name }}` or `//` comment outside `x-` keys. YAML reads both as keys, so
 * the errors that follow from them miss the cause. Call it only for a document that has been rejected.
 */
export function findForeignSyntax({ document, lines }: ParsedYamlDocument, file: string): MesoError | undefined {
  let found: MesoError | undefined;
  const report = (offset: number | undefined, why: string) => {
    found = yamlErrorAtOffset({ file, lines }, offset ?? 0, why);
    return visit.BREAK;
  };
  visit(document, {
    Pair(_, { key }, ancestors) {
      const parent = ancestors.at(-1);
      if (isMap(key) && key.flow && isMap(parent) && parent.flow)
        return report(parent.range?.[0], '"{{" starts a template placeholder: render the template, or quote the value');
      if (!isScalar(key) || typeof key.value !== 'string') return undefined;
      if (key.type === 'PLAIN' && /^\/\/.*\s/.test(key.value))
        return report(key.range?.[0], '"//" does not start a comment in JSON or YAML: remove the comment, or use "#"');
      return key.value.startsWith('x-') ? visit.SKIP : undefined;
    },
  });
  return found;
}

/** Resolves aliases and checks that keys are unique. */
function resolveIn(
  documents: readonly Document[],
  source: Parameters<typeof yamlErrorAtOffset>[0],
  maxAdded?: ExpandedSize,
): void {
  const fail = (offset: number | undefined, why: string): never => {
    throw offset === undefined
      ? new MesoError('BAD_INPUT', `${source.file}: ${why}`)
      : yamlErrorAtOffset(source, offset, why);
  };
  resolveAliases(documents, fail, maxAdded);
}

/** Builds a BAD_INPUT error for a text offset, such as `cluster.yaml line 3, column 5: ...`. */
export function yamlErrorAtOffset(
  { file, lines }: { readonly file: string; readonly lines: LineCounter },
  offset: number,
  why: string,
): MesoError {
  const { col: column, line } = lines.linePos(offset);
  const details = { file, line, column };
  return new MesoError('BAD_INPUT', withPosition(why, details), { details });
}
