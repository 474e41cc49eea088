/** Applies a service's `x-mesoctl` overrides, in the native format or the older format (without `kind`). Pure. */
import type { z } from 'zod';
import { isJsonObject } from '../base/json-object.js';
import { mapValues } from '../base/map-values.js';
import { readAppOrPod } from '../services/formats/marathon/read-pod.js';
import { readJob } from '../services/formats/metronome/read-job.js';
import { serviceSchemas } from '../services/formats/native/document-schema.js';
import { valueAt } from '../services/formats/native/draft-builder.js';
import { scalarTextOf } from '../services/formats/native/parse-document.js';
import { toNativeDocument } from '../services/formats/native/print-document.js';
import { readNativeDocument } from '../services/formats/native/read-document.js';
import { olderKeySchemas, parseDefinitionDocument } from '../services/formats/read-files.js';
import { toAppRequest, toJobRequest } from '../services/formats/write-files.js';
import { isDeepEqual } from '../services/spec/configuration.js';
import { parseWithCoercion } from '../services/spec/schemas/schema.js';
import { type FieldPath, isSpecErrors } from '../services/spec/spec-errors.js';
import { withoutEmpty } from '../services/spec/warnings.js';
import { EXTENSION_KEY, type Json } from './compose-schema.js';
import type { ServiceContext } from './project.js';

/**
 * Keys that the native and the older format read differently. A value that is valid in both is read in the older
 * format, as in 0.2.0.
 */
const OLDER_FIRST = ['health', 'ports', 'rollout', 'volumes'];
/**
 * Groups of related keys. If an older-format override sets a key, the values converted from Compose are dropped for its
 * whole group.
 */
const EXCLUSIVE_KEYS = [['where', 'spread', 'unique'], ['ports'], ['volumes']];
/** The keys of the converted service onto which overrides in the older format are merged. */
const BASE_KEYS = [
  ...EXCLUSIVE_KEYS.flat(),
  ...'image cpus mem limits init groups network instances rollout routes labels marathon metronome'.split(' '),
];

export function withOverrides(converted: Json, overrides: Json, context: ServiceContext): Json {
  const { kind } = context.service;
  const accepts = (schemas: z.ZodRawShape, key: string, base?: unknown) => {
    if (!Object.hasOwn(schemas, key)) return false;
    const value = merge(base, overrides[key]);
    const schema = (schemas[key] as z.ZodType).transform(() => true);
    return value === null || parseWithCoercion(schema, value, (at) => scalarTextOf(valueAt(value, at))) === true;
  };
  const { shape } = serviceSchemas[kind].out;
  const isOlder = (key: string) => !Object.hasOwn(shape, key) || accepts(olderKeySchemas[kind], key);
  const isNative = (key: string) =>
    !isOlder(key) || (!OLDER_FIRST.includes(key) && accepts(shape, key, converted[key]));
  const native = merge(converted, pick(overrides, isNative)) as Json;
  if (Object.keys(overrides).every(isNative)) return native;
  return merge(native, toNativePatch(pick(overrides, isOlder), converted, context)) as Json;
}

/** Translates overrides in the older format to a native merge patch, by applying them and diffing the results. */
function toNativePatch(keys: Json, converted: Json, { project, report, service }: ServiceContext): Json {
  const before = toOlderBase(converted, keys, project.name);
  if (before === undefined) {
    report.at(EXTENSION_KEY).fail("its keys cannot be applied: correct the service's other errors, or use native keys");
    return {};
  }
  const [from, to] = [before, merge(before, service.kind === 'job' ? { run: keys } : keys)].map((document) => {
    const { definitions, errors, warnings } = parseDefinitionDocument(document, (at) =>
      scalarTextOf(valueAt(document, at)),
    );
    const reportAt = (at: FieldPath) => report.at(EXTENSION_KEY, ...at.slice(at[0] === 'run' ? 1 : 0));
    for (const { at, why } of errors) reportAt(at).fail(why);
    for (const { at, why } of warnings) reportAt(at).warn(why);
    const json = definitions[0]?.json ?? {};
    const spec = service.kind === 'job' ? readJob(json) : readAppOrPod(json, { isPartial: false });
    return isSpecErrors(spec) || errors.length > 0 ? undefined : toNativeDocument(spec);
  });
  return from === undefined || to === undefined ? {} : diff(from, to);
}

function toOlderBase(converted: Json, keys: Json, project: string): Json | undefined {
  const { kind = 'app', network, volumes = {} } = converted;
  const scope = network === undefined ? project : undefined;
  const all = {
    // Adds a placeholder port for validation, because a route or health check may use a port that only the image
    // declares.
    ...(kind === 'app' && scope !== undefined && { ports: { 'tcp-80': 80 } }),
    ...converted,
    volumes: pick(volumes as Json, (path) => valueAt(volumes, [path, 'tmpfs']) === undefined),
  };
  const omitted = EXCLUSIVE_KEYS.filter((group) => group.some((key) => key in keys)).flat();
  // Overriding `ports` also drops the routes converted from Compose, because they refer to the replaced ports.
  if ('ports' in keys) omitted.push('routes');
  const spec = readNativeDocument({
    ...pick(all, (key) => BASE_KEYS.includes(key) && !omitted.includes(key)),
    ...{ kind, name: `${project}/service`, role: 'role', scope },
  });
  if (isSpecErrors(spec)) return undefined;
  // Empty values are removed, because the older format rejects a shorthand key next to its long form, even an empty
  // one. `networks` and `unreachableStrategy` are omitted because their defaults depend on other keys.
  const prune = (fields: object): Json =>
    withoutEmpty(mapValues({ ...fields }, (value) => (isJsonObject(value) ? prune(value) : value)));
  return prune(
    'run' in spec ? toJobRequest(spec) : { ...toAppRequest(spec), networks: undefined, unreachableStrategy: undefined },
  );
}

function pick(fields: Json, isKept: (key: string) => boolean): Json {
  return Object.fromEntries(Object.entries(fields).filter(([key]) => isKept(key)));
}

/** Merges as a JSON merge patch (RFC 7396): maps are merged, null removes a key, and other values replace it. */
export function merge(base: unknown, patch: unknown): unknown {
  if (!isJsonObject(patch)) return patch;
  const result = new Map(Object.entries(isJsonObject(base) ? base : {}));
  for (const [key, value] of Object.entries(patch)) result.set(key, merge(result.get(key), value));
  return Object.fromEntries([...result].filter(([, value]) => value !== null && value !== undefined));
}

/** Returns the merge patch that turns `from` into `to`. */
function diff(from: Json, to: Json): Json {
  const changed = pick({ ...from, ...to }, (key) => !isDeepEqual(from[key], to[key]));
  return mapValues(changed, (_, key) => {
    const [before, after = null] = [from[key], to[key]];
    return isJsonObject(before) && isJsonObject(after) ? diff(before, after) : after;
  });
}
