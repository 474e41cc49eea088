/**
 * Building blocks of the Zod schemas. API schemas are lenient, as Marathon clients need: null means absent, and unknown
 * keys are ignored. Definition files are checked more strictly, so each schema has both variants. Pure.
 */
import { z } from 'zod';
import { findNearest, typoDistance } from '../../../base/text/nearest.js';
import type { FieldError, FieldPath } from '../spec-errors.js';

export interface SchemaFactory {
  /** Returns an object schema with these fields. */
  fields<Shape extends z.ZodRawShape>(shape: Shape): z.ZodPreprocess<z.ZodObject<Shape>>;
}

/** Whether a key is a user extension (`x-*`), which is always allowed. */
const isFree = (key: string): boolean => key.startsWith('x-');

export const lenientSchemaFactory: SchemaFactory = {
  fields: <Shape extends z.ZodRawShape>(shape: Shape) =>
    z.preprocess((value) => withoutKeys(value, (_, item) => item === null), z.object(shape) as z.ZodObject<Shape>),
};

/** Schema factory that rejects all unknown keys. Used for mesoctl's short forms. */
export const strictSchemaFactory: SchemaFactory = strictExcept(() => false);

/**
 * Schema factory for files, which may target a product that ignores unknown keys. Rejects an unknown key only if it
 * looks like a typo of an absent key. Other unknown keys are dropped and reported by `unknownKeyWarnings`.
 */
export const typoCheckingSchemaFactory: SchemaFactory = strictExcept((key, known, object) => {
  const meant = likelyMeant(key, known);
  return meant === undefined || Object.hasOwn(object, meant);
});

/**
 * Like `strictSchemaFactory`, but also rejects unknown keys whose value is null. `advise` returns the error message for
 * an unknown key, or undefined for the default message.
 */
export function advisingSchemaFactory(advise: KeyAdvisor): SchemaFactory {
  return strictExcept(() => false, advise);
}

type KeyAdvisor = (key: string, known: readonly string[]) => string | undefined;

function strictExcept(
  isTolerated: (key: string, known: readonly string[], object: object) => boolean,
  advise?: KeyAdvisor,
): SchemaFactory {
  return {
    fields: <Shape extends z.ZodRawShape>(shape: Shape) => {
      const known = Object.keys(shape);
      const explain = (key: string) => advise?.(key, known) ?? unknownKey(key, likelyMeant(key, known), known);
      // Use a catch-all that always fails. Unlike a strict object, it reports each unknown key at its own path.
      const refusal = z.unknown().refine(() => false, { error: ({ path }) => explain(String(path?.at(-1))) });
      const object = z.object(shape).catchall(refusal).meta({ additionalProperties: false });
      const isLeftOut = (key: string, item: unknown, parent: object) => {
        if (Object.hasOwn(shape, key)) return item === null;
        // With `advise`, keep unknown null keys so that they are rejected. YAML reads `{cmd: echo a, b}` as a truncated
        // command plus the null key `b`.
        return isFree(key) || (item === null && advise === undefined) || isTolerated(key, known, parent);
      };
      return z.preprocess((value) => withoutKeys(value, isLeftOut), object as z.ZodObject as z.ZodObject<Shape>);
    },
  };
}

function withoutKeys(value: unknown, isLeftOut: (key: string, item: unknown, parent: object) => boolean): unknown {
  if (typeof value !== 'object' || value === null || Array.isArray(value)) return value;
  return Object.fromEntries(Object.entries(value).filter(([key, item]) => !isLeftOut(key, item, value)));
}

/** Maps field names from other tools to the ones to suggest. */
const ALIASES: Readonly<Record<string, string>> = {
  cmd: 'exec',
  command: 'cmd',
  count: 'instances',
  cron: 'schedule',
  depends_on: 'dependencies',
  healthcheck: 'health',
  name: 'id',
  replicas: 'instances',
  zone: 'timezone',
};
const MIN_BEGINNING = 3;
/** Maximum edit distance for a typo. Low enough that "maintainer" is not taken for "container". */
const MAX_TYPOS = 2;

