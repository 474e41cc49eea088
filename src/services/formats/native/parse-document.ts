/** Checks a native document against its schema. Pure. */

import type { z } from 'zod';
import { isJsonObject } from '../../../base/json-object.js';
import { MAX_SERVICES } from '../../spec/project-spec.js';
import { parseWithCoercion } from '../../spec/schemas/schema.js';
import type { FieldError, FieldPath } from '../../spec/spec-errors.js';
import { prefixWarningPaths } from '../../spec/warnings.js';
import {
  documentSchemas,
  type NativeDocument,
  type ProjectDocument,
  projectSchema,
  type ServiceDocument,
  serviceSchemas,
} from './document-schema.js';
import { type Json, valueAt } from './draft-builder.js';
import { nativeKeyMeant } from './key-advice.js';

/** Returns the source text of the scalar at a path, so that `1.10` and `0800` stay as they were written. */
export type TextAt = (path: FieldPath) => string | undefined;

export interface ParsedDocument<Document = NativeDocument> {
  /** The document without its invalid keys. Undefined if validating the remainder would report misleading errors. */
  readonly document: Document | undefined;
  readonly errors: readonly FieldError[];
}

/**
 * Keys that the validation of other keys depends on. If any of them is invalid, validation stops after the schema
 * check.
 */
const CONTEXT_KEYS = 'name containers image build cmd args ports network scope array after marathon metronome'.split(
  ' ',
);
const KINDS: readonly unknown[] = ['project', ...Object.keys(documentSchemas)];

/**
 * Whether the value is in the native format. `kind` alone does not prove it, because a document of the older format
 * (with `id`) may use that key for an unrelated value.
 */
export function isNativeDocument(value: unknown): boolean {
  return isJsonObject(value) && value.kind !== undefined && (value.id === undefined || KINDS.includes(value.kind));
}

export function isProjectDocument(value: unknown): boolean {
  return valueAt(value, ['kind']) === 'project';
}

export function parseDocument(value: unknown, textAt?: TextAt): ParsedDocument {
  return parseWorkload<NativeDocument>(documentSchemas, valueAt(value, ['kind']), value, textAt);
}

/**
 * Checks a project and its services against their schemas. A service too invalid for further validation is left out of
 * the document.
 */
export function parseProject(value: Json, textAt?: TextAt): ParsedDocument<ProjectDocument> {
  const written = Object.entries(isJsonObject(value.services) ? value.services : {});
  const outline = Object.fromEntries(written.map(([name, service]) => [name, isJsonObject(service) ? {} : service]));
  const top = parseValidPart(projectSchema, { ...value, ...(written.length > 0 && { services: outline }) }, textAt, {
    known: Object.keys(projectSchema.out.shape),
    context: ['name', 'services', 'volumes'],
  });
  const errors = [...top.errors];
  const services = written.slice(0, MAX_SERVICES).flatMap(([name, service]) => {
    if (!isJsonObject(service)) return [];
    const at = ['services', name];
    const own = parseWorkload<ServiceDocument>(serviceSchemas, service.kind ?? 'app', service, (path) =>
      textAt?.([...at, ...path]),
    );
    errors.push(...prefixWarningPaths(at, own.errors));
    return own.document === undefined ? [] : [[name, own.document] as const];
  });
  return { document: top.document && { ...top.document, services: Object.fromEntries(services) }, errors };
}

function parseWorkload<Document>(
  schemas: Readonly<Record<NativeDocument['kind'], z.ZodType<Document>>>,
  kind: unknown,
  value: unknown,
  textAt: TextAt | undefined,
): ParsedDocument<Document> {
  if (kind !== 'app' && kind !== 'pod' && kind !== 'job') {
    const why = `must be ${schemas === (documentSchemas as object) ? 'project, ' : ''}app, pod or job`;
    return { document: undefined, errors: [{ at: ['kind'], why }] };
  }
  const known = [...Object.keys(documentSchemas[kind === 'job' ? kind : 'app'].out.shape), 'containers'];
  return parseValidPart(schemas[kind], value as Json, textAt, { known, context: CONTEXT_KEYS });
}

function parseValidPart<Document>(
  schema: z.ZodType<Document>,
  value: Json,
  textAt: TextAt | undefined,
  { context, known }: Readonly<Record<'context' | 'known', readonly string[]>>,
): ParsedDocument<Document> {
  const parse = (input: unknown): ParsedDocument<Document> => {
    const read = parseWithCoercion(schema, input, (at) => textAt?.(at) ?? scalarTextOf(valueAt(input, at)));
    return Array.isArray(read) ? { document: undefined, errors: read } : { document: read as Document, errors: [] };
  };
  const whole = parse(value);
  const paths = whole.errors.map(({ at }) => at.slice(0, at[0] === 'containers' && at.length > 2 ? 3 : 1));
  const meant = paths.map((at) => nativeKeyMeant(String(at.at(-1)), known) ?? '');
  if (paths.length === 0 || meant.some((key) => context.includes(key))) return whole;
  // If `cpus` or `mem` is invalid, remove `limits` too, because it is validated against them.
  const limits = paths.filter((_, i) => meant[i] === 'cpus' || meant[i] === 'mem').map((at) => at.with(-1, 'limits'));
  const rest = parse(withoutPaths(value, new Set([...paths, ...limits].map((at) => JSON.stringify(at)))));
  return { document: rest.document, errors: whole.errors };
}

/** Returns a number, boolean or string as text, and undefined for any other value. */
export function scalarTextOf(value: unknown): string | undefined {
  return typeof value === 'object' || value === undefined ? undefined : String(value);
}

/** Returns the document without the top-level and container keys whose JSON-encoded paths are in `paths`. */
function withoutPaths(fields: Json, paths: ReadonlySet<string>, at: FieldPath = []): Json {
  const kept = Object.entries(fields).filter(([key]) => !paths.has(JSON.stringify([...at, key])));
  const descends = (key: string) => (at.length === 0 ? key === 'containers' : at.length === 1);
  return Object.fromEntries(
    kept.map(([key, value]) => [
      key,
      descends(key) && isJsonObject(value) ? withoutPaths(value, paths, [...at, key]) : value,
    ]),
  );
}
