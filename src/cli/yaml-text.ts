/** YAML and JSON as people write and paste it; what cannot be read is told with its line and column. Pure. */

import { MesoError } from '../base/error.js';
import { type Document, isScalar, LineCounter, parseAllDocuments, parseDocument } from './yaml.js';
import { resolveAliases } from './yaml-aliases.js';

export interface YamlText {
  readonly document: Document;
  readonly lines: LineCounter;
}

/** The document has no aliases: each is replaced by its node. `file`: what people call it. Throws BAD_INPUT. */
export function parseYamlText(text: string, file: string): YamlText {
  // Pages and chats put blanks that do not break into what is copied from them; YAML takes them for letters.
  const written = parseYaml(text.replaceAll('\u00A0', ' '), file, { uniqueKeys: false });
  resolveIn([written.document], { file, lines: written.lines });
  return written;
}

/** All documents that hold something; maps take in others by `<<`, and aliases are replaced by their nodes. Throws BAD_INPUT. */
export function parseYamlTexts(text: string, file: string): readonly YamlText[] {
  const lines = new LineCounter();
  const options = { lineCounter: lines, merge: true, prettyErrors: false, uniqueKeys: false };
  // Files that are joined by `cat` each bring their byte order mark; the parser would take it for a letter.
  const unmarked = text.replaceAll('\n\uFEFF', '\n');
  const documents = parseAllDocuments(unmarked.replaceAll('\u00A0', ' '), options);
  // An empty text is no document at all.
  if (!Array.isArray(documents)) return [];
  for (const { errors } of documents)
    for (const error of errors) throw faultAt({ file, lines }, error.pos[0], error.message);
  resolveIn(documents, { file, lines });
  const isEmpty = ({ contents }: Document) => contents === null || (isScalar(contents) && contents.value === null);
  return documents.filter((document) => !isEmpty(document)).map((document) => ({ document, lines }));
}

/** Every letter as it stands, for whoever writes the document back. `merge`: maps take in others by `<<`. */
export function parseYaml(text: string, file: string, { merge = false, uniqueKeys = true } = {}): YamlText {
  const lines = new LineCounter();
  const document = parseDocument(text, { lineCounter: lines, merge, prettyErrors: false, uniqueKeys });
  const [error] = document.errors;
  if (error === undefined) return { document, lines };
  const why = error.code === 'MULTIPLE_DOCS' ? 'a second document begins, and there is room for one' : error.message;
  throw faultAt({ file, lines }, error.pos[0], why);
}

/** This also checks that keys are unique. */
function resolveIn(documents: readonly Document[], source: Parameters<typeof faultAt>[0]): void {
  resolveAliases(documents, (offset, why) => {
    throw offset === undefined ? new MesoError('BAD_INPUT', `${source.file}: ${why}`) : faultAt(source, offset, why);
  });
}

/** `cluster.yaml line 3, column 5: ...` */
export function faultAt(
  { file, lines }: { readonly file: string; readonly lines: LineCounter },
  offset: number,
  why: string,
): MesoError {
  const { col: column, line } = lines.linePos(offset);
  const place = line === 0 ? '' : ` line ${line}, column ${column}`;
  return new MesoError('BAD_INPUT', `${file}${place}: ${why}`, { details: { file, line, column } });
}