export function likelyMeant(key: string, known: readonly string[]): string | undefined {
  const typed = key.toLowerCase();
  const alias = Object.hasOwn(ALIASES, typed) ? ALIASES[typed] : undefined;
  return (
    known.find((name) => name === alias || name.toLowerCase() === typed) ??
    known.find((name) => name.length >= MIN_BEGINNING && (typed.startsWith(name) || name.startsWith(typed))) ??
    findNearest(
      key,
      known.filter((name) => typoDistance(key, name) <= MAX_TYPOS),
    )
  );
}

export function unknownKey(key: string, meant: string | undefined, known: readonly string[]): string {
  const guess = meant === undefined ? `Valid keys: ${known.join(', ')}` : `Did you mean "${meant}"?`;
  return `unknown key "${key}". ${guess}`;
}

/* ---------------------------------------------------------------- values */

export const text = z.string();
export const nonEmptyText = z.string().min(1);
export const flag = z.boolean();
export const nonNegativeNumber = z.number().min(0);
export const count = z.int().min(0);
export const seconds = z.int().min(0);
export const fraction = z.number().min(0).max(1);
export const port = z.int().min(0).max(65535);
/** Schema of a port name, which is used in environment variable names and DNS names. */
export const portName = z
  .string()
  .regex(/^[a-z0-9]([-a-z0-9]*[a-z0-9])?$/, 'a port name must consist of a-z and 0-9, separated by "-"');
export const protocol = caseInsensitiveEnum(['tcp', 'udp', 'udp,tcp']);

/** Creates a case-insensitive enum schema, as in Marathon. Input is normalized to the case of `values`. */
export function caseInsensitiveEnum<const Values extends readonly string[]>(values: Values) {
  const canonical = new Map(values.map((value) => [value.toLowerCase(), value]));
  return z.preprocess(
    (given) => (typeof given === 'string' ? (canonical.get(given.toLowerCase()) ?? given) : given),
    z.enum(values),
  );
}

const PROTO = '__proto__';
/** Temporary substitute for the key `__proto__`, which Zod records drop although it is a valid name here. */
const STAND_IN = `${PROTO}\0`;

/** Returns the schema of a map with arbitrary keys, such as environment variables or labels. */
export function mapSchema<Value extends z.ZodType>(value: Value, key = z.string()) {
  const named = z.record(key, value);
  return z
    .preprocess((given) => renamed(given, PROTO, STAND_IN), named)
    .transform((read) => renamed(read, STAND_IN, PROTO));
}

function renamed<Given>(given: Given, from: string, to: string): Given {
  if (typeof given !== 'object' || given === null || !Object.hasOwn(given, from)) return given;
  return Object.fromEntries(Object.entries(given).map(([name, item]) => [name === from ? to : name, item])) as Given;
}

export const stringMap = mapSchema(z.string());

/* ---------------------------------------------------------------- what is wrong */

export function parseWithSchema<Read>(shape: z.ZodType<Read>, value: unknown): Read | readonly FieldError[] {
  const read = shape.safeParse(value, { error: messageFor });
  return read.success ? read.data : read.error.issues.flatMap(fieldErrorsOf);
}

/**
 * Like `parseWithSchema`, but coerces a file's scalars to the expected type: `1.10` and `0800` may be strings, and `"3"` a
 * number. `textAt` returns the source text of the scalar at a path, or undefined if there is none.
 */
export function parseWithCoercion<Read>(
  shape: z.ZodType<Read>,
  value: unknown,
  textAt: (path: FieldPath) => string | undefined,
): Read | readonly FieldError[] {
  let meant = value;
  const first = shape.safeParse(value, { error: messageFor });
  if (first.success) return first.data;
  const copies = new Set<unknown>();
  for (const issue of first.error.issues.flatMap(withinUnion)) {
    const path = fieldPathOf(issue);
    const item = coerce(textAt(path), kindsWanted(issue));
    if (item !== undefined) meant = withAt(meant, path, item, copies);
  }
  const second = shape.safeParse(meant, { error: messageFor });
  return second.success ? second.data : second.error.issues.flatMap(withinUnion).flatMap(fieldErrorsOf);
}

/**
 * Replaces a generic union error with the errors of the alternative that matches the value's type, if exactly one does.
 */
