/** Checks the syntax and the keys of a definition while the user types. The master's review has the last word. */
import type { OutputUnit, Schema, SchemaObject } from '@cfworker/json-schema';
import { findNearest } from '../../../../base/text/nearest.js';
import { type Document, isMap, isScalar, isSeq, type Node, parseAllDocuments } from '../../../../base/text/yaml.js';
import {
  childOf,
  findDocumentSchema,
  findSchemasAt,
  type KeyPath,
  listKeys,
  listValues,
  type SchemaName,
  validator,
} from './definition-schema.js';
import { MAX_PARSED_CHARS, toPlainValue } from './yaml-limits.js';

export interface TextProblem {
  readonly from: number;
  readonly to: number;
  readonly message: string;
}

const MAX_PROBLEMS = 50;
/** The keywords that only repeat that a nested schema has failed. */
const WRAPPERS = new Set(
  '$ref if anyOf items properties additionalProperties patternProperties propertyNames'.split(' '),
);
/** The keywords by which an alternative says that the value has another form. */
const MISMATCHES = new Set(['type', 'const', 'enum']);
const TYPE_NAMES: Readonly<Record<string, string>> = {
  array: 'a list',
  integer: 'a whole number',
  number: 'a number',
  object: 'a map',
  string: 'text',
  size: 'a size such as 512M',
  duration: 'a duration such as 30s',
  percentage: 'a percentage such as 50%',
};

/** Returns the problems of `text` in the order of their positions. Without `name`, it checks only the syntax. */
export function checkKeys(text: string, name: SchemaName | undefined): readonly TextProblem[] {
  if (text.length > MAX_PARSED_CHARS) return [];
  const documents = parseAllDocuments(text.replaceAll('\u00A0', ' '), { merge: true, prettyErrors: false });
  return [...documents]
    .flatMap((document) => checkDocument(document, name))
    .map(({ from, message, to }) => ({ from: Math.min(from, text.length), to: Math.min(to, text.length), message }))
    .sort((left, right) => left.from - right.from)
    .slice(0, MAX_PROBLEMS);
}

function checkDocument(document: Document, name: SchemaName | undefined): readonly TextProblem[] {
  if (document.errors.length > 0) return document.errors.map(({ message, pos: [from, to] }) => ({ from, to, message }));
  const value = toPlainValue(document);
  const schema = name === undefined || value == null ? undefined : findDocumentSchema(value, name);
  if (schema === undefined) return [];
  return selectCauses(validator.validateAt(value, schema).errors).flatMap((error) => {
    const path = error.instanceLocation.split('/').slice(1).map(decodePointerStep);
    // An empty value is either still being typed, or read as empty text.
    if (error.keyword !== 'false' && path.reduce(childOf, value) === null) return [];
    const [from = 0, to = 0] = findKeyNode(document, path)?.range ?? [];
    return { from, to, message: describeError(error, schema, value, path) };
  });
}

/** Returns one error for each mistake. Of several alternatives, the one whose form the value has explains it best. */
function selectCauses(errors: readonly OutputUnit[]): readonly OutputUnit[] {
  const causes = errors.filter(({ keyword }) => !WRAPPERS.has(keyword)).slice(0, 10 * MAX_PROBLEMS);
  return causes.filter(({ instanceLocation: at, keyword }, index) => {
    const explainsBetter = (other: OutputUnit, otherIndex: number) =>
      other.instanceLocation.startsWith(`${at}/`) ||
      (other.instanceLocation === at && (otherIndex < index || !MISMATCHES.has(other.keyword)));
    return !MISMATCHES.has(keyword) || !causes.some(explainsBetter);
  });
}

function describeError(error: OutputUnit, schema: Schema, value: unknown, path: KeyPath): string {
  const prefix = path.length === 0 ? '' : `${path.join('.')}: `;
  if (error.keyword === 'false') {
    const known = listKeys(findSchemasAt(schema, value, path.slice(0, -1)));
    const nearest = findNearest(path.at(-1) ?? '', [...known.keys()]);
    return `${prefix}unknown key${nearest === undefined ? '' : `. Did you mean "${nearest}"?`}`;
  }
  if (path.at(-3) === 'env' && path.at(-1) === 'secret' && path.reduce(childOf, value) === '')
    return `Choose a secret for ${path.at(-2)}`;
  if (error.keyword === 'required') return `${prefix}the key "${childOf(error.params, 'missingProperty')}" is missing`;
  const forms = MISMATCHES.has(error.keyword) ? listForms(findSchemasAt(schema, value, path)) : [];
  return prefix + (forms.length === 0 ? error.error : `expected ${forms.join(' or ')}`);
}

function listForms(schemas: readonly SchemaObject[]): readonly string[] {
  const open = schemas.filter((one) => listValues([one]).length === 0);
  const types = open.flatMap(({ title, type }) => TYPE_NAMES[title] ?? TYPE_NAMES[[type].flat()[0] ?? ''] ?? []);
  return [...new Set(types), ...listValues(schemas).map((text) => `"${text}"`)];
}

function decodePointerStep(step: string): string {
  return decodeURIComponent(step).replaceAll('~1', '/').replaceAll('~0', '~');
}

/** Returns the key or list item at `path`, or its deepest ancestor. For the whole document, it returns the first key. */
function findKeyNode({ contents }: Document, path: KeyPath): Node | undefined {
  let parent: unknown = contents;
  let found = isMap(contents) ? contents.items[0]?.key : contents;
  for (const step of path) {
    const pair = isMap(parent)
      ? parent.items.find(({ key }) => isScalar(key) && String(key.value) === step)
      : undefined;
    parent = isSeq(parent) ? parent.items[Number(step)] : pair?.value;
    found = pair?.key ?? parent ?? found;
  }
  return (found ?? undefined) as Node | undefined;
}
