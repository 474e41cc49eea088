/** Parses app and job definitions from YAML or JSON text, and reports all errors with their line and column. Pure. */

import { getErrorMessage, MesoError } from '../../base/error.js';
import { isMap, isScalar, isSeq, type Node, type YAMLMap } from '../../base/text/yaml.js';
import {
  findForeignSyntax,
  type ParsedYamlDocument,
  parseYamlDocuments,
  yamlErrorAtOffset,
} from '../../base/text/yaml-text.js';
import type { FieldError, FieldPath } from '../spec/spec-errors.js';
import { formatWarning } from '../spec/warnings.js';
import { valueAt } from './native/draft-builder.js';
import { isNativeDocument } from './native/parse-document.js';
import { type AppOrJobDefinition, parseDefinitionDocument } from './read-files.js';

export interface DefinitionSource {
  /** File name for messages. */
  readonly file: string;
  readonly documents: readonly ParsedYamlDocument[];
  /** The directory of relative paths. For a pipe, it is the current one. */
  readonly directory: string;
  /** True for stdin, and for a pipe such as `<(COMMAND)`. */
  readonly isPiped: boolean;
  /** The directory in which the search for this file began. Undefined if the command line names the file. */
  readonly searchedFrom?: string;
}

export function isProjectSource({ documents }: DefinitionSource): boolean {
  return documents.some(({ document }) => document.get('kind') === 'project');
}

/** A document for `plan` and `apply`, together with the text or the flags from which it came. */
export interface SourceDocument {
  readonly value: Readonly<Record<string, unknown>>;
  /** Prefixes a message about a path in `value` with its origin, such as a file and line. */
  readonly locate: (at: FieldPath, message: string) => string;
}

/** A definition with the document that contains it. All definitions of a group share one `source`. */
export type LocatedDefinition = AppOrJobDefinition & { readonly source: SourceDocument };

/** Receives a warning that begins with the file, line and column. */
export type Warn = (warning: string) => void;

/** Maximum number of validation errors to print. */
export const MAX_REPORTED_ERRORS = 50;

/** Replaces each `{from: PATH}` in the `files` of one document. Only commands have one that reads files. */
export interface Inliner {
  readonly errors: readonly FieldError[];
  inline(value: unknown): unknown;
  /** Maps a field path in the result to the one in the document. */
  writtenPath(at: FieldPath): FieldPath;
}

/** Leaves `from` in place, so that validation rejects it. */
export const NO_LOCAL_FILES: Inliner = { errors: [], inline: (value) => value, writtenPath: (at) => at };

/** Parses the app and job definitions in a YAML file. Throws BAD_INPUT if any is invalid. */
export function parseDefinitions(...args: Parameters<typeof parseDefinitionFile>): readonly LocatedDefinition[] {
  const { definitions, projects } = parseDefinitionFile(...args);
  if (projects[0] === undefined) return definitions;
  throw new MesoError(
    'BAD_INPUT',
    projects[0].locate([], 'a project must be the only document of its file: deploy it with "mesoctl project deploy"'),
  );
}

/** Like `parseDefinitions`, but also accepts projects. */
export function parseDefinitionFile(
  yaml: string | readonly ParsedYamlDocument[],
  file: string,
  warn?: Warn,
  createInliner = () => NO_LOCAL_FILES,
): { readonly definitions: readonly LocatedDefinition[]; readonly projects: readonly SourceDocument[] } {
  const definitions: LocatedDefinition[] = [];
  const projects: SourceDocument[] = [];
  const errors: MesoError[] = [];
  let errorCount = 0;
  for (const written of typeof yaml === 'string' ? parseYamlDocuments(yaml, file) : yaml) {
    const { lines } = written;
    const inliner = createInliner();
    const value = inliner.inline(plainValue(written, file));
    const read = parseDefinitionDocument(value, (at) => {
      const text = textOf(nodeAt(written, inliner.writtenPath(at)));
      restoreText(value, at, text);
      return text;
    });
    const offsetOf = (at: FieldPath) => nodeAt(written, inliner.writtenPath(at), true)?.range?.[0] ?? 0;
    const locate = (at: FieldPath, why: string) => yamlErrorAtOffset({ file, lines }, offsetOf(at), why);
    const sources = new Map<unknown, SourceDocument>();
    const sourceAt = (base: FieldPath): SourceDocument => ({
      value: valueAt(value, base) as SourceDocument['value'],
      locate: (at, why) => locate([...base, ...at], formatWarning({ at, why })).message,
    });
    projects.push(...read.projects.map(sourceAt));
    for (const definition of read.definitions) {
      // Each item of a top-level list is a document.
      const firstKey = definition.at.findIndex((step) => typeof step === 'string');
      const base = firstKey < 0 ? definition.at : definition.at.slice(0, firstKey);
      const source = sources.get(valueAt(value, base)) ?? sourceAt(base);
      sources.set(source.value, source);
      definitions.push({ ...definition, source });
    }
    for (const warning of read.warnings) warn?.(locate(warning.at, formatWarning(warning)).message);
    const found = [
      ...inliner.errors,
      ...read.errors,
      ...read.definitions.flatMap(({ at, json }) => validateArrayCommas(written, 'run' in json ? [...at, 'run'] : at)),
    ].sort((left, right) => offsetOf(left.at) - offsetOf(right.at));
    const foreign = found.length > 0 ? findForeignSyntax(written, file) : undefined;
    if (foreign !== undefined) throw foreign;
    errorCount += found.length;
    for (const { at, why } of found.slice(0, MAX_REPORTED_ERRORS - errors.length))
      errors.push(locate(at, formatWarning({ at: nativePathOf(value, inliner.writtenPath(at)), why })));
  }
  const [first] = errors;
  if (first === undefined) return { definitions, projects };
  // An error in the entry of a directory is found once for each of its files.
  const shown = [...new Set(errors.map(({ message }) => message))];
  if (errorCount > MAX_REPORTED_ERRORS) shown.push(`and ${errorCount - MAX_REPORTED_ERRORS} more`);
  throw new MesoError('BAD_INPUT', shown.join('\n'), { details: first.details });
}