function withinUnion(issue: z.core.$ZodIssue): readonly z.core.$ZodIssue[] {
  if (issue.code !== 'invalid_union') return [issue];
  const [only, other] = issue.errors.filter((issues) => !issues.some(isTypeMismatch));
  if (only === undefined || other !== undefined) return [issue];
  return only.flatMap(withinUnion).map((inner) => ({ ...inner, path: [...issue.path, ...inner.path] }));
}

function isTypeMismatch({ code, path }: z.core.$ZodIssue): boolean {
  return path.length === 0 && (code === 'invalid_type' || code === 'invalid_value');
}

function kindsWanted(issue: z.core.$ZodIssue): readonly string[] {
  if (issue.code === 'invalid_type') return [issue.expected];
  if (issue.code !== 'invalid_union') return [];
  return issue.errors.flatMap(([error]) => (error?.path.length === 0 ? kindsWanted(error) : []));
}

function coerce(text: string | undefined, kinds: readonly string[]): string | number | boolean | undefined {
  if (text === undefined) return undefined;
  if (kinds.includes('string')) return text;
  if (kinds.some((kind) => kind === 'number' || kind === 'int'))
    return /^\d+(\.\d+)?$/.test(text.trim()) ? Number(text) : undefined;
  return kinds.includes('boolean') && /^(true|false)$/i.test(text.trim()) ? /^t/i.test(text.trim()) : undefined;
}

/**
 * Returns a copy of `value` with `item` at the given path. Containers in `copies` were made by earlier calls and are
 * mutated in place, so each is copied only once.
 */
function withAt(value: unknown, [step, ...rest]: FieldPath, item: unknown, copies: Set<unknown>): unknown {
  if (step === undefined) return item;
  const copy = (copies.has(value) ? value : shallowCopy(value)) as Record<string | number, unknown>;
  copies.add(copy);
  // An assignment would not create a key named `__proto__`.
  const changed = {
    value: withAt(copy[step], rest, item, copies),
    enumerable: true,
    writable: true,
    configurable: true,
  };
  return Object.defineProperty(copy, step, changed);
}

function shallowCopy(value: unknown): object {
  return Array.isArray(value) ? [...value] : { ...(value as object) };
}

function fieldPathOf({ path }: z.core.$ZodIssue): FieldPath {
  return path.map((step) => (typeof step === 'number' ? step : step === STAND_IN ? PROTO : String(step)));
}

function fieldErrorsOf(issue: z.core.$ZodIssue): FieldError[] {
  const at = fieldPathOf(issue);
  if (issue.code !== 'unrecognized_keys') return [{ at, why: issue.message }];
  return issue.keys.map((key) => ({ at: [...at, key], why: `unknown key "${key}"` }));
}

/** The message for a required key that is absent. */
export const MISSING_KEY_MESSAGE = 'is required';

const KINDS: Readonly<Record<string, string>> = {
  string: 'text',
  number: 'a number',
  int: 'a whole number',
  boolean: 'true or false',
  array: 'a list',
  object: 'an object with keys and values',
  record: 'an object with keys and values',
};

function messageFor(issue: z.core.$ZodRawIssue): string | undefined {
  switch (issue.code) {
    case 'invalid_type':
      return issue.input === undefined ? MISSING_KEY_MESSAGE : `must be ${KINDS[issue.expected] ?? issue.expected}`;
    case 'invalid_value':
      return `must be ${issue.values.length > 1 ? 'one of ' : ''}${issue.values.map(String).join(', ')}`;
    case 'too_small':
      if (issue.origin === 'string') return 'must not be empty';
      if (issue.origin === 'array') return `must have ${issue.minimum} or more items`;
      return `must be ${issue.minimum} or more`;
    case 'too_big':
      if (issue.origin === 'string') return `must have at most ${issue.maximum} characters`;
      if (issue.origin === 'array') return `must have at most ${issue.maximum} items`;
      return `must be ${issue.maximum} or less`;
    case 'invalid_key':
      return issue.issues[0]?.message;
    case 'invalid_union': {
      if (Array.isArray(issue.options)) return `must be one of ${issue.options.join(', ')}`;
      const kinds = (issue.errors ?? []).flatMap(([first]) => (first?.path.length === 0 ? first.message : []));
      return [...new Set(kinds)].join(', or ') || undefined;
    }
    default:
      return undefined;
  }
}
