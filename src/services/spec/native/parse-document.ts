/** Checks a native document against its schema. Pure. */
import { isJsonObject } from '../../../base/json-object.js';
import { parseWithCoercion } from '../schemas/schema.js';
import type { FieldError, FieldPath } from '../spec-errors.js';
import { documentSchemas, type NativeDocument } from './document-schema.js';
import { nativeKeyMeant } from './key-advice.js';
import { type Json, valueAt } from './request-draft.js';

/** Returns the source text of the scalar at a path, so that `1.10` and `0800` stay as they were written. */
export type TextAt = (path: FieldPath) => string | undefined;

export interface ParsedDocument {
  /** After errors, this is the valid rest of the document, or undefined if the rules would misjudge that rest. */
  readonly document: NativeDocument | undefined;
  readonly errors: readonly FieldError[];
}

/** The keys on which the rules of other keys depend. */
const CONTEXT_KEYS = 'name containers image cmd args ports network scope array after marathon metronome'.split(' ');

/** A document of the older format has `id`, and may have an unknown key named `kind`. */
export function isNativeDocument(value: unknown): boolean {
  if (!isJsonObject(value) || value.kind === undefined) return false;
  return value.id === undefined || (typeof value.kind === 'string' && Object.hasOwn(documentSchemas, value.kind));
}

export function parseDocument(value: unknown, textAt?: TextAt): ParsedDocument {
  const kind = valueAt(value, ['kind']);
  if (kind !== 'app' && kind !== 'pod' && kind !== 'job')
    return { document: undefined, errors: [{ at: ['kind'], why: 'must be app, pod or job' }] };
  const parse = (input: unknown) =>
    parseWithCoercion<NativeDocument>(
      documentSchemas[kind],
      input,
      (at) => textAt?.(at) ?? scalarTextOf(valueAt(input, at)),
    );
  const read = parse(value);
  if ('kind' in read) return { document: read, errors: [] };
  const paths = read.map(({ at }) => at.slice(0, at[0] === 'containers' && at.length > 2 ? 3 : 1));
  const known = [...Object.keys(documentSchemas[kind === 'job' ? kind : 'app'].out.shape), 'containers'];
  const meant = paths.map((at) => nativeKeyMeant(String(at.at(-1)), known) ?? '');
  if (meant.some((key) => CONTEXT_KEYS.includes(key))) return { document: undefined, errors: read };
  // The limits are compared with `cpus` and `mem`.
  const limits = paths.filter((_, i) => meant[i] === 'cpus' || meant[i] === 'mem').map((at) => at.with(-1, 'limits'));
  const rest = parse(withoutPaths(value as Json, new Set([...paths, ...limits].map((at) => JSON.stringify(at)))));
  return { document: 'kind' in rest ? rest : undefined, errors: read };
}

/** Returns a number, boolean or string as text, and undefined for any other value. */
export function scalarTextOf(value: unknown): string | undefined {
  return typeof value === 'object' || value === undefined ? undefined : String(value);
}

/** Removes keys of the document and of its containers. `paths` holds their paths as JSON. */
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
