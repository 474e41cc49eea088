/** Collects the errors of a native document while it is expanded to a draft, and maps the draft's paths back to the document. Pure. */
import { isJsonObject } from '../../../base/json-object.js';
import type { TeamDefaults } from '../../spec/account-defaults.js';
import type { FieldError, FieldPath } from '../../spec/spec-errors.js';

export type Json = Readonly<Record<string, unknown>>;

/** Maps draft keys to the native document keys that they come from, where the names differ. */
const NATIVE_KEYS: ReadonlyMap<string | number, string> = new Map(
  Object.entries({
    id: 'name',
    instances: 'members',
    hostUser: 'host_user',
    docker: 'image',
    pullConfig: 'pull_secret',
    pull_secret: 'image',
    shell: 'cmd',
    environment: 'env',
    resourceLimits: 'limits',
    rateLimits: 'limits',
    artifacts: 'fetch',
    uri: 'url',
    networks: 'network',
    portDefinitions: 'ports',
    portMappings: 'ports',
    timeoutSeconds: 'timeout',
    mode: 'read_only',
    tmpfs: 'volumes',
    upgradeStrategy: 'rollout',
    upgrade: 'rollout',
    maximumOverCapacity: 'max_extra',
  }),
);

export class DraftBuilder {
  readonly errors: FieldError[] = [];
  readonly #document: Json;
  readonly #origins = new WeakMap<object, FieldPath>();
  /** Maps the JSON-encoded draft path of each `marathon` or `metronome` setting to its path in the document. */
  readonly #foreignPaths = new Map<string, FieldPath>();

  constructor(
    document: Json,
    readonly team?: TeamDefaults,
  ) {
    this.#document = document;
  }

  fail(at: FieldPath, why: string): undefined {
    this.errors.push({ at, why });
  }

  /** Records that a part of the draft was made from the value at `at` in the document. */
  from<Part extends object>(at: FieldPath, part: Part): Part {
    this.#origins.set(part, at);
    return part;
  }

  /**
   * Merges `foreign`, the `marathon` or `metronome` settings at document path `from`, into the draft value `own`.
   * Objects are merged, and lists are appended.
   */
  overlay<Own>(own: Own, foreign: unknown, from: FieldPath, at?: FieldPath): Own;
  overlay(own: unknown, foreign: unknown, from: FieldPath, at: FieldPath = []): unknown {
    if (foreign === undefined) return own;
    if (Array.isArray(own) && Array.isArray(foreign))
      return [
        ...own,
        ...foreign.map((item, i) => this.overlay(undefined, item, [...from, i], [...at, own.length + i])),
      ];
    if (isJsonObject(own) && isJsonObject(foreign)) {
      const entries = Object.entries(foreign).map(([key, value]) => [
        key,
        this.overlay(own[key], value, [...from, key], [...at, key]),
      ]);
      return { ...own, ...Object.fromEntries(entries) };
    }
    if (own !== undefined && own !== foreign) this.fail(from, 'a native key also sets this: remove one of the two');
    this.#foreignPaths.set(JSON.stringify(at), from);
    return foreign;
  }

  /** Translates the path and message of an error or warning from `draft` to the native document. */
  toNative({ at, native, why }: FieldError, draft: object): FieldError {
    let [part, base, rest]: [unknown, FieldPath, FieldPath] = [draft, [], at];
    for (const [i, step] of at.entries()) {
      const foreign = this.#foreignPaths.get(JSON.stringify(at.slice(0, i + 1)));
      if (foreign !== undefined) return { at: [...foreign, ...at.slice(i + 1)], why };
      part = valueAt(part, [step]);
      const origin = typeof part === 'object' && part !== null ? this.#origins.get(part) : undefined;
      if (origin !== undefined) [base, rest] = [origin, at.slice(i + 1)];
    }
    // The document is flatter than the draft, so skip path segments that do not exist in the document.
    const path = [...base];
    for (const step of rest) {
      const own = [step, NATIVE_KEYS.get(step) ?? step].find(
        (key) => valueAt(this.#document, [...path, key]) !== undefined,
      );
      if (own !== undefined) path.push(own);
    }
    return { at: path, why: native ?? why };
  }
}

export function valueAt(value: unknown, [step, ...rest]: FieldPath): unknown {
  if (step === undefined) return value;
  const hasStep = typeof value === 'object' && value !== null && Object.hasOwn(value, step);
  return hasStep ? valueAt((value as Json)[step], rest) : undefined;
}

/** Returns the items of a key that takes one item or a list, with their paths. */
export function itemsOf<Item>(value: Item | readonly Item[] | undefined, at: FieldPath): [Item, FieldPath][] {
  if (Array.isArray(value)) return value.map((item, i) => [item, [...at, i]]);
  return value === undefined ? [] : [[value as Item, at]];
}

/** Returns a single item unwrapped, several items as a list, and undefined for none. The inverse of `itemsOf`. */
export function oneOrList<Item>(items: readonly Item[]): Item | Item[] | undefined {
  return items.length > 1 ? [...items] : items[0];
}

/**
 * Removes the keys whose value is undefined, null, an empty list or an empty object, and those that equal their entry
 * in `defaults`.
 */
export function compact<Fields extends object>(fields: Fields, defaults: Json = {}): Fields {
  const isSet = ([key, value]: [string, unknown]) =>
    value !== undefined &&
    value !== defaults[key] &&
    !(typeof value === 'object' && Object.keys(value ?? {}).length === 0);
  return Object.fromEntries(Object.entries(fields).filter(isSet)) as Fields;
}

/** Returns the short form `fields[key]` if `key` is the object's only key, and otherwise the object itself. */
export function shorten<Fields extends object, Key extends keyof Fields>(fields: Fields, key: Key) {
  return Object.keys(fields).length === 1 ? (fields[key] ?? fields) : fields;
}