/**
 * Returns the path to show in an error: `at` relative to its native document, without leading list indexes. The path is
 * empty for the older format.
 */
function nativePathOf(value: unknown, at: FieldPath): FieldPath {
  if (Array.isArray(value)) return nativePathOf(value[Number(at[0])], at.slice(1));
  return isNativeDocument(value) ? at : [];
}

/**
 * Replaces a parsed scalar with its source text where a string is expected, such as `1.10` or `0800`. The scheduler
 * receives only JSON, which would lose that spelling.
 */
function restoreText(root: unknown, at: FieldPath, text: string | undefined): void {
  const [parent, key, value] = [valueAt(root, at.slice(0, -1)), at.at(-1), valueAt(root, at)];
  const isScalarValue = value === null || typeof value === 'number' || typeof value === 'boolean';
  if (text !== undefined && key !== undefined && isScalarValue && String(value) !== text)
    Object.defineProperty(parent, key, { value: text });
}

/** YAML reads `{array: 1,5}` as the array `1` and an empty key `5`, which would silently drop indexes. */
function validateArrayCommas(written: ParsedYamlDocument, at: FieldPath): FieldError[] {
  const run = nodeAt(written, at);
  const keys = isMap(run) && run.flow ? [...pairsOf(run).keys()] : [];
  if (!keys.includes('array') || !/^\d/.test(keys[keys.indexOf('array') + 1] ?? '')) return [];
  return [{ at: [...at, 'array'], why: 'a comma ends a value inside { }: quote the indexes, as in array: "1,5"' }];
}

export function plainValue({ document, lines }: ParsedYamlDocument, file: string): unknown {
  try {
    return document.toJS();
  } catch (error) {
    // This happens, for example, if a `<<` merge key refers to a value that is not a map.
    throw yamlErrorAtOffset({ file, lines }, document.contents?.range?.[0] ?? 0, getErrorMessage(error));
  }
}

/**
 * Returns the YAML node at a field path, or its deepest existing ancestor. With `isNearest`, it returns the key node
 * instead of the value, to position an error.
 */
export function nodeAt({ document }: ParsedYamlDocument, location: FieldPath, isNearest = false): Node | undefined {
  let node = document.contents as Node | null | undefined;
  let named = node;
  for (const step of location) {
    if (isMap(node)) {
      const pair = pairsOf(node).get(String(step));
      if (pair === undefined) break;
      named = pair.key as Node;
      node = pair.value as Node | null;
    } else if (isSeq(node)) {
      node = node.items[Number(step)] as Node | null | undefined;
      named = node;
    } else break;
  }
  return (isNearest ? named : node) ?? undefined;
}

type Pairs = ReadonlyMap<string | undefined, YAMLMap['items'][number]>;

const pairsByMap = new WeakMap<YAMLMap, Pairs>();

/**
 * Returns a map's pairs by key, including those merged with `<<`. The result is cached, because a file may need a
 * lookup for each of its values.
 */
export function pairsOf(map: YAMLMap): Pairs {
  const cached = pairsByMap.get(map);
  if (cached !== undefined) return cached;
  const pairs = new Map(map.items.map((pair) => [textOf(pair.key as Node), pair]));
  const merged = pairs.get('<<')?.value;
  for (const source of isSeq(merged) ? merged.items : [merged])
    if (isMap(source)) for (const [key, pair] of pairsOf(source)) if (!pairs.has(key)) pairs.set(key, pair);
  pairsByMap.set(map, pairs);
  return pairs;
}

/** Returns a scalar's source text, regardless of its YAML type. An empty or null value gives an empty string. */
function textOf(node: Node | undefined): string | undefined {
  if (!isScalar(node)) return undefined;
  return node.value === null ? '' : (node.source ?? String(node.value));
}
